internal import RaftClient
internal import RaftWire

// The findings that explain why no peer leads and holds the lease.
extension Finding.Code {
    /// Several peers claim to lead the same term.
    package static let twoLeaders = Finding.Code(
        "twoLeaders", .outage
    ) {
        Sentence(
            "\($0.names) lead term \($0.detail) at the same time, after forged datagrams or lost votes",
            remedy: "restart all of them but one, and sign datagrams (\(mention: "keygen"))")
    }

    /// A peer has reached the highest possible term, so no further election can take place.
    package static let termsExhausted = Finding.Code(
        "termsExhausted", .outage
    ) {
        Sentence(
            "\($0.names) \($0.are) in the highest possible term, which was forged",
            remedy:
                "save the store and use a signing key, as in \"Start over with a new cluster\" in the manual"
        )
    }

    /// All peers that replied have empty disks, and `"bootstrap": false` forbids creating a
    /// cluster.
    package static let nothingToJoin = Finding.Code(
        "nothingToJoin", .outage
    ) {
        Sentence(
            "no peer that answers has a cluster to join, and \(Wording.noBootstrap) forbids \($0.names) to create one",
            remedy: "start a member, or if all disks are new, set it to true for one start")
    }

    /// All peers that replied have empty disks, and may not create a cluster without a signing key.
    package static let keyNeeded = Finding.Code(
        "keyNeeded", .outage
    ) {
        Sentence(
            "no peer that answers has a cluster to join, and \($0.names) create\($0.s) none without a signing key",
            remedy: """
                if the cluster is new, give every peer the same "keyFile" from \
                \(mention: "keygen"), or \(Wording.acceptUnsigned) if you trust every user and \
                machine that can reach them, and restart the peers
                """)
    }

    /// All peers that replied have empty disks, and wait for the others, which may have a cluster.
    package static let allPeersNeeded = Finding.Code(
        "allPeersNeeded", .outage
    ) {
        let absent = $0.view.machines.namesJoinedByAnd($0.view.absentMembers)
        return Sentence(
            "no peer that answers has a cluster to join, and a new cluster needs all of its peers",
            remedy: """
                start \(absent); or, only if no machine has data of this cluster, set \
                "bootstrap": true and reload, and remove it when the cluster runs
                """)
    }

    /// Too few members still have their data, and the cluster file forbids an automatic recovery.
    package static let disksMissing = Finding.Code(
        "disksMissing", .outage
    ) {
        let obstacle =
            $0.view.reports.allSatisfy(\.mayBootstrap)
            ? "a recovery could lose their latest writes"
            : "\(Wording.noBootstrap) forbids an automatic recovery"
        return Sentence(
            "a majority of the members is down or has lost its data, and \(obstacle)",
            remedy:
                "start the members, or mount their disks; if those are gone for good, run \(.raftctl("recover"))"
        )
    }

    /// A majority of the peers replied, but none of them is willing to lead.
    package static let noEligiblePeer = Finding.Code(
        "noEligiblePeer", .outage
    ) { $0.view.noEligiblePeerSentence }

    /// A majority of the members replied, but they do not agree on a leader.
    package static let noLeader = Finding.Code(
        "noLeader", .outage
    ) { $0.view.electionObstacle.map($0.sentence(for:)) ?? $0.view.awaitedElectionSentence }

    /// The leader does not hold the leader lease, without which the service must not run.
    package static let noLease = Finding.Code(
        "noLease", .fault, causes: [.onSamePeers(.serviceFails)]
    ) {
        Sentence(
            "the leader does not hold the lease",
            remedy: "if that lasts, \($0.isLoopback ? $0.seeLog : "check its network")")
    }

    /// The codes that explain why the cluster has no agreed leader.
    static let electionFailures: [Finding.Code] = [
        .twoLeaders, .termsExhausted, .nothingToJoin, .keyNeeded, .allPeersNeeded, .disksMissing,
        .noEligiblePeer, .noMajority, .noLeader,
    ]
}

extension ClusterView {
    fileprivate var noEligiblePeerSentence: Sentence {
        let drained = ids { $0.isDrained && $0.priority != 0 }
        let orUndrain: Remedy = drained.isEmpty ? "" : ", or use \(undrainCommands(for: drained))"
        guard !reports.contains(where: { $0.isUnfit && $0.priority != 0 }) else {
            return Sentence(
                "no peer that may lead can have the floating address",
                remedy: "check their networks\(orUndrain)")
        }
        let witnesses = reports.count { $0.priority == 0 }
        // run-cluster.sh cannot start a member that its file no longer lists.
        let absent = script == nil ? absentMembers : absentMembers.filter(listedIDs.contains)
        let start = scriptAdvice(toBringBack: absent) ?? "start one of the others"
        guard witnesses < reports.count else {
            return Sentence("only peers of priority 0 are left", remedy: start)
        }
        let cause = "all peers that answer are drained" + (witnesses > 0 ? " or of priority 0" : "")
        return Sentence(
            cause,
            remedy: absent.isEmpty ? "run \(undrainCommands(for: drained))" : "\(start)\(orUndrain)"
        )
    }

