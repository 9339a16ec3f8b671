internal import RaftHTTP
internal import Raft
internal import RaftStore

/// An HTTP request to the store, parsed into a read or a change.
enum HTTPStoreRequest: Hashable, Sendable {
    case read(ReadRequest)
    case change(WriteRequest)

    /// An HTTP request that reads a value or lists keys, possibly after waiting for a change.
    struct ReadRequest: Hashable, Sendable {
        /// The data that a read asks for, which is either one key's value or a listing of keys.
        enum ReadTarget: Hashable, Sendable {
            case value(StoreKey)
            case listing(StoreKey.Prefix, withValues: Bool)
        }

        let target: ReadTarget

        /// The revision that the client already has, if the read is a long poll.
        ///
        /// The response is held back until the data changes from that revision. The value is `nil`
        /// for an ordinary read.
        var after: LogIndex?

        /// The longest time to wait for a change after the revision `after`.
        var wait = Duration.zero

        var preconditions = Preconditions()

        /// The requested key or prefix with each `+` replaced by a space, or `nil` if it contains
        /// no `+`.
        ///
        /// The client may have meant a space, so this spelling is used to give it a hint.
        var nameWithSpaces: [UInt8]?

        /// How long a read waits for a change if the client gives no time, in seconds.
        static let defaultWait = 30

        /// The longest wait for a change that a client may ask for, in seconds.
        static let longestWait = 300

        /// Returns whether the read can be answered now.
        ///
        /// An ordinary read always can. A long poll can be answered once its data has changed from
        /// the revision `after`.
        func isReady(in store: Store) -> Bool {
            guard let after else { return true }
            switch target {
            case .value(let key): return store.revision(of: key) != after
            case .listing: return store.revision > after
            }
        }
    }

    /// An HTTP request that changes the store, with the conditions under which it may do so.
    struct WriteRequest: Hashable, Sendable {
        /// The form of the HTTP response to a successful change, which depends on the request's
        /// method.
        enum ResponseStyle: Hashable, Sendable {
            case put, delete, transaction
        }

        let style: ResponseStyle
        var conditions: [StoreCondition] = []
        let changes: [StoreChange]

        /// The `If-Match` and `If-None-Match` headers from which the conditions of a PUT or DELETE
        /// are derived.
        ///
        /// It is `nil` for a POST, whose conditions are in its body.
        var preconditions: Preconditions?

        /// Returns the write to try next after a revision conflict, or `nil` if the outcome is
        /// final.
        ///
        /// `If-Match` and `If-None-Match` may allow several revisions of the key, but one attempt
        /// cannot test for all of them. If the conflict reveals a revision that the headers allow,
        /// the next attempt expects that revision.
        func nextAttempt(after outcome: StoreOutcome) -> WriteRequest? {
            guard case .conflict(let key, let found) = outcome, let preconditions,
                preconditions.allows(found)
            else { return nil }
            var write = self
            write.conditions = preconditions.conditions(on: key, found: found)
            return write
        }
    }
}

extension HTTPStoreRequest {
    /// Parses an HTTP request for `/store` or `/store/KEY`.
    ///
    /// - Throws: The first error in the request.
    init(_ request: Request) throws(StoreProblem) {
        if request.path == "/store" {
            self = try Self.parseStoreRequest(request)
        } else if request.path.hasPrefix("/store/") {
            let name = try [UInt8](percentEncoded: request.path.dropFirst("/store/".count))
            self = try Self.parseKeyRequest(StoreKey(checking: name), request)
        } else {
            throw StoreProblem(.notFound, "the keys are at /store/KEY, and all of them at /store")
        }
    }

    /// Returns the HTTP methods that are allowed for a path, or `nil` if the store does not serve
    /// that path.
    static func allowedMethods(for path: String) -> [Request.Method]? {
        if path == StoreHTTPHandler.leadPath { return [.post] }
        if path == "/store" { return [.get, .head, .options, .post] }
        return path.hasPrefix("/store/") ? [.get, .head, .options, .put, .delete] : nil
    }

    /// Parses a request for the path `/store`, which lists keys or applies a transaction.
    private static func parseStoreRequest(_ request: Request) throws(StoreProblem)
        -> HTTPStoreRequest
    {
        switch request.method {
        case .get, .head, .options:
            let query = try QueryString(
                request.query, knowing: ["prefix", "values", "after", "wait"])
            let prefix = StoreKey.Prefix(query.decodedValue(of: "prefix") ?? [])
            let subject = ReadRequest.ReadTarget.listing(
                prefix, withValues: try query.parseBoolean(named: "values"))
            return .read(
                try parseReadRequest(subject, rawName: query.rawValue(of: "prefix"), query, request)
            )
        case .post:
            _ = try QueryString(request.query, knowing: [])
            guard request.ifMatch == nil, request.ifNoneMatch == nil else {
                throw StoreProblem(.badRequest, #"the conditions of a POST belong in "if""#)
            }
            return .change(try WriteRequest(json: request.content))
        case .put, .delete: throw .methodNotAllowed(request, "/store takes GET and POST")
        }
    }

    /// Parses a request for the path `/store/KEY`, which reads, writes or deletes one key.
    private static func parseKeyRequest(
        _ key: StoreKey, _ request: Request
    ) throws(StoreProblem) -> HTTPStoreRequest {
        switch request.method {
        case .get, .head, .options:
            let query = try QueryString(request.query, knowing: ["after", "wait"])
            let spelling = request.path.dropFirst("/store/".count)
            return .read(try parseReadRequest(.value(key), rawName: spelling, query, request))
        case .put, .delete:
            _ = try QueryString(request.query, knowing: [])
            let isPut = request.method == .put
            let change = isPut ? StoreChange.put(key, value: request.content) : .delete(key)
            let preconditions = try Preconditions(changing: request)
            return .change(
                WriteRequest(
                    style: isPut ? .put : .delete, conditions: preconditions.conditions(on: key),
                    changes: [change], preconditions: preconditions))
        case .post:
            throw .methodNotAllowed(request, "a key takes GET, PUT and DELETE; /store takes POST")
        }
    }

    /// Parses the query parameters and conditional headers of a read.
    ///
    /// `spelling` is the key or prefix before percent-decoding.
    private static func parseReadRequest(
        _ target: ReadRequest.ReadTarget, rawName spelling: Substring, _ query: QueryString,
        _ request: Request
    ) throws(StoreProblem) -> ReadRequest {
        let after = try query.parseRevision(named: "after")
        let wait = try query.parseSeconds(named: "wait", upTo: ReadRequest.longestWait)
        return ReadRequest(
            target: target, after: after, wait: wait ?? .seconds(ReadRequest.defaultWait),
            preconditions: Preconditions(reading: request),
            nameWithSpaces: spelling.contains("+")
                ? try [UInt8](percentEncoded: String(spelling.map { $0 == "+" ? " " : $0 })) : nil)
    }
}

extension StoreProblem {
    static func methodNotAllowed(_ request: Request, _ advice: String) -> StoreProblem {
        StoreProblem(
            .methodNotAllowed, "\(request.method.rawValue) is not possible here: \(advice)")
    }
}
