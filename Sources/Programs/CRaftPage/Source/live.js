"use strict";

/* A live cluster: `raftctl serve` sends what every peer says of itself whenever that changes. Here that
   becomes a recording that grows. What goes on between two of these is not seen, nor is a datagram. */

/** How much of the past is kept, in microseconds; of how many events, and of how many sightings of
    election timers, at most. */
const KEPT = 30 * 60e6;
const MOST_EVENTS = 2000;
const MOST_TIMERS = 60000;

/** How long a connection may say nothing, in milliseconds: one that has said how the cluster is says
    something in every heartbeat, so beside this it has some of those; on another one the peers are still
    waited for, or nobody answers. */
const SILENCE = 2000;
const FIRST_SILENCE = 10000;
const MISSED_HEARTBEATS = 5;

/** How far what is remembered may be from where it was put before, in microseconds: the peers' clocks
    and the way here do not tell it to the millisecond. */
const BLUR = 2.5e5;

/** The parts of a state that change with every entry of the log. Such changes count as one for this long, in
    microseconds. */
const GROWING = new Set(["commit", "last", "store"]);
const GROWTH = 5e6;

/** How much later something may be seen than what came of it, in microseconds: peers answer in turn. */
const LAG = 3e5;

/** A recording of what is reported, as it comes in. */
class LiveRecording extends Recording {
  constructor(settings, now) {
    liveSince = Date.now();
    super({
      title: settings.cluster, peers: [], end: 0, events: [], datagrams: [],
      heartbeat: settings.heartbeatMilliseconds * 1000,
      electionTimeout: settings.electionTimeoutMilliseconds.map((span) => span * 1000),
    });
    this.start = now;
    /** The ids in the last report, in its order. A peer keeps its lane when the reports no longer have it. */
    this.listed = [];
    /** The leaderships that the peers remember. */
    this.tenures = [];
    /** The outages that the peers remember, and the times in which the headline was red. An open one ends at infinity. */
    this.outages = [];
    this.alarms = [];
    /** For each peer, the last moment at which its last report was certainly still true. */
    this.known = [];
  }

  get isGrowing() { return true; }

  /** The peers are asked ten times a second, and every 10 ms after a leader is gone. */
  get margin() { return this.heartbeat; }
  typicalLatency() { return 10000; }
  get unseen() { return 5e5; }

  /** What is not told of a peer's state: the log but for its last entry, what a leader knows of its
      followers, and what a follower thinks of its leader. */
  get untold() { return new Set(["log", "followers", "health"]); }

  /** The cause, if the page saw it: the step before it in the same election, or the end of the leadership before.
      Events of the same moment may have happened in any order. */
  causeOf(event) {
    const { peer, before, after: { term } } = event;
    const kind = mainLine(event)?.kind;
    if (kind === "leadershipLost" && term > before.term) {
      return this.lastSeen(event, (one) => one.peer !== peer && one.after.term === term && one.after.role !== "follower");
    }
    for (let stage = ELECTION.indexOf(kind) - 1; stage >= 0; stage -= 1) {
      const found = this.lastSeen(event, (one) => one.after.term === term && mainLine(one)?.kind === ELECTION[stage]
        && candidateOf(one) === candidateOf(event), LAG);
      if (found) return found;
    }
    return ELECTION.includes(kind) ? this.endBefore(event) : undefined;
  }

  /** The effects that the page saw within a minute. */
  consequencesOf(event) {
    if (event.index < 0) return [];
    const from = countOf(this.events, (one) => one.at < event.at - LAG);
    const to = countOf(this.events, (one) => one.at <= event.at + 60e6);
    return this.events.slice(from, Math.min(to, from + 200)).filter((one) => this.causeOf(one) === event).slice(0, 6);
  }

  /** The last event like this that was seen no later than that one, or not much later. */
  lastSeen(event, isIt, lag = 0) {
    let place = countOf(this.events, (one) => one.at <= event.at + lag) - 1;
    while (place >= 0 && (this.events[place] === event || !isIt(this.events[place]))) place -= 1;
    return this.events[place];
  }

