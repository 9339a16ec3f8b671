internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftServer
internal import RaftVerdict
internal import RaftWire

// Checks of the verdict that `raftctl check` gives.
extension Operator {
    /// A fault that comes to a healthy cluster, and stays.
    private enum StandingFault: String, CaseIterable {
        case cut = "is cut off from one peer"
        case oneWayCut = "does not hear one peer"
        case deaf = "hears nothing"
        case drained = "is drained"
        case far = "is too far away for the timing"
        case dead = "is dead"
        case warming = "never gets a standby ready again"
    }

    /// Lets the present faults stand still, and checks the verdict on them.
    mutating func proveVerdictOnFaults() {
        inCopy { copy in
            copy.freezeFaults()
            copy.proveSurvival()
        }
    }

    /// Checks that the verdict on the healed cluster is good, then adds up to two standing faults.
    mutating func proveVerdictOnHealth() {
        guard isSound else { return }
        awaitGoodVerdict()
        proveSurvival()
        for _ in 0..<2 where isSound {
            strikeForGood()
            proveSurvival()
        }
    }

    /// Runs a check in a copy, and keeps only its counts, or its whole history after a violation.
    private mutating func inCopy(_ check: (inout Operator) -> Void) {
        guard isSound else { return }
        var copy = self
        check(&copy)
        guard copy.isSound else { return self = copy }
        for count in [RunStatistics.Count.goodVerdicts, .badVerdicts, .lossesSurvived] {
            cluster.statistics[count] = copy.cluster.statistics[count]
        }
    }

    /// Makes every cut permanent, and ends the faults that come and go.
    private mutating func freezeFaults() {
        let faulty = cluster.network
        cluster.network.heal()
        for sender in peers.indices {
            cluster.peers[sender].crashPoint = nil
            calmCommand(of: sender)
            for receiver in peers.indices where !faulty[sender, receiver].isOpen(at: now) {
                cluster.network[sender, receiver].cutUntil = .never
            }
        }
        cluster.record(.told(.healing, "keeps its cuts for good, and gets no more faults"))
        cluster.run(for: .microseconds(bound))
    }

    private mutating func strikeForGood() {
        let victim = randomVictim()
        let fault = chance.pick(StandingFault.allCases)
        let other = (victim + 1 + chance.below(max(1, peers.count - 1))) % peers.count
        cluster.record(.told(.trial, fault.rawValue), at: victim)
        switch fault {
        case .cut, .oneWayCut:
            cluster.network[other, victim].cutUntil = .never
            if fault == .cut { cluster.network[victim, other].cutUntil = .never }
        case .deaf: for other in peers.indices { cluster.network[other, victim].cutUntil = .never }
        case .drained: if peers[victim].isRunning { cluster.ask(.drain, at: victim) }
        case .far:
            let way =
                settings.timing.electionTimeout.lowerBound.microseconds * chance.number(in: 45...60)
                / 100
            for other in peers.indices {
                cluster.network[other, victim].latency = way...way
                cluster.network[victim, other].latency = way...way
            }
            // A leader takes fewer late replies for an accident.
            cluster.run(for: .microseconds(way * 3) * RaftNode.lateRounds)
        case .dead: cluster.powerOff(victim)
        case .warming:
            cluster.peers[victim].holdsStandbyBack = true
            guard peers[victim].isRunning else { break }
            cluster.restart(victim, after: .host)
        }
        cluster.run(for: .microseconds(max(2_000_000, 3 * settings.longestTimeout)))
    }

    /// Checks that a cluster without faults gets a verdict without one.
    private mutating func awaitGoodVerdict() {
        for index in peers.indices {
            cluster.correctFiles(of: index)
            cluster.peers[index].command?.standby?.isFrozen = false
        }
        // A standby may have to wait for the longest pause before its restart.
        let end =
            now + (settings.isStandby ? 25_000_000 : CommandReport.distrust.microseconds) + bound
        var view = examine()
        while isSound, !view.verdict.passesCheck, now < end {
            // A peer learns only as the leader that its command starts again, and the verdict says so.
            if let leader = cluster.leader,
                let unable = view.verdict.first(of: [.noSuccessor])?.peers.first,
                view.report(of: unable)?.command?.state == .cannotStart
            {
                cluster.ask(.transfer(to: unable), at: leader)
            }
            view = examine()
        }
        // A peer of an earlier version may get only one entry in a round trip.
        var before = UInt64.max
        while isSound, !view.verdict.passesCheck, settings.oldPeers > 0, missingEntries < before {
            before = missingEntries
            view = examine()
        }
        guard isSound, !view.verdict.passesCheck else { return }
        cluster.report("the verdict on a healthy cluster is: \(view.verdict)")
    }

