internal import RaftClient
internal import RaftCommandLine
package import RaftControlKit
internal import RaftJSON
internal import RaftPOSIX
internal import RaftStore

extension Flag {
    fileprivate static let overwrite = Flag(
        "--overwrite", "replace keys that already have a different value")
}

extension Command {
    /// The `raftctl import` command, which writes the keys of an exported file into the store.
    package static let `import` = Command(
        syntax: CommandSyntax(
            "import", "write keys from a file into the cluster's store",
            explanation: """
                Restores keys and values from the output of raftctl export, and reports on standard
                error how many it wrote. The keys get new revisions. Keys that already have the same
                value are skipped, so you can repeat an interrupted import. Keys that are not in the
                file are left alone. To read standard input, give a hyphen as FILE.

                The whole file is checked before anything is written. The command exits with 64 if a
                line is invalid or a file from export --output is truncated, and with 73 if the keys
                do not fit into the store. If a key already has a different value, it exits with 1,
                unless you give --overwrite.
                """,
            flags: [.overwrite, .term, .unfenced], operands: [.init("FILE")],
            examples: ["raftctl import store.jsonl", "raftctl import store.jsonl --overwrite"])
    ) { context in
        let lines = try BackupReader.readLines(from: context.arguments.operands[0])
        let written = try StoreImport(lines: lines, overwrites: context.arguments.has(.overwrite))
            .write(to: context.openStore())
        let unchanged = lines.count - written
        let suffix = unchanged > 0 ? "; \(unchanged) had the same value already" : ""
        context.console.printNotice(
            lines.isEmpty
                ? "wrote 0 keys: the file has no keys"
                : "wrote \(pluralized(written, "key"))" + suffix)
        guard context.isJSON else { return .done }
        try context.console.write(
            JSONWriter.objectLine { json in
                json.write(UInt64(lines.count), "keys")
                json.write(UInt64(written), "written")
            })
        return .done
    }
}

extension BackupReader {
    /// Reads and validates all lines of a backup file, or of standard input if the path is a
    /// hyphen.
    fileprivate static func readLines(from path: String) throws -> [BackupLine] {
        do {
            let file =
                try path == "-" ? FileDescriptor.standardInput() : FileDescriptor(reading: path)
            return try BackupReader(file.readToEnd(atMost: maximumFileSize + 1), of: path).lines
        } catch let error as SystemError {
            throw StoreProblem(.badRequest, "cannot read \(path.printable): \(error.number)")
        }
    }
}
