import RaftPOSIX
import Raft
import RaftTesting
import RaftWire
import Testing

extension Trait where Self == ConditionTrait {
    /// Skips a test unless `strace` is installed, and may trace a program that it starts.
    static var needsStrace: Self {
        .enabled(if: SystemCallTrace.isAvailable, "needs strace (apt-get install strace)")
    }
}

/// The system calls of one peer, recorded by `strace`.
struct SystemCallTrace {
    /// Whether this machine has an `strace` that may trace processes.
    static let isAvailable =
        (try? CompletedProgram("strace", ["-D", "-o", "/dev/null", "true"]))?.exit == .status(0)

    private static let calls = "trace=recvfrom,recvmmsg,pwrite64,fdatasync,fsync,sendto,sendmmsg"

    /// Returns a wrapper that runs a peer under `strace`, and writes the trace to a file next to
    /// the peer's data.
    ///
    /// With `-D`, the started process becomes the peer itself, so that the test's signals reach the
    /// peer.
    static func wrapper(
        _ file: String
    ) -> @Sendable (NodeID, String) -> [String] {
        { _, path in
            ["strace", "-D", "-f", "-ttt", "-s", "4800", "-o", "\(path)-\(file)"]
                + ["-e", Self.calls]
        }
    }

    /// Attaches `strace` to all threads of a running peer, and injects this fault into its system
    /// calls from now on.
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
        try cluster.waitForCondition("strace to attach", upTo: .seconds(10)) { _ in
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

    /// A vote that has taken effect, and so must already be on disk.
    ///
    /// A vote for another peer takes effect when it is first sent. A candidate's vote for itself
    /// takes effect when the candidate first acts as leader.
    struct Promise: Hashable {
        let term: Term
        let candidate: NodeID
    }

    /// The peer's votes, and whether each was saved before it took effect.
    ///
    /// A vote counts as saved once data that was written after the vote request has been flushed.
    var promises: [(promise: Promise, isFlushedBefore: Bool)] {
        var found: [(promise: Promise, isFlushedBefore: Bool)] = []
        var requested = Set<Term>()
        var written = Set<Term>()
        var saved = Set<Term>()
        for line in lines {
            if line.contains(" pwrite64(") { written.formUnion(requested) }
            if isFlush(line) { saved.formUnion(written) }
            for payload in payloads(of: line) {
                switch voteEvent(in: payload, isSent: line.contains(" send")) {
                case .candidacy(let term): requested.insert(term)
                case .promise(let promise): record(promise, saved.contains(promise.term))
                case nil: break
                }
            }
        }
        return found

        func record(_ promise: Promise, _ isFlushedBefore: Bool) {
            guard !found.contains(where: { $0.promise == promise }) else { return }
            found.append((promise, isFlushedBefore))
        }
    }

    /// What a datagram means for the check that votes are saved first.
    private enum VoteEvent {
        case candidacy(Term)
        case promise(Promise)
    }

    private func isFlush(_ line: Substring) -> Bool {
        line.contains(" fdatasync") && line.hasSuffix(" = 0")
    }

    private func voteEvent(in bytes: [UInt8], isSent: Bool) -> VoteEvent? {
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

    /// Returns the quoted strings in a traced call, with a separate element for each datagram of a
    /// batch.
    ///
    /// `strace` escapes nothing in JSON except its quotation marks.
    private func payloads(of line: Substring) -> [[UInt8]] {
        line.replacing("}{\\\"v\\\"", with: "}\"{\\\"v\\\"").replacing("\\\"", with: "\u{1}")
            .split(separator: "\"").map { Array($0.replacing("\u{1}", with: "\"").utf8) }
    }
}
