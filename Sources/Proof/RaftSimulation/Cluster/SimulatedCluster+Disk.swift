internal import Raft
internal import RaftServer
internal import RaftSafetyChecker

// Writes to a disk: every kind can be slow, fail, or be cut short by a crash.
extension SimulatedCluster {
    /// Begins a write: a slow disk delays it, and a crash or failure can leave it partial.
    mutating func beginWrite(of change: DurableChange, at index: Int) {
        if case .writing(let extent)? = peers[index].crashPoint {
            peers[index].disk.write(change, extent)
            return tearStep(of: index)
        }
        guard let span = peers[index].nextFlush.take() ?? flushTime(of: change, at: index) else {
            peers[index].disk.write(change, randomExtent())
            return failDisk(of: index)
        }
        guard span > 0 else { return endWrite(of: change, at: index, after: 0) }
        peers[index].written = change
        if change.changesStateRecord {
            peers[index].hindrances += 1
            excuseCommand(of: index)
            checker.hooks[index].excuse()
        }
        plan(inIncarnationOf: index, after: span) {
            $0.endWrite(of: change, at: index, after: span)
            $0.alert(index)
        }
    }

    /// Completes a write, which the process notices in its next turn.
    private mutating func endWrite(of change: DurableChange, at index: Int, after span: Int64) {
        let isFull = lacksRoom(for: change, at: index)
        peers[index].isRepeatingWrite = isFull
        save(isFull ? change.withoutLog : change, at: index)
        peers[index].written = nil
        peers[index].writeOutcome = isFull ? .full("no room") : .saved(.microseconds(span))
    }

    private mutating func lacksRoom(for change: DurableChange, at index: Int) -> Bool {
        guard isFaulty, change.log != nil || change.snapshot != nil else { return false }
        guard change.snapshot != nil, peers[index].refusedSnapshots > 0 else {
            return now < peers[index].fullUntil
        }
        peers[index].refusedSnapshots -= 1
        return true
    }

    /// Writes the memory of the other peers, perhaps late or not at all.
    ///
    /// The write of a new set of peers does not fail: only the next change would repeat it, and the
    /// check of old files relies on it.
    mutating func write(_ memory: ClusterMemory, at index: Int) {
        let isSameSet = memory.members == peers[index].disk.memory.members
        if isSameSet, happensToDisk(.failingDisk, inTenThousand: 8) { return }
        guard peers[index].unwrittenMemory != nil || happensToDisk(.slowDisk, inTenThousand: 100)
        else { return peers[index].disk.memory = memory }
        peers[index].unwrittenMemory = memory
        plan(inIncarnationOf: index, after: chance.disks.longTailed(from: 500, doublings: 12)) {
            if let memory = $0.peers[index].unwrittenMemory.take() {
                $0.peers[index].disk.memory = memory
            }
        }
    }

    /// How many microseconds a write takes; `nil` if it fails.
    ///
    /// Snapshots and repeated writes are rare, so they get faults of their own. Otherwise, hardly
    /// any would find the disk full, or still be under way when the next change comes.
    private mutating func flushTime(of change: DurableChange, at index: Int) -> Int64? {
        let flush =
            settings.flush + (change.changesStateRecord ? settings.voteFlush : 0) + stall(of: index)
        if happensToDisk(.failingDisk, inTenThousand: 8) { return nil }
        if happensToDisk(.fullDisk, inTenThousand: 2) {
            peers[index].fullUntil = now + chance.disks.longTailed(from: 1_000, doublings: 14)
        }
        // A refused snapshot holds up the entries for seconds, so the disk then has room for a while.
        if change.snapshot != nil, now >= peers[index].fullUntil + 8_000_000,
            happensToDisk(.fullDisk, inTenThousand: 50)
        {
            peers[index].fullUntil = now
            peers[index].refusedSnapshots = 1 + chance.disks.below(2)
        }
        if isFaulty, peers[index].isRepeatingWrite, chance.disks.oneIn(2) {
            return flush + chance.disks.longTailed(from: 100_000, doublings: 3)
        }
        guard happensToDisk(.slowDisk, inTenThousand: 100) else { return flush }
        return flush + chance.disks.longTailed(from: 500, doublings: 12)
    }

    /// For how many more microseconds a script holds up the writes of a disk.
    func stall(of index: Int) -> Int64 { max(0, peers[index].stalledUntil - now) }

    private mutating func happensToDisk(_ kind: FaultKind, inTenThousand share: Int) -> Bool {
        guard isFaulty, chance.disks.happens(inTenThousand: settings.mix[kind] * share)
        else { return false }
        statistics.faults[kind] += 1
        return true
    }

    mutating func randomExtent() -> SimulatedDisk.Extent {
        chance.disks.pick(SimulatedDisk.Extent.allCases)
    }

    private mutating func save(_ change: DurableChange, at index: Int) {
        if let log = change.log, !peers[index].disk.isLogDamaged {
            let cut = DurableChange(
                state: nil, snapshot: change.snapshot,
                log: change.snapshot.map { _ in LogChange(start: log.start, entries: []) })
            let before = peers[index].disk.log.saving(cut)
            let lineage = checker.lineage(of: index)
            report(checker.lineages[lineage].entries.note(log, to: before), by: index)
        }
        let end = peers[index].disk.log.last
        let mayErase =
            !peers[index].disk.isLogDamaged
            && (change.snapshot != nil || change.log.map { $0.start <= end.index } == true)
        peers[index].disk.write(change)
        if mayErase { report(checker.checkCopies(afterEnd: end, peers, shelf), by: index) }
    }
}
