import RaftCommandLine
import Testing

@testable import RaftResources

struct UnitWarningsTests {
    /// A machine's units, flags and files, with a substring of each warning that they should cause.
    struct Case: Sendable, CustomTestStringConvertible {
        /// The settings of each unit, separated by ` | `.
        ///
        /// A name without a suffix stands for a service.
        let units: [String: String]
        var flags = "--unit app"
        var files: [String: String] = [:]
        let expected: [String]

        var testDescription: String { "\(flags): \(units["app"] ?? "")" }
    }

    private static let oneshot = "Type=oneshot | RemainAfterExit=1"
    private static let unlimited = "TimeoutStartUSec=\(UInt64.max)"

    /// Returns a case whose unit has this `ExecStart=`, and an `ExecStop=` that stops the
    /// container.
    private static func docker(
        _ start: String, files: [String: String] = [:], _ expected: String...
    ) -> Case {
        Case(
            units: [
                "app": "ExecStop=docker stop app | WorkingDirectory=!/srv | ExecStart=\(start)"
            ],
            files: files, expected: expected)
    }

    private static func unit(_ settings: String, flags: String = "", _ expected: String...) -> Case
    {
        Case(units: ["app": settings], flags: "--unit app \(flags)", expected: expected)
    }

    private static let always = "the restart policy always"
    private static let restartPolicies: [Case] = [
        docker("/usr/bin/docker run --restart always --name web app", "--restart no web"),
        docker("docker -H unix:///d container create --restart=always app", always),
        docker("docker run -dp 80:80 -v/a:/b --init $MORE --restart always app", always),
        docker("docker run --restart on-failure:3 app", "the restart policy on-failure:3"),
        docker(
            "sh -ec 'docker rm app; exec docker run -u $(id -u) --restart \"always\" a'", always),
        docker("env A=1 docker run --restart always app", always),
        docker("docker run $OPTIONS app | Environment=OPTIONS=--restart=always", always),
        docker(
            "docker run --restart=${POLICY} app | EnvironmentFiles=/etc/app",
            files: ["/etc/app": "# Docker\nPOLICY=\"always\"\n"], always),
        docker(
            "/srv/start",
            files: [
                "/srv/start": "#!/bin/sh\n# It's new\nexec docker run \\\n --restart always app"
            ],
            always),
        docker("/srv/start", files: ["/srv/start": "#!/bin/sh\n/srv/start"]),
        docker("sh -c 'docker run app'", "directly or with exec"),
        docker("sudo -u app docker run app", "directly or with exec"),
        docker("bash -c 'docker pull app; docker run app'"),
        docker("sh -c 'docker run --rm migrate; exec server'"),
        docker("docker run --restart no app"),
        docker("docker run --restart=no app"),
        docker("docker run --rm app server --restart always"),
        docker("podman run --restart always app", "--cgroups=split"),
        docker("sh -c 'echo docker run --restart always app'"),
        docker("docker start -a web", "run on every machine: docker update --restart no web"),
        docker("docker start -a web | ExecStartPre=docker create --name web app"),
        docker("docker start -a web | ExecStartPre=docker update --restart no web"),
        docker(
            "docker start -a web | ExecStartPre=docker create --name db app", "existing container"),
        docker("sh -c 'exec docker run --restart always'", always),
        docker("sh -c 'A=al; exec docker run --restart ${A}ways app'", always),
        docker("docker run --restart=$A:3 app | Environment=A=on-failure", "policy on-failure:3"),
        docker("sh -c 'docker run --restart=\"al\"ways -d app'", always, "directly or with exec"),
        docker(
            "sh /srv/start", files: ["/srv/start": "exec docker run --restart always a"], always),
        docker(
            "/srv/start", files: ["/srv/start": "#!/usr/bin/perl\ndocker run --restart always a"]),
        docker("bash -c 'docker run -d app; sleep 1'", "directly or with exec"),
        docker("sudo sh -c 'exec docker run app'", "directly or with exec"),
        docker("/srv/start", files: ["/srv/start": "#!/bin/sh\ndocker run app"], "or with exec"),
    ]

