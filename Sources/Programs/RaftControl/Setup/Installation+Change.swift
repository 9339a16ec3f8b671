internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftPOSIX
internal import RaftResources
internal import RaftVerdict
internal import RaftWire

// What `join` and `update` have in common.
extension Installation {
    /// Checks that this machine can take its part of these files, and changes nothing.
    func plan(_ files: SharedFiles) throws -> Plan {
        let traces = traces
        let file = try ClusterConfiguration(
            json: files.configuration.systemBytes, fileName: paths.configuration)
        let id = try ownID(in: file, owner: traces.owner)
        // A peer that the file omits may still lead, and keeps its part until it has left.
        let priority = file.peer(id)?.priority ?? traces.record?[id]?.priority ?? 0
        return try plan(files, file, running: files.service.part(ofPriority: priority))
    }

    /// Writes the files, and reloads the peer if it runs; the view is that before the change.
    func apply(_ plan: Plan, _ note: SetupNote, _ view: ClusterView?) throws -> JoinOutcome {
        let (old, texts) = (try? sharedFiles(), texts(of: plan))
        let process = try process()
        let running = process.flatMap(Service.init)
        let isFileNew = texts[0] != plan.files.configuration
        if isFileNew, process != nil, let text = texts[0], try !WholeFile.exists(startingFile()) {
            try write(text, to: startingFile())
        }
        try write(note)
        if let keys = plan.files.keys, let path = plan.configuration.keyFile {
            let isForRoot = plan.service.needsRoot && (process == nil || running?.needsRoot == true)
            try write(keys: keys, to: path, isForRoot: isForRoot)
        }
        if let running, running.needsRoot != plan.service.needsRoot { try keepUser() }
        try install(plan)
        var outcome = try outcome(of: plan.configuration, isFileNew ? nil : view)
        // The peer of a witness has no unit, so it ends no copy that runs already.
        if !plan.service.needsRoot, running?.needsRoot != true {
            outcome.blockedUnits = plan.units.map(\.description)
        }
        for unit in outcome.blockedUnits { try systemctl("stop", unit) }
        let mark = try ServiceOptions.restartMark(of: property("InvocationID"))
        try outcome.isServiceOutdated
            ? write("", to: mark) : WholeFile.remove(mark)
        outcome.hasReloaded = (try? process?.send(.hangUp)) != nil
        outcome.differences = old.map(plan.files.differences) ?? []
        outcome.isChanged = self.texts(of: plan) != texts || !outcome.differences.isEmpty
        outcome.isOverridden = (try? Service(startLine()))?.withRealNames != plan.service
        if old?.service.options.units != plan.files.service.options.units {
            outcome.formerGates = formerGates(after: plan)
        }
        outcome.doubts = plan.doubts
        return outcome
    }

    /// Keeps the user of the running peer until it stops, by a drop-in that then removes itself.
    ///
    /// Otherwise systemd gives the directories to the new user for `ExecStop=`, and the peer can no
    /// longer shut a gate or save a vote. The new service never starts as the old user.
    private func keepUser() throws {
        let path = "/run/systemd/system/\(paths.unit).d/60-until-restart.conf"
        let text = """
            [Service]
            User=\(try property("User"))
            ExecStartPre=/bin/false
            ExecStopPost=+/bin/sh -c 'rm -f \(path); systemctl daemon-reload'

            """
        try write(text, to: path)
    }

    /// How the running peer differs from the installed files; only the view shows an edit by hand.
    func outcome(of file: ClusterConfiguration, _ view: ClusterView?) throws -> JoinOutcome {
        let id = try ownID(in: file, owner: traces.owner)
        let machine = Machines(file).names([id])
        var outcome = JoinOutcome(
            paths: paths, id: id, machine: machine, isListed: file.peer(id) != nil)
        guard let process = try process() else { return outcome }
        outcome.hasReloaded = true
        outcome.isServiceOutdated = Service(process) != (try? Service(startLine()))?.withRealNames
        let first = try? ClusterConfiguration(
            json: text(of: startingFile()).systemBytes, fileName: paths.configuration)
        let reported =
            view?.report(of: id)?.restartKeys?.split { ", ".contains($0) }.map(String.init) ?? []
        outcome.restartKeys = Set((first?.keysToRestart(id, for: file) ?? []) + reported)
            .subtracting([ServiceOptions.restartKey]).sorted()
        return outcome
    }

    /// The drop-in whose `ExecStart=` counts instead of that of `raftctl`, if any.
    func overridingDropIn() throws -> String? {
        let own = paths.dropIn.split(separator: "/").last ?? ""
        return try systemctl("cat", paths.unit).split(separator: "\n")
            .filter {
                $0.hasPrefix("# /") && $0.hasSuffix(".conf")
                    && $0.split(separator: "/").last ?? "" > own
            }
            .map { String($0.dropFirst(2)) }.last { (try? StartLine(unit: text(of: $0))) != nil }
    }

    /// The present texts of all that a plan installs, beginning with the configuration.
    private func texts(of plan: Plan) -> [String?] {
        let gates = plan.units.map { UnitGate($0, cluster: plan.configuration.cluster).dropInPath }
        let links = ([paths.unit] + plan.units.map(\.description)).flatMap(bootLinks)
        return
            ([paths.configuration, paths.dropIn, plan.configuration.keyFile ?? ""] + gates + links)
            .map { try? text(of: $0) }
    }

    /// Where the configuration that the running peer began with is kept, once it is replaced.
    private func startingFile() throws -> String {
        "\(Self.drafts)/\(try property("InvocationID"))"
    }
}

extension Service {
    /// The service that a `raftd` was started with; `nil` if that process is gone.
    init?(_ process: ProcessID) {
        guard let bytes = try? WholeFile.read("/proc/\(process)/cmdline", atMost: .max) else {
            return nil
        }
        let words = bytes.split(separator: 0, omittingEmptySubsequences: false).dropLast()
        let line = StartLine(arguments: words.map { String(systemBytes: $0) })
        guard let service = try? line.map({ try Service($0) }) else { return nil }
        self = service.withRealNames
    }
}
