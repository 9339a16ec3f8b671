import Raft
import RaftPOSIX

/// Lists and kills containers on the Docker socket of a ``FakeMachine``, for one client at a time.
final class FakeDocker: Sendable {
    struct State {
        var running: [String]

        /// Whether requests have to wait for their replies.
        var hangs = false
        var requestCount = 0
        var killTimes: [String: Instant] = [:]
    }

    let state: Locked<State>
    private let listener: UnixSocketListener

    /// Starts to serve these running containers, whose names are also their ids.
    init(on machine: FakeMachine, running: [String]) throws {
        state = Locked(State(running: running))
        listener = try UnixSocketListener(at: "/run/docker.sock")
        try machine.write("/run/docker.pid")
        try SystemThread.startWithoutSignals { [self] in
            while (try? Poll.wait(for: [listener.descriptor], until: nil)) != nil {
                try? serveNextClient()
            }
        }
    }

    private func serveNextClient() throws {
        guard let socket = try listener.accept() else { return }
        try socket.makeBlocking()
        guard case .bytes(let request) = try socket.read(maximumBytes: 1 << 16) else { return }
        state.withLock { $0.requestCount += 1 }
        while state.withLock({ $0.hangs }) { Poll.sleep(for: .milliseconds(10)) }
        let target = String(decoding: request, as: UTF8.self).split(separator: " ")[1]
        let body = state.withLock { $0.reply(to: target.split(separator: "/").map(String.init)) }
        _ = try socket.write(Array("HTTP/1.0 200 OK\r\n\r\n\(body)".utf8)[...])
    }
}

extension FakeDocker.State {
    /// Answers a request for a path such as `["containers", "app", "kill"]`.
    fileprivate mutating func reply(to path: [String]) -> String {
        switch path.last {
        case "json?all=1":
            let entries = running.map { #"{"Id":"\#($0)","Names":["/\#($0)"],"State":"running"}"# }
            return "[\(entries.joined(separator: ","))]"
        case "kill":
            running.removeAll { $0 == path[1] }
            killTimes[path[1]] = .now
            return ""
        default: return "{}"
        }
    }
}
