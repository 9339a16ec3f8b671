import Raft
import RaftConfiguration
import RaftWire

@testable import RaftClient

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
        peer.useFile(with: ConfigurationDigest(Membership(ids), timing, layout: []))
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
        { $0.command?.unitWarnings = [.lacksGate] }, { $0.command?.addresses = "10.0.0.9" },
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
