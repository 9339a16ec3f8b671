internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftPOSIX
internal import RaftResources
internal import RaftWire

/// Checks that cluster files agree with the machines about who and where each machine is.
///
/// A machine is its data directory. So a moved machine must keep its id, and a copy of a data
/// directory must never act as its original. Each check throws an error that ends with the commands
/// that resolve the disagreement.
struct IdentityCheck {
    let state: InstalledClusterState

    /// The cluster file that this machine has now, if it has a readable one.
    let installed: ClusterConfiguration?

    var whereabouts: Whereabouts

    /// Whether the checks are those of `join`, whose errors are usually read on the inviting
    /// machine.
    ///
    /// A command that clears a clone would be harmful there, so the errors say where to run it.
    var isForInvitation = false

    private var machine: String { isForInvitation ? "the invited machine" : "this machine" }
    private var here: String { isForInvitation ? "on the invited machine" : "here" }

    /// Whether the peer has the option `--listen`, so that its address may be a router's.
    private let mayBeBehindNAT: Bool

    /// Whether an answer from a router's address could come from this machine's own peer.
    private let mayHearItself: Bool

    private var name: String { state.paths.name }
    private var cluster: String { installed?.cluster ?? name }

    /// The address under which this machine has known its data's owner so far.
    let ownAddress: PeerAddress?

    /// Looks up the names that the checks need, which are this machine's own and the given ones.
    init(on installation: Installation, names: [PeerAddress] = []) throws {
        let state = installation.installedState
        let installed = try? ClusterConfiguration.load(state.paths.clusterFile)
        var book = AddressBook(in: state.paths.dataDirectory)
        book.floatingHosts +=
            installation.configuredService?.options.addresses.map(\.address.host) ?? []
        ownAddress = state.owner.flatMap { state.address(of: $0, in: installed) }
        let flags = (try? installation.execStartLine())?.machineArguments ?? []
        mayBeBehindNAT = flags.contains { $0.spelling.hasPrefix("--listen") }
        mayHearItself = try mayBeBehindNAT && installation.peerProcessID() != nil
        self.state = state
        self.installed = installed
        whereabouts = try Whereabouts(of: [ownAddress].compactMap(\.self) + names, book)
    }

    // MARK: Copies

    /// The command that takes the cluster off a machine whose data directory is a copy.
    private var commandToClearCopy: String { "raftctl leave \(name) --undo --force" }

    /// The note for `leave --undo`, unless an address shows that this machine is the original.
    var noteAboutOriginal: String? {
        guard let owner = state.owner, let ownAddress else { return nil }
        let addresses = whereabouts.addresses(of: owner, formerly: ownAddress).filter {
            !$0.isLoopback
        }
        let isOriginal = !addresses.isEmpty && addresses.allSatisfy(whereabouts.isLocal)
        return isOriginal
            ? nil
            : "If this disk was copied from \(ownAddress.host), the original must never run again, "
                + "or the service can run twice."
    }

    /// The name or address of the data's owner, if it leads only to another machine.
    ///
    /// A name that does not resolve leads nowhere, and gives `nil`.
    var ownAddressLeadingElsewhere: PeerAddress? {
        guard let ownAddress, whereabouts.resolved[ownAddress]?.isEmpty == false else { return nil }
        return whereabouts.isHere(ownAddress) ? nil : ownAddress
    }

    /// Returns the address of another machine from which the owner of this machine's data answers.
    ///
    /// The owner is also looked for at its address in `file`.
    mutating func findOriginal(alsoAskingAt file: ClusterConfiguration? = nil) throws
        -> SocketAddress?
    {
        guard let owner = state.owner, !mayHearItself else { return nil }
        let elsewhere = [ownAddress, file?.peer(owner)?.address]
            .flatMap { whereabouts.addresses(of: owner, formerly: $0) }
            .filter { !whereabouts.isLocal($0) }
        try whereabouts.ask(at: elsewhere, cluster: cluster)
        return whereabouts.survey.addresses(of: owner, among: elsewhere).first
    }

    /// Throws if `findOriginal(alsoAskingAt:)` finds another machine.
    mutating func checkThatDataIsNoCopy(alsoAskingAt file: ClusterConfiguration? = nil) throws {
        guard let original = try findOriginal(alsoAskingAt: file) else { return }
        throw CommandError(
            "\(machine) has the data of \(ownAddress?.host ?? "a peer"), but that peer answers from "
                + "another machine, at \(original.hostText). So \(machine) is a clone, or was "
                + "replaced. To clear it, run \(here): \(commandToClearCopy)")
    }

