/* Moves the cursor and the view: with the present, while the picture is paused, and through a replay. */

/** How much of the time axis the live view shows, in drawn microseconds. That is about eight real seconds. */
const LIVE_WIDTH = 11e6;

/** The lessons' player, with the playground's panels in place of those below a lesson. */
class PlaygroundPlayer extends Player {
  constructor(playground) {
    super(page, new PlaygroundDrawing(page.lanes, page.overview));
    this.playground = playground;
    this.why = { show() {} };
  }

  /** The playground has no list of events and no slider. */
  showList() {}

  update() { this.redraw(); }

  /** The picture may be dragged back as far as there are records. */
  get room() { return { from: Math.min(0, this.scale.end - LIVE_WIDTH), to: this.scale.end + LIVE_WIDTH / 5 }; }

  follow() {
    this.selected = undefined;
    super.follow();
  }

  lookAtPresent() { this.moveTo(this.recording.end); }

  /** Moves the cursor towards the present. New arrows stretch the axis, so the cursor needs a moment to cross them. */
  catchUp(passed) {
    const { scale } = this;
    const remaining = scale.end - scale.drawn(this.cursor.time);
    const step = Math.max(passed * 2500, remaining * passed / 300);
    const present = prefersReducedMotion() ? scale.end : scale.end - Math.max(0, remaining - step);
    const drawn = Math.min(present, this.playground.slowMotion.advance(passed, scale, this.cursor.time));
    this.putAtRightEdge(drawn);
    this.moveTo(scale.time(drawn));
    this.recording.horizon = this.cursor.time;
  }

  putAtRightEdge(drawn) { this.drawing.view = { from: drawn - LIVE_WIDTH * 0.93, to: drawn + LIVE_WIDTH * 0.07 }; }

  /** The cursor may still be crossing the votes of an election whose winner the sentence has already named. A paused
      page must show one moment, so the cursor goes to that of the sentence. */
  stay() {
    if (!this.isFollowing) return;
    this.recording.horizon = Infinity;
    this.moveTo(this.playground.narratedTime);
    super.stay();
  }

  /** Pauses the live view with the cursor in its usual place. */
  hold() {
    this.pause();
    this.putAtRightEdge(this.scale.drawn(this.cursor.time));
  }

  /** Space pauses and continues the live view or the replay. */
  toggle() {
    if (!this.story) return this.isFollowing ? this.hold() : this.playground.showLive();
    if (!this.isPlaying && this.story.isAtEnd) this.story.goTo(0, false);
    this.isPlaying = !this.isPlaying;
    return undefined;
  }

  /** The arrow keys select the previous or the next datagram. */
  step(direction) {
    if (this.story) return direction > 0 ? this.story.goOn() : this.story.goBack();
    const { datagrams } = this.recording;
    const index = this.selected?.isDatagram ? this.selected.index + direction
      : Math.max(0, datagrams.findLastIndex(({ at }) => at <= this.cursor.time));
    return datagrams[index] && this.select(datagrams[index]);
  }

  toStart() { return this.story ? this.story.goTo(0, false) : this.seek(this.recording.begin); }

  seek(time) {
    this.pause();
    if (this.story) return this.story.goToNearest(time);
    this.selected = undefined;
    // The first records do not show every peer yet.
    this.moveTo(Math.max(time, ...this.recording.lives.map((life) => life[0]?.at ?? time)));
    return this.bringIntoSight(this.cursor.time);
  }

  toEnd() { return this.story ? this.story.goTo(this.story.steps.length - 1, false) : this.follow(); }

  explain(item, how) {
    if (!this.story) return super.explain(item, how);
    this.pause();
    if (this.story.steps.includes(item)) return this.story.goTo(this.story.steps.indexOf(item), false);
    this.selected = item;
    return this.moveTo(this.story.endOf(item), item.isEvent ? item.index : undefined);
  }

  draw() {
    this.isAwaited = false;
    if (!this.recording) return;
    this.drawing.draw(this.cursor, this.selected);
    this.playground.showPanels();
  }
}
