import Raft
import RaftGuard
import RaftPOSIX
import Testing

@testable import RaftResources

@Suite(
    "Floating addresses on the interfaces of a real kernel", .needs("ip"),
    .needsRight(to: .createNamespaces), .needsRight(to: .configureNetwork))
struct FloatingAddressTests {
    /// Returns a machine with a cable between `eth0` and `eth1`, which have these addresses.
    private static func machine(eth0: [String], eth1: [String] = []) throws -> FakeMachine {
        let machine = try FakeMachine()
        let additions = eth0.map { "\($0) dev eth0" } + eth1.map { "\($0) dev eth1" }
        try machine.ip(
            [
                "link add eth0 address 2:0:0:0:0:1 type veth peer name eth1 address 2:0:0:0:0:f2",
                "link set eth0 up", "link set eth1 up",
            ] + additions.map { "address add \($0)" })
        return machine
    }

    private static func floating(_ text: String) throws -> FloatingAddress {
        try #require(FloatingAddress(text))
    }

    /// Returns this machine's IPv4 addresses, in the notation of `--floating-ip`.
    private static func assigned() throws -> Set<String> {
        let routing = try RoutingSocket()
        return try Set(
            routing.addresses(.ipv4).map {
                let name = try routing.lookUpInterface(named: nil, index: $0.interface)?.name
                return "\($0.address.hostText)/\($0.prefix)%\(name ?? "")"
            })
    }

    @Test("an address goes to the interface with the narrowest network, or the error says why not")
    func placement() async {
        await #expect(processExitsWith: .success) { try Self.checkPlacement() }
    }

