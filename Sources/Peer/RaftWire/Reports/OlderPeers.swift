internal import Raft
internal import RaftJSON

/// Derives codes from the sentences of peers that are too old to send the codes.
///
/// This is the only code that interprets a peer's sentence. It runs while a reply is decoded, and
/// only if the reply has no code. The texts here are those of earlier releases, so they must not
/// change when a message is reworded.
enum OlderPeers {
    static func refusalCode(from sentence: String) -> ControlReply.RefusalCode? {
        switch splittingOffPeer(sentence).rest {
        case "accepted only from its own machine, over a loopback address": .notLocal
        case "does not want to lead", "no follower wants to lead": .unwilling
        case "has not answered recently", "no follower has answered recently": .noLiveFollower
        case _: nil
        }
    }

    static func changeBlocker(from sentence: String) -> ChangeBlocker {
        let (peer, rest) = splittingOffPeer(sentence)
        let code: ChangeBlocker.Code? =
            switch rest {
            case "is getting the log": .catchingUp
            case "has not answered for 2 s yet": .probation
            case "a majority has not saved the members and the log yet": .uncommitted
            case "does not answer": .silent
            case _: rest.hasPrefix("has other ids") ? .otherIDs : nil
            }
        return ChangeBlocker(sentence, code: code, peer: code == nil ? nil : peer)
    }

    /// Reads a sentence such as `it failed (exit-code): see journalctl -u nginx.service`.
    ///
    /// A quoted name comes from a newer peer that had to shorten its reply. Its sentence is shown as
    /// it is, or the name would be quoted twice.
    static func unitFailure(from sentence: String) -> UnitFailure? {
        let parts = sentence.parts(separatedBy: ": see journalctl -u ")
        guard parts.count == 2, parts[0].hasPrefix("it "), !parts[1].hasPrefix("'") else {
            return nil
        }
        let event = String(parts[0].dropFirst("it ".count))
        return UnitFailure(
            unit: String(parts[1]), event: event == "failed (exit-code)" ? nil : event)
    }

    /// Splits `peer 2 does not answer` into the id 2 and `does not answer`.
    ///
    /// A sentence that does not begin with a peer is returned whole.
    private static func splittingOffPeer(_ sentence: String) -> (peer: NodeID?, rest: String) {
        let words = sentence.split(separator: " ", maxSplits: 2)
        guard words.count == 3, words[0] == "peer", let number = UInt64(words[1]),
            (1...Limits.maximumNumber).contains(number)
        else { return (nil, sentence) }
        return (NodeID(number), String(words[2]))
    }
}
