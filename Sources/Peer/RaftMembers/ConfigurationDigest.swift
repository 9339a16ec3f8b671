package import Raft
internal import RaftText

/// A short hash of a peer's `cluster.json`, which peers exchange in order to notice that their
/// files differ.
///
/// The hash is FNV-1a (Fowler, Noll and Vo). It protects against accidents, not against attackers.
package struct ConfigurationDigest: Hashable, Sendable {
    /// The hash of the settings that safety depends on, which are the peer ids and the timing.
    ///
    /// It consists of 16 hexadecimal digits: two for the number of peers, six for their ids, and
    /// eight for the timing.
    package let safety: String

    /// The hash of the other settings that all peers should agree on, such as addresses, priorities
    /// and probing.
    ///
    /// It consists of 8 hexadecimal digits.
    package let layout: String

    /// The disk id and the membership record version of the peer that sent this digest.
    ///
    /// The value is `nil` if the sender has no disk id, or if the digest describes only a
    /// file.
    package var membershipHeader: MembershipHeader?

    /// Creates a digest from the members, the timing, and the text of the remaining settings.
    ///
    /// - Parameters:
    ///   - membership: The members, of which only the ids are hashed.
    ///   - timing: The heartbeat interval and the election timeout.
    ///   - layout: All other settings, one per element, in an order that does not depend on their
    ///     order in the file.
    package init(_ membership: Membership, _ timing: Timing, layout: [String]) {
        let ids = membership.members.map { "\($0)" }.joined(separator: ",")
        let durations = [
            timing.heartbeatInterval, timing.electionTimeout.lowerBound,
            timing.electionTimeout.upperBound,
        ].map { "\($0.microseconds)" }.joined(separator: ",")
        safety =
            Hexadecimal.text(of: UInt64(membership.members.count), count: 2)
            + Hexadecimal.text(of: fnv1a(ids), count: 6)
            + Hexadecimal.text(of: fnv1a(durations), count: 8)
        self.layout = Hexadecimal.text(of: fnv1a(layout.joined(separator: "\n")), count: 8)
    }

    /// Creates the digest of a cluster file from its settings.
    ///
    /// - Parameters:
    ///   - membership: The ids and the priorities of the members.
    ///   - timing: The heartbeat interval, the election timeout, and the failover mode.
    ///   - addresses: The addresses of the members, as they are written in the file.
    ///   - isPreempting: Whether a leader hands over to a healthy peer that has a higher priority.
    package init(
        _ membership: Membership, _ timing: Timing, addresses: [NodeID: String],
        isPreempting: Bool
    ) {
        // Default values are omitted, so that the same file has the same digest in earlier
        // releases.
        let lines = membership.members.map { id in
            let priority = membership.priority(of: id)
            let isDefault = priority == Membership.defaultPriority
            return "\(id) \(addresses[id] ?? "")" + (isDefault ? "" : " priority \(priority)")
        }
        var settings = ["probing \(timing.isProbing)"]
        if isPreempting { settings.append("preempt") }
        if timing.failover == .timeoutOnly { settings.append("fastFailover false") }
        self.init(membership, timing, layout: lines + settings)
    }

    /// Creates a digest from the two hashes in a datagram, or returns `nil` if either hash is
    /// malformed.
    package init?(safety: String, layout: String) {
        guard safety.utf8.count == 16, Hexadecimal.isLowercase(safety) else { return nil }
        guard layout.utf8.count == 8, Hexadecimal.isLowercase(layout) else { return nil }
        self.safety = safety
        self.layout = layout
    }
}

extension ConfigurationDigest {
    /// The number of peers in the configuration.
    package var peerCount: Int { Int(safety.prefix(2), radix: 16) ?? 0 }

    /// Returns whether the two digests describe the same settings, ignoring their membership
    /// headers.
    package func isSameFile(as other: ConfigurationDigest) -> Bool {
        safety == other.safety && layout == other.layout
    }

    /// Returns whether the two cluster files list the same peer ids.
    package func hasSameIDs(as other: ConfigurationDigest) -> Bool {
        safety == other.safety || safety.utf8.prefix(8).elementsEqual(other.safety.utf8.prefix(8))
    }

    /// Returns whether the two cluster files have the same heartbeat interval and election timeout.
    package func hasSameTiming(as other: ConfigurationDigest) -> Bool {
        safety == other.safety || safety.utf8.suffix(8).elementsEqual(other.safety.utf8.suffix(8))
    }

    /// Describes how another peer's ids or timing differ from this peer's.
    ///
    /// The result is `nil` if the ids and the timing are the same, so that the two peers can safely
    /// work together.
    package func describeDifference(from other: ConfigurationDigest) -> String? {
        guard other.safety != safety else { return nil }
        if other.peerCount != peerCount {
            return
                "\(other.peerCount) peer\(other.peerCount == 1 ? "" : "s"), this one \(peerCount)"
        }
        let differences = [
            hasSameIDs(as: other) ? nil : "other ids",
            hasSameTiming(as: other) ? nil : "another heartbeat or election timeout",
        ]
        return differences.compactMap { $0 }.joined(separator: " and ")
    }
}

/// Returns the 64-bit FNV-1a hash of a string.
private func fnv1a(_ text: String) -> UInt64 {
    text.utf8.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
}
