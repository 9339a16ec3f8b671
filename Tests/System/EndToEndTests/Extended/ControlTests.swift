import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import Testing

extension RealProcesses {
    @Suite("raftctl")
    struct ControlTests {
        private func run(_ cluster: Cluster, _ arguments: [String]) throws -> CompletedProgram {
            try CompletedProgram(
                raftctl, arguments + ["--config", cluster.configurationPath, "--timeout", "5000"])
        }

        private func shell(_ script: String, _ cluster: Cluster) throws -> CompletedProgram {
            try CompletedProgram(
                "/bin/bash", ["-c", script, "bash", raftctl, cluster.configurationPath])
        }

        @Test(
            "raftctl commands exit with 0 on success, 1 on a negative result, and 64 on a usage error"
        )
        func statuses() throws {
            let cluster = try startedCluster(3)
            let old = try cluster.waitForLeader()
            let target = cluster.others(than: old.leader)[0]
            for command in [
                ["state"], ["state", "--json"], ["leader"], ["wait"], ["history"], ["metrics"],
                ["check"], ["wait", "--here"], ["wait", "--here", "\(old.leader)"],
                ["leader", "--here", "\(old.leader)"], ["metrics", "--here", "\(target)"],
                ["wait", "--not", "\(target)"], ["transfer", "--to", "\(old.leader)"],
                ["transfer", "--to", "\(target)"], ["wait", "--term-after", "\(old.term)"],
                ["help"], ["completions", "bash"],
            ] {
                let run =
                    command[0] == "help" || command[0] == "completions"
                    ? try CompletedProgram(raftctl, command) : try self.run(cluster, command)
                #expect(run.exit == .status(0), "\(command): \(run.error)")
                #expect(!run.output.isEmpty || command.prefix(2) == ["leader", "--here"])
                #expect(run.error == "")
            }
            for command in [["leader", "--here", "\(old.leader)"]] {
                #expect(try self.run(cluster, command).exit == .status(1))
            }
            #expect(try self.run(cluster, ["transfer", "--to", "9"]).exit == .status(64))
        }

        /// A Python script that runs `raftctl` behind relays that drop long datagrams in both
        /// directions.
        private static let narrowPath = """
            import json, socket, subprocess, sys, threading

            def relay(address):
                host, port = address.rsplit(":", 1)
                peer, client = (host, int(port)), None
                one = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
                one.bind(("127.0.0.1", 0))
                def run():
                    nonlocal client
                    while True:
                        data, source = one.recvfrom(2048)
                        if source != peer: client = source
                        if len(data) < 1000: one.sendto(data, client if source == peer else peer)
                threading.Thread(target=run, daemon=True).start()
                return "127.0.0.1:%d" % one.getsockname()[1]

            raftctl, path, command = sys.argv[1:]
            with open(path) as file: settings = json.load(file)
            for peer in settings["peers"]: peer["address"] = relay(peer["address"])
            with open(path + ".narrow", "w") as file: json.dump(settings, file)
            sys.exit(subprocess.run([raftctl, command, "--config", file.name, "--timeout", "5000"])
                     .returncode)
            """

        @Test(
            "raftctl metrics and history work over a network path that drops long datagrams",
            .needs("python3"))
        func narrowPath() throws {
            let cluster = try startedCluster(3)
            try cluster.waitForLeader()
            func ask(_ command: String) throws -> CompletedProgram {
                try CompletedProgram(
                    "python3",
                    ["-c", Self.narrowPath, raftctl, cluster.configurationPath, command])
            }
            let metrics = try ask("metrics")
            #expect(metrics.exit == .status(0), "\(metrics.error)")
            for id in cluster.ids {
                let labels = "{cluster=\"test\",peer=\"\(id)\"}"
                #expect(metrics.output.contains("raft_peer_reachable\(labels) 1"))
                #expect(metrics.output.contains("raft_flush_seconds_total\(labels)"))
            }
            let history = try ask("history")
            #expect(history.exit == .status(0), "\(history.error)")
            #expect(history.output.contains("no peer knew a leader"))
        }

