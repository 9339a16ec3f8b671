internal import RaftText

/// One datagram of an AppendEntries request that is too long for a single datagram.
///
/// Each request has to be encoded, signed, verified and handled, so a few long requests cost less
/// than many short ones. For example, the 153 log entries of a 64 KiB value need five long requests
/// instead of 153 short ones. The leader signs the whole request, and then cuts its text into pieces:
///
/// ```
/// {"v":1,"cluster":"demo","piece":"9f3c51d07ab2e846.00.05","text":"{'v':1,'cluster':'demo',…"}
/// ```
///
/// `piece` holds a random id of the request, the index of the piece, and the number of pieces.
/// `text` has an apostrophe in place of each quotation mark. That needs no escapes, because a
/// request with entries contains only names, numbers and Base64.
package struct RequestPiece: Hashable, Sendable {
    let requestID: UInt64
    package let index: Int
    let count: Int
    /// The whole datagram, which is kept to avoid a copy.
    fileprivate let datagram: [UInt8]
    fileprivate let textStart: Int

    fileprivate var text: ArraySlice<UInt8> { datagram[textStart...].dropLast(Self.end.count) }

    /// The length of the value of `piece`.
    fileprivate static let labelBytes = 22
    fileprivate static let beforeText = Array(#"","text":""#.utf8)
    fileprivate static let end = Array(#""}"#.utf8)
}

extension DatagramCodec {
    /// Returns the bytes with which every piece in this cluster begins.
    static func startOfPieces(in cluster: String) -> [UInt8] {
        Array(#"{"v":1,"cluster":"\#(cluster)","piece":""#.utf8)
    }

    /// Cuts an encoded request into datagrams, of which all but the last have the maximum size.
    ///
    /// `id` must be random. If a restarted leader used an id again, a follower without keys could
    /// join the pieces of two different requests.
    package func split(_ request: consuming [UInt8], id: UInt64) -> [[UInt8]] {
        request.replaceEach("\"", with: "'")
        let overhead =
            startOfPieces.count + RequestPiece.labelBytes + RequestPiece.beforeText.count
            + RequestPiece.end.count
        let textBytes = datagramBytes - overhead
        let count = (request.count + textBytes - 1) / textBytes
        var start = startOfPieces
        Hexadecimal.appendDigits(id, count: 16, to: &start)
        var pieces: [[UInt8]] = []
        for index in 0..<count {
            var piece: [UInt8] = []
            piece.reserveCapacity(datagramBytes)
            piece += start
            for number in [index, count] {
                piece.append(UInt8(ascii: "."))
                Hexadecimal.appendDigits(UInt8(number), count: 2, to: &piece)
            }
            piece += RequestPiece.beforeText
            piece += request[(index * textBytes)...].prefix(textBytes)
            piece += RequestPiece.end
            pieces.append(piece)
        }
        return pieces
    }

    /// Returns the piece in a datagram, or `nil` unless it is laid out exactly like one.
    ///
    /// This method never traps, whatever the input.
    package func piece(in datagram: [UInt8]) -> RequestPiece? {
        let label = startOfPieces.count
        let textStart = label + RequestPiece.labelBytes + RequestPiece.beforeText.count
        let textEnd = datagram.count - RequestPiece.end.count
        let bytes = datagram.span
        guard textStart < textEnd, datagram.count <= datagramBytes,
            datagram.starts(with: startOfPieces),
            datagram[(label + RequestPiece.labelBytes)...].starts(with: RequestPiece.beforeText),
            datagram[textEnd...].elementsEqual(RequestPiece.end),
            bytes[label + 16] == UInt8(ascii: "."), bytes[label + 19] == UInt8(ascii: "."),
            let id: UInt64 = Hexadecimal.parseNumber(bytes.extracting(label..<(label + 16))),
            let index: UInt8 = Hexadecimal.parseNumber(
                bytes.extracting((label + 17)..<(label + 19))),
            let count: UInt8 = Hexadecimal.parseNumber(
                bytes.extracting((label + 20)..<(label + 22))),
            index < count, count <= Limits.piecesPerRequest
        else { return nil }
        return RequestPiece(
            requestID: id, index: Int(index), count: Int(count), datagram: datagram,
            textStart: textStart)
    }
}

/// Collects the pieces of long requests, which may arrive in any order, twice, or never.
///
/// Only the joined request has a signature, so anybody can forge a piece. That costs at most one
/// request, which the leader then repeats in shorter ones, and a fixed amount of memory.
package struct PieceJoiner: Hashable, Sendable {
    /// The pieces of each incomplete request in the order of their indexes, oldest request first.
    private var requests: [[RequestPiece]] = []

    /// The number of pieces that are waiting, which is at most ``Limits/waitingPieces``.
    package private(set) var pieceCount = 0

    package init() {}

    /// Adds a piece, and returns the request if that piece was the last one missing.
    package mutating func add(_ piece: RequestPiece) -> [UInt8]? {
        if pieceCount == Limits.waitingPieces { pieceCount -= requests.removeFirst().count }
        let known = requests.lastIndex {
            $0[0].requestID == piece.requestID && $0[0].count == piece.count
        }
        let request = known ?? requests.count
        if known == nil { requests.append([]) }
        let previous = requests[request].lastIndex { $0.index <= piece.index }
        if let previous, requests[request][previous].index == piece.index { return nil }
        requests[request].insert(piece, at: previous.map { $0 + 1 } ?? 0)
        pieceCount += 1
        guard requests[request].count == piece.count else { return nil }
        pieceCount -= piece.count
        var joined: [UInt8] = []
        joined.reserveCapacity(piece.count * Limits.datagramBytes)
        for piece in requests.remove(at: request) { joined += piece.text }
        joined.replaceEach("'", with: "\"")
        return joined
    }
}
