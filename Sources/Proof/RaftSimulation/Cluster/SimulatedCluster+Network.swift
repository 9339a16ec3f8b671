internal import Raft
internal import RaftService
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
        guard var envelope = datagram.envelope else {
            // A greeting has a message too, and so has a datagram that is resent after a challenge.
            return launch(
                datagram.bytes, Wire.envelope(in: datagram.bytes), from: index, to: receiver)
        }
        var bytes = datagram.bytes
        if min(index, receiver) < settings.oldPeers {
            // An old follower is silent until its write completes, and an old leader retries with
            // its next heartbeat. The current node that stands in for them would answer each "not
            // yet" at once, in an endless loop.
            if envelope.message.awaitsDisk, index < settings.oldPeers || chance.faults.oneIn(2) {
                return
            }
            envelope = Envelope(
                to: envelope.to, sequence: envelope.sequence,
                message: envelope.message.ofEarlierVersion)
            bytes = Wire.bytes(
                of: envelope, from: peers[index].id,
                configuration: peers[index].server.peer.digest)
        } else if !settings.timings.isEmpty {
            // Peers with different timings reject each other. Scripts need such peers, so their
            // messages are encoded in the old format, which omits the timing.
            bytes = Wire.bytes(of: envelope, from: peers[index].id)
        }
        launch(bytes, envelope, from: index, to: receiver)
    }

    /// Records a reply to a client, which may rely on any lease in it.
    private mutating func noteReply(_ bytes: [UInt8], from index: Int) {
        lastReply = bytes
        guard let lease = Wire.lease(in: bytes) else { return }
        checker.leases.noteTold(lease, of: index, at: now)
    }

    /// Sends a datagram from the sender's current incarnation or from an earlier one.
    mutating func launch(
        _ bytes: [UInt8], _ envelope: Envelope?, from sender: Int, to receiver: Int,
        inIncarnation incarnation: Int? = nil
    ) {
        serial += 1
        var flight = Flight(
            sender: sender, receiver: receiver,
            input: .datagram(ArrivedDatagram(bytes, from: network.addresses[sender])),
            envelope: envelope, serial: serial,
            senderIncarnation: incarnation ?? peers[sender].incarnation)
        flight.senderID = peers[sender].id
        if let id = envelope?.to {
            flight.twin =
                id == peers[receiver].id ? receiver : peers.lastIndex { $0.id == id } ?? receiver
        }
        flight.receiverIncarnation = peers[flight.addressee].incarnation
        guard settings.changesMachines else { return dispatch(flight) }
        if envelope != nil, peers[sender].disk.record != nil {
            flight.recordedDisk = peers[sender].disk.id
        }
        departures.append(flight)
    }

    /// Puts a datagram on the network, which may take this many microseconds longer than usual.
    mutating func dispatch(_ flight: Flight, delay: Int64 = 0) {
        var flight = flight
        let sender = flight.sender
        let receiver = flight.receiver
        let bytes = flight.bytes
        if suffers(.adversary), settings.hasKeys { network.adversary.heard.keep(flight) }
        let isReply = flight.envelope?.message.isReplyAboutVotes == true
        if suffers(.staleReply), isReply { network.replies[receiver].keep(flight) }
        var times: [TrueTime] = []
        if let departure = network.departure(of: bytes.count, from: sender, at: now) {
            times = network.arrivals(
                from: sender, to: receiver, isReply: isReply, at: departure + delay,
                &statistics.faults)
        }
        if bytes.count > Link.narrowBytes, now < network[sender, receiver].narrowUntil {
            times = []
        }
        times = network.applyRules(to: flight, times)
        if settings.changesMachines, times.first ?? .never > now + settings.latency.upperBound {
            noteMiss(between: sender, and: receiver)
        }
        if times.isEmpty {
            statistics[.lost] += 1
            let isCut = !network[sender, receiver].isOpen(at: now)
            _ = trace.recorder?.noteSent(
                bytes, from: sender, to: receiver, at: now, arrival: nil, isCut: isCut)
        }
        for time in times {
            flight.datagram = trace.recorder?.noteSent(
                bytes, from: sender, to: receiver, at: now, arrival: time)
            plan(flight, at: time)
        }
    }

    /// Notes that two machines are not in reach of each other, which excuses a founding.
    mutating func noteMiss(between one: Int, and other: Int) {
        checker.machines[one].missed.insert(other)
        checker.machines[other].missed.insert(one)
    }

    mutating func plan(_ flight: Flight, at time: TrueTime) {
        if isFaulty { network.lastFaultyArrival = max(network.lastFaultyArrival, time) }
        plan(at: time) { $0.reach(flight) }
    }

    /// Queues a datagram at its host, which processes datagrams one at a time.
    private mutating func reach(_ flight: Flight) {
        guard settings.datagramCost > 0 else { return arrive(flight) }
        occupy(flight.receiver)
        plan(at: peers[flight.receiver].busyUntil) { $0.arrive(flight) }
    }

    /// A host is busy with one more datagram.
    private mutating func occupy(_ index: Int) {
        peers[index].busyUntil = max(now, peers[index].busyUntil) + settings.datagramCost
    }

    /// Sometimes delivers replies meant for an earlier incarnation of a peer that has just started.
    mutating func deliverStaleReplies(to receiver: Int) {
        guard suffers(.staleReply), chance.faults.oneIn(2) else { return }
        let archive = network.replies[receiver]
        for flight in chance.faults.oneIn(2) ? archive.first : archive.latestInOrder
        where !chance.faults.oneIn(3) {
            statistics.faults[.staleReply] += 1
            plan(flight, at: now + chance.faults.longTailed(from: 100, doublings: 12))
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
        let host = flight.receiver
        let sender = flight.sender
        let times = network.arrivals(
            from: host, to: sender, isReply: false, at: now, &statistics.faults)
        guard times.count == 1 else { return }
        statistics[.refusals] += 1
        var refusal = Flight(
            sender: host, receiver: sender, input: .refused(by: network.addresses[host]))
        refusal.datagram = trace.recorder?.noteRefusal(
            of: flight.datagram, until: times[0], at: now)
        plan(refusal, at: times[0])
    }

    /// Starts resolving a peer's name.
    mutating func startLookup(of id: NodeID, _ name: String, at index: Int) {
        let span = chance.processes.longTailed(from: 100, doublings: isFaulty ? 12 : 1)
        if isFaulty, let other = network.addresses.names[name] {
            noteMiss(between: index, and: other)
        }
        plan(inIncarnationOf: index, after: span) { $0.finishLookup(of: id, name, at: index) }
    }

    /// Whether a peer's host is down, in which case its name does not resolve.
    func isHostGone(_ index: Int) -> Bool { peers[index].process == .down(isHostUp: false) }

    /// Completes or fails a name lookup; a paused process has to retry.
    private mutating func finishLookup(of id: NodeID, _ name: String, at index: Int) {
        guard peers[index].isRunning else { return startLookup(of: id, name, at: index) }
        if let endpoint = SimulatedAddresses.endpoint(spelled: name) {
            return take(.resolved(id, [endpoint]), at: index)
        }
        guard let other = network.addresses.names[name], !isHostGone(other),
            !(isFaulty && chance.processes.oneIn(8))
        else { return take(.lookupFailed(id, "no such host"), at: index) }
        take(.resolved(id, [network.addresses[other]]), at: index)
    }
}

extension Message {
    /// The same message without the fields that peers of commit 0c2e84b do not know.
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
        guard case .appendEntriesReply(let reply) = self else { return false }
        return !reply.isSuccess && reply.match != nil
    }

    /// Whether it grants a real vote, not a pre-vote.
    var grantsVote: Bool {
        guard case .requestVoteReply(let reply) = self else { return false }
        return reply.isGranted && !reply.isPreVote
    }

    /// Whether it answers a request on which votes depend.
    fileprivate var isReplyAboutVotes: Bool {
        switch self {
        case .requestVoteReply, .probeReply: true
        default: false
        }
    }
}
