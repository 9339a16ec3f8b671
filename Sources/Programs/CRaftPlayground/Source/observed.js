/* Turns the server's records (see Timeline.swift) into a recording that the lessons' player can draw.

   A peer's state comes from two sources. Its replies to GetState show everything, but arrive only every 50 ms, and an
   election is over sooner than that. So its datagrams count too: a peer that sends a RequestVote is a candidate, and
   one that sends an AppendEntries is the leader. */

/** How soon after a heartbeat a report must come to count as showing the timer that the heartbeat has reset. */
const REPORT_DELAY = 2e5;

/** For how long after its last request a peer counts as asking for pre-votes. It repeats the request every second. */
const PRE_VOTE_TIME = 1.5e6;

/** For each fault, the cause of its event in a recording, and that of the event that undoes it. */
const FAULT_CAUSES = {
  "kill": { begin: "killed", end: "started" },
  "power-off": { begin: "lostPower", end: "started" },
  "freeze": { begin: "paused", end: "resumed" },
  "cut-off": { begin: "cutOff", end: "reconnected" },
};

// The lessons cut single links, and have no words for cutting off a whole peer.
WORLD_WORDS.cutOff = { mark: "cut", text: "is cut off" };
WORLD_WORDS.reconnected = { mark: "start", text: "is connected again" };
WORLD_WORDS.separated = { mark: "cut", text: "is in the minority of a split network" };
WORLD_WORDS.rejoined = { mark: "start", text: "can reach the majority again" };

const EMPTY_LOG = { commit: 0, entries: [] };

class ObservedRecording extends Recording {
  /** In a replay, each datagram has its own place on the time axis. Live, the copies of a broadcast share one. */
  constructor(settings, { isReplay }) {
    super({
      title: "Playground", peers: settings.peers, plain: true, end: 0, events: [], datagrams: [],
      heartbeat: settings.heartbeatMilliseconds * 1000,
      electionTimeout: settings.electionTimeoutMilliseconds.map((milliseconds) => milliseconds * 1000),
    });
    this.isReplay = isReplay;
    this.majority = majorityOf(this.peers.length);
    /** How wide an arrow is drawn, measured in the real time that takes up the same width. */
    this.latency = isReplay ? 7e5 : 2.5e5;
    /** The times at which arrows start, each with the width of its arrows. */
    this.departures = [];
    /** The moments at which the cluster gained or lost its leader. */
    this.leaderChanges = [];
    /** For each term with a leader, why its election was held, as the leader's heartbeats say. */
    this.causes = new Map();
    /** The TimeoutNow datagrams that have arrived. */
    this.transfers = [];
    /** For each peer, the records with its log. */
    this.logRecords = [];
    /** The records with the state of the experiments (see Experiments.swift). */
    this.experimentRecords = [];
  }

  get isGrowing() { return !this.isReplay; }

  get marksGaps() { return true; }

  makeScale() { return new StretchedScale(this); }

  /** Replaces the contents of the recording with what these records show. */
  load(records, showsDetails) {
    this.begin = records[0].at;
    this.end = Math.max(this.end, records.at(-1).at + FLIGHT_TIME);
    this.events = [];
    this.datagrams = [];
    this.lives = this.peers.map(() => []);
    this.leaderChanges = [];
    this.causes.clear();
    this.transfers = [];
    this.logRecords = this.peers.map(() => []);
    this.experimentRecords = [];
    const items = parseDatagrams(records, this.peers);
    markShownDatagrams(items, this, showsDetails);
    this.departures = placeArrows(items, this);
    items.sort((one, other) => one.at - other.at);
    this.attachResetTimers(items);
    for (const item of items) {
      if (item.log) this.logRecords[item.isDatagram ? item.from : this.peers.indexOf(item.peer)].push(item);
      if (item.isDatagram) this.observeDatagram(item);
      else if (item.experiments) this.observeExperiments(item);
      else this.observePeer(item);
    }
    this.timers = this.lives.map((life) => life.map(({ at, after }) => ({ at, timer: after.timer })));
  }

