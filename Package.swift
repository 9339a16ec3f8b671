// swift-tools-version: 6.3

import PackageDescription

#if canImport(Glibc)
    import Glibc
#else
    import Foundation
#endif

/// The compiler settings for every Swift target.
///
/// Only CI turns warnings into errors, with a flag on the command line. Otherwise, a new warning in
/// a newer compiler would break a user's build.
let strict: [SwiftSetting] = [
    .strictMemorySafety(),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
    .enableUpcomingFeature("InferIsolatedConformances"),
    .enableUpcomingFeature("ImmutableWeakCaptures"),
]

/// The flags that enable the SHA instructions of x86-64, and that do nothing for other processors.
let shaFlags = ["-Xcc", "-Qunused-arguments", "-Xcc", "-Xarch_x86_64", "-Xcc", "-msha"]

/// Returns the name of the target in a folder, such as `RaftWire` in `Peer/RaftWire`.
func name(in folder: String) -> String { String(folder.split(separator: "/").last ?? "") }

/// Declares a library in a folder of `Sources`, with the modules that it may import.
func module(_ folder: String, _ imports: Target.Dependency...) -> Target {
    .target(
        name: name(in: folder), dependencies: imports, path: "Sources/\(folder)",
        swiftSettings: strict)
}

/// Declares an executable in a folder of `Sources`, with the modules that it may import.
func program(_ folder: String, _ imports: Target.Dependency...) -> Target {
    .executableTarget(
        name: name(in: folder), dependencies: imports + ["CRaftOldGlibc"],
        path: "Sources/\(folder)",
        swiftSettings: strict)
}

/// Declares the test target for the module in a folder of `Sources`.
func tests(of folder: String, _ imports: Target.Dependency...) -> Target {
    .testTarget(
        name: "\(name(in: folder))Tests", dependencies: imports,
        path: "Tests/\(folder)Tests", swiftSettings: strict)
}

/// The tests of `Raft`, which are several targets so that several cores can compile them.
let algorithmTests = ["RaftElectionTests", "RaftLeadershipTests", "RaftLogTests"]

