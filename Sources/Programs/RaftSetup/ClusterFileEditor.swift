internal import Raft
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftJSON
internal import RaftPOSIX

/// Applies the arguments of `raftctl init` or `update` to the cluster file, `/etc/raft/NAME.json`.
///
/// It edits the file as JSON, so that settings that the arguments do not mention are preserved. It
/// can also do the reverse, and describe a cluster file as the arguments that would produce it.
///
/// A machine keeps its id for good. Suppose that db1, db2 and db3 are peers 1, 2 and 3. The command
/// `raftctl update web db1 db2 db4` moves db3 to the file's list of former peers, and makes db4
/// peer 4. If db3 is added again later, it is peer 3 again.
struct ClusterFileEditor {
    private var json: JSONValue

    /// Decides whether two different host names or addresses refer to the same machine.
    var isSameMachine: (PeerAddress, PeerAddress) -> Bool = { _, _ in false }

    /// The flags of `init` and `update` that change the cluster file.
    static let flags: [Flag] = [.port, .witness, .prefer, .electionTimeout]
    private static let defaultPort: UInt16 = 7001
    private static let electionTimeoutKey = "electionTimeoutMilliseconds"

    /// The JSON key that stores a peer's original priority when `--prefer` changes it.
    ///
    /// The leading underscore makes `raftd` treat the key as a comment instead of rejecting it.
    private static let originalPriorityKey = "_priority"

    init(_ text: String) { json = (try? JSONParser.parseValue(text.systemBytes)) ?? .null }

    var text: String { json.clusterFileText }

    var peers: [JSONValue] {
        get { json["peers"]?.elements ?? [] }
        set { json["peers"] = .list(newValue) }
    }

    var formerPeers: [JSONValue] {
        get { json[JSONValue.formerPeersKey]?.elements ?? [] }
        set {
            guard newValue != formerPeers else { return }
            json[JSONValue.formerPeersKey] = newValue.isEmpty ? nil : .list(newValue)
        }
    }

    /// The lower bound of the election timeout in the cluster file, in milliseconds.
    private var timeout: UInt64 {
        json[Self.electionTimeoutKey]?.numbers?.first
            ?? UInt64(Timing().electionTimeout.lowerBound.milliseconds)
    }

    // MARK: Editing

    /// Applies the arguments of `init` or `update`, and returns the new text of the cluster file.
    ///
    /// The result is `nil` if the arguments change nothing. `record` is the cluster membership that
    /// this machine has saved. The peer ids in `record` are taken, so a new machine never gets one
    /// of them. `moves` come first, so the other arguments use the machines' new names.
    func editedText(
        applying arguments: ParsedArguments, _ record: MembershipRecord? = nil,
        moves: [MachineMove] = []
    ) throws(UsageError) -> String? {
        var new = self
        new.apply(moves, record)
        try new.setTiming(arguments)
        try new.setMachines(arguments, record)
        try new.setPriorities(arguments)
        return new.json == json ? nil : new.text
    }

    /// Sets the election timeout from `--election-timeout`.
    ///
    /// Without that flag, a new cluster file gets the recommended timeout. `--without
    /// election-timeout` also restores the recommended timeout.
    private mutating func setTiming(_ arguments: ParsedArguments) throws(UsageError) {
        let range = Timing().heartbeatInterval * 2...Timing.longestMinimumTimeout
        let given = try arguments.durationValue(.electionTimeout, in: range, unit: .milliseconds)
        let isNew =
            given.map { $0.milliseconds != timeout } ?? arguments.removesSetting(.electionTimeout)
        guard isNew || peers.isEmpty else { return }
        let new = Timing(shortestTimeout: given ?? Timing.recommendedTimeout).electionTimeout
        json[Self.electionTimeoutKey] = .list(
            [new.lowerBound, new.upperBound].map { .number("\($0.milliseconds)") })
    }

    /// Applies the MACHINE operands, `--witness` and `--port` to the list of peers.
    ///
    /// A witness that is not listed as a MACHINE is added at the end.
    private mutating func setMachines(_ arguments: ParsedArguments, _ record: MembershipRecord?)
        throws(UsageError)
    {
        let port =
            try arguments.number(.port, in: 1...65_535).map { UInt16($0) }
            ?? (arguments.removesSetting(.port) ? Self.defaultPort : nil)
        let named = try arguments.operands.dropFirst().map(arguments.parseMachine)
        var known = allKnownPeers(including: record)
        var new = named.isEmpty ? peers : []
        let witnesses = try arguments.values(.witness).map(arguments.parseMachine)
        for (position, machine) in (named + witnesses).enumerated() {
            guard index(of: machine, in: new) == nil else {
                if position >= named.count { continue }
                throw arguments.usageError("\(machine.host) is named twice")
            }
            if index(of: machine, in: known) == nil {
                let last = known.compactMap(\.id).filter { $0 <= Term.last.number }.max() ?? 0
                known.append(JSONValue(id: last + 1, address: "\(machine)"))
            }
            var peer = known[index(of: machine, in: known) ?? 0]
            let portSource = peers.contains(peer) ? peer : peers.first
            peer.address = machine.withPort(portSource?.address?.port ?? Self.defaultPort)
            new.append(peer)
        }
        if let port {
            for index in new.indices { new[index].address = new[index].address?.withPort(port) }
        }
        guard Set(new) != Set(peers) else { return }
        peers = new
        formerPeers = known.filter { !new.map(\.id).contains($0.id) }
    }

