import RaftCommandLine
import Glibc
import RaftPOSIX
import Raft
import RaftClient
import RaftConfiguration
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftControlKit
@testable import RaftctlTestKit
@testable import raftctl

@Suite("Parsing the command line of raftctl")
struct CommandLineTests {
    private func usageErrorMessage(of line: [String]) -> String? {
        do throws(UsageError) {
            guard case .run(let arguments) = try Raftctl.syntax.parse(line) else { return nil }
            _ = try CommandContext(
                arguments, of: Raftctl.syntax, Console(isTerminal: false, environment: .init()))
            return nil
        } catch {
            return Raftctl.syntax.message(for: error)
        }
    }

    private static let list =
        "the commands are state, leader, wait, watch, history, check, metrics, serve, "
        + "transfer, drain, undrain, rehearse, pause, resume, "
        + "init, invite, join, update, members, leave, keygen, recover, vouch, "
        + "get, put, delete, keys, export, import, lead, completions"
    private static let usage =
        "usage: raftctl [--config FILE] [--cluster NAME] [--key-file FILE]\n"
        + "               [--timeout TIME] [--json] COMMAND"
    private static let stateUsage =
        "usage: raftctl state [--all] [--config FILE] [--cluster NAME] [--key-file FILE]\n"
        + "                     [--timeout TIME] [--json]"

    @Test(
        "a usage error prints one line that describes the problem, followed by the usage",
        arguments: [
            ([], "a command is missing; \(list)", usage),
            (["stat"], "there is no command stat; did you mean state?", usage),
            (["GetState"], "there is no command GetState; did you mean state?", usage),
            (["status"], "there is no command status; did you mean state?", usage),
            (["a\nb"], "there is no command a\\nb; \(list)", usage),
            (["help", "me"], "there is no command me; \(list)", usage),
            (["state", "now"], "unexpected argument \"now\"", stateUsage),
            (["state", "--to", "1"], "state has no flag --to", stateUsage),
            (["state", "--jsno"], "there is no flag --jsno", stateUsage),
            (
                ["state", "--jso"], "there is no flag --jso; did you mean --json?", stateUsage
            ),
            (
                ["state", "--timeout", "0"],
                "--timeout takes a time from 1ms to 24h, where a number alone means milliseconds, not 0",
                stateUsage
            ),
            (
                ["metrics", "--json"], "metrics has no flag --json",
                "usage: raftctl metrics [--here [ID]] [--all] [--config FILE] [--cluster NAME]\n"
                    + "                       [--key-file FILE] [--timeout TIME]"
            ),
            (
                ["completions", "csh"], "completions needs a shell: bash, zsh or fish, not csh",
                "usage: raftctl completions bash|zsh|fish"
            ),
        ])
    func usageErrors(_ line: [String], _ reason: String, _ usage: String) {
        #expect(usageErrorMessage(of: line) == "raftctl: \(reason)\n\(usage)\n")
    }

    @Test(
        "the leader, wait and metrics commands all accept --here with a peer id",
        arguments: ["leader", "wait", "metrics"])
    func here(_ command: String) throws {
        guard case .run(let arguments) = try Raftctl.syntax.parse([command, "--here", "2"]) else {
            Issue.record("it is a command")
            return
        }
        #expect(try arguments.number(Flag("--here", .optional("ID"), ""), in: 0...9) == 2)
    }

    @Test("a peer configured with the host name localhost is recognized as running on this machine")
    func peersHere() throws {
        guard case .run(let arguments) = try Raftctl.syntax.parse(["drain", "--timeout", "5000"])
        else {
            Issue.record("it is a command")
            return
        }
        let json = #"{ "cluster": "demo", "peers": [{ "id": 4, "address": "localhost:7001" }] }"#
        let client = try ClusterClient(
            ClusterConfiguration(json: Array(json.utf8), fileName: "cluster.json"))
        let context = try CommandContext(
            arguments, of: Raftctl.syntax, Console(isTerminal: false, environment: .init()))
        #expect(try context.localPeerIDs(client, named: nil, suggesting: "its id") == [NodeID(4)])
    }

    @Test(
        "metrics, wait and serve accept --here both before and after the command name",
        arguments: ["metrics", "wait", "serve"])
    func sharedFlag(command: String) throws {
        for line in [[command, "--here", "2"], ["--here", "2", command]] {
            guard case .run(let arguments) = try Raftctl.syntax.parse(line) else {
                Issue.record("there is something to run")
                return
            }
            #expect(arguments.command == command)
        }
    }

