internal import RaftCommandLine
internal import RaftJSON
internal import RaftPOSIX
internal import Raft
internal import RaftStore

extension Flag {
    fileprivate static let create = Flag("--create", "only if the key is not there")
    fileprivate static let ifRevision = Flag(
        "--if-revision", .required("R"),
        "only if the key has this revision (0: the key is not there)")
}

/// The part of the help that `put` and `delete` share.
private let fencing = """
    In the guarded command, this takes effect only while its leadership lasts; with --term, only in that
    term. Exits with 1 if the condition is not met, with 73 if the store is full, and with 77 if the
    leadership is over. 75 means that no peer answered in time: the message says whether nothing was
    changed, or the outcome is unknown.
    """

extension Command {
    static let put = Command(
        syntax: CommandSyntax(
            "put", "write a key into the cluster's store",
            explanation: """
                Writes a value of up to 65,536 bytes, or what standard input has if VALUE is a hyphen. If
                VALUE begins with a hyphen, write -- before it.

                \(fencing)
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
            ? context.standardInput(atMost: StoreLimits.valueBytes) : operand.systemBytes
        try context.change(key, .put(key, value: value))
        return .done
    }

    static let delete = Command(
        syntax: CommandSyntax(
            "delete", "remove a key from the cluster's store",
            explanation: """
                Removes a key. If the key is not there, that is no error, except with --if-revision.

                \(fencing)
                """,
            flags: [.ifRevision, .term, .unfenced], operands: [.init("KEY")],
            examples: ["raftctl delete cursor"])
    ) { context in
        let key = try context.storeKey()
        try context.change(key, .delete(key))
        return .done
    }
}

extension CommandContext {
    /// Changes one key under the conditions of the flags.
    fileprivate func change(_ key: StoreKey, _ change: StoreChange) throws {
        let revision = try arguments.number(.ifRevision, in: 0...UInt64(Int64.max))
        guard revision == nil || !arguments.has(.create) else {
            throw arguments.mistake("--create and --if-revision exclude each other")
        }
        let expected = arguments.has(.create) ? 0 : revision
        let conditions = expected.map { [StoreCondition(key, .revision(LogIndex($0)))] } ?? []
        let changed = try store().change(if: conditions, [change])
        guard isJSON else { return }
        try console.write(
            JSONWriter.line { json in
                json.write("\(key)", "key")
                json.write(changed.number, "revision")
            })
    }
}
