import Raft
import RaftPOSIX

/// A way in which the viewer can break a peer.
///
/// The raw values appear in the paths of the HTTP actions and in the records that the page reads.
enum Fault: String, CaseIterable {
    /// `kill -9`. The peer's guard survives, and tells a follower to take over.
    case kill

    /// The peer and its guard die together, so the others learn nothing.
    case powerOff = "power-off"

    /// `kill -STOP`. Datagrams wait in the peer's socket until it continues.
    case freeze

    /// The peer keeps running, but the relay drops everything that it sends or should receive.
    case cutOff = "cut-off"
}

/// One `raftd` process of the playground, and the fault that it currently has.
final class PlaygroundPeer {
    let id: NodeID

    /// The relay's socket, which is bound to this peer's address in the cluster file.
    let relaySocket: UDPSocket

    /// The address at which the process really listens, behind the relay.
    private(set) var privateAddress = SocketAddress.anyLoopbackPort

    private(set) var fault: Fault?

    /// Whether the network is split, and this peer is on its smaller side.
    var isInMinority = false

    private var process: ChildProcess?
    private let errors: PeerErrors
    private let raftd: String
    private let directory: ClusterDirectory

    init(_ id: NodeID, raftd: String, in directory: ClusterDirectory) throws(SystemError) {
        self.id = id
        self.raftd = raftd
        self.directory = directory
        errors = try PeerErrors()
        relaySocket = try UDPSocket(boundTo: .anyLoopbackPort)
    }

    /// Whether the process is alive and not frozen.
    var isRunning: Bool { fault == nil || fault == .cutOff }

    /// Whether the process is dead.
    var isDown: Bool { fault == .kill || fault == .powerOff }

    /// Starts the process, with the data that it had before.
    func start() throws(SystemError) {
        // Another program may have taken the previous port while this peer was down.
        privateAddress = try findFreeAddress()
        let arguments = [
            "--config", directory.clusterFile, "--id", "\(id.number)",
            "--data-dir", directory.dataDirectory(of: id), "--listen", "\(privateAddress)",
            "--log-level", "error", "--log-format", "json",
        ]
        // If the playground crashes, the kernel kills the peer, even a frozen one. The guard then
        // exits by itself.
        process = try ChildProcess(
            LaunchConfiguration(
                raftd, arguments, standardError: errors.descriptor, diesWithParent: true))
    }

    /// Returns a free address that no other socket gets by chance before `raftd` binds it.
    ///
    /// A port that the system has chosen would not do, because the system may assign it again in
    /// the meantime. By default, it assigns no port below 32,768. Peer 1 uses the ports from 11,000,
    /// peer 2 those from 12,000, and so on.
    private func findFreeAddress() throws(SystemError) -> SocketAddress {
        let firstPort = 10_000 + 1_000 * UInt16(id.number)
        for port in (firstPort..<firstPort + 1_000).shuffled() {
            let address = SocketAddress.loopback(.ipv4, port: port)
            if let free = try? UDPSocket(boundTo: address).localAddress { return free }
        }
        return try UDPSocket(boundTo: .anyLoopbackPort).localAddress
    }

    /// Prints the errors that the process has logged since the previous call.
    func printErrors() throws(SystemError) {
        try errors.printWaitingLines(after: "raftplay: peer \(id.number): ")
    }

    /// Breaks a peer that has no fault.
    func apply(_ fault: Fault) {
        switch fault {
        // Releasing the process sends SIGKILL to its group, which the guard is not in.
        case .kill: process = nil
        case .powerOff: killWithGuard()
        case .freeze: process?.send(.stop)
        case .cutOff: break
        }
        self.fault = fault
    }

    /// Undoes the peer's fault.
    func restore() throws(SystemError) {
        switch fault {
        case .kill, .powerOff: try start()
        case .freeze: process?.send(.resume)
        case .cutOff, nil: break
        }
        fault = nil
    }

    /// Kills the guard and then the peer, so that the guard cannot report the peer's death.
    func killWithGuard() {
        process?.id.killTree()
        process = nil
    }

    /// Treats a process that has ended by other means as killed, and returns whether it had ended.
    ///
    /// For example, the viewer may have run `kill -9` in a terminal.
    func detectExit() throws(SystemError) -> Bool {
        guard try process?.reap() != nil else { return false }
        apply(.kill)
        return true
    }
}

extension SocketAddress {
    /// The address that makes the system choose a free port on 127.0.0.1.
    static let anyLoopbackPort = loopback(.ipv4, port: 0)
}
