internal import RaftPOSIX

/// The command in the arguments of a wrapper such as `timeout`, which runs it on the same machine.
struct WrappedCommand {
    /// The program and its arguments, which may be preceded by assignments.
    private(set) var words: [String]

    /// The working directory that the wrapper chooses, or `nil` if it keeps its own.
    private(set) var directory: String?

    /// Whether the wrapper runs the command as a user other than root.
    private(set) var dropsRoot = false

    /// Each wrapper's options that take a value, and its number of operands before the command.
    private static let wrappers: [String: (valued: String, operands: Int)] = [
        "busybox": ("", 0), "chronic": ("", 0), "chrt": ("", 1), "command": ("", 0),
        "doas": ("-u", 0), "env": ("-u --unset -C --chdir", 0), "exec": ("-a", 0),
        "flock": ("-w --wait --timeout -E --conflict-exit-code", 1),
        "ionice": ("-c --class -n --classdata", 0), "nice": ("-n --adjustment", 0),
        "nohup": ("", 0), "nsenter": ("-t --target", 0), "prlimit": ("", 0),
        "runuser": (switchUserOptions, 0),
        "setpriv": ("--reuid --regid --groups --inh-caps --ambient-caps --bounding-set", 0),
        "setsid": ("", 0), "stdbuf": ("-i -o -e", 0), "su": (switchUserOptions, 0),
        "sudo": ("-u --user -g --group -D --chdir -p", 0),
        "systemd-cat": ("-t --identifier -p --priority", 0),
        "systemd-run": (
            "--uid --gid -p --property -u --unit -E --setenv -M --machine -H --host --slice --nice "
                + "--description --service-type --working-directory", 0
        ),
        "taskset": ("", 1), "time": ("-f --format -o --output", 0),
        "timeout": ("-s --signal -k --kill-after", 1), "unshare": ("", 0),
        "xargs": ("-a -d -E -I -L -n -P -s", 0),
    ]

    private static let switchUserOptions = "-u --user -c --command -s --shell -g --group -G"

    /// Returns `nil` unless the line begins with a known wrapper.
    init?(_ line: [String]) {
        if line.first?.lastPathComponent == "ip", line.dropFirst().starts(with: ["netns", "exec"]) {
            words = Array(line.dropFirst(4))
            return
        }
        guard let program = line.first?.lastPathComponent, let syntax = Self.wrappers[program]
        else { return nil }
        let valued = Set(syntax.valued.split(separator: " ").map(String.init))
        let arguments = ToolArguments(leading: line.dropFirst(), valued: valued)
        words = Array(arguments.operands.dropFirst(syntax.operands))
        switch program {
        case "command" where arguments.has("-v", "-V"): words = []
        case "env": directory = arguments.values(of: "-C", "--chdir").last
        case "flock" where words.first == "-c" || words.first == "--command":
            words = ["/bin/sh", "-c"] + words.dropFirst()
        case "su" where !arguments.has("-u", "--user"),
            "runuser" where !arguments.has("-u", "--user"):
            // In this form, options may follow the user's name.
            let all = ToolArguments(line.dropFirst(), valued: valued)
            words = ["/bin/sh", "-c"] + all.values(of: "-c", "--command")
            dropsRoot = Self.isOtherUser(all.operands.first)
        case "doas", "runuser", "sudo":
            dropsRoot = Self.isOtherUser(arguments.values(of: "-u", "--user").last)
        case "setpriv": dropsRoot = Self.isOtherUser(arguments.values(of: "--reuid").last)
        case "systemd-run": applyUnitSettings(in: arguments)
        default: break
        }
    }

    private mutating func applyUnitSettings(in arguments: ToolArguments) {
        var unit = ShellScope()
        unit.assign(arguments.values(of: "-p", "--property"))
        let isDynamic = ["yes", "true", "on", "1"].contains(unit.variables["DynamicUser"])
        let user = arguments.values(of: "--uid").last ?? unit.variables["User"]
        dropsRoot = Self.isOtherUser(user) || (isDynamic && user == nil)
        directory =
            arguments.values(of: "--working-directory").last ?? unit.variables["WorkingDirectory"]
        // The paths of another machine say nothing about this one.
        if arguments.has("-M", "--machine", "-H", "--host") { words = [] }
    }

    private static func isOtherUser(_ name: String?) -> Bool {
        ![nil, "", "root", "0", "#0"].contains(name)
    }
}
