/// Takes a cluster through every order of events within some bounds, and checks every step.
///
/// The transition function is the shipped `RaftNode`. The module's page describes what
/// is explored, how time is abstracted and what the bounds leave out.
package enum Explorer {
    /// How far the exploration goes.
    package struct Bounds: Hashable, Sendable {
        /// The number of peers, 1 to 7; ids start at 1.
        package var peers = 3

        /// The highest term, 1 to 12: steps that would lead beyond it are not taken.
        package var terms = 2

        /// The total number of crashes with a restart from the saved state, 0 to 15.
        package var crashes = 0

        /// The total number of restarts with an empty disk, 0 or 1.
        package var wipes = 0

        /// The maximum length of a log, 0 to 4; a leader with a full log accepts no commands.
        package var entries = 0

        /// Whether followers probe a late leader, and hear of refused connections.
        package var isProbing = false

        /// Whether leaders may be asked, at any time, to hand over to any follower.
        package var transfersLeadership = false

        /// Whether the peers start with empty disks, and have to find out that the cluster is new;
        /// otherwise they may vote from the beginning.
        package var startsFresh = false

        /// Whether peers take snapshots, at any time.
        package var takesSnapshots = false

        /// The change of the members; `nil` if they are fixed.
        ///
        /// Only `.disk` has a wipe, and needs one.
        package var replacement: Replacement?

        /// Whether each instant gets its own date even if a shared date would do.
        ///
        /// This is slower, and reaches the same number of states.
        package var isThorough = false

        package static let standard = Bounds()
    }

    /// How far an exploration has come.
    package struct Progress: Hashable, Sendable {
        /// States of the cluster that were reached.
        package var states = 0

        /// Steps that were taken from those states, whether they led to a new state or not.
        package var transitions = 0

        /// The number of steps needed to reach the farthest of these states.
        package var depth = 0

        /// States that were reached but not yet expanded.
        package var waiting = 0
    }

    /// Why an exploration ended.
    package enum End: Hashable, Sendable {
        /// All states within the bounds were reached, without a violation.
        case exhausted
        /// The caller stopped it.
        case stopped
        /// A violation was found; this is a shortest path to it.
        case violation(Counterexample)
    }

    package struct Report: Hashable, Sendable {
        package var end = End.stopped
        package var progress = Progress()

        /// The states of single peers, and the classes of those that no event distinguishes.
        package var peerStates, stateClasses: Int

        /// The messages that peers can send, and the classes of those that no peer distinguishes.
        package var messages, messageClasses: Int
    }

    /// Explores every order of events within the bounds, up to the first violation.
    ///
    /// `mayGoOn` is called periodically with the progress; `false` stops the exploration.
    package static func explore(
        _ bounds: Bounds, of transition: Transition = .shipped,
        while mayGoOn: (Progress) -> Bool = { _ in true }
    ) -> Report {
        precondition(1...7 ~= bounds.peers && 1...12 ~= bounds.terms, "1 to 7 peers, 1 to 12 terms")
        precondition(0...15 ~= bounds.crashes && 0...1 ~= bounds.wipes, "15 crashes, one lost disk")
        precondition(0...Cluster.mostEntries ~= bounds.entries, "0 to 4 entries")
        let stateIndex = StateIndex(SuccessorGenerator(bounds, transition)) { mayGoOn(Progress()) }
        let states = stateIndex.states.count
        let messages = stateIndex.messages.count
        var report = Report(
            peerStates: states, stateClasses: states, messages: messages, messageClasses: messages)
        guard stateIndex.isComplete else { return report }
        let minimization = StateMinimization(stateIndex)
        var search = Search(TransitionRelation(Automaton(minimization), bounds))
        report.end = search.run(while: mayGoOn)
        report.progress = search.progress
        report.stateClasses = minimization.stateClasses
        report.messageClasses = minimization.messageClasses
        return report
    }
}

extension Explorer.Bounds: CustomStringConvertible {
    package var description: String {
        let options: [(isOn: Bool, text: String)] = [
            (wipes > 0, "a lost disk"), (entries > 0, "entries up to \(entries)"),
            (takesSnapshots, "snapshots"), (isProbing, "probing"),
            (transfersLeadership, "handing over"), (startsFresh, "with empty disks"),
            (replacement != nil, "a \(replacement?.rawValue ?? "") is replaced"),
            (isThorough, "all dates"),
        ]
        let more: String = options.filter { $0.isOn }.map { ", \($0.text)" }.joined()
        return "\(peers) peers, terms up to \(terms), crashes up to \(crashes)\(more)"
    }
}
