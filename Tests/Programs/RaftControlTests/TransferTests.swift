import Raft
import RaftClient
import RaftWire
import Testing

@testable import RaftControl

@Suite("raftctl transfer: what counts as done")
struct TransferTests {
    private let old = Self.leadership(of: 1, in: 4)

    private static func leadership(of leader: UInt64, in term: UInt64) -> Leadership {
        Leadership(leader: NodeID(leader), term: Term(term))
    }

    @Test("the new leader must be the named peer, or any other peer if none was named")
    func done() {
        let new = Self.leadership(of: 2, in: 5)
        #expect(new.complaint(after: old, wanted: nil) == nil)
        #expect(new.complaint(after: old, wanted: NodeID(2)) == nil)
        #expect(
            new.complaint(after: old, wanted: NodeID(3))
                == "peer 2 leads term 5, and not peer 3; try raftctl transfer again")
    }

    @Test("the transfer has failed if the same peer leads a later term")
    func again() {
        let new = Self.leadership(of: 1, in: 5)
        for target in [nil, NodeID(1), NodeID(2)] {
            #expect(
                new.complaint(after: old, wanted: target)
                    == "peer 1 leads term 5 again: the transfer failed; see raftctl state")
        }
    }

    @Test("it waits while the old leader's command is ending, once more after that, and no longer")
    func patience() {
        var patience = EndingPatience()
        let waits = [false, true, true, false, false].map { patience.waitsAgain(whileEnding: $0) }
        #expect(waits == [false, true, true, true, false])
    }

    @Test("a refusal names the machine to use only if the request was not local")
    func place() {
        func words(_ reason: String?) -> String {
            TransferReport(isAccepted: false, leader: nil, term: Term(4), reason: reason)
                .refusal(at: "10.0.1.12")
        }
        #expect(
            words(TransferReport.notLocal)
                == "accepted only from its own machine, over a loopback address; run this on "
                + "10.0.1.12, its machine")
        #expect(words("it leads already") == "it leads already")
        #expect(words(nil) == "it gives no reason")
    }
}
