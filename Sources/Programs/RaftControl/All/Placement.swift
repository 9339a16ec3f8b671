internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftVerdict

/// Checks how several clusters share their machines: names, ports and priorities.
struct Placement {
    struct Cluster {
        let service: Services.Service
        fileprivate let seats: [Seat]

        /// `resolved` has the address of each peer's host, as far as it is known.
        init(_ service: Services.Service, resolved: [String?] = []) {
            let machines = Machines(service.configuration)
            let peers = service.configuration.peers
            self.service = service
            seats = peers.enumerated().map { index, peer in
                let name = machines.name(of: peer.id).lowercased()
                let known = resolved.dropFirst(index).first ?? nil
                let host = known ?? peer.address.host.lowercased()
                let isShared = name != peer.address.host.lowercased()
                return Seat(peer: peer, host: host, machine: isShared ? name : host, name: name)
            }
        }

        /// The machines that can lead if this one fails.
        fileprivate func heirs(of failed: String) -> [Seat] {
            seats.filter { $0.machine != failed && $0.peer.priority > 0 }
        }

        /// Those of them that may win the election.
        fileprivate func favourites(after failed: String) -> [String] {
            let best = heirs(of: failed).map(\.peer.priority).max()
            return heirs(of: failed).filter { $0.peer.priority == best }.map(\.machine)
        }
    }

    /// A peer, and its machine: to compare, and as the operator names it.
    fileprivate struct Seat {
        let peer: ClusterConfiguration.Peer
        let host: String
        let machine: String
        let name: String
    }

    typealias Line = (mark: Checklist.Mark, text: String)

    private let clusters: [Cluster]

    /// Fewer services than this on one machine are only worth a hint.
    private static let smallestPile = 3

    private static let advice = "give each service its own order of priorities, such as 3, 2, 1"

    init(_ clusters: [Cluster]) { self.clusters = clusters }

    var findings: [Line] {
        let found = clashes + piles
        return found.isEmpty ? [(.good, "names, ports and priorities fit together")] : found
    }

    private var clashes: [Line] {
        clusters.indices.flatMap { index in
            clusters[..<index].flatMap { clashes(between: $0, and: clusters[index]) }
        }
    }

    private func clashes(between one: Cluster, and other: Cluster) -> [Line] {
        let files = "\(one.service.path) and \(other.service.path)"
        let name = one.service.configuration.cluster
        var found: [Line] = []
        if name == other.service.configuration.cluster {
            found.append((.bad, "\(files) both have the name \(name); rename one cluster"))
        }
        let shared = one.seats.first { seat in
            other.seats.contains {
                $0.host == seat.host && $0.peer.address.port == seat.peer.address.port
            }
        }
        if let shared {
            found.append((.bad, "\(files) both use \(shared.peer.address); change one port"))
        }
        return found
    }

    /// For each machine that may fail, the worst pile of services that another order would avoid.
    private var piles: [Line] {
        var machines: [Seat] = []
        for seat in clusters.flatMap(\.seats)
        where !machines.contains(where: { $0.machine == seat.machine }) { machines.append(seat) }
        let found = machines.compactMap { failed -> Line? in
            let candidates = machines.map { ($0.name, pile(on: $0.machine, after: failed.machine)) }
            guard let (target, names) = candidates.max(by: { $0.1.count < $1.1.count }),
                !names.isEmpty
            else { return nil }
            return (
                names.count < Self.smallestPile ? .doubtful : .bad,
                "if \(failed.name) fails, the priorities let \(names.count) of \(clusters.count) "
                    + "services pile up on \(target) (\(names.joined(separator: ", "))); \(Self.advice)"
            )
        }
        let hasOrder = clusters.contains {
            Set($0.seats.map(\.peer.priority)).subtracting([0]).count > 1
        }
        guard !hasOrder, !found.isEmpty else { return found }
        return [
            (.doubtful, "without priorities, all services may run on one machine; \(Self.advice)")
        ]
    }

    /// The services that may run on a machine after a failure; empty unless one of them could run on
    /// a machine that has at least two services fewer.
    private func pile(on target: String, after failed: String) -> [String] {
        let places = clusters.map { cluster -> String? in
            let favourites = cluster.favourites(after: failed)
            return favourites.contains(target) ? target : favourites.first
        }
        let pile = zip(clusters, places).filter { $0.1 == target }.map(\.0)
        let isAvoidable = pile.flatMap { $0.heirs(of: failed) }.contains { heir in
            places.count { $0 == heir.machine } + 2 <= pile.count
        }
        return isAvoidable ? pile.map(\.service.name) : []
    }
}
