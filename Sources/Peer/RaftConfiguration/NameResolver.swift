package import Raft
package import RaftMembers
package import RaftPOSIX

/// Looks up the host names of several peers side by side, and lets an `AddressBook` judge the
/// results.
///
/// While the name server is down, a lookup takes ten seconds or more to fail. So nobody waits that
/// long for a name whose address is remembered.
package struct NameResolver {
    /// How long to wait for a lookup that the caller can do without.
    package static let timeout = Duration.seconds(1)

    /// The time at which ``timeout`` has passed.
    package let deadline = Instant.now + timeout

    private let book: AddressBook
    private var lookups: [PeerAddress: NameLookup] = [:]
    private var results: [PeerAddress: NameLookup.LookupResult] = [:]

    /// Starts looking up those of the addresses that are not IP addresses.
    ///
    /// - Throws: `SystemError` if this process has too many open files or threads.
    package init(_ addresses: [PeerAddress], _ book: AddressBook = AddressBook())
        throws(SystemError)
    {
        self.book = book
        for address in addresses where address.literal == nil && lookups[address] == nil {
            lookups[address] = try NameLookup(host: address.host, port: address.port)
        }
    }

    /// Looks up the addresses, and waits as ``wait(for:)`` does.
    package static func resolving(_ addresses: [PeerAddress], _ book: AddressBook = AddressBook())
        throws(SystemError) -> NameResolver
    {
        var resolver = try NameResolver(addresses, book)
        try resolver.wait(for: addresses)
        return resolver
    }

    // MARK: Waiting

    /// The descriptors that become readable when a lookup has finished.
    package var descriptors: [CInt] { lookups.values.map(\.descriptor) }

    package func isPending(_ address: PeerAddress) -> Bool { lookups[address] != nil }

    package mutating func collectResults() {
        for (address, lookup) in lookups {
            guard let result = lookup.takeResult() else { continue }
            results[address] = result
            lookups[address] = nil
        }
    }

    /// Blocks until each of the names has a result, but only until ``deadline`` for a name whose
    /// address is remembered.
    package mutating func wait(for addresses: [PeerAddress]) throws(SystemError) {
        try waitUntilDeadline(for: addresses)
        let unknown = addresses.filter { self.addresses(of: $0).isEmpty }
        try wait(for: unknown, until: nil)
    }

    /// Blocks until each of the names has a result, or until ``deadline``.
    package mutating func waitUntilDeadline(for addresses: [PeerAddress]) throws(SystemError) {
        try wait(for: addresses, until: deadline)
    }

    private mutating func wait(for addresses: [PeerAddress], until limit: Instant?)
        throws(SystemError)
    {
        collectResults()
        while addresses.contains(where: isPending), limit.map({ .now < $0 }) ?? true {
            _ = try Poll.wait(for: descriptors, until: limit)
            collectResults()
        }
    }

    // MARK: Results

    /// Returns the addresses at which to expect a peer, which may be remembered ones.
    package func addresses(of address: PeerAddress) -> [SocketAddress] {
        let resolved = resolvedAddresses(of: address)
        return resolved.isEmpty ? book.rememberedAddresses(of: "\(address)") : resolved
    }

    /// Returns a function like ``addresses(of:)`` for the peer `own`, which runs on this machine.
    ///
    /// That peer cannot use a remembered address that this machine no longer has.
    ///
    /// - Throws: `SystemError` if this machine's addresses cannot be listed.
    package func addressFinder(listeningAs own: PeerAddress?) throws(SystemError)
        -> (PeerAddress) -> [SocketAddress]
    {
        let machineAddresses = try SocketAddress.ownAddresses()
        return { address in
            guard address == own, failure(of: address) != nil else { return addresses(of: address) }
            return addresses(of: address).filter { $0.isLocal(among: machineAddresses) }
        }
    }

    /// Like ``addresses(of:)``, but without the remembered addresses.
    package func resolvedAddresses(of address: PeerAddress) -> [SocketAddress] {
        if let literal = address.literal { return [literal] }
        // This machine may have taken a name that the book still remembers for another one.
        return address.hasHostName(ThisProcess.hostName ?? "")
            ? book.withoutFloatingAddresses(found(address))
            : book.usableAddresses(of: "\(address)", among: found(address))
    }

    /// Returns the floating addresses among the results of a name's lookup.
    package func floatingAddresses(of address: PeerAddress) -> [SocketAddress] {
        found(address).filter { book.floatingHosts.contains($0.host) }
    }

    /// Like ``failure(of:)``, but with advice if the name leads to a floating address.
    ///
    /// Use it only if no address is remembered. The name may then never have worked, and the likely
    /// mistake is a `--floating-ip` that belongs to a machine.
    package func failureWithAdvice(of address: PeerAddress) -> ResolveError? {
        guard let failure = failure(of: address) else { return nil }
        guard !floatingAddresses(of: address).isEmpty else { return failure }
        let advice =
            "if that is the address of \(address.host), choose a --floating-ip that no machine "
            + "has, and otherwise put the name into /etc/hosts"
        return ResolveError(host: failure.host, reason: "\(failure.reason); \(advice)")
    }

    /// Returns why a name has no ``resolvedAddresses(of:)``, or `nil` if it has some.
    package func failure(of address: PeerAddress) -> ResolveError? {
        guard resolvedAddresses(of: address).isEmpty else { return nil }
        switch results[address] {
        case .failure(let error): return error
        case .success(let unusable):
            return ResolveError(host: address.host, reason: AddressBook.reason(ignoring: unusable))
        case nil: return ResolveError(host: address.host, reason: "the name server does not answer")
        }
    }

    private func found(_ address: PeerAddress) -> [SocketAddress] {
        (try? results[address]?.get()) ?? []
    }
}
