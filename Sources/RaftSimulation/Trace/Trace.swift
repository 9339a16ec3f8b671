package import Raft

/// The events of a run in the words of the daemon's log, interleaved with the faults.
package struct Trace: Sendable {
    package struct Line: Hashable, Sendable {
        /// When it happened, in true time.
        package let time: TrueTime

        /// The index of the affected peer; `nil` for the network.
        package let peer: Int?

        package let occurrence: Occurrence
    }

    package enum Occurrence: Hashable, Sendable {
        case observed(Observation)
        case world(WorldEvent)
    }

    /// The lines in order; only the most recent ones unless the whole trace is kept.
    package private(set) var lines: [Line] = []

    /// The recorder; `nil` if recording is off.
    var recorder: Recorder?

    private let isWhole: Bool

    init(_ settings: Settings) {
        recorder = settings.recordsDatagrams ? Recorder(of: settings) : nil
        isWhole = settings.recordsDatagrams || settings.keepsWholeTrace
    }

    /// The minimum number of recent lines to keep.
    static let lastPart = 200

    /// The world did something to a peer, or to the network.
    mutating func add(_ event: WorldEvent, by peer: Int?, at time: TrueTime) {
        recorder?.note(event, to: peer, at: time)
        add(Line(time: time, peer: peer, occurrence: .world(event)))
    }

    /// A peer observed something in its last step.
    mutating func add(_ observation: Observation, by peer: Int, at time: TrueTime) {
        recorder?.note(observation, by: peer)
        add(Line(time: time, peer: peer, occurrence: .observed(observation)))
    }

    private mutating func add(_ line: Line) {
        lines.append(line)
        guard !isWhole, lines.count >= 2 * Self.lastPart else { return }
        lines.removeFirst(Self.lastPart)
    }
}
