import Raft
import RaftHost
import RaftPOSIX
import RaftResources
import RaftStorage

/// Delays the exit of a `raftd` that keeps failing to listen at its address, so that systemd's
/// restarts do not flood the journal.
///
/// The unit restarts `raftd` after 100 ms, which is right after a crash, and Debian 12's systemd
/// cannot lengthen that delay step by step. So `raftd` waits itself, and the longer it has been
/// failing, the longer it waits.
struct RestartBackoff {
    /// The longest wait.
    ///
    /// It also bounds how long a `systemctl start` takes to fail, because systemd joins that command
    /// to the start that is in progress.
    private static let maximum = Duration.seconds(8)

    /// How long the starts may fail without any wait, so that a brief obstacle costs no extra time.
    private static let gracePeriod = Duration.seconds(5)

    private static let pollInterval = Duration.milliseconds(250)

    private let marker: FailedStartMarker

    /// Returns `nil` unless systemd will restart `raftd`, and the error may end by itself once the
    /// network or the name server is ready.
    init?(after error: any Error, directory: String?) {
        guard ServiceManager.isListening, let directory, Self.awaitsNetwork(error) else {
            return nil
        }
        marker = FailedStartMarker(in: directory)
    }

    private static func awaitsNetwork(_ error: any Error) -> Bool {
        switch error {
        case HostFailure.unknownAddress, HostFailure.noNetwork: true
        // systemd restarts a copy only if the user has cleared `RestartPreventExitStatus=`.
        case HostFailure.copiedDisk: true
        case HostFailure.system(let error): error.call == "bind"
        case let error as ResourceError: error.mayBeTransient
        case let error as PeerIdentificationError: error.exitStatus == .systemCallFailed
        default: false
        }
    }

    /// Returns what to add to an error's message if the machine may have moved.
    ///
    /// It names no command to run, because the machine may as well be a clone.
    static func advice(after error: any Error) -> String {
        guard ServiceManager.isListening else { return "" }
        switch error {
        case HostFailure.unknownAddress: break
        case HostFailure.system(let error) where error.number == .addressNotAvailable: break
        case let error as PeerIdentificationError where error.owner != nil: break
        default: return ""
        }
        return "; if this machine has a new name or address, see raftctl update --help"
    }

    /// Waits until the next attempt is due, which is at once if this machine's addresses change.
    ///
    /// - Returns: `false` if the unit is being stopped.
    func wait(showing reason: String) -> Bool {
        let backoff = marker.recordFailure().map { max($0 - Self.gracePeriod, .zero) }
        let deadline = Instant.now + min(backoff ?? Self.maximum, Self.maximum)
        ServiceManager.notify("STATUS=\(reason)")
        guard let signals = try? SignalPipe([.terminate, .interrupt, .hangUp], untilExit: true)
        else { return true }
        let addresses = try? SocketAddress.ownAddresses()
        while .now < deadline, (try? SocketAddress.ownAddresses()) == addresses {
            _ = try? Poll.wait(for: [signals.descriptor], until: .now + Self.pollInterval)
            guard let signal = signals.next() else { continue }
            guard signal != .hangUp else { break }
            // The next start is the operator's, who should not have to wait for its result.
            marker.remove()
            return false
        }
        return true
    }
}
