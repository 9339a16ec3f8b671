/// The host and the port in a URL or in a `Host` header.
package struct Authority: Hashable, Sendable {
    /// The host in lowercase, or an empty string if there is none.
    ///
    /// An IPv6 address keeps its brackets.
    package let host: String

    /// The port, or `nil` if there is none.
    package let port: UInt16?
}

extension Authority {
    /// Parses the value of an `Origin` header, such as `http://localhost:7080`.
    ///
    /// The initializer fails for other schemes, and for the origin `null`.
    package init?(origin: String) {
        guard let scheme = ["http://", "https://"].first(where: origin.hasPrefix),
            let parsed = try? ArraySlice(origin.utf8.dropFirst(scheme.count)).parseAuthority()
        else { return nil }
        self = parsed
    }
}
