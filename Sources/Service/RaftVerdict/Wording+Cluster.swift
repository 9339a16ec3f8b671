internal import RaftCommandLine
package import Raft
package import RaftClient
internal import RaftConfiguration
internal import RaftWire

// The messages for findings whose wording depends on the whole cluster, and not just on the peers
// that the finding names.
extension ClusterView {
    /// A phrase that says how many more peers the cluster can lose.
    ///
    /// If too few peers are willing to lead, the phrase gives that as the reason.
    var sparePeersDescription: String {
        let phrase =
            sparePeerCount > 0
            ? "the cluster can lose \(pluralized(sparePeerCount, "more peer"))"
            : "the cluster cannot lose another peer"
        guard sparePeerCount < spareVoterCount else { return phrase }
        return successors.isEmpty
            ? "\(phrase), because no other peer would lead"
            : "\(phrase), because only \(machines.namesJoinedByAnd(successors.map(\.id))) would lead then"
    }

    /// A remark in parentheses that says what is blocking a membership change.
    ///
    /// It is empty if the leader reports nothing.
    var blockedChangeRemark: String {
        waitingFor.map { " (a change waits, because \(machines.replacingIDs(in: $0).printable))" }
            ?? ""
    }

    /// Replaces the default name `cluster.json` in a piece of advice with the actual name of the
    /// client's cluster file.
    ///
    /// The advice uses the default name because the peers write the same text to their logs.
    func substitutingClusterFileName(in advice: String) -> String {
        advice.split(separator: " " as Character).map { word in
            let usual = ClusterConfiguration.localPath
            return word.hasPrefix(usual)
                ? fileName.printable + word.dropFirst(usual.count) : String(word)
        }.joined(separator: " ")
    }

    /// The message for a cluster in which a majority replies, but no peer is willing to lead.
    var noEligiblePeerSentence: Verdict.Sentence {
        let drained = ids { $0.isDrained && $0.priority != 0 }
        let orUndrain = drained.isEmpty ? "" : ", or use \(machines.undrainCommand(for: drained))"
        guard !reports.contains(where: { $0.isUnfit && $0.priority != 0 }) else {
            return (
                "no peer that may lead can have the floating address",
                "check their networks" + orUndrain
            )
        }
        let witnesses = reports.count { $0.priority == 0 }
        let start = "start one of the others"
        guard witnesses < reports.count else { return ("only peers of priority 0 are left", start) }
        let cause = "all peers that answer are drained" + (witnesses > 0 ? " or of priority 0" : "")
        return (cause, start + orUndrain)
    }

    /// The message for a cluster in which a majority replies, but does not agree on a leader.
    var noLeaderSentence: Verdict.Sentence {
        let wait = "wait for an election with raftctl wait"
        return switch agreement {
        case .leaderSilent(let named):
            (
                "the others say that \(machines.describe(named)), but it does not answer",
                "\(wait) --not \(named.leader)"
                    + (peersPossiblyBehindFirewall(among: [named.leader]).isEmpty
                        ? "" : "; if none comes, check the leader's firewall")
            )
        case .leaderDenies(let named, let role, let term):
            (
                "the others say that \(machines.describe(named)), but it is a \(role.rawValue) in term \(term)",
                wait
            )
        case .divided(let all):
            ("the peers disagree (\(all.map(machines.describe).joined(separator: "; ")))", wait)
        case .noLeaderKnown, .leader, .tooFewReplies, .multipleLeaders:
            ("no peer that answers knows a leader", wait)
        }
    }

    private var replyTimeoutPhrase: String { replyTimeout.map { " within \($0.inWords)" } ?? "" }

    /// A phrase that explains the lack of a majority, such as `only 1 of 3 peers answers`.
    ///
    /// It includes the reasons why the other members did not reply.
    var noMajorityCause: String {
        let count = members.count { report(of: $0) != nil }
        let reasons = peers.compactMap(\.unreachableReason).distinct
        // A refusal arrives immediately, so a longer timeout would not help and is not mentioned.
        let details = (reasons == [.refused] ? "" : replyTimeoutPhrase) + explanation(of: reasons)
        guard members.count > 1 else { return "the only peer does not answer\(details)" }
        guard count > 0 else { return "none of the \(members.count) peers answer\(details)" }
        return "only \(count) of \(members.count) peers answer\(count == 1 ? "s" : "")\(details)"
    }

