import RaftPOSIX
import Raft
import RaftTesting
import Testing

extension RealProcesses {
    /// Kills `raftd`, its guard process and the service with `kill -9`, alone and in combination.
    ///
    /// For a long run, use:
    /// `RAFT_ONLY=EndToEnd RAFT_GUARD_FAULTS=200 swift test --filter GuardStorm`
    @Suite("GuardStorm")
    struct GuardStormTests {
        @Test(
            "the service never runs twice at once while raftd, its guard and the service are repeatedly killed",
            .long)
        func storm() throws {
            let storm = try GuardStorm()
            let count = parameter("RAFT_GUARD_FAULTS", default: 12)
            for number in 0..<count {
                let all = GuardStorm.Fault.allCases
                // Cycle through the kinds of fault, so that even a short run includes all of them.
                try storm.survive(all[number % all.count], number)
            }
            storm.stage.expectNeverTwo()
            #expect(storm.overlaps == [])
            let terms = storm.stage.runs.map(\.term)
            #expect(terms == terms.sorted())
            let last = terms.last ?? .zero
            print("GuardStorm: \(count) faults, \(terms.count) runs, terms up to \(last)")
        }
    }
}

/// A cluster whose leader runs a service, and whose processes the test kills repeatedly.
private final class GuardStorm {
    let stage: ServiceStage

    /// Each set of processes that was seen running the service at the same time.
    private(set) var overlaps: [[ProcessID]] = []

    /// Which processes to kill on the peer that runs the service, in which order.
    enum Fault: CaseIterable {
        case daemon, guardian, command, daemonAndGuard, guardAndDaemon, guardAndCommand, all
    }

    init() throws {
        let recordProcessID = "echo $$ >>processes\n"
        stage = try ServiceStage(peers: 3, command: recordProcessID + ServiceStage.script)
        try stage.cluster.waitUntilAllMayVote()
    }

    private var cluster: Cluster { stage.cluster }

    /// Injects a fault, waits until the service has started again, and repairs the peer.
    func survive(_ fault: Fault, _ number: Int) throws {
        if stage.runs.isEmpty { try stage.waitForRun(after: 0) }
        let count = stage.runs.count
        let run = try #require(stage.runs.last)
        let daemon = try #require(cluster[run.id].processID)
        let guardian = daemon.children.first
        let command = guardian?.children.first
        let victims: [ProcessID?] =
            switch fault {
            case .daemon: [daemon]
            case .guardian: [guardian]
            case .command: [command]
            case .daemonAndGuard: [daemon, guardian]
            case .guardAndDaemon: [guardian, daemon]
            case .guardAndCommand: [guardian, command]
            case .all: [command, guardian, daemon]
            }
        for victim in victims { try? victim?.send(.kill) }
        do {
            try wait { stage.runs.count > count ? true : nil }
        } catch {
            Issue.record("fault \(number), \(fault) of peer \(run.id): \(error)")
        }
        try repair(run.id)
    }

    /// Restarts the peer if it has exited, and waits until the cluster has a leader that runs the
    /// service.
    private func repair(_ id: NodeID) throws {
        _ = try cluster.pollStateReports(for: .milliseconds(100)) { _ -> Never? in
            checkForOverlap()
            return nil
        }
        try cluster[id].reap()
        if !cluster[id].isRunning { try cluster[id].start() }
        try cluster.waitForLeader()
        // The service must run again before the next fault.
        try wait { running.count == 1 ? true : nil }
    }

    private func wait(for condition: () throws -> Bool?) throws {
        try cluster.waitForCondition("a run of the command", upTo: .seconds(15)) { _ in
            checkForOverlap()
            return try condition()
        }
    }

    /// Records an overlap if several processes are running the service right now.
    private func checkForOverlap() {
        let running = running
        if running.count > 1 { overlaps.append(running) }
    }

    /// The processes that are running the service right now, according to `/proc`.
    private var running: [ProcessID] {
        cluster.directory.read("processes").split(separator: "\n").compactMap { line in
            guard let process = CInt(line).flatMap(ProcessID.init),
                let arguments = try? FileUtilities.read("/proc/\(process)/cmdline", atMost: 4_096),
                // A process that has ended and is not yet reaped has no arguments.
                String(decoding: arguments, as: UTF8.self).contains("command.sh")
            else { return nil }
            return process
        }
    }
}
