internal import RaftCommandLine
internal import Raft
internal import RaftClient
internal import RaftWire

// The findings about cluster files and options that are wrong, or differ between the machines.
extension Finding.Code {
    /// The client's own cluster file has an error.
    package static let badFile = Finding.Code(
        "badFile", .fault
    ) { Sentence(includingRemedy: $0.detail) }

    /// The cluster file says that unsigned datagrams are refused, but there is no key file and so
    /// no datagram is signed.
    package static let unsignedWithoutKeys = Finding.Code(
        "unsignedWithoutKeys", .advice
    ) { Sentence(includingRemedy: $0.detail) }

    /// A cluster across machines runs without a signing key, and its file does not accept that.
    package static let noKey = Finding.Code(
        "noKey", .warning
    ) {
        Sentence(
            "\($0.names) \($0.have) no signing key, so any user there can change the store and move the service",
            remedy: """
                add a key from \(mention: "keygen") as in "Switch signing keys on" in the manual, \
                or set \(Wording.acceptUnsigned) if you trust every user and machine
                """)
    }

    /// A peer has a key, which protects nothing while it also accepts unsigned datagrams.
    package static let acceptsUnsigned = Finding.Code(
        "acceptsUnsigned", .warning
    ) {
        Sentence(
            "\($0.names) \($0.have) a signing key, but accept\($0.s) unsigned messages too",
            remedy:
                "once all peers have the key, remove \(Wording.acceptUnsigned) everywhere, and restart them"
        )
    }

    /// A peer has rejected a reload of its cluster file.
    package static let reloadRefused = Finding.Code(
        "reloadRefused", .fault, detection: .peers(groupedBy: { $0.reloadError })
    ) {
        let cause =
            "\($0.names) \($0.have) refused a reload"
            + ($0.detail.isEmpty ? "" : " (\($0.detail))")
        guard $0.runOlderVersions else {
            return Sentence(cause, remedy: "correct the file, and reload")
        }
        // A restart with a file that is really wrong would leave the peer down.
        return Sentence(
            "\(cause), but run\($0.s) an older version, which may not know a new setting",
            remedy:
                "fix what \(.raftdCheck) of the new version finds there, if anything, and restart raftd",
            restartsPeer: true)
    }

    /// A peer runs an older version than another peer, or than the client.
    package static let otherVersion = Finding.Code(
        "otherVersion", .warning, causes: [.onSamePeers(.outdated)]
    ) {
        let newest = $0.view.newestVersion
        let newer = $0.view.ids { $0.version == newest }
        let other =
            newer.isEmpty
            ? "this raftctl is"
            : "\($0.view.machines.namesJoinedByAnd(newer)) run\(newer.count == 1 ? "s" : "")"
        return Sentence(
            "\($0.names) run\($0.s) version \($0.detail), but \(other) \(newest?.printable ?? "newer")",
            remedy: $0.view.scriptAdviceToRestartAll
                ?? "install the same version everywhere, and restart raftd on one machine at a time"
        )
    }

    /// A peer uses a different heartbeat interval or election timeout, and needs a restart to
    /// adopt the new values.
    package static let otherTiming = Finding.Code(
        "otherTiming", .fault, causes: [.onSamePeers(.reloadRefused)]
    ) {
        $0.view.timingMismatchSentence(for: $0.peers)
    }

    /// A peer's cluster file lists different peer ids than the client's.
    package static let awaitsReload = Finding.Code(
        "awaitsReload", .fault, causes: [.anywhere(.removed), .onSamePeers(.reloadRefused)]
    ) {
        Sentence(
            "\($0.names) \($0.have) a different list of peers than this machine's \($0.fileName)",
            remedy: spreadSettings)
    }

    /// A peer's cluster file has the same ids and timing as the client's, but differs in
    /// settings such as addresses or priorities.
    package static let otherLayout = Finding.Code(
        "otherLayout", .warning,
        causes: [.anywhere(.removed), .onSamePeers(.reloadRefused, .needsRestart)]
    ) {
        Sentence(
            "\($0.names) \($0.have) a different \($0.fileName), but the same ids and timing",
            remedy: spreadSettings)
    }

    /// A peer has reloaded settings that take effect only after a restart.
    package static let needsRestart = Finding.Code(
        "needsRestart", .warning, causes: [.onSamePeers(.otherTiming)],
        detection: .peers(groupedBy: { $0.restartKeys })
    ) {
        Sentence(
            $0.view.isServiceOutdated(onAnyOf: $0.peers)
                ? "\($0.names) need\($0.s) a restart as part of an unfinished update of the service"
                : "\($0.names) need\($0.s) a restart to use the reloaded \($0.detail)",
            remedy: $0.restartAdvice)
    }

