/// Takes a cluster through every order of events within some bounds, and checks every step.
///
/// The transition function is the shipped `RaftNode`. The simulator's `Testing.md` describes what
/// is explored, how time is abstracted and what the bounds leave out.
package enum Explorer {
    /// How far the exploration goes.
    package struct Bounds: Hashable, Sendable {
        /// The number of peers, 1 to 7; ids start at 1.
        package let peers: Int

        /// The highest term, 1 to 12: steps that would lead beyond it are not taken.
        package let terms: Int

        /// The total number of crashes with a restart from the saved state, 0 to 15.
        package let crashes: Int

        /// The total number of restarts with an empty disk, 0 or 1.
        package let wipes: Int

        /// The maximum length of a log, 0 to 4; a leader with a full log accepts no commands.
        package let entries: Int

        /// Whether followers probe a late leader, and hear of refused connections.
        package let isProbing: Bool

        /// Whether leaders may be asked, at any time, to hand over to any follower.
        package let transfersLeadership: Bool

        /// Whether the peers start with empty disks, and have to find out that the cluster is new;
        /// otherwise they may vote from the beginning.
        package let startsFresh: Bool

        /// Whether peers take snapshots, at any time.
        package var takesSnapshots = false

        /// Whether each instant gets its own date even if a shared date would do.
        ///
        /// This is slower, and reaches the same number of states.
        package var isThorough = false

        /// Creates the bounds.
        ///
        /// - Precondition: Each bound is in its range.
        package init(
            peers: Int, terms: Int, crashes: Int = 0, wipes: Int = 0, entries: Int = 0,
            isProbing: Bool = false, transfersLeadership: Bool = false,
            startsFresh: Bool = false
        ) {
            precondition((1...7).contains(peers), "1 to 7 peers")
            precondition((1...12).contains(terms), "1 to 12 terms")
            precondition((0...15).contains(crashes), "0 to 15 crashes")
            self.peers = peers
            self.terms = terms
            precondition((0...1).contains(wipes), "one disk at a time")
            self.crashes = crashes
            precondition((0...Cluster.mostEntries).contains(entries), "0 to 4 entries")
            self.wipes = wipes
            self.entries = entries
            self.isProbing = isProbing
            self.transfersLeadership = transfersLeadership
            self.startsFresh = startsFresh
        }
    }

    /// How far an exploration has come.
    package struct Progress: Hashable, Sendable {
        /// States of the cluster that were reached.
        package let states: Int

        /// Steps that were taken from those states, whether they led to a new state or not.
        package let transitions: Int

        /// The number of steps needed to reach the farthest of these states.
        package let depth: Int

        /// States that were reached but not yet expanded.
        package let waiting: Int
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

    /// The result of an exploration.
    package struct Report: Hashable, Sendable {
        /// Why it ended.
        package let end: End

        package let progress: Progress

        /// The states of single peers; states that no event distinguishes are equivalent.
        package let peerStates: Count

        /// The messages that peers can send; messages that no peer distinguishes are equivalent.
        package let messages: Count
    }

    /// A count before and after merging equivalent items.
    package struct Count: Hashable, Sendable {
        package let all: Int

        /// The number of equivalence classes.
        package let distinct: Int
    }
}

extension Explorer.Bounds: CustomStringConvertible {
    /// The bounds in one line.
    package var description: String {
        let options: [(isOn: Bool, text: String)] = [
            (wipes > 0, "a lost disk"), (entries > 0, "entries up to \(entries)"),
            (takesSnapshots, "snapshots"), (isProbing, "probing"),
            (transfersLeadership, "handing over"), (startsFresh, "with empty disks"),
            (isThorough, "all dates"),
        ]
        let more: String = options.filter { $0.isOn }.map { ", \($0.text)" }.joined()
        return "\(peers) peers, terms up to \(terms), crashes up to \(crashes)\(more)"
    }
}
