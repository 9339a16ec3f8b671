import CRaftSystem
import Glibc

/// System calls of a process about itself.
package enum ThisProcess {
    /// The arguments without the name of the program; bytes that are not UTF-8 are preserved.
    ///
    /// Swift's own `CommandLine` looks for them next to the environment, and finds none if a
    /// library has set a variable before `main`. A process that cannot read its arguments exits
    /// here, because it would otherwise do something that it was not asked to do.
    package static var arguments: [String] {
        guard let start = unsafe csystem_arguments() else {
            StandardStream.error.write("cannot read the arguments of this program\n")
            exit(ExitStatus.systemCallFailed.rawValue)
        }
        return Array(unsafe strings(start).dropFirst())
    }

    /// This machine's own name, such as `db1`; `nil` if it has none.
    package static var hostName: String? {
        var bytes = [CChar](repeating: 0, count: Int(HOST_NAME_MAX) + 1)
        let result = unsafe gethostname(&bytes, bytes.count)
        let name = bytes.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
        return result == 0 && !name.isEmpty ? String(decoding: name, as: UTF8.self) : nil
    }

    /// Whether the programs that this process starts may become another user, whose processes it may
    /// not kill: it has `CAP_SETUID` without `CAP_KILL`.
    package static var mayStartUnkillable: Bool {
        let lines = ((try? WholeFile.text(of: "/proc/self/status")) ?? "").split(separator: "\n")
        let word = lines.first { $0.hasPrefix("CapEff:") }?.split(separator: "\t").last
        let capabilities = word.flatMap { UInt64($0, radix: 16) } ?? 0
        let (kill, setUser): (UInt64, UInt64) = (1 << 5, 1 << 7)
        return capabilities & (kill | setUser) == setUser
    }

    package static func exit(_ status: CInt) -> Never { Glibc.exit(status) }

    /// Sets the name that `ps` and `top` show for this process; only 15 bytes of it are kept.
    package static func setName(_ name: String) { _ = unsafe csystem_set_name(name) }

    /// Makes this process the parent of descendants whose own parent dies, in place of the
    /// machine's first process.
    ///
    /// From then on this process must reap them (``Children``), or they stay as zombies.
    ///
    /// - Throws: ``SystemError``, on Linux before 3.4.
    package static func adoptOrphans() throws(SystemError) {
        try retrying("prctl", "PR_SET_CHILD_SUBREAPER") { csystem_adopt_orphans() }
    }

    /// Protects the memory of this process: it leaves no core dump, and other processes of its user
    /// cannot read or trace it.
    ///
    /// This does not protect the programs that it starts. It also hides parts of this process's own
    /// `/proc/PID` from others: its descriptors, its executable, its memory map.
    ///
    /// - Throws: ``SystemError``, if the system refuses it.
    package static func forbidCoreDumps() throws(SystemError) {
        try retrying("prctl", "PR_SET_DUMPABLE") { csystem_forbid_dumps() }
    }
}

/// The exit status of a program; from 64 on, as in `sysexits.h`.
package enum ExitStatus: CInt, Hashable, Sendable {
    /// Success, or yes.
    case done = 0
    /// Failure, or no.
    case no = 1
    /// Wrong arguments (`EX_USAGE`).
    case usage = 64
    /// A system call failed for good (`EX_OSERR`).
    case systemCallFailed = 71
    /// There is no room for more (`EX_CANTCREAT`).
    case full = 73
    /// The disk failed (`EX_IOERR`).
    case diskFailed = 74
    /// A temporary failure, or an unknown outcome (`EX_TEMPFAIL`).
    case tryAgain = 75
    /// The caller may not do this (`EX_NOPERM`).
    case forbidden = 77
    /// The configuration, or the data of an earlier run, cannot be used (`EX_CONFIG`).
    case badConfiguration = 78
}

/// The environment variables of a program, in no particular order.
package struct Environment: Hashable, Sendable {
    private var variables: [String: String]

    package init(_ variables: [String: String] = [:]) { self.variables = variables }

    /// The environment of this process; bytes that are not UTF-8 are preserved.
    package static var inherited: Environment {
        Environment(entries: unsafe csystem_environment().map { unsafe strings($0) } ?? [])
    }

    /// Parses entries of the form `NAME=VALUE`; an entry without a name, which a shell cannot use
    /// either, is left out.
    init(entries: [String]) {
        variables = [:]
        for entry in entries {
            // Search by scalars: if the value begins with a combining accent, the `=` is no
            // character of its own.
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

    /// The value of a variable; `nil` if there is none, or to remove it.
    ///
    /// - Precondition: a name is not empty and has no `=` in it.
    package subscript(name: String) -> String? {
        get { variables[name] }
        set {
            precondition(!name.isEmpty && !name.contains("="), "no name of a variable: \(name)")
            variables[name] = newValue
        }
    }

    /// The variables as the system passes them on.
    var entries: [String] { variables.map { "\($0.key)=\($0.value)" } }
}
