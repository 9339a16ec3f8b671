/* The replay of an election, one message at a time. The player treats it like the story of a lesson. */

/** How long an arrow takes to grow, in milliseconds. */
const STEP_ANIMATION = 450;

/** How much of the time before the first step is shown, in microseconds. It has room for the last heartbeat. */
const LEAD_IN = 1.1e6;

/** Returns the events and datagrams of the last election in a recording, from the fault that caused it until the
    followers have answered the new leader and it holds the lease. Returns none if the records lack its votes. */
function electionSteps(recording) {
  const wins = recording.transitions("leadershipWon").sort((one, other) => one.after.term - other.after.term);
  const win = wins.at(-1);
  if (!win) return [];
  const previousWin = wins.at(-2)?.at ?? -1;
  const candidacies = recording.transitions("electionStarted").filter(({ at }) => at > previousWin && at <= win.at);
  const cause = causeOfElection(recording, previousWin, (candidacies[0] ?? win).at);
  const lease = recording.lives[win.peer].find(({ at, before, after }) => at >= win.at && after.lease && !before.lease);
  const datagrams = electionDatagrams(recording, win, candidacies, cause?.at ?? previousWin);
  const votes = datagrams.filter(({ kind, to, loss, says }) => (
    kind === "voteReply" && to === win.peer && !loss && says.reply.voteGranted && says.reply.term === win.after.term));
  if (new Set(votes.map(({ from }) => from)).size + 1 < recording.majority) return [];
  // The sort is stable, so an event comes before the datagram that revealed it.
  return [cause, ...candidacies, tieStep(recording, previousWin), win, lease, ...datagrams]
    .filter(Boolean).sort((one, other) => one.at - other.at);
}

/** Returns the last event between two times that has taken the leader from its followers, or else the last fault. */
function causeOfElection(recording, from, to) {
  const separations = recording.events.filter(({ because, previous }) => because === "separated" && previous);
  const events = [...recording.faultEvents, ...separations].filter(({ at }) => at > from && at <= to)
    .sort((one, other) => one.index - other.index);
  return events.findLast(({ before, after }) => before.role === "leader" && !(isHealthy(after) && !after.isInMinority))
    ?? events.at(-1);
}

function electionDatagrams(recording, win, candidacies, since) {
  const terms = new Set([win, ...candidacies].map(({ after }) => after.term));
  const refusals = recording.datagrams.filter(({ at, oldLog }) => oldLog && at > since && at < win.at)
    .filter((one, _, all) => one === all.find(({ from, to }) => from === one.from && to === one.to));
  const firstRequest = recording.datagrams.find((one) => (
    one.kind === "vote" && one.from === win.peer && termOf(one) === win.after.term));
  const isPartOfElection = (datagram) => {
    const { at, kind, says, loss } = datagram;
    const term = termOf(datagram);
    if (says.rpc === "AppendEntries") return term === win.after.term && at < win.at + BROADCAST_TIME;
    if (kind === "transfer") return terms.has(term + 1);
    if (says.rpc !== "RequestVote" || at > win.at + BROADCAST_TIME) return false;
    if (kind === "preVote" || kind === "preVoteReply") {
      const isRefusal = refusals.some((one) => (
        one.says.seq === says.seq && [datagram.from, datagram.to].includes(one.from)));
      return isRefusal || (!loss && at > (candidacies[0] ?? win).at - BROADCAST_TIME);
    }
    // The lost requests of earlier attempts would only make the replay long.
    const isWinningAttempt = term === win.after.term
      && (at > win.at - BROADCAST_TIME || says.seq === firstRequest?.says.seq);
    return terms.has(term) && (!loss || datagram.wasHeld || isWinningAttempt);
  };
  return recording.datagrams.filter(isPartOfElection);
}

/** Returns a step for the moment at which an arranged tie was complete, if there was one after this time. */
function tieStep(recording, since) {
  const records = recording.experimentRecords;
  const record = records.findLast(({ experiments: { tie } }, index) => (
    tie?.phase === "tied" && index > 0 && records[index - 1].experiments.tie?.phase !== "tied"));
  return record?.at > since ? { at: record.at, tie: record.experiments.tie, sends: [] } : undefined;
}

class Replay {
  constructor(player, recording, steps) {
    this.player = player;
    this.recording = recording;
    this.steps = steps;
    this.position = 0;
    /** How long the current step has been shown, in milliseconds. */
    this.elapsed = 0;
  }

  /** The time that the cursor moves to for a step: the head of its arrow, or the moment of its event. */
  endOf(step) { return step.isDatagram ? step.at + FLIGHT_TIME : step.at; }

  /** Fits the whole election into the picture. */
  frame() {
    const { scale, drawing } = this.player;
    const from = scale.drawn(this.steps[0].at - LEAD_IN);
    const to = scale.drawn(this.endOf(this.steps.at(-1)));
    // The room on the right is for the tally of votes and for the last label.
    drawing.view = { from, to: to + (to - from) * 0.06 };
  }

  /** Shows a step. Unless it `isAnimated`, the cursor is at the step's end at once. */
  goTo(position, isAnimated) {
    const step = this.steps[position];
    if (!step) return;
    this.position = position;
    this.elapsed = isAnimated ? 0 : STEP_ANIMATION;
    this.animationStart = this.player.scale.drawn(this.player.cursor.time);
    this.player.selected = step;
    this.moveCursor();
  }

  /** Shows the step that is nearest to a time on the axis. */
  goToNearest(time) {
    const { scale } = this.player;
    const distances = this.steps.map((step) => Math.abs(scale.drawn(this.endOf(step)) - scale.drawn(time)));
    this.goTo(distances.indexOf(Math.min(...distances)), false);
  }

  moveCursor() {
    const { player, player: { scale } } = this;
    const step = this.steps[this.position];
    const share = this.elapsed / STEP_ANIMATION;
    if (share >= 1) {
      player.moveTo(this.endOf(step), step.isEvent ? step.index : this.lastEventOf(step));
    } else {
      player.moveTo(scale.time(this.animationStart + share * (scale.drawn(this.endOf(step)) - this.animationStart)));
    }
  }

  lastEventOf(datagram) { return this.recording.indexAt(this.endOf(datagram)); }

  get stepDuration() { return readingTime(explainItem(this.recording, this.steps[this.position]).text); }

  /** The explanations of the steps just before the current one, oldest first. */
  get earlierExplanations() {
    return this.steps.slice(0, this.position).slice(-EARLIER_COUNT).map((step) => explainItem(this.recording, step));
  }

  get isAtEnd() { return this.position === this.steps.length - 1; }

  /** Lets this many milliseconds pass. A replay that plays by itself then goes on to the next step. */
  advance(passed) {
    const wasMoving = this.elapsed < STEP_ANIMATION;
    // A notice hides the step's sentence, which still needs its time afterwards.
    if (wasMoving || !this.player.playground.currentProblem) this.elapsed += passed;
    if (wasMoving) this.moveCursor();
    if (!this.player.isPlaying || this.elapsed < this.stepDuration) return;
    if (this.isAtEnd) this.player.pause();
    else this.goTo(this.position + 1, !prefersReducedMotion());
  }

  /** Hides what comes after the cursor. The player calls this whenever the cursor has moved. */
  follow({ time }) { this.recording.horizon = time; }

  goOn() {
    this.player.pause();
    this.goTo(this.position + 1, !prefersReducedMotion());
  }

  goBack() {
    this.player.pause();
    this.goTo(this.position - 1, false);
  }
}

function prefersReducedMotion() { return matchMedia("(prefers-reduced-motion: reduce)").matches; }
