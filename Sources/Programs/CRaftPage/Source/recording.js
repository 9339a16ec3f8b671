"use strict";

/* A recorded run, as the page works with it: events tied to the datagrams that they sent and read,
   and the state of every peer after every event. Nothing in here draws. */

const HEARTBEATS = new Set(["heartbeat", "heartbeatReply"]);

/** What of a state is the rest going on: it changes with every heartbeat. */
const RESTLESS = new Set(["timer", "lease", "followers", "health"]);

class Recording {
  constructor(json) {
    this.title = json.title;
    this.command = json.command;
    this.peers = json.peers;
    this.heartbeat = json.heartbeat;
    this.timeout = json.electionTimeout;
    this.begin = json.begin ?? 0;
    this.end = json.end;
    /** What a story speaks of: the axis is not folded there. And up to when it is told. */
    this.sights = json.sights ?? [];
    this.horizon = Infinity;
    /** The words that the step of a story writes beside the lanes, each with its peer. */
    this.notes = [];
    /** What a story has not explained yet, and the picture leaves out: "roles", "timers", "terms". */
    this.untaught = [];
    /** A plain recording is for beginners: it has only the calls of the paper, and no folds. */
    this.isPlain = json.plain ?? false;
    this.commands = json.commands;
    this.events = [];
    this.datagrams = [];
    /** For each peer the events that happened to it, and what it was before them. */
    this.lives = json.peers.map(() => []);
    this.firstStates = json.peers.map(() => FIRST_STATE);
    /** How many events there have been: each has an id of its own for good. */
    this.count = 0;
    for (const datagram of json.datagrams) this.addDatagram(datagram);
    for (const event of json.events) this.addEvent(event);
    for (const datagram of this.datagrams) datagram.isRest = this.isRestDatagram(datagram);
    for (const event of this.events) event.isRest = this.isRestEvent(event);
    this.latency = this.typicalLatency();
    /** For each peer when its election timer was seen, and when it will have run out then. */
    this.timers = this.lives.map((life) => life.map(({ at, after }) => ({ at, timer: after.timer })));
  }

  addDatagram(json) {
    const kind = kindOf(json.says);
    this.datagrams.push({ ...json, index: this.datagrams.length, kind, isDatagram: true });
  }

  /** Takes in what happened next. */
  addEvent(json) {
    const event = { says: [], ...json, id: this.count, index: this.events.length, sends: [], isEvent: true };
    this.events.push(event);
    this.count += 1;
    if (event.peer === undefined) return;
    const life = this.lives[event.peer];
    event.previous = life.at(-1);
    event.before = event.previous?.after ?? this.firstStates[event.peer];
    event.after = stateAfter(event, event.before);
    life.push(event);
  }

  /** Whether an event only keeps things as they are. */
  isRestEvent(event) {
    if (event.peer === undefined || isWorld(event)) return false;
    if (event.says.some((line) => line.kind !== "committed" || event.after.log.length < 40)) {
      return false;
    }
    return changesOf(event).every((change) => RESTLESS.has(change.name))
      && event.sends.every((datagram) => datagram.isRest || datagram.arrives === undefined);
  }

  isRestDatagram(datagram) {
    const sender = this.events[datagram.sent];
    if (sender) sender.sends.push(datagram);
    if (datagram.read !== undefined) this.events[datagram.read].reads = datagram;
    return HEARTBEATS.has(datagram.kind);
  }

  typicalLatency() {
    const spans = this.datagrams.filter((one) => one.arrives !== undefined)
      .map((one) => one.arrives - one.at).sort((one, other) => one - other);
    return spans.length ? Math.max(20, spans[spans.length >> 1]) : 1000;
  }

  /** How much of the axis stands around each moment at which something happens. */
  get margin() { return Math.min(4000, Math.max(400, 2.5 * this.latency)); }

  /** What is not known of a state. */
  get untold() { return new Set(["last", ...(this.isPlain ? ["lease", "health"] : [])]); }

  /** How long a timer is drawn on that was not seen again, in microseconds. */
  get unseen() { return Infinity; }

  /** Whether it goes on while it is looked at. */
  get isGrowing() { return false; }

  /** Whether the times without a leader are marked even in a close view. */
  get marksGaps() { return this.isGrowing; }

  /** Returns the time axis that suits this recording. */
  makeScale() { return new TimeScale(this); }

  /** For each peer, the stretches in which it looks the same. */
  get stretches() { return this.peers.map((_, peer) => stretchesOf(this, peer)); }

  /** The times to mark across all lanes, each with its `tone` and its `names`, the longest first. */
  get gaps() { return gapsOf(this); }

  /** The machine of the peer with this id, or else the id after a word. */
  nameOf(id, word = "peer") { return this.machines?.[this.peers.indexOf(id)] ?? `${word} ${id}`.trim(); }

  /** The newest event of a peer up to this one, or up to this moment. */
  lastOf(peer, isUpTo) { return this.lives[peer][countOf(this.lives[peer], isUpTo) - 1]; }

  /** How the election timer of a peer runs down between two moments, from one sighting of it to the next. */
  timerSpans(peer, from, to) {
    const timers = this.timers[peer];
    const spans = [];
    for (let place = Math.max(0, countOf(timers, (one) => one.at <= from) - 1); timers[place]?.at <= to; place += 1) {
      const { at, timer } = timers[place];
      const end = Math.min(timers[place + 1]?.at ?? this.end, at + this.unseen, to, this.end);
      if (timer !== null && end >= from) spans.push({ from: Math.max(at, from), to: end, timer });
    }
    return spans;
  }

