/* Where the walls of a split network stand between the lanes.

   Wall 2 stands above lane 2, between the second peer and the third. A minority in the middle of the picture has a wall
   on each side. */

/** Returns the part of each peer's state that says on which side it is. */
function sidesOf(experiments, peers) { return peers.map((id) => ({ isInMinority: isInMinority(experiments, id) })); }

/** Returns the walls between peers with these states, from top to bottom. */
function wallsOf(states) {
  return [...states.keys()].filter((lane) => lane > 0 && !areOnSameSide(states[lane - 1], states[lane]));
}

/** Returns the `walls` between a datagram's two lanes, nearest to its sender first, and whether the first one
    `isBlocking`. Suppose that peers 2 and 3 are the minority. A heartbeat from peer 1 to peer 4 then has two walls on
    its way through the picture, but arrives. */
function wallsOnWay(states, { from, to }) {
  const walls = wallsOf(states).filter((wall) => wall > Math.min(from, to) && wall <= Math.max(from, to));
  return { walls: from < to ? walls : walls.reverse(), isBlocking: !areOnSameSide(states[from], states[to]) };
}

/** Returns the times during which the network is split, each with its `walls` and the `firstLane` of its minority. */
function splitSpans({ experimentRecords, peers, end }) {
  const spans = [];
  for (const { at, experiments } of experimentRecords) {
    const states = sidesOf(experiments, peers);
    const walls = wallsOf(states);
    if (spans.at(-1)?.walls.join() === walls.join()) continue;
    if (spans.length) spans.at(-1).to = at;
    spans.push({ from: at, to: end, walls, firstLane: states.findIndex((state) => state.isInMinority) });
  }
  return spans.filter(({ walls }) => walls.length);
}