// List each target after all of its dependencies. The code for `RAFT_ONLY` below relies on this
// order to find the needed targets in one backward pass.
let package = Package(
    name: "raft",
    // Only the `Raft` library builds on macOS, and it needs version 15 for `Duration.attoseconds`.
    // Everything else needs Linux.
    platforms: [.macOS(.v15)],
    products: [
        .library(name: "Raft", targets: ["Raft"]),
        .library(name: "RaftPeer", targets: ["RaftPeer"]),
        .executable(name: "raftd", targets: ["raftd"]),
        .executable(name: "raftctl", targets: ["raftctl"]),
    ],
    targets: [
        module("Raft"),
        module("Support/CRaftSystem"),
        module("Support/RaftAddress"),
        module("Support/RaftText"),
        module("Support/RaftChecksum"),
        .target(
            name: "RaftSHAInstructions", path: "Sources/Support/RaftSHAInstructions",
            swiftSettings: strict + [.unsafeFlags(shaFlags)]),
        module("Support/RaftJSON", "RaftText"),
        module("Support/RaftCommandLine", "RaftJSON", "RaftText"),
        module("Support/RaftHTTP", "Raft", "RaftText"),
        module("Support/RaftPOSIX", "CRaftSystem", "Raft", "RaftAddress"),
        module("Support/RaftHTTPSockets", "Raft", "RaftHTTP", "RaftPOSIX"),
        module("Peer/RaftAuthentication", "RaftSHAInstructions", "RaftText"),
        module("Peer/RaftMembers", "Raft", "RaftAddress", "RaftText"),
        module(
            "Peer/RaftConfiguration", "Raft", "RaftAuthentication", "RaftCommandLine", "RaftJSON",
            "RaftMembers", "RaftPOSIX", "RaftText"),
        module("Peer/RaftWire", "Raft", "RaftJSON", "RaftMembers", "RaftText"),
        module(
            "Peer/RaftClient", "Raft", "RaftAuthentication", "RaftCommandLine", "RaftConfiguration",
            "RaftPOSIX", "RaftWire"),
        module(
            "Peer/RaftServer", "Raft", "RaftAddress", "RaftAuthentication", "RaftMembers",
            "RaftWire"),
        module("Peer/RaftStorage", "Raft", "RaftChecksum", "RaftPOSIX"),
        module(
            "Peer/RaftHost", "Raft", "RaftAuthentication", "RaftConfiguration", "RaftPOSIX",
            "RaftServer", "RaftStorage", "RaftWire"),
        module(
            "Peer/RaftPeer", "Raft", "RaftAuthentication", "RaftConfiguration", "RaftHost",
            "RaftJSON", "RaftPOSIX", "RaftServer", "RaftStorage"),
        module("Service/RaftGuard", "Raft", "RaftCommandLine", "RaftText"),
        module(
            "Service/RaftResources", "Raft", "RaftCommandLine", "RaftGuard", "RaftJSON",
            "RaftPOSIX", "RaftText"),
        module("Service/RaftStore", "Raft", "RaftJSON"),
        module(
            "Service/RaftService", "Raft", "RaftGuard", "RaftJSON", "RaftServer", "RaftStore",
            "RaftWire"),
        module(
            "Service/RaftStoreHTTP", "Raft", "RaftHTTP", "RaftJSON", "RaftServer", "RaftService",
            "RaftStore", "RaftText"),
        module(
            "Service/RaftDaemon", "Raft", "RaftAuthentication", "RaftClient", "RaftCommandLine",
            "RaftConfiguration", "RaftGuard", "RaftHTTP", "RaftHTTPSockets", "RaftHost", "RaftJSON",
            "RaftPOSIX", "RaftResources", "RaftServer", "RaftService", "RaftStorage", "RaftStore",
            "RaftStoreHTTP", "RaftWire"),
        module(
            "Service/RaftStoreClient", "Raft", "RaftClient", "RaftConfiguration", "RaftPOSIX",
            "RaftStore", "RaftWire"),
        module(
            "Service/RaftVerdict", "Raft", "RaftAuthentication", "RaftClient", "RaftCommandLine",
            "RaftConfiguration", "RaftStore", "RaftWire"),
        module("Proof/RaftExploration", "Raft", "RaftWire"),
        module("Proof/RaftSafetyChecker", "Raft"),
        module(
            "Proof/RaftSimulation", "Raft", "RaftAuthentication", "RaftClient", "RaftCommandLine",
            "RaftConfiguration",
            "RaftGuard",
            "RaftHTTP", "RaftJSON", "RaftSafetyChecker", "RaftServer", "RaftService", "RaftStore",
            "RaftStoreClient", "RaftStoreHTTP", "RaftVerdict", "RaftWire"),
        module(
            "Proof/RaftTesting", "Raft", "RaftClient", "RaftCommandLine", "RaftConfiguration",
            "RaftJSON", "RaftPOSIX", "RaftSafetyChecker", "RaftText", "RaftWire"),
        .target(
            name: "CRaftOldGlibc", path: "Sources/Programs/CRaftOldGlibc", publicHeadersPath: ".",
            linkerSettings: [.linkedLibrary("m")]),
        .target(name: "CRaftPage", path: "Sources/Programs/CRaftPage", exclude: ["Source"]),
        .target(
            name: "CRaftPlayground", path: "Sources/Programs/CRaftPlayground", exclude: ["Source"]),
        module("Programs/RaftPage", "CRaftPage", "RaftAuthentication", "RaftJSON"),
        module(
            "Programs/RaftControlKit", "Raft", "RaftAuthentication", "RaftClient",
            "RaftCommandLine", "RaftConfiguration", "RaftJSON", "RaftPOSIX", "RaftResources",
            "RaftStorage", "RaftStore", "RaftVerdict", "RaftWire"),
        module(
            "Programs/RaftControl", "Raft", "RaftAuthentication", "RaftClient", "RaftCommandLine",
            "RaftConfiguration", "RaftControlKit", "RaftGuard", "RaftHTTP", "RaftHTTPSockets",
            "RaftJSON", "RaftPOSIX", "RaftPage", "RaftStore", "RaftStoreClient", "RaftText",
            "RaftVerdict", "RaftWire"),
        module(
            "Programs/RaftSetup", "Raft", "RaftAuthentication", "RaftClient", "RaftCommandLine",
            "RaftConfiguration", "RaftControlKit", "RaftGuard", "RaftJSON", "RaftPOSIX",
            "RaftResources", "RaftStorage", "RaftText", "RaftVerdict", "RaftWire"),

        program(
            "Proof/raftbench", "Raft", "RaftClient", "RaftCommandLine",
            "RaftHTTP", "RaftJSON", "RaftPOSIX", "RaftPeer", "RaftStore", "RaftStoreClient",
            "RaftTesting", "RaftWire"),
        program(
            "Proof/raftlab", "Raft", "RaftCommandLine", "RaftJSON", "RaftPOSIX", "RaftServer",
            "RaftStorage", "RaftText"),
        program(
            "Programs/raftctl", "RaftCommandLine", "RaftControl", "RaftControlKit", "RaftPOSIX",
            "RaftResources", "RaftSetup", "RaftStore", "RaftVerdict"),
        program(
            "Programs/raftd", "Raft", "RaftAuthentication", "RaftCommandLine",
            "RaftConfiguration", "RaftDaemon", "RaftGuard", "RaftHost", "RaftJSON", "RaftMembers",
            "RaftPOSIX", "RaftResources", "RaftServer", "RaftStorage"),
        program(
            "Programs/raftplay", "CRaftPlayground", "Raft", "RaftAuthentication", "RaftCommandLine",
            "RaftHTTP", "RaftHTTPSockets", "RaftJSON", "RaftPOSIX", "RaftPage", "RaftStore",
            "RaftText", "RaftWire"),
        program(
            "Programs/raftsim", "Raft", "RaftCommandLine", "RaftExploration", "RaftPOSIX",
            "RaftPage", "RaftSimulation", "RaftText"),

        // The views that the tests of the client, the verdict and `raftctl` share.
        .testTarget(
            name: "ExampleViews",
            dependencies: ["Raft", "RaftClient", "RaftConfiguration", "RaftVerdict", "RaftWire"],
            path: "Tests/Service/ExampleViews", swiftSettings: strict),
        .testTarget(
            name: "RaftTestKit", dependencies: ["Raft"], path: "Tests/Raft/RaftTestKit",
            swiftSettings: strict),
        tests(of: "Raft/RaftElection", "Raft", "RaftTestKit"),
        tests(of: "Raft/RaftLeadership", "Raft", "RaftTestKit"),
        tests(of: "Raft/RaftLog", "Raft", "RaftTestKit"),
        tests(of: "Support/RaftText", "RaftText"),
        tests(of: "Support/RaftJSON", "RaftJSON"),
        tests(of: "Support/RaftCommandLine", "RaftCommandLine"),
        tests(of: "Support/RaftHTTP", "Raft", "RaftHTTP"),
        tests(of: "Support/RaftPOSIX", "Raft", "RaftPOSIX"),
        tests(of: "Support/RaftHTTPSockets", "Raft", "RaftHTTP", "RaftHTTPSockets", "RaftPOSIX"),
        tests(of: "Peer/RaftAuthentication", "Raft", "RaftAuthentication", "RaftPOSIX", "RaftText"),
        tests(
            of: "Peer/RaftConfiguration", "Raft", "RaftAuthentication", "RaftConfiguration",
            "RaftMembers", "RaftPOSIX"),
        tests(of: "Peer/RaftMembers", "Raft", "RaftAddress", "RaftMembers"),
        tests(of: "Peer/RaftWire", "Raft", "RaftJSON", "RaftWire"),
        tests(
            of: "Peer/RaftClient", "ExampleViews", "Raft", "RaftAuthentication", "RaftClient",
            "RaftConfiguration",
            "RaftPOSIX", "RaftWire"),
        tests(of: "Peer/RaftServer", "Raft", "RaftAuthentication", "RaftServer", "RaftWire"),
        tests(of: "Peer/RaftStorage", "Raft", "RaftChecksum", "RaftPOSIX", "RaftStorage"),
        tests(
            of: "Peer/RaftPeer", "Raft", "RaftClient", "RaftJSON", "RaftPOSIX", "RaftPeer",
            "RaftTesting", "RaftVerdict", "RaftWire"),
        tests(of: "Service/RaftGuard", "Raft", "RaftGuard"),
        tests(
            of: "Service/RaftResources", "Raft", "RaftCommandLine", "RaftGuard", "RaftJSON",
            "RaftPOSIX", "RaftResources"),
        tests(of: "Service/RaftStore", "Raft", "RaftStore"),
        tests(
            of: "Service/RaftService", "Raft", "RaftAuthentication", "RaftClient", "RaftGuard",
            "RaftServer",
            "RaftService", "RaftStore", "RaftWire"),
        tests(
            of: "Service/RaftStoreHTTP", "Raft", "RaftHTTP", "RaftServer", "RaftService",
            "RaftStore", "RaftStoreHTTP"),
        tests(
            of: "Service/RaftDaemon", "Raft", "RaftConfiguration", "RaftDaemon", "RaftGuard",
            "RaftHost", "RaftPOSIX", "RaftServer", "RaftService", "RaftStorage", "RaftStore",
            "RaftWire"),
        tests(
            of: "Service/RaftStoreClient", "Raft", "RaftClient", "RaftStore", "RaftStoreClient",
            "RaftWire"),
        tests(
            of: "Service/RaftVerdict", "ExampleViews", "Raft", "RaftClient", "RaftCommandLine",
            "RaftConfiguration", "RaftVerdict", "RaftWire"),
        tests(
            of: "Proof/Members", "Raft", "RaftGuard", "RaftServer", "RaftService", "RaftSimulation",
            "RaftWire"),
        tests(of: "Proof/RaftExploration", "Raft", "RaftExploration"),
        tests(of: "Proof/RaftSafetyChecker", "Raft", "RaftSafetyChecker"),
        tests(
            of: "Proof/RaftSimulation", "Raft", "RaftGuard", "RaftPOSIX", "RaftSafetyChecker",
            "RaftServer", "RaftService", "RaftSimulation", "RaftStore", "RaftStoreClient",
            "RaftWire"),
        tests(
            of: "Proof/RaftTesting", "Raft", "RaftCommandLine", "RaftPOSIX", "RaftTesting",
            "RaftWire"),
        tests(of: "Programs/RaftPage", "Raft", "RaftPOSIX", "RaftPage"),
        // The fake peers against which the tests run the commands of `raftctl`.
        .testTarget(
            name: "RaftctlTestKit",
            dependencies: [
                "ExampleViews", "Raft", "RaftCommandLine", "RaftConfiguration", "RaftControl",
                "RaftControlKit", "RaftPOSIX", "RaftStore", "RaftWire", "raftctl",
            ], path: "Tests/Programs/RaftctlTestKit", swiftSettings: strict),
        tests(
            of: "Programs/RaftControl", "ExampleViews", "Raft", "RaftAuthentication", "RaftClient",
            "RaftCommandLine", "RaftConfiguration", "RaftControl", "RaftControlKit", "RaftHTTP",
            "RaftJSON", "RaftPOSIX", "RaftStore", "RaftVerdict", "RaftWire", "RaftctlTestKit",
            "raftctl"),
        tests(
            of: "Programs/RaftSetup", "ExampleViews", "Raft", "RaftClient", "RaftCommandLine",
            "RaftConfiguration", "RaftControlKit", "RaftPOSIX", "RaftResources", "RaftSetup",
            "RaftStorage", "RaftVerdict", "RaftWire", "RaftctlTestKit", "raftctl"),
        tests(
            of: "System/ExternalStrings", "ExampleViews", "Raft", "RaftAuthentication",
            "RaftClient",
            "RaftCommandLine", "RaftConfiguration", "RaftControl", "RaftDaemon", "RaftExploration",
            "RaftGuard", "RaftMembers", "RaftResources", "RaftServer", "RaftService",
            "RaftSimulation",
            "RaftStorage", "RaftStore", "RaftVerdict", "RaftWire", "raftctl", "raftd"),
        tests(
            of: "System/EndToEnd", "Raft", "RaftAuthentication", "RaftClient", "RaftConfiguration",
            "RaftDaemon", "RaftGuard", "RaftJSON", "RaftPOSIX", "RaftSafetyChecker", "RaftStore",
            "RaftStoreClient", "RaftTesting", "RaftWire", "raftctl", "raftd", "raftlab"),
    ],
    swiftLanguageModes: [.v6]
)

