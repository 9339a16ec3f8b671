import Raft
import RaftWire
import Testing

@testable import RaftGuard
@testable import RaftServer
@testable import RaftService

@Suite("The leader that ends an outage records and logs it")
struct OutageRecordTests {
    private static let date = WallClockReading.startOf2026 + .seconds(1_000_000)
    private let started = GuardReport.started(Term(5), process: 812)
    private let failure = GuardReport.checked(.failing(inARow: 1, .ended(.status(7))))

    /// Returns the leader of term 5, whose service has been up for some seconds.
    private func serving(
        _ plan: GuardPlan = GuardPlan(), on scope: HealthCheckScope = .leader, for seconds: Int = 6
    )
        -> Rig
    {
        var command = CommandSettings(name: "app", exitPolicy: .restart, plan: plan)
        command.checkScope = scope
        var rig = Rig(command: command)
        rig.take(.wallClock(since1970: Self.date))
        rig.lead()
        rig.report(started, for: 0)
        rig.report(.checked(.passing), for: seconds)
        return rig
    }

    @Test("neither the first start nor two failed checks are an outage")
    func hiccup() {
        var rig = serving(GuardPlan(check: HealthCheckPlan()))
        for report in [failure, failure, .checked(.passing)] { rig.report(report, for: 1) }
        #expect(rig.outages == [])
    }

    @Test("an outage lasts from the start of the first failed check until a pass")
    func slowCheck() {
        var rig = serving(GuardPlan(check: HealthCheckPlan(), service: .nothing), on: .all)
        rig.report(.checkFailed(startedAt: rig.now - .milliseconds(500)), for: 0)
        for report in [failure, failure, failure, .checked(.passing)] { rig.report(report, for: 1) }
        #expect(rig.outages == ["3.5 s: the health check failed on 10.0.0.1"])
    }

    @Test(
        "a restart by systemd lasts until the unit is active, or else until its check passes",
        arguments: [false, true])
    func restartBySystemd(isSlowToGetReady: Bool) {
        var rig = serving(GuardPlan(check: HealthCheckPlan(), service: .units))
        rig.report(.crashed(Term(5), CommandEnd(.signal(9), because: .itself)), for: 0)
        rig.report(.activating(Term(5)), for: 5)
        rig.report(started, for: 1)
        if isSlowToGetReady { rig.report(.checkFailed(startedAt: rig.now), for: 2) }
        rig.report(.checked(.passing), for: 0)
        #expect(rig.outages == ["\(isSlowToGetReady ? 8 : 5).0 s: the service failed on 10.0.0.1"])
    }

    @Test("a service that has been up is down if its checks fail during a grace period")
    func gracePeriod() {
        var rig = serving(GuardPlan(check: HealthCheckPlan()))
        for _ in 1...4 { rig.report(.checkFailed(startedAt: rig.now), for: 1) }
        rig.report(.checked(.passing), for: 0)
        #expect(rig.outages == ["4.0 s: the health check failed on 10.0.0.1"])
    }

    @Test("a unit that the operator stops during a pause is down")
    func migration() {
        var rig = serving(GuardPlan(check: HealthCheckPlan(), service: .units))
        _ = rig.ask(.pause(true))
        rig.report(.activating(Term(5)), for: 8)
        rig.report(started, for: 0)
        #expect(rig.outages == ["8.0 s: maintenance on 10.0.0.1, during raftctl pause"])
    }

    @Test(
        "an outage includes the cleanup, but the rest after status 0 is none",
        arguments: [0, 1] as [UInt32])
    func exit(status: UInt32) {
        var rig = serving(GuardPlan(hasCleanup: true))
        rig.report(.cleaning(Term(5)), for: 2)
        rig.report(.ended(Term(5), CommandEnd(.status(status), because: .itself)), for: 1)
        rig.report(started, for: 0)
        #expect(rig.outages == (status == 0 ? [] : ["3.0 s: the service failed on 10.0.0.1"]))
    }

