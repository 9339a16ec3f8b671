/* Chooses what the live view says about the present.

   The viewer's latest action decides the subject. Faults can overlap, so an event is explained only for as long as
   what its sentence says is still true. */

/** For how long the live view explains an event, in microseconds. */
const EXPLANATION_TIME = 15e6;

/** For how long the explanation of an election is not replaced by what happens next, in microseconds. */
const RESULT_TIME = { whileCutOff: 6e6, whenRestored: 2e6, byOwnEntry: 7e6 };

/** For how long the two leaders of a split are explained, in microseconds. They overlap for only a second or two. */
const TWO_LEADERS_TIME = 8e6;

/** Returns the facts that explain the present moment best. */
function presentFacts(recording) {
  const { latestStates: states, experiments: { split, tie } } = recording;
  if (tie && tie.phase !== "tied" && !isGivenUp(tie)) return { kind: "arrangingTie", peer: tie.oldLeader };
  if (!states.some((_, peer) => reachesMajority(states, peer))) return lostMajorityFacts(recording);
  const experiment = latestExperiment(recording);
  const faultTime = viewersFaults(recording).at(-1)?.at ?? -Infinity;
  if (experiment.at > faultTime) return experiment.facts;
  const isSplit = split?.isHealed === false;
  if (isSplit && recording.end - faultTime > EXPLANATION_TIME / 2) return splitFacts(recording);
  return recentEventFacts(recording) ?? (isSplit ? splitFacts(recording) : calmFacts(recording));
}

function calmFacts({ peers, latestStates }) {
  const leader = actingLeaderOf(latestStates);
  return leader < 0 ? { kind: "noLeader" } : { kind: "calm", peer: peers[leader] };
}

function lostMajorityFacts({ peers, latestStates: states, transfers }) {
  const size = peers.length;
  const running = states.filter(({ process }) => process === "running");
  if (!running.length) return { kind: "nobodyAnswers", size };
  const leader = states.findIndex(({ role, process }) => role === "leader" && process === "running");
  if (leader >= 0) return { kind: "leaderWithoutMajority", peer: peers[leader], size };
  // A peer that is down may have a later term, but the others know nothing of it.
  const term = highestTerm(running);
  const facts = {
    size, term, reachable: Math.max(...states.map((_, peer) => reachableFrom(states, peer).length)),
    isTermShared: running.every((state) => state.term === term),
  };
  const candidate = states.findIndex(({ role, process }) => role === "candidate" && process === "running");
  if (candidate < 0) return { kind: "noMajority", ...facts, wasRaisedByGuard: hasGuardStarted(term, transfers) };
  const candidateTerm = states[candidate].term;
  return {
    kind: "candidateWithoutMajority", ...facts, peer: peers[candidate], term: candidateTerm,
    wasRaisedByGuard: hasGuardStarted(candidateTerm, transfers.filter(({ to }) => to === candidate)),
  };
}

/** Returns whether one of these TimeoutNow datagrams is a guard's order to start a term. */
function hasGuardStarted(term, transfers) {
  return transfers.some((one) => one.says.args.leaderDead && termOf(one) + 1 === term);
}

// Experiments ---------------------------------------------------------------------------------------------------------

/** Returns the `facts` of the experiment that has last taken a step, and the time of that step (`at`), which is
    -Infinity if it was long ago. */
function latestExperiment(recording) {
  const { experiments, experiments: { write, split, tie } } = recording;
  const stepOfWrite = (one) => `${one?.number} ${one?.fate} ${one?.replacedOn.length}`;
  const stepOfSplit = (one) => `${stepOfWrite(one?.minorityWrite)} ${one?.majorityWrite?.fate} ${one?.isHealed}`;
  const steps = [
    { at: -Infinity },
    split && { at: recording.lastChange((one) => stepOfSplit(one.split)), facts: splitFacts(recording) },
    write && !isPartOfSplit(experiments) && {
      at: recording.lastChange((one) => stepOfWrite(one.write)), facts: writeFacts(write, recording.peers.length),
    },
    tie && tie.phase !== "disturbed" && {
      at: recording.lastChange((one) => `${one.tie?.term} ${one.tie?.phase}`), facts: tieResultFacts(recording),
    },
  ];
  return steps.filter(Boolean).reduce((latest, one) => (one.at > latest.at ? one : latest));
}

/** Returns whether the latest write is one of the two that a split of the network makes. */
function isPartOfSplit({ write, split }) {
  return [split?.minorityWrite.number, split?.majorityWrite?.number].includes(write.number);
}

function splitFacts(recording) {
  const { peers, experiments: { split: { minority, isHealed, minorityWrite, majorityWrite } } } = recording;
  const size = peers.length;
  if (isHealed) return { ...writeFacts(minorityWrite, size), isAfterHealing: true };
  const twoLeaders = twoLeadersFacts(recording, minorityWrite.receiver);
  if (twoLeaders) return twoLeaders;
  if (majorityWrite?.fate !== "committed") return { kind: "splitBegun", minority, minorityWrite, size };
  return { kind: "splitCommitted", minority, minorityWrite, majorityWrite };
}

