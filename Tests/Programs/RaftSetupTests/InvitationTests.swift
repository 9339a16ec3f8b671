import Raft
import RaftPOSIX
import RaftWire
import RaftClient
import Testing

@testable import ExampleViews
@testable import RaftControlKit
@testable import RaftSetup

@Suite("Invitations, and what the setup commands conclude from a machine's installed state")
struct InvitationTests {
    private let paths = SetupPaths(name: "web")
    private let invitation: Invitation

    init() throws {
        let files = SharedClusterFiles(
            clusterFileText: "{ \"é\" }\n", keyFileText: "0123\n",
            service: try ServiceDefinition(["--", "app", String(systemBytes: [0xff, 0x0a])]))
        invitation = Invitation(
            name: "web", files: files, clusterIDs: [5, 7],
            version: .init(changedAt: 100, issuedAt: 200))
    }

    /// Returns the installed state of a machine that has accepted the invitation and is peer 1 of
    /// `count` members.
    private func member(of count: UInt64 = 3, clusterIDs: [UInt64] = [5, 7])
        -> InstalledClusterState
    {
        var record = MembershipRecord(
            clusterID: clusterIDs.last ?? 0, version: .init(Term(1), 1),
            members: (1...count).map { .init(NodeID($0), disk: $0, address: "", priority: 1) })
        record.ancestors = clusterIDs.dropLast()
        var note = SetupProgressNote(accepting: invitation)
        note.unfinishedCommand = nil
        return InstalledClusterState(
            paths: paths, note: note, hasConfiguration: true, hasDefaultKeyFile: true,
            hasDropIn: true,
            owner: NodeID(1), record: record)
    }

    @Test(
        "an invitation and a machine's saved setup state are unchanged after being encoded and parsed again"
    )
    func roundTrip() throws {
        #expect(try Invitation(Array(invitation.text.utf8)) == invitation)
        let note = SetupProgressNote(accepting: invitation)
        #expect(SetupProgressNote(Array(note.text.utf8)) == note)
    }

    @Test("a truncated or corrupted invitation is rejected, and the error does not reveal the key")
    func damaged() {
        let bytes = Array(invitation.text.utf8.dropLast())
        for index in bytes.indices {
            var altered = bytes
            altered[index] ^= 1
            for input in [Array(bytes[..<index]), altered] {
                let error = #expect(throws: CommandError.self) { try Invitation(input) }
                #expect(error?.description.contains("0123") == false)
            }
        }
    }

    @Test("input that is longer than any invitation is rejected, and the error names the limit")
    func oversized() {
        let input = [UInt8](repeating: UInt8(ascii: " "), count: Invitation.maximumSize + 1)
        let error = #expect(throws: CommandError.self) { try Invitation(input) }
        #expect(error?.description.hasPrefix("the input is longer than the 16 MiB") == true)
    }

    @Test(
        "an invitation is parsed despite surrounding text, a byte order mark or UTF-16 encoding",
        arguments: ["", "\u{feff}", "Welcome {db1}\r\n"], ["", "\r\nConnection {1} closed.\r\n"])
    func noise(_ before: String, _ after: String) throws {
        let text = before + invitation.text.dropLast() + after
        #expect(try Invitation(Array(text.utf8)) == invitation)
        for shifts in [[0, 8], [8, 0]] {
            let bytes = text.utf16.flatMap { unit in
                shifts.map { UInt8(truncatingIfNeeded: unit >> $0) }
            }
            let mark = shifts.map { UInt8(truncatingIfNeeded: 0xFEFF >> $0) }
            #expect(try Invitation(mark + bytes) == invitation)
            guard !bytes.starts(with: mark) else { continue }
            let error = #expect(throws: CommandError.self) { try Invitation(bytes) }
            #expect(error.map { "\($0)" } == "the invitation is not in UTF-8: save it as UTF-8")
        }
    }

