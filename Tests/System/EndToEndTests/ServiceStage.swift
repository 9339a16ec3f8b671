import RaftPOSIX
import Raft
import RaftTesting
import Testing

/// A cluster whose leader runs a service that detects whether another copy of it is running.
///
/// The service takes an exclusive file lock and records its term. If the lock is already taken, it
/// records a collision and the processes that hold the lock. Such a process may have a SIGKILL
/// pending (bit 9 of `SigPnd` or `ShdPnd`). In that case it no longer runs any code, but the kernel
/// has not removed it yet.
final class ServiceStage {
    let cluster: Cluster

    /// One start of the service.
    struct Run: Hashable {
        let term: Term
        let id: NodeID
    }

    static let script = """
        holders() {
            for file in /proc/[0-9]*/fd/*; do
                process=${file%/fd/*}
                [[ $file -ef lock && $process != /proc/$$ ]] || continue
                echo "at $EPOCHREALTIME term $RAFT_TERM found $process, waiting in" \\
                    $(head -n 1 $process/wchan) \\
                    $(grep -E '^(Name|State|PPid|SigPnd|ShdPnd):' $process/status) \\
                    $(tr '\\0' '\\n' <$process/environ | grep -E '^RAFT_(TERM|ID)=')
            done
        }
        exec 9>>lock
        flock -n 9 || { echo "$RAFT_TERM $RAFT_ID" >>collisions; holders >>holders; exit 1; }
        echo "$RAFT_CLUSTER $RAFT_ID $RAFT_TERM $RAFT_LEADER_ADDRESS" >environment
        trap 'echo $RAFT_TERM >>endings; exit 0' TERM
        echo "$RAFT_TERM $RAFT_ID" >>runs
        while :; do sleep 0.02 9>&-; done

        """

    /// A service without a lock, which appends its term as a fencing token to a shared file as
    /// often as it can.
    ///
    /// It writes the first token before it reports its start. So a machine that is frozen after the
    /// report has already written to the file.
    static let writer = """
        echo "$$ $PPID" >processes-$RAFT_ID
        echo $RAFT_TERM >>store
        echo "$RAFT_TERM $RAFT_ID" >>runs
        while :; do echo $RAFT_TERM >>store; sleep 0.005; done

        """

    /// The writes that a storage system would accept if it rejected every token below the highest
    /// one so far.
    var accepted: [Term] {
        let offered = cluster.directory.read("store").split(separator: "\n").compactMap { line in
            UInt64(line).map { Term($0) }
        }
        return offered.reduce(into: []) { accepted, term in
            if term >= accepted.last ?? .zero { accepted.append(term) }
        }
    }

    /// Returns the processes of a peer that runs ``writer``: `raftd`, its guard and the service.
    func processes(of id: NodeID) -> [ProcessID] {
        let numbers = cluster.directory.read("processes-\(id)").split { $0 == " " || $0 == "\n" }
        let children = numbers.reversed().compactMap { CInt($0) }.compactMap(ProcessID.init)
        return (cluster[id].processID.map { [$0] } ?? []) + children
    }

    init(
        peers count: Int, proxied isProxied: Bool = false, timing: Timing = Timing(),
        command: String = ServiceStage.script, disks: [NodeID: SmallDisk] = [:],
        keys: [String] = [], isStarted: Bool = true
    ) throws {
        var plan = ClusterPlan(raftd, peers: count)
        plan.timing = timing
        plan.keys = keys
        plan.isProxied = isProxied
        plan.wrapper = ClusterPlan.clusterDirectoryWrapper
        plan.argumentsOfPeer = { id in
            // If a flag is given several times, the last value counts.
            (disks[id].map { ["--data-dir", "\($0.path)/data"] } ?? [])
                + ["--grace", "2", "--", "/bin/bash", "./command.sh"]
        }
        cluster = try Cluster(plan)
        try cluster.directory.write(command, to: "command.sh")
        guard isStarted else { return }
        try cluster.startAll()
        try cluster.waitUntilAllMayVote()
    }

    /// All starts of the service so far, in order.
    var runs: [Run] { entries("runs") }

    /// Expects that two copies of the service never ran at once.
    func expectNeverTwo() {
        let collisions: [Run] = entries("collisions")
        let logs = cluster.peers.map { $0.log.suffix(4_000) }
        let holders = cluster.directory.read("holders")
        #expect(collisions.isEmpty, "found the lock taken: \(collisions)\n\(holders)\n\(logs)")
    }

    private func entries(_ name: String) -> [Run] {
        cluster.directory.read(name).split(separator: "\n").compactMap { line in
            let numbers = line.split(separator: " ").compactMap { UInt64($0) }
            return numbers.count == 2 ? Run(term: Term(numbers[0]), id: NodeID(numbers[1])) : nil
        }
    }

    /// Waits until the service has been started more than `count` times.
    @discardableResult
    func waitForRun(after count: Int) throws -> Run {
        try cluster.waitForCondition("run \(count + 1) of the command", upTo: .seconds(10)) { _ in
            let runs = self.runs
            return runs.count > count ? runs.last : nil
        }
    }
}

/// A fault that is injected into the peer that runs the service.
enum ServiceFault: CaseIterable {
    case kill, terminate, stop, isolate, cutIncoming, cutOutgoing

    static func random() -> ServiceFault { allCases.randomElement() ?? .kill }
}

extension ServiceStage {
    /// Injects a fault into the peer that runs the service, waits until the service has started
    /// again, and repairs the peer.
    func survive(_ fault: ServiceFault, _ number: Int) throws {
        let count = runs.count
        guard let victim = runs.last?.id else { return }
        switch fault {
        case .kill: try cluster[victim].kill()
        case .terminate: cluster[victim].send(.terminate)
        case .stop: cluster[victim].send(.stop)
        case .isolate: cluster.proxy?.isolate([victim])
        case .cutIncoming: cluster.proxy?.cutIncomingLinks(of: victim)
        case .cutOutgoing: cluster.proxy?.cutOutgoingLinks(of: victim)
        }
        do {
            try waitForRun(after: count)
        } catch {
            Issue.record("fault \(number), \(fault) of peer \(victim): \(error)")
        }
        try repair(victim)
    }

    private func repair(_ victim: NodeID) throws {
        cluster.proxy?.setQualityOfAllLinks(.perfect)
        cluster[victim].send(.resume)
        try cluster.watchReports(for: .milliseconds(300)) { _ in }
        try cluster[victim].reap()
        if !cluster[victim].isRunning { try cluster[victim].start() }
        try cluster.waitForLeader()
        let count = runs.count
        // The service may have been between two runs when the peers agreed on the leader.
        _ = try cluster.pollStateReports(for: .milliseconds(700)) { _ in
            runs.count > count ? true : nil
        }
    }
}
