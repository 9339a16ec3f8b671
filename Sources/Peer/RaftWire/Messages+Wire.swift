internal import Raft

extension RPC {
    static let requestVote = RPC("RequestVote", Message.requestVote, Message.requestVoteReply)
}

extension RequestVote: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        self.init(
            term: try fields.number("term"), candidate: try fields.number("candidateId"),
            lastLog: try fields.logPosition("lastLogTerm", "lastLogIndex"),
            isPreVote: try fields.flagIfPresent("preVote"),
            isLeadershipTransfer: try fields.flagIfPresent("handOver"),
            lease: try fields.microsecondsIfPresent("leaseMicroseconds"))
        fitness = try Fitness(fields)
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(term, "term")
        try fields.write(candidate, "candidateId")
        try fields.writeLogPosition(lastLog, "lastLogTerm", "lastLogIndex")
        fields.writeIfSet(isPreVote, "preVote")
        try fitness.write(to: &fields)
        fields.writeIfSet(isLeadershipTransfer, "handOver")
        try fields.writeMicrosecondsIfPresent(lease, "leaseMicroseconds")
    }
}

extension RequestVote.Reply: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        self.init(
            term: try fields.number("term"),
            isGranted: try fields.flag("voteGranted"),
            isPreVote: try fields.flagIfPresent("preVote"),
            lease: try fields.microsecondsIfPresent("leaseMicroseconds"),
            isLeader: try fields.flagIfPresent("isLeader"))
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(term, "term")
        fields.write(isGranted, "voteGranted")
        fields.writeIfSet(isPreVote, "preVote")
        try fields.writeMicrosecondsIfPresent(lease, "leaseMicroseconds")
        fields.writeIfSet(isLeader, "isLeader")
    }
}

extension RPC {
    static let appendEntries = RPC(
        "AppendEntries", Message.appendEntries, Message.appendEntriesReply)
}

extension AppendEntries: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        self.init(
            term: try fields.number("term"), leader: try fields.number("leaderId"),
            previous: try fields.logPosition("prevLogTerm", "prevLogIndex"),
            entries: try fields.list("entries"),
            commit: try fields.number("leaderCommit"), cause: fields.electionCause,
            roundTrip: try fields.microsecondsIfPresent("roundTripMicroseconds")
                .map { min($0, Limits.maximumRoundTrip) },
            snapshot: try fields.nonNullObject("snapshot"))
        recentRuns = try fields.nonNullObject("runs")
        if fields.contains("stopped") { isStoppedByOperator = try fields.flagIfPresent("stopped") }
        guard hasValidEntries else { throw fields.malformedError("entries") }
    }

    /// Whether the request's entries could be part of a valid Raft log.
    ///
    /// Their indexes must continue from ``previous`` without a gap. No entry's term may be lower
    /// than the term before it, or higher than the leader's term.
    private var hasValidEntries: Bool {
        var last = previous
        for entry in entries {
            guard entry.index == last.index.next, entry.term >= last.term else { return false }
            last = entry.position
        }
        return last.term <= term
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(term, "term")
        try fields.write(leader, "leaderId")
        try fields.writeLogPosition(previous, "prevLogTerm", "prevLogIndex")
        try fields.write(entries, "entries")
        try fields.write(commit, "leaderCommit")
        fields.writeIfPresent(cause?.rawValue, "cause")
        try fields.writeMicrosecondsIfPresent(roundTrip, "roundTripMicroseconds")
        if let snapshot { try fields.write(snapshot, "snapshot") }
        if let recentRuns { try fields.write(recentRuns, "runs") }
        if let isStoppedByOperator { fields.write(isStoppedByOperator, "stopped") }
    }
}

