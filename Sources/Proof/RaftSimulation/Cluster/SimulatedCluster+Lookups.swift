internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftService

// Simulates the lookups of the peers' host names.
extension SimulatedCluster {
    /// Starts resolving the host name of another peer, which takes a random time.
    mutating func startLookup(of id: NodeID, _ name: String, at index: Int) {
        let delay = generators.processes.longTailedNumber(from: 100, doublings: isFaulty ? 12 : 1)
        if isFaulty, let other = network.addresses.names[name] {
            markUnreachable(between: index, and: other)
        }
        scheduleDaemonAction(inIncarnationOf: index, after: delay) {
            $0.finishLookup(of: id, name, at: index)
        }
    }

    /// Returns whether a peer's host is down, in which case its name does not resolve.
    func isHostDown(_ index: Int) -> Bool { peers[index].process == .down(isHostUp: false) }

    /// Reports the result of a name lookup to a daemon, or starts the lookup again if the daemon is
    /// not running.
    private mutating func finishLookup(of id: NodeID, _ name: String, at index: Int) {
        guard peers[index].isRunning else { return startLookup(of: id, name, at: index) }
        if let endpoint = SimulatedAddresses.endpoint(parsing: name) {
            return handle(.resolved(id, [endpoint]), at: index)
        }
        guard let other = network.addresses.names[name], let found = lookUpAddresses(of: other)
        else { return handle(.lookupFailed(id, "no such host"), at: index) }
        handle(.resolved(id, found), at: index)
    }

    /// Returns the name server's answer about a machine, or `nil` if the lookup fails.
    ///
    /// During the faults, the answer may contain the floating address or the machine's former
    /// address, with or without the right one.
    private mutating func lookUpAddresses(of machine: Int) -> [SocketAddress]? {
        guard !isHostDown(machine) else { return nil }
        let current = [network.addresses[machine]]
        let floating = floatingHosts.isEmpty ? [] : [SimulatedAddresses.floating]
        switch network.addresses.nameServer {
        case .down: return nil
        case .loopback: return [SocketAddress(.ipv4(0x7F00_0101), port: current[0].port)]
        case .cluttered: return floating + [SimulatedAddresses.unused] + current
        case .working: break
        }
        guard isFaulty else { return current }
        let former = [network.addresses.formerEndpoints[machine]].compactMap(\.self)
        let found: [SocketAddress] =
            switch generators.processes.number(below: 16) {
            case 0, 1: []
            case 2: floating
            case 3: floating + current
            case 4: former.isEmpty ? current : former
            case 5: former + current
            default: current
            }
        return found.isEmpty ? nil : found
    }

    /// The floating address of the service, if it has one.
    var floatingHosts: [SocketAddress.Host] {
        settings.command?.plan.holdsAddress == true ? [SimulatedAddresses.floating.host] : []
    }
}