    /// How many entries of the longest log the peers lack together.
    private var missingEntries: UInt64 {
        let ends = peers.map(\.node.log.last.index.number)
        return (ends.max() ?? 0) * UInt64(ends.count) - ends.reduce(0, +)
    }

    /// If the verdict says that the cluster can lose a peer, kills each in turn.
    private mutating func proveSurvival() {
        guard isSound else { return }
        let verdict = examine().verdict
        let view = verdict.view
        // `wait --ready` also passes in a cluster that was never meant to lose a peer.
        let isMeant = view.members.count >= 3 && view.reports.count { $0.priority != 0 } >= 2
        // `state` promises a spare beside a peer that is down too.
        let hasSpare =
            view.spare > 0
            && verdict.detected.allSatisfy { $0.severity < .fault || $0.code == .unreachable }
        let isGood = verdict.isReady && isMeant || hasSpare
        cluster.statistics[isGood ? .goodVerdicts : .badVerdicts] += 1
        guard isGood else { return }
        for victim in peers.indices where peers[victim].isRunning {
            inCopy { $0.survive(lossOf: victim, promised: verdict.summary) }
        }
    }

    private mutating func survive(lossOf victim: Int, promised outcome: String) {
        cluster.powerOff(victim)
        let hasCommand = settings.command != nil
        // One run must outlast several leases, so none of them rests on the victim's answers.
        let span = max(2_000_000, 2 * settings.longestTimeout)
        var run: (holder: Int?, since: TrueTime) = (nil, now)
        let works = cluster.run(within: settings.longestTimeout + bound + span) { cluster in
            let holder = cluster.peers.indices.first { index in
                cluster.peers[index].isLeading && cluster.peers[index].lease(at: cluster.now) != nil
                    && (!hasCommand || cluster.hasWorkingService(index))
            }
            if holder != run.holder { run = (holder, cluster.now) }
            return holder != nil && cluster.now - run.since >= span
        }
        guard isSound else { return }
        guard works else {
            return cluster.report(
                "the service does not survive the loss of peer \(NodeID(at: victim)), although the "
                    + "verdict was: \(outcome)")
        }
        cluster.statistics[.lossesSurvived] += 1
    }

    /// Asks all peers as `raftctl check` does, from a machine that reaches them all.
    private mutating func examine() -> ClusterView {
        // The faults do not stand still while a delayed datagram can make a cut path look open.
        cluster.run(for: .microseconds(max(0, cluster.network.lastFaultyArrival - now)))
        _ = askForPaths()
        let trials = peers.map { $0.firstFile.timing.electionTimeout.lowerBound * 2 }
        cluster.run(for: trials.reduce(.seconds(1), max))
        return ClusterView(of: askForPaths(), in: clientFile)
    }

    private mutating func askForPaths() -> [StateReport] {
        peers.indices.filter { peers[$0].isRunning }.compactMap { index in
            cluster.lastReply = []
            cluster.ask(.paths, at: index)
            guard case (.state(let report), _)? = Wire.reply(in: cluster.lastReply) else {
                return nil
            }
            return report
        }
    }

    private var clientFile: ClusterConfiguration {
        let peers = cluster.file.peers.map { #"{"id": \#($0.id), "address": "\#($0.address)"}"# }
        let json = #"{"cluster": "\#(Wire.cluster)", "peers": [\#(peers.joined(separator: ","))]}"#
        do {
            return try ClusterConfiguration(json: Array(json.utf8), fileName: "cluster.json")
        } catch {
            preconditionFailure("a simulated file must be valid: \(error)")
        }
    }
}
