package import Raft

/// A period in which the cluster's service was down.
package struct Outage: Hashable, Sendable {
    /// Why the service is not up.
    ///
    /// The raw values appear in datagrams, files, logs and JSON.
    package enum Cause: String, Sendable {
        /// The service is not due, as in a new cluster. Such a period is never recorded.
        case idle
        /// The run has ended or its leader has left, and the reason is not known yet.
        case ended, steppedDown
        // What an operator does.
        case requested, drained, paused, stopped, shutdown, removed
        /// The service returns to a preferred machine.
        case priority
        // What goes wrong on the leader's machine.
        case failed, start, check, checkTimeout, address, lostGuard, systemdSilent
        // How the cluster loses its leader.
        case network, lease, died, silent

        package var isByOperator: Bool {
            [.requested, .drained, .paused, .stopped, .shutdown, .removed].contains(self)
        }

        package var isPlanned: Bool { isByOperator || self == .priority }
    }

    /// A cause, and the machine on which it arose.
    package struct Reason: Hashable, Sendable {
        package var cause: Cause
        /// This is `nil` if repeated failures were on several machines.
        package var peer: NodeID?

        package init(_ cause: Cause, on peer: NodeID?) {
            self.cause = cause
            self.peer = peer
        }
    }

    /// How a length that nobody has measured relates to the true one.
    package enum Bound: String, Sendable { case atMost, atLeast, unknown }

    /// When the outage was noticed, or the last sign of life before it.
    package let id: LeaderTime
    package var reason: Reason
    /// The first failure that has prolonged the outage after the service was moved.
    package var laterFailure: Reason?
    package var length = Duration.zero
    package var bound: Bound?
    package var isFromFailedCheck = false
    package var timeWithoutMajority = Duration.zero
    package var wereAllPeersDown = false

    package init(_ reason: Reason, id: LeaderTime, bound: Bound? = nil) {
        self.reason = reason
        self.id = id
        self.bound = bound
    }

    package var knownLength: Duration? { bound == .unknown ? nil : length }
    package var lackedMajority: Bool { timeWithoutMajority > length / 2 }

    /// Marks the length as an upper or a lower bound.
    ///
    /// The two exclude each other. If 3 s are "at least" because nobody saw the beginning, and "at
    /// most" because nobody saw the end, the true length could be anything, and is `unknown`.
    package mutating func markLength(as new: Bound) {
        bound = bound == nil || bound == new ? new : .unknown
    }
}

extension Outage: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        self.init(try Reason(fields), id: try LeaderTime(fields))
        laterFailure = try fields.objectIfPresent("then")
        length = try fields.boundedMilliseconds("ms")
        bound = try fields.textIfPresent("is").map { Bound(rawValue: $0) ?? .unknown }
        isFromFailedCheck = try fields.flagIfPresent("check")
        timeWithoutMajority = try fields.boundedMilliseconds("noMajority")
        wereAllPeersDown = try fields.flagIfPresent("allDown")
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try id.write(to: &fields)
        try reason.write(to: &fields)
        if let laterFailure { try fields.write(laterFailure, "then") }
        try fields.write(length, "ms")
        fields.writeIfPresent(bound?.rawValue, "is")
        fields.writeIfSet(isFromFailedCheck, "check")
        if timeWithoutMajority > .zero { try fields.write(timeWithoutMajority, "noMajority") }
        fields.writeIfSet(wereAllPeersDown, "allDown")
    }
}

extension Outage.Reason: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        // A later release may send a cause that this one does not know.
        let cause = Outage.Cause(rawValue: try fields.text("cause")) ?? .ended
        self.init(cause, on: try fields.numberIfPresent("on"))
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        fields.write(cause.rawValue, "cause")
        try fields.writeIfPresent(peer, "on")
    }
}
