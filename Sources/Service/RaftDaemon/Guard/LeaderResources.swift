internal import RaftPOSIX
internal import Raft
internal import RaftGuard
internal import RaftService
package import RaftResources

/// Handles for the floating IP addresses and systemd units that a peer holds while it leads.
///
/// `raftd` and its guard process each open their own handles, so that `raftd` can release the
/// resources if the guard fails.
package struct LeaderResources {
    let addresses: FloatingAddressDriver?
    let units: UnitDriver?
    let containers: [ContainerWatch]

    /// How much longer start-up waits for leftover systemd units to stop once their grace period
    /// has expired.
    private static let stopTimeout = Duration.seconds(10)

    /// Creates an empty set of resources, without floating addresses or systemd units.
    package init() {
        addresses = nil
        units = nil
        containers = []
    }

    /// Opens handles for the floating addresses and systemd units that the options name.
    ///
    /// - Throws: `ResourceError` if this process lacks the privileges to manage an address.
    package init(
        _ options: GuardOptions, cluster: String, id: String, isGuard: Bool = false
    ) throws(ResourceError) {
        addresses =
            options.addresses.isEmpty
            ? nil : try FloatingAddressDriver(options.addresses, announces: isGuard)
        units = options.units.isEmpty ? nil : UnitDriver(options.units, cluster: cluster, id: id)
        containers = options.units.map { ContainerWatch($0, cleanup: options.cleanup) }
    }

    /// Removes leftover floating addresses and stops the service's systemd units when `raftd`
    /// starts.
    ///
    /// The peer has no lease yet, so it must not hold any of them.
    ///
    /// Units that an earlier run of `raftd` abandoned are killed at once. Other units get `grace`
    /// to stop, because they may be servers with unsaved data. If `raftd` is asked to stop in the
    /// meantime, this method returns early, and systemd finishes stopping the units.
    ///
    /// - Throws: `SystemError` if the units do not stop.
    func releaseAtStartup(grace: Duration, interruptedBy signals: borrowing SignalPipe)
        throws(SystemError)
    {
        addresses?.release()
        guard let units else { return }
        let killTime = Instant.now + (units.wereAbandoned ? .zero : grace)
        ServiceManager.notify(ServiceNotification.extendTimeout(grace).text)
        units.spareRunningContainers()
        var controller = UnitController()
        var events = controller.stop().flatMap(units.perform)
        while !controller.isIdle {
            let now = Instant.now
            guard now < killTime + Self.stopTimeout else {
                throw SystemError(call: "stop", subject: "the unit", number: .timedOut)
            }
            if now < killTime, signals.hasStopSignal() { return }
            var actions = now >= killTime ? controller.kill(at: now) : []
            for event in events + units.receiveEvents() { _ = controller.handle(event, at: now) }
            // This peer has not watched the units run, so no search could show that they have ended.
            actions += controller.advance(at: now).filter { $0 != .searchForWork }
            events = actions.flatMap(units.perform)
            guard events.isEmpty, !controller.isIdle else { continue }
            let next = (now + .milliseconds(50)).orEarlier(controller.deadline)
            _ = try Poll.wait(for: units.descriptor.map { [$0] } ?? [], until: next)
        }
    }
}