  /** What a peer is where the cursor is. */
  stateAt(peer, cursor) { return this.state(peer, cursor.index); }

  /** What a peer is after an event of this index; before the first it is nothing yet. */
  state(peer, index) {
    return this.lastOf(peer, (event) => event.index <= index)?.after ?? this.firstStates[peer];
  }

  /** What all of them are. */
  states(index) { return this.peers.map((_, peer) => this.state(peer, index)); }

  /** The index of the last event that has happened at this moment; −1 before the first. */
  indexAt(time) { return countOf(this.events, (event) => event.at <= time) - 1; }

  /** What led to this event: a datagram that was read, or an earlier event. */
  causeOf(item) {
    if (item.isDatagram) return this.events[item.sent];
    if (item.reads) return item.reads;
    if (item.because === "clock" && item.previous) return this.timerSetter(item) ?? item.previous;
    return undefined;
  }

  /** The event that set the timer which ran out here. */
  timerSetter(event) {
    const life = this.lives[event.peer];
    let place = life.indexOf(event) - 1;
    const timer = event.before.timer;
    if (timer === null || Math.abs(event.at - timer) > 10) return undefined;
    while (place > 0 && life[place - 1].after.timer === timer) place -= 1;
    return life[place];
  }

  /** What came of it: datagrams that were sent, or the event in which one was read. */
  consequencesOf(item) {
    if (item.isDatagram) return item.read === undefined ? [] : [this.events[item.read]];
    if (item.sends.length || !isWorld(item)) return item.sends;
    return this.struckBy(item).slice(0, 6);
  }

  /** What came of something that the world did: datagrams that were lost by it, or that nobody read;
      what a process did first that starts or goes on. */
  struckBy(event) {
    const { because, peer } = event;
    if (["started", "resumed"].includes(because)) {
      return this.lives[peer].filter((one) => one.index > event.index).slice(0, 1);
    }
    const isOfPeer = ["killed", "lostPower", "paused", "diskFailed"].includes(because);
    const isOfLinks = ["linkFault", "partition", "linksCut"].includes(because);
    const end = event.until ?? this.events.find((one) => one.index > event.index
      && (isOfPeer ? one.peer === peer && ["started", "resumed"].includes(one.because) : one.because === "linksMended"))?.at ?? this.end;
    return this.datagrams.filter((one) => one.at >= event.at && one.at < end && (isOfPeer
      ? one.to === peer && (one.read === undefined || this.events[one.read].at >= end)
      : isOfLinks && one.lost && (because !== "linkFault" || isBetween(one, peer, event.with))));
  }
}

/** Whether a datagram goes from one of two peers to the other. */
function isBetween(datagram, one, other) {
  return datagram.from === one && datagram.to === other || datagram.from === other && datagram.to === one;
}

/** How many of a list come before the first for which this no longer holds. */
function countOf(list, isBefore) {
  let [low, high] = [0, list.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(list[middle])) low = middle + 1; else high = middle;
  }
  return low;
}

const FIRST_STATE = {
  process: "none", role: "follower", term: 0, vote: null, leader: null, mayVote: true, commit: 0,
  log: [], votes: null, timer: null, health: "off", followers: [], lease: null,
};

/** What the world may do to the process of a peer. */
const PROCESS_AFTER = {
  started: "running", resumed: "running", paused: "paused", killed: "down", lostPower: "down",
  diskFailed: "down", unreachable: "away", unwatched: "none", unlisted: "none",
};

/** Whether the world did it, and no peer: to one of them, or to the network. */
function isWorld(event) { return event.because in WORLD_WORDS; }

function stateAfter(event, before) {
  const process = PROCESS_AFTER[event.because] ?? (event.state && !isWorld(event) ? "running" : before.process);
  const state = { ...before, ...event.state, process };
  if (["down", "away", "none"].includes(process) && process !== before.process) {
    Object.assign(state, { role: "follower", leader: null, timer: null, lease: null, votes: null,
      followers: [], health: "off" });
  }
  return state;
}

/** The members of a state that an event changed, with the old and the new value. */
function changesOf(event) {
  return Object.keys(event.after).filter((name) => JSON.stringify(event.after[name]) !== JSON.stringify(event.before[name]))
    .map((name) => ({ name, before: event.before[name], after: event.after[name] }));
}

/** A short name for what a datagram is. */
function kindOf(says) {
  if (says.piece !== undefined) return "piece";
  const isReply = says.reply !== undefined;
  const body = says.reply ?? says.args ?? {};
  switch (says.rpc) {
    case "RequestVote": return (body.preVote ? "preVote" : "vote") + (isReply ? "Reply" : "");
    case "AppendEntries":
      if (isReply) return "heartbeatReply";
      return body.entries?.length ? "append" : "heartbeat";
    case "Probe": return isReply ? "probeReply" : "probe";
    case "TimeoutNow": return isReply ? "transferReply" : "transfer";
    case "SetMembers": return "members";
    case "Challenge": return "challenge";
    case "Put": return isReply ? "putReply" : "put";
    default: return says.rpc;
  }
}
