import Glibc

/// Looks up a host's name without blocking this process.
///
/// The system's own look-up blocks, for seconds if the name server is down. So it runs on a thread
/// of its own. If the owner of the look-up is gone by then, the answer is lost and the thread ends.
package struct NameLookup {
    package typealias Answer = Result<[SocketAddress], ResolveError>

    private let worker: Worker<String, Answer>

    /// The descriptor to wait on with ``Poll``: readable when the answer is there.
    package var descriptor: CInt { worker.descriptor }

    /// Starts to look up a host's name.
    ///
    /// - Precondition: ``SignalPipe/ignoreBrokenPipes()`` was called.
    /// - Throws: ``SystemError``, if this process has too many open files or threads.
    package init(host: String, port: UInt16) throws(SystemError) {
        worker = try Worker { host in
            Answer { () throws(ResolveError) in try resolve(host: host, port: port) }
        }
        try worker.give(host)
    }

    /// Takes the answer, which is there once; `nil` while there is none.
    package func answer() -> Answer? { try? worker.answer() }
}

/// The error for a host's name that cannot be resolved.
package struct ResolveError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The name, as the caller gave it.
    package let host: String

    /// The system's own sentence, such as `Name or service not known`.
    package let reason: String

    /// One line, such as `peer7.example: Name or service not known`.
    package var description: String { "\(host): \(reason)" }
}

/// Resolves a host, given by a name or as a literal, to at least one address.
///
/// The addresses are in the system's order of preference, each once. A name may take seconds: use
/// ``NameLookup`` in a process that must not block.
///
/// - Throws: ``ResolveError``, if there is no such host, or if no name server answers.
package func resolve(host: String, port: UInt16) throws(ResolveError) -> [SocketAddress] {
    if let literal = SocketAddress(host: host, port: port) { return [literal] }
    var hints = unsafe addrinfo()
    unsafe hints.ai_family = AF_UNSPEC
    unsafe hints.ai_socktype = CInt(SOCK_DGRAM.rawValue)
    var answers: UnsafeMutablePointer<addrinfo>?
    let result = unsafe getaddrinfo(host, nil, &hints, &answers)
    guard result == 0 else { throw ResolveError(host, failedWith: result) }
    defer { unsafe freeaddrinfo(answers) }
    let addresses = unsafe addresses(in: answers, port: port)
    guard !addresses.isEmpty else { throw ResolveError(host, failedWith: EAI_NONAME) }
    return addresses
}

private func addresses(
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
