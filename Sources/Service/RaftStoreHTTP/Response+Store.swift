internal import RaftHTTP
internal import RaftService
internal import RaftJSON
internal import Raft
internal import RaftStore

// The HTTP responses to the store's clients.
extension Response {
    /// Creates the HTTP response for a request that has failed.
    ///
    /// - Parameters:
    ///   - problem: The error to report.
    ///   - isAboutKey: Whether the request's path names the key that caused the error. If so, the
    ///     `ETag` header carries the key's revision.
    init(_ problem: StoreProblem, isAboutKey: Bool = false) {
        self.init(Status(problem.kind), .json, problem.body)
        guard isAboutKey, let revision = problem.revision, revision > .zero else { return }
        tag = "\(revision)"
    }

    /// Creates the HTTP response for a change that was applied with this outcome.
    init(_ outcome: StoreOutcome, to style: HTTPStoreRequest.WriteRequest.ResponseStyle) {
        guard case .done(let revision) = outcome else {
            self.init(outcome.problem ?? .unknown, isAboutKey: style != .transaction)
            return
        }
        switch style {
        case .put:
            self.init(.noContent)
            tag = "\(revision)"
        case .delete: self.init(.noContent)
        case .transaction: self.init(.ok, .json, "{\"revision\":\(revision)}\n")
        }
    }

    /// Creates the error response for a PUT or POST whose body is partial or has a content
    /// encoding.
    ///
    /// Returns `nil` for any other request.
    init?(refusingContentOf request: Request) {
        guard request.method == .put || request.method == .post else { return nil }
        let codings = (request.contentEncoding ?? "").lowercased().split { ", \t".contains($0) }
        if request.contentRange != nil {
            // A server "SHOULD respond with a 400" to a partial PUT (RFC 9110, §14.5).
            self.init(
                StoreProblem(.badRequest, "Content-Range is not supported: send the whole value"))
        } else if codings.contains(where: { $0 != "identity" }) {
            let problem = StoreProblem(
                .badRequest, "Content-Encoding is not supported: send the content as it is")
            self.init(.unsupportedMediaType, .json, problem.body)
        } else {
            return nil
        }
    }

    /// Creates the HTTP response to a read of one key.
    ///
    /// The response normally carries the value. It is an error or 304 if the key is missing or a
    /// precondition fails (RFC 9110, §13.2.2).
    init(_ key: StoreKey, in store: Store, for read: HTTPStoreRequest.ReadRequest) {
        guard let entry = store.entries[key] else {
            var problem = StoreProblem.keyNotFound(key)
            if let other = read.nameWithSpaces.flatMap({ StoreKey($0) }),
                store.entries[other] != nil
            {
                problem.message +=
                    ", but it has \("\(other)".quoted): \(HTTPKeyListingRequest.plusSignHint)"
            }
            self.init(problem)
            return
        }
        if !read.preconditions.ifMatchAccepts(entry.revision) {
            let message = "the key \("\(key)".quoted) has revision \(entry.revision)"
            self.init(StoreProblem(.conflict, message, key: key, revision: entry.revision))
        } else if read.preconditions.ifNoneMatchRejects(entry.revision) {
            self.init(.notModified)
        } else {
            self.init(.ok, .bytes, entry.value)
        }
        tag = "\(entry.revision)"
    }

    /// Creates the 304 response for a read that waited for a change until its time ran out.
    init(unchanged read: HTTPStoreRequest.ReadRequest) {
        self.init(.notModified)
        if case .value = read.target, let revision = read.after, revision > .zero {
            tag = "\(revision)"
        }
    }
}

extension Status {
    fileprivate init(_ kind: StoreProblem.Kind) {
        self =
            switch kind {
            case .badRequest: .badRequest
            case .forbidden: .forbidden
            case .notFound: .notFound
            case .methodNotAllowed: .methodNotAllowed
            case .fenced, .standby: .conflict
            case .conflict: .preconditionFailed
            case .tooLarge: .contentTooLarge
            case .busy: .serviceUnavailable
            case .unknown: .gatewayTimeout
            case .full: .insufficientStorage
            }
    }

