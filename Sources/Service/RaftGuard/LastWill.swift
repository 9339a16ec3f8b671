package import Raft

/// The datagrams that the guard process sends to the other peers after `raftd` has died, like a
/// last will in MQTT.
///
/// The last will lets another peer take over without waiting for a timeout. `raftd` prepares the
/// datagrams while it is alive, because the guard knows nothing about Raft.
///
/// What may safely be said depends on the situation at the time of sending. For example, a datagram
/// may say that the lease is free only if the service has ended. So each message has several
/// alternative datagrams, and the guard sends the first one whose conditions hold.
package struct LastWill: Hashable, Sendable {
    /// The messages to send.
    ///
    /// Their order does not matter, because each message has its own schedule.
    package let messages: [Message]

    /// Creates a last will with the given messages.
    ///
    /// An empty last will sends nothing.
    package init(_ messages: [Message] = []) { self.messages = messages }

    /// The part of the last will that is addressed to one peer.
    package struct Message: Hashable, Sendable {
        /// The recipient's socket address as opaque bytes, which only the code that sends the
        /// datagram decodes.
        package let address: [UInt8]

        /// The delays after which the message is sent, in ascending order.
        ///
        /// They count from the moment at which the guard begins to send the last will. The message
        /// is sent several times because datagrams can get lost.
        package let delays: [Duration]

        /// The alternative datagrams for this message, in order of preference.
        package let alternatives: [ConditionalDatagram]

        package init(
            to address: [UInt8], after delays: [Duration], alternatives: [ConditionalDatagram]
        ) {
            self.address = address
            self.delays = delays
            self.alternatives = alternatives
        }
    }

    /// One alternative datagram for a message of the last will, with the conditions under which it
    /// may be sent.
    package struct ConditionalDatagram: Hashable, Sendable {
        /// The earliest time at which the datagram may be sent.
        ///
        /// A datagram that declares the dead peer's lease free has to wait until no client can
        /// still rely on that lease.
        package let validFrom: Instant

        /// Whether the datagram may be sent only after the service and all of its processes have
        /// ended.
        package let requiresServiceEnd: Bool

        package let bytes: [UInt8]

        package init(_ bytes: [UInt8], validFrom: Instant = .zero, requiresServiceEnd: Bool) {
            self.bytes = bytes
            self.validFrom = validFrom
            self.requiresServiceEnd = requiresServiceEnd
        }
    }
}

extension LastWill.Message {
    /// Returns the first of the message's alternative datagrams that may be sent now, or `nil` if
    /// there is none.
    func datagram(at now: Instant, hasServiceEnded: Bool) -> [UInt8]? {
        let version = alternatives.first { version in
            let isEndConditionMet = hasServiceEnded || !version.requiresServiceEnd
            return now >= version.validFrom && isEndConditionMet
        }
        return version?.bytes
    }
}

extension LastWill {
    /// The last will encoded as words, for the line that carries it from `raftd` to the guard.
    var words: [String] { messages.flatMap(\.words) }

    /// Parses all remaining words of a line as a last will, or returns `nil` if they are malformed.
    init?(_ words: inout WordScanner) {
        var messages: [Message] = []
        while words.peek != nil {
            guard let message = Message(&words) else { return nil }
            messages.append(message)
        }
        self.init(messages)
    }
}

extension LastWill.Message {
    fileprivate var words: [String] {
        let times = delays.map { "\($0.microseconds)" }.joined(separator: ",")
        return ["message", address.hexadecimal, times.isEmpty ? "never" : times]
            + alternatives.flatMap(\.words)
    }

    fileprivate init?(_ words: inout WordScanner) {
        guard words.next() == "message", let address = words.readBytes(),
            let delays = words.next().flatMap(Self.parseDelays)
        else { return nil }
        var versions: [LastWill.ConditionalDatagram] = []
        while words.peek == "version" {
            guard let version = LastWill.ConditionalDatagram(&words) else { return nil }
            versions.append(version)
        }
        self.init(to: address, after: delays, alternatives: versions)
    }

    private static func parseDelays(_ word: Substring) -> [Duration]? {
        if word == "never" { return [] }
        let numbers = word.split(separator: ",").map { Int64($0) }
        guard numbers.allSatisfy({ $0 != nil }) else { return nil }
        return numbers.compactMap { $0.map { .microseconds($0) } }
    }
}

extension LastWill.ConditionalDatagram {
    fileprivate var words: [String] {
        [
            "version", "\(validFrom.microseconds)", requiresServiceEnd ? "ended" : "always",
            bytes.hexadecimal,
        ]
    }

    fileprivate init?(_ words: inout WordScanner) {
        guard words.next() == "version", let validFrom = words.readInstant(),
            let condition = words.next(), condition == "ended" || condition == "always",
            let bytes = words.readBytes()
        else { return nil }
        self.init(bytes, validFrom: validFrom, requiresServiceEnd: condition == "ended")
    }
}
