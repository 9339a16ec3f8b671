import RaftCommandLine
import RaftHost
import RaftPOSIX
import RaftConfiguration
import RaftDaemon

/// Checks whether the peers can reach each other at their addresses, and whether this peer can bind
/// its own.
extension Preflight {
    /// Resolves the peers' host names and tests this peer's listen addresses, and adds the results
    /// to the report.
    mutating func checkAddresses(isRunning: Bool) {
        for peer in run.configuration.peers where peer.address.literal == nil {
            do throws(ResolveError) {
                let addresses = try resolve(host: peer.address.host, port: peer.address.port)
                resolved[peer.address] = addresses
                checklist.add(.good, "peer \(peer.id): \(peer.address) is \(addresses[0])")
            } catch {
                checklist.add(.bad, "peer \(peer.id): \(error)")
            }
        }
        do { try checkPlace(isRunning: isRunning) } catch { checklist.add(.bad, "\(error)") }
    }

    private func lookUp(_ address: PeerAddress) -> [SocketAddress] {
        if let literal = address.literal { return [literal] }
        return resolved[address] ?? (try? resolve(host: address.host, port: address.port)) ?? []
    }

    private mutating func checkPlace(isRunning: Bool) throws(SystemError) {
        let listenAddresses = try ListenAddresses(
            of: run.id, in: run.configuration,
            and: ClusterConfiguration.recordedPeers(in: run.options.directory),
            listening: run.options.listenAddress, lookUp: lookUp)
        guard let listenAddresses else {
            if let listenAddress = run.options.listenAddress {
                checklist.add(.bad, "--listen \(listenAddress): this name has no address")
            }
            return
        }
        for problem in listenAddresses.problems(of: run.id, in: run.configuration, lookUp: lookUp) {
            checklist.add(.bad, problem)
        }
        if let difference = difference(of: listenAddresses) { checklist.add(.good, difference) }
        // A link-local address without its interface was already reported as a problem above.
        for address in listenAddresses.displayAddresses
        where !address.isLinkLocal || address.scope != 0 {
            checkFree(address, isRunning: isRunning)
        }
    }

    /// Returns a note for the report if the peer has to listen on an additional address, because
    /// this machine resolves its own name to one that the other peers cannot reach.
    private func difference(of listenAddresses: ListenAddresses) -> String? {
        guard run.options.listenAddress == nil, let own = run.configuration.peer(run.id)?.address,
            let first = lookUp(own).first, listenAddresses.addresses[0] != first
        else { return nil }
        return "\(own.host) is \(first.hostText) on this machine, so this peer also listens at "
            + "\(listenAddresses.addresses[0].hostText), from where it reaches the others"
    }

    private mutating func checkFree(_ address: SocketAddress, isRunning: Bool) {
        do throws(SystemError) {
            _ = try UDPSocket(boundTo: address)
            checklist.add(.good, "\(address): free")
        } catch {
            let problem = "\(address): \(error.number)"
            if error.number == .addressInUse, isRunning {
                checklist.addSignOfRunningPeer("\(problem); this peer seems to be running")
            } else if error.number == .addressInUse, run.isBeforeSetup {
                checklist.add(.bad, "\(problem); give raftctl init or update another --port")
            } else {
                checklist.add(.bad, problem)
            }
        }
    }
}
