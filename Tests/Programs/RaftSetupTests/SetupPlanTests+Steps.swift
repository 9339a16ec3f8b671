import Raft
import RaftCommandLine
import RaftControlKit
import RaftResources
import Testing

@testable import ExampleViews
@testable import RaftSetup

// The complete plans of the setup commands, and the conditions under which a plan has a step.
extension SetupPlanTests {
    /// Returns a line for every step, including the steps that a dry run does not show.
    private func outline(_ plan: SetupPlan) -> [String] {
        plan.steps.map { preview(SetupPlan(steps: [$0])).first ?? "\($0)" }
    }

    /// Returns the notes that a plan saves, in their order.
    private func notes(in plan: SetupPlan) -> [SetupProgressNote] {
        plan.steps.compactMap { step in
            switch step {
            case .writeNote(let note), .writeNoteIfPossible(let note): note
            default: nil
            }
        }
    }

    @Test("init creates the cluster, starts the peer, and is finished only once the service runs")
    func initSteps() throws {
        verify(
            outline(.initializingCluster(initRequest, try setup(), on: plainMachine)),
            are: """
                write /etc/raft/web.setup
                write /etc/raft/web.key
                create the cluster in /var/lib/raft/web
                write /etc/raft/web.json
                write app.service.d/raft-web.conf
                write raftd@web.service.d/50-raftctl.conf
                enable raftd@web.service
                remove multi-user.target.wants/app.service
                reload systemd
                releasePort
                markFirstStart
                stop app.service as the peer starts
                start raftd@web.service
                start the service: --unit app --on-exit resign
                write /etc/raft/web.setup
                """)
    }

    @Test("leave --undo disables raftctl serve before it removes the cluster file")
    func undoDisablesServer() throws {
        let server = "raftctl-serve@web.service"
        var facts = try member(among: 1)
        facts.serverUnits = [server]
        let plan = SetupPlan.leavingAndRestoringUnits([app], isLastMember: true, on: facts)
        #expect(isOrdered([.stop(server), .disable(server), .remove(paths.clusterFile)], in: plan))
        #expect(!SetupPlan.leaving(isOnlyMember: true, on: facts).steps.contains(.stop(server)))
    }

    @Test("an unfinished join is not undone like an unfinished init")
    func unfinishedJoin() throws {
        var facts = try member(among: 1)
        facts.installedState.note = SetupProgressNote(unfinishedCommand: .joining)
        verify(outline(.undoingInit(on: facts, data: .setAside)), are: "")
    }

    @Test("join keeps its files once it has enabled a new peer, and otherwise only at its end")
    func pointOfNoReturn() throws {
        let new = try setup()
        func commits(isRunning: Bool, hasDropIn: Bool) throws -> [String] {
            var facts = try member()
            if !isRunning { facts.peer = nil }
            facts.installedState.hasDropIn = hasDropIn
            return outline(.joining(invitation(to: new), new, on: facts)).filter {
                $0 == "commit" || $0.hasSuffix(" raftd@web.service")
            }
        }
        verify(
            try commits(isRunning: false, hasDropIn: false),
            are: "commit\nenable raftd@web.service\nstart raftd@web.service\ncommit")
        verify(
            try commits(isRunning: false, hasDropIn: true),
            are: "enable raftd@web.service\nstart raftd@web.service\ncommit")
        for hasDropIn in [false, true] {
            verify(
                try commits(isRunning: true, hasDropIn: hasDropIn),
                are: "enable raftd@web.service\nreload raftd@web.service\ncommit")
        }
    }

    @Test("join, update and leave record the service, and keep the rest of the note")
    func savedNotes() throws {
        let new = try setup("--grace 5s")
        var facts = try member()
        let old = SetupProgressNote(
            clusterIDs: [7], digest: "old", serviceArguments: ["--", "old"])
        facts.installedState.note = old

        var updated = old
        updated.serviceArguments = new.service.raftdArguments
        updated.remember([new.files])
        #expect(notes(in: .updating(to: new, on: facts)) == [updated])

        var left = old
        left.serviceArguments = initRequest.service.raftdArguments
        #expect(notes(in: .leaving(isOnlyMember: true, on: facts)) == [left])

        // The installed files can differ from the invitation's, for example if a unit has an alias.
        var joined = updated
        joined.digest = new.files.digest
        var joining = joined
        joining.unfinishedCommand = .joining
        let plan = SetupPlan.joining(invitation(to: try setup()), new, on: facts)
        #expect(notes(in: plan) == [joining, joined])
    }

    @Test("the file that a running peer has started with is saved before it is first replaced")
    func startingFile() throws {
        func savedText(_ options: String, _ change: (inout MachineFacts) -> Void = { _ in }) throws
            -> String?
        {
            var facts = try member()
            change(&facts)
            for case .write(facts.startingConfigurationPath, let text, _, _)
                in SetupPlan.updating(to: try setup(options), on: facts).steps
            {
                return text
            }
            return nil
        }
        verify(try savedText("--port 7002"), is: initRequest.clusterFileText)
        verify(try savedText("--grace 5s"), is: "nil")
        verify(try savedText("--port 7002") { $0.peer = nil }, is: "nil")
        verify(
            try savedText("--port 7002") {
                $0.files[$0.startingConfigurationPath] = .init(text: "earlier")
            }, is: "nil")
    }

