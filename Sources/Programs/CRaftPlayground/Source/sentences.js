/* The words for each kind of facts. A sentence may say only what its facts say, or what Raft's rules imply. */

/** Returns the `text` and the `rule` for some facts, together with the `facts` themselves. */
function explain(facts) { return { ...SENTENCES[facts.kind](facts), facts }; }

/** Returns the explanation of something that the viewer can select: a datagram, an event, or the tie in a replay. */
function explainItem(recording, item) {
  if (item.isDatagram) return explainDatagram(recording, item);
  return explain(item.tie ? tieFacts(item.tie) : eventFacts(recording, item));
}

/** Returns words such as "peer 1" or "peers 1, 2 and 3". */
function peerNames(ids) {
  return ids.length > 1 ? `peers ${ids.slice(0, -1).join(", ")} and ${ids.at(-1)}` : `peer ${ids[0]}`;
}

// The cluster as a whole ----------------------------------------------------------------------------------------------

function missingMajorityWords({ size, reachable }) {
  const limit = reachable > 1 ? `only ${reachable} peers can reach each other` : "no peer can reach another";
  return `A leader needs a majority of ${majorityOf(size)} votes, but ${limit}.`;
}

const CLUSTER_SENTENCES = {
  calm: ({ peer }) => explanation(`Each heartbeat from peer ${peer} resets a follower’s election timer to a random `
    + "time, so that two timers rarely run out together. Power off the leader to see an election.", "randomTimeouts"),
  noLeader: () => explanation("There is no leader. The first follower whose random election timer runs out will ask "
    + "for votes.", "timeout"),
  nobodyAnswers: ({ size }) => explanation(`No peer is running. A leader needs ${majorityOf(size)} of ${size} `
    + `votes. Restore ${majorityOf(size)} peers.`, "majority"),
  leaderWithoutMajority: ({ peer, size }) => explanation(`Peer ${peer} can no longer reach a majority. `
    + `Without ${majorityOf(size)} of ${size} peers, it cannot renew its lease and will step down.`, "stepDown"),
  candidateWithoutMajority: ({ peer, term, wasRaisedByGuard, ...facts }) => {
    const opening = wasRaisedByGuard ? `The dead leader’s guard has made peer ${peer}` : `Peer ${peer} is`;
    return explanation(`${opening} a candidate in term ${term}. ${missingMajorityWords(facts)}`, "majority");
  },
  noMajority: ({ term, isTermShared, wasRaisedByGuard, ...facts }) => {
    const result = `The ${isTermShared ? "" : "highest "}term stays at ${term}`;
    const reason = wasRaisedByGuard
      ? `The guard’s TimeoutNow raised the term once. ${result}, because any other election needs a pre-vote.`
      : `${result}, because a peer first asks in a pre-vote whether it could win.`;
    return explanation(`${missingMajorityWords(facts)} ${reason}`, "noMajority");
  },
};

// Faults --------------------------------------------------------------------------------------------------------------

function describeFault(fault) {
  return {
    "kill": "was killed with kill -9", "power-off": "has lost its power",
    "freeze": "is frozen", "cut-off": "is cut off",
  }[fault] ?? "has stopped answering";
}

function describeRepair(fault) { return fault === "cut-off" ? "is connected again" : "continues"; }

const FAULT_SENTENCES = {
  followerFault: ({ peer, fault }) => explanation(`Peer ${peer} ${describeFault(fault)}. It was not the leader. `
    + "The cluster works as long as a majority of its peers can reach each other.", "majority"),
  oldLeaderFault: ({ peer, fault, term }) => explanation(`Peer ${peer} ${describeFault(fault)}. It could no `
    + `longer act as the leader of term ${term} anyway.`, "majority"),
  leaderFault: ({ peer, fault, wasInMinority }) => {
    const opening = `Peer ${peer}, the leader, ${describeFault(fault)}.`;
    if (wasInMinority) {
      return explanation(`${opening} The majority cannot notice that across the split. Its random timers run down.`,
        "timeout");
    }
    if (fault === "kill") {
      return explanation(`${opening} Its guard, a small companion process, survives and sees that at once.`,
        "timeoutNow");
    }
    return explanation(fault === "cut-off"
      ? `${opening} Its heartbeats are lost, so its lease and the followers’ random timers run down.`
      : `${opening} Nobody tells the followers. Without heartbeats their random timers run down.`, "timeout");
  },
  restarted: ({ peer }) => explanation(`Peer ${peer} starts again as a follower. Its term, its vote and its log `
    + "come from its disk.", "persistent"),
  missedElection: ({ peer, fault, term, newTerm }) => explanation(`Peer ${peer} ${describeRepair(fault)}. It has `
    + `missed an election, so it moves from term ${term} to term ${newTerm} as soon as it hears from the others.`,
  "higherTerm"),
  missedNoElection: ({ peer, fault, term }) => explanation(`Peer ${peer} ${describeRepair(fault)}. It has missed no `
    + `election, so it stays in term ${term}.`, "respond"),
  keptTerm: ({ peer, term }) => explanation(`Peer ${peer} is connected again, still in term ${term}: it timed out, but `
    + "its pre-vote failed. Without the pre-vote, it would return with a higher term and make any leader step down.",
  "preVote"),
  resumed: ({ peer, fault, term }) => explanation(`Peer ${peer} ${describeRepair(fault)}, in term ${term}. The peers `
    + "that it can reach know of no later term.", "respond"),
  separated: ({ minority }) => explanation("The network is split. The datagrams of the minority, "
    + `${peerNames(minority)}, no longer reach the majority.`, "timeout"),
  rejoined: ({ peer }) => explanation(`The network is healed, so peer ${peer} is no longer in a minority.`, "respond"),
  silent: ({ peer }) => explanation(`Peer ${peer} does not answer.`),
  reported: ({ peer, role, term }) => explanation(`Peer ${peer} reports that it is a ${role} in term ${term}.`),
};

