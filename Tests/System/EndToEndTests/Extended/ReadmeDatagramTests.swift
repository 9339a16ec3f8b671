import Raft
import RaftJSON
import RaftPOSIX
import RaftTesting
import Testing

extension RealProcesses {
    @Suite("The datagrams that the README shows")
    struct ReadmeDatagramTests {
        @Test("the RequestVote and its reply are JSON, and real peers send each of their fields")
        func requestVote() throws {
            let checkout = #filePath.split(separator: "/").dropLast(5).joined(separator: "/")
            let readme = try FileUtilities.read("/\(checkout)/README.md", atMost: 1 << 20)
            let examples = readme.split(separator: UInt8(ascii: "\n"))
                .filter { $0.first == UInt8(ascii: "{") }.map(Array.init)
            try #require(examples.count == 2)

            let cluster = try startedCluster(3, proxied: true)
            let sent = try #require(cluster.proxy).captured.map { fields(of: $0.bytes) }
            for example in examples {
                _ = try JSONParser.parseValue(example)
                let shown = fields(of: example)
                let isSent = sent.contains { $0.filter(shown.contains) == shown }
                #expect(isSent, "no peer has sent \(shown)")
            }
        }

        /// Returns a datagram's fields in their order, without the numbers and the cluster's name.
        private func fields(of datagram: [UInt8]) -> [Substring] {
            String(decoding: datagram, as: UTF8.self).filter { !$0.isNumber }
                .split(whereSeparator: "{,}".contains)
                .map { $0.hasPrefix(#""cluster":"#) ? "cluster" : $0 }
        }
    }
}
