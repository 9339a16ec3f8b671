import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("What a peer does and reports about its floating address")
struct AddressRuleTests {
    private let effects = CommandStories.effects
    private let loss = CommandEvent.network("no carrier")
    private let appear = CommandEvent.call { $0.addressPresentSince = $2.now }

    @Test("only the holder of the address tolerates a new network problem for 250 ms")
    func network() {
        let unusable = "log floatingIPUnusable"
        effects.expect(.withAddress, [loss], unusable)
        effects.expect(.withAddress, [loss, loss], "nothing")
        effects.expect(.withAddress, [loss, .network(nil)], "log floatingIPUsable")
        effects.expect(.withAddress, [.network(nil)], "nothing")
        effects.expect(.withAddress, [.addAddress, loss, .wait(249), loss], "nothing")
        effects.expect(.withAddress, [.addAddress, loss, .wait(250), loss], unusable)
        effects.expect(.withAddress, [loss, .addAddress, .network("no interface")], unusable)
    }

    @Test("the log mentions that the address is added and removed, but not that it is renewed")
    func log() {
        effects.expect(.withAddress, [.addAddress], "log floatingIPAdded")
        effects.expect(.withAddress, [.addAddress, .addAddress], "nothing")
        effects.expect(.withAddress, [.addAddress, .removeAddress], "log floatingIPRemoved")
    }

    @Test("the report says who holds the address, and whether its network works")
    func report() {
        let reports = CommandStories.reports
        let address = "addresses 10.0.0.9"
        let later = "idle, timeInState 1000 ms, \(address)"
        reports.expect(.withAddress, [.addAddress], "idle, \(address), holdsAddresses")
        reports.expect(.withAddress, [.addAddress, .removeAddress, .wait(1_000)], later)
        reports.expect(.withAddress, [.wait(1), appear, .wait(999)], later)
        reports.expect(.withAddress, [.addAddress, appear, .wait(1_000), .removeAddress], later)
        reports.expect(
            .withAddress, [appear, .wait(1_000)], "\(later), holdsAddresses, hasStrayAddress")
        reports.expect(.withAddress, [loss], "cannotStart, reason no carrier, \(address), isUnfit")
        reports.expect(
            .withAddress, [.manage, loss], "starting, reason no carrier, \(address), isUnfit")
    }

    @Test("the metrics show whether the address is present and usable")
    func metrics() {
        let metrics = CommandStories {
            var text = PrometheusText(labels: "")
            $0.command.addAddressMetrics(to: &text)
            return Rig.list(text.lines.filter { !$0.hasPrefix("#") })
        }
        let held = "raft_floating_ip_held{}"
        let usable = "raft_floating_ip_usable{}"
        metrics.expect(.command, [], "nothing")
        metrics.expect(.withAddress, [loss], "\(held) 0, \(usable) 0")
        metrics.expect(.withAddress, [.addAddress], "\(held) 1, \(usable) 1")
        metrics.expect(.withAddress, [appear], "\(held) 1, \(usable) 1")
    }

    @Test("only a leader that has held the address throughout announces it for a returning peer")
    func announcement() {
        let look = CommandEvent.call { $0.announceAddressesIfPeerReturned(to: $1, &$2) }
        let silence = CommandEvent { $0.cluster.leadOn(for: .milliseconds(400), [3]) }
        let miss = CommandEvent.all(.addAddress, silence, look)
        effects.expect(.withAddress, [miss, .renew, look], "announce-address")
        effects.expect(.withAddress, [miss, look], "nothing")
        effects.expect(.withAddress, [miss, .follow, look], "nothing")
        effects.expect(.withAddress, [miss, .removeAddress, .renew, look], "nothing")
        effects.expect(
            .withAddress, [miss, .removeAddress, look, .renew, .addAddress, look], "nothing")
    }
}
