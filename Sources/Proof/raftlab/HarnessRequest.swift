import RaftJSON

/// An error that indicates that a line on standard input is not a valid request.
struct InvalidLineError: Error, CustomStringConvertible {
    let description: String
}

/// A request from the test program to `raftlab`, parsed from one line of JSON on standard input.
enum HarnessRequest {
    /// Delivers a datagram from the peer with the given id.
    case receive(datagram: [UInt8], from: UInt64)
    /// Proposes a command for the replicated log.
    case propose(command: [UInt8])
    /// Asks for the peer's current term and whether the peer is the leader.
    case state
    /// Supplies a snapshot of the test program's state, which covers the commands up to `index`.
    case snapshot(index: UInt64, data: [UInt8])

    init(_ bytes: [UInt8]) throws {
        guard case .object(let members)? = try? JSONParser.parseValue(bytes),
            let member = members.first, members.count == 1, case .object = member.value
        else { throw InvalidLineError(description: "expected an object with one key") }
        let fields = member.value
        switch member.key {
        case "receive":
            self = .receive(
                datagram: try fields.bytesField("datagram"), from: try fields.numberField("from"))
        case "propose": self = .propose(command: try fields.bytesField("command"))
        case "state": self = .state
        case "snapshot":
            self = .snapshot(
                index: try fields.numberField("index"), data: try fields.bytesField("data"))
        default: throw InvalidLineError(description: "\(member.key.quoted) is not known")
        }
    }
}

extension JSONValue {
    fileprivate func numberField(_ key: String) throws -> UInt64 {
        guard let number = self[key]?.number
        else { throw InvalidLineError(description: "\(key.quoted) has to be a number") }
        return number
    }

    fileprivate func bytesField(_ key: String) throws -> [UInt8] {
        guard let bytes = self[key]?.text.flatMap({ Base64.decode($0) })
        else { throw InvalidLineError(description: "\(key.quoted) has to be padded Base64") }
        return bytes
    }
}
