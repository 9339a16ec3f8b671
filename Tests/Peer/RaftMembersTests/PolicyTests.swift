import Raft
import RaftAddress
import RaftMembers
import Testing

@Suite("The policy for membership changes, bootstrapping and recovery")
struct PolicyTests {
    /// A case in which the leader's cluster file asks for a membership change, and only some peers
    /// have the same file.
    struct ChangeCase {
        /// The ids in the leader's cluster file, and the followers that have the same file.
        let wanted: [UInt64], agreeing: [UInt64]
        /// The peers that do not reply.
        var silent: [UInt64] = []

        /// The reason why the change is blocked, or `nil` if the change begins.
        var blocker: String?
    }

    @Test(
        "a membership change begins only if majorities of both the old and new members have the new cluster file",
        arguments: [
            ChangeCase(wanted: [1, 2], agreeing: [2]),
            ChangeCase(wanted: [1, 2, 3, 4], agreeing: [2, 4]),
            ChangeCase(
                wanted: [1, 2], agreeing: [3],
                blocker: "peer 2 has other ids in its file than peer 1, the leader"),
            ChangeCase(
                wanted: [1, 4, 5], agreeing: [4, 5],
                blocker: "peer 2 has other ids in its file than peer 1, the leader"),
            ChangeCase(
                wanted: [1, 2, 4], agreeing: [2, 3], silent: [4], blocker: "peer 4 does not answer"),
            ChangeCase(
                wanted: [4, 5], agreeing: [2, 3, 4, 5],
                blocker: "the file keeps none of the members; change them in two steps"),
        ])
    func changeNeedsBothMajorities(_ change: ChangeCase) {
        var bench = Bench(Bench.file(change.wanted))
        var files: [UInt64: ClusterFile] = [:]
        for id in Set(change.wanted + [2, 3]).subtracting(change.silent + [1]) {
            files[id] = change.agreeing.contains(id) ? bench.file : Bench.file([1, 2, 3])
        }
        bench.lead(files)
        let written = bench.decide().compactMap {
            if case .write(let record) = $0 { record.nextIDs.map(\.number) } else { nil }
        }
        #expect(bench.policy.waitingFor?.sentence == change.blocker)
        #expect(written == (change.blocker == nil ? [change.wanted] : []))
    }

    @Test(
        "a leader takes no action and sets no timer if the membership already matches its cluster file"
    )
    func atRest() {
        var bench = Bench()
        bench.lead([2: bench.file, 3: bench.file])
        #expect(bench.decide() == [])
        #expect(bench.policy.deadline == nil)
        #expect(PeerMembershipPhase(of: bench.node) == .member)
    }

    @Test(
        "a peer with an empty disk does not bootstrap for 3 s after it hears from an existing cluster"
    )
    func bootstrapWait() {
        var bench = Bench(isEmpty: true)
        let existingMember = MembershipHeader(disk: 9, clusterID: 8)
        _ = bench.policy.observeForeignPeer(
            NodeID(9), at: Bench.address(9), existingMember, bench.node, bench.now)
        let end = bench.now + .seconds(3)
        while bench.now < end {
            #expect(bench.decide() == [])
            #expect(bench.node.isQuarantined)
            #expect(bench.node.bootstrapRule == .never)
            bench.advanceClock(by: (bench.policy.deadline ?? end + .seconds(1)) - bench.now)
        }
        #expect(bench.now == end)
        #expect(bench.decide() == [])
        #expect(bench.node.bootstrapRule == .majority)
    }

