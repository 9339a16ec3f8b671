"use strict";

/* The head of the live page: where the service runs, in words, in the title of the tab and in its
   icon; what is wrong, and what to do about it. And the leaders and outages that the peers remember. */

/** A duration in whole seconds. */
function wholeSeconds(milliseconds) { return spanWords(Math.max(1, Math.floor(milliseconds / 1000)) * 1e6); }

/** A sign on a disc, as the tab of the page shows it. */
function iconOf(colour, sign) {
  const brush = new Brush(element("canvas"));
  brush.resize(32, 32);
  brush.clear();
  brush.context.arc(16, 16, 16, 0, 7);
  brush.context.fillStyle = brush.colours[colour];
  brush.context.fill();
  brush.text(sign, 16, 17, brush.colours.card, { align: "center", size: 22, weight: "700" });
  return brush.canvas.toDataURL();
}

/** A moment of this browser's clock as it stands in the logs; the local time appears under the pointer. */
function timeElement(moment, { isAlwaysDated = false } = {}) {
  const date = new Date(moment + clockAhead);
  const [day, time] = date.toISOString().split("T");
  const isToday = day === new Date(Date.now() + clockAhead).toISOString().split("T")[0];
  return element("time", { datetime: date.toISOString(), title: localWords((moment - liveSince) * 1000) },
    `${isToday && !isAlwaysDated ? "" : `${day} `}${time.slice(0, 8)} UTC`);
}

/** Fills a list with items that have a tone. Equal items stay: somebody may be copying a command from them. */
function showItems(list, items, contentOf) {
  const made = items.map((item) => element("li", { "data-tone": item.tone }, ...contentOf(item)));
  if (made.map((one) => one.outerHTML).join("") !== list.innerHTML) list.replaceChildren(...made);
  list.hidden = !made.length;
}

class LiveStatus {
  constructor() {
    this.history = new HistoryTable();
    page["live-note"].hidden = false;
    this.show("unknown", ["Connecting …"]);
  }

  take(report, recording) {
    this.lostSince = undefined;
    this.report = report;
    this.history.takeReport(report, recording);
    this.say();
  }

  takeHeadline(headline) {
    this.headline = { ...headline, since: Date.now() - headline.sinceMilliseconds };
    if (this.report) this.say();
  }

  lose(isSilent) {
    this.lostSince ??= Date.now();
    this.isSilent = isSilent;
    this.say();
  }

  /** Says how things stand, and for how long. */
  say() {
    if (this.lostSince) {
      const why = this.isSilent ? "The server says nothing: its machine or its process stands still. " : "";
      return this.show("unknown", ["Cannot tell: no connection for ", wholeSeconds(Date.now() - this.lostSince)],
        `${why}Check raftctl serve, or open the page of another machine. This page keeps trying; below is what it last knew.`);
    }
    if (!this.headline) return undefined;
    const { text, tone, since, facts, findings, places } = this.headline;
    const parts = text.split(/(\{since\}|\{for\})/).map((part) => (
      { "{since}": timeElement(since), "{for}": wholeSeconds(Date.now() - since) }[part] ?? part));
    return this.show(tone, parts, facts && `${sentence(facts)}.`, findings, places);
  }

  /** Shows a text of words and spans in turn; a screen reader hears when it changes, and not each second anew. */
  show(tone, parts, more = "", findings = [], places = []) {
    const [said, lasting] = [parts, parts.filter((_, place) => place % 2 === 0)]
      .map((some) => some.map((part) => part.textContent ?? part).join(""));
    const key = `${tone} ${said} ${more} ${JSON.stringify([findings, places])}`;
    if (key === this.shown) return;
    this.shown = key;
    page.headline.dataset.tone = tone;
    // No line ends within the name of a machine.
    page.title.replaceChildren(...parts.flatMap((part) => part.split?.(/(\S*-\S*)/)
      .map((word, place) => (place % 2 ? element("span", { class: "whole" }, word) : word)) ?? part));
    page.subtitle.textContent = more;
    document.title = lasting.replace(/ (since|for) *(?=:|$)/, "");
    // A finding may begin with the name of a machine or a program, which keeps its spelling.
    showItems(page.findings, findings, ({ cause, remedy }) => [
      element("b", {}, `${cause.replace(/^(the|peers?|there|a|no|this|only|after) /, sentence)}.`), remedy && ` ${sentence(remedy)}.`]);
    showItems(page.places, places, ({ machine, text }) => [element("b", {}, machine), " ", element("span", { class: "doing" }, text)]);
    setWords(page.news, [`${document.title}.`, more, ...[...page.findings.children].map((one) => one.textContent)].join(" "));
    page.icon.href = iconOf(...TONES[tone]);
  }
}

const LEADER_COLUMNS = ["since", "leader", "term", "led for", "no leader before", "no service", "why"];
const OUTAGE_COLUMNS = ["began", "down for", "back on", "why"];

/** The rows of `raftctl history`, the newest first: the outages of the service or, without one, the leaders. */
class HistoryTable {
  constructor() {
    this.changes = [];
    this.outages = [];
    this.leaders = [];
    this.hasService = false;
  }

