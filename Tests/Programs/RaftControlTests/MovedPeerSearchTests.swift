import Raft
import RaftConfiguration
import RaftPOSIX
import RaftWire
import Testing

@testable import RaftctlTestKit

@Suite("A peer that is not at its address in the cluster file")
struct MovedPeerSearchTests {
    @Test(
        "raftctl finds it through another peer's report, even one that arrives in pieces",
        arguments: [false, true])
    func found(sendsPieces: Bool) throws {
        try withFakePeers(.init(sendsPieces: sendsPieces)) { peers in
            let address = try "\(ClusterConfiguration.load(peers.path).peers[2].address)"
            let silent = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
            let file = try FileUtilities.text(of: peers.path, atMost: 1 << 16)
            try FileUtilities.write(
                file.replacing("\(address)\"", with: "\(silent.localAddress)\""), to: peers.path)
            peers.change {
                $0.editReport = { report in
                    if report.id == NodeID(1) { report.moved = [MovedPeer(NodeID(3), at: address)] }
                }
            }
            _ = peers.run("state --json --timeout 5s")
            #expect(peers.queries(receivedBy: 3).contains(.lease))
            withExtendedLifetime(silent) {}
        }
    }
}
