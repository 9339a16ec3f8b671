internal import RaftPOSIX

/// One call of `Peer.propose`, with its command and the promise for its response.
///
/// The command's memory is freed as soon as the caller cancels.
final class Proposal: Sendable {
    let response = Promise<[UInt8]>()
    private let command: Locked<[UInt8]?>

    init(_ command: [UInt8]) { self.command = Locked(command) }

    /// Removes and returns the command so that it can be appended to the log.
    ///
    /// The result is `nil` if the caller has cancelled.
    func takeCommand() -> [UInt8]? { command.withLock { $0.take() } }

    func cancel() {
        _ = takeCommand()
        response.fail(PeerError.outcomeUnknown)
    }
}
