internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftVerdict

/// The part of `raftctl check --all` that looks for conflicts between clusters that share machines.
///
/// It reports clusters that have the same name or port, and priorities that would put too many
/// services on one machine after a failure.
///
/// Suppose that three clusters all give db1, db2 and db3 the priorities 3, 2 and 1. If db1 fails,
/// all three services move to db2 while db3 stays idle, which is reported as a pile-up. If one of
/// the clusters prefers db3 to db2, the services split two to one, and the failure of db1 is no
/// longer reported.
struct PlacementCheck {
    /// A cluster, with the machine that each of its peers runs on.
    struct ClusterPlacement {
        let entry: ClusterDirectory.LoadedCluster
        fileprivate let placedPeers: [PlacedPeer]

        /// Works out which machine each of the cluster's peers runs on.
        ///
        /// `resolved` lists the peers' IP addresses in the order of the cluster file. A machine is
        /// identified by its IP address, or by its host name if the address is not known.
        init(_ entry: ClusterDirectory.LoadedCluster, resolved: [String?] = []) {
            let machines = MachineNames(entry.configuration)
            let peers = entry.configuration.peers
            self.entry = entry
            placedPeers = peers.enumerated().map { index, peer in
                let name = machines.name(of: peer.id).lowercased()
                let resolvedAddress = resolved.dropFirst(index).first ?? nil
                let host = resolvedAddress ?? peer.address.host.lowercased()
                let isShared = name != peer.address.host.lowercased()
                return PlacedPeer(
                    peer: peer, host: host, machine: isShared ? name : host, machineName: name)
            }
        }

        /// Returns the peers that can still become leader if the given machine fails.
        fileprivate func possibleLeaders(afterFailureOf failed: String) -> [PlacedPeer] {
            placedPeers.filter { $0.machine != failed && $0.peer.priority > 0 }
        }

        /// Returns the machines that are expected to take over if the given machine fails.
        ///
        /// These are the remaining machines with the highest priority.
        fileprivate func preferredMachines(afterFailureOf failed: String) -> [String] {
            let best = possibleLeaders(afterFailureOf: failed).map(\.peer.priority).max()
            return possibleLeaders(afterFailureOf: failed).filter { $0.peer.priority == best }.map(
                \.machine)
        }
    }

    /// A peer together with the machine that it runs on.
    fileprivate struct PlacedPeer {
        let peer: ClusterConfiguration.Peer
        /// The peer's IP address, or its lowercased host name if the address is not known.
        let host: String
        /// The key that identifies the peer's machine across clusters.
        ///
        /// It is normally `host`. If several peers of a cluster share a host, each counts as a
        /// machine of its own.
        let machine: String
        /// The name of the peer's machine as it appears in messages.
        let machineName: String
    }

    /// One line of the checklist, with the mark that shows how serious it is.
    typealias Line = (mark: Checklist.Mark, text: String)

    private let clusters: [ClusterPlacement]

    /// The check fails if at least this many services would pile up on one machine.
    ///
    /// A smaller pile-up is only a warning.
    private static let smallestFailingPileUp = 3

    private static let priorityAdvice =
        "give each service its own order of priorities, such as 3, 2, 1"

    init(_ clusters: [ClusterPlacement]) { self.clusters = clusters }

    /// One checklist line per problem, or a single line saying that no problem was found.
    var findings: [Line] {
        let found = conflicts + pileUps
        return found.isEmpty ? [(.good, "names, ports and priorities fit together")] : found
    }

    /// A line for each name or address that two clusters share.
    private var conflicts: [Line] {
        clusters.indices.flatMap { index in
            clusters[..<index].flatMap { conflicts(between: $0, and: clusters[index]) }
        }
    }

    private func conflicts(between one: ClusterPlacement, and other: ClusterPlacement) -> [Line] {
        let files = "\(one.entry.path) and \(other.entry.path)"
        let name = one.entry.configuration.cluster
        var found: [Line] = []
        if name == other.entry.configuration.cluster {
            found.append((.bad, "\(files) both have the name \(name); rename one cluster"))
        }
        let shared = one.placedPeers.first { placed in
            other.placedPeers.contains {
                $0.host == placed.host && $0.peer.address.port == placed.peer.address.port
            }
        }
        if let shared {
            found.append((.bad, "\(files) both use \(shared.peer.address); change one port"))
        }
        return found
    }

    /// The checklist lines about pile-ups, in which one machine fails and too many services move to
    /// the same other machine.
    ///
    /// Each machine whose failure would cause an avoidable pile-up gets one line, which describes
    /// the largest one. If no cluster ranks its machines by priority, a single general warning
    /// replaces these lines.
    private var pileUps: [Line] {
        var machines: [PlacedPeer] = []
        for placed in clusters.flatMap(\.placedPeers)
        where !machines.contains(where: { $0.machine == placed.machine }) {
            machines.append(placed)
        }
        // The failure of a witness moves nothing, so any witness stands for the healthy state.
        let witnesses = machines.map(\.machine).filter(isOnlyWitness)
        machines.removeAll { witnesses.dropFirst().contains($0.machine) }
        let found = machines.compactMap { failed -> Line? in
            let candidates = machines.map {
                (
                    $0.machineName,
                    servicesInAvoidablePileUp(on: $0.machine, afterFailureOf: failed.machine)
                )
            }
            guard let (target, names) = candidates.max(by: { $0.1.count < $1.1.count }),
                !names.isEmpty
            else { return nil }
            let condition =
                witnesses.contains(failed.machine)
                ? "even without a failure" : "if \(failed.machineName) fails"
            return (
                names.count < Self.smallestFailingPileUp ? .doubtful : .bad,
                "\(condition), the priorities let \(names.count) of \(clusters.count) "
                    + "services pile up on \(target) (\(names.joined(separator: ", "))); \(Self.priorityAdvice)"
            )
        }
        let hasOrder = clusters.contains {
            Set($0.placedPeers.map(\.peer.priority)).subtracting([0]).count > 1
        }
        guard !hasOrder, !found.isEmpty else { return found }
        return [
            (
                .doubtful,
                "without priorities, all services may run on one machine; \(Self.priorityAdvice)"
            )
        ]
    }

    /// Returns whether no cluster lets a machine lead.
    private func isOnlyWitness(_ machine: String) -> Bool {
        !clusters.flatMap(\.placedPeers).contains { $0.machine == machine && $0.peer.priority > 0 }
    }

    /// Returns the names of the services that may pile up on the machine `target` if the machine
    /// `failed` goes down.
    ///
    /// The result is empty if the services could not be spread more evenly. They can be spread more
    /// evenly if one of them could run on another machine that gets at least two services fewer
    /// than `target`.
    private func servicesInAvoidablePileUp(on target: String, afterFailureOf failed: String)
        -> [String]
    {
        let destinations = clusters.map { cluster -> String? in
            let preferred = cluster.preferredMachines(afterFailureOf: failed)
            return preferred.contains(target) ? target : preferred.first
        }
        let pile = zip(clusters, destinations).filter { $0.1 == target }.map(\.0)
        let isAvoidable = pile.flatMap { $0.possibleLeaders(afterFailureOf: failed) }.contains {
            alternative in
            destinations.count { $0 == alternative.machine } + 2 <= pile.count
        }
        return isAvoidable ? pile.map(\.entry.name) : []
    }
}
