internal import Raft
internal import RaftServer

/// Checks that hooks run one at a time and report leader changes in order.
///
/// Of the changes that occur while a hook runs, the first and the newest are reported.
struct HookChecker: Sendable {
    private let isOn: Bool
    private var peers: [Peer]

    /// A change of leader, as the peer sees it.
    private struct Change: Equatable {
        let term: Term
        let leader: NodeID?
    }

    private struct Peer {
        /// The changes for which no hook is ordered yet.
        var untold: [Change] = []
        /// Whether the peer has ordered a hook and does not know that it has ended: the order itself may
        /// still wait for the disk.
        var isTelling = false
        var runsSince: Instant?
        var isExcused = false
        /// Whether the hook was notified that the peer is stopping.
        ///
        /// That notice replaces a change, so the checker cannot predict the later notices.
        var isToldOfStop = false
        /// How often the process was asked to stop, or stopped by itself.
        ///
        /// After the second time, it does not have to report changes.
        var stops = 0
    }

    /// The time limit of a hook, plus slack for a running peer.
    private static let limit = Duration.milliseconds(10_200)

    init(peers: Int, isOn: Bool) {
        self.isOn = isOn
        self.peers = Array(repeating: Peer(), count: peers)
    }

    /// Resets a peer when its process starts.
    mutating func noteStart(of index: Int) { peers[index] = Peer() }

    /// Waives the hook's time limit, because the process is stalled.
    mutating func excuse(_ index: Int) { peers[index].isExcused = true }

    /// Records that a peer has seen the leader change.
    mutating func noteChange(to leader: NodeID?, in term: Term, of index: Int) {
        if peers[index].untold.count == 2 { peers[index].untold.removeLast() }
        peers[index].untold.append(Change(term: term, leader: leader))
    }

    /// Compares the changes of leader with the hook that a step orders.
    ///
    /// The peer chooses the notice in this step, even if the hook has to wait for the disk.
    mutating func note(_ inputs: [ServerInput], _ actions: ServerActions, _ index: Int) -> [String]
    {
        for input in inputs {
            switch input {
            case .signal(.terminate), .signal(.interrupt): peers[index].stops += 1
            case .hookEnded, .hookFailed: peers[index].isTelling = false
            case _: break
            }
        }
        for case .run(let notice) in actions.hook {
            let broken = noteOrder(notice, of: index)
            if !broken.isEmpty { return broken }
        }
        return findUntold(actions, of: index)
    }

    private mutating func noteOrder(_ notice: ChangeNotice, of index: Int) -> [String] {
        peers[index].isTelling = true
        guard notice.reason != "stopped" else {
            peers[index].isToldOfStop = true
            return []
        }
        let change = Change(term: notice.term, leader: notice.leader)
        guard !peers[index].isToldOfStop else { return [] }
        guard let due = peers[index].untold.first, due == change else {
            return ["its hook is notified of term \(notice.term) out of order"]
        }
        peers[index].untold.removeFirst()
        return []
    }

    /// A hook is started.
    mutating func noteRun(of index: Int, at now: Instant) -> [String] {
        let wasRunning = peers[index].runsSince != nil
        peers[index].runsSince = now
        peers[index].isExcused = false
        return wasRunning ? ["its hook starts while another hook is running"] : []
    }

    /// A hook has ended.
    mutating func noteEnd(of index: Int, at now: Instant) -> [String] {
        defer { peers[index].runsSince = nil }
        guard let since = peers[index].runsSince, !peers[index].isExcused,
            now > since + Self.limit
        else { return [] }
        return ["its hook runs for \((now - since).milliseconds) ms"]
    }

    /// Checks after each step that a hook is under way if a change is pending.
    private mutating func findUntold(_ actions: ServerActions, of index: Int) -> [String] {
        if actions.notifications.contains(.stopping) {
            peers[index].stops = max(peers[index].stops, 1)
        }
        let peer = peers[index]
        guard isOn, !peer.isTelling, !peer.untold.isEmpty, !peer.isToldOfStop,
            peer.stops < 2
        else { return [] }
        return [
            actions.exitStatus == nil
                ? "its hook is idle, but is not notified of a leader change"
                : "it exits without notifying its hook of a leader change"
        ]
    }
}