// Elections -----------------------------------------------------------------------------------------------------------

const CANDIDACY_REASONS = {
  timeout: { rule: "timeout", words: (peer) => `Peer ${peer}’s election timer ran out without a heartbeat.` },
  retry: {
    rule: "splitVote", words: (peer, term) => `Nobody has won term ${term - 1}, so peer ${peer} has tried again.`,
  },
  guard: {
    rule: "timeoutNow",
    words: (peer) => `The dead leader’s guard sent TimeoutNow, so peer ${peer} did not wait for its timer.`,
  },
  handover: {
    rule: "timeoutNow", words: (peer) => `The leader sent TimeoutNow, so peer ${peer} did not wait for its timer.`,
  },
  newerLog: { rule: "campaign", words: (peer) => `Peer ${peer} has refused another peer, and has tried itself.` },
  majorityBack: {
    rule: "campaign", words: (peer) => `A majority can be reached again, so peer ${peer}’s pre-vote has succeeded.`,
  },
  start: {
    rule: "campaign", words: (peer) => `The cluster has just started, so peer ${peer} did not wait for its timer.`,
  },
  unknown: { rule: "campaign", words: (peer) => `Peer ${peer} found that the cluster had no leader.` },
};

function lastEntryWords({ index, term }) { return index ? `ends with entry ${index} of term ${term}` : "is empty"; }

const ELECTION_SENTENCES = {
  candidacy: ({ peer, term, reason }) => explanation(`${CANDIDACY_REASONS[reason].words(peer, term)} It becomes a `
    + `candidate in term ${term}, and votes for itself.`, CANDIDACY_REASONS[reason].rule),
  voted: ({ peer, candidate, term }) => explanation(`Peer ${peer} votes for peer ${candidate} in term ${term}.`,
    "grant"),
  gotMajority: ({ peer, term, size }) => explanation(`Peer ${peer} has the votes of a majority (at least `
    + `${majorityOf(size)} of ${size}), so it leads term ${term}.`, "majority"),
  elected: ({ peer, term, reason, refusedPeer, cutOffPeer }) => {
    const text = `${CANDIDACY_REASONS[reason].words(peer, term)} With a majority of the votes, it now leads `
      + `term ${term}.`;
    if (refusedPeer) return explanation(`${text} Peer ${refusedPeer} was refused: its log was too old.`, "upToDate");
    return explanation(cutOffPeer ? `${text} The cut-off peer ${cutOffPeer} has lost its lease.` : text, "majority");
  },
  oldLog: ({ peer, voter, isPreVote, logs }) => explanation(`Peer ${voter} refuses peer ${peer}`
    + `${isPreVote ? " in the pre-vote" : " its vote"}. Peer ${peer}’s log is too old: it `
    + `${lastEntryWords(logs.candidate)}, but the log of peer ${voter} ${lastEntryWords(logs.voter)}.`, "upToDate"),
  ownEntry: ({ peer, index, term }) => explanation(`Peer ${peer} has begun term ${term} with entry ${index}, which is `
    + "empty. A new leader needs an entry of its own term before it can commit those of earlier terms.", "ownEntry"),
  handedOver: ({ peer }) => explanation(`Peer ${peer} has handed its leadership over, and follows.`, "timeoutNow"),
  deposed: ({ peer, term, newTerm }) => explanation(`Peer ${peer} was the leader of term ${term}. It has now heard of `
    + `term ${newTerm}, so it steps down and follows.`, "higherTerm"),
  gaveUp: ({ peer }) => explanation(`Peer ${peer} has not heard from a majority in time, so it steps down.`,
    "stepDown"),
  leaseLost: ({ peer }) => explanation(`Peer ${peer} has lost its lease, because no majority answers its heartbeats. `
    + "If it ran a service, it would have stopped that service by now.", "lease"),
  leaseGained: ({ peer }) => explanation(`Peer ${peer} now holds the lease, because a majority has answered its `
    + "heartbeats and no earlier lease can still be running.", "lease"),
  arrangingTie: ({ peer }) => explanation(`The playground is arranging a tie. It has cut off peer ${peer}, the leader. `
    + "It holds back datagrams until two followers are candidates at once.", "timeout"),
  tied: ({ term, candidates, votes, winner, newTerm }) => {
    const tie = `The playground has arranged a tie: ${peerNames(candidates)} each got ${votes} `
      + `${votes > 1 ? "votes" : "vote"} in term ${term}, which is no majority.`;
    return explanation(winner
      ? `${tie} After a random delay, peer ${winner} won term ${newTerm}. Press Replay this election to see it.`
      : `${tie} Each of them waits for a random time before it tries again.`, "splitVote");
  },
  tieAbandoned: () => explanation("The playground could not arrange a tie this time, and has stopped holding "
    + "datagrams. Press Split vote to try again.", "splitVote"),
};

