internal import RaftJSON

/// The state that the setup commands keep between their runs on one machine, in
/// `/etc/raft/NAME.setup`.
///
/// The note is not stored in the data directory, because the service can write to that directory,
/// and because a replaced disk would lose it.
struct SetupProgressNote: Equatable {
    /// A setup command that has started to change this machine but has not finished.
    enum UnfinishedCommand: String {
        /// The unfinished command is `raftctl init`.
        case founding = "init"
        /// The unfinished command is `raftctl join`.
        case joining = "join"
    }

    /// The command that is in progress or was interrupted, which is `nil` if the last command
    /// finished.
    var unfinishedCommand: UnfinishedCommand?

    /// The cluster ids from the last accepted invitation.
    ///
    /// They identify this machine's cluster until the peer has heard from the cluster and saved a
    /// membership record.
    var clusterIDs: [UInt64] = []

    /// The version of this machine's configuration, which lets `join` reject an older invitation.
    ///
    /// It holds the time when the shared files last changed, and the issue time of the last
    /// accepted invitation.
    var version = Invitation.Version()

    /// The digest of the `SharedClusterFiles` that `version` refers to.
    var digest = ""

    /// The `raftd` arguments that define the service.
    ///
    /// Invitations include these arguments. A witness runs no service, so it cannot read them from
    /// its own systemd unit and needs this copy.
    var serviceArguments: [String] = []

    /// The shell commands that restore this machine to its state before an unfinished `init`.
    ///
    /// The value is `nil` if no `init` is unfinished, or if version 0.3.0 wrote the note.
    var undoCommands: [String]?

    /// The digests of each `SharedPart` that this machine has had, for `MissedChangeCheck`.
    var knownDigests: [String] = []

    /// The most digests that the note keeps, which is enough for the last few dozen changes.
    private static let maximumKnownDigests = 64

    var text: String {
        JSONWriter.objectLine { json in
            json.write(unfinishedCommand?.rawValue, "unfinished")
            json.write(clusterIDs, "histories")
            json.write(version.changedAt, "changed")
            json.write(version.issuedAt, "issued")
            json.write(digest, "sha256")
            json.write(texts: serviceArguments, "arguments")
            if let undoCommands { json.write(texts: undoCommands, "undo") }
            if !knownDigests.isEmpty { json.write(texts: knownDigests, "known") }
        }
    }

    /// Records that this machine has had these versions of the files, the newest last.
    mutating func remember(_ versions: [SharedClusterFiles?]) {
        for files in versions.compactMap(\.self) {
            let digests = SharedPart.allCases.compactMap { $0.digest(of: files) }
            knownDigests = knownDigests.filter { !digests.contains($0) } + digests
        }
        knownDigests = knownDigests.suffix(Self.maximumKnownDigests)
    }

    /// Returns whether `files` are those of the last invitation that this machine has accepted.
    func cameWithInvitation(_ files: SharedClusterFiles) -> Bool {
        files.digest == digest && version.changedAt <= version.issuedAt
    }

    /// Returns the version for a new invitation that contains `files`.
    ///
    /// If the files have changed since the last invitation, this note records the time of the
    /// change. The result is never older than an invitation that this machine has accepted, even if
    /// this machine's clock is behind.
    mutating func issueInvitationVersion(for files: SharedClusterFiles, at now: UInt64)
        -> Invitation.Version
    {
        if files.digest != digest {
            version.changedAt = max(now, version.changedAt + 1)
            digest = files.digest
            serviceArguments = files.service.raftdArguments
        }
        return Invitation.Version(
            changedAt: version.changedAt, issuedAt: max(now, version.issuedAt + 1))
    }
}

extension SetupProgressNote {
    /// Creates the note that marks the start of a `join` with the given invitation.
    init(accepting invitation: Invitation) {
        self.init(
            unfinishedCommand: .joining, clusterIDs: invitation.clusterIDs,
            version: invitation.version,
            digest: invitation.files.digest,
            serviceArguments: invitation.files.service.raftdArguments)
    }

    /// Parses the content of a note file, and returns `nil` if it is not a valid note.
    init?(_ bytes: [UInt8]) {
        guard let json = try? JSONParser.parseValue(bytes),
            let clusterIDs = json["histories"]?.numbers, let digest = json["sha256"]?.text,
            let changed = json["changed"]?.timestamp, let issued = json["issued"]?.timestamp,
            let service = json["arguments"]?.texts
        else { return nil }
        self.init(
            unfinishedCommand: json["unfinished"]?.text.flatMap(UnfinishedCommand.init),
            clusterIDs: clusterIDs,
            version: .init(changedAt: changed, issuedAt: issued), digest: digest,
            serviceArguments: service,
            undoCommands: json["undo"]?.texts, knownDigests: json["known"]?.texts ?? [])
    }
}