    @Test("a unit has failed only if systemd says so", arguments: [false, true])
    func stoppedUnit(isClean: Bool) {
        var rig = serving(GuardPlan(check: HealthCheckPlan(), service: .units))
        let unit = CommandEnd.UnitEnd(name: "app", event: "", isPlainExit: false, isClean: isClean)
        rig.report(.ended(Term(5), CommandEnd(.signal(15), because: .itself, unit: unit)), for: 1)
        rig.report(started, for: 0)
        rig.report(.checked(.passing), for: 0)
        #expect(rig.outages == ["1.0 s: the service \(isClean ? "stopped" : "failed") on 10.0.0.1"])
    }

    @Test(
        "an exit with 0 is an outage before the first pass too, and a failed restart keeps its cause",
        arguments: [false, true])
    func cleanExit(hasPassed: Bool) {
        let plan = GuardPlan(check: HealthCheckPlan())
        var rig = Rig(command: CommandSettings(name: "app", exitPolicy: .restart, plan: plan))
        rig.lead()
        rig.report(started, for: 0)
        if hasPassed { rig.report(.checked(.passing), for: 1) }
        for status in [0, 1] as [UInt32] {
            rig.report(.ended(Term(5), CommandEnd(.status(status), because: .itself)), for: 1)
            rig.report(started, for: 0)
        }
        rig.report(.checked(.passing), for: 0)
        let length = hasPassed ? "2.0 s" : "at least 2.0 s"
        #expect(rig.outages == ["\(length): the service stopped on 10.0.0.1"])
    }

    @Test(
        "without a check, the outage after a run of less than 5 s is a lower bound",
        arguments: [(3, "at least 1.0 s"), (6, "1.0 s")])
    func unprovenRun(seconds: Int, length: String) {
        var rig = serving(for: seconds)
        rig.report(.ended(Term(5), CommandEnd(.status(1), because: .itself)), for: 1)
        rig.report(started, for: 0)
        #expect(rig.outages == ["\(length): the service failed on 10.0.0.1"])
    }

    @Test("a leader that was frozen counts its outage from before the end of its lease")
    func frozen() {
        var rig = serving()
        rig.now = rig.now + .seconds(5)
        rig.take(.commandEnded(1, .lease))
        let outages = rig.askForOutages()
        #expect(outages.map { $0.from < .seconds(7) && $0.until == nil } == [true])
    }

    @Test("a new leader that has no guard to start the service is down")
    func noGuard() {
        var rig = Rig.withService()
        rig.take([.guardGone, .guardFailed("no memory")])
        // Unlike `lead()`, this wins the election without making a guard ready.
        rig.leadOn(for: .seconds(3))
        let outages = rig.askForOutages()
        #expect(outages.map { $0.cause == .lostGuard && $0.until == nil } == [true])
    }

    @Test(
        "an outage counts from the first of the failed checks that ended the run, and not from an earlier hiccup"
    )
    func failedChecks() {
        var rig = serving(GuardPlan(check: HealthCheckPlan()))
        rig.report(failure, for: 0)
        rig.report(.checked(.passing), for: 5)
        for count: UInt32 in 1...3 {
            rig.report(.checked(.failing(inARow: count, .ended(.status(7)))), for: 2)
        }
        rig.take(.commandEnded(1, .check))
        rig.leadOn(for: .milliseconds(500))
        rig.report(started, for: 0)
        rig.report(.checked(.passing), for: 0)
        #expect(rig.outages == ["6.5 s: the health check failed on 10.0.0.1"])
    }

    @Test("a new record is not flushed at once, when the next vote might have to wait for it")
    func delayedSave() {
        var rig = serving()
        rig.report(.ended(Term(5), CommandEnd(.status(1), because: .itself)), for: 1)
        rig.take(.guardReport(started))
        let recordTime = rig.now
        var saveTimes = rig.actions.peer.history == nil ? [] : [recordTime]
        rig.run(for: .seconds(2)) { rig in
            if rig.actions.peer.history != nil { saveTimes.append(rig.now) }
            rig.replyAsPeers()
        }
        #expect(saveTimes.map { $0 - recordTime >= .milliseconds(700) } == [true])
    }

