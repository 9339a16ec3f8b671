internal import RaftAuthentication
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftJSON
internal import RaftText

/// The configuration that all machines of a cluster share: the cluster file, the key file and the
/// service.
struct SharedClusterFiles: Equatable {
    /// The text of `/etc/raft/NAME.json`.
    var clusterFileText: String

    /// The text of the key file.
    ///
    /// It is `nil` if the cluster uses no keys.
    var keyFileText: String?

    var service: ServiceDefinition

    /// A SHA-256 digest of the files and the service, by which `invite` notices that they have
    /// changed.
    var digest: String { SHA256.digest(of: Array(JSONWriter.objectLine(write).utf8)).description }

    /// The arguments that would recreate this configuration when passed to `raftctl init NAME`,
    /// quoted for a shell.
    ///
    /// Each element is a machine, a flag with its value, or the service's command.
    var shellArguments: [String] {
        ClusterFileEditor(clusterFileText).shellArguments + service.shellArguments
    }

    /// Describes the changes since `old`, with one line per moved machine or changed setting.
    func differences(from old: SharedClusterFiles) -> [String] {
        let moves = moves(since: old)
        let old = old.applying(moves)
        let keys = [keyFileText, old.keyFileText].compactMap(\.self).joined(separator: "\n")
        let oldSettings = old.settings(hidingKeysOf: keys)
        let newSettings = settings(hidingKeysOf: keys)
        let (oldSet, newSet) = (Set(oldSettings), Set(newSettings))
        return moves.map { "Moved: \($0.old.host) to \($0.new.host)" }
            + oldSettings.filter { !newSet.contains($0) }.map { "Removed: \($0)" }
            + newSettings.filter { !oldSet.contains($0) }.map { "Added: \($0)" }
            + (keyFileText == old.keyFileText ? [] : ["Replaced: the key file"])
    }

    /// Returns the settings in a form in which a message hides these keys, but no other token.
    ///
    /// Otherwise a changed token would read `(a key)` both before and after.
    private func settings(hidingKeysOf keyFile: String) -> [String] {
        let keys = keyFile.lowercased().split { !$0.isHexDigit }.map(String.init)
            .filter(\.looksLikeSecretKey)
        let arguments = shellArguments.map { argument in
            let hasKey = keys.contains { argument.lowercased().contains(text: $0) }
            return hasKey ? argument : argument.withLongTokensSplit
        }
        return arguments + ClusterFileEditor(clusterFileText).otherSettings
    }

    fileprivate func write(to json: inout JSONWriter) {
        json.write(clusterFileText, "file")
        json.write(keyFileText, "keys")
        json.write(texts: service.raftdArguments, "arguments")
    }
}

/// Everything that another machine needs to join a cluster or to receive a changed configuration.
///
/// `raftctl invite` prints an invitation as one line of JSON with a checksum, and `raftctl join`
/// reads it on the other machine. It contains the cluster's secret key.
struct Invitation: Equatable {
    /// A pair of timestamps by which `raftctl join` recognizes an outdated invitation.
    ///
    /// Versions are ordered first by when the configuration changed, and only then by when the
    /// invitation was issued. That keeps a machine with old files from reverting a change.
    ///
    /// Suppose that peer 1 changes the files and invites peer 2 at 10:00, while peer 3 is down with
    /// files from 9:00. At 11:00, peer 3 prints an invitation too. That invitation was issued
    /// later, but its files are older, so peer 2 rejects it.
    struct Version: Comparable {
        /// When the configuration last changed, in milliseconds since 1970.
        ///
        /// A change is dated by the first invitation that contains it.
        var changedAt: UInt64 = 0

        /// When `invite` printed the invitation, in milliseconds since 1970.
        var issuedAt: UInt64 = 0

        static func < (one: Version, other: Version) -> Bool {
            (one.changedAt, one.issuedAt) < (other.changedAt, other.issuedAt)
        }
    }

    /// The NAME in `/etc/raft/NAME.json` and in the systemd unit `raftd@NAME`.
    var name: String

    var files: SharedClusterFiles

    /// All ids that the cluster has had, ending with its current id.
    ///
    /// The list is empty if the inviting machine knows no cluster id.
    var clusterIDs: [UInt64]

    var version: Version

    /// The maximum size of an invitation in bytes.
    ///
    /// It leaves room for the largest cluster file with every byte escaped, and for the longest
    /// command.
    static let maximumSize = 1 << 24

    private static let format: UInt64 = 1

    /// The invitation as one line of JSON, including its checksum.
    var text: String {
        JSONWriter.objectLine { json in
            write(to: &json)
            json.write(checksum, "sha256")
        }
    }

