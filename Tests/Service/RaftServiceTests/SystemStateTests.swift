import Raft
import RaftAuthentication
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

/// Tests of a follower whose machine is booting or shutting down.
@Suite struct SystemStateTests {
    /// Stops a follower of peer 2, and returns the seconds until the follower exits.
    ///
    /// `leader` returns the leader's state report for each second, or `nil` if the leader does not
    /// reply.
    private func secondsUntilExit(
        of rig: inout Rig, in state: SystemState = .stopping, leader: (Int) -> StateReport?
    ) -> Int {
        let start = rig.now
        var seconds: Int { Int((rig.now - start).components.seconds) }
        rig.heartbeat(from: 2)
        rig.take([.systemStateChanged(state), .signal(.terminate)])
        rig.take(.tick)
        while rig.actions.exitStatus == nil, seconds < 200 {
            for datagram in rig.actions.datagrams {
                guard case .query(.state, let sequence)? = try? Rig.codec.decode(datagram.bytes),
                    let report = leader(seconds)
                else { continue }
                let reply = Datagram.reply(.state(report), from: NodeID(2), sequence: sequence)
                let bytes = (try? Rig.codec.encode(reply)) ?? []
                rig.take(.datagram(IncomingDatagram(bytes, from: datagram.destination)))
            }
            guard rig.actions.exitStatus == nil else { break }
            rig.now = rig.now + .milliseconds(250)
            rig.heartbeat(from: 2)
        }
        return seconds
    }

    @Test(
        "a follower whose machine is shutting down keeps running while the leader stops the service"
    )
    func followerWaitsForLeader() {
        var leader = Rig.running()
        let running = leader.state()
        leader.take(.signal(.terminate))
        let stopping = leader.state()
        var stuck = stopping
        stuck?.command?.failing = .stuck
        var withoutService = running
        withoutService?.command = nil
        let cases: [(String, hasCommand: Bool, exit: Int, (Int) -> StateReport?)] = [
            ("the leader runs on", true, 4, { _ in running }),
            ("the leader does not answer", true, 4, { _ in nil }),
            ("the cluster has no service", false, 0, { _ in withoutService }),
            ("the stop begins late", true, 9, { (3..<9).contains($0) ? stopping : running }),
            ("a witness stays for a long stop", false, 90, { $0 < 90 ? stopping : running }),
            ("the leader dies during its stop", true, 12, { $0 < 10 ? stopping : nil }),
            ("the service survives its kill", true, 6, { $0 < 6 ? stopping : stuck }),
            ("the stop outlasts the grace and the margin", true, 33, { _ in stopping }),
        ]
        for (name, hasCommand, exit, state) in cases {
            var rig = hasCommand ? Rig.withService() : Rig()
            #expect(secondsUntilExit(of: &rig, leader: state) == exit, "\(name)")
        }

        var inspection = ServiceInspection()
        inspection.longestStop = .seconds(5)
        var rig = Rig.withService(grace: .seconds(86_400))
        rig.take(.inspected(inspection))
        #expect(secondsUntilExit(of: &rig) { _ in stopping } == 36, "the unit's limit counts")
        #expect(rig.messages(of: "shutdownDelayed").count == 1)
    }

    @Test("at a plain stop, a follower waits a second for the leader's stop, and then for its end")
    func plainStop() {
        var leader = Rig.running()
        let running = leader.state()
        leader.take(.signal(.terminate))
        let stopping = leader.state()
        var withoutService = running
        withoutService?.command = nil
        let cases: [(String, exit: Int, (Int) -> StateReport?)] = [
            ("the leader runs on", 1, { _ in running }),
            ("the leader does not answer", 1, { _ in nil }),
            ("the cluster has no service", 0, { _ in withoutService }),
            ("all stop at once", 6, { $0 < 6 ? stopping : running }),
            ("the leader stops a second later", 7, { (1..<7).contains($0) ? stopping : running }),
        ]
        for (name, exit, state) in cases {
            var rig = Rig.withService()
            #expect(secondsUntilExit(of: &rig, in: .running, leader: state) == exit, "\(name)")
        }
    }

    @Test(
        "during a machine shutdown, a follower keeps waiting if the leader changes, until a second SIGTERM"
    )
    func newLeaderAndSecondSignal() {
        var rig = Rig.withService()
        rig.heartbeat(from: 2)
        rig.take([.systemStateChanged(.stopping), .signal(.terminate)])
        for _ in 1...2 {
            rig.now = rig.now + .seconds(3)
            #expect(rig.heartbeat(from: 3, term: 6).exitStatus == nil)
        }
        #expect(rig.take(.signal(.terminate)).exitStatus == 0)
    }

    @Test(
        "with authentication on, a follower that is shutting down ignores an unsigned reply from the leader"
    )
    func signedQuery() throws {
        var keyed = KeyedRig()
        keyed.converse(keyed.signed(KeyedRig.heartbeat(from: 2), from: 2), with: 2)
        keyed.rig.take([.systemStateChanged(.stopping), .signal(.terminate)])
        let datagrams = keyed.rig.take(.tick).datagrams
        let query = try #require(datagrams.first { Rig.codec.isQuery($0.bytes) })
        #expect(UnverifiedSignature(endOf: query.bytes) != nil)
        guard case .query(_, let sequence) = try Rig.codec.decode(query.bytes) else {
            Issue.record("the datagram is no query")
            return
        }
        var withoutService = Rig()
        let state = withoutService.state()
        let reply = Datagram.reply(.state(try #require(state)), from: NodeID(2), sequence: sequence)
        keyed.deliver(try Rig.codec.encode(reply), from: 2)
        #expect(keyed.rig.actions.exitStatus == nil)
    }

    @Test(
        "a follower whose machine is still booting waits up to 150 s before it preempts the leader"
    )
    func booting() {
        let cases: [(SystemState, after: Int, isHeldBack: Bool)] = [
            (.starting, 149, true), (.starting, 150, false), (.running, 1, false),
        ]
        for (state, seconds, isHeldBack) in cases {
            var rig = Rig.withService()
            rig.take(.systemStateChanged(.starting))
            rig.now = rig.now + .seconds(seconds)
            rig.take(.systemStateChanged(state))
            rig.heartbeat(from: 2)
            var expected = Fitness()
            expected.mustNotPreempt = isHeldBack
            let replies = rig.sent.compactMap { sent -> AppendEntries.Reply? in
                if case .appendEntriesReply(let reply) = sent.message { reply } else { nil }
            }
            #expect(replies.map(\.fitness) == [expected])
            #expect(replies.map(\.isWilling) == [true])
        }
    }
}
