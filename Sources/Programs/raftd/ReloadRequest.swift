import Raft
import RaftCommandLine
import RaftDaemon
import RaftPOSIX

/// The `ExecReload=` of `raftd@NAME`, which reloads the running peer and waits for the outcome.
struct ReloadRequest {
    private let peer: ProcessID

    /// How long the peer may take.
    ///
    /// If the new file gives a member's address to another id, the peer probes that member for some
    /// seconds before it decides.
    private static let timeout = Duration.seconds(15)

    private static let remedy = "check that its directory in /run/raft is writable and not full"

    init(_ arguments: ParsedArguments) throws(UsageError) {
        let text = arguments.value(.reload) ?? ""
        guard let peer = CInt(text).flatMap(ProcessID.init) else {
            throw arguments.invalidValueError(for: .reload, expected: "a process id", found: text)
        }
        self.peer = peer
    }

    /// Sends SIGHUP to the peer, and exits with 0 only if the peer accepts its files.
    func sendAndExit() throws -> Never {
        // A peer writes a first outcome at its start, so a missing one means that it cannot write.
        let file = ReloadOutcomeFile.ofThisUnit
        let canPeerAnswer = file?.read() != nil
        let sentAt = Instant.now
        try peer.send(.hangUp)
        guard let file, canPeerAnswer else {
            fail(
                .tryAgain,
                "the peer could not write its answer, so only its log says whether it has accepted "
                    + "its files; \(Self.remedy)")
        }
        awaitAcceptance(in: file, since: sentAt)
        ThisProcess.exit(ExitStatus.done.rawValue)
    }

    private func awaitAcceptance(in file: ReloadOutcomeFile, since sentAt: Instant) {
        // systemd restarts a peer that has died only after this process has ended.
        while peer.exists, .now < sentAt + Self.timeout {
            if let outcome = file.read(), outcome.readAt >= sentAt {
                if outcome.isAccepted { return }
                fail(.badConfiguration, "the peer has refused a file, and its log says why")
            }
            Poll.sleep(for: .milliseconds(10))
        }
        fail(.tryAgain, "the peer has not answered; see raftctl state, and \(Self.remedy)")
    }

    private var peerArguments: ParsedArguments? {
        guard let words = peer.commandLine?.dropFirst(),
            case .run(let arguments)? = try? syntax.parse(Array(words))
        else { return nil }
        return arguments
    }

    private func fail(_ status: ExitStatus, _ reason: String) -> Never {
        let format: LogFormat? = try? peerArguments?.choice(.logFormat)
        exitWithError(status, "the reload has failed: \(reason)", as: format ?? .text)
    }
}
