import RaftCommandLine
import RaftResources
import Testing

@testable import RaftControlKit
@testable import RaftSetup
@testable import RaftctlTestKit
@testable import raftctl

@Suite("What keepalived reports, and what would end with it")
struct KeepalivedReportTests {
    /// An excerpt from the report of keepalived 2.2.7, in which mv0 is the operator's own macvlan.
    private static let addresses = """
        ------< Global definitions >------
         Default script uid:gid 0:0
        ------< VRRP Topology >------
         VRRP Instance = web
           State = MASTER
           Wantstate = MASTER
           Virtual IP (1):
             10.0.1.99 dev mv0@eth0 scope global label mv0:1 no_track set
           Virtual IP Excluded :
             fd00::99/64 dev eth1 scope global deprecated set nftable_set
           Unicast Peer :
             10.0.1.12 min_ttl 0 max_ttl 255
           Tracked interfaces :
             eth1 weight 0
           Using smtp notification = no
         VRRP Instance = web2
           State = FAULT
           Wantstate = MASTER
           Virtual IP (1):
             10.0.1.98/24 dev vrrp.10@eth0 scope global
        ------< VRRP Scripts >------
         VRRP Script = unused
           Command = '/usr/bin/true'
        ------< Interfaces >------
         Name = mv0
           VMAC type vepa, underlying interface = eth0, state = UP, RUNNING
         Name = vrrp.10
           State = UP, RUNNING
           VMAC type private, underlying interface = eth0, state = UP, RUNNING
           I/f created by keepalived

        """

    /// Excerpts with everything else that keepalived can do.
    private static let duties = """
         Shutdown script = '/usr/bin/bye', uid:gid 0:0 timeout 10
         VRRP notify fifo = /run/fifo, uid:gid 0:0
        ------< Static Addresses >------
             10.0.5.1/24 dev eth0 scope global set
        ------< Static Routes >------
             prepend 10.0.6.0/24 via inet 10.0.1.1 proto 18 no_track
        ------< Static Rules >------
             from 10.0.6.0/24 priority 16384 lookup 7
         VRRP Instance = web
           Virtual Routes :
             prepend default via inet 10.0.1.1 proto 18
           Virtual Rules :
             from 10.0.1.99 priority 16383 lookup 8
           Tracked interfaces :
             eth2 weight 0
           Tracked scripts :
             own weight 0
           Tracked files :
             maintenance, weight 0
           Using smtp notification = yes
           Generic state transition script = '/usr/bin/tell', uid:gid 0:0
         VRRP Sync Group = G, MASTER
           Tracked scripts :
             own weight 0
           Tracked process :
             haproxy, weight 0
           Master state transition script = '/usr/bin/promote' 'now', uid:gid 0:0
        ------< LVS Topology >------
         ------< Virtual server >------
         VS VIP = 10.0.1.99, VPORT = 80
         VS FWMARK = 7
        """

    private static let all =
        "--floating-ip 10.0.1.99 --floating-ip fd00::99 --floating-ip 10.0.1.98"

    private func losses(_ text: String, _ options: String) throws -> KeepalivedLosses {
        let service = try ServiceDefinition(options.split(separator: " ").map(String.init))
        return KeepalivedLosses(report: KeepalivedReport(text), service: service.options)
    }

    /// Returns the lines of a refusal without the remedies.
    private func items(_ losses: KeepalivedLosses) -> [String]? {
        losses.refusal?.details.filter { !$0.hasPrefix(" ") }
    }

    @Test("each address has the state of its instance, and an interface that outlasts keepalived")
    func addresses() {
        let report = KeepalivedReport(Self.addresses)
        let all = report.addresses.map(\.floating)
        #expect(
            all.map(\.description) == ["10.0.1.99%mv0", "fd00::99/64%eth1", "10.0.1.98/24%eth0"])
        #expect(report.addresses.map(\.state) == [.master, .master, .fault])
        #expect(report.first(of: all, notIn: [.master]) == all.last)
    }

    @Test("an address that keepalived has set can be added again in the same way")
    func restoring() {
        let set = KeepalivedReport(Self.addresses).addresses.filter(\.isSet)
        let expected = [
            "10.0.1.99 dev mv0 scope global label mv0:1",
            "fd00::99/64 dev eth1 scope global preferred_lft 0 nodad",
        ]
        #expect(set.map { $0.ipArguments.joined(separator: " ") } == expected)
    }

    @Test("an address is lost unless this cluster or another one takes it, whatever its state")
    func lostAddresses() throws {
        var losses = try losses(Self.addresses, "--floating-ip 10.0.1.99/24")
        #expect(items(losses) == ["the address fd00::99/64%eth1", "the address 10.0.1.98/24%eth0"])
        losses.servedAddresses = ["fd00:0::99", "10.0.1.98"].compactMap(FloatingAddress.init)
        #expect(losses.refusal == nil && losses.minorLosses.isEmpty)
    }

    @Test("one refusal lists everything that would end, with a remedy for each kind")
    func everything() throws {
        let losses = try losses(Self.addresses + Self.duties, Self.all)
        let expected = [
            "the route 10.0.6.0/24 via inet 10.0.1.1 proto 18",
            "the route default via inet 10.0.1.1 proto 18",
            "the rule from 10.0.6.0/24 priority 16384 lookup 7",
            "the rule from 10.0.1.99 priority 16383 lookup 8",
            "the static address 10.0.5.1/24 dev eth0 scope global",
            "virtual_server 10.0.1.99 80", "virtual_server 7",
            "shutdown_script '/usr/bin/bye'", "vrrp_notify_fifo /run/fifo",
            "notify '/usr/bin/tell'", "notify_master '/usr/bin/promote' 'now'",
            "track_script own", "track_process haproxy",
        ]
        #expect(items(losses) == expected)
        let message = Raftctl.errorMessage(for: try #require(losses.refusal), [])
        #expect(message.split(separator: "\n").count == 1 + expected.count + 5)
        #expect(
            losses.minorLosses == ["track_interface eth2", "track_file maintenance", "smtp_alert"])
    }

    @Test(
        "a check or a unit replaces what keepalived tracks",
        arguments: ["--check-command true", "--unit haproxy"])
    func trackedScripts(option: String) throws {
        let lost = try #require(items(losses(Self.duties, "\(Self.all) \(option)")))
        #expect(lost.last == "notify_master '/usr/bin/promote' 'now'")
    }

    @Test("addresses that come from keepalived get the same defaults as those that are typed")
    func takenAddresses() throws {
        let line = "init web db1 --check-command true --from-keepalived"
        let address = try #require(FloatingAddress("10.0.1.99/24%eth0"))
        let taken = try InitRequest(commandContext(line).arguments, addresses: [address])
        let typed = try InitRequest(commandContext("\(line) --floating-ip \(address)").arguments)
        #expect(taken.service == typed.service)
    }
}
