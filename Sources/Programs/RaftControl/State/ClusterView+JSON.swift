internal import RaftJSON
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

extension ClusterView {
    /// The output of `raftctl state --json`.
    var json: String { jsonArray.text + "\n" }

    /// An array with one object per peer.
    ///
    /// The peers are in the order of the cluster file. The field `differsFromMost` appears if a
    /// peer's `cluster.json` differs from that of most peers, and `differsFromHere` if it differs
    /// from this machine's. Each field names the group of settings that differs.
    var jsonArray: JSONWriter.MultilineArray {
        let digests = reports.compactMap(\.configuration)
        let common = (
            safety: digests.map(\.safety).mostFrequent, layout: digests.map(\.layout).mostFrequent
        )
        let here = (safety: configuration?.safety, layout: configuration?.layout)
        return JSONWriter.MultilineArray(peers) { peer, json in
            peer.write(to: &json)
            guard let file = peer.report?.configuration else { return }
            for (other, key) in [(common, "differsFromMost"), (here, "differsFromHere")] {
                guard let difference = file.firstDifferingPart(from: other) else { continue }
                json.write(difference.rawValue, key)
            }
        }
    }
}

extension PeerView {
    fileprivate func write(to json: inout JSONWriter) {
        json.write(id.number, "id")
        json.write("\(peer.address)", "address")
        json.write(report != nil, "reachable")
        if case .unreachable(let reason) = status {
            json.write(reason.description(at: peer.address), "reason")
        }
        report?.write(to: &json)
    }
}

extension StateReport {
    fileprivate func write(to json: inout JSONWriter) {
        json.write(role.rawValue, "role")
        json.write(term.number, "term")
        json.write(isLeader, "isLeader")
        json.write(leader?.number, "leader")
        json.write(votedFor?.number, "votedFor")
        json.write(commitIndex.number, "commitIndex")
        json.write(lastLog.index.number, "lastLogIndex")
        json.write(lastLog.term.number, "lastLogTerm")
        json.write(cause, "cause")
        if hasLeaderGivenWay { json.write(true, "gaveWay") }
        // A peer reports the remaining time of its lease only to a client that asks for it.
        if lease != nil || !holdsLease { json.write(milliseconds: lease, "lease") }
        json.write(holdsLease, "holdsLease")
        if let electionTimer { json.write(milliseconds: electionTimer, "electionTimer") }
        if let key { json.write(key, "key") }
        json.write(mayVote, "mayVote")
        if !awaitedPeers.isEmpty { json.write(awaitedPeers.map(\.number), "awaitedPeers") }
        if !silentMembers.isEmpty { json.write(silentMembers.map(\.number), "unheard") }
        if !replayingPeers.isEmpty { json.write(replayingPeers.map(\.number), "replayed") }
        if !distantFollowers.isEmpty { json.write(distantFollowers.map(\.number), "distant") }
        if let suggestedElectionTimeout {
            json.write(milliseconds: suggestedElectionTimeout, "fittingTimeout")
        }
        if isShortened { json.write(true, "shortened") }
        if let reloadError { json.write(reloadError, "reloadRefused") }
        if let restartKeys { json.write(restartKeys, "restartKeys") }
        if !members.isEmpty { json.write(members.map(\.number), "members") }
        if !peersWithOtherClusterID.isEmpty {
            json.write(peersWithOtherClusterID.map(\.number), "otherHistory")
        }
        if let foreignPeer {
            json.writeObject("stranger") {
                $0.write(foreignPeer.kind.rawValue, "kind")
                $0.write(foreignPeer.id.number, "id")
                $0.write(foreignPeer.address, "address")
            }
        }
        if !mayBootstrap { json.write(false, "bootstrap") }
        if let bootstrapBlocker { json.write(bootstrapBlocker.rawValue, "bootstrapBlocker") }
        if acceptsUnsigned { json.write(true, "acceptsUnsigned") }
        if isRemoved { json.write(true, "removed") }
        if isDrained { json.write(true, "drained") }
        if isPaused { json.write(true, "paused") }
        if hasFailedHook { json.write(true, "hookFailed") }
        if isDiskFull { json.write(true, "diskFull") }
        if isDiskHung { json.write(true, "diskHung") }
        if let stateMachineFault { json.write(stateMachineFault.rawValue, "stateMachine") }
        if let diskFault { json.write(diskFault.rawValue, "diskFault") }
        if let catchUp { json.writeObject("catchUp") { catchUp.write(to: &$0) } }
        if let priority { json.write(UInt64(priority), "priority") }
        if !blockedFailbacks.isEmpty {
            json.writeObject("failbackBlockers") {
                for one in blockedFailbacks { $0.write(one.blocker.rawValue, "\(one.target)") }
            }
        }
        if let configuration {
            json.write("\(configuration.safety)-\(configuration.layout)", "configuration")
        }
        if let serviceDigest { json.write(serviceDigest, "serviceDigest") }
        if let version { json.write(version, "version") }
        if let command { json.writeObject("command") { command.write(to: &$0) } }
        store?.write(to: &json)
    }
}

