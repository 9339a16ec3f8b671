/// A model checker that takes a small cluster through every possible order of events, and checks
/// the safety of every step.
///
/// `raftsim explore` calls ``explore(_:of:while:)`` with some ``Bounds``. The explorer runs the
/// same `RaftNode` as `raftd` does, so there is no separate model that could differ from the code.
/// It works in four stages:
///
/// 1. `PeerStateGraph` finds every state of a single peer and every message. It uses
///    `SuccessorGenerator` to run the node, and `TimeAbstraction` to keep the number of states
///    finite.
/// 2. `StateMinimization` merges the states and messages that behave identically, and
///    `PeerAutomaton` stores the result as tables of integers.
/// 3. `TransitionRelation` combines the peers and the network into a `ClusterState`, and checks the
///    rules that involve more than one peer.
/// 4. `BreadthFirstSearch` visits every reachable cluster state. If a step breaks a rule, the
///    result is a ``Counterexample``.
///
/// The search itself never runs the node, which is why it can visit millions of states. The
/// module's documentation page describes what is explored, how time is abstracted, and what the
/// bounds leave out.
package enum Explorer {
    /// The limits of an exploration, such as the number of peers and terms, and the kinds of events
    /// that it includes.
    package struct Bounds: Hashable, Sendable {
        /// The number of peers, from 1 to 7.
        ///
        /// Peer ids start at 1.
        package var peers = 3

        /// The highest term that a peer may reach, from 1 to 12.
        ///
        /// The explorer skips any step that would lead to a higher term.
        package var terms = 2

        /// How many times peers may crash and restart from their saved state, from 0 to 15 for the
        /// whole cluster.
        package var crashes = 0

        /// How many times a peer may restart with an empty disk, either 0 or 1 for the whole
        /// cluster.
        package var wipes = 0

        /// The maximum number of entries in a log, from 0 to 4.
        ///
        /// A leader whose log is full is given no more commands.
        package var entries = 0

        /// Whether to explore failure detection by probes.
        ///
        /// Followers then probe a leader whose heartbeat is late, and peers are notified of refused
        /// connections.
        package var isProbing = false

        /// Whether a leader may be asked at any time to transfer its leadership to any follower.
        package var transfersLeadership = false

        /// Whether a leader that no majority answers in time gives way, and releases its lease.
        package var releasesLeases = false

        /// Whether the peers start with empty disks.
        ///
        /// They must then find out that the cluster is new before they may vote. If this is
        /// `false`, the peers may vote from the beginning.
        package var startsWithEmptyDisks = false

        /// Whether a peer may take a snapshot at any time.
        package var takesSnapshots = false

        /// The membership change to explore, or `nil` if the membership is fixed.
        ///
        /// Set `wipes` to 1 for `.disk`, and to 0 for `.peer`.
        package var membershipScenario: MembershipScenario?

        /// Whether to let similar timers expire independently, instead of all at the same time.
        ///
        /// Normally they expire together, which is a shortcut that makes the exploration faster.
        /// Tests turn this option on to confirm that the shortcut misses no state.
        package var isThorough = false

        /// The default bounds, which allow three peers and two terms, without crashes or log
        /// entries.
        package static let standard = Bounds()
    }

    /// Counters that show how much of the state space an exploration has covered so far.
    package struct Progress: Hashable, Sendable {
        /// The number of distinct cluster states that have been reached.
        package var states = 0

        /// The number of transitions that have been tried, including those that led to a state that
        /// was already known.
        package var transitions = 0

        /// The current depth of the breadth-first search, counted in steps from the initial state.
        package var depth = 0

        /// The number of states that have been reached, but whose transitions have not been tried
        /// yet.
        package var unexpandedStates = 0
    }

    /// The reason why an exploration ended.
    package enum EndReason: Hashable, Sendable {
        /// Every state within the bounds was visited, and no step broke a safety rule.
        case exhausted
        /// The caller stopped the exploration before it had visited every state.
        case stopped
        /// A step broke a safety rule, and the counterexample is a shortest path to that step.
        case violation(Counterexample)
    }

    /// The result of an exploration, with statistics about the size of the state space.
    package struct Report: Hashable, Sendable {
        package var endReason = EndReason.stopped
        package var progress = Progress()

        /// The number of distinct states of individual peers, before equivalent states are merged.
        package var peerStates: Int

        /// The number of peer states after equivalent states have been merged.
        ///
        /// Two states are equivalent if the peer behaves the same in both, whatever happens next.
        package var stateClasses: Int

        /// The number of distinct messages that peers can send, before equivalent messages are
        /// merged.
        package var messages: Int

        /// The number of messages after equivalent messages have been merged.
        ///
        /// Two messages are equivalent if they always have the same effect on their receiver.
        package var messageClasses: Int
    }

    /// Explores every order of events within the bounds, and stops at the first violation.
    ///
    /// The explorer calls `shouldContinue` periodically with its progress, and stops early if the
    /// closure returns `false`.
    package static func explore(
        _ bounds: Bounds, of transition: NodeImplementation = .shipped,
        while shouldContinue: (Progress) -> Bool = { _ in true }
    ) -> Report {
        precondition(1...7 ~= bounds.peers, "1 to 7 peers, 1 to 12 terms")
        precondition(1...12 ~= bounds.terms, "1 to 7 peers, 1 to 12 terms")
        precondition(0...15 ~= bounds.crashes, "15 crashes, one lost disk")
        precondition(0...1 ~= bounds.wipes, "15 crashes, one lost disk")
        precondition(0...ClusterState.maxEntries ~= bounds.entries, "0 to 4 entries")
        let graph = PeerStateGraph(SuccessorGenerator(bounds, transition)) {
            shouldContinue(Progress())
        }
        let states = graph.states.count
        let messages = graph.messages.count
        var report = Report(
            peerStates: states, stateClasses: states, messages: messages, messageClasses: messages)
        guard graph.isComplete else { return report }
        let minimization = StateMinimization(graph)
        var search = BreadthFirstSearch(TransitionRelation(PeerAutomaton(minimization), bounds))
        report.endReason = search.run(while: shouldContinue)
        report.progress = search.progress
        report.stateClasses = minimization.stateClassCount
        report.messageClasses = minimization.messageClassCount
        return report
    }
}

extension Explorer.Bounds: CustomStringConvertible {
    package var description: String {
        let options: [(isOn: Bool, text: String)] = [
            (wipes > 0, "a lost disk"), (entries > 0, "entries up to \(entries)"),
            (takesSnapshots, "snapshots"), (isProbing, "probing"),
            (transfersLeadership, "handing over"), (startsWithEmptyDisks, "with empty disks"),
            (membershipScenario != nil, "a \(membershipScenario?.rawValue ?? "") is replaced"),
            (releasesLeases, "releasing leases"), (isThorough, "all dates"),
        ]
        let more: String = options.filter { $0.isOn }.map { ", \($0.text)" }.joined()
        return "\(peers) peers, terms up to \(terms), crashes up to \(crashes)\(more)"
    }
}
