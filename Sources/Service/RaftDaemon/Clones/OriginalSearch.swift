internal import Raft
internal import RaftPOSIX
internal import RaftServer

/// Decides when a running peer has to ask whether it is a clone, and when it may take part.
///
/// A clone gives itself away because it remembers having listened at an address that it does not
/// have. So does a machine that has merely moved, but only at the clone's former address does the
/// original answer. Silence counts only if the network worked, and a datagram from another peer is
/// the first proof of that.
///
/// Suppose that a copy of peer 3 boots, and remembers 10.0.1.13. It gains the address of `docker0`,
/// and asks in vain. It gains 10.0.1.14, and asks in vain again, because the switch still blocks its
/// port. Then a heartbeat of peer 1 arrives. The copy drops it, asks a last time, and finds its
/// original. After a real move, that last query times out, and the peer takes part.
struct OriginalSearch {
    private enum Trigger {
        case newAddress
        case peerHeard
    }

    /// How often to ask after the start or a new address, while no peer is heard.
    ///
    /// A switch that runs the spanning tree protocol may block a new link for 50 s.
    private static let attemptLimit = 60
    private static let attemptInterval = Duration.seconds(1)

    /// The addresses at which an original has not been ruled out.
    private(set) var formerAddresses: [SocketAddress] = []

    /// The peer's current address book.
    var book: AddressBook

    private let id: NodeID
    private let name: String
    private(set) var machineAddresses: [SocketAddress]
    private var ruledOut: [SocketAddress] = []
    private var attemptsLeft = attemptLimit
    private var nextAttemptTime = Instant.zero
    private var isLastQueryDue = false
    private var runningQuery: Trigger?

    /// Creates the search for the peer that the cluster file lists under `name`.
    init(for id: NodeID, name: String, _ book: AddressBook, machineAddresses: [SocketAddress]) {
        self.id = id
        self.name = name
        self.book = book
        self.machineAddresses = machineAddresses
        updateFormerAddresses()
    }

    /// Whether an original may still be found.
    var isOpen: Bool { !formerAddresses.isEmpty || runningQuery != nil }

    /// Whether the machine has an address from which it could reach another machine.
    var hasNetwork: Bool { machineAddresses.contains(where: book.mayRemember) }

    /// When to ask again, unless another peer is heard first.
    var deadline: Instant? {
        let mayAsk = !formerAddresses.isEmpty && runningQuery == nil && attemptsLeft > 0
        return mayAsk && hasNetwork ? nextAttemptTime : nil
    }

    /// Makes a query due if the machine has gained an address.
    mutating func updateMachineAddresses(_ addresses: [SocketAddress]) {
        let hasGained = Set(addresses).subtracting(machineAddresses).contains(
            where: book.mayRemember)
        machineAddresses = addresses
        guard hasGained else { return }
        updateFormerAddresses()
        isLastQueryDue = false
        attemptsLeft = Self.attemptLimit
        nextAttemptTime = .zero
    }

    /// Returns whether to accept a datagram of another peer, and makes the last query due if not.
    mutating func admitsPeer(at source: SocketAddress) -> Bool {
        guard !formerAddresses.isEmpty, !source.isLocal(among: machineAddresses) else {
            return true
        }
        if runningQuery != .peerHeard { isLastQueryDue = true }
        return false
    }

    /// Returns the addresses at which to ask now, or `nil` if no query is due.
    mutating func beginQuery(at now: Instant) -> [SocketAddress]? {
        guard runningQuery == nil, !formerAddresses.isEmpty else { return nil }
        if isLastQueryDue {
            isLastQueryDue = false
            runningQuery = .peerHeard
        } else if let deadline, now >= deadline {
            attemptsLeft -= 1
            nextAttemptTime = now + Self.attemptInterval
            runningQuery = .newAddress
        } else {
            return nil
        }
        return formerAddresses
    }

    /// Ends the running query, which has found no original at the given addresses.
    mutating func endQuery(withoutOriginalAt addresses: [SocketAddress]) {
        guard runningQuery.take() == .peerHeard else { return }
        ruledOut += addresses
        formerAddresses.removeAll(where: addresses.contains)
    }

    private mutating func updateFormerAddresses() {
        // Under another name, a copy is harmless, as when its store is rescued at a loopback address.
        let remembered = book.entries.filter { $0.id == id && $0.name == name }.map(\.address)
        ruledOut = ruledOut.filter(remembered.contains)
        formerAddresses += remembered.filter { !(formerAddresses + ruledOut).contains($0) }
        formerAddresses = formerAddresses.filter { !$0.isLocal(among: machineAddresses) }
    }
}
