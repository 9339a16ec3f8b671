internal import RaftCommandLine
package import Raft
package import RaftClient
internal import RaftWire

// The sentences that depend on more than the peers of their finding.
extension ClusterView {
    /// The number of spare peers in words, with the reason if too few of them would lead.
    package var outlook: String {
        let words =
            spare > 0
            ? "the cluster can lose \(counted(spare, "more peer"))"
            : "the cluster cannot lose another peer"
        guard spare < spareVoters else { return words }
        return successors.isEmpty
            ? "\(words), because no other peer would lead"
            : "\(words), because only \(machines.names(successors.map(\.id))) would lead then"
    }

    var changeWait: String { waitingFor.map { " (a change waits, because \($0.printable))" } ?? "" }

    var whyNoPeerWouldLead: Verdict.Sentence {
        guard !reports.contains(where: { $0.isUnfit && $0.priority != 0 }) else {
            return ("no peer that may lead can have the floating address", "check their networks")
        }
        let (witnesses, start) = (reports.count { $0.priority == 0 }, "start one of the others")
        guard witnesses < reports.count else { return ("only peers of priority 0 are left", start) }
        let cause = "all peers that answer are drained" + (witnesses > 0 ? " or of priority 0" : "")
        return (cause, "\(start), or use raftctl undrain")
    }

    var disagreement: Verdict.Sentence {
        let wait = "wait for an election with raftctl wait"
        return switch agreement {
        case .leaderSilent(let named):
            ("\(named), say the others, but does not answer", "\(wait) --not \(named.leader)")
        case .leaderDenies(let named, let role, let term):
            ("\(named), say the others, but it is a \(role.rawValue) in term \(term)", wait)
        case .divided(let all):
            ("the peers disagree (\(all.map(\.description).joined(separator: "; ")))", wait)
        case .nobodyNamed, .leader, .tooFewAnswer, .doubled:
            ("no peer that answers knows a leader", wait)
        }
    }

    var howFewAnswer: String {
        let limit = patience.map { " within \($0.inWords)" } ?? ""
        let (count, all) = (members.count { report(of: $0) != nil }, members.count)
        guard all > 1 else { return "the only peer does not answer\(limit)" }
        guard count > 0 else { return "none of the \(all) peers answer\(limit)" }
        return "only \(count) of \(all) peers answer\(count == 1 ? "s" : "")\(limit)"
    }

    func howToGetMajority(from absent: [NodeID]) -> String {
        let reasons = peers.compactMap(\.unreachableReason).distinct.filter { $0 != .noAnswer }
        let why = reasons.map { " (\($0.description.printable))" }.joined()
        for case .unresolved in reasons { return "check the name server\(why)" }
        guard absent.count == members.count else {
            let lost = ", or see raftctl recover if they are gone for good"
            return "bring back \(enough(of: absent))\(why)" + (newestMembers == nil ? "" : lost)
        }
        guard ids(.noAnswer).count == peers.count else {
            return "start \(absent.count == 1 ? "it" : "them")\(why)"
        }
        // Peers drop datagrams that name another cluster, without a reply.
        return "start them; if they run, check that they are in cluster \"\(cluster)\""
            + "\(hasKeys ? " with this machine's key" : ""), or try a longer --timeout"
    }

    /// As many of the absent members as a majority needs: `db1 or db3`, `2 of db1, db2 and db3`.
    package func enough(of absent: [NodeID]) -> String {
        let missing = quorum - (members.count - absent.count)
        return missing == 1
            ? machines.list(absent, "or") : "\(missing) of \(machines.names(absent))"
    }

    func whyUnreachable(_ ids: [NodeID]) -> Verdict.Sentence {
        let silence = "\(machines.names(ids)) \(ids.count == 1 ? "does" : "do") not answer"
        let reason = peers.first { $0.id == ids.first }?.unreachableReason ?? .noAnswer
        return switch reason {
        case .refused:
            (
                "\(silence) (connection refused)",
                "start raftd there, or open its port in the firewall"
            )
        case .noAnswer, .noRoute: (silence, "check the power, the network and the firewall there")
        case .unknownHost, .unresolved, .unsigned, .otherPeer, .endless:
            (silence, reason.description.printable)
        }
    }

    /// The service stops only once if the leader's restart completes a majority with the new timing.
    func whoNeedsRestart(_ ids: [NodeID]) -> Verdict.Sentence {
        let (leader, restarted) = (
            leaderReport?.id, members.count { report(of: $0) != nil && !ids.contains($0) }
        )
        let next = ids.first { ($0 == leader) == (restarted + 1 >= quorum) } ?? ids[0]
        let cause =
            "\(machines.names(ids)) still need\(ids.count == 1 ? "s" : "") a restart for the"
        let absent = leader == nil ? [] : members.filter { report(of: $0) == nil }
        let step =
            absent.isEmpty
            ? "restart raftd on \(machines.names([next])) next"
            : "first bring back \(machines.names(absent))"
        guard ids.contains(where: { report(of: $0)?.restartKeys == nil }) else {
            return ("\(cause) new timing", step)
        }
        return (
            "\(cause) timing in this machine's cluster.json",
            "if that is the newer file, put it on every machine, and \(step)"
        )
    }
}
