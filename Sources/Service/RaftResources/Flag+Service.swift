package import RaftCommandLine
internal import RaftGuard

// The flags that describe the service, which `raftd` accepts and `raftctl init` passes on to it.
extension Flag {
    package static let unit = Flag(
        "--unit", .required("NAME"),
        "run this systemd service on the leader only, in place of a command; may be repeated. It "
            + "needs root, and a drop-in that raftctl init writes")
    package static let floatingAddress = Flag(
        "--floating-ip", .required("ADDRESS"),
        "keep this IPv4 or IPv6 address on the leader, written as ADDRESS[/PREFIX][%INTERFACE]; may "
            + "be repeated (default interface: the one whose network contains the address)")
    package static let onChange = Flag(
        "--on-change", .required("COMMAND"),
        "run in a shell on every change of leader, with RAFT_LEADER, RAFT_LEADER_ADDRESS, "
            + "RAFT_TERM and RAFT_REASON in its environment", mayBeEmpty: true)
    package static let standby = Flag(
        "--standby",
        "start the command at once on every peer, with RAFT_STANDBY=1 and without RAFT_TERM. When "
            + "it is warm, it waits for the lease and its term with raftctl lead, or POST /lead on "
            + "RAFT_SOCKET")
    package static let onExit = Flag(
        "--on-exit", .choice(ExitPolicy.allCases.map(\.rawValue)),
        "what to do when the command exits by itself: restart it, resign the leadership, or exit "
            + "as well (default restart; with --unit, resign)")
    package static let grace = Flag(
        "--grace", .required("TIME"),
        "how long the command, with everything that it started, may take to exit after the stop "
            + "signal (default 10s; a unit has its own time, except after a failed check). When the "
            + "lease runs out, it has a sixth of the election timeout, and at least 50 ms")
    package static let stopSignal = Flag(
        "--stop-signal", .required("SIGNAL"),
        "the signal that asks the command, and everything that it started, to exit (default "
            + "SIGTERM). nginx expects SIGQUIT, PostgreSQL SIGINT")
    package static let stopMainFirst = Flag(
        "--stop-main-first",
        "send the stop signal to the command's main process only, which lets its workers finish. "
            + "When it has exited, the others get the signal, and the rest of --grace")
    package static let cleanup = Flag(
        "--cleanup", .required("COMMAND"),
        "run in a shell after each end of the command, and before this peer first listens; for "
            + "example, to unmount a disk. If it fails, it is repeated until it succeeds",
        mayBeEmpty: true)
    package static let checkCommand = Flag(
        "--check-command", .required("COMMAND"),
        "run in a shell to check whether the command works. If the status is not 0, the check has "
            + "failed, and the log shows its output", mayBeEmpty: true)
    package static let checkOn = Flag(
        "--check-on", .choice(HealthCheckScope.allCases.map(\.rawValue)),
        "which peers run the check. Use all for a server that runs on every machine: the check "
            + "tests its own machine, and the address goes to a peer that passes (default leader)")
    package static let checkInterval = Flag(
        "--check-interval", .required("TIME"), "how often to run the check (default 1s)")
    package static let checkTimeout = Flag(
        "--check-timeout", .required("TIME"), "how long the check may take (default 1s)")
    package static let checkFailures = Flag(
        "--check-failures", .required("N"),
        "how many failures in a row end the command (default 3)")
    package static let checkGrace = Flag(
        "--check-grace", .required("TIME"),
        "how long failures do not count after the command has started, or a unit has become active "
            + "(default 10s). The first pass ends this time early, unless the service is marked "
            + "as failing on some peer")
}
