@testable import Raft
@testable import RaftServer
@testable import RaftSimulation
import Testing

@Suite("The simulator's heartbeat and priority checks")
struct CheckerTests {
    @Test("the checker reports a leader that sends a peer more than ten heartbeats within a second")
    func heartbeats() {
        var checker = HeartbeatChecker()
        for time in 0..<10 {
            #expect(
                checker.checkHeartbeat(from: 0, to: 1, at: TrueTime(microseconds: Int64(time)))
                    == [])
        }
        #expect(checker.checkHeartbeat(from: 1, to: 0, at: TrueTime(microseconds: 10)) == [])
        #expect(checker.checkHeartbeat(from: 0, to: 1, at: TrueTime(microseconds: 1_000_000)) == [])
        #expect(
            checker.checkHeartbeat(from: 0, to: 1, at: TrueTime(microseconds: 1_000_000)) == [
                "it sends peer 2 more than ten heartbeats within a second"
            ])
    }

    @Test(
        "the checker reports a peer that campaigns or gets a lease although it is drained or has priority 0"
    )
    func priorities() throws {
        let (cluster, peer) = try settled()
        let leader = peer.node
        let now = peer.clock.instant(at: cluster.now)
        var checker = PriorityChecker([0, 1])
        let lease = "it has a lease although it was elected as a witness or a drained peer"
        #expect(checker.checkWitnessOrDrainedPeerStaysPassive(of: leader, 0, at: now) == [lease])
        #expect(checker.checkWitnessOrDrainedPeerStaysPassive(of: leader, 1, at: now) == [])
        checker.isDrained[1] = true
        #expect(
            checker.checkWitnessOrDrainedPeerStaysPassive(of: leader, 1, at: now) == [],
            "the leader was elected before the drain")
        var candidate = leader
        candidate.role = .candidate(
            Candidate(
                campaign: Campaign(
                    at: .zero, cause: .firstStart, suspectedLeader: nil, of: leader.id),
                electionDeadline: .zero, transfer: nil, leaseFreeFrom: .zero, roundTrip: .zero))
        let campaigns = "it starts an election although it is drained or a witness"
        #expect(
            checker.checkWitnessOrDrainedPeerStaysPassive(of: candidate, 1, at: now) == [campaigns])
        checker.isDrained[1] = false
        #expect(checker.checkWitnessOrDrainedPeerStaysPassive(of: candidate, 1, at: now) == [])
    }

    @Test(
        "the checker reports a leader that yields within 30 s, or to a peer without a higher priority"
    )
    func givingWay() throws {
        let leader = try settled().leader.node
        var checker = PriorityChecker([1, 2, 1])
        _ = checker.checkWitnessOrDrainedPeerStaysPassive(of: leader, 0, at: .zero)
        func record(_ other: UInt64) -> LogLine {
            LogLine(.info, "givesWay", [.reason("priority"), .otherPeer(NodeID(other))], "")
        }
        #expect(
            checker.checkPriorityHandOver(record(2), of: NodeID(1), 0, at: instant(29_999))
                == ["it yields to a peer before it has led for long enough"])
        #expect(
            checker.checkPriorityHandOver(record(2), of: NodeID(1), 0, at: instant(30_000)) == [])
        #expect(
            checker.checkPriorityHandOver(record(3), of: NodeID(1), 0, at: instant(30_000))
                == ["it yields to a peer whose priority is not higher"])
    }
}

@Suite("The simulator's pre-vote checks")
struct PreVoteCheckerTests {
    @Test(
        "the checker reports an election that starts without a majority of pre-votes (dissertation §9.6)"
    )
    func preVotes() {
        let one = NodeID(1)
        let two = NodeID(2)
        var checker = PreVoteChecker(peers: 3)
        let members = Membership([one, two, NodeID(3)])
        checker.recordGrant(of: two, to: one, in: Term(3))
        checker.recordGrant(of: two, to: one, in: Term(2))
        #expect(
            checker.checkPreVoteQuorum(of: one, in: Term(3), members) == [],
            "a late grant for an older term changes nothing")
        #expect(
            checker.checkPreVoteQuorum(of: one, in: Term(4), members)
                == ["its election in term 4 begins with 1 pre-votes, its own included"])
    }
}

