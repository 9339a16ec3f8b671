import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import RaftClient
@testable import RaftControl
@testable import RaftVerdict

/// Returns 900 pseudo-random views of clusters of one to five peers with up to three faults each.
///
/// The seed is fixed, so the views are the same in every run.
func faultyViews() throws -> [ClusterView] {
    var seed: UInt64 = 59
    func below(_ limit: Int) -> Int {
        seed = seed &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
        return Int(seed >> 33) % limit
    }
    func setConfiguration(_ peer: inout StateReport, ids: [NodeID], _ timing: Timing) {
        let membershipHeader = peer.configuration?.membershipHeader
        peer.configuration = ConfigurationDigest(Membership(ids), timing, layout: [])
        peer.configuration?.membershipHeader = membershipHeader
    }
    let one = NodeID(1)
    let two = NodeID(2)
    let faults: [(inout StateReport) -> Void] = [
        { $0.isDrained = true }, { $0.priority = 0 }, { $0.mayVote = false },
        { $0.isDiskFull = true }, { $0.isDiskHung = true }, { $0.holdsLease = false },
        { $0.diskFault = DiskFault.allCases[below(4)] }, { $0.catchUp = .entries(missing: 600) },
        { $0.silentMembers = [$0.id == two ? one : two] }, { $0.membersBeingProbed = [two] },
        { $0.isChangingMembers = true }, { $0.reloadError = "bad" }, { $0.restartKeys = "keyFile" },
        { $0.mayBootstrap = false }, { $0.peersWithOtherClusterID = [two] },
        { $0.commitIndex = LogIndex(3) },
        {
            $0.foreignPeer = ForeignPeer([.elder, .member, .foreign][below(3)], id: two, at: "a:1")
        },
        {
            $0.role = .follower
            $0.leader = nil
        },
        {
            $0.role = .leader
            $0.leader = $0.id
        },
        { $0.members = [one, two] }, { setConfiguration(&$0, ids: [one, two], Timing()) },
        { setConfiguration(&$0, ids: $0.members, Timing()) },
        { setConfiguration(&$0, ids: $0.members, Timing(shortestTimeout: .seconds(1))) },
        {
            $0.version = "0.2.0"
            $0.configuration?.membershipHeader = nil
        },
        { $0.command = nil }, { $0.command?.state = CommandReport.State.allCases[below(7)] },
        { $0.command?.standby = .warming }, { $0.command?.standby = .ready },
        { $0.command?.reason = "no" }, { $0.command?.failures = 3 },
        { $0.command?.cleanupFailure = "x" },
        { $0.command?.mayEscape = true }, { $0.command?.isUnchecked = true },
        { $0.command?.lacksGate = true }, { $0.command?.addresses = "10.0.0.9" },
        { $0.command?.isUnfit = true },
        {
            $0.command = CommandReport(
                state: .backingOff, timeInState: .seconds(below(20)), exits: 1, lastStatus: 1)
        },
        {
            let bytes: UInt64 = [3_800_000, 4_190_000][below(2)]
            $0.store = StoreReport(revision: LogIndex(1), keys: 7, bytes: bytes, logBytes: 0)
        },
    ]
    let healthy = try [1, 2, 3, 3, 3, 4, 5].map { try servingView(of: $0) }
    return (0..<900).map { _ in
        var view = healthy[below(healthy.count)]
        for _ in 0...below(3) {
            let fault = below(faults.count + 2)
            let first = below(view.peers.count)
            for index in first..<(below(3) == 0 ? view.peers.count : first + 1) {
                guard var report = view.peers[index].report, fault < faults.count else {
                    view.peers[index].status = .unreachable(fault % 2 == 0 ? .refused : .noAnswer)
                    continue
                }
                faults[fault](&report)
                view.peers[index].status = .answered(report)
            }
        }
        return view
    }
}

