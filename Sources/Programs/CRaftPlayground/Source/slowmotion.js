/* Slows down the live view while a write is replicated.

   A write is committed within a few milliseconds. The cluster is not slowed down. Instead the cursor takes its time to
   cross the write's arrows, and the logs and the sentence wait with it. Afterwards the cursor catches up. */

/** How long the cursor takes to cross the write's arrows, and then again to cross the replies, in milliseconds. */
const SLOW_STEP = 1500;

/** The most that one frame advances the slow motion, in milliseconds, so that a slow browser skips no step. */
const LONGEST_FRAME = 150;

class SlowMotion {
  constructor(recording) {
    this.recording = recording;
    /** The write that is being shown, or `undefined`. */
    this.write = undefined;
    this.lastNumber = undefined;
    /** How many of the two steps are over, as a fraction. */
    this.progress = 0;
  }

  /** Starts if the recording has a new write, unless that belongs to a split of the network. */
  update() {
    const { recording, recording: { experiments } } = this;
    const { write } = experiments;
    if (!write?.index || write.number === this.lastNumber) return;
    this.lastNumber = write.number;
    const age = recording.end - recording.lastChange((one) => one.write?.number);
    this.write = age < 2 * SLOW_STEP * 1000 && !isPartOfSplit(experiments) ? write : undefined;
    this.progress = 0;
  }

  stop() { this.write = undefined; }

  /** The first arrow of the write, and that of the reply which completes a majority, or else of the last reply. */
  get arrows() {
    if (!this.write) return [];
    const { recording: { datagrams, majority }, write: { number, index, term } } = this;
    const request = datagrams.find(({ entries }) => entries.at(-1)?.write === number);
    const replies = datagrams
      .filter(({ says: { reply } }) => reply?.success && reply.term === term && reply.matchIndex >= index)
      .filter((one, _, all) => one === all.find(({ from }) => from === one.from));
    return request ? [request, replies[majority - 2] ?? replies.at(-1)].filter(Boolean) : [];
  }

  /** Lets some milliseconds pass, and returns how far the cursor may now go on the axis. */
  advance(passed, scale) {
    this.progress += Math.min(passed, LONGEST_FRAME) / SLOW_STEP;
    const arrow = this.arrows[Math.floor(this.progress)];
    if (!arrow) {
      this.stop();
      return Infinity;
    }
    // The cursor stays strictly inside the arrow, where no other event can be.
    const share = prefersReducedMotion() ? 0.98 : Math.min(0.98, Math.max(0.02, this.progress % 1));
    return scale.drawn(arrow.at + share * FLIGHT_TIME);
  }

  /** Returns the facts of the write at the cursor's time, or `undefined` if the slow motion is not running. */
  facts(time) {
    const { recording } = this;
    if (!this.write) return undefined;
    const { number, receiver, index, term } = this.write;
    const logs = recording.logsAt(time);
    const holders = recording.peers.filter((_, peer) => logs[peer].entries.some(({ write }) => write === number));
    if (!holders.length) return undefined;
    const kind = holders.length > 1 ? "writeReplicated" : "writeAppended";
    return { kind, number, receiver, index, term, holders, size: recording.peers.length };
  }
}
