import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("The last will, which the guard process sends if the leader's raftd dies")
struct LastWillTests {
    @Test(
        "only a leader prepares a last-will datagram, which is addressed to its best successor"
    )
    func successors() {
        var rig = Rig()
        rig.heartbeat(from: 2)
        #expect(rig.wills.isEmpty)
        var leader = Rig()
        leader.lead()
        #expect(addresses(in: leader.wills.last) == ["10.0.0.2:7001"])
        #expect(
            leader.wills.last?.messages.map(\.delays) == [
                [.zero, .milliseconds(5), .milliseconds(15)]
            ], "the guard then closes the socket, which the other peers detect by probing")
    }

    @Test(
        "if peers do not probe the leader, its last will also goes to the second-best successor after a delay"
    )
    func nextBest() {
        var leader = Rig(Rig.settings(timing: Timing(isProbing: false)))
        leader.lead()
        #expect(addresses(in: leader.wills.last) == ["10.0.0.2:7001", "10.0.0.3:7001"])
        let first = leader.wills.last?.messages.map { $0.delays.first }
        #expect(first == [.zero, .milliseconds(100)], "two at the same time would split the votes")
    }

    @Test("without the fast failover the last will names no successor, and a reload changes that")
    func timeoutOnly() {
        let timeoutOnly = Rig.settings(timing: .timeoutOnly)
        var leader = Rig(timeoutOnly)
        leader.lead()
        #expect(leader.wills.allSatisfy { $0.messages.isEmpty })
        leader.take(.configurationRead(ConfigurationChange(file: Rig.settings().file)))
        #expect(addresses(in: leader.wills.last) == ["10.0.0.2:7001"])
        leader.take(.configurationRead(ConfigurationChange(file: timeoutOnly.file)))
        #expect(leader.wills.last?.messages.isEmpty == true)
    }

    @Test("after a reload, the last will carries the digest of the new cluster file")
    func reload() throws {
        var rig = Rig()
        rig.lead()
        let reloaded = Rig.settings(peers: Rig.peers(1, 1, 0))
        rig.take(.configurationRead(ConfigurationChange(file: reloaded.file)))
        let version = try #require(rig.wills.last?.messages.first?.alternatives.first)
        guard case .peer(_, _, _, _, let digest?) = try Rig.codec.decode(version.bytes) else {
            Issue.record("\(version)")
            return
        }
        #expect(!reloaded.digest.isSameFile(as: Rig.settings().digest))
        #expect(digest.isSameFile(as: reloaded.digest))
    }

    private func addresses(in will: LastWill?) -> [String]? {
        will?.messages.map { String(decoding: $0.address, as: UTF8.self) }
    }

    @Test(
        "the last will is a TimeoutNow message that marks the leader as dead"
    )
    func content() throws {
        var rig = Rig()
        rig.lead()
        let message = try #require(rig.wills.last?.messages.first)
        #expect(!message.alternatives.isEmpty)
        for version in message.alternatives {
            guard
                case .peer(NodeID(1), NodeID(2), _, .timeoutNow(let order), let digest) =
                    try Rig.codec.decode(version.bytes)
            else {
                Issue.record("\(version)")
                return
            }
            #expect(order.term == rig.server.node.durable.term)
            #expect(order.isLeaderDead)
            #expect(digest == Rig.settings().advertisedConfiguration(of: 1))
        }
    }

    @Test("a leader that steps down revokes its last will")
    func revoked() {
        var rig = Rig()
        rig.lead()
        rig.heartbeat(from: 2, term: 9)
        #expect(rig.wills.last?.messages.isEmpty == true)
    }

    @Test(
        "a leader that promises lease time to a client updates its last will to honour the promise"
    )
    func reportedLease() throws {
        var rig = Rig()
        rig.lead()
        rig.leadOn(for: .seconds(1))
        let before = rig.wills.count
        let report = rig.lease()
        let lease = try #require(report?.lease)
        #expect(rig.wills.count == before + 1)
        let free = rig.wills.last?.messages.first?.alternatives.first
        #expect(try #require(free).validFrom >= rig.now + lease)
        _ = rig.lease()
        #expect(rig.wills.count == before + 1, "many queries do not mean many wills")
    }

    @Test(
        "the last will honours all promised lease time, however often a client asks for the lease")
    func polledLease() throws {
        var rig = Rig()
        rig.lead()
        for _ in 1...30 {
            rig.leadOn(for: .milliseconds(30))
            let lease = try #require(rig.lease()?.lease)
            let free = rig.wills.last?.messages.first?.alternatives.first
            #expect(try #require(free).validFrom >= rig.now + lease)
        }
    }

    @Test("a new leader's last will does not cut short the leases of earlier leaders")
    func earlierLeader() throws {
        var rig = Rig()
        rig.lead()
        let first = try #require(rig.wills.first { !$0.messages.isEmpty })
        let free = try #require(first.messages.first?.alternatives.first)
        #expect(free.validFrom == rig.server.node.leaseFreeFrom)
    }

    @Test("a state query gets no promise of lease time, so the last will stays unchanged")
    func onlyAsked() {
        var rig = Rig()
        rig.lead()
        rig.leadOn(for: .seconds(1))
        let before = rig.wills.count
        #expect(rig.state()?.holdsLease == true)
        #expect(rig.state()?.lease == nil)
        #expect(rig.wills.count == before)
    }

    @Test(
        "a leader that hands over tells its successor how long clients may still rely on the old lease"
    )
    func transfer() throws {
        for isLeaseReported in [false, true] {
            var rig = Rig()
            rig.lead()
            rig.leadOn(for: .seconds(1))
            let lease = try #require(isLeaseReported ? rig.lease()?.lease : .zero)
            rig.now = rig.now + .milliseconds(10)
            rig.take(.signal(.terminate))
            guard case .timeoutNow(let order)? = rig.sent.first?.message else {
                Issue.record("\(rig.sent)")
                return
            }
            let remaining = try #require(order.lease)
            #expect(isLeaseReported ? remaining >= lease - .milliseconds(10) : remaining == .zero)
            #expect(order.isLeaseFree != isLeaseReported)
            #expect(!order.isLeaderDead)
            // Each repeat of the order reports less remaining time.
            rig.pass(.milliseconds(20))
            let repeats = rig.sent.compactMap {
                if case .timeoutNow(let next) = $0.message { next.lease } else { nil }
            }
            #expect(repeats == [isLeaseReported ? remaining - .milliseconds(20) : .zero])
        }
    }

    @Test(
        "the last will notifies the second-best successor about two round trips after the best successor",
        arguments: [Duration.milliseconds(90), .milliseconds(150)])
    func distance(_ roundTrip: Duration) throws {
        var rig = Rig(Rig.settings(timing: Timing(isProbing: false)))
        rig.lead()
        var underWay: [(due: Instant, sent: Rig.Sent)] = []
        rig.run(for: .seconds(3)) { rig in
            for sent in rig.sent {
                guard case .appendEntries = sent.message else { continue }
                underWay.append((rig.now + roundTrip, sent))
            }
            for (due, sent) in underWay where due <= rig.now {
                let reply = AppendEntries.Reply(
                    term: rig.server.node.durable.term, isSuccess: true, match: .zero)
                rig.hear(.appendEntriesReply(reply), from: sent.to, sequence: sent.sequence)
            }
            underWay.removeAll { $0.due <= rig.now }
        }
        let messages = rig.wills.last?.messages ?? []
        #expect(messages.count == 2)
        let first = try #require(messages.last?.delays.first)
        // The leader sees a reply at its next tick, within half a heartbeat interval.
        #expect(first >= roundTrip * 2)
        #expect(first <= (roundTrip + .milliseconds(51 + 20)) * 2)
        #expect(messages.last?.delays == [first, first + .milliseconds(10)])
    }

    @Test("the delay for the second-best successor grows within a term, up to 500 ms")
    func longestRoundTrip() {
        var timing = Timing(shortestTimeout: .seconds(3))
        timing.failover = .withoutProbing
        var rig = Rig(Rig.settings(timing: timing))
        var delays: [Int64?] = []
        func reply(after roundTrip: Int, times: Int = 1) {
            for _ in 1...times {
                rig.pass(.milliseconds(110))
                rig.now = rig.now + .milliseconds(roundTrip)
                rig.replyAsPeers()
            }
            delays.append(rig.wills.last?.messages.last?.delays.first?.milliseconds)
        }
        rig.lead()
        reply(after: 90)
        reply(after: 0, times: 20)
        reply(after: 260)
        rig.heartbeat(from: 2, term: 6, configuration: rig.server.peer.settings.digest)
        rig.lead()
        reply(after: 0)
        #expect(delays == [200, 200, nil, 100])
    }

    @Test("a version that names the rest of the lease exists only while somebody relies on it")
    func versions() {
        var writer = LastWillWriter()
        var rig = CommandRig(.command)
        var conditions: [[Bool]] = []
        for promise in [0, 200] {
            rig.cluster.server.peer.report(.leaseInUse(until: rig.now + .milliseconds(promise)))
            rig.step { _, peer, step in
                writer.updateLastWill(for: &peer, &step)
                for case .lastWill(let will) in step.actions.guardOrders {
                    conditions += will.messages.map { $0.alternatives.map(\.requiresServiceEnd) }
                }
                return nil
            }
        }
        #expect(conditions == [[true, false], [true, true, false]])
    }

    @Test("a leader without a willing follower sends the guard no last will")
    func noSuccessor() {
        var rig = Rig()
        rig.isWillingToLead = false
        rig.lead()
        let before = rig.wills.count
        _ = rig.lease()
        #expect(rig.wills.count == before)
    }

    @Test("an idle leader does not rewrite its last will")
    func rest() {
        var rig = Rig()
        rig.lead()
        rig.leadOn(for: .seconds(2))
        let before = rig.wills.count
        rig.leadOn(for: .seconds(20))
        #expect(rig.wills.count == before)
    }
}
