/* Parses the datagrams among the server's records, and decides which of them get an arrow, and where. */

/** The time from the tail of an arrow to its head, in microseconds. The relay sees a datagram at one instant only, so
    this is nominal, and `StretchedScale` makes it wide enough to see. */
const FLIGHT_TIME = 0.5;

/** For how long after a broadcast its other copies, or the replies to it, are drawn side by side, in microseconds. */
const BROADCAST_TIME = 3e5;

/** For how long an equal datagram counts as a repetition, in microseconds. */
const REPEAT_TIME = { heartbeat: 5e5, other: 2.5e6 };

/** The datagrams of the paper's election, and the guard's shortcut. All other kinds are details. */
const MAIN_KINDS = new Set(["vote", "voteReply", "heartbeat", "append", "heartbeatReply", "transfer"]);

/** Returns the term in a datagram, or `undefined` if it has none. */
function termOf({ says }) { return (says.args ?? says.reply).term; }

/** Returns the records with each datagram parsed, and each reply linked to its `request` if that is among them. */
function parseDatagrams(records, peers) {
  const requests = new Map();
  const knownEntries = new Map();
  const logs = new Map();
  /** For each of the playground's writes, the sequence number of the first datagrams that carry it. */
  const firstSends = new Map();
  let sides = sidesOf(records.find(({ experiments }) => experiments)?.experiments ?? {}, peers);
  return records.map((record) => {
    if (record.experiments) sides = sidesOf(record.experiments, peers);
    for (const entry of record.log?.entries ?? []) knownEntries.set(`${entry.index} ${entry.term}`, entry);
    if (record.log) logs.set(record.peer ?? record.from, record.log);
    if (record.datagram === undefined) return record;
    const says = JSON.parse(record.datagram);
    const datagram = {
      at: record.at, text: record.datagram, says, kind: kindOf(says), isDatagram: true,
      from: peers.indexOf(record.from), to: peers.indexOf(record.to),
      loss: record.loss, wasHeld: record.wasHeld,
      entries: (says.args?.entries ?? []).map(({ index, term }) => (
        knownEntries.get(`${index} ${term}`) ?? { index, term })),
    };
    Object.assign(datagram, wallsOnWay(sides, datagram));
    if (says.reply) datagram.request = requests.get(`${says.seq} ${record.to} ${record.from}`);
    else requests.set(`${says.seq} ${record.from} ${record.to}`, datagram);
    const write = (datagram.request ?? datagram).entries.at(-1)?.write;
    if (write && !firstSends.has(write)) firstSends.set(write, says.seq);
    datagram.isNewWrite = firstSends.get(write) === says.seq;
    // A report may have revealed the entry first, but the log must change where the arrow is drawn.
    datagram.log = datagram.isNewWrite ? logs.get(record.from) : record.log;
    datagram.oldLog = oldLogOf(datagram, logs.get(record.from)?.entries.at(-1));
    return datagram;
  });
}

/** Returns the last entries of the `candidate` and the `voter` if a datagram refuses a candidate with an older log. */
function oldLogOf({ kind, request, says: { reply } }, voter) {
  if (!voter || request?.says.rpc !== "RequestVote" || reply.voteGranted) return undefined;
  const { term, lastLogIndex, lastLogTerm } = request.says.args;
  const isTermRefused = kind === "preVoteReply" ? term <= reply.term : term < reply.term;
  const candidate = { index: lastLogIndex, term: lastLogTerm };
  return isOlderEntry(candidate, voter) && !isTermRefused ? { candidate, voter } : undefined;
}

/** Returns whether a log that ends with one entry is less up to date than a log that ends with another (§5.4.1). */
function isOlderEntry(one, other) { return one.term === other.term ? one.index < other.index : one.term < other.term; }

/** Sets `isShown` on the datagrams that get an arrow. Details has all of them, but only one of each run of repeats. */
function markShownDatagrams(items, recording, showsDetails) {
  const datagrams = showsDetails ? items.filter(({ isDatagram }) => isDatagram) : mainDatagrams(items, recording);
  const shown = new Map();
  for (const datagram of datagrams) {
    const key = repetitionKey(datagram, showsDetails);
    const first = shown.get(key);
    if (datagram.at - first?.at < REPEAT_TIME[datagram.says.rpc === "AppendEntries" ? "heartbeat" : "other"]) {
      if (showsDetails) first.copies += 1;
    } else {
      Object.assign(datagram, { isShown: true, copies: 1 });
      shown.set(key, datagram);
    }
  }
}

