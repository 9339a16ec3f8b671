internal import Raft
internal import RaftCommandLine
internal import RaftJSON
internal import RaftPOSIX

/// What a repetition of an unfinished rollout needs to know, but can no longer see on the machines.
///
/// It is saved before the first change, and removed after the last.
struct RolloutNote: Equatable {
    /// Names the rollout, so that another one ignores this note.
    let goal: String

    /// The options to restore if the service fails with the new ones, without the key.
    var earlierFiles: SharedClusterFiles?

    /// The peers whose health check passed with the earlier options.
    var passingPeers: [NodeID] = []

    /// The peers that this rollout may have left drained.
    var drainedPeers: [NodeID] = []

    /// The machines that this rollout takes out of the cluster.
    var removedHosts: [String] = []

    /// The commands that give units their earlier state again.
    var restorations: [RolloutCommand] = []

    var text: String {
        JSONWriter.objectLine { json in
            json.write(goal, "goal")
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
    /// Parses a note, and returns `nil` if it is not valid.
    init?(_ bytes: [UInt8]) {
        guard let json = try? JSONParser.parseValue(bytes), let goal = json["goal"]?.text,
            let service = try? ServiceDefinition(json["arguments"]?.texts ?? [])
        else { return nil }
        func peers(_ key: String) -> [NodeID] { json[key]?.numbers?.map { NodeID($0) } ?? [] }
        self.init(
            goal: goal,
            earlierFiles: json["file"]?.text.map {
                SharedClusterFiles(clusterFileText: $0, service: service)
            },
            passingPeers: peers("passing"), drainedPeers: peers("drained"),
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
    var savedNote: RolloutNote? {
        (try? FileUtilities.read(paths.rolloutNote, atMost: Invitation.maximumSize))
            .flatMap(RolloutNote.init)
    }

    func save(_ note: RolloutNote) throws {
        guard !isDryRun else { return }
        try FileUtilities.makeReadableDirectory(paths.rolloutNote.parentDirectory)
        try FileUtilities.installFile(
            note.text.systemBytes, at: paths.rolloutNote, permissions: 0o600)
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
