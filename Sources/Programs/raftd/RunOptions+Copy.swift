import Raft
import RaftClient
import RaftConfiguration
import RaftDaemon
import RaftMembers
import RaftPOSIX
import RaftWire

extension RunOptions {
    /// Throws if the data directory is a copy, and its original still runs on another machine.
    ///
    /// A copy of db1 that has kept `127.0.1.1 db1` in `/etc/hosts` could otherwise start as db1. It
    /// gives itself away because it remembers having listened at an address that it does not have.
    func checkThatOriginalIsSilent() throws {
        let machineAddresses = try SocketAddress.ownAddresses()
        // Under another name, a copy is harmless, as when its store is rescued at a loopback address.
        let name = configuration.peer(id)?.address.description
        let former = addressBook.entries.filter {
            $0.id == id && $0.name == name && !$0.address.isLocal(among: machineAddresses)
        }
        let survey = try AddressSurvey(
            of: former.map(\.address), cluster: configuration.cluster, timeout: .milliseconds(300))
        for entry in former {
            guard let report = survey.reports[entry.address], report.id == id,
                report.configuration?.membershipHeader?.disk == entry.disk
            else { continue }
            throw CopiedDiskError(
                directory: daemonOptions.directory, id: id, original: entry.address)
        }
    }
}

/// The error that another machine runs with the same data directory as this one.
struct CopiedDiskError: Error, CustomStringConvertible {
    let directory: String
    let id: NodeID
    let original: SocketAddress

    var description: String {
        "\(directory) is a copy of the data of peer \(id), which still runs at \(original); stop "
            + "this peer with raftctl leave, and move that directory elsewhere"
    }
}
