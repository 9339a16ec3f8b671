internal import RaftClient
internal import Raft
internal import RaftJSON
internal import RaftStore

/// Decides what `get --watch` reports about the answers to its questions, and about their absence.
struct KeyWatch {
    /// Something to tell the reader.
    enum News: Hashable {
        /// The key has this value; `nil` if it is not there.
        case value(Store.Entry?)
        /// A sentence for standard error, which a script must not take for a value.
        case note(String)
        /// The store has not answered for too long.
        case blind(StoreProblem)
    }

    let key: StoreKey

    /// How long the store may be silent before the reader is told.
    let patience: Duration

    /// The key's revision; zero if it is not there, `nil` before the first answer.
    private(set) var known: LogIndex?

    private var answeredAt = Instant.zero
    private var isBlind = false

    init(_ key: StoreKey, patience: Duration) {
        self.key = key
        self.patience = patience
    }

    mutating func take(_ answer: StoreAnswer, at now: Instant) -> [News] {
        var news: [News] = isBlind ? [.note("the store answers again")] : []
        answeredAt = now
        isBlind = false
        guard case .value(let entry) = answer else { return news }
        if entry == nil, known != nil {
            news.append(.note("the key \("\(key)".quoted) was deleted"))
        }
        known = entry?.revision ?? .zero
        return news + [.value(entry)]
    }

    /// Notes that a question got no answer.
    mutating func miss(at now: Instant) -> [News] {
        guard !isBlind, now - answeredAt >= patience else { return [] }
        isBlind = true
        let message =
            "no answer for \((now - answeredAt).inWords), so the last value may be old; still "
            + "asking; see raftctl check"
        return [.blind(StoreProblem(.busy, message, key: key))]
    }
}