    @Test(
        "input that contains two invitations, or an invitation with too many JSON values, is rejected"
    )
    func tooMuch() {
        let padded =
            invitation.text.dropLast(2) + #","a":[\#(String(repeating: "0,", count: 1 << 18))0]}"#
        for text in [invitation.text + invitation.text, String(padded)] {
            #expect(throws: CommandError.self) { try Invitation(Array(text.utf8)) }
        }
    }

    @Test(
        "leave --undo needs --force while a silent machine is a member too, or was lost",
        arguments: [
            (.voter, false), (.joining, false), (.leaving, false), (.removed, true), (.lost, false),
        ] as [(MembershipRecord.Member.VotingStatus, Bool)])
    func undoing(_ other: MembershipRecord.Member.VotingStatus, _ may: Bool) {
        var installed = member(of: 2)
        installed.record?.members[1].status = other
        #expect((installed.reasonToRefuseUndo(nil, isForced: false) == nil) == may)
        #expect(installed.reasonToRefuseUndo(nil, isForced: true) == nil)
        installed.record?.members[0].status = .removed
        #expect(installed.reasonToRefuseUndo(nil, isForced: false) == nil)
    }

    @Test("an invitation is rejected if its cluster name would form a path outside /etc/raft")
    func name() {
        var other = invitation
        other.name = "../web"
        #expect(throws: CommandError.self) { try Invitation(Array(other.text.utf8)) }
    }

    @Test(
        "a member accepts an invitation only from its own cluster, or from a successor of that cluster",
        arguments: [
            ([5, 7], true), ([5], true), ([5, 7, 8], false), ([5, 6], false), ([9], false),
        ])
    func clusterIDs(_ own: [UInt64], _ isAccepted: Bool) {
        #expect((member(clusterIDs: own).reasonToReject(invitation) == nil) == isAccepted)
    }

    @Test(
        "a machine that is still joining one cluster rejects an invitation from another"
    )
    func withoutRecord() {
        var installed = member()
        var other = invitation
        installed.record = nil
        other.clusterIDs = [9]
        other.version = .init()
        #expect(installed.reasonToReject(other)?.contains("from another cluster") == true)
        installed.hasDropIn = false
        #expect(installed.reasonToReject(other) == nil)
    }

    @Test(
        "a machine rejects an invitation that is older than the one it has installed",
        arguments: [(100, 200, true), (100, 199, false), (99, 300, false), (101, 150, true)])
    func age(_ changed: UInt64, _ issued: UInt64, _ isAccepted: Bool) {
        var other = invitation
        other.version = .init(changedAt: changed, issuedAt: issued)
        #expect((member().reasonToReject(other) == nil) == isAccepted)
    }

