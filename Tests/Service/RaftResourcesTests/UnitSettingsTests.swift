import Testing

@testable import RaftResources

struct UnitSettingsTests {
    private let app: UnitName

    init() throws { app = try #require(UnitName("app")) }

    private static func texts(_ texts: String...) -> BusValue { .list(texts.map(BusValue.text)) }

    private func unitSettings(_ properties: [String: BusValue]) -> UnitSettings {
        UnitSettings(app, .list(properties.map { .list([.text($0), $1]) }))
    }

    @Test(
        "a oneshot or timer-driven job is refused as the service, but a server that a timer starts is accepted"
    )
    func timer() {
        let timer = Self.texts("app.timer")
        #expect(
            unitSettings(["TriggeredBy": timer]).reasonToRefuse(among: [])?.contains("app.timer")
                == true)
        #expect(
            unitSettings(["Type": .text("oneshot")]).reasonToRefuse(among: [])?.contains("a job")
                == true)
        let server = unitSettings(["TriggeredBy": timer, "Restart": .text("always")])
        #expect(server.reasonToRefuse(among: []) == nil)
    }

    @Test(
        "a unit that only groups other units is accepted if its worker units are also part of the service"
    )
    func umbrella() throws {
        let settings = unitSettings([
            "Type": .text("oneshot"), "RemainAfterExit": .number(1),
            "Wants": Self.texts("work.service", "log.service"),
            "ConsistsOf": Self.texts("work.service"),
        ])
        #expect(settings.workerUnits(besides: [app]) == ["work.service"])
        #expect(settings.reasonToRefuse(among: [app, try #require(UnitName("work"))]) == nil)
    }

    @Test(
        "a unit is refused if SuccessExitStatus= includes both 1 and 254, because no gate could block it",
        arguments: [[1], [254], [1, 254]])
    func statuses(_ statuses: [UInt64]) {
        let rules = unitSettings([
            "SuccessExitStatus": .list([.list(statuses.map(BusValue.number))])
        ])
        #expect((rules.reasonToRefuse(among: []) == nil) == (statuses.count == 1))
    }
}
