import Glibc
import Testing

// Other test targets have a symbolic link to this file. `.ci/run all` fails if any test is skipped.

extension Trait where Self == ConditionTrait {
    /// Skips a test if one of these programs is not in `PATH`.
    ///
    /// Name every program that a minimal Debian system lacks, such as `curl`, `python3` or `ps`.
    static func needs(_ programs: String...) -> Self {
        let missing = programs.filter { !isInstalled($0) }
        return .enabled(if: missing.isEmpty, "needs \(missing.joined(separator: " and "))")
    }

    /// Skips a test if this process lacks a right.
    static func needsRight(to right: Right) -> Self {
        .enabled(if: right.isGranted, "needs the right to \(right.rawValue)")
    }

    /// Skips a slow test that rarely finds anything, unless `RAFT_LONG_TESTS` is set.
    static var long: Self {
        .enabled(if: runsAllTests, "takes long; RAFT_LONG_TESTS=1 runs it")
    }
}

/// Something that a test needs to do, and that the kernel may refuse.
///
/// The user id does not tell whether it will. For example, root cannot mount anything in a default
/// Docker container. So each right is tried out in a child process.
enum Right: String {
    case mount = "mount a file system"
    case createNamespaces = "create mount and network namespaces"
    case configureNetwork = "create network interfaces with ip, and send raw packets"
    case switchUser = "run processes as another user"
    case trace = "trace a process that is not a child of the tracer"

    fileprivate var isGranted: Bool { unsafe system("exec >/dev/null 2>&1; set -e; \(probe)") == 0 }

    /// A shell script that succeeds only with this right, and leaves nothing behind.
    ///
    /// `setpriv --inh-caps` fails for a capability that the process cannot have.
    private var probe: String {
        switch self {
        case .mount:
            """
            directory=$(mktemp -d)
            trap 'rmdir "$directory"' EXIT
            mount -t tmpfs tmpfs "$directory"
            umount --lazy "$directory"
            """
        case .createNamespaces:
            "unshare --mount --net mount --no-mtab -t tmpfs tmpfs /sys"
        case .configureNetwork:
            "setpriv --inh-caps +net_raw unshare --net ip link add name lan type veth"
        case .switchUser:
            "setpriv --inh-caps +chown,+dac_override,+kill --reuid=65534 --clear-groups true"
        case .trace:
            // The kernel opens this file only for a process that may attach to its owner.
            "true </proc/$PPID/mem"
        }
    }
}

/// Whether this run includes the long tests.
var runsAllTests: Bool { !["", "0"].contains(variable("RAFT_LONG_TESTS")) }

private func isInstalled(_ program: String) -> Bool {
    variable("PATH").split(separator: ":").contains { unsafe access("\($0)/\(program)", X_OK) == 0 }
}

/// Returns the value of an environment variable, or an empty string if the variable is not set.
private func variable(_ name: String) -> String {
    guard let value = unsafe getenv(name) else { return "" }
    return unsafe String(cString: value)
}
