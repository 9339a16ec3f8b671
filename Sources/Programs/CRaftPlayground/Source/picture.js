/* The playground's whole picture, which adds the arrows and their labels to the lanes. */

class PlaygroundDrawing extends PlaygroundLanes {
  constructor(canvas, overview) {
    super(canvas, overview);
    /** For each label in the live view, the time of the arrow that has it. */
    this.labelTimes = new Map();
  }

  drawDatagrams(selected) {
    this.drawWalls();
    super.drawDatagrams(selected);
    this.labelArrows(selected);
  }

  drawDatagram(datagram, ...rest) {
    // The tail of an arrow that has not started yet would show at the edge of the picture.
    if (datagram.at >= this.recording.horizon) return;
    this.context.save();
    if (datagram.walls.length && !datagram.isBlocking) this.hideBetween(datagram.walls);
    super.drawDatagram(datagram, ...rest);
    this.context.restore();
    // A lesson labels a heartbeat only if its arrow is wide.
    if (datagram.kind === "heartbeat" && !this.recording.isReplay && this.captions.at(-1)?.[0] !== datagram) {
      const { start, end } = this.shapes.at(-1);
      this.captions.push([datagram, start, end, this.colours.heartbeat]);
    }
  }

  /** Lets an arrow pass behind the other side of a split, instead of through its walls. */
  hideBetween(walls) {
    const { context } = this;
    context.beginPath();
    context.rect(0, 0, this.width, this.height);
    for (const wall of walls) context.rect(0, 0, this.width, this.topOf(wall));
    context.clip("evenodd");
  }

  /** A lost arrow ends at the wall, or near the peer whose fault has stopped it. */
  endOfLostArrow(datagram, [x, y]) {
    const { at, from, to, loss, walls, isBlocking } = datagram;
    const direction = Math.sign(to - from);
    const width = 0.8 * (this.x(at + FLIGHT_TIME) - x);
    if (loss === "senderCutOff") return [x + width / Math.abs(to - from), y + direction * 0.24 * this.laneHeight];
    if (isBlocking) return [x + width, this.topOf(walls[0]) - direction * 7 * this.unit];
    return [x + width, this.y(to) - direction * 0.16 * this.laneHeight];
  }

  /** On a projector, a heartbeat needs a thicker line than in a lesson. */
  arrow(start, end, family, isReply, width) {
    super.arrow(start, end, family, isReply, Math.max(1.5, width));
  }

  /** A lesson labels each arrow. Here `labelArrows` chooses among them. */
  labelDatagram() {}

  /** Live, each label appears only once. It stays with its arrow until that leaves the picture, and then goes to the
      newest such arrow, so that it does not jump with every heartbeat. A replay labels each of its steps. */
  labelArrows(selected) {
    const keyOf = (datagram) => `${datagram.kind} ${termOf(datagram)} ${this.labelOf(datagram)}`;
    const hasLabel = (datagram) => this.labelTimes.get(keyOf(datagram)) === datagram.at;
    const rank = (datagram) => (datagram === selected ? 0 : hasLabel(datagram) ? 1 : 2);
    const length = ([, start, end]) => Math.abs(end[1] - start[1]);
    const captions = this.captions
      .filter(([datagram, [x]]) => x >= this.plot.left && !this.isRefusedForOldLog(datagram))
      .sort((one, other) => length(other) - length(one))
      .sort(([one], [other]) => rank(one) - rank(other) || other.at - one.at);
    this.labelTimes.clear();
    // The only copy of a label must not end up to the left of the picture.
    this.keepFree(-this.width, 0, this.width, this.height);
    for (const [datagram, ...place] of captions) {
      if (this.recording.isReplay ? hasLabel(datagram) : this.labelTimes.has(keyOf(datagram))) continue;
      if (this.labelArrow(datagram, ...place)) this.labelTimes.set(keyOf(datagram), datagram.at);
    }
  }

  /** The reason for a refusal matters more than the name of the request, and both would not fit. */
  isRefusedForOldLog({ says }) {
    return !says.reply && this.captions.some(([other]) => other.oldLog && other.says.seq === says.seq);
  }

  /** Writes an arrow's label on its sender's side of any wall, and returns whether there was room. */
  labelArrow(datagram, start, end, colour) {
    const [wall] = datagram.walls;
    const share = wall ? Math.min(1, (this.topOf(wall) - start[1]) / (end[1] - start[1])) : 1;
    const count = this.words.length;
    super.labelDatagram(datagram, start, start.map((origin, axis) => origin + share * (end[axis] - origin)), colour);
    return this.words.length > count;
  }

  labelOf(datagram) {
    const { oldLog, entries, copies } = datagram;
    const entry = entries.length === 1 && entryName(entries[0]);
    const words = oldLog ? "log too old" : entry || super.labelOf(datagram);
    return copies > 1 ? `${words} ×${copies}` : words;
  }
}
