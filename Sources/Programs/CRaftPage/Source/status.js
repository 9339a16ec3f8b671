"use strict";

/* The head of the live page: where the service runs, in words, in the title of the tab and in its
   icon; what is wrong, and what to do about it. And the changes of leader that the peers remember. */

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
function timeElement(moment) {
  const date = new Date(moment + clockAhead);
  const [day, time] = date.toISOString().split("T");
  const isToday = day === new Date(Date.now() + clockAhead).toISOString().split("T")[0];
  return element("time", { datetime: date.toISOString(), title: localWords((moment - liveSince) * 1000) },
    `${isToday ? "" : `${day} `}${time.slice(0, 8)} UTC`);
}

/** Fills a list with items that have a tone. Equal items stay: somebody may be copying a command from them. */
function showItems(list, items, contentOf) {
  const made = items.map((item) => element("li", { "data-tone": item.tone }, ...contentOf(item)));
  if (made.map((one) => one.outerHTML).join("") !== list.innerHTML) list.replaceChildren(...made);
  list.hidden = !made.length;
}

class LiveStatus {
  constructor() {
    page["live-note"].hidden = false;
    this.show("unknown", ["Connecting …"]);
  }

  take(report, recording) {
    this.recording = recording;
    this.lostSince = undefined;
    this.report = report;
    if (this.changes) this.showChanges();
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

  // The changes of leader ----------------------------------------------------------------------------

  takeHistory(changes) {
    this.changes = changes;
    this.showChanges();
  }

  /** A line for each change of leader and each gap under one, the newest first. The server sends them
      again and again, so equal lines stay: somebody may be reading them. */
  showChanges() {
    const rows = this.changes.slice(-12).flatMap((change) => {
      const { since, leader, term, isOver, ledMilliseconds, cause, why, gaps = [] } = change;
      const head = (time) => [timeElement(Date.parse(time) - clockAhead), this.recording?.nameOf(leader) ?? `peer ${leader}`, term];
      // The peers are asked for what they remember more seldom than for what they are.
      const isLeader = this.report?.some((peer) => peer.id === leader && peer.isLeader && peer.term === term);
      return [[
        ...head(since),
        isOver ? spanWords(ledMilliseconds * 1000) : isLeader ? "leads now" : "leads no longer",
        gapWords(change.nobodyBeforeMilliseconds, change.nobodyBeforeIs) || "–",
        gapWords(change.noServiceBeforeMilliseconds, change.noServiceBeforeIs) || "–", why ?? CAUSES[cause]?.what ?? cause ?? "–",
      ], ...gaps.map((gap) => [...head(gap.since), "", "", gap.isOver ? gapWords(gap.milliseconds) : "until now", gap.why])];
    });
    const lines = rows.slice(-12).reverse().map((row) => element("tr", {}, ...row.map((cell) => element("td", {}, cell))));
    const body = page["remembered-body"];
    if (lines.map((line) => line.textContent).join("") !== body.textContent) body.replaceChildren(...lines);
    page.remembered.hidden = !lines.length;
  }
}
