package import Raft

/// When a peer expects the leadership to move to a peer with a higher priority, if nothing changes.
///
/// The leader knows most of the waits. A preferred follower reports the one that it keeps itself.
package struct ExpectedFailback: Hashable, Sendable {
    package let target: NodeID
    package let wait: Duration

    package init(to target: NodeID, after wait: Duration) {
        self.target = target
        self.wait = wait
    }
}

extension ExpectedFailback: WireObject, FieldValue {
    init(_ fields: FieldReader) throws(WireError) {
        self.init(to: try fields.number("to"), after: try fields.milliseconds("in"))
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(target, "to")
        try fields.write(wait, "in")
    }
}
