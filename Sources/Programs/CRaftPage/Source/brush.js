"use strict";

/* Draws lines, words, signs, arrows and bars on a canvas, in the colours of the page. */

class Brush {
  constructor(canvas) {
    this.canvas = canvas;
    this.context = canvas.getContext("2d");
    this.unit = 1;
    this.readColours();
  }

  /** The colours of the style sheet, light or dark. */
  readColours() {
    const style = getComputedStyle(document.documentElement);
    this.colours = new Proxy({}, { get: (known, name) => (known[name] ??= style.getPropertyValue(`--${name}`).trim()) });
    this.sans = style.getPropertyValue("--sans");
  }

  /** Makes the canvas as large as this, as sharp as the screen can show it. */
  resize(width, height) {
    const ratio = window.devicePixelRatio || 1;
    [this.width, this.height] = [width, height];
    this.canvas.width = Math.round(width * ratio);
    this.canvas.height = Math.round(height * ratio);
    this.canvas.style.height = `${height}px`;
    this.context.setTransform(ratio, 0, 0, ratio, 0, 0);
  }

  clear() {
    this.taken = [];
    /** What is written above everything else, so that no arrow crosses a word. */
    this.words = [];
    this.context.clearRect(0, 0, this.width, this.height);
    this.context.textBaseline = "middle";
  }

  line(points, colour, width, dash = []) {
    const c = this.context;
    c.beginPath();
    points.forEach(([x, y], place) => (place ? c.lineTo(x, y) : c.moveTo(x, y)));
    c.strokeStyle = colour;
    c.lineWidth = width;
    c.setLineDash(dash);
    c.stroke();
    c.setLineDash([]);
  }

  box(left, top, width, height, colour, alpha = 1) {
    const c = this.context;
    c.globalAlpha = alpha;
    c.fillStyle = colour;
    c.fillRect(left, top, width, height);
    c.globalAlpha = 1;
  }

  text(words, x, y, colour, { align = "left", size = 12, weight = "", halo } = {}) {
    const c = this.context;
    c.font = `${weight} ${size * this.unit}px ${this.sans}`;
    c.textAlign = align;
    if (halo) {
      c.strokeStyle = halo;
      c.lineWidth = 4 * this.unit;
      c.lineJoin = "round";
      c.strokeText(words, x, y);
    }
    c.fillStyle = colour;
    c.fillText(words, x, y);
  }

  textWidth(words, size = 12, weight = "") {
    this.context.font = `${weight} ${size * this.unit}px ${this.sans}`;
    return this.context.measureText(words).width;
  }

  /** A word that is left out where there is another one already, or a sign; whether there was room. In a story it
      appears when the cursor is past it. */
  label(words, x, y, colour, { size = 11, weight = "600" } = {}) {
    const { unit } = this;
    const width = this.textWidth(words, size, weight);
    const hasRoom = this.takeRoom(x - 2, y - 7 * unit, width + 4, 14 * unit);
    if (hasRoom && x + width <= this.edge) this.words.push([words, x, y, colour, { size, weight, halo: this.colours.card }]);
    return hasRoom;
  }

  /** Keeps words away from here. */
  keepFree(x, y, width, height = width) {
    this.taken.push({ left: x - width, top: y - height, width: 2 * width, height: 2 * height });
  }

  /** Takes some room for a word, unless something has a part of it already. */
  takeRoom(left, top, width, height) {
    const isTaken = this.taken.some((other) => left < other.left + other.width && left + width > other.left
      && top < other.top + other.height && top + height > other.top);
    if (!isTaken) this.taken.push({ left, top, width, height });
    return !isTaken;
  }

  /** An arrow of a kind of datagram; the head of a reply is open. */
  arrow(start, end, family, isReply, width = 1.6) {
    const { colours, unit } = this;
    const dash = { preVote: [5, 3], probe: [2, 3] }[family] ?? [];
    this.line([start, end], colours[family], width * unit, dash.map((part) => part * unit));
    const angle = Math.atan2(end[1] - start[1], end[0] - start[0]);
    const corner = (turn) => [end[0] - 7 * unit * Math.cos(angle + turn), end[1] - 7 * unit * Math.sin(angle + turn)];
    const head = [corner(0.42), end, corner(-0.42)];
    if (isReply) this.line(head, colours[family], 1.6 * unit); else this.area(head, colours[family]);
  }

  area(points, colour) {
    const c = this.context;
    c.beginPath();
    points.forEach(([x, y], place) => (place ? c.lineTo(x, y) : c.moveTo(x, y)));
    c.closePath();
    c.fillStyle = colour;
    c.fill();
  }

