import RaftPOSIX
import Testing

@testable import RaftResources

@Suite("Whether another user can replace a script that root runs")
struct RootScriptTests {
    private static let scripts = [
        "/opt/calls": "#!/bin/sh\nDIR=${DIR:-/app}\nif true; then \"$DIR/x\" || exit; fi\n",
        "/opt/sources": "#!/usr/bin/env bash\n. /app/x\n", "/opt/plain": "/opt/calls\n",
        "/opt/venv": "#!/app/python\n",
        "/opt/loop": String(repeating: "/opt/loop; A=$A$A.\n", count: 20),
        "/opt/reads": """
        #!/bin/bash
        files=(/app/a /app/b)
        f=/app/pid
        [[ -e $f && $f -nt /app/b ]] && echo $((1 + 2)) &>/app/log
        case $1 in /app/a|/app/b) true;; /app/*) false;; esac
        cat <<-END >/app/log
        /app/x
        \tEND
        curl -o \\
            /app/x # ; /app/x
        """,
    ]

    private func runsFileOfApp(_ command: String) -> Bool {
        var scope = ShellScope()
        scope.assign(["PATH=/bin"])
        let analysis = ShellAnalysis(command, in: scope, maximumScriptDepth: 4) {
            Self.scripts[$0] ?? ($0.hasPrefix("/bin/") ? "" : nil)
        }
        return analysis.filesRunAsRoot.contains { $0.isAtOrBelow("/app") }
    }

    @Test("a program or a script is found wherever a command names it")
    func exposedCommands() {
        let commands = [
            "/app/x", "'/app/my x' -v", "true && /app/x", "true; /app/x", "echo | /app/x",
            "! /app/x", "(/app/x)", "{ /app/x; }", ">/dev/null 2>&1 A=1 /app/x", "exec /app/x",
            "test \"$(/app/x)\" = ok", "[ `/app/x` ]", "cd /app && ./x", "cd /app; sh x",
            "X=/app/x; $X", "PATH=/app:$PATH curl", "export PATH=/app:/bin; curl", "eval /app/x",
            "for f in /app/*; do $f; done", "case a in a) /app/x;; esac", ". /app/x",
            "sh /app/x", "bash -euo pipefail /app/x", "sh -ec 'true; /app/x'", "sh </app/x",
            "cat /app/x | sh", "sh -c '\"$@\"' sh /app/x", "busybox sh /app/x", "/app/bin/sh -c :",
            "python3 /app/x", "/bin/python3.11 -u -W ignore /app/x", "cd /app; python3 -m x",
            "perl -w -Mstrict /app/x", "ruby /app/x", "node /app/x", "php -f /app/x",
            "php -d a=1 /app/x", "awk -F : -f /app/x", "java -Xmx9m -jar /app/x", "run-parts /app",
            "timeout -k 1 -s KILL 2 /app/x", "env -u A B=1 nice -n 5 python3 /app/x",
            "env -C /app ./x", "flock -w 1 /run/l /app/x", "flock /run/l -c /app/x",
            "ip netns exec blue /app/x", "/app/timeout 1 true", "sudo /app/x", "su -c /app/x",
            "runuser -u root -- /app/x", "systemd-run -qP --wait /app/x",
            "systemd-run --uid=root /app/x", "systemd-run --uid 0 --gid app /app/x",
            "systemd-run /app/x --uid=app", "systemd-run --uid=app true; /app/x",
            "systemd-run --uid=app echo $(/app/x)", "/opt/calls", "/opt/sources", "/opt/plain",
            "/opt/venv", "/opt/loop; /app/x",
        ]
        #expect(commands.filter { !runsFileOfApp($0) } == [])
    }

    @Test("a file that is only data, or that another user runs, does not count")
    func harmlessCommands() {
        let commands = [
            "test -x /app/x", "curl -fsS --unix-socket /app/s localhost >/app/log 2>>/app/log",
            "kill -0 $(cat /app/pid)", "grep -q ok </app/x", "cat /app/x | grep ok", "rm -f /app/x",
            "echo '; /app/x $(/app/x)'", "command -v /app/x", "cd /app && curl localhost",
            "PATH=$PATH:/app curl", "PATH=/app true; curl", "flock /app/lock true", "$UNKNOWN/x",
            "sh -c 'cat $1' sh /app/x", "python3 -c 'import sys' /app/x", "python3 /opt/a /app/x",
            "python3 - /app/x", "perl -ne 'exit 1' /app/x", "awk '/a/' /app/x",
            "docker exec web /app/x", "ssh db2 /app/x", "timeout 1 cat /app/x",
            "systemd-run -qP --wait --collect --uid=app /app/x",
            "timeout 5 systemd-run --uid app sh -c 'echo $(/app/x); /app/x'",
            "systemd-run -p User=app /opt/calls", "systemd-run -p DynamicUser=yes /app/x",
            "runuser -u app -- /app/x", "su - app -c /app/x", "sudo -u app /app/x",
            "setpriv --reuid=app /app/x", "/opt/reads", "/opt/loop",
            String(repeating: "$(", count: 10_000), String(repeating: "env ", count: 1_000),
        ]
        #expect(commands.filter(runsFileOfApp) == [])
    }