    private static let composeFiles: [Case] = [
        docker(
            "docker compose up", files: ["/srv/compose.yaml": "a:\n  restart: unless-stopped"],
            "/srv/compose.yaml gives the containers of app.service a restart policy"),
        docker(
            "docker-compose -p x -f a.yml --file=/b.yml up -d",
            files: ["/srv/a.yml": "", "/b.yml": #"{"a": {"image": "a", "restart": "always"}}"#],
            "/b.yml gives"),
        docker(
            "sh -c 'cd /opt && exec docker-compose up'",
            files: ["/opt/docker-compose.yml": "", "/opt/compose.override.yml": "restart: always"],
            "/opt/compose.override.yml gives"),
        docker(
            "docker compose up", files: ["/srv/compose.yml": "restart: 'no'\n# restart: always"]),
        docker("docker compose up", files: ["/srv/compose.yml": "db:\n  restart: true"]),
        docker("docker compose run app", files: ["/srv/compose.yml": "restart: always"]),
        docker(
            "docker compose up",
            files: ["/srv/compose.yaml": "", "/srv/docker-compose.yml": "restart: always"]),
        docker(
            "docker compose --project-directory /opt up",
            files: ["/opt/compose.yml": "restart: always"], "/opt/compose.yml gives"),
        docker(
            "docker compose -f gone.yml -f a.yml up", files: ["/srv/a.yml": "restart: always"],
            "/srv/a.yml gives"),
        docker("docker compose up", "if the Compose file of app.service sets a restart policy"),
        docker("docker compose up", files: ["/srv/compose.yml": "restart: ${R}"], "if the Compose"),
        docker("docker compose up", files: ["/srv/compose.yml": "include:"], "if the Compose"),
    ]

    private static let singleUnits: [Case] = [
        unit("Type=forking | ExecStart=nginx | ExecStop=stop | Requires=-.mount tmp.mount"),
        unit("ExecStart=server | Requires=srv-data.mount", "asks for srv-data.mount"),
        unit("ExecStart=docker run --name web app", "ExecStop= that runs docker stop web"),
        unit("ExecStart=docker run app", "Give the container a --name"),
        unit("ExecStartPre=docker create --name web app | ExecStart=server"),
        unit("ExecStartPre=docker run -d --name web app | ExecStart=server", "docker stop web"),
        unit(
            "ExecStart=bash -c 'docker run -d --name db db; docker run --name web app'", "stop web"),
        unit(
            "\(oneshot) | ExecStart=docker run -d app | ExecStop=stop",
            flags: "--check-command true",
            "starts a container outside"),
        unit("ExecStart=docker compose up", "restart policy", "runs docker compose down"),
        unit("ExecStart=docker run app", flags: "--cleanup /srv/docker-rm"),
        unit(
            "ExecStart=docker run app", flags: "--cleanup /srv/docker-prune",
            "Give the container a --name"),
        unit("ExecStart=podman run --replace --name web app", "podman stop web", "--cgroups=split"),
        unit("ExecStart=podman run --cgroups=split app"),
        unit("ExecStart=podman run --cgroups split app"),
        docker("sh -c 'podman run -d app'", "--cgroups=split"),
        unit("ExecStartPre=docker run --rm migrate | ExecStart=server"),
        unit(
            "Type=forking | RemainAfterExit=1 | ExecStart=/etc/init.d/app start | ExecStop=stop",
            "if app.service starts work outside its control group", "--check-command"),
        unit("\(oneshot) | ExecStart=start", flags: "--check-command true"),
        unit("\(oneshot) | ExecStart=true | ExecStop=true"),
        unit("ExecStart=docker run app", flags: "--cleanup /srv/podman-rm", "a --name"),
        unit("ExecStart=sudo podman run app", "with exec, and add an ExecStop=", "--cgroups=split"),
        unit(
            "\(oneshot) | ExecStart=sudo docker run -d app | ExecStop=stop",
            flags: "--check-command true", "starts a container outside"),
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
        arguments: [restartPolicies, composeFiles, singleUnits, relatedUnits, orders].flatMap { $0 }
    )
    func warnings(_ machine: Case) throws {
        func properties(_ unit: String) -> BusValue {
            let settings = machine.units[unit] ?? UnitName(unit).flatMap { machine.units[$0.stem] }
            return settings.map(Self.properties) ?? .list([])
        }
        let options = try ServiceOptions(parse(Self.words(machine.flags)))
        let warnings = UnitWarnings(
            units: options.units.map { UnitSettings($0, properties($0.description)) },
            options: options, properties: properties, readFile: { machine.files[$0] }
        ).all
        try #require(warnings.count == machine.expected.count, "\(warnings)")
        for (warning, part) in zip(warnings, machine.expected) { #expect(warning.contains(part)) }
    }

    @Test("only a unit that is certain to leave its container running is refused")
    func certainDangers() throws {
        let (policy, stop) = ("restart policy", "ExecStop=")
        let cases: [(settings: String, cleanup: String?, String?)] = [
            ("ExecStart=docker run --restart unless-stopped a | ExecStop=stop", "stop", policy),
            ("ExecStart=docker run --restart=on-failure:3 a | ExecStop=stop", nil, policy),
            (
                "ExecStart=docker start a | ExecStartPost=docker update --restart always a", "",
                policy
            ),
            ("ExecStart=docker run --restart $POLICY a | ExecStop=stop", nil, nil),
            (
                "ExecStart=docker run -d --restart always --name a a | ExecStop=stop | "
                    + "ExecStartPost=docker update --restart no a", nil, nil
            ),
            ("ExecStart=docker start -a web | ExecStop=stop", nil, nil),
            ("ExecStart=podman run --restart always --cgroups=split a", nil, nil),
            ("ExecStart=docker run a", nil, stop), ("ExecStart=docker start -a web", nil, stop),
            ("ExecStart=docker compose up", nil, stop), ("ExecStart=podman run a", nil, stop),
            ("ExecStart=sh -c 'docker run a|logger'", nil, stop),
            ("\(Self.oneshot) | ExecStart=docker run -d a", nil, stop),
            ("ExecStart=docker run a", "/srv/tidy", nil),
            ("ExecStart=sh -c 'docker run a' | ExecStop=stop", nil, nil),
            ("ExecStart=sh -c 'docker run --rm migrate; server'", nil, nil),
            ("\(Self.oneshot) | ExecStart=docker run --rm job", nil, nil),
            ("ExecStartPre=docker compose up migrate | ExecStart=server", nil, nil),
            ("ExecStartPre=docker start -a migrate | ExecStart=server", nil, nil),
            ("ExecStartPre=docker compose up db -d | ExecStart=server", nil, stop),
        ]
        for (settings, cleanup, expected) in cases {
            let danger = try Self.analysis(settings).certainDanger(cleanup: cleanup)
            #expect(
                danger.map { $0.contains(expected ?? "") } == expected.map { _ in true },
                "\(settings)")
        }
    }

    @Test("a restart policy in a Compose file is certain only for a service that the unit starts")
    func certainComposePolicies() throws {
        let web = "services:\n  db:\n    image: db\n  web:\n"
        let always = web + "    restart: always\n"
        let cases: [(arguments: String, file: String, override: String, isCertain: Bool)] = [
            ("-d", always, "", true), ("--build web", always, "", true),
            ("-d >/dev/null", always, "", true),
            ("--no-deps db", always, "", false), ("", web, always, true),
            ("", always, web + "    restart: 'no'", false),
            ("", always + "    profiles: [debug]", "", false),
            ("", web + "    labels:\n      restart: always", "", false),
            ("", web + "    restart: ${POLICY}", "", false),
            ("", "x-all: &all\n  restart: always\n\(web)    <<: *all", "", true),
            ("web", "services:\n  web: {image: a, restart: always}", "", true),
            ("", #"{"services": {"a": {"image": "a", "restart": "always"}}}"#, "", true),
        ]
        for (arguments, file, override, isCertain) in cases {
            let analysis = try Self.analysis(
                "ExecStop=stop | ExecStart=docker compose up \(arguments)",
                files: ["/compose.yml": file, "/compose.override.yml": override])
            #expect((analysis.certainDanger(cleanup: nil) != nil) == isCertain, "\(file)")
        }
    }

    private static func analysis(_ settings: String, files: [String: String] = [:]) throws
        -> ContainerAnalysis
    {
        let unit = UnitSettings(try #require(UnitName("app")), properties(settings))
        return ContainerAnalysis(of: unit) { files[$0] }
    }

    /// Converts settings to the form in which systemd reports them.
    ///
    /// If a key occurs twice, the first value counts.
    private static func properties(_ settings: String) -> BusValue {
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
