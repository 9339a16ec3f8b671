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
        var headline = withLeader(view, at: now) ?? withoutLeader(view, at: now)
        headline.findings = view.remarks(machines) + headline.findings
        headline.places = view.peers.map { peer in
            let cell = peer.summary
            let address = peer.report?.command?.heldAddresses.map { " at \($0)" } ?? ""
            return .init(
                machine: machines.name(of: peer.id), text: cell.text + address,
                tone: cell.colour.tone)
        }
        return headline
    }

    private mutating func withLeader(_ view: ClusterView, at now: Instant) -> Headline? {
        guard let leader = view.agreement.leadership?.leader, let report = view.report(of: leader)
        else { return nil }
        var headline =
            report.command.map { self.headline(for: $0, of: leader, in: view, at: now) }
            ?? Headline(text: "\(machines.subject(leader)) leads", tone: view.headlineTone)
        if headline.tone == .good || headline.tone == .warning { lastSeen = now }
        let address = report.command?.heldAddresses.map { "clients reach it at \($0)" }
        headline.facts += [address].compactMap(\.self) + view.facts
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
                facts: [command.reason?.printable].compactMap(\.self))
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
                facts: [command.reason?.printable].compactMap(\.self))
        case .idle, .starting, .stopping:
            guard isOverdue(at: now) else {
                let verb = command.state == .starting ? "starts on" : "moves to"
                return Headline(text: "\(service) \(verb) \(machine)", tone: .unknown)
            }
            return down(service, "\(machine) leads, and does not run it", .bad)
        }
    }

    private func withoutLeader(_ view: ClusterView, at now: Instant) -> Headline {
        let outcome = [Headline.Remark(cause: view.outcome, tone: .bad)]
        switch view.agreement {
        case .tooFewAnswer: return withoutMajority(view)
        case .doubled: return Headline(text: "Two leaders at once", tone: .bad, findings: outcome)
        case .leader, .nobodyNamed, .leaderSilent, .leaderDenies, .divided: break
        }
        guard isOverdue(at: now) else {
            return Headline(text: "The peers of \(view.cluster) elect a leader", tone: .unknown)
        }
        var headline = down(view.cluster, "no peer wins an election", .warning)
        headline.findings = outcome
        return headline
    }

    /// The service is certainly down only if so many members refuse that no majority is left.
    private func withoutMajority(_ view: ClusterView) -> Headline {
        let members = view.members
        let absent = members.filter { view.report(of: $0) == nil }
        let refusing = view.ids(.refused).filter(members.contains)
        let missing = view.quorum - (members.count - absent.count)
        var headline: Headline
        if members.count - refusing.count < view.quorum {
            let machines = machines.list(refusing, missing == 1 ? "or" : "and")
            headline = down(view.cluster, "start raftd on \(machines)", .bad)
        } else if absent.count == members.count {
            return Headline(
                text: "No peer of \(view.cluster) answers: check the network of this machine",
                tone: .warning, facts: ["the service may run, if the peers reach each other"])
        } else {
            let some = missing == 1 ? "" : "\(missing) of "
            headline = Headline(
                text: "No majority of \(view.cluster) answers: bring back \(some)"
                    + machines.list(absent, missing == 1 ? "or" : "and"), tone: .warning,
                facts: [
                    "the service is down, unless a majority is only out of this machine's reach"
                ]
            )
        }
        guard view.newestMembers != nil else { return headline }
        headline.findings = [
            .init(
                cause: "a leader needs \(view.quorum) of the \(members.count) members",
                remedy: "if the missing machines are gone for good, see raftctl help recover",
                tone: .unknown)
        ]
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
    /// The floating addresses, if this peer's machine has them.
    fileprivate var heldAddresses: String? { holdsAddresses ? addresses?.printable : nil }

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
    fileprivate var facts: [String] {
        var facts = [outlook] + (holdsLease ? [] : [noLease])
        let store = reports.compactMap(\.store).max { $0.revision < $1.revision }
        if let store, store.revision > .zero { facts.append("the store has \(store.text)") }
        return facts
    }
}
