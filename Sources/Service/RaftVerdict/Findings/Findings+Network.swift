internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftWire

// The findings about the network between the machines.
extension Finding.Code {
    /// Some peers reply to the client, but cannot reach each other.
    package static let pathCut = Finding.Code(
        "pathCut", .warning, causes: [.differentFiles, .removalOfEitherEnd]
    ) {
        let first = $0.view.machines.namesJoinedByAnd([$0.peers[0]])
        let others = $0.view.machines.namesJoinedByAnd(Array($0.peers.dropFirst()))
        let firewall =
            $0.isLoopback ? "this machine's firewall" : "the firewalls in both directions"
        // A peer can have a key from --key-file, which the cluster file does not show.
        let hasKeys = $0.view.hasKeys || $0.view.reports.contains { $0.key != nil }
        return Sentence(
            $0.peers.count > 2
                ? "\(first) is cut off from \(others)"
                : "the path between \(first) and \(others) is cut",
            remedy: $0.view.adviceToHeal
                ?? "check \(firewall)\(hasKeys ? ", and that the peers have the same keys" : "")")
    }

    /// A peer is still probing whether it can reach all other members.
    package static let pathsUntried = Finding.Code(
        "pathsUntried", .advice, holdsRollout: true
    ) {
        Sentence("\($0.names) \($0.have) not heard all others yet", remedy: "wait")
    }

    /// The network path to a peer carries short datagrams, but loses long ones.
    package static let narrowPath = Finding.Code(
        "narrowPath", .fault
    ) {
        Sentence(
            "the path to \($0.names) carries datagrams of \(Limits.queryBytes) bytes, but loses those "
                + "of \(Limits.datagramBytes), so a long value would stop the store",
            remedy: "give the path an MTU of 1280 or more")
    }

    /// A follower's round trips are too long to keep the leader's lease alive.
    package static let tooFar = Finding.Code(
        "tooFar", .warning, label: .condition("too far")
    ) {
        Sentence(
            "\($0.names) \($0.are) too far from the leader to renew its lease in time",
            remedy: $0.electionTimeoutAdvice($0.view.leaderReport?.suggestedElectionTimeout)
                ?? "\(Observation.advice(nil))")
    }

    /// The round trip from the client's machine to a peer is too long for the election timeout.
    package static let slowRoundTrip = Finding.Code(
        "slowRoundTrip", .fault, causes: [.anywhere(.tooFar), .onSamePeers(.narrowPath)]
    ) {
        Sentence(
            "the round trip to \($0.names) is too long for the timing",
            remedy: $0.substitutingFileName(in: $0.detail))
    }

    /// The service was stopped within the last hour because the leader lease expired.
    package static let interrupted = Finding.Code(
        "interrupted", .warning, detection: .peers { $0.command?.interruptions != nil }
    ) {
        let timeout = $0.view.reports.compactMap(\.command?.suggestedElectionTimeout).max()
        let effect = $0.setup == .address ? "removed the address" : "stopped the service"
        return Sentence(
            "an expired lease has \(effect) \($0.interruptionCounts) within an hour",
            remedy: $0.electionTimeoutAdvice(timeout)
                ?? "find out why \($0.isLoopback ? "a peer" : "the network or a machine") was silent"
        )
    }

    /// A peer's datagrams are dropped as replays, which suggests that it was reverted to a VM
    /// snapshot.
    package static let reverted = Finding.Code(
        "reverted", .fault
    ) {
        Sentence(
            "\($0.names) may have been reverted to a virtual machine's snapshot, because "
                + "\($0.isOnePeer ? "its" : "their") datagrams keep counting as replayed",
            remedy: """
                stop raftd there, empty its data directory, and start it, one machine at a time; \
                the old data may lack votes that the peer has cast
                """)
    }
}

extension ClusterView {
    /// The advice that ends the cut of `run-cluster.sh`, or `nil` if that script cuts nothing.
    var adviceToHeal: Remedy? {
        guard let script, isCutByScript else { return nil }
        return "run \(.script(script, "heal"))"
    }
}

extension Finding.Cause {
    /// Peers may ignore each other because their files differ, which looks like a cut path.
    fileprivate static let differentFiles = Self(codes: [.otherTiming, .awaitsReload]) {
        $1.isCausedByFiles
    }

    /// The members no longer talk to a removed machine.
    fileprivate static let removalOfEitherEnd = Self(codes: [.removed]) { removal, cut in
        cut.peers.contains(where: removal.peers.contains)
    }
}

extension Wording {
    /// How often each machine's lease has expired, such as `once on db1 and 3 times on db2`.
    fileprivate var interruptionCounts: String {
        peers.map { id in
            let count = view.report(of: id)?.command?.interruptions ?? 1
            let times = count == 1 ? "once" : "\(count) times"
            return "\(times) on \(view.machines.namesJoinedByAnd([id]))"
        }.joinedAsList(with: "and")
    }

    /// Returns advice on how to raise the election timeout to at least the given value, or `nil` if
    /// no value is given.
    ///
    /// Every finding advises the longest timeout that any peer suggests, so that one change is enough.
    fileprivate func electionTimeoutAdvice(_ needed: Duration?) -> Remedy? {
        guard let needed else { return nil }
        let shortestTimeout = view.reports
            .flatMap { [$0.suggestedElectionTimeout, $0.command?.suggestedElectionTimeout] }
            .reduce(needed) { max($0, $1 ?? .zero) }
        let update = AdvisedCommand.setup(
            "update", view.cluster, "--election-timeout", "\(shortestTimeout.milliseconds)ms")
        let edit = Observation.advice(Timing(shortestTimeout: shortestTimeout).electionTimeout)
        return view.isInstalled ? "run \(update)" : substitutingFileName(in: edit)
    }
}
