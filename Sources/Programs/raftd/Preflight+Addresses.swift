import RaftCommandLine
import RaftHost
import RaftPOSIX
import RaftConfiguration
import RaftDaemon
import RaftMembers
import RaftResources

/// Checks whether the peers can reach each other at their addresses, and whether this peer can bind
/// its own.
extension Preflight {
    /// Resolves the peers' host names and tests this peer's listen addresses, and adds the results
    /// to the report.
    mutating func checkAddresses(isRunning: Bool) {
        let configuration = runOptions.configuration
        let names =
            configuration.peers.map(\.address) + recordedPeers
            + [runOptions.daemonOptions.listenAddress].compactMap(\.self)
        do {
            let resolver = try NameResolver.resolving(names, runOptions.addressBook)
            lookUp = try resolver.addressFinder(
                listeningAs: configuration.peer(runOptions.id)?.address)
            for peer in configuration.peers where peer.address.literal == nil {
                checkName(of: peer, resolver)
            }
            try checkListenAddresses(isRunning: isRunning)
        } catch {
            report.add(.bad, "\(error)")
        }
    }

    private var recordedPeers: [PeerAddress] {
        ClusterConfiguration.recordedPeers(in: runOptions.daemonOptions.directory)
    }

    private mutating func checkName(of peer: ClusterConfiguration.Peer, _ resolver: NameResolver) {
        let subject = "peer \(peer.id)"
        let expected =
            lookUp(peer.address).first ?? runOptions.addressBook.addressBeforeMove(of: peer.id)
        switch (expected, resolver.failure(of: peer.address)) {
        case (let address?, nil): report.add(.good, "\(subject): \(peer.address) is \(address)")
        case (let address?, let failure?):
            report.add(
                .doubtful,
                "\(subject): \(failure); using \(address.hostText), where it last answered")
        case (nil, _):
            let failure = resolver.failureWithAdvice(of: peer.address)
            report.add(.bad, "\(subject): \(failure?.description ?? "")")
        }
    }

    /// Warns if a tunnel to the other peers may stop before this peer at a shutdown.
    ///
    /// A setup command is told the tunnel's units instead, if they are known, and orders the peer
    /// after them.
    mutating func checkTunnels() {
        let peers = runOptions.configuration.peers.compactMap { lookUp($0.address).first }
        let tunnels = Tunnel.all(leadingTo: peers)
        let file = runOptions.configurationPath.lastPathComponent
        guard !tunnels.isEmpty, let unit = PeerUnit(instance: String(file.dropLast(".json".count)))
        else { return }
        for tunnel in tunnels {
            let units = runOptions.isBeforeSetup ? tunnel.unitsToStart(before: unit) : []
            report.tunnelUnits += units
            guard units.isEmpty, let warning = tunnel.orderWarning(for: unit) else { continue }
            report.add(.doubtful, warning)
        }
    }

    private mutating func checkListenAddresses(isRunning: Bool) throws(SystemError) {
        let listenAddresses = try ListenAddresses(
            of: runOptions.id, in: runOptions.configuration,
            and: recordedPeers,
            listening: runOptions.daemonOptions.listenAddress, lookUp: lookUp)
        guard let listenAddresses else {
            if let listenAddress = runOptions.daemonOptions.listenAddress {
                report.add(.bad, "--listen \(listenAddress): this name has no address")
            }
            return
        }
        for problem in listenAddresses.connectivityProblems(
            of: runOptions.id, in: runOptions.configuration, lookUp: lookUp)
        {
            report.add(.bad, problem)
        }
        if let difference = noteAboutExtraAddress(in: listenAddresses) {
            report.add(.good, difference)
        }
        // A link-local address without its interface was already reported as a problem above.
        for address in listenAddresses.displayAddresses
        where !address.isLinkLocal || address.scope != 0 {
            checkCanBind(address, isRunning: isRunning)
        }
    }

    /// Returns a note for the report if the peer has to listen on an additional address.
    ///
    /// This happens if the machine resolves its own name to an address that the other peers cannot
    /// reach.
    private func noteAboutExtraAddress(in listenAddresses: ListenAddresses) -> String? {
        guard runOptions.daemonOptions.listenAddress == nil,
            let own = runOptions.configuration.peer(runOptions.id)?.address,
            let first = lookUp(own).first, listenAddresses.addresses[0] != first
        else { return nil }
        return "\(own.host) is \(first.hostText) on this machine, so this peer also listens at "
            + "\(listenAddresses.addresses[0].hostText), from where it reaches the others"
    }

    private mutating func checkCanBind(_ address: SocketAddress, isRunning: Bool) {
        do throws(SystemError) {
            _ = try UDPSocket(boundTo: address)
            report.add(.good, "\(address): free")
        } catch {
            let problem = "\(address): \(error.number)"
            if error.number == .addressInUse, isRunning {
                report.addAlreadyRunningWarning("\(problem); this peer seems to be running")
            } else if error.number == .addressInUse, runOptions.isBeforeSetup {
                report.add(.bad, "\(problem); give raftctl init or update another --port")
            } else {
                report.add(.bad, problem)
            }
        }
    }
}