    @Test("an update marks the peer for a restart only while the peer runs another service")
    func restartMark() throws {
        func stepsAfterReload(_ options: String, _ change: (inout MachineFacts) -> Void = { _ in })
            throws -> [String]
        {
            var facts = try member()
            facts.invocationID = "run1"
            change(&facts)
            let lines = outline(.updating(to: try setup(options), on: facts))
            return Array(lines.drop { $0 != "reload systemd" }.dropFirst())
        }
        let reload = "reload raftd@web.service"
        verify(try stepsAfterReload(""), are: reload)
        verify(try stepsAfterReload("--grace 5s"), are: "write /run/raft/.run1.restart\n\(reload)")
        verify(
            try stepsAfterReload("") { $0.files[$0.restartMarkPath] = .init(text: "") },
            are: "remove /run/raft/.run1.restart\n\(reload)")
        verify(try stepsAfterReload("--grace 5s") { $0.overridingDropIn = "mine" }, are: reload)
        verify(try stepsAfterReload("--grace 5s") { $0.peer = nil }, are: "")
    }

    @Test("the peer's drop-in covers the old and the new gates, in the order of their names")
    func gatesInDropIn() throws {
        var facts = try member()
        facts.gatedUnits = ["queue", "agent"].compactMap { UnitName($0) }
        let units = ["agent", "app", "queue"].compactMap { UnitName($0) }
        let expected = units.map { UnitGate($0, cluster: "web").fallbackStopLine }
        let lines = try dropInLines(of: setup(), on: facts)
        verify(lines.filter(expected.contains), are: expected.joined(separator: "\n"))
    }

    @Test("only a witness that resolves names is told which floating addresses the others hold")
    func addressesOnWitness() throws {
        func setting(on machines: String, isWitness: Bool) throws -> [String] {
            let full = try setup("--floating-ip 10.0.1.99", machines: machines)
            let own = ValidatedSetup(
                files: full.files, configuration: full.configuration, id: full.id,
                service: isWitness ? try ServiceDefinition([]) : full.service, gates: full.gates,
                execStart: full.execStart)
            return dropInLines(of: own, on: plainMachine).filter {
                $0.contains(FloatingAddress.witnessVariable)
            }
        }
        verify(
            try setting(on: "10.0.1.1 db2", isWitness: true),
            are: "Environment=\(FloatingAddress.witnessVariable)=10.0.1.99")
        verify(try setting(on: "10.0.1.1 db2", isWitness: false), are: "")
        verify(try setting(on: "10.0.1.1 10.0.1.2", isWitness: true), are: "")
    }

    private func dropInLines(of setup: ValidatedSetup, on facts: MachineFacts) -> [String] {
        for case .write(paths.dropIn, let text, _, _) in SetupPlan.writeFileSteps(
            for: setup, on: facts)
        {
            return text.split(separator: "\n").map(String.init)
        }
        return []
    }

    @Test("leave says that it waits for the service only if the service has units")
    func leaveAnnouncement() throws {
        var facts = try member()
        let announcement = SetupStep.announce("waiting for the service to stop")
        #expect(
            isOrdered([announcement, .disablePeer], in: .leaving(isOnlyMember: true, on: facts)))
        facts.gatedUnits = []
        verify(
            outline(.leaving(isOnlyMember: true, on: facts)),
            are: """
                write /etc/raft/web.setup
                stop and disable raftd@web.service
                remove raftd@web.service.d/50-raftctl.conf
                reload systemd
                """)
    }

    @Test("leave --undo on the last member starts the units, and those that depend on them")
    func lastMemberSteps() throws {
        var facts = try member(among: 1)
        facts.runningUnits = ["proxy.service", "app.service"]
        verify(
            outline(.leavingAndRestoringUnits([app], isLastMember: true, on: facts)),
            are: """
                write /etc/raft/web.setup
                announce("waiting for the service to stop and to start")
                stop raftd@web.service
                confirmUndoIsAllowed
                stop and disable raftd@web.service
                remove app.service.d/raft-web.conf
                remove raftd@web.service.d/50-raftctl.conf
                reload systemd
                enable app.service
                start app.service
                start proxy.service
                remove /etc/raft/web.json
                remove /etc/raft/web.key
                move the data in /var/lib/raft/web to /var/lib/raft/web.undone
                remove /etc/raft/web.setup
                """)
    }

    @Test("leave --undo on a former member starts nothing, and keeps a key that is shared")
    func formerMemberSteps() throws {
        var facts = try member()
        facts.runningUnits = ["proxy.service", "app.service"]
        facts.isKeyShared = true
        verify(
            outline(.leavingAndRestoringUnits([app], isLastMember: false, on: facts)),
            are: """
                write /etc/raft/web.setup
                stop raftd@web.service
                confirmUndoIsAllowed
                stop and disable raftd@web.service
                stop app.service
                disable app.service
                remove app.service.d/raft-web.conf, unless another unit still starts app.service
                remove raftd@web.service.d/50-raftctl.conf
                reload systemd
                remove /etc/raft/web.json
                move the data in /var/lib/raft/web to /var/lib/raft/web.undone
                remove /etc/raft/web.setup
                """)
    }
}