@Suite("The simulator's lease checks")
struct LeaseCheckerTests {
    private func time(_ microseconds: Int64) -> TrueTime { TrueTime(microseconds: microseconds) }

    @Test("the checker reports overlapping leases, unless the first lease was released in time")
    func leases() {
        var checker = LeaseChecker(peers: 2)
        #expect(checker.checkLease(of: 0, from: time(10), until: time(100)) == [])
        #expect(
            checker.checkLease(of: 1, from: time(99), until: time(200))
                == ["its lease begins at 0.099, but peer 1's ends at 0.100"])
        checker.endLease(of: 0, at: time(50))
        #expect(checker.checkLease(of: 1, from: time(50), until: time(200)) == [])
    }

    @Test(
        "the checker keeps the longest lease that a peer reported, even if the peer later reports a shorter one"
    )
    func longerLease() {
        var checker = LeaseChecker(peers: 2)
        _ = checker.checkLease(of: 0, from: time(10), until: time(100))
        _ = checker.checkLease(of: 0, from: time(20), until: time(60))
        #expect(checker.ends[0] == time(100))
        #expect(
            checker.checkLease(of: 1, from: time(80), until: time(90)) != [],
            "a shorter lease overlaps as well")
        checker.endLease(of: 0, at: time(150))
        #expect(checker.ends[0] == time(100), "releasing an expired lease does not extend it")
    }

    @Test("the checker reports two simulated leaders that hold a lease at the same time")
    func overlap() throws {
        let one = try settled(seed: 1)
        let other = try settled(seed: 2)
        var checker = LeaseChecker(peers: 2)
        let peers = SimulatedPeers([one.leader, other.leader])
        #expect(checker.checkCurrentLease(of: 0, peers, at: one.cluster.now) == [])
        #expect(checker.hasLease(0, at: one.cluster.now))
        let text = checker.checkCurrentLease(of: 1, peers, at: other.cluster.now)
        #expect(text.first?.hasPrefix("its lease begins at ") == true)
        #expect(text.first?.contains(", but peer 1's ends at ") == true)
    }

    @Test("the checker counts a lease from when it began, not from when the checker first saw it")
    func beginning() throws {
        var (cluster, old) = try settled()
        cluster.crashPeer(old.node.id.index, .host)
        func holder() -> SimulatedPeer? {
            cluster.peers.first {
                $0.isLeading && $0.node.lease(at: $0.clock.instant(at: cluster.now)) != nil
            }
        }
        while holder() == nil { cluster.runNextAction() }
        let new = try #require(holder())
        let began = cluster.now
        // The other lease ends a little later, before the new lease is observed.
        var other = try settled(seed: 2)
        let lease = other.leader.clock.instant(at: other.cluster.now)
        let left = try #require(other.leader.node.lease(at: lease))
        other.leader.clock = SimulatedClock(
            reading: Int64((lease + left).microseconds) - 10_000, at: began + 40_000)
        var checker = LeaseChecker(peers: 2)
        let peers = SimulatedPeers([new, other.leader])
        #expect(checker.checkCurrentLease(of: 0, peers, at: began + -50_000) == [])
        #expect(checker.checkCurrentLease(of: 1, peers, at: began + 40_000) == [])
        let text = checker.checkCurrentLease(of: 0, peers, at: began + 100_000)
        #expect(text.first?.hasPrefix("its lease begins at ") == true)
    }

    @Test(
        "the checker ends a lease when the leader's death is announced, but honours time promised to clients"
    )
    func lastWill() throws {
        let (cluster, leader) = try settled()
        let now = cluster.now
        let term = leader.node.durable.term
        var checker = LeaseChecker(peers: 1)
        #expect(checker.checkCurrentLease(of: 0, SimulatedPeers([leader]), at: now) == [])
        checker.recordAdvertisedLease(.microseconds(200), of: 0, at: now)
        checker.recordRelease(of: 0, in: Term(term.number - 1), at: now)
        #expect(checker.hasLease(0, at: now + 202), "the last will is for another term")
        checker.recordRelease(of: 0, in: term, at: now)
        #expect(checker.hasLease(0, at: now + 200))
        #expect(!checker.hasLease(0, at: now + 202))
    }
}

