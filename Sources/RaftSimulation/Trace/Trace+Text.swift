internal import Raft

extension Trace {
    /// The lines as text, with or without debug-level events.
    package func text(withDetails: Bool = true) -> String {
        lines.filter { withDetails || !$0.isDetail }.map { "\($0)\n" }.joined()
    }
}

extension Trace.Line: CustomStringConvertible {
    /// Whether it is a debug-level event.
    package var isDetail: Bool {
        if case .observed(let observation) = occurrence { observation.isDetail } else { false }
    }

    /// For example `  312.450  peer 2 votes for peer 1 in term 4`; the time is in milliseconds.
    package var description: String {
        "\(time)".leftPadded(to: 12) + "  \(subject) \(occurrence)"
    }

    /// Who or what the line is about.
    var subject: String { peer.map { "peer \(NodeID(at: $0))" } ?? "the network" }
}

extension Trace.Occurrence: CustomStringConvertible {
    /// The event in words; a star marks external events.
    package var description: String {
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
