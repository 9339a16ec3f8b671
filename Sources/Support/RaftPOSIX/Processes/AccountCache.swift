import Glibc
internal import Raft

/// A user or a group, identified by its name.
package enum Account: Hashable, Sendable {
    case user(String)
    case group(String)

    package enum Status: Hashable, Sendable {
        /// The account exists, and has this home directory if it is a user.
        case found(home: String?)
        case missing
        /// The lookup has failed, or has not finished.
        case unknown
    }

    /// Asks the system's name service, which can block for minutes if it uses the network.
    package func lookUp() -> Status {
        unsafe Self.withBuffer { buffer, size in
            switch self {
            case .user(let name):
                var entry = unsafe passwd()
                var result: UnsafeMutablePointer<passwd>?
                let error = unsafe getpwnam_r(name.systemString, &entry, buffer, size, &result)
                guard unsafe result != nil else { return Self.status(afterError: error) }
                return .found(
                    home: unsafe entry.pw_dir.flatMap { unsafe String(validatingCString: $0) })
            case .group(let name):
                var entry = unsafe Glibc.group()
                var result: UnsafeMutablePointer<Glibc.group>?
                let error = unsafe getgrnam_r(name.systemString, &entry, buffer, size, &result)
                guard unsafe result != nil else { return Self.status(afterError: error) }
                return .found(home: nil)
            }
        }
    }

    private static func status(afterError error: CInt) -> Status {
        error == 0 ? .missing : .unknown
    }
}

/// Looks up users and groups on separate threads, so that an LDAP server that hangs holds up
/// nobody.
package final class AccountCache: Sendable {
    private struct Entry {
        var status = Account.Status.unknown
        /// When to look up the account again, or `nil` while a lookup is running.
        var expiry: Instant? = .zero
    }

    /// How long a result is reused, so that frequent callers do not burden a directory server.
    private static let lifetime = Duration.seconds(5)

    /// How long the caller that starts a lookup waits for it.
    private static let timeout = Duration.milliseconds(500)

    private let entries = Locked<[Account: Entry]>([:])
    private let lookUp: @Sendable (Account) -> Account.Status

    package init(lookUp: @escaping @Sendable (Account) -> Account.Status = { $0.lookUp() }) {
        self.lookUp = lookUp
    }

    /// Returns the latest known status of an account, within half a second.
    package func status(of account: Account) -> Account.Status {
        if let expiry = self[account].expiry, .now >= expiry { refresh(account) }
        return self[account].status
    }

    private func refresh(_ account: Account) {
        self[account].expiry = nil
        do {
            try SystemThread.startWithoutSignals { self.store(self.lookUp(account), for: account) }
        } catch {
            store(.unknown, for: account)
        }
        let deadline = Instant.now + Self.timeout
        while self[account].expiry == nil, .now < deadline { Poll.sleep(for: .milliseconds(2)) }
    }

    private func store(_ status: Account.Status, for account: Account) {
        self[account] = Entry(status: status, expiry: .now + Self.lifetime)
    }

    private subscript(account: Account) -> Entry {
        get { entries.withLock { $0[account, default: Entry()] } }
        set { entries.withLock { $0[account] = newValue } }
    }
}
