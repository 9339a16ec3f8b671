/* How the playground's lanes differ from a lesson's.

   On one machine, a datagram arrives in well under a millisecond, while an election timer runs for seconds. To scale,
   a whole election would fit into one pixel. So the time axis is stretched wherever an arrow starts. The times on the
   axis stay true. */

/** A time axis on which every arrow has a visible width. */
class StretchedScale extends TimeScale {
  cut() {
    const { begin, end, departures } = this.recording;
    this.pieces = [];
    let last = begin;
    for (const { at, width } of departures) {
      this.pieces.push({ from: last, to: at });
      last = at + FLIGHT_TIME;
      this.pieces.push({ from: at, to: last, arrowWidth: width });
    }
    this.pieces.push({ from: last, to: end });
    this.measure();
  }

  measure() {
    this.start = 0;
    this.width = 0;
    for (const piece of this.pieces) {
      piece.start = this.width;
      piece.width = piece.arrowWidth ?? piece.to - piece.from;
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
    this.middle = 0.68;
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

  /** The panel and the leader's bar already show the terms. */
  drawTerms() {}

  /** Names the shape of each election timer where it enters the picture. */
  drawTimers(peer, base) {
    super.drawTimers(peer, base);
    const time = this.scale.time(this.view.from);
    if (!this.recording.timerSpans(peer, time, time).length) return;
    const { colours, plot, unit } = this;
    this.label("election timer", plot.left + 6 * unit, base - 8 * unit, colours.quiet, { weight: "" });
  }

  /** A time without a leader can fill the whole picture, so its colour is paler than in a lesson. */
  get gapOpacity() { return 0.12; }

  /** Writes a long name only inside its gap. Beside the gap, it would seem to describe a time with a leader. */
  nameGap(words, from, to, ...rest) {
    const fitsInside = this.textWidth(words, 11, "600") + 12 * this.unit <= to - Math.max(from, this.plot.left);
    return (fitsInside || !words.includes("leader")) && super.nameGap(words, from, to, ...rest);
  }

  /** A lesson also lets the viewer click events without a sign. Here those are only the peers' reports. */
  placeSigns(horizon) {
    super.placeSigns(horizon);
    this.shapes = this.shapes.filter(({ isQuiet }) => !isQuiet);
  }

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

  /** Shades a peer's lane while the peer is cut off, or in a minority. */
  drawSpans() {
    const { colours, unit, recording } = this;
    const wordsOf = (state) => isSeparated(state) && (state.fault === "cut-off" ? "cut off" : "in the minority");
    recording.peers.forEach((_, peer) => {
      const top = this.top + peer * this.laneHeight;
      for (const [{ look }, from, to] of this.visible(spansOf(recording, peer, wordsOf, recording.begin))) {
        this.box(from, top, to - from, this.laneHeight, colours.paused, 0.22);
        this.label(look, Math.max(from, this.plot.left) + 6 * unit, top + 27 * unit, colours.ink);
      }
    });
  }

  /** Also says where a lease has run out. */
  drawLane(peer) {
    const { colours, unit } = this;
    for (const { at } of this.recording.expiredLeases.filter((event) => event.peer === peer)) {
      const x = this.x(at);
      const y = this.y(peer);
      this.line([[x, y - 32 * unit], [x, y - 11 * unit]], colours.alarm, 2 * unit);
      this.label("lease ends", x - this.textWidth("lease ends", 11, "600") - 4 * unit, y - 40 * unit, colours.alarm);
    }
    super.drawLane(peer);
  }

  drawDatagram(datagram, ...rest) {
    // The tail of an arrow that has not started yet would show at the edge of the picture.
    if (datagram.at >= this.recording.horizon) return;
    super.drawDatagram(datagram, ...rest);
    // In most windows there is no room to label every heartbeat, so those of every fourth second get a label.
    if (datagram.kind === "heartbeat" && !this.recording.isReplay && Math.floor(datagram.at / 1e6) % 4 === 0) {
      const { start, end } = this.shapes.at(-1);
      this.captions.push([datagram, start, end, this.colours.heartbeat]);
    }
  }

  /** A lost arrow ends near the peer whose fault has stopped it. */
  endOfLostArrow(datagram, [x, y]) {
    const direction = Math.sign(datagram.to - datagram.from);
    const width = this.x(datagram.at + FLIGHT_TIME) - x;
    if (datagram.loss !== "senderCutOff") {
      return [x + 0.8 * width, this.y(datagram.to) - direction * 0.16 * this.laneHeight];
    }
    return [x + width * 0.8 / Math.abs(datagram.to - datagram.from), y + direction * 0.24 * this.laneHeight];
  }

  /** On a projector, a heartbeat needs a thicker line than in a lesson. */
  arrow(start, end, family, isReply, width) {
    super.arrow(start, end, family, isReply, Math.max(1.5, width));
  }

  /** Names a live broadcast only once, on its longest arrow. */
  labelDatagram(datagram, ...rest) {
    const copies = this.captions.map(([other]) => other).filter(({ at }) => at === datagram.at);
    const length = ({ from, to }) => Math.abs(to - from);
    const longest = copies.reduce((best, other) => (length(other) > length(best) ? other : best));
    // The reason for a refusal matters more than the name of the request, and both would not fit.
    const isRefused = ([other]) => other.oldLog && other.says.seq === datagram.says.seq;
    if (!datagram.says.reply && this.captions.some(isRefused)) return;
    if (datagram.says.reply || datagram === longest) super.labelDatagram(datagram, ...rest);
  }

  labelOf(datagram) {
    const { oldLog, entries, copies } = datagram;
    const entry = entries.length === 1 && entryName(entries[0]);
    const words = oldLog ? "log too old" : entry || super.labelOf(datagram);
    return copies > 1 ? `${words} ×${copies}` : words;
  }

  /** Writes a peer's fault on its lane in the words of the buttons. */
  nameStretch(stretch, peer, ...rest) {
    const { fault } = this.recording.lastOf(peer, ({ at }) => at <= stretch.from)?.after ?? {};
    const isStopped = stretch.look === "down" || stretch.look === "paused";
    super.nameStretch(isStopped ? { ...stretch, look: FAULT_WORDS[fault].state } : stretch, peer, ...rest);
  }
}
