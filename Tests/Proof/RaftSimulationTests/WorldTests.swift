import Raft
@testable import RaftSimulation
import RaftWire
import Testing

/// Returns a network that has only the given kind of fault, at maximum strength.
private func network(_ kind: FaultKind? = nil, severed: Int = 0) -> SimulatedNetwork {
    var settings = Settings(peers: 5, seed: 1)
    settings.latency = 100...200
    settings.severedPercentage = severed
    if let kind { settings.mix[kind] = FaultMix.greatestStrength }
    return SimulatedNetwork(settings, generator: SeededGenerator(seed: 7))
}

extension SimulatedNetwork {
    /// The arrival times of `count` datagrams that peer 0 sends to peer 1 at the same instant.
    fileprivate mutating func arrivals(
        of count: Int = 3_000, isReply: Bool = false, at now: TrueTime = .zero
    ) -> [[TrueTime]] {
        var counts = Counts<FaultKind>()
        return (0..<count).map { _ in
            randomArrivalTimes(from: 0, to: 1, isReply: isReply, at: now, &counts)
        }
    }
}

@Suite("The simulated network")
struct NetworkTests {
    private let latency = TrueTime(microseconds: 100)...TrueTime(microseconds: 200)

    @Test("without faults, every datagram arrives once, within the latency range")
    func withoutFaults() {
        var network = network()
        let arrivals = network.arrivals()
        #expect(arrivals.allSatisfy { $0.count == 1 && latency.contains($0[0]) })
    }

    @Test("the strongest loss fault drops a third of the datagrams until the network is healed")
    func loss() {
        var network = network(.loss)
        let lost = network.arrivals().count(where: \.isEmpty)
        #expect((900...1_100).contains(lost))
        network.heal()
        let healed = network.arrivals()
        #expect(!healed.contains([]))
    }

    @Test(
        "the delay, reordering and duplication faults each affect a third of the datagrams",
        arguments: [FaultKind.delay, .reordering, .duplication])
    func late(kind: FaultKind) {
        var network = network(kind)
        let arrivals = network.arrivals()
        let struck = arrivals.count {
            kind == .duplication ? $0.count == 2 : $0[0] > latency.upperBound
        }
        #expect((900...1_100).contains(struck))
        #expect(arrivals.allSatisfy { $0[0] >= latency.lowerBound }, "no datagram arrives early")
        #expect(arrivals.allSatisfy { $0.count == 1 } == (kind != .duplication))
    }

    @Test("the stale-reply fault duplicates only replies")
    func staleReply() {
        var network = network(.staleReply)
        let once = network.arrivals()
        #expect(once.allSatisfy { $0.count == 1 })
        let twice = network.arrivals(isReply: true).count { $0.count == 2 }
        #expect((900...1_100).contains(twice))
    }

    @Test(
        "a cut link drops datagrams, a clogged link delays them, and a flapping link alternates")
    func links() {
        let down = TrueTime(microseconds: 1_500)
        let end = TrueTime(microseconds: 5_000)
        var cut = network()
        var clogged = network()
        var flapping = network()
        cut[0, 1].cutUntil = end
        clogged[0, 1].cloggedUntil = end
        flapping[0, 1].flapsUntil = end
        flapping[0, 1].flapInterval = 1_000
        let lost = cut.arrivals()
        let joined = cut.arrivals(at: end)
        #expect(lost.allSatisfy { $0.isEmpty })
        #expect(joined.allSatisfy { $0.count == 1 })
        let held = clogged.arrivals()
        #expect(held.allSatisfy { $0[0] > end })
        let up = flapping.arrivals()
        let gone = flapping.arrivals(at: down)
        #expect(up.allSatisfy { $0.count == 1 })
        #expect(gone.allSatisfy { $0.isEmpty })
        #expect(flapping[1, 0].isOpen(at: down), "the reverse direction is a separate link")
    }

    @Test("a healed link delivers datagrams in the order in which they were sent")
    func order() {
        var network = network()
        func isOrdered(_ arrivals: [[TrueTime]]) -> Bool {
            zip(arrivals, arrivals.dropFirst()).allSatisfy { $0[0] <= $1[0] }
        }
        let before = network.arrivals()
        network.heal()
        let healed = network.arrivals()
        #expect(!isOrdered(before))
        #expect(isOrdered(healed))
        #expect(healed.allSatisfy { latency.contains($0[0]) })
    }

    @Test(
        "healing the network does not restore permanently severed links"
    )
    func severed() {
        var network = network(severed: 100)
        network.heal()
        let connectedMajority = network.connectedMajority
        #expect(connectedMajority.count == 3)
        for sender in 0..<5 {
            for receiver in 0..<5 where sender != receiver {
                let isWithin =
                    connectedMajority.contains(sender) && connectedMajority.contains(receiver)
                #expect(network[sender, receiver].isOpen(at: .zero) == isWithin)
            }
        }
        network.restoreSeveredLinks()
        #expect(network[0, 1].isOpen(at: .zero))
        #expect(network[4, 3].isOpen(at: .zero))
    }
}

