import Raft
import RaftCommandLine
import RaftConfiguration
import RaftPOSIX
import RaftResources
import RaftVerdict
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftSetup

// The commands that carry an update to the other machines.
extension UpdateTests {
    /// Returns the instructions that `update` prints on db1, for a cluster with a working service.
    ///
    /// By default, db2 is the leader, and every peer needs a restart.
    private func rollout(
        _ words: String = "", outdated: [UInt64] = [1, 2, 3], displaced: [UInt64] = [],
        _ responses: [Saying] = [.follows(2, 1), .leads(1), .follows(2, 1)],
        replacesCleanup: Bool = false,
        change: (inout StateReport) -> Void = { _ in }
    ) throws -> RolloutInstructions {
        let old = try file(files("").clusterFileText)
        let peers = zip(old.peers, responses).map {
            PeerView(peer: $0, status: $1.status(of: $0.id))
        }
        let view = ClusterView(cluster: "web", peers: peers).withModifiedReports {
            $0.configuration = old.digest
            $0.command = CommandReport(
                state: $0.isLeader ? .running : .idle, timeInState: .seconds(60))
            change(&$0)
        }
        let plan = try RolloutPlan(
            ownID: NodeID(1), verdict: view.verdict,
            file: file(files("; \(words)").clusterFileText),
            peersNeedingRestart: outdated.map { NodeID($0) }, hasService: true,
            replacesCleanup: replacesCleanup, displacedPeers: displaced.map { NodeID($0) })
        return RolloutInstructions(name: "web", plan: plan)
    }

