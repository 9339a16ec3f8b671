internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftJSON
internal import RaftResources
internal import RaftVerdict
internal import RaftWire

/// The new cluster that the arguments of `raftctl init` describe.
struct InitRequest {
    let name: String

    let service: ServiceDefinition

    /// The text of the cluster file that all machines will share.
    ///
    /// The peers are numbered from 1. The file sets `"bootstrap": false`, so that no peer can
    /// create a second cluster with it.
    let clusterFileText: String
    /// The parsed form of `clusterFileText`.
    let file: ClusterConfiguration

    /// Whether `--force` lets `init` go on without having seen that no other machine runs a peer.
    let isForced: Bool

    private var machines: [PeerAddress] { file.peers.map(\.address) }
    private var subject: String { service.kind == .address ? "The address" : "The service" }
    private var timing: Timing { file.timing }

    /// Reads the arguments, as if they also had a `--floating-ip` for each of `addresses`.
    init(_ arguments: ParsedArguments, addresses: [FloatingAddress] = []) throws {
        name = try arguments.instanceName()
        isForced = arguments.has(.forceInit)
        try arguments.rejectSecondCheck()
        let further = addresses.flatMap { [Flag.floatingAddress.name, $0.description] }
        service = try ServiceDefinition([]).applying(arguments, and: further)
        try service.rejectTooManyAddresses()
        let empty = """
            { "cluster": "\(name)", "keyFile": "\(name).key", "bootstrap": false }
            """
        clusterFileText = try ClusterFileEditor(empty).editedText(applying: arguments) ?? empty
        file = try ClusterConfiguration(
            json: Array(clusterFileText.utf8), fileName: SetupPaths(name: name).clusterFile)
        try rejectTooShortTimeout(arguments)
    }

    /// Rejects a `--timeout` that is too short for `init` to succeed.
    ///
    /// Otherwise `init` would stop the running service and then fail. The usual mistake is a
    /// missing unit: `--timeout 120` means 120 ms, although `--grace 120` means 120 s.
    private func rejectTooShortTimeout(_ arguments: ParsedArguments) throws(UsageError) {
        let range = Duration.milliseconds(1)...Duration.seconds(86_400)
        guard let timeout = try arguments.durationValue(.timeout, in: range, unit: .milliseconds)
        else { return }
        let runTime =
            service.raftdArguments.isEmpty ? Duration.zero : FirstStartStatus.minimumRunTime
        let minimum = timing.electionTimeout.lowerBound + runTime
        guard timeout < minimum else { return }
        throw arguments.usageError(
            "--timeout is \(timeout.inWords), but init needs at least \(minimum.inWords); a number "
                + "alone means milliseconds here, so write a unit, as in --timeout 120s")
    }

    /// Returns the text of a temporary cluster file with which the given peer bootstraps a cluster
    /// of one.
    ///
    /// This file is never written to `/etc/raft`. It keeps the short default election timeout,
    /// because the peer has no other peers to wait for. It needs no key, because the peer listens
    /// only on the loopback interface.
    func bootstrapFileText(for id: NodeID) -> String {
        let address = "\(machines[Int(id.number) - 1])".quoted
        let peer = #"{ "id": \#(id), "address": \#(address) }"#
        return #"{ "cluster": "\#(name)", "unsigned": "accepted", "peers": [\#(peer)] }"#
    }

    /// Returns a sentence that tells the operator when the service will move to the preferred
    /// machine.
    ///
    /// The result is `nil` if `--prefer` is absent or names this machine, because the service then
    /// stays here.
    func preferredMachineNotice(ownID own: NodeID) -> String? {
        file.peers.first { $0.priority > 1 && $0.id != own }.map {
            "\(subject) moves to \($0.address.host) about 30 s after that machine has joined."
        }
    }

