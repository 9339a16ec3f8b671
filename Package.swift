// swift-tools-version: 6.3

import PackageDescription

/// What every target is held to.
///
/// Warnings become errors in CI only, by flag: a newer compiler's
/// new warning must not break a user's build.
let strict: [SwiftSetting] = [
    .strictMemorySafety(),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
    .enableUpcomingFeature("InferIsolatedConformances"),
    .enableUpcomingFeature("ImmutableWeakCaptures"),
]

/// A module: a library, and what it may import.
func module(_ name: String, _ imports: Target.Dependency...) -> Target {
    .target(name: name, dependencies: imports, swiftSettings: strict)
}

/// A `main`, and what it needs.
func program(_ name: String, _ imports: Target.Dependency...) -> Target {
    .executableTarget(name: name, dependencies: imports, swiftSettings: strict)
}

/// The tests of one module.
func tests(of name: String, _ imports: Target.Dependency...) -> Target {
    .testTarget(name: "\(name)Tests", dependencies: imports, swiftSettings: strict)
}

// A target stands below all that it needs: what is left by RAFT_ONLY is found in one pass.
let package = Package(
    name: "raft",
    products: [
        .library(name: "Raft", targets: ["Raft"]),
        .executable(name: "raftd", targets: ["raftd"]),
        .executable(name: "raftctl", targets: ["raftctl"]),
    ],
    targets: [
        module("Raft"),
        module("JSON"),
        module("Authentication"),
        module("CommandLine", "JSON"),
        .target(name: "CSystem", swiftSettings: strict),
        module("Address"),
        module("POSIX", "Raft", "Address", "CSystem"),
        module("RaftWire", "Raft", "JSON"),
        module("RaftConfiguration", "Raft", "Authentication", "JSON", "POSIX", "CommandLine"),
        module("RaftStorage", "Raft", "POSIX"),
        module("RaftStore", "Raft", "JSON"),
        module("RaftGuard", "Raft"),
        module(
            "RaftServer", "Raft", "Address", "Authentication", "RaftWire", "RaftGuard", "RaftStore"),
        module("HTTP", "Raft"),
        module("HTTPSockets", "Raft", "POSIX", "HTTP"),
        module("StoreHTTP", "Raft", "JSON", "RaftStore", "HTTP", "RaftServer"),
        module(
            "RaftDaemon", "Raft", "Authentication", "JSON", "RaftWire", "RaftConfiguration",
            "POSIX", "RaftStorage", "RaftGuard", "RaftServer", "RaftStore", "HTTP",
            "HTTPSockets", "StoreHTTP", "CommandLine"),
        .target(name: "CRaftPage", exclude: ["Source"], swiftSettings: strict),
        module("RaftPage", "CRaftPage", "Authentication", "JSON"),
        module("RaftExploration", "Raft", "RaftWire"),
        module("SafetyChecker", "Raft"),
        module(
            "RaftClient", "Raft", "Authentication", "RaftWire", "RaftConfiguration", "POSIX",
            "RaftStore"),
        module(
            "RaftSimulation", "Raft", "JSON", "Authentication", "RaftWire", "RaftGuard",
            "RaftServer", "RaftStore", "HTTP", "StoreHTTP", "RaftClient", "SafetyChecker"),
        module(
            "RaftControl", "Raft", "Authentication", "JSON", "RaftWire", "RaftConfiguration",
            "POSIX", "RaftGuard", "RaftStore", "RaftClient", "CommandLine", "HTTP", "HTTPSockets",
            "RaftPage"),
        module(
            "RaftTesting", "Raft", "JSON", "SafetyChecker", "RaftWire", "RaftConfiguration",
            "RaftClient", "POSIX", "CommandLine"),

        program(
            "raftd", "Raft", "Authentication", "RaftConfiguration", "POSIX", "RaftStorage",
            "RaftDaemon", "RaftGuard", "RaftServer", "CommandLine"),
        program("raftctl", "POSIX", "RaftControl"),
        program(
            "raftsim", "Raft", "RaftSimulation", "RaftExploration", "RaftPage", "POSIX",
            "CommandLine"),
        program(
            "raftlab", "Raft", "JSON", "RaftServer", "RaftStorage", "POSIX", "CommandLine"),
        program(
            "raftbench", "Raft", "Authentication", "JSON", "RaftWire", "RaftConfiguration", "POSIX",
            "RaftStore", "RaftClient", "RaftTesting", "CommandLine", "HTTP"),

        tests(of: "Raft", "Raft"),
        tests(of: "JSON", "JSON"),
        tests(of: "Authentication", "Raft", "Authentication", "POSIX"),
        tests(of: "RaftWire", "Raft", "RaftWire"),
        tests(of: "RaftConfiguration", "Raft", "Authentication", "POSIX", "RaftConfiguration"),
        tests(
            of: "RaftServer", "Raft", "Authentication", "RaftWire", "RaftGuard", "RaftStore",
            "RaftServer"),
        tests(of: "POSIX", "Raft", "POSIX"),
        tests(of: "RaftStorage", "Raft", "POSIX", "RaftStorage"),
        tests(of: "RaftStore", "Raft", "RaftStore"),
        tests(of: "StoreHTTP", "Raft", "RaftStore", "HTTP", "RaftServer", "StoreHTTP"),
        tests(of: "RaftGuard", "Raft", "RaftGuard"),
        tests(
            of: "RaftDaemon", "Raft", "RaftWire", "RaftConfiguration", "POSIX", "RaftStorage",
            "RaftGuard", "RaftServer", "RaftStore", "RaftDaemon"),
        tests(of: "RaftPage", "RaftPage", "POSIX"),
        tests(of: "HTTP", "Raft", "HTTP"),
        tests(of: "HTTPSockets", "Raft", "POSIX", "HTTP", "HTTPSockets"),
        tests(of: "RaftExploration", "Raft", "RaftExploration"),
        tests(of: "SafetyChecker", "Raft", "SafetyChecker"),
        tests(
            of: "RaftSimulation", "Raft", "RaftWire", "POSIX", "SafetyChecker", "RaftGuard",
            "RaftServer", "RaftStore", "RaftSimulation"),
        tests(of: "CommandLine", "CommandLine"),
        tests(
            of: "RaftClient", "Raft", "Authentication", "RaftWire", "RaftConfiguration", "POSIX",
            "RaftStore", "RaftClient"),
        tests(
            of: "RaftControl", "Raft", "Authentication", "JSON", "RaftWire", "RaftConfiguration",
            "POSIX", "RaftStore", "RaftClient", "CommandLine", "HTTP", "RaftControl"),
        tests(of: "RaftTesting", "Raft", "RaftWire", "POSIX", "CommandLine", "RaftTesting"),
        tests(
            of: "EndToEnd", "Raft", "Authentication", "JSON", "RaftWire", "RaftConfiguration",
            "POSIX",
            "RaftGuard", "RaftDaemon", "RaftStore", "SafetyChecker", "RaftClient", "RaftTesting",
            "raftd", "raftctl", "raftlab"),
    ],
    swiftLanguageModes: [.v6]
)

extension Target {
    /// The targets that it imports.
    var imports: [String] {
        dependencies.compactMap { if case .byNameItem(let name, _) = $0 { name } else { nil } }
    }
}

// `RAFT_ONLY=Raft,raftsim swift test` builds these modules and programs, their tests, and what they
// need.
if let names = Context.environment["RAFT_ONLY"] {
    var needed = Set(names.split(separator: ",").flatMap { ["\($0)", "\($0)Tests"] })
    for target in package.targets.reversed() where needed.contains(target.name) {
        needed.formUnion(target.imports)
    }
    package.targets.removeAll { !needed.contains($0.name) }
    package.products = []
}
