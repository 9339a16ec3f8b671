import Glibc
import Testing

// Other test targets have a symbolic link to this file. `.ci/run` fails if any test is skipped.

extension Trait where Self == ConditionTrait {
    /// Skips a test if one of these programs is not in `PATH`.
    ///
    /// Name every program that a minimal Debian system lacks, such as `curl`, `python3` or `ps`.
    static func needs(_ programs: String...) -> Self {
        let missing = programs.filter { !isInstalled($0) }
        return .enabled(if: missing.isEmpty, "needs \(missing.joined(separator: " and "))")
    }

    /// Skips a test unless root runs it.
    static var needsRoot: Self { .enabled(if: geteuid() == 0, "needs root") }

    /// Skips a slow test that rarely finds anything, unless `RAFT_LONG_TESTS` is set.
    static var long: Self {
        .enabled(if: runsAllTests, "takes long; RAFT_LONG_TESTS=1 runs it")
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
