/* Finds the facts behind the sentence about one event, one write or one tie.

   Facts are an object whose `kind` names its sentence in sentences.js. They name peers by their ids, not by their
   lanes. The browser tests compare them with the peers' own state. */

function eventFacts(recording, event) {
  const { before, after } = event;
  const peer = recording.peers[event.peer];
  if (event.because === "separated") {
    const { split } = recording.experimentRecords.findLast(({ at }) => at <= event.at).experiments;
    return { kind: "separated", minority: split.minority };
  }
  if (event.because === "rejoined") return { kind: "rejoined", peer };
  if (isHealthy(before) && !isHealthy(after)) return faultFacts(recording, event);
  if (isHealthy(after) && !isHealthy(before)) return restoreFacts(recording, event);
  switch (event.says[0]?.kind) {
    case "electionStarted": return { kind: "candidacy", peer, term: after.term, ...candidacyReason(recording, event) };
    case "leadershipWon": return winFacts(recording, event);
    case "leadershipLost": return stepDownFacts(recording, event);
    case "voteGranted": return { kind: "voted", peer, term: after.term, candidate: after.vote };
    default: break;
  }
  if (before.lease && !after.lease) return { kind: "leaseLost", peer };
  if (after.lease && !before.lease) return { kind: "leaseGained", peer };
  if (after.process !== "running") return { kind: "silent", peer };
  return { kind: "reported", peer, role: after.role, term: after.term };
}

function faultFacts(recording, { index, peer: lane, before, after: { fault } }) {
  const peer = recording.peers[lane];
  const { tie } = recording.experiments;
  if (fault === "cut-off" && tie?.oldLeader === peer && tie.term === before.term + 1 && !isGivenUp(tie)) {
    return { kind: "arrangingTie", peer };
  }
  const wasLeader = actingLeaderOf(recording.states(index - 1)) === lane;
  const kind = wasLeader ? "leaderFault" : before.ledTerm === before.term ? "oldLeaderFault" : "followerFault";
  return { kind, peer, fault, term: before.term, wasInMinority: before.isInMinority };
}

function restoreFacts(recording, { index, peer: lane, before }) {
  const peer = recording.peers[lane];
  if (before.process === "down") return { kind: "restarted", peer };
  // The event itself may already show a term that the peer has only just learned.
  const { term, fault } = before;
  const states = recording.states(index);
  const newTerm = highestTerm(reachableFrom(states, lane));
  if (newTerm > term) return { kind: "missedElection", peer, fault, term, newTerm };
  if (fault === "cut-off" && hasTimedOut(before)) return { kind: "keptTerm", peer, term };
  return { kind: highestTerm(states) > term ? "resumed" : "missedNoElection", peer, fault, term };
}

function stepDownFacts(recording, { at, peer: lane, before: { term }, after }) {
  const peer = recording.peers[lane];
  if (recording.transfers.some((one) => one.from === lane && termOf(one) === term && one.at <= at)) {
    return { kind: "handedOver", peer, term };
  }
  return after.term > term ? { kind: "deposed", peer, term, newTerm: after.term } : { kind: "gaveUp", peer, term };
}

/** Returns the `reason` why a peer became a candidate, as far as the datagrams show it. */
function candidacyReason(recording, event) {
  const { at, peer, before, after: { term } } = event;
  const isRecent = (other, duration) => other.at <= at && at - other.at < duration;
  if (recording.candidacy(peer, term - 1) && !recording.causes.has(term - 1)) return { reason: "retry" };
  const transfer = recording.transfers.find((one) => one.to === peer && termOf(one) === term - 1 && isRecent(one, 1e6));
  if (transfer) return { reason: transfer.says.args.leaderDead ? "guard" : "handover" };
  if (recording.datagrams.some((one) => one.oldLog && one.from === peer && isRecent(one, 1e5))) {
    return { reason: "newerLog" };
  }
  const bringsMajority = ({ index }) => (
    !reachesMajority(recording.states(index - 1), peer) && reachesMajority(recording.states(index), peer));
  const repairs = [...recording.faultEvents, ...recording.events.filter(({ because }) => because === "rejoined")];
  if (repairs.some((one) => isRecent(one, recording.timeout[1]) && bringsMajority(one))) {
    return { reason: "majorityBack" };
  }
  const cause = recording.causes.get(term) ?? "timeout";
  if (cause === "start") return { reason: "start" };
  return { reason: cause === "timeout" && !(at - before.heardAt < recording.timeout[0] - 1e5) ? "timeout" : "unknown" };
}

function winFacts(recording, { at, peer: lane, after: { term } }) {
  const { peers } = recording;
  const facts = { peer: peers[lane], term, size: peers.length };
  const candidacy = recording.candidacy(lane, term);
  if (recording.isReplay || !candidacy) return { kind: "gotMajority", ...facts };
  const isNear = (other) => Math.abs(at - other.at) < recording.timeout[1];
  // A peer whose log was as new as the winner's has not lost because of its log.
  const winnersEntry = recording.logsAt(candidacy.at)[lane].entries.at(-1);
  const refusal = winnersEntry && recording.datagrams.findLast((one) => (
    one.oldLog && isOlderEntry(one.oldLog.candidate, winnersEntry) && one.at < at && isNear(one)));
  const expiry = recording.expiredLeases.findLast((one) => (
    isNear(one) && recording.latestState(one.peer).fault === "cut-off" && one.after.term < term));
  return {
    kind: "elected", ...facts, ...candidacyReason(recording, candidacy),
    refusedPeer: peers[refusal?.to], cutOffPeer: peers[expiry?.peer],
  };
}

/** The facts of a reply that refuses a candidate whose log is too old. */
function oldLogFacts({ peers }, { kind, from, to, oldLog }) {
  return { kind: "oldLog", peer: peers[to], voter: peers[from], isPreVote: kind === "preVoteReply", logs: oldLog };
}

/** `write` is as the server describes it (see Writer.swift). */
function writeFacts(write, size) {
  if (write.fate === "committed") return { kind: "writeCommitted", ...write };
  if (write.replacedOn.length) return { kind: "writeReplaced", ...write };
  if (write.fate === "lost") return { kind: "writeLost", ...write };
  return { kind: write.holders.length ? "writeUncommitted" : "writeSent", ...write, size };
}

function tieFacts({ term, candidates, votes }) { return { kind: "tied", term, candidates, votes }; }

function isGivenUp({ phase }) { return phase === "abandoned" || phase === "disturbed"; }
