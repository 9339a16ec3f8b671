/* A peer's row of log entries. */

/** How many entries a row has room for, as in playground.css. ObservedLogs.swift sends as many. */
const LOG_COLUMNS = 4;

/** Returns what an entry holds, or an empty string if it comes from a client other than the playground. */
function entryName({ write, isEmpty }) { return write ? `x=${write}` : isEmpty ? "empty" : ""; }

class LogRow {
  constructor(id) {
    this.id = id;
    // Safari drops the role of a list without bullets.
    this.list = element("ol", { "role": "list", "aria-label": `Log of peer ${id}` });
    this.caption = element("p");
    this.element = element("div", { class: "log-row" }, this.list, this.caption);
  }

  /** Shows the end of a log. `lastIndex` is the end of the longest log, and `replaced` is as for `showLogs`. */
  show({ entries, commit }, lastIndex, replaced) {
    const ownLastIndex = entries.at(-1)?.index ?? 0;
    const replacedNumber = replaced?.replacedOn.includes(this.id) && replaced.number;
    const contents = JSON.stringify([entries, commit, lastIndex, replacedNumber]);
    if (contents === this.contents) return;
    this.contents = contents;

    // Entries with the same index stand below each other, unless this log is too far behind for that.
    const endIndex = ownLastIndex > lastIndex - LOG_COLUMNS ? lastIndex : ownLastIndex;
    const firstIndex = Math.max(1, endIndex - LOG_COLUMNS + 1);
    this.list.replaceChildren(...entries.filter(({ index }) => index >= firstIndex)
      .map((entry) => entryElement(entry, entry.index <= commit, entry.index - firstIndex + 1)));
    this.caption.className = replacedNumber || commit < ownLastIndex ? "notable" : "";
    if (replacedNumber) {
      this.caption.replaceChildren(element("s", {}, `x=${replacedNumber}`), " was replaced");
    } else {
      this.caption.textContent = describeLog(ownLastIndex, commit);
    }
  }
}

function entryElement(entry, isCommitted, column) {
  const { index, term } = entry;
  const name = `entry ${index}, term ${term}, ${isCommitted ? "committed" : "not committed"}`;
  const content = element(entry.isEmpty ? "i" : "b", {}, entryName(entry) || "…");
  const item = element("li", { "aria-label": name, "title": name, "class": isCommitted && "committed" },
    element("span", { class: "index" }, `${index}${isCommitted ? " ✓" : ""}`),
    element("span", { class: "entry-box" }, content, `term ${term}`));
  item.style.gridColumn = column;
  item.style.setProperty("--term-colour", `var(--term-${1 + ((term - 1) % 7)})`);
  return item;
}

function describeLog(lastIndex, commit) {
  if (!lastIndex) return "log: no entries yet";
  if (commit >= lastIndex) return `committed up to entry ${lastIndex}`;
  if (commit + 1 === lastIndex) return `entry ${lastIndex} is not committed`;
  return `not committed: ${commit + 1} to ${lastIndex}`;
}
