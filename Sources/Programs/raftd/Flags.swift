import RaftCommandLine
import RaftResources
import Raft
import RaftDaemon

extension Flag {
    static let configuration = Flag(
        "--config", .file,
        "the cluster file, which must be the same on every peer (default: the file that "
            + "RAFT_CONFIG names, then ./cluster.json, then /etc/raft/cluster.json). --check also "
            + "accepts the only cluster file in /etc/raft")
    static let watchConfiguration = Flag(
        "--watch-config",
        "reload the cluster file and the key file whenever one of them changes, without a "
            + "SIGHUP")
    static let id = Flag(
        "--id", .required("N"),
        "the id of this peer (default: the id that is saved in the data directory, or else "
            + "that of the peer with this machine's address)")
    static let directory = Flag(
        "--data-dir", .directory,
        "the directory in which the peer saves its votes and its Raft log. It is created if "
            + "it is missing (default: the unit's STATE_DIRECTORY under systemd, otherwise "
            + "./raft-data/CLUSTER/ID)")
    static let listen = Flag(
        "--listen", .required("HOST:PORT"),
        "listen at this address instead of the one in the cluster file, for example behind "
            + "a NAT")
    static let keyFile = Flag(
        "--key-file", .file,
        "the file with the keys that sign the cluster's datagrams (default: keyFile in the "
            + "cluster file)")
    static let logLevel = Flag(
        "--log-level", .choice(LogLevel.allCases.map(\.rawValue)),
        "how much to log to standard error (default: logLevel in the cluster file, "
            + "otherwise info)")
    static let logFormat = Flag(
        "--log-format", .choice(LogFormat.allCases.map(\.rawValue)),
        "log sentences for people, or one JSON object per line for programs (default text)")
    static let logCopy = Flag(
        "--log-copy", .file, "for run-cluster.sh: also append the peer's log lines to this file",
        isHidden: true)
    static let cutFile = Flag(
        "--cut-file", .file,
        "for run-cluster.sh: drop the datagrams that cross the cut which this file describes",
        isHidden: true)
    static let check = Flag(
        "--check", .none,
        "check whether the peer could start, print the results, and start nothing. If you "
            + "run it as root and give no service, it checks the service of the installed unit "
            + "raftd@NAME")
    static let beforeSetup = Flag(
        "--before-setup", .none,
        "for raftctl init and join: check drafts of the files, before there are drop-ins",
        isHidden: true)
    static let reload = Flag(
        "--reload", .required("PID"),
        "for raftd@.service: reload the running peer, and fail if it refuses its files",
        isHidden: true)
    static let json = Flag(
        "--json", .none, "for raftctl: print the problems and warnings of --check as JSON",
        isHidden: true)
}

/// The commands with which a newcomer tries a cluster, which both `-h` and `--help` show.
private let firstCluster = """
    To try a cluster of three peers, run this in a new shell and an empty directory:

      echo '{"cluster": "demo", "fastFailover": false, "peers": [
        {"id": 1, "address": "127.0.0.1:7001"},
        {"id": 2, "address": "127.0.0.1:7002"},
        {"id": 3, "address": "127.0.0.1:7003"}]}' > cluster.json
      raftd --config cluster.json --id 1 &
      raftd --config cluster.json --id 2 &
      raftd --config cluster.json --id 3 &
      raftctl wait --timeout 10s    # prints the leader's id and address
      raftctl state
      kill %1 %2 %3

    "fastFailover": false lets random timeouts start each election, as in the Raft
    paper. Leave it out for a real service, which then moves in milliseconds. Ties
    end sooner than in the paper: of two peers that time out together, one
    withdraws, and after a split vote, a candidate tries again in 10 to 40 ms.
    """

let syntax = ProgramSyntax(
    "raftd", "run one peer of a Raft cluster",
    shortHelp: """
        usage: raftd [--config FILE] [--id N] [OPTION...] [-- COMMAND ARG...]

        Runs one peer of a Raft cluster. The peers elect a leader, and only the leader
        runs COMMAND. To set up machines under systemd, use raftctl init.

        \(firstCluster)

        For all options, run raftd --help.
        """,
    introduction: firstCluster,
    explanation: """
        Runs one peer of a cluster in the foreground. The peers in the cluster file elect a leader,
        and elect a new one if it dies, hangs or is cut off. The leader can run a service: a
        command, systemd units or floating IP addresses. It does so only while it holds the lease,
        a short permission that a majority of the peers keeps renewing.

        To set up a cluster under systemd, use raftctl init, which starts raftd for you.
        """,
    flags: [
        .configuration, .watchConfiguration, .id, .directory, .listen, .keyFile, .logLevel,
        .logFormat, .logCopy, .cutFile,
    ] + ServiceOptions.flags + [.check, .beforeSetup, .reload, .json],
    trailingArguments: .init(
        "COMMAND ARG...",
        "the service's command, which runs only while this peer leads and holds the lease. Its "
            + "environment has RAFT_CLUSTER, RAFT_ID, RAFT_LEADER_ADDRESS, RAFT_TERM and "
            + "RAFT_SOCKET. RAFT_TERM is a fencing token, which grows with each new leader. "
            + "RAFT_SOCKET leads to a small key-value store that the peers replicate"),
    helpGroups: [
        .init(
            "Run a peer",
            flags: [
                .configuration, .id, .directory, .listen, .keyFile, .watchConfiguration, .logLevel,
                .logFormat, .onChange, .check,
            ]),
        .init(
            "Run a service on the leader", withTrailingArguments: true,
            flags: [.unit, .floatingAddress, .standby, .onExit]),
        .init("Stop the service", flags: [.grace, .stopSignal, .stopMainFirst, .cleanup]),
        .init(
            "Check the service's health",
            flags: [
                .checkCommand, .checkOn, .checkInterval, .checkTimeout, .checkFailures, .checkGrace,
            ]),
        .init("Other options", flags: [.help, .version]),
    ],
    sections: [
        .init(
            "Times",
            "Write a TIME as 500ms, 10s or 2m. A number without a unit means seconds."),
        .init(
            "Signals",
            """
            SIGTERM and SIGINT stop raftd. A leader first stops the service, and then
            hands over to another peer. A second signal kills the service at once. SIGHUP
            reloads the cluster file and the key file, and logs which changes need a
            restart.
            """),
        .init(
            "Exit status",
            """
            0   raftd was stopped, or --check found no error
            64  usage error
            71  a system call failed, for example because the address is in use
            74  the disk failed
            78  bad configuration, key file, data directory, unit or floating address
            """),
    ],
    examples: [
        "raftd --config cluster.json --id 1",
        "raftd --config cluster.json --id 1 -- ./scheduler --port 80",
        "raftd --unit nginx --floating-ip 10.0.1.99/24",
        "raftd --check",
    ], manualSection: 8, referenceSections: logEvents)
