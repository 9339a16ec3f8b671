import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftVerdict

@Suite("What the reports show about elections, members, cluster files and the network")
struct ClusterDetectionTests {
    @Test("a missing leader is put down to what the operator has to repair")
    func elections() throws {
        let election = Question(findings: \.electionFindings)
        try election.gives("noMajority 2,3", silent: [2, 3]) { $0[0].isDrained = true }
        try election.gives("nothingToJoin 1") {
            $0.changeAll { $0.wipeDisk() }
            $0[1].mayBootstrap = true
            $0[2].foreignPeer = ForeignPeer(.elder, id: peer1, at: "a:1")
        }
        try election.gives("noLeader") {
            $0.changeAll { $0.wipeDisk() }
            $0.changeAll { $0.mayBootstrap = true }
        }
        try election.gives("noLeader") {
            $0.changeAll { $0.wipeDisk() }
            $0[0].term = Term(4)
        }
    }

    @Test("peers that create no cluster are said to lack a key, or the peers that are down")
    func newCluster() throws {
        func waiting(for blocker: BootstrapBlocker) -> (inout [StateReport]) -> Void {
            { reports in
                reports.changeAll {
                    $0.wipeDisk()
                    $0.mayBootstrap = true
                    $0.bootstrapBlocker = blocker
                }
            }
        }
        let election = Question(findings: \.electionFindings)
        try election.gives("keyNeeded 1,2,3", after: waiting(for: .missingKey))
        try election.gives("allPeersNeeded 2,3", silent: [1], after: waiting(for: .silentPeers))
        try election.gives("noLeader", after: waiting(for: .silentPeers))
        try election.gives("noLeader") {
            waiting(for: .missingKey)(&$0)
            $0[0].term = Term(4)
        }
    }

    @Test("peers that believe unsigned datagrams are named, unless they have no key on purpose")
    func keys() throws {
        func question(_ host: String, _ settings: String = "") throws -> Question {
            let json = #"{"cluster":"a",\#(settings)"peers":[{"id":1,"address":"\#(host):1"}]}"#
            let file = try ClusterConfiguration(json: Array(json.utf8), fileName: "a.json")
            return Question(findings: { $0.keyFindings(for: file) })
        }
        func addKeys(_ reports: inout [StateReport]) { reports.changeAll { $0.key = "0f0f0f0f" } }
        let accepted = #""unsigned":"accepted","#
        try question("db1").gives("noKey 1,2,3")
        try question("db1").gives("noKey 1,3") { $0[1].isShortened = true }
        try question("db1").gives("", after: addKeys)
        try question("localhost").gives("")
        try question("db1", accepted).gives("")
        try question("db1", accepted).gives("acceptsUnsigned 1,2,3", after: addKeys)
        try question("db1").gives("acceptsUnsigned 2") {
            addKeys(&$0)
            $0[1].acceptsUnsigned = true
        }
    }

    @Test("a recovery is called for only if all machines answer, and too few have their data")
    func missingDisks() throws {
        func loseVotes(_ reports: inout [StateReport]) {
            reports.loseLeader()
            reports.changeAll { $0.mayBootstrap = false }
            reports.changeFollowers { $0.mayVote = false }
        }
        let election = Question(findings: \.electionFindings)
        try election.gives("disksMissing", after: loseVotes)
        try election.gives("noLeader", silent: [3], after: loseVotes)
        let changes: [(inout [StateReport]) -> Void] = [
            { $0[1].mayVote = true }, { $0[0].role = .leader }, { $0[2].wipeDisk() },
            { $0.changeAll { $0.mayBootstrap = true } }, { $0.changeAll { $0.members = [] } },
        ]
        for change in changes {
            try election.gives("noLeader") {
                loseVotes(&$0)
                change(&$0)
            }
        }
    }

