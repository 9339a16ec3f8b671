import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer

@Suite("The network of a floating address")
struct NetworkTests {
    private let loss = ServiceInput.networkChanged(problem: "eth0 has no carrier")
    private var rig: Rig

    init() {
        let plan = GuardPlan(holdsAddress: true)
        rig = Rig(command: CommandSettings(name: "./svc", exitPolicy: .resign, plan: plan))
        rig.lead()
        rig.take(.guardReport(.address(isHeld: true)))
        rig.take(.guardReport(.started(Term(5), process: 812)))
    }

    private var isStopping: Bool {
        rig.orders.contains { if case .stop = $0 { true } else { false } }
    }

    @Test("an expired address is logged, and does not stop the service")
    mutating func expiredAddress() {
        rig.take(.guardReport(.addressesExpired(count: 3, first: "fd00::1")))
        let messages = rig.messages(of: "floatingIPExpired")
        #expect(messages.map { $0.hasPrefix("added fd00::1 and 2 more again") } == [true])
        #expect(!isStopping)
    }

    @Test("repeated short losses of the network link do not stop the service")
    mutating func blink() {
        for _ in 1...3 {
            rig.take(loss)
            rig.leadOn(for: .milliseconds(240))
            rig.take(.networkChanged(problem: nil))
        }
        rig.leadOn(for: .seconds(1))
        #expect(!isStopping)
        #expect(rig.messages(of: "floatingIPUnusable") == [])
    }

    @Test(
        "a network problem that lasts for 5/6 of the election timeout stops the service"
    )
    mutating func lasting() {
        rig.take(loss)
        rig.leadOn(for: .milliseconds(249))
        rig.take(.networkChanged(problem: "eth0 is down"))
        #expect(!isStopping)
        #expect(rig.server.deadline <= rig.now + .milliseconds(1))
        rig.pass(.milliseconds(1))
        #expect(isStopping)
    }

    @Test(
        "a floating address that is assigned without the guard's knowledge is reported as stray after a second"
    )
    mutating func stray() {
        rig.take(.addressChanged(isPresent: true))
        rig.leadOn(for: .seconds(2))
        #expect(rig.state()?.command?.hasStrayAddress == false)
        rig.take(.guardReport(.address(isHeld: false)))
        #expect(rig.state()?.command?.hasStrayAddress == false)
        rig.leadOn(for: .seconds(1))
        #expect(rig.state()?.command?.hasStrayAddress == true)
        #expect(rig.state()?.command?.holdsAddresses == true)
        #expect(rig.metric("raft_floating_ip_held") == "1")
        rig.take(.addressChanged(isPresent: false))
        #expect(rig.state()?.command?.holdsAddresses == false)
        // In a hand-over, the kernel can report before the guard does.
        rig.take(.addressChanged(isPresent: true))
        #expect(rig.state()?.command?.hasStrayAddress == false)
    }

    @Test(
        "a peer with a network problem is unfit to lead as soon as it has released the floating address"
    )
    mutating func released() {
        rig.take(loss)
        rig.take(.guardReport(.address(isHeld: false)))
        #expect(rig.server.peer.fitness.reason == .network)
    }
}
