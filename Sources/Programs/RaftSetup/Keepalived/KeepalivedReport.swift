internal import RaftPOSIX
internal import RaftResources

/// What a running keepalived says about itself, in the files that it writes on SIGUSR1.
///
/// Unlike keepalived.conf, these files have all includes and conditions resolved, and show only what
/// is in force. They never prove a hand-over; only the addresses themselves do.
struct KeepalivedReport {
    /// The state of a VRRP instance.
    enum State: String {
        case master = "MASTER"
        case backup = "BACKUP"
        /// The instance has failed, or is in any other state that does not lead to MASTER.
        case fault = "FAULT"
    }

    /// An address of a VRRP instance.
    struct VirtualAddress {
        /// The address with its prefix, and with an interface that outlasts keepalived.
        let floating: FloatingAddress
        let state: State

        /// keepalived's description, such as `10.0.1.99/24 dev eth0 scope global no_track set`.
        fileprivate let words: [String]

        /// Whether keepalived believes that the address is there, and so will also remove it.
        var isSet: Bool {
            state == .master && words.last(where: { !$0.hasSuffix("_set") }) == "set"
        }

        /// The arguments with which `ip address` adds the address in the way that keepalived does.
        var ipArguments: [String] {
            let own = ["use_vmac", "-nodad", "no_track", "set", "iptable_set", "nftable_set"]
            let arguments = words.filter { !own.contains($0) }.flatMap { word in
                word == "deprecated" ? ["preferred_lft", "0"] : [word.withoutParentInterface]
            }
            return arguments + (floating.address.family == .ipv6 ? ["nodad"] : [])
        }
    }

    /// A line such as `State = MASTER`, or a heading with the items that are indented below it.
    struct Field {
        let name: String
        let value: String
        var items: [[String]] = []
    }

    let fields: [Field]
    private(set) var addresses: [VirtualAddress] = []

    /// Parses the joined text of keepalived's files.
    init(_ text: String) {
        var fields: [Field] = []
        for line in text.split(separator: "\n") {
            let words = line.split(separator: " ").map(String.init)
            if line.hasPrefix("    "), !fields.isEmpty {
                fields[fields.count - 1].items.append(words)
            } else {
                fields.append(Field(words))
            }
        }
        self.fields = fields
        let parents = parentsOfOwnInterfaces
        var state = State.fault
        for field in fields {
            if field.name == "State" { state = State(rawValue: field.value) ?? .fault }
            guard ["Virtual IP", "Virtual IP Excluded"].contains(field.name) else { continue }
            for words in field.items {
                guard let device = words.drop(while: { $0 != "dev" }).dropFirst().first else {
                    continue
                }
                let name = device.withoutParentInterface
                guard let floating = FloatingAddress("\(words[0])%\(parents[name] ?? name)") else {
                    continue
                }
                addresses.append(VirtualAddress(floating: floating, state: state, words: words))
            }
        }
    }

    /// The parent of each interface that keepalived has created, as for `use_vmac`.
    private var parentsOfOwnInterfaces: [String: String] {
        var parents: [String: String] = [:]
        var own: Set<String> = []
        var interface = ""
        for field in fields {
            if field.name == "Name" { interface = field.value }
            if field.name == "I/f created by keepalived" { own.insert(interface) }
            if field.name.hasSuffix("underlying interface") {
                parents[interface] = String(field.value.prefix { $0 != "," })
            }
        }
        return parents.filter { own.contains($0.key) }
    }

    /// Returns the entry for an address, or `nil` if no instance manages it.
    subscript(address: FloatingAddress) -> VirtualAddress? {
        addresses.first { $0.floating.address == address.address }
    }

    /// Returns the first of the addresses whose instance is in none of the given states.
    func first(of addresses: [FloatingAddress], notIn wanted: [State]) -> FloatingAddress? {
        addresses.first { address in !wanted.contains { $0 == self[address]?.state } }
    }
}

extension KeepalivedReport.Field {
    /// Parses `NAME = VALUE`, `NAME :`, `NAME (COUNT):` or `------< NAME >------`.
    fileprivate init(_ line: [String]) {
        let words = line.filter { !["------<", ">------"].contains($0) }
        let name = words.prefix { !["=", ":"].contains($0) && !$0.hasPrefix("(") }
        let value = words.dropFirst(name.count + 1)
        self.init(name: name.joined(separator: " "), value: value.joined(separator: " "))
    }
}

extension String {
    /// The name of an interface that keepalived has written as in `vrrp.51@eth0`.
    fileprivate var withoutParentInterface: String { String(prefix { $0 != "@" }) }
}
