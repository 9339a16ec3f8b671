import Raft
import RaftClient
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftCommandLine
@testable import RaftVerdict

@Suite("Advice acts on the right machine, wherever it is run")
struct AdviceTests {
    private let failed = CommandReport(
        state: .backingOff, timeInState: .seconds(60), exits: 1, lastStatus: 1)

    private func remedy(_ code: Finding.Code, _ view: ClusterView) -> String? {
        view.verdict.findings.first { $0.code == code }.map {
            view.verdict.remedyText(for: $0)
        }
    }

    @Test("the advice to test a fix names the machine on which the service has failed")
    func rehearsal() throws {
        let view = try servingView { $0[2].command = failed }
        #expect(remedy(.failedBefore, view)?.hasSuffix("raftctl rehearse 3") == true)
    }

    @Test(
        "while the service fails, a follower that is passed over is named with the reason",
        arguments: zip(
            CommandReport.PassOverReason.allCases,
            [Finding.Code.passedOverForLinks, .passedOverForRestart]))
    func passedOver(reason: CommandReport.PassOverReason, code: Finding.Code) throws {
        for isFailing in [false, true] {
            let view = try servingView {
                if isFailing { $0[0].command = failed }
                $0[2].command?.passOverReason = reason
            }
            #expect(
                remedy(code, view)?.contains("raftctl transfer --to 3") == (isFailing ? true : nil))
        }
    }

    @Test("a silent systemd is named in the place of the start that it has made fail")
    func silentSystemd() throws {
        var blocked = CommandReport(state: .cannotStart, timeInState: .zero, reason: "silence")
        blocked.isSystemdSilent = true
        for (index, severity) in [(0, Finding.Severity.outage), (2, .warning)] {
            let causes = try servingView { $0[index].command = blocked }.verdict.findings.rootCauses
            #expect(causes.map(\.code) == [.systemdSilent] && causes[0].severity == severity)
        }
    }

    @Test(
        "a silent systemd fails the check only if the service may be down",
        arguments: [false, true])
    func lostMainProcess(mayBeDown: Bool) throws {
        let verdict = try servingView {
            $0[0].command?.isSystemdSilent = true
            $0[0].command?.mayBeDown = mayBeDown
        }.verdict
        #expect(
            verdict.findings.map(\.code) == [.systemdSilent] && verdict.passesCheck != mayBeDown)
        for text in [verdict.summary] + verdict.findings.map(verdict.text) {
            #expect(text.contains("may be down") == mayBeDown)
        }
    }

    @Test("a follower names the unit only if the leader's report is shortened")
    func unitName() throws {
        for (isShortened, name) in [(true, "nginx"), (false, "demo")] {
            let view = try servingView {
                $0[0].isShortened = isShortened
                $0[1].command?.unit = "nginx"
            }
            #expect(view.serviceName == name)
        }
    }

    @Test("while the service is down, the advice is to undrain the drained machine")
    func undrain() throws {
        let view = try servingView {
            $0[0].command = failed
            $0[2].isDrained = true
        }
        #expect(
            remedy(.drained, view)
                == "the service is down, so if it can run there, run raftctl undrain 3")
        let named = ClusterView(of: [], in: try cluster(of: 3) { "db\($0)" })
        let commands: Remedy = "\(named.undrainCommands(for: [NodeID(2), NodeID(3)]))"
        #expect(
            commands.text(for: named)
                == "raftctl undrain db2 && raftctl undrain db3")
    }

    /// Returns the view from a machine that `raftctl` has set up, whose file lists `count`
    /// machines.
    private func installedView(of count: Int, _ reports: [StateReport]) throws -> ClusterView {
        var file = try cluster(of: count) { "db\($0)" }
        file.fileName = "/etc/raft/demo.json"
        var view = ClusterView(of: reports, in: file)
        view.configuration = reports.last?.configuration
        return view
    }

    @Test("only a silent machine that is not a member yet needs an invitation")
    func invitation() throws {
        var view = try installedView(of: 4, servingView().reports.dropLast())
        view.configuration = try cluster(of: 4).digest
        let verdict = view.verdict
        let findings = verdict.findings.filter { $0.code == .unreachable }
        #expect(findings.map(\.peers) == [[NodeID(3)], [NodeID(4)]])
        #expect(
            findings.map { verdict.text(of: $0).contains("raftctl invite demo | ssh") } == [
                false, true,
            ])
    }

    @Test("commands that a pipe joins count as one line, which a terminal must not wrap")
    func commandLines() throws {
        var view = try installedView(of: 4, servingView().reports)
        view.configuration = try cluster(of: 4).digest
        #expect(view.verdict.commandLines.contains("raftctl invite demo | ssh db4 raftctl join"))
    }

    @Test("a removed machine is told to leave, unless a member's file lists it again")
    func removal() throws {
        var reports = try servingView().reports
        for index in 0...2 { reports[index].members.removeLast() }
        reports[2].isRemoved = true
        try reports[0].useFile(with: cluster(of: 2).digest)
        #expect(try remedy(.removed, installedView(of: 3, reports)) == nil)

        reports[1].configuration = reports[0].configuration
        let view = try installedView(of: 3, reports)
        #expect(view.codes == [.removed] && !view.verdict.passesCheck)
        #expect(
            remedy(.removed, view)
                == "to rejoin, run raftctl update demo MACHINES on a current member, not on db3; otherwise run raftctl leave demo on db3"
        )
    }

    @Test("a member's old machine counts as removed, but a new disk or a moved machine does not")
    func replacement() {
        var member = MembershipRecord.Member(NodeID(3), disk: 9, address: "db4:7001", priority: 1)
        member.formerAddress = "db3:7001"
        let record = MembershipRecord(clusterID: 7, version: .init(Term(1), 2), members: [member])
        #expect(record.hasRemoved(NodeID(3), disk: 8, at: "db3:7001"))
        #expect(!record.hasRemoved(NodeID(3), disk: 8, at: "db4:7001"))
        #expect(!record.hasRemoved(NodeID(3), disk: 9, at: "db3:7001"))
    }

    @Test("wait --ready does not call a cluster ready whose service has failed on every follower")
    func readiness() throws {
        let verdict = try servingView { for index in 1...2 { $0[index].command = failed } }.verdict
        #expect(verdict.isReady)
        #expect(verdict.readinessMessage.contains("may not survive"))
        #expect(!verdict.readinessMessage.contains("ready"))
        #expect(try servingView().verdict.readinessMessage.hasPrefix("demo is ready: "))
    }

    @Test("after a failed rollout, nobody is told to restart the last machine that works")
    func restart() throws {
        let view = try servingView {
            $0[0].restartKeys = "service"
            for index in 1...2 { $0[index].command = failed }
        }
        #expect(remedy(.needsRestart, view)?.hasPrefix("do not restart peer 1 until") == true)
    }

    @Test(
        "a peer with new options for the service is not told to restart by hand",
        arguments: ["service", "keyFile, service"])
    func unfinishedUpdate(keys: String) throws {
        verify(
            try servingView { $0[2].restartKeys = keys }.texts,
            are: """
                peer 3 needs a restart as part of an unfinished update of the service: leave the \
                restart to the steps that raftctl update has named; if they have stopped, \
                correct or repeat that update where you ran it
                """)
    }

    @Test("a new timing does not lead to a restart with a service that the leader has not accepted")
    func unfinishedUpdateOfTiming() throws {
        var view = try servingView { $0[2].restartKeys = "electionTimeoutMilliseconds, service" }
        view.configuration = ConfigurationDigest(
            Membership(view.members), Timing(shortestTimeout: .seconds(1)), layout: [])
        #expect(remedy(.otherTiming, view)?.hasPrefix("leave the restart to the steps") == true)
    }

    @Test("floating addresses that differ are put down to an update only if it explains them")
    func addressUpdate() throws {
        func text(outdated: [Int]) throws -> String? {
            try servingView { reports in
                for index in 0...2 {
                    reports[index].command?.addresses = index == 1 ? "10.0.1.98" : "10.0.1.99"
                }
                for index in outdated { reports[index].restartKeys = "service" }
            }.texts.first
        }
        #expect(
            try text(outdated: [0, 2]) == """
                an update is under way, and peers 1 and 3 keep the old floating address until they \
                restart (10.0.1.99 on peers 1 and 3; 10.0.1.98 on peer 2): finish the update
                """)
        for outdated in [[], [0]] {
            #expect(
                try text(outdated: outdated)?.hasPrefix("the floating addresses differ") == true)
        }
    }

    @Test("nobody is told to invite a machine that the cluster file no longer lists")
    func formerMember() throws {
        let view = try installedView(of: 4, servingView().reports)
        #expect(view.listedIDs.count == 3)
        #expect(!view.texts.joined().contains("invite"))
    }

    @Test("an old machine whose name a new one has taken is not only told to wait")
    func replacedMachine() throws {
        var reports = try servingView { $0[2].mayVote = false }.reports
        #expect(try remedy(.noVote, installedView(of: 3, reports)) == "wait")
        reports[2].leader = nil
        #expect(
            try remedy(.noVote, installedView(of: 3, reports))
                == "wait; but if a new machine has taken that name, run raftctl leave demo on the old one"
        )
    }

    @Test("a command selects the cluster where this machine, or the one that is meant, may need it")
    func clusterOption() throws {
        let reports = try servingView {
            $0[1].isDrained = true
            $0[2].isPaused = true
            $0[2].command?.unitWarnings = [.unstoppableWork]
        }.reports
        var view = try installedView(of: 3, reports)
        #expect(remedy(.drained, view)?.hasSuffix("run raftctl undrain db2") == true)
        #expect(remedy(.paused, view)?.hasSuffix("run raftctl resume --cluster demo there") == true)
        #expect(
            remedy(.unstoppableWork, view)?.hasPrefix(
                "run raftd --check --config /etc/raft/demo.json there") == true)
        view.selectingOptions = ["--config", "my file.json"]
        #expect(
            remedy(.drained, view)?.hasSuffix("run raftctl undrain db2 --config 'my file.json'")
                == true)
    }

    @Test("a cluster that was set up by hand is never told to run update, invite or join")
    func setupCommands() throws {
        let verdict = try servingView {
            $0[0].suggestedElectionTimeout = .seconds(1)
            $0[0].command?.suggestedElectionTimeout = .seconds(1)
        }.verdict
        for code in Finding.Code.allCases {
            for case .command(let command) in verdict.sentence(for: Finding(code, [NodeID(2)]))
                .remedy.parts
            {
                #expect(command.program != .setup, "\(code)")
            }
        }
    }

    @Test(
        "the first peer of a new cluster waits only for a majority",
        arguments: [(3, "peer 2 or peer 3"), (5, "2 of peers 2, 3, 4 and 5")])
    func firstPeer(count: Int, awaited: String) throws {
        var first = report(NodeID(1), .follower, 0, leader: nil)
        first.mayVote = false
        first.awaitedPeers = (2...count).map { NodeID(UInt64($0)) }
        let view = ClusterView(of: [first], in: try cluster(of: count))
        #expect(remedy(.noVote, view)?.hasPrefix("in a new cluster, wait for \(awaited); ") == true)
    }

    @Test("if all members answer and are drained, the only advice is to undrain them")
    func allDrained() throws {
        let view = try view([.stands(4)]).withModifiedReports { $0.isDrained = true }
        #expect(remedy(.noEligiblePeer, view) == "run raftctl undrain 1")
    }

    /// Returns the question of what the operator is told to do about a finding.
    private func advice(
        for code: Finding.Code, _ peers: [NodeID] = [],
        seenAs prepare: @escaping (inout ClusterView) throws -> Void = { _ in }
    ) -> Question {
        Question(text: { view in
            var view = view
            try prepare(&view)
            return view.verdict.remedyText(for: Finding(code, peers))
        })
    }

    @Test("if nobody is willing to lead, the advice depends on why")
    func nobodyWilling() throws {
        let remedy = advice(for: .noEligiblePeer)
        try remedy.gives("check their networks, or use raftctl undrain 2") {
            $0[0].command?.isUnfit = true
            $0[1].isDrained = true
        }
        try remedy.gives("start one of the others, or use raftctl undrain 2", silent: [3]) {
            $0[0].command?.isUnfit = true
            $0[0].priority = 0
            $0[1].isDrained = true
        }
    }

    @Test("a restart is advised, except for the last machine on which the service works")
    func harmlessRestart() throws {
        let restart = "restart raftd there"
        try advice(for: .needsRestart, [peer2]).gives(restart) { $0.changeFollowers { $0.crash() } }
        let leader = advice(for: .needsRestart, [peer1])
        try leader.gives(restart) { $0[1].crash() }
        try leader.gives(restart) { $0.changeAll { $0.crash() } }
        try leader.gives(restart) { $0.changeFollowers { $0.isDrained = true } }
    }

    @Test("for a new timing, the leader restarts when that gives the new timing a majority")
    func restartOrder() throws {
        let spread = "if that is the newer timing, give it to every peer, and "
        try advice(for: .otherTiming, [peer1, peer2, peer3]).gives(
            spread + "restart raftd on peer 2 next")
        let remedy = advice(for: .otherTiming, [peer1, peer2])
        try remedy.gives(spread + "restart raftd on peer 1 next")
        try remedy.gives(spread + "first bring back peer 3", silent: [3])
        try remedy.gives(spread + "restart raftd on peer 1 next", silent: [3]) { $0.loseLeader() }
    }

    @Test("a removed peer that was set up by hand is told to stop")
    func removalByHand() throws {
        try advice(for: .removed).gives("stop raftd there, and use the cluster file of a member")
    }

    @Test("a peer waits only for a majority if the cluster may be new, and it lacks one")
    func awaitedPeers() throws {
        let isForMajority = Question(text: { view in
            let advice = view.verdict.remedyText(for: Finding(.noVote, [peer1], detail: "peer 2"))
            return advice.hasPrefix("in a new cluster") ? "majority" : "all"
        })
        let rows: [(count: Int, awaited: [NodeID], mayBootstrap: Bool, expected: String)] = [
            (3, [peer2, peer3], true, "majority"), (3, [peer2, peer3], false, "all"),
            (3, [peer2], true, "all"), (2, [peer2], true, "all"),
        ]
        for row in rows {
            try isForMajority.gives(row.expected, of: row.count) {
                $0.changeAll { $0.wipeDisk() }
                $0.changeAll { $0.mayBootstrap = row.mayBootstrap }
                $0[0].awaitedPeers = row.awaited
            }
        }
    }

    @Test("the advice for silent peers names the script or the name server where that helps")
    func silentPeers() throws {
        let absent = [peer2, peer3]
        try advice(for: .noMajority, absent) { $0.script = "./run" }
            .gives("if peers 2 and 3 are frozen, run ./run thaw 2 3", silent: [2, 3])
        try advice(for: .noMajority, [peer1, peer2, peer3]) {
            $0.script = "./run"
            for index in [0, 2] { $0.peers[index].status = .unreachable(.refused) }
        }.gives("run ./run restart 1 3; if peer 2 is frozen, run ./run thaw 2", silent: [2])
        try advice(for: .unreachable, [peer3]) { $0.script = "./run" }
            .gives("if peer 3 is frozen, run ./run thaw 3", silent: [3])
        try advice(for: .pathCut, [peer3, peer1]) {
            $0.script = "./run"
            $0.isCutByScript = true
        }.gives("run ./run heal")
        try advice(for: .passedOverForRestart, [peer3]) { $0.script = "./run" }
            .gives("move it with raftctl transfer --to 3")
        for code in [Finding.Code.needsRestart, .otherTiming] {
            try advice(for: code, [peer3]) { $0.script = "./run" }.gives("run ./run restart 1 2 3")
        }
        try advice(for: .noMajority, absent) {
            $0.peers[1].status = .unreachable(.unresolved("db2", within: .seconds(1)))
        }.gives("check the name server", silent: [3])
        try advice(for: .unreachable, [peer3]) {
            $0.script = "./run"
            $0.peers[2].status = .unreachable(.refused)
        }.gives("run ./run restart 3")

        // On loopback, no machine can have been replaced.
        try advice(for: .noMajority, absent).gives(
            "bring back peer 2 or peer 3, or see raftctl recover if they are gone for good",
            silent: [2, 3]
        ) { $0[0].holdsLease = false }
    }

    @Test("the message for a pause does not claim that a running service is down")
    func pause() throws {
        let cause = Question(text: { $0.verdict.sentence(for: $0.verdict.findings[0]).cause })
        try cause.gives("peer 1 is paused") { $0[0].isPaused = true }
    }

    @Test("during a migration, nobody is told to lift a drain or to start the server at once")
    func migration() throws {
        let view = try servingView {
            $0[0].isPaused = true
            $0[0].command?.isAddressOnly = true
            $0[0].command?.state = .failingCheck
            $0.changeFollowers { $0.isDrained = true }
        }
        #expect(
            remedy(.successorsDrained, view) == """
                wait until the pause has ended; after that, when the work there is done, run \
                raftctl undrain 2 && raftctl undrain 3
                """)
        #expect(remedy(.serviceFails, view)?.hasPrefix("when the work is done, start") == true)
    }

    @Test("a remedy that moves the service or restarts a peer waits for the end of a pause")
    func pausedLeader() throws {
        let verdict = try installedView(of: 3, servingView { $0[0].isPaused = true }.reports)
            .verdict
        let harmful = ["transfer", "rehearse", "undrain", "restart raftd", "reboot", "finish the"]
        for code in Finding.Code.allCases {
            let remedy = verdict.remedyText(for: Finding(code, [peer1]))
            guard harmful.contains(where: { remedy.contains($0) }) else { continue }
            #expect(remedy.hasPrefix("wait until the pause has ended"), "\(code)")
        }
    }
}
