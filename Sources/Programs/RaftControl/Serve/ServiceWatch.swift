internal import RaftCommandLine
internal import Raft
internal import RaftClient
internal import RaftWire

/// Determines where the service of a cluster runs, or how long it has been down.
///
/// A normal failover is not an alarm, and a silent peer proves nothing. So the service counts as
/// down only if its leader says so, or if so many peers refuse connections that no majority is
/// left.
struct ServiceWatch {
    /// How long the service may take to move to another machine before that is worth a warning.
    private static let patience = Duration.seconds(5)

    var machines: Machines

    /// When the service or the last leadership ended, as far as the peers remember.
    var rememberedEnd: Instant?

    /// Whether the peers run a command for their leader.
    private var hasCommand = false
    /// When the service was last seen, or a leader if there is no command.
    private var lastSeen: Instant?
    /// The last headline about a command that ended by itself.
    private var failure: (headline: Headline, leader: NodeID, at: Instant)?
    private var firstLook: Instant?

    init(_ machines: Machines) { self.machines = machines }

    mutating func headline(for view: ClusterView, at now: Instant) -> Headline {
        firstLook = firstLook ?? now
        hasCommand = hasCommand || view.reports.contains { $0.command != nil }
        guard let leader = view.agreement.leadership?.leader, let report = view.report(of: leader)
        else { return withoutLeader(view, at: now) }
        var headline =
            report.command.map { self.headline(for: $0, of: leader, in: view, at: now) }
            ?? Headline(text: "\(machines.subject(leader)) leads", tone: view.headlineTone)
        if headline.tone == .good || headline.tone == .warning { lastSeen = now }
        headline.advice += view.advice(machines)
        return headline
    }

    private mutating func headline(
        for command: CommandReport, of leader: NodeID, in view: ClusterView, at now: Instant
    ) -> Headline {
        let (service, machine) = (view.cluster, machines.name(of: leader))
        if let failure, failure.leader == leader, now - failure.at < Self.patience,
            command.isStillFailing
        {
            return failure.headline
        }
        if let failures = command.failures, command.keepsFailing != nil {
            return Headline(
                text:
                    "\(service) keeps failing on \(machine)\(command.statusInWords), \(failures) times",
                tone: .bad)
        }
        switch command.state {
        case .running, .failingCheck:
            let isWell = command.state == .running
            return Headline(
                text: "\(service) \(isWell ? "runs on" : "fails its check on") "
                    + "\(machines.place(of: leader)) since {since}",
                tone: isWell ? view.headlineTone : .warning, since: now - command.since,
                advice: [command.reason?.printable].compactMap(\.self))
        case .backingOff:
            let status = command.statusInWords
            let headline = Headline(
                text: command.exits > 1
                    ? "\(service) keeps failing on \(machine)\(status), \(command.exits) times"
                    : "\(service) has ended on \(machine)\(status)",
                tone: .bad)
            failure = (headline, leader, now)
            return headline
        case .cannotStart:
            return Headline(
                text: "\(service) cannot start on \(machine): "
                    + (command.reason?.printable ?? "unknown reason"), tone: .bad)
        case .idle where command.waiting == .warming:
            return Headline(
                text: "\(service) has been warming up on \(machine) for {for}",
                tone: command.reason == nil ? .unknown : .bad, since: now - command.since,
                advice: [command.reason?.printable].compactMap(\.self))
        case .idle, .starting, .stopping:
            guard isOverdue(at: now) else {
                let verb = command.state == .starting ? "starts on" : "moves to"
                return Headline(text: "\(service) \(verb) \(machine)", tone: .unknown)
            }
            return down(service, "\(machine) leads, and does not run it", .bad)
        }
    }

    private func withoutLeader(_ view: ClusterView, at now: Instant) -> Headline {
        let refusing = view.ids(.refused)
        let answering = view.reports.map(\.id)
        let missing = view.quorum - answering.count
        if view.peers.count - refusing.count < view.quorum {
            let isOneEnough = missing == 1
            let machines = machines.list(refusing, isOneEnough ? "or" : "and")
            return down(view.cluster, "start raftd on \(machines)", .bad)
        }
        if missing > 0 {
            let who = answering.isEmpty ? "no peer" : "only \(machines.list(answering, "and"))"
            return Headline(
                text: "Cannot tell: \(who) \(answering.count > 1 ? "answer" : "answers")",
                tone: .unknown)
        }
        if case .doubled = view.agreement {
            return Headline(text: "Two leaders at once", tone: .bad, advice: [view.verdict])
        }
        guard isOverdue(at: now) else {
            return Headline(text: "The peers of \(view.cluster) elect a leader", tone: .unknown)
        }
        var headline = down(view.cluster, "no peer wins an election", .warning)
        headline.advice = [view.verdict]
        return headline
    }

    private func isOverdue(at now: Instant) -> Bool {
        now - (lastSeen ?? rememberedEnd ?? firstLook ?? now) > Self.patience
    }

    private func down(_ service: String, _ remedy: String, _ tone: Tone) -> Headline {
        let since = lastSeen ?? rememberedEnd
        let what =
            switch (hasCommand, since != nil) {
            case (true, true): "has been down for {for}"
            case (true, false): "is down"
            case (false, true): "has had no leader for {for}"
            case (false, false): "has no leader"
            }
        return Headline(text: "\(service) \(what): \(remedy)", tone: tone, since: since)
    }
}

extension CommandReport {
    fileprivate var statusInWords: String { lastStatus.map { ": status \($0)" } ?? "" }

    /// Whether to keep showing the last failure, because a crash-looping command also runs briefly.
    fileprivate var isStillFailing: Bool {
        switch state {
        case .starting: true
        case .running, .failingCheck: exits > 1 && since < .seconds(5)
        case .idle, .stopping, .backingOff, .cannotStart: false
        }
    }
}

extension ClusterView {
    fileprivate var headlineTone: Tone { tone == .good ? .good : .warning }

    /// Facts for the operator about a cluster that has a leader.
    fileprivate func advice(_ machines: Machines) -> [String] {
        let refusing = ids(.refused)
        let silent = peers.filter { $0.report == nil && !refusing.contains($0.id) }.map(\.id)
        var advice = [outlook]
        if !refusing.isEmpty {
            advice.append("raftd does not run on \(machines.list(refusing, "and"))")
        }
        if !silent.isEmpty {
            let verb = silent.count == 1 ? "does" : "do"
            advice.append("\(machines.list(silent, "and")) \(verb) not answer")
        }
        advice += warnings
        if !holdsLease { advice.append(noLease) }
        let store = reports.compactMap(\.store).max { $0.revision < $1.revision }
        if let store, store.revision > .zero { advice.append("the store has \(store.text)") }
        return advice
    }
}
