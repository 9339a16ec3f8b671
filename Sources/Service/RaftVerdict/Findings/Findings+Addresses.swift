internal import Raft
internal import RaftClient
internal import RaftWire

// The findings about the service's floating IP addresses.
extension Finding.Code {
    /// The service has more floating IPv6 addresses than a busy machine can renew in time.
    package static let tooManyAddresses = Finding.Code(
        "tooManyAddresses", .fault, holdsRollout: false,
        detection: .peers { $0.command?.hasTooManyAddresses == true }
    ) {
        Sentence(
            "\($0.names) \($0.have) more than \(CommandReport.maximumIPv6Addresses) floating IPv6 addresses, which expire when the machine is busy",
            remedy: "use fewer, or route a prefix to one floating address")
    }

    /// Another program has assigned one of the service's floating IP addresses to a machine.
    package static let strayAddress = Finding.Code(
        "strayAddress", .outage
    ) {
        Sentence(
            "another program has put a floating address (\($0.detail)) on \($0.names)",
            remedy:
                "stop keepalived or whatever adds it there, and remove it with ip address delete")
    }

    /// The peers are configured with different floating IP addresses.
    ///
    /// It holds up no rolling restart, because that is how a new address is rolled out.
    package static let addressesDiffer = Finding.Code(
        "addressesDiffer", .fault, holdsRollout: false
    ) {
        let outdated = $0.view.peersWithOutdatedAddresses
        guard !outdated.isEmpty else {
            return Sentence(
                "the floating addresses differ (\($0.detail))",
                remedy:
                    "give raftd the same --floating-ip on every machine; after \(mention: "update"), repeat it with --everywhere"
            )
        }
        let keep =
            outdated.count == 1
            ? "keeps the old floating address until it restarts"
            : "keep the old floating address until they restart"
        return Sentence(
            "an update is under way, and \($0.view.machines.namesJoinedByAnd(outdated)) \(keep) (\($0.detail))",
            remedy: "finish the update")
    }

    /// A follower declines to lead, because its machine cannot use the floating IP addresses.
    package static let networkUnfit = Finding.Code(
        "networkUnfit", .warning, label: .failure("cannot lead")
    ) {
        Sentence(
            "\($0.names) cannot lead, because \($0.detail)",
            remedy: "check its network, and its --floating-ip")
    }
}

extension ClusterView {
    /// The peers whose floating addresses differ only because they have not restarted yet.
    ///
    /// The list is empty if the peers that need no restart disagree among themselves.
    fileprivate var peersWithOutdatedAddresses: [NodeID] {
        let candidates = reports.filter { mayLead($0) && $0.command != nil }
        let current = candidates.filter { !$0.isServiceOutdated }.map(\.command?.addresses).distinct
        guard current.count == 1 else { return [] }
        return candidates.filter { $0.command?.addresses != current[0] }.map(\.id)
    }
}
