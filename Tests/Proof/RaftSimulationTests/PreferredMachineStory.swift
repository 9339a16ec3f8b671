@testable import RaftSimulation

/// Something that happens to a cluster with a preferred machine, which has the index 0.
struct PreferredMachineStory: Sendable {
    let title: String
    var priorities = [2, 1, 1]
    var startPeriod = Duration.seconds(10)
    var checkInterval = Duration.seconds(1)

    /// The setups that are tried with a service that starts in 2 s.
    var quick: [ServiceSetup] = [.address, .unit, .command]

    /// The setups that are tried with a service that needs 120 s, and has a start period of 180 s.
    var slow: [ServiceSetup] = []

    let events: @Sendable (inout WatchedCluster) -> Void

    static let all = ordinary + withBrokenSpares + withLongWaits + withSharedCause + withRareChecks
}

extension PreferredMachineStory {
    private static let ordinary = [
        Self(
            title: "one crash",
            quick: [.address, .unitWithoutRestart, .unit, .command, .commandWithOnExitExit],
            slow: [.unitWithoutRestart, .unit, .command, .commandWithOnExitExit]
        ) {
            $0.crashOnce()
            $0.watch(minutes: 5)
        },
        Self(title: "one reboot, which takes a minute", slow: [.unit, .command]) {
            $0.shutDown(0)
            $0.watch(minutes: 1)
            $0.powerOn(0)
            $0.watch(minutes: 4)
        },
        Self(title: "a bad deployment, repaired after 10 minutes", slow: [.unit, .command]) {
            $0.breakService(on: 0)
            $0.watch(minutes: 10)
            $0.repair(0)
            $0.watch(minutes: 18)
        },
        Self(title: "a power cut, with a second choice", priorities: [3, 1, 2]) {
            $0.powerOff(0)
            $0.watch(minutes: 1)
        },
        Self(title: "its links fail for 5 s in every 45 s, for 9 minutes", quick: [.command]) {
            for _ in 0..<12 {
                $0.cutLinks(of: 0, seconds: 5)
                $0.watch(seconds: 45)
            }
            $0.watch(minutes: 6)
        },
    ]

    private static let withBrokenSpares = [
        Self(
            title: "one crash, and no spare passes its check in 90 s", startPeriod: .seconds(90),
            quick: [.unit, .command]
        ) {
            $0.setDefect(.failsCheck, on: 1, 2)
            $0.crashOnce()
            $0.watch(minutes: 5)
        },
        Self(
            title: "it stays broken, and the first spare fails its check for 90 s",
            startPeriod: .seconds(90), quick: [.unit, .command, .commandWithOnExitExit]
        ) {
            $0.setDefect(.failsCheck, on: 1)
            $0.breakService(on: 0)
            $0.watch(minutes: 3)
        },
    ]

    private static let withLongWaits = [
        Self(title: "it stays broken for 8 hours", quick: [.command]) {
            $0.breakService(on: 0)
            $0.watch(minutes: 8 * 60)
        },
        Self(
            title: "it stays broken for an hour",
            quick: [.address, .unit, .commandWithOnExitExit], slow: [.command]
        ) {
            $0.breakService(on: 0)
            $0.watch(minutes: 60)
        },
        Self(title: "it crashes 10 s after each start, for an hour", quick: [.command]) {
            $0.setDefect(.exits(status: 1, after: .seconds(10), passesCheck: true), on: 0)
            $0.watch(minutes: 60)
        },
        Self(title: "it is repaired after 6 minutes, and then the spare loses its power") {
            $0.breakPreferredMachineForSixMinutes()
            $0.powerOff(1)
            $0.setDefect(.failsCheck, on: 2)
            $0.watch(minutes: 1)
        },
        Self(
            title: "it is repaired after 6 minutes, and then the only spare fails",
            priorities: [2, 1, 0]
        ) {
            $0.breakPreferredMachineForSixMinutes()
            $0.breakService(on: 1)
            $0.watch(minutes: 1)
        },
        Self(
            title: "it is repaired after 6 minutes, gets a transfer, and later crashes once",
            priorities: [2, 1, 0], quick: [.address, .unit, .commandWithOnExitExit]
        ) {
            $0.breakPreferredMachineForSixMinutes()
            $0.transfer(to: 0)
            $0.watch(minutes: 2)
            $0.crashOnce()
            $0.watch(minutes: 1)
        },
        Self(
            title: "it stays broken, and the second choice boots after 6 minutes",
            priorities: [3, 2, 1], quick: [.command, .commandWithOnExitExit]
        ) {
            $0.powerOff(1)
            $0.breakService(on: 0)
            $0.watch(minutes: 6)
            $0.powerOn(1)
            $0.watch(minutes: 24)
        },
    ]

    private static let withSharedCause = [
        Self(
            title: "it fails on all machines for 10 minutes",
            quick: [.address, .unit, .command, .commandWithOnExitExit]
        ) {
            $0.breakService(on: 0, 1, 2)
            $0.watch(minutes: 10)
            $0.repairAll()
            $0.watch(minutes: 18)
        },
        crashes(after: 10), crashes(after: 45),
    ]

    private static let withRareChecks = [
        Self(
            title: "it hangs 10 s after each start, checked every 60 s, for an hour",
            checkInterval: .seconds(60), quick: [.address, .unit, .command, .commandWithOnExitExit]
        ) {
            $0.setDefect(.hangs(after: .seconds(10)), on: 0)
            $0.watch(minutes: 60)
        },
        Self(
            title: "it hangs 10 s after each start, checked every 300 s, for two hours",
            checkInterval: .seconds(300), quick: [.command]
        ) {
            $0.setDefect(.hangs(after: .seconds(10)), on: 0)
            $0.watch(minutes: 120)
        },
        Self(
            title: "one crash, checked every 300 s", checkInterval: .seconds(300),
            quick: [.unit, .command, .commandWithOnExitExit]
        ) {
            $0.crashOnce()
            $0.watch(minutes: 5)
        },
        Self(
            title: "it crashes 4 minutes after each start, checked every 300 s, for an hour",
            checkInterval: .seconds(300), quick: [.command, .commandWithOnExitRestart]
        ) {
            $0.setDefect(.exits(status: 1, after: .seconds(240), passesCheck: true), on: 0)
            $0.watch(minutes: 60)
        },
        Self(
            title: "it cannot start five times, and then the spare hangs, checked every 60 s",
            priorities: [2, 1, 0], checkInterval: .seconds(60), quick: [.commandWithOnExitRestart]
        ) { cluster in
            // Under `--on-exit restart`, only a failed start moves the service.
            for _ in 1...5 { cluster.loseProgramUntilServiceMoves() }
            cluster.setDefect(.hangs(after: .seconds(10)), on: 1)
            cluster.watch(minutes: 20)
        },
    ]

    private static func crashes(after seconds: Int) -> Self {
        Self(
            title: "it crashes \(seconds) s after each start on all machines, for 25 minutes",
            quick: [.command, .commandWithOnExitExit]
        ) {
            $0.setDefect(
                .exits(status: 1, after: .seconds(seconds), passesCheck: true), on: 0, 1, 2)
            $0.watch(minutes: 25)
            $0.repairAll()
            $0.watch(minutes: 18)
        }
    }
}

extension WatchedCluster {
    /// Lets four failbacks fail, and repairs the preferred machine before the fifth.
    fileprivate mutating func breakPreferredMachineForSixMinutes() {
        breakService(on: 0)
        watch(minutes: 6)
        repair(0)
        watch(seconds: 5)
    }
}
