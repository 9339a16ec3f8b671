import Raft
import Testing

@testable import RaftTestKit

/// The rule numbers refer to the list in `Sources/Raft/Raft.docc/Safety.md`.
@Suite("§6 The rules for membership changes")
struct MembershipRecordTests {
    private let first = MembershipRecord.of()

    /// Returns peer 0 as a candidate in term 6, with the given membership record.
    private func candidate(under record: MembershipRecord = .of()) -> Scenario {
        var peer = Scenario(under: record)
        peer.waitForDeadline()
        for other in peer.node.others { peer.receiveWithHeader(.preVoted(true, 5), from: other) }
        #expect(peer.node.state == .candidate)
        return peer
    }

    /// Returns peer 0 just after it has won term 6.
    private func leader(under record: MembershipRecord = .of()) -> Scenario {
        var peer = candidate(under: record)
        for other in peer.node.others { peer.receiveWithHeader(.voted(true, 6), from: other) }
        #expect(peer.node.isLeader)
        return peer
    }

    /// Makes the leader write and save a membership record, and waits until earlier leases have
    /// expired.
    private func write(_ record: MembershipRecord, by leader: inout Scenario) throws {
        leader.reconfigure(.write(record))
        leader.reconfigure(.saved(try #require(leader.node.record)))
        leader.now = leader.now + leader.node.timing.electionTimeout.lowerBound * 11 / 10
    }

    private func reply(match: LogIndex = .zero) -> Message {
        .appendEntriesReply(.init(term: 6, isSuccess: true, isWilling: true, match: match))
    }

    // MARK: Votes

    @Test(
        "rule 1: a peer ignores a vote request from a peer with another version of the membership record",
        arguments: [MembershipRecord.of(term: 3), .of(term: 4, number: 2)])
    func otherVersion(_ theirs: MembershipRecord) {
        var voter = Scenario(under: first)
        #expect(
            voter.receiveWithHeader(.vote(6, for: 2), from: 2, theirs.membershipHeader(of: 2))
                == .nothing)
        #expect(
            voter.receiveWithHeader(.vote(6, for: 2), from: 2).messages(to: 2) == [.voted(true, 6)])
    }

    @Test(
        "rule 1: a peer that receives a membership record enters the record's term as soon as its disk is writable"
    )
    func entersTerm() {
        var peer = Scenario(under: first)
        peer.reconfigure(.storage(.unwritable))
        peer.reconfigure(.adopt(.of(term: 8)))
        #expect(peer.disk.term == 5)
        #expect(peer.node.abstention == .unwritableDisk)
        peer.reconfigure(.storage(.writable))
        #expect(peer.disk.term == 8)
        #expect(peer.node.abstention == nil)
    }

