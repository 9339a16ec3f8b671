internal import RaftHTTP
internal import Raft
internal import RaftStore

/// A parsed request to the store.
enum HTTPStoreRequest: Hashable, Sendable {
    case read(HTTPStoreRequest.Read)
    case change(HTTPStoreRequest.Write)
}

extension HTTPStoreRequest {
    /// A read, and when to answer it.
    struct Read: Hashable, Sendable {
        /// The data to read.
        enum Subject: Hashable, Sendable {
            case value(StoreKey)
            case listing(StoreKey.Prefix, withValues: Bool)
        }

        let subject: Subject

        /// If this is not `nil`, the answer waits until the revision is another one.
        var after: LogIndex?

        /// How long to wait for that.
        var wait = Duration.zero

        var preconditions = Preconditions()

        /// The key or the prefix if each `+` is taken for a space; `nil` if the request has no `+`.
        var withSpaces: [UInt8]?

        /// How long a client waits by default, and how long it may wait at most, in seconds.
        static let (defaultWait, longestWait) = (30, 300)

        /// Whether to answer at once, or to let the client wait.
        func isDue(in store: Store) -> Bool {
            guard let after else { return true }
            return switch subject {
            case .value(let key): (store.entries[key]?.revision ?? .zero) != after
            case .listing: store.revision > after
            }
        }
    }
}

extension HTTPStoreRequest {
    /// Changes, and the conditions for them.
    struct Write: Hashable, Sendable {
        /// The form of the response to a successful change.
        enum Style: Hashable, Sendable {
            case put, delete, several
        }

        let style: Style
        var conditions: [StoreCondition] = []
        let changes: [StoreChange]

        /// The fields from which the conditions of a PUT or a DELETE are made.
        var preconditions: Preconditions?

        /// The next attempt after this outcome; `nil` if the outcome is final.
        func retry(after outcome: StoreOutcome) -> HTTPStoreRequest.Write? {
            guard case .conflict(let key, let found) = outcome, let preconditions,
                preconditions.allows(found)
            else { return nil }
            var edit = self
            edit.conditions = preconditions.conditions(on: key, found: found)
            return edit
        }
    }
}

extension HTTPStoreRequest {
    /// Parses a request.
    ///
    /// - Throws: The first mistake in it.
    init(_ request: Request) throws(StoreProblem) {
        if request.path == "/store" {
            self = try Self.store(request)
        } else if request.path.hasPrefix("/store/") {
            let name = try [UInt8](percentEncoded: request.path.dropFirst("/store/".count))
            self = try Self.key(StoreKey(checking: name), request)
        } else {
            throw StoreProblem(.notFound, "the keys are at /store/KEY, and all of them at /store")
        }
    }

    /// The methods that a path allows; `nil` if it is no path of the store.
    static func methods(of path: String) -> [Request.Method]? {
        if path == StoreService.leadPath { return [.post] }
        if path == "/store" { return [.get, .head, .options, .post] }
        return path.hasPrefix("/store/") ? [.get, .head, .options, .put, .delete] : nil
    }

    private static func store(_ request: Request) throws(StoreProblem) -> HTTPStoreRequest {
        switch request.method {
        case .get, .head, .options:
            let query = try QueryString(
                request.query, knowing: ["prefix", "values", "after", "wait"])
            let prefix = StoreKey.Prefix(query.bytes("prefix") ?? [])
            let subject = HTTPStoreRequest.Read.Subject.listing(
                prefix, withValues: try query.flag("values"))
            return .read(try read(subject, spelled: query.spelling("prefix"), query, request))
        case .post:
            _ = try QueryString(request.query, knowing: [])
            guard request.ifMatch == nil, request.ifNoneMatch == nil else {
                throw StoreProblem(.badRequest, #"the conditions of a POST belong into "if""#)
            }
            return .change(try HTTPStoreRequest.Write(json: request.content))
        case .put, .delete: throw .method(request, "/store takes GET and POST")
        }
    }

    private static func key(
        _ key: StoreKey, _ request: Request
    ) throws(StoreProblem) -> HTTPStoreRequest {
        switch request.method {
        case .get, .head, .options:
            let query = try QueryString(request.query, knowing: ["after", "wait"])
            let spelling = request.path.dropFirst("/store/".count)
            return .read(try read(.value(key), spelled: spelling, query, request))
        case .put, .delete:
            _ = try QueryString(request.query, knowing: [])
            let isPut = request.method == .put
            let change = isPut ? StoreChange.put(key, value: request.content) : .delete(key)
            let preconditions = try Preconditions(changing: request)
            return .change(
                HTTPStoreRequest.Write(
                    style: isPut ? .put : .delete, conditions: preconditions.conditions(on: key),
                    changes: [change], preconditions: preconditions))
        case .post: throw .method(request, "a key takes GET, PUT and DELETE; /store takes POST")
        }
    }

    private static func read(
        _ subject: HTTPStoreRequest.Read.Subject, spelled spelling: Substring, _ query: QueryString,
        _ request: Request
    ) throws(StoreProblem) -> HTTPStoreRequest.Read {
        let after = try query.revision("after")
        let wait = try query.seconds("wait", upTo: HTTPStoreRequest.Read.longestWait)
        return HTTPStoreRequest.Read(
            subject: subject, after: after,
            wait: wait ?? .seconds(HTTPStoreRequest.Read.defaultWait),
            preconditions: Preconditions(reading: request),
            withSpaces: spelling.contains("+")
                ? try [UInt8](percentEncoded: String(spelling.map { $0 == "+" ? " " : $0 })) : nil)
    }
}

extension StoreProblem {
    fileprivate static func method(_ request: Request, _ advice: String) -> StoreProblem {
        StoreProblem(
            .methodNotAllowed, "\(request.method.rawValue) is not possible here: \(advice)")
    }
}
