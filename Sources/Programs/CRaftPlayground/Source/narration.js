/* Keeps the live view's latest sentences, because the cluster often moves on before one of them has been read. */

/** How many sentences stay below the current one. playground.css has room for as many. */
const EARLIER_COUNT = 2;

/** How long it takes to read a word, and the least time for any sentence, in milliseconds. */
const WORD_TIME = 200;
const SHORTEST_READING_TIME = 2500;

function readingTime(text) { return Math.max(SHORTEST_READING_TIME, WORD_TIME * text.split(" ").length); }

/** Returns whether two facts describe the same event. For example, a write is first replaced on peer 1, and a moment
    later on peers 1 and 2. */
function isSameEvent(one, other) {
  return ["kind", "peer", "term", "number", "winner"].every((field) => one[field] === other[field]);
}

class Narration {
  constructor() {
    /** The latest explanations, oldest first. */
    this.explanations = [];
    /** The time in the recording at which the current explanation appeared. */
    this.since = Infinity;
  }

  get current() { return this.explanations.at(-1); }

  /** Makes these facts the current ones. New details of the same event do not push an earlier sentence out. */
  add(facts, time) {
    if (this.current && isSameEvent(this.current.facts, facts)) this.explanations.pop();
    else this.since = time;
    this.explanations = [...this.explanations.slice(-EARLIER_COUNT), explain(facts)];
  }

  /** Returns the explanations that go below the one that is `shown`, which may be a datagram's, oldest first. */
  before(shown) { return this.explanations.filter((one) => one !== shown).slice(-EARLIER_COUNT); }
}