    private static func checkPlacement() throws {
        let machine = try machine(eth0: ["10.0.1.1/24", "fd00::1/64"], eth1: ["10.0.0.1/16"])
        try machine.ip(["link add idle0 type veth peer name idle1", "link set idle0 up"])
        let cases = [
            ("10.0.1.99/24", "eth0/32"), ("10.0.7.99", "eth1/32"), ("10.0.1.99%eth1", "eth1/32"),
            ("fd00::99/64", "eth0/128"), ("10.9.0.9/24%eth0", "eth0/24"),
            ("10.9.0.9%eth0", "eth0/32"), ("10.0.1.99%eth7", "there is no interface eth7"),
            ("10.9.0.9", "no interface has a network that contains 10.9.0.9"),
            ("10.0.1.99%idle0", "idle0 has no carrier"), ("10.0.1.99%idle1", "idle1 is down"),
        ]
        let network = LocalNetwork()
        for (text, expected) in cases {
            let address = try floating(text)
            let found = (try? network.placement(of: address))
                .map { "\($0.interface.name)/\($0.prefix)" }
            #expect(network.problem(with: address) ?? found == expected)
        }

        let broadcasts = ["10.0.1.255", "10.0.255.255", "10.9.0.3/30"]
        let others = [
            "10.0.1.254", "10.0.1.127/25", "10.0.7.255", "10.9.0.1/31", "10.9.0.255",
            "fd09::ffff:ffff/16",
        ]
        #expect(
            try (broadcasts + others).filter { try network.isBroadcast(floating($0)) } == broadcasts
        )
    }

    @Test("an address that this machine already has, or needs to reach its peers, is recognized")
    func ownAddress() async {
        await #expect(processExitsWith: .success) { try Self.checkOwnAddress() }
    }

    private static func checkOwnAddress() throws {
        let (permanent, leased) = ("10.0.1.9/24", "10.0.1.9/24 valid_lft 99 preferred_lft 99")
        let cases: [(addresses: [String], peer: String, isNeeded: Bool)] = [
            ([permanent], "10.7.0.2", true), ([leased], "10.7.0.2", false),
            ([permanent, "10.7.0.1/24"], "10.0.1.2", true),
            ([permanent, "10.7.0.1/24"], "10.7.0.2", false),
            ([leased, "10.0.1.1/24"], "10.0.1.2", false), (["10.0.1.1/24"], "10.0.1.2", false),
        ]
        let address = try floating("10.0.1.9")
        for (addresses, peer, isNeeded) in cases {
            _ = try machine(eth0: addresses)
            let network = LocalNetwork()
            let found = try [
                network.needs(address, toReach: [floating(peer).address]),
                network.hasWithLifetime(address), network.has(address),
            ]
            let isAssigned = addresses.contains(permanent) || addresses.contains(leased)
            #expect(found == [isNeeded, addresses.contains(leased), isAssigned], "\(addresses)")
        }
    }

    @Test("a held address is restored after a change of the network, and counts as new only then")
    func renewal() async {
        await #expect(processExitsWith: .success) { try Self.checkRenewal() }
    }

    private static func checkRenewal() throws {
        let machine = try machine(eth0: ["10.0.1.1/24"])
        let addresses = try ["10.0.1.99/24%eth0", "10.9.0.9/24%eth0"].map(floating)
        let driver = try FloatingAddressDriver(addresses, announces: true)
        #expect(driver.addOrRenew() == .addressHeld(isNew: true) && driver.descriptor != nil)
        #expect(driver.takeExpiryReport() == nil)
        let cases: [(changes: [String], isNew: Bool)] = [
            (["address add 10.7.0.1/24 dev eth1"], false),
            (["address delete 10.0.1.99/32 dev eth0"], true),
            (["link set eth1 down", "link set eth1 up"], true), (["address flush dev eth0"], true),
        ]
        for (changes, isNew) in cases {
            try machine.ip(changes)
            #expect(driver.needsRenewal() == isNew, "\(changes)")
            let outcome = driver.addOrRenew(pausingAfter: .seconds(60))
            #expect(outcome == .addressHeld(isNew: isNew), "\(changes)")
        }
        #expect(driver.takeExpiryReport() == .addressesExpired(count: 2, first: "10.0.1.99"))
        #expect(driver.takeExpiryReport() == nil)
        // The first address keeps its prefix although its network is gone, and gets a route.
        #expect(try assigned() == ["10.0.1.99/32%eth0", "10.9.0.9/24%eth0", "10.7.0.1/24%eth1"])
        try machine.ip(["route delete 10.0.1.0/24"])

        driver.release()
        #expect(try assigned() == ["10.7.0.1/24%eth1"] && driver.descriptor == nil)
        try machine.ip(["link delete eth0"])
        #expect(driver.addOrRenew() == .addressRefused("there is no interface eth0"))

        try machine.dropRoot()
        #expect(throws: ResourceError.self) { try FloatingAddressDriver([], announces: false) }
    }

    @Test(
        "a release removes another program's address, unless it is permanent on another interface")
    func release() async {
        await #expect(processExitsWith: .success) {
            _ = try Self.machine(
                eth0: ["10.0.1.1/24", "10.0.1.7/32"],
                eth1: ["10.0.1.8/32", "10.0.1.9/32 valid_lft 99 preferred_lft 99"])
            let addresses = try ["10.0.1.7", "10.0.1.8", "10.0.1.9"].map(Self.floating)
            try FloatingAddressDriver(addresses, announces: false).release()
            #expect(try Self.assigned() == ["10.0.1.1/24%eth0", "10.0.1.8/32%eth1"])
        }
    }

    @Test("an IPv6 address that another program has added leaves its network's route as it is")
    func adoptedIPv6Address() async {
        await #expect(processExitsWith: .success) { try Self.checkAdoptedIPv6Address() }
    }

    private static func checkAdoptedIPv6Address() throws {
        let cases: [(others: [String], given: String, route: String)] = [
            (["fd00::1/64"], "fd00::99/64", "metric 256 pref"),
            (["fd00::1/64 valid_lft 900 preferred_lft 900"], "fd00::99", "256 expires [89]..sec"),
            ([], "fd00::99/64%eth0", "expires [12]sec"), ([], "fd00::99%eth0", "expires [12]sec"),
        ]
        for (others, given, route) in cases {
            let machine = try machine(eth0: others + ["fd00::99/64"])
            let driver = try FloatingAddressDriver([floating(given)], announces: false)
            #expect(driver.addOrRenew() == .addressHeld(isNew: true))
            #expect(throws: Never.self, "\(given) beside \(others)") {
                try machine.shell("ip -6 route show fd00::/64 | grep -q '\(route)'")
            }
        }
    }

    @Test(
        "the machine's own IPv4 address outlasts a floating address that was there first",
        arguments: [false, true])
    func primaryAddress(isAdopted: Bool) async {
        await #expect(processExitsWith: .success) { [isAdopted = isAdopted as Bool] in
            let machine = try Self.machine(eth0: ["10.0.1.99/24", "10.0.1.1/24"])
            try machine.shell(Self.withoutPromotion)
            let driver = try FloatingAddressDriver([Self.floating("10.0.1.99")], announces: false)
            if isAdopted {
                #expect(driver.addOrRenew() == .addressHeld(isNew: true))
                try machine.ip(["address delete 10.0.1.99/24 dev eth0"])
            } else {
                driver.release()
            }
            #expect(try Self.assigned() == ["10.0.1.1/24%eth0"])
        }
    }

    /// A new network namespace inherits this setting from the host, where systemd turns it on.
    private static let withoutPromotion = """
        mkdir /run/proc && mount -t proc proc /run/proc && cd /run/proc/sys/net/ipv4/conf &&
        echo 0 >all/promote_secondaries && echo 0 >eth0/promote_secondaries
        """

    @Test("a probe finds the neighbour that has an address, and an announcement reaches it")
    func neighbours() async {
        await #expect(processExitsWith: .success) { try Self.checkNeighbours() }
    }

    private static func checkNeighbours() throws {
        let machine = try machine(
            eth0: ["10.0.1.1/24", "fd00::1/64"], eth1: ["10.0.1.9/32", "fd00::9/128 nodad"])
        let cases = [("10.0.1.", "1", false), ("fd00::", "0", false), ("fd00::", "1", true)]
        for (network, forwarding, isRouter) in cases {
            let (taken, free) = (try floating("\(network)9"), try floating("\(network)99"))
            let conflict = try AddressProbe([free, taken]).findConflict(within: .seconds(15))
            #expect(conflict == .init(address: taken, hardwareAddress: "02:00:00:00:00:f2"))
            #expect(try AddressProbe([free]).findConflict(within: .milliseconds(3)) == nil)

            try machine.write("/proc/sys/net/ipv6/conf/eth0/forwarding", forwarding)
            let frames = AddressResolutionFrames(about: free.address, from: [2, 0, 0, 0, 0, 1])
            let far = try #require(try RoutingSocket().lookUpInterface(named: "eth1"))
            let socket = try EthernetSocket(receiving: frames.etherType, on: far.index)
            let driver = try FloatingAddressDriver([free], announces: true)
            _ = driver.addOrRenew()
            driver.announce()
            let limit = Instant.now + .seconds(15)
            // The kernel sends frames of its own in between.
            while socket.receive() != frames.announcement(isRouter: isRouter) {
                try #require(Instant.now < limit, "\(free) was not announced")
                _ = try Poll.wait(for: [socket.descriptor], until: limit)
            }
            driver.release()
        }
    }

    @Test("1,024 addresses are probed together, and are renewed in steps that a release ends")
    func manyAddresses() async {
        await #expect(processExitsWith: .success) { try Self.checkManyAddresses() }
    }

    private static func checkManyAddresses() throws {
        let machine = try machine(eth0: ["fd00::1/64"])
        let addresses = try (0..<512).flatMap {
            try ["10.9.\($0 / 200).\($0 % 200 + 1)/16%eth0", "fd00::1:\($0)"].map(floating)
        }
        try machine.ip(["address add fd00::1:511/128 dev eth1 nodad"])
        let conflict = try AddressProbe(addresses).findConflict(within: .seconds(15))
        #expect(conflict?.address == addresses.last)
        try machine.ip(["address delete fd00::1:511/128 dev eth1"])

        let driver = try FloatingAddressDriver(addresses, announces: true)
        #expect(driver.addOrRenew() == .addressHeld(isNew: true))
        #expect(driver.addOrRenew(pausingAfter: .zero) == nil)
        while driver.isRenewing { _ = driver.addOrRenew() }
        // Only the first IPv4 address brings the network.
        #expect(try assigned().count { !$0.hasSuffix("/32%eth0") } <= 1)
        #expect(addresses.suffix(2).allSatisfy(LocalNetwork().has))
        _ = driver.addOrRenew(pausingAfter: .zero)
        driver.release()
        #expect(!driver.isRenewing && !addresses.contains(where: LocalNetwork().has))
    }

    @Test("each burst announces every address, and each address comes first in some burst")
    func announcementOrder() async {
        await #expect(processExitsWith: .success) { try Self.checkAnnouncementOrder() }
    }

    private static func checkAnnouncementOrder() throws {
        _ = try machine(eth0: ["10.0.1.1/24"])
        let addresses = try ["10.0.1.7", "10.0.1.8", "10.0.1.9"].map(floating)
        let frames = addresses.map {
            AddressResolutionFrames(about: $0.address, from: [2, 0, 0, 0, 0, 1])
        }
        let announcements = Set(frames.map { $0.announcement(isRouter: false) })
        let far = try #require(try RoutingSocket().lookUpInterface(named: "eth1"))
        let socket = try EthernetSocket(receiving: frames[0].etherType, on: far.index)
        let driver = try FloatingAddressDriver(addresses, announces: true)
        _ = driver.addOrRenew()
        var firstFrames: Set<[UInt8]> = []
        // The probability that an address never comes first is below 1e-17.
        for _ in 1...100 {
            driver.announce()
            let burst = try addresses.map { _ in
                _ = try Poll.wait(for: [socket.descriptor], until: .now + .seconds(15))
                return try #require(socket.receive())
            }
            try #require(Set(burst) == announcements)
            firstFrames.insert(burst[0])
        }
        #expect(firstFrames == announcements)
    }

    @Test("only a tunnel that leads to a peer is found, and the warning names its active unit")
    func tunnels() async {
        await #expect(processExitsWith: .success) {
            let machine = try Self.machine(eth0: ["10.0.1.1/24"], eth1: ["10.0.2.1/24"])
            for name in ["eth0", "eth1"] { try machine.write("/sys/class/net/\(name)/tun_flags") }
            _ = try FakeSystemd(
                on: machine,
                units: [
                    "raftd@web.service": ["ExecStart": command("raftd")],
                    "ifup@eth1.service": UnitRig.inactive, "vpn@eth1.service": UnitRig.running,
                ])
            let tunnels = Tunnel.all(leadingTo: [try Self.floating("10.0.2.2").address.withPort(1)])
            let warnings = try tunnels.map {
                $0.orderWarning(for: try #require(PeerUnit(instance: "web")))
            }
            #expect(warnings.map { $0?.split(separator: " ").last } == ["After=vpn@eth1.service"])
        }
    }
}

extension FakeMachine {
    fileprivate func ip(_ commands: [String]) throws {
        try write("/run/commands", commands.map { "\($0)\n" }.joined())
        try shell("ip -batch /run/commands")
    }
}
