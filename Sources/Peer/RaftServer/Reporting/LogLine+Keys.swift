internal import RaftAuthentication
internal import Raft

extension LogLine {
    init(_ problem: PeerAuthentication.Problem) {
        switch problem {
        case .unsigned(let peer):
            self.init(
                .warning, "peerUnsigned", [.otherPeer(peer)],
                "peer \(peer) does not sign and is ignored: give it the key file, or set "
                    + "\"unsigned\" to \"accepted\" here until it has one")
        case .otherKey(let peer, let key):
            self.init(
                .warning, "peerKeyUnknown", [.otherPeer(peer), .text("key", "\(key)")],
                "peer \(peer) signs with key \(key), which is not in the key file here, so it is "
                    + "ignored: add that key here, or give that peer a key that is in the file")
        case .noKeysHere(let peer):
            self.init(
                .warning, "peerSigned", [.otherPeer(peer)],
                "peer \(peer) accepts only signed datagrams, and there is no key file here: give this "
                    + "peer the key file")
        case .reverted(let peer):
            self.init(
                .warning, "peerReverted", [.otherPeer(peer)],
                "peer \(peer) is ignored, because its datagrams keep counting as replayed; if its "
                    + "machine was reverted to a snapshot, stop that peer, empty its data directory, "
                    + "and start it, one machine at a time")
        }
    }

    static func keysInUse(_ ring: KeyRing) -> LogLine {
        LogLine(
            .info, "keysRead",
            [.text("key", "\(ring.signingKey.id)"), .text("keys", ring.idList)], "\(ring)")
    }

    static func keysRefused(_ reason: String, _ key: KeyID?) -> LogLine {
        LogLine(
            .error, "keysRefused", [.detail(reason)] + (key.map { [.text("key", "\($0)")] } ?? []),
            "key file refused, the old keys stay: \(reason)")
    }

    static var unsignedAccepted: LogLine {
        LogLine(
            .warning, "unsignedAccepted", [],
            "accepts unsigned datagrams as well, because \"unsigned\" is \"accepted\"; remove that "
                + "once all peers sign")
    }

    static func unsignedDatagramsReminder(_ count: UInt64) -> LogLine {
        LogLine(
            .warning, "unsignedBelieved", [.number("count", count)],
            "accepted \(count) unsigned datagram\(count == 1 ? "" : "s") within a minute, "
                + "because \"unsigned\" is \"accepted\"; remove that once all peers sign")
    }
}
