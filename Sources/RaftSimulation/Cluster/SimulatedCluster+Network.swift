internal import Raft
internal import RaftServer
internal import RaftWire

extension SimulatedCluster {
    /// Sends or loses a datagram; one that is not addressed to a peer bypasses the peer network.
    mutating func send(_ datagram: OutgoingDatagram, from index: Int) {
        statistics[.datagrams] += 1
        if settings.datagramCost > 0 { occupy(index) }
        guard let receiver = network.addresses.peer(at: datagram.destination) else {
            if !reply(datagram, from: index) { noteReply(datagram.bytes, from: index) }
            return
        }
        if let envelope = datagram.envelope, min(index, receiver) < settings.oldPeers {
            // An old follower is silent until its write completes, and an old leader retries with
            // its next heartbeat. The current node that stands in for them would answer each "not
            // yet" at once, in an endless loop.
            if envelope.message.awaitsDisk, index < settings.oldPeers || chance.faults.below(2) == 0
            {
                return
            }
            return launch(envelope.ofEarlierVersion, from: index, to: receiver)
        }
        let bytes = bytes(of: datagram, from: index)
        launch(
            Flight(
                sender: index, receiver: receiver,
                input: .datagram(ArrivedDatagram(bytes, from: network.addresses[index])),
                envelope: datagram.envelope ?? repeated(bytes)))
    }

    /// Sends a message as a peer of an earlier version writes or reads it.
    private mutating func launch(_ envelope: Envelope, from index: Int, to receiver: Int) {
        let bytes = Wire.bytes(
            of: envelope, from: NodeID(at: index), configuration: peers[index].server.digest)
        launch(
            Flight(
                sender: index, receiver: receiver,
                input: .datagram(ArrivedDatagram(bytes, from: network.addresses[index])),
                envelope: envelope))
    }

    /// The message in a datagram that is resent because the receiver did not recognize the sender.
    private func repeated(_ bytes: [UInt8]) -> Envelope? {
        settings.hasKeys ? Wire.envelope(in: bytes) : nil
    }

    /// Records a reply to a client, which may rely on any lease in it.
    private mutating func noteReply(_ bytes: [UInt8], from index: Int) {
        lastReply = bytes
        guard let lease = Wire.lease(in: bytes) else { return }
        checker.leases.noteTold(lease, of: index, at: now)
    }

    /// The bytes that the network delivers for a datagram.
    ///
    /// Peers with different timings reject each other. Scripts need such peers, so their messages
    /// are encoded in the old format, which omits the timing.
    private func bytes(of datagram: OutgoingDatagram, from index: Int) -> [UInt8] {
        guard !settings.timings.isEmpty, let envelope = datagram.envelope else {
            return datagram.bytes
        }
        return Wire.bytes(of: envelope, from: peers[index].node.id)
    }

    /// Sends a datagram from the sender's current life or from an earlier one.
    mutating func launch(_ flight: Flight, ofLife life: Int? = nil) {
        var flight = flight
        numbers.datagrams += 1
        flight.serial = numbers.datagrams
        flight.senderLife = life ?? peers[flight.sender].incarnation
        flight.receiverLife = peers[flight.addressee].incarnation
        if isFaulty, settings.hasKeys, settings.mix[.adversary] > 0 {
            network.adversary.hear(flight)
        }
        let isReply = flight.envelope?.message.isReplyAboutVotes == true
        if isFaulty, isReply, settings.mix[.staleReply] > 0 { network.archive.keep(flight) }
        let fate = network.fate(
            from: flight.sender, to: flight.receiver, isReply: isReply, at: now,
            &statistics.faults)
        if settings.recordsDatagrams || !network.rules.isEmpty {
            return launchWatched(flight, fate)
        }
        switch fate {
        case .lost: statistics[.lost] += 1
        case .arrives(let time): plan(flight, at: time)
        case .arrivesTwice(let first, let second):
            plan(flight, at: first)
            plan(flight, at: second)
        }
    }

    /// Sends a datagram that is recorded or subject to a script's rules.
    private mutating func launchWatched(
        _ flight: Flight, _ fate: SimulatedNetwork.Fate
    ) {
        let (sender, receiver) = (flight.sender, flight.receiver)
        let times = flight.envelope.map {
            applyRules(to: $0.message, from: sender, to: receiver, fate.arrivals)
        }
        if times?.isEmpty != false {
            statistics[.lost] += 1
            let isCut = !network[sender, receiver].isOpen(at: now)
            _ = trace.recorder?.noteSent(flight, at: now, .lost(isCut: isCut))
        }
        for time in times ?? fate.arrivals {
            var flight = flight
            flight.datagram = trace.recorder?.noteSent(flight, at: now, .arrives(time))
            plan(flight, at: time)
        }
    }

    mutating func plan(_ flight: Flight, at time: TrueTime) {
        queue.plan({ $0.reach(flight) }, at: time)
    }

