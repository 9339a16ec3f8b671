internal import Raft
internal import RaftService
internal import RaftServer

/// Checks that the hooks of one process run one at a time and report leader changes in order.
///
/// Of the changes that occur while a hook runs, the first and the newest are reported.
struct HookChecker: Sendable {
    let isOn: Bool

    /// The changes of leader for which no hook is ordered yet.
    private var untold: [(term: Term, leader: NodeID?)] = []

    /// Whether the peer has ordered a hook and does not know that it has ended: the order itself may
    /// still wait for the disk.
    private var isTelling = false

    private var knowsLeader = false
    private var runsSince: Instant?
    private var isExcused = false

    /// Whether the hook was notified that the peer is stopping.
    ///
    /// That notice replaces a change, so the checker cannot predict the later notices.
    private var isToldOfStop = false

    /// How often the process was asked to stop, or stopped by itself.
    ///
    /// After the second time, it does not have to report changes.
    private var stops = 0

    /// The time limit of a hook, plus slack for a running peer.
    private static let limit = Duration.milliseconds(10_200)

    init(isOn: Bool) { self.isOn = isOn }

    /// Waives the hook's time limit, because the process is stalled.
    mutating func excuse() { isExcused = true }

    /// Records that the peer has seen the leader change.
    mutating func noteChange(to leader: NodeID?, in term: Term) {
        untold = untold.prefix(1) + [(term, leader)]
        knowsLeader = leader != nil
    }

    /// Records that the log misses the leader that the hook knows, or that this leader is back.
    mutating func noteContact(of node: RaftNode, _ log: [LogLine], at now: Instant) {
        let isNews =
            knowsLeader ? log.contains { $0.event == "leaderless" } : node.hearsLeader(at: now)
        if isNews { noteChange(to: knowsLeader ? nil : node.leader, in: node.durable.term) }
    }

    /// Compares the changes of leader with the hook that a step orders.
    ///
    /// The peer chooses the notice in this step, even if the hook has to wait for the disk.
    mutating func note(_ inputs: [ServiceInput], _ actions: ServiceActions) -> [String] {
        for input in inputs {
            switch input {
            case .signal(.terminate), .signal(.interrupt): stops += 1
            case .hookEnded, .hookFailed: isTelling = false
            case _: break
            }
        }
        for case .run(let notice) in actions.hook {
            isTelling = true
            if notice.reason == "stopped" { isToldOfStop = true }
            guard !isToldOfStop else { continue }
            guard let due = untold.first, due == (notice.term, notice.leader) else {
                return ["its hook is notified of term \(notice.term) out of order"]
            }
            untold.removeFirst()
        }
        if actions.notifications.contains(.stopping) { stops = max(stops, 1) }
        guard isOn, !isTelling, !untold.isEmpty, !isToldOfStop, stops < 2 else { return [] }
        return [
            actions.exitStatus == nil
                ? "its hook is idle, but is not notified of a leader change"
                : "it exits without notifying its hook of a leader change"
        ]
    }

    /// A hook is started.
    mutating func noteRun(at now: Instant) -> [String] {
        defer {
            runsSince = now
            isExcused = false
        }
        return runsSince != nil ? ["its hook starts while another hook is running"] : []
    }

    /// A hook has ended.
    mutating func noteEnd(at now: Instant) -> [String] {
        guard let since = runsSince.take(), !isExcused, now > since + Self.limit else { return [] }
        return ["its hook runs for \((now - since).milliseconds) ms"]
    }
}
