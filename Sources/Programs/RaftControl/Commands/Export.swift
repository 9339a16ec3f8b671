internal import RaftCommandLine
package import RaftControlKit
internal import RaftPOSIX
internal import RaftStore

extension Flag {
    fileprivate static let output = Flag(
        "--output", .file,
        "write to this file, replacing it only on success; - means standard output")
}

extension Command {
    /// The `raftctl export` command, which prints or saves all keys and values of the store as JSON
    /// lines.
    package static let export = Command(
        syntax: CommandSyntax(
            "export", "print all keys and values of the cluster's store",
            explanation: """
                Prints a consistent copy of the store, with one JSON object per line for each key. A
                value that is not valid UTF-8 is encoded in Base64, in the field value64.

                For a backup, use --output. If the export fails, the old file stays as it was. With
                --output, each line also records the total number of keys in exportedKeys, so that
                raftctl import can refuse a truncated file.

                An empty store never replaces a file that has content. If the store has fewer than
                half as many keys as the old file, that file is kept under a dated name. Only its
                owner can read a new file, and a replaced file keeps its owner and its permissions.
                """,
            flags: [.output],
            examples: ["raftctl export --output store.jsonl", "raftctl export | grep jobs/"])
    ) { context in
        let elements = try context.openStore().listKeys(withPrefix: "", hasValues: true).elements
        let path = context.arguments.value(.output)
        let count = path == nil ? nil : elements.count
        let text = elements.map {
            $0.key.jsonLine(value: $0.value ?? [], $0.revision, exportedKeyCount: count)
        }
        try context.writeExport(text, to: path ?? "-")
        if count == 0 { context.console.printNotice("exported 0 keys: the store is empty") }
        return .done
    }
}

extension CommandContext {
    /// Replaces the file at `path` atomically, or writes to standard output if the path is a
    /// hyphen.
    fileprivate func writeExport(_ lines: [String], to path: String) throws {
        let bytes = Array(lines.joined().utf8)
        if ["-", "/dev/stdout"].contains(path) { console.restrictOutputFile(.owner) }
        guard path != "-" else { return try console.write(bytes) }
        if bytes.isEmpty, FileUtilities.hasContentsToReplace(path) {
            throw CommandError(
                "the store is empty, so \(path.printable) stays as it is; if the store should be "
                    + "empty, remove that file or name another one")
        }
        let preserved = try PreservedBackup(path, beforeExportOf: lines.count)
        let keepsAccess: Bool
        do throws(SystemError) {
            keepsAccess = try FileUtilities.replace(path, with: bytes, newPermissions: 0o600)
        } catch {
            if let preserved { try? FileUtilities.remove(preserved.path) }
            throw CommandError(
                "cannot write \(path.printable): \(error.number)", status: .systemCallFailed)
        }
        if let preserved {
            console.printNotice(
                "the backup has shrunk from \(preserved.keyCount) keys to \(lines.count), so the "
                    + "old one is kept as \(preserved.path.printable)")
        }
        guard !keepsAccess else { return }
        console.printNotice(
            "warning: \(path.printable) could not keep its group or its permissions, so some "
                + "users may no longer read it; export as root or as a member of that group")
    }
}