    /// Converts this HTTP error status into a store error.
    ///
    /// The status comes from the HTTP server, which rejects invalid or incomplete requests before
    /// they reach the store.
    fileprivate func storeProblem(for method: Request.Method?) -> StoreProblem {
        switch self {
        case .contentTooLarge:
            StoreProblem(
                .tooLarge,
                "the content is too long: a value has at most \(StoreLimits.valueBytes) bytes, and a "
                    + "request \(StoreLimits.requestBytes)",
                limit: method == .post ? StoreLimits.requestBytes : StoreLimits.valueBytes)
        case .uriTooLong: .tooLarge("a key", limit: StoreLimits.keyBytes)
        case .headerFieldsTooLarge: StoreProblem(.tooLarge, Limits.store.headLimitMessage)
        case .serviceUnavailable: .busy
        case .requestTimeout: StoreProblem(.badRequest, "the request did not arrive in time")
        case .methodNotAllowed, .notImplemented:
            StoreProblem(.methodNotAllowed, "the store takes GET, PUT, POST and DELETE")
        case _:
            StoreProblem(
                .badRequest, "this is not an HTTP/1.1 request; is the key percent-encoded?")
        }
    }
}

extension StoreProblem {
    fileprivate var body: [UInt8] { json + [UInt8(ascii: "\n")] }

    /// The error for a request that the leader did not accept.
    static let busy = StoreProblem(.busy, "the leader is busy, and nothing was done; try again")

    /// The error for a read that the leader did not confirm in time.
    static let stalled = StoreProblem(
        .busy,
        "the leader cannot answer yet, as when the disks of a majority are full; see raftctl check")

    /// The error for a change whose outcome is not known.
    static let unknown = StoreProblem(
        .unknown, "the change may or may not have been made; read the key to find out")

    /// The error for a change from a standby, which is a service that has no lease yet.
    static let standby = StoreProblem(
        .standby, "a standby cannot change anything: run raftctl lead, or send POST /lead, first")

    /// The error for a standby that reads the store before this peer has caught up with a leader.
    static let catchingUp = StoreProblem(
        .busy, "this peer has not caught up with a leader since its start; try again")

    /// The error for a read that belongs to a term in which this peer no longer leads.
    static let fenced = StoreProblem(.fenced, "this leadership is over")
}

extension StoreHTTPHandler {
    /// Returns the raw bytes of the 403 response for a process that is not allowed to connect to
    /// the store's socket.
    ///
    /// A process that `raftd` cannot see in `/proc` may well belong to the service, so it is told
    /// why it was not recognized.
    package static func forbiddenResponse(isClientVisible: Bool) -> [UInt8] {
        let rule =
            "only the guarded command and what it started, root, and the user of raftd may connect"
        let cause =
            "; raftd cannot see this process in /proc, probably because of hidepid or "
            + "ProtectProc=, so if it belongs to the service, run it as root or as the user of raftd"
        let body = StoreProblem(.forbidden, isClientVisible ? rule : rule + cause).body
        let lines = [
            "HTTP/1.1 403 Forbidden", "Content-Type: application/json",
            "Content-Length: \(body.count)", "Connection: close",
        ]
        return Array((lines.joined(separator: "\r\n") + "\r\n\r\n").utf8) + body
    }
}

extension Limits {
    /// The HTTP server's limits for clients of the store, with error responses in JSON.
    static let store: Limits = {
        var limits = Limits()
        // In JSON, one byte of a value may be escaped as six bytes, such as \u0001.
        limits.contentBytes = 1 << 20
        limits.maximumConnections = 256
        limits.receivedBytes = 1 << 23
        // A client that sends too much must be able to read the error before the connection is
        // reset.
        limits.lingerBytes = 1 << 26
        limits.allowedMethodsForPath = { HTTPStoreRequest.allowedMethods(for: $0) }
        limits.makeErrorResponse = { status, method in
            let body = status.storeProblem(for: method).body
            return Response(status == .uriTooLong ? .contentTooLarge : status, .json, body)
        }
        return limits
    }()
}
