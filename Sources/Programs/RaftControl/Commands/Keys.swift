internal import RaftCommandLine
internal import RaftPOSIX
internal import RaftStore

extension Command {
    static let keys = Command(
        syntax: CommandSyntax(
            "keys", "print the keys in the cluster's store",
            explanation: """
                Prints all keys, or those that begin with PREFIX, one on each line, in the order of their
                bytes. With --json it also prints their revisions and the lengths of their values.
                """,
            operands: [.init("PREFIX", isOptional: true)],
            examples: ["raftctl keys", "raftctl keys jobs/"])
    ) { context in
        let prefix = StoreKey.Prefix(context.arguments.operands.first?.systemBytes ?? [])
        let listing = try context.store().listing(of: prefix, hasValues: false)
        try context.write(
            json: String(decoding: listing.object, as: UTF8.self) + "\n",
            lines: listing.elements.map { "\($0.key)" })
        return .done
    }

    static let export = Command(
        syntax: CommandSyntax(
            "export", "print all keys and values of the cluster's store",
            explanation: """
                Prints a JSON object on a line for each key, all as of one moment: a backup for raftctl
                import. A value that is not UTF-8 is in value64, in Base64.
                """,
            examples: ["raftctl export >store.jsonl"])
    ) { context in
        let listing = try context.store().listing(of: "", hasValues: true)
        let lines = listing.elements.map { $0.key.json(value: $0.value ?? [], $0.revision) }
        try context.console.write(lines.joined())
        return .done
    }
}

extension StoreAccess {
    /// The keys that begin with a prefix, in the order of their bytes.
    func listing(of prefix: StoreKey.Prefix, hasValues: Bool) throws -> StoreListing {
        guard case .keys(let listing) = try ask(.keys(withPrefix: prefix, hasValues: hasValues))
        else { throw StoreProblem.notUnderstood }
        return StoreListing(
            revision: listing.revision, elements: listing.elements.sorted { $0.key < $1.key })
    }
}
