internal import RaftCommandLine
package import RaftControlKit
internal import RaftPOSIX
internal import RaftStore

extension Command {
    /// The `raftctl keys` command, which lists the keys in the store.
    package static let keys = Command(
        syntax: CommandSyntax(
            "keys", "print the keys in the cluster's store",
            explanation: """
                Prints all keys, or those that begin with PREFIX, one per line and sorted by their
                bytes. With --json, it also prints their revisions and the lengths of their values.
                On a terminal, invisible characters appear as escapes; a pipe gets the exact bytes.
                """,
            operands: [.init("PREFIX", isOptional: true)],
            examples: ["raftctl keys", "raftctl keys jobs/"])
    ) { context in
        let prefix = StoreKey.Prefix(context.arguments.operands.first?.systemBytes ?? [])
        let listing = try context.openStore().listKeys(withPrefix: prefix, hasValues: false)
        try context.write(
            json: String(decoding: listing.json, as: UTF8.self) + "\n",
            lines: listing.elements.map { context.console.displayText(for: $0.key) })
        return .done
    }
}

extension StoreAccess {
    /// Fetches the keys that begin with a prefix, sorted by their bytes.
    ///
    /// If `hasValues` is true, the listing includes each key's value.
    func listKeys(withPrefix prefix: StoreKey.Prefix, hasValues: Bool) throws -> StoreListing {
        guard case .keys(let listing) = try read(.keys(withPrefix: prefix, hasValues: hasValues))
        else { throw StoreProblem.notUnderstood }
        return listing
    }
}
