import RaftPOSIX
import Raft
import RaftTesting
import Testing

/// A single-peer cluster whose service is a script that runs in the cluster's directory.
struct GuardedPeer {
    let cluster: Cluster

    var peer: PeerProcess { cluster.peers[0] }

    init(_ script: String, preloading library: PreloadedLibrary? = nil) throws {
        var plan = ClusterPlan(raftd, peers: 1)
        plan.wrapper = { [path = library?.path] id, configuration in
            (path.map { ["/usr/bin/env", "LD_PRELOAD=\($0)"] } ?? [])
                + ClusterPlan.clusterDirectoryWrapper(id, configuration)
        }
        plan.arguments = ["--grace", "1", "--", "/bin/bash", "-c", script]
        cluster = try Cluster(plan)
        try cluster.startAll()
    }

    /// Waits until the service has written a process ID to this file, and returns the ID.
    func process(_ name: String) throws -> ProcessID {
        try cluster.waitForCondition(name, upTo: .seconds(5)) { _ in
            let text = cluster.directory.read(name)
            return text.hasSuffix("\n") ? CInt(text.dropLast()).flatMap(ProcessID.init) : nil
        }
    }

    /// Returns the peer's guard process, which is its only child.
    func guardian() throws -> ProcessID {
        try #require(peer.processID?.children.first)
    }

    func waitForExit() throws -> ChildExit {
        try cluster.waitForExit(of: peer.id, upTo: .seconds(5))
    }
}

/// A shared library for `LD_PRELOAD`, which is loaded into a program before its `main`, as
/// monitoring agents are.
final class PreloadedLibrary {
    private let directory: TemporaryDirectory

    /// Builds the library from C with the compiler of the Swift toolchain.
    init(_ source: String) throws {
        directory = try TemporaryDirectory()
        let file = try directory.write(source, to: "library.c")
        let run = try CompletedProgram("clang", ["-shared", "-fPIC", "-o", path, file])
        try #require(run.exit == .status(0), "\(run.error)")
    }

    var path: String { directory.file("library.so") }

    /// The source of a library that hides the `children` files in `/proc`, like a kernel that was
    /// built without `CONFIG_PROC_CHILDREN`.
    static let withoutChildren = """
        #define _GNU_SOURCE
        #include <dlfcn.h>
        #include <errno.h>
        #include <stdarg.h>
        #include <string.h>
        static int is_hidden(const char *path) {
            size_t length = strlen(path);
            return length > 9 && !strcmp(path + length - 9, "/children");
        }
        #define DOOR(name) int name(const char *path, int flags, ...) { \\
            va_list rest; va_start(rest, flags); int mode = va_arg(rest, int); va_end(rest); \\
            if (is_hidden(path)) { errno = ENOENT; return -1; } \\
            int (*next)(const char *, int, ...) = dlsym(RTLD_NEXT, #name); \\
            return next(path, flags, mode); }
        DOOR(open) DOOR(open64)

        """

    /// The source of a library that sets an environment variable before `main`.
    ///
    /// That moves the environment in memory, so that it no longer follows the arguments.
    static let settingVariable = """
        #include <stdlib.h>
        __attribute__((constructor)) static void inject(void) { setenv("AGENT", "here", 1); }

        """
}
