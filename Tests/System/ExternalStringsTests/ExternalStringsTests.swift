import Testing

@testable import Raft
@testable import RaftAuthentication
@testable import RaftCommandLine
@testable import RaftControl
@testable import RaftDaemon
@testable import RaftExploration
@testable import RaftGuard
@testable import RaftMembers
@testable import RaftResources
@testable import RaftServer
@testable import RaftService
@testable import RaftSimulation
@testable import RaftStorage
@testable import RaftStore
@testable import RaftVerdict
@testable import RaftWire

/// Pins the strings that enums derive from the names of their cases.
///
/// These strings appear in datagrams, JSON output, metrics, log events, flags and file names. The
/// compiler accepts a renamed case, but the programs that read them would break.
/// To rename such a case, give it its old string as an explicit raw value.
struct ExternalStringsTests {
    @Test("no enum raw value that other programs rely on has been renamed or removed")
    func everyStringHasACase() {
        for pinned in pinnedStrings {
            #expect(pinned.missing == [], "\(pinned.typeName) has lost these strings")
        }
    }
}

/// The result of looking up the expected strings in one enum.
private struct Strings {
    let typeName: String

    /// The expected strings that no case has as its raw value.
    let missing: [String]

    init<Value: RawRepresentable<String>>(_ type: Value.Type, _ expected: [String]) {
        typeName = String(reflecting: type)
        missing = expected.filter { Value(rawValue: $0) == nil }
    }

    init(_ type: Finding.Code.Type, _ expected: [String]) {
        typeName = String(reflecting: type)
        missing = expected.filter { !type.allCases.map(\.rawValue).contains($0) }
    }
}