  /** The end of the last leadership before this term, if the page saw it. */
  endBefore(event) {
    return this.lastSeen(event, (one) => one.after.process !== "none" && one.before.role === "leader"
      && one.after.role !== "leader" && one.after.term < event.after.term, LAG);
  }

  /** Lets time go on; whether something has become too old for that. */
  advance(now) {
    this.end = Math.round((now - this.start) * 1000);
    const { length } = this.events;
    const hasDropped = this.forget(Math.max(countOf(this.events, (event) => event.at < this.end - KEPT), length - MOST_EVENTS));
    return this.arrangeLanes() || hasDropped;
  }

  /** Gives a lane to each peer that is listed, or of which something is still kept; whether that has changed the lanes. */
  arrangeLanes() {
    const ids = [...new Set([...this.listed, ...this.peers.filter((_, peer) => this.lives[peer].length),
      ...this.tenures.filter(({ to }) => to > this.end - KEPT).map(({ leader }) => leader)])].sort((one, other) => one - other);
    if (ids.join() === this.peers.join()) return false;
    const moved = (list, fresh) => ids.map((id) => list[this.peers.indexOf(id)] ?? fresh?.(id));
    this.firstStates = moved(this.firstStates, (id) => ({ ...FIRST_STATE, member: this.isMember(id) }));
    for (const name of ["lives", "timers"]) this[name] = moved(this[name], () => []);
    for (const name of ["known", "machines"]) this[name] &&= moved(this[name]);
    this.peers = ids;
    this.lives.forEach((life, peer) => life.forEach((event) => { event.peer = peer; }));
    return true;
  }

  /** In a fixed cluster, no peer names the members: they are those of the file. */
  isMember(id) { return (this.members ?? this.listed).includes(id); }

  /** Follows the peers of a report and the members that they name. */
  noteMembers(report) {
    const members = membersOf(report, this.members);
    this.listed = report.map(({ id }) => id);
    this.members ??= members;
    this.arrangeLanes();
    this.members = members;
    const names = machinesOf(report);
    this.machines = names && this.peers.map((id, peer) => names[this.listed.indexOf(id)] ?? this.machines?.[peer]);
    this.peers.forEach((id, peer) => {
      const [before, member] = [this.stateNow(peer), this.isMember(id)];
      const note = (because, state) => this.addEvent({ peer, at: this.end, because, state, known: this.known[peer] });
      if (member !== before.member) note(member ? "joined" : "removed", { member });
      if (before.process !== "none" && !this.listed.includes(id)) note("unlisted");
    });
  }

  /** The lane of the peer at this place of the reports. */
  laneOf(place) { return this.peers.indexOf(this.listed[place]); }

  /** Drops the oldest events; what the peers were after them stays known. */
  forget(count) {
    this.begin = Math.max(this.begin, this.end - KEPT);
    if (count <= 0) return false;
    for (const event of this.events.splice(0, count)) {
      event.index = -1;
      this.firstStates[event.peer] = event.after;
      this.lives[event.peer].shift();
      this.begin = Math.max(this.begin, event.at);
    }
    this.events.forEach((event, index) => { event.index = index; });
    for (const life of this.lives) if (life.length) life[0].previous = undefined;
    return true;
  }

  /** Takes a report in; whether it says anything new. */
  take(report) {
    const before = this.count;
    this.noteMembers(report);
    this.noteTimers(report.map((peer) => peer.electionTimer ?? null));
    const leaderships = [...this.states(Infinity).map(({ led }, place) => ({ leader: this.peers[place], term: led })), ...report]
      .filter(({ leader, term }) => leader && term);
    report.forEach((peer) => {
      const place = this.peers.indexOf(peer.id);
      const event = eventOf(peer, place, this.stateNow(place), this.end, leaderships, (id) => this.nameOf(id));
      const last = this.lives[place].at(-1);
      if (event?.isGrowth && last?.isGrowth && this.end - last.at < GROWTH) Object.assign(last.after, event.state);
      else if (event) this.addEvent({ ...event, at: this.end, known: this.known[place] });
    });
    return this.count > before;
  }

