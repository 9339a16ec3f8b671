/* Rearranges the lessons' page for the playground, and adds the elements that only the playground has. */

/** The meaning of each sign, bar and arrow, under its name in the lessons' legend. */
const PLAYGROUND_LEGEND = {
  leader: "is the leader", candidate: "is a candidate", follower: "is a follower", paused: "is frozen", down: "is down",
  lease: "holds the lease", timer: "its election timer runs down",
  stand: "starts an election", yes: "grants its vote", lead: "wins an election", fall: "steps down",
  crash: "is killed or powered off", pause: "is frozen from here on", cut: "is cut off", start: "is restored",
  heartbeat: "a heartbeat, or entries", vote: "a RequestVote", reply: "a reply, which has an open head",
  preVote: "a pre-vote", transfer: "a TimeoutNow", lost: "the datagram is lost",
  ballots: "a candidate’s votes: yes, no, and none yet",
};

const PLAYGROUND_KEYS = {
  "Tab, Enter": "reach and press any button",
  "← →": "select the previous or the next message, and show its JSON",
  "Space": "pause or continue, unless a button has the focus",
};

const PLAYGROUND_NOTES = {
  "The picture.": "Time runs from left to right, and is stretched at each arrow. A thick line between two lanes is a "
    + "split of the network.",
  "The logs.": "Each box is an entry, with its index above it and its term inside. A box gets its ✓ when that "
    + "peer knows that the entry is committed. A follower learns of a commit from the next heartbeat.",
  "Random timeouts.": "Each follower draws a new timeout between 3.3 and 5 s at every heartbeat. If all timeouts were "
    + "equal, the followers would become candidates together and split the vote, again and again. Unlike in the "
    + "paper, followers that know that the leader is gone do not wait for these timers. They take turns in a fixed "
    + "order, about 10 ms apart (election slots). After a tie, the candidates wait for a new random time.",
};

/** Creates an element, and makes it known under its id like those of the HTML file. */
function addToPage(name, id, attributes, ...children) {
  page[id] = element(name, { id, ...attributes }, ...children);
  return page[id];
}

function buildPlaygroundPage(playground) {
  document.body.classList.add("playground", "brief");
  document.body.dataset.mode = "live";
  document.title = "Raft playground";
  buildHeader(playground);
  buildExplanation(playground);
  page.peers = playground.panel.element;
  page["lanes-box"].after(page.peers);
  page.lanes.after(addToPage("p", "behind", {}));
  buildFooter(playground.settings);
  buildHelp();
  addEventListener("resize", () => playground.player.layOut());
}

function buildHeader(playground) {
  // The headline is the page's only status, so that a screen reader announces each change of leader.
  page.news.remove();
  page.title.setAttribute("role", "status");
  page.title.textContent = "Connecting…";
  page["help-button"].title = "What the buttons, keys and signs mean";
  const toggleDetails = ({ target }) => {
    target.ariaPressed = String(target.ariaPressed !== "true");
    playground.toggleDetails();
  };
  page.details.before(
    addToPage("button", "pause", { type: "button", onclick: () => playground.togglePause() }, "Pause"),
    addToPage("button", "replay", { type: "button", onclick: () => playground.replay() }, "Replay this election"),
    addToPage("button", "show-details", {
      "type": "button", "title": "Also show pre-votes and probes, and count repeated messages", "aria-pressed": "false",
      "onclick": toggleDetails,
    }, "Details"));
}

function buildExplanation({ player }) {
  page.story.hidden = false;
  page.story.ariaLabel = "What just happened";
  page.passage.after(addToPage("p", "rule", { class: "quiet" }));
  page["passage-back"].ariaLabel = "Previous step";
  page["passage-back"].title = "Previous step (←)";
  page["passage-on"].title = "Next step (→)";
  page["passage-back"].addEventListener("click", () => player.story.goBack());
  page["passage-on"].addEventListener("click", () => player.story.goOn());
  page.story.append(addToPage("pre", "datagram", { "hidden": true, "tabindex": "0", "aria-label": "The datagram" }));
  // These lines are outside the live region, so that a screen reader announces only the newest sentence.
  const lines = Array.from({ length: EARLIER_COUNT }, () => element("li"));
  page.story.append(addToPage("ul", "earlier", { "role": "list", "aria-label": "Earlier sentences" }, ...lines));
  page.headline.after(addToPage("div", "replay-controls", { "role": "group", "aria-label": "Replay" },
    addToPage("span", "replay-position", { class: "quiet" }), page["passage-back"],
    addToPage("button", "replay-play", { type: "button", onclick: () => player.toggle() }, "Pause"),
    page["passage-on"]));
}

function buildFooter({ hasLessons }) {
  const lessons = hasLessons
    ? [element("a", { href: "lessons/index.html", target: "_blank" }, "Lessons about Raft")]
    : ["For lessons, run ", element("code", {}, "swift run raftsim --stories lessons"), " and reload."];
  page.source.append(
    element("span", {}, "Click an arrow to read it. Time is not to scale. Figure 2 is in the Raft paper."),
    element("span", {}, ...lessons));
}

function buildHelp() {
  LEGEND.splice(0, LEGEND.length, ...Object.entries(PLAYGROUND_LEGEND));
  const keys = Object.entries(PLAYGROUND_KEYS).flatMap(([key, effect]) => (
    [element("dt", {}, element("kbd", {}, key)), element("dd", {}, effect)]));
  const buttons = Object.values({ ...FAULT_WORDS, ...EXPERIMENT_WORDS }).flatMap(({ button, help }) => (
    [element("dt", {}, element("b", {}, button)), element("dd", {}, help)]));
  page.help.querySelector(".keys").replaceChildren(...buttons, ...keys);
  page.letters.closest("p").before(...Object.entries(PLAYGROUND_NOTES).map(([subject, text]) => (
    element("p", { class: "note" }, element("b", {}, subject), " ", text))));
  // Otherwise the focus on Close would scroll a small window to the end of the help.
  Object.assign(page["help-title"], { tabIndex: -1, autofocus: true });
  // The letter keys of a lesson zoom and fold, which the playground does not offer.
  page.letters.checked = false;
  page.letters.closest("p").hidden = true;
}
