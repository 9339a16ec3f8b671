import RaftControlKit
import Testing

@testable import RaftSetup

extension SetupPlanTests {
    @Test("the peer's drop-in orders it after its tunnel, and still does while the tunnel is down")
    func tunnel() throws {
        var facts = try member()
        let plain = try #require(facts.files[paths.dropIn]?.text)
        let cases = [
            (["app.service"], ""),
            (["wg-quick@wg0.service"], "[Unit]\nAfter=wg-quick@wg0.service\n"),
            ([], "[Unit]\nAfter=wg-quick@wg0.service\n"),
            (["a@wg1.service", "b@wg2.service"], "[Unit]\nAfter=a@wg1.service b@wg2.service\n"),
        ]
        for (units, section) in cases {
            var setup = try setup()
            setup.tunnelUnits = units
            let step = SetupPlan.writeFileSteps(for: setup, on: facts).last
            #expect(step == .write(paths.dropIn, text: plain + section))
            facts.files[paths.dropIn]?.text = plain + section
        }
    }
}
