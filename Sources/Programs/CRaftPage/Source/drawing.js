"use strict";

/* The whole picture: lanes, arrows and signs. All that is drawn can be clicked: what lies under the pointer
   is looked up in the shapes of the last picture. */

/** The signs that remain when the view is zoomed out. */
const FAR_SIGNS = new Set(["lead", "crash", "pause", "cut", "join", "leave"]);

class Drawing extends Lanes {
  constructor(canvas, overview) {
    super(canvas);
    this.overview = new Overview(overview);
    this.view = { from: 0, to: 1 };
    this.shapes = [];
  }

  show(recording, scale) {
    this.recording = recording;
    this.scale = scale;
    this.spans = networkSpans(recording);
    this.requests = requestsOf(recording);
    this.hasLog = recording.lives.some((life) => life.some((event) => event.after.log.length));
    this.refresh();
    this.layOut();
  }

  draw(cursor, selected) {
    const { context: c, plot, recording } = this;
    this.shapes = [];
    this.cursor = cursor;
    /** A story shows nothing from after its horizon. */
    const { horizon = Infinity } = recording;
    this.edge = horizon < Infinity ? Math.min(plot.right, this.x(horizon) + 1) : plot.right;
    this.clear();
    this.isFar = this.seesFar();
    this.clipAt(this.edge);
    this.placeSigns(horizon);
    this.drawFolds();
    this.drawAxis();
    this.drawSpans();
    if (this.isFar || recording.marksGaps) this.drawGaps();
    this.drawServices();
    recording.peers.forEach((_, peer) => this.drawLane(peer));
    if (!this.isFar) this.drawDatagrams(selected);
    this.drawClient();
    c.restore();
    this.clipAt(plot.right);
    this.drawSigns(selected);
    for (const one of this.words) this.text(...one);
    this.drawCursor();
    for (const note of recording.notes) this.drawNote(...note);
    c.restore();
    recording.peers.forEach((_, peer) => this.drawNames(peer));
    const topRow = this.services.length ? "Service" : this.requests.length && "Client";
    if (topRow) this.name(topRow, this.top - 13 * this.unit, this.colours.ink, 12, "650");
    this.overview.draw(this, horizon);
  }

  /** The client of a lesson: it asks the leader for a change, waits, and gets its answer. */
  drawClient() {
    const { colours, unit, plot } = this;
    const y = this.top - 13 * unit;
    if (this.requests.length) this.line([[plot.left, y], [plot.right, y]], colours.line, 2 * unit);
    for (const [{ peer, command, to: answered }, from, to] of this.visible(this.requests)) {
      const [upper, lower] = [y + 5 * unit, this.y(peer) - 10 * unit];
      const write = (words, x) => [-6 * unit - this.textWidth(words, 11, "600"), 6 * unit]
        .some((side) => this.label(words, x + side, (upper + lower) / 2 + 4 * unit, colours.append));
      this.box(from, y - 5 * unit, to - from, 10 * unit, colours.append, 0.35);
      this.arrow([from, upper], [from, lower], "append", false, 2.2);
      write(`set ${command}`, from);
      if (answered > this.cursor.time) {
        this.label("waits", Math.max(from, plot.left) + 8 * unit, y + 14 * unit, colours.append);
      } else {
        this.arrow([to, lower], [to, upper], "append", true, 2.2);
        write("done", to);
      }
    }
  }

  drawDatagrams(selected) {
    const { recording } = this;
    // The selected item, its cause and its effects.
    const near = new Set(selected && [selected, recording.causeOf(selected), ...recording.consequencesOf(selected)]);
    this.captions = [];
    const ways = new Set();
    for (const datagram of recording.datagrams) {
      // The label of a datagram that a story has not reached could otherwise appear before the cursor.
      if (datagram.at > recording.horizon) continue;
      const piece = this.scale.pieceAtTime(datagram.at);
      if (piece.isFold && !piece.isOpen && !near.has(datagram)) continue;
      // Two that are sent at once are drawn side by side.
      const way = `${datagram.at} ${datagram.from} ${datagram.to}`;
      const shift = ways.has(way) ? 7 * this.unit : 0;
      ways.add(way);
      const from = this.x(datagram.at) + shift;
      const to = datagram.arrives === undefined ? from + 1 : this.x(datagram.arrives) + shift;
      if (!this.isVisible(Math.min(from, to), Math.max(from, to))) continue;
      this.drawDatagram(datagram, from, to, near.has(datagram));
    }
    // Writes and the selected arrows get their words first.
    const rank = ([datagram]) => (datagram.says.rpc === "Put" ? 0 : near.has(datagram) ? 1 : 2);
    for (const caption of this.captions.sort((one, other) => rank(one) - rank(other))) this.labelDatagram(...caption);
  }

