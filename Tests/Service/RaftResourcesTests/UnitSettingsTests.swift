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
        "a unit that runs a one-off or scheduled job is refused as the service, unlike a long-running server"
    )
    func timer() {
        let timer = Self.texts("app.timer")
        #expect(
            unitSettings(["TriggeredBy": timer]).reasonToRejectUnit(serviceUnits: [])?.contains(
                "app.timer")
                == true)
        #expect(
            unitSettings(["Type": .text("oneshot")]).reasonToRejectUnit(serviceUnits: [])?.contains(
                "a job")
                == true)
        let server = unitSettings(["TriggeredBy": timer, "Restart": .text("always")])
        #expect(server.reasonToRejectUnit(serviceUnits: []) == nil)
    }

    @Test(
        "an umbrella unit is accepted as the service if the units that do its work are listed too"
    )
    func umbrella() throws {
        let settings = unitSettings([
            "Type": .text("oneshot"), "RemainAfterExit": .number(1),
            "Wants": Self.texts("work.service", "log.service"),
            "ConsistsOf": Self.texts("work.service"),
        ])
        #expect(settings.workersBehindUmbrellaUnit(excluding: [app]) == ["work.service"])
        #expect(
            settings.reasonToRejectUnit(serviceUnits: [app, try #require(UnitName("work"))]) == nil)
    }

    @Test(
        "a unit is refused if its SuccessExitStatus= would keep ExecCondition= from blocking a start",
        arguments: [[1], [254], [1, 254]])
    func statuses(_ statuses: [UInt64]) {
        let rules = unitSettings([
            "SuccessExitStatus": .list([.list(statuses.map(BusValue.number))])
        ])
        #expect((rules.reasonToRejectUnit(serviceUnits: []) == nil) == (statuses.count == 1))
    }

    @Test("the longest stop has one timeout for each stop command, and one for the stop signal")
    func longestStop() {
        let commands: Settings = ["ExecStop": [[], []], "ExecStopPost": [[]]]
        let cases: [(Settings, seconds: Int)] = [
            (commands + ["TimeoutStopUSec": 5_000_000], 20),
            (["TimeoutStopUSec": .number(.max)], 86_400),
        ]
        for (settings, seconds) in cases {
            #expect(unitSettings(settings).longestStop == .seconds(seconds))
        }
    }

    @Test("a peer cannot be the service, and only a server is advised to disable its timer")
    func rejections() throws {
        let peer = UnitSettings(try unitName("raftd@web"), [])
        #expect(peer.reasonToRejectUnit(serviceUnits: [])?.contains("is a peer") == true)
        for type in ["simple", "oneshot"] {
            let settings = unitSettings(["TriggeredBy": ["app.timer"], "Type": .text(type)])
            let reason = settings.reasonToRejectUnit(serviceUnits: [])
            #expect(reason?.hasSuffix("disable the timer") == (type == "simple"))
        }
    }

    @Test("every dependency is a worker only of an umbrella unit that does nothing else")
    func workers() {
        let umbrella: Settings = [
            "Type": "oneshot", "RemainAfterExit": 1, "Wants": ["work.service"],
        ]
        let cases: [(Settings, [String])] = [
            ([:], ["work.service"]), (["Type": "simple"], []), (["RemainAfterExit": 0], []),
            (["ExecStop": command("stop")], []),
        ]
        for (settings, workers) in cases {
            let found = unitSettings(umbrella + settings).workersBehindUmbrellaUnit(excluding: [])
            #expect(found == workers, "\(settings)")
        }
    }
}
