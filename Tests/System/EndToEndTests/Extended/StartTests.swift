import RaftPOSIX
import Raft
import RaftTesting
import Testing

extension RealProcesses {
    @Suite("Startup and startup errors")
    struct StartTests {
        private let directory: TemporaryDirectory

        init() throws { directory = try TemporaryDirectory() }

        @Test("raftd --help lists each option under a heading, beginning with those of a peer")
        func helpHeadings() throws {
            let help = try CompletedProgram(raftd, ["--help"]).output
            #expect(help.contains(".\n\nRun a peer:\n  --config FILE "))
            #expect(!help.contains("\n\n  --"))
        }

        @Test(
            "raftd --help and --version print to standard output, in at most 80 columns",
            arguments: ["--help", "--version"])
        func information(flag: String) throws {
            let run = try CompletedProgram(raftd, [flag])
            #expect(run.exit == .status(0))
            let start = flag == "--help" ? "To try a cluster of three peers" : "raftd 0."
            #expect(run.output.hasPrefix(start))
            #expect(run.output.split(separator: "\n").allSatisfy { $0.count <= 80 })
            #expect(run.error == "")
        }

        @Test(
            "on an invalid command line, raftd exits with status 64, gives the reason, and points to --help",
            arguments: [
                (["--id"], "--id needs a value, N"),
                (["--id", "one"], "--id takes a whole number from 0 to 9007199254740991, not one"),
                (["--colour", "red"], "there is no flag --colour"),
                (
                    ["--id", "1", "./svc.sh"],
                    "the command comes after --: raftd --id 1 -- ./svc.sh"
                ),
                (
                    ["cluster.json"],
                    "unexpected argument \"cluster.json\"; did you mean --config cluster.json?"
                ),
                (
                    ["--id", "1\r"],
                    #"--id takes a whole number from 0 to 9007199254740991, not 1\r"#
                ),
                (
                    ["--grace", "10x"],
                    "--grace takes a time from 0ms to 24h, where a number alone means seconds, "
                        + "not 10x"
                ),
                (
                    ["--check-timeout", "500ms"],
                    "--check-timeout takes a time from 1s to 24h, where a number alone means "
                        + "seconds, not 500ms"
                ),
                (["--id", "1", "--"], "there is no command after --"),
                (
                    ["--log-level", "loud"],
                    "--log-level takes one of error, warning, info, debug, not loud"
                ),
                (
                    ["--stop-signal", "SIGSTOP"],
                    "--stop-signal takes a signal that ends programs, such as SIGQUIT, not SIGSTOP"
                ),
            ])
        func usage(arguments: [String], reason: String) throws {
            let run = try CompletedProgram(raftd, arguments)
            #expect(run.exit == .status(64))
            #expect(run.output == "")
            #expect(run.error == "raftd: \(reason) (usage: raftd --help)\n")
        }

        @Test(
            "raftd refuses to create a data directory whose path contains an unexpanded ~"
        )
        func unreplacedHome() throws {
            let path = try directory.write(
                #"{"cluster": "demo", "peers": [{"id": 1, "address": "127.0.0.1:7997"}]}"#,
                to: "cluster.json")
            let data = directory.file("~/raft")
            let arguments = ["--config", path, "--data-dir=\(data)", "--check"]
            let problem = "\(data): no shell replaced ~; write the whole path"
            let refused = try CompletedProgram(raftd, arguments)
            #expect(refused.exit == .status(64))
            #expect(refused.error == "raftd: --data-dir \(problem) (usage: raftd --help)\n")
            try LocalFileSystem().makeDirectory(directory.file("~"))
            let checked = try CompletedProgram(raftd, arguments)
            #expect(checked.exit == .status(0), "a name that exists is no mistake")
        }

        @Test("without --id, raftd runs as the peer whose address belongs to this machine")
        func defaultID() throws {
            func run(_ addresses: [String], _ flags: String...) throws -> CompletedProgram {
                let peers = addresses.enumerated().map {
                    #"{"id": \#($0), "address": "\#($1)"}"#
                }
                let path = try directory.write(
                    #"{"cluster": "demo", "peers": [\#(peers.joined(separator: ","))]}"#,
                    to: "cluster.json")
                let arguments = ["--config", path, "--data-dir", directory.file("data")]
                return try CompletedProgram(raftd, arguments + flags)
            }
            let one = try run(
                ["198.51.100.1:7001", "127.0.0.1:7999", "198.51.100.2:7001"], "--check")
            // The other peers could not reach it at a loopback address.
            #expect(one.exit == .status(78))
            #expect(one.output.hasPrefix("✓ \(directory.file("cluster.json")): peer 1 of 3 in"))
            // A missing address does not give status 64, after which systemd would not restart
            // raftd, because the machine may get the address soon.
            let cases: [([String], CInt, String)] = [
                (["198.51.100.1:7001"], 71, "has an address of this machine (yet)\n"),
                (
                    ["127.0.0.1:7998", "127.0.0.1:7999"], 64,
                    "have an address of this machine: 0, 1\n"
                ),
            ]
            for (addresses, status, reason) in cases {
                let started = try run(addresses)
                #expect(started.exit == .status(status))
                #expect(started.error.hasSuffix(reason))
                let checked = try run(addresses, "--check")
                #expect(checked.exit == .status(78))
                #expect(checked.output.hasPrefix("✗ "))
                #expect(checked.output.hasSuffix(reason))
            }
        }

