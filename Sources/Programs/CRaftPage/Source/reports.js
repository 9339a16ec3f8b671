"use strict";

/* Turns the reports of live peers into the events of a recording. */

/** The event between the last state of a peer and its new report; `undefined` if nothing has changed. `leaderships` are
    all that the page has heard of last, each with its `leader` and `term`. */
function eventOf(peer, place, before, now, leaderships, nameOf) {
  if (!peer.reachable) {
    const { reason = null } = peer;
    const wasAway = before.process === "away";
    if (wasAway && before.reason === reason) return undefined;
    const text = `${wasAway ? "still " : ""}cannot be reached${reason ? `: ${reason}` : ""}`;
    const unknown = { ...(before.command && { command: null }), ...(before.check && { address: null, check: null }) };
    return { peer: place, because: "unreachable", text, state: { reason, ...unknown } };
  }
  const state = reportedState(peer, before, now);
  const changed = Object.keys(state).filter((name) => JSON.stringify(state[name]) !== JSON.stringify(before[name]));
  const wasSeen = before.process === "running";
  if (wasSeen && !changed.length) return undefined;
  const isGrowth = wasSeen && changed.every((name) => GROWING.has(name));
  // A frozen leader that wakes up has won nothing: it only has not heard the news yet.
  const isLate = peer.role === "leader" && leaderships.some(({ term }) => term > peer.term);
  // If it has never answered this page, only its followers have told of its election.
  const isKnown = before.led === peer.term || before.process === "away" && before.term === 0
    && leaderships.some(({ leader, term }) => leader === peer.id && term === peer.term);
  return { peer: place, because: "reported", state, isGrowth, isLate, says: linesOf(peer, before, isLate || isKnown, nameOf) };
}

/** The hosts of the peers, if each has one of its own. */
function machinesOf(report) {
  const hosts = report.map((peer) => peer.address.replace(/:\d+$/, "").replace(/^([^.:]*[a-z][^.:]*)\..*/i, "$1"));
  return new Set(hosts).size === hosts.length ? hosts : undefined;
}

/** The members, as the newest leader has them. Without a leader they are those `before`, if any are known. */
function membersOf(report, before) {
  const knowing = report.filter(({ members }) => members).sort((one, other) => other.term - one.term);
  return knowing.find(({ isLeader }) => isLeader)?.members ?? before ?? knowing[0]?.members;
}

/** The state of a peer by its report. The beginning of its lease is only known from its last state. */
function reportedState(peer, before, now) {
  const command = peer.command?.state === "idle" ? peer.command.standby ?? "idle" : peer.command?.state;
  // Only another process id shows a restart, not a missing one.
  const pid = peer.command?.pid ?? (RUNS.has(command) && RUNS.has(before.command) ? before.pid : null);
  const isSameRun = before.pid === pid && before.command === command;
  return {
    led: peer.role === "leader" ? peer.term : before.led,
    role: peer.role, term: peer.term, vote: peer.votedFor, leader: peer.leader,
    commit: peer.commitIndex, last: [peer.lastLogIndex, peer.lastLogTerm], mayVote: peer.mayVote !== false,
    ...(peer.store?.revision && { store: `${peer.store.keys} keys, revision ${peer.store.revision}` }),
    lease: peer.holdsLease ? before.lease ?? [now, null] : null,
    ...(peer.command && {
      command, pid,
      ...(peer.command.addressOnly && {
        address: peer.command.holdsFloatingIPs ? peer.command.floatingIPs : null, check: peer.command.check ?? "none",
      }),
      // A service ends before the lease does. A peer that says otherwise was frozen, and has not noticed yet.
      since: !peer.holdsLease ? Infinity : before.since < Infinity && isSameRun ? before.since : now - peer.command.since * 1000,
    }),
  };
}

/** The lines that a peer would log about it. An election that is no news gets none. */
function linesOf({ id, role, term, leader, votedFor, mayVote, cause }, before, isOldElection, nameOf) {
  // The state before is not known, so nothing is news.
  if (before.process === "none") return [];
  const wasSeen = before.process === "running";
  const isNew = term !== before.term || !wasSeen;
  const becomes = (name) => role === name && (isNew || before.role !== name);
  const lines = [
    [before.role === "leader" && (role !== "leader" || isNew && wasSeen), "leadershipLost", `no longer leads term ${before.term}`],
    [becomes("candidate") && term !== before.term, "electionStarted", `starts an election in term ${term}`],
    [wasSeen && ![null, id].includes(votedFor) && (isNew || votedFor !== before.vote), "voteGranted",
      `has voted for ${nameOf(votedFor)} in term ${term}`],
    [becomes("leader") && !isOldElection, "leadershipWon", `leads term ${term}${CAUSES[cause] ? `, elected because ${CAUSES[cause].what}` : ""}`],
    [![null, id].includes(leader) && (isNew || leader !== before.leader), "following", `follows ${nameOf(leader)}, the leader of term ${term}`],
    [mayVote === false && (before.mayVote || !wasSeen), "votingRightsAwaited",
      "cannot vote: its disk was empty, and it has not heard everybody"],
  ].filter(([isSo]) => isSo).map(([, kind, text]) => ({ kind, text, reason: kind === "leadershipLost" ? undefined : cause }));
  if (wasSeen && isNew && !lines.length) lines.push({ kind: "termAdvanced", text: `is in term ${term}` });
  return lines;
}
