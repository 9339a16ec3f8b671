/* The playground's page: it listens to the server, keeps the picture moving, and sends the viewer's actions.

   The page has three modes. Live, the picture follows the present. Paused, the picture and the sentences stand still
   while the peers run on. A replay shows the latest election from a recording of its own. */

/** How far back the page keeps the server's records, and the most that it keeps. */
const KEPT_TIME = 20e6;
const KEPT_RECORDS = 3000;

/** The time between two frames, in milliseconds. */
const FRAME_INTERVAL = 33;

class Playground {
  constructor(settings) {
    this.settings = settings;
    this.records = [];
    this.live = new ObservedRecording(settings, { isReplay: false });
    this.panel = new PeerPanel(this.live, (path) => this.perform(path));
    this.slowMotion = new SlowMotion(this.live);
    this.narration = new Narration();
    this.player = new PlaygroundPlayer(this);
    buildPlaygroundPage(this);
    this.connection = new Connection(settings.run, (records, isNewStream) => this.receive(records, isNewStream));
    this.tickedAt = performance.now();
    setInterval(() => this.tick(), FRAME_INTERVAL);
  }

  get showsDetails() { return page["show-details"].ariaPressed === "true"; }

  // The present -------------------------------------------------------------------------------------------------------

  receive(records, isNewStream) {
    // A new stream begins with all recent records, which replace the old ones.
    const all = isNewStream ? records : [...this.records, ...records];
    this.records = all.filter(({ at }) => at > all.at(-1).at - KEPT_TIME).slice(-KEPT_RECORDS);
    this.hasNewRecords = true;
  }

  tick() {
    const { player, live, connection } = this;
    const now = performance.now();
    const passed = now - this.tickedAt;
    this.tickedAt = now;
    if (document.hidden) return;
    if (!this.records.length) {
      setWords(page.title, connection.problem?.headline ?? "Connecting…");
      this.showExplanation({ text: connection.problem?.text ?? "" });
      return;
    }
    if (!player.recording) this.showLive();
    if (player.story) player.story.advance(passed);
    if (player.isFollowing && !connection.problem) {
      if (this.hasNewRecords) this.loadLive();
      live.end = Math.max(live.end, this.records.at(-1).at + (now - connection.heardAt) * 1000);
      player.scale.cut();
      player.drawing.refresh();
      player.catchUp(passed);
      this.narrate();
    } else {
      this.slowMotion.stop();
      this.showPanels();
    }
  }

  loadLive() {
    this.hasNewRecords = false;
    this.loadedRecords = this.records;
    this.live.load(this.records, this.showsDetails);
    this.slowMotion.update();
  }

  showLive() {
    const { player } = this;
    if (player.isFollowing || !this.records.length) return;
    player.story = undefined;
    this.loadLive();
    player.show(this.live);
    player.catchUp(0);
    this.narrate();
  }

  /** The moment that the live view's sentence and logs describe. */
  get narratedTime() { return this.slowMotion.write ? this.player.cursor.time : this.live.end; }

  narrate() {
    const { narration, slowMotion, narratedTime: time } = this;
    if (narration.current && slowMotion.isBeforeStep(time)) return;
    narration.add(slowMotion.facts(time) ?? presentFacts(this.live), time);
  }

  // What the viewer does ----------------------------------------------------------------------------------------------

  async perform(path) {
    this.showLive();
    this.slowMotion.stop();
    this.problem = undefined;
    const { problem } = await this.connection.request("POST", path);
    if (problem) this.showProblem(problem);
  }

  /** Shows a problem in place of the explanation for some milliseconds. */
  showProblem(text, duration = Math.max(5000, readingTime(text))) {
    this.problem = { text, until: performance.now() + duration };
  }

  get currentProblem() { return performance.now() < this.problem?.until ? this.problem : undefined; }

  togglePause() {
    if (this.player.isFollowing) this.player.hold();
    else this.showLive();
    this.showPanels();
  }

  async replay() {
    const { problem, text } = await this.connection.request("GET", "election");
    this.problem = undefined;
    if (problem) {
      this.showProblem(problem);
      return;
    }
    this.electionRecords = JSON.parse(text);
    const hasLeader = actingLeaderOf(this.live.latestStates) >= 0;
    if (!hasLeader && this.player.isFollowing) {
      const notice = "There is no new leader yet, so the replay shows the previous election.";
      this.showProblem(notice, readingTime(notice));
    }
    this.startReplay();
  }

