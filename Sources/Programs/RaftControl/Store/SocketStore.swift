internal import RaftCommandLine
internal import RaftHTTP
internal import RaftJSON
internal import RaftPOSIX
internal import Raft
internal import RaftStore

/// Accesses the store from inside the service, over HTTP on the Unix socket that `raftd` provides.
///
/// The socket belongs to one term of leadership, so a service that has lost its leadership can no
/// longer change the store through it.
struct SocketStore: StoreAccess {
    /// The path of the socket, which `raftd` passes to the service in `RAFT_SOCKET`.
    let path: String

    /// How long to wait for a response, including retries.
    let timeout: Duration

    /// How long to wait before retrying a request when the leader is busy.
    var retryDelay = Duration.milliseconds(50)

    /// The events that end a request early, or `nil` if none do.
    var interruption: Interruption?

    /// A closure that finds out why `raftd` is not responding, for the error message.
    ///
    /// It returns `nil` if the cause is not known.
    var diagnoseSilence: () -> String? = { nil }

    func read(_ request: StoreRequest) throws -> StoreResponse {
        switch request {
        case .value(let key, let revision):
            return try readValue(of: key, query: revision.map { "?after=\($0)&wait=0" } ?? "")
        case .nextValue(let key, let revision):
            let seconds = StoreRequest.waitForChange / .seconds(1)
            return try readValue(of: key, query: "?after=\(revision)&wait=\(seconds)")
        case .keys(let prefix, let hasValues):
            let values = hasValues ? "&values=1" : ""
            let target = "/store?prefix=\(prefix.bytes.percentEncoded)\(values)"
            let response = try sendRequestWithRetries(.get, target)
            guard response.status == 200, let listing = StoreListing(json: response.body) else {
                throw response.problem
            }
            return .keys(listing)
        case .position, .change: return .notUnderstood
        }
    }

    private func readValue(of key: StoreKey, query: String) throws -> StoreResponse {
        let response = try sendRequestWithRetries(
            .get, "/store/\(key.bytes.percentEncoded)\(query)")
        switch response.status {
        case 200: return .value(Store.Entry(value: response.body, revision: response.revision))
        case 304: return .unchanged
        case 404: return .value(nil)
        case _: throw response.problem
        }
    }

    func change(if conditions: [StoreCondition], _ changes: [StoreChange]) throws -> LogIndex {
        let request = StoreTransaction(term: nil, conditions: conditions, changes: changes)
        if let problem = request.problem { throw problem }
        let response = try sendRequestWithRetries(.post, "/store", request.json)
        guard response.status == 200, let object = try? JSONParser.parseValue(response.body),
            let number = object["revision"]?.number
        else { throw response.problem }
        return LogIndex(number)
    }

    /// Waits until this peer holds the leader's lease, and returns the term.
    ///
    /// The request also tells `raftd` that the service is ready to lead. The wait has no time
    /// limit.
    func waitForLease() throws -> Term {
        let closed = StoreProblem(.fenced, "raftd has closed its socket, so this run cannot lead")
        guard let response = try? sendRequestOnce(.post, "/lead", [], until: nil) else {
            throw closed
        }
        guard response.status == 200, let object = try? JSONParser.parseValue(response.body),
            let term = object["term"]?.number
        else { throw StoreProblem(.fenced, response.problem.message) }
        return Term(term)
    }

    /// Sends a request, and retries it for as long as the leader responds that it is busy.
    ///
    /// The retries stop shortly before the deadline. A last-moment write could time out, and the
    /// user would not know whether it took effect.
    private func sendRequestWithRetries(
        _ method: Request.Method, _ target: String, _ body: [UInt8] = []
    ) throws -> ReceivedResponse {
        let deadline = Instant.now + timeout
        while true {
            let response = try sendRequestOnce(method, target, body, until: deadline)
            guard response.status == 503, .now + retryDelay * 2 < deadline else { return response }
            Poll.sleep(for: retryDelay)
        }
    }

    /// Sends one HTTP request on a new connection, and waits for the response.
    ///
    /// If `deadline` is `nil`, the wait has no time limit.
    private func sendRequestOnce(
        _ method: Request.Method, _ target: String, _ body: [UInt8], until deadline: Instant?
    ) throws -> ReceivedResponse {
        let connection = try connect()
        var rest = method.encodeRequest(target, fields: ["Connection: close"], content: body)[...]
        var received: [UInt8] = []
        // `raftd` may respond and close the connection before it has read the whole request.
        while !rest.isEmpty, case .written(let count) = try connection.write(rest) {
            rest.removeFirst(count)
        }
        while true {
            if let response = ReceivedResponse(received) { return response }
            let readiness = try Poll.wait(
                for: [connection.rawValue] + (interruption.map { [$0.signals] } ?? []),
                hangUpOf: interruption?.output, until: deadline)[0]
            try interruption?.check()
            let isBeforeDeadline = deadline.map { .now < $0 } ?? true
            guard !readiness.isEmpty, isBeforeDeadline,
                case .bytes(let bytes) = try connection.read(maximumBytes: 1 << 16)
            else {
                throw (method == .get ? Self.readTimedOut : Self.outcomeUnknown).appendingCause(
                    diagnoseSilence())
            }
            received += bytes
        }
    }

    /// Waits up to a second for the socket's directory to exist, because `raftd` recreates the
    /// directory if it has been removed.
    private func waitForSocketDirectory() throws {
        let directory = path.directoryPrefix
        let limit = Instant.now + min(timeout, .seconds(1))
        while !directory.isEmpty, !FileUtilities.exists(directory) {
            guard .now < limit else {
                throw StoreProblem(
                    .fenced,
                    "\(directory.printable), the directory of RAFT_SOCKET, does not exist here: raftd "
                        + "has ended, or a chroot or a container hides it; nothing was read or changed"
                )
            }
            Poll.sleep(for: retryDelay)
        }
    }

    /// Connects to the socket.
    ///
    /// If the socket is missing or closed, the error says that this peer's leadership has ended.
    private func connect() throws -> FileDescriptor {
        try waitForSocketDirectory()
        do throws(SystemError) {
            let connection = try FileDescriptor(connectedTo: path)
            try connection.makeBlocking()
            return connection
        } catch {
            guard error.number == .notFound || error.number == .connectionRefused else {
                throw error
            }
            throw StoreProblem(
                .fenced,
                "the leadership that RAFT_SOCKET belongs to is over; nothing was read or changed")
        }
    }

    /// The error for a read that `raftd` has not answered in time.
    private static let readTimedOut = StoreProblem(.busy, "raftd did not answer in time; try again")

    /// The error for a change that `raftd` has not confirmed, and that may still take effect.
    private static let outcomeUnknown = StoreProblem(
        .unknown,
        "the outcome is unknown: raftd did not confirm the change, and it may still take effect; raftctl "
            + "get shows whether it has")
}
