import Testing

@testable import RaftResources

@Suite("Whether a health check could pass by finding the peer's own processes")
struct PeerProcessesTests {
    private static let scripts = [
        "/opt/watch_nginx": "#!/bin/bash\nps ax | grep -v -e bash -e grep | grep -q nginx\n",
        "/opt/alive": "#!/bin/sh\n# Not `pgrep -f alive`.\npgrep -f nginx >/dev/null\n",
        "/opt/has": "#!/bin/sh\nn=$(pgrep -cf \"$1\")\n[ $n -gt 0 ]\n",
    ]

    /// Returns whether the check finds a peer of the cluster `haproxy` that runs this command.
    private func findsPeer(_ check: String, command: [String] = []) -> Bool {
        let daemon = ["/usr/bin/raftd", "--data-dir", "/var/lib/raft/haproxy", "--check-command"]
        return PeerProcesses(
            check: check, user: "raft", daemon: daemon + [check] + command,
            guard: ["raftd-guard", check] + command
        ).areFoundByCheck { Self.scripts[$0] }
    }

    @Test("a search that matches the arguments of raftd is recognized in its usual forms")
    func searches() {
        let checks = [
            "pgrep -f httpd", "/usr/bin/pgrep --full httpd >/dev/null 2>&1", "pgrep httpd -fl",
            "pgrep -fi 'HTTPD -k'", "pgrep -f 'python.*app.py'", "pgrep -f '[h]aproxy'",
            "pgrep -u raft -f httpd", "pgrep -P 1 -f httpd", "pgrep raft", "pgrep -u raft",
            "pkill -0 -f httpd",
            "pkill -CONT -f httpd", "pkill --signal 0 -f httpd", "timeout -s KILL 1 pgrep -f httpd",
            "curl -fs localhost && pgrep -f worker", "bash -c 'pgrep -f httpd'",
            #"test -n "$(pgrep -f httpd)""#, "[ `pgrep -fc httpd` -gt 0 ]",
            "pgrep -f httpd | grep -v $$", "if pgrep -f httpd; then exit 0; fi; exit 1",
            "ps aux | grep httpd", "ps -ef 2>&1 | grep -qw httpd", "ps -aux | egrep 'a|httpd'",
            "ps axo pid,args | grep -F 'a[1]'", "ps -eo cmd= | grep httpd | grep -v $$",
            "[ $(ps ax | grep httpd | wc -l) -gt 1 ]", "ps ax | awk '/httpd/ {n++} END {exit !n}'",
            "grep -qa httpd /proc/[0-9]*/cmdline", "/opt/watch_nginx", "/opt/has httpd",
            "sudo -u www-data pgrep -f httpd", "runuser -u app -- pgrep -f httpd",
            "busybox pgrep -f httpd",
        ]
        #expect(checks.filter { !findsPeer($0) } == [])
    }

    @Test("checks as people write them are spared if they cannot match")
    func correctChecks() {
        let checks = [
            "curl -fsS http://localhost/health | grep -q ok", "systemctl is-active --quiet nginx",
            "pg_isready -q -h localhost", "redis-cli ping | grep -q PONG", "nc -z localhost 25",
            "ss -ltnp | grep -q :80", "pidof haproxy", "killall -0 haproxy",
            "kill -0 $(cat /run/haproxy.pid)", "dig +short @localhost example.org | grep -q .",
            "docker ps -q -f name=web | grep -q .", "docker exec web pgrep -f nginx",
            "timeout 1 ssh db pgrep -f postgres", "pgrep -x haproxy && test -f /run/ready",
            "pgrep nginx", "pkill -0 nginx", "pgrep -f '[h]ttpd'", "pgrep -f '^/usr/sbin/httpd'",
            "pgrep -f 'httpd$'", "pgrep -fx '/usr/sbin/httpd -k start'", "pgrep -Af httpd",
            "pgrep -u www-data -f httpd", "pgrep -F /run/httpd.pid -f httpd", #"pgrep -f "$APP""#,
            "pgrep -af httpd | grep -v pgrep", "ps aux | grep httpd | grep -v grep",
            "ps -ef | grep -v grep | grep -q httpd", "ps aux | grep -q '[h]ttpd'",
            "ps -e | grep -q haproxy", "ps axc | grep haproxy", "ps ax o comm | grep haproxy",
            "ps -eo comm= | grep -x haproxy",
            "ps -C haproxy -o args | grep haproxy", "ps -fu www-data | grep httpd",
            "ps aux | grep '^www-data.*httpd'", "ps -p $(cat /run/a.pid) -o args= | grep httpd",
            "ps aux | grep httpd | awk '{print $11}' | grep -x httpd",
            "ps ax >/dev/null && grep -q ok /run/status", "/opt/alive", "echo pgrep -f httpd",
        ]
        #expect(checks.filter { findsPeer($0) } == [])
    }

    @Test("brackets do not help if the pattern matches the service's command")
    func serviceCommand() {
        let command = ["--", "/usr/bin/scheduler"]
        #expect(findsPeer("pgrep -f '[s]cheduler'", command: command))
        #expect(findsPeer("pgrep -f 'scheduler$'", command: command))
        #expect(!findsPeer("pgrep -f '^/usr/bin/scheduler'", command: command))
    }
}
