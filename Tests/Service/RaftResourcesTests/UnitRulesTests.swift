import Testing

@testable import RaftResources

struct UnitRulesTests {
    private let app: UnitName
    private static let stop = BusValue.list([.list([.text("/stop"), texts("/stop")])])

    init() throws { app = try #require(UnitName("app")) }

    private static func texts(_ texts: String...) -> BusValue { .list(texts.map(BusValue.text)) }

    private func rules(_ properties: [String: BusValue]) -> UnitRules {
        UnitRules(app, .list(properties.map { .list([.text($0), $1]) }))
    }

    @Test("a timer's job is refused, and a server that a timer starts late is not")
    func timer() {
        let timer = Self.texts("app.timer")
        #expect(rules(["TriggeredBy": timer]).objection(among: [])?.contains("app.timer") == true)
        #expect(rules(["Type": .text("oneshot")]).objection(among: [])?.contains("a job") == true)
        #expect(rules(["TriggeredBy": timer, "Restart": .text("always")]).doubts(among: []) == [])
    }

    @Test("an umbrella is refused unless its workers belong to the service")
    func umbrella() throws {
        let rules = rules([
            "Type": .text("oneshot"), "RemainAfterExit": .number(1),
            "Wants": Self.texts("work.service", "log.service"),
            "ConsistsOf": Self.texts("work.service"),
        ])
        #expect(rules.workers(besides: [app]) == ["work.service"])
        #expect(rules.doubts(among: [app, try #require(UnitName("work"))]) == [])
    }

    @Test("a unit that no gate can hold is refused", arguments: [[1], [254], [1, 254]])
    func statuses(_ statuses: [UInt64]) {
        let rules = rules(["SuccessExitStatus": .list([.list(statuses.map(BusValue.number))])])
        #expect((rules.objection(among: []) == nil) == (statuses.count == 1))
    }

    @Test("a companion, a mount of its own and work outside the control group are named")
    func doubts() throws {
        let doubts = rules([
            "RequiredBy": Self.texts("worker.service", "multi-user.target"),
            "Requires": Self.texts("-.mount", "tmp.mount", "srv-data.mount"),
            "RemainAfterExit": .number(1), "ExecStop": Self.stop,
        ]).doubts(among: [app])
        try #require(doubts.count == 3)
        #expect(doubts[0].hasSuffix("--unit app.service --unit worker.service"))
        #expect(doubts[1].hasPrefix("app.service asks for srv-data.mount"))
        #expect(doubts[2].contains("outlives a lease until ExecStop="))
    }
}
