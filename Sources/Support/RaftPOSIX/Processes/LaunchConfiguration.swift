import CRaftSystem
import Glibc

/// Describes how to start a child process: the program, its arguments, its environment and its file
/// descriptors.
///
/// The child runs in its own process group. Its standard input is empty, all its signals are
/// unblocked and have their default actions, and it inherits only the descriptors that are named
/// here.
///
/// There are two ways to start it. ``ChildProcess`` owns the child, and kills it when the value is
/// destroyed. ``start()`` only returns the process ID, and leaves it to the caller to reap the
/// child with ``ChildReaper``.
package struct LaunchConfiguration: Sendable {
    /// The path of the program, or a name without a slash that is looked up in the current
    /// process's `PATH`.
    package var program: String

    /// The command-line arguments, not including the program's own name.
    package var arguments: [String]

    package var environment: Environment

    /// The descriptor that becomes the child's standard output.
    ///
    /// If the value is `nil`, the child shares the standard output of the current process.
    package var standardOutput: CInt?

    /// The descriptor that becomes the child's standard error.
    ///
    /// If the value is `nil`, the child shares the standard error of the current process.
    package var standardError: CInt?

    /// The name that the child receives as `argv[0]`.
    ///
    /// If the value is `nil`, ``program`` is used.
    package var name: String?

    /// Up to eight descriptors that the child inherits under the numbers 3, 4, and so on.
    package var inheritedDescriptors: [CInt]

    /// Whether the kernel kills the child when its parent thread exits, for whatever reason.
    ///
    /// The kernel watches the thread, not the process, so start such a child from a thread that
    /// lives as long as the process, such as the main thread. The child's own children are not
    /// killed, and neither is a set-user-ID program.
    package var diesWithParent: Bool

    /// Whether the child adopts its orphaned descendants as a subreaper, so that
    /// ``ProcessID/killTree()`` can find all of them.
    package var adoptsOrphans = false

    /// Whether the child starts without the capabilities `CAP_NET_ADMIN` and `CAP_NET_RAW`.
    ///
    /// This has no effect on a child that runs as root, because `exec` gives root its capabilities
    /// back. The exception is when the current process has `no_new_privs` set.
    package var dropsNetworkRights = false

    /// Creates a configuration for starting a program.
    ///
    /// By default, the child shares the standard output and standard error of the current process,
    /// and keeps running after that process exits.
    package init(
        _ program: String, _ arguments: [String] = [], environment: Environment = .inherited,
        standardOutput: CInt? = nil, standardError: CInt? = nil, inheritedDescriptors: [CInt] = [],
        diesWithParent: Bool = false
    ) {
        self.program = program
        self.arguments = arguments
        self.environment = environment
        self.standardOutput = standardOutput
        self.standardError = standardError
        self.inheritedDescriptors = inheritedDescriptors
        self.diesWithParent = diesWithParent
    }

    /// Returns a configuration that runs a command with `/bin/sh -c`.
    ///
    /// The shell is killed when the thread that started it ends.
    package static func forShellCommand(
        _ command: String, environment: Environment = .inherited, adoptingOrphans: Bool = false
    ) -> LaunchConfiguration {
        var launch = LaunchConfiguration(
            "/bin/sh", ["-c", command], environment: environment, diesWithParent: true)
        launch.adoptsOrphans = adoptingOrphans
        return launch
    }

    /// Starts the program in its own process group, and returns its process ID once it is running.
    ///
    /// Unlike ``ChildProcess``, this method gives the child no owner that would kill it. Use
    /// ``ChildReaper`` to reap it.
    ///
    /// - Throws: The same errors as ``ChildProcess/init(_:)``.
    package func start() throws(SystemError) -> ProcessID {
        precondition(
            inheritedDescriptors.count <= Int(csystem_most_inherited), "too many descriptors")
        let result = unsafe withCStringArray([program, name ?? program] + arguments) { strings in
            unsafe withCStringArray(environment.entries) { entries in
                unsafe inheritedDescriptors.withUnsafeBufferPointer { inheritedDescriptors in
                    unsafe spawnProcess(strings, entries, inheritedDescriptors)
                }
            }
        }
        guard result > 0 else { throw SystemError(call: "start", subject: program) }
        return ProcessID(knownValid: result)
    }

    /// Starts the program from C strings, and returns its process ID, or −1 on failure.
    ///
    /// The first element of `strings` is the program, and the others are its `argv`.
    private func spawnProcess(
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

/// Calls `body` with the strings as a null-terminated array of C strings.
///
/// The value of `errno` that `body` has set is preserved.
private func withCStringArray<Result>(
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