  takeReport(report, recording) {
    this.recording = recording;
    this.leaders = report.filter((peer) => peer.isLeader).map(({ id, term }) => ({ id, term }));
    // The columns stay when the peers that have the service stop answering.
    this.hasService ||= report.some((peer) => peer.command);
    // A busy store causes many reports a second, and the table may have hundreds of rows.
    const key = JSON.stringify([this.leaders, this.hasService, recording.machines]);
    if (key !== this.reportKey) this.show();
    this.reportKey = key;
  }

  takeHistory(changes, outages, notice) {
    page["remembered-notice"].textContent = notice && `There is ${notice}.`;
    page["remembered-notice"].hidden = !notice;
    this.changes = changes;
    this.outages = outages;
    this.hasService ||= changes.some((change) => change.noServiceSince);
    this.show();
  }

  /** The server sends the history again and again, so equal rows stay: somebody may be reading them. */
  show() {
    const rows = this.hasService ? this.outageRows() : this.changes.flatMap((change) => this.leaderRows(change));
    const lines = rows.reverse().map((row) => element("tr", {}, ...row.map((cell) => element("td", {}, cell))));
    const body = page["remembered-body"];
    if (lines.map((line) => line.textContent).join("") === body.textContent) return;
    body.replaceChildren(...lines);
    const columns = this.hasService ? OUTAGE_COLUMNS : LEADER_COLUMNS;
    page["remembered-columns"].replaceChildren(...columns.map((name) => element("th", { scope: "col" }, name)));
    page["remembered-count"].textContent = lines.length > 1 ? `(${lines.length}, the newest first)` : "";
    page.remembered.hidden = !lines.length;
  }

  /** A row for a leader, and one for each gap under it. */
  leaderRows(change) {
    const { since, beganEarlier, endedEarlier, leader, term, isOver, ledMilliseconds, gaps = [] } = change;
    const machine = this.machineOf(change);
    // The peers are asked for what they remember more seldom than for what they are.
    const isLeader = this.leaders.some((peer) => peer.id === leader && peer.term === term);
    const bound = beganEarlier ? "at least " : endedEarlier ? "at most " : "";
    const ledFor = beganEarlier && endedEarlier ? "–" : `${bound}${spanWords(ledMilliseconds * 1000)}`;
    return [[
      this.timeCell(since, beganEarlier), machine, term,
      isOver ? ledFor : isLeader ? "leads now" : "leads no longer",
      gapWords(change.nobodyBeforeMilliseconds, change.nobodyBeforeIs) || "–",
      gapWords(change.noServiceBeforeMilliseconds, change.noServiceBeforeIs) || "–", changeCause(change),
    ], ...gaps.map((gap) => [this.timeCell(gap.since), machine, term, "", "", outageLength(gap), gap.why])];
  }

  outageRows() {
    const rows = this.changes.flatMap((change) => [
      ...(change.withinOutage ? [] : [this.electionRow(change)]),
      ...(change.gaps ?? []).map((gap) => this.outageRow(gap, this.machineOf(change))),
    ]);
    // While nobody leads, no change of leader has the ongoing outage.
    const ongoing = this.outages.find((outage) => !outage.isOver);
    const isListed = this.changes.some(({ stillDown, withinOutage, gaps = [] }) => (
      (stillDown && !withinOutage) || gaps.some((gap) => !gap.isOver)));
    return ongoing && !isListed ? [...rows, this.outageRow(ongoing)] : rows;
  }

  /** The row of the outage before a leader or, if there was none, of its election. */
  electionRow(change) {
    const { noServiceSince: since, noServiceBeforeMilliseconds: milliseconds, noServiceBeforeIs: is } = change;
    const machine = this.machineOf(change);
    const why = changeCause(change);
    if (since) return this.outageRow({ since, milliseconds, is, isOver: !change.stillDown, why }, machine);
    return [this.timeCell(change.since, change.beganEarlier), gapWords(milliseconds, is) || "–", machine, why];
  }

  outageRow(outage, machine) {
    if (outage.unconfirmed) return [this.timeCell(outage.since), "unknown", "–", outage.why];
    return [
      this.timeCell(outage.since), element("b", {}, outageLength(outage)),
      outage.isOver ? machine : element("b", { class: "still-down" }, "still down"), outage.why ?? "–",
    ];
  }

  /** If no peer saw an election, its timestamp only says when a restarted peer first heard that leader. */
  timeCell(timestamp, beganEarlier = false) {
    const time = timeElement(Date.parse(timestamp) - clockAhead, { isAlwaysDated: this.hasService });
    return beganEarlier ? element("span", {}, "before ", time) : time;
  }

  machineOf({ machine, leader }) { return machine ?? this.recording?.nameOf(leader) ?? `peer ${leader}`; }
}

function changeCause({ why, cause }) { return why ?? CAUSES[cause]?.what ?? cause ?? "–"; }

function outageLength({ isOver, milliseconds, is }) {
  return isOver ? gapWords(milliseconds, is) || "unknown" : "until now";
}
