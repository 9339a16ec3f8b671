internal import Raft
internal import RaftServer

// An operator can replace a machine's disk, and can make a peer reload its cluster file and key
// file.
extension SimulatedCluster {
    /// Returns whether the cluster is guaranteed to survive if this machine's disk is replaced now.
    ///
    /// The cluster must have elected a leader, and no membership change may be pending. All peers
    /// must have started at least once. No other disk may be empty or still recovering.
    func mayReplaceDisk(of victim: Int) -> Bool {
        guard checker.clusters[0].firstLeader != nil, peers.count > 1, hasSettledMembers else {
            return false
        }
        return peers.indices.allSatisfy { $0 == victim || peers[$0].disk.hasRecovered }
            && peers[victim].hasStarted
    }

    /// Replaces a machine's disk with an empty one while its daemon is down.
    mutating func replaceDisk(of index: Int) {
        peers[index].disk = SimulatedDisk()
        peers[index].disk.id = newDiskID()
        checker.recordDiskReplacement(of: index, peers[index].id, upTo: highestTerm)
        record(.wiped, at: index)
    }

    /// Puts a previously used disk back into a machine while its daemon is down.
    mutating func mount(_ disk: SimulatedDisk, at index: Int) {
        peers[index].disk = disk
        checker.recordDiskReplacement(of: index, peers[index].id, upTo: highestTerm)
        record(.custom(.wiped, "gets an earlier disk back"), at: index)
    }

    /// Corrupts the log on a machine whose daemon is down, regardless of the state of the other
    /// disks.
    mutating func damageLog(of index: Int) {
        peers[index].disk.isLogDamaged = true
        checker.recordLostLog(of: peers[index].id, upTo: highestTerm)
        record(.custom(.wiped, "has a flipped bit in its log"), at: index)
    }

    /// Makes a peer reload its cluster file and key file, either of which may randomly turn out to
    /// be invalid.
    mutating func reloadFiles(_ index: Int) {
        handle(randomReloadResult(), at: index)
        guard peers[index].hasKeys, peers[index].isRunning else { return }
        if generators.processes.oneIn(8) { return handle(.keysRefused("no keys"), at: index) }
        keyFiles.recordKeysLoaded(by: index)
        handle(.keysRead(keyFiles.keyRing(of: index)), at: index)
    }

    /// Makes a peer reload its cluster file and key file, both of which are valid this time.
    mutating func reloadValidFiles(of index: Int) {
        guard peers[index].isRunning else { return }
        handle(.configurationRead(ConfigurationChange()), at: index)
        guard peers[index].hasKeys else { return }
        keyFiles.recordKeysLoaded(by: index)
        handle(.keysRead(keyFiles.keyRing(of: index)), at: index)
    }

    private mutating func randomReloadResult() -> ServerInput {
        switch generators.processes.number(below: 4) {
        case 0: .configurationRefused("not JSON")
        case 1: .configurationRead(ConfigurationChange(restartKeys: ["peers", "preempt"]))
        case 2: .configurationRead(.init(logLevel: generators.processes.pick(LogLevel.allCases)))
        case _: .configurationRead(ConfigurationChange())
        }
    }
}
