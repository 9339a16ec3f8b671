internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftPOSIX
internal import RaftStore
internal import RaftWire

// Why the store fails while the peers agree on a leader.
extension ClusterView {
    /// The size of the store on the peer that knows most; `nil` if it was never used.
    private var store: StoreReport? {
        reports.compactMap(\.store).max { $0.revision < $1.revision }
    }

    /// A warning if the store has no room for the longest key and value.
    var fullStore: String? {
        let largest = StoreLimits.keyBytes + StoreLimits.valueBytes + StoreLimits.overhead
        guard let store, store.bytes > StoreLimits.storeBytes - largest else { return nil }
        return "the store is full: \(store.usage); make room with raftctl delete --prefix"
    }

    /// A warning if the store is fuller than the 90 % at which the alert `RaftStoreFull` fires.
    var fillingStore: String? {
        guard let store, store.bytes > StoreLimits.storeBytes / 10 * 9 else { return nil }
        return "the store has little room left: \(store.usage)"
    }

    /// Why no entry can be committed, if disks are the cause.
    ///
    /// A new leader answers no read before it has committed an entry of its own.
    var stalledStore: String? {
        let able = reports.filter { $0.diskFault == nil || $0.diskFault == .rewritten }
        let working = able.count { !$0.isDiskFull && !$0.isDiskHung }
        let faults = able.count < reports.count ? diskFaults : []
        let causes = (faults + [withoutRoom, hung].compactMap(\.self)).map(\.text)
        guard working < quorum, !causes.isEmpty else { return nil }
        return "the store waits until a majority can save entries, and "
            + causes.joined(separator: "; ")
    }
}

extension StoreReport {
    fileprivate var usage: String {
        "\(bytes) of \(StoreLimits.storeBytes) bytes are used by \(counted(keys, "key"))"
    }
}

extension Checklist {
    /// Adds a line for each trouble of the store.
    mutating func add(storeOf view: ClusterView) {
        if let stalled = view.stalledStore { add(.bad, stalled) }
        if let full = view.fullStore { return add(.bad, full) }
        if let filling = view.fillingStore { add(.doubtful, filling) }
    }
}

extension ClusterClient {
    /// Asks the peers whether their disks keep the store from answering.
    func stalledStore() -> String? {
        (try? view(until: Instant.now + .milliseconds(500)) { $0.isComplete })?.stalledStore
    }
}
