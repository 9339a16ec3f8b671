internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftVerdict

/// Puts a `RolloutPlan` into the shell commands and the explanations that `raftctl update` prints.
///
/// People and scripts run every indented line, often as one block, and a shell goes on after a line
/// that fails. So the steps that depend on each other share one line, and every other indented line
/// is safe to run after a failure. A block ends with the status of its last line, so those lines
/// pass an earlier failure on. They do so in a subshell, which does not end the operator's shell.
struct RolloutInstructions {
    let name: String
    let plan: RolloutPlan

    /// Whether the operator has passed `--untried-check` to `update`, to accept a new health check
    /// without testing it.
    ///
    /// The printed `join` commands then need that flag too.
    var isCheckWaived = false

    /// Whether the service has a health check that the leader's `join` may refuse.
    var hasCheck = false

    /// Whether the update changes the service's definition.
    var isServiceNew = false

    /// The arguments with which `update` restores the earlier settings, quoted for a shell.
    var revertingArguments: [String] = []

    /// Whether the update adds a unit to a cluster in which only the address moved.
    ///
    /// `revertingArguments` would then leave that unit gated and disabled on every machine.
    var takesOverServer = false

    /// The manual's procedure that lets a unit run on every machine again.
    static let wayBackToAddress =
        "\"Go back to moving only the address\" in the manual (Changes.md)"

    /// The warnings about machines that do not answer, and about a service that goes untried.
    var warnings: [String] {
        var lines = plan.silentMembers.map {
            "\(host(of: $0)) does not answer, so a restart can cost the majority. When it is back, invite it."
        }
        let blocked = plan.view.peersPossiblyBehindFirewall(among: plan.view.members)
        if !blocked.isEmpty, !plan.silentMembers.isEmpty {
            let names = plan.view.machines.namesJoinedByAnd(blocked)
            lines.append("If raftd is running on \(names), check the firewall there.")
        }
        if !plan.lostMembers.isEmpty {
            lines.append(
                "There is no majority. Recover only if the silent machines are off, and this "
                    + "machine was not removed or replaced. Otherwise the service runs twice.")
        }
        if isServiceNew, plan.skipsServiceTrial {
            lines.append(
                "Warning: the timing changes too, so the commands below do not try the new service "
                    + "before they stop the old one. It is safer to use two updates: run update "
                    + "with the earlier --election-timeout, run the commands that it prints, and "
                    + "then change the timing in a second update.")
        }
        return lines
    }

    /// The indented commands, followed by their explanations and the way back.
    var lines: [String] { commands.map { "  \($0)" } + (remarks.isEmpty ? [] : [""] + remarks) }

    /// The command lines for the operator, in the order in which they must be run.
    var commands: [String] {
        let catchUps = plan.silentMembers.map { id in
            "earlier=$? && \(chain(checkTrial + plan.catchUpSteps(for: id))) && (exit $earlier)"
        }
        return [chain(plan.steps)] + undrainLine + catchUps
    }

    private func chain(_ steps: [RolloutPlan.Step]) -> String {
        steps.map { command(for: $0).line }.joined(separator: " && ")
    }

    /// The line that leaves no machine drained, if the steps drain any.
    ///
    /// It prints nothing, so that the error of a failed step remains the last output.
    private var undrainLine: [String] {
        guard !drainedPeers.isEmpty else { return [] }
        // Under `set -e`, a machine that is down must not keep the next one drained.
        let undrains = drainedPeers.map { "\(command(for: .undrain($0)).line) >/dev/null" }
        return ["(earlier=$?; \(undrains.joined(separator: " || true; ")); exit $earlier)"]
    }

    /// The step that keeps a check that the leader refuses from reaching a silent machine.
    var checkTrial: [RolloutPlan.Step] {
        guard hasCheck, !isCheckWaived, let leader = plan.leader, leader != plan.ownID,
            plan.file.peer(leader) != nil
        else { return [] }
        return [.invite(leader)]
    }

    private var drainedPeers: [NodeID] {
        plan.steps.compactMap { if case .drain(let id) = $0 { id } else { nil } }
    }

    private var remarks: [String] {
        var lines: [String] = []
        for case .transfer(let id) in plan.steps {
            let event =
                plan.view.setup == .address ? "the address will arrive" : "the service will start"
            lines.append(
                "\(host(of: id)) is preferred, so \(event) twice: on another machine, "
                    + "and then on \(host(of: id)) again.")
        }
        if !drainedPeers.isEmpty {
            lines.append(
                "If the first line fails, still run the second, so that no machine stays drained."
            )
        }
        let restartsPeer = plan.steps.contains { if case .restart = $0 { true } else { false } }
        if takesOverServer {
            lines.append("To go back, follow \(Self.wayBackToAddress).")
        } else if restartsPeer {
            lines += revertingAdvice
        }
        return lines
    }

    /// The line that says how to restore the earlier settings, or no line if none has changed.
    var revertingAdvice: [String] {
        guard !revertingArguments.isEmpty else { return [] }
        let command = "raftctl update \(name) \(revertingArguments.joined(separator: " "))"
        return ["To go back, run this and the commands that it prints: \(command)"]
    }

    func command(for step: RolloutPlan.Step) -> RolloutCommand {
        switch step {
        case .invite(let id):
            .invite(remoteHost(of: id), to: name, flags: isCheckWaived ? [.untriedCheck] : [])
        case .waitForMembers: .waiting("members --wait", for: name)
        case .recover(let gone):
            .raftctl("recover --gone \(gone.map(host).joined(separator: ","))", for: name)
        case .restart(let id):
            RolloutCommand(host: remoteHost(of: id), text: "systemctl restart raftd@\(name)")
        case .drain(let id): .raftctl("drain \(host(of: id))", for: name)
        case .undrain(let id): .raftctl("undrain \(host(of: id))", for: name)
        case .transfer(let id): .raftctl("transfer --to \(host(of: id))", for: name)
        case .waitForLeader: .waiting("wait", for: name)
        case .waitUntilReady: .waiting("wait --ready", for: name)
        case .leave(let id): RolloutCommand(host: remoteHost(of: id), text: "raftctl leave \(name)")
        }
    }

    /// Returns a peer's host, or `nil` if it is this machine.
    func remoteHost(of id: NodeID) -> String? { id == plan.ownID ? nil : plainHost(of: id) }

    /// Returns a peer's host, quoted for a shell.
    private func host(of id: NodeID) -> String { plainHost(of: id).shellQuoted }

    private func plainHost(of id: NodeID) -> String {
        (plan.file.peer(id)?.address ?? plan.view.address(of: id))?.host ?? "\(id)"
    }
}
