internal import Raft
internal import RaftClient
internal import RaftControlKit
internal import RaftVerdict
internal import RaftWire

/// Builds the headline of the web page, which says where a cluster's service runs or how long it
/// has been down.
///
/// It remembers when it last saw the service, so that it can date an outage. The colour comes from
/// the cluster's health verdict, except that a normal failover is not shown as an alarm.
struct HeadlineBuilder {
    /// How long the service may take to move to another machine before the page shows an alarm.
    private static let failoverGracePeriod = Duration.seconds(5)

    var machines: MachineNames

    /// When the current outage began, according to the leader changes that the peers remember.
    ///
    /// This is when the service stopped, or else when the last leader was lost. It is `nil` if the
    /// peers remember neither, or have not been asked yet.
    var reportedOutageStart: EventTime?

    /// The last reported name of the service, which is kept even when no peer answers.
    ///
    /// It is `nil` if no peer has reported a service.
    private var serviceName: String?
    /// When the service was last seen running.
    ///
    /// In a cluster without a service, this is when a leader was last seen.
    private var lastSeen: EventTime?
    /// When the first headline was built.
    ///
    /// It serves as the start time of an outage if nothing better is known.
    private var firstObservationTime: EventTime?

    init(_ machines: MachineNames) { self.machines = machines }

    mutating func headline(for view: ClusterView, at now: Instant) -> StatusHeadline {
        firstObservationTime = firstObservationTime ?? EventTime(now)
        serviceName = view.serviceName ?? serviceName
        let verdict = view.verdict
        var headline =
            view.leaderReport.map { headlineWithLeader($0, verdict, at: now) }
            ?? headlineWithoutLeader(verdict, at: now)
        if isInNormalFailover(verdict, at: now) { headline.tone = .unknown }
        // A normal failover is not an alarm, so nothing below the headline is red either.
        func displayedTone(_ colour: Colour) -> StatusTone {
            colour == .bad ? headline.tone : colour.tone
        }
        headline.findings = verdict.findings.map { finding in
            .init(
                cause: verdict.sentence(for: finding).cause,
                remedy: verdict.remedyText(for: finding),
                tone: displayedTone(finding.severity.colour))
        }
        headline.machineStatuses = view.peers.map { peer in
            let cell = verdict.statusCell(of: peer)
            let link = peer.report?.command?.isAddressOnly == true ? ", holds" : " at"
            let address = peer.report?.command?.heldAddresses.map { "\(link) \($0)" } ?? ""
            return .init(
                machine: machines.name(of: peer.id), text: cell.text + address,
                tone: displayedTone(cell.colour))
        }
        return headline
    }

    /// Returns whether the service is down only because of a failover that is still within
    /// `failoverGracePeriod`.
    private func isInNormalFailover(_ verdict: Verdict, at now: Instant) -> Bool {
        let outages = Set(verdict.allFindings.filter { $0.severity == .outage }.map(\.code))
        guard !outages.isEmpty, verdict.worstFinding(among: [.paused]) == nil,
            verdict.view.leaderReport?.command?.mayBeDown != true,
            outages.isSubset(of: [.noLeader, .serviceNotRunning, .leaderWarming])
        else { return false }
        let outageStart = lastSeen ?? reportedOutageStart ?? firstObservationTime ?? EventTime(now)
        return now - outageStart <= Self.failoverGracePeriod
    }