    @Test("without a bootstrap setting, peers that lack their volumes are shown both ways out")
    func missingVolumes() throws {
        var view = try servingView {
            $0.loseLeader()
            $0.changeAll { $0.members = (1...3).map { NodeID($0) } }
            $0.changeFollowers { $0.mayVote = false }
        }
        view.needsAllPeers = true
        let text = view.verdict.text(of: try #require(view.electionFindings.first))
        #expect(text.contains("mount their disks") && text.contains("raftctl recover"))
    }

    @Test("a foreign peer, a second cluster and a change of the members each have their finding")
    func membership() throws {
        let members = Question(findings: \.membershipFindings)
        try members.gives("memberHeard 2: 1 at a:1 | clusterExists 3: 1 at a:1") {
            $0[1].foreignPeer = ForeignPeer(.member, id: peer1, at: "a:1")
            $0[2].foreignPeer = ForeignPeer(.elder, id: peer1, at: "a:1")
        }
        try members.gives("otherMembers 1,2") { $0.changeAll { $0.members = [peer1, peer2] } }

        // Peer 5 has an empty log, so it is on neither side.
        let split = "twoHistories 1,2,3,4: one on peers 1 and 2 and another on peers 3 and 4"
        try members.gives(split, of: 5) {
            $0[0].peersWithOtherClusterID = [peer3]
            $0[3].lastLog = LogPosition(term: Term(4), index: LogIndex(1))
            for index in 2...4 {
                $0[index].configuration?.membershipHeader = MembershipHeader(disk: 9, clusterID: 8)
            }
        }
    }

    @Test("the client's file is called outdated only if no member has it, and there is a leader")
    func removal() throws {
        func removePeer3(_ reports: inout [StateReport]) {
            reports[0].useFile(listing: [peer1, peer2])
            reports[1].useFile(layout: "00000000")
            reports[2].isRemoved = true
        }
        let members = Question(findings: \.membershipFindings)
        try members.gives("removed 3", after: removePeer3)
        try members.gives("", silent: [1], after: removePeer3)
        try members.gives("") {
            removePeer3(&$0)
            $0[2].useFile(layout: "00000000")
        }
    }

    @Test("each difference between the cluster files or the services names the peers that differ")
    func files() throws {
        let files = Question(findings: \.clusterFileFindings)
        try files.gives("awaitsReload 3") { $0[2].useFile(listing: [peer3], layout: "00000000") }
        try files.gives("serviceDiffers 3: peer 2") {
            $0[1].serviceDigest = "old"
            $0[2].serviceDigest = "new"
        }

        let withoutBootstrap = Question(findings: { view in
            var view = view
            view.mayBootstrap = false
            return view.clusterFileFindings
        })
        try withoutBootstrap.gives("") { $0.changeAll { $0.mayBootstrap = false } }
        try withoutBootstrap.gives("mixedBootstrap 1: peer 1") {
            $0.changeFollowers { $0.mayBootstrap = false }
        }
        try files.gives("mixedBootstrap: this machine") { $0.changeAll { $0.mayBootstrap = false } }
    }

    @Test("a peer is not ready for the first reason that keeps the cluster from relying on it")
    func readiness() throws {
        let reason = Question(text: { view in view.reasonNotReady(view.peers[2]).map { "\($0)" } })
        try reason.gives("noDiskID") { $0[2].omitMembershipHeader() }
        try reason.gives("") {
            $0[2].omitMembershipHeader()
            $0[2].version = nil
            $0[2].isShortened = true
        }
        try reason.gives("diskNotWritable") { $0[2].isDiskHung = true }
        try reason.gives("diskNotWritable") { $0[2].diskFault = .readOnly }
        try reason.gives("diskNotWritable") { $0[2].diskFault = .unwritable }
        try reason.gives("notFollowingAgreedLeader") { $0[2].term = Term(3) }
        try reason.gives("pathToLeaderCut") { $0[0].silentMembers = [peer3] }
        try reason.gives("pathToLeaderCut") { $0[2].silentMembers = [peer1] }
        try reason.gives("revertedToSnapshot") {
            $0[0].silentMembers = [peer3]
            $0[0].replayingPeers = [peer3]
        }
        try reason.gives("stateMachineBehind") { $0[2].stateMachineFault = .blocked }

        // Entries from an earlier term may differ from the leader's, so they do not count.
        let logs: [(term: UInt64, index: UInt64, expected: String)] = [
            (4, 7, ""), (4, 6, "missingLogEntries"), (3, 7, "missingLogEntries"),
        ]
        for (term, index, expected) in logs {
            try reason.gives(expected) {
                $0[0].commitIndex = LogIndex(7)
                $0[2].lastLog = LogPosition(term: Term(term), index: LogIndex(index))
            }
        }
    }

    @Test("only a member is reported for lacking a vote or for not being ready")
    func nonMembers() throws {
        let peers = Question(findings: \.peerFindings)
        try peers.gives("noVote 3 | notReady 3: it may not vote yet") { $0[2].mayVote = false }
        try peers.gives("") {
            $0[2].mayVote = false
            $0.changeAll { $0.members = [peer1, peer2] }
        }
        try peers.gives("") { $0.loseLeader() }
    }

    @Test("the store stalls without a majority of disks, and warns when it is over 90% full")
    func store() throws {
        let store = Question(findings: \.storeFindings)
        try store.gives("") { $0[2].isDiskFull = true }
        try store.gives("", silent: [2, 3])
        try store.gives("storeStalled") {
            $0[1].isDiskFull = true
            $0[2].diskFault = .damaged
        }

        // The limit is 4 MiB, and the largest entry takes 65,856 bytes.
        let sizes: [(bytes: UInt64, code: String?)] = [
            (3_774_870, nil), (3_774_874, "storeFilling"), (4_128_448, "storeFilling"),
            (4_128_449, "storeFull"),
        ]
        for (bytes, code) in sizes {
            let expected = code.map { "\($0): \(bytes) of 4194304 bytes are used by 7 keys" }
            try store.gives(expected ?? "") {
                $0[0].store = StoreReport(revision: LogIndex(1), keys: 1, bytes: 9, logBytes: 0)
                $0[1].store = StoreReport(revision: LogIndex(2), keys: 7, bytes: bytes, logBytes: 0)
            }
        }
    }

    @Test("the lack of a spare is a fault, unless the operator has chosen it")
    func redundancy() throws {
        let spare = Question(findings: \.redundancyFindings)
        try spare.gives("", of: 2)
        try spare.gives("noSpare as fault") { $0[2].isDiskHung = true }
        try spare.gives("noSpare as fault") { $0[2].forgetLeader() }
        try spare.gives("noSpare as fault") {
            $0.changeFollowers { $0.catchUp = .entries(missing: 9) }
        }
        try spare.gives("") { $0.changeFollowers { $0.priority = 0 } }
        try spare.gives("noSpare as fault", silent: [3]) { $0[1].priority = 0 }
        try spare.gives("noSpare as fault", silent: [3]) { $0[1].isDrained = true }
        try spare.gives("noSpare") { $0.changeFollowers { $0.command?.isUnfit = true } }
        try spare.gives("noSpare") { for index in 0...1 { $0[index].isDrained = true } }
        try spare.gives("successorsDrained 2") {
            $0.changeAll { $0.isDrained = true }
            $0[2].priority = 0
        }
        try spare.gives("noSpare as fault", of: 4, silent: [3]) {
            $0.changeAll { $0.members.removeLast() }
        }
    }

    @Test("a cut path is a fault if it leaves no spare voter, or if it leads to the leader")
    func paths() throws {
        let paths = Question(findings: \.pathFindings)
        try paths.gives("pathCut 2,3", of: 5) { $0[2].silentMembers = [peer2] }
        try paths.gives("pathCut 1,3 as fault", of: 5) { $0[2].silentMembers = [peer1] }
        try paths.gives("") {
            $0[0].silentMembers = [peer3]
            $0[2].diskFault = .damaged
        }

        #expect(Finding(.pathCut).escalatedToFault(if: true).holdsRollout)

        // Of the two ends of a cut, the one that would not lead anyway is left out.
        for index in 1...2 {
            try Question(peers: { $0.successors.map(\.id) }).gives(index == 1 ? "3" : "2") {
                $0[1].silentMembers = [peer3]
                $0[index].priority = 0
            }
        }
    }

    @Test("a machine may be stopped only if another one leads, and a majority remains")
    func stopping() throws {
        let reason = Question(text: { $0.reasonNotToStop([peer2]) })
        try reason.gives("")
        try reason.gives("", of: 5, silent: [3])
        try reason.gives(
            "the cluster has no majority without this machine (peer 3: it does not answer)",
            silent: [3])
        try Question(text: { $0.reasonNotToStop([peer1]) })
            .gives("this machine still leads; see raftctl state")

        func warning(_ cause: String) -> String {
            "the cluster has no majority without peer 2\(cause); "
                + "if you stop or reboot peer 2 now, nobody can lead"
        }
        let majority = Question(text: { $0.majorityWarning(without: [peer2]) })
        try majority.gives("") { $0.loseLeader() }
        try majority.gives(warning(""), of: 2)
        try majority.gives(warning(", because peers 3 and 4 are down"), of: 5, silent: [3, 4])
        try majority.gives(
            warning(", because peer 3 is down and peer 4 may not vote"), of: 5, silent: [3]
        ) { $0[3].mayVote = false }

        try majority.gives("") { $0[1].isDrained = true }
        try majority.gives("", of: 5) { $0[3].isDrained = true }
        try majority.gives(
            "peer 4 is already drained, and the cluster has no majority without peers 2 and 4, "
                + "because peer 3 is down; stop or reboot only one machine at a time",
            of: 5, silent: [3]
        ) { $0[3].isDrained = true }
        try majority.gives("peer 1 is already drained, and " + warning(""), of: 2) {
            $0[0].isDrained = true
        }
    }

    @Test("a recovery needs an undrain only if each of its peers that could lead is drained")
    func undrainForRecovery() throws {
        let drained = Question(peers: { $0.peersToUndrain(among: [peer2, peer3]) })
        try drained.gives("") { $0[1].isDrained = true }
        try drained.gives("2") {
            $0[1].isDrained = true
            $0[2].priority = 0
        }
    }

    @Test("what a single report shows is found for that peer alone")
    func singleReports() throws {
        let found = Question(findings: \.declaredFindings)
        try found.gives("logDamaged 2") { $0[1].diskFault = .damaged }
        try found.gives("diskReadOnly 2") { $0[1].diskFault = .readOnly }
        try found.gives("diskUnwritable 2") { $0[1].diskFault = .unwritable }
        try found.gives("filesRewritten 2") { $0[1].diskFault = .rewritten }
        try found.gives("snapshotFails 2") { $0[1].stateMachineFault = .snapshotFails }
        try found.gives("gateLost 2") { $0[1].command?.unitWarnings = [.lacksGate] }
        try found.gives("mayEscape 2") { $0[1].command?.mayEscape = true }
        try found.gives("interrupted 2") { $0[1].command?.interruptions = 1 }
        try found.gives("catchingUp 2: 1 entry | catchingUp 3: 340 kB of a snapshot") {
            $0[1].catchUp = .entries(missing: 1)
            $0[2].catchUp = .snapshot(received: 60_000, of: 400_000)
        }
    }
}
