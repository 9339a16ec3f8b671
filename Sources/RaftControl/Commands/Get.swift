internal import CommandLine
internal import JSON
internal import POSIX
internal import Raft
internal import RaftClient
internal import RaftStore

extension Flag {
    fileprivate static let fallback = Flag(
        "--default", .required("VALUE"), "what to print if the key is not there", mayBeEmpty: true)
    fileprivate static let watch = Flag(
        "--watch", "print a line whenever the value has changed, until interrupted")
}

extension Command {
    static let get = Command(
        syntax: CommandSyntax(
            "get", "print the value of a key in the cluster's store",
            explanation: """
                Prints the value and nothing else, not even a line feed. If the key is not there, exits
                with 1, or prints the value of --default. If no peer answers, exits with 75, even with
                --default.

                With --watch it prints the value on a line, and again after each change; of several quick changes,
                at least the last. It exits with 0 on SIGINT, SIGTERM or SIGHUP, and when
                its reader is gone.
                """,
            flags: [.fallback, .watch], operands: [.init("KEY")],
            examples: ["cursor=$(raftctl get cursor --default 0)", "raftctl get config --watch"])
    ) { context in
        let reading = Reading(
            context: context, key: try context.storeKey(), store: try context.store(),
            fallback: context.arguments.value(.fallback)?.systemBytes)
        try context.arguments.has(.watch) ? reading.watch() : reading.print()
        return .done
    }
}

/// Reads one key, once or repeatedly.
private struct Reading {
    let context: CommandContext
    let key: StoreKey
    let store: any StoreAccess
    let fallback: [UInt8]?

    /// How often a watched key is read.
    private static let interval = Duration.milliseconds(100)

    func print() throws {
        guard case .value(let entry) = try store.ask(.value(key, unless: nil)) else {
            throw DatagramStore.notUnderstood
        }
        guard let value = entry?.value ?? fallback else { throw StoreProblem.missing(key) }
        if context.isJSON { return try write(value, entry?.revision ?? .zero) }
        try context.console.write(value)
    }

    func watch() throws {
        let signals = try SignalPipe([.interrupt, .terminate, .hangUp])
        // Signals are noticed between two questions, so only the first one waits for long.
        let hasty = try context.store(waitingAtMost: .seconds(1))
        var known: LogIndex?
        while signals.next() == nil, StandardStream.output.hasReader {
            do {
                let store = known == nil ? store : hasty
                if case .value(let entry) = try store.ask(.value(key, unless: known)) {
                    let revision = entry?.revision ?? .zero
                    if let value = entry?.value ?? fallback {
                        try write(value, revision)
                    } else if known != nil, context.isJSON {
                        try write(nil, revision)
                    }
                    known = revision
                }
            } catch let problem as StoreProblem where problem.kind == .busy && known != nil {
                // The leader is changing: ask again.
            }
            _ = try Poll.wait(
                for: [signals.descriptor], hangUpOf: StandardStream.output.descriptor,
                until: (Instant.now + Self.interval).microseconds)
        }
    }

    /// Prints a line: the value, or a JSON object about the key.
    private func write(_ value: [UInt8]?, _ revision: LogIndex) throws {
        guard context.isJSON else {
            return try context.console.write((value ?? []) + [UInt8(ascii: "\n")])
        }
        try context.console.write(
            JSONWriter.line { json in
                json.write("\(key)", "key")
                if let value { json.write(value: value) } else { json.writeNull("value") }
                json.write(revision.number, "revision")
            })
    }
}
