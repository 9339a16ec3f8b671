import Raft
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient

@Suite("Agreement on a leader")
struct LeaderAgreementTests {
    /// What each peer reports, and the conclusion that the client should draw.
    struct Case: CustomTestStringConvertible {
        let says: [Saying]
        let agreement: LeaderAgreement
        var testDescription: String { "\(says)" }
    }

    @Test(
        "a client recognizes a leader only if a majority of peers name it, including the leader itself",
        arguments: [
            Case(
                says: [.leads(4), .follows(1, 4), .follows(1, 4)],
                agreement: .leader(leadership(1, 4), peers: 3)),
            Case(
                says: [.nothing, .leads(4), .follows(2, 4)],
                agreement: .leader(leadership(2, 4), peers: 2)),
            Case(
                says: [.leads(4), .leads(5), .follows(2, 5)],
                agreement: .leader(leadership(2, 5), peers: 2)),
            Case(says: [.leads(1)], agreement: .leader(leadership(1, 1), peers: 1)),
            Case(
                says: [.leads(4), .follows(1, 4), .nothing, .refuses],
                agreement: .tooFewReplies(2)),
            Case(says: [.leads(4), .nothing, .nothing], agreement: .tooFewReplies(1)),
            Case(says: [.nothing, .refuses, .nothing], agreement: .tooFewReplies(0)),
            Case(
                says: [.nothing, .follows(1, 4), .follows(1, 4)],
                agreement: .leaderSilent(leadership(1, 4))),
            Case(
                says: [.follows(nil, 4), .follows(1, 4), .follows(1, 4)],
                agreement: .leaderDenies(leadership(1, 4), .follower, Term(4))),
            Case(
                says: [.leads(5), .follows(1, 4), .follows(1, 4)],
                agreement: .leaderDenies(leadership(1, 4), .leader, Term(5))),
            Case(
                says: [.follows(nil, 4), .stands(5), .nothing], agreement: .noLeaderKnown),
            Case(
                says: [.leads(4), .leads(5), .nothing],
                agreement: .divided([leadership(1, 4), leadership(2, 5)])),
            Case(
                says: [.leads(4), .follows(1, 3), .nothing],
                agreement: .divided([leadership(1, 4), leadership(1, 3)])),
            Case(
                says: [.leads(4), .leads(4), .follows(1, 4)],
                agreement: .multipleLeaders([NodeID(1), NodeID(2)], Term(4))),
        ])
    func rule(_ example: Case) throws {
        #expect(try view(example.says).agreement == example.agreement)
    }

    @Test(
        "if two leaders both have enough support, the client chooses the one with the higher term"
    )
    func newest() throws {
        let reports = try view([.leads(4), .leads(5)]).reports
        #expect(reports.agreedLeader(quorum: 1) == leadership(2, 5))
        #expect(reports.agreedLeader(quorum: 2) == nil)
    }
}
