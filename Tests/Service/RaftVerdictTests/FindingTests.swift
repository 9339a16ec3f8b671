import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftVerdict

@Suite(
    "The health verdict says whether the service runs on exactly one machine and can move to another"
)
struct FindingTests {
    /// Returns whether `raftctl check` passes, followed by whether `raftctl wait --ready` succeeds.
    private func checkAndReadiness(_ view: ClusterView) -> [Bool] {
        [view.verdict.passesCheck, view.verdict.isReady]
    }

    private func standbys(_ states: CommandReport.StandbyState..., reason: String? = nil) throws
        -> ClusterView
    {
        try servingView { reports in
            for (index, state) in ([.answered] + states).enumerated() {
                reports[index].command?.standby = state
                if state == .warming { reports[index].command?.reason = reason }
            }
        }
    }

    @Test(
        "the health verdict has no findings for a healthy cluster of one to five peers",
        arguments: 1...5)
    func well(count: Int) throws { #expect(try servingView(of: count).codes == []) }

    @Test(
        "raftctl check and wait --ready both fail while the service is starting or the leader has no lease"
    )
    func notYet() throws {
        #expect(
            try checkAndReadiness(servingView { $0[0].command?.state = .starting }) == [
                false, false,
            ])
        #expect(try checkAndReadiness(servingView { $0[0].holdsLease = false }) == [false, false])
    }

    @Test("raftctl check fails while a single peer cannot rule out a crash loop")
    func forgottenFailures() throws {
        var health = ServiceHealth()
        health.mayHaveFailed = true
        let view = try servingView(of: 1) { $0[0].command?.reportedHealth = health }
        #expect(view.codes == [.unproven])
        #expect(checkAndReadiness(view) == [false, false])
        #expect(view.withModifiedReports { $0.isPaused = true }.codes == [.paused])
    }

