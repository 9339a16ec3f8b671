import RaftCommandLine
import RaftPOSIX

extension Flag {
    fileprivate static let defaultPort: UInt16 = 7080

    fileprivate static let peers = Flag(
        "--peers", .required("N"), "the number of peers, from 3 to 5 (default 5)")
    fileprivate static let port = Flag(
        "--port", .required("PORT"),
        "the page's port (default \(defaultPort) if that is free, and otherwise any)")
    fileprivate static let listen = Flag(
        "--listen", .required("ADDRESS"),
        "the page's IP address, such as 0.0.0.0 in a container (default 127.0.0.1)")
    fileprivate static let lessons = Flag(
        "--lessons", .directory,
        "link to the lessons that raftsim --stories has written there (default: lessons)")
}

private let syntax = ProgramSyntax(
    "raftplay", "break a real Raft cluster in the browser",
    explanation: """
        Starts a cluster of raftd processes with fresh data, and serves a page on which you can \
        kill, freeze and cut off its peers, write to its log and split its network. It uses the \
        raftd in its own directory, and runs until you press Ctrl-C. ./run-cluster.sh play builds \
        and starts it.
        """,
    flags: [.peers, .port, .listen, .lessons], sections: [], examples: ["raftplay --peers 3"])

/// Opens the page's port as `--listen` and `--port` say.
private func openListener(_ arguments: ParsedArguments) throws -> TCPListener {
    let port = try arguments.number(.port, in: 0...65_535).map(UInt16.init)
    let host = arguments.value(.listen).flatMap { $0 == "localhost" ? nil : $0 } ?? "127.0.0.1"
    guard let address = SocketAddress(host: host, port: 0) ?? SocketAddress(text: "\(host):0")
    else {
        throw arguments.invalidValueError(
            for: .listen, expected: "an IP address without a port, such as 0.0.0.0", found: host)
    }
    do {
        return try TCPListener(boundTo: address.withPort(port ?? Flag.defaultPort))
    } catch {
        switch (error.number, port) {
        case (.addressInUse, nil): break
        case (.addressInUse, let port?):
            throw StartFailure(
                description: "port \(port) is in use; choose another with --port, or omit --port")
        case (.addressNotAvailable, _):
            throw StartFailure(
                description: "\(host) is not an address of this machine; try --listen 0.0.0.0")
        default: throw error
        }
    }
    return try TCPListener(boundTo: address)
}

private func play(_ arguments: ParsedArguments) throws {
    let size = try arguments.number(.peers, in: 3...5) ?? 5
    let listener = try openListener(arguments)
    let access = Access(
        listeningAt: listener.localAddress, allowsAnyIPAddress: arguments.has(.listen))
    let signals = try SignalPipe([.interrupt, .terminate, .hangUp, .childChanged], untilExit: true)
    SignalPipe.ignoreBrokenPipes()
    let directory = try ClusterDirectory()
    defer { directory.remove() }
    let cluster = try PlaygroundCluster(
        size: size, raftd: pathOfBuiltProgram("raftd"), in: directory)
    defer { cluster.stop() }
    let experiments = try Experiments(on: cluster)
    let website = try PlaygroundWebsite(
        for: cluster, experiments, lessons: arguments.value(.lessons) ?? "lessons",
        listener: listener, access: access)

    let descriptors =
        [signals.descriptor, website.descriptor, experiments.descriptor] + cluster.descriptors
    var hasPrintedAddress = false
    while true {
        let deadline = min(cluster.deadline, website.deadline ?? cluster.deadline)
        _ = try Poll.wait(for: descriptors, until: deadline)
        while let signal = signals.next() {
            guard signal == .childChanged else { return }
        }
        try cluster.advance()
        try experiments.advance()
        try website.advance()
        if !hasPrintedAddress, try cluster.hasStarted() {
            hasPrintedAddress = true
            StandardStream.output.write(
                """
                \(access.instructions.joined(separator: "\n"))
                To ask the same peers from a terminal, run:
                  \(pathOfBuiltProgram("raftctl").shellQuoted) --config \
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
