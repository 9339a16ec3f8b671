import Raft
import RaftCommandLine
import RaftConfiguration
import RaftPOSIX
import RaftResources
import Testing

@testable import ExampleViews
@testable import RaftControlKit
@testable import RaftSetup
@testable import raftctl

@Suite("The steps that raftctl init, join, update and leave plan")
struct SetupPlanTests {
    let paths = SetupPaths(name: "web")
    private let gate = "/etc/systemd/system/app.service.d/raft-web.conf"
    private let bootLink = "/etc/systemd/system/multi-user.target.wants/app.service"
    let app: UnitName
    let initRequest: InitRequest

    init() throws {
        app = try #require(UnitName("app"))
        initRequest = try Self.makeInitRequest("")
    }

    private static func makeInitRequest(_ options: String, machines: String = "db1 db2 db3") throws
        -> InitRequest
    {
        let words = "init web \(machines) --unit app \(options)".split(separator: " ")
        guard case .run(let arguments) = try Raftctl.syntax.parse(words.map(String.init)) else {
            throw UsageError("it prints something instead")
        }
        return try InitRequest(arguments)
    }

    func setup(_ options: String = "", machines: String = "db1 db2 db3") throws -> ValidatedSetup {
        let request = try Self.makeInitRequest(options, machines: machines)
        let files = SharedClusterFiles(
            clusterFileText: request.clusterFileText, keyFileText: "secret",
            service: request.service)
        return ValidatedSetup(
            files: files, configuration: request.file, id: NodeID(1), service: request.service,
            gates: [.init(unit: app, text: "gate")],
            execStart: try #require(ExecStartLine(arguments: ["/usr/bin/raftd"])))
    }

    func invitation(to setup: ValidatedSetup) -> Invitation {
        Invitation(name: "web", files: setup.files, clusterIDs: [7], version: .init())
    }

    /// A machine that belongs to no cluster, and on which the service's unit is enabled and
    /// running.
    var plainMachine: MachineFacts {
        var facts = MachineFacts(
            installedState: InstalledClusterState(paths: paths), cluster: "web")
        facts.bootLinks["app.service"] = [.init(path: bootLink, target: "/lib/app.service")]
        facts.runningUnits = ["app.service"]
        return facts
    }

    /// Returns a machine on which `setup()` is installed and whose peer is running.
    func member(among count: UInt64 = 3) throws -> MachineFacts {
        var facts = MachineFacts(
            installedState: InstalledClusterState(paths: paths), cluster: "web")
        for case .write(let path, let text, _, _) in SetupPlan.writeFileSteps(
            for: try setup(), on: facts)
        {
            facts.files[path] = .init(text: text)
        }
        facts.files[paths.defaultKeyFile] = .init(text: "secret", permissions: 0o600)
        facts.installedState.hasDropIn = true
        facts.installedState.record = MembershipRecord(
            clusterID: 7, version: .init(Term(1), 1),
            members: (1...count).map { .init(NodeID($0), disk: $0, address: "", priority: 1) })
        facts.gatedUnits = [app]
        facts.bootLinks[paths.peerUnit] = [.init(path: "/wants/raftd", target: "/lib/raftd")]
        facts.peer = .init(service: initRequest.service)
        facts.configuredService = initRequest.service
        facts.dataPaths = [
            paths.dataDirectory, "\(paths.dataDirectory)/identity", "\(paths.dataDirectory)/mine",
        ]
        return facts
    }

    func isOrdered(_ steps: [SetupStep], in plan: SetupPlan) -> Bool {
        plan.steps.filter(steps.contains) == steps
    }

    @Test("init accepts 256 IPv6 addresses beside IPv4 addresses, and refuses one more")
    func addressLimit() throws {
        func options(ipv6 count: Int) -> String {
            (1...count).map { "--floating-ip fd00::\($0) " }.joined() + "--floating-ip 10.0.1.99"
        }
        #expect(try Self.makeInitRequest(options(ipv6: 256)).service.options.addresses.count == 257)
        #expect(throws: CommandError.self) { try Self.makeInitRequest(options(ipv6: 257)) }
    }

    @Test(
        "raftctl init saves its undo commands first, and makes the unit require the lease before it starts raftd"
    )
    func initializing() throws {
        let plan = SetupPlan.initializingCluster(initRequest, try setup(), on: plainMachine)
        guard case .writeNote(let note) = plan.steps[0] else { throw UsageError("no note") }
        #expect(note.unfinishedCommand == .founding)
        #expect(note.undoCommands?.contains("ln -sfn /lib/app.service \(bootLink)") == true)
        #expect(note.undoCommands?.last == SetupPlan.startCommand(for: "app.service"))
        let order: [SetupStep] = [
            .write(gate, text: "gate"), .remove(bootLink), .reloadSystemd, .restartPeer,
        ]
        #expect(isOrdered(order, in: plan))
        #expect(plan.undo == .undoInit(keepingData: []))
    }

    @Test(
        "undoing init deletes only the data that init created, and deletes nothing once another machine has joined"
    )
    func undoingInit() throws {
        let note = SetupProgressNote(unfinishedCommand: .founding, undoCommands: ["start app"])
        var alone = try member(among: 1)
        alone.installedState.note = note
        let kept = [paths.dataDirectory, "\(paths.dataDirectory)/mine"]
        let expected: [SetupStep] = [
            .disablePeer, .removeDropIn(gate), .removeDropIn(paths.dropIn), .reloadSystemd,
            .runUndoCommand("start app"), .remove(paths.clusterFile), .remove(paths.defaultKeyFile),
            .deleteData(keeping: kept), .remove(paths.note),
        ]
        #expect(SetupPlan.undoingInit(on: alone, data: .delete(keeping: kept)).steps == expected)

        var joined = try member(among: 2)
        joined.installedState.note = note
        let steps = SetupPlan.undoingInit(on: joined, data: .setAside).steps
        #expect(steps.dropLast() == [.writeNote(SetupProgressNote())])
        #expect(SetupPlan.undoingInit(on: try member(among: 1), data: .setAside).steps.isEmpty)
    }

    @Test(
        "rolling back a failed join or update restores the old files, but keeps the unit's lease check"
    )
    func undoingChanges() throws {
        let new = try setup("--port 7002 --check-command true")
        var stopped = try member()
        stopped.peer = nil
        for facts in [plainMachine, try member(), stopped] {
            let plans: [SetupPlan] = [
                .joining(invitation(to: new), new, on: facts), .updating(to: new, on: facts),
            ]
            for plan in plans {
                guard case .restoreFiles(let undo) = plan.undo else { throw UsageError("no undo") }
                #expect(undo.last == .reloadSystemd)
                for step in undo.dropLast() {
                    guard case .restore(let path, let file) = step else {
                        throw UsageError("\(step) restores no file")
                    }
                    #expect(file == facts.files[path])
                    #expect(path != bootLink)
                    #expect(!path.hasPrefix(paths.dataDirectory))
                    #expect(path != gate || file != nil)
                }
                for path in [paths.clusterFile, paths.defaultKeyFile, paths.dropIn, paths.note] {
                    #expect(undo.contains(.restore(path, facts.files[path])))
                }
            }
        }
    }

    @Test(
        "the first raftctl join on a machine starts raftd, while a later join only reloads it"
    )
    func joining() throws {
        let new = try setup()
        let first = SetupPlan.joining(invitation(to: new), new, on: plainMachine)
        #expect(isOrdered([.commit, .enablePeer, .restartPeer, .commit], in: first))
        let later = SetupPlan.joining(invitation(to: new), new, on: try member())
        #expect(later.steps.contains(.reloadPeer))
        #expect(!later.steps.contains(.restartPeer))
    }

    @Test(
        "a dry run of raftctl update says whether a restart is needed, and does not print the secret key"
    )
    func outcomes() throws {
        let cases = [
            ("", false, false), ("--prefer db2", true, false), ("--port 7002", true, true),
            ("--check-command true", true, true),
        ]
        let facts = try member()
        for (options, isChanged, needsRestart) in cases {
            let new = try setup(options)
            let outcome = SetupOutcome(installing: new, over: try setup().files, on: facts, nil)
            #expect(outcome.isChanged == isChanged, "\(options)")
            #expect(outcome.needsRestart == needsRestart, "\(options)")
            let preview = SetupPlan.updating(to: new, on: facts).dryRunLines(paths)
            #expect(preview.contains("Would write \(paths.defaultKeyFile)"))
            #expect(!preview.joined().contains("secret"))
        }
    }

    @Test(
        "raftctl leave stops the service's systemd unit before it removes the unit's lease check"
    )
    func leaving() throws {
        let facts = try member()
        for plan in [
            SetupPlan.leaving(isOnlyMember: true, on: facts),
            .leavingAndRestoringUnits([app], isLastMember: false, on: facts),
        ] {
            let order: [SetupStep] = [
                .disablePeer, .stop("app.service"), .disable("app.service"),
                .removeGateUnlessNeeded(UnitGate(app, cluster: "web")),
            ]
            #expect(isOrdered(order, in: plan))
            #expect(!plan.steps.contains(.start("app.service")))
            #expect(!plan.steps.contains(.removeDropIn(gate)))
            #expect(plan.undo == .nothing)
        }
    }

    @Test(
        "leave --undo starts a unit that a systemd generator created, without trying to enable it")
    func generatedUnit() throws {
        var facts = try member(among: 1)
        let steps: [SetupStep] = [.enable("app.service"), .start("app.service")]
        #expect(
            isOrdered(steps, in: .leavingAndRestoringUnits([app], isLastMember: true, on: facts)))
        facts.unitFileKinds[app] = .generated
        let plan = SetupPlan.leavingAndRestoringUnits([app], isLastMember: true, on: facts)
        #expect(plan.steps.filter(steps.contains) == [.start("app.service")])
        #expect(plan.steps.contains(.removeDropIn(gate)))
    }