    @Test("without flags, raftctl state uses a timeout of 500 ms and does not print JSON")
    func defaults() throws {
        guard case .run(let arguments) = try Raftctl.syntax.parse(["state"]) else {
            Issue.record("state is a command")
            return
        }
        let console = Console(isTerminal: false, environment: .init())
        let context = try CommandContext(arguments, of: Raftctl.syntax, console)
        #expect(context.timeout == .milliseconds(500))
        #expect(!context.isJSON)
    }

    @Test(
        "every command has help with a usage line and an example, and is listed in the general help",
        arguments: Raftctl.commands.map(\.syntax.name))
    func help(_ command: String) throws {
        guard case .print(let text) = try Raftctl.syntax.parse([command, "--help"]),
            case .print(let all) = try Raftctl.syntax.parse(["--help"])
        else {
            Issue.record("--help prints something")
            return
        }
        #expect(text.hasPrefix(Raftctl.syntax.usage(command) + "\n"))
        #expect(text.contains("raftctl \(command)"))
        #expect(all.contains("\n  \(command) "))
        #expect(!all.split(separator: "\n").contains { $0.count > 80 })
    }

    @Test("the general help begins with the commands that look at a cluster")
    func helpHeadings() throws {
        guard case .print(let text) = try Raftctl.syntax.parse(["--help"]) else {
            Issue.record("--help prints something")
            return
        }
        #expect(text.contains("help COMMAND.\n\nLook at a cluster:\n  state "))
    }

    @Test(
        "serve --host rejects anything but one plain host name, such as a wildcard, a list or a port",
        arguments: ["*.example.com", "*", "a.example,b.example", "a.example:80", "a b", "münchen"])
    func host(name: String) throws {
        let error = #expect(throws: UsageError.self) { try run(["serve", "--host", name]) }
        #expect(
            error?.description == "--host takes one name without a port (give it once for each "
                + "name), not \(name)")
    }

    /// Runs a command against a cluster that has no peer on this machine.
    private func run(_ line: [String]) throws {
        // An address for documentation (RFC 5737), which no machine has.
        let path =
            "/tmp/raft-nobody-here-\(ProcessID.current)-\(UInt64.random(in: 0 ... .max)).json"
        try FileUtilities.write(
            #"{ "cluster": "demo", "peers": [{ "id": 1, "address": "192.0.2.1:7001" }] }"#,
            to: path)
        defer { _ = unsafe unlink(path) }
        guard case .run(let arguments) = try Raftctl.syntax.parse(line + ["--config", path]),
            let command = Raftctl.commands.first(where: { $0.syntax.name == line[0] })
        else {
            Issue.record("\(line[0]) is a command")
            return
        }
        let context = try CommandContext(
            arguments, of: Raftctl.syntax, Console(isTerminal: false, environment: .init()))
        _ = try command.run(context)
    }

    @Test(
        "a command that finds no peer on this machine says how to specify the peer's id",
        arguments: [
            (["drain"], "raftctl drain ID"), (["undrain"], "raftctl undrain ID"),
            (["wait", "--here"], "--here ID"), (["metrics", "--here"], "--here ID"),
        ])
    func nobodyHere(line: [String], spelling: String) throws {
        let outcome = #expect(throws: CommandError.self) { try run(line) }
        #expect(outcome?.description.hasSuffix("; name the peer with \(spelling)") == true)
    }

    @Test("advice repeats the options that choose the cluster and its key")
    func advisedCommand() throws {
        try withFakePeers { peers in
            let file = try peers.context("state --key-file a.key", on: CapturedOutput())
                .loadConfiguration()
            #expect(
                file.raftctl("undrain", "2")
                    == "raftctl undrain 2 --config \(peers.path) --key-file a.key")
        }
    }

    @Test("a closed pipe is no error of a command, but any other failed write is")
    func outputErrors() {
        let results = [ErrorNumber.brokenPipe, .accessDenied].map { number in
            let console = Console(isTerminal: false, environment: .init()) {
                _ throws(SystemError) in
                throw SystemError(call: "write", subject: "output", number: number)
            }
            return (try? console.write("a")) != nil
        }
        #expect(results == [true, false])
    }
}
