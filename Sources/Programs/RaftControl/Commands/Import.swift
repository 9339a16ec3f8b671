internal import RaftClient
internal import RaftCommandLine
internal import RaftJSON
internal import RaftPOSIX
internal import RaftStore

extension Flag {
    fileprivate static let overwrite = Flag("--overwrite", "replace keys that have another value")
}

extension Command {
    /// The `raftctl import` command, which writes the keys of an exported file into the store.
    static let `import` = Command(
        syntax: CommandSyntax(
            "import", "write keys from a file into the cluster's store",
            explanation: """
                Writes the keys and values of raftctl export, with new revisions, and says on standard
                error how many it wrote. It skips keys that have the same value, so an interrupted import
                can be repeated. Keys that are not in the file stay.

                It checks the whole file before it writes anything. It exits with 64 if a line is invalid
                or a file of export --output is cut, and with 73 if the keys do not fit. If a key has
                another value, it exits with 1, except with --overwrite.

                FILE may be a hyphen for standard input.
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
        var reader = BackupReader(of: path)
        do {
            let file = try path == "-" ? FileDescriptor(owning: 0) : FileDescriptor(reading: path)
            while let bytes = try file.readNextChunk() { try reader.parseChunk(bytes) }
        } catch let error as SystemError {
            throw StoreProblem(.badRequest, "cannot read \(path.printable): \(error.number)")
        }
        return try reader.finishParsing()
    }
}
