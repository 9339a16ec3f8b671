import Raft
import RaftJSON
import RaftWire
import Testing

@Suite("Long requests, which travel in pieces")
struct RequestPieceTests {
    /// Returns a text with the characters of a request, which differs for each `number`.
    private func request(_ number: Int, bytes: Int) -> [UInt8] {
        let part = Array(#"{"index":\#(number),"command":"aGk="},"#.utf8)
        return (0..<bytes).map { part[$0 % part.count] }
    }

    @Test(
        "each piece is a JSON object of at most 1,200 bytes, with the version and the cluster",
        arguments: [1_201, 2_262, 2_263, 66_000])
    func layout(bytes: Int) throws {
        let name = String(repeating: "c", count: 64)
        let codec = DatagramCodec(cluster: name)
        let whole = request(1, bytes: bytes)
        var joiner = PieceJoiner()
        var joined: [[UInt8]] = []
        for datagram in codec.split(whole, id: .max) {
            #expect(datagram.count <= Limits.datagramBytes)
            #expect(datagram.starts(with: #"{"v":1,"cluster":"\#(name)","#.utf8))
            _ = try JSONParser.parseDocument(datagram)
            if let request = joiner.add(try #require(codec.piece(in: datagram))) {
                joined.append(request)
            }
        }
        #expect(joined == [whole])
        #expect(joiner.pieceCount == 0)
    }

    @Test(
        "shuffled and repeated pieces yield exactly the requests of which none is lost",
        arguments: UInt64(0)..<8)
    func shuffled(seed: UInt64) throws {
        var generator = SplitMix64(seed: seed)
        var datagrams: [[UInt8]] = []
        var complete: Set<[UInt8]> = []
        for number in 0..<12 {
            let whole = request(number, bytes: .random(in: 1_201...15_000, using: &generator))
            var pieces = codec.split(whole, id: generator.next()).shuffled(using: &generator)
            if number.isMultiple(of: 3) { pieces.removeLast() } else { complete.insert(whole) }
            datagrams += pieces + pieces.filter { _ in Bool.random(using: &generator) }
        }
        var joiner = PieceJoiner()
        let pieces = datagrams.shuffled(using: &generator).compactMap(codec.piece)
        #expect(pieces.count == datagrams.count)
        #expect(Set(pieces.compactMap { joiner.add($0) }) == complete)
    }

    @Test(
        "damaged pieces take a bounded amount of memory, and block no later request",
        arguments: UInt64(0)..<4)
    func damaged(seed: UInt64) throws {
        var generator = SplitMix64(seed: seed)
        var joiner = PieceJoiner()
        let whole = request(1, bytes: 60_000)
        var largestCount = 0
        for _ in 0..<40 {
            for var datagram in codec.split(whole, id: generator.next()) {
                if Bool.random(using: &generator) {
                    let position = Int.random(in: 0..<70, using: &generator)
                    datagram[position] = Array(#"07f.""#.utf8).randomElement(using: &generator) ?? 0
                }
                if Int.random(in: 0..<20, using: &generator) == 0 {
                    datagram.removeLast(.random(in: 0...datagram.count, using: &generator))
                }
                if let piece = codec.piece(in: datagram) { _ = joiner.add(piece) }
                largestCount = max(largestCount, joiner.pieceCount)
            }
        }
        #expect(largestCount == Limits.waitingPieces)
        let pieces = codec.split(whole, id: generator.next()).compactMap(codec.piece)
        #expect(pieces.compactMap { joiner.add($0) } == [whole])
    }
}