    /// The message for peers that should be able to elect a leader by themselves.
    fileprivate var awaitedElectionSentence: Sentence {
        let orHeal: Remedy = adviceToHeal.map { "; if none comes, \($0)" } ?? ""
        let wait: Remedy = "wait for an election with \(.raftctl("wait"))\(orHeal)"
        switch agreement {
        case .leaderSilent(let named):
            let command = AdvisedCommand.raftctl("wait", "--not", "\(named.leader)")
            let firewall =
                peersPossiblyBehindFirewall(among: [named.leader]).isEmpty
                ? "" : "; if none comes, check the leader's firewall"
            return Sentence(
                "the others say that \(machines.describe(named)), but it does not answer",
                remedy: "wait for an election with \(command)\(firewall)")
        case .leaderDenies(let named, let role, let term):
            return Sentence(
                "the others say that \(machines.describe(named)), but it is a \(role.rawValue) in term \(term)",
                remedy: wait)
        case .divided(let all):
            return Sentence(
                "the peers disagree (\(all.map(machines.describe).joined(separator: "; ")))",
                remedy: wait)
        case .noLeaderKnown, .leader, .tooFewReplies, .multipleLeaders:
            return Sentence("no peer that answers knows a leader", remedy: wait)
        }
    }
}

extension Wording {
    fileprivate func sentence(for obstacle: ElectionObstacle) -> Sentence {
        switch obstacle {
        case .tooFewVoters(let abstaining):
            Sentence(
                "\(view.machines.namesJoinedByAnd(abstaining)) may not vote yet, which leaves too "
                    + "few votes for a leader",
                remedy: adviceToRestoreVotes)
        case .noCandidate:
            Sentence(
                "no peer that would lead has both its vote and its log",
                remedy: adviceToRestoreVotes)
        case .cutPaths:
            Sentence(
                "too few peers reach each other to elect a leader",
                remedy: remedy(ofFirstAmong: Self.causesOfSilence) ?? seeLog)
        }
    }

    /// The findings that explain why two running peers do not hear each other.
    private static let causesOfSilence: [Finding.Code] = [
        .reverted, .reloadRefused, .otherTiming, .removed, .pathCut,
    ]

    /// The findings that explain why a peer does not vote, even if it hears all others.
    private static let causesOfAbstention: [Finding.Code] =
        Finding.Code.diskFaults.filter { $0 != .diskFull } + [.clusterExists, .memberHeard]

    private var adviceToRestoreVotes: Remedy {
        if let remedy = remedy(ofFirstAmong: Self.causesOfAbstention) { return remedy }
        let absent = view.absentMembers
        guard !absent.isEmpty else {
            return remedy(ofFirstAmong: Self.causesOfSilence) ?? remedy(ofFirstAmong: [
                .awaitsReload
            ])
                ?? "if that lasts, \(seeLog)"
        }
        if let advice = view.scriptAdvice(toBringBack: absent) { return advice }
        // A peer with an empty disk needs a reply from every other peer, not only from a majority.
        let advice: Remedy = "bring back \(view.machines.namesJoinedByAnd(absent))"
        guard view.newestMembershipReport == nil else {
            return """
                \(advice), or see \(mention: "recover") if that is impossible\
                \(view.machines.recoveryWarning(for: view.reports.map(\.id)))
                """
        }
        // While the files disagree, the absent peer may be a mistake in this one.
        if let remedy = remedy(ofFirstAmong: [.awaitsReload]) { return remedy }
        guard let waiting = view.ids(where: { !$0.awaitedPeers.isEmpty }).first else {
            return advice
        }
        let vouch = AdvisedCommand.raftctl("vouch", "\(waiting)", "--never-ran")
        return """
            \(advice); or, only if \(view.machines.namesJoinedByAnd([waiting])) has never run \
            before, not even with another disk, run \(vouch)
            """
    }

    /// Returns the next step for the worst finding that is shown and has one of these codes.
    private func remedy(ofFirstAmong codes: [Finding.Code]) -> Remedy? {
        verdict.findings.first { codes.contains($0.code) }.map { verdict.sentence(for: $0).remedy }
    }
}