    @Test(
        "rule 5: a peer grants a repeated vote request only if its membership record has not changed"
    )
    func repeatedVote() {
        var voter = Scenario(under: first)
        for _ in 1...2 {
            #expect(
                voter.receiveWithHeader(.vote(6, for: 2), from: 2).messages(to: 2) == [
                    .voted(true, 6)
                ])
        }
        voter.reconfigure(.adopt(.of(term: 5)))
        let outcome = voter.receiveWithHeader(.vote(6, for: 2), from: 2)
        #expect(outcome.observations == [.voteRefused(2, 6, .alreadyVoted(for: 2))])
    }

    @Test(
        "rule 5: a peer with a membership record does not repeat a vote that it cast before a restart"
    )
    func voteBeforeStart() {
        var voter = Scenario(under: first, restoring: .remembering(6, vote: 2))
        #expect(
            voter.receiveWithHeader(.vote(6, for: 2), from: 2).messages(to: 2) == [.voted(false, 6)]
        )
    }

    @Test(
        "rule 5: a candidate does not count a vote from a peer that has a member's id but a different disk"
    )
    func voteFromOtherDisk() {
        var peer = candidate()
        var duplicate = first.membershipHeader(of: 1)
        duplicate.disk = 999
        peer.receiveWithHeader(.voted(true, 6), from: 1, duplicate)
        #expect(!peer.node.isLeader)
        #expect(peer.node.vacancies == [1])
    }

    @Test(
        "rule 6: a peer grants no vote in the term in which its membership record was written"
    )
    func termOfRecord() {
        var voter = Scenario(under: .of(term: 5))
        let outcome = voter.receiveWithHeader(.vote(5, for: 1), from: 1)
        #expect(outcome.observations == [.voteRefused(1, 5, .noVotingRights)])
        #expect(voter.disk == .remembering(5))
    }

    @Test(
        "rule 6: a peer does not campaign before it has entered the term of its membership record")
    func campaignsOnlyAboveRecordTerm() {
        var peer = Scenario(under: .of(term: 6))
        for _ in 1...3 { #expect(peer.waitForDeadline() == .nothing) }
    }

    @Test(
        "rule 6: a candidate abandons its election on a new membership record, even if the members are the same"
    )
    func campaignEnds() {
        var peer = candidate()
        #expect(peer.reconfigure(.adopt(.of(term: 5))).observations == [.electionLost(6)])
        peer.receiveWithHeader(.voted(true, 6), from: 1)
        #expect(peer.node.state == .follower)
    }

    @Test(
        "rule 7: a leader that adopts another peer's membership record steps down without committing anything"
    )
    func leaderStepsDown() {
        var peer = leader()
        peer.step(.proposed(command: [7]))
        peer.reconfigure(.storage(.unwritable))
        let outcome = peer.reconfigure(.adopt(.of([0], term: 7, number: 3)))
        #expect(outcome == Outcome(observations: [.leadershipLost(6, .lostQuorum)]))
    }

    @Test("a candidate abandons its election when the cluster file makes it a witness (priority 0)")
    func newWitness() {
        var peer = candidate()
        let outcome = peer.reconfigure(.file(Membership([0, 1, 2], priorities: [0: 0])))
        #expect(outcome.observations == [.electionLost(6)])
    }

    @Test(
        "a peer with a new disk does not vote until it has saved a membership record that lists the disk"
    )
    func newDisk() {
        var peer = Scenario(disk: 999, under: nil, restoring: .empty)
        peer.reconfigure(.adopt(first))
        #expect(peer.node.abstention == .unsavedMembershipRecord)
        #expect(peer.receiveWithHeader(.probe(5), from: 1) == .nothing)
        peer.reconfigure(.saved(first))
        #expect(peer.node.abstention == .notMember)
        #expect(peer.disk.term == 4)
        #expect(
            peer.receiveWithHeader(.vote(6, for: 1), from: 1).messages(to: 1) == [.voted(false, 6)])
    }

    @Test(
        "a new peer that crashed between saving its membership record and its term saves the term after restarting"
    )
    func stoppedNewcomer() {
        var peer = Scenario(disk: 999, under: first, restoring: .empty)
        for change in [Reconfiguration.bootstrap(.never), .quarantined(true), .storage(.damaged)] {
            #expect(peer.reconfigure(change) == .nothing)
            #expect(peer.node.awaitsRecordSave)
        }
        peer.reconfigure(.storage(.writable))
        #expect(peer.disk == .remembering(4))
        #expect(!peer.node.awaitsRecordSave)
    }

    @Test("a peer that can no longer write stops asking for pre-votes")
    func unwritable() {
        var peer = Scenario(under: first)
        peer.waitForDeadline()
        peer.reconfigure(.storage(.unwritable))
        for _ in 1...3 { #expect(peer.waitForDeadline() == .nothing) }
    }

    // MARK: Changes

    @Test(
        "rule 2: a leader changes members only after a majority has saved a membership record from its own term"
    )
    func savedByMajority() throws {
        var peer = leader()
        peer.now = peer.now + .milliseconds(400)
        peer.receiveWithHeader(reply(), from: 1)
        peer.reconfigure(.write(first.changing(to: [0, 1])))
        #expect(peer.node.record == first)
        try write(first, by: &peer)
        let own = try #require(peer.node.record)
        var unsaved = own.membershipHeader(of: 1)
        unsaved.isUnsaved = true
        for membershipHeader in [first.membershipHeader(of: 1), unsaved] {
            peer.receiveWithHeader(reply(), from: 1, membershipHeader)
            #expect(!peer.node.mayReplaceRecord(at: peer.now))
        }
        peer.receiveWithHeader(reply(), from: 1)
        peer.reconfigure(.write(own.changing(to: [0, 1])))
        #expect(peer.node.record?.version == .init(6, 2))
        #expect(peer.node.record?.nextIDs == [0, 1])
    }

    @Test(
        "rule 2: a peer in a later term does not count toward the majority that has saved a membership record"
    )
    func savedInLaterTerm() throws {
        var peer = leader()
        try write(first, by: &peer)
        peer.receiveWithHeader(reply(), from: 1, first.membershipHeader(of: 1))
        peer.receiveWithHeader(.vote(7, for: 1), from: 1)
        #expect(peer.node.isLeader)
        #expect(!peer.node.mayReplaceRecord(at: peer.now))
    }

    @Test(
        "rule 5: a leader forgets what a follower has acknowledged when the follower's disk changes"
    )
    func matchOfOtherDisk() {
        var peer = leader()
        peer.step(.proposed(command: [7]))
        peer.receiveWithHeader(reply(match: peer.node.log.last.index), from: 1)
        #expect(peer.node.hasCaughtUp(1, at: peer.now))
        peer.reconfigure(.diskObserved(1, disk: 999))
        #expect(!peer.node.hasCaughtUp(1, at: peer.now))
    }

    @Test(
        "once a peer with a fixed member list has entered a term, it ignores member changes in the cluster file"
    )
    func fixedIDs() {
        var peer = Scenario(under: nil)
        peer.reconfigure(.file(Membership([0, 1])))
        #expect(peer.node.others == [1, 2])
    }

    @Test(
        "rule 3: a leader replaces a membership record only after a majority has caught up with its log"
    )
    func logOfMajority() throws {
        var peer = leader()
        peer.step(.proposed(command: [7]))
        try write(first, by: &peer)
        peer.receiveWithHeader(reply(), from: 1)
        #expect(!peer.node.mayReplaceRecord(at: peer.now))
        peer.receiveWithHeader(reply(match: peer.node.log.last.index), from: 1)
        #expect(peer.node.mayReplaceRecord(at: peer.now))
    }

    @Test(
        "rule 4: a leader replaces a membership record only after the leases of earlier leaders have expired"
    )
    func earlierLeases() throws {
        var peer = leader()
        let victory = peer.now
        try write(first, by: &peer)
        let later = peer.now
        peer.now = victory
        peer.receiveWithHeader(reply(), from: 1)
        #expect(!peer.node.mayReplaceRecord(at: victory))
        #expect(peer.node.mayReplaceRecord(at: later))
    }

    @Test(
        "rule 4: a leader leaves joint consensus only after the old and new majorities confirm that it still leads"
    )
    func laterRound() throws {
        let joint = first.changing(to: [0, 2])
        var peer = leader(under: joint)
        let victory = peer.now
        peer.now = victory + .milliseconds(1)
        try write(joint, by: &peer)
        peer.receiveWithHeader(reply(), from: 2, asked: victory)
        peer.receiveWithHeader(reply(), from: 1)
        #expect(!peer.node.mayReplaceRecord(at: peer.now))
        peer.receiveWithHeader(reply(), from: 2)
        #expect(peer.node.mayReplaceRecord(at: peer.now))
    }

    @Test("a leader refuses to change its members or their disks without joint consensus")
    func noJump() throws {
        var peer = leader()
        try write(first, by: &peer)
        peer.receiveWithHeader(reply(), from: 1)
        let own = try #require(peer.node.record)
        var fewer = own
        var otherDisk = own
        fewer.members.removeLast()
        otherDisk.members[2].disk = 999
        for next in [fewer, otherDisk] {
            peer.reconfigure(.write(next))
            #expect(peer.node.record == own)
            #expect(peer.node.mayReplaceRecord(at: peer.now))
        }
    }

    @Test("every quorum of a membership record overlaps every quorum of the next record")
    func quorumsOverlap() {
        func quorums(of record: MembershipRecord) -> [Set<UInt64>] {
            (0..<32).compactMap { (mask: Int) -> Set<UInt64>? in
                let members = record.members.filter { $0.isVoting && mask >> $0.id.number & 1 == 1 }
                let isQuorum = record.votingMembership().isQuorum { id in
                    members.contains { $0.id == id }
                }
                return isQuorum ? Set(members.map(\.disk)) : nil
            }
        }
        var replacing = first
        replacing.replaceDisk(of: 2, by: 999)
        let newMemberLists: [[NodeID]] = [[0], [2, 3], [0, 1, 2, 3, 4], [2, 3, 4]]
        for joint in newMemberLists.map(first.changing) + [replacing] {
            for (old, new) in [(first, joint), (joint, joint.recordAfterChange(keepingNew: true))] {
                #expect(old.canBeFollowed(by: new))
                #expect(!quorums(of: new).isEmpty)
                for one in quorums(of: old) {
                    #expect(quorums(of: new).allSatisfy { !$0.isDisjoint(with: one) })
                }
            }
        }
    }

    // MARK: Cluster ids and recovery

    @Test(
        "a peer refuses a membership record that is outdated or belongs to an unrelated cluster"
    )
    func refusedRecords() {
        var member = Scenario(under: first)
        member.reconfigure(.adopt(.of(term: 3, number: 9)))
        #expect(member.node.record == first)
        var fixed = Scenario(
            disk: 999, under: nil, log: Log(LogEntry.of([5], after: .zero), after: .zero))
        fixed.reconfigure(.adopt(first))
        #expect(fixed.node.record == nil)
    }

    @Test("a peer ignores a leader with another cluster id")
    func otherClusterID() {
        var peer = Scenario(under: first)
        var foreign = first.membershipHeader(of: 1)
        foreign.clusterID = 8
        #expect(peer.receiveWithHeader(.append(9, by: 1), from: 1, foreign) == .nothing)
    }

    @Test(
        "while a cluster recovers from a lost majority, a candidate needs the vote of every member",
        arguments: [false, true])
    func unanimous(isLossless: Bool) {
        var record = first
        record.phase = isLossless ? .regrouping : .recovering
        var peer = candidate(under: record)
        peer.receiveWithHeader(.voted(true, 6), from: 1)
        #expect(!peer.node.isLeader)
        peer.receiveWithHeader(.voted(true, 6), from: 2)
        #expect(peer.node.isLeader)
    }

    @Test(
        "a peer does not vote twice in one term if its disk turns out to be rolled back during a cluster recovery"
    )
    func rolledBackInRecovery() {
        var record = first
        record.phase = .recovering
        var voter = Scenario(under: record)
        voter.receiveWithHeader(.vote(6, for: 1), from: 1)
        #expect(voter.disk.vote == 1)
        voter.step(.promisesForgotten)
        voter.receiveWithHeader(.vote(6, for: 2), from: 2)
        #expect(voter.disk.vote == nil)
        voter.receiveWithHeader(.vote(7, for: 2), from: 2)
        #expect(voter.disk.vote == 2)
    }

    @Test(
        "a leader refuses a forced commit of its whole log unless the cluster is recovering from a lost majority"
    )
    func commitsOnlyInRecovery() {
        var peer = leader()
        peer.step(.proposed(command: [7]))
        #expect(peer.reconfigure(.commitWholeLog) == .nothing)
    }

    @Test(
        "a peer that adopts a new cluster id assumes that the old cluster's leader may still hold a full lease"
    )
    func leaseOfOldCluster() {
        var record = MembershipRecord(clusterID: 8, version: .init(6, 2), members: first.members)
        record.ancestors = [7]
        record.phase = .recovering
        var voter = Scenario(under: first)
        voter.reconfigure(.adopt(record))
        voter.receiveWithHeader(.vote(7, for: 1), from: 1)
        #expect(voter.reportedLease == voter.node.timing.electionTimeout.lowerBound)
    }

    @Test("a leader steps down when it is quarantined because a second cluster may exist")
    func quarantinedLeader() {
        var peer = leader()
        #expect(
            peer.reconfigure(.quarantined(true)).observations == [.leadershipLost(6, .lostQuorum)])
    }
}
