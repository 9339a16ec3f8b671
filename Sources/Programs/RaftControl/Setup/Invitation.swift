internal import RaftAuthentication
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftJSON
internal import RaftPOSIX

/// What all machines of a cluster have in common.
struct SharedFiles: Equatable {
    /// The text of `/etc/raft/NAME.json`.
    var configuration: String

    /// The text of the key file; `nil` if the cluster has no keys.
    var keys: String?

    var service: Service

    var digest: String { SHA256.digest(of: Array(JSONWriter.line(write).utf8)).description }

    /// The words of `init` after NAME, for a shell.
    var phrases: [String] { Layout(configuration).phrases + service.phrases }

    /// What these files remove and add, a line each.
    func differences(from old: SharedFiles) -> [String] {
        let parts = [old, self].map { $0.phrases + Layout($0.configuration).otherSettings }
        return parts[0].filter { !parts[1].contains($0) }.map { "Removed: \($0)" }
            + parts[1].filter { !parts[0].contains($0) }.map { "Added: \($0)" }
            + (keys == old.keys ? [] : ["Replaced: the key file"])
    }

    fileprivate func write(to json: inout JSONWriter) {
        json.write(configuration, "file")
        json.write(keys, "keys")
        json.write(texts: service.words, "arguments")
    }
}

/// What `raftctl invite` prints and `raftctl join` reads: one line of JSON with a checksum.
struct Invitation: Equatable {
    /// Orders the invitations of one cluster; the times are milliseconds since 1970.
    ///
    /// The files count first, so that a machine that has missed a change cannot undo it.
    struct Age: Comparable {
        /// When `invite` first saw these files, on whichever machine.
        var changed: UInt64 = 0

        /// When `invite` printed this invitation.
        var issued: UInt64 = 0

        static func < (one: Age, other: Age) -> Bool {
            (one.changed, one.issued) < (other.changed, other.issued)
        }
    }

    /// The name of the file and of the unit.
    var name: String

    var files: SharedFiles

    /// The cluster's history, after those that it continues; empty if the inviter knows none.
    var histories: [UInt64]

    var age: Age

    /// The most bytes: the longest file with an escape for each byte, and the longest command.
    static let greatestBytes = 1 << 24

    private static let format: UInt64 = 1

    var text: String {
        JSONWriter.line { json in
            write(to: &json)
            json.write(checksum, "sha256")
        }
    }

    private var checksum: String {
        SHA256.digest(of: Array(JSONWriter.line(write).utf8)).description
    }

    private func write(to json: inout JSONWriter) {
        json.write(Self.format, "invitation")
        json.write(name, "name")
        files.write(to: &json)
        json.write(histories, "histories")
        json.write(age.changed, "changed")
        json.write(age.issued, "issued")
    }
}

extension Invitation {
    /// Reads an invitation; an error never quotes it, because it has the key.
    init(_ bytes: [UInt8]) throws(CommandError) {
        let remedy = "pipe the output of raftctl invite NAME into raftctl join"
        guard !bytes.isEmpty else { throw CommandError("the input is empty; \(remedy)") }
        let damaged = CommandError("the input is no invitation, or is cut or altered; \(remedy)")
        guard let json = Self.object(in: bytes.inUTF8), let format = json["invitation"]?.number
        else { throw damaged }
        guard format == Self.format else {
            throw CommandError("the invitation is from a later version; upgrade this machine")
        }
        guard let name = json["name"]?.text, name.isInstanceName, let file = json["file"]?.text,
            let words = json["arguments"]?.texts, let histories = json["histories"]?.numbers,
            let changed = json["changed"]?.time, let issued = json["issued"]?.time
        else { throw damaged }
        guard let service = try? Service(words) else {
            throw CommandError(
                "the invitation has flags that this version rejects; it is altered, or this machine "
                    + "needs an upgrade")
        }
        self.init(
            name: name,
            files: SharedFiles(configuration: file, keys: json["keys"]?.text, service: service),
            histories: histories, age: Age(changed: changed, issued: issued))
        guard json["sha256"]?.text == checksum else { throw damaged }
    }

    /// The object between a greeting and a last line; if it was reformatted, they must lack braces.
    private static func object(in text: [UInt8]) -> JSONValue? {
        let open = UInt8(ascii: "{")
        let close = UInt8(ascii: "}")
        // Each value and each escape costs memory, and no real invitation has nearly so many.
        let list = UInt8(ascii: "[")
        let comma = UInt8(ascii: ",")
        let costs = text.count { $0 == open || $0 == list || $0 == comma || $0 >= 0x7f }
        guard costs < 1 << 18 else { return nil }
        let starts = text.indices.filter {
            text[$0] == open && text[$0...].starts(with: #"{"invitation":"#.utf8)
        }
        let part =
            starts.count == 1 ? text[starts[0]...].prefix { $0 != 0x0a } : text.drop { $0 != open }
        return part.lastIndex(of: close).flatMap { try? JSONParser.value(of: Array(part[...$0])) }
    }
}

extension [UInt8] {
    /// The text in UTF-8, even if Windows has saved it as UTF-16.
    fileprivate var inUTF8: [UInt8] {
        guard let zero = prefix(4).firstIndex(of: 0) else { return self }
        let units = (0..<count / 2).map {
            UInt16(self[2 * $0 + zero % 2]) << 8 | UInt16(self[2 * $0 + 1 - zero % 2])
        }
        return Array(String(decoding: units, as: UTF16.self).utf8)
    }
}

extension String {
    /// Whether this can be the NAME of `/etc/raft/NAME.json` and of `raftd@NAME`.
    var isInstanceName: Bool {
        ClusterConfiguration.isName(self) && first != "." && first != "-" && !hasSuffix(".json")
    }
}

extension JSONValue {
    private func elements<Element>(_ read: (JSONValue) -> Element?) -> [Element]? {
        guard case .list(let values) = self else { return nil }
        let elements = values.compactMap(read)
        return elements.count == values.count ? elements : nil
    }

    var texts: [String]? { elements(\.text) }

    var numbers: [UInt64]? { elements(\.number) }

    /// Milliseconds, few enough to count on from.
    var time: UInt64? { number.flatMap { $0 < 1 << 62 ? $0 : nil } }
}