    private var checksum: String {
        SHA256.digest(of: Array(JSONWriter.objectLine(write).utf8)).description
    }

    private func write(to json: inout JSONWriter) {
        json.write(Self.format, "invitation")
        json.write(name, "name")
        files.write(to: &json)
        json.write(clusterIDs, "histories")
        json.write(version.changedAt, "changed")
        json.write(version.issuedAt, "issued")
    }
}

extension Invitation {
    /// Parses an invitation and verifies its checksum.
    ///
    /// The errors never quote the input, because it contains the cluster's key.
    init(_ bytes: [UInt8]) throws(CommandError) {
        let remedy = "pipe the output of raftctl invite NAME into raftctl join"
        guard !bytes.isEmpty else { throw CommandError("the input is empty; \(remedy)") }
        guard bytes.count <= Self.maximumSize else {
            throw CommandError(
                "the input is longer than the \(Self.maximumSize >> 20) MiB that an invitation can "
                    + "have; \(remedy)")
        }
        let damaged = CommandError(
            "the input is not an invitation, or was cut or altered; \(remedy)")
        guard let text = bytes.decodedText else {
            throw CommandError("the invitation is not in UTF-8: save it as UTF-8")
        }
        guard let json = Self.extractJSONObject(from: text), let format = json["invitation"]?.number
        else { throw damaged }
        guard format == Self.format else {
            throw CommandError("the invitation is from a later version; upgrade this machine")
        }
        guard let name = json["name"]?.text, name.isInstanceName,
            let clusterFileText = json["file"]?.text,
            let serviceArguments = json["arguments"]?.texts,
            let clusterIDs = json["histories"]?.numbers,
            let changed = json["changed"]?.timestamp, let issued = json["issued"]?.timestamp
        else { throw damaged }
        let service: ServiceDefinition
        do {
            service = try ServiceDefinition(serviceArguments)
        } catch {
            throw CommandError(
                "the invitation has flags that this version rejects (\(error)); it is altered, "
                    + "or this machine needs an upgrade")
        }
        self.init(
            name: name,
            files: SharedClusterFiles(
                clusterFileText: clusterFileText, keyFileText: json["keys"]?.text, service: service),
            clusterIDs: clusterIDs, version: Version(changedAt: changed, issuedAt: issued))
        guard json["sha256"]?.text == checksum else { throw damaged }
    }

    /// Finds and parses the invitation's JSON object in `text`, or returns `nil` if there is none.
    ///
    /// The text may contain other lines too, such as a login greeting. The object is normally a
    /// single line. If it was reformatted over several lines, it is found only if the surrounding
    /// text has no braces.
    private static func extractJSONObject(from text: [UInt8]) -> JSONValue? {
        let open = UInt8(ascii: "{")
        let close = UInt8(ascii: "}")
        // Every JSON value and every escape takes memory to parse, so reject input that has far
        // more of them than any real invitation.
        let list = UInt8(ascii: "[")
        let comma = UInt8(ascii: ",")
        let costlyByteCount = text.count { $0 == open || $0 == list || $0 == comma || $0 >= 0x7f }
        guard costlyByteCount < 1 << 18 else { return nil }
        let starts = text.indices.filter {
            text[$0] == open && text[$0...].starts(with: #"{"invitation":"#.utf8)
        }
        let part =
            starts.count == 1 ? text[starts[0]...].prefix { $0 != 0x0a } : text.drop { $0 != open }
        return part.lastIndex(of: close).flatMap { try? JSONParser.parseValue(Array(part[...$0])) }
    }
}

extension String {
    /// Whether this string is a valid NAME for `/etc/raft/NAME.json` and the systemd unit
    /// `raftd@NAME`.
    var isInstanceName: Bool {
        ClusterConfiguration.isValidClusterName(self) && first != "." && first != "-"
            && !hasSuffix(".json")
    }
}

extension JSONValue {
    /// Converts every element of a JSON array, and returns `nil` if this is not an array or an
    /// element cannot be converted.
    private func mapArrayElements<Element>(_ read: (JSONValue) -> Element?) -> [Element]? {
        guard case .list(let values) = self else { return nil }
        let elements = values.compactMap(read)
        return elements.count == values.count ? elements : nil
    }

    var texts: [String]? { mapArrayElements(\.text) }

    var numbers: [UInt64]? { mapArrayElements(\.number) }

    /// This value as a timestamp in milliseconds.
    ///
    /// It is `nil` unless the value is a number below 2^62, so that adding to it cannot overflow.
    var timestamp: UInt64? { number.flatMap { $0 < 1 << 62 ? $0 : nil } }
}
