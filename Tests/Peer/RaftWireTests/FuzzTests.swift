import Raft
import RaftWire
import Testing

@Suite("Fuzzing the decoder")
struct FuzzTests {
    private static let seeds = (Example.published + Example.others).map { [UInt8]($0.json.utf8) }

    @Test("the decoder refuses random bytes", arguments: UInt64(0)..<4)
    func random(seed: UInt64) {
        var generator = SplitMix64(seed: seed)
        for _ in 0..<1_250 {
            let bytes = (0..<Int.random(in: 0...300, using: &generator)).map { _ in
                UInt8.random(in: .min ... .max, using: &generator)
            }
            #expect(throws: WireError.self) { try codec.decode(bytes) }
        }
    }

    @Test("a mutated datagram that still decodes also round-trips", arguments: UInt64(0)..<4)
    func mutated(seed: UInt64) throws {
        var generator = SplitMix64(seed: seed)
        var understood = 0
        for _ in 0..<1_250 {
            let bytes = mutation(using: &generator)
            guard let datagram = try? codec.decode(bytes) else { continue }
            understood += 1
            #expect(try codec.decode(codec.encode(datagram)) == datagram)
        }
        // If all decode, nothing was mutated. If none decode, nothing was tested.
        #expect(100...800 ~= understood)
    }

    private func mutation(using generator: inout SplitMix64) -> [UInt8] {
        guard var bytes = Self.seeds.randomElement(using: &generator) else { return [] }
        mutate(&bytes, using: &generator)
        if Bool.random(using: &generator) { mutate(&bytes, using: &generator) }
        return bytes
    }

    private func mutate(_ bytes: inout [UInt8], using generator: inout SplitMix64) {
        guard let position = bytes.indices.randomElement(using: &generator) else { return }
        let end = min(bytes.count, position + Int.random(in: 0...20, using: &generator))
        switch Int.random(in: 0..<7, using: &generator) {
        case 0: bytes[position] = UInt8.random(in: .min ... .max, using: &generator)
        case 1, 6: exchangeDigit(in: &bytes, from: position, using: &generator)
        case 2: bytes[position] ^= 1 << UInt8.random(in: 0..<8, using: &generator)
        case 3: bytes.removeSubrange(position..<end)
        case 4: bytes.insert(contentsOf: bytes[position..<end], at: position)
        case _: bytes.append(contentsOf: bytes[position..<end])
        }
    }

    private func exchangeDigit(
        in bytes: inout [UInt8], from start: Int, using generator: inout SplitMix64
    ) {
        let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
        guard let position = bytes[start...].firstIndex(where: digits.contains) else { return }
        bytes[position] = digits.randomElement(using: &generator) ?? bytes[position]
    }

    @Test("every truncated datagram is refused", arguments: Example.published)
    func beginnings(_ example: Example) {
        let bytes = [UInt8](example.json.utf8)
        for count in 0..<bytes.count {
            #expect(throws: WireError.notJSON) { try codec.decode(Array(bytes.prefix(count))) }
        }
    }
}
