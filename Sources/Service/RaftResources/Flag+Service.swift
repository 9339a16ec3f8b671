package import RaftCommandLine
internal import RaftGuard

// The flags that describe the service, which `raftd` accepts and `raftctl init` passes on to it.
extension Flag {
    package static let unit = Flag(
        "--unit", .required("NAME"),
        "run this systemd service on the leader only, instead of a command. You can repeat "
            + "this option. It needs root, and a drop-in for the unit, which raftctl init writes")
    package static let floatingAddress = Flag(
        "--floating-ip", .required("ADDRESS"),
        "keep this IPv4 or IPv6 address on whichever machine leads. Write it as "
            + "ADDRESS[/PREFIX][%INTERFACE]. You can repeat this option (default interface: the "
            + "one whose subnet contains the address)")
    package static let onChange = Flag(
        "--on-change", .required("COMMAND"),
        "run this shell command whenever the leader changes. Its environment has "
            + "RAFT_LEADER, RAFT_LEADER_ADDRESS, RAFT_TERM and RAFT_REASON", mayBeEmpty: true)
    package static let standby = Flag(
        "--standby",
        "start the command in advance on every peer, so that it can warm up before a "
            + "failover. It gets RAFT_STANDBY=1 and no RAFT_TERM. Once it is ready, it must run "
            + "raftctl lead or send POST /lead to RAFT_SOCKET, which waits until this peer leads "
            + "and returns the term")
    package static let onExit = Flag(
        "--on-exit", .choice(ExitPolicy.allCases.map(\.rawValue)),
        "what to do when the service exits by itself: restart it here, resign so that "
            + "another machine runs it, or make raftd exit too (default restart; with --unit, "
            + "resign)")
    package static let grace = Flag(
        "--grace", .required("TIME"),
        "the stop timeout: how long the service's processes may take to exit before they "
            + "are killed (default 10s). Without this option, a unit gets its own TimeoutStopSec= "
            + "for a planned stop, and 10s after a failed health check. When the lease is running "
            + "out, the service gets only a sixth of the election timeout, but at least 50 ms")
    package static let stopSignal = Flag(
        "--stop-signal", .required("SIGNAL"),
        "the signal that asks the command and all of its processes to exit (default "
            + "SIGTERM). For example, nginx expects SIGQUIT, and PostgreSQL expects SIGINT")
    package static let stopMainFirst = Flag(
        "--stop-main-first",
        "send the stop signal only to the command's main process, so that it can let its "
            + "workers finish. Once it has exited, any other processes get the signal and the "
            + "rest of the stop timeout")
    package static let cleanup = Flag(
        "--cleanup", .required("COMMAND"),
        "run this shell command each time the service has ended, for example to unmount a "
            + "disk. It also runs when raftd starts, before the peer listens. A cleanup that "
            + "fails is retried until it succeeds",
        mayBeEmpty: true)
    package static let checkCommand = Flag(
        "--check-command", .required("COMMAND"),
        "the health check: a shell command that tests whether the service works. It fails "
            + "if its exit status is not 0, and raftd then logs its output", mayBeEmpty: true)
    package static let checkOn = Flag(
        "--check-on", .choice(HealthCheckScope.allCases.map(\.rawValue)),
        "which peers run the health check (default leader). Use all if the server runs on "
            + "every machine and only the floating address moves. Each peer then tests its own "
            + "machine, and the address goes to one that passes")
    package static let checkInterval = Flag(
        "--check-interval", .required("TIME"),
        "how long to wait after one health check before starting the next (default 1s). With "
            + "--check-on all, the time counts from the start of the previous check. Until the "
            + "first pass after a move or a start, extra checks may run in between, whose failures "
            + "do not count"
    )
    package static let checkTimeout = Flag(
        "--check-timeout", .required("TIME"),
        "how long the health check may take before it counts as failed (default 1s)")
    package static let checkFailures = Flag(
        "--check-failures", .required("N"),
        "stop the service after this many failed health checks in a row (default 3)")
    package static let checkGrace = Flag(
        "--check-grace", .required("TIME"),
        "the start period: failed health checks do not count for this long after the "
            + "command has started or the unit has become active (default 10s). The first check "
            + "that passes ends the period early, unless the service is marked as failing on some "
            + "peer")
}