    @Test(
        "an invitation gets a later change timestamp whenever its files change, even if the clock has gone back"
    )
    func issuing() {
        var note = SetupProgressNote(accepting: invitation)
        var edited = invitation.files
        edited.keyFileText = "4567\n"
        #expect(
            note.issueInvitationVersion(for: invitation.files, at: 300)
                == .init(changedAt: 100, issuedAt: 300))
        #expect(
            note.issueInvitationVersion(for: edited, at: 50) == .init(changedAt: 101, issuedAt: 201)
        )
        #expect(
            note.issueInvitationVersion(for: edited, at: 400)
                == .init(changedAt: 101, issuedAt: 400))
        #expect(
            note.issueInvitationVersion(for: invitation.files, at: 500)
                == .init(changedAt: 500, issuedAt: 500))
    }

    @Test("raftctl init refuses to run on a machine that already has files or data of the cluster")
    func initializing() {
        #expect(InstalledClusterState(paths: paths).reasonToRefuseInit == nil)
        #expect(
            InstalledClusterState(paths: paths, hasConfiguration: true).reasonToRefuseInit != nil)
        #expect(
            InstalledClusterState(paths: paths, hasDefaultKeyFile: true).reasonToRefuseInit != nil)
        #expect(InstalledClusterState(paths: paths, owner: NodeID(1)).reasonToRefuseInit != nil)
        var installed = member()
        for unfinished in [nil, SetupProgressNote.UnfinishedCommand.joining, .founding] {
            installed.note?.unfinishedCommand = unfinished
            #expect(installed.reasonToRefuseInit != nil)
            #expect((installed.incompleteSetupProblem == nil) == (unfinished == nil))
        }
    }

    @Test(
        "raftctl leave tells the operator what to do on the remaining machines, depending on the cluster's size",
        arguments: [
            (1, "the only member"), (2, "no majority"),
            (3, "still counts as a member. To stop the whole cluster"),
        ])
    func leaving(_ count: UInt64, _ words: String) {
        var installed = member(of: count)
        #expect(installed.adviceAfterLeaving(nil).contains(words))
        installed.record?.members[0].status = .removed
        #expect(installed.adviceAfterLeaving(nil).contains("need nothing"))
    }

    @Test(
        "raftctl join asks for a restart only if a running peer needs one to apply the new settings"
    )
    func restart() {
        var outcome = SetupOutcome(
            paths: paths, id: NodeID(2), machineName: "db2", restartKeys: ["keyFile"],
            isServiceOutdated: true)
        #expect(outcome.summaryLines == ["This machine has started raftd@web as db2."])
        var leaving = outcome
        leaving.isListed = false
        #expect(leaving.summaryLines[0] == "This machine has started raftd@web.")
        outcome.wasPeerRunning = true
        #expect(
            outcome.summaryLines[1].hasPrefix(
                "The change of keyFile and the service needs a restart"))
        #expect(outcome.summaryLines[1].contains("the leader last"))
        outcome.restartKeys = ["electionTimeoutMilliseconds"]
        #expect(outcome.summaryLines[1].hasSuffix("raftctl state names the next machine."))
        outcome.restartKeys = []
        outcome.isServiceOutdated = false
        outcome.isOverridden = true
        #expect(!outcome.summaryLines.contains { $0.contains("restart") })
    }

    @Test("raftctl join advises no plain restart that would leave a unit running nowhere")
    func strandedUnit() {
        var outcome = SetupOutcome(paths: paths, id: NodeID(2), machineName: "db2")
        outcome.wasPeerRunning = true
        outcome.isServiceOutdated = true
        outcome.strandedUnits = ["nginx.service"]
        verify(
            outcome.summaryLines,
            are: """
                This machine has reloaded raftd@web as db2.
                Warning: if you only restart the peers, nginx.service will run nowhere. For a \
                server that may run on all machines at once, follow "Go back to moving only the \
                address" in the manual (Changes.md).
                """)
    }

    @Test(
        "raftctl leave trusts the peers' newer list of members, and counts the silent ones as gone")
    func leavingWithView() throws {
        func advice(_ installed: InstalledClusterState, _ view: ClusterView) -> String {
            String(installed.adviceAfterLeaving(view).prefix { $0 != "." })
        }
        let removed = try servingView { for index in 0...2 { $0[index].members.removeFirst() } }
        verify(
            advice(member(), removed), is: "It is not a member, so the other machines need nothing"
        )
        verify(
            advice(member(), removed.withModifiedReports { $0.isChangingMembers = true }),
            is: "It still counts as a member")
        var current = member()
        current.record?.version = .init(Term(4), 1)
        verify(advice(current, removed), is: "It still counts as a member")
        current.record = nil
        verify(
            advice(current, removed),
            is: """
                If the cluster file on the other machines lists this machine, remove it there
                """)
        verify(
            advice(current, try view([.leads(4), .follows(1, 4), .follows(1, 4)])),
            is: "It still counts as a member")
        verify(
            member().adviceAfterLeaving(try view([.leads(4), .follows(1, 4), .nothing])),
            is: """
                Without it, the cluster has no majority, so the service stops. To stop the whole \
                cluster, run raftctl leave web on the other machines too. To keep the cluster, run \
                raftctl update web --everywhere on another machine, and list the machines that stay.
                """)
        verify(
            advice(member(), try view([.leads(4), .nothing, .nothing])),
            is: "It still counts as a member, and no other one answers")
    }
}
