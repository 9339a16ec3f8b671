"use strict";

/* Draws everything that lasts: the service, leaders, leases, election timers and terms. */

class Lanes extends Axis {
  /** Looks at the peers anew: the recording may have grown. */
  refresh() {
    this.stretches = this.recording.stretches;
    this.terms = [...new Set(this.stretches.flat().map((one) => one.term))].sort((a, b) => a - b);
    this.gaps = this.recording.gaps;
    this.leases = leasesOf(this.recording);
    this.standbys = standbysOf(this.recording);
    const { services, peers } = this;
    this.services = servicesOf(this.recording);
    this.peers = this.recording.peers;
    if (services && (!services.length !== !this.services.length || peers.length !== this.peers.length)) this.layOut();
  }

  /** Faults of the network, above the lanes. */
  drawSpans() {
    const { colours, unit, recording, plot } = this;
    const y = this.axisHeight + 5 * unit;
    let occupied = plot.left;
    this.visible(this.spans).forEach(([{ event }, from, to], place, all) => {
      this.box(from, y, Math.max(2, to - from), 15 * unit, colours.alarm, 0.16);
      this.line([[from, y], [from, y + 15 * unit]], colours.alarm, 2);
      this.shapes.push({ kind: "span", item: event, from, to: Math.max(to, from + 4), y: y + 7 * unit, half: 9 * unit });
      const words = event.peer === undefined ? sentence(eventWords(recording, event)) : eventSentence(recording, event);
      const [last, next] = [all[place - 1]?.[2] ?? 0, Math.min(this.edge, all[place + 1]?.[1] ?? Infinity)];
      const widthOf = (some) => this.textWidth(some, 11) + 12 * unit;
      // The words stand wholly inside the band, or wholly beside it.
      const [left, right] = [Math.max(from, plot.left), Math.min(to, next)];
      const short = event.because === "linksCut" ? [["Network cut", left, right], ["Cut", left, right]] : [];
      const [fitting, start] = [[words, left, right], ...short, [words, to, next], [words, from - widthOf(words), from]]
        .find(([some, x, limit]) => x >= Math.max(occupied, x < from && last) && x + widthOf(some) <= Math.min(this.edge, limit + 0.5)) ?? [];
      if (!fitting) return;
      this.words.push([fitting, start + 6 * unit, y + 8 * unit, colours.ink, { size: 11 }]);
      occupied = start + widthOf(fitting);
    });
  }

  get gapOpacity() { return 0.25; }

  /** The gaps, each in its tone. The longest gets its words first. */
  drawGaps() {
    const { colours, unit } = this;
    const gaps = this.visible(this.gaps);
    for (const [gap, from, to] of [...gaps].sort(([one], [other]) => (other.to - other.from) - (one.to - one.from))) {
      const colour = colours[TONES[gap.tone][0]];
      this.box(from, this.axisHeight, Math.max(2 * unit, to - from), this.height, colour, this.gapOpacity);
      const others = gaps.filter(([other]) => other !== gap);
      gap.names.some((words) => this.nameGap(words, from, to, others, colour));
    }
  }

  /** Writes words into a gap or beside it, but never over another gap; whether there was room. */
  nameGap(words, from, to, others, colour) {
    const { unit, plot } = this;
    const width = this.textWidth(words, 11, "600") + 12 * unit;
    const inside = Math.max(from, plot.left);
    return [...(inside + width <= to ? [inside] : []), to, from - width]
      .filter((x) => x >= plot.left && x + width <= this.edge && !others.some(([, left, right]) => left < x + width && right > x))
      .some((x) => this.label(words, x + 6 * unit, this.top + 12 * unit, colour));
  }

  /** The machine of the service, and its fencing token: the term that its command was given. */
  drawServices() {
    const { colours, unit, recording } = this;
    const y = this.top - 13 * unit;
    for (const [service, from, to] of this.visible(this.services)) {
      this.drawHeld(service, y, 9 * unit, colours.accent);
      const { peer, term, event, isRestart } = service;
      this.line([[from, y - 9 * unit], [from, y + 9 * unit]], colours.card, (isRestart ? 5 : 2) * unit);
      const left = Math.max(from, this.plot.left) + 6 * unit;
      const name = recording.nameOf(recording.peers[peer]);
      const font = { size: 11.5, weight: "600" };
      const labels = event.after.address ? [`up, with ${event.after.address} on ${name}`, `up on ${name}`, name]
        : [`${isRestart ? "restarted" : "runs"} on ${name}, fencing token ${term}`, `${name}, token ${term}`, `token ${term}`, `${term}`];
      const fitting = (room) => labels.find((some) => this.textWidth(some, 11.5, "600") < room);
      const words = fitting(Math.min(this.x(service.known), this.edge) - left - 4 * unit);
      // In a story, there is room for the name of a service that has just begun beside the cursor.
      const aside = !words && service.from <= this.cursor.time && service.known > service.from && to >= this.edge && fitting(this.plot.right - this.edge - 8 * unit);
      if (words) this.text(words, left, y + 0.5, colours["on-accent"], font);
      else if (aside) this.words.push([aside, this.edge + 8 * unit, y + 0.5, colours.ink, font]);
      if (event.isEvent) this.shapes.push({ kind: "span", item: event, from, to, y, half: 9 * unit });
    }
  }

