internal import RaftCommandLine
package import RaftControlKit
package import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

// The implementations of the commands that accept `--all`.
extension ClusterDirectory {
    /// Runs the requested command on every cluster in the directory.
    ///
    /// The command must be one that accepts `--all`.
    package func run(_ context: CommandContext) throws -> ExitStatus {
        if context.arguments.command == "drain" {
            try context.arguments.validateDrainOfAllClusters()
        }
        return switch context.arguments.command {
        case "state": try runStateCommand(context)
        case "check": try runCheckCommand(context)
        case "drain":
            try drainOrUndrainLocalPeers(context) { try Drain($1, $0, $2).vacateMachine() }
        case "undrain": try drainOrUndrainLocalPeers(context) { try $0.undrain($1, $2) }
        case "metrics": try runMetricsCommand(context)
        case "serve": try Command.serveAllClusters(self, context)
        default: preconditionFailure("every command with --all has a case")
        }
    }

    /// Runs `state --all`, which prints a grid of all clusters and machines.
    private func runStateCommand(_ context: CommandContext) throws -> ExitStatus {
        let outcomes = try runConcurrently(context) { try $0.fetchClusterView() }
        let overview = MultiClusterOverview(
            rows: outcomes.compactMap { outcome in
                outcome.value.map { MultiClusterOverview.Row(cluster: outcome.cluster, view: $0) }
            })
        let table = overview.tableLines(context.console.paint, width: context.console.width)
        try context.write(json: overview.json, lines: table)
        return exitStatus(
            isGood: overview.rows.allSatisfy { $0.view.verdict.hasOneLeader },
            printingErrors: outcomes.compactMap(\.problem))
    }

    /// Runs `check --all`, which prints each cluster's problems and summary, followed by any
    /// conflicts between the clusters.
    private func runCheckCommand(_ context: CommandContext) throws -> ExitStatus {
        guard !context.isJSON else {
            throw context.arguments.usageError(
                "check --json covers only one cluster: use --cluster")
        }
        let isTerminal = context.console.isTerminal
        let outcomes = try runConcurrently(context) { context in
            let client = try context.makeClient()
            let (verdict, _, checklist) = try context.checkCluster(
                client, isForTerminal: isTerminal)
            let addresses = client.configuration.peers.indices.map(client.address)
            return (checklist: checklist, addresses: addresses, commands: verdict.commandLines)
        }
        var checklist = Checklist()
        for problem in problems + outcomes.compactMap(\.problem) {
            checklist.addLine(.bad, problem)
        }
        for outcome in outcomes {
            guard let own = outcome.value?.checklist else { continue }
            checklist.add(summaryOf: own, outcome.cluster.name)
        }
        let placement = PlacementCheck(
            outcomes.map {
                PlacementCheck.ClusterPlacement($0.cluster, resolved: $0.value?.addresses ?? [])
            })
        for (mark, text) in placement.findings { checklist.addLine(mark, text) }
        let commands = outcomes.flatMap { $0.value?.commands ?? [] }
        try context.console.write(
            lines: checklist.lines.wrapped(to: context.console.width, keepingWhole: commands))
        return checklist.hasPassed ? .done : .no
    }

    /// Runs `metrics --all`, which merges the metrics of all clusters into one text.
    ///
    /// With `--here`, clusters that have no peer on this machine are skipped.
    private func runMetricsCommand(_ context: CommandContext) throws -> ExitStatus {
        let outcomes = try runConcurrently(context) { context in
            let isSkipped =
                try context.arguments.value(.metricsHere) == ""
                && context.peersToDrainOrUndrain(context.makeClient()).isEmpty
            if !isSkipped { _ = try Command.metrics.run(context) }
        }
        var exposition = PrometheusExposition()
        for outcome in outcomes { exposition.addMetrics(outcome.output) }
        try context.console.write(exposition.text)
        let none = exposition.text.isEmpty ? [Self.noLocalPeerMessage] : []
        return exitStatus(printingErrors: outcomes.compactMap(\.problem) + none)
    }

    private static let noLocalPeerMessage = "no peer of any cluster has an address of this machine"

    /// Applies a drain or an undrain to this machine's peers in every cluster, and prints a line
    /// for each cluster.
    ///
    /// `change` returns the message to print. It is not called for a cluster that has no peer on
    /// this machine.
    private func drainOrUndrainLocalPeers(
        _ context: CommandContext,
        _ change: @escaping @Sendable (CommandContext, [NodeID], ClusterClient) throws -> String
    ) throws -> ExitStatus {
        context.console.signals?.ignoreHangUp()
        // Use a longer default timeout, because many simultaneous hand-overs take longer than one.
        let outcomes = try runConcurrently(context.withDefaultTimeout(.seconds(2))) {
            context -> String? in
            let client = try context.makeClient()
            let ids = try context.peersToDrainOrUndrain(client)
            return ids.isEmpty ? nil : try change(context, ids, client)
        }
        for outcome in outcomes {
            guard case .success(let message) = outcome.result else { continue }
            // An ssh connection to a floating address has ended with the drain.
            try? context.console.write("\(outcome.cluster.name): \(message ?? "no peer is here")\n")
        }
        let hasNoLocalPeer = outcomes.allSatisfy { $0.value == .some(nil) }
        return exitStatus(
            isGood: context.console.signals?.isInterrupted != true,
            printingErrors: outcomes.compactMap(\.problem)
                + (hasNoLocalPeer ? [Self.noLocalPeerMessage] : []))
    }
}

extension CommandContext {
    /// Returns the peer given on the command line, or by default this machine's peers.
    ///
    /// The result is empty if the cluster has no peer on this machine.
    fileprivate func peersToDrainOrUndrain(_ client: ClusterClient) throws -> [NodeID] {
        if let word = arguments.operands.first {
            return try localPeerIDs(client, named: peerID(named: word, client), suggesting: "")
        }
        try client.resolveNames(until: deadline - timeout / 2)
        try searchForLocalPeersIfNeeded(client)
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
        for id in ids { _ = try sendAndThrowIfRefused(.undrain, to: id, client) }
        return "\(MachineNames(client.configuration).namesJoinedByAnd(ids)) may lead"
    }
}
