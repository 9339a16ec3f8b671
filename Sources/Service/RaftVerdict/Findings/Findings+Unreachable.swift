internal import RaftCommandLine
package import Raft
package import RaftClient
internal import RaftWire

// The findings about peers that do not answer the client.
extension Finding.Code {
    /// Fewer than a majority of the members replied.
    package static let noMajority = Finding.Code(
        "noMajority", .outage
    ) {
        Sentence($0.view.noMajorityCause, remedy: $0.view.noMajorityRemedy(absent: $0.peers))
    }

    /// A peer did not reply to the client.
    package static let unreachable = Finding.Code(
        "unreachable", .fault, causes: [.onSamePeers(.noMajority)], label: .condition("unreachable")
    ) {
        let sentence = $0.view.unreachableSentence(for: $0.peers)
        guard $0.peers.allSatisfy($0.view.needsInvitation) else { return sentence }
        // A machine that has joined looks the same if a firewall blocks it.
        return Sentence(
            sentence.cause,
            remedy: """
                \($0.isOnePeer ? "it has" : "they have") not joined yet, so run \($0.invitations); \
                if you have done that, check the firewall there
                """)
    }

    /// A peer replies only at an address other than the one in the cluster file.
    package static let otherAddress = Finding.Code(
        "otherAddress", .fault
    ) {
        Sentence(
            "\($0.names) answers only at \($0.detail)",
            remedy: $0.view.isInstalled
                ? """
                after an update that changes its address, repeat that update with --everywhere, \
                but only once the machine has that address; otherwise, correct the file or the host's name
                """ : "restart it with this file, or correct the file")
    }

    /// A peer left out part of its state to make its reply fit into a datagram.
    package static let replyShortened = Finding.Code(
        "replyShortened", .fault, causes: [.onSamePeers(.narrowPath)],
        detection: .peers { $0.isShortened }
    ) {
        Sentence(
            "the state of \($0.names) is too long for a reply, so a part is unknown",
            remedy: $0.seeLog)
    }
}

extension ClusterView {
    /// Whether all peers have loopback addresses, and no process listens at any of them.
    private var isStoppedOnLoopback: Bool {
        peers.allSatisfy { $0.unreachableReason == .refused }
            && machines.areLoopback(peers.map(\.id))
    }

    private var replyTimeoutPhrase: String { replyTimeout.map { " within \($0.inWords)" } ?? "" }

    /// A phrase that explains the lack of a majority, such as `only 1 of 3 peers answers`.
    ///
    /// It includes the reasons why the other members did not reply.
    fileprivate var noMajorityCause: String {
        let count = members.count { report(of: $0) != nil }
        let reasons = peers.compactMap(\.unreachableReason).distinct
        // A refusal arrives immediately, so a longer timeout would not help and is not mentioned.
        let details = (reasons == [.refused] ? "" : replyTimeoutPhrase) + explanation(of: reasons)
        guard members.count > 1 else { return "the only peer does not answer\(details)" }
        guard count > 0 else { return "none of the \(members.count) peers answer\(details)" }
        return "only \(count) of \(members.count) peers answer\(count == 1 ? "s" : "")\(details)"
    }

    /// Returns advice on how to regain a majority, given the members that did not reply.
    fileprivate func noMajorityRemedy(absent: [NodeID]) -> Remedy {
        for case .unresolved? in peers.map(\.unreachableReason) { return "check the name server" }
        if let advice = scriptAdvice(toBringBack: absent) { return advice }
        if let launchScript, isStoppedOnLoopback {
            return "start them with \(.script(launchScript))"
        }
        if hasLostOwnAddress, reports.isEmpty {
            return """
                this machine does not have its address from \(fileName); if it has moved, run \
                \(.setup("update", cluster, "--move", "OLD=NEW")), with one --move for each machine \
                that has moved
                """
        }
        let blocked = peersPossiblyBehindFirewall(among: absent)
        guard absent.count < members.count else {
            return "\(noAnswerRemedy(mayBeFirewall: !blocked.isEmpty))"
        }
        let advice: Remedy = "bring back \(describePeersNeededForMajority(among: absent))"
        if let activeLeader {
            guard !blocked.isEmpty else { return advice }
            return """
                \(machines.namesJoinedByAnd([activeLeader])) still leads, so check the firewall on \
                \(machines.namesJoinedByAnd(blocked))
                """
        }
        let firewall = blocked.isEmpty ? "" : " and check the firewall there"
        guard newestMembershipReport != nil else { return "\(advice)\(firewall)" }
        return """
            \(advice)\(firewall), or see \(mention: "recover") if they are gone for good\
            \(machines.recoveryWarning(for: reports.map(\.id)))
            """
    }

    /// Returns the advice for a cluster in which no member replies.
    private func noAnswerRemedy(mayBeFirewall: Bool) -> String {
        guard ids(unreachableBecause: .noAnswer).count == peers.count else {
            let start = "start \(members.count == 1 ? "it" : "them")"
            return mayBeFirewall ? "\(start), or check the firewall" : start
        }
        // A peer silently drops datagrams that carry another cluster's name, so the peers may be
        // running after all.
        let firewall = mayBeFirewall ? "the firewall and " : ""
        return "start them; if they run, check \(firewall)that they are in cluster \"\(cluster)\""
            + "\(hasKeys ? " with this machine's key" : ""), or try a longer --timeout"
    }

