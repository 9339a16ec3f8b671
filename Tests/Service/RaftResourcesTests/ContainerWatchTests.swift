import Raft
import RaftPOSIX
import Testing

@testable import RaftResources

@Suite("The threads that kill a unit's containers", .needsRight(to: .createNamespaces))
struct ContainerWatchTests {
    @Test("the unit's container is killed when the lease ends, and its neighbour is not")
    func endOfLease() async {
        await #expect(processExitsWith: .success) {
            let rig = try ContainerRig()
            try rig.startRun()
            let killTime = Instant.now + .milliseconds(700)
            rig.watch.recordExtension(killTime: killTime)
            #expect(try rig.timeOfKill() >= killTime)
            #expect(rig.running == ["db"])
        }
    }

    @Test("after a crash, the next watch kills the container of the earlier run")
    func nextWatch() async {
        await #expect(processExitsWith: .success) {
            let rig = try ContainerRig()
            let crashed = ContainerWatch(rig.unit, cleanup: nil)
            crashed.recordStart(killTime: ContainerRig.distantTime)
            try rig.watch.startThread(cleaningUpIn: nil)
            let killTime = Instant.now
            crashed.recordExtension(killTime: killTime)
            #expect(try rig.timeOfKill() >= killTime)
            #expect(rig.running == ["db"])
        }
    }

    @Test("a container that a run leaves behind is killed without waiting for the lease")
    func leftover() async {
        await #expect(processExitsWith: .success) {
            let rig = try ContainerRig()
            try rig.startRun()
            // The thread looks at the unit again meanwhile. Waiting for a sign of that would
            // synchronize the threads, and hide a race from the sanitizer.
            Poll.sleep(for: .milliseconds(750))
            // On a busy machine, one attempt may run out of time.
            try ContainerRig.wait { rig.watch.killRemainingContainers() }
            #expect(rig.running == ["db"])
            #expect(!rig.isKillDue)
        }
    }

    @Test("if Docker hangs from the start of a run to its end, the kill remains due")
    func hangingDocker() async {
        await #expect(processExitsWith: .success) {
            let rig = try ContainerRig()
            rig.docker.state.withLock { $0.hangs = true }
            try rig.startRun()
            #expect(!rig.watch.killRemainingContainers())
            try #require(rig.isKillDue)

            rig.docker.state.withLock { $0.hangs = false }
            rig.watch.recordExtension(killTime: .now)
            _ = try rig.timeOfKill()
            #expect(rig.running == ["db"])
        }
    }
}

/// A watch for a unit that runs the container `app`, on a machine that also has the container `db`.
private struct ContainerRig {
    /// A time that no test reaches.
    static var distantTime: Instant { .now + .seconds(3_600) }

    let unit: InstalledUnit
    let docker: FakeDocker
    let watch: ContainerWatch

    init() throws {
        let settings: Settings = [
            "ExecStart": command("docker run --name app image"),
            "ExecStop": command("docker stop app"),
        ]
        let machine = try UnitRig(settings, processes: []).machine
        unit = InstalledUnit(try unitName("app"), controlGroup: FakeMachine.group)
        docker = try FakeDocker(on: machine, running: ["app", "db"])
        watch = ContainerWatch(unit, cleanup: nil)
    }

    var running: [String] { docker.state.withLock { $0.running } }

    var isKillDue: Bool { LeaseFile(of: unit.name).read() != nil }

    /// Starts the thread and a run, and waits until the thread has asked Docker for the first time.
    func startRun() throws {
        try watch.startThread(cleaningUpIn: nil)
        watch.recordStart(killTime: Self.distantTime)
        try Self.wait { docker.state.withLock { $0.requestCount > 0 } }
    }

    /// Waits until Docker has killed `app`.
    func timeOfKill() throws -> Instant {
        try Self.wait { !running.contains("app") }
        return try #require(docker.state.withLock { $0.killTimes["app"] })
    }

    static func wait(until isTrue: () -> Bool) throws {
        let isInTime = Poll.wait(upTo: .seconds(60), isTrue)
        try #require(isInTime)
    }
}
