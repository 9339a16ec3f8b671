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
    this.role = element("span", { class: "role" });
    this.bar = element("span");
    this.gaugeText = element("span");
    this.gauge = element("div", { class: "gauge" }, element("span", { class: "bar" }, this.bar), this.gaugeText);
    const actions = { ...FAULT_WORDS, restore: { button: "Restore", help: "Undo the fault." } };
    this.buttons = Object.entries(actions).map(([action, { button, help }]) => element("button", {
      "type": "button", "aria-label": `${button} peer ${id}`, "title": help, "data-action": action,
      "onclick": () => perform(`peers/${id}/${action}`),
    }, button));
    this.log = new LogRow(id);
    this.element = element("div", { class: "peer-row" },
      element("div", { "class": "peer-state", "role": "group", "aria-label": `Peer ${id}` },
        element("div", {}, element("b", {}, `Peer ${id}`), " ", this.role), this.gauge,
        element("div", { class: "actions" }, ...this.buttons)),
      this.log.element);
  }

  /** Shows the peer's state at a time. `isFirst` says whether its timer will run out before all others. */
  showState(state, time, isFirst) {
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
      const countdown = `times out ${isFirst ? "first, " : ""}in ${(remaining / 1e6).toFixed(1)} s`;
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

  /** Dims the buttons that do not apply now. They are not disabled, because they would lose the keyboard's focus. */
  showFault(fault) {
    for (const button of this.buttons) {
      const applies = (button.dataset.action === "restore") === Boolean(fault);
      button.setAttribute("aria-disabled", !applies);
    }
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
    // A peer with a fault or in a minority cannot be elected, so it is not in the race.
    const deadlines = states.map(({ fault, isInMinority, timer }) => (
      fault || isInMinority || timer === null ? Infinity : timer));
    const first = deadlines.indexOf(Math.min(...deadlines));
    const isFirst = (peer) => peer === first && deadlines[peer] < Infinity;
    states.forEach((state, peer) => this.rows[peer].showState(state, time, isFirst(peer)));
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