    /// Returns an error message if the cluster may already exist on one of the other machines.
    ///
    /// `others` holds the results of probing their peer ports. An ICMP "port unreachable" shows
    /// that no peer runs on a machine, so the result is `nil` if every machine has sent one. With
    /// `isForced`, a machine that does not respond at all is accepted too.
    static func existingClusterError(among others: [PeerView], isForced: Bool) -> String? {
        var silent: [String] = []
        for other in others {
            switch other.status {
            case .unreachable(.refused): break
            case .answered, .unreachable(.otherPeer), .unreachable(.unsigned),
                .unreachable(.tooManyPages):
                return "a peer of this cluster runs at \(other.peer.address) already; run raftctl "
                    + "invite there, and raftctl join here"
            case .unreachable(let reason): silent.append("\(other.peer.address) (\(reason))")
            }
        }
        guard !silent.isEmpty, !isForced else { return nil }
        return "the cluster may exist already, because there is no refusal from "
            + "\(silent.joinedAsList(with: "and")); check that each machine runs, that its firewall lets UDP "
            + "and ICMP pass, and that the port is free. If you are sure, add --force"
    }

    /// A sentence that explains the effect of the election timeout to the operator.
    ///
    /// It gives two durations: how long the leader may freeze before the service is restarted, and
    /// how long a failover takes after a power cut.
    var timingSummary: String {
        let survives = service.kind == .address ? "stays in place during" : "survives"
        let harm = service.kind == .address ? "move the address" : "restart the service"
        let pause =
            timing.survivableOutage > .zero
            ? "\(subject) \(survives) a stall of \(timing.survivableOutage.inWords)"
            : "Even a short stall can \(harm)"
        let canMove = machines.count >= 3 && file.peers.count { $0.priority != 0 } >= 2
        return "\(pause); \(canMove ? "it moves" : "with more machines, it would move") about "
            + "\(timing.electionTimeout.lowerBound.inWords) after a power cut."
    }

    /// Returns the shell commands that the operator runs after `init`, to invite the other machines
    /// and wait for the cluster.
    func nextCommands(ownID own: NodeID) -> [RolloutCommand] {
        file.peers.filter { $0.id != own }.map { .invite($0.address.host, to: name) }
            + [.waiting("wait --ready", for: name)]
    }
}

/// The progress of the service's first start, which `raftctl init` waits for.
enum FirstStartStatus: Equatable {
    case pending
    /// The service works, but has not lasted long enough to be proven.
    case onTrial
    case done
    /// The service has failed to start.
    ///
    /// The text completes a sentence that begins with "the service".
    case failed(String)

    /// How long the service must have run if a short `--timeout` leaves no time for its whole trial.
    ///
    /// Without this minimum, a command that exits immediately could pass.
    static let minimumRunTime = Duration.milliseconds(500)

    /// Derives the status from the report of this machine's peer.
    ///
    /// In a cluster without a service, the start is done as soon as the peer holds the lease.
    init(_ report: StateReport) {
        guard let command = report.command else {
            self = report.holdsLease ? .done : .pending
            return
        }
        // `exits` also counts a standby that has exited before its takeover.
        if command.health.failedRuns > 0 || command.exits > 0 || command.state == .cannotStart {
            let status = command.lastStatus.map { " with status \($0)" } ?? ""
            let end = command.hasLostGuard ? CommandReport.lostGuardPhrase : "exited\(status)"
            let problem = command.problemDescription ?? end
            self = .failed(
                (command.failedCheck ? "failed its check" : problem) + command.checkTimeoutNote)
        } else if command.health.isProven {
            self = .done
        } else {
            let isActive =
                command.state == .running && command.waitingStandby == nil && !command.isUnchecked
            self = isActive && command.timeInState >= Self.minimumRunTime ? .onTrial : .pending
        }
    }
}

extension ParsedArguments {
    /// Returns the first operand, after checking that it is a valid NAME for `/etc/raft/NAME.json`
    /// and `raftd@NAME`.
    func instanceName() throws(UsageError) -> String {
        guard operands[0].isInstanceName else {
            throw usageError(
                "NAME is a word such as web, of 1 to 64 letters, digits, dots, underscores or "
                    + "hyphens, not \(operands[0].printable)")
        }
        return operands[0]
    }
}
