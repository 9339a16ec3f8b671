import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftVerdict

@Suite("What the reports show about the service, and about who could take it over")
struct ServiceDetectionTests {
    private let nobodyCanStart = "noSuccessor 2,3: on peers 2 and 3: no user"

    @Test("the leader's problem is the reason why the service does not work there")
    func leaderProblems() throws {
        let problem = Question(finding: \.leaderServiceProblem)
        try problem.gives("") { $0[1].command = nil }
        try problem.gives("") { $0[1].stateMachineFault = .blocked }
        try problem.gives("leaderWarming 1") { $0[0].warmUp() }
        try problem.gives("") { $0[0].command?.standby = .answered }
        try problem.gives("serviceNotRunning 1: does not run") { $0[0].command?.state = .idle }
        try problem.gives("leaderLacksCommand 1") { $0[0].command = nil }
        try problem.gives("stateMachineWarming 1 as outage") { $0[0].stateMachineFault = .warming }

        // The only service is that of a witness, which never runs it.
        try problem.gives("") {
            for index in 0...1 { $0[index].command = nil }
            $0[2].priority = 0
        }
    }

    @Test("a proven run counts while it works, or while systemd waits to start it again")
    func provenLeader() throws {
        let leader = Question(text: { $0.provenLeader?.description })
        try leader.gives("")
        try leader.gives("1") { $0.changeAll { $0.command = nil } }
        for state in CommandReport.State.allCases {
            try leader.gives([.running, .starting].contains(state) ? "1" : "") {
                $0[0].command?.state = state
                $0[0].command?.reportedHealth = ServiceHealth()
                $0[0].command?.reportedHealth?.isProven = true
            }
        }
    }

    @Test("each reason why a follower cannot take over is reported once, and only for a follower")
    func followerProblems() throws {
        let takeover = Question(findings: \.takeoverFindings)
        try takeover.gives("stillStopping 2") { for index in 0...1 { $0[index].getStuck() } }
        try takeover.gives("") { $0[1].command?.state = .stopping }
        try takeover.gives("cannotStart 2: no user") {
            for index in 0...1 { $0[index].loseProgram() }
        }
        try takeover.gives("cannotStart 2: old process") { $0[1].command?.reason = "old process" }
        try takeover.gives("") {
            $0[1].command?.state = .stopping
            $0[1].command?.reason = "old process"
        }
        try takeover.gives("checkFails 2") {
            $0[0].command?.failing = .check
            $0[1].command?.failing = .check
            $0[1].command?.reason = "status 1"
        }
        try takeover.gives("") {
            $0[1].loseProgram()
            $0[1].command?.isUnfit = true
        }
        try takeover.gives("failedBefore 2") { for index in 0...1 { $0[index].crash() } }
        try takeover.gives("checkFails 2") {
            $0[1].crash()
            $0[1].command?.failing = .check
        }
        try takeover.gives("") { $0.changeFollowers { $0.command = nil } }
        try takeover.gives("mixedStandbys 1,3") { $0[1].command?.standby = .ready }
        try takeover.gives("passedOverForLinks 3") {
            $0[0].crash()
            $0[1].isDrained = true
            $0.changeFollowers { $0.command?.passOverReason = .poorLinks }
        }
    }

    @Test("a slow state machine is a fault if it leaves no successor, and an outage on the leader")
    func stateMachines() throws {
        let takeover = Question(findings: \.takeoverFindings)
        try takeover.gives("stateMachineWarming 2") { $0[1].stateMachineFault = .warming }
        try takeover.gives("stateMachineWarming 2 as fault") {
            $0.changeFollowers { $0.stateMachineFault = .warming }
            $0[2].isDrained = true
        }
        try takeover.gives("stateMachineBlocked 1 as outage") { $0[0].stateMachineFault = .blocked }
    }

    @Test("floating addresses must be the same everywhere, usable, and assigned only by raftd")
    func addresses() throws {
        let addresses = Question(findings: \.addressFindings)
        try addresses.gives("networkUnfit 2: it cannot have the floating address") {
            for index in 0...1 { $0[index].command?.isUnfit = true }
        }
        try addresses.gives("networkUnfit 2 as fault: no route") {
            $0.changeFollowers { $0.command?.isUnfit = true }
            $0[1].command?.reason = "no route"
            $0[2].priority = 0
        }
        try addresses.gives("strayAddress 2: 10.0.0.9") {
            $0.changeAll { $0.command?.addresses = "10.0.0.9" }
            $0[1].command?.hasStrayAddress = true
        }
        let successors = Question(peers: { $0.serviceSuccessors.map(\.id) })
        try successors.gives("3") { $0[1].command?.addresses = "10.0.0.9" }
        try successors.gives("3") { $0[1].command = nil }
    }

