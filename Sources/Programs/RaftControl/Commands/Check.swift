internal import RaftCommandLine
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftGuard
internal import RaftWire

extension Command {
    static let check = Command(
        syntax: CommandSyntax(
            "check", "check the configuration, the names, the peers and the round trips",
            explanation: """
                Checks whether the configuration is valid, whether all names can be looked up,
                whether all peers answer and agree, whether the paths from this machine carry
                long datagrams and fit the timing, and whether the store has room.
                It also checks whether the service runs, and whether it could move if its machine
                were lost. Exits with 0 if everything is in order. A small cluster, a drain and a
                coming upgrade are only warnings.

                With --all, it also looks for clusters with the same name or port, and for priorities that
                pile the services on one machine if another fails.
                """,
            flags: [.all], excluding: [.json], examples: ["raftctl check --timeout 2000"])
    ) { context in
        let checklist = try Command.checklist(context.connect(), context)
        try context.console.write(lines: checklist.lines)
        return checklist.isGood ? .done : .no
    }

    /// Checks one cluster; the last line is the verdict.
    static func checklist(_ client: ClusterClient, _ context: CommandContext) throws -> Checklist {
        var checklist = Checklist()
        checklist.add(
            client.configuration, at: context.configurationPath,
            keyFile: context.arguments.value(.keyFile) ?? client.configuration.keyFile)
        try client.resolveNames(until: context.deadline)
        for problem in client.addressProblems { checklist.add(.bad, problem) }
        var (view, roundTrips) = try client.examine(
            until: .now + context.timeout, isGood: \.isSettled)
        try client.addWait(to: &view, until: .now + context.timeout)
        let unknown = client.configuration.peers.indices.map(client.lookupProblem)
        view.patience = context.timeout
        for (index, peer) in view.peers.enumerated() {
            if peer.report != nil, let other = client.otherAddress(ofPeerAt: index) {
                checklist.add(peer, answeringAt: other)
            } else {
                checklist.add(peer, roundTrip: roundTrips[index], unknown: unknown[index])
            }
        }
        // Ten attempts at least, so that random losses do not look like a narrow path.
        let narrow = try client.peersBehindNarrowPath(
            among: view.peers.indices.filter { view.peers[$0].report != nil },
            patience: max(context.timeout, .seconds(1)))
        for index in narrow { checklist.add(narrowPathTo: view.peers[index]) }
        checklist.add(
            roundTrips: roundTrips.compactMap(\.self), client.configuration.timing, in: view
        )
        checklist.add(storeOf: view)
        for finding in view.findings where finding.isSummarized && finding.severity == .advice {
            checklist.add(.doubtful, finding.text)
        }
        // The rows of `raftctl state` show these, so its last line does not.
        for finding in view.findings where !finding.isSummarized && finding.severity == .fault {
            guard finding.peers.contains(where: { view.report(of: $0) != nil }) else { continue }
            checklist.add(.bad, finding.text)
        }
        checklist.add(
            !view.isSound ? .bad : view.warnings.isEmpty ? .good : .doubtful, view.verdict)
        return checklist
    }
}

extension Checklist {
    fileprivate mutating func add(
        _ configuration: ClusterConfiguration, at path: String, keyFile: String?
    ) {
        let peers = counted(configuration.peers.count, "peer")
        add(.good, "\(path.printable): cluster \(configuration.cluster), \(peers)")
        for sentence in configuration.summary { add(.good, sentence) }
        for objection in configuration.objections { add(.bad, objection) }
        if let advice = configuration.unsignedAdvice(keyFile: keyFile) { add(.doubtful, advice) }
        if let advice = configuration.membership.evenNumberAdvice { add(.doubtful, advice) }
        if configuration.peers.count == 1 {
            add(.doubtful, "a single peer survives no failure; three peers survive one")
        }
    }

    mutating func add(
        _ peer: PeerView, roundTrip: Duration?, unknown: UnreachableReason?
    ) {
        let name = "peer \(peer.id) at \(peer.peer.address)"
        switch peer.status {
        case .answered(let report):
            if let fault = report.diskFault {
                return add(.bad, "\(name) answers, but \(fault.predicate)")
            }
            guard !report.isDiskFull else {
                return add(.bad, "\(name) answers, but its disk is full: make some room")
            }
            guard !report.isDiskHung else {
                return add(.bad, "\(name) answers, but a write to its disk hangs: see dmesg there")
            }
            if let problem = report.command?.cleanup {
                return add(
                    .bad, "\(name) answers, but its clean-up \(problem.printable): see its log")
            }
            let span = roundTrip.map { " in \($0.milliseconds) ms" } ?? ""
            add(.good, "\(name) answers\(span): \(report.role.rawValue) in term \(report.term)")
        case .unreachable(let reason): add(.bad, "\(name): \(unknown ?? reason)")
        }
    }

    fileprivate mutating func add(_ peer: PeerView, answeringAt other: SocketAddress) {
        add(
            .bad,
            "peer \(peer.id) at \(peer.peer.address) answers only at \(other): restart it with this "
                + "file, or correct the file")
    }

    fileprivate mutating func add(narrowPathTo peer: PeerView) {
        add(
            .bad,
            "the path to peer \(peer.id) at \(peer.peer.address) carries datagrams of "
                + "\(Limits.queryBytes) bytes, but loses those of \(Limits.datagramBytes), so a long "
                + "value would stop the store: give the path an MTU of 1280 or more")
    }

    /// Checks whether the leader can renew its lease in time with these round trips.
    ///
    /// If the peers guard a command, the lease must be renewed before the command is asked to end.
    mutating func add(roundTrips: [Duration], _ timing: Timing, in view: ClusterView) {
        guard let longest = roundTrips.max() else { return }
        var timing = timing
        if view.reports.contains(where: { $0.command != nil }) {
            let plan = GuardPlan(electionTimeout: timing.electionTimeout.lowerBound)
            timing.leaseNotice = plan.noticeBeforeEnd
        }
        guard !timing.fits(roundTrip: longest) else {
            return add(.good, "the longest round trip, \(longest.inWords), fits the timing")
        }
        add(
            .bad,
            "a round trip of \(longest.inWords) is too long for the timing, so the leader would often "
                + "lose its lease; "
                + Observation.advice(timing.electionTimeout(forRoundTrip: longest)))
    }
}
