internal import RaftPOSIX
internal import Raft
internal import RaftResources
internal import RaftService

/// Watches this machine's network interfaces for changes that affect the floating IP addresses.
///
/// The watch reports whether the machine could serve on those addresses, and whether it currently
/// has any of them.
struct NetworkInterfaceWatch {
    private struct Status {
        var problem: String?
        var isPresent = false
    }

    private var addresses: [FloatingAddress] = []
    private var reader: NetworkReader<Status>?
    private var status = Status()

    /// Creates an inactive watch, for a peer without floating addresses.
    init() {}

    init(_ addresses: [FloatingAddress]) throws(SystemError) {
        self.addresses = addresses
        reader = addresses.isEmpty ? nil : try NetworkReader { Self.readStatus(of: addresses) }
    }

    /// The descriptor that becomes readable when `advance(at:)` has something to do.
    ///
    /// The value is `nil` if there are no floating addresses to watch.
    var descriptor: CInt? { reader?.descriptor }

    /// Checks the network interfaces before the event loop begins, which may block.
    mutating func checkAtStartup() -> [ServiceInput] { update(to: Self.readStatus(of: addresses)) }

    /// Checks the network interfaces in the background, and returns an input for each change.
    mutating func advance(at now: Instant) -> [ServiceInput] {
        guard let new = reader?.advance(at: now) else { return [] }
        return update(to: new)
    }

    private mutating func update(to new: Status) -> [ServiceInput] {
        var inputs: [ServiceInput] = []
        if new.problem != status.problem { inputs.append(.networkChanged(problem: new.problem)) }
        if new.isPresent != status.isPresent {
            inputs.append(.addressChanged(isPresent: new.isPresent))
        }
        status = new
        return inputs
    }

    private static func readStatus(of addresses: [FloatingAddress]) -> Status {
        let network = LocalNetwork()
        return Status(
            problem: addresses.lazy.compactMap(network.problem).first,
            isPresent: addresses.contains(where: network.has))
    }
}
