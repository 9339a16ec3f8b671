import Raft
import RaftMembers
import RaftPOSIX
import Testing

@testable import RaftConfiguration

@Suite("The address book and its file")
struct AddressBookTests {
    /// A file as version 0.7.0 writes it, which every later version must read.
    private static let stored = """
        {"format":1,"floating":["10.0.1.99"],"peers":[\
        {"id":1,"disk":4711,"name":"db1:7001","address":"10.0.1.11:7001"},\
        {"id":2,"disk":null,"name":"db2:7001","address":"[2001:db8::12]:7001"}]}

        """

    private let book = AddressBook(json: Array(stored.utf8))

    private func addresses(_ hosts: String) -> [SocketAddress] {
        hosts.split(separator: " ").compactMap { SocketAddress(host: String($0), port: 7_001) }
    }

    private func entry(_ id: UInt64, at host: String) -> AddressBook.Entry {
        .init(id: NodeID(id), disk: 4_711, name: "db\(id):7001", address: addresses(host)[0])
    }

    @Test(
        "a name stands for its lookup without the floating address, or else for the remembered one",
        arguments: [
            ("db1", "10.0.1.21", "10.0.1.21"), ("db1", "10.0.1.99 10.0.1.21", "10.0.1.21"),
            ("db1", "10.0.1.99", "10.0.1.11"), ("db2", "", "2001:db8::12"),
            ("db3", "10.0.1.99", ""),
        ])
    func choice(_ name: String, found: String, expected: String) {
        #expect(book.addresses(of: "\(name):7001", found: addresses(found)) == addresses(expected))
    }

    @Test(
        "a loopback answer is a failed lookup only for a member that is known on another machine",
        arguments: [
            ("db2:7001", "127.0.1.1", "2001:db8::12"), ("db2:7001", "::1 10.0.1.22", "10.0.1.22"),
            ("db1:7001", "127.0.1.1", "127.0.1.1"), ("db1:7004", "127.0.1.1", "127.0.1.1"),
            ("db3:7001", "127.0.1.1", "127.0.1.1"),
        ])
    func loopback(_ name: String, found: String, expected: String) {
        var owned = book
        owned.owner = NodeID(1)
        let sameMachine = addresses("10.0.1.11")[0].withPort(7_004)
        owned.remember(.init(id: NodeID(4), disk: 4, name: "db1:7004", address: sameMachine))
        let saved = AddressBook(json: Array(owned.json.utf8))
        #expect(saved.addresses(of: name, found: addresses(found)) == addresses(expected))
    }

    @Test(
        "an address that does not identify one machine is never remembered",
        arguments: ["127.0.1.1", "::1", "fe80::1%1", "0.0.0.0", "10.0.1.99"])
    func unsuitable(_ host: String) {
        var changed = book
        changed.remember(entry(1, at: host))
        changed.rememberUnconfirmed(entry(3, at: host))
        #expect(changed == book)
    }

    @Test("an address belongs to the peer that has answered there last")
    func reused() {
        var changed = book
        changed.remember(entry(2, at: "10.0.1.11"))
        #expect(changed.entries == [entry(2, at: "10.0.1.11")])
    }

    @Test("a copy remembers its original's address until a member accepts the new one")
    func unconfirmed() {
        var copy = book
        for host in ["10.0.1.21", "10.0.1.31"] { copy.rememberUnconfirmed(entry(1, at: host)) }
        #expect(copy.rememberedAddresses(of: "db1:7001") == addresses("10.0.1.11 10.0.1.31"))
        copy.remember(entry(1, at: "10.0.1.31"))
        #expect(copy.rememberedAddresses(of: "db1:7001") == addresses("10.0.1.31"))
    }

    @Test("the stored format is read, and written with the same bytes")
    func format() {
        #expect(book.entries.first == entry(1, at: "10.0.1.11"))
        #expect(book.json == Self.stored)
    }

    @Test("unknown fields are ignored, and a truncated file or a later format counts as empty")
    func otherFiles() {
        func read(_ text: String) -> AddressBook { AddressBook(json: Array(text.utf8)) }
        #expect(read(Self.stored.replacing(#""id":"#, with: #""more":[],"id":"#)) == book)
        #expect(read(Self.stored.replacing(#""format":1"#, with: #""format":2"#)) == AddressBook())
        for length in 0..<Self.stored.count - 1 {
            #expect(read(String(Self.stored.prefix(length))) == AddressBook())
        }
        #expect(AddressBook(in: "/nonexistent") == AddressBook())
    }
}