extension Target {
    /// The names of the targets that this target depends on.
    var imports: [String] {
        dependencies.compactMap { if case .byNameItem(let name, _) = $0 { name } else { nil } }
    }
}

/// Returns whether an environment variable is set to anything but an empty string or 0.
func isSet(_ variable: String) -> Bool {
    !["", "0"].contains(Context.environment[variable, default: ""])
}

// MARK: Which targets are built

/// Exits with the valid names unless `name` is that of a target, with or without its `Tests`.
@MainActor func requireTarget(_ name: String) {
    if package.targets.contains(where: { [name, "\(name)Tests"].contains($0.name) }) { return }
    let names = package.targets.map {
        $0.name.hasSuffix("Tests") ? String($0.name.dropLast("Tests".count)) : $0.name
    }
    print("RAFT_ONLY names \"\(name)\", which is not in this package. The valid names are:")
    print(Set(names).sorted().joined(separator: ", "))
    exit(64)
}

if let names = Context.environment["RAFT_ONLY"], !names.isEmpty {
    // `RAFT_ONLY=Raft,raftsim swift test` builds only the named modules and programs, their tests,
    // and their dependencies.
    let wanted = names.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
    wanted.forEach(requireTarget)
    var needed = Set(wanted.flatMap { [$0, "\($0)Tests"] })
    if wanted.contains("Raft") { needed.formUnion(algorithmTests) }
    for target in package.targets.reversed() where needed.contains(target.name) {
        needed.formUnion(target.imports)
    }
    package.targets.removeAll { !needed.contains($0.name) }
    package.products = []
} else if !isSet("RAFT_LONG_TESTS") {
    // Compiling the tests takes longer than running them, so a plain `swift test` builds only the
    // core selection. `RAFT_LONG_TESTS=1 swift test` builds and runs everything.
    let selection = algorithmTests + ["RaftTestKit", "EndToEndTests"]
    package.targets.removeAll { $0.isTest && !selection.contains($0.name) }
    for target in package.targets where target.name == "EndToEndTests" {
        target.exclude = ["Extended"]
    }
}

