import Raft
import RaftCommandLine
import RaftControlKit
import RaftResources
import Testing

@testable import RaftSetup
@testable import RaftctlTestKit

@Suite("The hand-over from and to keepalived")
struct KeepalivedTests {
    private let plans: SetupPlanTests
    private let address: FloatingAddress
    private let unit = Keepalived.unit
    private let serving = Keepalived.Facts(isRunning: true, isEnabled: true)

    init() throws {
        plans = try SetupPlanTests()
        address = try #require(FloatingAddress("10.0.1.99"))
    }

    private func initPlan(_ options: String, _ keepalived: Keepalived.Facts) throws -> SetupPlan {
        let line = "init web db1 db2 db3 --floating-ip 10.0.1.99 --from-keepalived\(options)"
        let request = try InitRequest(commandContext(line).arguments)
        let example = try plans.setup()
        let setup = ValidatedSetup(
            files: example.files, configuration: request.file, id: example.id,
            service: request.service, gates: [], execStart: example.execStart)
        var facts = plans.plainMachine
        facts.addresses = [.init(cidr: "10.0.1.99/24", interface: "eth0")]
        facts.keepalived = keepalived
        return .initializingCluster(request, setup, on: facts)
    }

    private func undoCommands(of plan: SetupPlan) -> [String] {
        guard case .writeNote(let note) = plan.steps.first else { return [] }
        return note.undoCommands ?? []
    }

    private func leavePlan(_ keepalived: Keepalived.Facts) throws -> (SetupPlan, [SetupStep]) {
        var facts = try plans.member(among: 1)
        facts.keepalived = keepalived
        let plan = SetupPlan.leavingToKeepalived([address], units: [plans.app], on: facts)
        guard case .revert(let undo, _) = plan.undo else { return (plan, []) }
        return (plan, undo)
    }

    @Test(
        "keepalived serves until the cluster does, except with use_vmac or a unit",
        arguments: [("", false, false), ("", true, true), (" --unit app", false, true)])
    func momentOfStop(options: String, usesVMAC: Bool, isEarly: Bool) throws {
        var keepalived = serving
        keepalived.usesOwnInterface = usesVMAC
        let steps = try initPlan(options, keepalived).steps
        #expect(steps.prefix { $0 != .restartPeer }.contains(.stop(unit)) == isEarly)
        let last: [SetupStep] = [
            .stop(unit), .disable(unit), .confirmKeepalivedHasEnded,
            .awaitClusterAddresses([address]),
        ]
        #expect(Array(steps.dropLast().suffix(4)) == last)
    }

    @Test("the undo of init starts and enables keepalived only if it was so before")
    func undoOfInit() throws {
        let commands = undoCommands(of: try initPlan(" --unit app", serving))
        let start = try #require(commands.firstIndex(of: SetupPlan.startCommand(for: unit)))
        #expect(commands.contains("systemctl enable \(unit)"))
        #expect(commands[start - 1].hasSuffix("sh 10.0.1.99 || systemctl restart \(unit)"))
        #expect(commands[start...].contains(SetupPlan.startCommand(for: "app.service")))
        let idle = undoCommands(of: try initPlan("", Keepalived.Facts()))
        #expect(!idle.contains { $0.contains("keepalived") })
    }

    @Test("the undo of init leaves it to a keepalived that was running to add its address")
    func undoAddsNoAddress() throws {
        let restores = try [serving, Keepalived.Facts()].map { facts in
            undoCommands(of: try initPlan("", facts)).contains {
                $0.hasPrefix("ip address replace")
            }
        }
        #expect(restores == [false, true])
    }

    @Test("a repeated init stops keepalived only if the cluster serves, and never removes it")
    func repeatedInit() throws {
        let service = try ServiceDefinition(["--floating-ip", "10.0.1.99"])
        var facts = try plans.member()
        facts.keepalived = serving
        let plan = SetupPlan.retiringKeepalived(for: service, on: facts)
        #expect(plan.steps.first == .awaitClusterAddresses([address]))
        let outcome = "keepalived and web are as they were"
        #expect(plan.undo == .revert([.start(unit), .enable(unit)], outcome: outcome))
        facts.keepalived = Keepalived.Facts()
        #expect(
            SetupPlan.retiringKeepalived(for: service, on: facts).dryRunLines(plans.paths) == [])
    }

    @Test("leave gives up the cluster only when keepalived holds the address and the unit runs")
    func leave() throws {
        let (plan, undo) = try leavePlan(Keepalived.Facts())
        let gate = "/etc/systemd/system/app.service.d/raft-web.conf"
        let before = plan.steps.prefix { $0 != .commit }.filter {
            switch $0 {
            case .announce, .writeNoteIfPossible: false
            default: true
            }
        }
        let expected: [SetupStep] = [
            .start(unit), .awaitKeepalivedReadiness([address], mustBeMaster: true), .enable(unit),
            .stopPeer, .confirmUndoIsAllowed, .removeDropIn(gate), .reloadSystemd,
            .tryToStart("app.service"), .awaitKeepalivedAddresses([address], mayBeSlow: true),
            .start("app.service"),
        ]
        #expect(before == expected)
        let expectedUndo: [SetupStep] = [
            .stop(unit), .restore(gate, .init(text: "gate")), .reloadSystemd,
            .start(plans.paths.peerUnit), .disable(unit), .awaitClusterAddresses([address]),
        ]
        #expect(undo == expectedUndo)
    }

    @Test("a failed leave never stops a keepalived that was running before")
    func failedLeave() throws {
        #expect(try !leavePlan(Keepalived.Facts(isRunning: true)).1.contains(.stop(unit)))
        #expect(try !leavePlan(serving).1.contains(.disable(unit)))
    }
}
