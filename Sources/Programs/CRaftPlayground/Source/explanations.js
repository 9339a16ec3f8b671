/* The sentences that say what has just happened and why. An explanation has a `text`, and the `rule` behind it. */

/** The rules, each with its source. Figure 2 is that of the Raft paper (Ongaro and Ousterhout, 2014). */
const PLAYGROUND_RULES = {
  heartbeat: "Figure 2, Leaders: send heartbeats to each server, and “repeat during idle periods to prevent election "
    + "timeouts”.",
  timeout: "Figure 2, Followers: “If election timeout elapses without receiving AppendEntries RPC from current leader "
    + "or granting vote to candidate: convert to candidate”.",
  campaign: "Figure 2, Candidates: increment currentTerm, vote for self, and “send RequestVote RPCs to all other "
    + "servers”.",
  grant: "Figure 2, RequestVote: grant the vote “if votedFor is null or candidateId, and candidate’s log is at least "
    + "as up-to-date as receiver’s log”.",
  majority: "Figure 2, Candidates: “If votes received from majority of servers: become leader”.",
  higherTerm: "Figure 2, All Servers: “If RPC request or response contains term T > currentTerm: set currentTerm = T, "
    + "convert to follower”.",
  respond: "Figure 2, Followers: “Respond to RPCs from candidates and leaders”.",
  staleTerm: "Figure 2, AppendEntries: “Reply false if term < currentTerm”.",
  staleVote: "Figure 2, RequestVote: “Reply false if term < currentTerm”.",
  consistency: "Figure 2, AppendEntries: “Reply false if log doesn’t contain an entry at prevLogIndex whose term "
    + "matches prevLogTerm”.",
  persistent: "Figure 2, State: currentTerm and votedFor are “updated on stable storage before responding to RPCs”.",
  replicate: "Figure 2, Leaders: send the log entries that a follower lacks with AppendEntries.",
  noMajority: "Figure 2, Candidates: only “votes received from majority of servers” make a leader. The pre-vote is an "
    + "addition (Raft dissertation, §9.6).",
  preVote: "Not in Figure 2: the pre-vote is an addition (Raft dissertation, §9.6).",
  lease: "Not in Figure 2: the lease is the right to act as the only leader for a limited time. It ends before the "
    + "next one can begin.",
  stepDown: "Not in Figure 2: a leader without a majority steps down (Raft dissertation, §6.2).",
  timeoutNow: "Not in Figure 2: TimeoutNow skips the election timeout (Raft dissertation, §3.10). The vote is the "
    + "usual one.",
  extension: "Not in Figure 2: raftd adds this message to the paper’s two.",
};

/** For how long the live view explains an event, in microseconds. */
const EXPLANATION_TIME = 15e6;

/** For how long the explanation of an election is not replaced by what the old leader does, in microseconds. */
const RESULT_TIME = { whileCutOff: 6e6, whenRestored: 2e6 };

function explanation(text, rule) { return { text, rule: PLAYGROUND_RULES[rule] }; }

/** Returns the explanation for the present moment of the live view. */
function explainPresent(recording) {
  const states = recording.latestStates;
  const leader = actingLeaderOf(states);
  const healthy = countHealthy(states);
  if (healthy < recording.majority) return explainLostMajority(recording, states, healthy);
  const event = latestNotableEvent(recording, leader);
  if (event) return explainEvent(recording, event);
  if (leader < 0) {
    return explanation("There is no leader. The first follower whose election timer runs out will ask for "
      + "votes.", "timeout");
  }
  return explanation(`Peer ${recording.peers[leader]} sends a heartbeat every second, and each one resets a follower’s `
    + "election timer. Break the leader with one of its buttons, and watch the others replace it.", "heartbeat");
}

function countHealthy(states) { return states.filter(isHealthy).length; }

