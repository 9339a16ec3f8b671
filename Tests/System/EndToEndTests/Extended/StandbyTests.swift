import RaftPOSIX
import Raft
import RaftClient
import RaftConfiguration
import RaftTesting
import RaftWire
import Testing

/// A cluster in which every peer runs the service as a standby, which is started in advance and
/// waits to take over.
///
/// The standby of a peer reports that it is ready to lead as soon as the file `warm-ID` exists.
private final class StandbyStage {
    let cluster: Cluster

    /// The service: once `raftctl lead` returns, it takes a lock, and writes its term to the store
    /// and to the file `runs`.
    private static let script = """
        echo "$$ $RAFT_SOCKET $RAFT_STANDBY ${RAFT_TERM:-none}" >standby-$RAFT_ID
        until [ -e warm-$RAFT_ID ]; do sleep 0.02; done
        term=$(\(raftctl) lead) || exit
        exec 9>>lock
        flock -n 9 || echo "$term" >>collisions
        last=$(\(raftctl) get token --default 0)
        \(raftctl) put token "$term"
        echo "$term $RAFT_ID $$ $last" >>runs
        exec sleep 1000

        """

    /// One start of the service as the leader, with the token that it found in the store.
    struct Run: Equatable {
        let term, id, process, lastToken: UInt64
    }

    init(peers: Int = 3, warm: [UInt64], flags: [String] = ["--standby"]) throws {
        var plan = ClusterPlan(raftd, peers: peers)
        plan.wrapper = ClusterPlan.clusterDirectoryWrapper
        plan.timing = Timing(electionTimeout: .seconds(1) ... .seconds(2))
        plan.arguments = flags + ["--", "/bin/sh", "./command.sh"]
        cluster = try Cluster(plan)
        try cluster.directory.write(Self.script, to: "command.sh")
        for id in warm { try self.warm(NodeID(id)) }
        try cluster.startAll()
        try cluster.waitUntilAllMayVote()
    }

    /// Makes a peer's standby report that it is ready.
    func warm(_ id: NodeID) throws { try cluster.directory.write("", to: "warm-\(id)") }

    /// Returns the process id, `RAFT_SOCKET`, `RAFT_STANDBY` and `RAFT_TERM` of a peer's latest
    /// standby.
    func standby(_ id: NodeID) throws -> [String] {
        try cluster.waitForCondition("the standby of peer \(id)", upTo: .seconds(10)) { _ in
            let words = cluster.directory.read("standby-\(id)").split { $0 == " " || $0 == "\n" }
            return words.count >= 3 ? words.map(String.init) : nil
        }
    }

    /// Waits for the run with this number, which counts from 1.
    func run(_ number: Int) throws -> Run {
        try cluster.waitForCondition("run \(number)", upTo: .seconds(20)) { _ in
            let lines = cluster.directory.read("runs").split(separator: "\n")
            let found = lines.dropFirst(number - 1).first?.split(separator: " ") ?? []
            let words = found.compactMap { UInt64($0) }
            guard words.count == 4 else { return nil }
            return Run(term: words[0], id: words[1], process: words[2], lastToken: words[3])
        }
    }

    func wait(until id: NodeID, is standby: CommandReport.StandbyState) throws {
        try cluster.waitForCondition("peer \(id) to be \(standby)", upTo: .seconds(20)) {
            $0[id]?.command?.standby == standby ? true : nil
        }
    }

    /// Runs a shell command with the environment of a peer's standby.
    func shell(_ text: String, asStandbyOf id: NodeID) throws -> CompletedProgram {
        let variables =
            "RAFT_SOCKET=\(try standby(id)[1]) RAFT_STANDBY=1 "
            + "RAFT_CLUSTER=\(cluster.configuration.cluster)"
        return try CompletedProgram(
            "/bin/sh", ["-c", "export \(variables); \(text)"], upTo: .seconds(30))
    }
}

