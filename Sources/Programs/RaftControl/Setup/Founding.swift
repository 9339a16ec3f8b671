internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftJSON
internal import RaftVerdict
internal import RaftWire

/// The cluster that `raftctl init` is asked for.
struct Founding {
    let name: String

    let service: Service

    /// The file for all machines, with which no peer founds a cluster; the ids begin at 1.
    let configuration: String
    let file: ClusterConfiguration

    private var machines: [PeerAddress] { file.peers.map(\.address) }
    private var timing: Timing { file.timing }

    init(_ arguments: ParsedArguments) throws {
        name = try arguments.instanceName()
        service = try Service([]).changed(by: arguments)
        let empty = """
            { "cluster": "\(name)", "keyFile": "\(name).key", "bootstrap": false }
            """
        configuration = try Layout(empty).text(after: arguments) ?? empty
        file = try ClusterConfiguration(
            json: Array(configuration.utf8), fileName: SetupPaths(name: name).configuration)
        try expectSufficientTimeout(arguments)
    }

    /// Refuses a `--timeout` after which `init` would certainly fail, having stopped the service.
    ///
    /// The usual cause is `--timeout 120`, which means milliseconds, unlike `--grace 120`.
    private func expectSufficientTimeout(_ arguments: ParsedArguments) throws(UsageError) {
        let range = Duration.milliseconds(1)...Duration.seconds(86_400)
        guard let timeout = try arguments.duration(.timeout, in: range, unit: .milliseconds)
        else { return }
        let probation = service.words.isEmpty ? Duration.zero : FirstStart.probation
        let least = timing.electionTimeout.lowerBound + probation
        guard timeout < least else { return }
        throw arguments.mistake(
            "--timeout is \(timeout.inWords), but init needs at least \(least.inWords); a number "
                + "alone means milliseconds here, so write a unit, as in --timeout 120s")
    }

    /// The file with which this peer founds a cluster of one; it never reaches `/etc/raft`.
    ///
    /// It keeps the short timing, because that peer has no other peer to wait for.
    func configuration(ofFounder id: NodeID) -> String {
        let address = "\(machines[Int(id.number) - 1])".quoted
        return #"{ "cluster": "\#(name)", "peers": [{ "id": \#(id), "address": \#(address) }] }"#
    }

    /// When the service moves to the preferred machine; `nil` if it stays.
    func move(from own: NodeID) -> String? {
        file.peers.first { $0.priority > 1 && $0.id != own }.map {
            "The service moves to \($0.address.host) about 30 s after that machine has joined."
        }
    }

    /// Why another machine may have this cluster already; `nil` if all refuse the port.
    static func objection(after others: [PeerView], isForced: Bool) -> String? {
        var silent: [String] = []
        for other in others {
            switch other.status {
            case .unreachable(.refused): break
            case .answered, .unreachable(.otherPeer), .unreachable(.unsigned),
                .unreachable(.endless):
                return "a peer of this cluster runs at \(other.peer.address) already; type raftctl "
                    + "invite there, and raftctl join here"
            case .unreachable(let reason): silent.append("\(other.peer.address) (\(reason))")
            }
        }
        guard !silent.isEmpty, !isForced else { return nil }
        return "the cluster may exist already, because there is no refusal from "
            + "\(silent.listed(with: "and")); check that each machine runs, that its firewall lets UDP "
            + "and ICMP pass, and that the port is free. If you are sure, add --force"
    }

    /// Which pause the service survives, and how long a power cut takes.
    var timingInWords: String {
        let pause =
            timing.survivedPause > .zero
            ? "The service survives a pause of \(timing.survivedPause.inWords)"
            : "Even a short pause can restart the service"
        let canMove = machines.count >= 3 && file.peers.count { $0.priority != 0 } >= 2
        return "\(pause); \(canMove ? "it moves" : "with more machines, it would move") about "
            + "\(timing.electionTimeout.lowerBound.inWords) after a power cut."
    }

    /// The commands to type next, each on a line.
    func nextSteps(after own: NodeID) -> [String] {
        let others = machines.indices.filter { $0 != Int(own.number) - 1 }.map { machines[$0].host }
        return others.map { "raftctl invite \(name) | ssh \($0) raftctl join" }
            + ["raftctl --cluster \(name) wait --ready"]
    }
}

/// How far the first start of the service has come.
enum FirstStart: Equatable {
    case pending, done
    case failed(String)

    /// How long the service must have run, so that a command that exits at once does not pass.
    static let probation = Duration.milliseconds(500)

    init(_ report: StateReport) {
        guard let command = report.command else {
            self = report.holdsLease ? .done : .pending
            return
        }
        // With `--check-on all`, a failing check ends no run.
        let failsCheck = command.failing == .check && command.state == .failingCheck
        if failsCheck || command.failedCheck || command.exits > 0 || command.state == .cannotStart {
            let status = command.lastStatus.map { " with status \($0)" } ?? ""
            self = .failed(
                command.failedCheck ? "failed its check" : command.trouble ?? "exited\(status)")
        } else {
            let runs = command.state == .running && command.waiting == nil && !command.isUnchecked
            self = runs && command.since >= Self.probation ? .done : .pending
        }
    }
}

extension ParsedArguments {
    /// The first operand, as the name of a cluster in `/etc/raft`.
    func instanceName() throws(UsageError) -> String {
        guard operands[0].isInstanceName else {
            throw mistake(
                "NAME is a word such as web, of 1 to 64 letters, digits, dots, underscores or "
                    + "hyphens, not \(operands[0].printable)")
        }
        return operands[0]
    }
}
