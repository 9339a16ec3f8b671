internal import RaftCommandLine
internal import Raft
internal import RaftClient
internal import RaftVerdict
internal import RaftWire

/// Determines where the service of a cluster runs, or how long it has been down.
///
/// The verdict gives the colour, except that a normal failover is not an alarm.
struct ServiceWatch {
    /// How long the service may take to move to another machine before that is worth a warning.
    private static let patience = Duration.seconds(5)

    var machines: Machines

    /// When the service or the last leadership ended, as far as the peers remember.
    var rememberedEnd: Instant?

    /// The name of the service, which outlasts a time without answers; `nil` if there is none.
    private var serviceName: String?
    /// When the service was last seen, or a leader if there is no command.
    private var lastSeen: Instant?
    private var firstLook: Instant?

    init(_ machines: Machines) { self.machines = machines }

    mutating func headline(for view: ClusterView, at now: Instant) -> Headline {
        firstLook = firstLook ?? now
        serviceName = view.serviceName ?? serviceName
        let verdict = view.verdict
        var headline =
            view.leaderReport.map { withLeader($0, verdict, at: now) }
            ?? withoutLeader(verdict, at: now)
        if isMoving(verdict, at: now) { headline.tone = .unknown }
        // A normal failover is no alarm, so nothing below the headline is red either.
        func tone(_ colour: Colour) -> Tone { colour == .bad ? headline.tone : colour.tone }
        headline.findings = verdict.findings.map { finding in
            let (cause, remedy) = verdict.sentence(for: finding)
            return .init(cause: cause, remedy: remedy, tone: tone(finding.severity.colour))
        }
        headline.places = view.peers.map { peer in
            let cell = verdict.cell(of: peer)
            let address = peer.report?.command?.heldAddresses.map { " at \($0)" } ?? ""
            return .init(
                machine: machines.name(of: peer.id), text: cell.text + address,
                tone: tone(cell.colour))
        }
        return headline
    }

    /// Whether the service is away only for a failover that is not overdue.
    private func isMoving(_ verdict: Verdict, at now: Instant) -> Bool {
        let outages = Set(verdict.detected.filter { $0.severity == .outage }.map(\.code))
        return !outages.isEmpty && verdict.first(of: [.paused]) == nil
            && outages.isSubset(of: [.noLeader, .serviceNotRunning, .leaderWarming])
            && now - (lastSeen ?? rememberedEnd ?? firstLook ?? now) <= Self.patience
    }

    private mutating func withLeader(_ leader: StateReport, _ verdict: Verdict, at now: Instant)
        -> Headline
    {
        let service = serviceName ?? verdict.view.cluster
        let machine = machines.name(of: leader.id)
        let since = leader.command.map { now - $0.since }
        var headline = Headline(
            text: "\(machines.subject(leader.id)) leads", tone: verdict.colour.tone)
        if verdict.leaderService == .failing {
            headline.text = "\(service) on \(machine) \(leader.command?.predicate ?? "fails")"
        } else if verdict.leaderService == .warming {
            headline.text = "\(service) has been warming up on \(machine) for {for}"
            headline.since = since
        } else if isMoving(verdict, at: now) {
            headline.text = "\(service) moves to \(machine)"
        } else if verdict.leaderService == .stopped {
            headline = down(
                verdict,
                "\(machine) \(leader.isPaused ? "is paused" : "leads, and does not run it")")
        } else {
            lastSeen = now
            headline.since = since
            if since != nil {
                headline.text = "\(service) runs on \(machines.place(of: leader.id)) since {since}"
            }
        }
        headline.facts = [
            leader.command?.heldAddresses.map { "clients reach it at \($0)" }, verdict.redundancy,
            verdict.view.store.flatMap { $0.revision > .zero ? "the store has \($0.text)" : nil },
        ].compactMap(\.self)
        return headline
    }

    private func withoutLeader(_ verdict: Verdict, at now: Instant) -> Headline {
        let view = verdict.view
        let tone = verdict.colour.tone
        if verdict.first(of: [.twoLeaders]) != nil {
            return Headline(text: "Two leaders at once", tone: tone)
        }
        guard let absent = verdict.first(of: [.noMajority])?.peers else {
            return isMoving(verdict, at: now)
                ? Headline(text: "The peers of \(view.cluster) elect a leader", tone: tone)
                : down(verdict, "no peer wins an election")
        }
        // Silence proves nothing, so only refusals date the outage.
        let refusing = view.ids(.refused).filter(absent.contains)
        guard view.members.count - refusing.count >= view.quorum else {
            return down(verdict, "start raftd on \(view.enough(of: absent))")
        }
        return Headline(
            text: view.reports.isEmpty
                ? "No peer of \(view.cluster) answers: check the network of this machine"
                : "No majority of \(view.cluster) answers: bring back \(view.enough(of: absent))",
            tone: tone,
            facts: ["the service is down, unless a majority is only out of this machine's reach"])
    }

    private func down(_ verdict: Verdict, _ remedy: String) -> Headline {
        let since = lastSeen ?? rememberedEnd
        let what =
            switch (serviceName != nil, since != nil) {
            case (true, true): "has been down for {for}"
            case (true, false): "is down"
            case (false, true): "has had no leader for {for}"
            case (false, false): "has no leader"
            }
        return Headline(
            text: "\(serviceName ?? verdict.view.cluster) \(what): \(remedy)",
            tone: verdict.colour.tone,
            since: since)
    }
}
