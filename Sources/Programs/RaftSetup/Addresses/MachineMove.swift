internal import Raft
package import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftPOSIX

extension Flag {
    package static let move = Flag(
        "--move", .required("OLD=NEW"),
        "give the machine OLD the name or address NEW; it keeps its id and its data; may be "
            + "repeated")
}

/// A change of a machine's name or address, in which the machine keeps its id and its data.
struct MachineMove: Equatable {
    let id: NodeID
    let old: PeerAddress
    let new: PeerAddress

    var reversed: MachineMove { MachineMove(id: id, old: new, new: old) }

    /// The flag that asks for this move, quoted for a shell.
    var shellArgument: String { "\(Flag.move.name) \("\(old.host)=\(new.host)".shellQuoted)" }

    /// Throws if the other machines could never reach this one at the new address, as it is spelled.
    ///
    /// `file` and `floatingHosts` are the settings after the update.
    func checkNewAddress(in file: ClusterConfiguration, floatingHosts: [SocketAddress.Host]) throws
    {
        let problem: String
        if new.literal?.isWildcard == true {
            problem = "is not an address that others can reach"
        } else if let host = new.literal?.host, floatingHosts.contains(host) {
            problem = "is the floating address, which moves with the service"
        } else if new.isLoopback, !file.peers.allSatisfy(\.address.isLoopback) {
            problem = "is a loopback address, which the other machines cannot reach"
        } else {
            return
        }
        throw CommandError(
            "\(new.host) \(problem); give --move the machine's own name or address",
            status: .badConfiguration)
    }
}

extension [MachineMove] {
    /// Returns the `raftctl update` command that makes these moves.
    func updateCommand(for name: String) -> String {
        (["raftctl update \(name)"] + map(\.shellArgument)).joined(separator: " ")
    }
}

extension ParsedArguments {
    /// Parses the values of `--move`.
    ///
    /// The ports of the results are only placeholders.
    func parseMoves() throws(UsageError) -> [(old: PeerAddress, new: PeerAddress)] {
        guard !has(.move) || operands.count == 1 else {
            throw usageError("give either --move or a list of machines")
        }
        var moves: [(old: PeerAddress, new: PeerAddress)] = []
        for value in values(.move) {
            let words = value.split(separator: "=", omittingEmptySubsequences: false)
            guard words.count == 2, !words.contains("") else {
                throw invalidValueError(
                    for: .move, expected: "OLD=NEW, such as 10.0.1.13=10.0.1.23", found: value)
            }
            let old = try parseMachine(String(words[0]))
            let new = try parseMachine(String(words[1]))
            guard old != new else { throw usageError("\(old.host) is moved to itself") }
            guard !moves.contains(where: { $0.old == old || $0.new == new }) else {
                let repeated = moves.contains { $0.old == old } ? old : new
                throw usageError("\(repeated.host) is named twice")
            }
            moves.append((old, new))
        }
        return moves
    }
}
