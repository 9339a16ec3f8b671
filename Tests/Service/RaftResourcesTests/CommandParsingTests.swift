import Testing

@testable import RaftResources

@Suite("How the command lines of a unit are understood")
struct CommandParsingTests {
    /// Returns each program's words with commas between them, in parentheses if it is wrapped.
    private func programs(in line: [String], files: [String: String] = [:]) -> [String] {
        var parser = ShellCommandParser(
            variables: ["A": "1 2", "B_2": "b"], readFile: { files[$0] })
        return parser.commands(in: line).map { command in
            let text = command.words.joined(separator: ",")
            return command.isWrapped ? "(\(text))" : text
        }
    }

    private func docker(_ line: String, variables: [String: String] = [:]) -> DockerCommand? {
        let words = line.split(separator: " ").map(String.init)
        return DockerCommand(
            SimpleCommand(words: words, directory: "/srv", variables: variables, isWrapped: false))
    }

    @Test("a script is split into programs and words as a shell would split it")
    func scripts() {
        let cases: [(script: String, [String])] = [
            (#"a b\ c \;"#, ["a,b c,;"]), ("a b\\\nc", ["a,bc"]), ("a b#c # d", ["a,b#c"]),
            ("a 'b c'd \"\"", ["a,b cd,"]), ("(a); b", ["(a)", "b"]), ("a | b", ["(a)", "(b)"]),
            ("a; exec b; c", ["(a)", "b", "c"]), ("C=1 D=2; a $C$D", ["a,12"]), ("=1 a", ["=1,a"]),
            ("a $A", ["a,1,2"]), ("a x$A", ["a,x1 2"]), ("a ${B_2}c $$B_2", ["a,bc,b"]),
            ("a ${B_2:-c} $NONE", ["a,${B_2:-c},$NONE"]), ("a '$NONE b'", ["a,$NONE b"]),
            ("a 2>&1", ["a,2>&1"]), ("a &>log", ["a,>log"]), ("a & b", ["(a)", "b"]),
        ]
        for (script, expected) in cases {
            #expect(programs(in: ["bash", "-c", script]) == expected, "\(script)")
        }
    }

    @Test("the lines of a here-document are commands only if a shell reads them")
    func hereDocuments() {
        let cases: [(script: String, [String])] = [
            ("cat <<END\ndocker run -d x\nEND\nexec b", ["(cat)", "b"]),
            ("cat << 'END' >f\ndon't\nEND\nexec b", ["(cat,>f)", "b"]),
            ("cat<<-\"END\" | tee f\n\tx\n\tEND\nexec b", ["(cat)", "(tee,f)", "b"]),
            ("a <<A <<B\nx\nA\ny\nB\nb", ["(a)", "(b)"]),
            ("sh <<END\nb\nEND", ["(sh)", "(b)", "(END)"]),
            ("cat <<END | su app\nb\nEND", ["(cat)", "(su,app)", "(b)", "(END)"]),
            ("sh x\ncat <<END\nb\nEND", ["(sh,x)", "(cat)"]),
            ("a <<<b\nc\nb", ["(a,<<<b)", "(c)", "(b)"]),
            ("a '<<b'\nc\nb", ["(a,<<b)", "(c)", "(b)"]),
            ("((n = 1<<2))\nexec b", ["(n,=,1)", "b"]), ("n=$(( (a) << b ))\nexec b", ["b"]),
        ]
        for (script, expected) in cases {
            #expect(programs(in: ["sh", "-c", script]) == expected, "\(script)")
        }
    }

    @Test("only a shell's -c, or a shell script with a path, is looked into")
    func nestedPrograms() {
        let files = [
            "/srv/c": "exec b", "/start": "#!/bin/sh\nexec b", "/notes": "# run by /bin/sh\nexec b",
            "/docker": "#!/bin/sh\nexec b",
        ]
        let cases: [(line: String, [String])] = [
            ("server -c b", ["server,-c,b"]), ("sh -ec b", ["(b)"]),
            ("sh -e /srv/c", ["sh,-e,/srv/c", "b"]),
            ("bash --norc /srv/c", ["bash,--norc,/srv/c", "b"]),
            ("/start", ["/start", "b"]), ("start", ["start"]), ("/docker run", ["/docker,run"]),
            ("/notes", ["/notes"]), ("echo sh -c b", ["echo,sh,-c,b"]),
            ("nice -n 5 docker run", ["docker,run"]), ("timeout 5 server", ["(timeout,5,server)"]),
        ]
        for (line, expected) in cases {
            let words = line.split(separator: " ").map(String.init)
            #expect(programs(in: words, files: files) == expected)
        }
    }

    @Test("an option's value may follow it, or be attached with or without =")
    func options() {
        for line in [
            "-f a x", "-fa x", "-f=a x", "-df a x", "--file a x", "--file=a x", "$O -f a x",
        ] {
            let arguments = ToolArguments(docker: line.split(separator: " ").map(String.init)[...])
            #expect(
                arguments.values(of: "-f", "--file") + arguments.operands == ["a", "x"], "\(line)")
        }
    }

    @Test("a Docker command is recognized with the containers that it names")
    func containers() {
        let cases: [(line: String, [String]?)] = [
            ("/etc/init.d/docker start", nil), ("docker pull app", nil), ("git run app", nil),
            ("docker compose start", []), ("docker run", []), ("docker start -ai a b", ["a", "b"]),
            ("docker run -a stdout --name web app", ["web"]), ("docker update web", ["web"]),
        ]
        for (line, expected) in cases { #expect(docker(line)?.containers == expected, "\(line)") }
    }

    @Test("the restart policy comes from the files that Compose would read")
    func composeFiles() {
        let always = "web:\n  restart: always"
        let plain = ["/srv/compose.yml": "", "/srv/a.yml": always, "/srv/b.yml": ""]
        let cases: [(flags: String, variable: String?, files: [String: String], hasPolicy: Bool)] =
            [
                ("", "b.yml:a.yml", [:], true), ("-f b.yml", "a.yml", [:], false),
                ("-f gone.yml --file=/srv/a.yml", nil, [:], true),
                ("", nil, ["/srv/compose.override.yml": always], true),
                ("", nil, ["/srv/docker-compose.yml": always], false),
                ("--project-directory /opt", nil, ["/opt/compose.yaml": always], true),
                ("", nil, ["/srv/compose.yml": always, "/srv/.env": "COMPOSE_FILE=b.yml"], false),
            ]
        for (flags, variable, files, hasPolicy) in cases {
            let variables = variable.map { ["COMPOSE_FILE": $0] } ?? [:]
            let project = docker("docker compose \(flags) up", variables: variables)?.project
            let outline = project?.outline { files[$0] ?? plain[$0] }
            #expect(outline?.hasRestartPolicy(startingOnly: []) == hasPolicy, "\(flags) \(files)")
        }
    }
}
