import RaftJSON

/// A line that is none of those that `raftlab` reads.
struct UnreadableLine: Error, CustomStringConvertible {
    let description: String
}

/// What the program outside says.
enum Line {
    case receive(datagram: [UInt8], from: UInt64)
    case propose(command: [UInt8])
    case state
    case snapshot(index: UInt64, data: [UInt8])

    init(_ bytes: [UInt8]) throws {
        guard case .object(let members)? = try? JSONParser.value(of: bytes),
            let member = members.first, members.count == 1, case .object = member.value
        else { throw UnreadableLine(description: "expected an object with one key") }
        let fields = member.value
        switch member.key {
        case "receive":
            self = .receive(
                datagram: try fields.bytes("datagram"), from: try fields.number("from"))
        case "propose": self = .propose(command: try fields.bytes("command"))
        case "state": self = .state
        case "snapshot":
            self = .snapshot(index: try fields.number("index"), data: try fields.bytes("data"))
        default: throw UnreadableLine(description: "\(member.key.quoted) is not known")
        }
    }
}

extension JSONValue {
    fileprivate func number(_ key: String) throws -> UInt64 {
        guard let number = self[key]?.number
        else { throw UnreadableLine(description: "\(key.quoted) has to be a number") }
        return number
    }

    fileprivate func bytes(_ key: String) throws -> [UInt8] {
        guard let bytes = self[key]?.text.flatMap({ Base64.bytes(of: $0) })
        else { throw UnreadableLine(description: "\(key.quoted) has to be padded Base64") }
        return bytes
    }
}
