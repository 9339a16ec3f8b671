import FoundationEssentials
import RaftPOSIX
import RaftStorage
import Testing

@Suite("The file that marks a peer whose starts keep failing")
final class FailedStartMarkerTests {
    private let root = FileManager.default.temporaryDirectory
        .appending(path: "raft-marker-\(UInt64.random(in: 0...UInt64.max))").path

    deinit { try? FileManager.default.removeItem(atPath: root) }

    @Test("the time counts from the first failure, and from zero again after a removal")
    func age() throws {
        try FileUtilities.makeReadableDirectory(root)
        let marker = FailedStartMarker(in: root)
        #expect(marker.recordFailure() == .zero)
        Poll.sleep(for: .milliseconds(50))
        let age = try #require(marker.recordFailure())
        #expect((.milliseconds(40) ..< .seconds(3_600)).contains(age))
        marker.remove()
        #expect(!marker.exists)
        #expect(marker.recordFailure() == .zero)
    }

    @Test("the time is unknown if the file cannot be written")
    func unwritable() { #expect(FailedStartMarker(in: root).recordFailure() == nil) }
}