  /** Takes the age of each peer's last answer that confirms its last report, in milliseconds. */
  noteAnswers(ages, now) {
    ages.forEach((age, place) => {
      if (age !== null && place < this.listed.length) this.known[this.laneOf(place)] = (now - this.start - age) * 1000;
    });
  }

  /** Takes in what is left of each election timer, in milliseconds. */
  noteTimers(spans) {
    const most = MOST_TIMERS / this.peers.length;
    spans.forEach((span, place) => {
      const timers = this.timers[this.laneOf(place)];
      if (span === null && !timers.at(-1)?.timer) return;
      timers.push({ at: this.end, timer: span === null ? null : this.end + span * 1000 });
      const old = countOf(timers, (one) => one.at < this.begin - this.unseen);
      if (old > 100 || timers.length > most + 100) timers.splice(0, Math.max(old, 100));
    });
  }

  /** A leader is replaced as soon as a later term has one, even if its last answer does not say so. */
  state(peer, index) {
    const state = super.state(peer, index);
    const isReplaced = state.role === "leader" && this.peers.some((_, other) => super.state(other, index).led > state.term);
    return isReplaced ? { ...state, role: "replaced" } : state;
  }

  /** The stretches of all peers, in which a leader ends where the leader of a later term begins. */
  get stretches() {
    const all = super.stretches;
    const leaders = all.flat().filter(({ look }) => look === "leader");
    return all.map((some) => some.flatMap((one) => {
      if (one.look !== "leader") return one;
      const end = Math.min(...leaders.filter(({ term }) => term > one.term).map(({ from }) => from));
      if (end >= one.to) return one;
      return [{ ...one, to: end }, { ...one, look: "replaced", from: Math.max(end, one.from) }].filter(({ from, to }) => from < to);
    }));
  }

  /** An outage without an end needs a red headline, because the peers that remember it may only be cut off. */
  get gaps() {
    const isRed = this.alarms.at(-1)?.to === Infinity;
    const untilNow = (span) => ({ ...span, to: Math.min(span.to, this.end) });
    const outages = this.outages.filter(({ to }) => to < Infinity || isRed).map((one) => {
      const milliseconds = Math.round((untilNow(one).to - one.from) / 1000);
      const span = one.to < Infinity ? gapWords(milliseconds, one.is)
        : `${gapWords(milliseconds, one.is === "atLeast" ? one.is : undefined)} so far`;
      return { ...untilNow(one), names: [`outage of ${span}`, span] };
    });
    const isExplained = ({ from, to, delay }) => outages.some((one) => (
      one.from - delay <= (from + to) / 2 && one.to + delay >= (from + to) / 2));
    return [...this.alarms.map(untilNow).filter((one) => !isExplained(one)), ...outages];
  }

