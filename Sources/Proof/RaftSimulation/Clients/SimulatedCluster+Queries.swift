internal import RaftAuthentication
internal import Raft
internal import RaftServer
internal import RaftWire
internal import RaftService
internal import RaftStore

// The queries and proposals that clients and operators send directly to a peer.
extension SimulatedCluster {
    /// Delivers a query to a peer immediately, as if a client had sent it.
    ///
    /// If the cluster uses authentication and `client` is the local address, the query is signed.
    /// If the peer replies with an authentication challenge, the query is sent once more.
    /// `bytes` limits the length of the reply, and is by default the usual length of the query.
    mutating func sendQuery(
        _ query: Query, to index: Int, from client: SocketAddress = SimulatedAddresses.local,
        paddedTo bytes: Int? = nil
    ) {
        // Each query needs a new sequence number, because a peer treats a recovery request that
        // repeats the previous number as a retransmission.
        lastQueryNumber += 1
        let plain = SimulationCodec.encodeDatagram(
            .query(query, sequence: lastQueryNumber), maximumBytes: bytes ?? .max)
        switch query {
        case .recover, .vouchForFile: checker.isAskedToRecover = true
        default: break
        }
        defer { checker.isAskedToRecover = false }
        guard let ring = keyRing(of: index, for: peers[index].fileAtStart),
            client == SimulatedAddresses.local
        else {
            return handle(.datagram(IncomingDatagram(plain, from: client)), at: index)
        }
        let paddingLength = min(Authenticator.signatureBytes, Limits.datagramBytes - plain.count)
        let padded = plain + [UInt8](repeating: UInt8(ascii: " "), count: paddingLength)
        var session = ClientSession(
            with: peers[index].id.number, cluster: SimulationCodec.clusterName, ring: ring,
            using: &generators.processes)
        lastReply = []
        handle(.datagram(IncomingDatagram(session.sign(padded), from: client)), at: index)
        guard session.receive(lastReply) == .challenged, peers[index].isRunning else { return }
        handle(.datagram(IncomingDatagram(session.sign(padded), from: client)), at: index)
    }

    /// Returns all of a report, and fetches its pieces if the peer has sent it shortened.
    mutating func complete(_ report: StateReport, of index: Int) -> StateReport? {
        guard let whole = report.whole else { return report }
        var pieces = whole.makeAssembler()
        for query in whole.queries where peers[index].isRunning {
            sendQuery(query, to: index)
            if case (.statePiece(.piece(let piece)), _)? = SimulationCodec.reply(in: lastReply) {
                pieces.add(piece)
            }
        }
        return pieces.payload.flatMap(StateReport.init)
    }

    /// Sometimes simulates `raftctl vouch` for a newly started peer.
    ///
    /// That command assures the peer that it has never run before, and may therefore vote.
    mutating func maybeVouchForFirstRun(for index: Int) {
        let strength = settings.mix[.vouch]
        guard strength > 0, generators.faults.number(below: FaultMix.greatestStrength) < strength,
            peers[index].isRunning
        else { return }
        statistics.faults[.vouch] += 1
        sendQuery(.vouch, to: index)
    }

    /// Makes a peer propose `count` new commands in a single step.
    mutating func proposeCommands(_ count: Int = 1, at index: Int) {
        guard peers[index].isRunning else { return }
        statistics[.proposals] += count
        for _ in 0..<count {
            let command = nextProposalPrefix() + randomPadding()
            peers[index].loop.add([.command(command, ticket: lastProposalTicket)])
        }
        runEventLoop(at: index)
    }

    /// Makes a leader append an entry to its log.
    ///
    /// The entry is a store write if the run has store clients, and a plain command otherwise.
    mutating func appendEntry(at index: Int) {
        guard !clients.isEmpty, let key = StoreKey("unread") else {
            return proposeCommands(at: index)
        }
        let value = nextProposalPrefix()
        let request = StoreTransaction(term: nil, changes: [.put(key, value: value)])
        handle(.command(request.encoded, ticket: lastProposalTicket), at: index)
    }

    /// Assigns the next proposal number, and returns it as four bytes.
    ///
    /// A command begins with these bytes, so that the checker can identify it.
    mutating func nextProposalPrefix() -> [UInt8] {
        lastProposalNumber += 1
        return (0..<4).map { UInt8(truncatingIfNeeded: lastProposalNumber >> ($0 * 8)) }
    }

    /// The request id, or ticket, of the simulation's most recent proposal or read.
    ///
    /// Bit 62 is set so that it never collides with the ticket of a store client's request.
    var lastProposalTicket: UInt64 { lastProposalNumber | 1 << 62 }

    /// Returns padding for a command, which is usually empty but sometimes has a random length or
    /// the maximum length.
    private mutating func randomPadding() -> [UInt8] {
        let longest = settings.longestCommand - 4
        guard longest > 0, generators.faults.oneIn(4) else { return [] }
        let count =
            generators.faults.oneIn(2) ? longest : generators.faults.number(below: longest + 1)
        return Array(repeating: 0x61, count: count)
    }
}
