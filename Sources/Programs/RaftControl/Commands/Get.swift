internal import RaftCommandLine
package import RaftControlKit
internal import RaftJSON
internal import RaftPOSIX
internal import Raft
internal import RaftStore

extension Flag {
    fileprivate static let defaultValue = Flag(
        "--default", .required("VALUE"), "the value to print if the key does not exist",
        mayBeEmpty: true)
    fileprivate static let watch = Flag(
        "--watch", "print a line whenever the value has changed, until interrupted")
}

extension Command {
    /// The `raftctl get` command, which prints the value of a key, or with `--watch` follows its
    /// changes.
    package static let get = Command(
        syntax: CommandSyntax(
            "get", "print the value of a key in the cluster's store",
            explanation: """
                Prints the value of KEY and nothing else, not even a newline. If the key does not
                exist, it prints the value of --default, or exits with 1 if you gave none. If no
                peer answers, it exits with 75, even with --default. On a terminal, invisible
                characters appear as escapes; a pipe gets the exact bytes.

                With --watch, it prints the value on a line, and prints it again after each change.
                If the value changes several times in quick succession, you may see only the last
                one. It exits with 0 on SIGINT, SIGTERM or SIGHUP, or when the program that reads
                its output has exited.

                If the watched key is deleted, it says so on standard error. It then prints the
                value of --default, or null with --json, and otherwise nothing. If no peer answers
                within --timeout, it says so on standard error too, and keeps trying.
                """,
            flags: [.defaultValue, .watch], operands: [.init("KEY")],
            examples: ["cursor=$(raftctl get cursor --default 0)", "raftctl get config --watch"])
    ) { context in
        let key = try context.storeKey()
        guard !context.arguments.has(.watch) else { return try context.watchKey(key) }
        let store = try context.openStore()
        guard case .value(let entry) = try store.read(.value(key, unless: nil)) else {
            throw StoreProblem.notUnderstood
        }
        guard let value = entry?.value ?? context.defaultValue else {
            throw StoreProblem.keyNotFound(key)
        }
        if context.isJSON {
            try context.printValueLine(key, value, entry?.revision ?? .zero)
        } else {
            try context.console.write(context.console.displayBytes(for: value, keeping: "\n\t"))
        }
        return .done
    }
}

extension CommandContext {
    /// The value of `--default`, or `nil` if the flag is absent.
    fileprivate var defaultValue: [UInt8]? { arguments.value(.defaultValue)?.systemBytes }

    /// Runs `get --watch`, which waits for a key to change and prints each new value.
    ///
    /// It stops when a signal arrives or the output pipe is closed.
    fileprivate func watchKey(_ key: StoreKey) throws -> ExitStatus {
        let signals = try SignalPipe([.interrupt, .terminate, .hangUp], untilExit: true)
        let interruption = Interruption(
            signals: signals.descriptor, output: StandardStream.output.descriptor)
        let initialStore = try openStore(interruption: interruption)
        // A wait for a change gets at most another second, so that a silent store is soon noticed.
        let watchingStore = try openStore(
            timeout: StoreRequest.waitForChange + min(storeTimeout, .seconds(1)),
            interruption: interruption)
        // A service may reach the store through its socket, without a cluster file.
        let check = (try? loadConfiguration())?.raftctl("check") ?? "raftctl check"
        var watch = KeyWatch(key, silenceTimeout: storeTimeout, checkCommand: check)
        while signals.next() == nil, StandardStream.output.hasReader {
            let start = Instant.now
            let isFirst = watch.knownRevision == nil
            do {
                let events = try watch.read(from: isFirst ? initialStore : watchingStore)
                for event in events { try printEvent(event, about: key, isFirst: isFirst) }
                try interruption.check(until: start + watch.interval)
            } catch is Interruption {
                continue
            }
        }
        return .done
    }

    /// Prints one event of `get --watch`, with values on standard output and everything else on
    /// standard error.
    private func printEvent(_ event: KeyWatch.Event, about key: StoreKey, isFirst: Bool) throws {
        switch event {
        case .value(let entry):
            let value = entry?.value ?? defaultValue
            let printsMissingKey = isJSON && !isFirst
            guard value != nil || printsMissingKey else { return }
            try printValueLine(key, value, entry?.revision ?? .zero)
        case .notice(let sentence): if !isJSON { console.printNotice(sentence) }
        case .storeUnresponsive(let problem):
            guard isJSON else { return console.printNotice(problem.message) }
            console.writeToStandardError(String(decoding: problem.json, as: UTF8.self) + "\n")
        }
    }

    /// Prints a key's value on one line, or with `--json` an object with the key, the value and the
    /// revision.
    fileprivate func printValueLine(_ key: StoreKey, _ value: [UInt8]?, _ revision: LogIndex) throws
    {
        guard !isJSON else { return try console.write(key.jsonLine(value: value, revision)) }
        try console.write(
            console.displayBytes(for: value ?? [], keeping: "\t") + [UInt8(ascii: "\n")])
    }
}

extension KeyWatch {
    /// Reads the key's first value or waits for its next one, and returns the events to print.
    fileprivate mutating func read(from store: any StoreAccess) throws -> [Event] {
        guard let knownRevision else {
            return handleResponse(try store.read(.value(key, unless: nil)), at: .now)
        }
        do {
            return handleResponse(try store.read(.nextValue(key, after: knownRevision)), at: .now)
        } catch let problem as StoreProblem where problem.kind == .busy {
            return handleTimeout(at: .now)
        }
    }
}

extension StoreKey {
    /// Returns this key, its value and its revision as a JSON object on one line.
    ///
    /// For a backup, `count` is the total number of exported keys, which lets `raftctl import`
    /// detect a truncated file.
    func jsonLine(value: [UInt8]?, _ revision: LogIndex, exportedKeyCount count: Int? = nil)
        -> String
    {
        JSONWriter.objectLine { json in
            json.write("\(self)", "key")
            if let value { json.write(value: value) } else { json.writeNull("value") }
            json.write(revision.number, "revision")
            if let count { json.write(UInt64(count), BackupLine.countField) }
        }
    }
}
