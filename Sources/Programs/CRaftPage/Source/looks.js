"use strict";

/* How peers and the network look over time, as spans to be drawn. */

/** How a peer looks. */
function lookOf(state) {
  if (state.member === false && state.process !== "none" && state.role !== "leader") return "outside";
  return state.process === "running" ? state.role : state.process;
}

/** For each tone a colour of the style sheet, and a sign for the icon. */
const TONES = { good: ["good", "✓"], warning: ["vote", "!"], bad: ["alarm", "✕"], unknown: ["quiet", "?"] };

const LOOK_WORDS = { none: "", paused: "stopped", away: "no answer", outside: "no member" };

/** What a peer is, in a word or two; nothing if that is not known. */
function roleWords(state) {
  const look = lookOf(state);
  return look === "none" && state.member === false ? LOOK_WORDS.outside : LOOK_WORDS[look] ?? look;
}

/** The spans in which a peer has the same state, as far as `keyOf` tells states apart. */
function spansOf({ end, lives, firstStates }, peer, keyOf, begin) {
  const spans = [];
  [{ at: begin, after: firstStates[peer] }, ...lives[peer]].forEach(({ at, after }, place) => {
    const [look, to] = [keyOf(after), lives[peer][place]?.at ?? end];
    if (spans.at(-1)?.look === look) spans.at(-1).to = to; else spans.push({ look, from: at, to });
  });
  return spans.filter(({ look, from, to }) => look && from < to);
}

/** For each peer, when its standby was warming or ready. */
function standbysOf(recording) {
  const keyOf = ({ process, command }) => process === "running" && ["warming", "ready"].includes(command) && command;
  return recording.peers.map((_, peer) => spansOf(recording, peer, keyOf, recording.begin));
}

/** The changes that the client of a lesson asks for, each until the leader applies it. */
function requestsOf({ commands, events, end }) {
  return events.filter(({ because }) => commands && because === "proposal").map(({ peer, at, after: { log } }) => {
    const answer = events.find((one) => one.because === "applied" && one.peer === peer && one.after.commit >= log.length);
    return { peer, command: commands[log.length - 1], from: at, to: answer?.at ?? end + 1 };
  });
}

/** The life of a peer as stretches in which it looks the same, or has the same term. */
function stretchesOf({ begin, end, lives, firstStates, past = [] }, peer, keyOf = ({ look, term }) => `${look} ${term}`) {
  const seen = [{ at: begin, after: firstStates[peer] }, ...lives[peer]].map(({ at, after }, place) => (
    { from: at, to: lives[peer][place]?.at ?? end, look: lookOf(after), term: after.term }));
  const stretches = [];
  for (const one of [...past.filter((span) => span.peer === peer), ...seen].sort((a, b) => a.from - b.from)) {
    const last = stretches.at(-1);
    if (one.look === "none") continue;
    if (last?.to === one.from && keyOf(last) === keyOf(one)) last.to = one.to; else stretches.push({ ...one });
  }
  return stretches;
}

/** The times of a recorded run without a leader, from the first leader on. */
function gapsOf({ end, stretches }) {
  const found = [];
  let last;
  const leaders = stretches.flat().filter(({ look }) => look === "leader").sort((one, other) => one.from - other.from);
  for (const { from, to } of [...leaders, { from: end, to: end }]) {
    const span = last < from && roundSpanWords(from - last);
    if (span) found.push({ from: last, to: from, tone: "bad", names: [`${span} without a leader`, span] });
    last = Math.max(last ?? to, to);
  }
  return found;
}

/** A gap that the peers remember, in the same words for the lanes and for the table; nothing if it is not known. */
function gapWords(milliseconds, bound) {
  if (milliseconds === null || milliseconds === undefined) return "";
  const shown = milliseconds < 1000 ? milliseconds : milliseconds - (milliseconds % 100);
  return `${{ atMost: "at most ", atLeast: "at least " }[bound] ?? ""}${shown ? spanWords(shown * 1000) : "0 ms"}`;
}

/** In these states there is a process of the guarded command. */
const RUNS = new Set(["running", "stopping", "failing-check"]);

/** The runs of the service, one after the other. A frozen process is in doubt. An address alone is no service. */
function servicesOf(recording) {
  const runs = holdersOf(recording, ({ command, since, process, pid, check }, at) => (
    (check ? command === "running" : RUNS.has(command)) && [since ?? at, Infinity, process === "paused" ? at : Infinity, pid]));
  runs.forEach((run, place) => {
    const last = runs[place - 1];
    run.isRestart = !run.event.after.check && last?.peer === run.peer && last.term === run.term && (
      last.pid !== run.pid || run.event.because === "command" && !RUNS.has(run.event.before.command));
  });
  return runs;
}

/** The leases. If a holder dies or steps down, its guard and the other peers still count on the rest: that part is in doubt. */
function leasesOf(recording) {
  const leases = holdersOf(recording, ({ lease }, at) => lease && [Math.max(at, lease[0]), lease[1] ?? Infinity, Infinity]);
  if (recording.isGrowing) return leases;
  leases.forEach((one, place) => {
    const loss = recording.lives[one.peer].find(({ at, before, after }) => at === one.to && before.lease && after.role !== "leader");
    if (loss) one.to = Math.max(one.to, Math.min(loss.before.lease[1], leases[place + 1]?.from ?? recording.end));
  });
  return leases;
}

/** The holders of something that only one peer has at a time. `known` is the last moment at which a peer certainly had
    it, and `to` the last at which it may have had it. If two claim it, the later term wins. */
function holdersOf(recording, spanOf) {
  const holders = [];
  recording.peers.forEach((_, peer) => {
    const life = [{ at: recording.begin, after: recording.firstStates[peer] }, ...recording.lives[peer]];
    let last;
    life.forEach(({ at, after }, place) => {
      const next = life[place + 1];
      const [from, end, sure, pid] = spanOf(after, at) || [Infinity, 0];
      const to = Math.min(next?.at ?? recording.end, end);
      if (from >= to) return;
      const known = Math.min(to, sure, Math.max(from, at, (next ? next.known : recording.known?.[peer]) ?? to));
      // A peer that learns of a later term has not got it by that.
      const term = last?.to >= from && after.role !== "leader" ? last.term : after.term;
      if (last?.to >= from && last.sure === sure && last.term === term && last.pid === pid) Object.assign(last, { to, known });
      else holders.push(last = { peer, term, event: life[place], from, known, to, sure, pid });
    });
  });
  const valid = holders.filter((one) => !holders.some((other) => (
    other.term > one.term && other.from <= one.from && other.to > one.from))).sort((one, other) => one.from - other.from);
  valid.forEach((one, place) => {
    one.to = Math.min(one.to, valid[place + 1]?.from ?? Infinity);
    one.known = Math.min(one.known, one.to);
  });
  return valid;
}

/** The faults of the network, each with its beginning and end. */
function networkSpans(recording) {
  const mended = recording.events.filter((event) => event.because === "linksMended");
  return recording.events.filter((event) => event.peer === undefined || event.because === "linkFault")
    .filter((event) => event.because !== "linksMended")
    .map((event) => {
      const end = mended.find((other) => other.index > event.index)?.at ?? recording.end;
      const lasts = ["linkFault", "partition", "linksCut"].includes(event.because);
      const to = lasts ? Math.min(event.until ?? end, recording.end) : event.at;
      return { from: event.at, to, event };
    });
}
