internal import Raft
internal import RaftCommandLine

/// The chronological record of a simulation run, which `raftsim --trace` prints.
///
/// It contains what the peers observed, worded as in the daemon's log, interleaved with the faults
/// and other external events.
package struct Trace: Sendable {
    /// One event in a trace, with its time and the peer that it concerns.
    package struct Line: Hashable, Sendable {
        let time: TrueTime

        /// The index of the affected machine, or `nil` if the event concerns the network.
        let peer: Int?

        let id: NodeID?

        let occurrence: LineContent
    }

    enum LineContent: Hashable, Sendable {
        case observed(Observation)
        case world(ExternalEvent)
    }

    /// The lines in chronological order, of which only the most recent are kept unless the settings
    /// ask for the whole trace.
    package private(set) var lines: [Line] = []

    /// The recorder of all datagrams and steps, or `nil` unless `Settings.recordsDatagrams` is set.
    var recorder: Recorder?

    /// The peer id of each machine, by machine index.
    var ids: [NodeID] = []

    private let keepsAllLines: Bool

    init(_ settings: Settings) {
        recorder = settings.recordsDatagrams ? Recorder(of: settings) : nil
        keepsAllLines = settings.recordsDatagrams || settings.keepsWholeTrace
    }

    /// The minimum number of recent lines to keep.
    static let minimumLineCount = 200

    /// Adds an external event that affects the given peer or, if `peer` is `nil`, the network.
    mutating func add(_ event: ExternalEvent, by peer: Int?, at time: TrueTime) {
        recorder?.recordEvent(event, affecting: peer, at: time)
        add(Line(time: time, peer: peer, id: peer.map { ids[$0] }, occurrence: .world(event)))
    }

    /// Adds something that a peer has observed in its last step.
    mutating func add(_ observation: Observation, by peer: Int, at time: TrueTime) {
        recorder?.addObservation(observation, by: peer)
        add(Line(time: time, peer: peer, id: ids[peer], occurrence: .observed(observation)))
    }

    private mutating func add(_ line: Line) {
        lines.append(line)
        guard !keepsAllLines, lines.count >= 2 * Self.minimumLineCount else { return }
        lines.removeFirst(Self.minimumLineCount)
    }

    func peerName(_ index: Int) -> String { Self.peerName(ids[index], at: index) }

    /// Returns a peer's name for the trace, which includes the number of its machine if that
    /// differs from its id.
    ///
    /// Examples are `peer 2` and `peer 3 (machine 7)`.
    fileprivate static func peerName(_ id: NodeID, at index: Int) -> String {
        "peer \(id)" + (id.index == index ? "" : " (machine \(index + 1))")
    }

    /// Returns the trace as text, which includes debug-level events if `withDetails` is true.
    package func text(withDetails: Bool = true) -> String {
        lines.filter { withDetails || !$0.isDetail }.map { "\($0)\n" }.joined()
    }
}

extension Trace.Line: CustomStringConvertible {
    /// Whether this line is a debug-level event.
    var isDetail: Bool {
        if case .observed(let observation) = occurrence { observation.isDetail } else { false }
    }

    /// The line as text with the time in milliseconds, such as `  312.450  peer 2 votes for peer 1
    /// in term 4`.
    package var description: String {
        "\(time)".padded(to: 12) + "  \(subject) \(occurrence)"
    }

    /// The name of the peer that the line is about, or "the network".
    var subject: String {
        guard let peer, let id else { return "the network" }
        return Trace.peerName(id, at: peer)
    }
}

extension Trace.LineContent: CustomStringConvertible {
    /// The text of the event, in which a leading star marks an external event.
    var description: String {
        switch self {
        case .observed(let observation): "\(observation)"
        case .world(let event):
            if case .lastWillSent = event {
                event.kindAndText.words
            } else {
                "* \(event.kindAndText.words)"
            }
        }
    }
}