    private mutating func headlineWithLeader(
        _ leader: StateReport, _ verdict: Verdict, at now: Instant
    )
        -> StatusHeadline
    {
        let service = serviceName ?? verdict.view.cluster
        let machine = machines.name(of: leader.id)
        let stateStart = leader.command.map { EventTime($0.timeInState, before: now) }
        var headline = StatusHeadline(
            text: "\(machines.sentenceInitialName(of: leader.id)) leads", tone: verdict.colour.tone)
        let setup = verdict.view.setup
        if setup == .address, leader.command?.problem == .failsRepeatedly {
            headline.text = "\(service) is unstable: \(verdict.view.addressesAre) on \(machine)"
        } else if verdict.leaderServiceStatus == .failing, setup == .address {
            let failing = verdict.view.ids { $0.command?.isServerFailing == true }
            headline = outageHeadline(
                verdict,
                failing.contains(leader.id)
                    ? "the health check fails on \(machines.namesJoinedByAnd(failing))"
                    : "\(machine) cannot keep the address")
        } else if verdict.leaderServiceStatus == .failing {
            headline.text =
                "\(service) on \(machine) \(leader.command?.problemPredicate ?? "fails")"
        } else if verdict.leaderServiceStatus == .warming {
            headline.text = "\(service) has been warming up on \(machine) for {for}"
            headline.since = stateStart
        } else if leader.command?.mayBeDown == true {
            headline.text = "\(service) may be down: systemd does not answer on \(machine)"
        } else if isInNormalFailover(verdict, at: now) {
            headline.text = "\(setup == .address ? "The address" : service) moves to \(machine)"
        } else if verdict.leaderServiceStatus == .stopped {
            let omission = "leads, and does not \(setup == .address ? setup.keep : "run it")"
            headline = outageHeadline(
                verdict, "\(machine) \(leader.isPaused ? "is paused" : omission)")
        } else {
            lastSeen = EventTime(now)
            headline.since = stateStart
            if setup == .address {
                let health = leader.command?.check == .passing ? ", healthy since {since}" : ""
                headline.text = "\(service): \(verdict.view.addressesAre) on \(machine)\(health)"
            } else if leader.command?.hasWorkReturned == true {
                headline.text = "The work of \(service) has returned on \(machine)"
            } else if stateStart != nil {
                headline.text =
                    "\(service) runs on \(machines.nameWithAddress(of: leader.id)) since {since}"
            }
        }
        let isServing = setup == .service && verdict.leaderServiceStatus == .running
        headline.details = [
            isServing ? leader.command?.heldAddresses.map { "clients reach it at \($0)" } : nil,
            verdict.redundancySummary,
            verdict.view.store.flatMap { $0.revision > .zero ? "the store has \($0.text)" : nil },
        ].compactMap(\.self)
        return headline
    }

    private func headlineWithoutLeader(_ verdict: Verdict, at now: Instant) -> StatusHeadline {
        let view = verdict.view
        let tone = verdict.colour.tone
        if verdict.worstFinding(among: [.twoLeaders]) != nil {
            return StatusHeadline(text: "Two leaders at once", tone: tone)
        }
        guard let absent = verdict.worstFinding(among: [.noMajority])?.peers else {
            return isInNormalFailover(verdict, at: now)
                ? StatusHeadline(text: "The peers of \(view.cluster) elect a leader", tone: tone)
                : outageHeadline(verdict, "no peer wins an election")
        }
        if let leader = view.activeLeader, !view.peersPossiblyBehindFirewall(among: absent).isEmpty
        {
            let name = machines.sentenceInitialName(of: leader)
            return StatusHeadline(
                text: "\(name) leads, but no majority of \(view.cluster) answers this machine",
                tone: tone)
        }
        // A silent peer may only be unreachable from here. The outage is certain only if the peers
        // that refuse datagrams leave too few for a majority.
        let refusing = view.ids(unreachableBecause: .refused).filter(absent.contains)
        guard view.members.count - refusing.count >= view.quorum else {
            return outageHeadline(
                verdict, "start raftd on \(view.describePeersNeededForMajority(among: absent))")
        }
        return StatusHeadline(
            text: view.reports.isEmpty
                ? "No peer of \(view.cluster) answers: check the network of this machine"
                : "No majority of \(view.cluster) answers: bring back \(view.describePeersNeededForMajority(among: absent))",
            tone: tone,
            details: ["the service is down, unless a majority is only out of this machine's reach"])
    }

    /// Returns the headline for a service that is down or a cluster that has no leader.
    ///
    /// It includes the duration of the outage if that is known.
    private func outageHeadline(_ verdict: Verdict, _ remedy: String) -> StatusHeadline {
        let since = lastSeen ?? reportedOutageStart
        let what =
            switch (serviceName != nil, since != nil) {
            case (true, true): "has been down for {for}"
            case (true, false): "is down"
            case (false, true): "has had no leader for {for}"
            case (false, false): "has no leader"
            }
        return StatusHeadline(
            text: "\(serviceName ?? verdict.view.cluster) \(what): \(remedy)",
            tone: verdict.colour.tone,
            since: since)
    }
}
