import Testing

@testable import RaftAuthentication
import Raft

@Suite("The signature at the end of a datagram")
struct SignatureTests {
    private let claims = Signature.Claims(
        kind: .message, sender: SessionID(number: 0x0123_4567_89ab_cdef),
        receiver: SessionID(number: 0xfedc_ba98_7654_3210), counter: 17)
    private let key = Key(0)
    private var code: HMAC {
        key.derivedKey(
            for: DatagramDirection(cluster: "demo", sender: .peer(1), receiver: .peer(2)))
    }

    private func signed(_ datagram: [UInt8]) -> [UInt8] {
        Signature.appendingSignature(claims, to: datagram, keyID: key.id, using: code)
    }

    @Test(
        "the signature is appended as the last field of the JSON object, in the documented format")
    func layout() {
        #expect(signed(datagram(17)).text == documentedDatagram)
        #expect(signed(datagram(17)).count == datagram(17).count + 100)
    }

    @Test(
        "a signature parsed from a signed datagram keeps its fields and still verifies")
    func roundTrip() throws {
        let signature = try #require(Signature(endOf: signed(datagram(1))))
        #expect(signature.claims == claims)
        #expect(signature.keyID == key.id)
        #expect(signature.isValid(for: code))
    }

    @Test("if the receiver's session id is unknown, the signature has sixteen zeros in its place")
    func noReceiver() throws {
        var claims = claims
        claims.receiver = nil
        let bytes = Signature.appendingSignature(
            claims, to: datagram(1), keyID: key.id, using: code)
        #expect(bytes.text.contains(".0123456789abcdef.0000000000000000.000000000011."))
        #expect(try #require(Signature(endOf: bytes)).claims == claims)
    }

    @Test(
        "each kind of signature is marked with a different letter",
        arguments: [
            (Signature.Kind.message, "s"), (.messageOfLenientSender, "a"), (.challenge, "c"),
        ])
    func kinds(kind: Signature.Kind, letter: String) throws {
        var claims = claims
        claims.kind = kind
        let bytes = Signature.appendingSignature(
            claims, to: datagram(1), keyID: key.id, using: code)
        #expect(bytes.text.contains(#","auth":"\#(letter)."#))
        #expect(try #require(Signature(endOf: bytes)).claims == claims)
    }

    @Test(
        "signing a padded datagram keeps its size, and the signature does not cover the padding"
    )
    func padding() throws {
        let bytes = signed(paddedQuery(1))
        #expect(bytes.count == 512)
        #expect(bytes.last == 0x20)
        for padding in ["", " ", "\t\r\n  "] {
            let padded = signed(datagram(1)) + Array(padding.utf8)
            #expect(try #require(Signature(endOf: padded)).isValid(for: code))
        }
        let long = datagram(1) + [UInt8](repeating: 0x20, count: 40)
        #expect(signed(long).count == datagram(1).count + 100)
    }

    @Test("flipping any bit invalidates the signature")
    func everyBit() {
        let bytes = signed(datagram(1))
        for bit in 0..<(bytes.count * 8) {
            var changed = bytes
            changed[bit / 8] ^= 1 << UInt8(bit % 8)
            let signature = Signature(endOf: changed)
            #expect(signature?.isValid(for: code) != true, "bit \(bit)")
        }
    }

    @Test("truncating or extending a datagram invalidates the signature")
    func everyLength() {
        let bytes = signed(datagram(1))
        for count in 0..<bytes.count {
            #expect(Signature(endOf: Array(bytes[..<count]))?.isValid(for: code) != true)
            #expect(Signature(endOf: Array(bytes[(count + 1)...]))?.isValid(for: code) != true)
        }
        #expect(Signature(endOf: bytes + [0x7d]) == nil)
        #expect(Signature(endOf: bytes + [0]) == nil)
    }

    @Test(
        "a signature is not parsed if its HMAC is missing, is in uppercase or has the wrong length")
    func shapes() {
        let text = signed(datagram(1)).text
        let tag = text.suffix(34).dropLast(2)
        for other in [
            "", "0", String(tag.dropLast()), tag + "0", String(repeating: "A", count: 32),
        ] {
            let changed = text.dropLast(34) + other + "\"}"
            #expect(Signature(endOf: Array(changed.utf8)) == nil, "\(other)")
        }
        for changed in [
            text.replacing(".0123456789abcdef.", with: ".0000000000000000."),
            text.replacing("\"auth\":", with: "\"auth\": "),
            text.replacing("\"auth\":\"s.", with: "\"auth\":\"x."),
            text.replacing("\"auth\":\"s.", with: "\"Auth\":\"s."),
        ] {
            #expect(Signature(endOf: Array(changed.utf8)) == nil, "\(changed)")
        }
    }

    @Test("verifying spliced and mutated datagrams never crashes, and only genuine datagrams pass")
    func fuzz() {
        #if DEBUG
            let rounds = 5_000
        #else
            let rounds = 1_000_000
        #endif
        var generator = SplitMix64(seed: 3)
        let sources = [
            signed(datagram(1)), signed(paddedQuery(2)), signed(datagram(3)), datagram(4),
        ]
        // White space may follow, and is not signed.
        let whiteSpace: Set<UInt8> = [0x20, 0x09, 0x0A, 0x0D]
        let genuine = Set(sources.map { $0.prefix { !whiteSpace.contains($0) } })
        for _ in 0..<rounds {
            let bytes = mutated(sources, using: &generator)
            guard let signature = Signature(endOf: bytes), signature.isValid(for: code) else {
                continue
            }
            #expect(genuine.contains(bytes.prefix { !whiteSpace.contains($0) }))
        }
    }

    private func mutated(_ sources: [[UInt8]], using generator: inout SplitMix64) -> [UInt8] {
        var bytes = sources.randomElement(using: &generator) ?? []
        for _ in 0..<Int.random(in: 1...3, using: &generator) {
            let other = sources.randomElement(using: &generator) ?? []
            let position = Int.random(in: 0...bytes.count, using: &generator)
            switch Int.random(in: 0..<6, using: &generator) {
            case 0: bytes = Array(bytes[..<position])
            case 1: bytes = Array(bytes[position...])
            case 2: bytes = Array(bytes[..<position]) + other
            case 3: bytes += other.suffix(Int.random(in: 0...120, using: &generator))
            case 4: bytes.insert(UInt8.random(in: 0...255, using: &generator), at: position)
            case _:
                if position < bytes.count {
                    bytes[position] = UInt8.random(in: 0...255, using: &generator)
                }
            }
        }
        return Array(bytes.prefix(2_000))
    }
}

/// The signed datagram that the documentation shows as an example.
let documentedDatagram =
    #"{"v":1,"cluster":"demo","from":1,"to":2,"seq":17,"rpc":"Probe","args":{"term":3},"#
    + #""auth":"s.ebae9045.0123456789abcdef.fedcba9876543210.000000000011.be836eb82254f934394c0e70bac8926e"}"#
