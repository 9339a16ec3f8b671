import Raft
import RaftAuthentication
import RaftCommandLine
import RaftConfiguration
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

    init(_ arguments: ParsedArguments) throws(UsageError) {
        let text = arguments.value(.reload) ?? ""
        guard let peer = CInt(text).flatMap(ProcessID.init) else {
            throw arguments.invalidValueError(for: .reload, expected: "a process id", found: text)
        }
        self.peer = peer
    }

    /// Sends SIGHUP to the peer, and exits with 0 only if the peer accepts its files.
    func sendAndExit() throws -> Never {
        let sentAt = Instant.now
        try peer.send(.hangUp)
        if let file = ReloadOutcomeFile.ofThisUnit, file.read() != nil {
            awaitAcceptance(in: file, since: sentAt)
        } else {
            loadFilesInPlaceOfPeer()
        }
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
        fail(.tryAgain, "the peer has not answered; see raftctl state")
    }

    /// Judges the files for a peer that reports no outcome, such as one that has been running since
    /// before an upgrade.
    ///
    /// This process has the peer's user and environment. It finds an invalid file, but not a valid
    /// one that conflicts with the cluster's members.
    private func loadFilesInPlaceOfPeer() {
        guard let arguments = peerArguments,
            let path = ClusterConfiguration.findClusterFile(given: arguments.value(.configuration))
        else { return }
        do {
            let file = try ClusterConfiguration.load(path)
            _ = try (arguments.value(.keyFile) ?? file.keyFile).map { try KeyFile.load($0) }
        } catch {
            fail(.badConfiguration, "\(error)")
        }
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