extension AppendEntries.Reply: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        self.init(
            term: try fields.number("term"),
            isSuccess: try fields.flag("success"),
            conflict: try fields.numberIfPresent("conflictIndex"),
            isWilling: try !fields.flagIfPresent("unwilling"),
            match: try fields.numberIfPresent("matchIndex"),
            received: (try fields.numberIfPresent("received") as UInt64?).map { Int($0) },
            isAhead: try fields.flagIfPresent("ahead"))
        fitness = try Fitness(fields)
        // A later release may send a quality that this one does not know.
        links = try fields.textIfPresent("links").map { LinkRating(rawValue: $0) ?? .unknown }
        canVote = try !fields.flagIfPresent("abstains")
        joinsPieces = try fields.flagIfPresent("joinsPieces")
        held = min(
            try fields.microsecondsIfPresent("heldMicroseconds") ?? .zero, Limits.maximumRoundTrip)
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(term, "term")
        fields.write(isSuccess, "success")
        try fields.writeIfPresent(conflict, "conflictIndex")
        fields.writeIfSet(!isWilling, "unwilling")
        try fitness.write(to: &fields)
        fields.writeIfPresent(links?.rawValue, "links")
        fields.writeIfSet(!canVote, "abstains")
        try fields.writeIfPresent(match, "matchIndex")
        fields.writeIfSet(joinsPieces, "joinsPieces")
        try fields.writeIfPresent(received.map { UInt64($0) }, "received")
        fields.writeIfSet(isAhead, "ahead")
        try fields.writeMicrosecondsIfPresent(held > .zero ? held : nil, "heldMicroseconds")
    }
}

extension Fitness: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        self.init()
        mustNotPreempt = try fields.flagIfPresent("failedLately")
        if fields.contains("ready") { readiness = try fields.flag("ready") ? .ready : .warming }
        guard let name = try fields.textIfPresent("failing") else { return }
        // A later release may send a reason that this one does not know.
        failure = ServiceFailure(
            FailureReason(rawValue: name) ?? .run, in: try fields.number("failedTerm"))
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        fields.writeIfSet(mustNotPreempt, "failedLately")
        if readiness != .cold { fields.write(readiness == .ready, "ready") }
        fields.writeIfPresent(reason?.rawValue, "failing")
        try fields.writeIfPresent(failure?.term, "failedTerm")
    }
}

extension RecentRuns: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        self.init(
            lastWorkingPeer: try fields.numberIfPresent("workedOn"),
            failedPeers: try fields.numbers("failedOn"))
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.writeIfPresent(lastWorkingPeer, "workedOn")
        fields.write(numbers: failedPeers, "failedOn")
    }
}

extension SnapshotPiece: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        let offset: UInt64 = try fields.number("offset")
        let total: UInt64 = try fields.number("bytes")
        let bytes = try fields.bytes("data")
        guard total <= Limits.snapshotBytes, offset + UInt64(bytes.count) <= total else {
            throw fields.malformedError("bytes")
        }
        self.init(offset: Int(offset), total: Int(total), bytes: bytes)
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(UInt64(offset), "offset")
        try fields.write(UInt64(total), "bytes")
        fields.write(base64: bytes, "data")
    }
}

extension LogEntry: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        self.init(
            term: try fields.number("term"), index: try fields.number("index"),
            command: try fields.bytes("command"))
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(term, "term")
        try fields.write(index, "index")
        fields.write(base64: command, "command")
    }
}

extension FieldReader {
    /// The reason why the leader was elected, or `nil` if the field is missing or not understood.
    ///
    /// An unknown value from a later release is not an error, because rejecting the datagram would
    /// lose a heartbeat.
    fileprivate var electionCause: ElectionCause? {
        (try? text("cause")).flatMap(ElectionCause.init)
    }

    /// Reads an object that may be absent, but unlike `objectIfPresent` rejects null.
    fileprivate func nonNullObject<Object: WireObject>(
        _ field: String
    ) throws(WireError) -> Object? {
        try contains(field) ? Object(object(field)) : nil
    }
}

extension RPC {
    static let timeoutNow = RPC("TimeoutNow", Message.timeoutNow, Message.timeoutNowReply)
}

