internal import RaftJSON
internal import Raft

/// A key and its already encoded value in a JSON object.
///
/// A `nil` value omits the key.
private typealias JSONMember = (key: String, value: String?)

private func jsonObject(_ members: [JSONMember]) -> String {
    let present = members.compactMap { key, value in value.map { "\"\(key)\":\($0)" } }
    return "{\(present.joined(separator: ","))}"
}

private func jsonArray(_ values: [some CustomStringConvertible]) -> String {
    "[\(values.map(\.description).joined(separator: ","))]"
}

extension Lesson {
    /// The lesson's recordings and narration, as the JSON that its web page reads.
    package var json: String {
        let passages = passages.map {
            jsonObject([
                ("recording", "\($0.recording)"), ("event", "\($0.event)"),
                ("at", "\($0.time.microseconds)"), ("text", $0.text.quoted),
                ("details", $0.details?.quoted),
                ("sights", jsonArray($0.visibleTimes.map(\.microseconds))),
                ("close", $0.view == .close ? "true" : nil),
                (
                    "notes",
                    jsonArray($0.notes.map { jsonArray(["\($0.peer - 1)", $0.words.quoted]) })
                ),
                (
                    "untaught",
                    $0.hiddenTopics.isEmpty
                        ? nil : jsonArray($0.hiddenTopics.map(\.rawValue.quoted))
                ),
            ])
        }
        return jsonObject([
            ("title", title.quoted), ("introduction", introduction.quoted),
            ("recordings", jsonArray(recordings.map(\.runJSON))), ("passages", jsonArray(passages)),
            (
                "next",
                next.map { jsonObject([("name", $0.name.quoted), ("title", $0.title.quoted)]) }
            ),
        ])
    }
}

extension Recording {
    /// The JSON from which a web page plays back this run, without a narration.
    package var json: String {
        jsonObject([("recordings", jsonArray([runJSON])), ("passages", "[]")])
    }

    /// The JSON object for this run.
    ///
    /// Each peer state contains only the fields that have changed since that peer's previous state.
    fileprivate var runJSON: String {
        var before: [Int?: RecordedPeerState] = [:]
        let events = events.map { event in
            defer { if let state = event.state { before[event.peer] = state } }
            return event.json(withChangesSince: before[event.peer])
        }
        let timeouts = [timing.electionTimeout.lowerBound, timing.electionTimeout.upperBound]
        return jsonObject([
            ("title", title.quoted), ("command", command?.quoted), ("peers", jsonArray(peers)),
            ("heartbeat", "\(timing.heartbeatInterval.microseconds)"),
            ("electionTimeout", jsonArray(timeouts.map(\.microseconds))),
            ("end", "\(end.microseconds)"),
            ("begin", isSimplified ? "\(begin.microseconds)" : nil),
            ("plain", isSimplified ? "true" : nil),
            ("commands", commands.isEmpty ? nil : jsonArray(commands.map(\.quoted))),
            ("events", "[\n\(events.joined(separator: ",\n"))\n]"),
            ("datagrams", "[\n\(datagrams.map(\.json).joined(separator: ",\n"))\n]"),
        ])
    }
}

extension Recording.Event {
    fileprivate func json(withChangesSince before: Recording.RecordedPeerState?) -> String {
        var members: [JSONMember] = [
            ("at", "\(time.microseconds)"), ("peer", peer?.description),
            ("because", cause.kind.rawValue.quoted),
        ]
        if case .datagram(let number) = cause { members.append(("datagram", "\(number)")) }
        if case .world(let event) = cause { members += event.jsonMembers }
        members.append(("says", observations.isEmpty ? nil : jsonArray(observations.map(\.json))))
        return jsonObject(members + [("state", state?.json(withChangesSince: before))])
    }
}

extension Observation {
    fileprivate var json: String {
        let reasons = fields.compactMap { field in
            if field.name == "reason", case .text(let word) = field.value { word } else { nil }
        }
        return jsonObject([
            ("kind", name.quoted), ("text", description.quoted), ("reason", reasons.first?.quoted),
            ("detail", isDetail ? "true" : nil),
        ])
    }
}

extension ExternalEvent {
    fileprivate var jsonMembers: [JSONMember] {
        switch self {
        case .started(let isEmpty): [("isEmpty", isEmpty ? "true" : nil)]
        case .killed, .lostPower, .paused, .resumed, .wiped, .diskFailed, .linksRestored: []
        case .linkFault(let fault, let peer, let end):
            [
                ("fault", fault.rawValue.quoted), ("with", "\(peer.index)"),
                ("until", "\(end.microseconds)"),
            ]
        case .partitioned(let shape, let end):
            [("shape", shape.quoted), ("until", "\(end.microseconds)")]
        case .linksCut(let links): [("links", jsonArray(links.map { jsonArray([$0.x, $0.y]) }))]
        case .lastWillSent, .commandStarted, .commandEnded, .custom:
            [("text", kindAndText.words.quoted)]
        }
    }
}

extension Recording.RecordedPeerState {
    /// Returns a JSON object with the fields that differ from the previous state, or with all
    /// fields if `before` is `nil`.
    fileprivate func json(withChangesSince before: Recording.RecordedPeerState?) -> String {
        guard let before else { return jsonObject(jsonMembers) }
        return jsonObject(
            zip(jsonMembers, before.jsonMembers).filter { $0.value != $1.value }.map(\.0))
    }

    private var jsonMembers: [JSONMember] {
        let state = inspection
        let votes = votes.map {
            jsonObject([("granted", jsonArray($0.granted)), ("refused", jsonArray($0.refused))])
        }
        let followers = state.followers.map {
            jsonObject([("peer", "\($0.peer)"), ("next", "\($0.next)"), ("match", "\($0.match)")])
        }
        let lease = lease.map {
            jsonArray([$0.lowerBound.microseconds, $0.upperBound.microseconds])
        }
        return [
            ("role", state.role.rawValue.quoted), ("term", "\(state.term)"),
            ("vote", jsonOrNull(state.vote)), ("leader", jsonOrNull(state.leader)),
            ("mayVote", "\(state.mayVote)"), ("commit", "\(state.commit)"),
            ("log", jsonArray(state.entryTerms)), ("votes", jsonOrNull(votes)),
            ("timer", jsonOrNull(electionDeadline?.microseconds)),
            ("health", state.health.rawValue.quoted), ("followers", jsonArray(followers)),
            ("lease", jsonOrNull(lease)),
            ("command", runsCommand.map { ($0 ? "running" : "idle").quoted }),
            ("store", store?.quoted),
        ]
    }

    private func jsonOrNull(_ value: (some CustomStringConvertible)?) -> String {
        value?.description ?? "null"
    }
}

extension Recording.Datagram {
    fileprivate var json: String {
        let lossReason = isCut ? "cut" : "accident"
        return jsonObject([
            ("from", "\(sender)"), ("to", "\(receiver)"), ("at", "\(departure.microseconds)"),
            ("sent", sendingEvent?.description), ("arrives", arrival?.microseconds.description),
            ("lost", arrival == nil ? lossReason.quoted : nil),
            ("read", receivingEvent?.description), ("says", content),
        ])
    }
}
