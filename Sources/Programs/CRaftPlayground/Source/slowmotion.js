/* Slows down the live view while a write is replicated.

   A write is committed within a few milliseconds. The cluster is not slowed down. Instead the cursor takes its time to
   cross the write's arrows, and the logs and the sentence wait with it. Afterwards the cursor catches up. */

/** How long each step of a write is shown, in milliseconds. The first two must be long enough to read a sentence of
    some twenty words. The sentence of the last one stays when the slow motion is over. */
const SLOW_STEPS = [4500, 4000, 1400];

/** The most that one frame advances the slow motion, in milliseconds, so that a slow browser skips no step. */
const LONGEST_FRAME = 500;

/** How old a write may be when its slow motion starts, in microseconds. */
const LATEST_START = 3e6;

/** For how long the page expects the entry of a write that has been sent, in microseconds. */
const APPEND_TIME = 1e6;

class SlowMotion {
  constructor(recording) {
    this.recording = recording;
    /** The write that is being shown, or `undefined`. */
    this.write = undefined;
    this.lastNumber = undefined;
    /** How many steps are over, with a fraction for the current one. */
    this.progress = 0;
  }

  /** Starts if the recording has a new write, unless that belongs to a split of the network. */
  update() {
    const { experiments } = this.recording;
    const { write } = experiments;
    if (!write?.index || isPartOfSplit(experiments)) return;
    if (write.number !== this.lastNumber) {
      this.lastNumber = write.number;
      this.progress = 0;
      this.write = this.ageOfWrite < LATEST_START ? write : undefined;
    }
    this.write &&= write;
  }

  get ageOfWrite() { return this.recording.end - this.recording.lastChange((one) => one.write?.number); }

  stop() { this.write = undefined; }

  /** The records of the steps so far: the write's first arrow, the reply that completes a majority (or else the last
      reply), and the leader's commit. */
  get steps() {
    const { recording: { datagrams, majority, logRecords, peers }, write: { number, receiver, index, term } } = this;
    const request = datagrams.find(({ entries }) => entries.at(-1)?.write === number);
    const replies = datagrams
      .filter(({ says: { reply } }) => reply?.success && reply.term === term && reply.matchIndex >= index)
      .filter((one, _, all) => one === all.find(({ from }) => from === one.from));
    const commit = this.write.fate === "committed"
      && logRecords[peers.indexOf(receiver)].find(({ log }) => log.commit >= index);
    return [request, replies[majority - 2] ?? replies.at(-1), commit];
  }

  get currentStep() { return this.write && this.steps[Math.floor(this.progress)]; }

  /** Returns whether the next step is about to begin, so that a sentence about `time` would only flash up. */
  isBeforeStep(time) {
    if (this.write) return time < this.currentStep?.at;
    const { experiments, experiments: { write } } = this.recording;
    return Boolean(write) && !write.index && !isPartOfSplit(experiments) && this.ageOfWrite < APPEND_TIME;
  }

  /** Lets some milliseconds pass, and returns how far the cursor, which is at `time`, may now go on the axis. */
  advance(passed, scale, time) {
    // The cursor may still be crossing earlier arrows. A step begins only when the cursor has reached it.
    if (time >= this.currentStep?.at) {
      this.progress += Math.min(passed, LONGEST_FRAME) / SLOW_STEPS[Math.floor(this.progress)];
    }
    const step = this.currentStep;
    if (!step) {
      this.stop();
      return Infinity;
    }
    // The cursor stays strictly inside the step, where no other event can be.
    const share = prefersReducedMotion() ? 0.98 : Math.min(0.98, Math.max(0.02, this.progress % 1));
    return scale.drawn(step.at + share * FLIGHT_TIME);
  }

  /** Returns the facts of the write at the cursor's time, or `undefined` if the slow motion is not running. */
  facts(time) {
    const { recording, recording: { peers }, write } = this;
    if (!write) return undefined;
    const logs = recording.logsAt(time);
    if (logs[peers.indexOf(write.receiver)].commit >= write.index) return writeFacts(write, peers.length);
    const holders = peers.filter((_, peer) => logs[peer].entries.some((entry) => entry.write === write.number));
    const kind = ["writeSent", "writeAppended"][holders.length] ?? "writeReplicated";
    return { ...write, kind, holders, size: peers.length };
  }
}
