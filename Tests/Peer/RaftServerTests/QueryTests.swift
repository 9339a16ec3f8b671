import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("Client queries")
struct QueryTests {
    private func transfer(_ rig: inout Rig, to id: UInt64?, from client: SocketAddress = Rig.client)
        -> ControlReply?
    {
        guard
            case .transfer(let report)? = rig.ask(.transfer(to: id.map(NodeID.init)), from: client)
        else { return nil }
        return report
    }

    @Test("GetState returns the peer's view of the cluster")
    func state() throws {
        var rig = Rig()
        rig.heartbeat(from: 2)
        let state = rig.state()
        let report = try #require(state)
        #expect(report.role == .follower)
        #expect(report.term == Term(5))
        #expect(report.leader == NodeID(2))
        #expect(report.cause == "timeout")
        #expect(report.mayVote == true)
        #expect(report.command == nil)
    }

    @Test(
        "a peer with an empty disk reports that it may not vote, and which peers it is waiting for")
    func mayNotVote() {
        var rig = Rig(restoring: .empty)
        let report = rig.state()
        #expect(report?.mayVote == false)
        #expect(report?.awaitedPeers == [NodeID(2), NodeID(3)])
    }

    @Test("without keys, a Transfer request is accepted only from a loopback address")
    func loopbackOnly() {
        let addresses: [(SocketAddress, Bool)] = [
            (Rig.client, true), (SocketAddress(.ipv6(high: 0, low: 1), port: 9), true),
            (SocketAddress(Rig.endpoint(1).host, port: 9), false),
            (Rig.endpoint(2), false),
        ]
        for (client, isTaken) in addresses {
            var rig = Rig()
            rig.lead()
            let report = transfer(&rig, to: 2, from: client)
            #expect(report?.isAccepted == isTaken)
            #expect((report?.reason == nil) == isTaken)
            #expect(report?.code == (isTaken ? nil : .notLocal))
            #expect((rig.server.node.lease(at: rig.now) == nil) == isTaken)
        }
    }

    @Test(
        "requests that are restricted to loopback are refused from the IPv4-mapped address ::ffff:127.0.0.1"
    )
    func mappedLoopback() {
        var rig = Rig()
        rig.lead()
        _ = rig.ask(.transfer(to: NodeID(2)), at: .ipv6)
        #expect(rig.server.node.lease(at: rig.now) != nil)
        let request = Query.store(
            StoreDatagram(requestID: 1, .request(PayloadPiece(of: [0], at: 0))))
        #expect(rig.ask(request, at: .ipv6) == .store(.forbidden))
        #expect(rig.ask(request, at: .ipv4) != .store(.forbidden))
    }

    @Test("a leader that accepts a Transfer request immediately sends TimeoutNow to the successor")
    func accepted() {
        var rig = Rig()
        rig.lead()
        #expect(transfer(&rig, to: 3)?.isAccepted == true)
        #expect(rig.sent.map(\.to) == [3])
        guard case .timeoutNow? = rig.sent.first?.message else {
            Issue.record("no TimeoutNow")
            return
        }
    }

