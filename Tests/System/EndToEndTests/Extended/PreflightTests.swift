import RaftPOSIX
import Raft
import RaftTesting
import Testing

extension RealProcesses {
    @Suite("raftd --check")
    struct PreflightTests {
        private let directory: TemporaryDirectory

        init() throws { directory = try TemporaryDirectory() }

        /// Writes the configuration of a single peer, and returns its path.
        private func configure(at address: String = "127.0.0.1:7997", fields: String = "") throws
            -> String
        {
            try directory.write(
                #"{"cluster": "demo", \#(fields)"peers": [{"id": 1, "address": "\#(address)"}]}"#,
                to: "cluster.json")
        }

        @Test(
            "raftd --check prints one line for each startup check, and does not create the data directory"
        )
        func check() throws {
            let holder = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
            let path = try configure(at: "\(holder.localAddress)")
            let data = directory.file("data")
            let run = try CompletedProgram(
                raftd,
                ["--config", path, "--id", "1", "--data-dir", data, "--check", "--", "./no-such"])
            #expect(run.exit == .status(78))
            // If the package is installed on this machine, root also gets warnings about files that
            // the systemd unit cannot read.
            let lines = run.output.split(separator: "\n").filter {
                !$0.contains("the unit cannot")
            }
            #expect(
                lines.joined(separator: "\n") == """
                    ✓ \(path): peer 1 of 1 in cluster demo
                    ✓ a leader sends a heartbeat every 100 ms; after 300 to 600 ms without one, \
                    another is elected
                    ✓ all peers have priority 1
                    ✓ data directory \(data): can be created, a new peer
                    ✗ \(holder.localAddress): Address already in use
                    ✗ command ./no-such: not found, or not executable
                    """)
            #expect(run.error == "")
            #expect(!FileUtilities.exists(data))
        }

        @Test(
            "the data directory defaults to systemd's STATE_DIRECTORY, unless the peer has data in ./raft-data"
        )
        func stateDirectory() throws {
            let path = try configure()
            func check(_ variable: String) throws -> String {
                let check = "exec \(raftd) --config \(path) --check"
                let script = "cd \(directory.file("")) && \(variable) \(check)"
                return try CompletedProgram("/bin/sh", ["-c", script]).output
            }
            let own = directory.file("raft/demo")
            let isNew = "data directory \(own): can be created, a new peer"
            #expect(try check("STATE_DIRECTORY=\(own)").contains(isNew))
            #expect(try check("STATE_DIRECTORY=\(directory.file("app")):\(own)").contains(isNew))
            let local = "raft-data/demo/1"
            #expect(try check("").contains("data directory \(local): can be created, a new peer"))
            for name in ["raft-data", "raft-data/demo", local] {
                try LocalFileSystem().makeDirectory(directory.file(name))
            }
            try FileUtilities.write("", to: directory.file("\(local)/identity"))
            let found = try check("STATE_DIRECTORY=\(own)")
            #expect(found.contains("data directory \(local)/identity"))
        }

        @Test(
            "raftd --check reports a --cleanup or --on-change command that cannot run, and ignores an empty one",
            arguments: [
                ("./no-such --all", "✗ --cleanup ./no-such: not found, or not executable\n"),
                ("no-such-program", "✗ --cleanup no-such-program: not found, or not executable\n"),
                ("if true; then", "✗ --cleanup: the shell does not understand it\n"),
                ("sh -c 'exit 3'", "✓ --cleanup sh: "),
                ("", ""), ("LANG=C true", ""), ("cd /; rm -f $NONE", ""),
                ("[ ! -e a ] || \"$NONE\" b", ""),
            ])
        func checkedShell(command: String, line: String) throws {
            let path = try configure()
            for flag in ["--cleanup", "--on-change"] {
                let line = line.replacing("--cleanup", with: flag)
                let run = try CompletedProgram(
                    raftd,
                    [
                        "--config", path, "--data-dir", directory.file("data"), "--check",
                        flag, command, "--check-command", "true",
                    ])
                #expect(run.exit == .status(line.hasPrefix("✗") ? 78 : 0), "\(run.output)")
                #expect(run.output.contains(line.isEmpty ? "✓ --check-command true: " : line))
                #expect(run.output.contains(flag) == !line.isEmpty)
                #expect(run.error == "")
            }
        }

        @Test(
            "raftd --check detects a whole command line passed as one argument, and says how to fix it"
        )
        func commandInOneWord() throws {
            let path = try configure()
            let run = try CompletedProgram(
                raftd,
                [
                    "--config", path, "--data-dir", directory.file("data"), "--check", "--",
                    "sleep 5",
                ])
            #expect(run.exit == .status(78))
            #expect(
                run.output.contains(
                    "✗ command sleep 5: there is no program \"sleep 5\"; write its arguments as words "
                        + "of their own, or use /bin/sh -c\n"))
        }

        @Test(
            "raftd --check suggests a longer election timeout if the lease leaves too little time for --cleanup"
        )
        func checkedTiming() throws {
            let path = try configure(fields: #""electionTimeoutMilliseconds": [200, 300], "#)
            let arguments = ["--config", path, "--data-dir", directory.file("data"), "--check"]
            let warning = #"set "electionTimeoutMilliseconds": [410, 820]"#
            let cleaned = try CompletedProgram(
                raftd, arguments + ["--cleanup", "true", "--", "true"])
            #expect(cleaned.exit == .status(0))
            #expect(cleaned.output.contains(warning))
            let plain = try CompletedProgram(raftd, arguments + ["--", "true"])
            #expect(!plain.output.contains(warning))
        }

        @Test(
            "raftd --check reports which peer owns the data directory, and whether that peer is running"
        )
        func checkedDirectory() throws {
            let cluster = try Cluster(ClusterPlan(raftd, peers: 2))
            let data = cluster.directory.file("data-1")
            func check(_ id: Int, _ change: (String) -> String = { $0 }) throws -> CompletedProgram
            {
                let file = cluster.directory.file("checked.json")
                try cluster.directory.write(
                    change(cluster.directory.read("cluster.json")), to: "checked.json")
                return try CompletedProgram(
                    raftd, ["--config", file, "--id", "\(id)", "--data-dir", data, "--check"])
            }
            try cluster.startAll()
            try cluster.waitForLeader()
            let running = try check(1)
            #expect(running.exit == .status(0), "\(running.output)")
            let inUse = "! data directory \(data): in use, peer 1 of cluster test is running\n"
            #expect(running.output.contains(inUse), "\(running.output)")
            let belongs = "✗ data directory \(data)/identity belongs to peer 1 of cluster test"
            let other = try check(2)
            #expect(other.exit == .status(78))
            #expect(other.output.contains("\(belongs), not to peer 2 of"), "\(other.output)")
            for id in cluster.ids { try cluster[id].kill() }
            // The guard process releases the directory only after it has announced raftd's death.
            try cluster.waitForCondition("nobody to use the directory", upTo: .seconds(5)) { _ in
                let stopped = try check(1)
                let idle = "✓ data directory \(data): belongs to peer 1 of cluster test\n"
                return stopped.exit == .status(0) && stopped.output.contains(idle) ? true : nil
            }
            let holder = try UDPSocket(boundTo: cluster.peers[0].address)
            let taken = try check(1)
            #expect(taken.exit == .status(78))
            #expect(taken.output.contains("✗ \(holder.localAddress): Address already in use"))
            let renamed = try check(1) { $0.replacing(#""test""#, with: #""toast""#) }
            #expect(renamed.exit == .status(78))
            #expect(renamed.output.contains("\(belongs), not to peer 1 of"), "\(renamed.output)")
        }
    }
}