    @Test(
        "raftctl check fails if a peer that is eligible to lead has no service configured"
    )
    func withoutCommand() throws {
        let view = try servingView { $0[2].command = nil }
        #expect(checkAndReadiness(view) == [false, true])
        #expect(
            view.texts == [
                "peer 3 has no command, and cannot run the service: give raftd the same command there, or priority 0"
            ])
        #expect(try checkAndReadiness(servingView { $0[0].command = nil }) == [false, false])
        let withWitness = try servingView {
            $0[2].command = nil
            $0[2].priority = 0
        }
        #expect(checkAndReadiness(withWitness) == [true, true])
    }

    @Test(
        "a broken network path between two followers is reported, and reduces the tolerated failures by one"
    )
    func cutPath() throws {
        let three = try servingView { $0[1].silentMembers = [NodeID(3)] }
        #expect(three.sparePeerCount == 0)
        #expect(checkAndReadiness(three) == [false, false])
        #expect(
            three.texts.map { $0.prefix(42) } == ["the path between peer 2 and peer 3 is cut:"])
        let five = try servingView(of: 5) { $0[1].silentMembers = [NodeID(3)] }
        #expect(five.sparePeerCount == 1)
        #expect(checkAndReadiness(five) == [true, true])
        #expect(five.texts == three.texts)
    }

    @Test(
        "a broken path is blamed on keys only if the file or a peer has one",
        arguments: [false, true], [nil, "0a1b2c3d"])
    func cutAndKeys(hasKeyFile: Bool, peersKey: String?) throws {
        var view = try servingView {
            $0[1].silentMembers = [NodeID(3)]
            $0[2].key = peersKey
        }
        view.hasKeys = hasKeyFile
        let text = try view.verdict.text(of: #require(view.pathFindings.first))
        #expect(text.contains("firewall"))
        #expect(text.contains("keys") == (hasKeyFile || peersKey != nil))
    }

    @Test(
        "the remedy names --check-timeout only if the check has timed out",
        arguments: [[0], [1], [1, 2]], [false, true])
    func checkTimeout(failedPeers: [Int], hasTimedOut: Bool) throws {
        var failed = CommandReport(state: .backingOff, timeInState: .zero, exits: 1)
        failed.failedCheck = true
        failed.hasCheckTimedOut = hasTimedOut
        let view = try servingView { for index in failedPeers { $0[index].command = failed } }
        #expect(view.texts.first?.contains("--check-timeout") == hasTimedOut)
    }

    @Test(
        "a broken path between two followers makes them not ready in a cluster of three, but not in a cluster of five"
    )
    func cutMajority() throws {
        let three = try servingView { $0[1].silentMembers = [NodeID(3)] }
        let reason = "its path to another follower is cut"
        #expect(three.peers.map(three.notReadyMessage) == [nil, reason, reason])
        #expect(three.verdict.rolloutBlockers == three.pathFindings)
        #expect(
            three.peers.map { three.partitionFinding(afterLossOf: [$0.id]) != nil } == [
                true, false, false,
            ])
        let five = try servingView(of: 5) { $0[1].silentMembers = [NodeID(3)] }
        #expect(five.peers.compactMap(five.notReadyMessage) == [])
    }

    @Test(
        "the leader cannot be drained if no follower has the service configured"
    )
    func onlyLeaderHasCommand() throws {
        let view = try servingView {
            $0[1].command = nil
            $0[2].command = nil
        }
        #expect(view.drainBlocker(for: [NodeID(1)])?.code == .commandMissing)
        #expect(checkAndReadiness(view) == [false, true])
    }

    @Test(
        "raftctl check fails for 10 s after the service has failed on every follower, and then only warns"
    )
    func failedFollowers() throws {
        func view(_ indices: Int..., status: UInt64 = 1, ago seconds: Int) throws -> ClusterView {
            let failed = CommandReport(
                state: .backingOff, timeInState: .seconds(seconds), exits: 1, lastStatus: status)
            return try servingView { for index in indices { $0[index].command = failed } }
        }
        #expect(try view(1, ago: 3_600).codes == [.failedBefore])
        #expect(try checkAndReadiness(view(1, 2, ago: 9)) == [false, false])
        #expect(try checkAndReadiness(view(1, 2, ago: 10)) == [true, true])
        #expect(
            try view(1, 2, ago: 10).codes == [.failedBefore])
        #expect(try view(1, ago: 0).codes == [.failedBefore])
        #expect(try view(1, 2, status: 0, ago: 0).codes == [.failedBefore])
    }

    @Test(
        "raftctl check passes during a start, unless two runs in a row have failed",
        arguments: 0...2)
    func startAfterFailures(count: Int) throws {
        var health = ServiceHealth()
        health.recentlyFailedPeers = Array([NodeID(2), NodeID(3)].prefix(count))
        let view = try servingView { $0[0].command?.reportedHealth = health }
        #expect(view.verdict.passesCheck == (count < 2))
    }

    @Test("a follower that has forgotten its failure is no successor while the leader knows of it")
    func forgottenFailure() throws {
        var health = ServiceHealth()
        health.recentlyFailedPeers = [NodeID(2)]
        let view = try servingView { $0[0].command?.reportedHealth = health }
        #expect(view.serviceSuccessors.map(\.id) == [NodeID(3)])
    }

    @Test("a follower that was repaired is a successor, although the leader knows of its failure")
    func repairedFailure() throws {
        var leader = ServiceHealth()
        leader.recentlyFailedPeers = [NodeID(2)]
        var repaired = ServiceHealth()
        repaired.failedRuns = 1
        let view = try servingView {
            $0[0].command?.reportedHealth = leader
            $0[1].command?.reportedHealth = repaired
        }
        #expect(view.serviceSuccessors.map(\.id) == [NodeID(2), NodeID(3)])
    }

    @Test(
        "a follower that cannot reach any other peer is reported in a single finding, and is not ready"
    )
    func shutOut() throws {
        let view = try servingView(of: 5) { $0[2].silentMembers = [1, 2, 4, 5].map(NodeID.init) }
        #expect(
            view.texts.map { $0.prefix { $0 != ":" } } == [
                "peer 3 is cut off from peers 1, 2, 4 and 5"
            ])
        #expect(view.sparePeerCount == 1)
        #expect(checkAndReadiness(view) == [false, false])
        #expect(view.notReadyMessage(for: view.peers[2]) == "its path to the leader is cut")
    }

    @Test(
        "a rolling restart waits while a peer is still probing its network paths to the other members"
    )
    func untriedPath() throws {
        #expect(
            try checkAndReadiness(servingView { $0[1].membersBeingProbed = [NodeID(3)] }) == [
                true, false,
            ])
    }

    @Test(
        "raftctl check suspects a restored VM snapshot if all of a peer's datagrams are dropped as replays"
    )
    func revertedPeer() throws {
        func view(of count: Int, unheard silentMembers: [UInt64], replayed replayingPeers: [UInt64])
            throws -> ClusterView
        {
            try servingView(of: count) { reports in
                reports[0].silentMembers = silentMembers.map { NodeID($0) }
                reports[0].replayingPeers = replayingPeers.map { NodeID($0) }
            }
        }
        let reverted = try view(of: 3, unheard: [3], replayed: [3])
        #expect(reverted.sparePeerCount == 0)
        #expect(checkAndReadiness(reverted) == [false, false])
        #expect(
            reverted.texts == [
                "peer 3 may have been reverted to a virtual machine's snapshot, because its datagrams "
                    + "keep counting as replayed: stop raftd there, empty its data directory, and start "
                    + "it, one machine at a time; the old data may lack votes that the peer has cast"
            ])
        #expect(try view(of: 3, unheard: [3], replayed: []).codes == [.pathCut])
        #expect(try view(of: 3, unheard: [], replayed: [3]).codes == [])
        let both = try view(of: 5, unheard: [2, 3], replayed: [3]).verdict.findings
        #expect(both.map(\.code) == [.reverted, .pathCut])
        #expect(both.map { $0.peers.contains(NodeID(3)) } == [true, false])
    }

    @Test(
        "a peer that sends no disk id is reported, and does not add to the fault tolerance"
    )
    func withoutDiskID() throws {
        let view = try servingView { reports in
            reports[2].version = "0.2.0"
            reports[2].members = []
            reports[2].configuration?.membershipHeader = nil
        }
        #expect(view.sparePeerCount == 0)
        #expect(checkAndReadiness(view) == [false, false])
        #expect(
            view.verdict.description.contains(#"; peer 3 reports no "disk", without"#)
        )
    }

    private func versions(_ peers: String?..., client: String) throws -> ClusterView {
        var view = try servingView { for index in 0...2 { $0[index].version = peers[index] } }
        view.clientVersion = client
        return view
    }

    @Test("a peer that is older than another peer or the client draws a warning that fails nothing")
    func otherVersion() throws {
        let remedy =
            ": install the same version everywhere, and restart raftd on one machine at a time"
        let mixed = try versions("0.9.5", "0.10.0", "0.10.0", client: "0.9.5")
        #expect(mixed.texts == ["peer 1 runs version 0.9.5, but peers 2 and 3 run 0.10.0" + remedy])
        #expect(mixed.verdict.severity == .warning && checkAndReadiness(mixed) == [true, true])
        #expect(
            try versions("0.9.5", "0.9.5", nil, client: "0.10.0").texts
                == ["peers 1 and 2 run version 0.9.5, but this raftctl is 0.10.0" + remedy])
        #expect(try versions("0.10.0", "0.10.0", nil, client: "0.9.5").texts == [])
    }

    @Test("a peer that refuses a file is told to restart only if it is older")
    func refusalOfOlderPeer() throws {
        let view = try versions("0.9.5", "0.10.0", "0.10.0", client: "0.10.0")
        for (ids, remedy) in [([peer1], "restart raftd"), ([peer1, peer2], "and reload")] {
            let refusing = view.withModifiedReports {
                if ids.contains($0.id) { $0.reloadError = "x" }
            }
            #expect(refusing.texts.first?.hasSuffix(remedy) == true)
        }
    }

    @Test(
        "raftctl check fails once a run's check fails after the start period, and shows the error")
    func overdueCheck() throws {
        for isOverdue in [false, true] {
            let view = try servingView {
                $0[0].command?.isUnchecked = true
                $0[0].command?.uncountedCheckError = ServiceError("exited", checkOutput: "403")
                $0[0].command?.isCheckOverdue = isOverdue
            }
            #expect(view.codes == [.unchecked] && checkAndReadiness(view) == [!isOverdue, false])
            #expect(view.texts[0].contains("(exited: 403)"))
        }
    }

    @Test("a command that waits shows the check's error once, and a new one after some seconds")
    func checkErrorLines() throws {
        var narrator = CheckErrorNarrator()
        let rows: [(second: UInt64, output: String, isShown: Bool)] = [
            (0, "a", false), (1, "a", true), (2, "b", false), (7, "a", false), (8, "b", true),
        ]
        for (second, output, isShown) in rows {
            let view = try servingView {
                $0[0].command?.timeInState = .seconds(second)
                $0[0].command?.uncountedCheckError = ServiceError("exited", checkOutput: output)
            }
            let line = narrator.newLine(
                about: view.reports[0], in: view, at: instant(second * 1_000))
            let expected = "the health check has not passed on peer 1: it exited: \(output)"
            #expect(line == (isShown ? expected : nil))
        }
    }

    @Test("peers that list different ids explain a cut path only if they have no record")
    func threeListsOfPeers() throws {
        for hasRecord in [false, true] {
            let view = try servingView { reports in
                let ids = reports.map(\.id)
                for index in 0...2 {
                    let header = reports[index].configuration?.membershipHeader
                    reports[index].configuration = ConfigurationDigest(
                        Membership(ids + [NodeID(UInt64(10 + index))]), Timing(), layout: [])
                    reports[index].configuration?.membershipHeader = hasRecord ? header : nil
                    reports[index].silentMembers = ids.filter { $0 != ids[index] }
                }
            }
            #expect(
                view.codes.contains(.awaitsReload) && view.codes.contains(.pathCut) == hasRecord)
        }
    }

    @Test("if all three peers differ in their timing, no firewall is blamed")
    func threeTimings() throws {
        let view = try servingView { reports in
            for index in 1...2 {
                let timing = Timing(shortestTimeout: .seconds(index))
                let header = reports[index].configuration?.membershipHeader
                reports[index].configuration = ConfigurationDigest(
                    Membership(reports[index].members), timing, layout: [])
                reports[index].configuration?.membershipHeader = header
            }
            for index in 0...2 {
                reports[index].silentMembers = reports.map(\.id).filter { $0 != reports[index].id }
            }
        }
        #expect(view.codes.contains(.otherTiming) && !view.codes.contains(.pathCut))
    }

    @Test(
        "raftctl check fails if the only standby process on any follower is still warming up"
    )
    func warmingAndMissingStandby() throws {
        let view = try servingView { $0[1].command?.standby = .warming }
        #expect(view.verdict.worstFinding(among: [.standbysWarming])?.peers == [NodeID(2)])
        #expect(!view.verdict.passesCheck)
    }

    @Test(
        "the health verdict does not advise --standby for a peer that has been removed from the cluster"
    )
    func removedStandby() throws {
        let view = try servingView(of: 4) { reports in
            for index in 0...2 { reports[index].command?.standby = .ready }
            for index in 0...3 { reports[index].members.removeLast() }
        }
        #expect(!view.codes.contains(.mixedStandbys))
    }

    @Test(
        "a rolling restart waits for every follower's standby process to warm up, while raftctl check needs only one"
    )
    func warming() throws {
        #expect(try checkAndReadiness(standbys(.ready, .ready)) == [true, true])
        #expect(try checkAndReadiness(standbys(.ready, .warming)) == [true, false])
        #expect(try checkAndReadiness(standbys(.warming, .warming)) == [false, false])
        let broken = try standbys(.warming, .warming, reason: "the standby exited with status 1")
        #expect(
            broken.codes == [.standbysFail])
        #expect(broken.notReadyMessage(for: broken.peers[1]) == "its standby keeps failing")
    }

    @Test(
        "a rolling restart is blocked if all followers are drained, although raftctl check passes"
    )
    func drained() throws {
        func view(draining indices: Int...) throws -> ClusterView {
            try servingView { reports in
                for index in indices {
                    reports[index].isDrained = true
                    reports[index].command?.standby = .warming
                }
            }
        }
        #expect(try checkAndReadiness(view(draining: 1)) == [true, true])
        #expect(try checkAndReadiness(view(draining: 1, 2)) == [true, false])
    }

    @Test(
        "raftctl check fails if a peer cannot vote yet and the remaining voters are a bare majority"
    )
    func withoutVote() throws {
        #expect(try checkAndReadiness(servingView { $0[2].mayVote = false }) == [false, false])
        #expect(
            try checkAndReadiness(servingView(of: 5) { $0[2].mayVote = false }) == [true, false])
    }

    @Test("a rolling restart waits until the service has passed its health check")
    func unchecked() throws {
        #expect(
            try checkAndReadiness(servingView { $0[0].command?.isUnchecked = true }) == [
                true, false,
            ])
    }

    @Test(
        "peers with new, empty disks are not reported as needing a recovery while the cluster has a leader"
    )
    func newDisksWithLeader() throws {
        let view = try servingView { reports in
            for index in 1...2 {
                reports[index].leader = nil
                reports[index].mayVote = false
                reports[index].mayBootstrap = false
            }
        }
        #expect(!view.codes.contains(.disksMissing))
    }

    @Test("raftctl check fails if the only follower that could take over is still catching up")
    func catchingUp() throws {
        let behind = CatchUpProgress.entries(missing: 600)
        #expect(try servingView { $0[1].catchUp = behind }.verdict.passesCheck)
        let withoutSuccessor = try servingView {
            $0[1].catchUp = behind
            $0[2].priority = 0
        }
        #expect(!withoutSuccessor.verdict.passesCheck)
    }

    @Test("a peer whose disk is full is reported as not ready")
    func cannotWrite() throws {
        let view = try servingView { $0[1].isDiskFull = true }
        #expect(view.notReadyMessage(for: view.peers[1]) == "its disk takes no writes")
    }

    @Test("a membership change in progress blocks a rolling restart, but passes raftctl check")
    func changing() throws {
        #expect(
            try checkAndReadiness(servingView { $0[0].isChangingMembers = true }) == [true, false])
    }

    @Test(
        "a rejected configuration reload is a fault, while a reload that needs a restart is only a warning"
    )
    func reloads() throws {
        let refused = try servingView {
            for index in 0...1 { $0[index].reloadError = "line 2: bad" }
        }
        #expect(checkAndReadiness(refused) == [false, false])
        #expect(
            refused.texts == [
                "peers 1 and 2 have refused a reload (line 2: bad): correct the file, and reload"
            ])
        let pending = try servingView { $0[2].restartKeys = "keyFile" }
        #expect(checkAndReadiness(pending) == [true, true])
        #expect(
            pending.texts == [
                "peer 3 needs a restart to use the reloaded keyFile: restart raftd there"
            ])
    }

    @Test("the health verdict suggests raftctl recover when a majority of the peers is unreachable")
    func lostMajority() throws {
        var view = try servingView { $0[0].holdsLease = false }
        for index in 1...2 { view.peers[index].status = .unreachable(.refused) }
        #expect(
            view.verdict.description.hasSuffix(", or see raftctl recover if they are gone for good")
        )
    }

    @Test(
        "raftctl check and wait --ready fail if a peer hears from a second cluster, even though there is a leader"
    )
    func secondCluster() throws {
        let view = try servingView {
            $0[1].foreignPeer = ForeignPeer(.foreign, id: NodeID(1), at: "10.0.0.9:7001")
        }
        #expect(checkAndReadiness(view) == [false, false])
        #expect(view.verdict.hasOneLeader)
        #expect(
            view.texts[0].hasPrefix(
                "peer 2 hears peer 1 at 10.0.0.9:7001, which belongs to another cluster"))
    }

    @Test(
        "raftctl check still passes if the peers' cluster files differ in the \"bootstrap\" setting"
    )
    func mixedBootstrap() throws {
        let view = try servingView { $0[0].mayBootstrap = false }
        #expect(checkAndReadiness(view) == [true, true])
        #expect(
            view.verdict.findings.map { view.verdict.remedyText(for: $0) } == [
                "add it to the cluster.json of peers 2 and 3 and of this machine, and reload"
            ])
    }

    @Test(
        "the health verdict tells the operator what to do if there is no leader and bootstrapping is disabled",
        arguments: [false, true])
    func bootstrapForbidden(hasRecord: Bool) throws {
        let view = try servingView { reports in
            for index in reports.indices {
                reports[index].role = .follower
                reports[index].leader = nil
                reports[index].mayBootstrap = false
                reports[index].mayVote = hasRecord && index == 0
                guard !hasRecord else { continue }
                reports[index].term = .zero
                reports[index].members = []
                reports[index].configuration?.membershipHeader = MembershipHeader(disk: 9)
            }
        }
        let step =
            hasRecord ? "gone for good, run raftctl recover" : "set it to true for one start"
        #expect(view.verdict.description.hasSuffix(step))
    }
}