  drawDatagram(datagram, from, to, isNear) {
    const { colours, unit, context: c } = this;
    // A beginner should see which reply is about an entry.
    const isAboutEntries = this.recording.isPlain && this.recording.causeOf(datagram)?.reads?.kind === "append";
    const { family } = datagramKind(isAboutEntries ? "append" : datagram.kind);
    const isWrite = datagram.says.rpc === "Put";
    const isFuture = datagram.at > this.cursor.time;
    const down = datagram.to > datagram.from ? 1 : -1;
    const start = [from, this.y(datagram.from) + down * 6 * unit];
    const isLost = datagram.arrives === undefined;
    const end = isLost ? this.endOfLostArrow(datagram, start) : [to, this.y(datagram.to) - down * 6 * unit];
    const isHeartbeat = family === "heartbeat";
    c.globalAlpha = isNear ? 1 : isFuture ? 0.32 : isHeartbeat ? 0.6 : 0.95;
    this.arrow(start, end, family, datagram.says.reply !== undefined, isNear || isWrite ? 2.6 : isHeartbeat ? 1 : 1.6);
    if (isLost) {
      this.cross(end, 4.5 * unit, colours.alarm, 2 * unit);
      this.keepFree(...end, 6 * unit);
    }
    c.globalAlpha = 1;
    this.shapes.push({ kind: "datagram", item: datagram, start, end });
    const least = !this.recording.isPlain ? (isHeartbeat ? 90 : 26) : isHeartbeat && datagram.says.reply ? Infinity : isHeartbeat ? 20 : 0;
    const isWanted = isNear || isWrite || this.pixels * this.recording.latency >= least * unit;
    if (isWanted) this.captions.push([datagram, start, end, isHeartbeat ? colours.quiet : colours[family]]);
  }

  /** Where the arrow of a lost datagram ends, given where it starts. */
  endOfLostArrow(datagram, [x, y]) {
    const down = datagram.to > datagram.from ? 1 : -1;
    // A beginner should see which peer misses it.
    if (this.recording.isPlain) {
      return [this.x(datagram.at + 0.8 * this.recording.latency), this.y(datagram.to) - down * 0.25 * this.laneHeight];
    }
    // It is lost before it comes to the lane of anybody else.
    return [x + 10 * this.unit * Math.abs(datagram.to - datagram.from), y + down * 0.3 * this.laneHeight];
  }

  /** Returns the words for an arrow. */
  labelOf(datagram) {
    const { commands } = this.recording;
    return commands && datagram.kind === "append"
      ? datagram.says.args.entries.map(({ index }) => commands[index - 1]).join(", ") : replyLabel(datagram);
  }

  /** Puts words beside an arrow where there is room. */
  labelDatagram(datagram, start, end, colour) {
    const words = this.labelOf(datagram);
    const gap = 5 * this.unit;
    const shares = datagram.arrives === undefined ? [0.5] : datagram.says.reply ? [0.74, 0.6, 0.45] : [0.3, 0.45, 0.6];
    for (const side of [gap, -gap - this.textWidth(words, 11, "600")]) {
      if (shares.some((share) => this.label(words, start[0] + (end[0] - start[0]) * share + side,
        start[1] + (end[1] - start[1]) * share, colour))) return;
    }
  }

  /** Finds the places of the signs first, so that no word is put there. */
  placeSigns(horizon) {
    const { recording, unit } = this;
    this.signs = [];
    const [middle, { left: start, right: end }] = [this.height / 2, this.plot];
    this.keepFree(0, middle, start, middle);
    this.keepFree(this.width, middle, this.width - end, middle);
    if (horizon === Infinity) this.keepFree(this.x(this.cursor.time), middle, 1, middle);
    recording.states(this.cursor.index).forEach(({ votes }, peer) => {
      const { left, width, y } = this.ballotsOf(peer);
      if (votes) this.keepFree(left + width / 2, y, width / 2, 10 * unit);
    });
    /** The last place of each sign in each lane: two signs on top of each other say no more than one. */
    const last = new Map();
    for (const event of recording.events) {
      const x = this.x(event.at);
      if (event.peer === undefined || event.at > horizon || !this.isVisible(x, x)) continue;
      const y = this.y(event.peer);
      const mark = markOf(event);
      if (this.isFar && !FAR_SIGNS.has(mark)) continue;
      const key = `${event.peer} ${mark}`;
      if (mark && !(x - last.get(key) < 0.5)) {
        this.signs.push({ event, mark, x, y });
        this.keepFree(x, y, 9 * unit);
        last.set(key, x);
      }
      const piece = this.scale.pieceAtTime(event.at);
      if (!mark && piece.isFold && !piece.isOpen) continue;
      this.shapes.push({ kind: "event", item: event, x, y, isQuiet: !mark });
    }
  }

