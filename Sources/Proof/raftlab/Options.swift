import RaftCommandLine
import Raft

extension Flag {
    fileprivate static let id = Flag("--id", .required("N"), "which of the peers this is")
    fileprivate static let peers = Flag("--peers", .required("N,N"), "the ids of all peers")
    fileprivate static let directory = Flag(
        "--data-dir", .directory, "where the peer's durable state is; made if it is missing")
    fileprivate static let datagramBytes = Flag(
        "--datagram-bytes", .required("N"),
        "the longest datagram that it may send, up to 60000 (default 1200)")
}

/// The flags and the help text of `raftlab`.
let syntax = ProgramSyntax(
    "raftlab", "run one peer for a test in another language",
    explanation: """
        Runs one peer on a real disk and in real time. The program that starts it is its network and its
        service: they talk in JSON objects, one a line, over standard input and output.
        """,
    flags: [.id, .peers, .directory, .datagramBytes],
    sections: [
        .init(
            "Exit status",
            """
            0   the input has ended
            64  usage error, or a line that is none of those above
            71  a system call or the disk failed
            """)
    ],
    examples: ["raftlab --id 1 --peers 1,2,3 --data-dir data"])

/// The parsed command line of `raftlab`.
struct Options {
    let id: NodeID
    let peers: [NodeID]
    let directory: String
    let datagramBytes: Int

    init(_ arguments: ParsedArguments) throws(UsageError) {
        guard let id = try arguments.number(.id, in: 0...Term.last.number),
            let list = arguments.value(.peers), let directory = arguments.value(.directory)
        else { throw UsageError("--id, --peers and --data-dir are needed") }
        let peers = list.split(separator: ",").compactMap { UInt64($0).map { NodeID($0) } }
        guard Set(peers).count == list.split(separator: ",").count, peers.contains(NodeID(id))
        else {
            throw UsageError("--peers takes different numbers, and --id is one of them")
        }
        self.id = NodeID(id)
        self.peers = peers
        self.directory = directory
        datagramBytes = Int(try arguments.number(.datagramBytes, in: 1_200...60_000) ?? 1_200)
    }
}