    @Test(
        "a peer with an empty disk may bootstrap only if its cluster file allows it and it hears no existing cluster",
        arguments: [false, true], [false, true])
    func bootstrapConditions(isAllowed: Bool, hearsCluster: Bool) {
        var bench = Bench(isEmpty: true)
        bench.file.mayBootstrap = isAllowed
        if hearsCluster {
            let existingMember = MembershipHeader(disk: 9, clusterID: 8)
            _ = bench.policy.observeForeignPeer(
                NodeID(9), at: Bench.address(9), existingMember, bench.node, bench.now)
        }
        #expect(
            bench.runWithoutLeader(replyingDisks: [:])
                == (isAllowed ? [] : [.report(.awaitsCluster)]))
        #expect(bench.node.bootstrapRule == (isAllowed && !hearsCluster ? .majority : .never))
    }

    @Test(
        "a peer across machines waits for a key and then for all peers, and vouching ends neither wait",
        arguments: [false, true])
    func bootstrapBlockers(hasKeys: Bool) {
        var bench = Bench(isEmpty: true, hasKeys: hasKeys)
        bench.file.bootstrapConditions = BootstrapConditions(needsAllPeers: true, needsKey: true)
        #expect(
            bench.runWithoutLeader(replyingDisks: [:]) == (hasKeys ? [] : [.report(.awaitsKey)]))
        #expect(bench.node.bootstrapRule == (hasKeys ? .allPeers : .never))
        #expect(
            bench.policy.bootstrapBlocker(bench.node, bench.file)
                == (hasKeys ? .silentPeers : .missingKey))
        #expect(
            bench.policy.outcomeOfOperatorVouch(
                isForFile: false, bench.node, bench.file, at: bench.now)
                == .refused(
                    "it has heard no cluster, and may not create one yet; see raftctl state"))
    }

    @Test("a peer without a key does not ask for one while it hears of a cluster to join")
    func joinsWithoutKey() {
        var bench = Bench(isEmpty: true)
        bench.file.bootstrapConditions = BootstrapConditions(needsAllPeers: true, needsKey: true)
        _ = bench.policy.observeForeignPeer(
            NodeID(2), at: Bench.address(2), MembershipHeader(disk: 2, clusterID: 7), bench.node,
            bench.now)
        #expect(bench.runWithoutLeader(replyingDisks: [:]) == [])
        #expect(bench.policy.bootstrapBlocker(bench.node, bench.file) == nil)
    }

    @Test(
        "a leader applies a reloaded cluster file unless the file keeps none of the current members",
        arguments: [([1, 2], true), ([3, 4, 5], true), ([4, 5], false)] as [([UInt64], Bool)])
    func reloadedFile(_ ids: [UInt64], _ isApplied: Bool) {
        var bench = Bench()
        bench.lead([2: bench.file, 3: bench.file])
        let outcome = bench.policy.reloadOutcome(
            of: Bench.file(ids), bench.node, address: { bench.file[$0]?.address }, at: bench.now)
        #expect((outcome == .applied) == isApplied)
    }

    @Test(
        "an unexpected peer is classified by its disk id and cluster id, and does not stop a member from voting",
        arguments: [
            (MembershipHeader(disk: 2, clusterID: 7), ForeignPeer.Kind.member),
            (MembershipHeader(disk: 9, clusterID: 7), nil),
            (MembershipHeader(disk: 9, clusterID: 8), .foreign),
        ] as [(MembershipHeader, ForeignPeer.Kind?)])
    func foreignPeerKinds(_ header: MembershipHeader, _ kind: ForeignPeer.Kind?) {
        var bench = Bench()
        _ = bench.policy.observeForeignPeer(
            NodeID(2), at: Bench.address(9), header, bench.node, bench.now)
        #expect(bench.policy.foreignPeers(bench.node, at: bench.now).first?.kind == kind)
        #expect(bench.decide() == [])
        #expect(bench.node.abstention == nil)
    }

    /// A case in which peer 1 has no leader and other members may have lost their disks.
    struct DiskLossCase {
        let name: String
        var file = Bench.file([1, 2, 3])

        /// The disk id that each replying peer reports.
        let disks: [UInt64: UInt64]
        var peersAtOldAddress: [NodeID] = []
        var recovers = false
    }

    @Test(
        "a cluster recovers from a lost majority automatically only if every missing member returns with a new disk",
        arguments: [
            DiskLossCase(name: "two new disks", disks: [2: 12, 3: 13], recovers: true),
            DiskLossCase(name: "a majority is left", disks: [2: 2, 3: 13]),
            DiskLossCase(name: "one is silent", disks: [2: 12]),
            DiskLossCase(name: "the file drops two", file: Bench.file([1]), disks: [:]),
            DiskLossCase(
                name: "moved", file: Bench.file([1, 2, 3], moved: [2, 3]), disks: [2: 12, 3: 13]),
            DiskLossCase(
                name: "the file went back", disks: [2: 12, 3: 13], peersAtOldAddress: [NodeID(2)]),
        ])
    func unattended(_ loss: DiskLossCase) {
        var bench = Bench(loss.file)
        bench.peersAtOldAddress = loss.peersAtOldAddress
        #expect(bench.runWithoutLeader(replyingDisks: loss.disks).count == (loss.recovers ? 1 : 0))
    }

    @Test(
        "with bootstrap disabled, a peer that has lost its majority reports once that it awaits manual recovery"
    )
    func awaitsManualRecovery() {
        var bench = Bench()
        bench.file.mayBootstrap = false
        #expect(
            bench.runWithoutLeader(replyingDisks: [2: 12, 3: 13]) == [
                .report(.awaitsManualRecovery)
            ])
        #expect(bench.runWithoutLeader(replyingDisks: [2: 12, 3: 13]) == [])
    }

    @Test("if a new cluster needs all peers, a recovery that can lose entries awaits the operator")
    func awaitsVolumes() {
        var bench = Bench()
        bench.file.bootstrapConditions.needsAllPeers = true
        #expect(
            bench.runWithoutLeader(replyingDisks: [2: 12, 3: 13]) == [
                .report(.awaitsManualRecovery)
            ])
    }

    @Test(
        "the operator's confirmation of the cluster file starts a recovery only if the majority is lost",
        arguments: [([:], .startsRecovery), ([2: 2], .changesNothing)]
            as [([UInt64: UInt64], OperatorVouchOutcome)])
    func vouchForFile(_ disks: [UInt64: UInt64], _ expected: OperatorVouchOutcome) {
        var bench = Bench()
        #expect(bench.runWithoutLeader(replyingDisks: disks) == [])
        #expect(
            bench.policy.outcomeOfOperatorVouch(
                isForFile: true, bench.node, bench.file, at: bench.now)
                == expected)
    }

    @Test(
        "with bootstrap disabled, the operator cannot start a recovery by confirming the cluster file"
    )
    func vouchWithoutBootstrap() {
        var bench = Bench()
        #expect(bench.runWithoutLeader(replyingDisks: [:]) == [])
        bench.file.mayBootstrap = false
        #expect(
            bench.policy.outcomeOfOperatorVouch(
                isForFile: true, bench.node, bench.file, at: bench.now)
                == .refused("bootstrap is false; see raftctl recover"))
    }

    @Test(
        "the operator can let a peer with an empty disk vote only by declaring it new, and only if it may bootstrap",
        arguments: [
            (false, true, .allowsVoting),
            (true, true, .refused("its disk was empty or rolled back")),
            (false, false, .refused("it has heard no cluster, and may not create one")),
        ] as [(Bool, Bool, OperatorVouchOutcome)])
    func vouchForEmpty(isForFile: Bool, mayBootstrap: Bool, _ expected: OperatorVouchOutcome) {
        var bench = Bench(isEmpty: true)
        bench.file.mayBootstrap = mayBootstrap
        let outcome = bench.policy.outcomeOfOperatorVouch(
            isForFile: isForFile, bench.node, bench.file, at: bench.now)
        #expect(outcome == expected)
    }

    @Test(
        "time in which the process was suspended does not count toward the wait before a manual recovery"
    )
    func suspendedProcess() {
        var bench = Bench(Bench.file([1]))
        #expect(bench.runWithoutLeader(replyingDisks: [:]) == [])
        bench.advanceClock(by: .seconds(3))
        #expect(
            bench.recover(gone: [2, 3]) == .refused("it has only just lost its leader, or started"))
        #expect(bench.runWithoutLeader(replyingDisks: [:]) == [])
        guard case .started(let record) = bench.recover(gone: [2, 3]) else {
            Issue.record("no recovery begins")
            return
        }
        #expect(record.ancestors == [7])
        #expect(record.version.term == Term(1_000_005))
    }

    @Test(
        "disabling bootstrap stops a new peer from voting even if the operator had allowed it to vote"
    )
    func vouchedBootstrap() {
        var bench = Bench(isEmpty: true)
        let existingMember = MembershipHeader(disk: 9, clusterID: 8)
        _ = bench.policy.observeForeignPeer(
            NodeID(9), at: Bench.address(9), existingMember, bench.node, bench.now)
        #expect(bench.decide() == [])
        bench.vouch()
        #expect(bench.decide() == [])
        #expect(bench.node.mayVote)
        bench.file.mayBootstrap = false
        #expect(bench.decide() == [])
        #expect(!bench.node.mayVote)
    }

    @Test("a recovery is refused while a member that was declared gone is heard at another address")
    func livingMember() {
        var bench = Bench(Bench.file([1]))
        #expect(bench.runWithoutLeader(replyingDisks: [:]) == [])
        let member = MembershipHeader(disk: 2, clusterID: 7)
        _ = bench.policy.observeForeignPeer(
            NodeID(2), at: Bench.address(9), member, bench.node, bench.now)
        #expect(bench.recover(gone: [2, 3]) == .refused("peer 2 runs at 0.0.0.9:1"))
    }

    @Test("while a cluster recovers from a lost majority, a peer never reports its log as complete")
    func noWholeLog() {
        var bench = Bench()
        var reply = Probe.Reply(term: Term(5), isLeader: false, isEmpty: false, lastLog: .zero)
        reply.hasWholeLog = true
        bench.policy.annotateProbeReply(&reply, of: bench.node, at: bench.now)
        #expect(reply.hasWholeLog == true)
        for case .recover(let record) in bench.runWithoutLeader(replyingDisks: [2: 12, 3: 13]) {
            bench.reconfigure(.adopt(record))
        }
        bench.policy.annotateProbeReply(&reply, of: bench.node, at: bench.now)
        #expect(reply.hasWholeLog == false)
    }
}