// MARK: How debug builds are compiled

/// Flags that shorten a first debug build.
///
/// They compile each module in one job, without debug information and without the compiler's
/// internal verification. They are set here, and not in `run-cluster.sh`, so that the script and
/// `swift test` share their object files. Set `RAFT_DEBUG=1` to leave them out if you need a
/// debugger or line numbers in a crash report.
let quickBuildFlags = [
    "-whole-module-optimization", "-num-threads", "1", "-no-emit-module-separately-wmo",
    "-disable-batch-mode", "-index-ignore-system-modules",
    "-Xfrontend", "-gnone",
    "-Xfrontend", "-enable-single-module-llvm-emission",
    "-Xfrontend", "-disable-incremental-llvm-codegen",
    "-Xfrontend", "-sil-verify-none",
    "-Xfrontend", "-disable-llvm-verify",
]

// Some of these flags are private to the compiler, so another version might reject them.
#if os(Linux) && compiler(<6.4)
    let isTestedCompiler = true
#else
    let isTestedCompiler = false
#endif

/// Whether SwiftPM has fetched this package as a dependency of another package, whose build must
/// not get the flags above.
let isDependency = Context.packageDirectory.split(separator: "/").contains("checkouts")

if isTestedCompiler && !isDependency && !isSet("RAFT_DEBUG") {
    for target in package.targets {
        target.swiftSettings?.append(.unsafeFlags(quickBuildFlags, .when(configuration: .debug)))
    }
}

