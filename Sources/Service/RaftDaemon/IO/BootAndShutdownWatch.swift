internal import Raft
internal import RaftPOSIX
internal import RaftService

/// Reports to the server whether the machine is booting, running or shutting down.
///
/// `raftd` cannot always ask systemd for that state. Without D-Bus, systemd answers only root.
/// `raftd` is not root if it runs a plain command or is a witness (a peer that only votes).
///
/// So the helper unit `raft-system-state.service` writes the state to a file, which this watch
/// reads. If the file is missing, as on a machine without systemd, the machine counts as running.
struct BootAndShutdownWatch {
    private var state = SystemState.running
    private var nextReading = Instant.zero

    private static let path = "/run/raft-system-state"
    private static let interval = Duration.seconds(1)

    /// Reads the system state if a read is due or urgent, and returns an input if the state has
    /// changed.
    ///
    /// The watch needs no deadline, because heartbeats wake the event loop often enough.
    mutating func advance(at now: Instant, isUrgent: Bool) -> ServiceInput? {
        guard isUrgent || now >= nextReading else { return nil }
        nextReading = now + Self.interval
        let bytes = (try? FileUtilities.read(Self.path, atMost: 64)) ?? []
        let word = String(decoding: bytes.prefix { $0 != UInt8(ascii: "\n") }, as: UTF8.self)
        let previous = state
        state = word == "initializing" ? .starting : SystemState(rawValue: word) ?? .running
        return state == previous ? nil : .systemStateChanged(state)
    }
}