private let pinnedStrings: [Strings] = [
    Strings(ElectionCause.self, ["start", "timeout", "silent", "refused", "deposed", "handover"]),
    Strings(
        Fitness.FailureReason.self,
        ["run", "start", "check", "stuck", "noService", "network", "drained"]),
    Strings(ServiceHealth.Blocker.self, ["network", "stuck", "check", "program", "start"]),
    Strings(NodeStateSummary.LeaderHealth.self, ["off", "trusting", "probing", "suspecting"]),
    Strings(NodeStateSummary.RoleName.self, ["follower", "candidate", "leader"]),
    Strings(LogLevel.self, ["error", "warning", "info", "debug"]),
    Strings(
        MembershipRecord.Member.VotingStatus.self,
        ["voter", "joining", "leaving", "replacing", "removed", "lost"]),
    Strings(MembershipRecord.ChangePhase.self, ["settled", "joint", "regrouping", "recovering"]),
    Strings(Observation.ElectionStage.self, ["started", "won", "lost"]),
    Strings(
        Observation.Kind.self,
        [
            "bootstrapped", "votingRightsRecovered", "votingRightsAwaited", "votingRightsVouched",
            "heartbeatLate", "suspicionLifted", "leaderSuspected", "preVoteStarted",
            "preVoteRefused", "electionStarted", "voteGranted", "voteRefused", "electionLost",
            "leadershipWon", "leadershipLost", "following", "termAdvanced", "transferStarted",
            "transferRefused", "leaseOutOfReach", "committed", "contradicted",
        ]),
    Strings(StepDownReason.Kind.self, ["higherTerm", "lostQuorum", "handover", "handoverFailed"]),
    Strings(ControlReply.RefusalCode.self, ["notLocal", "unwilling", "noLiveFollower"]),
    Strings(
        ChangeBlocker.Code.self, ["catchingUp", "probation", "uncommitted", "silent", "otherIds"]),
    Strings(LinkRating.self, ["good", "unknown", "poor"]),
    Strings(Succession.Reason.self, ["drained", "deaf", "priority"]),
    Strings(TransferRefusal.Kind.self, ["notLeader", "noLiveFollower", "unwilling", "underWay"]),
    Strings(
        VoteRefusal.Kind.self,
        ["staleTerm", "alreadyVoted", "logBehind", "leaderIsAlive", "noVotingRights"]),
    Strings(UnsignedDatagramPolicy.self, ["refused", "accepted"]),
    Strings(Shell.self, ["bash", "zsh", "fish"]),
    Strings(ConfigurationDigest.ClusterFilePart.self, ["safety", "layout"]),
    Strings(LeaderTimeline.DurationBound.self, ["atMost", "atLeast"]),
    Strings(StatusTone.self, ["good", "warning", "bad", "unknown"]),
    Strings(LogFormat.self, ["text", "json"]),
    Strings(Explorer.MembershipScenario.self, ["peer", "disk"]),
    Strings(HealthCheckScope.self, ["leader", "all"]),
    Strings(
        CommandEnd.RunEndReason.self,
        ["itself", "lease", "ordered", "check", "lostGuard", "address", "shutdown", "systemd"]),
    Strings(ExitPolicy.self, ["restart", "resign", "exit"]),
    Strings(ForeignPeer.Kind.self, ["elder", "member", "foreign"]),
    Strings(
        DockerCommand.Subcommand.self,
        ["run", "create", "start", "update", "up", "stop", "kill", "rm", "down"]),
    Strings(
        Counters.LeaderChangeCause.self,
        ["start", "timeout", "silent", "refused", "deposed", "handover", "unknown"]),
    Strings(
        RaftServer::DropReason.self,
        [
            "too_long", "not_json", "other_version", "other_cluster", "unknown_rpc", "malformed",
            "misaddressed", "stranger", "other_configuration", "unasked", "short_question",
            "unauthenticated", "replayed", "challenged", "too_many",
        ]),
    Strings(
        SendFailure.self,
        [
            "unknown_address", "unencodable", "buffer_full", "unreachable", "too_long", "refused",
            "other",
        ]),
    Strings(ChangeOutcome.self, ["done", "conflict", "full", "fenced", "busy", "unknown"]),
    Strings(SystemState.self, ["starting", "running", "stopping"]),
    Strings(
        MembershipChangeKind.self,
        [
            "ids", "disk", "machine", "move", "settings", "recovery", "volumes", "majority",
            "halves", "damage", "drained", "renumbering",
        ]),
    Strings(
        FaultKind.self,
        [
            "loss", "delay", "duplication", "reordering", "stale-reply", "cut", "one-way-cut",
            "partition", "clog", "flapping", "slow-disk", "failing-disk", "drift", "pause", "crash",
            "torn-step", "wipe", "forgotten-vote", "forged-refusal", "transfer", "cooldown",
            "guard-crash", "guard-pause", "command-end", "signal", "move", "query", "stranger",
            "adversary", "check", "priority", "reload", "hook", "drain", "stale-configuration",
            "vouch", "full-disk", "timing-change",
        ]),
    Strings(Lesson.HideableTopic.self, ["roles", "timers", "terms"]),
    Strings(
        Recording.EventCause.EventKind.self,
        [
            "datagram", "clock", "transfer", "proposal", "told", "beginning", "timeout", "started",
            "killed", "lostPower", "paused", "resumed", "wiped", "diskFailed", "linkFault",
            "partition", "linksCut", "linksMended", "forgedRefusal", "willSent", "write", "written",
            "fenced", "applied", "command", "guardFault", "stopRequest", "move", "configuration",
            "members", "healing", "trial",
        ]),
    Strings(
        RunStatistics.CountedEvent.self,
        [
            "runs", "simulated milliseconds", "steps", "steps with several inputs",
            "datagrams sent", "pieces of long requests", "datagrams lost", "connections refused",
            "commands proposed",
            "commands applied", "entries committed", "snapshots taken", "reads", "store operations",
            "of unknown outcome", "changes fenced", "elections held", "elections won",
            "elections lost or split", "terms", "leadership transfers begun", "commands started",
            "orders of dead leaders", "commands ended by a check", "good verdicts",
            "other verdicts", "verdicts without a working spare",
            "losses survived after a good verdict",
            "ms lost to combined faults", "ms lost without giving way",
        ]),
    Strings(
        LeadershipTrial.self,
        [
            "first-start", "kill", "silence", "restart", "restart-all", "transfer",
            "transfer-after-death", "higher-term", "forged-refusals", "restart-beside-deaf",
            "reload", "deaf-leader",
        ]),
    Strings(FileName.self, ["identity", "state", "log", "log.damaged", "log.replaced", "peers"]),
    Strings(
        StoreProblem.Kind.self,
        [
            "badRequest", "notFound", "methodNotAllowed", "forbidden", "conflict", "tooLarge",
            "full", "fenced", "standby", "busy", "unknown",
        ]),
    Strings(
        Finding.Code.self,
        [
            "twoHistories", "secondCluster", "twoLeaders", "termsExhausted", "nothingToJoin",
            "keyNeeded", "allPeersNeeded",
            "disksMissing", "noEligiblePeer", "noMajority", "noLeader", "gateLost",
            "leaderLacksCommand", "serviceFails", "leaderWarming", "serviceNotRunning",
            "strayAddress", "stillStopping", "reverted", "badFile", "reloadRefused", "otherTiming",
            "awaitsReload", "otherMembers", "unreachable", "otherAddress", "outdated", "logDamaged",
            "diskReadOnly", "diskUnwritable", "diskHung", "diskFull", "filesRewritten",
            "storeStalled", "storeFull", "narrowPath", "slowRoundTrip", "noLease", "commandMissing",
            "addressesDiffer", "cleanupFailed", "noSuccessor", "standbysFail", "standbysWarming",
            "replyShortened", "ungatedUnit", "stateMachineBlocked", "snapshotFails", "unproven",
            "leavesContainer", "gateExposesRoot", "checkFindsPeer", "tooManyAddresses",
            "paused",
            "stateMachineWarming", "gateOutdated", "unstoppableWork", "tooFar",
            "pathCut",
            "clusterExists", "memberHeard", "waitsToJoin", "removed", "membersChanging",
            "needsRestart", "otherLayout", "serviceDiffers", "noVote", "catchingUp", "networkUnfit",
            "systemdSilent", "passedOverForLinks", "passedOverForRestart",
            "checkFails", "cannotStart", "failedBefore", "failedAsLeader", "mayNotStart",
            "hookFailed", "unchecked",
            "interrupted", "successorsDrained", "drained", "noSpare", "storeFilling", "sharedHost",
            "noKey", "acceptsUnsigned",
            "otherVersion",
            "failbackDue", "failbackBlocked", "notReady", "pathsUntried",
            "mixedBootstrap", "mixedStandbys",
            "mayEscape", "unsignedWithoutKeys", "evenNumber", "singlePeer",
        ]),
    Strings(
        FailbackBlocker.self,
        [
            "ownFailures", "lostLeases", "missingStoreSocket", "missingProgram", "silentSystemd",
            "booting", "fullDisk", "poorLinks", "notReady", "heldBack", "laggingLog", "coldPeer",
            "unratedLinks", "notSteady", "forgottenFailures", "unprovenRun", "paused", "rehearsal",
            "outdatedService",
        ]),
    Strings(BootstrapBlocker.self, ["missingKey", "silentPeers"]),
    Strings(CommandReport.PassOverReason.self, ["links", "restart"]),
    Strings(CommandReport.StandbyState.self, ["warming", "ready", "answered"]),
    Strings(
        CommandReport.State.self,
        ["idle", "starting", "running", "stopping", "backing-off", "cannot-start", "failing-check"]),
    Strings(DiskFault.self, ["readOnly", "unwritable", "rewritten", "damaged"]),
    Strings(
        ListedOutage.Cause.self, ["failed", "lease", "stopped", "lostGuard", "systemdSilent"]),
    Strings(Outage.Bound.self, ["atMost", "atLeast", "unknown"]),
    Strings(
        Outage.Cause.self,
        [
            "idle", "ended", "steppedDown", "requested", "drained", "paused", "stopped", "shutdown",
            "removed", "priority", "failed", "start", "check", "checkTimeout", "address",
            "lostGuard", "systemdSilent", "network", "lease", "died", "silent",
        ]),
    Strings(StateReport.Role.self, ["follower", "candidate", "leader"]),
    Strings(StateReport.StateMachineFault.self, ["blocked", "warming", "snapshotFails"]),
]