@Suite("The simulator's checks of accepted messages")
struct AcceptedMessageCheckerTests {
    private let message = Message.appendEntries(
        AppendEntries(term: Term(1), leader: NodeID(2), previous: .zero, commit: .zero))

    private func packet(
        from sender: Int = 1, serial: Int, of senderIncarnation: Int = 0, to incarnation: Int = 0
    ) -> InFlightPacket {
        InFlightPacket(
            sender: sender, receiver: 0,
            input: .datagram(IncomingDatagram([], from: SimulatedAddresses.local)),
            envelope: Envelope(to: NodeID(1), sequence: 7, message: message), serial: serial,
            senderIncarnation: senderIncarnation, receiverIncarnation: incarnation)
    }

    private func events(sequence: UInt64 = 7) -> [Event] {
        [.received(message, from: NodeID(2), sequence: sequence)]
    }

    @Test("the checker reports a peer that accepts a message that no other peer sent to it")
    func forgedMessages() {
        var checker = AcceptedMessageChecker(hasKeys: false)
        #expect(
            checker.checkReceivedMessages(events(), of: 0, in: 0, from: packet(serial: 1)) == [])
        #expect(
            checker.checkReceivedMessages(events(), of: 0, in: 0, from: packet(serial: 1)) == [],
            "without keys, a replay is allowed")
        let forged = "it accepts a message that peer 2 did not send to it"
        #expect(
            checker.checkReceivedMessages(
                events(sequence: 8), of: 0, in: 0, from: packet(serial: 2)) == [
                    forged
                ])
        #expect(
            checker.checkReceivedMessages(events(), of: 0, in: 0, from: packet(from: 2, serial: 3))
                == [
                    forged
                ])
        #expect(
            checker.checkReceivedMessages(events(), of: 0, in: 0, from: packet(from: -1, serial: 4))
                == ["it acts on a foreign peer's datagram", forged])
        #expect(
            checker.checkReceivedMessages([], of: 0, in: 0, from: packet(from: -1, serial: 5)) == []
        )
        checker.recordStart(of: 1, in: 3, isStale: true)
        #expect(
            checker.checkReceivedMessages(events(), of: 0, in: 0, from: packet(serial: 6, of: 3))
                == ["it accepts a message from peer 2, whose configuration differs"])
    }

    @Test(
        "in a cluster with signing keys, the checker reports a peer that accepts a replayed or stale datagram"
    )
    func signed() {
        var checker = AcceptedMessageChecker(hasKeys: true)
        #expect(
            checker.checkReceivedMessages(events(), of: 0, in: 0, from: packet(serial: 1)) == [])
        #expect(
            checker.checkReceivedMessages(events(), of: 0, in: 0, from: packet(serial: 1))
                == ["it accepts a datagram twice"])
        #expect(
            checker.checkReceivedMessages(events(), of: 0, in: 1, from: packet(serial: 2))
                == ["it accepts a datagram that was sent before it restarted"])
        #expect(
            checker.checkReceivedMessages(events(), of: 0, in: 0, from: packet(serial: 3, of: 2))
                == [])
        #expect(
            checker.checkReceivedMessages(events(), of: 0, in: 0, from: packet(serial: 4, of: 1))
                == ["it accepts a datagram from an earlier incarnation of peer 2 after a later one"]
        )
        checker.recordStart(of: 0, in: 1, isStale: false)
        #expect(
            checker.checkReceivedMessages(events(), of: 0, in: 0, from: packet(serial: 5, of: 1))
                == [])
    }
}
