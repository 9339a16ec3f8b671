import Testing

@testable import RaftAuthentication

@Suite("Keys")
struct KeyTests {
    @Test("a key's id is the first 32 bits of the HMAC of a fixed string under that key")
    func id() {
        // python3: hmac.new(bytes(32), b"raft key id", "sha256").hexdigest()[:8]
        #expect("\(Key(0).id)" == "ebae9045")
        #expect(Key(0).id != Key(1).id)
    }

    @Test("printing or dumping a key shows its id but never its bytes")
    func secrecy() {
        let key = Key(0xab)
        var dumped = ""
        dump(key, to: &dumped)
        dump(KeyRing([key]), to: &dumped)
        #expect("\(key)" == "key \(key.id)")
        for text in ["\(key)", String(reflecting: key), "\(KeyRing([key]))", dumped] {
            #expect(!text.contains("171"))
            #expect(!text.contains("abab"))
        }
    }

    @Test("two keys that differ in any single bit are not equal")
    func equality() {
        let bytes = [UInt8](repeating: 0x5a, count: 32)
        for bit in 0..<256 {
            var other = bytes
            other[bit / 8] ^= 1 << UInt8(bit % 8)
            #expect(Key(bytes: other) != Key(bytes: bytes))
        }
        #expect(Key(bytes: bytes) == Key(0x5a))
    }

    @Test("a different key is derived for each combination of cluster, sender and receiver")
    func derivation() {
        let parties: [DatagramDirection.Party] = [.peer(1), .peer(2), .peer(12), .client]
        let directions = ["a", "b", "a1"].flatMap { cluster in
            parties.flatMap { sender in
                parties.map { DatagramDirection(cluster: cluster, sender: sender, receiver: $0) }
            }
        }
        #expect(Set(directions.map(\.derivationLabel)).count == directions.count)
        let codes = directions.map { "\(Key(1).derivedKey(for: $0).authenticationCode(of: []))" }
        #expect(Set(codes).count == directions.count)
    }
}
