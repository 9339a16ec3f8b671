internal import Raft
internal import RaftJSON
package import RaftMembers
package import RaftPOSIX

// The file `addresses` in a data directory, whose format the article "Data files" describes.
extension AddressBook {
    private static let fileName = "addresses"
    private static let format: UInt64 = 1
    private static let maximumFileBytes = 1 << 16

    /// Reads the book in a data directory.
    ///
    /// The book is empty if its file is missing, damaged or unreadable, or has a later format.
    package init(in directory: String) {
        let path = "\(directory)/\(Self.fileName)"
        self.init(json: (try? FileUtilities.read(path, atMost: Self.maximumFileBytes)) ?? [])
    }

    init(json bytes: [UInt8]) {
        guard let json = try? JSONParser.parseValue(bytes), json["format"]?.number == Self.format,
            case .list(let floating)? = json["floating"], case .list(let peers)? = json["peers"]
        else {
            self.init()
            return
        }
        self.init(
            peers.compactMap(Entry.init),
            floatingHosts: floating.compactMap {
                SocketAddress(host: $0.text ?? "", port: 0)?.host
            },
            owner: json["owner"]?.nodeID
        )
    }

    /// Replaces the book's file atomically.
    ///
    /// Every user may read the file, so that `raftctl state` works for them while names do not
    /// resolve.
    package func save(in directory: String) throws(SystemError) {
        try FileUtilities.installFile(
            Array(json.utf8), at: "\(directory)/\(Self.fileName)", permissions: 0o644)
    }

    var json: String {
        JSONWriter.objectLine { json in
            json.write(Self.format, "format")
            if let owner { json.write(owner.number, "owner") }
            json.write(texts: floatingHosts.map { SocketAddress($0, port: 0).hostText }, "floating")
            json.writeList(of: entries, "peers") { entry, json in
                json.write(entry.id.number, "id")
                json.write(entry.disk, "disk")
                json.write(entry.name, "name")
                json.write("\(entry.address)", "address")
            }
        }
    }
}

extension AddressBook.Entry {
    fileprivate init?(_ json: JSONValue) {
        guard let id = json["id"]?.nodeID, let name = json["name"]?.text,
            let address = SocketAddress(text: json["address"]?.text ?? "")
        else { return nil }
        self.init(id: id, disk: json["disk"]?.number, name: name, address: address)
    }
}

extension JSONValue {
    fileprivate var nodeID: NodeID? { number.flatMap { $0 <= Term.last.number ? NodeID($0) : nil } }
}
