package import RaftPOSIX
package import RaftConfiguration
package import RaftStorage

/// Why a peer cannot start, or has to end.
package enum HostFailure: Error, CustomStringConvertible {
    /// The data directory is damaged, another's or in use, or the disk failed.
    case storage(StorageError)
    /// The system refused a call for good.
    case system(SystemError)
    /// The key file cannot be used.
    case keys(ConfigurationError)
    /// The name that the peer should listen at has no address on this machine.
    case unknownAddress(ResolveError)

    /// Makes system calls, and converts their errors.
    package static func calling<Success: ~Copyable>(
        _ body: () throws(SystemError) -> Success
    ) throws(HostFailure) -> Success {
        do { return try body() } catch { throw .system(error) }
    }

    package var exitStatus: ExitStatus {
        switch self {
        case .storage(let error): error.exitStatus
        case .keys: .badConfiguration
        case .system, .unknownAddress: .systemCallFailed
        }
    }

    /// The problem and its remedy, in one line.
    package var description: String {
        switch self {
        case .storage(let error): "\(error)"
        case .keys(let error): "\(error)"
        case .system(let error) where error.number == .addressInUse:
            "\(error); is this peer running already? Stop what has the address, or choose another"
        case .system(let error) where error.number == .addressNotAvailable:
            "\(error); the address must be one of this machine's, or use --listen"
        case .system(let error) where error.call == "bind" && error.number == .invalidArgument:
            "\(error); an address that begins with fe80 needs its interface: [fe80::1%eth0]:7001"
        case .system(let error): "\(error)"
        case .unknownAddress(let error):
            "cannot listen at \(error); give an address of this machine with --listen"
        }
    }
}