  /** Gives each reply to a heartbeat the timer that its sender reported next. The heartbeat has reset that timer, and
      the picture should show the reset there, and not up to 50 ms later. */
  attachResetTimers(items) {
    const nextReports = new Map();
    for (const item of [...items].reverse()) {
      if (item.peer) nextReports.set(this.peers.indexOf(item.peer), item);
      const next = nextReports.get(item.from);
      if (item.kind === "heartbeatReply" && next?.report?.timer && next.at - item.at < REPORT_DELAY) {
        item.resetTimer = next.at + next.report.timer * 1000;
      }
    }
  }

  observeDatagram(datagram) {
    const { at, from, to, kind, loss, says: { args, reply } } = datagram;
    const sender = this.latestState(from);
    if (kind === "vote" && args.term > sender.term) {
      this.update(from, at, { role: "candidate", term: args.term, vote: args.candidateId, leader: null, timer: null });
    } else if (kind === "voteReply" && reply.voteGranted && reply.term >= sender.term) {
      // Granting a vote resets the timer, to a value that is unknown until the next report.
      this.update(from, at, { role: "follower", term: reply.term, vote: this.peers[to], timer: null });
    } else if ((kind === "heartbeat" || kind === "append") && args.term >= sender.term) {
      this.update(from, at, { role: "leader", term: args.term, leader: args.leaderId, timer: null });
      this.causes.set(args.term, args.cause);
    } else if (kind === "heartbeatReply" && reply.success && reply.term >= sender.term) {
      const timer = datagram.resetTimer ?? sender.timer;
      this.update(from, at, { role: "follower", term: reply.term, leader: this.peers[to], timer, heardAt: at });
    } else if (kind === "preVote" && sender.process === "running"
      && !(at - sender.preVotedAt < PRE_VOTE_TIME / 4)) {
      this.update(from, at, { preVotedAt: at });
    }
    if (datagram.isShown) {
      const arrives = loss ? undefined : at + FLIGHT_TIME;
      this.datagrams.push({ ...datagram, index: this.datagrams.length, arrives });
    }
    if (loss) return;
    if (kind === "voteReply") this.countVote(datagram);
    if (kind === "transfer") this.transfers.push(datagram);
  }

  observeExperiments(record) {
    this.experimentRecords.push(record);
    // A replay begins at the leader's event. That comes last, so that it shows the whole minority.
    const leader = leaderByRole(this.latestStates);
    const lanes = [...this.peers.keys()].sort((one, other) => (one === leader) - (other === leader));
    for (const peer of lanes) {
      const state = { isInMinority: isInMinority(record.experiments, this.peers[peer]) };
      if (state.isInMinority === Boolean(this.latestState(peer).isInMinority)) continue;
      this.append({ peer, at: record.at, because: state.isInMinority ? "separated" : "rejoined", state });
    }
  }

  /** Adds a reply to the tally of the candidate that receives it. */
  countVote({ at, from, to, says: { reply } }) {
    const { votes, term } = this.latestState(to);
    if (!votes || reply.term < term) return;
    const side = reply.voteGranted ? "granted" : "refused";
    this.update(to, at, { votes: { ...votes, [side]: [...new Set([...votes[side], this.peers[from]])] } });
  }

  observePeer({ at, peer: id, fault, report, lastReport }) {
    const peer = this.peers.indexOf(id);
    const before = this.latestState(peer);
    const state = { fault, ...(before.process === "none" && lastReport && rememberedState(lastReport)) };
    if (fault !== (before.fault ?? null)) {
      const because = fault ? FAULT_CAUSES[fault].begin : FAULT_CAUSES[before.fault].end;
      // A frozen peer cannot say what has become of its timer and its lease.
      this.append({ peer, at, because, state: fault === "freeze" ? { ...state, timer: null, lease: null } : state });
    } else if (!report && (before.process === "running" || before.process === "none")) {
      this.append({ peer, at, because: "unreachable", state });
    }
    if (!report) return;
    const { role, term, vote, leader, holdsLease, timer } = report;
    this.update(peer, at, {
      role, term, vote, leader, lease: holdsLease ? before.lease ?? [at, null] : null,
      timer: timer === null ? null : at + timer * 1000,
    });
  }

