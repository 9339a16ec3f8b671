internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftPOSIX
internal import RaftWire

/// Where some names lead from this machine, and which peers answer there.
///
/// A copy of a data directory has the same peer id, disk id and key as its original. The setup
/// commands can only tell the two apart by seeing them on two machines.
struct Whereabouts {
    /// What can be seen of a machine that is said to move.
    enum MoveState: Equatable {
        /// The peer does not answer at its old address.
        case oldIsSilent
        /// The peer answers at its old address, and the new one leads to the same machine.
        case sameMachine
        /// The peer answers at its old address, and no machine has the new one yet.
        case newIsAbsent
        /// The peer answers at its old address, and a different peer at the new one.
        case newIsTaken
        /// The peer answers at its old address, and another machine has the new one.
        case twoMachines
        /// The peer answers at its old address, and some remote machine has the new one.
        case perhapsTwoMachines
    }

    var machineAddresses: [SocketAddress] = []

    /// The usable results of the lookups.
    var resolved: [PeerAddress: [SocketAddress]] = [:]

    /// The addresses that this machine's peer remembers.
    var book = AddressBook()

    var survey = AddressSurvey()

    /// The Ethernet addresses of the surveyed machines on this machine's own networks.
    var hardwareAddresses: [SocketAddress: String] = [:]

    /// Returns whether a name or an address leads to this machine.
    func isHere(_ address: PeerAddress) -> Bool {
        resolved[address]?.contains(where: isLocal) == true
    }

    func isLocal(_ address: SocketAddress) -> Bool { address.isLocal(among: machineAddresses) }

    /// Returns the addresses that a peer had under the name `old`, as far as this machine knows.
    func addresses(of id: NodeID, formerly old: PeerAddress?) -> [SocketAddress] {
        (old.flatMap { resolved[$0] } ?? []) + book.entries.filter { $0.id == id }.map(\.address)
    }

    func state(of move: MachineMove) -> MoveState {
        let answering = survey.addresses(
            of: move.id, among: addresses(of: move.id, formerly: move.old))
        guard !answering.isEmpty else { return .oldIsSilent }
        guard let original = answering.first(where: { !isOnNewMachine($0, of: move) }) else {
            return .sameMachine
        }
        let occupants = resolved[move.new]?.compactMap { survey.reports[$0]?.id } ?? []
        if occupants.contains(where: { $0 != move.id }) { return .newIsTaken }
        if isHere(move.new) { return .twoMachines }
        guard resolved[move.new]?.contains(where: survey.hasMachine) == true else {
            return .newIsAbsent
        }
        return isLocal(original) ? .twoMachines : .perhapsTwoMachines
    }

    /// Returns whether a moved peer fails to answer where it used to be.
    ///
    /// An answer under the old name is not enough. On a copy of db3, `127.0.1.1 db3` makes the copy
    /// itself answer, and a DHCP server may give the name to the copy too.
    func isSilentAtOldAddress(_ move: MachineMove) -> Bool {
        let remembered = book.entries.filter { $0.id == move.id && !isLocal($0.address) }
        return state(of: move) == .oldIsSilent
            || remembered.contains { survey.reports[$0.address]?.id != move.id }
    }

    /// Returns whether one of a peer's old addresses belongs to the machine with its new name.
    private func isOnNewMachine(_ address: SocketAddress, of move: MachineMove) -> Bool {
        guard !isLocal(address), !isHere(move.new) else {
            return isLocal(address) && isHere(move.new)
        }
        let old = resolved[move.old] ?? []
        let new = resolved[move.new] ?? []
        let hasSameName = old.contains(address) && old.contains(where: new.contains)
        let hasSameInterface = hardwareAddresses[address].map { hardware in
            new.contains { hardwareAddresses[$0] == hardware }
        }
        return new.contains(address) || hasSameName || hasSameInterface == true
    }
}

extension Whereabouts {
    /// How long to wait for a machine to react.
    private static let timeout = Duration.seconds(1)

    /// Looks up the names.
    init(of names: [PeerAddress], _ book: AddressBook) throws {
        let resolver = try NameResolver.resolving(names, book)
        self.init(machineAddresses: try SocketAddress.ownAddresses(), book: book)
        for name in names { resolved[name] = resolver.resolvedAddresses(of: name) }
    }

    /// Asks which peer of the cluster answers at each of the addresses.
    mutating func ask(at addresses: [SocketAddress], cluster: String) throws {
        let found = try AddressSurvey(of: addresses, cluster: cluster, timeout: Self.timeout)
        survey.reports.merge(found.reports) { $1 }
        survey.closedPorts.formUnion(found.closedPorts)
        for address in addresses where found.hasMachine(at: address) && !isLocal(address) {
            let neighbour = try? CompletedProgram(
                running: "ip", ["neighbour", "show", "to", address.hostText])
            let words = neighbour?.output.split(whereSeparator: \.isWhitespace) ?? []
            hardwareAddresses[address] = words.drop { $0 != "lladdr" }.dropFirst().first
                .map(String.init)
        }
    }

    /// Asks at the old and the new addresses of machines that are said to move.
    mutating func ask(about moves: [MachineMove], cluster: String) throws {
        let addresses = moves.flatMap {
            self.addresses(of: $0.id, formerly: $0.old) + (resolved[$0.new] ?? [])
        }
        try ask(at: addresses, cluster: cluster)
    }
}
