"use strict";

/* Puts the page together: recorded runs with their story, a live cluster, or the playground. */

const page = Object.fromEntries([...document.querySelectorAll("[id]")].map((one) => [one.id, one]));
const data = JSON.parse(page.data.textContent || "null") ?? {};

function startRecorded() {
  const passages = data.passages ?? [];
  const recordings = data.recordings.map((json, place) => new Recording({
    ...json, sights: passages.filter((one) => one.recording === place).flatMap((one) => one.sights),
  }));
  const player = new Player(page);
  if (recordings[0].isPlain) player.offerDetails();
  const tabs = recordings.map((recording, place) => element("button", {
    type: "button", "aria-pressed": "false", onclick: () => (
      passages.length ? player.story.tell(passages.findIndex((one) => one.recording === place)) : turnTo(place)),
  }, recording.title));
  page.tabs.append(...tabs);
  page.tabs.hidden = tabs.length < 2;

  /** Shows one of the runs, unless it is there already. */
  function turnTo(place) {
    if (player.recording === recordings[place]) return;
    tabs.forEach((tab, other) => tab.setAttribute("aria-pressed", other === place));
    const recording = recordings[place];
    player.show(recording);
    page.source.replaceChildren(...(recording.command
      ? ["The same run again: ", element("code", {}, recording.command)] : []));
  }

  document.title = data.title ?? recordings[0].title;
  page.title.textContent = document.title;
  page.subtitle.textContent = data.introduction
    ?? "A recorded run. Play it, step through it with the arrow keys, or click anything for the reasons.";
  if (passages.length) new Story(data, recordings, turnTo, player).tell((location.hash.slice(1) || 1) - 1);
  else turnTo(0);
  return player;
}

// Light and dark, and paper -------------------------------------------------------------------------

/** What the browser remembers for this page, where it lets a page do that. */
function remembered(name, value) {
  try {
    if (value !== undefined) localStorage.setItem(name, value);
    return localStorage.getItem(name);
  } catch { return null; }
}

const darkness = matchMedia("(prefers-color-scheme: dark)");

/** Shows what was chosen, or else what the system has. */
function showTheme(name = remembered("theme") || (darkness.matches ? "dark" : "light")) {
  document.documentElement.dataset.theme = name;
  page.theme.textContent = name === "dark" ? "Light" : "Dark";
  if (!window.player) return;
  for (const brush of [window.player.drawing, window.player.drawing.overview]) brush.readColours();
  window.player.layOut();
  window.player.draw();
}

darkness.addEventListener("change", () => showTheme());
page.theme.addEventListener("click", () => {
  const isDark = document.documentElement.dataset.theme !== "dark";
  remembered("theme", isDark === darkness.matches ? "" : isDark ? "dark" : "light");
  showTheme();
});
showTheme();

for (const [moment, theme] of [["beforeprint", "light"], ["afterprint", undefined]]) {
  addEventListener(moment, () => {
    document.body.classList.toggle("printed", moment === "beforeprint");
    showTheme(theme);
  });
}

// Help ----------------------------------------------------------------------------------------------

page["help-button"].addEventListener("click", () => {
  page.help.showModal();
  drawLegend();
});

// Only the page that raftplay serves has the playground's scripts.
if (data.playground) window.player = new Playground(data.playground).player;
else window.player = data.live ? new LiveCluster(data.live).player : startRecorded();
