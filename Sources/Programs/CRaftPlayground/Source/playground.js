/* The playground's page: it listens to the server, keeps the picture moving, and sends the viewer's actions.

   The page has three modes. Live, the picture follows the present. A click on the picture pauses it, so that the
   viewer can read a datagram. A replay shows the latest election from a recording of its own. */

/** How much of the time axis the live view shows, in drawn microseconds. That is about ten real seconds. */
const LIVE_WIDTH = 14e6;

/** How far back the page keeps the server's records, and the most that it keeps. */
const KEPT_TIME = 20e6;
const KEPT_RECORDS = 3000;

/** The time between two frames, in milliseconds. */
const FRAME_INTERVAL = 33;

/** How long the server may be silent before the page says so, in milliseconds. It sends something twice a second. */
const SERVER_TIMEOUT = 3000;

const STOPPED_TEXT = "The playground has stopped. Run ./run-cluster.sh play again, and open the new address.";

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
    const drawn = prefersReducedMotion() ? scale.end : scale.end - Math.max(0, remaining - step);
    this.drawing.view = { from: drawn - LIVE_WIDTH * 0.93, to: drawn + LIVE_WIDTH * 0.07 };
    this.moveTo(scale.time(drawn));
    this.recording.horizon = this.cursor.time;
  }

  stay() {
    if (this.isFollowing) this.recording.horizon = Infinity;
    super.stay();
  }

  /** Space pauses and continues the live view or the replay. */
  toggle() {
    if (!this.story) return this.isFollowing ? this.pause() : this.follow();
    if (!this.isPlaying && this.story.isAtEnd) this.story.goTo(0, false);
    this.isPlaying = !this.isPlaying;
    return undefined;
  }

  /** The arrow keys select the previous or the next datagram. */
  step(direction) {
    if (this.story) return direction > 0 ? this.story.goOn() : this.story.goBack();
    const { datagrams } = this.recording;
    const index = this.selected?.isDatagram ? this.selected.index + direction : datagrams.length - 1;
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
    return this.redraw();
  }

  draw() {
    this.isAwaited = false;
    if (!this.recording) return;
    this.drawing.draw(this.cursor, this.selected);
    this.playground.showPanels();
  }
}

class Playground {
  constructor(settings) {
    this.settings = settings;
    this.records = [];
    this.live = new ObservedRecording(settings, { isReplay: false });
    this.panel = new PeerPanel(this.live, (id, action) => this.perform(id, action));
    /** The previous action, which the next one waits for, so that the server sees them in the order of the clicks. */
    this.lastAction = Promise.resolve();
    this.player = new PlaygroundPlayer(this);
    buildPlaygroundPage(this);
    this.listenWhileVisible();
    document.addEventListener("visibilitychange", () => this.listenWhileVisible());
    this.tickedAt = performance.now();
    setInterval(() => this.tick(), FRAME_INTERVAL);
  }

  get showsDetails() { return page["show-details"].ariaPressed === "true"; }

  get isConnected() { return performance.now() - this.heardAt < SERVER_TIMEOUT; }

  // The present -------------------------------------------------------------------------------------------------------

  /** A browser allows only six connections to a server, so a hidden tab must not keep one from the buttons. */
  listenWhileVisible() {
    this.stream?.close();
    if (document.hidden) return;
    this.heardAt = performance.now();
    this.stream = new EventSource("events");
    this.stream.addEventListener("open", () => { this.isNewStream = true; });
    this.stream.addEventListener("records", ({ data }) => this.receive(JSON.parse(data)));
  }

  receive(records) {
    if (!records.length) return;
    this.heardAt = performance.now();
    // A new stream begins with all recent records, which replace the old ones.
    const all = this.isNewStream ? records : [...this.records, ...records];
    this.isNewStream = false;
    this.records = all.filter(({ at }) => at > all.at(-1).at - KEPT_TIME).slice(-KEPT_RECORDS);
    this.hasNewRecords = true;
  }

  tick() {
    const { player, live } = this;
    const now = performance.now();
    const passed = now - this.tickedAt;
    this.tickedAt = now;
    if (!this.records.length || document.hidden) return;
    if (!player.recording) this.showLive();
    if (player.story) player.story.advance(passed);
    if (player.isFollowing && this.isConnected) {
      if (this.hasNewRecords) this.loadLive();
      live.end = Math.max(live.end, this.records.at(-1).at + (now - this.heardAt) * 1000);
      player.scale.cut();
      player.drawing.refresh();
      player.catchUp(passed);
    } else {
      this.showPanels();
    }
  }

  loadLive() {
    this.hasNewRecords = false;
    this.live.load(this.records, this.showsDetails);
  }

  showLive() {
    const { player } = this;
    if (player.isFollowing || !this.records.length) return;
    player.story = undefined;
    this.loadLive();
    player.show(this.live);
    player.catchUp(0);
  }

