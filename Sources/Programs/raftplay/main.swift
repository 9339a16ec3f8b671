import RaftCommandLine
import RaftPOSIX

extension Flag {
    fileprivate static let peers = Flag(
        "--peers", .required("N"), "the number of peers, from 3 to 5 (default 5)")
    fileprivate static let lessons = Flag(
        "--lessons", .directory,
        "link to the lessons that raftsim --stories has written there (default: lessons)")
}

private let syntax = ProgramSyntax(
    "raftplay", "break a real Raft cluster in the browser",
    explanation: """
        Starts a cluster of raftd processes with fresh data, and serves a page on which you can \
        kill, freeze and cut off its peers. It uses the raftd in its own directory, and runs \
        until you press Ctrl-C. ./run-cluster.sh play builds and starts it.
        """,
    flags: [.peers, .lessons], sections: [], examples: ["raftplay --peers 3"])

/// Returns the path of a program in the same directory as this one.
private func siblingProgram(_ name: String) -> String {
    let directory = FileUtilities.realPath("/proc/self/exe").split(separator: "/").dropLast()
    return "/" + directory.joined(separator: "/") + "/" + name
}

private func play(_ arguments: ParsedArguments) throws {
    let size = try arguments.number(.peers, in: 3...5) ?? 5
    let signals = try SignalPipe([.interrupt, .terminate, .hangUp, .childChanged])
    SignalPipe.ignoreBrokenPipes()
    let directory = try ClusterDirectory()
    defer { directory.remove() }
    let cluster = try PlaygroundCluster(size: size, raftd: siblingProgram("raftd"), in: directory)
    defer { cluster.stop() }
    let website = try PlaygroundWebsite(
        for: cluster, lessons: arguments.value(.lessons) ?? "lessons")

    var hasPrintedAddress = false
    while true {
        let deadline = min(cluster.deadline, website.deadline ?? cluster.deadline)
        _ = try Poll.wait(
            for: [signals.descriptor, website.descriptor] + cluster.descriptors, until: deadline)
        while let signal = signals.next() {
            guard signal == .childChanged else { return }
        }
        try cluster.advance()
        try website.advance()
        if !hasPrintedAddress, try cluster.hasStarted() {
            hasPrintedAddress = true
            StandardStream.output.write(
                """
                Open \(website.address)
                To ask the same peers from a terminal, run:
                  \(siblingProgram("raftctl").shellQuoted) --config \
                \(directory.clusterFile.shellQuoted) state
                Press Ctrl-C to stop the playground.

                """)
        }
    }
}

StandardStream.reserveClosedDescriptors()
do {
    switch try syntax.parse(ThisProcess.arguments) {
    case .print(let text): try StandardStream.output.print(text)
    case .run(let arguments): try play(arguments)
    }
} catch let error as UsageError {
    StandardStream.error.write(syntax.message(for: error))
    ThisProcess.exit(ExitStatus.usage.rawValue)
} catch {
    StandardStream.error.write("raftplay: \(error)\n")
    ThisProcess.exit(ExitStatus.systemCallFailed.rawValue)
}
