import Glibc

/// A host name lookup that runs in the background.
///
/// The system's resolver blocks, and can take seconds if the name server is down, so it runs on its
/// own thread. If this value is released before the lookup finishes, the result is discarded and
/// the thread exits.
package struct NameLookup {
    package typealias LookupResult = Result<[SocketAddress], ResolveError>

    private let worker: WorkerThread<String, LookupResult>

    /// The descriptor to wait on with ``Poll``, which is readable when the lookup has finished.
    package var descriptor: CInt { worker.descriptor }

    /// Starts looking up a host name.
    ///
    /// - Throws: ``SystemError``, if this process has too many open files or threads.
    package init(host: String, port: UInt16) throws(SystemError) {
        worker = try WorkerThread { host in
            LookupResult { () throws(ResolveError) in try resolve(host: host, port: port) }
        }
        try worker.submit(host)
    }

    /// Returns the result of the lookup, or `nil` if the lookup has not finished.
    ///
    /// The result is returned only once.
    package func takeResult() -> LookupResult? { try? worker.nextResult() }
}

/// An error that says why a host name could not be resolved.
package struct ResolveError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The host name that the caller tried to resolve.
    package let host: String

    /// The resolver's error message, such as `Name or service not known`.
    package let reason: String

    package init(host: String, reason: String) {
        self.host = host
        self.reason = reason
    }

    /// A one-line message, such as `peer7.example: Name or service not known`.
    package var description: String { "\(host): \(reason)" }
}

/// Resolves a host name or an IP address literal to at least one socket address.
///
/// The addresses are in the system's order of preference, without duplicates. Resolving a name can
/// take seconds, so use ``NameLookup`` on a thread that must not block.
///
/// - Throws: ``ResolveError``, if the host does not exist or no name server replies.
package func resolve(host: String, port: UInt16) throws(ResolveError) -> [SocketAddress] {
    if let literal = SocketAddress(host: host, port: port) { return [literal] }
    var hints = unsafe addrinfo()
    unsafe hints.ai_family = AF_UNSPEC
    unsafe hints.ai_socktype = CInt(SOCK_DGRAM.rawValue)
    var answers: UnsafeMutablePointer<addrinfo>?
    let result = unsafe getaddrinfo(host, nil, &hints, &answers)
    guard result == 0 else { throw ResolveError(host, failedWith: result) }
    defer { unsafe freeaddrinfo(answers) }
    let addresses = unsafe socketAddresses(in: answers, port: port)
    guard !addresses.isEmpty else { throw ResolveError(host, failedWith: EAI_NONAME) }
    return addresses
}

private func socketAddresses(
    in answers: UnsafeMutablePointer<addrinfo>?, port: UInt16
) -> [SocketAddress] {
    var addresses: [SocketAddress] = []
    var next = unsafe answers
    while let answer = unsafe next?.pointee {
        if let address = unsafe SocketAddress(at: answer.ai_addr)?.withPort(port),
            !addresses.contains(address)
        {
            addresses.append(address)
        }
        unsafe next = answer.ai_next
    }
    return addresses
}

extension ResolveError {
    init(_ host: String, failedWith number: CInt) {
        let reason =
            number == EAI_SYSTEM
            ? "\(ErrorNumber.last)" : unsafe String(cString: gai_strerror(number))
        self.init(host: host, reason: reason)
    }
}