    /// Throws if a machine that is said to move still answers, while another one has its new
    /// address.
    mutating func checkThatNoMoveLeadsToCopy(_ moves: [MachineMove]) throws {
        try whereabouts.ask(about: moves, cluster: cluster)
        for move in moves {
            let old = move.old.host
            let new = move.new.host
            let clearing = "clear it by running there: \(commandToClearCopy)"
            switch whereabouts.state(of: move) {
            case .oldIsSilent, .sameMachine, .newIsAbsent: continue
            case .newIsTaken:
                throw CommandError(
                    "\(old) still answers, and so does another peer at \(new). If the machines "
                        + "exchange their addresses, run this command after they have done so")
            case .twoMachines:
                throw CommandError(
                    "\(old) still answers, and \(new) is another machine. If \(new) is a clone of "
                        + "\(old), \(clearing)")
            case .perhapsTwoMachines:
                throw CommandError(
                    "\(old) still answers, and \(new) seems to be another machine. If they are "
                        + "one machine, run this command there. If \(new) is a clone of \(old), "
                        + clearing)
            }
        }
    }

    // MARK: Machines that have moved without saying so

    /// Returns whether this machine's peer could listen under the given name.
    private func mayRunHere(at address: PeerAddress) -> Bool {
        whereabouts.isHere(address)
            || whereabouts.book.addresses(
                of: "\(address)", found: whereabouts.resolved[address] ?? []
            )
            .contains(where: whereabouts.isLocal)
    }

    /// Returns the other peer that `file` has on this machine in place of the data's owner.
    private func impostor(in file: ClusterConfiguration) -> ClusterConfiguration.Peer? {
        let here = file.peers.filter { whereabouts.isHere($0.address) }
        return here.contains { $0.id == state.owner } ? nil : here.first
    }

    /// Throws if `file` takes this machine for another peer, or expects it at an address that it
    /// does not have.
    func checkThatDataMatches(_ file: ClusterConfiguration) throws {
        guard let owner = state.owner, let known = file.peer(owner)?.address ?? ownAddress else {
            return
        }
        let source = isForInvitation ? "the invitation" : state.paths.clusterFile
        let place = isForInvitation ? "on the inviting machine" : "here"
        func advice(toMoveTo new: PeerAddress) -> String {
            var command = [MachineMove(id: owner, old: known, new: new)].updateCommand(for: name)
            if let other = file.peers.first(where: { $0.address == new && $0.id != owner }),
                state.voters.contains(other.id)
            {
                command += " --move \(new.host.shellQuoted)=ITS-NEW-ADDRESS"
            }
            return "run this \(place): \(command) --everywhere"
        }
        if let other = impostor(in: file) {
            throw CommandError(
                "\(machine) has the data of \(known.host), but \(source) takes it for "
                    + "\(other.address.host). If its disk is a clone, clear it \(here) with "
                    + "\(commandToClearCopy) first. If it is \(known.host) under a new name or "
                    + "address, \(advice(toMoveTo: other.address))")
        }
        guard file.peer(owner) != nil, !mayRunHere(at: known), !mayBeBehindNAT,
            let current = currentAddress(replacing: known, in: file)
        else { return }
        throw CommandError(
            "\(source) expects \(machine) at \(known.host), which does not lead to it. If that is "
                + "only a matter of time, run this again later. If \(machine) is now "
                + "\(current.host), \(advice(toMoveTo: current))")
    }

    /// Guesses the name or address under which the other machines can reach this one.
    private func currentAddress(replacing old: PeerAddress, in file: ClusterConfiguration)
        -> PeerAddress?
    {
        if let ownAddress, ownAddress != old, whereabouts.isHere(ownAddress) { return ownAddress }
        if old.isName, let named = PeerAddress(host: ThisProcess.hostName ?? "", port: old.port),
            named != old, (try? Whereabouts(of: [named], whereabouts.book))?.isHere(named) == true
        {
            return named
        }
        let routes = file.peers.flatMap { whereabouts.resolved[$0.address] ?? [] }
            .compactMap(\.localSourceAddress)
        return (routes + whereabouts.machineAddresses).first(where: whereabouts.book.mayRemember)
            .flatMap { PeerAddress(host: $0.hostText, port: old.port) }
    }

    /// Returns the moves that a new list of machines mistakes for new machines.
    ///
    /// These are the newcomers in `file` that turn out to be listed members.
    mutating func findHiddenMoves(in file: ClusterConfiguration) throws -> [MachineMove] {
        guard let installed else { return [] }
        let newcomers = file.peers.filter { installed.peer($0.id) == nil }
        let addresses = newcomers.flatMap { whereabouts.resolved[$0.address] ?? [] }
        try whereabouts.ask(at: addresses, cluster: cluster)
        return newcomers.compactMap { newcomer in
            let isThisMachine = impostor(in: file)?.id == newcomer.id
            guard let id = isThisMachine ? state.owner : member(answeringAt: newcomer.address),
                let old = installed.peer(id)?.address
            else { return nil }
            return MachineMove(id: id, old: old, new: newcomer.address)
        }
    }

    /// Returns the member that answers at an address with the disk that it is known to have.
    private func member(answeringAt address: PeerAddress) -> NodeID? {
        whereabouts.resolved[address]?.compactMap { whereabouts.survey.reports[$0] }.first {
            report in
            let disk = report.configuration?.membershipHeader?.disk
            return state.record?.hasVoter(report.id, disk: disk) ?? true
        }?.id
    }
}
