/* Slows down the live view while a write is replicated.

   A write is committed within a few milliseconds. The cluster is not slowed down. Instead the cursor takes its time to
   cross the write's arrows, and the logs and the sentence wait with it. Afterwards the cursor catches up. */

/** How long the cursor takes to cross the write's arrows, and then again to cross the replies, in milliseconds. */
const SLOW_STEP = 1500;

class SlowMotion {
  constructor(recording) {
    this.recording = recording;
    /** The write that is being shown, or `undefined`. */
    this.write = undefined;
    this.lastNumber = undefined;
    this.startedAt = 0;
  }

  /** Starts if the recording has a new write, unless that belongs to a split of the network. */
  update() {
    const { recording, recording: { experiments } } = this;
    const { write } = experiments;
    if (!write?.index || write.number === this.lastNumber) return;
    this.lastNumber = write.number;
    const age = recording.end - recording.lastChange((one) => one.write?.number);
    this.write = age < 1e6 && !isPartOfSplit(experiments) ? write : undefined;
    this.startedAt = performance.now();
  }

  stop() { this.write = undefined; }

  /** The first arrow of the write and that of the first reply to it, or none if the slow motion is not running. */
  get arrows() {
    if (!this.write || performance.now() - this.startedAt >= 2 * SLOW_STEP) return [];
    const { datagrams } = this.recording;
    const request = datagrams.find(({ entries }) => entries.at(-1)?.write === this.write.number);
    const reply = datagrams.find(({ says }) => says.reply?.success && says.seq === request?.says.seq);
    return [request, reply].filter(Boolean);
  }

  /** Returns how far the cursor may go on the axis. */
  limit(scale) {
    const steps = (performance.now() - this.startedAt) / SLOW_STEP;
    const arrow = this.arrows[Math.floor(steps)];
    if (!arrow) return Infinity;
    // The cursor stays strictly inside the arrow, where no other event can be.
    const share = prefersReducedMotion() ? 0.98 : Math.min(0.98, Math.max(0.02, steps % 1));
    return scale.drawn(arrow.at + share * FLIGHT_TIME);
  }

  /** Returns the facts of the write at the cursor's time, or `undefined` if the slow motion is not running. */
  facts(time) {
    const { recording, arrows } = this;
    if (!arrows.length || time > arrows.at(-1).at + FLIGHT_TIME) return undefined;
    const { number, receiver, index, term } = this.write;
    const logs = recording.logsAt(time);
    const holders = recording.peers.filter((_, peer) => logs[peer].entries.some(({ write }) => write === number));
    const kind = holders.length > 1 ? "writeReplicated" : "writeAppended";
    return { kind, number, receiver, index, term, holders, size: recording.peers.length };
  }
}
