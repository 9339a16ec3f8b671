internal import Raft
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftJSON
internal import RaftPOSIX

/// `/etc/raft/NAME.json` as `init` and `update` edit it; whatever their words do not name stays.
struct Layout {
    private var json: JSONValue

    /// Whether two different hosts are one machine.
    var areOneMachine: (PeerAddress, PeerAddress) -> Bool = { _, _ in false }

    static let flags: [Flag] = [.port, .witness, .prefer, .electionTimeout]
    private static let usualPort: UInt16 = 7001
    private static let timeouts = "electionTimeoutMilliseconds"

    /// The removed peers, and a priority before `--prefer`: comments, which version 0.3.0 passes on.
    private static let (former, unpreferred) = ("_former", "_priority")

    init(_ text: String) { json = (try? JSONParser.value(of: text.systemBytes)) ?? .null }

    private var peers: [JSONValue] {
        get { json["peers"]?.elements ?? [] }
        set { json["peers"] = .list(newValue) }
    }

    private var timeout: UInt64 {
        json[Self.timeouts]?.numbers?.first
            ?? UInt64(Timing().electionTimeout.lowerBound.milliseconds)
    }

    // MARK: Editing

    /// The text of the file after these words; `nil` if they change nothing.
    func text(after arguments: ParsedArguments, _ record: MembershipRecord? = nil)
        throws(UsageError) -> String?
    {
        var new = self
        try new.setTiming(arguments)
        try new.setMachines(arguments, record)
        try new.setPriorities(arguments)
        guard new.json != json else { return nil }
        let lines = new.json.members.map { member in
            let rows = member.value.elements.map {
                "    { \("\($0)".dropFirst().dropLast()) }"
            }
            let isTable = ["peers", Self.former].contains(member.key)
            return "  \(member.key.quoted): "
                + (isTable ? "[\n\(rows.joined(separator: ",\n"))\n  ]" : "\(member.value)")
        }
        return "{\n\(lines.joined(separator: ",\n"))\n}\n"
    }

    private mutating func setTiming(_ arguments: ParsedArguments) throws(UsageError) {
        let range = Timing().heartbeatInterval * 2...Timing.longestPromise
        let given = try arguments.duration(.electionTimeout, in: range, unit: .milliseconds)
        let isNew = given.map { $0.milliseconds != timeout } ?? arguments.removes(.electionTimeout)
        guard isNew || peers.isEmpty else { return }
        let new = Timing(shortestTimeout: given ?? Timing.recommendedTimeout).electionTimeout
        json[Self.timeouts] = .list(
            [new.lowerBound, new.upperBound].map { .number("\($0.milliseconds)") })
    }

    /// A witness that is not among the machines comes after them.
    private mutating func setMachines(_ arguments: ParsedArguments, _ record: MembershipRecord?)
        throws(UsageError)
    {
        let port =
            try arguments.number(.port, in: 1...65_535).map { UInt16($0) }
            ?? (arguments.removes(.port) ? Self.usualPort : nil)
        let named = try arguments.operands.dropFirst().map(arguments.machine)
        var known = everyPeer(with: record)
        var new = named.isEmpty ? peers : []
        for (place, machine) in try (named + arguments.values(.witness).map(arguments.machine))
            .enumerated()
        {
            guard index(of: machine, in: new) == nil else {
                if place >= named.count { continue }
                throw arguments.mistake("\(machine.host) is named twice")
            }
            if index(of: machine, in: known) == nil {
                let last = known.compactMap(\.id).filter { $0 <= Term.last.number }.max() ?? 0
                known.append(JSONValue(id: last + 1, address: "\(machine)"))
            }
            var peer = known[index(of: machine, in: known) ?? 0]
            let model = peers.contains(peer) ? peer : peers.first
            peer.address = machine.at(model?.address?.port ?? Self.usualPort)
            new.append(peer)
        }
        if let port {
            for index in new.indices { new[index].address = new[index].address?.at(port) }
        }
        guard Set(new) != Set(peers) else { return }
        peers = new
        let gone = known.filter { !new.map(\.id).contains($0.id) }
        json[Self.former] = gone.isEmpty ? nil : .list(gone)
    }

    /// One entry for each id that was ever used; only the record has a peer that was removed by hand.
    private func everyPeer(with record: MembershipRecord?) -> [JSONValue] {
        let recorded =
            record?.members.map { JSONValue(id: $0.id.number, address: $0.address) } ?? []
        var ids: Set<UInt64?> = [nil]
        return (peers + (json[Self.former]?.elements ?? []) + recorded)
            .filter { ids.insert($0.id).inserted }
    }

