internal import RaftClient
internal import RaftCommandLine
package import RaftControlKit
internal import RaftJSON
internal import RaftPOSIX
internal import Raft
internal import RaftStore

extension Flag {
    fileprivate static let create = Flag("--create", "write only if the key does not exist")
    fileprivate static let ifRevision = Flag(
        "--if-revision", .required("R"),
        "change the key only if it has this revision (0 means that it does not exist)")
    fileprivate static let prefix = Flag("--prefix", "remove all keys that begin with KEY")
}

/// The paragraph about fencing and exit statuses that appears in the help of both `put` and
/// `delete`.
private let fencingHelp = """
    If the service itself runs this command, the change takes effect only while its machine is still
    the leader. With --term, it takes effect only in that term.

    Exits with 1 if the condition is not met, with 73 if the store is full, and with 77 if that
    leadership has ended. Exits with 75 if no peer answered in time. The message then says whether
    nothing was changed or the outcome is unknown.
    """

extension Command {
    /// The `raftctl put` command, which writes one key to the store.
    package static let put = Command(
        syntax: CommandSyntax(
            "put", "write a key into the cluster's store",
            explanation: """
                Stores VALUE under KEY. A value can be up to 65,536 bytes long. To read the value
                from standard input, give a hyphen as VALUE. If the value itself begins with a
                hyphen, write -- before it.

                \(fencingHelp)
                """,
            flags: [.create, .ifRevision, .term, .unfenced],
            operands: [.init("KEY"), .init("VALUE")],
            examples: [
                "raftctl put cursor 42", "raftctl put config - <config.json",
                "raftctl put offset -- -5",
            ])
    ) { context in
        let key = try context.storeKey()
        let operand = context.arguments.operands[1]
        let value =
            try operand == "-"
            ? context.readStandardInput(atMost: StoreLimits.valueBytes) : operand.systemBytes
        try context.putOrDeleteKey(key, .put(key, value: value))
        return .done
    }

    /// The `raftctl delete` command, which removes one key from the store, or all keys with a
    /// prefix.
    package static let delete = Command(
        syntax: CommandSyntax(
            "delete", "remove a key from the cluster's store",
            explanation: """
                Removes KEY from the store. A key that does not exist is not an error, unless you
                give --if-revision.

                With --prefix, it removes all keys that begin with KEY, in batches, and reports
                on standard error how many it removed. If it is interrupted, you can run it again.

                \(fencingHelp)
                """,
            flags: [.prefix, .ifRevision, .term, .unfenced], operands: [.init("KEY")],
            examples: ["raftctl delete cursor", "raftctl delete --prefix jobs/"])
    ) { context in
        guard !context.arguments.has(.prefix) else { return try context.deletePrefix() }
        let key = try context.storeKey()
        try context.putOrDeleteKey(key, .delete(key))
        return .done
    }
}

extension StoreAccess {
    /// Deletes all keys that begin with a prefix, and returns how many there were.
    ///
    /// The keys are deleted in batches, so a failure can leave some of them deleted. The error then
    /// says how many.
    func delete(prefix: StoreKey.Prefix) throws -> Int {
        let keys = try listKeys(withPrefix: prefix, hasValues: false).elements.map(\.key)
        var count = 0
        while count < keys.count {
            do {
                count += try deleteFirst(of: keys[count...])
            } catch var problem as StoreProblem where count > 0 {
                problem.message += "; at least \(count) of \(keys.count) keys were deleted"
                throw problem
            }
        }
        return keys.count
    }
}

extension CommandContext {
    /// Runs `delete --prefix`.
    fileprivate func deletePrefix() throws -> ExitStatus {
        let prefix = arguments.operands[0].systemBytes
        guard !arguments.has(.ifRevision) else {
            throw arguments.usageError("--prefix and --if-revision exclude each other")
        }
        // An unset shell variable yields an empty prefix, which must not delete the whole store.
        guard !prefix.isEmpty else { throw arguments.usageError("the prefix is empty") }
        let count = try openStore().delete(prefix: StoreKey.Prefix(prefix))
        console.printNotice("deleted \(pluralized(count, "key"))")
        if isJSON {
            try console.write(JSONWriter.objectLine { $0.write(UInt64(count), "deleted") })
        }
        return .done
    }

    /// Writes or deletes one key, subject to the condition that `--create` or `--if-revision` sets.
    fileprivate func putOrDeleteKey(_ key: StoreKey, _ change: StoreChange) throws {
        let revision = try arguments.number(.ifRevision, in: 0...UInt64(Int64.max))
        guard revision == nil || !arguments.has(.create) else {
            throw arguments.usageError("--create and --if-revision exclude each other")
        }
        let expected = arguments.has(.create) ? 0 : revision
        let conditions = expected.map { [StoreCondition(key, .revision(LogIndex($0)))] } ?? []
        let newRevision = try openStore().change(if: conditions, [change])
        guard isJSON else { return }
        try console.write(
            JSONWriter.objectLine { json in
                json.write("\(key)", "key")
                json.write(newRevision.number, "revision")
            })
    }
}