    /// Queues a datagram at its host, which processes datagrams one at a time.
    private mutating func reach(_ flight: Flight) {
        guard settings.datagramCost > 0 else { return arrive(flight) }
        occupy(flight.receiver)
        queue.plan({ $0.arrive(flight) }, at: peers[flight.receiver].busyUntil)
    }

    /// A host is busy with one more datagram.
    private mutating func occupy(_ index: Int) {
        peers[index].busyUntil = max(now, peers[index].busyUntil) + settings.datagramCost
    }

    /// Sometimes delivers replies meant for an earlier life of a peer that has just started.
    mutating func deliverStaleReplies(to receiver: Int) {
        guard isFaulty, settings.mix[.staleReply] > 0, chance.faults.below(2) == 0 else { return }
        for flight in network.archive.replies(for: receiver, first: chance.faults.below(2) == 0)
        where chance.faults.below(3) > 0 {
            statistics.faults[.staleReply] += 1
            let delay = chance.faults.longTailed(from: 100, doublings: 12)
            plan(flight, at: now + delay)
        }
    }

    /// A datagram has reached its host.
    private mutating func arrive(_ flight: Flight) {
        let receiver = flight.receiver
        switch peers[receiver].process {
        case .running, .paused, .leaving:
            peers[receiver].inbox.append(flight)
            alert(receiver)
        case .down(let isHostUp):
            if isHostUp, peers[receiver].guardian?.holdsSocket != true { refuse(flight) }
        }
    }

    /// Sends a refusal from a host on which no process listens; the refusal can be lost.
    private mutating func refuse(_ flight: Flight) {
        guard case .datagram = flight.input, flight.sender >= 0 else { return }
        let fate = network.fate(
            from: flight.receiver, to: flight.sender, isReply: false, at: now,
            &statistics.faults)
        guard case .arrives(let time) = fate else { return }
        statistics[.refusals] += 1
        let datagram = trace.recorder?.noteRefusal(of: flight.datagram, until: time, at: now)
        plan(
            Flight(
                sender: flight.receiver, receiver: flight.sender,
                input: .refused(by: network.addresses[flight.receiver]), datagram: datagram),
            at: time)
    }

    /// Starts resolving a peer's name.
    mutating func startLookup(of other: Int, at index: Int) {
        let span = chance.processes.longTailed(from: 100, doublings: isFaulty ? 12 : 1)
        plan(inLifeOf: index, at: now + span) { $0.finishLookup(of: other, at: index) }
    }

    /// Whether a peer's host is down, in which case its name does not resolve.
    func isHostGone(_ index: Int) -> Bool { peers[index].process == .down(isHostUp: false) }

    /// Completes or fails a name lookup; a paused process has to retry.
    private mutating func finishLookup(of other: Int, at index: Int) {
        guard peers[index].process == .running else { return startLookup(of: other, at: index) }
        let id = peers[other].node.id
        if isHostGone(other) || isFaulty && chance.processes.below(8) == 0 {
            take(.lookupFailed(id, "no such host"), at: index)
        } else {
            take(.resolved(id, [network.addresses[other]]), at: index)
        }
    }
}

extension Envelope {
    /// The same message without the fields that peers of commit 0c2e84b do not know.
    fileprivate var ofEarlierVersion: Envelope {
        Envelope(to: to, sequence: sequence, message: message.ofEarlierVersion)
    }
}

extension Message {
    fileprivate var ofEarlierVersion: Message {
        switch self {
        case .appendEntries(let request):
            .appendEntries(
                AppendEntries(
                    term: request.term, leader: request.leader, previous: request.previous,
                    entries: request.entries, commit: request.commit, cause: request.cause,
                    roundTrip: request.roundTrip))
        case .appendEntriesReply(let reply):
            .appendEntriesReply(
                AppendEntries.Reply(
                    term: reply.term, isSuccess: reply.isSuccess, conflict: reply.conflict,
                    isWilling: reply.isWilling))
        case .requestVote(let request):
            .requestVote(
                RequestVote(
                    term: request.term, candidate: request.candidate, lastLog: request.lastLog,
                    isPreVote: request.isPreVote,
                    isLeadershipTransfer: request.isLeadershipTransfer))
        case .requestVoteReply, .probe, .probeReply, .timeoutNow, .timeoutNowReply: self
        }
    }

    /// Whether it says that the follower has the entries, but not yet on its disk.
    fileprivate var awaitsDisk: Bool {
        if case .appendEntriesReply(let reply) = self {
            !reply.isSuccess && reply.match != nil
        } else {
            false
        }
    }

    /// Whether it answers a request on which votes depend.
    fileprivate var isReplyAboutVotes: Bool {
        switch self {
        case .requestVoteReply, .probeReply: true
        default: false
        }
    }
}