    @Test(
        "a file is exposed if another user can change it, or anything that leads to it",
        .needsRight(to: .createNamespaces))
    func paths() async {
        await #expect(processExitsWith: .success) { try Self.checkPaths() }
    }

    /// Returns a machine with the script `/srv/a/x`, and with three groups besides that of root.
    ///
    /// Group 1 is the primary group of `app`, which is also in group 2. Only root is in group 3.
    private static func machine() throws -> FakeMachine {
        let machine = try FakeMachine(emptying: ["/etc"])
        try machine.write("/etc/passwd", "root:x:0:0::/:\napp:x:1:1::/:\n")
        try machine.write("/etc/group", "root:x:0:\napp:x:1:\nweb:x:2:root,app\nstaff:x:3:root\n")
        try machine.shell("umask 022; mkdir /srv/a; echo true >/srv/a/x")
        return machine
    }

    private static func weakness(of command: String = "/srv/a/x") -> String? {
        RootScripts([command], directory: "/", environment: []).findExposure()
            .map { "\($0.weakness.path) \($0.weakness.cause)" }
    }

    private static func checkPaths() throws {
        let everybody = "can be written by every user"
        let cases: [(setUp: String, weakness: String?)] = [
            ("true", nil), ("chown 1 a/x; chmod 555 a/x", "/srv/a/x belongs to app"),
            ("chown 7 a", "/srv/a belongs to the user 7"), ("chmod o+w .", "/srv \(everybody)"),
            ("chmod o+w a/x", "/srv/a/x \(everybody)"), ("chgrp 1 a a/x", nil),
            ("chgrp 1 a; chmod g+w a", "/srv/a can be written by the group app"),
            ("chgrp 2 a/x; chmod g+w a/x", "/srv/a/x can be written by the group web"),
            ("chgrp 3 a; chmod g+w a a/x", nil), ("chmod 1777 a", nil),
            ("chmod 1777 a; chown 1 a", "/srv/a belongs to app"), ("rm a/x", nil),
            ("chmod 1777 a; rm a/x", "/srv/a \(everybody)"),
            ("chmod 1777 .; rm -r a", "/srv \(everybody)"),
            ("mv a b; ln -s b a; chown -h 1 a", nil), ("ln -sf y a/x; ln -s x a/y", nil),
            ("mv a b; ln -s b a; chown -h 1 a; chmod 1777 .", "/srv \(everybody)"),
            ("mv a/x y; ln -s ../y a/x; chown 1 y", "/srv/y belongs to app"),
            (
                "mkdir b; mv a/x y; ln -s /srv/y b; ln -s ../b/y a/x; chown 1 b",
                "/srv/b belongs to app"
            ),
            ("echo 'sh </dev/null' >a/x", nil), ("rm a/x; mkfifo a/x", nil),
            ("echo 'run-parts /srv/a' >a/x; touch a/y; chown 1 a/y", "/srv/a/y belongs to app"),
        ]
        for (setUp, expected) in cases {
            try machine().shell("umask 022; cd /srv; \(setUp)")
            #expect(weakness() == expected, "\(setUp)")
        }

        // Looking into this directory would mount a disk that the leader may be using.
        let machine = try machine()
        try machine.shell("chown 1 /srv/a/x")
        try machine.write("/proc/self/mounts", "systemd-1 /srv/a autofs rw 0 0\n")
        #expect(weakness() == nil)
    }

    @Test(
        "an access control list counts for the users and groups that it lets write",
        .needsRight(to: .createNamespaces), .needs("python3"))
    func accessControlLists() async {
        await #expect(processExitsWith: .success) { try Self.checkAccessControlLists() }
    }

    private static func checkAccessControlLists() throws {
        // Each entry has a tag, rights and an id. The tags 2 and 8 name a user and a group, 4 is
        // the file's group, and 16 is the mask.
        let cases: [(entries: String, weakness: String?)] = [
            ("(2,7,1),(4,5,0),(16,7,0)", "has an access control list that lets app write"),
            ("(2,7,1),(4,5,0),(16,5,0)", nil), ("(2,5,1),(4,5,0),(8,7,3),(16,7,0)", nil),
            ("(4,5,0),(8,7,2),(16,7,0)", "can be written by the group web"),
            ("(2,5,1),(4,7,0),(16,7,0)", "can be written by the group app"),
        ]
        for (entries, expected) in cases {
            try machine().shell(
                """
                chgrp 1 /srv/a/x; python3 -c 'import os, struct
                entries = [struct.pack("<HHI", *e) for e in [(1,7,0),\(entries),(32,5,0)]]
                os.setxattr("/srv/a/x", "system.posix_acl_access", b"\\2\\0\\0\\0" + b"".join(entries))'
                """)
            #expect(weakness() == expected.map { "/srv/a/x \($0)" }, "\(entries)")
        }
    }
}
