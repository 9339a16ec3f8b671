internal import RaftHTTP
internal import Raft
internal import RaftStore

/// A parsed request to the store.
enum StoreDemand: Hashable, Sendable {
    case read(StoreRead)
    case change(StoreEdit)
}

/// A read, and when to answer it.
struct StoreRead: Hashable, Sendable {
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

    /// The revision that the client has already.
    var known: LogIndex?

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

/// Changes, and the conditions for them.
struct StoreEdit: Hashable, Sendable {
    /// The form of the response to a successful change.
    enum Style: Hashable, Sendable {
        case put, delete, several
    }

    let style: Style
    var conditions: [StoreCondition] = []
    let changes: [StoreChange]
}

extension StoreDemand {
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

    private static func store(_ request: Request) throws(StoreProblem) -> StoreDemand {
        switch request.method {
        case .get, .head, .options:
            let query = try StoreQuery(
                request.query, knowing: ["prefix", "values", "after", "wait"])
            let prefix = StoreKey.Prefix(query.bytes("prefix") ?? [])
            return .read(
                try read(.listing(prefix, withValues: query.flag("values")), query, request))
        case .post:
            _ = try StoreQuery(request.query, knowing: [])
            guard request.ifMatch == nil, request.ifNoneMatch == nil else {
                throw StoreProblem(.badRequest, #"the conditions of a POST belong into "if""#)
            }
            return .change(try StoreEdit(json: request.content))
        case .put, .delete: throw .method(request, "/store takes GET and POST")
        }
    }

    private static func key(
        _ key: StoreKey, _ request: Request
    ) throws(StoreProblem) -> StoreDemand {
        switch request.method {
        case .get, .head, .options:
            let query = try StoreQuery(request.query, knowing: ["after", "wait"])
            return .read(try read(.value(key), query, request))
        case .put, .delete:
            _ = try StoreQuery(request.query, knowing: [])
            let isPut = request.method == .put
            let change = isPut ? StoreChange.put(key, value: request.content) : .delete(key)
            return .change(
                StoreEdit(
                    style: isPut ? .put : .delete,
                    conditions: try StoreCondition.conditions(of: request, on: key),
                    changes: [change]))
        case .post: throw .method(request, "a key takes GET, PUT and DELETE; /store takes POST")
        }
    }

    private static func read(
        _ subject: StoreRead.Subject, _ query: StoreQuery, _ request: Request
    ) throws(StoreProblem) -> StoreRead {
        let after = try query.revision("after")
        let wait = try query.seconds("wait", upTo: StoreRead.longestWait)
        return StoreRead(
            subject: subject, after: after, wait: wait ?? .seconds(StoreRead.defaultWait),
            known: request.ifNoneMatch.flatMap { LogIndex(tag: $0) })
    }
}

extension StoreCondition {
    /// The conditions that `If-Match` and `If-None-Match` set for a change of a key.
    fileprivate static func conditions(
        of request: Request, on key: StoreKey
    ) throws(StoreProblem) -> [StoreCondition] {
        var conditions: [StoreCondition] = []
        if let tag = request.ifNoneMatch {
            guard tag == "*", request.method == .put else {
                throw StoreProblem(.badRequest, "If-None-Match is *, and belongs to PUT")
            }
            conditions.append(StoreCondition(key, .revision(.zero)))
        }
        guard let tag = request.ifMatch else { return conditions }
        if tag != "*" {
            guard let revision = LogIndex(tag: tag) else {
                throw StoreProblem(
                    .badRequest, "If-Match is * or one revision in quotation marks, as in ETag")
            }
            conditions.append(StoreCondition(key, .revision(revision)))
        }
        // A key that does not exist has no revision, so a delete of it cannot match.
        if tag == "*" || request.method == .delete {
            conditions.append(StoreCondition(key, .present))
        }
        return conditions
    }
}

extension LogIndex {
    /// Parses an entity tag, with or without its quotation marks; `nil` if it is no revision.
    fileprivate init?(tag: String) {
        let isQuoted = tag.count > 1 && tag.hasPrefix("\"") && tag.hasSuffix("\"")
        self.init(revision: isQuoted ? tag.dropFirst().dropLast() : tag[...])
    }
}

extension StoreProblem {
    fileprivate static func method(_ request: Request, _ advice: String) -> StoreProblem {
        StoreProblem(
            .methodNotAllowed, "\(request.method.rawValue) is not possible here: \(advice)")
    }
}

/// A request that is being answered.
enum PendingRequest {
    /// The command waits for its entry to be applied.
    case change(StoreEdit.Style, ticket: UInt64, until: Instant)
    /// The read waits until the leader allows it; `ticket` is `nil` if the leader was not asked
    /// yet.
    case read(StoreRead, ticket: UInt64?, until: Instant)
    /// The client waits for a change.
    case watch(StoreRead, until: Instant)
    /// The listing is being made.
    case listing

    /// When the request has taken too long; `nil` while its listing is being made.
    var until: Instant? {
        switch self {
        case .change(_, _, let until), .read(_, _, let until), .watch(_, let until): until
        case .listing: nil
        }
    }

    /// Whether it has to ask the leader again, after a wait or after an earlier listing.
    var isUnasked: Bool {
        if case .read(_, nil, _) = self { true } else { false }
    }
}
