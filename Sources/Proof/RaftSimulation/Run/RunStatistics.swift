internal import Raft
internal import RaftCommandLine

/// The statistics of one or more simulation runs.
package struct RunStatistics: Hashable, Sendable {
    var faults = Counts<FaultKind>()

    /// The number of completed membership changes of each kind.
    var changes = Counts<MembershipChangeKind>()

    private var counts = Counts<CountedEvent>()

    /// A histogram of the times from the loss of a leader to the next successful election, in
    /// milliseconds.
    var leaderlessTimes = Counts<Int>()

    /// A histogram of the times that a healed majority took to agree on a leader, in milliseconds.
    var recoveryTimes = Counts<Int>()

    /// A histogram of each run's longest time without the service after links were damaged, in
    /// milliseconds.
    var serviceOutages = Counts<Int>()

    /// The time at which the cluster lost its leader, or `nil` if a leader has been elected since.
    private var leaderlessSince: TrueTime? = .zero

    /// The kinds of events that are counted, with the names and in the order in which the summary
    /// prints them.
    package enum CountedEvent: String, Hashable, Sendable, CaseIterable, CustomStringConvertible {
        case runs
        case simulatedMilliseconds = "simulated milliseconds"
        /// The steps that the servers have taken.
        case steps
        case batches = "steps with several inputs"
        case datagrams = "datagrams sent"
        case pieces = "pieces of long requests"
        case lost = "datagrams lost"
        /// The datagrams that were refused because no process was listening.
        case refusals = "connections refused"
        case proposals = "commands proposed"
        case applied = "commands applied"
        case committed = "entries committed"
        case snapshots = "snapshots taken"
        case reads
        case operations = "store operations"
        /// The store operations whose clients never learned the outcome.
        case unansweredOperations = "of unknown outcome"
        /// The store writes that were refused because their fencing token was outdated.
        case fencedOperations = "changes fenced"
        case elections = "elections held"
        case won = "elections won"
        /// The elections in which a candidate learned that it had lost or that the vote was split.
        case split = "elections lost or split"
        case terms
        case transfers = "leadership transfers begun"
        case commands = "commands started"
        /// The orders to take over the leadership that guard processes sent on behalf of their dead
        /// daemons.
        case wills = "orders of dead leaders"
        case sickCommands = "commands ended by a check"
        /// The health verdicts which say that the cluster can survive the loss of a peer.
        case goodVerdicts = "good verdicts"
        /// The health verdicts which do not say that the cluster can survive the loss of a peer.
        case badVerdicts = "other verdicts"
        /// How often `raftctl check` was tested after the service had failed on every spare.
        case verdictsWithoutSpare = "verdicts without a working spare"
        case lossesSurvived = "losses survived after a good verdict"
        /// The time without a working service after a combination of faults.
        case harm = "ms lost to combined faults"
        case baselineHarm = "ms lost without giving way"

        package var description: String { rawValue }
    }

    package init() {}

    package subscript(count: CountedEvent) -> Int {
        get { counts[count] }
        set { counts[count] = newValue }
    }

    package mutating func add(_ other: RunStatistics) {
        faults.add(other.faults)
        changes.add(other.changes)
        counts.add(other.counts)
        leaderlessTimes.add(other.leaderlessTimes)
        recoveryTimes.add(other.recoveryTimes)
        serviceOutages.add(other.serviceOutages)
    }

    /// Updates the counts of elections, terms and leadership transfers for something that a peer
    /// has observed.
    mutating func record(_ observation: Observation, at now: TrueTime) {
        switch observation.electionStage {
        case .started: self[.elections] += 1
        case .lost: self[.split] += 1
        case .won:
            self[.won] += 1
            if let since = leaderlessSince { leaderlessTimes[Int((now - since) / 1_000)] += 1 }
            leaderlessSince = nil
        case nil: break
        }
        if case .electionStarted(let term, _) = observation {
            self[.terms] = max(self[.terms], Int(term.number))
        }
        if case .leadershipLost = observation { recordLeaderLoss(at: now) }
        if case .transferStarted = observation { self[.transfers] += 1 }
    }

    /// Starts measuring a period without a leader, unless such a period has already begun.
    mutating func recordLeaderLoss(at now: TrueTime) { leaderlessSince = leaderlessSince ?? now }

    /// The statistics as text for people to read, with one statistic per line.
    package var summary: String {
        var lines = CountedEvent.allCases.map { summaryRow($0.rawValue, self[$0]) }
        lines += [
            "time without a leader: " + leaderlessTimes.summary,
            "time to an agreed leader after healing: " + recoveryTimes.summary,
            "time without the service after damage to links: " + serviceOutages.summary, "faults:",
        ]
        lines += FaultKind.allCases.map { summaryRow("  \($0)", faults[$0]) }
        if changeCount > 0 {
            lines.append(summaryRow("changes of the members", changeCount))
            lines += MembershipChangeKind.allCases.map {
                summaryRow("  \($0.rawValue)", changes[$0])
            }
        }
        return lines.map { $0 + "\n" }.joined()
    }

    package var changeCount: Int { MembershipChangeKind.allCases.reduce(0) { $0 + changes[$1] } }

    /// Formats one line of the summary, so that the numbers of all lines end in the same column.
    private func summaryRow(_ name: String, _ number: Int) -> String {
        name + " " + "\(number)".padded(to: max(0, 40 - name.count))
    }

    /// All statistics encoded in one line of text, for passing to another process.
    package var line: String {
        [
            counts.text, faults.text, leaderlessTimes.text, recoveryTimes.text, changes.text,
            serviceOutages.text,
        ].joined(
            separator: ";")
    }

    /// Parses the ``line`` that another process has produced, or returns `nil` if the text has any
    /// other format.
    package init?(line: String) {
        let parts = line.split(separator: ";", omittingEmptySubsequences: false)
        guard parts.count == 6, counts.parse(parts[0], CountedEvent.init),
            faults.parse(parts[1], FaultKind.init),
            leaderlessTimes.parse(parts[2], Int.init), recoveryTimes.parse(parts[3], Int.init),
            changes.parse(parts[4], MembershipChangeKind.init),
            serviceOutages.parse(parts[5], Int.init)
        else { return nil }
    }
}
