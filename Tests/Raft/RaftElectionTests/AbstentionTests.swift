import Raft
import Testing

@testable import RaftTestKit

@Suite("A peer that abstains from elections")
struct AbstentionTests {
    private func peer(that reason: Abstention) -> Scenario {
        var peer = Scenario(under: .of())
        switch reason {
        case .damagedLog: peer.reconfigure(.storage(.damaged))
        case .unwritableDisk: peer.reconfigure(.storage(.unwritable))
        case .unsavedMembershipRecord: peer = Scenario(disk: 999, under: .of(), restoring: .empty)
        case .notMember: peer = Scenario(disk: 999, under: .of())
        case .quarantined: peer.reconfigure(.quarantined(true))
        case .forgottenPromises: peer.step(.promisesForgotten)
        case .outdatedClusterFile:
            peer = Scenario()
            peer.suspendVoting()
        case .earlierPromise: peer.restoreEarlierPromise(savedTimeout: .seconds(60))
        }
        return peer
    }

    @Test(
        "an abstaining peer reports its reason, and neither grants nor requests votes",
        arguments: Abstention.allCases)
    func neitherVotesNorCampaigns(_ reason: Abstention) {
        var peer = peer(that: reason)
        #expect(peer.node.abstention == reason)
        let asked = peer.wait(.seconds(1)).messages.filter {
            if case .requestVote = $0.message { true } else { false }
        }
        #expect(asked == [])
        let replies = peer.receiveWithHeader(.vote(9, for: 2), from: 2).messages(to: 2)
        #expect(!replies.contains(.voted(true, 9)))
        #expect(peer.disk.vote == nil)
    }

    @Test(
        "a peer with a disk problem ignores a vote request and does not adopt the request's term",
        arguments: [Abstention.damagedLog, .unwritableDisk, .unsavedMembershipRecord])
    func savesNothing(_ reason: Abstention) {
        var peer = peer(that: reason)
        peer.now = peer.now + .seconds(1)
        #expect(peer.receiveWithHeader(.vote(9, for: 2), from: 2) == .nothing)
    }
}
