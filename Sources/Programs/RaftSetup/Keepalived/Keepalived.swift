internal import Raft
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftPOSIX
internal import RaftResources

/// Observes the keepalived of this machine, for `--from-keepalived` and `--to-keepalived`.
package struct Keepalived {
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
    static let usualDelay = Duration.seconds(5)

    static let missingUnitProblem =
        "\(unit) is missing or masked, so raft stays; install keepalived"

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
    func isRunning() throws -> Bool {
        let state = try installation.unitProperty("ActiveState", of: Self.unit)
        return !["inactive", "failed"].contains(state) && !processes.isEmpty
    }

    private var processes: [ProcessID] { ProcessID.allInThisNetwork.filter(\.isKeepalived) }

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
        if Poll.wait(upTo: Self.usualDelay * 2, { addresses.contains(where: LocalNetwork().has) }) {
            return
        }
        throw CommandError(
            "keepalived runs here, but does not hold \(addresses.hostList); check --floating-ip, "
                + "and \(Self.advice)")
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
            if let report, !report.addresses.isEmpty {
                if let unknown = addresses.first(where: { report[$0] == nil }) {
                    throw CommandError(
                        "no instance of keepalived has \(unknown.host); correct keepalived.conf, and "
                            + "reload keepalived if it runs")
                }
                try rejectAddressesOfOtherClusters(in: report)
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

    /// Throws if keepalived would also take an address that another cluster may hold elsewhere.
    private func rejectAddressesOfOtherClusters(in report: KeepalivedReport) throws {
        let clusters = SetupPaths.allClusterFiles.compactMap(SetupPaths.init)
        for other in clusters where other.name != installation.paths.name {
            guard let file = try? ClusterConfiguration.load(other.clusterFile),
                file.peers.count > 1,
                let process = try installation.mainProcess(of: other.peerUnit),
                let service = ServiceDefinition(process),
                let shared = service.options.addresses.first(where: { report[$0] != nil })
            else { continue }
            throw CommandError(
                "keepalived also has \(shared.host), which belongs to \(other.name); first run: "
                    + "raftctl leave \(other.name) --undo --everywhere")
        }
    }

    /// Waits until keepalived has added every address, after raft has let go.
    ///
    /// Nobody serves meanwhile, so the wait is short unless keepalived reports that it is on its
    /// way, or `mayBeSlow` says that it may first have to see the service again.
    func awaitAddresses(_ addresses: [FloatingAddress], mayBeSlow: Bool) throws {
        let start = Instant.now
        while !Poll.wait(upTo: .seconds(1), { missing(of: addresses).isEmpty }) {
            try requireRunning()
            let report = try requestReport()
            for address in missing(of: addresses) { try restore(report?[address]) }
            let elapsed = Instant.now - start
            guard elapsed >= Self.usualDelay, !missing(of: addresses).isEmpty else { continue }
            let isOnItsWay = report.map {
                $0.first(of: addresses, notIn: [.master, .backup]) == nil
            }
            guard elapsed < Self.startTimeout, mayBeSlow || isOnItsWay == true else {
                throw CommandError("keepalived has not added \(addresses.hostList); \(Self.advice)")
            }
        }
        try requireRunning()
    }

    /// The addresses of raft have a lifetime, and those of keepalived have none.
    private func missing(of addresses: [FloatingAddress]) -> [FloatingAddress] {
        let network = LocalNetwork()
        return addresses.filter { !network.assignments(of: $0).contains(where: \.isPermanent) }
    }

    /// Adds an address again whose removal keepalived has not noticed.
    ///
    /// That happens with `no_track`, and since keepalived 2.3 also when raft has held an IPv6
    /// address with another prefix. A restart would help too, but would run the notify scripts and
    /// take all addresses away for 4 s.
    private func restore(_ address: KeepalivedReport.VirtualAddress?) throws {
        guard let address, address.isSet else { return }
        _ = try CompletedProgram(running: "ip", ["address", "add"] + address.ipArguments)
    }

    private func requireRunning() throws {
        if try !isRunning() { throw CommandError("keepalived does not run; \(Self.advice)") }
    }
}

extension ProcessID {
    /// All processes, except those of containers with a network of their own.
    static var allInThisNetwork: [ProcessID] {
        let network = FileUtilities.linkTarget(of: "/proc/thread-self/ns/net")
        return ((try? FileUtilities.names(in: "/proc")) ?? [])
            .compactMap { CInt($0).flatMap(ProcessID.init) }
            .filter { FileUtilities.linkTarget(of: "/proc/\($0)/ns/net") == network }
    }

    /// Whether the process belongs to keepalived, also if `process_names` has renamed it.
    var isKeepalived: Bool {
        let program = FileUtilities.linkTarget(of: "/proc/\(self)/exe")?.lastPathComponent
        return [name, program].contains("keepalived") || program == "keepalived (deleted)"
    }
}

extension [FloatingAddress] {
    /// The addresses as part of a sentence, such as "10.0.1.98 and 10.0.1.99".
    var hostList: String { map(\.host).joinedAsList(with: "and") }
}