    @Test("after a failed check, init names the check's user, and then the sysctl for each family")
    func nonlocalBind() throws {
        let ipv4 = "net.ipv4.ip_nonlocal_bind=1"
        let ipv6 = "net.ipv6.ip_nonlocal_bind=1"
        let cases = [
            (["10.0.1.8", "10.0.1.9"], ipv4), (["fd00::9"], ipv6),
            (["10.0.1.9", "fd00::9"], "\(ipv4) and \(ipv6)"),
        ]
        for (addresses, settings) in cases {
            let service = try ServiceDefinition(
                addresses.flatMap { ["--floating-ip", $0] } + ["--check-command", "false"])
            let advice = try #require(service.adviceAfterFailedCheck(cluster: "web"))
            #expect(advice.hasPrefix("The check runs as the user raft, without your shell's"))
            #expect(advice.contains("sysctl \(settings) on every machine"))
        }
    }

    @Test("a changed token is shown before and after, but the cluster's key is not")
    func changedToken() throws {
        let (key, old, new) = ("ab", "cd", "ef")
        func long(_ digits: String) -> String { String(repeating: digits, count: 32) }
        func files(_ token: String) throws -> SharedClusterFiles {
            SharedClusterFiles(
                clusterFileText: "{}", keyFileText: long(key) + "\n",
                service: try ServiceDefinition(["--", "app", long(token)]))
        }
        func shown(_ from: String, _ to: String) throws -> [String] {
            try files(to).differences(from: files(from)).map { $0.printable.filter { $0 != "'" } }
        }
        #expect(
            try shown(old, new) == ["Removed: -- app \(long(old))", "Added: -- app \(long(new))"])
        #expect(try shown(old, key).last == "Added: -- app (a key)")
    }

    @Test("the command that init advises after a failed check sets that very check")
    func pastedAdvice() throws {
        let token = String(repeating: "3fa9", count: 16)
        let checks = [
            "curl -H 'X: \(token)' a", "# it's\nprintf '%s\\n' \(token)\n\n",
            "a\tb\u{1B}7\u{A0}\\c",
        ]
        for check in checks {
            let service = try ServiceDefinition(
                ["--floating-ip", "10.0.1.9", "--check-command", check])
            let advice = try #require(service.adviceAfterFailedCheck(cluster: "web")).printable
            let pasted = try #require(advice.split(separator: "web --check-command ").last)
            #expect(
                try CompletedProgram(running: "sh", ["-c", "printf %s \(pasted)"]).output == check)
        }
    }

    @Test(
        "setup skips the trial run of a new health check if the check could not pass on this machine"
    )
    func trials() throws {
        func isTried(_ check: String, _ change: (inout HealthCheckTrial) -> Void = { _ in }) throws
            -> Bool
        {
            let service = try ServiceDefinition([
                "--floating-ip", "10.0.1.99", "--check-command", check,
            ])
            var trial = HealthCheckTrial(service: service.options, canCheckPassHere: true)
            change(&trial)
            return trial.decision == .run
        }
        let results = [
            try isTried("curl localhost"),
            try isTried("curl 10.0.1.99") { $0.presentAddresses = ["10.0.1.99"] },
            try isTried("raftctl get a") { $0.hasPeerEnvironment = true },
            try !isTried("curl 10.0.1.99"),
            try !isTried("raftctl get a"),
            try !isTried("test $RAFT_TERM"),
            try !isTried("true") { $0.isWaived = true },
            try !isTried("true") { $0.canCheckPassHere = false },
            try !isTried("true") { $0.knownChecks = ["true"] },
        ]
        #expect(!results.contains(false), "\(results)")
    }

    @Test("raftctl init rejects a --timeout that is too short for the service to start")
    func shortTimeout() throws {
        #expect(throws: UsageError.self) { try Self.makeInitRequest("--grace 120 --timeout 120") }
        _ = try Self.makeInitRequest("--grace 120 --timeout 120s")
        _ = try Self.makeInitRequest("--election-timeout 300ms --timeout 2s")
    }

    @Test(
        "a file's owner and mode are reset only if the peer cannot use it, and the outcome says so")
    func accessResets() throws {
        let cases: [(mode: UInt32, isReadable: Bool, resets: Int)] = [
            (0o440, true, 0), (0o600, false, 1), (0o644, true, 1), (0o602, true, 1),
        ]
        let new = try setup()
        for (mode, isReadable, count) in cases {
            var facts = try member()
            facts.files[paths.defaultKeyFile] = .init(
                text: "secret", permissions: mode, user: 7, group: 7)
            facts.unreadableFiles = isReadable ? [] : [paths.defaultKeyFile]
            let resets = facts.accessResets(for: new)
            let write = try #require(SetupPlan.keyFileStep(for: new, on: facts))
            let outcome = SetupOutcome(installing: new, over: new.files, on: facts, nil)
            #expect(resets.count == count)
            #expect(
                isOrdered(
                    resets.map(SetupStep.resetAccess) + [write], in: .updating(to: new, on: facts)))
            #expect(outcome.differences == resets.map(\.explanation))
            #expect(outcome.isChanged == (count > 0))
        }
    }

    @Test("a rewritten key keeps its mode, and no temporary copy of it has a name")
    func keyCopies() throws {
        let directory = "/tmp/raft-key-copies-\(ProcessID.current)"
        let key = "\(directory)/web.key"
        try FileUtilities.makeReadableDirectory(directory)
        defer { FileUtilities.removeIfEmpty(directory) }
        try FileUtilities.installFile([1], at: key, permissions: 0o440, keepsAccess: true)
        try FileUtilities.installFile([2], at: key, permissions: 0o600, keepsAccess: true)
        #expect(try FileOwnership(of: key).permissions == 0o440)
        try FileUtilities.write("secret", to: "\(directory)/.web.key.new")
        try FileUtilities.uninstallFile(at: key)
        let copy = try UnnamedFile("secret", in: directory)
        defer { withExtendedLifetime(copy) {} }
        #expect(try FileUtilities.read(copy.path, atMost: 9) == Array("secret".utf8))
        #expect(try FileUtilities.names(in: directory).isEmpty)
    }

    /// Returns the lines of a dry run, with short names for the paths.
    func preview(_ plan: SetupPlan) -> [String] {
        plan.dryRunLines(paths).map {
            $0.replacing("Would ", with: "").replacing("/etc/systemd/system/", with: "")
        }
    }

    @Test("leave --undo checks again that nobody has joined, once the peer has stopped")
    func lastCheck() throws {
        let plan = SetupPlan.leavingAndRestoringUnits([app], isLastMember: true, on: try member())
        #expect(isOrdered([.stopPeer, .confirmUndoIsAllowed, .disablePeer], in: plan))
    }

    @Test(
        "undoing an init of 0.3.0, which saved no commands, starts the units that it left enabled")
    func undoingOldInit() throws {
        var facts = try member(among: 1)
        facts.installedState.note = SetupProgressNote(unfinishedCommand: .founding)
        facts.gatedUnits += ["off"].compactMap { UnitName($0) }
        facts.bootLinks["app.service"] = plainMachine.bootLinks["app.service"]
        facts.runningUnits = ["proxy.service"]
        verify(
            preview(.undoingInit(on: facts, data: .setAside)),
            are: """
                stop and disable raftd@web.service
                remove app.service.d/raft-web.conf
                remove off.service.d/raft-web.conf
                remove raftd@web.service.d/50-raftctl.conf
                reload systemd
                start app.service
                start proxy.service
                remove /etc/raft/web.json
                remove /etc/raft/web.key
                move the data in /var/lib/raft/web to /var/lib/raft/web.undone
                remove /etc/raft/web.setup
                """)
    }

    @Test("the commands that undo init restore replaced drop-ins and addresses")
    func undoCommands() throws {
        var facts = plainMachine
        facts.files[gate] = .init(text: "old", permissions: 0o640, group: 7)
        facts.addresses = [.init(cidr: "10.0.1.9/24", interface: "eth0")]
        let plan = SetupPlan.initializingCluster(initRequest, try setup(), on: facts)
        guard case .writeNote(let note) = plan.steps[0] else { throw UsageError("no note") }
        verify(
            note.undoCommands ?? [],
            are: """
                mkdir -p -m 755 /etc/systemd/system/app.service.d
                mkdir -p -m 755 /etc/systemd/system/multi-user.target.wants
                umask 77; printf %s old >/etc/systemd/system/app.service.d/raft-web.conf && \
                chown 0:7 /etc/systemd/system/app.service.d/raft-web.conf && chmod 640 \
                /etc/systemd/system/app.service.d/raft-web.conf
                ln -sfn /lib/app.service \
                /etc/systemd/system/multi-user.target.wants/app.service
                ip address replace 10.0.1.9/24 dev eth0
                systemctl daemon-reload
                systemctl reset-failed app.service 2>/dev/null; systemctl start app.service
                """)
        #expect(isOrdered([.reloadSystemd, .releasePort, .restartPeer], in: plan))
    }

    @Test("after --force, the first peer waits as after any restart")
    func forcedInit() throws {
        let request = try Self.makeInitRequest("--force")
        let plan = SetupPlan.initializingCluster(request, try setup(), on: plainMachine)
        #expect(plan.steps.contains(.restartPeer) && !plan.steps.contains(.markFirstStart))
    }

    @Test("an ordinary unit file in a linked directory does not count as a link")
    func linkedDirectory() throws {
        let made = try FileUtilities.makeUniqueDirectory(
            FileUtilities.temporaryDirectory + "/raft-")
        let root = FileUtilities.realPath(made)
        defer { try? FileUtilities.removeTree(root) }
        try FileUtilities.write("[Service]", to: "\(root)/file")
        try FileUtilities.installLink(to: root, at: "\(root)/system")
        try FileUtilities.installLink(to: "file", at: "\(root)/link")
        let kinds = ["file", "link", "missing"].map {
            MachineFacts.UnitFileKind(fileAt: "\(root)/system/\($0)")
        }
        #expect(kinds == [.ordinary, .linked(from: "\(root)/file"), .ordinary])
    }

    @Test("raftctl leave links a linked unit again, and skips a unit that is gone")
    func unitKinds() throws {
        var facts = try member()
        facts.unitFileKinds[app] = .linked(from: "/opt/app.service")
        verify(
            preview(.leaving(isOnlyMember: true, on: facts)),
            are: """
                write /etc/raft/web.setup
                stop and disable raftd@web.service
                stop app.service
                disable app.service
                link /opt/app.service again
                reload systemd
                remove app.service.d/raft-web.conf, unless another unit still starts \
                app.service
                remove raftd@web.service.d/50-raftctl.conf
                """)
        facts.unitFileKinds[app] = .unavailable
        facts.configuredService = try ServiceDefinition([])
        verify(
            preview(.leaving(isOnlyMember: false, on: facts)),
            are: """
                stop and disable raftd@web.service
                remove raftd@web.service.d/50-raftctl.conf
                reload systemd
                """)
    }

    @Test("a peer that becomes a witness keeps root and its unit until it restarts")
    func witness() throws {
        let old = try setup()
        let new = ValidatedSetup(
            files: old.files, configuration: old.configuration, id: old.id,
            service: try ServiceDefinition([]), gates: old.gates, execStart: old.execStart)
        var facts = try member()
        facts.invocationID = "run1"
        verify(
            preview(.updating(to: new, on: facts)),
            are: """
                write /etc/raft/web.setup
                write /etc/raft/web.key
                write /run/systemd/system/raftd@web.service.d/60-until-restart.conf
                write /etc/raft/web.json
                write app.service.d/raft-web.conf
                write raftd@web.service.d/50-raftctl.conf
                enable raftd@web.service
                reload systemd
                write /run/raft/.run1.restart
                reload raftd@web.service
                """)
        facts.peer?.service = new.service
        facts.files[facts.restartMarkPath] = .init(text: "")
        verify(
            preview(.updating(to: new, on: facts)),
            are: """
                write /etc/raft/web.setup
                write /etc/raft/web.key
                write /etc/raft/web.json
                write app.service.d/raft-web.conf
                write raftd@web.service.d/50-raftctl.conf
                enable raftd@web.service
                reload systemd
                stop app.service
                remove /run/raft/.run1.restart
                reload raftd@web.service
                """)
        verify(
            SetupOutcome(installing: new, over: old.files, on: facts, nil).warnings,
            are: "app.service is stopped, and cannot start on this witness.")
        guard case .restoreFiles(let undo) = SetupPlan.updating(to: new, on: facts).undo else {
            throw UsageError("no undo")
        }
        let mark = SetupStep.restore(facts.restartMarkPath, .init(text: ""))
        #expect(undo.contains(mark))
    }

    @Test("the key is for root alone only if the peer runs as root now and after its restart")
    func keyAccess() throws {
        let new = try setup()
        let plain = try ServiceDefinition([])
        let peers: [MachineFacts.RunningPeer?] = [
            nil, .init(service: new.service), .init(service: plain),
        ]
        let modes = peers.map { peer in
            var facts = plainMachine
            facts.peer = peer
            guard
                case .write(_, _, let mode, let group) = SetupPlan.keyFileStep(for: new, on: facts)
            else { return "no key" }
            return "\(group ?? "root") \(String(mode, radix: 8))"
        }
        verify(modes, are: "root 600\nroot 600\nraft 640")
    }

    @Test("an update counts as a change if it repairs the installation, and names what is left")
    func repairs() throws {
        let new = try setup()
        func outcome(_ change: (inout MachineFacts) throws -> Void) throws -> [String] {
            var facts = try member()
            try change(&facts)
            let outcome = SetupOutcome(installing: new, over: new.files, on: facts, nil)
            return [outcome.isChanged ? "changed" : "same"] + outcome.summaryLines.dropFirst()
        }
        verify(try outcome { _ in }, are: "same")
        verify(try outcome { $0.files[gate] = nil }, are: "changed")
        verify(try outcome { $0.files[paths.defaultKeyFile]?.text = "old" }, are: "changed")
        verify(try outcome { $0.bootLinks = [:] }, are: "changed")
        verify(
            try outcome { $0.bootLinks["app.service"] = plainMachine.bootLinks["app.service"] },
            are: "changed")
        verify(
            try outcome { $0.unreadableFiles = [paths.clusterFile] },
            are: """
                changed
                The peer cannot use /etc/raft/web.json with owner 0:0 and mode 644, so the \
                file is reset to root:root and 644.
                """)
        verify(
            try outcome {
                $0.overridingDropIn = "override.conf"
                $0.configuredService = try ServiceDefinition(["--", "mine"])
            },
            are: """
                same
                The change of the service needs a restart, on one machine at a time, the \
                leader last. Unless you are running the commands that raftctl update has \
                printed, run: ssh db1 systemctl restart raftd@web
                Another drop-in replaces the invitation's flags and command; see systemctl \
                cat raftd@web.
                """)
        var facts = try member()
        facts.gatedUnits += ["old"].compactMap { UnitName($0) }
        verify(
            SetupOutcome(installing: new, over: nil, on: facts, nil).warnings,
            are: """
                /etc/systemd/system/old.service.d/raft-web.conf blocks a unit that is no \
                longer part of the service, so that it cannot run twice. To free it after the \
                peer's restart, disable that unit and remove the file.
                """)
        verify(
            preview(.rewritingGateDropIns(new.gates, on: facts)),
            are: """
                write app.service.d/raft-web.conf
                reload systemd
                """)
        verify(preview(.rewritingGateDropIns([], on: facts)), are: "")
    }
}
