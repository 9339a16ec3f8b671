import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire
import RaftSafetyChecker
import Testing

extension RealProcesses {
    /// Checks that the store stays linearizable under faults.
    ///
    /// For a long run, use:
    /// `RAFT_ONLY=EndToEnd RAFT_STORE_FAULTS=100 swift test --filter StoreOperations`
    @Suite("StoreOperations")
    struct StoreOperationsTests {
        private static let command = """
            echo "$RAFT_TERM $RAFT_SOCKET" >socket.new && mv socket.new socket
            echo "$RAFT_TERM $RAFT_ID" >>runs
            exec sleep 1000

            """

        @Test(
            "each key of the store stays linearizable while leaders are killed, frozen and isolated",
            .long)
        func linearizable() throws {
            let stage = try ServiceStage(
                peers: 3, proxied: true,
                timing: Timing(electionTimeout: .milliseconds(800) ... .milliseconds(1_200)),
                command: Self.command)
            try stage.waitForRun(after: 0)
            let cluster = stage.cluster
            let history = StoreOperations(on: cluster)

            let faults = StoreFault.allCases
            for number in 0..<parameter("RAFT_STORE_FAULTS", default: faults.count) {
                try cluster.watchReports(for: .milliseconds(300)) { _ in }
                try cluster.survive(faults[number % faults.count])
            }
            try history.expectChanges(on: cluster)
            try history.expectLinearizable(on: cluster)
        }

        @Test(
            "the store stays linearizable when a peer's disk fills up, and the peer recovers once there is space",
            .long,
            .needsRight(to: .mount))
        func fullDisks() throws {
            var disks: [NodeID: SmallDisk] = [:]
            for id in UInt64(1)...3 { disks[NodeID(id)] = try SmallDisk(kibibytes: 32_768) }
            let stage = try ServiceStage(
                peers: 3,
                timing: Timing(electionTimeout: .milliseconds(800) ... .milliseconds(1_200)),
                command: Self.command, disks: disks)
            try stage.waitForRun(after: 0)
            let cluster = stage.cluster
            try cluster.waitUntilAllMayVote()
            let history = StoreOperations(on: cluster)
            try history.expectChanges(on: cluster)

            for fault in FullDiskFault.allCases {
                let leader = try cluster.waitForLeader().leader
                let victim = fault == .follower ? cluster.others(than: leader)[0] : leader
                let disk = try #require(disks[victim])
                try disk.fill()
                try cluster.waitForFullDisk(true, of: victim)
                switch fault {
                case .leader, .follower: break
                case .killLeader:
                    try cluster[victim].kill()
                    try cluster[victim].start()
                case .killAll:
                    for peer in cluster.peers { try peer.kill() }
                    try cluster.startAll()
                }
                try history.expectChanges(on: cluster)
                try disk.makeRoom()
                try cluster.waitForFullDisk(false, of: victim)
            }
            try history.expectLinearizable(on: cluster)
        }
    }
}

extension StoreOperations {
    /// Starts three clients that use datagrams, and two that use the service's socket.
    fileprivate convenience init(on cluster: Cluster) {
        self.init()
        let configuration = cluster.configuration
        for number in 1...3 { add("outside\(number)") { try DatagramStoreAccess(configuration) } }
        let socket = cluster.directory.file("socket")
        for number in 1...2 { add("inside\(number)") { SocketStoreAccess(socket) } }
    }

    /// Waits until each client has had another write confirmed.
    fileprivate func expectChanges(on cluster: Cluster) throws {
        expectMore()
        try cluster.waitForCondition("a confirmed change of each client", upTo: .seconds(60)) { _ in
            isConfirmed ? true : nil
        }
    }

    /// Stops the clients, and checks their results.
    fileprivate func expectLinearizable(on cluster: Cluster) throws {
        end()
        try cluster.waitForCondition("all clients to end", upTo: .seconds(30)) { _ in
            isOver ? true : nil
        }
        for (key, operations) in operations {
            guard let contradiction = Linearizability.counterexample(in: operations) else {
                continue
            }
            let trace = JudgedTrace(operations.map(\.description))
            Issue.record("the key \(key) is not linearizable: \(contradiction); \(trace.save())")
        }
        guard !termsThatWentBack.isEmpty else { return }
        let trace = JudgedTrace(termReads)
        Issue.record("reads have gone back to the terms \(termsThatWentBack); \(trace.save())")
    }
}

/// Whose disk is full, and what else happens meanwhile.
private enum FullDiskFault: CaseIterable {
    case follower, leader, killLeader, killAll
}

/// The faults that are injected while clients use the store.
private enum StoreFault: CaseIterable {
    case killLeader, stopLeader, isolateLeader, killAll
}

extension Cluster {
    /// Injects a fault, waits until there is a leader again, and repairs the fault.
    fileprivate func survive(_ fault: StoreFault) throws {
        let leadership = try waitForLeader()
        let leader = leadership.leader
        switch fault {
        case .killLeader: try self[leader].kill()
        case .stopLeader: self[leader].send(.stop)
        case .isolateLeader: proxy?.isolate([leader])
        case .killAll:
            for peer in peers { try peer.kill() }
            try startAll()
        }
        if fault != .killAll {
            try waitForLeader(among: others(than: leader), after: leadership.term)
            try watchReports(for: .milliseconds(100)) { _ in }
        }
        proxy?.setQualityOfAllLinks(.perfect)
        self[leader].send(.resume)
        try startAll()
        try waitForLeader(after: leadership.term)
    }
}

extension Cluster {
    /// Waits until a peer reports that its disk is full, or that it is no longer full.
    fileprivate func waitForFullDisk(_ isFull: Bool, of id: NodeID) throws {
        try waitForCondition(
            "the disk of peer \(id) to be \(isFull ? "full" : "usable")", upTo: .seconds(30)
        ) {
            $0[id]?.isDiskFull == isFull ? true : nil
        }
    }
}
