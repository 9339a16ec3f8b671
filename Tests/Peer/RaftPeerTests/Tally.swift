import Raft
import RaftPOSIX
import RaftPeer

/// A state machine that adds up the first byte of each command, and that a test can block or slow
/// down.
struct Tally: StateMachine {
    /// The gates that `apply` and `snapshot()` have to pass, until the state is restored.
    var applying: Gate?
    var saving: Gate?

    /// How long `apply` takes.
    var applyDelay: Duration?

    var sum = 0

    /// The index of the last command.
    var index = LogIndex.zero

    /// The size to which snapshots are padded.
    var padding = 0

    /// Whether this state was restored from a snapshot.
    var isRestored = false

    /// A command that begins with this byte makes snapshots too large to send.
    static let enlargeSnapshots: UInt8 = 251

    /// Whether snapshots are empty, as they would be after an encoding error.
    var cannotEncode = false

    /// A command that begins with this byte toggles ``cannotEncode``.
    static let toggleEncodingFailure: UInt8 = 252

    mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        if let applyDelay { Poll.sleep(for: applyDelay) }
        applying?.pass()
        index = position.index
        if command.first == Self.toggleEncodingFailure { cannotEncode.toggle() }
        if command.first == Self.enlargeSnapshots {
            padding = 1 << 26
        } else {
            sum += Int(command.first ?? 0)
        }
        return Array("\(sum)".utf8)
    }

    func snapshot() -> [UInt8] {
        saving?.pass()
        if cannotEncode { return [] }
        return Array("\(sum)".utf8) + [UInt8](repeating: 0, count: padding)
    }
}

extension Tally {
    init?(snapshot: [UInt8]) {
        guard let sum = Int(String(decoding: snapshot, as: UTF8.self)) else { return nil }
        self.init(sum: sum, isRestored: true)
    }
}

/// Blocks the threads that call `pass()` until the test opens the gate, and counts their calls.
final class Gate: Sendable {
    private let state: Locked<(admitted: Int, arrivals: Int)>

    /// Creates a gate that lets the given number of calls pass.
    init(admitting count: Int = 0) { state = Locked((count, 0)) }

    /// How many calls have come to the gate, including those that wait.
    var arrivals: Int { state.withLock { $0.arrivals } }

    func open() { state.withLock { $0.admitted = .max } }

    func admitOne() { state.withLock { $0.admitted += 1 } }

    func shut() { state.withLock { $0.admitted = 0 } }

    func pass() {
        state.withLock { $0.arrivals += 1 }
        while !state.withLock({ $0.arrivals <= $0.admitted }) { Poll.sleep(for: .milliseconds(2)) }
    }

    func waitForArrivals(_ count: Int) async throws {
        try await waitUntil("\(count) calls at the gate") { arrivals >= count }
    }
}
