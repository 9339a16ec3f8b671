internal import Raft
internal import RaftCommandLine
internal import RaftPOSIX
internal import RaftResources

/// Observes the keepalived of this machine, for `--from-keepalived` and `--to-keepalived`.
struct Keepalived {
    static let unit = "keepalived.service"

    /// The state of keepalived before a command changes anything.
    struct Facts: Equatable {
        var isRunning = false
        var isEnabled = false
        var unitFileKind = MachineFacts.UnitFileKind.ordinary

        /// Whether a floating address is on another interface than raft would use, as with
        /// `use_vmac`.
        var usesOwnInterface = false
    }

    /// How long keepalived gets to become MASTER, which includes the `rise` of its scripts.
    static let startTimeout = Duration.seconds(30)

    /// How long a keepalived that works needs to add an address, with its default timing.
    private static let usualDelay = Duration.seconds(5)

    private static let advice = "see keepalived.conf and journalctl -u keepalived"

    let installation: Installation

    func readFacts(for addresses: [FloatingAddress]) throws -> Facts {
        let network = LocalNetwork()
        return Facts(
            isRunning: try isRunning(),
            isEnabled: try installation.unitProperty("UnitFileState", of: Self.unit) == "enabled",
            unitFileKind: try installation.unitFileKind(of: Self.unit),
            usesOwnInterface: try addresses.contains { address in
                let usual = try network.placement(of: address).interface.index
                return network.assignments(of: address).contains { $0.interface != usual }
            })
    }

    /// Whether the unit has a process.
    ///
    /// Its state alone proves nothing, because the init script of a removed package starts well.
    private func isRunning() throws -> Bool {
        let state = try installation.unitProperty("ActiveState", of: Self.unit)
        return !["inactive", "failed"].contains(state) && !processes.isEmpty
    }

    /// The processes of keepalived, except those of containers with a network of their own.
    private var processes: [ProcessID] {
        let network = FileUtilities.linkTarget(of: "/proc/thread-self/ns/net")
        return ((try? FileUtilities.names(in: "/proc")) ?? [])
            .compactMap { CInt($0).flatMap(ProcessID.init) }
            .filter { $0.name == "keepalived" }
            .filter { FileUtilities.linkTarget(of: "/proc/\($0)/ns/net") == network }
    }

    /// Throws if keepalived has processes although its unit is stopped.
    func rejectStrayProcesses() throws {
        guard try !isRunning(), !processes.isEmpty else { return }
        throw CommandError(
            "keepalived runs outside \(Self.unit), where raftctl cannot stop and start it; end it "
                + "with kill \(processes.map(\.description).joined(separator: " ")), and try again")
    }

    /// Throws if `init` could not stop keepalived for good, or could not start it again.
    func confirmCanBeRetired() throws {
        try rejectStrayProcesses()
        switch try installation.unitFileKind(of: Self.unit) {
        case .generated where try isRunning():
            throw CommandError(
                "\(Self.unit) is generated, so it cannot be disabled; remove its source, stop it, "
                    + "and run init without --from-keepalived")
        case .unavailable where try isRunning():
            throw CommandError(
                "\(Self.unit) runs, but is masked or removed, so it could not return after a "
                    + "failure; unmask or reinstall it, and try again")
        case .ordinary, .linked, .generated, .unavailable: break
        }
    }

    /// Throws if keepalived still has a process, for example because something has started it
    /// again.
    func confirmHasEnded() throws {
        try rejectStrayProcesses()
        guard try isRunning() else { return }
        throw CommandError("something has started \(Self.unit) again; \(Self.advice)")
    }

    /// Throws if keepalived runs without any of the addresses, because stopping it would then take
    /// away only addresses that the cluster does not bring back.
    ///
    /// It may be about to take them over from a machine on which it has just been stopped.
    func confirmHoldsAny(of addresses: [FloatingAddress]) throws {
        guard try isRunning() else { return }
        if wait(upTo: Self.usualDelay * 2, { addresses.contains(where: LocalNetwork().has) }) {
            return
        }
        throw CommandError(
            "keepalived runs here, but does not hold \(addresses.hostList); check --floating-ip, "
                + "and \(Self.advice)")
    }