    /// A peer runs with other options for the service than the leader does.
    package static let serviceDiffers = Finding.Code(
        "serviceDiffers", .warning,
        causes: [
            .anywhere(.leaderLacksCommand, .commandMissing, .addressesDiffer),
            .onSamePeers(.needsRestart),
        ]
    ) {
        Sentence(
            "\($0.names) \($0.have) different options for the service than \($0.detail)",
            remedy:
                "repeat the last \(mention: "update") where you ran it, with --everywhere"
        )
    }

    /// Only some of the cluster files have `"bootstrap": false`.
    package static let mixedBootstrap = Finding.Code(
        "mixedBootstrap", .advice
    ) {
        Sentence(
            "\(Wording.noBootstrap) prevents a second cluster only if every file has it",
            remedy: "add it to the \($0.fileName) of \($0.detail), and reload")
    }
}

/// The next step for peers whose cluster files differ.
///
/// It speaks of settings, because a program that passes them to `RaftPeer` as arguments replaces
/// its file at each start.
private let spreadSettings: Remedy = """
    after \(mention: "update"), repeat it with --everywhere; otherwise give every peer the newer \
    settings, and reload or restart it
    """

/// The next step for a peer whose files have new options for the service.
///
/// A plain restart is the wrong advice. Suppose that the operator runs `update` on db3 with a
/// wrong health check, which the leader's `join` then refuses. db3 has the new files already,
/// so a restart would start it with the wrong check.
private let finishUpdate: Remedy = """
    leave the restart to the steps that \(mention: "update") has named; if they have stopped, \
    correct or repeat that update where you ran it
    """

extension Wording {
    fileprivate var runOlderVersions: Bool {
        peers.allSatisfy { verdict.worstFinding(among: [.otherVersion], about: $0) != nil }
    }

    /// The advice for peers that need a restart to use their new settings.
    ///
    /// After a rollout that has failed on the followers, the leader's running peer has the last
    /// settings that work.
    fileprivate var restartAdvice: Remedy {
        if let advice = view.scriptAdviceToRestartAll { return advice }
        guard let leader = view.leaderReport?.id, peers.contains(leader),
            verdict.leaderServiceStatus == .running, view.serviceSuccessors.isEmpty,
            verdict.worstFinding(among: [.noSuccessor, .failedBefore]) != nil
        else {
            return view.isServiceOutdated(onAnyOf: peers) ? finishUpdate : "restart raftd there"
        }
        return
            "do not restart \(view.machines.namesJoinedByAnd([leader])) until the service works on another machine"
    }
}

extension ClusterView {
    /// The command with which `run-cluster.sh` applies settings on which all peers must agree.
    fileprivate var scriptAdviceToRestartAll: Remedy? {
        script.map { "run \(.script($0, "restart", peers: members))" }
    }

    fileprivate func isServiceOutdated(onAnyOf ids: [NodeID]) -> Bool {
        ids.contains { report(of: $0)?.isServiceOutdated == true }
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
    fileprivate func timingMismatchSentence(for ids: [NodeID]) -> Sentence {
        let leader = leaderReport?.id
        let restarted = members.count { report(of: $0) != nil && !ids.contains($0) }
        let isLeaderNext = restarted + 1 >= quorum
        let next = ids.first { isLeaderNext ? $0 == leader : $0 != leader } ?? ids[0]
        let cause =
            "\(machines.namesJoinedByAnd(ids)) still need\(ids.count == 1 ? "s" : "") a restart for the"
        if let advice = scriptAdviceToRestartAll {
            return Sentence("\(cause) new timing", remedy: advice)
        }
        let absent = leader == nil ? [] : absentMembers
        let step =
            absent.isEmpty
            ? "restart raftd on \(machines.namesJoinedByAnd([next])) next"
            : "first bring back \(machines.namesJoinedByAnd(absent))"
        guard ids.contains(where: { report(of: $0)?.restartKeys == nil }) else {
            return Sentence("\(cause) new timing", remedy: "\(step)")
        }
        // The update has not reached every machine, perhaps because the leader has refused it.
        if isServiceOutdated(onAnyOf: ids) {
            return Sentence("\(cause) new timing", remedy: finishUpdate)
        }
        return Sentence(
            "\(cause) timing in this machine's \(fileName.printable)",
            remedy: "if that is the newer timing, give it to every peer, and \(step)"
        )
    }
}
