import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite struct PauseTests {
    private func peer(_ change: (inout ServerSettings) -> Void = { _ in }) -> Rig {
        var settings = Rig.settings(peers: Rig.peers(1, 5, 1))
        change(&settings)
        let plan = GuardPlan(plannedGrace: .seconds(900), service: .units)
        return Rig(settings, command: CommandSettings(name: "app", exitPolicy: .resign, plan: plan))
    }

    private func paused(isPreempting: Bool = false) -> Rig {
        var rig = peer { $0.isPreempting = isPreempting }
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 812)))
        #expect(rig.sendControlRequest(.pause(true))?.isAccepted == true)
        return rig
    }

    @Test(
        "a pause or resume is saved and sent to the guard process once, even if the request is repeated"
    )
    func savedAndSentOnce() {
        var rig = paused()
        for isPaused in [true, false, false] {
            #expect(rig.sendControlRequest(.pause(isPaused))?.isAccepted == true)
        }
        #expect(rig.saved.compactMap(\.isPaused) == [true, false])
        #expect(rig.orders.suffix(2) == [.pause(true), .pause(false)])
    }

    @Test(
        "a paused peer resumes when it becomes a follower, and cannot be paused again as a follower"
    )
    func follower() {
        var rig = peer { $0.isPaused = true }
        #expect(rig.state()?.isPaused == true)
        rig.heartbeat(from: 2)
        #expect(rig.saved.compactMap(\.isPaused) == [false])
        for isPaused in [true, false] {
            #expect(rig.sendControlRequest(.pause(isPaused))?.reason == "it does not lead")
        }
    }

    @Test("a follower adopts a stop from neither an overtaken request nor one without room for it")
    func adoptedStop() {
        var rig = peer()
        func hear(after index: UInt64, entries: Int, isStopped: Bool, isBare: Bool = false) {
            let previous = LogPosition(term: Term(index == 0 ? 0 : 5), index: LogIndex(index))
            let entry = LogEntry(term: Term(5), index: previous.index.next, command: [2])
            var request = AppendEntries(
                term: Term(5), leader: NodeID(2), previous: previous,
                entries: Array(repeating: entry, count: entries), commit: .zero,
                cause: isBare ? nil : .timeout)
            request.isStoppedByOperator = isStopped
            let digest = rig.server.peer.digest
            _ = rig.hear(.appendEntries(request), from: 2, configuration: digest)
        }
        hear(after: 0, entries: 1, isStopped: true)
        hear(after: 0, entries: 0, isStopped: false)
        hear(after: 1, entries: 1, isStopped: false, isBare: true)
        #expect(rig.saved.compactMap(\.isStoppedByOperator) == [true])
        hear(after: 2, entries: 0, isStopped: false)
        #expect(rig.saved.compactMap(\.isStoppedByOperator) == [true, false])
    }

    @Test(
        "a witness ends a stop only if it can know of a resume",
        arguments: [
            // The witness has not heard of the stop, or is resumed while it leads.
            (true, [false], true), (true, [true, false], false),
            // A follower has missed the resume, which the witness passes on.
            (false, [false], false),
        ] as [(Bool, [Bool], Bool)])
    func witness(isPaused: Bool, heard: [Bool], staysStopped: Bool) {
        var settings = Rig.settings(peers: Rig.peers(1, 0, 1))
        settings.isPaused = isPaused
        settings.isStoppedByOperator = true
        var rig = Rig(settings, command: nil)
        for isStopped in heard {
            var request = AppendEntries(
                term: Term(5), leader: NodeID(2), previous: LogPosition(term: .zero, index: .zero),
                entries: [], commit: .zero)
            request.isStoppedByOperator = isStopped
            let digest = rig.server.peer.digest
            _ = rig.hear(.appendEntries(request), from: 2, configuration: digest)
        }
        #expect(rig.server.peer.settings.isStoppedByOperator == staysStopped)
        #expect(rig.server.peer.isPaused == (isPaused && staysStopped))
    }

    @Test("only a witness says that there is no stop", arguments: [false, true])
    func noStop(isWitness: Bool) {
        let rig = Rig(Rig.settings(peers: Rig.peers(isWitness ? 0 : 1, 1, 1)), command: nil)
        #expect(rig.server.peer.operatorStopToSend == (isWitness ? false : nil))
    }

    @Test("a stop of the unit does not count once raftd itself is stopping")
    func stopDuringExit() {
        var rig = paused()
        rig.take([.signal(.terminate), .guardReport(.operatorStop(isStopped: true))])
        #expect(!rig.server.peer.settings.isStoppedByOperator)
    }

    @Test("a paused leader sends the pause order to each new guard process before the start order")
    func newGuard() {
        var rig = peer { $0.isPaused = true }
        rig.lead()
        #expect(rig.state()?.command?.state == .idle)
        rig.take([.guardGone, .guardReport(.ready)])
        rig.leadOn(for: .milliseconds(300))
        let verbs = rig.orders.map { $0.line.prefix { $0 != " " } }
        #expect(verbs.filter { $0 != "extend" } == ["pause", "start", "pause", "start"])
    }

    @Test(
        "a paused leader does not resign when it learns that the service exited just before the pause"
    )
    func exitBeforePause() {
        var rig = paused()
        rig.take(.guardReport(.ended(Term(5), CommandEnd(.status(1), because: .itself))))
        #expect(rig.server.node.lease(at: rig.now) != nil)
    }

    @Test(
        "a paused leader whose command cannot start hands over only after the pause",
        arguments: [ExitPolicy.restart, .resign])
    func failedStart(policy: ExitPolicy) {
        var rig = Rig.withService(policy)
        rig.lead()
        #expect(rig.sendControlRequest(.pause(true))?.isAccepted == true)
        for _ in 1...3 {
            rig.take(.guardReport(.cannotStart(Term(5), errno: 2)))
            rig.leadOn(for: .seconds(11))
        }
        rig.take(.guardReport(.cannotStart(Term(5), errno: 2)))
        #expect(rig.messages(of: "transferStarted") == [])
        _ = rig.sendControlRequest(.pause(false))
        #expect(rig.messages(of: "transferStarted").count == 1)
    }

    @Test("under --on-exit exit, a paused raftd exits if its command cannot start")
    func failedStartWithExit() {
        var rig = Rig.withService(.exit)
        rig.lead()
        _ = rig.sendControlRequest(.pause(true))
        rig.take(.guardReport(.cannotStart(Term(5), errno: 2)))
        #expect(rig.server.peer.isStopping)
    }

    @Test(
        "a paused leader stays after trouble with its address or systemd, but not at a shutdown",
        arguments: [CommandEnd.RunEndReason.address, .systemdSilent, .shutdown])
    func machineTrouble(reason: CommandEnd.RunEndReason) {
        var rig = paused()
        rig.take(.guardReport(.ended(Term(5), CommandEnd(nil, because: reason))))
        rig.leadOn(for: .milliseconds(50))
        #expect(rig.messages(of: "transferStarted").isEmpty == (reason != .shutdown))
    }

    @Test("a paused peer reports what the end of a command leads to, unless it has a unit")
    func reportedReaction() {
        for policy in ExitPolicy.allCases {
            var rig = Rig.running(policy)
            #expect(rig.state()?.command?.commandEndInPause == nil)
            _ = rig.sendControlRequest(.pause(true))
            #expect(rig.state()?.command?.commandEndInPause == policy.rawValue)
        }
        var rig = paused()
        #expect(rig.state()?.command?.commandEndInPause == nil)
    }

    @Test("a paused leader does not yield to a higher-priority peer until the pause ends")
    func noPreemption() {
        var rig = paused(isPreempting: true)
        rig.leadOn(for: .seconds(32))
        #expect(rig.server.peer.wantsWork)
        _ = rig.sendControlRequest(.pause(false))
        #expect(rig.orders.last == .stop(by: rig.now + .seconds(900)))
    }

    @Test(
        "a paused leader that is drained keeps renewing its lease while its unit stops"
    )
    func drainDuringPause() {
        var rig = paused()
        _ = rig.sendControlRequest()
        #expect(rig.orders.last == .stop(by: rig.now + .seconds(900)))
        rig.leadOn(for: .seconds(15))
        #expect(rig.server.peer.work.state == .running)
        #expect(rig.server.serviceLeaseEnd > rig.now)
        #expect(rig.sendControlRequest(.pause(true))?.reason == "it is stopping or handing over")
    }
}