  drawLane(peer) {
    const { unit, colours } = this;
    const y = this.y(peer);
    const bottom = this.top + (peer + 1) * this.laneHeight;
    this.line([[this.plot.left, bottom], [this.plot.right, bottom]], colours.line, 1);
    const { untaught } = this.recording;
    if (!this.isFar && !untaught.includes("timers")) this.drawTimers(peer, y - 11 * unit);
    this.drawStandby(peer, y - 21 * unit);
    for (const { event, mark, x } of this.signs) {
      const words = event.peer === peer && { join: "becomes a member", leave: "is no longer a member" }[mark];
      if (words) this.label(words, x + 8 * unit, y + 18 * unit, colours.accent);
    }
    if (!this.isFar) {
      for (const lease of this.leases) if (lease.peer === peer) this.drawLease(lease, y - 14 * unit);
      if (!untaught.includes("terms")) this.drawTerms(peer, y + 12 * unit);
    }
    for (const [stretch, from, to] of this.visible(this.stretches[peer])) {
      const left = Math.max(from, this.plot.left - 4);
      const right = Math.max(left + 1, Math.min(to, this.edge + 4));
      const isQuiet = this.isFar && ["follower", "candidate"].includes(stretch.look);
      if (isQuiet) this.line([[left, y], [right, y]], colours.line, 2 * unit);
      else this.bar(stretch.look, left, right, y);
      if (!isQuiet) this.nameStretch(stretch, peer, left, right, y);
    }
  }

  /** Whether the standby of a peer could take over. */
  drawStandby(peer, y) {
    const { colours, unit } = this;
    for (const [{ look }, from, to] of this.visible(this.standbys[peer])) {
      const [left, right] = [Math.max(from, this.plot.left), Math.min(to, this.edge)];
      this.bar(look, left, right, y);
      if (right - left > this.textWidth(look, 11, "600") + 12 * unit) this.label(look, left + 6 * unit, y - 11 * unit, colours.quiet);
    }
  }

  /** The election timer of a follower running down; no more of it than there are columns of pixels. */
  drawTimers(peer, base) {
    const { recording, scale, view } = this;
    let last = -Infinity;
    for (const [piece] of this.visible(scale.pieces)) {
      if (piece.isFold && !piece.isOpen) continue;
      const [from, to] = [Math.max(piece.from, scale.time(view.from)), Math.min(piece.to, scale.time(view.to))];
      for (const span of recording.timerSpans(peer, from, to)) {
        const right = this.x(span.to);
        if (right - last >= 1) this.drawTimer(span, this.x(span.from), last = right, base);
      }
    }
  }

  drawTimer({ from, to, timer }, left, right, base) {
    const height = this.recording.isPlain ? this.laneHeight * 0.42 : Math.min(30 * this.unit, this.laneHeight * 0.26);
    const level = (time) => base - height * Math.min(1, Math.max(0, (timer - time) / this.recording.timeout[1]));
    const top = [[left, level(from)], [right, level(to)]];
    this.area([[left, base], ...top, [right, base]], this.colours.timer);
    this.line(top, this.colours["timer-line"], 1.2 * this.unit);
  }

  drawLease(lease, y) {
    const { colours, unit } = this;
    if (!this.drawHeld(lease, y, 3 * unit, colours.lease)) return;
    const write = (words, from) => this.label(words, Math.max(this.x(from), this.plot.left) + 4 * unit, y - 10 * unit, colours.good);
    if (lease.known < lease.to && !this.recording.isGrowing) write("the rest of its lease", lease.known);
    if (this.x(lease.known) > this.plot.left || this.recording.isGrowing) write("lease", lease.from);
  }

  /** A lease or a service: hatched from the last answer on, because it may be over. */
  drawHeld({ from, known, to }, y, half, colour) {
    const { plot } = this;
    const [left, middle, right] = [from, known, to]
      .map((time) => Math.min(Math.max(this.x(time), plot.left - 4), plot.right + 4));
    this.box(left, y - half, middle - left, 2 * half, colour);
    this.hatch(middle, right, y, half, colour);
    return right > left;
  }

  /** Writes the state of a peer between the signs of its lane. */
  nameStretch({ look, term }, peer, left, right, y) {
    const { colours, unit } = this;
    if (look === "follower") return;
    const withTerm = { leader: `leads term ${term}`, candidate: `candidate in term ${term}` }[look];
    const words = !this.recording.untaught.includes("terms") && withTerm || (LOOK_WORDS[look] ?? look);
    const width = this.textWidth(words, 11.5, "600");
    let x = left + 8 * unit;
    for (const sign of this.signs) {
      if (sign.event.peer === peer && sign.x > x - 14 * unit && sign.x < x + width + 12 * unit) x = sign.x + 16 * unit;
    }
    if (x + width + 6 * unit > right) return;
    const isLeader = look === "leader";
    if (!isLeader) this.box(x - 4 * unit, y - 8 * unit, width + 8 * unit, 16 * unit, colours.card);
    this.words.push([words, x, y + 0.5, colours[isLeader ? "leader-ink" : "ink"],
      { size: 11.5, weight: "600", halo: isLeader ? colours.leader : colours.card }]);
  }

