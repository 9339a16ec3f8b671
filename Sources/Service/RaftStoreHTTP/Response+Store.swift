internal import RaftHTTP
internal import RaftService
internal import RaftJSON
internal import Raft
internal import RaftStore

// The responses to clients.
extension Response {
    /// The response to a request that has failed.
    ///
    /// - Parameters:
    ///   - problem: The error.
    ///   - isAboutKey: Whether the path names the key of the error: then `ETag` has the key's
    ///     revision.
    init(_ problem: StoreProblem, isAboutKey: Bool = false) {
        self.init(Status(problem.kind), .json, problem.object + [UInt8(ascii: "\n")])
        guard isAboutKey, let revision = problem.revision, revision > .zero else { return }
        tag = "\(revision)"
    }

    /// The response to a change with this outcome.
    init(_ outcome: StoreOutcome, to style: HTTPStoreRequest.Write.Style) {
        guard case .done(let revision) = outcome else {
            self.init(outcome.problem ?? .unknown, isAboutKey: style != .several)
            return
        }
        switch style {
        case .put:
            self.init(.noContent)
            tag = "\(revision)"
        case .delete: self.init(.noContent)
        case .several: self.init(.ok, .json, "{\"revision\":\(revision)}\n")
        }
    }

    /// The response to content that is not the whole value as it is; `nil` for other requests.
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
            self.init(.unsupportedMediaType, .json, problem.object + [UInt8(ascii: "\n")])
        } else {
            return nil
        }
    }

    /// The value of a key, unless the conditions of the read prevent that (RFC 9110, §13.2.2).
    init(_ key: StoreKey, in store: Store, for read: HTTPStoreRequest.Read) {
        guard let entry = store.entries[key] else {
            var problem = StoreProblem.missing(key)
            if let other = read.withSpaces.flatMap({ StoreKey($0) }), store.entries[other] != nil {
                problem.message += ", but it has \("\(other)".quoted): \(SocketListing.plusAdvice)"
            }
            self.init(problem)
            return
        }
        if !read.preconditions.matches(entry.revision) {
            let message = "the key \("\(key)".quoted) has revision \(entry.revision)"
            self.init(StoreProblem(.conflict, message, key: key, revision: entry.revision))
        } else if read.preconditions.excludes(entry.revision) {
            self.init(.notModified)
        } else {
            self.init(.ok, .bytes, entry.value)
        }
        tag = "\(entry.revision)"
    }

    /// The response if the conditions of a read prevent a listing; `nil` if they do not.
    init?(insteadOfListingFor read: HTTPStoreRequest.Read) {
        switch read.preconditions.statusOfListing {
        case nil: return nil
        case .notModified?: self.init(.notModified)
        case _?:
            self.init(StoreProblem(.conflict, "a listing has no ETag that If-Match could name"))
        }
    }

    /// The response if nothing has changed while the client waited.
    init(unchanged read: HTTPStoreRequest.Read) {
        self.init(.notModified)
        if case .value = read.subject, let revision = read.after, revision > .zero {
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

    /// The error for an invalid or incomplete request.
    fileprivate func problem(of method: Request.Method?) -> StoreProblem {
        switch self {
        case .contentTooLarge:
            StoreProblem(
                .tooLarge,
                "the content is too long: a value has at most \(StoreLimits.valueBytes) bytes, and a "
                    + "request \(StoreLimits.requestBytes)",
                limit: method == .post ? StoreLimits.requestBytes : StoreLimits.valueBytes)
        case .uriTooLong: .tooLarge("a key", limit: StoreLimits.keyBytes)
        case .headerFieldsTooLarge: StoreProblem(.tooLarge, "the fields are too long")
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
    /// The leader did not accept the request.
    static let busy = StoreProblem(.busy, "the leader is busy, and nothing was done; try again")

    /// The leader has not allowed a read in time.
    static let stalled = StoreProblem(
        .busy,
        "the leader cannot answer yet, as when the disks of a majority are full; see raftctl check")

    /// The outcome of a change is not known.
    static let unknown = StoreProblem(
        .unknown, "the change may or may not have been made; read the key to find out")

    /// A standby wants a change.
    static let standby = StoreProblem(
        .standby, "a standby cannot change anything: run raftctl lead, or send POST /lead, first")

    /// A standby wants to read a copy that may still lack confirmed changes.
    static let catchingUp = StoreProblem(
        .busy, "this peer has not caught up with a leader since its start; try again")

    /// The read belongs to an earlier leadership.
    static let fenced = StoreProblem(.fenced, "this leadership is over")
}

extension StoreService {
    /// The complete response to a client that may not ask.
    package static let refusal: [UInt8] = {
        let problem = StoreProblem(
            .forbidden,
            "only the guarded command and what it started, root, and the user of raftd may connect")
        let body = problem.object + [UInt8(ascii: "\n")]
        let lines = [
            "HTTP/1.1 403 Forbidden", "Content-Type: application/json",
            "Content-Length: \(body.count)", "Connection: close",
        ]
        return Array((lines.joined(separator: "\r\n") + "\r\n\r\n").utf8) + body
    }()
}

extension Limits {
    /// The limits for clients of the store; the errors are in JSON.
    static let store: Limits = {
        var limits = Limits()
        // In JSON, each byte of a text may take six: \u0001.
        limits.contentBytes = 1 << 20
        limits.connections = 256
        limits.receivedBytes = 1 << 23
        // A client that sends too much must be able to read the error before the connection is
        // reset.
        limits.endingBytes = 1 << 26
        limits.methodsOfPath = { HTTPStoreRequest.methods(of: $0) }
        limits.refusal = { status, method in
            let body = status.problem(of: method).object + [UInt8(ascii: "\n")]
            return Response(status == .uriTooLong ? .contentTooLarge : status, .json, body)
        }
        return limits
    }()
}