    @Test("heartbeats carry an outage and its record, and soon afterwards nothing")
    func heartbeats() {
        var rig = serving()
        rig.take(.commandEnded(1, .itself))
        #expect(rig.updates(for: 1).last?.availability.outage?.reason.cause == .failed)
        rig.take(.guardReport(started))
        #expect(rig.updates(for: 3).last?.latestRecord?.outage.length == .seconds(1))
        #expect(rig.updates(for: 3) == [])
    }

    @Test("an idle peer saves its history twice a minute")
    func stamps() {
        var rig = serving()
        var saves = 0
        rig.run(for: .seconds(65)) { rig in
            if rig.actions.peer.history != nil { saves += 1 }
            rig.replyAsPeers()
        }
        #expect(saves == 2)
    }

    @Test(
        "a power cut soon after a slow first start has a record with its length", arguments: [0, 8])
    func powerCutAfterFirstStart(seconds: Int) {
        var old = Rig(command: CommandSettings(name: "app", exitPolicy: .restart))
        old.take(.wallClock(since1970: Self.date))
        old.lead()
        var saves = old.saves(after: .activating(Term(5)), for: 8)
        saves += old.saves(after: started, for: seconds)
        let rig = restart(from: saves.last, at: Self.date + .seconds(7_230))
        #expect(rig.outages == ["at most 2 h 0 min: all peers were down"])
    }

    @Test("a power cut does not continue the slow cleanup of a command that had finished its work")
    func powerCutAfterCleanup() {
        var old = serving(GuardPlan(hasCleanup: true))
        let ended = GuardReport.ended(Term(5), CommandEnd(.status(0), because: .itself))
        var saves = old.saves(after: .cleaning(Term(5)), for: 40)
        saves += old.saves(after: ended, for: 1)
        saves += old.saves(after: started, for: 2)
        let rig = restart(from: saves.last, at: Self.date + .seconds(7_280))
        #expect(rig.outages == ["at most 2 h 0 min: all peers were down"])
    }

    private func restart(from saved: SavedHistory?, at date: Duration) -> Rig {
        var settings = Rig.settings()
        settings.history = saved
        var rig = Rig(
            settings, command: CommandSettings(name: "app", exitPolicy: .restart),
            restoring: DurableState(term: Term(5), vote: nil, votingRights: .unlimited))
        rig.take(.wallClock(since1970: date))
        rig.lead()
        rig.report(.started(Term(6), process: 812), for: 0)
        return rig
    }

    @Test(
        "a power cut of all peers is a bound, or unknown if the clock has gone back",
        arguments: [
            (7_230, "at most 2 h 0 min"), (-60, "an unknown time"),
            (900_000_000, "an unknown time"),
        ])
    func powerCut(seconds: Int, length: String) {
        let old = serving()
        let rig = restart(
            from: old.server.peer.historyToSave(at: old.now), at: Self.date + .seconds(seconds))
        #expect(rig.outages == ["\(length): all peers were down"])
    }

    @Test(
        "a power cut is measured again if the clock is set forward after the election",
        arguments: [(2, "40.0 s"), (28_800, "8 h 0 min"), (900_000_000, "40.0 s")])
    func clockIsSetLate(jump: Int, length: String) throws {
        let old = serving()
        let saved = try #require(old.server.peer.historyToSave(at: old.now))
        var rig = restart(from: saved, at: saved.lastUpdate.date + .seconds(40))
        let first = try #require(rig.server.peer.outagePage(at: rig.now).records.first)
        let date = rig.server.peer.wallClock.date(at: rig.now)
        rig.take(.wallClock(since1970: date + .seconds(jump)))
        let records = rig.server.peer.outagePage(at: rig.now).records
        let sinceBoot = first.outage.length - .seconds(40)
        #expect(records.map { ($0.outage.length - sinceBoot).inWords } == [length])
        #expect(rig.server.peer.historyToSave(at: rig.now)?.records == records)
    }