  /** Records that a running peer has a new state. */
  update(peer, at, changes) {
    const before = this.latestState(peer);
    // The last datagrams of a dead or frozen peer must not bring it back to life.
    if (before.fault && before.fault !== "cut-off") return;
    const isNewTerm = changes.term > before.term;
    const after = { ...before, ...(isNewTerm && { vote: null, leader: null, votes: null }), ...changes };
    if (isNewTerm) after.preVotedAt = undefined;
    after.votes = after.role === "candidate" ? after.votes ?? { granted: [this.peers[peer]], refused: [] } : null;
    if (after.role !== "leader") after.lease = null;
    if (after.role === "leader") after.ledTerm = after.term;
    const kind = transitionOf(before, after, this.peers[peer]);
    const says = kind ? [{ kind, text: TRANSITION_WORDS[kind](after, before) }] : [];
    this.append({ peer, at, because: "reported", state: after, says });
  }

  /** Adds an event, and records whether the cluster has gained or lost its leader by it. */
  append(event) {
    this.addEvent(event);
    // The first records have not shown every peer yet, so the leader may still be among the others.
    if (this.lives.some((life) => !life.length)) return;
    const hasLeader = hasReachableLeader(this.latestStates);
    if (hasLeader === this.leaderChanges.at(-1)?.hasLeader) return;
    this.leaderChanges.push({ at: event.at, hasLeader, isCutOff: leaderByRole(this.latestStates) >= 0 });
  }

  latestState(peer) { return this.lives[peer].at(-1)?.after ?? this.firstStates[peer]; }

  get latestStates() { return this.peers.map((_, peer) => this.latestState(peer)); }

  get experiments() { return this.experimentRecords.at(-1)?.experiments ?? { blockers: {} }; }

  /** Returns when a part of the experiments last changed, or -Infinity if that was before the first record. */
  lastChange(partOf) {
    const parts = this.experimentRecords.map(({ experiments }) => partOf(experiments));
    const index = parts.findLastIndex((part) => part !== parts.at(-1));
    return index < 0 ? -Infinity : this.experimentRecords[index + 1].at;
  }

  /** Returns the logs of all peers at a time. */
  logsAt(time) {
    return this.logRecords.map((records) => (records.findLast(({ at }) => at <= time) ?? records[0])?.log ?? EMPTY_LOG);
  }

  /** The events with a transition of this kind, such as "leadershipWon". */
  transitions(kind) { return this.events.filter((event) => event.says[0]?.kind === kind); }

  /** Returns the event in which a peer became a candidate in a term, or `undefined` if there is none. */
  candidacy(peer, term) {
    return this.transitions("electionStarted").find((event) => event.peer === peer && event.after.term === term);
  }

  /** The events in which a leader's lease has run out while it was still running. */
  get expiredLeases() {
    return this.events.filter(({ before, after }) => (
      before.lease && !after.lease && after.role === "leader" && after.process === "running"));
  }

  /** The events in which a peer breaks or recovers. A fault that the records begin with is older, and is left out. */
  get faultEvents() {
    return this.events.filter(({ previous, before, after }) => previous && isHealthy(before) !== isHealthy(after));
  }