    @Test("the leader restarts only after the new service has worked on another machine")
    func newService() throws {
        #expect(
            try rollout().abbreviated == [
                "db2 join, db3 join, restart, ready, db3 restart, ready, drain db2, undrain db2, ready, db2 restart, ready",
                "undrain db2",
            ])
    }

    @Test("a machine that has moved is invited and restarted first, under its new name")
    func movedMachines() throws {
        let one = try rollout(
            "--move db3=new3", outdated: [3], displaced: [3], [.follows(2, 1), .leads(1), .nothing])
        #expect(one.abbreviated == ["new3 join, new3 restart, db2 join, ready"])
        #expect(one.warnings == [])
        let all = try rollout(
            "--move db1=a --move db2=b --move db3=c", displaced: [1, 2, 3],
            [.nothing, .nothing, .nothing])
        #expect(all.abbreviated == ["restart, b join, b restart, c join, c restart, ready"])
        let leaderYetToMove = try rollout("--move db2=b", outdated: [2], displaced: [2])
        #expect(leaderYetToMove.abbreviated == ["b join, b restart, db3 join, ready"])
    }

    @Test("a repeated update has steps left while a peer is outdated or silent")
    func repeated() throws {
        #expect(try !rollout(outdated: []).plan.hasStepsLeft)
        #expect(try rollout("--prefer db2", outdated: []).plan.hasStepsLeft)
        let late = try rollout(outdated: [3]) {
            $0.serviceDigest = $0.id == NodeID(3) ? "old" : "new"
        }
        #expect(late.plan.hasStepsLeft)
        #expect(late.abbreviated == ["db2 join, db3 join, db3 restart, ready"])
        let needs = (1...4).map { (id: UInt64) in
            RolloutPlan.needsService(
                "new", late.plan.view.report(of: NodeID(id)), isServiceNew: false, isRepeated: true)
        }
        #expect(needs == [false, false, true, true])
    }

    @Test("the leader is invited first, so that a bad health check is refused before it spreads")
    func leaderFirst() throws {
        #expect(
            try rollout(outdated: [], [.follows(3, 1), .follows(3, 1), .leads(1)]).abbreviated == [
                "db3 join, db2 join, ready"
            ])
    }

    @Test("a silent machine has a line of its own, and gets no check that the leader refuses")
    func oneDown() throws {
        var rollout = try rollout("", [.follows(2, 1), .leads(1), .nothing])
        #expect(
            rollout.abbreviated == [
                "db2 join, restart, wait, drain db2, undrain db2, wait, db2 restart, wait",
                "undrain db2", "db3 join, db3 restart",
            ])
        rollout.hasCheck = true
        #expect(rollout.abbreviated.last == "db2 join, db3 join, db3 restart")
    }

    @Test("a preferred leader gets the service back, and only commands are indented")
    func preferredLeader() throws {
        var rollout = try rollout("--prefer db2")
        rollout.revertingArguments = ["--unit a"]
        #expect(
            rollout.abbreviated[0].hasSuffix(
                "undrain db2, ready, db2 restart, ready, transfer --to db2, ready"))
        let remarks = rollout.lines.filter { !$0.hasPrefix(" ") }
        #expect(remarks.contains { $0.contains("will start twice") })
        #expect(remarks.last?.hasSuffix(": raftctl update web --unit a") == true)
    }

    @Test("a follower that becomes preferred restarts before it can take over")
    func preferredFollower() throws {
        #expect(
            try rollout("--prefer db3").abbreviated == [
                "drain db3, db2 join, db3 join, undrain db3, db3 restart, ready, restart, ready, "
                    + "drain db2, undrain db2, ready, db2 restart, ready", "undrain db3",
                "undrain db2",
            ])
    }

    @Test("nothing is drained without a successor, or if the service is broken already")
    func nothingToMove() throws {
        #expect(
            try rollout("--witness db1 --witness db3", outdated: [2]).abbreviated == [
                "db2 join, db3 join, db2 restart, ready"
            ])
        let restarts = "db2 join, db3 join, restart, wait, db3 restart, wait, db2 restart"
        #expect(try rollout { $0.isDrained = !$0.isLeader }.abbreviated == [restarts + ", wait"])
        #expect(
            try rollout { $0.command?.state = .cannotStart }.abbreviated == [restarts + ", ready"])
    }

    @Test("in a new network, the cluster has to be ready as soon as two peers have restarted")
    func newNetwork() throws {
        let instructions = try rollout("", [.stands(1), .stands(1), .stands(1)]) {
            $0.command?.isUnfit = true
        }
        #expect(
            instructions.abbreviated == [
                "db2 join, db3 join, restart, wait, db2 restart, ready, db3 restart, ready"
            ])
    }

    @Test("while the service runs, a broken follower restarts first, and each peer is waited for")
    func brokenFollower() throws {
        let instructions = try rollout { $0.command?.isUnfit = $0.id == NodeID(3) }
        #expect(
            instructions.abbreviated[0].hasPrefix(
                "db2 join, db3 join, db3 restart, ready, restart, ready, drain db2"))
    }

    @Test("no step waits for readiness while a peer has a fault that its restart may correct")
    func faultOfOldSettings() throws {
        let faults: [(inout StateReport) -> Void] = [
            { $0.command?.cleanupFailure = "exited with status 1" },
            {
                $0.command?.cleanupFailure = "exited with status 1"
                $0.isDrained = $0.id == NodeID(3)
            },
            {
                $0.command?.standby = .warming
                $0.command?.reason = "exited with status 1"
            },
            {
                $0.command?.addresses = "10.0.1.99"
                $0.command?.hasStrayAddress = true
            },
        ]
        let leader = "drain db2, undrain db2, wait, db2 restart, ready"
        for addFault in faults {
            let one = try rollout { if $0.id == NodeID(3) { addFault(&$0) } }
            verify(
                one.abbreviated[0],
                is: "db2 join, db3 join, db3 restart, ready, restart, ready, \(leader)")
            let both = try rollout { if !$0.isLeader { addFault(&$0) } }
            verify(
                both.abbreviated[0],
                is: "db2 join, db3 join, restart, wait, db3 restart, ready, \(leader)")
        }
    }

    @Test("the old leader restarts even if its drain makes the replaced cleanup fail")
    func replacedCleanup() throws {
        verify(
            try rollout(replacesCleanup: true).abbreviated[0],
            is: """
                db2 join, db3 join, restart, ready, db3 restart, ready, drain db2, undrain db2, \
                wait, db2 restart, ready
                """)
    }

    @Test("if the leader leaves, every machine that may have taken over is drained in its turn")
    func leavingLeader() throws {
        #expect(try rollout("db1 db3").abbreviated.dropFirst() == ["undrain db1", "undrain db3"])
    }

    @Test("with a new timing, the leader restarts as soon as it would complete a majority")
    func newTiming() throws {
        #expect(
            try rollout("db1 db2 db3 db4 --election-timeout 1s", outdated: []).abbreviated == [
                "db2 join, db3 join, db4 join, drain db1, drain db3, restart, db2 restart, wait, "
                    + "db3 restart, undrain db1, undrain db3, members --wait, ready", "undrain db1",
                "undrain db3",
            ])
    }

    @Test("a machine is removed with leave, or with recover if no majority is reachable")
    func removal() throws {
        func commands(_ responses: Saying...) throws -> [String] {
            try rollout("db1", outdated: [], responses).abbreviated
        }
        #expect(
            try commands(.leads(1), .follows(1, 1), .nothing) == [
                "db2 join, members --wait, ready, db2 leave web"
            ])
        #expect(try commands(.stands(1), .nothing, .refuses) == ["recover --gone db2,db3, ready"])
        #expect(try commands(.leads(1), .refuses, .refuses) == ["members --wait, ready"])
    }

    @Test("a drained survivor is undrained before the recovery, which could not end otherwise")
    func drainedSurvivor() throws {
        let instructions = try rollout("db1", outdated: [], [.stands(1), .nothing, .refuses]) {
            $0.isDrained = true
        }
        #expect(instructions.abbreviated == ["undrain db1, recover --gone db2,db3, ready"])
    }

    @Test(
        "as a script, the printed block fails if a step does, and leaves no machine drained",
        arguments: ["nothing", "invite", "drain", "wait"], ["", "set -e; "])
    func exitStatus(failingStep: String, options: String) throws {
        let withSilentMachine = try rollout("", [.follows(2, 1), .leads(1), .nothing])
        for instructions in [try rollout("--election-timeout 1s"), withSilentMachine] {
            // These functions stand in for the programs, and `ssh` passes on a failed invitation.
            let shell = """
                \(options)exec 3>&1
                raftctl() { echo "$*" >&3; case " $* " in *" \(failingStep) "*) return 1;; esac; echo sent; }
                ssh() { case "$*" in *join) read -r invitation;; esac; }
                systemctl() { :; }

                """
            let run = try CompletedProgram(
                running: "/bin/sh", ["-c", shell + instructions.commands.joined(separator: "\n")])
            #expect(run.hasSucceeded == (failingStep == "nothing"), "\(run.output)")
            let lines = run.output.split(separator: "\n")
            for host in ["db1", "db2", "db3"] {
                let last = lines.last { $0.hasSuffix("drain \(host)") }
                #expect(last?.contains("undrain") != false, "\(run.output)")
            }
        }
    }

    @Test("a new timing restarts only the peers that still need it, and never drains a witness")
    func partlyNewTiming() throws {
        let timing = "--election-timeout 1s"
        let new = try file(files("; \(timing)").clusterFileText).digest
        verify(
            try rollout(timing, outdated: []).abbreviated,
            are: """
                db2 join, db3 join, drain db1, drain db3, restart, db2 restart, wait, db3 \
                restart, undrain db1, undrain db3, ready
                undrain db1
                undrain db3
                """)
        verify(
            try rollout("\(timing) --witness db3", outdated: []).abbreviated,
            are: """
                db2 join, db3 join, drain db1, restart, db2 restart, wait, db3 restart, \
                undrain db1, ready
                undrain db1
                """)
        verify(
            try rollout("db2 db3 \(timing)", outdated: []).abbreviated,
            are: """
                db2 join, db3 join, members --wait, drain db3, db3 restart, db2 restart, \
                wait, undrain db3, ready, leave web
                undrain db3
                """)
        verify(
            try rollout(timing, outdated: []) { $0.isDrained = $0.id == NodeID(1) }.abbreviated,
            are: """
                db2 join, db3 join, drain db3, restart, db2 restart, wait, db3 restart, \
                undrain db3, ready
                undrain db3
                """)
        verify(
            try rollout(timing, outdated: []) { if $0.id == NodeID(1) { $0.configuration = new } }
                .abbreviated,
            are: """
                db2 join, db3 join, drain db1, drain db3, db2 restart, wait, db3 restart, \
                undrain db1, undrain db3, ready
                undrain db1
                undrain db3
                """)
        verify(
            try rollout(timing, outdated: [1]) { if $0.id != NodeID(3) { $0.configuration = new } }
                .abbreviated,
            are: """
                db2 join, db3 join, drain db1, drain db3, restart, db3 restart, undrain db1, \
                undrain db3, ready
                undrain db1
                undrain db3
                """)
        verify(
            try rollout(timing, outdated: [], [.stands(1), .stands(1), .nothing]).abbreviated,
            are: """
                db2 join, drain db2, db2 restart, restart, wait, undrain db2, wait
                undrain db2
                db3 join, db3 restart
                """)
    }

    @Test("a rollout warns of silent machines, and restarts no leader that it cannot see")
    func silentMachines() throws {
        var hidden = try rollout("", [.follows(2, 1), .nothing, .follows(2, 1)])
        hidden.isCheckWaived = true
        verify(
            hidden.warnings + hidden.abbreviated,
            are: """
                db2 does not answer, so a restart can cost the majority. When it is back, \
                invite it.
                If raftd is running on db2, check the firewall there.
                db3 join --untried-check, restart, wait, db3 restart, wait
                db2 join --untried-check
                """)
        let lost = try rollout("db1 db2", outdated: [], [.stands(1), .nothing, .nothing])
        verify(
            lost.warnings + lost.abbreviated,
            are: """
                db2 does not answer, so a restart can cost the majority. When it is back, \
                invite it.
                If raftd is running on db2 and db3, check the firewall there.
                There is no majority. Recover only if the silent machines are off, and this \
                machine was not removed or replaced. Otherwise the service runs twice.
                recover --gone db3, wait
                db2 join
                """)
        let bare = try rollout("db1 db2", outdated: [], [.stands(1), .stands(1), .nothing])
        verify(bare.warnings + bare.abbreviated, are: "db2 join, members --wait, ready")
        let stopped = try rollout("db1 db2", outdated: [], [.nothing, .stands(1), .nothing])
        verify(stopped.warnings + stopped.abbreviated, are: "db2 join, members --wait, ready")
        var own = try rollout("", outdated: [], [.leads(1), .follows(1, 1), .nothing])
        own.hasCheck = true
        verify(
            own.abbreviated,
            are: """
                db2 join, wait
                db3 join
                """)
        #expect(own.plan.hasStepsLeft)
    }

    @Test("nothing is drained for a service that is only being added, or on a drained machine")
    func newOrDrained() throws {
        verify(
            try rollout { $0.command = nil }.abbreviated,
            are: """
                db2 join, db3 join, restart, wait, db3 restart, wait, db2 restart, ready
                """)
        verify(
            try rollout("--prefer db3") { $0.isDrained = $0.id == NodeID(3) }.abbreviated,
            are: """
                db2 join, db3 join, restart, ready, db3 restart, ready, drain db2, undrain \
                db2, ready, db2 restart, ready
                undrain db2
                """)
        verify(
            try rollout("--witness db2 --prefer db3").abbreviated,
            are: """
                db2 join, db3 join, drain db1, undrain db1, ready, restart, ready, drain db3, \
                undrain db3, ready, db3 restart, ready, db2 restart, ready
                undrain db1
                undrain db3
                """)
        verify(
            try rollout("db1 db2 db3 db4 --witness db1 --witness db3").abbreviated,
            are: """
                db2 join, db3 join, db4 join, members --wait, restart, ready, db3 restart, \
                ready, drain db2, undrain db2, ready, db2 restart, ready
                undrain db2
                """)
    }
}

extension RolloutInstructions {
    /// The command lines without the words that they all share, and with a comma for each `&&`.
    fileprivate var abbreviated: [String] {
        let omitted = [
            "invite web | ", "--cluster web ", "raftctl ", "ssh ", "systemctl ", " raftd@web",
            "wait --", "earlier=$?, ", ", (exit $earlier)", "(earlier=$?; ", " >/dev/null",
            " || true",
            "; exit $earlier)",
        ]
        // Each undrain of the second line gets an element of its own.
        return commands.flatMap { line in
            omitted.reduce(line.replacing(" && ", with: ", ")) { $0.replacing($1, with: "") }
                .split(separator: "; ").map(String.init)
        }
    }
}