extension StoreReport {
    fileprivate func write(to json: inout JSONWriter) {
        json.write(logBytes, "logBytes")
        if snapshotIndex > .zero {
            json.writeObject("snapshot") {
                $0.write(snapshotIndex.number, "index")
                $0.write(snapshotBytes, "bytes")
            }
        }
        json.writeObject("store") {
            $0.write(revision.number, "revision")
            $0.write(keys, "keys")
            $0.write(bytes, "bytes")
        }
    }
}

extension CommandReport {
    fileprivate func write(to json: inout JSONWriter) {
        json.write(state.rawValue, "state")
        json.write(processID, "pid")
        json.write(milliseconds: timeInState, "since")
        json.write(exits, "exits")
        json.write(lastStatus, "lastStatus")
        json.write(milliseconds: timeUntilRestart, "nextTry")
        json.write(reason, "reason")
        if reportedHealth?.isProven == true { json.write(true, "proven") }
        if health.hasFailedTrial { json.write(true, "failedTrial") }
        if let failures { json.write(failures, "failures") }
        if let startDoubt { json.write(startDoubt, "doubt") }
        if failedCheck { json.write(true, "failedCheck") }
        if hasLostGuard { json.write(true, "lostGuard") }
        if hasWorkReturned { json.write(true, "returned") }
        if let interruptions { json.write(interruptions, "interruptions") }
        if let suggestedElectionTimeout {
            json.write(milliseconds: suggestedElectionTimeout, "sparingTimeout")
        }
        if let waitingStandby { json.write(waitingStandby.rawValue, "standby") }
        if let cleanupFailure { json.write(cleanupFailure, "cleanup") }
        if hasTooManyAddresses { json.write(true, "tooManyFloatingIPs") }
        if mayEscape { json.write(true, "mayEscape") }
        if isSystemdSilent { json.write(true, "systemdSilent") }
        if mayBeDown { json.write(true, "mayBeDown") }
        if isUnchecked { json.write(true, "unchecked") }
        if let uncountedCheckError { json.write("\(uncountedCheckError)", "lastCheck") }
        for warning in UnitWarning.allCases where unitWarnings.contains(warning) {
            json.write(true, warning.jsonKey)
        }
        if let pathThatExposesRoot { json.write(pathThatExposesRoot, "gateExposesRoot") }
        if checkFindsPeer { json.write(true, "checkFindsPeer") }
        if let addresses {
            json.write(addresses, "floatingIPs")
            json.write(holdsAddresses, "holdsFloatingIPs")
        }
        if isAddressOnly { json.write(true, "addressOnly") }
        if let check { json.write(check.rawValue, "check") }
        if let failing { json.write(failing.rawValue, "failing") }
        if hasStrayAddress { json.write(true, "strayFloatingIP") }
        if isUnfit { json.write(true, "unfit") }
    }
}

extension JSONWriter {
    /// Writes a duration as whole, non-negative milliseconds, or writes `null` if the duration is
    /// `nil`.
    mutating func write(milliseconds duration: Duration?, _ key: String) {
        write(duration.map { UInt64(max(0, $0.milliseconds)) }, key)
    }
}

extension CatchUpProgress {
    fileprivate func write(to json: inout JSONWriter) {
        switch self {
        case .entries(let missing): json.write(missing, "entries")
        case .snapshot(let received, let bytes):
            json.write(received, "received")
            json.write(bytes, "bytes")
        }
    }
}

extension ConfigurationDigest {
    /// The digests of the safety-critical settings and of the remaining settings in a
    /// `cluster.json`.
    ///
    /// Each is `nil` if it is unknown.
    typealias PartDigests = (safety: String?, layout: String?)

    /// A part of `cluster.json` that has its own digest.
    ///
    /// The raw values appear in the output of `raftctl state --json`.
    enum ClusterFilePart: String {
        /// The peer ids and the timing, on which all peers must agree.
        case safety
        /// The remaining settings, such as addresses and priorities.
        case layout
    }

    /// Compares two cluster files by their digests, and returns the first group of settings that
    /// differs.
    ///
    /// A digest that is `nil` in `other` is not compared. The result is `nil` if no difference is
    /// found.
    func firstDifferingPart(from other: PartDigests) -> ClusterFilePart? {
        if let other = other.safety, other != safety { return .safety }
        if let other = other.layout, other != layout { return .layout }
        return nil
    }
}

extension [String] {
    /// The string that occurs most often, or `nil` if the array is empty.
    ///
    /// In a tie, the string that sorts first wins, so that the result is stable.
    fileprivate var mostFrequent: String? {
        Dictionary(map { ($0, 1) }, uniquingKeysWith: +)
            .max { ($0.value, $1.key) < ($1.value, $0.key) }?.key
    }
}