  /** The times without a leader. */
  get gaps() {
    return this.leaderChanges.flatMap(({ at: from, hasLeader, isCutOff }, index) => {
      if (hasLeader) return [];
      const to = this.leaderChanges[index + 1]?.at ?? this.end;
      const what = isCutOff ? "no reachable leader" : "no leader";
      // The first gap began before the records did, so its length is unknown.
      const length = index > 0 && to - from >= 1 && roundSpanWords(to - from);
      return [{ from, to, tone: "bad", names: length ? [`${what} for ${length}`, length] : [what] }];
    });
  }
}

/** Returns whether a peer has no fault and answers. */
function isHealthy({ fault, process }) { return !fault && process !== "away"; }

/** Returns whether a peer is cut off, or in the minority of a split network. */
function isSeparated({ fault, isInMinority }) { return fault === "cut-off" || Boolean(isInMinority); }

function isInMinority({ split }, id) { return Boolean(split && !split.isHealed && split.minority.includes(id)); }

function areOnSameSide(one, other) { return Boolean(one.isInMinority) === Boolean(other.isInMinority); }

/** Returns the states of the peers that a peer can reach, including its own. */
function reachableFrom(states, peer) {
  const own = states[peer];
  return isHealthy(own) ? states.filter((other) => isHealthy(other) && areOnSameSide(other, own)) : [];
}

function majorityOf(size) { return Math.floor(size / 2) + 1; }

function reachesMajority(states, peer) { return reachableFrom(states, peer).length >= majorityOf(states.length); }

/** Returns whether a peer has asked for pre-votes in its term, and has not heard from a leader since. */
function hasTimedOut({ preVotedAt, heardAt }) { return preVotedAt !== undefined && !(heardAt > preVotedAt); }

function isAskingForPreVotes(state, time) {
  const { role, process, preVotedAt } = state;
  return process === "running" && role === "follower" && hasTimedOut(state) && time - preVotedAt < PRE_VOTE_TIME;
}

function highestTerm(states) { return Math.max(...states.map(({ term }) => term)); }

/** Returns what is still true of a silent peer, given its last report. */
function rememberedState({ role, term, vote }) {
  return { role, term, vote, ledTerm: role === "leader" ? term : undefined };
}

/** Returns the most important difference between two states of a peer, under the name of its log event. */
function transitionOf(before, after, id) {
  if (before.process === "none") return undefined;
  const isNewTerm = after.term > before.term;
  if (after.role === "leader") return before.ledTerm === after.term ? undefined : "leadershipWon";
  if (before.role === "leader") return "leadershipLost";
  if (after.role === "candidate") return isNewTerm ? "electionStarted" : undefined;
  if (after.vote !== null && after.vote !== id && (isNewTerm || before.vote === null)) return "voteGranted";
  return undefined;
}

/** What the tooltip says about the sign of each transition. */
const TRANSITION_WORDS = {
  leadershipWon: ({ term }) => `leads term ${term}`,
  leadershipLost: (_, { term }) => `no longer leads term ${term}`,
  electionStarted: ({ term }) => `starts an election in term ${term}`,
  voteGranted: ({ term, vote }) => `votes for peer ${vote} in term ${term}`,
};

function hasReachableLeader(states) {
  const leader = states[actingLeaderOf(states)];
  return Boolean(leader && !isSeparated(leader));
}

/** Returns the index of the running peer that has the role of leader in the latest term, or -1 if none has the role. */
function leaderByRole(states) {
  const leaders = states.filter(({ process, role }) => process === "running" && role === "leader");
  return states.indexOf(leaders.find(({ term }) => term === highestTerm(leaders)));
}

/** Returns the index of the peer that acts as the leader, or -1 if there is none.

    A frozen leader does not act. One that is separated from the others does until its lease ends, or until a later
    term has a leader. */
function actingLeaderOf(states) {
  const leaderTerm = Math.max(...states.map(({ role, term, ledTerm }) => (role === "leader" ? term : ledTerm ?? 0)));
  return states.findIndex((state) => (state.process === "running" && state.role === "leader"
    && state.term === leaderTerm && (!isSeparated(state) || state.lease)));
}
