package import Raft

/// What happened in a run, in the words of the daemon's log, with the faults between them.
package struct Trace: Sendable {
    package struct Line: Hashable, Sendable {
        /// When it happened, in true time.
        package let time: TrueTime

        /// To whom; nobody in particular, if it concerns the network.
        package let peer: Int?

        /// What happened.
        package let occurrence: Occurrence
    }

    /// What a line tells.
    package enum Occurrence: Hashable, Sendable {
        case observed(Observation)
        case world(WorldEvent)
    }

    /// The lines, in order; of a long trace that is not kept whole, the last.
    package private(set) var lines: [Line] = []

    /// Writes down all that happened, if everything is kept.
    var recorder: Recorder?

    private let isWhole: Bool

    init(_ settings: Settings) {
        recorder = settings.recordsDatagrams ? Recorder(of: settings) : nil
        isWhole = settings.recordsDatagrams || settings.keepsWholeTrace
    }

    /// So many of the last lines are kept at least.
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
