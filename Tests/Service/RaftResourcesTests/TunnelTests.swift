import Testing

@testable import RaftResources

struct TunnelTests {
    @Test("WireGuard, VXLAN and TAP are tunnels, and Ethernet and a VLAN are not")
    func kinds() {
        let cases = [
            (["type": "65534\n"], true), (["type": "1\n", "uevent": "DEVTYPE=vxlan\n"], true),
            (["type": "1\n", "tun_flags": "0x2\n"], true), (["type": "1\n"], false),
            (["type": "1\n", "uevent": "DEVTYPE=vlan\n"], false),
        ]
        for (files, isTunnel) in cases { #expect(Tunnel.isTunnel { files[$0] } == isTunnel) }
    }

    @Test("the warning names the line to add, until the peer is ordered after the tunnel")
    func order() {
        let quick = "wg-quick@wg0.service"
        let cases: [(unit: String, peerAfter: String, unitBefore: String, advice: Substring?)] = [
            (quick, "db.service", "shutdown.target", "After=wg-quick@wg0.service"),
            (quick, quick, "shutdown.target", nil),
            (quick, "basic.target", "raftd@web.service", nil),
            (quick, "vpn.target", "vpn.target", nil),
            ("ifup@wg0.service", "basic.target", "network.target", nil),
            ("vpn.service", "systemd-remount-fs.service", "shutdown.target", "After=UNIT"),
            ("vpn.service", "vpn.service", "shutdown.target", nil),
        ]
        for (unit, after, before, advice) in cases {
            let tunnel = Tunnel(interface: "wg0")
            let warning = tunnel.orderWarning(peer: "raftd@web.service", activeUnits: [unit]) {
                let (key, value) = $0 == unit ? ("Before", before) : ("After", after)
                return .list([.list([.text(key), .list([.text(value)])])])
            }
            #expect(warning?.split(separator: " ").last == advice)
        }
    }

    @Test("the peer is ordered after each unit of the interface, unless that would form a cycle")
    func unitsToStartFirst() {
        let after = [
            "late@wg0.service": "multi-user.target", "loop@wg0.service": "raftd@wg0.service",
            "raftd@wg0.service": "basic.target", "wg-quick@wg0.service": "network-online.target",
            "wg-quick@wg1.service": "network-online.target",
        ]
        let units = Tunnel(interface: "wg0").unitsToStartFirst(
            peer: "raftd@wg0.service", activeUnits: after.keys.sorted()
        ) { .list([.list([.text("After"), .list([.text(after[$0] ?? "")])])]) }
        #expect(units == ["wg-quick@wg0.service"])
    }
}
