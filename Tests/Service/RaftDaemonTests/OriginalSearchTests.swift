import Raft
import RaftPOSIX
import RaftServer
import Testing

@testable import RaftDaemon

@Suite("When a peer asks whether it is a clone")
struct OriginalSearchTests {
    /// An event, and what must follow from it.
    ///
    /// A number stands for the address 10.0.0.N.
    enum Step {
        case has([UInt32], asks: Bool)
        case hears(UInt32, admits: Bool, asks: Bool)
        case silence(asks: Bool)
    }

    private static let stories: [(String, [Step])] = [
        (
            "it gets its own address late",
            [.has([3], asks: false), .hears(1, admits: true, asks: false)]
        ),
        (
            "it has moved, and waits only for the query after its first contact",
            [
                .has([17], asks: true), .silence(asks: false), .has([17], asks: false),
                .has([17, 4], asks: true), .silence(asks: false),
                .hears(1, admits: false, asks: true), .hears(2, admits: false, asks: false),
                .silence(asks: false), .hears(1, admits: true, asks: false),
                .has([17, 4, 18], asks: false), .hears(1, admits: true, asks: false),
            ]
        ),
        (
            "a query that began before the first contact does not count",
            [
                .has([4], asks: true), .hears(1, admits: false, asks: false), .silence(asks: true),
                .hears(1, admits: false, asks: false),
            ]
        ),
        (
            "its address changes while it runs",
            [
                .has([3], asks: false), .has([], asks: false), .has([4], asks: true),
                .hears(1, admits: false, asks: false),
            ]
        ),
        (
            "neither the floating address nor a local sender shows that the network works",
            [
                .has([99], asks: false), .hears(99, admits: true, asks: false),
                .hears(1, admits: false, asks: true),
            ]
        ),
    ]

    private func address(_ host: UInt32, port: UInt16 = 7_001) -> SocketAddress {
        SocketAddress(.ipv4(0x0A00_0000 | host), port: port)
    }

    private func boot(as name: String = "db3:7001") -> OriginalSearch {
        let book = AddressBook(
            [.init(id: NodeID(3), disk: 3, name: "db3:7001", address: address(3))],
            floatingHosts: [address(99).host])
        return OriginalSearch(for: NodeID(3), name: name, book, machineAddresses: [])
    }

    @Test(
        "a peer takes part from a new address only after asking at the old one", arguments: stories)
    func story(_ title: String, _ steps: [Step]) {
        var search = boot()
        for (index, step) in steps.enumerated() {
            let mustAsk: Bool
            switch step {
            case .has(let hosts, let asks):
                search.updateMachineAddresses(hosts.map { address($0, port: 0) })
                mustAsk = asks
            case .hears(let host, let admits, let asks):
                #expect(search.admitsPeer(at: address(host)) == admits, "step \(index)")
                mustAsk = asks
            case .silence(let asks):
                search.endQuery(withoutOriginalAt: [address(3)])
                mustAsk = asks
            }
            #expect(search.beginQuery(at: .zero) == (mustAsk ? [address(3)] : nil), "step \(index)")
        }
    }

    @Test("a copy that runs under another name does not look for its original")
    func otherName() {
        #expect(boot().isOpen)
        #expect(!boot(as: "127.0.0.1:7001").isOpen)
    }

    @Test("a peer that hears nobody asks once a second for a minute, and still admits nobody")
    func repeats() {
        var search = boot()
        search.updateMachineAddresses([address(4, port: 0)])
        var times: [Int] = []
        for tenths in 0..<1_000
        where search.beginQuery(at: .zero + .milliseconds(tenths * 100)) != nil {
            times.append(tenths)
            search.endQuery(withoutOriginalAt: [address(3)])
        }
        #expect(times == (0..<60).map { $0 * 10 })
        #expect(search.admitsPeer(at: address(1)) == false)
    }
}
