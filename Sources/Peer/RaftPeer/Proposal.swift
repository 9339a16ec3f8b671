internal import RaftPOSIX

/// One call of `propose`, whose command is freed as soon as the caller gives up.
final class Proposal: Sendable {
    let response = Promise<[UInt8]>()
    private let command: Locked<[UInt8]?>

    init(_ command: [UInt8]) { self.command = Locked(command) }

    /// Takes the command for the log; `nil` if the caller has given up.
    func takeCommand() -> [UInt8]? { command.withLock { $0.take() } }

    func cancel() {
        _ = takeCommand()
        response.fail(PeerError.outcomeUnknown)
    }
}
