internal import RaftJSON
internal import Raft

/// A key of a JSON object and its already encoded value, where a `nil` value omits the key.
private typealias Member = (key: String, value: String?)

private func object(_ members: [Member]) -> String {
    let present = members.compactMap { key, value in value.map { "\"\(key)\":\($0)" } }
    return "{\(present.joined(separator: ","))}"
}

private func list(_ values: [some CustomStringConvertible]) -> String {
    "[\(values.map(\.description).joined(separator: ","))]"
}

extension Lesson {
    /// The lesson's recordings and narration, as the JSON that its web page reads.
    package var json: String {
        let passages = passages.map {
            object([
                ("recording", "\($0.recording)"), ("event", "\($0.event)"),
                ("at", "\($0.time.microseconds)"), ("text", $0.text.quoted),
                ("details", $0.details?.quoted), ("sights", list($0.sights.map(\.microseconds))),
                ("close", $0.view == .close ? "true" : nil),
                ("notes", list($0.notes.map { list(["\($0.peer - 1)", $0.words.quoted]) })),
                ("untaught", $0.untaught.isEmpty ? nil : list($0.untaught.map(\.rawValue.quoted))),
            ])
        }
        return object([
            ("title", title.quoted), ("introduction", introduction.quoted),
            ("recordings", list(recordings.map(\.run))), ("passages", list(passages)),
            ("next", next.map { object([("name", $0.name.quoted), ("title", $0.title.quoted)]) }),
        ])
    }
}

extension Recording {
    /// This run without a narration, as the JSON that the web page for playing it reads.
    package var json: String { object([("recordings", list([run])), ("passages", "[]")]) }

    /// The JSON object for this run, in which each peer state contains only the members that
    /// changed since that peer's previous state.
    fileprivate var run: String {
        var before: [Int?: State] = [:]
        let events = events.map { event in
            defer { if let state = event.state { before[event.peer] = state } }
            return event.json(after: before[event.peer])
        }
        let timeouts = [timing.electionTimeout.lowerBound, timing.electionTimeout.upperBound]
        return object([
            ("title", title.quoted), ("command", command?.quoted), ("peers", list(peers)),
            ("heartbeat", "\(timing.heartbeatInterval.microseconds)"),
            ("electionTimeout", list(timeouts.map(\.microseconds))), ("end", "\(end.microseconds)"),
            ("begin", isPlain ? "\(begin.microseconds)" : nil), ("plain", isPlain ? "true" : nil),
            ("commands", commands.isEmpty ? nil : list(commands.map(\.quoted))),
            ("events", "[\n\(events.joined(separator: ",\n"))\n]"),
            ("datagrams", "[\n\(datagrams.map(\.json).joined(separator: ",\n"))\n]"),
        ])
    }
}

extension Recording.Event {
    fileprivate func json(after before: Recording.State?) -> String {
        var members: [Member] = [
            ("at", "\(time.microseconds)"), ("peer", peer?.description),
            ("because", cause.kind.rawValue.quoted),
        ]
        if case .datagram(let number) = cause { members.append(("datagram", "\(number)")) }
        if case .world(let event) = cause { members += event.members }
        members.append(("says", observations.isEmpty ? nil : list(observations.map(\.json))))
        return object(members + [("state", state?.json(after: before))])
    }
}

extension Observation {
    fileprivate var json: String {
        let reasons = fields.compactMap { field in
            if field.name == "reason", case .text(let word) = field.value { word } else { nil }
        }
        return object([
            ("kind", name.quoted), ("text", description.quoted), ("reason", reasons.first?.quoted),
            ("detail", isDetail ? "true" : nil),
        ])
    }
}

extension WorldEvent {
    fileprivate var members: [Member] {
        switch self {
        case .started(let isEmpty): [("isEmpty", isEmpty ? "true" : nil)]
        case .killed, .lostPower, .paused, .resumed, .wiped, .diskFailed, .linksMended: []
        case .linkStruck(let fault, let peer, let end):
            [
                ("fault", fault.rawValue.quoted), ("with", "\(peer.index)"),
                ("until", "\(end.microseconds)"),
            ]
        case .partitioned(let shape, let end):
            [("shape", shape.quoted), ("until", "\(end.microseconds)")]
        case .linksCut(let links): [("links", list(links.map { list([$0.x, $0.y]) }))]
        case .lastWillSent, .commandStarted, .commandEnded, .custom:
            [("text", account.words.quoted)]
        }
    }
}

extension Recording.State {
    /// Returns a JSON object with the members that differ from the previous state, or with all
    /// members if `before` is `nil`.
    fileprivate func json(after before: Recording.State?) -> String {
        guard let before else { return object(members) }
        return object(zip(members, before.members).filter { $0.value != $1.value }.map(\.0))
    }

    private var members: [Member] {
        let state = inspection
        let votes = votes.map {
            object([("granted", list($0.granted)), ("refused", list($0.refused))])
        }
        let followers = state.followers.map {
            object([("peer", "\($0.peer)"), ("next", "\($0.next)"), ("match", "\($0.match)")])
        }
        let lease = lease.map { list([$0.lowerBound.microseconds, $0.upperBound.microseconds]) }
        return [
            ("role", state.role.rawValue.quoted), ("term", "\(state.term)"),
            ("vote", orNull(state.vote)), ("leader", orNull(state.leader)),
            ("mayVote", "\(state.mayVote)"), ("commit", "\(state.commit)"),
            ("log", list(state.entryTerms)), ("votes", orNull(votes)),
            ("timer", orNull(electionDeadline?.microseconds)),
            ("health", state.health.rawValue.quoted), ("followers", list(followers)),
            ("lease", orNull(lease)),
            ("command", runsCommand.map { ($0 ? "running" : "idle").quoted }),
            ("store", store?.quoted),
        ]
    }

    private func orNull(_ value: (some CustomStringConvertible)?) -> String {
        value?.description ?? "null"
    }
}

extension Recording.Datagram {
    fileprivate var json: String {
        let lossReason = isCut ? "cut" : "accident"
        return object([
            ("from", "\(sender)"), ("to", "\(receiver)"), ("at", "\(departure.microseconds)"),
            ("sent", cause?.description), ("arrives", arrival?.microseconds.description),
            ("lost", arrival == nil ? lossReason.quoted : nil),
            ("read", reading?.description), ("says", content),
        ])
    }
}
