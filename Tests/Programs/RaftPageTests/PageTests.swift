import Raft
import RaftPOSIX
import RaftPage
import Testing

@Suite("The web page that visualizes a cluster")
struct PageTests {
    private let html = ClusterVisualizationPage(
        playing: #"{"recordings":[],"title":"</script><b>"}"#
    ).html

    @Test("the web page is a single HTML file that loads no external resources")
    func isOneFile() {
        #expect(html.hasPrefix("<!doctype html>\n"))
        #expect(html.hasSuffix("</html>\n"))
        #expect(occurrences(of: "<script>", in: html) == 1)
        #expect(occurrences(of: "<style>", in: html) == 1)
        #expect(occurrences(of: " src=", in: html) == 0)
        #expect(occurrences(of: "http://", in: html) + occurrences(of: "https://", in: html) == 0)
        #expect(occurrences(of: "page.css", in: html) == 0)
    }

    @Test(
        "the web page gives the same reason for an election as raftctl and the log",
        arguments: ElectionCause.allCases)
    func electionCause(cause: ElectionCause) {
        let rows = html.split(separator: "\n").filter { $0.hasPrefix("  \(cause.rawValue): ") }
        #expect(rows.contains { $0.contains("what: \"\(cause)\"") })
    }

    @Test(
        "the web page embeds its data with escapes, so that the data cannot close the script element"
    )
    func hasData() {
        #expect(
            html.contains(#"id="data">{"recordings":[],"title":"\u003c/script>\u003cb>"}</script>"#)
        )
        #expect(
            ClusterVisualizationPage.live.html.contains(#"id="data">{"live":"events"}</script>"#))
    }

    @Test(
        "the web page's Content-Security-Policy allows only its own style and script, identified by their hashes"
    )
    func hasPolicy() {
        let contentSecurityPolicy = ClusterVisualizationPage(playing: "{}").contentSecurityPolicy
        #expect(
            html.contains(
                "http-equiv=\"Content-Security-Policy\" content=\"\(contentSecurityPolicy)\">"))
        #expect(contentSecurityPolicy.hasPrefix("default-src 'none'; script-src 'sha256-"))
        #expect(occurrences(of: "'sha256-", in: contentSecurityPolicy) == 2)
        #expect(occurrences(of: "unsafe", in: contentSecurityPolicy) == 0)
        #expect(contentSecurityPolicy.contains("; connect-src 'none'; "))
        #expect(
            ClusterVisualizationPage.live.contentSecurityPolicy.contains("; connect-src 'self'; "))
        #expect(occurrences(of: "onclick=", in: html) + occurrences(of: "style=", in: html) == 0)
    }

    @Test("every documentation reference in the web page points to a heading that exists")
    func refersToHeadings() throws {
        let references = try text("Sources/Programs/CRaftPage/Source/words.js").split(
            separator: "\n"
        )
        .drop { $0 != "const RULES = {" }.dropFirst().prefix { $0 != "};" }
        .map { $0.split(separator: "\"")[1] }
        #expect(references.count > 40)
        for reference in Set(references) {
            let parts = reference.split(separator: ":", maxSplits: 1)
            let page = try text(try #require(pages[String(parts[0])]))
            let isHeading = page.split(separator: "\n").contains {
                $0.hasPrefix("##") && $0.drop { $0 == "#" } == parts[1]
            }
            #expect(isHeading, "\(parts[0]).md has no heading “\(parts[1].dropFirst())”")
        }
    }
}

/// The paths of the documentation articles that the web page refers to, by name.
private let pages = [
    "Algorithm": "Sources/Raft/Raft.docc/Algorithm.md",
    "Safety": "Sources/Raft/Raft.docc/Safety.md",
    "Service": "Sources/Manual.docc/Service.md",
    "Testing": "Sources/Proof/RaftSimulation/RaftSimulation.docc/Testing.md",
    "WireProtocol": "Sources/Peer/RaftWire/RaftWire.docc/WireProtocol.md",
]

/// Reads a file of the repository.
private func text(_ path: String, file: String = #filePath) throws -> String {
    let parts = file.split(separator: "/").dropLast(4)
    let bytes = try FileUtilities.read(
        "/" + parts.joined(separator: "/") + "/" + path, atMost: 1 << 20)
    return String(decoding: bytes, as: UTF8.self)
}

private func occurrences(of part: String, in text: String) -> Int {
    text.utf8.indices.count { text.utf8[$0...].starts(with: part.utf8) }
}
