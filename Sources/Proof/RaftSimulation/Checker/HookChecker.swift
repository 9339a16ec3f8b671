internal import Raft
internal import RaftService
internal import RaftServer

/// Checks that a daemon runs its leader-change hooks one at a time, and reports the changes in
/// order.
///
/// If several changes occur while a hook is running, only the first and the latest are reported.
struct HookChecker: Sendable {
    private let isEnabled: Bool
    private let hasFloatingAddress: Bool

    /// The leader changes for which the peer has not requested a hook yet.
    private var unreportedChanges: [(term: Term, leader: NodeID?)] = []

    /// Whether the newest change is the peer's own election, whose hook may wait for the floating
    /// address, and must not run after a newer change.
    private var isNewestChangeHeld = false

    /// Whether the peer has requested a hook and has not yet learned that the hook has ended.
    ///
    /// The hook may not have started yet, because the request can be waiting for a disk write.
    private var isHookPending = false

    private var knowsLeader = false
    private var hookStartTime: Instant?
    private var isTimeLimitWaived = false

    /// Whether the daemon has run the hook to report that it is stopping.
    ///
    /// That report replaces a pending leader change, so the checker can no longer predict what
    /// later hooks report.
    private var hasReportedStop = false

    /// The number of times that the daemon has been asked to stop.
    ///
    /// A daemon that begins to stop by itself counts as asked once. After a second request, the
    /// daemon may exit without reporting the remaining leader changes.
    private var stopCount = 0

    /// The time limit of a hook, plus a tolerance for a running daemon to enforce the limit.
    private static let timeLimit = Duration.milliseconds(10_200)

    init(isEnabled: Bool, hasFloatingAddress: Bool = false) {
        self.isEnabled = isEnabled
        self.hasFloatingAddress = hasFloatingAddress
    }

    /// The unreported changes that wait for nothing but an idle hook.
    private var dueChanges: ArraySlice<(term: Term, leader: NodeID?)> {
        unreportedChanges.dropLast(isNewestChangeHeld ? 1 : 0)
    }

    /// Allows the current hook to exceed its time limit, because a fault has stalled the daemon or
    /// the hook.
    mutating func waiveTimeLimit() { isTimeLimitWaived = true }

    /// Records that the peer has observed a change of leader.
    mutating func recordLeaderChange(to leader: NodeID?, in term: Term, isLeader: Bool = false) {
        unreportedChanges = dueChanges.prefix(1) + [(term, leader)]
        isNewestChangeHeld = isLeader && hasFloatingAddress
        knowsLeader = leader != nil
    }

    /// Records a leader change when the peer loses or regains contact with a leader.
    ///
    /// The loss is detected from the peer's log lines.
    mutating func trackLeaderContact(of node: RaftNode, _ log: [LogLine], at now: Instant) {
        let hasChanged =
            knowsLeader
            ? log.contains { $0.event == "leaderless" } : node.hasRecentLeaderContact(at: now)
        if hasChanged {
            let leader = knowsLeader ? nil : node.leader
            recordLeaderChange(to: leader, in: node.durable.term, isLeader: leader == node.id)
        }
    }

    /// Checks that a server step requests the right hooks for the unreported leader changes.
    ///
    /// The order is checked when a hook is requested, because the peer decides then what the hook
    /// reports. The hook itself may start later, after a disk write.
    mutating func checkStep(_ inputs: [ServiceInput], _ actions: ServiceActions) -> [String] {
        for input in inputs {
            switch input {
            case .signal(.terminate), .signal(.interrupt): stopCount += 1
            case .hookEnded, .hookEndedWithError, .hookFailed: isHookPending = false
            case _: break
            }
        }
        for case .run(let notice) in actions.hook {
            isHookPending = true
            if notice.reason == "stopped" { hasReportedStop = true }
            guard !hasReportedStop else { continue }
            guard let due = unreportedChanges.first, due == (notice.term, notice.leader) else {
                return ["its hook is notified of term \(notice.term) out of order"]
            }
            unreportedChanges.removeFirst()
        }
        if actions.notifications.contains(.stopping) { stopCount = max(stopCount, 1) }
        guard isEnabled, !isHookPending, !dueChanges.isEmpty, !hasReportedStop, stopCount < 2
        else { return [] }
        return [
            actions.exitStatus == nil
                ? "its hook is idle, but is not notified of a leader change"
                : "it exits without notifying its hook of a leader change"
        ]
    }

    /// Records the start of a hook, and checks that no other hook is running.
    mutating func checkHookStart(at now: Instant) -> [String] {
        defer {
            hookStartTime = now
            isTimeLimitWaived = false
        }
        return hookStartTime != nil ? ["its hook starts while another hook is running"] : []
    }

    /// Records the end of a hook, and checks that the hook stayed within its time limit.
    mutating func checkHookEnd(at now: Instant) -> [String] {
        guard let since = hookStartTime.take(), !isTimeLimitWaived, now > since + Self.timeLimit
        else { return [] }
        return ["its hook runs for \((now - since).milliseconds) ms"]
    }
}
