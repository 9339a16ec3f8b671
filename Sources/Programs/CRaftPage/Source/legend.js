"use strict";

/* Everything that the lanes show, drawn as it is there, with its meaning. */

const LEGEND = [
  ["lead", "has won an election, and leads"], ["stand", "starts an election"], ["fall", "no longer leads"],
  ["yes", "votes for another peer, or learns of a commit"], ["no", "refuses, or loses"], ["ask", "asks for pre-votes"],
  ["doubt", "misses a heartbeat, or suspects the leader"], ["command", "takes a command"],
  ["crash", "is killed, loses its power or its disk, or does not answer"], ["pause", "is stopped"],
  ["start", "starts, or goes on"], ["cut", "a link fails"], ["note", "anything else that a peer says"],
  ["leader", "leads"], ["candidate", "is a candidate"], ["follower", "follows"], ["paused", "stands still"],
  ["replaced", "live: its last answer says that it leads, but a later term has a leader"],
  ["down", "is down, or does not answer"], ["lease", "holds the lease"], ["doubtful", "a lease that may still run: its holder is silent, dead or deposed"],
  ["join", "live: becomes a member"], ["leave", "live: is no longer a member"], ["outside", "live: is no member, so its vote does not count"],
  ["warming", "live: its standby is warming"], ["ready", "live: its standby is ready to take over"],
  ["timer", "its election timer runs down"], ["term", "its term: a step up is a new one"],
  ["vote", "asks for a vote"], ["reply", "replies: the head is open"], ["preVote", "asks for a pre-vote"],
  ["heartbeat", "sends a heartbeat"], ["append", "sends entries of the log"], ["probe", "asks for a sign of life"],
  ["transfer", "tells a peer to take over"], ["refused", "the host says that no process listens"],
  ["service", "where the service runs"], ["gap", "live: the service is away, or may run twice; else: no leader"],
  ["fault", "a fault of the network"],
  ["fold", "a rest: click its length"], ["lost", "is lost on the way"], ["ballots", "the votes so far: yes, no, and none yet"],
  ["log", "the terms of the log's entries: committed up to the line"],
];

/** The drawings that are neither signs nor arrows nor bars. */
const LEGEND_DRAWINGS = {
  doubtful: (brush) => brush.hatch(2, 42, 13, 3, brush.colours.lease),
  timer(brush) {
    brush.area([[2, 20], [2, 5], [42, 16], [42, 20]], brush.colours.timer);
    brush.line([[2, 5], [42, 16]], brush.colours["timer-line"], 1.2);
  },
  term(brush) {
    brush.area([[2, 20], [2, 16], [22, 16], [22, 20]], brush.colours["term-1"]);
    brush.area([[22, 20], [22, 8], [42, 8], [42, 20]], brush.colours["term-2"]);
  },
  service: (brush) => brush.box(2, 5, 40, 16, brush.colours.accent),
  gap: (brush) => brush.box(16, 0, 12, 26, brush.colours.alarm, 0.25),
  fault: (brush) => brush.box(2, 5, 40, 16, brush.colours.alarm, 0.16),
  fold: (brush) => brush.box(8, 0, 28, 26, brush.colours.fold),
  reply: (brush) => brush.arrow([4, 20], [40, 6], "vote", true),
  lost: (brush) => brush.cross([22, 13], 4.5, brush.colours.alarm, 2),
  log(brush) {
    for (const term of [1, 2]) brush.box(19 * term - 15, 5, 16, 16, brush.colours[`term-${term}`]);
    brush.box(20, 0, 3, 26, brush.colours.good);
  },
  ballots: (brush) => brush.ballots([1, 2, 3], { granted: [1], refused: [2] }, 7, 13, 15, brush.colours.vote),
};

function drawLegend() {
  page.legend.replaceChildren(...LEGEND.flatMap(([name, words]) => {
    const brush = new Brush(element("canvas"));
    brush.canvas.style.width = "44px";
    brush.resize(44, 26);
    brush.clear();
    if (name in LEGEND_DRAWINGS) LEGEND_DRAWINGS[name](brush);
    else if (name in SIGNS) brush.sign(name, 22, 13);
    else if (Object.values(DATAGRAMS).some((kind) => kind.family === name)) brush.arrow([4, 20], [40, 6], name);
    else brush.bar(name, 2, 42, 13);
    return [brush.canvas, element("span", {}, words)];
  }));
}
