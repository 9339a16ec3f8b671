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

/// The name of the target in a folder, such as `RaftWire` in `Peer/RaftWire`.
func name(in folder: String) -> String { String(folder.split(separator: "/").last ?? "") }

/// A library in a folder of `Sources`, and what it may import.
func module(_ folder: String, _ imports: Target.Dependency...) -> Target {
    .target(
        name: name(in: folder), dependencies: imports, path: "Sources/\(folder)",
        swiftSettings: strict)
}

/// A `main` in a folder of `Sources`, and what it may import.
func program(_ folder: String, _ imports: Target.Dependency...) -> Target {
    .executableTarget(
        name: name(in: folder), dependencies: imports, path: "Sources/\(folder)",
        swiftSettings: strict)
}

/// The tests of the module in a folder of `Sources`.
func tests(of folder: String, _ imports: Target.Dependency...) -> Target {
    .testTarget(
        name: "\(name(in: folder))Tests", dependencies: imports,
        path: folder == "Raft" ? "Tests/Raft" : "Tests/\(folder)Tests", swiftSettings: strict)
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
        module("Support/RaftJSON"),
        module("Peer/RaftAuthentication"),
        module("Support/RaftCommandLine", "RaftJSON"),
        module("Support/CRaftSystem"),
        module("Support/RaftAddress"),
        module("Support/RaftPOSIX", "Raft", "RaftAddress", "CRaftSystem"),
        module("Peer/RaftWire", "Raft", "RaftJSON"),
        module(
            "Peer/RaftConfiguration", "Raft", "RaftAuthentication", "RaftJSON", "RaftPOSIX",
            "RaftCommandLine"),
        module("Peer/RaftStorage", "Raft", "RaftPOSIX"),
        module("Service/RaftStore", "Raft", "RaftJSON"),
        module("Service/RaftGuard", "Raft"),
        module(
            "Peer/RaftServer", "Raft", "RaftAddress", "RaftAuthentication", "RaftWire", "RaftGuard",
            "RaftStore"),
        module("Support/RaftHTTP", "Raft"),
        module("Support/RaftHTTPSockets", "Raft", "RaftPOSIX", "RaftHTTP"),
        module("Service/RaftStoreHTTP", "Raft", "RaftJSON", "RaftStore", "RaftHTTP", "RaftServer"),
        module(
            "Service/RaftDaemon", "Raft", "RaftAuthentication", "RaftJSON", "RaftWire",
            "RaftConfiguration",
            "RaftPOSIX", "RaftStorage", "RaftGuard", "RaftServer", "RaftStore", "RaftHTTP",
            "RaftHTTPSockets", "RaftStoreHTTP", "RaftCommandLine"),
        .target(name: "CRaftPage", path: "Sources/Programs/CRaftPage", exclude: ["Source"]),
        module("Programs/RaftPage", "CRaftPage", "RaftAuthentication", "RaftJSON"),
        module("Proof/RaftExploration", "Raft", "RaftWire"),
        module("Proof/RaftSafetyChecker", "Raft"),
        module(
            "Peer/RaftClient", "Raft", "RaftAuthentication", "RaftWire", "RaftConfiguration",
            "RaftPOSIX",
            "RaftStore"),
        module(
            "Proof/RaftSimulation", "Raft", "RaftJSON", "RaftAuthentication", "RaftWire",
            "RaftGuard",
            "RaftServer", "RaftStore", "RaftHTTP", "RaftStoreHTTP", "RaftClient",
            "RaftSafetyChecker"),
        module(
            "Programs/RaftControl", "Raft", "RaftAuthentication", "RaftJSON", "RaftWire",
            "RaftConfiguration",
            "RaftPOSIX", "RaftGuard", "RaftStore", "RaftClient", "RaftCommandLine", "RaftHTTP",
            "RaftHTTPSockets",
            "RaftPage"),
        module(
            "Proof/RaftTesting", "Raft", "RaftJSON", "RaftSafetyChecker", "RaftWire",
            "RaftConfiguration",
            "RaftClient", "RaftPOSIX", "RaftCommandLine"),

        program(
            "Programs/raftd", "Raft", "RaftAuthentication", "RaftConfiguration", "RaftPOSIX",
            "RaftStorage",
            "RaftDaemon", "RaftGuard", "RaftServer", "RaftCommandLine"),
        program("Programs/raftctl", "RaftPOSIX", "RaftControl"),
        program(
            "Programs/raftsim", "Raft", "RaftSimulation", "RaftExploration", "RaftPage",
            "RaftPOSIX",
            "RaftCommandLine"),
        program(
            "Proof/raftlab", "Raft", "RaftJSON", "RaftServer", "RaftStorage", "RaftPOSIX",
            "RaftCommandLine"),
        program(
            "Proof/raftbench", "Raft", "RaftAuthentication", "RaftJSON", "RaftWire",
            "RaftConfiguration", "RaftPOSIX",
            "RaftStore", "RaftClient", "RaftTesting", "RaftCommandLine", "RaftHTTP"),

        tests(of: "Raft", "Raft"),
        tests(of: "Support/RaftJSON", "RaftJSON"),
        tests(of: "Peer/RaftAuthentication", "Raft", "RaftAuthentication", "RaftPOSIX"),
        tests(of: "Peer/RaftWire", "Raft", "RaftWire"),
        tests(
            of: "Peer/RaftConfiguration", "Raft", "RaftAuthentication", "RaftPOSIX",
            "RaftConfiguration"),
        tests(
            of: "Peer/RaftServer", "Raft", "RaftAuthentication", "RaftWire", "RaftGuard",
            "RaftStore",
            "RaftServer"),
        tests(of: "Support/RaftPOSIX", "Raft", "RaftPOSIX"),
        tests(of: "Peer/RaftStorage", "Raft", "RaftPOSIX", "RaftStorage"),
        tests(of: "Service/RaftStore", "Raft", "RaftStore"),
        tests(
            of: "Service/RaftStoreHTTP", "Raft", "RaftStore", "RaftHTTP", "RaftServer",
            "RaftStoreHTTP"),
        tests(of: "Service/RaftGuard", "Raft", "RaftGuard"),
        tests(
            of: "Service/RaftDaemon", "Raft", "RaftWire", "RaftConfiguration", "RaftPOSIX",
            "RaftStorage",
            "RaftGuard", "RaftServer", "RaftStore", "RaftDaemon"),
        tests(of: "Programs/RaftPage", "RaftPage", "RaftPOSIX"),
        tests(of: "Support/RaftHTTP", "Raft", "RaftHTTP"),
        tests(of: "Support/RaftHTTPSockets", "Raft", "RaftPOSIX", "RaftHTTP", "RaftHTTPSockets"),
        tests(of: "Proof/RaftExploration", "Raft", "RaftExploration"),
        tests(of: "Proof/RaftSafetyChecker", "Raft", "RaftSafetyChecker"),
        tests(
            of: "Proof/RaftSimulation", "Raft", "RaftWire", "RaftPOSIX", "RaftSafetyChecker",
            "RaftGuard",
            "RaftServer", "RaftStore", "RaftSimulation"),
        tests(of: "Support/RaftCommandLine", "RaftCommandLine"),
        tests(
            of: "Peer/RaftClient", "Raft", "RaftAuthentication", "RaftWire", "RaftConfiguration",
            "RaftPOSIX",
            "RaftStore", "RaftClient"),
        tests(
            of: "Programs/RaftControl", "Raft", "RaftAuthentication", "RaftJSON", "RaftWire",
            "RaftConfiguration",
            "RaftPOSIX", "RaftStore", "RaftClient", "RaftCommandLine", "RaftHTTP", "RaftControl"),
        tests(
            of: "Proof/RaftTesting", "Raft", "RaftWire", "RaftPOSIX", "RaftCommandLine",
            "RaftTesting"),
        tests(
            of: "System/EndToEnd", "Raft", "RaftAuthentication", "RaftJSON", "RaftWire",
            "RaftConfiguration",
            "RaftPOSIX",
            "RaftGuard", "RaftDaemon", "RaftStore", "RaftSafetyChecker", "RaftClient",
            "RaftTesting",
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