  /** Terms as steps: each later one stands a little higher. */
  drawTerms(peer, top) {
    const { colours, unit, plot } = this;
    const height = Math.min(20 * unit, this.laneHeight * 0.2);
    const levels = Math.max(1, this.terms.length - 1);
    for (const [{ term }, from, to] of this.visible(stretchesOf(this.recording, peer, (one) => one.term))) {
      const [left, right] = [Math.max(from, plot.left - 2), Math.min(to, this.edge + 2)];
      const y = top + height * (1 - this.terms.indexOf(term) / levels * 0.7);
      this.box(left, y, right - left, top + height - y, colours[`term-${term === 0 ? 0 : 1 + ((term - 1) % 7)}`]);
      this.line([[left, top + height], [left, y], [right, y]], colours.quiet, 1);
      if (right - left > this.textWidth(`term ${term}`, 10.5) + 8 * unit) {
        this.label(`term ${term}`, left + 5 * unit, top + height + 6.5 * unit, colours.quiet, { size: 10.5, weight: "" });
      }
    }
  }

  /** Beside each lane: who it is and what it is at the cursor, and at the right its log. */
  drawNames(peer) {
    const { colours, unit, recording } = this;
    const state = recording.state(peer, this.cursor.index);
    const y = this.y(peer);
    const id = recording.peers[peer];
    const look = lookOf(state);
    const colour = { leader: colours.good, candidate: colours.vote, down: colours.fault, away: colours.fault }[look] ?? colours.quiet;
    const hasTerm = look !== "none" && !recording.untaught.includes("terms");
    this.name(recording.nameOf(id, this.isNarrow ? "" : "Peer"), y - 9 * unit, colours.ink, 14, "650");
    if (!recording.untaught.includes("roles")) this.name(roleWords(state), y + 8 * unit, colour, 11.5, "600");
    this.name(recording.machines?.[peer] ? `peer ${id}` : hasTerm ? `term ${state.term}` : "", y + 23 * unit, colours.quiet, 11);
    if (this.hasLog && !this.isNarrow) this.drawLog(state, y);
    else if (recording.commands) this.writeLog(state, y - 38 * unit);
  }

  /** Words at the left of a lane. */
  name(words, y, colour, size, weight = "") {
    const x = (this.isNarrow ? 6 : 12) * this.unit;
    const room = this.plot.left - x - 4 * this.unit;
    const width = this.textWidth(words, size, weight);
    this.text(words, x, y, colour, { size: size * Math.min(1, room / width), weight });
  }

  /** The log and the store in one line above a narrow lane; the entries before the bar are committed. */
  writeLog({ log, commit, store = "empty" }, y) {
    const entries = this.recording.commands.slice(0, log.length);
    const words = log.length ? [...entries.slice(0, commit), "|", ...entries.slice(commit)].join(" ") : "empty";
    this.text(`log: ${words}   store: ${store}`, 6 * this.unit, y, this.colours.ink, { size: 12, weight: "600", halo: this.colours.card });
  }

  /** The terms of the last entries, or their commands above the store; those before the line are committed. */
  drawLog({ log, commit, store = "empty" }, y) {
    const { colours, unit, recording: { commands } } = this;
    const size = 17 * unit;
    const width = commands ? 42 * unit : size;
    const skipped = Math.max(0, log.length - 6);
    let x = this.plot.right + 19 * unit;
    if (commands) {
      this.text("log", x, y - 24 * unit, colours.quiet, { size: 11 });
      this.text(`store: ${store}`, x, y + 27 * unit, colours.ink, { size: 12, weight: "600" });
      if (!log.length) this.text("empty", x, y, colours.quiet, { size: 11 });
    } else if (!log.length || skipped) this.text(skipped ? "…" : "log empty", x - 12 * unit, y, colours.quiet, { size: 11 });
    for (let index = skipped; index <= log.length; index += 1) {
      if (index > skipped) {
        const term = log[index - 1];
        this.box(x, y - size / 2, width - 2 * unit, size, colours[`term-${1 + ((term - 1) % 7)}`], index <= commit ? 1 : 0.4);
        this.text(commands?.[index - 1] ?? `${term}`, x + width / 2 - unit, y + 0.5, colours["term-ink"], { align: "center", size: 11, weight: "600" });
        x += width;
      }
      if (index === commit && log.length) this.box(x - 1.5 * unit, y - 15 * unit, 3 * unit, 30 * unit, colours.good);
      if (index === commit) x += 4 * unit;
    }
  }
}
