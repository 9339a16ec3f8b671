import Raft
import RaftPOSIX
import RaftTesting

/// Three running peers whose network can be cut in the way of `run-cluster.sh cut`.
struct ScriptNetwork {
    let cluster: Cluster
    private let directory: TemporaryDirectory

    init(timing: Timing) throws {
        directory = try TemporaryDirectory()
        var plan = ClusterPlan(raftd, peers: 3)
        plan.timing = timing
        plan.arguments = ["--cut-file", directory.file("cut")]
        cluster = try Cluster(plan)
        try cluster.startAll()
        try cluster.waitUntilAllMayVote()
        try cluster.waitUntilMembersAreSaved()
    }

    func cutOff(_ id: NodeID) throws {
        let lines = cluster.peers.map { "\($0.id) \($0.id == id ? "cut" : "rest") \($0.address)\n" }
        try FileUtilities.replace(directory.file("cut"), with: Array(lines.joined().utf8))
    }

    func heal() { directory.remove("cut") }
}