    private func index(of machine: PeerAddress, in list: [JSONValue]) -> Int? {
        list.firstIndex { $0.address?.at(machine.port) == machine }
            ?? list.firstIndex { $0.address.map { areOneMachine($0, machine) } == true }
    }

    private mutating func setPriorities(_ arguments: ParsedArguments) throws(UsageError) {
        let witnesses = try arguments.values(.witness).map(arguments.machine)
            .map { index(of: $0, in: peers) }
        if arguments.removes(.prefer) { json["preempt"] = nil }
        for (index, peer) in peers.enumerated() {
            let before = arguments.removes(.prefer) ? peer[Self.unpreferred]?.number : nil
            let promoted: UInt64? = peer.priority == 0 && arguments.removes(.witness) ? 1 : nil
            guard let new = witnesses.contains(index) ? 0 : before ?? promoted else { continue }
            (peers[index].priority, peers[index][Self.unpreferred]) = (new, nil)
        }
        guard let name = arguments.value(.prefer) else { return }
        guard let index = index(of: try arguments.machine(name), in: peers),
            !witnesses.contains(index)
        else { throw arguments.refusal(.prefer, "a machine that runs the service", name) }
        prefer(index)
    }

    private mutating func prefer(_ chosen: Int) {
        json["preempt"] = .bool(true)
        let rival = peers.indices.filter { $0 != chosen }.map { peers[$0].priority }.max() ?? 0
        let top = min(
            max(2, rival + 1, peers[chosen].priority), UInt64(Membership.priorityRange.upperBound))
        for (index, peer) in peers.enumerated() where (peer.priority == top) != (index == chosen) {
            peers[index].priority = index == chosen ? top : top - 1
            peers[index][Self.unpreferred] =
                peer[Self.unpreferred] ?? .number("\(max(1, peer.priority))")
        }
    }

    // MARK: Describing

    /// The machines and flags that `init` would take for this file, for a shell.
    var phrases: [String] {
        let highest = peers.filter { $0.priority > 1 && $0.priority == peers.map(\.priority).max() }
        let preferred = json["preempt"] == .bool(true) && highest.count == 1 ? highest : []
        let ports = Set(peers.compactMap(\.address?.port))
        return [
            peers.map(\.host), peers.filter { $0.priority == 0 }.map { "--witness \($0.host)" },
            preferred.map { "--prefer \($0.host)" },
            ports.filter { ports.count == 1 && $0 != Self.usualPort }.map { "--port \($0)" },
            ["--election-timeout \(timeout % 1_000 == 0 ? "\(timeout / 1_000)s" : "\(timeout)ms")"],
        ].flatMap(\.self)
    }

    /// The settings that ``phrases`` can miss.
    var otherSettings: [String] {
        json.members.filter { !["peers", Self.former, Self.timeouts].contains($0.key) }
            .map { "\($0.key.quoted): \($0.value)" }
            + peers.filter { $0.priority > 1 }.map { "priority \($0.priority) for \($0.host)" }
    }
}

// An entry of "peers"; an equal value keeps its spelling.
extension JSONValue {
    fileprivate init(id: UInt64, address: String) {
        self = .object([])
        self["id"] = .number("\(id)")
        self["address"] = .string(address)
    }

    fileprivate var id: UInt64? { self["id"]?.number }
    fileprivate var host: String { address?.host.inShell ?? "" }

    fileprivate var address: PeerAddress? {
        get { try? PeerAddress(self["address"]?.text ?? "") }
        set { if let newValue, newValue != address { self["address"] = .string("\(newValue)") } }
    }

    fileprivate var priority: UInt64 {
        get { self["priority"]?.number ?? 1 }
        set { self["priority"] = newValue == 1 ? nil : .number("\(newValue)") }
    }

    fileprivate var elements: [JSONValue] { if case .list(let all) = self { all } else { [] } }
}

extension PeerAddress {
    fileprivate init?(host: String, port: UInt16) {
        try? self.init(
            host.contains(":") && host.first != "[" ? "[\(host)]:\(port)" : "\(host):\(port)")
    }

    fileprivate func at(_ port: UInt16) -> PeerAddress? { PeerAddress(host: host, port: port) }
}

extension ParsedArguments {
    /// The address of a MACHINE, whose port means nothing.
    fileprivate func machine(_ word: String) throws(UsageError) -> PeerAddress {
        if let address = PeerAddress(host: word, port: 1) { return address }
        throw mistake("a machine is a name or an address without a port, not \(word.printable)")
    }
}
