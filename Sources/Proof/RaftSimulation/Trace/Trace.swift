internal import Raft

/// The events of a run in the words of the daemon's log, interleaved with the faults.
package struct Trace: Sendable {
    package struct Line: Hashable, Sendable {
        let time: TrueTime

        /// The index of the affected peer; `nil` for the network.
        let peer: Int?

        let id: NodeID?

        let occurrence: Occurrence
    }

    enum Occurrence: Hashable, Sendable {
        case observed(Observation)
        case world(WorldEvent)
    }

    /// The lines in order; only the most recent ones unless the whole trace is kept.
    package private(set) var lines: [Line] = []

    var recorder: Recorder?

    /// The id of each machine.
    var ids: [NodeID] = []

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
        add(Line(time: time, peer: peer, id: peer.map { ids[$0] }, occurrence: .world(event)))
    }

    /// A peer observed something in its last step.
    mutating func add(_ observation: Observation, by peer: Int, at time: TrueTime) {
        recorder?.note(observation, by: peer)
        add(Line(time: time, peer: peer, id: ids[peer], occurrence: .observed(observation)))
    }

    private mutating func add(_ line: Line) {
        lines.append(line)
        guard !isWhole, lines.count >= 2 * Self.lastPart else { return }
        lines.removeFirst(Self.lastPart)
    }

    func subject(_ index: Int) -> String { Self.subject(ids[index], at: index) }

    /// Names a peer, and its machine too if that has another number.
    fileprivate static func subject(_ id: NodeID, at index: Int) -> String {
        "peer \(id)" + (id.index == index ? "" : " (machine \(index + 1))")
    }

    /// The lines as text, with or without debug-level events.
    package func text(withDetails: Bool = true) -> String {
        lines.filter { withDetails || !$0.isDetail }.map { "\($0)\n" }.joined()
    }
}

extension Trace.Line: CustomStringConvertible {
    /// Whether it is a debug-level event.
    var isDetail: Bool {
        if case .observed(let observation) = occurrence { observation.isDetail } else { false }
    }

    /// For example `  312.450  peer 2 votes for peer 1 in term 4`; the time is in milliseconds.
    package var description: String {
        "\(time)".leftPadded(to: 12) + "  \(subject) \(occurrence)"
    }

    /// Who or what the line is about.
    var subject: String {
        guard let peer, let id else { return "the network" }
        return Trace.subject(id, at: peer)
    }
}

extension Trace.Occurrence: CustomStringConvertible {
    /// The event in words; a star marks external events.
    var description: String {
        switch self {
        case .observed(let observation): "\(observation)"
        case .world(let event):
            if case .willSent = event { event.account.words } else { "* \(event.account.words)" }
        }
    }
}

extension String {
    func leftPadded(to width: Int) -> String {
        String(repeating: " ", count: max(0, width - count)) + self
    }
}