@Suite("The results that scripts rely on are the same as in version 0.3.0")
struct RecordedVerdictTests {
    /// The results of version 0.3.0, with one base-32 digit for each view.
    ///
    /// The five bits of a digit are the five results that `statuses()` computes.
    private let recorded = """
        uvuj0uvvhh0jniv0vougvvi0jghuvg03gjqjgujihviivr3jjjnqjvrhvrj0ijjg3rvgmj0rgjjvi1v0jjgijor00g
        vhjvhuvgjvhiihuiinnj3jh0vnivhvgjgmjjjhn0ijivuvvvivjg0vj0jgivv0hh0vi0ju0gjrihjvrrun2hhiuuir
        nvhu0mg20gngvih0ngvj0vjui0iu30gvvguivh0igugvr0hjiiv3jnvng00vh0vigv10vvvvimiii0njiihjiii0gj
        jvg0vvngjgih0jnji3vjvvjhvvjv00jgj0000ujq0vjjjj30hhnigvhvjng0j0gj0jih0vii0jhvi0vni0iugihivj
        jvn0igjj2nij0iijiih30jvgjjjvgjrv2grvq0jn1muv0iuvjjv0jh0g00rivjjj0vhhiiji0vj3jj33vig0g0jjij
        onhjhjmjigvivvjjjjjjigjnrvhjhnviv00jrvj2gjvvuijo0v0hjuvunjijigh0iqmvhi0vgnijvvijrgjj0jjrji
        03ujjigihjjjhroi0juj3jjv00j00ui0igvovjihjivv0nvgjjjvnuvguiv3jii0h3j0hn0uhvj00jivjju0gnuihi
        hjjiijgiu0hijgh0vjjigvijnjii0jn0gigj0vqvvvigvuuugvhug20iiijuijujvjjqi0ijgjvjgiuiiiuhgvviii
        vvvjhq0ivj0v0v0vughjinivgjgghvhrjrijnhvgiu30g000j0junivn2ij2j2ihqrriqgjmnjgjijvjvvhivigjin
        juhiovvhijj3ir0ji0h0uijiivjim0iigiv0i0qjvgiv0j00nv0iiinigjhj0jiqivjviv0iui00vuvrhjvijm0ijv
        """.filter { !$0.isNewline }

    @Test(
        "raftctl gives the same health results as version 0.3.0 for 900 faulty clusters"
    )
    func statuses() throws {
        let views = try faultyViews()
        var all = ""
        for view in views {
            let metrics = try cluster(of: 1).metricsText(of: [], at: [], fullView: view)
            let last = view.peers[view.peers.count - 1]
            let results = [
                view.verdict.hasOneLeader, metrics.contains("raft_healthy{cluster=\"demo\"} 1"),
                view.verdict.isReady, view.notReadyMessage(for: last) == nil,
                view.reasonNotToStop([last.id]) == nil,
            ]
            all += String(results.reduce(0) { $0 * 2 + ($1 ? 1 : 0) }, radix: 32)
        }
        #expect(recorded.count == views.count)
        #expect(zip(all, recorded).enumerated().filter { $1.0 != $1.1 }.map(\.offset) == [])
    }

    @Test("raftctl state --json still has every field that it had in version 0.3.0")
    func fields() throws {
        let parts = try faultyViews().prefix(200).flatMap { $0.json.split(separator: ":") }
        let names = Set(parts.compactMap { $0.last == "\"" ? $0.split(separator: "\"").last : nil })
        let recorded = """
            address bootstrap bytes catchUp cause cleanup command commitIndex configuration
            differsFromHere differsFromMost diskFault diskFull diskHung drained entries exits
            failures floatingIPs holdsFloatingIPs holdsLease id isLeader keys kind lacksGate
            lastLogIndex lastLogTerm lastStatus leader lease logBytes mayEscape mayVote members
            nextTry otherHistory pid priority reachable reason reloadRefused restartKeys revision
            role since standby state store stranger term unchecked unfit unheard version votedFor
            """
        #expect(Set(recorded.split(whereSeparator: \.isWhitespace)).subtracting(names) == [])
    }
}
