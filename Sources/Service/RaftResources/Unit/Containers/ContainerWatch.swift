package import Raft
package import RaftPOSIX

/// The file in which `raftd` records when the containers of a unit must be killed.
///
/// It outlives `raftd` and its guard, because after a crash the lease lasts longer than they do.
struct LeaseFile {
    struct Contents: Equatable {
        /// The timestamp of the beginning of the run.
        let runStart: String
        let killTime: Instant
    }

    private let path: String

    init(of unit: UnitName) { path = UnitGate.persistentPath(of: unit, suffix: "lease") }

    func read() -> Contents? {
        let words = ((try? FileUtilities.text(of: path, atMost: 64)) ?? "").split(separator: " ")
        guard words.count == 2, let time = UInt64(words[1]) else { return nil }
        return Contents(runStart: String(words[0]), killTime: Instant(microseconds: time))
    }

    func write(_ contents: Contents) {
        let text = "\(contents.runStart) \(contents.killTime.microseconds)"
        // If `/run` is full, an outdated time would kill a healthy container.
        do { try FileUtilities.installFile(Array(text.utf8), at: path, permissions: 0o644) } catch {
            remove()
        }
    }

    func remove() { try? FileUtilities.remove(path) }
}

/// Kills the containers of one unit shortly before the lease ends, or when the unit has left them
/// behind.
///
/// Suppose that peer 1 is cut off, and that its lease ends at 3,000 ms. At 2,490 ms, the guard
/// asks systemd to stop the unit, whose `docker stop` may take 10 s. At 2,740 ms, this watch has
/// Docker kill the container, so that it is gone when peer 2 starts its own.
///
/// `raftd` and its guard each have a watch on a thread, which reads the ``LeaseFile``. So the kill
/// also comes if one of them hangs. After a crash, it comes from the next `raftd`.
package final class ContainerWatch: Sendable {
    private let unit: InstalledUnit
    private let cleanup: String?
    private let file: LeaseFile
    private let wakeup = WakeupCondition()

    /// What the thread has found out about the current run.
    private let containers = Locked<UnitContainers?>(nil)

    private static let observationInterval = Duration.milliseconds(500)

    /// How long the thread waits at the start of a run, so that systemd serves the start first.
    private static let startDelay = Duration.milliseconds(50)

    /// How long the guard waits for Docker at the end of a run.
    private static let leftoverTimeout = Duration.milliseconds(300)

    /// How often the kill is repeated, because a container may have been starting.
    private static let killInterval = Duration.milliseconds(200)

    /// How long after its time the kill is repeated.
    ///
    /// Later, a container with the same name may be one that somebody has started by hand.
    private static let killPeriod = Duration.seconds(5)

    package init(_ unit: InstalledUnit, cleanup: String?) {
        self.unit = unit
        self.cleanup = cleanup
        file = LeaseFile(of: unit.name)
    }

    /// Starts the thread.
    ///
    /// With an `environment`, the watch runs the cleanup to end a container that it cannot name.
    package func startThread(cleaningUpIn environment: Environment?) throws(SystemError) {
        if let lease = file.read(), lease.killTime + Self.killPeriod < .now { file.remove() }
        try SystemThread.startWithoutSignals { [self] in
            while true {
                watchRuns(cleaningUpIn: environment)
                wakeup.wait()
                Poll.sleep(for: Self.startDelay)
            }
        }
    }

    /// Tells the thread that a run has begun.
    package func wakeThread() { wakeup.wake() }

    /// Returns when no run is left whose containers may have to be killed.
    private func watchRuns(cleaningUpIn environment: Environment?) {
        var lastKilled: LeaseFile.Contents?
        while let lease = file.read() {
            let current = observeContainers(ofRunSince: lease.runStart)
            guard Instant.now >= lease.killTime else {
                Poll.sleep(for: min(lease.killTime - .now, Self.observationInterval))
                continue
            }
            // The lease may have been extended during a slow observation.
            guard file.read() == lease else { continue }
            if lease != lastKilled, let cleanup, let environment, current.needsCleanupToEnd {
                _ = try? LaunchConfiguration.forShellCommand(cleanup, environment: environment)
                    .start()
            }
            _ = current.kill(until: .now + UnitContainers.timeout)
            lastKilled = lease
            guard Instant.now < lease.killTime + Self.killPeriod else { return }
            Poll.sleep(for: Self.killInterval)
        }
    }

    private func observeContainers(ofRunSince runStart: String) -> UnitContainers {
        let known = containers.withLock { $0?.runStart == runStart ? $0 : nil }
        var current = known ?? lookUp()
        current.observe()
        if current.hasClaims, current.observed != known?.observed { current.observed.save() }
        containers.withLock { $0 = current }
        return current
    }

    /// Reads the unit's settings, which may have been edited since its last run.
    private func lookUp() -> UnitContainers {
        let properties = UnitWarnings.readProperties(of: "\(unit.name)")
        let settings = properties.list.isEmpty ? nil : UnitSettings(unit.name, properties)
        var found = UnitContainers(of: unit, settings, cleanup: cleanup)
        // If the run ends while Docker hangs, the guard must already know that it has containers.
        containers.withLock { $0 = found }
        found.observeNeighbours()
        return found
    }

    /// Records that `raftd` is about to order a run.
    package func recordStart(killTime: Instant) {
        try? FileUtilities.makeReadableDirectory("/run/raft")
        file.write(LeaseFile.Contents(runStart: WallClock.timestamp, killTime: killTime))
        wakeThread()
    }

    package func recordExtension(killTime: Instant) {
        guard let lease = file.read() else { return }
        file.write(LeaseFile.Contents(runStart: lease.runStart, killTime: killTime))
    }

    /// Kills the containers that still run although the unit and the cleanup have ended, and returns
    /// whether none is left.
    ///
    /// Nothing is stopping them any more, so the rest of the lease would not help them. And after a
    /// crash, the next `raftd` may fail to start. If Docker is slow, the kill at the end of the lease
    /// remains due.
    package func killRemainingContainers() -> Bool {
        let deadline = Instant.now + Self.leftoverTimeout
        let areGone = Locked(containers.withLock { $0?.hasClaims != true })
        if !areGone.withLock({ $0 }) {
            // A Compose file may be on a disk that hangs.
            let end = WakeupCondition()
            try? SystemThread.startWithoutSignals { [containers] in
                let result = containers.withLock { $0 }?.kill(until: deadline) == true
                areGone.withLock { $0 = result }
                end.wake()
            }
            end.wait(until: deadline)
        }
        guard areGone.withLock({ $0 }) else { return false }
        file.remove()
        return true
    }
}
