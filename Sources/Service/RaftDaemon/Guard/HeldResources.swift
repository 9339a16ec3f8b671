internal import RaftPOSIX
internal import Raft
internal import RaftGuard
internal import RaftService
package import RaftResources

/// The floating addresses and the units of a peer, as one of its two processes reaches them.
package struct HeldResources {
    let addresses: AddressHolder?
    let units: UnitHolder?

    /// How long after their grace the units of an earlier run may take to end.
    private static let patience = Duration.seconds(10)

    /// Neither an address nor a unit.
    package init() {
        addresses = nil
        units = nil
    }

    /// Opens what the options name, for the peer with this id in this cluster.
    ///
    /// - Throws: `ResourceProblem`, if this process lacks the rights for an address.
    package init(
        _ options: GuardOptions, cluster: String, id: String, isGuard: Bool = false
    ) throws(ResourceProblem) {
        addresses =
            options.addresses.isEmpty
            ? nil : try AddressHolder(options.addresses, announces: isGuard)
        units = options.units.isEmpty ? nil : UnitHolder(options.units, cluster: cluster, id: id)
    }

    /// Removes the addresses and ends the units that this machine has without a lease.
    ///
    /// A unit that an earlier run has abandoned is killed. Any other one gets its grace, because it
    /// may be a server whose data is not saved yet. If the peer has to stop, systemd finishes alone.
    ///
    /// - Throws: `SystemError`, if the units do not end.
    func clear(grace: Duration, until signals: borrowing SignalPipe) throws(SystemError) {
        addresses?.release()
        guard let units else { return }
        let killAt = Instant.now + (units.wereAbandoned ? .zero : grace)
        ServiceManager.notify(ServiceNotification.needs(grace).text)
        units.spareContainersOfEarlierRun()
        var keeper = UnitKeeper()
        var events = keeper.stop().flatMap(units.perform)
        while !keeper.isIdle {
            let now = Instant.now
            guard now < killAt + Self.patience else {
                throw SystemError(call: "stop", subject: "the unit", number: .timedOut)
            }
            if now < killAt, signals.asksToStop() { return }
            var actions = now >= killAt ? keeper.kill(at: now) : []
            for event in events + units.receive() { _ = keeper.note(event, at: now) }
            actions += keeper.advance(at: now)
            events = actions.flatMap(units.perform)
            guard events.isEmpty, !keeper.isIdle else { continue }
            let next = (now + .milliseconds(50)).orEarlier(keeper.deadline)
            _ = try Poll.wait(for: units.descriptor.map { [$0] } ?? [], until: next)
        }
    }
}
