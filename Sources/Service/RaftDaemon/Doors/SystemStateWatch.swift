internal import Raft
internal import RaftPOSIX
internal import RaftService

/// Tells the server whether the machine boots or shuts down.
///
/// Without D-Bus, systemd answers only root, and a witness or the peer of a command is not root.
/// So `raft-system-state.service` writes the state into a file. Without that file, as without
/// systemd, the machine counts as running.
struct SystemStateWatch {
    private var state = SystemState.running
    private var nextReading = Instant.zero

    private static let path = "/run/raft-system-state"
    private static let interval = Duration.seconds(1)

    /// Reads the file if that is due, and returns a change.
    ///
    /// The watch has no deadline, because heartbeats wake the loop often enough.
    mutating func advance(at now: Instant, isUrgent: Bool) -> ServiceInput? {
        guard isUrgent || now >= nextReading else { return nil }
        nextReading = now + Self.interval
        let bytes = (try? WholeFile.read(Self.path, atMost: 64)) ?? []
        let word = String(decoding: bytes.prefix { $0 != UInt8(ascii: "\n") }, as: UTF8.self)
        let previous = state
        state = word == "initializing" ? .starting : SystemState(rawValue: word) ?? .running
        return state == previous ? nil : .systemStateChanged(state)
    }
}
