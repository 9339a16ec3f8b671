import RaftCommandLine
import Testing

@testable import RaftResources

struct UnitWarningsTests {
    @Test("a compiled program is not decoded as text")
    func binary() {
        #expect(UnitWarnings.readText(of: "/bin/sh") == "")
        #expect(UnitWarnings.readText(of: "/etc/passwd")?.isEmpty == false)
    }

    /// A machine's units and flags, with a substring of each warning that they should cause.
    struct Case: Sendable, CustomTestStringConvertible {
        /// The settings of each unit, separated by ` | `.
        ///
        /// A name without a suffix stands for a service.
        let units: [String: String]
        var flags = "--unit app"
        let expected: [String]

        var testDescription: String { "\(flags): \(units["app"] ?? "")" }
    }

    private static let oneshot = "Type=oneshot | RemainAfterExit=1"
    private static let unlimited = "TimeoutStartUSec=\(UInt64.max)"

    private static func unit(_ settings: String, flags: String = "", _ expected: String...) -> Case
    {
        Case(units: ["app": settings], flags: "--unit app \(flags)", expected: expected)
    }

    private static let singleUnits: [Case] = [
        unit("Type=forking | ExecStart=nginx | ExecStop=stop | Requires=-.mount tmp.mount"),
        unit("ExecStart=server | Requires=srv-data.mount", "asks for srv-data.mount"),
        unit(
            "\(oneshot) | ExecStart=docker run -d --name a app | ExecStop=stop",
            flags: "--check-command true"),
        unit(
            "Type=forking | RemainAfterExit=1 | ExecStart=/etc/init.d/app start | ExecStop=stop",
            "if app.service starts work outside its control group", "--check-command"),
        unit("\(oneshot) | ExecStart=start", flags: "--check-command true"),
        unit("\(oneshot) | ExecStart=true | ExecStop=true"),
        unit("\(oneshot) | \(unlimited) | ExecStart=start", "TimeoutStartSec=", "--check-command"),
        unit("Type=notify | \(unlimited) | ExecStart=server", "TimeoutStartSec="),
        unit("\(unlimited) | ExecStartPre=migrate | ExecStart=server", "TimeoutStartSec="),
        unit("\(unlimited) | ExecStart=server | ExecStartPost=wait", "TimeoutStartSec="),
        unit("\(unlimited) | ExecStart=server"),
        unit("Type=forking | \(unlimited) | ExecStart=/usr/bin/pg_ctlcluster 15-main start"),
    ]

    private static let parts = "Wants=work.service | ConsistsOf=work.service"
    private static let relatedUnits: [Case] = [
        Case(
            units: [
                "app":
                    "\(oneshot) | ExecStart=/usr/sbin/rpc.nfsd | ExecStop=/usr/sbin/rpc.nfsd 0 | "
                    + "Requires=proc-fs-nfsd.mount mountd.service | BoundBy=mountd.service | "
                    + "Wants=statd.service gssd.service | ConsistsOf=gssd.service",
                "mountd": "", "statd": "", "gssd": "Conditions=/etc/krb5.keytab",
            ],
            expected: [
                "starts kernel threads outside its control group",
                "also starts mountd.service and statd.service,", "--check-command",
            ]),
        unit("\(oneshot) | ExecStart=/bin/true | \(parts)", "write --unit work.service instead"),
        unit("\(oneshot) | ExecStart=sh -c 'echo up' | \(parts)", "only pulls in"),
        unit("\(oneshot) | ExecStartPre=mkdir /a | ExecStart=true | \(parts)", "only pulls in"),
        unit("\(oneshot) | ExecStart=sh -c 'echo 1 >/proc/a' | \(parts)", "--check-command"),
        Case(
            units: [
                "app": "\(oneshot) | \(unlimited) | ExecStart=true | \(parts)",
                "work": "ExecStart=a",
            ], flags: "--unit app --unit work", expected: []),
        Case(
            units: [
                "app": "ExecStart=a | RequiredBy=b.service backup.service | BoundBy=c.service",
                "b": "", "c": "", "backup": "Type=oneshot",
            ], expected: ["the flags --unit app.service --unit b.service --unit c.service"]),
        Case(units: ["app": "ExecStart=a | BoundBy=b.service", "b": ""], expected: ["start it."]),
        Case(units: ["app": "ExecStart=a | Requires=db.service", "db": ""], expected: []),
        Case(units: ["app": "ExecStart=a | \(parts)", "work": "LoadState=masked"], expected: []),
        Case(
            units: [
                "app": "ExecStart=a | \(parts)",
                "work": "Conditions=/etc/work | ActiveState=active",
            ], expected: ["also starts work.service"]),
    ]

    /// Returns a case with the units `a`, `b` and `c`, in which `b` starts after `a`.
    private static func order(c: String, others: [String: String] = [:], warns: Bool) -> Case {
        let units = [
            "a": "ExecStart=a", "b": "ExecStart=b | After=a.service", "c": "ExecStart=c | \(c)",
        ]
        return Case(
            units: units.merging(others) { $1 }, flags: "--unit c --unit b --unit a",
            expected: warns ? ["no After="] : [])
    }

    private static let orders: [Case] = [
        order(c: "After=network.target", warns: true),
        order(c: "After=srv.mount", others: ["srv.mount": "After=srv.mount"], warns: true),
        order(c: "After=a.service", warns: false),
        order(c: "Before=b.service", warns: false),
        order(c: "After=srv.mount", others: ["srv.mount": "After=b.service"], warns: false),
        order(c: "After=basic.target", others: ["basic.target": "After=a.service"], warns: true),
    ]

    @Test(
        "each unit configuration produces exactly the expected warnings",
        arguments: [singleUnits, relatedUnits, orders].flatMap { $0 }
    )
    func warnings(_ machine: Case) throws {
        func properties(_ unit: String) -> BusValue {
            let settings = machine.units[unit] ?? UnitName(unit).flatMap { machine.units[$0.stem] }
            return settings.map(Self.properties) ?? .list([])
        }
        let options = try ServiceOptions(parse(Self.words(machine.flags)))
        let warnings = UnitWarnings(
            units: options.units.map { UnitSettings($0, properties($0.description)) },
            options: options, properties: properties, readFile: { _ in nil }
        ).all
        try #require(warnings.count == machine.expected.count, "\(warnings)")
        for (warning, part) in zip(warnings, machine.expected) { #expect(warning.contains(part)) }
    }

    /// Converts settings to the form in which systemd reports them.
    ///
    /// If a key occurs twice, the first value counts.
    static func properties(_ settings: String) -> BusValue {
        let all = settings.split(separator: " | ") + ["Type=simple", "LoadState=loaded"]
        return .list(
            all.map { setting in
                let key = String(setting.prefix { $0 != "=" })
                return .list([.text(key), value(of: key, String(setting.dropFirst(key.count + 1)))])
            })
    }

    private static func value(of key: String, _ text: String) -> BusValue {
        let list = BusValue.list(words(text).map(BusValue.text))
        if let number = UInt64(text) { return .number(number) }
        if ["Type", "LoadState", "ActiveState", "WorkingDirectory"].contains(key) {
            return .text(text)
        }
        if key.hasPrefix("Exec") { return .list([.list([list[0], list])]) }
        return key == "EnvironmentFiles" ? .list([list]) : list
    }

    /// Splits the text at spaces.
    ///
    /// The last word may be in single quotes.
    private static func words(_ text: String) -> [String] {
        let parts = text.split(separator: "'")
        return ((parts.first ?? "").split(separator: " ") + parts.dropFirst()).map(String.init)
    }
}