/** Returns the recent event that explains the present best, or `undefined` if the cluster has been calm. */
function latestNotableEvent(recording, leader) {
  // The first election needs no explanation, because the viewer has not done anything yet.
  const win = recording.transitions("leadershipWon").findLast(({ peer, after }) => peer === leader && after.term > 1);
  const isSoonAfterWin = ({ at }, duration) => at >= win?.at && at < win.at + duration;
  // Without a leader, what has happened to a follower is beside the point.
  const faults = recording.faultEvents.filter((event) => (leader < 0 ? event.before.role === "leader"
    : !isHealthy(event.after) || !isSoonAfterWin(event, RESULT_TIME.whenRestored)));
  const endings = [...recording.expiredLeases, ...recording.transitions("leadershipLost")]
    .filter((event) => !event.after.fault || !isSoonAfterWin(event, RESULT_TIME.whileCutOff));
  const latest = [win, ...faults, ...endings].filter(Boolean).sort((one, other) => one.index - other.index).at(-1);
  return recording.end - latest?.at < EXPLANATION_TIME ? latest : undefined;
}

function explainLostMajority(recording, states, healthy) {
  const { peers, majority } = recording;
  const leader = states.findIndex(({ role, process }) => role === "leader" && process === "running");
  if (leader >= 0) {
    return explanation(`Peer ${peers[leader]} can no longer reach a majority (${majority} of ${peers.length} peers), `
      + "so it cannot renew its lease and will step down.", "stepDown");
  }
  if (states.every(({ process }) => process !== "running")) {
    return explanation(`No peer is running, and a leader needs ${majority} of ${peers.length} votes. Restore `
      + `${majority} peers.`, "majority");
  }
  const term = Math.max(...states.map((state) => state.term));
  const reachable = healthy > 1 ? `only ${healthy} peers can reach each other` : "no peer can reach another";
  const opening = `A leader needs a majority of ${majority} votes, but ${reachable}.`;
  const lastCandidacy = recording.transitions("electionStarted").at(-1);
  const hasWon = states.some(({ ledTerm }) => ledTerm === term);
  if (lastCandidacy?.after.term === term && !hasWon && recording.causes.get(term) === "refused") {
    return explanation(`${opening} The guard’s TimeoutNow raised the term once. The term stays at ${term}, because `
      + "every other election must first win a pre-vote.", "noMajority");
  }
  return explanation(`${opening} The term stays at ${term}, because a peer first asks with a pre-vote whether it could `
    + "win, and raises its term only if a majority says yes.", "noMajority");
}

// Events --------------------------------------------------------------------------------------------------------------

function explainEvent(recording, event) {
  const { before, after } = event;
  const name = `Peer ${recording.peers[event.peer]}`;
  if (isHealthy(before) && !isHealthy(after)) return explainFault(name, event);
  if (isHealthy(after) && !isHealthy(before)) return explainRestore(recording, name, event);
  switch (event.says[0]?.kind) {
    case "electionStarted": return explainCandidacy(recording, name, event);
    case "leadershipWon": return explainWin(recording, name, event);
    case "leadershipLost": return explainStepDown(recording, name, event);
    case "voteGranted": return explanation(`${eventSentence(recording, event)}.`, "grant");
    default: return explainQuietEvent(name, event);
  }
}

function explainStepDown(recording, name, { before, after }) {
  if (recording.causes.get(before.term + 1) === "handover") {
    return explanation(`${name} has handed its leadership over, and follows.`, "timeoutNow");
  }
  if (after.term > before.term) {
    return explanation(`${name} was the leader of term ${before.term}. It has now heard of term ${after.term}, so it `
      + "steps down and follows.", "higherTerm");
  }
  return explanation(`${name} has heard from no majority for an election timeout, so it steps down.`, "stepDown");
}

/** Explains an event that has no sign in the picture. */
function explainQuietEvent(name, { before, after }) {
  if (before.lease && !after.lease) {
    return explanation(`${name} has lost its lease, because no majority answers its heartbeats. If it ran a service, `
      + "it would have stopped that service by now.", "lease");
  }
  if (after.lease && !before.lease) {
    return explanation(`${name} now holds the lease, because a majority has answered its heartbeats and no earlier `
      + "lease can still be running.", "lease");
  }
  if (after.process !== "running") return explanation(`${name} does not answer.`);
  return explanation(`${name} reports that it is a ${after.role} in term ${after.term}.`);
}

