"use strict";

/* Maps moments and peers to places in the picture, and draws the axis of time above the lanes. */

/** In a lower lane, the labels of neighbouring peers would overlap, so the page scrolls instead. */
const MIN_LANE_HEIGHT = 64;
/** The margin below the last lane. */
const BELOW_LANES = 10;

class Axis extends Brush {
  layOut() {
    const unit = this.unit = parseFloat(getComputedStyle(document.documentElement).fontSize) / 15;
    const width = this.canvas.parentElement.clientWidth || 300;
    const count = this.recording.peers.length;
    this.isNarrow = width < 560 * unit;
    /** At which share of a lane its peer is: the terms below need as much room in every lane. */
    this.middle = count <= 7 ? 0.54 : 0.46;
    /** The buttons of the rests have a row of their own, above the marks of the axis. */
    const hasRests = !document.body.classList.contains("brief") && (this.recording.isGrowing || this.scale.folds.length);
    this.restsHeight = hasRests ? 26 * unit : 0;
    this.axisHeight = this.restsHeight + (hasRests ? 24 : 30) * unit;
    this.top = this.axisHeight + (this.spans.length ? 24 : 4) * unit + (this.services.length || this.requests.length ? 30 * unit : 0);
    this.laneHeight = this.chooseLaneHeight(count);
    this.plot = { left: (this.isNarrow ? 68 : 92) * unit, right: width - (!this.hasLog || this.isNarrow ? 12 : this.recording.commands ? 156 : 132) * unit };
    this.resize(width, this.top + count * this.laneHeight + BELOW_LANES * unit);
    this.overview.layOut();
  }

  /** Returns the height of each of `count` lanes, in pixels. A lesson shrinks its lanes to fit the window, so that the
      reader sees the sentence and every peer at once. `this.top` must already be set. */
  chooseLaneHeight(count) {
    const { unit } = this;
    const preferred = (count <= 3 ? 112 : count <= 5 ? 92 : count <= 7 ? 74 : 64) * unit;
    const { classList } = document.body;
    // Paper has no window to fit, and a narrow picture needs the full height for the log above each lane.
    if (!classList.contains("lesson") || classList.contains("printed") || this.isNarrow) return preferred;
    const firstLaneTop = this.canvas.getBoundingClientRect().top + scrollY + this.top;
    const available = document.documentElement.clientHeight - firstLaneTop - BELOW_LANES * unit;
    return Math.min(preferred, Math.max(MIN_LANE_HEIGHT * unit, Math.floor(available / count)));
  }

  get pixels() { return (this.plot.right - this.plot.left) / (this.view.to - this.view.from); }
  xOfDrawn(drawn) { return this.plot.left + (drawn - this.view.from) * this.pixels; }
  x(time) { return this.xOfDrawn(this.scale.drawn(time)); }
  drawnAt(x) { return this.view.from + (x - this.plot.left) / this.pixels; }
  y(peer) { return this.top + (peer + this.middle) * this.laneHeight; }

  /** Whether an election is a mere moment in this view, or there is more in it than its lanes have room for. */
  seesFar() {
    const { events, latency, peers } = this.recording;
    const count = events.filter(({ at, isRest }) => !isRest && this.isVisible(this.x(at), this.x(at))).length;
    return this.pixels * latency < this.unit || count * 8 * this.unit > peers.length * (this.plot.right - this.plot.left);
  }

  isVisible(from, to) { return to >= this.plot.left - 40 && from <= this.plot.right + 40; }

  clipAt(right) {
    const { context: c, plot } = this;
    c.save();
    c.beginPath();
    c.rect(plot.left, 0, right - plot.left, this.height);
    c.clip();
  }

  /** The visible spans of time, each with its two ends in the picture. */
  visible(spans) {
    return spans.map((span) => [span, this.x(span.from), this.x(span.to)]).filter(([, from, to]) => this.isVisible(from, to));
  }

  drawFolds() {
    const { colours, unit } = this;
    if (!this.restsHeight) return;
    for (const [piece, from, to] of this.visible(this.scale.folds)) {
      this.shapes.push({ kind: "fold", item: piece, from, to });
      if (piece.isOpen) {
        this.box(from, this.restsHeight / 2 - 1.5 * unit, to - from, 3 * unit, colours.fold);
        continue;
      }
      this.box(from, 0, to - from, this.height, colours.fold);
      for (const edge of [from, to]) {
        this.line([[edge, 0], [edge, this.height]], colours["fold-line"], 1, [4 * unit, 3 * unit]);
      }
    }
  }

  /** The place above the axis for the length of a rest, if there is room. */
  pillOf(piece) {
    const from = Math.max(this.xOfDrawn(piece.start), this.plot.left);
    const to = Math.min(this.xOfDrawn(piece.start + piece.width), this.edge);
    const length = roundSpanWords(piece.to - piece.from);
    const words = piece.isOpen ? `fold ${length}` : length;
    const half = this.textWidth(words, 11) / 2 + 9 * this.unit;
    const middle = (from + to) / 2;
    return { words, middle, isSeen: to - from > 2 * half };
  }

  drawAxis() {
    const { colours, unit } = this;
    let occupied = -Infinity;
    const step = niceStep((72 * unit) / this.pixels);
    for (const [piece] of this.visible(this.scale.pieces)) {
      if (piece.isFold && !piece.isOpen) continue;
      const first = Math.max(piece.from, this.scale.time(this.view.from));
      const last = Math.min(piece.to, this.scale.time(this.view.to));
      for (let time = roundMoment(first, step); time <= last; time += step) {
        const x = this.x(time);
        this.line([[x, this.axisHeight], [x, this.height]], colours.soft, 1);
        const words = momentWords(time, step);
        const width = this.textWidth(words, 11);
        const [from, to] = [x - width / 2, x + width / 2];
        if (from < Math.max(occupied, this.plot.left) || to > this.edge) continue;
        this.text(words, x, this.axisHeight - 15 * unit, colours.quiet, { align: "center", size: 11 });
        occupied = to + 10 * unit;
      }
    }
    this.line([[this.plot.left, this.axisHeight], [this.plot.right, this.axisHeight]], colours.line, 1);
  }
}
