internal import Raft

/// The statistics of one or more runs.
package struct RunStatistics: Hashable, Sendable {
    /// The number of completed runs.
    package internal(set) var runs = 0

    /// Faults that happened, of each kind.
    package internal(set) var faults = Counts<FaultKind>()

    private var counts = Counts<Count>()

    /// The times from the loss of a leader to the next successful election.
    package internal(set) var vacancies = Spans()

    /// How long healed majorities took to agree on a leader.
    package internal(set) var recoveries = Spans()

    /// When the current vacancy began.
    private var vacantSince: TrueTime? = .zero

    /// The counters, named and ordered as in the summary.
    package enum Count: String, Hashable, Sendable, CaseIterable {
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
        /// Terms that were used.
        case terms
        case transfers = "leadership transfers begun"
        case commands = "commands started"
        /// Orders of guards whose peer was dead.
        case wills = "orders of dead leaders"
        case sickCommands = "commands ended by a check"
    }

    package init() {}

    package internal(set) subscript(count: Count) -> Int {
        get { counts[count] }
        set { counts[count] = newValue }
    }

    /// Adds the statistics of other runs.
    package mutating func add(_ other: RunStatistics) {
        runs += other.runs
        faults.add(other.faults)
        counts.add(other.counts)
        vacancies.add(other.vacancies)
        recoveries.add(other.recoveries)
    }
}

extension RunStatistics {
    mutating func note(_ observation: Observation, at now: TrueTime) {
        switch observation.election {
        case .started: self[.elections] += 1
        case .lost: self[.split] += 1
        case .won:
            self[.won] += 1
            if let since = vacantSince { vacancies.add(microseconds: now - since) }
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
}

extension RunStatistics {
    /// The statistics, one per line.
    package var summary: String {
        var lines = ["runs".row(runs)]
        lines += Count.allCases.map { $0.rawValue.row(self[$0]) }
        lines += [
            "time without a leader: " + vacancies.summary,
            "time to an agreed leader after healing: " + recoveries.summary, "faults:",
        ]
        lines += FaultKind.allCases.map { "  " + $0.rawValue.row(faults[$0], width: 25) }
        return lines.map { $0 + "\n" }.joined()
    }
}

extension Spans {
    /// For example `median 61 ms, 99 % within 110 ms, worst 140 ms`.
    fileprivate var summary: String {
        guard let median = quantile(0.5), let most = quantile(0.99), let worst = quantile(1) else {
            return "never needed"
        }
        return "median \(median) ms, 99 % within \(most) ms, worst \(worst) ms"
    }
}

extension String {
    /// A name and a number, which end in the same column on every line.
    fileprivate func row(_ number: Int, width: Int = 27) -> String {
        let digits = "\(number)"
        let gap = String(repeating: " ", count: max(1, width - count))
        return self + gap + digits.leftPadded(to: 14)
    }
}

extension RunStatistics {
    /// All numbers in one line, for passing to another process.
    package var line: String {
        var numbers = [runs]
        numbers += Count.allCases.map { self[$0] }
        numbers += FaultKind.allCases.map { faults[$0] }
        for spans in [vacancies, recoveries] {
            numbers.append(spans.lengths.count)
            for (milliseconds, count) in spans.lengths { numbers += [milliseconds, count] }
        }
        return numbers.map { "\($0)" }.joined(separator: " ")
    }

    /// Parses the statistics of another process.
    ///
    /// - Parameter line: Its ``line``; anything else gives `nil`.
    package init?(line: String) {
        let numbers = line.split(separator: " ").map { Int($0) }
        var rest = numbers.compactMap { $0 }[...]
        guard rest.count == numbers.count, let runs = rest.popFirst() else { return nil }
        self.init()
        self.runs = runs
        for count in Count.allCases { self[count] = rest.popFirst() ?? 0 }
        for kind in FaultKind.allCases { faults[kind] = rest.popFirst() ?? 0 }
        vacancies = Spans(&rest)
        recoveries = Spans(&rest)
    }
}

extension Spans {
    fileprivate init(_ numbers: inout ArraySlice<Int>) {
        self.init()
        for _ in 0..<max(0, numbers.popFirst() ?? 0) {
            guard let milliseconds = numbers.popFirst(), let count = numbers.popFirst(),
                milliseconds >= 0
            else { return }
            add(count, of: milliseconds)
        }
    }
}