@Suite("The simulated machines")
struct MachineTests {
    @Test("an interrupted disk write saves nothing, only the term and vote, or everything")
    func tornWrite() {
        let state = DurableState(term: Term(1), vote: nil, votingRights: .unlimited)
        let entry = LogEntry(term: Term(1), index: LogIndex(1), command: [1])
        let change = DurableChange(
            state: state, log: LogChange(start: LogIndex(1), entries: [entry]))
        let disks = SimulatedDisk.WriteExtent.allCases.map { extent in
            var disk = SimulatedDisk()
            disk.write(change, extent)
            return disk
        }
        #expect(disks[0] == SimulatedDisk())
        #expect(disks[1].state == state)
        #expect(disks[1].log == Log())
        #expect(disks[2].state == state)
        #expect(disks[2].log == Log([entry]))
    }

    @Test(
        "the simulator requires a peer to save its state before sending a reply, but not before a vote request"
    )
    func saved() {
        var cluster = SimulatedCluster(Settings(peers: 3, seed: 1))
        cluster.reachSteadyState()
        var peer = cluster.peers[0]
        let reply = Message.requestVoteReply(RequestVote.Reply(term: Term(1), isGranted: false))
        let request = Message.requestVote(
            RequestVote(term: Term(1), candidate: NodeID(1), lastLog: .zero))
        let order = Message.timeoutNow(TimeoutNow(term: Term(1), leader: NodeID(1), lease: nil))
        let messages = [reply, request, order]
        let before = messages.map { peer.hasSavedStateRequired(by: $0, to: NodeID(2)) }
        #expect(before == [true, true, true])
        peer.disk = SimulatedDisk()
        let after = messages.map { peer.hasSavedStateRequired(by: $0, to: NodeID(2)) }
        #expect(after == [false, true, false])
    }

    @Test(
        "a simulated clock does not jump when its drift changes, and its readings map back to true time"
    )
    func drift() {
        var clock = SimulatedClock(reading: 1_000, partsPerMillion: 4_000)
        clock.setDrift(to: -4_000, at: TrueTime(microseconds: 1_000_000))
        #expect(clock.instant(at: TrueTime(microseconds: 1_000_000)).microseconds == 1_005_000)
        let later = TrueTime(microseconds: 2_000_000)
        #expect(clock.instant(at: later).microseconds == 2_001_000)
        for microseconds in stride(from: UInt64(1_005_001), to: 2_001_000, by: 99_991) {
            let instant = Instant(microseconds: microseconds)
            let time = clock.time(of: instant)
            #expect(clock.instant(at: time) >= instant)
            #expect(
                clock.instant(at: time + -1) < instant,
                "the clock had not reached the instant before")
        }
    }

    @Test(
        "events run in time order, and simultaneous events run in the order in which they were scheduled"
    )
    func queue() {
        var queue = EventQueue<Int>()
        var generator = SeededGenerator(seed: 3)
        let times = (0..<200).map { _ in generator.number(below: 20) }
        for (number, time) in times.enumerated() {
            queue.schedule(number, at: TrueTime(microseconds: Int64(time)))
        }
        var order: [Int] = []
        while let next = queue.popNext() { order.append(next.element) }
        #expect(order == times.indices.sorted { (times[$0], $0) < (times[$1], $1) })
    }
}

@Suite("The simulated processes")
struct ProcessTests {
    @Test("a simulated host refuses datagrams for a dead process, unless the host is powered off")
    func refusals() {
        for isHostUp in [true, false] {
            var cluster = SimulatedCluster(Settings(peers: 3, seed: 1))
            cluster.reachSteadyState()
            let leader = cluster.peers.firstIndex(where: \.isLeading) ?? 0
            cluster.crashPeer((leader + 1) % 3, isHostUp ? .process : .host)
            cluster.run(for: .seconds(1))
            #expect((cluster.statistics[.refusals] > 0) == isHostUp)
        }
    }

    @Test("data that a killed process had not flushed survives in some runs and not in others")
    func death() {
        let terms = (UInt64(0)..<20).map { seed in
            var story = ScriptedCluster(timeouts: [300, 400, 500], isNew: true, seed: seed)
            for peer in 1...3 { story.stallDisk(of: peer, for: .seconds(1)) }
            story.run(for: .milliseconds(100))
            for peer in 1...3 { story.kill(peer) }
            return story.cluster.peers.count { $0.disk.state.votingRights != nil }
        }
        #expect(Set(terms).count > 1, "\(terms)")
    }

    @Test("after an undrain request, a peer starts an election without waiting for the disk write")
    func undrained() {
        var settings = Settings(peers: 1, seed: 1)
        settings.hasStateMachine = false
        settings.flushDuration = 100_000
        var cluster = SimulatedCluster(settings)
        cluster.run(for: .milliseconds(1))
        cluster.sendQuery(.drain, to: 0)
        cluster.run(for: .seconds(5))
        #expect(cluster.peers[0].disk.isDrained)
        #expect(!cluster.peers[0].isLeading)
        cluster.peers[0].nextFlush = 10_000_000
        cluster.sendQuery(.undrain, to: 0)
        cluster.run(for: .seconds(5))
        #expect(cluster.peers[0].disk.isDrained)
        #expect(cluster.statistics[.elections] == 1)
        #expect(cluster.violations == [])
    }

    @Test("the simulator reports a liveness violation if a healed cluster elects no leader")
    func noLeader() {
        var settings = Settings(peers: 3, seed: 1)
        settings.mix[.priority] = 1
        settings.priorities = [0, 0, 0]
        var run = SimulatedOperator(settings)
        run.healMajorityAndVerifyLiveness()
        let text = run.cluster.violations.first?.text
        #expect(text?.contains(" are healed but have no stable leader with a lease ") == true)
    }
}
