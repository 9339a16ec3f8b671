"use strict";

/* A story: recorded runs that are told step by step. Nothing is shown that comes after the cursor. */

/** How long a sentence stays before a story that plays goes on, in milliseconds: for each word, and besides. */
const READING = 300;
const PAUSE = 1500;

class Story {
  constructor({ passages, next, introduction }, recordings, turnTo, player) {
    Object.assign(this, { next, introduction, recordings, turnTo, player });
    this.steps = passages;
    player.story = this;
    page.story.hidden = false;
    document.body.classList.add("lesson");
    page.speed.parentElement.hidden = true;
    this.links = this.steps.map((_, place) => element("a", { href: `#${place + 1}`, title: `Step ${place + 1}` }, `${place + 1}`));
    page.steps.append(...this.links);
    page["next-story"].textContent = next ? `Next: ${next.title}` : "";
    page["next-story"].href = next ? `${next.name}.html` : "";
    page["passage-on"].addEventListener("click", () => this.goOn());
    page["passage-back"].addEventListener("click", () => this.goBack());
    addEventListener("hashchange", () => this.tell(location.hash.slice(1) - 1));
    // The lanes get the part of the window that the narration leaves free.
    addEventListener("resize", () => player.layOut());
    new ResizeObserver(() => player.layOut()).observe(page.story);
  }

  /** Goes to a step: a little farther than its event, so that one sees what begins there. */
  tell(place) {
    const step = this.steps[place];
    if (!step) return;
    this.look(place, step.close);
    const { player, player: { scale, recording: { events }, drawing: { view } } } = this;
    player.select(events[step.event], { keepsView: true });
    const next = this.steps[place + 1]?.recording === step.recording ? this.steps[place + 1].at - 1 : Infinity;
    // Notes are about the step's own moment, so no datagram that leaves then may have arrived.
    const limit = step.notes.length ? step.at + player.recording.latency - 1 : Infinity;
    const later = Math.min(limit, scale.time(scale.drawn(step.at) + (view.to - view.from) / 10));
    player.moveTo(Math.max(step.at, Math.min(next, later, scale.pieceAtTime(step.at).to - 1)));
    player.recording.notes = step.notes;
  }

  /** Shows all that a step speaks of, and the way to it unless the view is close. */
  look(place, isClose) {
    const { recording, at, sights, notes } = this.steps[place];
    this.turnTo(recording);
    // Without "Details", nothing marks a folded rest, so the time axis would skip it unnoticed.
    if (document.body.classList.contains("brief") && !this.player.scale.isAllOpen) this.player.toggleFolds();
    const before = this.steps[place - 1];
    const start = before?.recording === recording && !isClose ? before.at : at;
    this.player.frameMoments([start, at, ...sights], notes.length ? 0.42 : undefined);
  }

  goBack() { this.tell(this.place - 1); }

  /** Plays up to the next step. Whoever does not wait for that is there at once; after the last step comes the
      next story. */
  goOn() {
    if (!this.steps[this.place + 1]) return this.next && location.assign(page["next-story"].href);
    if (this.player.isPlaying || matchMedia("(prefers-reduced-motion: reduce)").matches) return this.tell(this.place + 1);
    return this.player.play(true);
  }

  /** Begins to play: one step, or all that are left. */
  start(isOneStep) {
    this.isOneStep = isOneStep;
    this.reading = 0;
    if (this.steps[this.place + 1] && this.place >= 0) this.look(this.place + 1); else this.tell(0);
  }

  /** Lets this many milliseconds of the viewer's time pass. */
  advance(passed) {
    const { player, player: { scale, cursor, recording: { latency } } } = this;
    const [last, next] = this.steps.slice(this.place, this.place + 2);
    this.reading -= passed;
    if (this.reading > 0) return undefined;
    if (!next) return player.pause();
    if (this.reading + passed > 0 && last.recording === next.recording) this.look(this.place + 1);
    const way = last.recording === next.recording ? scale.drawn(next.at) - scale.drawn(last.at) : 0;
    const drawn = scale.drawn(cursor.time) + way * passed / Math.min(4000, Math.max(700, way / latency * 250));
    if (way && drawn < scale.drawn(next.at)) return player.moveTo(scale.time(drawn));
    this.tell(this.place + 1);
    player.isPlaying = !this.isOneStep;
    player.showMode();
    this.reading = PAUSE + READING * next.text.split(" ").length;
    return undefined;
  }

  /** Says what there is to say where the cursor is. */
  follow({ index, time }) {
    const { recording } = this.player;
    Object.assign(recording, { horizon: time, notes: [] });
    const run = this.recordings.indexOf(recording);
    const place = countOf(this.steps, (step) => step.recording < run || step.recording === run && step.event <= index && step.at <= time) - 1;
    recording.untaught = this.steps[Math.max(0, place)].untaught ?? [];
    if (place === this.place) return;
    this.place = place;
    const { text = this.introduction, details = "" } = this.steps[place] ?? {};
    // A name stays with its number when a line breaks.
    page.passage.textContent = text.replace(/(?<=peer|peers|term|token) (?=\d)/gi, "\u00a0");
    page["passage-more"].hidden = !details;
    page["passage-details"].textContent = details;
    page["passage-back"].disabled = place < 1;
    page["passage-on"].disabled = !this.next && !this.steps[place + 1];
    this.links.forEach((link, other) => link.setAttribute("aria-current", other === place ? "step" : "false"));
    history.replaceState(null, "", `#${place + 1}`);
  }
}
