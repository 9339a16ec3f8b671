internal import Raft

extension Recording {
    /// An SVG image of the run, with one timeline for each peer.
    ///
    /// The colour shows the peer's role, and each period as leader is labelled with its term.
    package var svgImage: String {
        let lanes = peers.indices.flatMap { timelineElements(of: $0) }
        return """
            <svg xmlns="http://www.w3.org/2000/svg" width="\(Self.width + 80)" \
            height="\(y(of: peers.count) + 10)">
            <style>text{font:12px sans-serif}line{stroke-width:12}.follower{stroke:#8ba3c7}\
            .candidate{stroke:#f0a030}.leader{stroke:#2e9e5b}.stopped{stroke:#b9a3d6}</style>
            <rect width="100%" height="100%" fill="white"/>
            <text x="10" y="20">\(title), \(end.microseconds / 1_000) ms: follower blue, \
            candidate orange, leader green, stopped purple</text>
            \(lanes.joined(separator: "\n"))
            </svg>

            """
    }

    private static var width: Int64 { 1_200 }

    private func x(at time: TrueTime) -> Int64 {
        70 + Self.width * time.microseconds / max(1, end.microseconds)
    }

    private func y(of index: Int) -> Int { 50 + 30 * index }

    /// Returns the SVG elements for a peer's name and timeline.
    private func timelineElements(of index: Int) -> [String] {
        var elements = [#"<text x="10" y="\#(y(of: index) + 4)">peer \#(peers[index])</text>"#]
        var start = TrueTime.zero
        var style = String?.none
        var term = Term.zero
        func finishSegment(at time: TrueTime) {
            guard let style else { return }
            let first = x(at: start)
            let last = x(at: time)
            let y = y(of: index)
            elements.append(
                #"<line class="\#(style)" x1="\#(first)" x2="\#(last)" y1="\#(y)" y2="\#(y)"/>"#)
            guard style == NodeStateSummary.RoleName.leader.rawValue else { return }
            elements.append(#"<text x="\#(first)" y="\#(y - 8)">\#(term)</text>"#)
        }
        for event in events where event.peer == index {
            let next = event.timelineCSSClass(previous: style)
            let nextTerm = event.state?.inspection.term ?? term
            guard next != style || nextTerm != term else { continue }
            finishSegment(at: event.time)
            start = event.time
            style = next
            term = nextTerm
        }
        finishSegment(at: end)
        return elements
    }
}

extension Recording.Event {
    /// Returns the CSS class of the peer's timeline after this event, or `nil` if its daemon is
    /// down.
    fileprivate func timelineCSSClass(previous before: String?) -> String? {
        switch cause {
        case .world(.killed), .world(.lostPower), .world(.diskFailed): nil
        case .world(.paused): "stopped"
        case .world(.started), .world(.resumed): NodeStateSummary.RoleName.follower.rawValue
        case .world: before
        case .datagram, .input: state?.inspection.role.rawValue ?? before
        }
    }
}
