import RaftPOSIX
import Raft
import RaftTesting
import RaftWire

/// The system calls of one peer, recorded by `strace`.
struct SystemCallTrace {
    /// Whether this machine has an `strace` that may trace processes.
    static let isAvailable =
        (try? ProgramRun("strace", ["-D", "-o", "/dev/null", "true"]))?.exit == .status(0)

    private static let calls = "trace=recvfrom,recvmmsg,pwrite64,fdatasync,fsync,sendto,sendmmsg"

    /// A wrapper that runs a peer under `strace`, with the trace in a file beside the peer's data.
    ///
    /// With `-D`, the started process becomes the peer itself, so that it gets the signals.
    static func wrapper(
        _ file: String
    ) -> @Sendable (NodeID, String) -> [String] {
        { _, path in
            ["strace", "-D", "-f", "-ttt", "-s", "4800", "-o", "\(path)-\(file)"]
                + ["-e", Self.calls]
        }
    }

    /// Traces all threads of a running peer, and makes calls fail from now on.
    static func attach(
        to process: ProcessID, of cluster: Cluster, inject fault: String,
        writing path: String = "/dev/null"
    ) throws -> ChildProcess {
        let strace = try ChildProcess(
            LaunchConfiguration(
                "strace",
                [
                    "-q", "-f", "-ttt", "-s", "4800", "-o", path, "-e",
                    Self.calls, "-e", "inject=\(fault)",
                    "-p", "\(process)",
                ], diesWithParent: true))
        try cluster.wait(for: "strace to attach", upTo: .seconds(10)) { _ in
            let threads = FileUtilities.paths(matching: "/proc/\(process)/task/*/status")
            let isTraced = try threads.allSatisfy { thread in
                let status = try FileUtilities.read(thread, atMost: 8_192)
                return !String(decoding: status, as: UTF8.self).contains("TracerPid:\t0\n")
            }
            return isTraced && !threads.isEmpty ? true : nil
        }
        return strace
    }

    private let lines: [Substring]

    init(_ text: String) { lines = text.split(separator: "\n") }

    /// Whether the traced process has ended and the trace is complete.
    var isComplete: Bool { lines.last?.contains("+++") ?? false }

    /// How many flushes succeeded.
    var flushes: Int { lines.count { isFlush($0) } }

    /// A vote that counts.
    ///
    /// A vote for another peer counts when it is first sent, and a candidate's vote for itself when
    /// the candidate first leads.
    struct Promise: Hashable {
        let term: Term
        let candidate: NodeID
    }

    /// The promises, and whether each was saved first.
    ///
    /// A promise is saved once data written after the vote request has been flushed.
    var promises: [(promise: Promise, isFlushedBefore: Bool)] {
        var found: [(promise: Promise, isFlushedBefore: Bool)] = []
        var asked = Set<Term>()
        var written = Set<Term>()
        var saved = Set<Term>()
        for line in lines {
            if line.contains(" pwrite64(") { written.formUnion(asked) }
            if isFlush(line) { saved.formUnion(written) }
            for payload in payloads(of: line) {
                switch said(payload, isSent: line.contains(" send")) {
                case .candidacy(let term): asked.insert(term)
                case .promise(let promise): note(promise, saved.contains(promise.term))
                case nil: break
                }
            }
        }
        return found

        func note(_ promise: Promise, _ isFlushedBefore: Bool) {
            guard !found.contains(where: { $0.promise == promise }) else { return }
            found.append((promise, isFlushedBefore))
        }
    }

    /// The part of a datagram that matters here.
    private enum Saying {
        case candidacy(Term)
        case promise(Promise)
    }

    private func isFlush(_ line: Substring) -> Bool {
        line.contains(" fdatasync") && line.hasSuffix(" = 0")
    }

    private func said(_ bytes: [UInt8], isSent: Bool) -> Saying? {
        guard
            case .peer(let from, let to, _, let message, _)? =
                try? DatagramCodec(cluster: "test").decode(bytes)
        else { return nil }
        switch message {
        case .requestVote(let request) where !request.isPreVote:
            return .candidacy(request.term)
        case .requestVoteReply(let reply) where reply.isGranted && !reply.isPreVote:
            return isSent ? .promise(Promise(term: reply.term, candidate: to)) : nil
        case .appendEntries(let request):
            return isSent ? .promise(Promise(term: request.term, candidate: from)) : nil
        case .requestVote, .requestVoteReply, .appendEntriesReply, .probe, .probeReply, .timeoutNow,
            .timeoutNowReply:
            return nil
        }
    }

    /// The texts between quotation marks in a call; datagrams that travel together are split.
    ///
    /// `strace` escapes nothing in JSON except its quotation marks.
    private func payloads(of line: Substring) -> [[UInt8]] {
        line.replacing("}{\\\"v\\\"", with: "}\"{\\\"v\\\"").replacing("\\\"", with: "\u{1}")
            .split(separator: "\"").map { Array($0.replacing("\u{1}", with: "\"").utf8) }
    }
}
