import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire
import Testing

extension RealProcesses {
    @Suite("Floods of datagrams")
    struct FloodTests {
        @Test(
            "a leader has one connected socket per follower, and no other process can bind the leader's address",
            .needs("python3"))
        func sockets() throws {
            let cluster = try startedCluster(3)
            let leadership = try cluster.waitForLeader()
            // By now the leader has sent to both followers: it has a listener and two connected
            // sockets.
            let address = cluster[leadership.leader].address
            let connected = try SystemSocket.all(at: address).filter(\.isConnected)
            #expect(connected.count == 2)
            #expect(try SystemSocket.all(at: address).count == 3)
            for sharing in ["SO_REUSEADDR", "SO_REUSEPORT"] {
                let host = "\(address)".split(separator: ":").dropLast().joined(separator: ":")
                let script = """
                    import socket, errno
                    s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
                    s.setsockopt(socket.SOL_SOCKET, socket.\(sharing), 1)
                    try: s.bind(("\(host)", \(address.port))); print("stolen")
                    except OSError as e: print(errno.errorcode[e.errno])
                    """
                let run = try CompletedProgram("python3", ["-c", script])
                #expect(run.output == "EADDRINUSE\n", "\(sharing): \(run.error)")
            }
        }

        @Test(
            "a flood of queries and garbage from outside the cluster does not unseat the leader",
            .long)
        func floodFromOutside() throws {
            let cluster = try startedCluster(3)
            let leadership = try cluster.waitForLeader()
            let codec = DatagramCodec(cluster: "test")
            let socket = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
            let query = try codec.encode(.query(.state, sequence: 1))
            let nonsense = [UInt8](repeating: UInt8(ascii: "["), count: 1_200)
            let address = cluster[leadership.leader].address
            for _ in 1...150 {
                for _ in 1...200 {
                    _ = socket.send(query, to: address)
                    _ = socket.send(nonsense, to: address)
                }
                try cluster.pollBriefly()
            }
            try cluster.expectUnchanged(leadership, for: .seconds(1))
        }

        @Test(
            "when outside traffic overflows the listening socket, no datagram from a peer is dropped"
        )
        func overflow() throws {
            let cluster = try startedCluster(3)
            let leadership = try cluster.waitForLeader()
            let follower = cluster.others(than: leadership.leader)[0]
            try cluster.expectUnchanged(leadership, for: .milliseconds(300))
            let socket = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
            let nonsense = [UInt8](repeating: UInt8(ascii: "["), count: 1_200)
            cluster[follower].send(.stop)
            for _ in 1...3_000 { _ = socket.send(nonsense, to: cluster[follower].address) }
            try cluster.watchReports(for: .milliseconds(200)) { _ in }
            cluster[follower].send(.resume)
            try cluster.expectUnchanged(leadership, for: .milliseconds(500))
            let sockets = try SystemSocket.all(at: cluster[follower].address)
            let connected = sockets.filter(\.isConnected)
            let drops = sockets.filter { !$0.isConnected }.map(\.drops)
            #expect(drops.count == 1, "\(sockets)")
            #expect(drops[0] > 0, "\(sockets)")
            #expect(!connected.isEmpty)
            #expect(connected.map(\.drops).max() == 0, "\(sockets)")
        }
    }
}

/// An IPv4 socket in `/proc/net/udp`.
private struct SystemSocket {
    let isConnected: Bool
    let drops: Int

    static func all(at address: SocketAddress) throws -> [SystemSocket] {
        guard case .ipv4(let bits) = address.host else { return [] }
        let localAddress =
            hexadecimal(bits.byteSwapped, 8) + ":" + hexadecimal(UInt32(address.port), 4)
        let table = try FileUtilities.read("/proc/net/udp", atMost: 1 << 20)
        return String(decoding: table, as: UTF8.self).split(separator: "\n").compactMap { line in
            let fields = line.split(separator: " ")
            guard fields.count > 12, fields[1] == localAddress else { return nil }
            return SystemSocket(
                isConnected: fields[2] != "00000000:0000", drops: Int(fields[12]) ?? 0)
        }
    }

    private static func hexadecimal(_ number: UInt32, _ digits: Int) -> String {
        let text = String(number, radix: 16, uppercase: true)
        return String(repeating: "0", count: digits - text.count) + text
    }
}

extension Cluster {
    /// Polls the peers for a millisecond.
    fileprivate func pollBriefly() throws { try watchReports(for: .milliseconds(1)) { _ in } }
}
