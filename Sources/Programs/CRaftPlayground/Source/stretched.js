/* How the playground's lanes differ from a lesson's.

   On one machine, a datagram arrives in well under a millisecond, while an election timer runs for seconds. To scale,
   a whole election would fit into one pixel. So the time axis is stretched wherever an arrow starts. The order of
   events, and the times on the axis, stay true. */

/** A time axis on which every arrow is `recording.latency` wide. */
class StretchedScale extends TimeScale {
  cut() {
    const { begin, end, departures } = this.recording;
    this.pieces = [];
    let last = begin;
    for (const at of departures) {
      this.pieces.push({ from: last, to: at });
      last = at + FLIGHT_TIME;
      this.pieces.push({ from: at, to: last, isArrow: true });
    }
    this.pieces.push({ from: last, to: end });
    this.measure();
  }

  measure() {
    this.start = 0;
    this.width = 0;
    for (const piece of this.pieces) {
      piece.start = this.width;
      piece.width = piece.isArrow ? this.recording.latency : piece.to - piece.from;
      this.width += piece.width;
    }
  }

  /** The base class treats every piece as at least 1 µs long, which is longer than an arrow's. */
  drawn(time) {
    const { from, to, start, width } = this.pieceAtTime(time);
    return start + (to > from ? Math.min(1, Math.max(0, (time - from) / (to - from))) * width : 0);
  }
}

class PlaygroundDrawing extends Drawing {
  /** The lanes fill the window. The names of the peers are in the panel beside them, not in the picture. */
  layOut() {
    super.layOut();
    this.plot.left = 10 * this.unit;
    this.middle = 0.56;
    page.peers.style.setProperty("--lane-height", `${this.laneHeight}px`);
    page.peers.style.setProperty("--lanes-top", `${this.top}px`);
  }

  chooseLaneHeight(count) {
    const top = this.canvas.getBoundingClientRect().top + scrollY + this.top;
    const room = innerHeight - top - page.source.parentElement.offsetHeight - 30 * this.unit;
    return Math.floor(Math.min(170 * this.unit, Math.max(76 * this.unit, room / count)));
  }

  seesFar() { return false; }

  drawNames() {}

  /** Marks the whole seconds since the playground was started. */
  drawAxis() {
    const { colours, unit, scale, view } = this;
    const end = Math.min(scale.time(view.to), this.recording.horizon);
    let occupied = this.plot.left;
    for (let second = Math.ceil(scale.time(view.from) / 1e6); second * 1e6 <= end; second += 1) {
      const x = this.x(second * 1e6);
      const halfWidth = this.textWidth(`${second} s`, 11) / 2;
      this.line([[x, this.axisHeight], [x, this.height]], colours.soft, 1);
      if (x - halfWidth < occupied || x + halfWidth > this.edge) continue;
      this.text(`${second} s`, x, this.axisHeight - 15 * unit, colours.quiet, { align: "center", size: 11 });
      occupied = x + halfWidth + 8 * unit;
    }
    this.line([[this.plot.left, this.axisHeight], [this.plot.right, this.axisHeight]], colours.line, 1);
  }

  /** Shades a peer's lane while the peer is cut off. */
  drawSpans() {
    const { colours, unit, recording } = this;
    recording.peers.forEach((_, peer) => {
      const cuts = spansOf(recording, peer, ({ fault }) => fault === "cut-off", recording.begin);
      const top = this.top + peer * this.laneHeight;
      for (const [, from, to] of this.visible(cuts)) {
        this.box(from, top, to - from, this.laneHeight, colours.paused, 0.22);
        this.label("cut off", Math.max(from, this.plot.left) + 6 * unit, top + 10 * unit, colours.ink);
      }
    });
  }

  /** Leaves out the arrows that have not started yet, whose tails would show at the edge. */
  drawDatagram(datagram, ...rest) {
    if (datagram.at < this.recording.horizon) super.drawDatagram(datagram, ...rest);
  }

  /** A lost arrow ends near the peer whose fault has stopped it. */
  endOfLostArrow(datagram, [x, y]) {
    const direction = Math.sign(datagram.to - datagram.from);
    const width = this.recording.latency * this.pixels;
    if (datagram.lostAt === datagram.to) return [x + 0.8 * width, this.y(datagram.to) - direction * 0.22 * this.laneHeight];
    return [x + width * 0.8 / Math.abs(datagram.to - datagram.from), y + direction * 0.3 * this.laneHeight];
  }

  /** Names a live broadcast only once, on its longest arrow. */
  labelDatagram(datagram, ...rest) {
    const lanesCrossed = ({ from, to }) => Math.abs(to - from);
    const isRepeated = !datagram.says.reply && this.captions.some(([other]) => other.at === datagram.at
      && (lanesCrossed(other) - lanesCrossed(datagram) || other.to - datagram.to) > 0);
    if (!isRepeated) super.labelDatagram(datagram, ...rest);
  }

  /** Writes a peer's fault on its lane in the words of the buttons. */
  nameStretch(stretch, peer, ...rest) {
    const { fault } = this.recording.lastOf(peer, ({ at }) => at <= stretch.from)?.after ?? {};
    const isStopped = stretch.look === "down" || stretch.look === "paused";
    super.nameStretch(isStopped ? { ...stretch, look: FAULT_WORDS[fault].state } : stretch, peer, ...rest);
  }
}
