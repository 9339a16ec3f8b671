internal import RaftHTTP
internal import Raft
internal import RaftStore

/// The conditions in the `If-Match` and `If-None-Match` headers of a request (RFC 9110, §13.1).
///
/// The entity tag of a key is its revision. Revision zero stands for a key that does not exist.
struct Preconditions: Hashable, Sendable {
    /// The parsed value of an `If-Match` or `If-None-Match` header.
    fileprivate enum EntityTags: Hashable, Sendable {
        /// The wildcard `*`, which matches any key that exists.
        case any
        case revisions([LogIndex])
    }

    private var match: EntityTags?
    private var noneMatch: EntityTags?

    /// Creates preconditions that allow every request.
    init() {}

    /// Parses the `If-Match` and `If-None-Match` headers of a read request.
    ///
    /// An invalid header matches nothing. A server "MUST ignore" the preconditions of an OPTIONS
    /// request (§13.2.1).
    init(reading request: Request) {
        guard request.method != .options else { return }
        match = request.ifMatch.map { EntityTags($0, acceptsWeak: false) ?? .revisions([]) }
        noneMatch = request.ifNoneMatch.map { EntityTags($0, acceptsWeak: true) ?? .revisions([]) }
    }

    /// Parses the preconditions of a change, and throws if a header is invalid.
    init(changing request: Request) throws(StoreProblem) {
        match = try EntityTags(checking: request.ifMatch, "If-Match", acceptsWeak: false)
        noneMatch = try EntityTags(
            checking: request.ifNoneMatch, "If-None-Match", acceptsWeak: true)
        // A missing key has no revision, so a DELETE cannot match revision zero.
        guard request.method == .delete, case .revisions(let revisions)? = match else { return }
        match = .revisions(revisions.filter { $0 > .zero })
    }

    /// Returns whether `If-Match` is absent or accepts a key with this revision.
    func ifMatchAccepts(_ revision: LogIndex) -> Bool { match?.contains(revision) ?? true }

    /// Returns whether `If-None-Match` rules out a key with this revision.
    func ifNoneMatchRejects(_ revision: LogIndex) -> Bool {
        revision > .zero && noneMatch?.contains(revision) == true
    }

    /// Returns whether `If-Match` and `If-None-Match` both allow a key with this revision to be
    /// changed.
    func allows(_ revision: LogIndex) -> Bool {
        ifMatchAccepts(revision) && !ifNoneMatchRejects(revision)
    }

    /// The response to send instead of a key listing, or `nil` if the preconditions allow the
    /// listing.
    ///
    /// A listing has no entity tag. So `If-Match` with specific tags gives 412, and `If-None-Match:
    /// *` gives 304.
    var responseInsteadOfListing: Response? {
        if case .revisions? = match {
            let message = "a listing has no ETag that If-Match could name"
            return Response(StoreProblem(.conflict, message))
        }
        return noneMatch == .any ? Response(.notModified) : nil
    }

    /// Translates the `If-Match` and `If-None-Match` headers into conditions for a transaction.
    ///
    /// The headers may allow several revisions of the key, but a transaction's conditions have no
    /// "or". It cannot be added, because all releases must agree on the meaning of the log. So each
    /// attempt guesses one allowed state of the key. If the store finds another state that the
    /// headers also allow, the change is proposed again.
    ///
    /// Suppose that a client sends `If-Match: "7", "9"`, and the key has revision 7. The first
    /// attempt requires revision 9, and ends in a conflict that reports revision 7. The header
    /// allows that revision too, so the second attempt requires revision 7, and succeeds. The
    /// client sees only the success.
    ///
    /// - Parameters:
    ///   - key: The key to change.
    ///   - found: The allowed revision that the previous attempt found, or `nil` for the first
    ///     attempt.
    /// - Returns: The conditions for the next attempt.
    func conditions(on key: StoreKey, found: LogIndex? = nil) -> [StoreCondition] {
        guard match != nil || noneMatch != nil else { return [] }
        let excluded = noneMatch?.listedRevisions ?? []
        switch (match, found) {
        case (.revisions(let revisions)?, nil):
            // The newest allowed revision is the most likely one.
            guard let guess = revisions.filter(allows).max() else {
                return Self.unsatisfiableConditions(on: key)
            }
            return [StoreCondition(key, .revision(guess))]
        case (.revisions?, let found?): return [StoreCondition(key, .revision(found))]
        case (.any?, nil) where noneMatch == nil: return [StoreCondition(key, .present)]
        case (.any?, nil): return Self.unsatisfiableConditions(on: key)
        case (nil, nil): return [StoreCondition(key, .revision(.zero))]
        case (_, let found?):
            // Revisions only increase. Once the key is past the last excluded revision, any
            // revision that another writer gives it is allowed too.
            let lastExcluded = excluded.max() ?? .zero
            return [StoreCondition(key, found > lastExcluded ? .present : .revision(found))]
        }
    }

    /// Returns conditions that can never hold, so that the resulting conflict reveals the key's
    /// current revision.
    private static func unsatisfiableConditions(on key: StoreKey) -> [StoreCondition] {
        [StoreCondition(key, .present), StoreCondition(key, .revision(.zero))]
    }
}

extension Preconditions.EntityTags {
    fileprivate var listedRevisions: [LogIndex] {
        if case .revisions(let revisions) = self { revisions } else { [] }
    }

    fileprivate func contains(_ revision: LogIndex) -> Bool {
        self == .any ? revision > .zero : listedRevisions.contains(revision)
    }

    fileprivate init?(
        checking field: String?, _ name: String, acceptsWeak: Bool
    ) throws(StoreProblem) {
        guard let field else { return nil }
        guard let tags = Self(field, acceptsWeak: acceptsWeak) else {
            throw StoreProblem(
                .badRequest, "\(name) is *, or revisions in quotation marks, as in ETag")
        }
        self = tags
    }

    /// Parses `*` or a list of entity tags (RFC 9110, §8.8.3), or returns `nil` if the header is
    /// neither.
    ///
    /// The quotation marks around a revision are optional. A tag that is not a revision matches
    /// nothing.
    fileprivate init?(_ field: String, acceptsWeak: Bool) {
        guard field != "*" else {
            self = .any
            return
        }
        var rest = field[...]
        var revisions: [LogIndex] = []
        var count = 0
        while true {
            rest = rest.drop { ", \t".contains($0) }
            guard !rest.isEmpty else { break }
            let isWeak = rest.hasPrefix("W/")
            rest = rest.dropFirst(isWeak ? 2 : 0)
            guard let tag = rest.popEntityTag() else { return nil }
            count += 1
            let isComparable = acceptsWeak || !isWeak
            if isComparable, let revision = LogIndex(revision: tag) {
                revisions.append(revision)
            }
        }
        // An empty header most likely comes from an unset variable in a script.
        guard count > 0 else { return nil }
        self = .revisions(revisions)
    }
}

extension Substring {
    /// Removes and returns the leading entity tag, which is either a quoted string or a run of
    /// digits.
    ///
    /// Returns `nil` unless the tag is followed by a comma or by the end of the header.
    fileprivate mutating func popEntityTag() -> Substring? {
        let isQuoted = first == "\""
        let tag = isQuoted ? dropFirst().prefix { $0 != "\"" } : prefix { "0"..."9" ~= $0 }
        let isWellFormed = isQuoted ? tag.endIndex < endIndex : !tag.isEmpty
        guard isWellFormed else { return nil }
        self = self[tag.endIndex...].dropFirst(isQuoted ? 1 : 0).drop { " \t".contains($0) }
        return isEmpty || first == "," ? tag : nil
    }
}
