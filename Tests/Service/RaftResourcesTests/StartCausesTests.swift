import Testing

@testable import RaftResources

struct StartCausesTests {
    @Test("a unit is pulled in only if a chain of dependencies leads to it from an active unit")
    func chains() throws {
        let cases: [([String: [String: String]], [String])] = [
            ([:], []),
            (["app": ["WantedBy": "boot"]], ["boot"]),
            (["app": ["WantedBy": "boot", "LoadState": "masked"]], []),
            (
                [
                    "app": [
                        "WantedBy": "boot", "LoadState": "masked",
                        "UnitFileState": "masked-runtime",
                    ]
                ], ["boot"]
            ),
            (["app": ["WantedBy": "umbrella"]], []),
            (["app": ["WantedBy": "umbrella"], "umbrella": ["WantedBy": "boot"]], ["umbrella"]),
            (["app": ["TriggeredBy": "socket"], "socket": ["WantedBy": "boot"]], ["socket"]),
            (["app": ["WantedBy": "a"], "a": ["WantedBy": "b"], "b": ["WantedBy": "a"]], []),
            (["app": ["BoundBy": "helper"], "helper": ["RequiredBy": "app"]], []),
        ]
        for (units, expected) in cases {
            let causes = try StartCauses.units(starting: "app") { name in
                let settings = name == "boot" ? ["ActiveState": "active"] : units[name] ?? [:]
                return .list(settings.map(Self.property))
            }
            #expect(causes == expected, "\(units)")
        }
    }

    private static func property(_ key: String, _ value: String) -> BusValue {
        .list([.text(key), key.hasSuffix("State") ? .text(value) : .list([.text(value)])])
    }
}