  /** Marks the time of a red headline; without a headline, nothing is known from here on. The headline may have waited
      for a busy browser for `delay` microseconds, and the mark may be late by as much. */
  noteHeadline({ tone, text } = {}, delay = 0) {
    const open = this.alarms.find(({ to }) => to === Infinity);
    if (open && tone !== "bad") Object.assign(open, { to: this.end, delay: Math.max(open.delay, delay) });
    if (open || tone !== "bad") return;
    const names = [text.replace(/( \w+ \{|: ).*/, "")];
    this.alarms = [...this.alarms.filter(({ to }) => to > this.begin), { from: this.end, to: Infinity, tone, names, delay }];
  }

  /** Only the lease that began last counts: a frozen peer cannot report the end of its own. */
  stateAt(peer, cursor) {
    const [span] = this.timerSpans(peer, cursor.time, cursor.time);
    const state = super.stateAt(peer, cursor);
    const isOver = this.states(cursor.index).some(({ lease }) => lease?.[0] > state.lease?.[0]);
    return { ...state, timer: span?.timer ?? null, lease: isOver ? null : state.lease };
  }

  /** What a peer is now. */
  stateNow(peer) { return this.lives[peer].at(-1)?.after ?? this.firstStates[peer]; }

  /** Nothing was seen from a moment until now: the lanes are empty there. The clock that it was measured
      by may have stood still with a machine that slept. */
  noteGap(from, now) {
    this.start -= Math.max(0, Date.now() - liveSince - (now - this.start));
    this.advance(now);
    this.peers.forEach((_, peer) => {
      if (this.stateNow(peer).process === "none") return;
      this.addEvent({ peer, at: from, because: "unwatched", known: this.known[peer] });
    });
  }

  /** Takes the leaderships and outages that the peers remember. The server's clock is `ahead` by so many milliseconds. */
  remember(changes, outages, ahead) {
    const moment = (since) => (Date.parse(since) - ahead - liveSince) * 1000;
    this.tenures = changes.map(({ leader, term, since, isOver, ledMilliseconds }) => (
      { leader, term, from: moment(since), to: moment(since) + ledMilliseconds * 1000 + (isOver ? 0 : BLUR) }));
    const told = outages.filter(({ unconfirmed }) => !unconfirmed).map(({ since, milliseconds, isOver, is, tone }) => {
      const serverFrom = Date.parse(since) * 1000;
      // A message that the browser handles late puts everything too late, so an earlier position is the better one.
      const known = this.outages.find((one) => Math.abs(one.serverFrom - serverFrom) <= BLUR);
      const from = Math.min(moment(since), known ? known.from + (serverFrom - known.serverFrom) : Infinity);
      return { from, to: isOver ? from + milliseconds * 1000 : Infinity, serverFrom, is, tone };
    });
    // Either clock may identify an outage: a busy browser shifts the page's times, and setting the server's clock shifts its own.
    const isWithin = (inner, all) => all.some((outer) => [inner.from - outer.from, inner.serverFrom - outer.serverFrom]
      .some((offset) => offset >= -BLUR && offset + (inner.to - inner.from) <= outer.to - outer.from + BLUR));
    // A peer that dies takes its memory along, but the page keeps what it was told.
    const kept = this.outages.filter((one) => one.to < Infinity && !isWithin(one, told));
    this.outages = [...kept, ...told.filter((one) => !isWithin(one, kept))].filter(({ to }) => to > this.end - KEPT);
    this.arrangeLanes();
    this.begin = Math.min(this.begin, ...this.past.map((span) => span.from));
  }

  /** The times in which the page did not watch a peer: before it was opened, without a connection, or if it was not listed. */
  unwatched(peer) { return spansOf(this, peer, ({ process }) => process === "none", this.end - KEPT); }

  /** The leaders of the times that the page did not see. */
  get past() {
    const unwatched = this.peers.map((_, peer) => this.unwatched(peer));
    return this.tenures.flatMap(({ leader, term, from, to }) => {
      const peer = this.peers.indexOf(leader);
      return (unwatched[peer] ?? []).map((gap) => ({ peer, look: "leader", term, from: Math.max(from, gap.from), to: Math.min(to, gap.to) }));
    }).filter((span) => span.from < span.to);
  }
}

/** The steps of an election, and the peer that each of them is about. */
const ELECTION = ["electionStarted", "voteGranted", "leadershipWon", "following"];
function candidateOf({ after }) { return after.leader ?? after.vote; }

/** Listens to the server, and has the player and the words above it know. */
class LiveCluster {
  constructor(address) {
    this.address = address;
    document.documentElement.classList.add("live");
    this.player = new Player(page);
    this.player.offerDetails();
    this.status = new LiveStatus();
    this.tickedAt = performance.now();
    this.listen();
    setInterval(() => this.tick(), 200);
  }

  listen() {
    this.source?.close();
    const source = new EventSource(this.address);
    Object.assign(this, { source, listenedAt: performance.now(), heardAt: undefined, isTold: false, hasFailed: false });
    const on = (kind, act) => source.addEventListener(kind, (message) => {
      const now = performance.now();
      if (now - this.heardAt > BLUR / 1000) this.stall = { from: this.heardAt, to: now };
      this.heardAt = now;
      act(JSON.parse(message.data));
    });
    on("settings", (settings) => this.takeSettings(settings));
    on("timers", (spans) => this.takeTimers(spans));
    on("answers", (ages) => this.recording?.noteAnswers(ages, performance.now()));
    on("headline", (headline) => this.takeHeadline(headline));
    on("state", (report) => this.take(report));
    on("history", (history) => this.takeHistory(history));
    source.onerror = () => {
      this.hasFailed = true;
      this.lose();
    };
  }

