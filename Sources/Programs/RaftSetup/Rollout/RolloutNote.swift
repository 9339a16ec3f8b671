internal import Raft
internal import RaftCommandLine
internal import RaftControlKit
internal import RaftJSON
internal import RaftPOSIX

/// What a repetition of an unfinished rollout needs to know, but can no longer see on the machines.
///
/// It is saved before the first change, and removed after the last.
struct RolloutNote: Equatable {
    /// Names the rollout, so that another one ignores this note.
    let goal: String

    /// The ids of the cluster, which tell it from another one with the same name.
    var clusterIDs: [UInt64] = []

    /// The options to restore if the service fails with the new ones, without the key.
    var earlierFiles: SharedClusterFiles?

    /// The peers whose health check passed with the earlier options.
    var passingPeers: [NodeID] = []

    /// Whether no other machine could take the service over even with the earlier options.
    var wasWithoutSuccessor = false

    /// Whether the new options have failed, and the earlier ones are being rolled out.
    var isRestoring = false

    /// The peers that this rollout may have left drained.
    var drainedPeers: [NodeID] = []

    /// The machines that this rollout takes out of the cluster.
    var removedHosts: [String] = []

    /// The commands that give units their earlier state again.
    var restorations: [RolloutCommand] = []

    /// Whether the note was saved within the last hour.
    var isRecent = true

    var text: String {
        JSONWriter.objectLine { json in
            json.write(goal, "goal")
            json.write(clusterIDs, "histories")
            json.write(wasWithoutSuccessor, "withoutSuccessor")
            json.write(isRestoring, "restoring")
            json.write(earlierFiles?.clusterFileText, "file")
            json.write(texts: earlierFiles?.service.raftdArguments ?? [], "arguments")
            json.write(passingPeers.map(\.number), "passing")
            json.write(drainedPeers.map(\.number), "drained")
            json.write(texts: removedHosts, "removed")
            json.write(texts: restorations.map { $0.host ?? "" }, "hosts")
            json.write(texts: restorations.map(\.text), "restorations")
        }
    }
}

extension RolloutNote {
    init(goal: String, _ state: InstalledClusterState) {
        self.init(goal: goal, clusterIDs: state.clusterIDs)
    }

    /// Reads a note from its file, and returns `nil` if there is no valid one.
    init?(savedAt path: String) {
        guard let bytes = try? FileUtilities.read(path, atMost: Invitation.maximumSize),
            let time = FileUtilities.modificationTime(of: path)
        else { return nil }
        self.init(bytes)
        isRecent = WallClock.date - time < .seconds(3_600)
    }

    /// Parses a note, and returns `nil` if it is not valid.
    init?(_ bytes: [UInt8]) {
        guard let json = try? JSONParser.parseValue(bytes), let goal = json["goal"]?.text,
            let service = try? ServiceDefinition(json["arguments"]?.texts ?? [])
        else { return nil }
        func peers(_ key: String) -> [NodeID] { json[key]?.numbers?.map { NodeID($0) } ?? [] }
        self.init(
            goal: goal, clusterIDs: json["histories"]?.numbers ?? [],
            earlierFiles: json["file"]?.text.map {
                SharedClusterFiles(clusterFileText: $0, service: service)
            },
            passingPeers: peers("passing"),
            wasWithoutSuccessor: json["withoutSuccessor"] == .bool(true),
            isRestoring: json["restoring"] == .bool(true), drainedPeers: peers("drained"),
            removedHosts: json["removed"]?.texts ?? [],
            restorations: zip(json["hosts"]?.texts ?? [], json["restorations"]?.texts ?? []).map {
                RolloutCommand(host: $0.isEmpty ? nil : $0, text: $1)
            })
    }
}

extension SetupPaths {
    /// The file of the `RolloutNote`, which has to outlast the cluster's other files in a `leave`.
    var rolloutNote: String { "\(dataDirectory).rollout" }
}

extension Rollout {
    /// The note of an earlier rollout that has not finished.
    var savedNote: RolloutNote? { RolloutNote(savedAt: paths.rolloutNote) }

    /// Returns `savedNote`, unless it belongs to an earlier cluster with the same name.
    func savedNote(of state: InstalledClusterState) -> RolloutNote? {
        savedNote.flatMap { $0.clusterIDs.contains(where: state.clusterIDs.contains) ? $0 : nil }
    }

    func save(_ note: RolloutNote) throws {
        guard !isDryRun else { return }
        try Installation.writeFile(
            note.text, to: paths.rolloutNote, permissions: 0o600, keepsAccess: false)
    }

    func removeNote() throws {
        if !isDryRun { try FileUtilities.remove(paths.rolloutNote) }
    }

    /// Returns the commands that would bring a unit back to its present state on a machine, after it
    /// has been stopped and disabled.
    func commandsToRestore(_ unit: String, on host: String?) throws -> [RolloutCommand] {
        let name = unit.shellQuoted
        let isEnabled = try test("[ \"$(systemctl is-enabled \(name))\" = enabled ]", on: host)
        let isActive = try test("systemctl is-active \(name)", on: host)
        let texts = [
            isEnabled ? "systemctl enable \(name)" : nil,
            isActive ? SetupPlan.startCommand(for: unit) : nil,
        ]
        return texts.compactMap(\.self).map { RolloutCommand(host: host, text: $0) }
    }
}