  startReplay() {
    const { player } = this;
    const recording = new ObservedRecording(this.settings, { isReplay: true });
    if (this.electionRecords.length) recording.load(this.electionRecords, this.showsDetails);
    const steps = electionSteps(recording);
    if (!steps.length) {
      this.showProblem("The playground has no complete record of the last election. Break the leader to cause one.");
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
    const { story, recording, isFollowing } = this.player;
    this.hasNewRecords = true;
    if (story) this.startReplay();
    else if (recording && !isFollowing) this.reloadPaused();
  }

  /** Draws the paused moment again from the same records, which the present may have left behind long ago. */
  reloadPaused() {
    const { player } = this;
    this.live.load(this.loadedRecords, this.showsDetails);
    player.scale.cut();
    player.drawing.refresh();
    player.selected = undefined;
    player.moveTo(player.cursor.time);
    player.hold();
  }

  // The panels --------------------------------------------------------------------------------------------------------

  /** Updates everything outside the picture. */
  showPanels() {
    const { recording, cursor, isFollowing, story, selected } = this.player;
    if (!recording) return;
    // Live, the panels do not wait for the cursor, so that a click shows its effect at once.
    const states = isFollowing ? recording.latestStates : recording.states(cursor.index);
    this.panel.showStates(states, isFollowing ? recording.end : cursor.time);
    this.panel.showFaults(this.settings.peers.map((id) => this.records.findLast(({ peer }) => peer === id) ?? {}));
    this.panel.experiments.show(this.records.findLast(({ experiments }) => experiments)?.experiments);
    const explanation = this.currentExplanation();
    this.showExplanation(explanation);
    showEarlier(story ? story.earlierExplanations : this.narration.before(explanation));
    const logs = recording.logsAt(isFollowing ? this.narratedTime : cursor.time);
    this.panel.showLogs(logs, this.shownFacts?.kind === "writeReplaced" ? this.shownFacts : undefined);
    this.showHeadline(states);
    showDatagram(selected?.isDatagram ? selected.text : "");
    this.showMode();
  }

  showMode() {
    const { player, player: { cursor, isFollowing, story } } = this;
    setWords(page.pause, isFollowing ? "Pause" : "Back to live");
    page.pause.classList.toggle("primary", !isFollowing);
    const isBehind = !isFollowing && !story && !this.connection.problem;
    setWords(page.behind, isBehind ? behindWords(this.records.at(-1).at - cursor.time) : "");
    document.body.dataset.mode = story ? "replay" : isFollowing ? "live" : "paused";
    if (!story) return;
    setWords(page["replay-position"], `${story.position + 1} of ${story.steps.length}`);
    setWords(page["replay-play"], player.isPlaying ? "Pause" : "Play");
  }

  showHeadline(states) {
    const { isFollowing, story, recording } = this.player;
    const { problem } = this.connection;
    const leader = leaderByRole(states);
    const { term, fault, isInMinority } = states[leader] ?? {};
    let headline = leader < 0 ? "No leader" : `Peer ${recording.peers[leader]} leads term ${term}`;
    if (fault) headline += ", but is cut off";
    else if (isInMinority) headline += ", but is in the minority";
    if (story) headline = `Replay: ${headline}`;
    else if (problem) headline = problem.headline;
    else if (!isFollowing) headline = `Paused: ${headline}`;
    setWords(page.title, headline);
    const tone = leader < 0 ? "bad" : fault || isInMinority ? "warning" : "good";
    page.headline.dataset.tone = story || !problem ? tone : "unknown";
    if (page.lanes.ariaLabel !== headline) page.lanes.ariaLabel = headline;
  }

  showExplanation({ text, rule = "", facts }) {
    /** The facts behind the sentence on the page, or `undefined` if that is not about the cluster. */
    this.shownFacts = facts;
    setWords(page.passage, text);
    setWords(page.rule, rule);
    page.story.classList.toggle("problem", [this.problem?.text, this.connection.problem?.text].includes(text));
    page.replay.classList.toggle("primary", facts?.kind === "tied");
  }

  currentExplanation() {
    const { recording, cursor, selected, isFollowing } = this.player;
    if (this.currentProblem) return this.problem;
    if (selected) return explainItem(recording, selected);
    if (this.connection.problem) return this.connection.problem;
    if (isFollowing || cursor.time >= this.narration.since) return this.narration.current;
    return { text: "The cursor is at an earlier moment. Click an arrow to read its datagram." };
  }
}

/** `lag` is in microseconds. */
function behindWords(lag) {
  const seconds = Math.max(1, Math.round(lag / 1e6));
  const duration = seconds < 60 ? `${seconds} s` : `${Math.floor(seconds / 60)} min`;
  return `The peers keep running. This picture is ${duration} behind.`;
}

/** Shows some explanations below the current one, with the newest on top. */
function showEarlier(explanations) {
  [...page.earlier.children].forEach((line, age) => setWords(line, explanations.at(-1 - age)?.text ?? ""));
}

/** Shows a datagram's JSON exactly as it was sent, and stresses the call over the envelope before it. */
function showDatagram(text) {
  page.datagram.hidden = !text;
  if (text === page.datagram.textContent) return;
  const call = Math.max(0, text.indexOf('"rpc":'));
  page.datagram.replaceChildren(text.slice(0, call), element("b", {}, text.slice(call)));
}