    /// Returns a JSON entry for every peer that the cluster has ever had.
    ///
    /// The entries come from the cluster file's current and former peers, and from the saved
    /// membership in `record`. If the operator has deleted a peer from the file by hand, only
    /// `record` still has it.
    func allKnownPeers(including record: MembershipRecord?) -> [JSONValue] {
        let recorded =
            record?.members.map { JSONValue(id: $0.id.number, address: $0.address) } ?? []
        var ids: Set<UInt64?> = [nil]
        return (peers + formerPeers + recorded)
            .filter { ids.insert($0.id).inserted }
    }

    /// Returns the index of a machine in a list of peers.
    ///
    /// An exact match of the host takes precedence over a match by `isSameMachine`.
    private func index(of machine: PeerAddress, in list: [JSONValue]) -> Int? {
        list.firstIndex { $0.address?.withPort(machine.port) == machine }
            ?? list.firstIndex { $0.address.map { isSameMachine($0, machine) } == true }
    }

    /// Applies `--witness` and `--prefer`, or their removal with `--without`, to the priorities of
    /// the peers.
    private mutating func setPriorities(_ arguments: ParsedArguments) throws(UsageError) {
        let witnesses = try arguments.values(.witness).map(arguments.parseMachine)
            .map { index(of: $0, in: peers) }
        if arguments.removesSetting(.prefer) { json["preempt"] = nil }
        for (index, peer) in peers.enumerated() {
            let restored =
                arguments.removesSetting(.prefer) ? peer[Self.originalPriorityKey]?.number : nil
            let promoted: UInt64? =
                peer.priority == 0 && arguments.removesSetting(.witness) ? 1 : nil
            let isWitness = witnesses.contains(index)
            let priority = isWitness ? 0 : (restored ?? promoted)
            guard let priority else { continue }
            peers[index].priority = priority
            peers[index][Self.originalPriorityKey] = nil
        }
        guard let name = arguments.value(.prefer) else { return }
        guard let index = index(of: try arguments.parseMachine(name), in: peers),
            !witnesses.contains(index)
        else {
            throw arguments.invalidValueError(
                for: .prefer, expected: "a machine that runs the service", found: name)
        }
        setPreferredLeader(at: index)
    }

    /// Turns on preemption, and makes the peer at the given index the only one with the highest
    /// priority.
    ///
    /// Every priority that changes is saved, so that `--without prefer` can restore it.
    private mutating func setPreferredLeader(at chosen: Int) {
        json["preempt"] = .bool(true)
        let highestOther =
            peers.indices.filter { $0 != chosen }.map { peers[$0].priority }.max() ?? 0
        let top = min(
            max(2, highestOther + 1, peers[chosen].priority),
            UInt64(Membership.priorityRange.upperBound))
        for (index, peer) in peers.enumerated() {
            let isChosen = index == chosen
            let hasTopPriority = peer.priority == top
            guard hasTopPriority != isChosen else { continue }
            peers[index].priority = isChosen ? top : top - 1
            peers[index][Self.originalPriorityKey] =
                peer[Self.originalPriorityKey] ?? .number("\(max(1, peer.priority))")
        }
    }

    // MARK: Describing

    /// The machines and flags with which `raftctl init` would create this cluster file, quoted for
    /// a shell.
    var shellArguments: [String] {
        let highest = peers.filter { $0.priority > 1 && $0.priority == peers.map(\.priority).max() }
        let preferred = json["preempt"] == .bool(true) && highest.count == 1 ? highest : []
        let ports = Set(peers.compactMap(\.address?.port))
        return [
            peers.map(\.host), peers.filter { $0.priority == 0 }.map { "--witness \($0.host)" },
            preferred.map { "--prefer \($0.host)" },
            ports.filter { ports.count == 1 && $0 != Self.defaultPort }.map { "--port \($0)" },
            ["--election-timeout \(timeout % 1_000 == 0 ? "\(timeout / 1_000)s" : "\(timeout)ms")"],
        ].flatMap(\.self)
    }

    /// Descriptions of the settings that `shellArguments` may not cover, such as keys that were
    /// added by hand.
    var otherSettings: [String] {
        json.members.filter {
            !["peers", JSONValue.formerPeersKey, Self.electionTimeoutKey].contains($0.key)
        }
        .map { "\($0.key.quoted): \($0.value)" }
            + peers.filter { $0.priority > 1 }.map { "priority \($0.priority) for \($0.host)" }
    }
}

// Accessors for an entry of "peers" in the cluster file. Setting an equal address keeps its
// spelling.
extension JSONValue {
    var id: UInt64? { self["id"]?.number }
    /// The host of this peer entry, quoted for a shell.
    var host: String { address?.host.shellQuoted ?? "" }

    var address: PeerAddress? {
        get { try? PeerAddress(self["address"]?.text ?? "") }
        set { if let newValue, newValue != address { self["address"] = .string("\(newValue)") } }
    }

    fileprivate var priority: UInt64 {
        get { self["priority"]?.number ?? 1 }
        set { self["priority"] = newValue == 1 ? nil : .number("\(newValue)") }
    }

}

extension ParsedArguments {
    /// Parses a MACHINE argument, which is a host name or an IP address.
    ///
    /// The port of the result is only a placeholder.
    func parseMachine(_ word: String) throws(UsageError) -> PeerAddress {
        if let address = PeerAddress(host: word, port: 1) { return address }
        throw usageError("a machine is a name or an address without a port, not \(word.printable)")
    }
}
