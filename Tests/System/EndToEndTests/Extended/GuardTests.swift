import RaftClient
import RaftPOSIX
import Raft
import RaftGuard
import RaftTesting
import Testing

extension RealProcesses {
    @Suite("The guard process, which stops the service if raftd dies")
    struct GuardTests {
        /// Expects both datagrams of the last will, which may say "free" only if no process of the
        /// service is left.
        ///
        /// The guard waits 40 ms for the service to end before it sends "wait".
        private func expectLastWill(
            _ stage: GuardStage, _ processes: [ProcessID] = []
        ) throws {
            var texts: [String] = []
            try stage.receive(atLeast: 2, within: .milliseconds(300)) { text, now in
                texts.append(text)
                if text == "free" { #expect(processes.filter(\.exists) == []) }
                if text == "wait" { #expect(now >= stage.daemonKillTime + .milliseconds(40)) }
            }
            #expect(texts.count == 2, "\(texts)")
            #expect(Set(texts).isSubset(of: ["free", "wait"]), "\(texts)")
            #expect(texts == texts.sorted().reversed(), "what is free does not wait again")
        }

        private func expectGone(_ processes: [ProcessID]) {
            let left = processes.filter { $0.exists }
            #expect(left.isEmpty)
            for process in left { try? process.send(.kill) }
        }

        @Test(
            "when raftd dies, the guard kills the service and all its descendants, even those in other sessions",
            arguments: [
                "sleep 1000 & echo $! >$0/child; wait",
                "setsid sleep 1000 & echo $! >$0/child; wait",
                "set -m; (exec sleep 1000) & echo $! >$0/child; wait",
                "setsid bash -c 'trap \"\" TERM; echo $$ >$0/child; while :; do sleep 1; done' $0"
                    + " & wait",
                "(setsid bash -c 'echo $$ >$0/child; exec sleep 1000' $0 &) ; sleep 1000",
            ])
        func death(script: String) throws {
            let stage = try GuardStage("echo $$ >$0/command; " + script)
            try stage.order(stage.lastWillOrder)
            let processes = try stage.start(writing: "command", "child")
            #expect(processes.filter { $0.exists } == processes)
            try stage.killDaemon()
            try expectLastWill(stage, processes)
            expectGone(processes)
            try stage.waitForEnd()
        }

        @Test(
            "when raftd dies, the guard also kills descendants of the service that run as another user",
            .needsRight(to: .switchUser), .needs("su"))
        func deathOfAnotherUser() throws {
            try death(
                script: "chmod 777 $0; exec su nobody -s /bin/bash -c "
                    + "'echo $$ >$0/child; sleep 1000; true' $0")
        }

        @Test(
            "the guard kills the service even if raftd dies before learning that the service has started"
        )
        func unreadReport() throws {
            let stage = try GuardStage("setsid sleep 1000 & echo $! >$0/child; wait")
            try stage.order(.start(Term(7), leaseUntil: .now + .seconds(60)))
            let child = try stage.processWithoutReadingReports(in: "child")
            // The report that the service has started is in the channel, and is never read.
            try stage.killDaemon()
            try stage.waitForEnd()
            expectGone([child])
        }

        @Test("the guard kills a service that ignores SIGTERM once the stop deadline has passed")
        func ignoredStopSignal() throws {
            let stage = try GuardStage(
                "trap '' TERM; echo $$ >$0/command; while :; do sleep 1; done")
            let processes = try stage.start(writing: "command")
            try stage.order(.stop(by: .now + .milliseconds(100)))
            var end = CommandEnd(.signal(9), because: .ordered)
            end.hasStopTimedOut = true
            try stage.wait(for: "the end") { $0.reports.last == .ended(Term(7), end) }
            expectGone(processes)
        }

        @Test(
            "the guard also sends the stop signal to a process that has left the service's session")
        func stopSignalInOtherSession() throws {
            let stage = try GuardStage(
                "setsid bash -c 'trap \"echo yes >$0/asked; exit\" TERM; echo $$ >$0/child; "
                    + "while :; do sleep 0.01; done' $0 & wait")
            let processes = try stage.start(writing: "child")
            try stage.order(.stop(by: .now + .seconds(30)))
            try stage.wait(for: "the end") {
                $0.reports.contains { if case .ended = $0 { true } else { false } }
            }
            #expect(stage.directory.read("asked") == "yes\n")
            expectGone(processes)
        }

        @Test(
            "the guard reports the service's exit status unchanged, even 126 and 127",
            arguments: [UInt32(0), 1, 126, 127])
        func status(status: UInt32) throws {
            let stage = try GuardStage("exit \(status)")
            try stage.start()
            let end = GuardReport.ended(Term(7), CommandEnd(.status(status), because: .itself))
            try stage.wait(for: "the end") { $0.reports.last == end }
        }

        @Test("the guard survives SIGTERM, SIGINT and SIGHUP")
        func signals() throws {
            let stage = try GuardStage("echo $$ >$0/command; sleep 1000")
            try stage.order(stage.lastWillOrder)
            let processes = try stage.start(writing: "command")
            for signal in [Signal.terminate, .interrupt, .hangUp] { stage.send(signal) }
            #expect(try stage.received(within: .milliseconds(50)) == [])
            #expect(try stage.hasEnded() == false)
            #expect(processes.filter { $0.exists } == processes)
            try stage.killDaemon()
            try expectLastWill(stage, processes)
            expectGone(processes)
        }

        @Test(
            "the guard does not announce raftd's death merely because raftd closed the channel between them"
        )
        func channelAlone() throws {
            let stage = try GuardStage("sleep 1000")
            try stage.order(stage.lastWillOrder)
            try stage.start()
            stage.closeChannel()
            #expect(try stage.received(within: .milliseconds(100)) == [])
            try stage.killDaemon()
            try expectLastWill(stage)
        }

        @Test(
            "if raftd dies while the guard is frozen, the guard kills the service as soon as it resumes"
        )
        func stopped() throws {
            let stage = try GuardStage("echo $$ >$0/command; sleep 1000")
            try stage.order(stage.lastWillOrder)
            let processes = try stage.start(writing: "command")
            stage.send(.stop)
            try stage.order(.lastWill(LastWill()))
            try stage.order(stage.lastWillOrder)
            try stage.killDaemon()
            #expect(try stage.received(within: .milliseconds(100)) == [])
            stage.send(.resume)
            try expectLastWill(stage, processes)
            expectGone(processes)
        }

        @Test(
            "the guard does not announce raftd's death if raftd cancelled the announcement just before dying"
        )
        func revoked() throws {
            let stage = try GuardStage("sleep 1000")
            try stage.order(stage.lastWillOrder)
            try stage.order(.lastWill(LastWill()))
            try stage.killDaemon()
            #expect(try stage.received(within: .milliseconds(200)) == [])
            try stage.waitForEnd()
        }

        @Test(
            "after raftd dies, the guard exits and releases its socket, so that the address can be bound again"
        )
        func socket() throws {
            let stage = try GuardStage("sleep 1000")
            try stage.order(stage.lastWillOrder)
            try stage.killDaemon()
            try stage.waitForEnd()
            let socket = try UDPSocket(boundTo: stage.address)
            #expect(socket.localAddress == stage.address)
        }

        @Test(
            "the guard runs the cleanup command after the service has exited, and before it reports the exit"
        )
        func cleanup() throws {
            let directory = try TemporaryDirectory()
            let stage = try GuardStage(
                "sleep 1000 & echo $! >$0/child; wait",
                cleanup: "kill -0 $(cat \(directory.file("child"))) 2>\(directory.file("result"));"
                    + " echo $RAFT_TERM >\(directory.file("term"))")
            let child = try stage.start(writing: "child")
            try directory.write("\(child[0])", to: "child")
            try stage.order(.stop(by: .now))
            try stage.wait(for: "the end") {
                $0.reports.contains { if case .ended = $0 { true } else { false } }
            }
            #expect(directory.read("term") == "7\n")
            #expect(directory.read("result").contains("No such process"))
        }

        @Test("`ps` shows the guard process as raftd-guard", .needs("ps"))
        func name() throws {
            let stage = try GuardStage("sleep 1000")
            try stage.wait(for: "it to be ready") { $0.reports == [.ready] }
            let run = try CompletedProgram("ps", ["-o", "comm=,args=", "-p", "\(stage.process)"])
            #expect(run.output.hasPrefix("raftd-guard     raftd-guard --guard "))
        }

        @Test("killing only the guard process also kills the service")
        func alone() throws {
            let stage = try GuardStage("echo $$ >$0/command; exec sleep 1000")
            let processes = try stage.start(writing: "command")
            stage.send(.kill)
            try stage.wait(for: "the command's end") { _ in !processes[0].exists }
        }
    }
}