    /// Lists the reasons why peers are unreachable, in parentheses.
    ///
    /// Each reason is preceded by the peers that it applies to, unless it applies to all of them.
    private func explanation(of reasons: [UnreachableReason]) -> String {
        guard reasons != [.noAnswer] else { return "" }
        let parts = reasons.map { reason in
            let affected = ids(unreachableBecause: reason)
            return (affected.count < peers.count ? "\(machines.namesJoinedByAnd(affected)): " : "")
                + text(of: reason)
        }
        return parts.isEmpty ? "" : " (\(parts.joined(separator: "; ")))"
    }

    private func text(of reason: UnreachableReason) -> String {
        reason == .refused
            ? "connection refused" : machines.replacingIDs(in: reason.description).printable
    }

    /// Describes how many of the absent members must return to form a majority, as in `db1 or db3`
    /// or `2 of db1, db2 and db3`.
    package func describePeersNeededForMajority(among absent: [NodeID]) -> String {
        let missing = quorum - (members.count - absent.count)
        return missing == 1
            ? machines.namesJoinedByOr(absent)
            : "\(missing) of \(machines.namesJoinedByAnd(absent))"
    }

    /// Returns the message for peers that are all unreachable for the same reason.
    fileprivate func unreachableSentence(for ids: [NodeID]) -> Sentence {
        let silence =
            "\(machines.namesJoinedByAnd(ids)) \(ids.count == 1 ? "does" : "do") not answer"
        let reason = peers.first { $0.id == ids.first }?.unreachableReason ?? .noAnswer
        let isLoopback = machines.areLoopback(ids)
        let checkMachine = adviceToCheckMachines(ids)
        let checkProcess: Remedy = "see if raftd is frozen or too busy"
        let withScript = scriptAdvice(toBringBack: ids)
        return switch reason {
        case .refused:
            Sentence(
                "\(silence) (\(text(of: reason)))", remedy: withScript ?? adviceToStartPeers(ids))
        case .noAnswer:
            Sentence(
                silence + replyTimeoutPhrase,
                remedy: withScript ?? (isLoopback ? checkProcess : checkMachine))
        case .noRoute:
            Sentence(
                "\(silence) (\(text(of: reason)))",
                remedy: isLoopback ? "bring up the loopback interface" : checkMachine)
        case .unknownHost, .unresolved, .unsigned, .otherPeer, .tooManyPages:
            Sentence(silence, remedy: "\(text(of: reason))")
        }
    }

    /// Returns what to check on silent machines, of which the client's own evidently has power.
    private func adviceToCheckMachines(_ ids: [NodeID]) -> Remedy {
        let local = ids.filter(localPeers.contains)
        let remote = ids.filter { !local.contains($0) }
        let checkRemote = "check the power, the network and the firewall"
        guard !local.isEmpty else { return "\(checkRemote) there" }
        let checkLocal =
            "check the firewall on \(machines.namesJoinedByAnd(local)), "
            + "and see if raftd is frozen or too busy there"
        guard !remote.isEmpty else { return "\(checkLocal)" }
        return "\(checkLocal); on \(machines.namesJoinedByAnd(remote)), \(checkRemote)"
    }

    private func adviceToStartPeers(_ ids: [NodeID]) -> Remedy {
        machines.areLoopback(ids)
            ? "start raftd again" : "start raftd there, or open its port in the firewall"
    }

    /// Returns the commands of `run-cluster.sh` that bring back dead or frozen peers.
    ///
    /// The result is `nil` if the script has not started the cluster, or if none of the peers looks
    /// dead or frozen. A new start is never the advice, because it forgets the user's command and
    /// the logs, and may open other data.
    func scriptAdvice(toBringBack absent: [NodeID]) -> Remedy? {
        guard let script else { return nil }
        let dead = ids(unreachableBecause: .refused).filter(absent.contains)
        let silent = ids(unreachableBecause: .noAnswer).filter(absent.contains)
        let restart: Remedy = "run \(.script(script, "restart", peers: dead))"
        guard !silent.isEmpty else { return dead.isEmpty ? nil : restart }
        let thaw: Remedy = """
            if \(machines.namesAre(silent)) frozen, \
            run \(.script(script, "thaw", peers: silent))
            """
        return dead.isEmpty ? thaw : "\(restart); \(thaw)"
    }
}

extension MachineNames {
    /// Returns the warning that follows any advice to recover the cluster on the given peers.
    ///
    /// Suppose that db4 has replaced db3, and that the old db3 starts again without reaching the
    /// others. To db3, that looks exactly like a lost majority, so only the operator can tell. The
    /// warning is empty if no peer answers, or for an experiment on loopback addresses.
    package func recoveryWarning(for survivors: [NodeID]) -> String {
        guard !survivors.isEmpty, !areLoopback(survivors) else { return "" }
        return "; but if \(namesJoinedByOr(survivors)) was removed or replaced earlier, "
            + "a recovery can run the service twice"
    }
}
