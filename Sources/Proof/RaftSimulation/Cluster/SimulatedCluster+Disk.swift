internal import Raft
internal import RaftServer
internal import RaftSafetyChecker

// Every kind of disk write can be slow, can fail, or can be cut short by a crash.
extension SimulatedCluster {
    /// Starts writing a change to a peer's disk.
    ///
    /// A slow disk delays the write. A crash or a disk failure can leave only part of the change on
    /// the disk.
    mutating func beginWrite(of change: DurableChange, at index: Int) {
        if case .writing(let extent)? = peers[index].crashPoint {
            peers[index].disk.write(change, extent)
            return crashMidStep(of: index)
        }
        guard
            let duration = peers[index].nextFlush.take()
                ?? randomFlushDuration(of: change, at: index)
        else {
            peers[index].disk.write(change, randomWriteExtent())
            return failDisk(of: index)
        }
        guard duration > 0 else { return endWrite(of: change, at: index, after: 0) }
        peers[index].writeInProgress = change
        if change.changesStateFile {
            peers[index].stallCount += 1
            waiveLeaseChecksIfUnsupervised(of: index)
            checker.hooks[index].waiveTimeLimit()
        }
        scheduleDaemonAction(inIncarnationOf: index, after: duration) {
            $0.endWrite(of: change, at: index, after: duration)
            $0.wakeDaemonForInput(index)
        }
    }

    /// Completes a disk write, whose outcome the peer sees in the next iteration of its event loop.
    private mutating func endWrite(of change: DurableChange, at index: Int, after duration: Int64) {
        let isFull = isDiskFull(for: change, at: index)
        peers[index].isRepeatingWrite = isFull
        save(isFull ? change.withoutLog : change, at: index)
        peers[index].writeInProgress = nil
        peers[index].writeOutcome = isFull ? .full("no room") : .saved(.microseconds(duration))
    }

    /// Decides whether the disk is too full for the log entries or the snapshot in a change.
    private mutating func isDiskFull(for change: DurableChange, at index: Int) -> Bool {
        guard change.log != nil || change.snapshot != nil else { return false }
        guard isFaulty else { return peers[index].staysFull }
        guard change.snapshot != nil, peers[index].refusedSnapshots > 0 else {
            return now < peers[index].fullUntil
        }
        peers[index].refusedSnapshots -= 1
        return true
    }

    /// Writes what a peer remembers about the other peers to its disk.
    ///
    /// A disk fault can delay the write or make it fail. However, a write that changes the set of
    /// peers never fails. The peer would not retry until its memory changed again, and outdated
    /// cluster files are detected with the help of that set.
    mutating func write(_ memory: ClusterMemory, at index: Int) {
        let isSameSet = memory.members == peers[index].disk.memory.members
        if isSameSet, rollForDiskFault(.failingDisk, inTenThousand: 8) { return }
        guard peers[index].unwrittenMemory != nil || rollForDiskFault(.slowDisk, inTenThousand: 100)
        else { return peers[index].disk.memory = memory }
        peers[index].unwrittenMemory = memory
        scheduleDaemonAction(
            inIncarnationOf: index,
            after: generators.disks.longTailedNumber(from: 500, doublings: 12)
        ) {
            if let memory = $0.peers[index].unwrittenMemory.take() {
                $0.peers[index].disk.memory = memory
            }
        }
    }

    /// Returns how many microseconds a disk write takes, or `nil` if the write fails.
    ///
    /// Snapshots and retried writes are rare, so the ordinary faults would hardly ever hit them.
    /// They therefore get extra faults. A snapshot finds the disk full more often. A retry is often
    /// slow, so that the next change arrives while the retry is in progress.
    private mutating func randomFlushDuration(of change: DurableChange, at index: Int) -> Int64? {
        let flush =
            settings.flushDuration
            + (change.changesStateFile ? settings.extraVoteFlushDuration : 0)
            + remainingDiskStall(of: index)
        if rollForDiskFault(.failingDisk, inTenThousand: 8) { return nil }
        if rollForDiskFault(.fullDisk, inTenThousand: 2) {
            peers[index].fullUntil =
                now + generators.disks.longTailedNumber(from: 1_000, doublings: 14)
        }
        // A refused snapshot holds up the log entries for seconds, so no further snapshot is
        // refused for a while afterwards.
        if change.snapshot != nil, now >= peers[index].fullUntil + 8_000_000,
            rollForDiskFault(.fullDisk, inTenThousand: 50)
        {
            peers[index].fullUntil = now
            peers[index].refusedSnapshots = 1 + generators.disks.number(below: 2)
        }
        if isFaulty, peers[index].isRepeatingWrite, generators.disks.oneIn(2) {
            return flush + generators.disks.longTailedNumber(from: 100_000, doublings: 3)
        }
        guard rollForDiskFault(.slowDisk, inTenThousand: 100) else { return flush }
        return flush + generators.disks.longTailedNumber(from: 500, doublings: 12)
    }

    /// Returns how many more microseconds a peer's disk stays stalled.
    ///
    /// A scripted test can stall a disk, so that no write completes.
    func remainingDiskStall(of index: Int) -> Int64 { max(0, peers[index].stalledUntil - now) }

    /// Decides at random whether a disk fault occurs now, and counts the fault if it does.
    ///
    /// The probability is `rate` in 10,000, multiplied by the strength of the fault in this run.
    private mutating func rollForDiskFault(_ kind: FaultKind, inTenThousand rate: Int) -> Bool {
        guard isFaulty, generators.disks.happens(inTenThousand: settings.mix[kind] * rate)
        else { return false }
        statistics.faults[kind] += 1
        return true
    }

    /// Picks how much of an interrupted write reaches the disk.
    mutating func randomWriteExtent() -> SimulatedDisk.WriteExtent {
        generators.disks.pick(SimulatedDisk.WriteExtent.allCases)
    }

    /// Applies a change to a peer's disk, and checks that the change destroys no committed entry.
    private mutating func save(_ change: DurableChange, at index: Int) {
        if let log = change.log, !peers[index].disk.isLogDamaged {
            let cut = DurableChange(
                state: nil, snapshot: change.snapshot,
                log: change.snapshot.map { _ in LogChange(start: log.start, entries: []) })
            let before = peers[index].disk.log.applying(cut)
            let cluster = checker.clusterIndex(ofMachine: index)
            reportViolations(
                checker.clusters[cluster].entries.checkWrite(log, to: before), by: index)
        }
        let end = peers[index].disk.log.last
        let overwritesEntries = change.log.map { $0.start <= end.index } == true
        let removesEntries = change.snapshot != nil || overwritesEntries
        let mayErase = removesEntries && !peers[index].disk.isLogDamaged
        peers[index].disk.write(change)
        if mayErase {
            reportViolations(
                checker.checkLastCopyOfEntrySurvives(previousLogEnd: end, peers, removedDisks),
                by: index)
        }
    }
}
