import Raft
import RaftPOSIX
import RaftWire
import Testing

@testable import RaftControl

@Suite("Invitations, and what a machine concludes from its traces of a cluster")
struct InvitationTests {
    private let paths = SetupPaths(name: "web")
    private let invitation: Invitation

    init() throws {
        let files = SharedFiles(
            configuration: "{ \"é\" }\n", keys: "0123\n",
            service: try ServiceDefinition(["--", "app", String(systemBytes: [0xff, 0x0a])]))
        invitation = Invitation(
            name: "web", files: files, clusterIDs: [5, 7],
            version: .init(changedAt: 100, issuedAt: 200))
    }

    /// A machine that has taken the invitation, as peer 1 of so many.
    private func member(of count: UInt64 = 3, histories: [UInt64] = [5, 7]) -> InstalledState {
        var record = MembershipRecord(
            clusterID: histories.last ?? 0, version: .init(Term(1), 1),
            members: (1...count).map { .init(NodeID($0), disk: $0, address: "", priority: 1) })
        record.ancestors = histories.dropLast()
        var note = SetupNote(accepting: invitation)
        note.unfinishedCommand = nil
        return InstalledState(
            paths: paths, note: note, hasConfiguration: true, hasDefaultKeyFile: true,
            hasDropIn: true,
            owner: NodeID(1), record: record)
    }

    @Test("an invitation and a note are read as they were written")
    func roundTrip() throws {
        #expect(try Invitation(Array(invitation.text.utf8)) == invitation)
        let note = SetupNote(accepting: invitation)
        #expect(SetupNote(Array(note.text.utf8)) == note)
    }

    @Test("an invitation that is cut or has any other byte is refused, and never quoted")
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

    @Test(
        "an invitation is taken among other lines, and as Windows saves it",
        arguments: ["", "\u{feff}", "Welcome {db1}\r\n"], ["", "\r\nConnection {1} closed.\r\n"])
    func noise(_ before: String, _ after: String) throws {
        let text = before + invitation.text.dropLast() + after
        #expect(try Invitation(Array(text.utf8)) == invitation)
        for shifts in [[0, 8], [8, 0]] {
            let bytes = text.utf16.flatMap { unit in
                shifts.map { UInt8(truncatingIfNeeded: unit >> $0) }
            }
            #expect(try Invitation(bytes) == invitation)
        }
    }

    @Test("two invitations are refused, and so is one with too many values for the memory")
    func tooMuch() {
        let padded =
            invitation.text.dropLast(2) + #","a":[\#(String(repeating: "0,", count: 1 << 18))0]}"#
        for text in [invitation.text + invitation.text, String(padded)] {
            #expect(throws: CommandError.self) { try Invitation(Array(text.utf8)) }
        }
    }

    @Test(
        "only a removed peer and the only member can undo, after a recovery only by force",
        arguments: [
            (.voter, false, false), (.joining, false, false), (.leaving, false, false),
            (.removed, true, true), (.lost, false, true),
        ] as [(MembershipRecord.Member.Status, Bool, Bool)])
    func undoing(_ other: MembershipRecord.Member.Status, _ may: Bool, _ mayByForce: Bool) {
        var traces = member(of: 2)
        traces.record?.members[1].status = other
        #expect((traces.reasonToRefuseUndo(nil, isForced: false) == nil) == may)
        #expect((traces.reasonToRefuseUndo(nil, isForced: true) == nil) == mayByForce)
        traces.record?.members[0].status = .removed
        #expect(traces.reasonToRefuseUndo(nil, isForced: false) == nil)
    }

    @Test("a name cannot lead out of /etc/raft")
    func name() {
        var other = invitation
        other.name = "../web"
        #expect(throws: CommandError.self) { try Invitation(Array(other.text.utf8)) }
    }

    @Test(
        "a machine takes its own history and one that continues it, and no other",
        arguments: [
            ([5, 7], true), ([5], true), ([5, 7, 8], false), ([5, 6], false), ([9], false),
        ])
    func histories(_ own: [UInt64], _ isTaken: Bool) {
        #expect((member(histories: own).reasonToReject(invitation) == nil) == isTaken)
    }

    @Test("a machine that has not heard the cluster is bound to its invitation until it leaves")
    func withoutRecord() {
        var traces = member()
        var other = invitation
        traces.record = nil
        other.clusterIDs = [9]
        other.version = .init()
        #expect(traces.reasonToReject(other)?.contains("another history") == true)
        traces.hasDropIn = false
        #expect(traces.reasonToReject(other) == nil)
    }

    @Test(
        "an invitation with older files is refused, and so is an older one with the same files",
        arguments: [(100, 200, true), (100, 199, false), (99, 300, false), (101, 150, true)])
    func age(_ changed: UInt64, _ issued: UInt64, _ isTaken: Bool) {
        var other = invitation
        other.version = .init(changedAt: changed, issuedAt: issued)
        #expect((member().reasonToReject(other) == nil) == isTaken)
    }

    @Test("files keep their age until they change, even back, and whatever the clock says")
    func issuing() {
        var note = SetupNote(accepting: invitation)
        var edited = invitation.files
        edited.keys = "4567\n"
        #expect(
            note.issueVersion(for: invitation.files, at: 300)
                == .init(changedAt: 100, issuedAt: 300))
        #expect(note.issueVersion(for: edited, at: 50) == .init(changedAt: 101, issuedAt: 201))
        #expect(note.issueVersion(for: edited, at: 400) == .init(changedAt: 101, issuedAt: 400))
        #expect(
            note.issueVersion(for: invitation.files, at: 500)
                == .init(changedAt: 500, issuedAt: 500))
    }

    @Test("init runs only on a machine without a trace")
    func initializing() {
        #expect(InstalledState(paths: paths).reasonToRefuseInit == nil)
        #expect(InstalledState(paths: paths, hasConfiguration: true).reasonToRefuseInit != nil)
        #expect(InstalledState(paths: paths, hasDefaultKeyFile: true).reasonToRefuseInit != nil)
        #expect(InstalledState(paths: paths, owner: NodeID(1)).reasonToRefuseInit != nil)
        var traces = member()
        for unfinished in [nil, SetupNote.UnfinishedCommand.joining, .founding] {
            traces.note?.unfinishedCommand = unfinished
            #expect(traces.reasonToRefuseInit != nil)
            #expect((traces.reasonToRefuseInvite == nil) == (unfinished == nil))
        }
    }

    @Test(
        "leave says what the other machines need",
        arguments: [
            (1, "the only member"), (2, "recover --gone 1"), (3, "invite the others again"),
        ])
    func leaving(_ count: UInt64, _ words: String) {
        var traces = member(of: count)
        #expect(traces.adviceAfterLeaving(nil).contains(words))
        traces.record?.members[0].status = .removed
        #expect(traces.adviceAfterLeaving(nil).contains("need nothing"))
    }

    @Test("join asks for a restart only if the peer ran before, and a restart would help")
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
}
