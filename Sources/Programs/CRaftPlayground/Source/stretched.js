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

class PlaygroundLanes extends Drawing {
  /** The lanes fill the window. */
  layOut() {
    /** Whether the style sheet has put the panel below the picture, as it does on a phone. */
    this.isAbovePanel = getComputedStyle(page.peers.parentElement).display !== "grid";
    super.layOut();
    this.plot.left = (this.isAbovePanel ? 24 : 10) * this.unit;
    this.middle = 0.68;
    page.peers.style.setProperty("--lane-height", `${this.laneHeight}px`);
    page.peers.style.setProperty("--lanes-top", `${this.top}px`);
  }

  chooseLaneHeight(count) {
    if (this.isAbovePanel) return MIN_LANE_HEIGHT * this.unit;
    const top = this.canvas.getBoundingClientRect().top + scrollY + this.top;
    const room = innerHeight - top - page.source.parentElement.offsetHeight - 30 * this.unit;
    return Math.floor(Math.min(170 * this.unit, Math.max(80 * this.unit, room / count)));
  }

  seesFar() { return false; }

  /** The panel names the peers, if it is beside the lanes. */
  drawNames(peer) {
    if (!this.isAbovePanel) return;
    this.text(`${this.recording.peers[peer]}`, 7 * this.unit, this.y(peer), this.colours.ink, { weight: "650" });
  }

  /** The panel and the leader's bar already show the terms. */
  drawTerms() {}

  topOf(lane) { return this.top + lane * this.laneHeight; }

  /** Names the shape of the topmost election timer where it enters the picture. */
  drawTimers(peer, base) {
    super.drawTimers(peer, base);
    const { recording } = this;
    const time = this.scale.time(this.view.from);
    if (peer !== recording.peers.findIndex((_, lane) => recording.timerSpans(lane, time, time).length)) return;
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
    const lookOf = (state) => isSeparated(state) && (state.fault === "cut-off" ? "cutOff" : "minority");
    recording.peers.forEach((_, peer) => {
      for (const [{ look }, from, to] of this.visible(spansOf(recording, peer, lookOf, recording.begin))) {
        this.box(from, this.topOf(peer), to - from, this.laneHeight, colours.paused, 0.22);
        if (look === "cutOff") this.nameSpan("cut off", from, this.topOf(peer) + 27 * unit);
      }
    });
    for (const [{ walls, firstLane }, from] of this.visible(splitSpans(recording))) {
      this.nameSpan("network split", from, this.topOf(walls.at(-1)) + 11 * unit);
      this.nameSpan("in the minority", from, this.topOf(firstLane) + 27 * unit);
    }
  }

  nameSpan(words, from, y) { this.label(words, Math.max(from, this.plot.left) + 6 * this.unit, y, this.colours.ink); }

  drawWalls() {
    const { colours, unit } = this;
    for (const [{ walls }, from, to] of this.visible(splitSpans(this.recording))) {
      for (const wall of walls) this.box(from, this.topOf(wall) - 2.5 * unit, to - from, 5 * unit, colours.ink);
    }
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

  /** Writes a peer's fault on its lane in the words of the buttons. */
  nameStretch(stretch, peer, ...rest) {
    const { fault } = this.recording.lastOf(peer, ({ at }) => at <= stretch.from)?.after ?? {};
    const isStopped = stretch.look === "down" || stretch.look === "paused";
    super.nameStretch(isStopped ? { ...stretch, look: FAULT_WORDS[fault].state } : stretch, peer, ...rest);
  }
}
