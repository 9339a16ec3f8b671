internal import RaftCommandLine
package import RaftControlKit
internal import RaftGuard
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

extension Command {
    /// The `raftctl check` command, which checks the cluster file, the peers, the network and the
    /// service.
    package static let check = Command(
        syntax: CommandSyntax(
            "check", "check the health of the cluster and its service",
            explanation: """
                Checks the health of the cluster, and exits with 0 if everything is in order. It
                prints each finding on a line with what to do next, and then a summary. In a pipe,
                the summary also names the worst finding.

                It checks that the configuration is valid, that all host names resolve, that all
                peers answer and agree, and that the store has room. It tests whether the network
                from this machine carries large datagrams and is fast enough for the cluster's
                timing. It also checks that the service runs, and that it could move if its machine
                were lost. After a rolled-back deploy or a failed rehearsal, it fails until the
                service is proven on a second machine. A small cluster, a drained peer and an upcoming upgrade are only
                warnings. So is a test that could not finish within --timeout.

                With --all, it also looks for clusters that share a name or a port, and for
                priorities that would put too many services on one machine if another machine
                failed.
                """,
            flags: [.all], examples: ["raftctl check --timeout 2000", "raftctl check --json"])
    ) { context in
        let (verdict, unfinished, checklist) = try context.checkCluster(
            context.makeClient(), isForTerminal: context.console.isTerminal)
        try context.write(
            json: verdict.json(unfinishedTests: unfinished) + "\n",
            lines: checklist.lines.wrapped(
                to: context.console.width, keepingWhole: verdict.commandLines))
        return verdict.passesCheck ? .done : .no
    }
}

extension CommandContext {
    /// Runs all checks on one cluster, and returns the verdict on its health, the tests that did
    /// not finish, and the checklist to print.
    ///
    /// The checklist begins with the checks that passed, continues with the findings, and ends with
    /// a summary. Except in a terminal, the summary repeats the worst finding, because a monitoring
    /// system may show only the last line.
    func checkCluster(_ client: ClusterClient, isForTerminal: Bool) throws
        -> (verdict: Verdict, unfinished: [UnfinishedTest], checklist: Checklist)
    {
        let file = client.configuration
        try client.resolveNames(until: deadline)
        var extraFindings =
            configurationFindings(in: file)
            + client.addressProblems.map { Finding(.badFile, detail: $0) }
        var (view, roundTrips) = try client.pollClusterHealth(
            until: .now + timeout, isGood: \.verdict.isConclusive)
        try client.fetchMembershipChangeBlocker(into: &view, until: .now + timeout)
        view.localPeers = client.localPeers
        view = addingDiagnosticDetails(to: view)
        var checklist = Checklist()
        checklist.addLine(
            .good,
            "\(configurationPath): cluster \(file.cluster), \(pluralized(file.peers.count, "peer"))"
        )
        for sentence in file.summary { checklist.addLine(.good, sentence) }
        for (index, peer) in view.peers.enumerated() {
            guard let report = peer.report else {
                view.peers[index].status =
                    client.lookupProblem(ofPeerAt: index).map { .unreachable($0) } ?? peer.status
                continue
            }
            if let other = client.confirmedAlternateAddress(ofPeerAt: index) {
                extraFindings.append(Finding(.otherAddress, [peer.id], detail: "\(other)"))
                continue
            }
            let roundTripText = roundTrips[index].map { " in \($0.milliseconds) ms" } ?? ""
            checklist.addLine(
                .good,
                "peer \(peer.id) at \(peer.peer.address) answers\(roundTripText): \(report.role.rawValue) in term \(report.term)"
            )
        }
        // Allow enough time for at least ten attempts, so that random packet loss does not look
        // like a path that drops long datagrams.
        let (losing, silent) = try client.peersLosingLongDatagrams(
            among: view.peers.indices.filter { view.peers[$0].report != nil },
            timeout: max(timeout, .seconds(1)))
        extraFindings += losing.map { Finding(.narrowPath, [view.peers[$0].id]) }
        extraFindings += view.keyFindings(for: file)
        let verdict = Verdict(
            view, adding: extraFindings + view.slowRoundTripFindings(roundTrips, file.timing))
        for finding in verdict.findings {
            checklist.addLine(finding.severity.mark, verdict.text(of: finding))
        }
        let unfinished = [
            UnfinishedTest(
                .paths, peers: verdict.worstFinding(among: [.pathsUntried])?.peers ?? []),
            UnfinishedTest(.largeDatagrams, peers: silent.map { view.peers[$0].id }),
        ].compactMap(\.self)
        for test in unfinished { checklist.addLine(.doubtful, test.text(view.machines)) }
        checklist.addLine(
            verdict.problems.first?.severity.mark ?? .good,
            isForTerminal ? verdict.summary : verdict.summaryWithCause)
        return (verdict, unfinished, checklist)
    }

    /// Returns the errors and warnings that follow from the cluster file alone.
    private func configurationFindings(in file: ClusterConfiguration) -> [Finding] {
        let advice = [
            file.ineffectiveSettingWarning(keyFile: arguments.value(.keyFile) ?? file.keyFile)
                .map { Finding(.unsignedWithoutKeys, detail: $0) },
            file.membership.evenNumberAdvice.map { Finding(.evenNumber, detail: $0) },
            file.peers.count == 1 ? Finding(.singlePeer) : nil,
        ]
        return file.warnings.map { Finding(.badFile, detail: $0) } + advice.compactMap(\.self)
    }
}

extension ClusterView {
    /// Returns a finding if the network is too slow for this machine to renew a leader's lease in
    /// time.
    ///
    /// A renewal needs a round trip to the peers. If the peers run a service, there is less time
    /// for it, because the service is already asked to stop some time before the lease expires.
    func slowRoundTripFindings(_ roundTrips: [Duration?], _ timing: Timing) -> [Finding] {
        var timing = timing
        if reports.contains(where: { $0.command != nil }) {
            let plan = GuardPlan(electionTimeout: timing.electionTimeout.lowerBound)
            timing.leaseNotice = plan.noticeBeforeEnd
        }
        let slow = zip(peers, roundTrips).filter { $1.map(timing.fits) == false }
        guard let longest = slow.compactMap(\.1).max() else { return [] }
        let advice = Observation.advice(timing.electionTimeout(forRoundTrip: longest))
        return [Finding(.slowRoundTrip, slow.map(\.0.id), detail: advice)]
    }
}