    @Test(
        "a clock that is set an hour after the boot corrects a power cut only if it was known to be wrong",
        arguments: [(40, false), (-60, true)])
    func clockIsSetMuchLater(timeSinceSave: Int, isCorrected: Bool) throws {
        let old = serving()
        let saved = try #require(old.server.peer.historyToSave(at: old.now))
        let rig = restart(from: saved, at: saved.lastUpdate.date + .seconds(timeSinceSave))
        var peer = rig.server.peer
        let later = rig.now + .seconds(3_600)
        for _ in 1...2 {
            peer.setWallClock(to: peer.wallClock.date(at: later) + .seconds(7_200), at: later)
        }
        let length = try #require(peer.outagePage(at: later).records.first?.outage.knownLength)
        #expect((length.milliseconds + 1_800_000) / 3_600_000 == (isCorrected ? 2 : 0))
    }

    @Test(
        "a peer measures a power cut that another has named, whichever has saved later",
        arguments: [-20, 20])
    func powerCutNamedByOtherPeer(delay: Int) {
        let time = LeaderTime(Term(5), sequence: 100_000_000)
        let update = AvailabilityUpdate(
            Availability(nil, from: NodeID(2), at: time), date: Self.date)
        var restored = RestoredHistory(
            SavedHistory(owner: 1, lastUpdate: update, records: []), at: .zero)
        restored.setWallClock(to: Self.date + .seconds(1_000), by: .zero, at: .zero)
        var copy = record(100_000_000 + delay * 1_000_000, .silent, endingAt: 1_000)
        copy.outage.bound = .atMost
        copy.outage.wereAllPeersDown = true
        #expect(restored.correctingPowerCut(copy).outage.length == .seconds(1_000 - delay))
    }

    @Test(
        "a peer keeps its records across a restart, unless they are another cluster's",
        arguments: [0, 1_000] as [UInt64])
    func owner(difference: UInt64) throws {
        var old = serving()
        old.report(.ended(Term(5), CommandEnd(.status(1), because: .itself)), for: 1)
        old.report(started, for: 0)
        let saved = try #require(old.server.peer.historyToSave(at: old.now))
        let found = SavedHistory(
            owner: saved.owner + difference, lastUpdate: saved.lastUpdate, records: saved.records)
        let rig = restart(from: found, at: Self.date + .seconds(60))
        let record = try #require(saved.records.first)
        #expect(rig.server.peer.outages.records.first == (difference == 0 ? record : nil))
    }

    private func record(
        _ number: Int, _ cause: Outage.Cause, endingAt seconds: Int,
        lasting length: Duration = .seconds(2)
    ) -> OutageRecord {
        var outage = Outage(
            .init(cause, on: NodeID(1)), id: LeaderTime(Term(5), sequence: UInt64(number)))
        outage.length = length
        return OutageRecord(
            outage, endDate: Self.date + .seconds(seconds), term: Term(5), leader: NodeID(1))
    }

    @Test("a clock that is behind does not add a failure to an old record")
    func foldingWithUnsetClock() {
        var log = OutageLog()
        for day in 1...8 { log.append(record(day, .failed, endingAt: day * 86_400)) }
        let new = record(9, .failed, endingAt: 0)
        #expect(log.folding(new) == new)
    }

    @Test("a power cut of all peers is not added to the failures before it")
    func foldingPowerCut() {
        var log = OutageLog()
        for number in 1...8 { log.append(record(number, .silent, endingAt: 10 * number)) }
        var new = record(9, .silent, endingAt: 90)
        new.outage.wereAllPeersDown = true
        #expect(log.folding(new) == new)
    }

    @Test("a long outage among short ones keeps a record of its own")
    func foldingLongOutage() {
        var log = OutageLog()
        for number in 1...20 {
            let length = Duration.seconds([12: 20, 13: 11][number] ?? 2)
            log.append(log.folding(record(number, .check, endingAt: 60 * number, lasting: length)))
        }
        #expect(log.records.count == 9)
        #expect(log.records.contains(record(12, .check, endingAt: 720, lasting: .seconds(20))))
    }

