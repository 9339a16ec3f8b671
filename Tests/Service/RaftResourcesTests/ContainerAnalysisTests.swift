import Raft
import RaftJSON
import RaftPOSIX
import Testing

@testable import RaftResources

@Suite("What the commands of a unit say about its containers")
struct ContainerAnalysisTests {
    private static let oneshot = "Type=oneshot | RemainAfterExit=1"

    private static func analysis(
        _ settings: String, cleanup: String? = nil, files: [String: String] = [:]
    ) throws -> ContainerAnalysis {
        let unit = UnitSettings(try unitName("app"), UnitWarningsTests.properties(settings))
        return ContainerAnalysis(of: unit, cleanup: cleanup) { files[$0] }
    }

    @Test("a restart policy is found wherever the unit gives it to Docker or Podman")
    func restartPolicies() throws {
        let files = [
            "/etc/app": "# Docker\nPOLICY=\"always\"\n",
            "/start": "#!/bin/sh\n# It's new\nexec docker run \\\n --restart always app",
            "/loop": "#!/bin/sh\n/loop", "/perl": "#!/usr/bin/perl\ndocker run --restart always a",
        ]
        let withPolicy = [
            "/usr/bin/docker run --restart unless-stopped --name web app",
            "docker -H unix:///d container create --restart=always app",
            "docker run -dp 80:80 -v/a:/b --init $MORE --restart on-failure:3 app",
            "sh -ec 'docker rm app; exec docker run -u $(id -u) --restart \"al\"ways a'",
            "env A=1 docker run --restart always app", "/start",
            "docker run $OPTIONS app | Environment=OPTIONS=--restart=always",
            "docker run --restart=${POLICY} app | EnvironmentFiles=/etc/app",
            "docker start a | ExecStartPost=docker update --restart always a",
            "podman run --restart always a", "podman run --restart always --cgroups=split a",
        ]
        let without = [
            "docker run --restart no app", "docker run --rm app server --restart always", "/loop",
            "sh -c 'echo docker run --restart always app'", "docker run --restart $P a", "/perl",
            "docker run -d --restart always a | ExecStartPost=docker update --restart no a",
        ]
        for start in withPolicy + without {
            let warning = try Self.analysis("ExecStart=\(start)", files: files)
                .restartPolicyWarning
            #expect((warning != nil) == withPolicy.contains(start), "\(start)")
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
            #expect(
                (analysis.restartPolicyWarning != nil) == isCertain, "\(file)"
            )
        }
    }

    @Test("a lasting container needs an ExecStop=, and in Docker also a name")
    func missingStopsAndNames() throws {
        let cases: [(settings: String, remedy: String?, isNameless: Bool)] = [
            ("ExecStart=docker run a", "a --name", true),
            ("ExecStart=docker run a | ExecStop=stop", nil, true),
            ("ExecStart=docker run --cidfile /id a | ExecStop=stop", nil, false),
            ("ExecStart=docker run $OPTIONS a | ExecStop=stop", nil, false),
            ("ExecStart=docker run -d --name app-$HOST a | ExecStop=stop", nil, true),
            ("ExecStart=docker -H tcp://b run --name a a | ExecStop=stop", nil, true),
            ("ExecStart=docker start -a web", "docker stop web", false),
            ("ExecStart=docker compose up", "docker compose down", false),
            ("ExecStart=podman run --replace --name web a", "podman stop web", false),
            ("ExecStart=podman run a | ExecStop=stop", nil, false),
            ("ExecStart=podman run --cgroups split a", nil, false),
            ("ExecStart=sh -c 'docker run a|logger'", "a --name", true),
            ("\(Self.oneshot) | ExecStart=docker run -d a", "a --name", true),
            ("\(Self.oneshot) | ExecStart=docker run --rm job", nil, false),
            ("ExecStart=sh -c 'docker run --rm migrate; server'", nil, false),
            ("ExecStartPre=docker compose up migrate | ExecStart=server", nil, false),
            ("ExecStartPre=docker start -a migrate | ExecStart=server", nil, false),
            ("ExecStartPre=docker compose up db -d | ExecStart=server", "compose down", false),
        ]
        for (settings, remedy, isNameless) in cases {
            let analysis = try Self.analysis(settings)
            let isExpected = analysis.missingStopWarning?.contains(remedy ?? "") ?? false
            #expect(isExpected == (remedy != nil), "\(settings)")
            #expect(analysis.hasNamelessContainer == isNameless, "\(settings)")
        }
    }

    @Test("a cleanup that cannot end a container does not count as its end")
    func cleanups() throws {
        let cases = [
            ("true", false), ("sync; umount /a", false), ("/srv/tidy", true),
            ("docker kill a", true),
        ]
        for (cleanup, counts) in cases {
            #expect(
                try Self.analysis("ExecStart=a", cleanup: cleanup).mayCleanupEndContainer == counts)
        }
    }

    @Test("a container is certain to be the unit's only if it is the service, or the unit stops it")
    func claims() throws {
        let script = "#!/bin/sh\ncase $1 in\na) docker stop a;;\nb) docker stop b;;\nesac"
        // A question mark follows a container that must also have started during the run.
        let cases: [(settings: String, cleanup: String?, [String])] = [
            ("ExecStart=docker run --name a --link b image", nil, ["a"]),
            ("ExecStart=sh -c 'docker start b; docker start -a a'", nil, ["a", "b?"]),
            ("ExecStartPre=docker start b | ExecStartPost=docker run --name a i", nil, ["a?"]),
            ("ExecStartPre=docker stop b | ExecStop=docker stop -t 2 a", nil, ["a"]),
            ("ExecStop=docker rm b | ExecStopPost=docker rm -f a", nil, ["a"]),
            ("ExecStop=docker kill -s HUP b | ExecStopPost=docker kill a", nil, ["a"]),
            ("ExecStop=docker stop a b | ExecStopPost=docker start b", nil, ["a"]),
            ("ExecStop=docker stop $A $B | Environment=A=a", nil, ["a"]),
            ("ExecStop=docker -H tcp://b stop a", nil, []),
            ("ExecStop=/control a", nil, ["a?", "b?"]),
            ("ExecStart=server", "docker rm -f a", ["a?"]),
        ]
        for (settings, cleanup, expected) in cases {
            let claims = try Self.analysis(settings, cleanup: cleanup, files: ["/control": script])
                .claims
            let found = ["a", "b"].compactMap { name in
                let own = claims.filter { $0.selector == .name(name) }
                return own.isEmpty ? nil : name + (own.contains(where: \.isCertain) ? "" : "?")
            }
            #expect(found == expected, "\(settings)")
        }
    }

    @Test("a Compose command claims only the containers that Compose has created for it")
    func composeClaims() throws {
        let files = [
            "/srv/app/compose.yml": "", "/srv/named/compose.yml": "name: 'shop'",
            "/srv/env/compose.yml": "", "/srv/env/.env": "COMPOSE_PROJECT_NAME=shop\r\n",
            "/srv/app/start": "#!/bin/sh\ncd \"$(dirname \"$0\")\"\ndocker compose up",
        ]
        let up = "docker compose -f /srv/app/compose.yml up"
        // The labels are the project, its file, the service, and whether it is a one-off job.
        let cases: [(start: String, labels: String, isClaimed: Bool)] = [
            (up, "app /srv/app/compose.yml web False", true),
            (up, "app /srv/app/db.yml db False", false),
            (up, "test /srv/app/compose.yml web False", false),
            (up, "app /opt/app/compose.yml web False", false),
            (up, "app /srv/app/compose.yml web True", false),
            ("\(up) web", "app /srv/app/compose.yml db False", false),
            ("/srv/app/start", "app /srv/app/compose.yml web False", true),
            ("docker-compose -p Shop up", "shop /old/compose.yml web False", true),
            ("sh -c 'cd /srv/named; docker compose up'", "shop /srv/named/compose.yml a b", true),
            ("sh -c 'cd /srv/env; docker compose up'", "shop /srv/env/compose.yml a b", true),
            ("sh -c 'cd /srv/env; docker compose up'", "env /srv/env/compose.yml a b", false),
        ]
        for (start, labels, isClaimed) in cases {
            let words = labels.split(separator: " ").map(String.init)
            let keys = [
                "project", "project.config_files", "service", "oneoff", "project.working_dir",
            ]
            let fields = zip(keys, words + [words[1].parentDirectory])
                .map { #""com.docker.compose.\#($0)": "\#($1)""# }.joined(separator: ",")
            let entry = #"{"Id": "1", "Names": ["/c"], "Labels": {\#(fields)}}"#
            let container = try #require(Container(JSONParser.parseValue(Array(entry.utf8))))
            let claims = try Self.analysis("ExecStart=\(start)", files: files).claims
            let isFound = claims.contains { $0.matches(container) }
            #expect(isFound == isClaimed, "\(start): \(labels)")
        }
    }

    @Test(
        "a monitor of Podman shows its own container, but not one in which it only runs a command",
        .needsRight(to: .createNamespaces))
    func podmanMonitors() async {
        await #expect(processExitsWith: .success) {
            let scope = "machine.slice/libpod-12ab.scope"
            for (flag, isKilled) in [("-s", true), ("-e", false)] {
                let rig = try UnitRig(processes: ["conmon", "server@\(scope)/container"])
                let words = ["conmon", "-c", "12ab", "-n", "app", flag, ""]
                try rig.machine.write(
                    "/proc/\(FakeMachine.firstProcess)/cmdline", words.joined(separator: "\0"))
                try rig.machine.write("/proc/thread-self/children")
                try rig.machine.write("/sys/fs/cgroup/\(scope)/cgroup.events", "populated 1\n")
                _ = UnitContainers(of: try InstalledUnit(unitName("app")), cleanup: nil).kill(
                    until: .now)
                #expect(
                    (rig.machine.read("/sys/fs/cgroup/\(scope)/cgroup.kill") == "1") == isKilled)
            }
        }
    }
}
