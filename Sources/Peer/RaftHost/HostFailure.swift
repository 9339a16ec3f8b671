package import RaftPOSIX
package import RaftConfiguration
package import RaftStorage

/// An error that keeps a peer from starting, or forces it to stop.
package enum HostFailure: Error, CustomStringConvertible {
    /// The disk has failed, or the data directory is damaged, is locked or belongs to another peer.
    case storage(StorageError)
    /// A system call has failed permanently.
    case system(SystemError)
    /// The key file cannot be used.
    case keys(ConfigurationError)
    /// The host name that the peer should listen on cannot be resolved on this machine.
    case unknownAddress(ResolveError)
    /// Another machine answers with the same data directory.
    case copiedDisk(directory: String, cluster: String, original: SocketAddress)
    /// The machine has no address from which to ask whether an original runs at the given one.
    case noNetwork(formerAddress: SocketAddress)

    /// Runs a closure that makes system calls, and wraps any error that it throws in a
    /// `HostFailure`.
    package static func wrappingSystemError<Success: ~Copyable>(
        _ body: () throws(SystemError) -> Success
    ) throws(HostFailure) -> Success {
        do { return try body() } catch { throw .system(error) }
    }

    package var exitStatus: ExitStatus {
        switch self {
        case .storage(let error): error.exitStatus
        case .keys, .copiedDisk: .badConfiguration
        case .system, .unknownAddress, .noNetwork: .systemCallFailed
        }
    }

    /// A one-line message that describes the problem and how to fix it.
    package var description: String { description(listenOption: "--listen") }

    /// Returns the message for a program in which `listenOption` sets the address to listen at.
    package func description(listenOption: String) -> String {
        switch self {
        case .storage(let error): "\(error)"
        case .keys(let error): "\(error)"
        case .system(let error) where error.number == .addressInUse:
            "\(error); is this peer running already? Stop what has the address, or choose another"
        case .system(let error) where error.number == .addressNotAvailable:
            "\(error); the address must be one of this machine's, or use \(listenOption)"
        case .system(let error) where error.call == "bind" && error.number == .invalidArgument:
            "\(error); an address that begins with fe80 needs its interface: [fe80::1%eth0]:7001"
        case .system(let error): "\(error)"
        case .unknownAddress(let error):
            "cannot listen at \(error); give an address of this machine with \(listenOption)"
        case .copiedDisk(let directory, let cluster, let original):
            "\(directory) is a copy of the data of the peer that still runs at \(original). To "
                + "clear this machine, run raftctl leave \(cluster), move that directory elsewhere, "
                + "and run raftctl leave \(cluster) --undo. If this machine is to replace the "
                + "original, switch that one off for good, and then run here: "
                + "systemctl start raftd@\(cluster)"
        case .noNetwork(let address):
            "this machine has no network address yet, so it cannot ask whether it is a clone of "
                + "\(address.hostText); bring up its network"
        }
    }
}
