import Raft
import Testing

@testable import RaftServer

@Suite("A leader that is starved of CPU time")
struct HeartbeatDelayTests {
    private func instant(_ milliseconds: Int64) -> Instant { .zero + .milliseconds(milliseconds) }

    /// Records heartbeats that are each `duration` ms late.
    ///
    /// Returns the log messages by heartbeat number.
    private func messages(
        _ delay: inout HeartbeatDelayMonitor, heartbeats: Int, lateBy duration: Int64,
        from start: Int64 = 0
    ) -> [Int: String] {
        var messages: [Int: String] = [:]
        for number in 0..<heartbeats {
            let due = start + Int64(number) * 100
            let record = delay.recordHeartbeat(due: instant(due), at: instant(due + duration))
            if let record { messages[number] = record.message }
        }
        return messages
    }

    @Test(
        "a leader logs a warning when its heartbeat delays add up to one second, at most once a minute"
    )
    func logged() {
        var delay = HeartbeatDelayMonitor()
        let first = messages(&delay, heartbeats: 590, lateBy: 50)
        #expect(first.keys.sorted() == [19])
        #expect(
            first[19]?.hasPrefix(
                "heartbeats were sent 1000 ms late in all, because this process was frozen")
                == true)
        #expect(first[19]?.contains("CPUQuota=") == true)
        #expect(first[19]?.contains("free memory") == true)
        #expect(messages(&delay, heartbeats: 100, lateBy: 50, from: 70_000).count == 1)
        #expect(delay.total == .milliseconds(690 * 50))
    }

    @Test("small or occasional heartbeat delays are not logged")
    func harmless() {
        var delay = HeartbeatDelayMonitor()
        #expect(messages(&delay, heartbeats: 1_000, lateBy: 9) == [:])
        #expect(delay.total == .zero)
        for second in 0..<100 {
            let due = instant(Int64(second) * 5_000 + 200_000)
            #expect(delay.recordHeartbeat(due: due, at: due + .milliseconds(450)) == nil)
        }
    }

    @Test(
        "a late heartbeat counts fully as delay, even if another thread was flushing the disk")
    func flush() {
        var rig = Rig()
        rig.lead()
        rig.server.peer.counters.flushTime = .milliseconds(100)
        rig.now = rig.server.deadline + .milliseconds(30)
        rig.take(.tick)
        #expect(rig.metric("raft_heartbeat_delay_seconds_total") == "0.030000")
    }

    @Test("only a leader accumulates heartbeat delay")
    func counted() {
        var rig = Rig()
        rig.lead()
        rig.now = rig.server.deadline + .milliseconds(30)
        rig.take(.tick)
        #expect(rig.metric("raft_heartbeat_delay_seconds_total") == "0.030000")
        rig.heartbeat(from: 2, term: 6)
        rig.pass(.seconds(5))
        #expect(rig.metric("raft_heartbeat_delay_seconds_total") == "0.030000")
    }
}