  // What the viewer does ----------------------------------------------------------------------------------------------

  perform(id, action) {
    this.showLive();
    const headers = { Authorization: `Bearer ${location.hash.slice(1)}` };
    this.lastAction = this.lastAction.then(() => this.request(`peers/${id}/${action}`, { method: "POST", headers }));
  }

  /** Sends a request, and returns its response. If it fails, shows the reason and returns `undefined`. */
  async request(path, options) {
    this.problem = undefined;
    try {
      const response = await fetch(path, options);
      if (response.ok) return response;
      // A conflict only means that a dimmed button was pressed.
      if (response.status !== 409) this.showProblem(await response.text());
    } catch {
      this.showProblem(STOPPED_TEXT);
    }
    return undefined;
  }

  /** Shows a problem in place of the explanation for some milliseconds. */
  showProblem(text, duration = 5000) { this.problem = { text, until: performance.now() + duration }; }

  async replay() {
    const response = await this.request("election");
    if (!response) return;
    this.electionRecords = await response.json();
    const hasLeader = actingLeaderOf(this.live.latestStates) >= 0;
    if (!hasLeader && this.player.isFollowing) {
      this.showProblem("There is no leader now, so the replay shows the previous election.", STEP_DURATION);
    }
    this.startReplay();
  }

  startReplay() {
    const { player } = this;
    const recording = new ObservedRecording(this.settings, { isReplay: true });
    if (this.electionRecords.length) recording.load(this.electionRecords, this.showsDetails);
    const steps = electionSteps(recording);
    if (!steps.length) {
      this.showProblem("The playground has no record of an election. Break the leader to cause one.");
      return;
    }
    player.story = undefined;
    player.show(recording);
    player.story = new Replay(player, recording, steps);
    player.story.frame();
    player.story.goTo(0, false);
    player.isPlaying = true;
    this.showPanels();
    page["passage-on"].focus();
  }

  toggleDetails() {
    if (this.player.story) return this.startReplay();
    this.hasNewRecords = true;
    return this.showLive();
  }

  // The panels --------------------------------------------------------------------------------------------------------

  /** Updates everything outside the picture. */
  showPanels() {
    const { player, player: { recording, cursor, isFollowing, story, selected } } = this;
    if (!recording) return;
    // Live, the panels do not wait for the cursor, so that a click shows its effect at once.
    const states = isFollowing ? recording.latestStates : recording.states(cursor.index);
    this.panel.showStates(states, isFollowing ? recording.end : cursor.time);
    this.panel.showFaults(this.settings.peers.map((id) => this.records.findLast(({ peer }) => peer === id) ?? {}));
    this.showHeadline(states);

    const { text, rule = "" } = this.currentExplanation();
    setWords(page.passage, text);
    setWords(page.rule, rule);
    page.story.classList.toggle("problem", text === this.problem?.text);
    showDatagram(selected?.isDatagram ? selected.text : "");

    document.body.dataset.mode = story ? "replay" : isFollowing ? "live" : "paused";
    if (!story) return;
    setWords(page["replay-position"], `${story.position + 1} of ${story.steps.length}`);
    setWords(page["replay-play"], player.isPlaying ? "Pause" : "Play");
  }

  showHeadline(states) {
    const { isFollowing, story, recording } = this.player;
    const leader = actingLeaderOf(states);
    const { term, fault } = states[leader] ?? {};
    let headline = leader < 0 ? "No leader" : `Peer ${recording.peers[leader]} leads term ${term}`;
    if (fault) headline += ", but is cut off";
    if (story) headline = `Replay: ${headline}`;
    else if (!this.isConnected) headline = "Not connected";
    else if (!isFollowing) headline = `Paused: ${headline}`;
    setWords(page.title, headline);
    const tone = leader < 0 ? "bad" : fault ? "warning" : "good";
    page.headline.dataset.tone = story || this.isConnected ? tone : "unknown";
    if (page.lanes.ariaLabel !== headline) page.lanes.ariaLabel = headline;
  }

  currentExplanation() {
    const { recording, selected, isFollowing } = this.player;
    if (performance.now() < this.problem?.until) return this.problem;
    if (selected) return selected.isDatagram ? explainDatagram(recording, selected) : explainEvent(recording, selected);
    if (!this.isConnected) return { text: STOPPED_TEXT };
    if (isFollowing) return explainPresent(recording);
    return { text: "The picture is paused, but the cluster keeps running. Click an arrow to read its datagram." };
  }
}

/** Shows a datagram's JSON exactly as it was sent, and stresses the call over the envelope before it. */
function showDatagram(text) {
  page.datagram.hidden = !text;
  if (text === page.datagram.textContent) return;
  const call = Math.max(0, text.indexOf('"rpc":'));
  page.datagram.replaceChildren(text.slice(0, call), element("b", {}, text.slice(call)));
}