/** Returns what two datagrams have in common if one repeats the other. */
function repetitionKey({ from, to, kind, says, loss, entries, request, oldLog }, showsDetails) {
  const { term, voteGranted, success } = says.args ?? says.reply;
  // The guard sends its order to one follower after the other, and only the first that arrives matters.
  const receiver = kind === "transfer" && !showsDetails ? "any" : to;
  const write = (request?.entries ?? entries).at(-1)?.write;
  return [from, receiver, kind, term, voteGranted, success, loss, write, Boolean(oldLog)].join(" ");
}

/** Returns the datagrams that matter to a viewer who has not asked for details. */
function mainDatagrams(items, { peers, heartbeat }) {
  const states = peers.map(() => ({ heardAt: -Infinity }));
  const main = new Set();
  for (const item of items) {
    const { at, from, kind, loss, request, oldLog, says } = item;
    if (item.experiments) {
      states.forEach((state, peer) => { state.isInMinority = isInMinority(item.experiments, peers[peer]); });
    } else if (!item.isDatagram) {
      states[peers.indexOf(item.peer)].fault = item.fault ?? (item.report ? null : "silent");
    } else if (loss === "tie") {
      // Most of what the playground drops for a tie are repeats. Only the odd voter's requests are held to the end.
      if (kind === "vote" && item.wasHeld) main.add(item);
    } else if (MAIN_KINDS.has(kind)) {
      main.add(item);
      if (kind === "heartbeatReply") states[from].heardAt = at;
    } else if (kind === "preVote") {
      // These pre-votes explain why the term of their sender does not climb.
      if (!reachesMajority(states, from)) main.add(item);
    } else if (kind === "preVoteReply" && main.has(request)) {
      main.add(item);
    } else if (oldLog && !says.reply.isLeader && at - states[from].heardAt >= 1.5 * heartbeat) {
      // While a leader is heard, every candidate is refused, whatever its log.
      main.add(request).add(item);
    }
  }
  return items.filter((item) => main.has(item));
}

/** Returns the times at which arrows start, each with the width of its arrows.

    The copies of a broadcast, and likewise the replies to it, are moved to the time of the first one. In a replay,
    only the old leader's heartbeats are, because the viewer steps through the other datagrams one by one. */
function placeArrows(items, { isReplay, latency }) {
  const winningTerm = Math.max(...items.map(({ report }) => (report?.role === "leader" ? report.term : 0)));
  const broadcasts = new Map();
  const departures = [];
  for (const datagram of items.filter(({ isShown }) => isShown)) {
    // The copies of a broadcast, and the replies to them, have the same sequence number.
    const key = `${datagram.says.seq} ${datagram.kind}`;
    const isStep = isReplay && (datagram.says.rpc !== "AppendEntries" || termOf(datagram) === winningTerm);
    if (!isStep && datagram.at - broadcasts.get(key) < BROADCAST_TIME) {
      datagram.at = broadcasts.get(key);
      if (datagram.isNewWrite) datagram.log &&= logBeforeCommit(datagram);
      continue;
    }
    broadcasts.set(key, datagram.at);
    // Live, votes and writes get more room than heartbeats, because they have labels to read.
    const needsRoom = !isReplay && (["vote", "voteReply", "transfer"].includes(datagram.kind)
      || datagram.isNewWrite || Boolean(datagram.oldLog));
    departures.push({ at: datagram.at, width: latency * (needsRoom ? 3 : 1) });
  }
  return departures;
}

/** Returns the log in a datagram of a new write, as it was before that write was committed.

    A slow follower may reply after the commit. Its arrow is drawn beside the first reply, before the commit. */
function logBeforeCommit(datagram) {
  const { index } = (datagram.request ?? datagram).entries.at(-1);
  const { commit, entries } = datagram.log;
  return {
    commit: Math.min(commit, index - 1),
    entries: entries.map((entry) => (entry.index < index ? entry : { ...entry, isCommitted: false })),
  };
}