// Writes --------------------------------------------------------------------------------------------------------------

function healedWords(isAfterHealing) { return isAfterHealing ? "The network is healed. " : ""; }

const WRITE_SENTENCES = {
  writeSent: ({ number, receiver, isAfterHealing }) => explanation(`${healedWords(isAfterHealing)}A client has sent `
    + `x=${number} to peer ${receiver}. It has not been told of success.`, "command"),
  writeAppended: ({ number, receiver, index }) => explanation(`A client writes x=${number}. Peer ${receiver}, the `
    + `leader, adds it to its log as entry ${index}. It then sends the entry to the followers.`, "command"),
  writeReplicated: ({ index, holders, size }) => {
    const result = holders.length >= majorityOf(size)
      ? "a majority. The leader learns that from the followers’ replies."
      : "no majority. It cannot be committed unless more peers save it.";
    return explanation(`Entry ${index} has reached ${holders.length} of ${size} peers, which is ${result}`, "append");
  },
  writeCommitted: ({ number, index, isConfirmed, isAfterHealing }) => explanation(`${healedWords(isAfterHealing)}A `
    + `majority has saved x=${number}, so entry ${index} is committed. ${isConfirmed
      ? "Only now was the client told of success. The followers learn of the commit from the next heartbeat."
      : "Its client was not told. A write without an answer may still have succeeded."}`, "commit"),
  writeUncommitted: ({ number, index, holders, size, isAfterHealing }) => explanation(`${healedWords(isAfterHealing)}`
    + `The write x=${number} is entry ${index} on ${peerNames(holders)}. A commit needs a leader and `
    + `${majorityOf(size)} of ${size} peers. Its client has not been told of success.`, "commit"),
  writeLost: ({ number, index, isAfterHealing }) => explanation(`${healedWords(isAfterHealing)}A later leader has `
    + `committed a different entry ${index}, so x=${number} will be replaced wherever it still is. Its client was `
    + "never told of success.", "conflict"),
  writeReplaced: ({ number, index, replacedOn, hasLaterWrites, isAfterHealing }) => {
    const rest = hasLaterWrites ? " and the writes after it. They were never committed, so their clients were"
      : ". That write was never committed, so its client was";
    return explanation(`${healedWords(isAfterHealing)}On ${peerNames(replacedOn)}, a later leader’s entry ${index} has `
      + `replaced x=${number}${rest} never told of success.`, "conflict");
  },
  splitBegun: ({ minority, minorityWrite: { number, receiver }, size }) => explanation(`A client has sent x=${number} `
    + `to peer ${receiver}. With only ${minority.length} of ${size} peers on its side of the split, the write cannot `
    + "be committed.", "commit"),
  twoLeaders: ({ peer, term, oldLeader, oldTerm }) => explanation(`Two leaders at once: peer ${peer} won term ${term} `
    + `while peer ${oldLeader} still led term ${oldTerm}. That is safe, because a leader in the minority cannot commit `
    + "anything.", "electionSafety"),
  splitCommitted: ({ minorityWrite, majorityWrite }) => explanation("The majority has committed "
    + `x=${majorityWrite.number}. In the minority, x=${minorityWrite.number} is not committed, so its client was `
    + "never told of success. Now heal the network.", "commit"),
};

const SENTENCES = { ...CLUSTER_SENTENCES, ...FAULT_SENTENCES, ...ELECTION_SENTENCES, ...WRITE_SENTENCES };
