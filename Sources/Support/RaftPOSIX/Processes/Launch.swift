import CRaftSystem
import Glibc

/// A program to start, with its arguments, its environment and its descriptors.
package struct Launch: Sendable {
    /// A path, or a name without a slash to look for in this process's `PATH`.
    package var program: String

    /// The arguments after the program's own name.
    package var arguments: [String]

    package var environment: Environment

    /// A descriptor that becomes the program's standard output; `nil` shares this process's own.
    package var standardOutput: CInt?

    /// A descriptor that becomes the program's standard error; `nil` shares this process's own.
    package var standardError: CInt?

    /// The program's own name, the first of its arguments; `nil` for ``program``.
    package var name: String?

    /// Descriptors that the program inherits as numbers 3, 4, and so on; at most eight.
    package var inherited: [CInt]

    /// Whether the program is killed when the thread that starts it dies, however that happens.
    ///
    /// The system watches the thread, not the process. So start such a program from a thread that
    /// lives as long as the process does, such as the main one. The program's own children are not
    /// killed, and neither is a program that changes its user when it starts (set-user-id).
    package var diesWithParent: Bool

    /// Whether the program adopts its orphaned descendants, so that ``ProcessID/killTree()`` finds
    /// them all.
    package var adoptsOrphans = false

    /// Whether the program starts without `CAP_NET_ADMIN` and `CAP_NET_RAW`.
    ///
    /// A program of root keeps them, unless this process may gain no new privileges.
    package var dropsNetworkRights = false

    /// A program that shares this process's standard output and error, and outlives it.
    package init(
        _ program: String, _ arguments: [String] = [], environment: Environment = .inherited,
        standardOutput: CInt? = nil, standardError: CInt? = nil, inherited: [CInt] = [],
        diesWithParent: Bool = false
    ) {
        self.program = program
        self.arguments = arguments
        self.environment = environment
        self.standardOutput = standardOutput
        self.standardError = standardError
        self.inherited = inherited
        self.diesWithParent = diesWithParent
    }

    /// A command for the shell, killed when the thread that starts it dies.
    package static func shell(
        _ command: String, environment: Environment = .inherited, adoptingOrphans: Bool = false
    ) -> Launch {
        var launch = Launch(
            "/bin/sh", ["-c", command], environment: environment, diesWithParent: true)
        launch.adoptsOrphans = adoptingOrphans
        return launch
    }

    /// Starts the program in a process group of its own and returns its id once it runs.
    ///
    /// The process has no owner: it goes on if this process ends, and ``Children`` reaps it.
    ///
    /// - Throws: as ``ChildProcess/init(_:)`` does.
    package func start() throws(SystemError) -> ProcessID {
        precondition(inherited.count <= Int(csystem_most_inherited), "too many descriptors")
        let result = unsafe withStrings([program, name ?? program] + arguments) { strings in
            unsafe withStrings(environment.entries) { entries in
                unsafe inherited.withUnsafeBufferPointer { inherited in
                    unsafe start(strings, entries, inherited)
                }
            }
        }
        guard result > 0 else { throw SystemError(call: "start", subject: program) }
        return ProcessID(certain: result)
    }

    /// The first of the strings is the program, the rest are its arguments.
    private func start(
        _ strings: UnsafePointer<UnsafeMutablePointer<CChar>?>,
        _ entries: UnsafePointer<UnsafeMutablePointer<CChar>?>,
        _ inherited: UnsafeBufferPointer<CInt>
    ) -> CInt {
        var launch = unsafe csystem_launch()
        unsafe launch.program = UnsafePointer(strings.pointee)
        unsafe launch.arguments = strings + 1
        unsafe launch.environment = entries
        unsafe launch.standard_output = standardOutput ?? -1
        unsafe launch.standard_error = standardError ?? -1
        unsafe launch.inherited = inherited.baseAddress
        unsafe launch.inherited_count = CInt(inherited.count)
        unsafe launch.dies_with_parent = diesWithParent
        unsafe launch.adopts_orphans = adoptsOrphans
        unsafe launch.drops_network_rights = dropsNetworkRights
        return unsafe csystem_launch(&launch)
    }
}

/// Passes strings to a call as a list of pointers, closed by a null.
///
/// Keeps the `errno` that the body has set.
private func withStrings<Result>(
    _ strings: [String], _ body: (UnsafePointer<UnsafeMutablePointer<CChar>?>) -> Result
) -> Result {
    var pointers: [UnsafeMutablePointer<CChar>?] = unsafe strings.map {
        unsafe strdup($0.systemString)
    }
    unsafe pointers.append(nil)
    let result = unsafe body(pointers)
    let number = errno
    unsafe pointers.forEach { unsafe free($0) }
    errno = number
    return result
}