/** Returns facts if the majority has just elected a leader while `oldLeader` still led the minority. */
function twoLeadersFacts(recording, oldLeader) {
  const { peers, latestStates, end } = recording;
  const win = winOf(recording, actingLeaderOf(latestStates));
  if (!win || end - win.at > TWO_LEADERS_TIME || isSeparated(latestStates[win.peer])) return undefined;
  const old = recording.state(peers.indexOf(oldLeader), win.index);
  if (old.role !== "leader" || old.process !== "running") return undefined;
  return { kind: "twoLeaders", peer: peers[win.peer], term: win.after.term, oldLeader, oldTerm: old.term };
}

function tieResultFacts({ peers, latestStates, experiments: { tie } }) {
  if (tie.phase !== "tied") return { kind: "tieAbandoned" };
  const leader = actingLeaderOf(latestStates);
  const newTerm = latestStates[leader]?.term;
  return { ...tieFacts(tie), ...(newTerm > tie.term && { winner: peers[leader], newTerm }) };
}

// Faults and elections ------------------------------------------------------------------------------------------------

/** Returns the faults and repairs, except for the repair with which the playground ends a split vote. */
function viewersFaults(recording) {
  const { faultEvents, peers, experiments: { tie } } = recording;
  const endOfTie = tie && faultEvents.find(({ at, peer, before }) => (
    peers[peer] === tie.oldLeader && before.fault === "cut-off" && before.term < tie.term
    && at > recording.lastChange((one) => one.tie?.term)));
  return faultEvents.filter((event) => event !== endOfTie);
}

/** Returns the facts of the latest event that is still true, or `undefined` if the cluster has been calm. */
function recentEventFacts(recording) {
  const leader = actingLeaderOf(recording.latestStates);
  const win = winOf(recording, leader);
  const isSoonAfterWin = ({ at }, duration) => at >= win?.at && at < win.at + duration;
  // Without a leader, what has happened to a follower is beside the point.
  const faults = lastingFaultEvents(recording).filter((event) => (leader < 0 ? event.before.role === "leader"
    : !isHealthy(event.after) || !isSoonAfterWin(event, RESULT_TIME.whenRestored)));
  const endings = lastingEndings(recording)
    .filter((event) => !event.after.fault || !isSoonAfterWin(event, RESULT_TIME.whileCutOff));
  const refusal = leader < 0 && lastingRefusal(recording);
  const latest = [win, refusal, ...faults, ...endings].filter(Boolean).sort((one, other) => one.at - other.at).at(-1);
  const age = recording.end - latest?.at;
  if (!(age < EXPLANATION_TIME)) return undefined;
  if (latest === refusal) return oldLogFacts(recording, refusal);
  const ownEntry = latest === win && age > RESULT_TIME.byOwnEntry && ownEntryFacts(recording, win);
  return ownEntry || eventFacts(recording, latest);
}

/** Returns the event in which a leader has won its term, unless that was the cluster's first election. */
function winOf(recording, leader) {
  const { term } = recording.latestStates[leader] ?? {};
  // The first election needs no explanation, because the viewer has not done anything yet. It may take several terms,
  // so it is recognized by records that go back to the start and have no heartbeat of an earlier term.
  const isFirst = term === 1 || (recording.begin < 1e6 && term === Math.min(...recording.causes.keys()));
  if (isFirst) return undefined;
  return recording.transitions("leadershipWon").findLast(({ peer, after }) => peer === leader && after.term === term);
}

/** Returns the last refusal of a candidate with an old log, if that log has not changed since. */
function lastingRefusal(recording) {
  const lastIndexes = recording.logsAt(Infinity).map(lastIndexOf);
  return recording.datagrams.findLast(({ oldLog, to }) => oldLog?.candidate.index === lastIndexes[to]);
}

/** Returns each peer's last fault or repair. A repair is left out once a new term has begun, because "peer 2 stays in
    term 3" is false when the cluster is in term 4. */
function lastingFaultEvents(recording) {
  const { peers, latestStates } = recording;
  const faults = viewersFaults(recording);
  return peers.map((_, peer) => faults.findLast((event) => event.peer === peer)).filter((event) => (
    event && event.after.fault === latestStates[event.peer].fault
    && (!isHealthy(event.after) || highestTerm(recording.states(event.index)) === highestTerm(latestStates))));
}

/** Returns the events in which a running peer has lost its lease or its leadership, unless they are outdated. */
function lastingEndings(recording) {
  const states = recording.latestStates;
  const leases = recording.expiredLeases.filter(({ peer }) => (
    states[peer].role === "leader" && !states[peer].lease && !reachesMajority(states, peer)));
  const stepDowns = recording.transitions("leadershipLost").filter(({ peer, after }) => (
    states[peer].role === "follower" && after.term === highestTerm(states)));
  return [...leases, ...stepDowns].filter(({ peer }) => states[peer].process === "running");
}

/** Returns the facts of the empty entry with which a leader has begun its term, or `undefined` if it has none. */
function ownEntryFacts(recording, { peer, after: { term } }) {
  const entry = recording.logsAt(Infinity)[peer].entries.find((one) => one.isEmpty && one.term === term);
  return entry && { kind: "ownEntry", peer: recording.peers[peer], index: entry.index, term };
}
