internal import Authentication
internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire

// What clients, and operators with `raftctl`, ask of a peer.
extension SimulatedCluster {
    /// A client asks a peer something; one with the key signs, and once more if the peer wants to
    /// know that the query is a new one.
    mutating func ask(
        _ query: Query, at index: Int, from client: SocketAddress = SimulatedAddresses.local
    ) {
        let plain = Wire.bytes(of: query)
        guard settings.hasKeys, client == SimulatedAddresses.local else {
            return take(.datagram(ArrivedDatagram(plain, from: client)), at: index)
        }
        let room = min(Authenticator.signatureBytes, Limits.datagramBytes - plain.count)
        let roomy = plain + repeatElement(UInt8(ascii: " "), count: room)
        var session = ClientSession(
            with: NodeID(at: index).number, cluster: Wire.cluster, ring: keyFiles.ring(of: index),
            using: &chance.processes)
        lastReply = []
        take(.datagram(ArrivedDatagram(session.sign(roomy), from: client)), at: index)
        guard session.receive(lastReply) == .challenged, peers[index].process == .running else {
            return
        }
        take(.datagram(ArrivedDatagram(session.sign(roomy), from: client)), at: index)
    }

    /// An operator says of a peer that has just started for the first time that it has never run.
    mutating func vouch(for index: Int) {
        let strength = settings.mix[.vouch]
        guard strength > 0, chance.faults.below(FaultMix.greatestStrength) < strength,
            peers[index].process == .running
        else { return }
        statistics.faults[.vouch] += 1
        ask(.vouch, at: index)
    }

    /// Proposes this many new commands in one step.
    mutating func propose(_ count: Int = 1, at index: Int) {
        guard peers[index].process == .running else { return }
        statistics[.proposals] += count
        var commands = (0..<count).map { _ in
            numbers.proposals += 1
            return ServerInput.command(numbers.proposalPrefix + randomPadding(), ticket: ticket)
        }
        take(commands.removeFirst(), and: commands, at: index)
    }

    /// The number of the last proposal: clients of the store have others.
    var ticket: UInt64 { numbers.proposals | 1 << 62 }

    /// Most commands are short; some are of any length, and some as long as they may be.
    private mutating func randomPadding() -> [UInt8] {
        let longest = settings.longestCommand - 4
        guard longest > 0, chance.faults.below(4) == 0 else { return [] }
        let count = chance.faults.below(2) == 0 ? longest : chance.faults.below(longest + 1)
        return Array(repeating: 0x61, count: count)
    }
}
