import RaftPOSIX
import Testing

@testable import RaftResources

@Suite("The frames that announce a floating address, and that ask who has it")
struct AddressResolutionTests {
    private func frames(about host: String, from machine: UInt8 = 1) throws
        -> AddressResolutionFrames
    {
        let address = try #require(SocketAddress(host: host, port: 0))
        return AddressResolutionFrames(about: address, from: [2, 0, 0, 0, 0, machine])
    }

    @Test("announcements and probes have the bytes that RFC 5227 and RFC 4861 prescribe")
    func bytes() throws {
        let (ipv4, ipv6) = try (frames(about: "10.0.1.99"), frames(about: "fd00::1234:5699"))
        let request = "ffffffffffff 020000000001 0806 0001 0800 06 04 0001 020000000001"
        let cases = [
            (ipv4.announcement(isRouter: false), "\(request) 0a000163 000000000000 0a000163"),
            (ipv4.probe, "\(request) 00000000 000000000000 0a000163"),
            (
                ipv6.announcement(isRouter: false),
                """
                333300000001 020000000001 86dd 60000000 0020 3a ff
                fd000000000000000000000012345699 ff020000000000000000000000000001
                88 00 8902 20000000 fd000000000000000000000012345699 02 01 020000000001
                """
            ),
            (
                ipv6.probe,
                """
                3333ff345699 020000000001 86dd 60000000 0018 3a ff
                00000000000000000000000000000000 ff0200000000000000000001ff345699
                87 00 be0c 00000000 fd000000000000000000000012345699
                """
            ),
        ]
        for (frame, expected) in cases { #expect(frame == [UInt8](hexadecimal: expected)) }
    }

    @Test(
        "only another machine's ARP or NDP announcement shows that the floating address is in use",
        arguments: ["10.0.1.9", "fd00::9"])
    func otherHolder(host: String) throws {
        let (own, other) = try (frames(about: host), frames(about: host, from: 2))
        let received = [
            other.announcement(isRouter: false), own.announcement(isRouter: false), other.probe,
            try frames(about: host + "9", from: 2).announcement(isRouter: false),
        ]
        let hostBytes = try #require(FloatingAddress(host)).address.hostBytes
        let holders = received.map { frame -> [UInt8]? in
            let claim = AddressClaim(frame, ownHardwareAddress: [2, 0, 0, 0, 0, 1])
            return claim?.hostBytes == hostBytes ? claim?.hardwareAddress : nil
        }
        #expect(holders == [[2, 0, 0, 0, 0, 2], nil, nil, nil])
    }
}