  /** The bar of a peer that looks the same for a while. */
  bar(look, left, right, y) {
    const { colours, unit } = this;
    if (look === "down" || look === "away") return this.line([[left, y], [right, y]], colours.down, 1.5 * unit, [2 * unit, 6 * unit]);
    if (look === "outside") return this.line([[left, y], [right, y]], colours.down, 1.5 * unit, [8 * unit, 5 * unit]);
    const half = ({ warming: 3, ready: 3, leader: 9, candidate: 8, paused: 4, replaced: 4, lease: 3 }[look] ?? 5) * unit;
    this.box(left, y - half, right - left, 2 * half, colours[look]);
    const lines = { candidate: colours["candidate-ink"], paused: colours.card, replaced: colours.card, warming: colours.card }[look];
    return lines && this.hatch(left, right, y, half, lines);
  }

  hatch(left, right, y, half, colour) {
    const { context: c, unit } = this;
    c.save();
    c.beginPath();
    c.rect(left, y - half, right - left, 2 * half);
    c.clip();
    const step = 7 * unit;
    for (let x = left - (left % step) - 2 * half; x < right; x += step) {
      this.line([[x, y + half], [x + 2 * half, y - half]], colour, 1.2 * unit);
    }
    c.restore();
  }

  cross([x, y], size, colour, width) {
    this.line([[x - size, y - size], [x + size, y + size]], colour, width);
    this.line([[x - size, y + size], [x + size, y - size]], colour, width);
  }

  /** The votes of a campaign: a full circle is a yes, a crossed one a no. */
  ballots(peers, votes, x, y, room, colour) {
    const { context: c, unit } = this;
    peers.forEach((id, place) => {
      const middle = x + place * room;
      c.beginPath();
      c.arc(middle, y, room / 3, 0, 7);
      c.strokeStyle = c.fillStyle = colour;
      c.lineWidth = 1.5 * unit;
      if (votes.granted.includes(id)) c.fill();
      c.stroke();
      if (votes.refused.includes(id)) this.cross([middle, y], room * 0.227, colour, 1.5 * unit);
    });
  }

  /** The sign of an event. */
  sign(mark, x, y) {
    const { context: c, colours, unit } = this;
    const { colour, points, lines = [], words } = SIGNS[mark];
    const place = ([dx, dy]) => [x + dx * unit, y + dy * unit];
    const isFull = !lines.length && !words;
    c.beginPath();
    if (points) points.map(place).forEach((point, index) => (index ? c.lineTo(...point) : c.moveTo(...point)));
    else c.arc(x, y, (isFull ? 3.6 : 7) * unit, 0, 7);
    c.closePath();
    c.lineJoin = "round";
    c.lineWidth = 2 * unit;
    c.strokeStyle = colours[isFull ? "card" : colour];
    c.fillStyle = colours[isFull ? colour : "card"];
    c.stroke();
    c.fill();
    for (const line of lines) this.line(line.map(place), colours[colour], 2 * unit);
    if (words) this.text(words, x, y + 0.5 * unit, colours[colour], { align: "center", size: 10.5, weight: "700" });
  }
}

/** The signs: full shapes, or discs with something on them. Shapes differ, not colours alone. */
const SIGNS = {
  lead: { colour: "leader", points: Array.from({ length: 10 }, (_, turn) => {
    const radius = turn % 2 ? 4.3 : 10.5;
    return [radius * Math.sin((turn * Math.PI) / 5), -radius * Math.cos((turn * Math.PI) / 5)];
  }) },
  stand: { colour: "candidate", points: [[0, -8.8], [8.4, 6.6], [-8.4, 6.6]] },
  fall: { colour: "leader", points: [[0, 8.8], [8.4, -6.6], [-8.4, -6.6]] },
  yes: { colour: "good", lines: [[[-3.2, 0], [-0.8, 2.8], [3.6, -3]]] },
  no: { colour: "fault", lines: [[[-3.2, 0], [3.2, 0]]] },
  ask: { colour: "preVote", words: "?" },
  doubt: { colour: "probe", words: "?" },
  command: { colour: "append", points: [[-5.6, -5.6], [5.6, -5.6], [5.6, 5.6], [-5.6, 5.6]] },
  crash: { colour: "fault", lines: [[[-3, -3], [3, 3]], [[-3, 3], [3, -3]]] },
  pause: { colour: "quiet", lines: [[[-2, -3], [-2, 3]], [[2, -3], [2, 3]]] },
  start: { colour: "good", points: [[-5.6, -7.7], [8.4, 0], [-5.6, 7.7]] },
  cut: { colour: "fault", lines: [[[-3, 3], [3, -3]]] },
  join: { colour: "accent", words: "+" },
  leave: { colour: "accent", words: "−" },
  note: { colour: "ink" },
};
