import Testing

@testable import RaftConfiguration

@Suite("Where the configuration is looked for")
struct PathTests {
    @Test(
        "the order is the given file, RAFT_CONFIG, ./cluster.json, /etc/raft/cluster.json",
        arguments: [
            ("a.json", "b.json", ["cluster.json"], "a.json"),
            (nil, "b.json", ["cluster.json"], "b.json"),
            (nil, "", ["cluster.json", "/etc/raft/cluster.json"], "cluster.json"),
            (nil, nil, ["/etc/raft/cluster.json"], "/etc/raft/cluster.json"),
            (nil, nil, [], nil),
        ] as [(String?, String?, [String], String?)])
    func path(_ given: String?, _ variable: String?, _ files: [String], _ path: String?) {
        #expect(
            ClusterConfiguration.path(given: given, variable: variable, exists: files.contains)
                == path)
    }
}
