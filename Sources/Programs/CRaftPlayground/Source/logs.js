/* A peer's row of log entries. */

/** How many entries a row has room for, as in playground.css. ObservedLogs.swift sends as many. */
const LOG_COLUMNS = 4;

/** Returns what an entry holds, or an empty string if it comes from a client other than the playground. */
function entryName({ write, isEmpty }) { return write ? `x=${write}` : isEmpty ? "empty" : ""; }

function lastIndexOf({ entries }) { return entries.at(-1)?.index ?? 0; }

/** Returns whether an entry of one peer's `log` is committed, and who knows that:

    - "known": the peer knows that it is committed.
    - "unknownHere": it is committed, but the peer has not heard that yet, or has forgotten it in a restart.
    - "onMajority": no peer has reported its commit, but a leader may have committed it just before it died.
    - "uncommitted": it is certainly not committed, because no majority has it. */
function commitStatus({ index, term }, log, logs) {
  if (index <= log.commit) return "known";
  const copies = logs.flatMap(({ entries }) => entries.filter((one) => one.index === index && one.term === term));
  if (copies.some(({ isCommitted }) => isCommitted)) return "unknownHere";
  return copies.length >= majorityOf(logs.length) ? "onMajority" : "uncommitted";
}

class LogRow {
  constructor(id) {
    this.id = id;
    // Safari drops the role of a list without bullets.
    this.list = element("ol", { "role": "list", "aria-label": `Log of peer ${id}` });
    this.caption = element("p");
    this.element = element("div", { class: "log-row" }, this.list, this.caption);
  }

  /** Shows the end of this peer's `log`, given the `logs` of all peers. `replaced` is as for `showLogs`. */
  show(log, logs, replaced) {
    const ownLastIndex = lastIndexOf(log);
    const lastIndex = Math.max(...logs.map(lastIndexOf));
    const entries = log.entries.map((entry) => ({ ...entry, status: commitStatus(entry, log, logs) }));
    const replacedNumber = replaced?.replacedOn.includes(this.id) && replaced.number;
    const contents = JSON.stringify([entries, lastIndex, replacedNumber]);
    if (contents === this.contents) return;
    this.contents = contents;

    // Entries with the same index stand below each other, unless this log is too far behind for that.
    const endIndex = ownLastIndex > lastIndex - LOG_COLUMNS ? lastIndex : ownLastIndex;
    const firstIndex = Math.max(1, endIndex - LOG_COLUMNS + 1);
    this.list.replaceChildren(...entries.filter(({ index }) => index >= firstIndex)
      .map((entry) => entryElement(entry, entry.index - firstIndex + 1)));
    const hasUncommitted = entries.at(-1)?.status === "uncommitted";
    this.caption.className = replacedNumber || hasUncommitted ? "notable" : "";
    if (replacedNumber) {
      this.caption.replaceChildren(element("s", {}, `x=${replacedNumber}`), " was replaced");
    } else if (lastIndex) {
      this.caption.textContent = describeLog(entries);
    } else {
      this.caption.textContent = this.id === 1 ? "all logs are empty" : "";
    }
  }
}

function entryElement(entry, column) {
  const { index, term, status } = entry;
  // The box shows the peer's own commit index. The title and the name add what the peer does not know.
  const isCommitted = status === "known";
  const title = isCommitted ? `entry ${index} is committed` : describeLog([entry]);
  const state = { known: "committed", uncommitted: "not committed" }[status] ?? title;
  const name = `entry ${index}, term ${term}, ${state}`;
  const content = element(entry.isEmpty ? "i" : "b", {}, entryName(entry) || "…");
  const item = element("li", { "aria-label": name, title, "class": isCommitted && "committed" },
    element("span", { class: "index" }, `${index}${isCommitted ? " ✓" : ""}`),
    element("span", { class: "entry-box" }, content, `term ${term}`));
  item.style.gridColumn = column;
  item.style.setProperty("--term-colour", `var(--term-${1 + ((term - 1) % 7)})`);
  return item;
}

/** Returns the caption for the entries of a row, each of which has its `status`. */
function describeLog(entries) {
  if (!entries.length) return "the log is empty";
  const { index, status } = entries.at(-1);
  if (status === "known") return `committed up to entry ${index}`;
  if (status === "unknownHere") return `does not know yet that entry ${index} is committed`;
  if (status === "onMajority") return `does not know yet whether entry ${index} is committed`;
  const first = entries.find((entry) => entry.status === "uncommitted").index;
  return first === index ? `entry ${index} is not committed` : `not committed: ${first} to ${index}`;
}
