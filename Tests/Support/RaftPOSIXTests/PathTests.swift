import RaftPOSIX
import Testing

@Suite("Paths, links and trees")
struct PathTests {
    @Test("the parent of a path is what dirname prints, and its prefix ends at the last slash")
    func parents() {
        let paths = ["/a/b", "/a/b/", "/a", "/", "a/b", "a", "."]
        #expect(paths.map(\.parentDirectory) == ["/a", "/a", "/", "/", "a", ".", "."])
        #expect(paths.map(\.directoryPrefix) == ["/a/", "/a/b/", "/", "/", "a/", "", ""])
    }

    @Test("a tree is removed with its hidden files, but without what its links point to")
    func trees() throws {
        let prefix = FileUtilities.temporaryDirectory + "/raft-"
        let tree = try FileUtilities.makeUniqueDirectory(prefix)
        let other = try FileUtilities.makeUniqueDirectory(prefix)
        defer { try? FileUtilities.removeTree(other) }
        #expect(try FileOwnership(of: tree).permissions == 0o700)
        try FileUtilities.write("kept", to: "\(other)/file")
        try FileUtilities.makeReadableDirectory("\(tree)/.hidden")
        try FileUtilities.write("", to: "\(tree)/.hidden/" + String(systemBytes: [0xFF]))
        for target in ["nowhere", other, other] {
            try FileUtilities.installLink(to: target, at: "\(tree)/link")
            #expect(FileUtilities.linkTarget(of: "\(tree)/link") == target)
        }
        try FileUtilities.removeTree(tree)
        #expect(FileUtilities.isMissing(tree))
        #expect(try FileUtilities.names(in: other) == ["file"])
        try FileUtilities.removeTree(tree)
    }
}