        @Test(
            "without a majority, raftctl state, leader and transfer fail and say how many peers respond"
        )
        func noMajority() throws {
            let cluster = try startedCluster(3)
            try cluster.waitForLeader()
            for id in cluster.ids.dropFirst() { try cluster[id].kill() }
            try cluster.expectNoLeader(for: .milliseconds(1))
            for command in [["state"], ["leader"], ["leader", "--here", "1"], ["transfer"]] {
                let run = try CompletedProgram(
                    raftctl, command + ["--config", cluster.configurationPath])
                #expect(run.exit == .status(1), "\(command)")
                #expect((run.output + run.error).contains("only 1 of 3 peers answers"))
            }
        }

        @Test(
            "with a wrong cluster name in its file, raftctl fails and suggests checking the cluster name"
        )
        func otherCluster() throws {
            let cluster = try startedCluster(3)
            try cluster.waitForLeader()
            let peers = cluster.peers.map { #"{"id": \#($0.id), "address": "\#($0.address)"}"# }
            let path = try cluster.directory.write(
                #"{"cluster": "other", "peers": [\#(peers.joined(separator: ","))]}"#,
                to: "other.json")
            let run = try CompletedProgram(
                raftctl, ["leader", "--config", path, "--timeout", "200"])
            #expect(run.exit == .status(1))
            #expect(run.error.contains(#"check that they are in cluster "other","#))
        }

        @Test("raftctl exits with status 71 if it cannot write to standard output")
        func lostOutput() throws {
            let cluster = try startedCluster(1)
            try cluster.waitForLeader()
            for command in ["leader", "state", "metrics", "history", "help"] {
                let full = try shell(#""$1" \#(command) --config "$2" >/dev/full"#, cluster)
                #expect(full.exit == .status(71), "\(command)")
                #expect(
                    full.error
                        == "raftctl: cannot write to standard output: No space left on device\n")
                let closed = try shell(#""$1" \#(command) --config "$2" >&-"#, cluster)
                #expect(closed.exit == .status(71), "\(command)")
            }
        }

        @Test("raftctl watch exits with 0 when its output pipe is closed, and on SIGTERM")
        func watch() throws {
            let cluster = try startedCluster(1)
            try cluster.waitForLeader()
            let script = #"{ "$1" watch --config "$2"; echo "$?" >&2; } | head -n 1"#
            let reader = try shell(script, cluster)
            #expect(reader.output.contains("leads term"))
            #expect(reader.error == "0\n")
            let interrupted = try shell(
                #"""
                said=$(mktemp)
                "$1" watch --config "$2" >"$said" &
                until [ -s "$said" ]; do sleep 0.01; done
                kill -TERM $!
                wait $!
                echo $?
                rm "$said"
                """#, cluster)
            #expect(interrupted.output == "0\n")
        }

        @Test(
            "arguments and environment variables that are not valid UTF-8 reach the service unchanged"
        )
        func otherBytes() throws {
            let check = #"""
                dir=$(mktemp -d) && cd "$dir" || exit 9
                printf '{"cluster":"c","peers":[{"id":1,"address":"127.0.0.1:%d"}]}' "$3" >c.json
                export X=$'\xff\xfe'
                env '=x=y' "$1" --config c.json --id 1 --on-exit exit -- \
                    sh -c 'printf "%s%s" "$1" "$X" >out' sh $'a\x80' 2>/dev/null
                od -An -tx1 out; rm -rf "$dir"
                """#
            let port = try UDPSocket(boundTo: .loopback(.ipv4, port: 0)).localAddress.port
            let run = try CompletedProgram(
                "/bin/bash", ["-c", check, "bash", raftd, "-", "\(port)"])
            #expect(run.output == " 61 80 ff fe\n")
        }
    }
}