    @Test("an upper bound is not added to lower bounds")
    func foldingOppositeBounds() {
        var log = OutageLog()
        for number in 1...10 {
            var new = record(number, .failed, endingAt: 10 * number)
            new.outage.bound = number < 10 ? .atLeast : .atMost
            log.append(log.folding(new))
        }
        #expect(log.records.suffix(2).map(\.outage.bound) == [.atLeast, .atMost])
    }

    @Test(
        "a crash loop is folded while its backoff grows, also if each start is slow",
        arguments: [0, 60])
    func foldingGrowingBackoff(startSeconds: Int) {
        var log = OutageLog()
        for number in 0..<100 {
            // Three machines take turns, and each doubles its own backoff.
            let backoff = min(Duration.milliseconds(100 << min(number / 3, 10)), .seconds(10))
            let length = backoff + .seconds(startSeconds)
            log.append(log.folding(record(number, .failed, endingAt: 80 * number, lasting: length)))
        }
        #expect(log.records.count == 8)
    }

    @Test("sequence numbers that jump back and forth do not make a statement older")
    func erraticLeader() {
        let now = Instant.zero
        var tracker = OutageTracker(of: NodeID(1), at: now)
        for sequence in [0, 1 << 52, 0] as [UInt64] {
            let time = LeaderTime(Term(5), sequence: sequence)
            tracker.merge(Availability(nil, from: NodeID(2), at: time), at: now)
        }
        #expect(tracker.availability(at: now).age == .zero)
    }

    @Test(
        "a leader that is lost during an outage is blamed only if it has missed a heartbeat",
        arguments: [(15, false), (400, true)])
    func lostDuringOutage(silence: Int, isBlamed: Bool) {
        var tracker = OutageTracker(of: NodeID(1), at: .zero)
        let outage = record(1, .failed, endingAt: 0).outage
        let time = LeaderTime(Term(6), sequence: 0)
        tracker.merge(Availability(outage, from: NodeID(2), at: time), at: .zero)
        let now = Instant.zero + .milliseconds(silence)
        let result = tracker.outageWithoutLeader(endedBy: .timeout, Timing(), at: now)
        #expect(result.laterFailure == (isBlamed ? .init(.silent, on: NodeID(2)) : nil))
    }

    @Test("a crash loop does not push out earlier outages, and its time adds up")
    func crashLoop() {
        var log = OutageLog()
        for number in 0...1_000 {
            let cause: Outage.Cause = number == 0 ? .silent : .failed
            log.append(log.folding(record(number, cause, endingAt: 10 * number)))
        }
        #expect(log.records.count == 9 && log.records[0].outage.reason.cause == .silent)
        #expect(log.records.map(\.outage.length).reduce(.zero, +) == .seconds(2_002))
    }
}

extension Rig {
    fileprivate var outages: [String] {
        messages(of: "outageEnded").map { String($0.dropFirst("the service was down for ".count)) }
    }

    fileprivate mutating func report(_ report: GuardReport, for seconds: Int) {
        take(.guardReport(report))
        leadOn(for: .seconds(seconds))
    }

    /// Returns each version of the file `history` that is saved in the time after a report.
    fileprivate mutating func saves(after report: GuardReport, for seconds: Int) -> [SavedHistory] {
        take(.guardReport(report))
        var saves = [actions.peer.history]
        run(for: .seconds(seconds)) { rig in
            saves.append(rig.actions.peer.history)
            rig.replyAsPeers()
        }
        return saves.compactMap(\.self)
    }

    fileprivate mutating func updates(for seconds: Int) -> [AvailabilityUpdate] {
        var updates: [AvailabilityUpdate] = []
        run(for: .seconds(seconds)) { rig in
            updates += rig.actions.datagrams.compactMap {
                try? Rig.codec.decodeWithUpdate($0.bytes).update
            }
            rig.replyAsPeers()
        }
        return updates
    }
}