  drawSigns(selected) {
    const { unit, colours, context: c } = this;
    // A dot must not hide a sign of the same moment.
    const dotsFirst = [...this.signs].sort((one, other) => (other.mark === "note") - (one.mark === "note"));
    for (const { mark, x, y } of dotsFirst) this.sign(mark, x, y);
    if (!(selected?.index >= 0) || !selected.isEvent || selected.peer === undefined) return;
    if (this.recording.isPlain && !markOf(selected)) return;
    c.beginPath();
    c.arc(this.x(selected.at), this.y(selected.peer), 13 * unit, 0, 7);
    c.strokeStyle = colours.cursor;
    c.lineWidth = 2.5 * unit;
    c.stroke();
  }

  drawCursor() {
    const { colours, unit, recording } = this;
    const x = this.x(this.cursor.time);
    this.line([[x, this.axisHeight - 6 * unit], [x, this.height]], colours.cursor, 1.6 * unit);
    const top = this.axisHeight - 12 * unit;
    this.area([[x - 6 * unit, top], [x + 6 * unit, top], [x, top + 9 * unit]], colours.cursor);
    recording.states(this.cursor.index).forEach((state, peer) => state.votes && this.drawBallots(peer, state));
  }

  /** Writes the words of a story's step into a lane: after the cursor, or before it if there is no room. */
  drawNote(peer, words) {
    const { colours, unit, plot } = this;
    const width = this.textWidth(words, 13, "650") + 16 * unit;
    const [x, y] = [this.x(this.cursor.time), this.y(peer)];
    const isAfter = x + 12 * unit + width <= plot.right;
    const [left, middle] = isAfter ? [x + 12 * unit, y] : [Math.max(plot.left, x - width), y + 24 * unit];
    if (isAfter) this.area([[left - 8 * unit, y], [left, y - 6 * unit], [left, y + 6 * unit]], colours.accent);
    this.box(left, middle - 11 * unit, width, 22 * unit, colours.accent);
    this.text(words, left + 8 * unit, middle + 0.5, colours["on-accent"], { size: 13, weight: "650" });
  }

  /** The place of the votes of a campaign, beside the cursor. */
  ballotsOf(peer) {
    const { unit, plot, recording: { peers } } = this;
    const room = Math.min(15 * unit, (plot.right - plot.left - 8 * unit) / peers.length);
    const width = peers.length * room + 8 * unit;
    return {
      room, width, left: Math.max(plot.left, Math.min(this.x(this.cursor.time) + 8 * unit, plot.right - width)),
      y: Math.max(this.y(peer) - 25 * unit, this.y(peer) - this.middle * this.laneHeight + 11 * unit),
    };
  }

  drawBallots(peer, { votes, role }) {
    const { colours, unit } = this;
    const { room, width, left, y } = this.ballotsOf(peer);
    this.box(left, y - 10 * unit, width, 20 * unit, colours.card);
    this.ballots(this.recording.peers, votes, left + 4 * unit + room / 2, y, room, colours[role === "candidate" ? "vote" : "preVote"]);
  }

  /** The item at a place of the picture: a sign before an arrow, an arrow before a fold. */
  under(x, y) {
    const reach = 11 * this.unit;
    let best;
    for (const shape of this.shapes) {
      const far = distance(shape, x, y) + (shape.isQuiet ? 4 : 0);
      if (far < reach && (!best || far < best.far)) best = { far, item: shape.item };
    }
    if (best) return best.item;
    if (y > this.axisHeight) return undefined;
    return this.shapes.find((shape) => shape.kind === "fold" && x >= shape.from && x <= shape.to)?.item;
  }

  foldUnder(x) {
    return this.shapes.find((shape) => shape.kind === "fold" && !shape.item.isOpen && x >= shape.from && x <= shape.to)?.item;
  }
}

function distance(shape, x, y) {
  if (shape.kind === "event") return Math.hypot(shape.x - x, shape.y - y);
  if (shape.kind === "span") {
    return Math.abs(shape.y - y) < shape.half ? 4 + Math.max(0, shape.from - x, x - shape.to) : Infinity;
  }
  if (shape.kind !== "datagram") return Infinity;
  const [[x1, y1], [x2, y2]] = [shape.start, shape.end];
  const length = (x2 - x1) ** 2 + (y2 - y1) ** 2 || 1;
  const share = Math.min(1, Math.max(0, ((x - x1) * (x2 - x1) + (y - y1) * (y2 - y1)) / length));
  return 2 + Math.hypot(x1 + share * (x2 - x1) - x, y1 + share * (y2 - y1) - y);
}
