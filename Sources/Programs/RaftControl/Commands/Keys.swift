internal import RaftCommandLine
internal import RaftPOSIX
internal import RaftStore

extension Command {
    static let keys = Command(
        syntax: CommandSyntax(
            "keys", "print the keys in the cluster's store",
            explanation: """
                Prints all keys, or those that begin with PREFIX, one on each line, in the order of their
                bytes. With --json it also prints their revisions and the lengths of their values. A
                terminal shows invisible characters as escapes; a pipe gets the exact bytes.
                """,
            operands: [.init("PREFIX", isOptional: true)],
            examples: ["raftctl keys", "raftctl keys jobs/"])
    ) { context in
        let prefix = StoreKey.Prefix(context.arguments.operands.first?.systemBytes ?? [])
        let listing = try context.store().listing(of: prefix, hasValues: false)
        try context.write(
            json: String(decoding: listing.object, as: UTF8.self) + "\n",
            lines: listing.elements.map { context.console.shown($0.key) })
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
