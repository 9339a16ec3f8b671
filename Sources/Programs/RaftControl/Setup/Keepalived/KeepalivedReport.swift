internal import RaftResources

/// What a running keepalived says about its VRRP instances, in the file that it writes on SIGUSR1.
///
/// While raft holds an address, the machine does not show whether keepalived would hold it too, and
/// keepalived's log names no address. The report saves an outage when keepalived is misconfigured.
/// It never proves a hand-over; only the addresses themselves do, after raft has let go.
struct KeepalivedReport: Equatable {
    /// The state of a VRRP instance.
    enum State: String {
        case master = "MASTER"
        case backup = "BACKUP"
        /// The instance has failed, or is in any other state that does not lead to MASTER.
        case fault = "FAULT"
    }

    /// The state of the instance that manages an address, keyed by `FloatingAddress.host`.
    private(set) var states: [String: State] = [:]

    /// Parses the file, and returns `nil` if it is incomplete or lists no address.
    init?(_ text: String) {
        let section = text.split(separator: "\n").drop { $0 != "------< VRRP Topology >------" }
            .dropFirst()
        guard let end = section.firstIndex(where: { $0.hasPrefix("------<") }) else { return nil }
        var state = State.fault
        var isInAddressList = false
        for line in section[..<end] {
            let words = line.split(separator: " ").map(String.init)
            // The items of a list are indented further than the fields of an instance.
            guard line.hasPrefix("    ") else {
                isInAddressList = words.starts(with: ["Virtual", "IP"])
                if words.dropLast() == ["State", "="] {
                    state = State(rawValue: words[2]) ?? .fault
                }
                continue
            }
            if isInAddressList, let address = words.first.flatMap(FloatingAddress.init) {
                states[address.host] = state
            }
        }
        if states.isEmpty { return nil }
    }

    /// The addresses for which keepalived is MASTER.
    var heldAddresses: [FloatingAddress] {
        states.filter { $0.value == .master }.keys.sorted().compactMap(FloatingAddress.init)
    }

    /// Returns the first of the addresses that no instance manages.
    func firstUnknown(of addresses: [FloatingAddress]) -> FloatingAddress? {
        addresses.first { states[$0.host] == nil }
    }

    /// Returns the first of the addresses whose instance is in none of the given states.
    func first(of addresses: [FloatingAddress], notIn wanted: [State]) -> FloatingAddress? {
        addresses.first { address in !wanted.contains { $0 == states[address.host] } }
    }
}
