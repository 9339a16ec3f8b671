/* The buttons that act on the whole cluster. */

/** For each experiment, the text on its button and what it does. */
const EXPERIMENT_WORDS = {
  "write": { button: "Write", help: "Ask the leader to set x to the next number." },
  "split": { button: "Split the network", help: "Put the leader in a minority, and write on both sides." },
  "heal": { button: "Heal the network", help: "End the split." },
  "split-vote": { button: "Split vote", help: "Cut off the leader, and arrange a tie between two candidates." },
};

class ExperimentButtons {
  /** `perform` is called with the path of an action. */
  constructor(perform) {
    this.buttons = Object.entries(EXPERIMENT_WORDS).map(([action, { button }]) => element("button", {
      "type": "button", "data-action": action, "onclick": () => perform(`cluster/${action}`),
    }, button));
    this.element = element("div", {
      "id": "experiments", "class": "actions", "role": "group", "aria-label": "The whole cluster",
    }, ...this.buttons);
  }

  /** Dims the buttons that cannot work now. Such a button says why in its tooltip, and when it is pressed. */
  show({ blockers } = { blockers: {} }) {
    for (const button of this.buttons) {
      const { action } = button.dataset;
      const title = blockers[action] ?? EXPERIMENT_WORDS[action].help;
      if (button.title === title) continue;
      button.title = title;
      button.setAttribute("aria-disabled", Boolean(blockers[action]));
    }
  }
}
