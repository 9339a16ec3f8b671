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
  return records.map((record) => {
    if (record.datagram === undefined) return record;
    const says = JSON.parse(record.datagram);
    const datagram = {
      at: record.at, text: record.datagram, says, kind: kindOf(says), isDatagram: true,
      from: peers.indexOf(record.from), to: peers.indexOf(record.to),
      blockedBy: record.blockedBy === null ? undefined : peers.indexOf(record.blockedBy),
    };
    if (says.reply) datagram.request = requests.get(`${says.seq} ${record.to} ${record.from}`);
    else requests.set(`${says.seq} ${record.from} ${record.to}`, datagram);
    return datagram;
  });
}

/** Sets `isShown` on the datagrams that get an arrow when the viewer has not asked for details. */
function markMainDatagrams(items, { peers, majority }) {
  const faults = peers.map(() => null);
  const lastShown = new Map();
  for (const item of items) {
    if (!item.isDatagram) {
      faults[peers.indexOf(item.peer)] = item.fault ?? (item.report ? null : "silent");
      continue;
    }
    // Pre-votes are shown only if their sender cannot reach a majority. They then explain why its term does not climb.
    const isMajorityLost = faults.filter((fault) => !fault).length < majority;
    const isMain = MAIN_KINDS.has(item.kind)
      || (item.kind === "preVote" && (isMajorityLost || faults[item.from] === "cut-off"))
      || (item.kind === "preVoteReply" && Boolean(item.request));
    item.isShown = isMain && (!item.request || item.request.isShown) && !isRepetition(item, lastShown);
  }
}

/** Returns whether an equal datagram was shown a moment ago, and remembers this one otherwise. */
function isRepetition({ at, from, to, kind, says, blockedBy }, lastShown) {
  const { term, voteGranted, success } = says.args ?? says.reply;
  // The guard sends its order to one follower after the other, and only the first that arrives matters.
  const receiver = kind === "transfer" ? "any" : to;
  const key = [from, receiver, kind, term, voteGranted, success, blockedBy].join(" ");
  if (at - lastShown.get(key) < REPEAT_TIME[says.rpc === "AppendEntries" ? "heartbeat" : "other"]) return true;
  lastShown.set(key, at);
  return false;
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
      continue;
    }
    broadcasts.set(key, datagram.at);
    // Live, votes get more room than heartbeats, because they have labels to read.
    const needsRoom = !isReplay && ["vote", "voteReply", "transfer"].includes(datagram.kind);
    departures.push({ at: datagram.at, width: latency * (needsRoom ? 3 : 1) });
  }
  return departures;
}
