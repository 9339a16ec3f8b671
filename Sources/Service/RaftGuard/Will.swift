package import Raft

/// The datagrams that the guard sends when the daemon is dead; the daemon wrote them while it
/// lived.
///
/// The guard knows nothing of Raft. It only knows when it may send which datagram: a message has
/// several versions, and the guard sends the first one that is true.
package struct Will: Hashable, Sendable {
    /// The messages, in any order, because each has its own times.
    package let messages: [Message]

    /// A will with these messages; an empty one announces nothing.
    package init(_ messages: [Message] = []) { self.messages = messages }

    /// The message to one peer.
    package struct Message: Hashable, Sendable {
        /// The peer's address, as the process that owns the socket writes it.
        package let address: [UInt8]

        /// When to send the message, counted from the opening of the will, ascending.
        ///
        /// There are several times, because datagrams get lost.
        package let delays: [Duration]

        /// The possible datagrams, the best first.
        package let versions: [Version]

        package init(to address: [UInt8], after delays: [Duration], versions: [Version]) {
            self.address = address
            self.delays = delays
            self.versions = versions
        }
    }

    /// A datagram, and the conditions under which it is true.
    package struct Version: Hashable, Sendable {
        /// When the datagram becomes true: a client may rely on a lease until then.
        package let validFrom: Instant

        /// Whether it is true only if no command runs, and everything that a command started has
        /// ended.
        package let needsEnd: Bool

        package let bytes: [UInt8]

        package init(_ bytes: [UInt8], validFrom: Instant = .zero, needsEnd: Bool) {
            self.bytes = bytes
            self.validFrom = validFrom
            self.needsEnd = needsEnd
        }
    }
}

extension Will.Message {
    /// The datagram that may be sent at this instant, if any.
    func datagram(at now: Instant, hasEnded: Bool) -> [UInt8]? {
        versions.first { now >= $0.validFrom && (hasEnded || !$0.needsEnd) }?.bytes
    }
}

extension Will {
    /// The will as the words of a line.
    var words: [String] { messages.flatMap(\.words) }

    /// Reads all remaining words as a will.
    init?(_ words: inout Words) {
        var messages: [Message] = []
        while words.peek != nil {
            guard let message = Message(&words) else { return nil }
            messages.append(message)
        }
        self.init(messages)
    }
}

extension Will.Message {
    fileprivate var words: [String] {
        let times = delays.map { "\($0.microseconds)" }.joined(separator: ",")
        return ["message", address.hexadecimal, times.isEmpty ? "never" : times]
            + versions.flatMap(\.words)
    }

    fileprivate init?(_ words: inout Words) {
        guard words.next() == "message", let address = words.bytes(),
            let delays = words.next().flatMap(Self.delays)
        else { return nil }
        var versions: [Will.Version] = []
        while words.peek == "version" {
            guard let version = Will.Version(&words) else { return nil }
            versions.append(version)
        }
        self.init(to: address, after: delays, versions: versions)
    }

    private static func delays(_ word: Substring) -> [Duration]? {
        if word == "never" { return [] }
        let numbers = word.split(separator: ",").map { Int64($0) }
        guard numbers.allSatisfy({ $0 != nil }) else { return nil }
        return numbers.compactMap { $0.map { .microseconds($0) } }
    }
}

extension Will.Version {
    fileprivate var words: [String] {
        ["version", "\(validFrom.microseconds)", needsEnd ? "ended" : "always", bytes.hexadecimal]
    }

    fileprivate init?(_ words: inout Words) {
        guard words.next() == "version", let validFrom = words.instant(),
            let condition = words.next(), condition == "ended" || condition == "always",
            let bytes = words.bytes()
        else { return nil }
        self.init(bytes, validFrom: validFrom, needsEnd: condition == "ended")
    }
}
