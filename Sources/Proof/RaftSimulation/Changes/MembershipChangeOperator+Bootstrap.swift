// The creation of a cluster, and the faults that could lead to a second one.
extension MembershipChangeOperator {
    /// Waits until the new cluster has saved its first membership record.
    ///
    /// In a third of the runs, the operator then sets `"bootstrap": false` in the cluster file.
    mutating func bootstrapCluster() {
        involvedMachines = members
        if targetFile.bootstrapNeedsAllPeers, members.count > 1 { disturbFirstStart() }
        healAndSettle()
        guard generator.oneIn(3) else { return }
        cluster.file.mayBootstrap = false
        healAndSettle()
    }

    /// Starts the machines of a new cluster one after the other, while one of them is late or cut
    /// off, or loses its disk.
    private mutating func disturbFirstStart() {
        let all = shuffled(members)
        let victim = all[0]
        for index in all { cluster.powerOff(index) }
        for index in all.dropFirst() {
            scheduleAction(afterMilliseconds: 0...500) { $0.cluster.startDaemon(index) }
        }
        switch generator.number(below: 3) {
        case 0:
            scheduleAction(afterMilliseconds: 1_000...3_000) { $0.cluster.startDaemon(victim) }
        case 1:
            partition(isolating: [victim])
            cluster.startDaemon(victim)
        default:
            cluster.startDaemon(victim)
            scheduleAction(afterMilliseconds: 0...600) {
                $0.cluster.powerOff(victim)
                $0.cluster.replaceDisk(of: victim)
            }
        }
        runCluster(forMilliseconds: 1_000...4_000)
    }

    /// Makes the machines that still have data unreachable for the others, by leaving them off or
    /// by cutting their links.
    ///
    /// - Returns: The machines that may start.
    mutating func hide(_ holders: [Int], among all: [Int]) -> [Int] {
        guard generator.oneIn(2) else { return all.filter { !holders.contains($0) } }
        partition(isolating: holders)
        return all
    }
}
