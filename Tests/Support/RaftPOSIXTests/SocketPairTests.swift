import Testing

@testable import RaftPOSIX

@Suite("A socket pair between two processes")
struct SocketPairTests {
    @Test(
        "after one end of a socket pair closes, the other end reads the remaining bytes and then EOF, not an error"
    )
    func closedWithSomethingUnread() throws {
        var channel = try SocketPair()
        let one = channel.takeFirst()
        func closeOther(_ other: consuming FileDescriptor) throws {
            #expect(try one.write([1]) == .written(1))
            #expect(try other.write([2, 3]) == .written(2))
        }
        try closeOther(channel.takeSecond())
        #expect(try one.read(maximumBytes: 10) == .bytes([2, 3]))
        try waitUntilOtherEndCloses(one)
        #expect(try one.read(maximumBytes: 10) == .ended)
        #expect(try one.read(maximumBytes: 10) == .ended)
    }
}
