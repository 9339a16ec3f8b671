import RaftCommandLine
import RaftResources
import Raft
import RaftDaemon

extension Flag {
    static let configuration = Flag(
        "--config", .file,
        "the cluster; the same file for every peer (default: the file that RAFT_CONFIG names, else "
            + "cluster.json here, else /etc/raft/cluster.json, or for --check the only one there)")
    static let watchConfiguration = Flag(
        "--watch-config",
        "reload whenever the configuration or the key file has changed, as after SIGHUP")
    static let id = Flag(
        "--id", .required("N"),
        "the id of this peer (default: that of the data directory, or of this machine's address)")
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
    static let check = Flag(
        "--check", .none,
        "check that everything is in order, print a line for each thing, and start nothing")
    static let beforeSetup = Flag(
        "--before-setup", .none,
        "for raftctl init and join: check drafts of the files, before there are drop-ins",
        isHidden: true)
    static let json = Flag(
        "--json", .none, "for raftctl: print the problems and warnings of --check as JSON",
        isHidden: true)
}

let syntax = ProgramSyntax(
    "raftd", "run one peer of a Raft cluster",
    explanation: """
        Runs one peer of a cluster in the foreground. The peers of cluster.json elect one leader
        among them, and another one when it dies, hangs or is cut off.
        """,
    flags: [
        .configuration, .watchConfiguration, .id, .directory, .listen, .keyFile, .logLevel,
        .logFormat,
    ] + ServiceOptions.flags + [.check, .beforeSetup, .json],
    trailingArguments: .init(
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
            78  bad configuration, key file, data directory, unit or floating address
            """),
    ],
    examples: [
        "raftd --config cluster.json --id 1",
        "raftd --config cluster.json --id 1 -- ./scheduler --port 80",
        "raftd --unit nginx --floating-ip 10.0.1.99/24",
        "raftd --check",
    ], manualSection: 8, referenceSections: logEvents)
