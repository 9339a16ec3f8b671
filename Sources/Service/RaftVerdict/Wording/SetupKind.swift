internal import RaftCommandLine
package import RaftClient
internal import RaftWire

/// What moves with the leadership, which decides how messages speak of it.
package enum SetupKind: Hashable, Sendable {
    /// The leader runs a unit or a command.
    case service
    /// The user's server runs on every machine, and the leader holds a floating address.
    case address

    package init(isAddressOnly: Bool) { self = isAddressOnly ? .address : .service }

    /// The thing that moves, as in "moving the address back to db1".
    package var subject: String { self == .address ? "the address" : "the service" }

    /// The words before the leader's name, as in "the address is on db1".
    package var isOn: String { self == .address ? "the address is on" : "the service runs on" }

    /// What a leader does, as in "only db2 could hold the address".
    package var keep: String { self == .address ? "hold the address" : "run the service" }

    /// The same after a singular subject, as in "a witness never holds the address".
    package var keeps: String { self == .address ? "holds the address" : "runs the service" }

    /// What a new leader does, as in "db2 cannot take the address".
    package var take: String { self == .address ? "take the address" : "start the service" }

    /// The user's program on one machine, as in "the server on db2 fails its check".
    package var program: String { self == .address ? "the server" : "the service" }

    package func starting(on machine: String) -> String {
        self == .address
            ? "\(machine) is taking the address" : "the service is starting on \(machine)"
    }

    package func stopping(on machine: String) -> String {
        self == .address
            ? "\(machine) is giving up the address" : "the service is stopping on \(machine)"
    }
}

extension ClusterView {
    /// The leader's kind of setup or, failing that, another peer's.
    ///
    /// The peers can differ while an update is under way.
    package var setup: SetupKind {
        SetupKind(isAddressOnly: representativeCommand?.isAddressOnly == true)
    }

    /// The floating addresses as the start of a sentence, such as "10.0.1.99 is".
    package var addressesAre: String {
        let addresses = representativeCommand?.addresses?.printable ?? ""
        return addresses.contains(" " as Character) ? "the addresses are" : "\(addresses) is"
    }

    private var representativeCommand: CommandReport? {
        leaderReport?.command ?? reports.lazy.compactMap(\.command).first
    }
}
