import CRaftSystem
import Glibc

/// System calls that inspect or change the current process.
package enum ThisProcess {
    /// The command-line arguments without the program's name, preserving any bytes that are not
    /// valid UTF-8.
    ///
    /// Swift's `CommandLine` is not reliable enough. It looks for the arguments next to the
    /// environment in memory, and the environment moves if a library sets a variable before `main`.
    ///
    /// If the arguments cannot be read, the process exits. Running without them could do something
    /// that the user did not ask for.
    package static var arguments: [String] { Array(commandLine.dropFirst()) }

    /// The name or path by which this program was called, such as `.build/debug/raftctl`.
    package static var invokedName: String? { commandLine.first }

    package static var commandLine: [String] {
        guard let start = unsafe csystem_arguments() else {
            StandardStream.error.write("cannot read the arguments of this program\n")
            exit(ExitStatus.systemCallFailed.rawValue)
        }
        return unsafe decodeCStringArray(start)
    }

    /// The host name of this machine, such as `db1`, or `nil` if it has none.
    package static var hostName: String? {
        var bytes = [CChar](repeating: 0, count: Int(HOST_NAME_MAX) + 1)
        let result = unsafe gethostname(&bytes, bytes.count)
        let name = bytes.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
        return result == 0 && !name.isEmpty ? String(decoding: name, as: UTF8.self) : nil
    }

    /// Whether a child process could switch to another user, and so become impossible for this
    /// process to kill.
    ///
    /// That is the case if this process has `CAP_SETUID` but not `CAP_KILL`.
    package static var mayStartUnkillableChildren: Bool {
        let lines = ((try? FileUtilities.text(of: "/proc/self/status")) ?? "").split(
            separator: "\n")
        let word = lines.first { $0.hasPrefix("CapEff:") }?.split(separator: "\t").last
        let capabilities = word.flatMap { UInt64($0, radix: 16) } ?? 0
        let kill: UInt64 = 1 << 5
        let setUser: UInt64 = 1 << 7
        return capabilities & (kill | setUser) == setUser
    }

    package static func exit(_ status: CInt) -> Never { Glibc.exit(status) }

    /// Sets the name that `ps` and `top` show for this process, truncated to 15 bytes.
    package static func setName(_ name: String) { _ = unsafe csystem_set_name(name) }

    /// Makes this process a subreaper, so that its orphaned descendants become its children instead
    /// of those of `init`.
    ///
    /// From then on, this process must reap them with ``ChildReaper``, or they remain as zombies.
    ///
    /// - Throws: ``SystemError``, if Linux is older than 3.4.
    package static func adoptOrphans() throws(SystemError) {
        try systemCall("prctl", "PR_SET_CHILD_SUBREAPER") { csystem_adopt_orphans() }
    }

    /// Disables core dumps of this process, and prevents other processes of the same user from
    /// tracing it or reading its memory.
    ///
    /// Programs that this process starts are not protected. As a side effect, other processes can
    /// no longer see its descriptors, its executable or its memory map in `/proc/PID`.
    ///
    /// - Throws: ``SystemError``, if the system refuses the request.
    package static func forbidCoreDumps() throws(SystemError) {
        try systemCall("prctl", "PR_SET_DUMPABLE") { csystem_forbid_dumps() }
    }
}

/// The exit statuses of this project's programs.
///
/// The values from 64 on follow `sysexits.h`.
package enum ExitStatus: CInt, Hashable, Sendable {
    /// The command succeeded, or the answer to its question is yes.
    case done = 0
    /// The command failed, or the answer to its question is no.
    case no = 1
    /// The command-line arguments are invalid (`EX_USAGE`).
    case usage = 64
    /// A system call failed, and the program cannot continue (`EX_OSERR`).
    case systemCallFailed = 71
    /// There is no space left for more data (`EX_CANTCREAT`).
    case full = 73
    /// The disk failed (`EX_IOERR`).
    case diskFailed = 74
    /// The command failed temporarily, or its outcome is unknown (`EX_TEMPFAIL`).
    case tryAgain = 75
    /// The caller does not have permission for this operation (`EX_NOPERM`).
    case forbidden = 77
    /// The configuration, or the data of an earlier run, cannot be used (`EX_CONFIG`).
    case badConfiguration = 78
}

/// The environment variables of a program, in no particular order.
package struct Environment: Hashable, Sendable {
    private var variables: [String: String]

    package init(_ variables: [String: String] = [:]) { self.variables = variables }

    /// The environment of the current process, preserving any bytes that are not valid UTF-8.
    package static var inherited: Environment {
        Environment(
            entries: unsafe csystem_environment().map { unsafe decodeCStringArray($0) } ?? [])
    }

    /// Parses entries of the form `NAME=VALUE`.
    ///
    /// An entry without a name is left out, since a shell could not use it either.
    init(entries: [String]) {
        variables = [:]
        for entry in entries {
            // Search the Unicode scalars. If the value begins with a combining accent, the `=` is
            // not a `Character` of its own.
            let scalars = entry.unicodeScalars
            guard let sign = scalars.firstIndex(of: "="), sign > scalars.startIndex else {
                continue
            }
            let name = String(scalars[..<sign])
            if variables[name] == nil {
                variables[name] = String(scalars[scalars.index(after: sign)...])
            }
        }
    }

    /// Accesses the value of a variable, which is `nil` if the variable is not set.
    ///
    /// Assigning `nil` removes the variable.
    ///
    /// - Precondition: When assigning, the name is not empty and does not contain `=`.
    package subscript(name: String) -> String? {
        get { variables[name] }
        set {
            precondition(!name.isEmpty, "no name of a variable: \(name)")
            precondition(!name.contains("="), "no name of a variable: \(name)")
            variables[name] = newValue
        }
    }

    /// The variables as `NAME=VALUE` strings, which is the form that `execve` expects.
    package var entries: [String] { variables.map { "\($0.key)=\($0.value)" } }
}