    @Test("an impossible leadership transfer is refused with a reason")
    func refused() {
        var rig = Rig()
        rig.heartbeat(from: 2)
        #expect(transfer(&rig, to: nil)?.reason == "peer 2 leads")
        var leader = Rig()
        leader.lead()
        #expect(transfer(&leader, to: 1)?.reason == "it leads already")
        leader.take(.stop)
        #expect(
            transfer(&leader, to: 2)?.reason
                == "it is stopping, resigning or handing over to another peer")
    }

    @Test(
        "the leader history shows a leaderless period as starting at the old leader's last heartbeat"
    )
    func history() {
        var rig = Rig()
        rig.heartbeat(from: 2)
        rig.now = rig.now + .milliseconds(148)
        rig.take(.refused(by: Rig.endpoint(2)))
        rig.heartbeat(from: 3, term: 6)
        guard case .leaderChanges(let page)? = rig.ask(.leaderChanges(after: 0)) else {
            Issue.record("no answer")
            return
        }
        #expect(page.changes.map(\.leader) == [NodeID(2), nil, NodeID(3)])
        #expect(page.changes.map(\.age) == [.milliseconds(148), .milliseconds(148), .zero])
    }

    @Test(
        "the leader history shows whether a leader was elected before this peer started"
    )
    func historyAfterStart() {
        func first(_ begin: (inout Rig) -> Void) -> LeaderChange? {
            var rig = Rig()
            begin(&rig)
            guard case .leaderChanges(let page)? = rig.ask(.leaderChanges(after: 0)) else {
                return nil
            }
            return page.changes.first
        }
        let met = first { $0.heartbeat(from: 2) }
        #expect(met?.beganEarlier == true)
        #expect(met?.cause == "timeout")
        let asked = first { rig in
            rig.hear(
                .probeReply(
                    Probe.Reply(term: Term(4), isLeader: true, isEmpty: false, lastLog: .zero)),
                from: 2, sequence: rig.server.node.sequenceNumber(at: rig.now))
            rig.heartbeat(from: 2, term: 4)
        }
        #expect(asked?.beganEarlier == true)
        #expect(asked?.cause == "timeout")
        let elected = first { rig in
            rig.run(for: .seconds(1))
            rig.hear(
                .requestVote(RequestVote(term: Term(9), candidate: NodeID(2), lastLog: .zero)),
                from: 2)
            rig.heartbeat(from: 2, term: 9)
        }
        #expect(elected?.leader == NodeID(2))
        #expect(elected?.beganEarlier == false)
        #expect(first { $0.lead() }?.beganEarlier == false)
    }

    @Test(
        "a peer that was frozen does not date an election by its waking", arguments: [false, true])
    func historyAfterFreeze(isFrozen: Bool) {
        var rig = Rig()
        rig.heartbeat(from: 2)
        if isFrozen { rig.now = rig.now + .seconds(60) } else { rig.run(for: .seconds(60)) }
        rig.heartbeat(from: 3, term: 9)
        guard case .leaderChanges(let page)? = rig.ask(.leaderChanges(after: 0)) else {
            Issue.record("no answer")
            return
        }
        #expect(page.changes.last { $0.leader == NodeID(3) }?.beganEarlier == isFrozen)
    }

    @Test(
        "even with probing off, the leader history shows a leaderless period as starting at the last heartbeat"
    )
    func historyWithoutProbes() {
        var rig = Rig(Rig.settings(timing: Timing(isProbing: false)))
        rig.heartbeat(from: 2)
        rig.lead([3])
        guard case .leaderChanges(let page)? = rig.ask(.leaderChanges(after: 0)) else {
            Issue.record("no answer")
            return
        }
        #expect(page.changes.map(\.leader) == [NodeID(2), nil, NodeID(1)])
        #expect(page.changes[0].age == page.changes[1].age)
    }

    @Test("the later pages of the metrics show the same moment as the first page")
    func metricsPages() {
        var rig = Rig()
        func received(after line: UInt64) -> Substring? {
            guard case .metrics(let page)? = rig.ask(.metrics(after: line)) else { return nil }
            return page.text.split(separator: "\n").first
        }
        let counter = rig.metrics.lines.firstIndex { $0.hasPrefix("raft_datagrams_received_total") }
        let line = UInt64(counter ?? 0)
        _ = received(after: 0)
        let first = received(after: line)
        #expect(first != nil && received(after: line) == first)
        _ = received(after: 0)
        #expect(received(after: line) != first)
    }

    @Test("the Prometheus counters exist from startup, with the value 0")
    func metrics() throws {
        var rig = Rig()
        guard case .metrics(let page)? = rig.ask(.metrics(after: 0)) else {
            Issue.record("no answer")
            return
        }
        #expect(page.text.hasPrefix("# HELP raft_term Current term.\n"))
        for reason in DropReason.allCases { #expect(rig.dropped(reason) == "0") }
        for failure in SendFailure.allCases {
            let label = ",reason=\"\(failure.rawValue)\""
            #expect(rig.metric("raft_datagrams_unsent_total", label) == "0")
        }
        for outcome in ["started", "won", "lost"] {
            #expect(rig.metric("raft_elections_total", ",outcome=\"\(outcome)\"") == "0")
        }
        for cause in ElectionCause.allCases.map(\.rawValue) + ["unknown"] {
            #expect(rig.metric("raft_leader_changes_total", ",cause=\"\(cause)\"") == "0")
        }
    }

    @Test("every Prometheus sample comes after the HELP and TYPE lines of its metric")
    func headings() {
        var name: Substring = ""
        for line in Rig().server.prometheus(at: .zero).lines {
            if line.hasPrefix("# HELP ") { name = line.dropFirst(7).prefix { $0 != " " } }
            let expected = line.hasPrefix("# TYPE ") ? "# TYPE \(name) " : "\(name){"
            #expect(line.hasPrefix("# HELP ") || line.hasPrefix(expected))
        }
    }
}
