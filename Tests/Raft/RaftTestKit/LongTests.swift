import Glibc
import Testing

// The long tests share this trait through symbolic links. A plain `swift test` must not need one,
// because Git for Windows writes a link as a text file.
extension Trait where Self == ConditionTrait {
    /// Skips a slow test that rarely finds anything, unless `RAFT_LONG_TESTS` is set.
    static var long: Self {
        let value = unsafe getenv("RAFT_LONG_TESTS").map { unsafe String(cString: $0) } ?? ""
        return .enabled(if: !["", "0"].contains(value), "takes long; RAFT_LONG_TESTS=1 runs it")
    }
}