    @Test("the leader is not drained if no other peer could take over at once")
    func handOver() throws {
        let blocker = Question(finding: { $0.handOverBlocker(from: [peer1]) })
        let problems: [(change: (inout StateReport) -> Void, ifOnBoth: String)] = [
            ({ $0.command?.failing = .check }, "checkFails 2,3"),
            ({ $0.stateMachineFault = .warming }, "stateMachineWarming 2,3"),
            ({ $0.getStuck() }, "stillStopping 2,3"),
            ({ $0.loseProgram() }, nobodyCanStart),
            ({ $0.crash() }, "noSuccessor 2,3"),
            ({ $0.command = nil }, "commandMissing 2,3"),
            ({ $0.isDrained = true }, ""),
        ]
        for (change, expected) in problems {
            try blocker.gives("") { change(&$0[1]) }
            try blocker.gives(expected) { $0.changeFollowers(change) }
        }
        try blocker.gives("stillStopping 2") {
            $0[1].getStuck()
            $0[2].loseProgram()
        }
        try blocker.gives(nobodyCanStart) {
            $0.changeFollowers { $0.loseProgram() }
            $0.changeFollowers { $0.catchUp = .entries(missing: 600) }
        }
        try Question(finding: { $0.handOverBlocker(from: [peer1, peer2]) })
            .gives("noSuccessor 3: on peer 3: no user") { $0[2].loseProgram() }
        try Question(finding: { $0.handOverBlocker(from: [peer2]) })
            .gives("") { $0.changeFollowers { $0.loseProgram() } }
    }

    @Test("a warming standby holds up a drain, unless another is ready or the leader's is warming")
    func standbys() throws {
        let blocker = Question(finding: { $0.handOverBlocker(from: [peer1]) })
        try blocker.gives("") {
            $0[1].warmUp()
            $0[2].command?.standby = .ready
        }
        try blocker.gives("") { $0.changeAll { $0.warmUp() } }

        // Without a standby, only the first health check is missing.
        try blocker.gives("") {
            $0.changeFollowers { $0.command?.reportedHealth = ServiceHealth() }
            $0.changeFollowers { $0.command?.reportedHealth?.readiness = .warming }
        }
    }

    @Test("a transfer is refused only if the service works, and no successor can ever start it")
    func transfer() throws {
        let blocker = Question(finding: \.transferBlocker)
        try blocker.gives(nobodyCanStart) { $0.changeFollowers { $0.loseProgram() } }
        try blocker.gives("standbysFail 2,3") {
            $0.changeFollowers { $0.warmUp(failingWith: "no") }
        }
        try blocker.gives("") { $0.changeAll { $0.loseProgram() } }
        try blocker.gives("") { $0.changeFollowers { $0.warmUp() } }
        try blocker.gives("") { $0.changeFollowers { $0.crash() } }
        try blocker.gives("") {
            $0.changeAll { $0.command = nil }
            $0.changeFollowers { $0.stateMachineFault = .warming }
        }
    }

    @Test("a single peer's report reveals the outages there, but no lesser problems")
    func singlePeer() throws {
        let outages = Question(findings: \.outagesKnownToSinglePeers)
        let rows: [(change: (inout StateReport) -> Void, expected: String)] = [
            ({ $0.isDiskFull = true }, ""),
            ({ $0.command?.unitWarnings = [.lacksGate] }, "gateLost 1"),
            ({ $0.command?.isUnchecked = true }, "unchecked 1"),
            ({ $0.stateMachineFault = .blocked }, "stateMachineBlocked 1"),
            ({ $0.stateMachineFault = .warming }, "stateMachineWarming 1"),
        ]
        for (change, expected) in rows {
            try outages.gives(expected, silent: [2, 3]) { change(&$0[0]) }
        }
        try outages.gives("", silent: [2, 3]) {
            $0[0].isPaused = true
            $0[0].command?.isUnchecked = true
        }
    }

    @Test("raftctl stops polling once the cluster is healthy, or a peer is unreachable")
    func conclusion() throws {
        let isConclusive = Question(text: { "\($0.verdict.isConclusive)" })
        try isConclusive.gives("true")
        try isConclusive.gives("true", silent: [3])
        try isConclusive.gives("false") { $0[0].holdsLease = false }
    }
}