function explainFault(name, { before, after: { fault } }) {
  const what = {
    "kill": "was killed with kill -9",
    "power-off": "has lost its power",
    "freeze": "is frozen",
    "cut-off": "is cut off",
  }[fault] ?? "has stopped answering";
  if (before.role !== "leader") {
    return explanation(`${name} ${what}. It was not the leader, and the cluster works as long as a majority of its `
      + "peers can reach each other.", "majority");
  }
  if (fault === "kill") {
    return explanation(`${name}, the leader, ${what}. Its guard, a small companion process, survives and sees that at `
      + "once.", "timeoutNow");
  }
  const consequence = fault === "cut-off" ? "Its heartbeats are lost, so its lease and the followers’ timers run down."
    : "Nobody tells the followers, but without heartbeats their election timers run down.";
  return explanation(`${name}, the leader, ${what}. ${consequence}`, "timeout");
}

function explainRestore(recording, name, { index, before, after }) {
  if (before.process !== "down") {
    const what = before.fault === "cut-off" ? "is connected again" : "continues";
    const term = Math.max(...recording.states(index).map((state) => state.term));
    if (term > after.term) {
      return explanation(`${name} ${what}. It has missed an election, so it moves from term ${after.term} to term `
        + `${term} as soon as it hears from the others.`, "higherTerm");
    }
    return explanation(`${name} ${what}. It has missed no election, so it stays in term ${term}.`, "respond");
  }
  return explanation(`${name} starts again as a follower, with the term and the vote that it had saved on its disk.`,
    "persistent");
}

/** Returns why a peer became a candidate, as far as the datagrams show it. */
function candidacyReason(recording, name, { at, index, before, after: { term } }) {
  const peer = name.toLowerCase();
  const lastFault = recording.faultEvents.findLast((event) => event.at <= at);
  const isMajorityBack = lastFault && isHealthy(lastFault.after) && at - lastFault.at < recording.timeout[1]
    && countHealthy(recording.states(index)) === recording.majority;
  if (before.role === "candidate") return `Nobody has won term ${term - 1}, so ${peer} has tried again.`;
  if (isMajorityBack) return `A majority can be reached again, so ${peer}’s pre-vote has succeeded.`;
  switch (recording.causes.get(term)) {
    case "timeout": return `${name}’s election timer ran out without a heartbeat.`;
    case "refused": return `The dead leader’s guard sent TimeoutNow, so ${peer} did not wait for its timer.`;
    case "handover": return `The leader sent TimeoutNow, so ${peer} did not wait for its timer.`;
    case "start": return `The cluster has just started, so ${peer} did not wait for its timer.`;
    default: return `${name} found that the cluster had no leader.`;
  }
}

function explainCandidacy(recording, name, event) {
  const { term } = event.after;
  const rules = { timeout: "timeout", refused: "timeoutNow", handover: "timeoutNow" };
  return explanation(`${candidacyReason(recording, name, event)} It becomes a candidate in term ${term}, and votes for `
    + "itself.",
    rules[recording.causes.get(term)] ?? "campaign");
}

function explainWin(recording, name, event) {
  const { peers, majority } = recording;
  const { term } = event.after;
  const candidacy = recording.transitions("electionStarted")
    .find((one) => one.peer === event.peer && one.after.term === term);
  if (recording.isReplay || !candidacy) {
    return explanation(`${name} has the votes of a majority (at least ${majority} of ${peers.length}), so it leads `
      + `term ${term}.`, "majority");
  }
  const result = `${candidacyReason(recording, name, candidacy)} It asked for votes, got a majority, and now leads `
    + `term ${term}.`;
  const expiry = recording.expiredLeases
    .findLast(({ at, after }) => after.fault && Math.abs(event.at - at) < RESULT_TIME.whileCutOff);
  const oldLeader = expiry ? ` The cut-off peer ${peers[expiry.peer]} has lost its lease.` : "";
  return explanation(result + oldLeader, "majority");
}