extension RealProcesses {
    @Suite("A warm standby")
    struct StandbyTests {
        @Test(
            "after a failover, the new leader promotes its standby process instead of starting a new one"
        )
        func failover() throws {
            let stage = try StandbyStage(warm: [])
            let cluster = stage.cluster
            let leader = try cluster.waitForLeader().leader
            let first = cluster.others(than: leader)[0]
            let second = cluster.others(than: leader)[1]
            let standbys = try [leader, first, second].map(stage.standby)
            #expect(standbys.allSatisfy { $0.suffix(2) == ["1", "none"] })
            try stage.warm(first)
            let one = try stage.run(1)
            #expect(one.id == first.number)
            try stage.warm(second)
            try stage.wait(until: second, is: .ready)
            let table = try CompletedProgram(
                raftctl, ["state", "--config", cluster.configurationPath])
            #expect(table.output.contains("ready for"))
            #expect(table.output.contains("warming for"))
            try cluster[first].kill()
            let two = try stage.run(2)
            #expect(two.id == second.number)
            #expect("\(two.process)" == standbys[2][0])
            #expect(two.term > one.term)
            #expect(two.lastToken == one.term)
            #expect(try stage.standby(leader) == standbys[0])
            #expect(cluster.directory.read("collisions") == "")
        }

        @Test(
            "a standby can read and watch its peer's copy of the store, but cannot write to it",
            .needs("curl"))
        func store() throws {
            let stage = try StandbyStage(warm: [1])
            let term = try stage.run(1).term
            let id = NodeID(2)
            let curl = "curl -si --unix-socket $RAFT_SOCKET"
            let config = "--config \(stage.cluster.configurationPath)"
            let put = try stage.shell(
                "\(raftctl) put a 1 \(config) --term \(term)", asStandbyOf: id)
            #expect(put.exit == .status(0))
            let watch = try stage.shell("\(curl) 'http://raft/store/a?after=0'", asStandbyOf: id)
                .output
            #expect(watch.contains("Raft-Stale: true"))
            #expect(watch.hasSuffix("1"))
            #expect(try stage.shell("\(raftctl) keys", asStandbyOf: id).output == "a\ntoken\n")
            for arguments in ["put a 2", "delete a", "put a 2 \(config)", "lead"] {
                #expect(
                    try stage.shell("\(raftctl) \(arguments)", asStandbyOf: id).exit == .status(77))
            }
            let unrelatedProcess = try stage.shell(
                "\(curl) -X POST http://raft/lead", asStandbyOf: id)
            #expect(unrelatedProcess.output.hasPrefix("HTTP/1.1 403"))
            #expect(try stage.shell("\(raftctl) get a \(config)", asStandbyOf: id).output == "1")
        }

        @Test("a standby does not count as ready while it is frozen, and is restarted if it dies")
        func misbehaves() throws {
            let stage = try StandbyStage(warm: [1])
            let id = NodeID(2)
            _ = try stage.run(1)
            try stage.warm(id)
            try stage.wait(until: id, is: .ready)
            let process = try #require(CInt(try stage.standby(id)[0]).flatMap(ProcessID.init))
            for (signal, standby) in [
                (Signal.stop, CommandReport.StandbyState.warming), (.resume, .ready),
            ] {
                try process.send(signal)
                try stage.wait(until: id, is: standby)
            }
            try process.send(.kill)
            try stage.cluster.waitForLogEvent("commandEnded", by: id)
            try stage.wait(until: id, is: .ready)
            #expect(try stage.standby(id)[0] != "\(process)")
            try stage.cluster.stop(id)
        }

        @Test(
            "raftctl lead returns the term at once when called by a service that runs without --standby"
        )
        func cold() throws {
            let stage = try StandbyStage(peers: 1, warm: [1], flags: [])
            #expect(try stage.run(1).term == stage.cluster.waitForLeader().term.number)
            #expect(try CompletedProgram(raftctl, ["lead"]).exit == .status(64))
            #expect(try CompletedProgram(raftd, ["--standby"]).exit == .status(64))
        }
    }
}
