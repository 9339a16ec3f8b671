import RaftCommandLine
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

    @Test(
        "the default timeout follows a slow stop or start, but not its repeats",
        arguments: [false, true])
    func patience(hasTimeout: Bool) throws {
        let words = ["transfer"] + (hasTimeout ? ["--timeout", "1s"] : [])
        guard case .run(let arguments) = try Raftctl.syntax.parse(words) else {
            throw CommandError("no command")
        }
        var patience = Patience(try CommandContext(arguments, .standard))
        let start = patience.deadline
        let looks: [(CommandReport.State, Int)] = [
            (.stopping, 1), (.stopping, 900), (.starting, 500), (.starting, 1), (.running, 1),
        ]
        let deadlines = try looks.enumerated().map { index, look in
            let view = try servingView {
                $0[0].command = CommandReport(state: look.0, since: .milliseconds(look.1))
            }
            patience.note(view, at: start + .seconds(index))
            return (patience.deadline - start).components.seconds
        }
        #expect(deadlines == (hasTimeout ? [0, 0, 0, 0, 0] : [2, 3, 4, 4, 4]))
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