// Datagrams -----------------------------------------------------------------------------------------------------------

function explainDatagram(recording, datagram) {
  const { text, rule } = explainContent(recording, datagram);
  const fault = (peer) => recording.state(peer, recording.indexAt(datagram.at)).fault;
  if (datagram.blockedBy !== undefined) {
    const why = fault(datagram.blockedBy) === "cut-off" ? "cut off" : "down";
    return { text: `${text} It is lost, because peer ${recording.peers[datagram.blockedBy]} is ${why}.`, rule };
  }
  if (fault(datagram.to) !== "freeze") return { text, rule };
  return { text: `${text} It stays unread while peer ${recording.peers[datagram.to]} is frozen.`, rule };
}

function explainContent(recording, datagram) {
  const { args, reply, rpc } = datagram.says;
  const sender = `Peer ${recording.peers[datagram.from]}`;
  const receiver = `peer ${recording.peers[datagram.to]}`;
  switch (datagram.kind) {
    case "vote": return explanation(`${sender} asks ${receiver} for its vote in term ${args.term}.`, "campaign");
    case "voteReply": return explainVoteReply(recording, datagram, sender, receiver);
    case "preVote":
      return explanation(`${sender} asks ${receiver} with a pre-vote whether it could win term ${args.term}, without `
        + "raising its own term yet.", "preVote");
    case "preVoteReply": {
      const verb = reply.voteGranted ? "would" : "would not";
      return explanation(`${sender} replies that it ${verb} vote for ${receiver}.`, "preVote");
    }
    case "heartbeat":
      return explanation(`${sender}, the leader of term ${args.term}, sends ${receiver} a heartbeat: an AppendEntries `
        + "without entries.", "heartbeat");
    case "append": return explanation(`${sender}, the leader, sends ${receiver} entries for its log.`, "replicate");
    case "heartbeatReply": return explainAppendReply(datagram, sender, receiver);
    case "transfer": {
      const origin = args.leaderDead ? `The guard of the dead ${sender.toLowerCase()}` : sender;
      return explanation(`${origin} sends TimeoutNow, which tells ${receiver} to start an election at `
        + "once.", "timeoutNow");
    }
    default:
      return explanation(`${sender} sends ${receiver} ${reply ? "its reply to " : ""}a ${rpc} message.`, "extension");
  }
}

function explainAppendReply({ request, says: { reply } }, sender, receiver) {
  if (reply.success) {
    return explanation(`${sender} accepts ${receiver} as the leader of term ${reply.term}, and resets its election `
      + "timer.", "respond");
  }
  if (request && termOf(request) < reply.term) {
    return explanation(`${sender} rejects an AppendEntries from ${receiver}, because it is already in term `
      + `${reply.term}.`, "staleTerm");
  }
  if (reply.conflictIndex !== undefined) {
    return explanation(`${sender} rejects an AppendEntries from ${receiver}, because its log lacks earlier `
      + "entries.", "consistency");
  }
  return explanation(`${sender} replies to ${receiver} without confirming its AppendEntries.`, "respond");
}

function explainVoteReply(recording, { at, from, to, request, says: { reply } }, sender, receiver) {
  if (reply.voteGranted) {
    return explanation(`${sender} grants ${receiver} its vote for term ${reply.term}: it has voted for nobody else, `
      + "and the candidate’s log is up to date.", "grant");
  }
  const refusal = `${sender} refuses its vote to ${receiver}`;
  if (request && termOf(request) < reply.term) {
    return explanation(`${refusal}, because it is already in term ${reply.term}.`, "staleVote");
  }
  const { term, vote } = recording.state(from, recording.indexAt(at));
  if (request && termOf(request) === term && vote !== null && vote !== recording.peers[to]) {
    return explanation(`${refusal}, because it has already voted for peer ${vote} in term ${term}.`, "grant");
  }
  return explanation(`${refusal}. The reply does not say why.`);
}
