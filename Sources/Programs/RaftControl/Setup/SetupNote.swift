internal import RaftJSON

/// What `init`, `invite` and `join` remember on a machine, in `/etc/raft/NAME.setup`.
///
/// It is not in the data directory, which the service can write to, and which a new disk lacks.
struct SetupNote: Equatable {
    /// The command that has begun to change this machine, and has not finished.
    enum Unfinished: String {
        case founding = "init"
        case joining = "join"
    }

    var unfinished: Unfinished?

    /// The histories of the last invitation, for as long as the peer has not heard the cluster.
    var histories: [UInt64] = []

    /// When this machine's files were changed, and when the last invitation that it took was issued.
    var age = Invitation.Age()

    /// The digest of the files that ``age`` is about.
    var digest = ""

    /// The arguments of the service, for the invitations of a witness, whose unit lacks them.
    var service: [String] = []

    /// The shell commands that restore what an unfinished `init` has found on this machine.
    var undo: [String]?

    var text: String {
        JSONWriter.line { json in
            json.write(unfinished?.rawValue, "unfinished")
            json.write(histories, "histories")
            json.write(age.changed, "changed")
            json.write(age.issued, "issued")
            json.write(digest, "sha256")
            json.write(texts: service, "arguments")
            if let undo { json.write(texts: undo, "undo") }
        }
    }

    /// Notes this machine's present files, and returns the age of an invitation with them.
    ///
    /// An invitation is never older than one that this machine took, even if its clock is behind.
    mutating func issue(_ files: SharedFiles, at now: UInt64) -> Invitation.Age {
        if files.digest != digest {
            age.changed = max(now, age.changed + 1)
            digest = files.digest
            service = files.service.words
        }
        return Invitation.Age(changed: age.changed, issued: max(now, age.issued + 1))
    }
}

extension SetupNote {
    /// The note of a machine that begins to take an invitation.
    init(taking invitation: Invitation) {
        self.init(
            unfinished: .joining, histories: invitation.histories, age: invitation.age,
            digest: invitation.files.digest, service: invitation.files.service.words)
    }

    /// Reads a note; `nil` if the bytes are none.
    init?(_ bytes: [UInt8]) {
        guard let json = try? JSONParser.value(of: bytes),
            let histories = json["histories"]?.numbers, let digest = json["sha256"]?.text,
            let changed = json["changed"]?.time, let issued = json["issued"]?.time,
            let service = json["arguments"]?.texts
        else { return nil }
        self.init(
            unfinished: json["unfinished"]?.text.flatMap(Unfinished.init), histories: histories,
            age: .init(changed: changed, issued: issued), digest: digest, service: service,
            undo: json["undo"]?.texts)
    }
}
