import Testing

@testable import RaftConfiguration

@Suite("Finding the cluster file")
struct PathTests {
    @Test(
        "the cluster file is looked for in order: explicit path, RAFT_CONFIG, ./cluster.json, /etc/raft/cluster.json",
        arguments: [
            ("a.json", "b.json", ["cluster.json"], "a.json"),
            (nil, "b.json", ["cluster.json"], "b.json"),
            (nil, "", ["cluster.json", "/etc/raft/cluster.json"], "cluster.json"),
            (nil, nil, ["/etc/raft/cluster.json"], "/etc/raft/cluster.json"),
            (nil, nil, [], nil),
        ] as [(String?, String?, [String], String?)])
    func path(_ given: String?, _ variable: String?, _ files: [String], _ path: String?) {
        #expect(
            ClusterConfiguration.findClusterFile(
                given: given, variable: variable, exists: files.contains)
                == path)
    }
}
