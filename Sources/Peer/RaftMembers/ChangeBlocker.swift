package import Raft

/// Why a membership change cannot finish yet, as a sentence for people and a code for programs.
package struct ChangeBlocker: Hashable, Sendable {
    /// The blockers that a client tells apart from all others.
    package enum Code: String, Hashable, Sendable, CaseIterable {
        /// A new peer is receiving the log.
        case catchingUp
        /// A new peer has not been answering for long enough to get a vote.
        case probation
        /// A majority has not saved the current membership record.
        case uncommitted
        /// A new peer does not answer the leader.
        case silent
        /// A peer's cluster file lists other ids than the leader's.
        case otherIDs = "otherIds"
    }

    package let sentence: String
    package let code: Code?

    /// The peer that ``code`` is about, if it is about a single peer.
    package let peer: NodeID?

    package init(_ sentence: String, code: Code? = nil, peer: NodeID? = nil) {
        self.sentence = sentence
        self.code = code
        self.peer = peer
    }

    /// Whether this is a normal step of a change, which ends without the operator.
    package var isNormalStep: Bool {
        switch code {
        case .catchingUp, .probation, .uncommitted: true
        case .silent, .otherIDs, nil: false
        }
    }
}