    /// Returns the addresses that keepalived holds besides these, and that no cluster holds too.
    func otherAddresses(besides addresses: [FloatingAddress]) throws -> [FloatingAddress] {
        guard try isRunning(), let report = try requestReport() else { return [] }
        return report.heldAddresses.filter { held in
            !addresses.contains { $0.host == held.host } && !LocalNetwork().hasWithLifetime(held)
        }
    }

    /// Waits until keepalived reports that it is MASTER for every address.
    ///
    /// Without `mustBeMaster`, it only has to know the addresses. A keepalived that writes no
    /// report gets the usual time to become MASTER, and is then judged by `awaitAddresses` alone.
    func awaitReadiness(
        for addresses: [FloatingAddress], mustBeMaster: Bool, _ signals: TerminationSignals?
    ) throws {
        let start = Instant.now
        // A busy machine can miss one report, so the last one stays valid.
        var lateAddress: FloatingAddress?
        while true {
            try requireRunning()
            let report = try requestReport()
            if signals?.isInterrupted == true { throw CommandError("leave was interrupted") }
            if let report {
                if let unknown = report.firstUnknown(of: addresses) {
                    throw CommandError(
                        "no instance of keepalived has \(unknown.host); correct keepalived.conf, and "
                            + "reload keepalived if it runs")
                }
                lateAddress = report.first(of: addresses, notIn: [.master])
                guard mustBeMaster, lateAddress != nil else { return }
            }
            if let lateAddress {
                guard .now < start + Self.startTimeout else {
                    throw CommandError(
                        "keepalived does not become MASTER for \(lateAddress.host); \(Self.advice)")
                }
            } else if .now >= start + Self.usualDelay {
                // VRRP has a process of its own.
                if processes.count > 1 { return }
                throw CommandError("keepalived runs no VRRP instance; \(Self.advice)")
            }
            Poll.sleep(for: .milliseconds(500))
        }
    }

    /// Waits until keepalived has added every address, after raft has let go.
    ///
    /// Nobody serves meanwhile, so the wait is short unless keepalived reports that it is on its
    /// way, or `mayBeSlow` says that it may first have to see the service again.
    func awaitAddresses(_ addresses: [FloatingAddress], mayBeSlow: Bool) throws {
        let start = Instant.now
        // The addresses of raft have a lifetime, and those of keepalived have none.
        func areAdded() -> Bool {
            let network = LocalNetwork()
            return addresses.allSatisfy {
                network.assignments(of: $0).contains(where: \.isPermanent)
            }
        }
        func isOnItsWay() throws -> Bool {
            guard let report = try requestReport() else { return false }
            return report.first(of: addresses, notIn: [.master, .backup]) == nil
        }
        while !wait(upTo: .seconds(1), areAdded) {
            try requireRunning()
            let elapsed = Instant.now - start
            guard elapsed >= Self.usualDelay else { continue }
            guard elapsed < Self.startTimeout, try mayBeSlow || isOnItsWay() else {
                throw CommandError("keepalived has not added \(addresses.hostList); \(Self.advice)")
            }
        }
        try requireRunning()
    }

    private func requireRunning() throws {
        if try !isRunning() { throw CommandError("keepalived does not run; \(Self.advice)") }
    }

    /// Asks keepalived for a new report, and returns `nil` if none arrives within a second.
    private func requestReport() throws -> KeepalivedReport? {
        let mainProcess = try installation.unitProperty("MainPID", of: Self.unit)
        guard let process = CInt(mainProcess).flatMap(ProcessID.init) else { return nil }
        // The unit may have a private /tmp.
        let path = "/proc/\(process)/root/tmp/keepalived.data"
        try? FileUtilities.remove(path)
        try? process.send(.user1)
        var report: KeepalivedReport?
        _ = wait(upTo: .seconds(1)) {
            guard FileUtilities.isOwnedByThisUser(path) else { return false }
            report = (try? FileUtilities.text(of: path)).flatMap(KeepalivedReport.init)
            return report != nil
        }
        return report
    }

    private func wait(upTo limit: Duration, _ isDone: () -> Bool) -> Bool {
        let deadline = Instant.now + limit
        while !isDone() {
            guard .now < deadline else { return false }
            Poll.sleep(for: .milliseconds(20))
        }
        return true
    }
}

extension [FloatingAddress] {
    /// The addresses as part of a sentence, such as "10.0.1.98 and 10.0.1.99".
    var hostList: String { map(\.host).joinedAsList(with: "and") }
}