  /** How long the present message may have waited, in microseconds: after a stall, the browser catches up in a burst. */
  get delay() {
    const isCatchingUp = this.stall && this.heardAt - this.stall.to < SILENCE / 2;
    return isCatchingUp ? (this.heardAt - this.stall.from) * 1000 : 0;
  }

  /** Nothing is known any more from the moment on at which something was heard last. */
  lose(isSilent = false) {
    this.isTold = false;
    this.lostAt ??= this.heardUntil ?? 0;
    this.recording?.noteHeadline();
    this.status.lose(isSilent);
  }

  takeHeadline(headline) {
    this.status.takeHeadline(headline);
    if (this.isTold) this.recording?.noteHeadline(headline, this.delay);
  }

  takeSettings(settings) {
    if (JSON.stringify(settings) !== JSON.stringify(this.settings)) this.recording = undefined;
    this.settings = settings;
  }

  take(report) {
    const now = performance.now();
    const isOther = !this.recording;
    if (isOther) this.recording = new LiveRecording(this.settings, now);
    if (this.lostAt !== undefined && !isOther) this.recording.noteGap(this.lostAt, now);
    this.lostAt = undefined;
    this.isTold = true;
    const hasDropped = this.recording.advance(now);
    this.heardUntil = this.recording.end;
    const hasNews = this.recording.take(report) || hasDropped;
    this.recording.noteHeadline(this.status.headline, this.delay);
    this.status.take(report, this.recording);
    if (isOther) this.player.show(this.recording);
    else this.player.grow(hasNews);
  }

  takeTimers(spans) {
    if (!this.isTold || spans.length !== this.recording?.listed.length) return;
    const hasNews = this.recording.advance(performance.now());
    this.heardUntil = this.recording.end;
    this.recording.noteTimers(spans);
    if (hasNews) this.player.grow(true);
  }

  /** Takes what the peers remember, and what the time is for the server. */
  takeHistory({ changes, outages = [], notice = "", now }) {
    const ahead = now - Date.now();
    if (Math.abs(ahead - clockAhead) > BLUR / 1000) clockAhead = ahead;
    this.status.history.takeHistory(changes, outages, notice);
    this.recording?.remember(changes, outages, ahead);
    if (this.recording) this.player.grow(true);
  }

  /** Time goes on, whether or not anything changes; where nothing is heard nothing is known of it. */
  tick() {
    const now = performance.now();
    this.noteSilence(now);
    this.tickedAt = now;
    if (this.isTold && this.recording) {
      const known = this.heardAt + MISSED_HEARTBEATS * this.settings.heartbeatMilliseconds;
      this.player.grow(this.recording.advance(Math.min(now, known)));
    }
    this.status.say();
    if (this.recording) page.now.title = localWords(this.player.cursor.time);
  }

  /** A connection on which nothing comes is as good as none: the server may have no power. The browser
      would wait for minutes, and gives up for good after an answer that is not 200: a server that is
      full, or a proxy without one. */
  noteSilence(now) {
    // A browser that let this page wait has also let wait what was sent.
    if (now - this.tickedAt > SILENCE / 2) this.awakeAt = now;
    const silence = now - Math.max(this.heardAt ?? this.listenedAt, this.awakeAt ?? 0);
    const isClosed = this.source.readyState === EventSource.CLOSED;
    const patience = this.isTold ? SILENCE + MISSED_HEARTBEATS * this.settings.heartbeatMilliseconds : FIRST_SILENCE;
    if (silence <= (isClosed ? SILENCE : patience)) return;
    if (!this.hasFailed) this.lose(true);
    this.listen();
  }
}