extension TimeoutNow: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        let isLeaseFree = try fields.flag("leaseFree")
        let lease = try fields.millisecondsIfPresent("leaseMilliseconds")
        self.init(
            term: try fields.number("term"), leader: try fields.number("leaderId"),
            lease: isLeaseFree ? .zero : lease,
            isLeaderDead: try fields.flagIfPresent("leaderDead"))
        isLeaderDeaf = try fields.flagIfPresent("leaderDeaf")
        recentRuns = try fields.nonNullObject("runs")
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(term, "term")
        try fields.write(leader, "leaderId")
        fields.write(isLeaseFree, "leaseFree")
        try fields.writeIfPresent(isLeaseFree ? nil : lease, "leaseMilliseconds")
        fields.writeIfSet(isLeaderDead, "leaderDead")
        fields.writeIfSet(isLeaderDeaf, "leaderDeaf")
        if let recentRuns { try fields.write(recentRuns, "runs") }
    }
}

extension TimeoutNow.Reply: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        self.init(term: try fields.number("term"))
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(term, "term")
    }
}

extension RPC {
    static let probe = RPC("Probe", Message.probe, Message.probeReply)
}

extension Probe: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        self.init(
            term: try fields.number("term"), isLeaderLate: try fields.flagIfPresent("leaderLate"))
        isLogDamaged = try fields.flagIfPresent("logDamaged")
        requestsLinkCheck = try fields.flagIfPresent("checkLinks")
        release = try fields.nonNullObject("release")
        hasCommand = try fields.flagIfPresent("hasCommand")
        recentRuns = try fields.nonNullObject("runs")
        rememberedTerm = try fields.numberIfPresent("remembered")
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(term, "term")
        fields.writeIfSet(isLeaderLate, "leaderLate")
        fields.writeIfSet(isLogDamaged, "logDamaged")
        fields.writeIfSet(requestsLinkCheck, "checkLinks")
        if let release { try fields.write(release, "release") }
        fields.writeIfSet(hasCommand, "hasCommand")
        if let recentRuns { try fields.write(recentRuns, "runs") }
        try fields.writeIfPresent(rememberedTerm, "remembered")
    }
}

extension Probe.Reply: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        self.init(
            term: try fields.number("term"),
            isLeader: try fields.flag("isLeader"),
            isEmpty: try fields.flag("empty"),
            lastLog: try fields.logPosition("lastLogTerm", "lastLogIndex"),
            isLeaderless: try fields.flagIfPresent("leaderless"))
        rememberedTerm = try fields.numberIfPresent("remembered")
        rememberedSpan = try fields.millisecondsIfPresent("rememberedMilliseconds") ?? .zero
        hasWholeLog = try fields.contains("wholeLog") ? fields.flag("wholeLog") : nil
        opposesRecovery = try fields.flagIfPresent("opposesRecovery")
        hasCommand = try fields.flagIfPresent("hasCommand")
        recentRuns = try fields.nonNullObject("runs")
        ledTerm = try fields.numberIfPresent("led")
        release = try fields.nonNullObject("release")
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(term, "term")
        fields.write(isLeader, "isLeader")
        fields.write(isEmpty, "empty")
        try fields.writeLogPosition(lastLog, "lastLogTerm", "lastLogIndex")
        fields.writeIfSet(isLeaderless, "leaderless")
        try fields.writeIfPresent(rememberedTerm, "remembered")
        if rememberedSpan > .zero { try fields.write(rememberedSpan, "rememberedMilliseconds") }
        if let hasWholeLog { fields.write(hasWholeLog, "wholeLog") }
        fields.writeIfSet(opposesRecovery, "opposesRecovery")
        fields.writeIfSet(hasCommand, "hasCommand")
        if let recentRuns { try fields.write(recentRuns, "runs") }
        try fields.writeIfPresent(ledTerm, "led")
        if let release { try fields.write(release, "release") }
    }
}

extension LeaseRelease: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        self.init(
            leader: try fields.number("leaderId"),
            lease: try fields.microsecondsIfPresent("leaseMicroseconds"))
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(leader, "leaderId")
        try fields.writeMicrosecondsIfPresent(lease, "leaseMicroseconds")
    }
}
