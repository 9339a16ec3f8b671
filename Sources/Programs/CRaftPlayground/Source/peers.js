/* The panel beside the lanes, which has a row for each peer: its role, its timer or lease, buttons and log. */

/** For each fault, the text on its button, what the peer is then, and what the button does. */
const FAULT_WORDS = {
  "kill": { button: "Kill", state: "killed", help: "kill -9 the process. Its guard survives, and tells a follower." },
  "power-off": { button: "Power off", state: "powered off", help: "Kill the process and its guard. Nobody is told." },
  "freeze": { button: "Freeze", state: "frozen", help: "kill -STOP the process, as if it hung." },
  "cut-off": { button: "Cut off", state: "cut off", help: "Drop all its datagrams. The process keeps running." },
};

class PeerRow {
  /** `perform` is called with the path of an action. */
  constructor(id, { peers, timeout }, perform) {
    this.size = peers.length;
    this.longestTimeout = timeout[1];
    this.fault = null;
    this.role = element("span", { class: "role" });
    this.bar = element("span");
    this.gaugeText = element("span");
    this.gauge = element("div", { class: "gauge" }, element("span", { class: "bar" }, this.bar), this.gaugeText);
    const actions = { ...FAULT_WORDS, restore: { button: "Restore", help: "Undo the fault." } };
    this.buttons = Object.entries(actions).map(([action, { button, help }]) => element("button", {
      "type": "button", "aria-label": `${button} peer ${id}`, "title": help, "data-action": action,
      "hidden": action === "restore",
      // The second half of a double click would hit the button that has taken this one's place.
      "onclick": ({ detail: clicks }) => clicks < 2 && perform(`peers/${id}/${action}`),
    }, button));
    this.log = new LogRow(id);
    this.element = element("div", { class: "peer-row" },
      element("div", { "class": "peer-state", "role": "group", "aria-label": `Peer ${id}` },
        element("div", {}, element("b", {}, `Peer ${id}`), " ", this.role), this.gauge,
        element("div", { class: "actions" }, ...this.buttons)),
      this.log.element);
  }

  /** Shows the peer's state at a time. `isRacing` says whether its timer is running down towards an election, and
      `isFirst` whether it will run out before all others. */
  showState(state, time, { isRacing, isFirst }) {
    const { fault, process, role, term, lease, timer, votes, isInMinority } = state;
    const isRunning = process === "running";
    const condition = FAULT_WORDS[fault]?.state
      ?? (process === "away" ? "does not answer" : isInMinority && "minority");
    const words = [condition, isRunning && `${role} in term ${term}`];
    setWords(this.role, words.filter(Boolean).join(", "));
    this.element.dataset.look = condition ? "fault" : role;

    const remaining = Math.max(0, timer - time);
    if (isRunning && role === "leader") {
      this.showGauge("lease", lease ? 1 : 0, lease ? "holds the lease" : "has no lease");
    } else if (votes) {
      this.showGauge("urgent", votes.granted.length / this.size, `has ${votes.granted.length} of ${this.size} votes`);
    } else if (isAskingForPreVotes(state, time)) {
      this.showGauge("urgent", remaining / this.longestTimeout, "asks for pre-votes");
    } else if (isRunning && timer !== null) {
      const seconds = isRacing ? (remaining / 1e6).toFixed(1) : Math.ceil(remaining / 1e6);
      const countdown = `times out ${isFirst ? "first, " : ""}in ${seconds} s`;
      const text = remaining > 0 ? countdown : "has timed out";
      this.showGauge(isFirst ? "urgent" : "timer", remaining / this.longestTimeout, text);
    } else {
      this.showGauge("none", 0, "");
    }
  }

  showGauge(kind, share, text) {
    this.gauge.dataset.kind = kind;
    this.bar.style.width = `${(100 * Math.min(1, share)).toFixed(1)}%`;
    setWords(this.gaugeText, text);
  }

  /** Shows only the buttons that apply now. If one of the others had the focus, the button that undoes it gets it. */
  showFault(fault) {
    if (fault === this.fault) return;
    const hadFocus = this.buttons.includes(document.activeElement);
    for (const button of this.buttons) button.hidden = (button.dataset.action === "restore") !== Boolean(fault);
    const undo = this.buttons.find(({ dataset }) => dataset.action === (fault ? "restore" : this.fault));
    if (hadFocus) undo?.focus({ preventScroll: true });
    this.fault = fault;
  }
}

class PeerPanel {
  constructor(recording, perform) {
    this.rows = recording.peers.map((id) => new PeerRow(id, recording, perform));
    this.experiments = new ExperimentButtons(perform);
    this.element = element("div", { id: "peers" }, this.experiments.element, ...this.rows.map((row) => row.element));
  }

  /** Shows the states of the peers at a time, which may be in the past. */
  showStates(states, time) {
    // While a leader can be reached, its next heartbeat resets the timers, so it does not matter which is the shortest.
    // Once there is a candidate, no other peer can be the first.
    const hasCandidate = states.some(({ role }, peer) => role === "candidate" && reachesMajority(states, peer));
    const isRaceOpen = !hasReachableLeader(states) && !hasCandidate;
    const isRacing = (peer) => isRaceOpen && reachesMajority(states, peer) && states[peer].timer !== null;
    const deadlines = states.map(({ timer }, peer) => (isRacing(peer) ? timer : Infinity));
    const first = deadlines.indexOf(Math.min(...deadlines));
    states.forEach((state, peer) => {
      this.rows[peer].showState(state, time, { isRacing: isRacing(peer), isFirst: isRacing(peer) && peer === first });
    });
    const walls = wallsOf(states);
    this.rows.forEach((row, lane) => row.element.classList.toggle("below-wall", walls.includes(lane)));
  }

  /** Shows the peers' logs. `replaced` is a write whose entry was replaced on some peers, or `undefined`. */
  showLogs(logs, replaced) {
    logs.forEach((log, peer) => this.rows[peer].log.show(log, logs, replaced));
  }

  /** Adjusts the buttons, which always act on the present. */
  showFaults(states) {
    states.forEach(({ fault }, peer) => this.rows[peer].showFault(fault));
  }
}
