internal import RaftHTTP
internal import Raft
internal import RaftStore

/// The conditions of a request in `If-Match` and `If-None-Match` (RFC 9110, §13.1).
///
/// A key's entity tag is its revision. The revision zero stands for a key that is not there.
struct Preconditions: Hashable, Sendable {
    /// The value of one of the two fields.
    fileprivate enum Tags: Hashable, Sendable {
        /// `*`, which matches every key that is there.
        case any
        case revisions([LogIndex])
    }

    private var match: Tags?
    private var noneMatch: Tags?

    /// No conditions.
    init() {}

    /// The conditions of a read, in which an invalid field matches nothing.
    ///
    /// A server "MUST ignore" the conditions of OPTIONS (§13.2.1).
    init(reading request: Request) {
        guard request.method != .options else { return }
        match = request.ifMatch.map { Tags($0, acceptsWeak: false) ?? .revisions([]) }
        noneMatch = request.ifNoneMatch.map { Tags($0, acceptsWeak: true) ?? .revisions([]) }
    }

    /// The conditions of a change, in which an invalid field is an error.
    init(changing request: Request) throws(StoreProblem) {
        match = try Tags(checking: request.ifMatch, "If-Match", acceptsWeak: false)
        noneMatch = try Tags(checking: request.ifNoneMatch, "If-None-Match", acceptsWeak: true)
        // A key that is not there has no revision, so a delete of it cannot match.
        guard request.method == .delete, case .revisions(let revisions)? = match else { return }
        match = .revisions(revisions.filter { $0 > .zero })
    }

    /// Whether `If-Match` allows a key with this revision.
    func matches(_ revision: LogIndex) -> Bool { match?.contains(revision) ?? true }

    /// Whether `If-None-Match` names a key with this revision.
    func excludes(_ revision: LogIndex) -> Bool {
        revision > .zero && noneMatch?.contains(revision) == true
    }

    /// Whether both fields allow a change of a key with this revision.
    func allows(_ revision: LogIndex) -> Bool { matches(revision) && !excludes(revision) }

    /// The status of a listing if the conditions keep it from being sent; it has no entity tag.
    var statusOfListing: Status? {
        if case .revisions? = match { return .preconditionFailed }
        return noneMatch == .any ? .notModified : nil
    }

    /// Conditions for the log, which hold only if these do.
    ///
    /// The log knows no alternatives, and all versions must agree on its meaning. So a change
    /// names one state of the key. If the store finds another state that is allowed too, the
    /// change is proposed again.
    ///
    /// - Parameters:
    ///   - key: The key that is changed.
    ///   - found: The allowed revision that the previous attempt found; `nil` for the first one.
    /// - Returns: The conditions of the next attempt.
    func conditions(on key: StoreKey, found: LogIndex? = nil) -> [StoreCondition] {
        guard match != nil || noneMatch != nil else { return [] }
        let excluded = noneMatch?.listed ?? []
        switch (match, found) {
        case (.revisions(let revisions)?, nil):
            // The newest revision is the likeliest.
            guard let guess = revisions.filter(allows).max() else { return Self.impossible(key) }
            return [StoreCondition(key, .revision(guess))]
        case (.revisions?, let found?): return [StoreCondition(key, .revision(found))]
        case (.any?, nil) where noneMatch == nil: return [StoreCondition(key, .present)]
        case (.any?, nil): return Self.impossible(key)
        case (nil, nil): return [StoreCondition(key, .revision(.zero))]
        case (_, let found?):
            // Revisions only go up, so after the last excluded one, other writers do no harm.
            let isPast = found > excluded.max() ?? .zero
            return [StoreCondition(key, isPast ? .present : .revision(found))]
        }
    }

    /// Conditions that no key meets, so that the outcome tells the key's revision.
    private static func impossible(_ key: StoreKey) -> [StoreCondition] {
        [StoreCondition(key, .present), StoreCondition(key, .revision(.zero))]
    }
}

extension Preconditions.Tags {
    fileprivate var listed: [LogIndex] {
        if case .revisions(let revisions) = self { revisions } else { [] }
    }

    fileprivate func contains(_ revision: LogIndex) -> Bool {
        self == .any ? revision > .zero : listed.contains(revision)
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

    /// Parses `*` or a list of entity tags (§8.8.3); `nil` if the text is neither.
    ///
    /// A revision may lack its quotation marks. A tag that is no revision matches nothing.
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
            guard let tag = rest.popTag() else { return nil }
            count += 1
            if acceptsWeak || !isWeak, let revision = LogIndex(revision: tag) {
                revisions.append(revision)
            }
        }
        // An empty field is most likely an empty variable of a script.
        guard count > 0 else { return nil }
        self = .revisions(revisions)
    }
}

extension Substring {
    /// Takes a text in quotation marks, or digits; `nil` unless a comma or the end follows.
    fileprivate mutating func popTag() -> Substring? {
        let isQuoted = first == "\""
        let tag = isQuoted ? dropFirst().prefix { $0 != "\"" } : prefix { "0"..."9" ~= $0 }
        guard isQuoted ? tag.endIndex < endIndex : !tag.isEmpty else { return nil }
        self = self[tag.endIndex...].dropFirst(isQuoted ? 1 : 0).drop { " \t".contains($0) }
        return isEmpty || first == "," ? tag : nil
    }
}
