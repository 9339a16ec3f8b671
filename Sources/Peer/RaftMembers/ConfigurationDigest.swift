package import Raft

/// A short digest of a peer's `cluster.json`, so that peers with different files notice it.
///
/// It guards against mistakes, not against attackers (FNV-1a, Fowler, Noll and Vo).
package struct ConfigurationDigest: Hashable, Sendable {
    /// The part that safety depends on: the ids and the timing.
    ///
    /// It has 16 hexadecimal digits: two for the number of peers, six for their ids, eight for the
    /// timing.
    package let safety: String

    /// Everything else that all peers should agree on: addresses, priorities, probing.
    ///
    /// 8 hexadecimal digits.
    package let layout: String

    /// The sender's disk and membership; `nil` from an earlier version, and for a file alone.
    package var standing: Standing?

    /// The digest of these members with this timing.
    ///
    /// - Parameters:
    ///   - membership: The ids.
    ///   - timing: The heartbeat and the election timeout.
    ///   - layout: All other settings, one per line, in an order that does not depend on the file.
    package init(_ membership: Membership, _ timing: Timing, layout: [String]) {
        let ids = membership.members.map { "\($0)" }.joined(separator: ",")
        let spans = [
            timing.heartbeatInterval, timing.electionTimeout.lowerBound,
            timing.electionTimeout.upperBound,
        ].map { "\($0.microseconds)" }.joined(separator: ",")
        safety =
            hexadecimal(UInt64(membership.members.count), digits: 2)
            + hexadecimal(fnv1a(ids), digits: 6) + hexadecimal(fnv1a(spans), digits: 8)
        self.layout = hexadecimal(fnv1a(layout.joined(separator: "\n")), digits: 8)
    }

    /// The digest of these members, at these addresses, with this timing.
    ///
    /// - Parameters:
    ///   - membership: The ids and the priorities.
    ///   - timing: The heartbeat, the election timeout and the probing.
    ///   - addresses: The addresses of the members, as they are configured.
    ///   - isPreempting: Whether a leader hands over to a healthy peer of higher priority.
    package init(
        _ membership: Membership, _ timing: Timing, addresses: [NodeID: String],
        isPreempting: Bool
    ) {
        // Default values are left out, so that a file of an earlier version has the same digest.
        let lines = membership.members.map { id in
            let priority = membership.priority(of: id)
            let isDefault = priority == Membership.defaultPriority
            return "\(id) \(addresses[id] ?? "")" + (isDefault ? "" : " priority \(priority)")
        }
        self.init(
            membership, timing,
            layout: lines + ["probing \(timing.isProbing)"] + (isPreempting ? ["preempt"] : []))
    }

    /// A digest from a datagram; `nil` if no peer writes such a digest.
    package init?(safety: String, layout: String) {
        guard safety.isHexadecimal(digits: 16), layout.isHexadecimal(digits: 8) else { return nil }
        self.safety = safety
        self.layout = layout
    }
}

extension ConfigurationDigest {
    /// The number of peers in the configuration.
    package var peerCount: Int { Int(safety.prefix(2), radix: 16) ?? 0 }

    /// Whether both files say the same, whatever the standings are.
    package func isSameFile(as other: ConfigurationDigest) -> Bool {
        safety == other.safety && layout == other.layout
    }

    /// Whether both files have the same ids.
    package func hasSameIDs(as other: ConfigurationDigest) -> Bool {
        safety == other.safety || safety.utf8.prefix(8).elementsEqual(other.safety.utf8.prefix(8))
    }

    /// Whether both files have the same heartbeat and the same election timeout.
    package func hasSameTiming(as other: ConfigurationDigest) -> Bool {
        safety == other.safety || safety.utf8.suffix(8).elementsEqual(other.safety.utf8.suffix(8))
    }

    /// How another configuration differs from this one in what safety depends on; `nil` if both may
    /// work together.
    package func difference(of other: ConfigurationDigest) -> String? {
        guard other.safety != safety else { return nil }
        if other.peerCount != peerCount { return "\(other.peerCount) peers, this one \(peerCount)" }
        let differences = [
            hasSameIDs(as: other) ? nil : "other ids",
            hasSameTiming(as: other) ? nil : "another heartbeat or election timeout",
        ]
        return differences.compactMap { $0 }.joined(separator: " and ")
    }
}

/// FNV-1a of 64 bits.
private func fnv1a(_ text: String) -> UInt64 {
    text.utf8.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
}

/// The lowest hexadecimal digits of a number.
private func hexadecimal(_ number: UInt64, digits: Int) -> String {
    let text = String(number, radix: 16)
    return String(repeating: "0", count: max(0, digits - text.count)) + text.suffix(digits)
}

extension String {
    fileprivate func isHexadecimal(digits: Int) -> Bool {
        let text = utf8.span
        return text.count == digits
            && text.indices.allSatisfy {
                UInt8(ascii: "0")...UInt8(ascii: "9") ~= text[$0]
                    || UInt8(ascii: "a")...UInt8(ascii: "f") ~= text[$0]
            }
    }
}
