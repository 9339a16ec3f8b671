import RaftPOSIX
import Raft
import Testing

@testable import RaftDaemon
@testable import RaftHost
@testable import RaftService
@testable import RaftServer

@Suite("The hook for changes of leader")
struct LeaderChangeHookTests {
    private let notice = LeaderChangeEvent(
        term: Term(7), leader: NodeID(2), address: "10.0.0.2:7001", reason: "elected")

    @Test(
        "the hook gets the term, the leader, the leader's address and the reason in its environment"
    )
    func environment() throws {
        let directory = try DaemonDirectory()
        var hook = LeaderChangeHook(
            command:
                "echo $RAFT_TERM $RAFT_LEADER $RAFT_LEADER_ADDRESS $RAFT_REASON >\(directory.file("told"))",
            environment: .inherited)
        #expect(hook.run(notice) == nil)
        try wait { hook.reap() == .hookEnded }
        #expect(directory.read("told") == "7 2 10.0.0.2:7001 elected\n")
        #expect(hook.process == nil)
    }

    @Test(
        "if no hook is configured, a leader change is treated as if its hook had already finished")
    func withoutCommand() {
        var hook = LeaderChangeHook(command: nil, environment: .inherited)
        let input = hook.run(notice)
        let hasEnded = hook.reap() != nil
        #expect(input == .hookEnded)
        #expect(!hasEnded)
    }

    @Test("killing a hook also kills its children")
    func kill() throws {
        let directory = try DaemonDirectory()
        var hook = LeaderChangeHook(
            command: "sleep 1000 & echo $! >\(directory.file("child")); wait",
            environment: .inherited)
        #expect(hook.run(notice) == nil)
        try wait { directory.read("child").hasSuffix("\n") }
        let number = CInt(directory.read("child").dropLast())
        let child = try #require(number.flatMap(ProcessID.init))
        let watch = try ProcessExitMonitor(child)
        let hasEnded = hook.reap() != nil
        #expect(!hasEnded)
        hook.kill()
        let limit = Instant.now + .seconds(20)
        #expect(try Poll.wait(for: [watch.descriptor], until: limit) == [.readable])
        try? child.send(.kill)
        try wait { hook.reap() != nil }
    }

    private func wait(until isTrue: () throws -> Bool) throws {
        let end = Instant.now + .seconds(20)
        while try !isTrue() {
            try #require(Instant.now < end)
            Poll.sleep(for: .milliseconds(1))
        }
    }
}
