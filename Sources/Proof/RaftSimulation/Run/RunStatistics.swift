internal import Raft

/// The statistics of one or more runs.
package struct RunStatistics: Hashable, Sendable {
    var faults = Counts<FaultKind>()

    /// The changes of the members that have come to their end.
    var changes = Counts<ChangeKind>()

    private var counts = Counts<Count>()

    /// The times from the loss of a leader to the next successful election, in milliseconds.
    var vacancies = Counts<Int>()

    /// How long healed majorities took to agree on a leader.
    var recoveries = Counts<Int>()

    /// When the current vacancy began.
    private var vacantSince: TrueTime? = .zero

    /// The counters, named and ordered as in the summary.
    package enum Count: String, Hashable, Sendable, CaseIterable, CustomStringConvertible {
        case runs
        case simulatedMilliseconds = "simulated milliseconds"
        /// Steps that the nodes took.
        case steps
        case batches = "steps with several inputs"
        case datagrams = "datagrams sent"
        case lost = "datagrams lost"
        /// Datagrams that came back because nobody listened.
        case refusals = "connections refused"
        case proposals = "commands proposed"
        case applied = "commands applied"
        case committed = "entries committed"
        case snapshots = "snapshots taken"
        case reads
        case operations = "store operations"
        /// Operations whose clients never learned the outcome.
        case unansweredOperations = "of unknown outcome"
        /// Changes that came after the end of the leadership that they belong to.
        case fencedOperations = "changes fenced"
        case elections = "elections held"
        case won = "elections won"
        /// Elections that their candidates saw fail.
        case split = "elections lost or split"
        case terms
        case transfers = "leadership transfers begun"
        case commands = "commands started"
        /// Orders of guards whose peer was dead.
        case wills = "orders of dead leaders"
        case sickCommands = "commands ended by a check"
        /// Verdicts that say that the cluster can lose a peer, and those that do not.
        case goodVerdicts = "good verdicts", badVerdicts = "other verdicts"
        case lossesSurvived = "losses survived after a good verdict"

        package var description: String { rawValue }
    }

    package init() {}

    package subscript(count: Count) -> Int {
        get { counts[count] }
        set { counts[count] = newValue }
    }

    package mutating func add(_ other: RunStatistics) {
        faults.add(other.faults)
        changes.add(other.changes)
        counts.add(other.counts)
        vacancies.add(other.vacancies)
        recoveries.add(other.recoveries)
    }

    mutating func note(_ observation: Observation, at now: TrueTime) {
        switch observation.election {
        case .started: self[.elections] += 1
        case .lost: self[.split] += 1
        case .won:
            self[.won] += 1
            if let since = vacantSince { vacancies[Int((now - since) / 1_000)] += 1 }
            vacantSince = nil
        case nil: break
        }
        if case .electionStarted(let term, _) = observation {
            self[.terms] = max(self[.terms], Int(term.number))
        }
        if case .leadershipLost = observation { noteVacancy(at: now) }
        if case .transferStarted = observation { self[.transfers] += 1 }
    }

    /// Starts timing a vacancy, which lasts until a leader is elected.
    mutating func noteVacancy(at now: TrueTime) { vacantSince = vacantSince ?? now }

    /// The statistics, one per line.
    package var summary: String {
        var lines = Count.allCases.map { row($0.rawValue, self[$0]) }
        lines += [
            "time without a leader: " + vacancies.summary,
            "time to an agreed leader after healing: " + recoveries.summary, "faults:",
        ]
        lines += FaultKind.allCases.map { row("  \($0)", faults[$0]) }
        if changeCount > 0 {
            lines.append(row("changes of the members", changeCount))
            lines += ChangeKind.allCases.map { row("  \($0.rawValue)", changes[$0]) }
        }
        return lines.map { $0 + "\n" }.joined()
    }

    package var changeCount: Int { ChangeKind.allCases.reduce(0) { $0 + changes[$1] } }

    /// A name and a number, which end in the same column on every line.
    private func row(_ name: String, _ number: Int) -> String {
        name + " " + "\(number)".leftPadded(to: 40 - name.count)
    }

    /// All numbers in one line, for passing to another process.
    package var line: String {
        [counts.text, faults.text, vacancies.text, recoveries.text, changes.text].joined(
            separator: ";")
    }

    /// Parses the ``line`` of another process; anything else gives `nil`.
    package init?(line: String) {
        let parts = line.split(separator: ";", omittingEmptySubsequences: false)
        guard parts.count == 5, counts.read(parts[0], Count.init),
            faults.read(parts[1], FaultKind.init),
            vacancies.read(parts[2], Int.init), recoveries.read(parts[3], Int.init),
            changes.read(parts[4], ChangeKind.init)
        else { return nil }
    }
}
