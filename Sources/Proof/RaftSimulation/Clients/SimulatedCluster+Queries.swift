internal import RaftAuthentication
internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire
internal import RaftService
internal import RaftStore

// Requests that clients and operators send to a peer.
extension SimulatedCluster {
    /// Sends a query to a peer; a client with the key signs it, and retries once if challenged.
    mutating func ask(
        _ query: Query, at index: Int, from client: SocketAddress = SimulatedAddresses.local
    ) {
        // A peer takes a second request for a recovery with the same number for a repetition.
        questions += 1
        let plain = Wire.bytes(of: .query(query, sequence: questions))
        switch query {
        case .recover, .vouchForFile: checker.isAskedToRecover = true
        default: break
        }
        defer { checker.isAskedToRecover = false }
        guard let ring = ring(of: index, for: peers[index].firstFile),
            client == SimulatedAddresses.local
        else {
            return take(.datagram(ArrivedDatagram(plain, from: client)), at: index)
        }
        let room = min(Authenticator.signatureBytes, Limits.datagramBytes - plain.count)
        let roomy = plain + repeatElement(UInt8(ascii: " "), count: room)
        var session = ClientSession(
            with: peers[index].id.number, cluster: Wire.cluster, ring: ring,
            using: &chance.processes)
        lastReply = []
        take(.datagram(ArrivedDatagram(session.sign(roomy), from: client)), at: index)
        guard session.receive(lastReply) == .challenged, peers[index].isRunning else { return }
        take(.datagram(ArrivedDatagram(session.sign(roomy), from: client)), at: index)
    }

    /// Sometimes vouches that a peer starting for the first time has never run before.
    mutating func vouch(for index: Int) {
        let strength = settings.mix[.vouch]
        guard strength > 0, chance.faults.below(FaultMix.greatestStrength) < strength,
            peers[index].isRunning
        else { return }
        statistics.faults[.vouch] += 1
        ask(.vouch, at: index)
    }

    /// Proposes this many new commands in one step.
    mutating func propose(_ count: Int = 1, at index: Int) {
        guard peers[index].isRunning else { return }
        statistics[.proposals] += count
        for _ in 0..<count {
            let command = newProposal() + randomPadding()
            peers[index].loop.add([.command(command, ticket: ticket)])
        }
        takeTurn(at: index)
    }

    /// Adds an entry to a leader's log, whichever state machine it has.
    mutating func write(at index: Int) {
        guard !clients.isEmpty, let key = StoreKey("unread") else { return propose(at: index) }
        let value = newProposal()
        let request = StoreTransaction(term: nil, changes: [.put(key, value: value)])
        take(.command(request.encoded, ticket: ticket), at: index)
    }

    /// Numbers a proposal, and returns the prefix by which the checker identifies its command.
    mutating func newProposal() -> [UInt8] {
        proposals += 1
        return (0..<4).map { UInt8(truncatingIfNeeded: proposals >> ($0 * 8)) }
    }

    /// The last proposal's ticket, distinct from the tickets of store clients.
    var ticket: UInt64 { proposals | 1 << 62 }

    /// Returns padding for a command: usually none, sometimes of random or maximum length.
    private mutating func randomPadding() -> [UInt8] {
        let longest = settings.longestCommand - 4
        guard longest > 0, chance.faults.oneIn(4) else { return [] }
        let count = chance.faults.oneIn(2) ? longest : chance.faults.below(longest + 1)
        return Array(repeating: 0x61, count: count)
    }
}