/// The modules that handle every byte that a peer sends or saves, and that are quick to compile.
let byteModules = ["RaftChecksum", "RaftJSON", "RaftSHAInstructions", "RaftText"]

/// The modules that even a debug build optimizes.
///
/// `RAFT_OPTIMIZE=1 swift test` optimizes every library. CI uses that one build for the Swift tests,
/// the simulator and the programs that it installs on test machines.
let optimized: [String] =
    if isSet("RAFT_OPTIMIZE") {
        package.targets.filter { $0.type == .regular }.map(\.name)
    } else if isSet("RAFT_DEBUG") {
        []
    } else {
        byteModules
    }

for target in package.targets where optimized.contains(target.name) {
    // Optimization would remove the assertions, which the long tests are most likely to trip.
    let flags = isSet("RAFT_OPTIMIZE") ? ["-O", "-assert-config", "Debug"] : ["-O"]
    target.swiftSettings?.append(.unsafeFlags(flags, .when(configuration: .debug)))
}

// MARK: How optimized code is compiled

// Without this flag, each copy of a large struct looks up the types of its fields at run time, and
// then calls generic code for them.
if isTestedCompiler {
    for target in package.targets {
        let isInEveryBuild = isSet("RAFT_OPTIMIZE") && optimized.contains(target.name)
        let condition: BuildSettingCondition? =
            isInEveryBuild ? nil : .when(configuration: .release)
        target.swiftSettings?.append(
            .unsafeFlags(["-Xfrontend", "-disable-type-layout"], condition))
    }
}
