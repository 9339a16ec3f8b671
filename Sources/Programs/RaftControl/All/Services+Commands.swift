internal import RaftCommandLine
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

// The implementations of the commands that accept `--all`.
extension Services {
    /// Runs the command that the arguments name for all clusters.
    ///
    /// The command must be one that accepts `--all`.
    func run(_ context: CommandContext) throws -> ExitStatus {
        switch context.arguments.command {
        case "state": try state(context)
        case "check": try check(context)
        case "drain": try steer(context) { try Drain($1, $0, $2).vacateMachine() }
        case "undrain": try steer(context) { try $0.undrain($1, $2) }
        case "metrics": try metrics(context)
        case "serve": try Command.serveAll(self, context)
        default: preconditionFailure("every command with --all has a case")
        }
    }

    /// Runs `state --all`, which prints a grid of all clusters and machines.
    private func state(_ context: CommandContext) throws -> ExitStatus {
        let outcomes = try each(context) { try $0.state() }
        let overview = Overview(
            rows: outcomes.compactMap { outcome in
                outcome.value.map { Overview.Row(service: outcome.service, view: $0) }
            })
        let table = overview.table(context.console.paint, width: context.console.width)
        try context.write(json: overview.json, lines: table)
        return finish(
            isGood: overview.rows.allSatisfy { $0.view.verdict.hasOneLeader },
            reporting: outcomes.compactMap(\.problem))
    }

    /// Runs `check --all`, which prints each cluster's problems and summary, followed by any
    /// conflicts between the clusters.
    private func check(_ context: CommandContext) throws -> ExitStatus {
        guard !context.isJSON else {
            throw context.arguments.usageError("check --json is about one cluster: use --cluster")
        }
        let outcomes = try each(context) { context in
            let client = try context.connect()
            let checklist = try context.check(client).checklist
            return (checklist, client.configuration.peers.indices.map(client.address))
        }
        var checklist = Checklist()
        for problem in problems + outcomes.compactMap(\.problem) { checklist.add(.bad, problem) }
        for outcome in outcomes {
            if let own = outcome.value?.0 { checklist.add(summaryOf: own, outcome.service.name) }
        }
        let placement = Placement(
            outcomes.map { Placement.Cluster($0.service, resolved: $0.value?.1 ?? []) })
        for (mark, text) in placement.findings { checklist.add(mark, text) }
        try context.console.write(lines: checklist.lines.wrapped(to: context.console.width))
        return checklist.hasPassed ? .done : .no
    }

    /// Runs `metrics --all`, which merges the metrics of all clusters into one text.
    ///
    /// With `--here`, clusters that have no peer on this machine are skipped.
    private func metrics(_ context: CommandContext) throws -> ExitStatus {
        let outcomes = try each(context) { context in
            let isSkipped =
                try context.arguments.value(.metricsHere) == ""
                && context.ownPeers(context.connect()).isEmpty
            if !isSkipped { _ = try Command.metrics.run(context) }
        }
        var exposition = Exposition()
        for outcome in outcomes { exposition.add(outcome.text) }
        try context.console.write(exposition.text)
        let none = exposition.text.isEmpty ? [Self.noPeerHere] : []
        return finish(reporting: outcomes.compactMap(\.problem) + none)
    }

    private static let noPeerHere = "no peer of any cluster has an address of this machine"

    /// Applies a drain or an undrain to this machine's peers in every cluster, and prints a line
    /// for each cluster.
    ///
    /// `change` returns the message to print. It is not called for a cluster that has no peer on
    /// this machine.
    private func steer(
        _ context: CommandContext,
        _ change: @escaping @Sendable (CommandContext, [NodeID], ClusterClient) throws -> String
    ) throws -> ExitStatus {
        // Use a longer default timeout, because many simultaneous hand-overs take longer than one.
        let outcomes = try each(context.waitingByDefault(.seconds(2))) { context -> String? in
            let client = try context.connect()
            let ids = try context.ownPeers(client)
            return ids.isEmpty ? nil : try change(context, ids, client)
        }
        for outcome in outcomes {
            guard case .success(let message) = outcome.result else { continue }
            try context.console.write("\(outcome.service.name): \(message ?? "no peer is here")\n")
        }
        let hasNoLocalPeer = outcomes.allSatisfy { $0.value == .some(nil) }
        return finish(
            reporting: outcomes.compactMap(\.problem) + (hasNoLocalPeer ? [Self.noPeerHere] : []))
    }
}

extension CommandContext {
    /// Returns the peer that the command line names, or else the cluster's peers on this machine.
    ///
    /// The result is empty if the cluster has no peer on this machine.
    fileprivate func ownPeers(_ client: ClusterClient) throws -> [NodeID] {
        if let word = arguments.operands.first {
            return try peersHere(client, named: id(word, client), by: "")
        }
        try client.resolveNames(until: deadline - timeout / 2)
        try searchHere(client)
        let peers = client.configuration.peers
        let here = try client.localPeerIndices()
        // A host name that could not be resolved might be this machine's name.
        if here.isEmpty, let problem = peers.indices.compactMap(client.lookupProblem).first {
            throw CommandError("cannot tell whether a peer is here: \(problem)")
        }
        return here.map { peers[$0].id }
    }

    /// Undrains the given peers, and returns the message to print.
    fileprivate func undrain(_ ids: [NodeID], _ client: ClusterClient) throws -> String {
        for id in ids { _ = try demand(.undrain, of: id, client) }
        return "\(MachineNames(client.configuration).names(ids)) may lead"
    }
}