        @Test(
            "raftd does not start if its address names a missing network interface, and --check reports why"
        )
        func missingInterface() throws {
            let path = try directory.write(
                #"{"cluster": "demo", "peers": [{"id": 1, "address": "[fe80::1%nosuch0]:7001"}]}"#,
                to: "cluster.json")
            let arguments = ["--config", path, "--id", "1", "--data-dir", directory.file("data")]
            let started = try CompletedProgram("timeout", ["10", raftd] + arguments)
            #expect(started.exit == .status(71))
            #expect(started.error.contains("nosuch0"))
            let checked = try CompletedProgram(raftd, arguments + ["--check"])
            #expect(checked.exit == .status(78))
            #expect(checked.output.contains("✗ peer 1: "))
            #expect(checked.output.contains("nosuch0"))
        }

        @Test("raftd prints a fatal error as JSON if the log format is JSON")
        func lastLine() throws {
            let run = try CompletedProgram(
                raftd, ["--log-format", "json", "--config", directory.file("none.json")])
            #expect(run.exit == .status(78))
            #expect(run.error.hasPrefix(#"{"time":""#))
            #expect(run.error.contains(#""level":"error","event":"fatal","cluster":null"#))
        }

        @Test(
            "on an invalid cluster file, raftd exits with status 78 and one line that names the file and the problem",
            arguments: [
                (
                    #"{"cluster": "demo", "peers": [], "colour": "red"}"#,
                    "colour: unknown key; begin the key of a note with an underscore. "
                        + "The known keys are cluster, heartbeatMilliseconds, "
                        + "electionTimeoutMilliseconds, fastFailover, probing, "
                        + "preempt, bootstrap, keyFile, unsigned, logLevel, peers"
                ),
                (
                    #"{"cluster": "demo", "heartbeatMilliseconds": 50, "peers": []}"#,
                    "heartbeatMilliseconds: expected a whole number of milliseconds from 100 to 1666, found 50; "
                        + "a leader may send at most ten heartbeats a second, as in MIT's Raft lab"
                ),
                (
                    #"{"cluster": "demo", "peers": [{"id": 1, "address": "127.0.0.1:7001"}]}"#,
                    "there is no peer 2; its peers are 1"
                ),
            ])
        func configuration(json: String, problem: String) throws {
            let path = try directory.write(json, to: "cluster.json")
            expectRefusal(
                try CompletedProgram(raftd, ["--config", path, "--id", "2"]), 78,
                "\(path): \(problem)")
        }

        @Test(
            "without a cluster file, raftd exits with status 78 and says how to name another file")
        func noConfiguration() throws {
            let path = directory.file("missing.json")
            expectRefusal(
                try CompletedProgram(raftd, ["--config", path, "--id", "2"]), 78,
                "\(path): no such file; name another file with --config or RAFT_CONFIG")
        }

        @Test("raftd exits with status 71 if its address is already in use")
        func takenAddress() throws {
            let cluster = try Cluster(ClusterPlan(raftd, peers: 1))
            let other = try UDPSocket(boundTo: cluster.peers[0].address)
            expectRefusal(
                try CompletedProgram(raftd, arguments(cluster)), 71,
                "bind \(other.localAddress): Address already in use; is this peer running already? "
                    + "Stop what has the address, or choose another")
        }

        @Test("raftd exits with status 71 if another process is using its data directory")
        func takenDirectory() throws {
            let cluster = try startedCluster(1)
            try cluster.waitForLeader()
            expectRefusal(
                try CompletedProgram(raftd, arguments(cluster) + ["--listen", "127.0.0.1:0"]), 71,
                "\(cluster.directory.file("data-1")) is in use by another process; stop that one "
                    + "first, or give this peer another data directory")
        }

        @Test("raftd exits with status 78 if its data directory belongs to another peer")
        func foreignDirectory() throws {
            let cluster = try startedCluster(3)
            try cluster.waitForLeader()
            try cluster.peers[0].kill()
            try cluster.peers[1].kill()
            let run = try CompletedProgram(
                raftd,
                [
                    "--config", cluster.configurationPath, "--id", "2",
                    "--data-dir", cluster.directory.file("data-1"),
                ])
            #expect(run.exit == .status(78))
            #expect(
                run.error.contains("belongs to peer 1 of cluster test, not to peer 2 of cluster"))
            #expect(run.error.split(separator: "\n").count == 1)
        }

        @Test(
            "raftd logs one event per line to standard error, and writes nothing to standard output"
        )
        func silentOutput() throws {
            let cluster = try Cluster(ClusterPlan(raftd, peers: 1))
            let run = try CompletedProgram(
                "timeout", ["--preserve-status", "1", raftd] + arguments(cluster))
            #expect(run.exit == .status(0))
            #expect(run.output == "")
            let lines = run.error.split(separator: "\n")
            #expect(lines.allSatisfy { $0.contains(" peer 1: ") })
            #expect(lines.contains { $0.hasSuffix("peer 1: stopped") })
        }

        private func arguments(_ cluster: Cluster) -> [String] {
            [
                "--config", cluster.configurationPath, "--id", "1",
                "--data-dir", cluster.directory.file("data-1"),
            ]
        }

        private func expectRefusal(_ run: CompletedProgram, _ status: CInt, _ reason: String) {
            #expect(run.exit == .status(status))
            #expect(run.output == "")
            #expect(run.error == "raftd: \(reason)\n")
        }
    }
}
