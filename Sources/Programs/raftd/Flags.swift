import RaftCommandLine
import RaftService
import Raft
import RaftDaemon
import RaftServer

extension Flag {
    static let configuration = Flag(
        "--config", .file,
        "the cluster; the same file for every peer (default: the file that RAFT_CONFIG names, else "
            + "cluster.json here, else /etc/raft/cluster.json)")
    static let watchConfiguration = Flag(
        "--watch-config", "reload whenever the file of --config has changed, as after SIGHUP")
    static let id = Flag(
        "--id", .required("N"),
        "the id of this peer (default: that of the peer that has an address of this machine)")
    static let directory = Flag(
        "--data-dir", .directory,
        "directory for the peer's durable state, made if it is missing (default: the unit's "
            + "STATE_DIRECTORY under systemd, else raft-data/CLUSTER/ID here)")
    static let listen = Flag(
        "--listen", .required("HOST:PORT"),
        "listen here instead of at the peer's address, for example behind a NAT")
    static let keyFile = Flag(
        "--key-file", .file,
        "the file with the cluster's keys (default: the one that the configuration names)")
    static let logLevel = Flag(
        "--log-level", .choice(LogLevel.allCases.map(\.rawValue)),
        "how much to log to standard error (default: the logLevel of the configuration, else info)")
    static let logFormat = Flag(
        "--log-format", .choice(LogFormat.allCases.map(\.rawValue)),
        "sentences for people, or JSON for programs (default text)")
    static let onChange = Flag(
        "--on-change", .required("COMMAND"),
        "run in a shell on every change of leader, with RAFT_LEADER, RAFT_LEADER_ADDRESS, "
            + "RAFT_TERM and RAFT_REASON in its environment", mayBeEmpty: true)
    static let standby = Flag(
        "--standby",
        "start the command at once on every peer, with RAFT_STANDBY=1 and without RAFT_TERM. When "
            + "it is warm, it waits for the lease and its term with raftctl lead, or POST /lead on "
            + "RAFT_SOCKET")
    static let onExit = Flag(
        "--on-exit", .choice(CommandSettings.ExitPolicy.allCases.map(\.rawValue)),
        "what to do when the command exits by itself: restart it, resign the leadership, or exit "
            + "as well (default restart)")
    static let grace = Flag(
        "--grace", .required("TIME"),
        "how long the command, with everything that it started, may take to exit after the stop "
            + "signal (default 10s). When the lease runs out, it has 50 ms")
    static let stopSignal = Flag(
        "--stop-signal", .required("SIGNAL"),
        "the signal that asks the command, and everything that it started, to exit (default "
            + "SIGTERM). nginx expects SIGQUIT, PostgreSQL SIGINT")
    static let stopMainFirst = Flag(
        "--stop-main-first",
        "send the stop signal to the command's main process only, which lets its workers finish. "
            + "When it has exited, the others get the signal, and the rest of --grace")
    static let cleanup = Flag(
        "--cleanup", .required("COMMAND"),
        "run in a shell after each end of the command, and before this peer first listens; for "
            + "example, to remove an address. If it fails, it is repeated until it succeeds",
        mayBeEmpty: true)
    static let checkCommand = Flag(
        "--check-command", .required("COMMAND"),
        "run in a shell to check whether the command works. If the status is not 0, the check has "
            + "failed, and the log shows its output", mayBeEmpty: true)
    static let checkInterval = Flag(
        "--check-interval", .required("TIME"), "how often to run the check (default 1s)")
    static let checkTimeout = Flag(
        "--check-timeout", .required("TIME"), "how long the check may take (default 1s)")
    static let checkFailures = Flag(
        "--check-failures", .required("N"),
        "how many failures in a row end the command (default 3)")
    static let checkGrace = Flag(
        "--check-grace", .required("TIME"),
        "how long after the start of the command failures do not count (default 10s)")
    static let check = Flag(
        "--check", .none,
        "check that everything is in order, print a line for each thing, and start nothing")
}

let syntax = ProgramSyntax(
    "raftd", "run one peer of a Raft cluster",
    explanation: """
        Runs one peer of a cluster in the foreground. The peers of cluster.json elect one leader
        among them, and another one when it dies, hangs or is cut off.
        """,
    flags: [
        .configuration, .watchConfiguration, .id, .directory, .listen, .keyFile, .logLevel,
        .logFormat, .onChange, .standby, .onExit, .grace, .stopSignal, .stopMainFirst, .cleanup,
        .checkCommand, .checkInterval,
        .checkTimeout, .checkFailures,
        .checkGrace, .check,
    ],
    rest: .init(
        "COMMAND ARG...",
        "run while this peer leads and holds the lease, and on no other peer; its environment has "
            + "RAFT_CLUSTER, RAFT_ID, RAFT_LEADER_ADDRESS, RAFT_TERM, a fencing token, and "
            + "RAFT_SOCKET, which gives it a small store that moves with the leader"),
    sections: [
        .init(
            "Times",
            "A TIME is written as 500ms, 10s or 2m. A number alone is in seconds."),
        .init(
            "Signals",
            """
            SIGTERM and SIGINT stop it: the command exits first, then a leader hands over.
            A second one kills the command at once. SIGHUP reloads the configuration and
            the key file, and logs which changes need a restart.
            """),
        .init(
            "Exit status",
            """
            0   stopped
            64  usage error
            71  a system call failed, for example because the address is in use
            74  the disk failed
            78  bad configuration, key file or data directory
            """),
    ],
    examples: [
        "raftd --config cluster.json --id 1",
        "raftd --config cluster.json --id 1 -- ./scheduler --port 80",
        "raftd --check",
    ], manualSection: 8)