    /// Returns advice on how to regain a majority, given the members that did not reply.
    func noMajorityRemedy(absent: [NodeID]) -> String {
        for case .unresolved? in peers.map(\.unreachableReason) { return "check the name server" }
        let blocked = peersPossiblyBehindFirewall(among: absent)
        guard absent.count < members.count else {
            return noAnswerRemedy(mayBeFirewall: !blocked.isEmpty)
        }
        let advice = "bring back \(describePeersNeededForMajority(among: absent))"
        if let script {
            let command = ids(unreachableBecause: .refused).isEmpty ? "thaw" : "restart"
            return "\(advice) with \(script) \(command) ID"
        }
        if let activeLeader {
            guard !blocked.isEmpty else { return advice }
            return "\(machines.namesJoinedByAnd([activeLeader])) still leads, so check the "
                + "firewall on \(machines.namesJoinedByAnd(blocked))"
        }
        let firewall = blocked.isEmpty ? "" : " and check the firewall there"
        guard newestMembershipReport != nil else { return advice + firewall }
        return advice + firewall + ", or see raftctl recover if they are gone for good"
            + machines.recoveryWarning(for: reports.map(\.id))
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
    func unreachableSentence(for ids: [NodeID]) -> Verdict.Sentence {
        let silence =
            "\(machines.namesJoinedByAnd(ids)) \(ids.count == 1 ? "does" : "do") not answer"
        let reason = peers.first { $0.id == ids.first }?.unreachableReason ?? .noAnswer
        let isLoopback = machines.areLoopback(ids)
        let checkMachine = "check the power, the network and the firewall there"
        let checkProcess = "see if raftd is frozen or too busy"
        return switch reason {
        case .refused: ("\(silence) (\(text(of: reason)))", adviceToStartPeers(ids))
        case .noAnswer: (silence + replyTimeoutPhrase, isLoopback ? checkProcess : checkMachine)
        case .noRoute:
            (
                "\(silence) (\(text(of: reason)))",
                isLoopback ? "bring up the loopback interface" : checkMachine
            )
        case .unknownHost, .unresolved, .unsigned, .otherPeer, .tooManyPages:
            (silence, text(of: reason))
        }
    }

    private func adviceToStartPeers(_ ids: [NodeID]) -> String {
        if let script { return "run \(script) restart \(ids.count == 1 ? "\(ids[0])" : "ID")" }
        return machines.areLoopback(ids)
            ? "start raftd again" : "start raftd there, or open its port in the firewall"
    }

    /// Returns the message for peers that still use the old timing, including which peer to restart
    /// next.
    ///
    /// Peers with different timings ignore each other, so the order of the restarts matters. The
    /// leader should restart just when that gives the new timing a majority. The service then stops
    /// only once.
    ///
    /// Suppose that peer 1 leads peers 2 and 3. The advice is to restart peer 2, then peer 1, then
    /// peer 3. If peer 1 went first, the service would move to a peer with the old timing, and
    /// would have to stop a second time.
    func timingMismatchSentence(for ids: [NodeID]) -> Verdict.Sentence {
        let leader = leaderReport?.id
        let restarted = members.count { report(of: $0) != nil && !ids.contains($0) }
        let isLeaderNext = restarted + 1 >= quorum
        let next = ids.first { isLeaderNext ? $0 == leader : $0 != leader } ?? ids[0]
        let cause =
            "\(machines.namesJoinedByAnd(ids)) still need\(ids.count == 1 ? "s" : "") a restart for the"
        let absent = leader == nil ? [] : members.filter { report(of: $0) == nil }
        let step =
            absent.isEmpty
            ? "restart raftd on \(machines.namesJoinedByAnd([next])) next"
            : "first bring back \(machines.namesJoinedByAnd(absent))"
        guard ids.contains(where: { report(of: $0)?.restartKeys == nil }) else {
            return ("\(cause) new timing", step)
        }
        // The update has not reached every machine, perhaps because the leader has refused it.
        if isServiceOutdated(onAnyOf: ids) {
            return ("\(cause) new timing", Self.adviceToFinishUpdate)
        }
        return (
            "\(cause) timing in this machine's \(fileName.printable)",
            "if that is the newer file, put it on every machine, and \(step)"
        )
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

extension Verdict {
    /// The message with which `raftctl wait --ready` succeeds.
    ///
    /// An earlier failure on every follower does not hold up a rolling restart, or nobody could
    /// roll out the fix. However, such a cluster must not be called ready.
    package var readinessMessage: String {
        let lacksSuccessor =
            view.serviceName != nil && view.sparePeerCount > 0 && view.serviceSuccessors.isEmpty
        return lacksSuccessor
            ? "the peers of \(view.cluster) have caught up: \(summaryWithCause)"
            : "\(view.cluster) is ready: \(summaryWithCause)"
    }
}
