/* The page's connection to raftplay: the stream of records, and the requests. */

/** How long the server may be silent before the page says so, in milliseconds. It sends something twice a second. */
const SERVER_TIMEOUT = 3000;

/** After how many milliseconds a silent stream or an unanswered request is given up. A laptop that has slept or has
    changed its network is never told that its connections are gone. */
const GIVE_UP_TIME = 15000;

/** The time between two attempts to open the stream, in milliseconds. */
const RECONNECT_INTERVAL = 500;

const UNREACHABLE = {
  headline: "Not connected",
  text: "The playground has stopped, or the way to it is closed. Run ./run-cluster.sh play again, or open your tunnel "
    + "again, and then open the address that the playground has printed.",
};

const SLOW = {
  headline: "Waiting for the playground",
  text: "The page has heard nothing for a few seconds. The playground’s machine or the connection may be slow.",
};

class Connection {
  /** `run` names the playground that has served the page. `receive` is called with records, and with whether they are
      the first of a stream. */
  constructor(run, receive) {
    this.run = run;
    this.receive = receive;
    /** The previous request, which the next one waits for, so that the server sees them in the order of the clicks. */
    this.lastRequest = Promise.resolve();
    this.listenWhileVisible();
    document.addEventListener("visibilitychange", () => this.listenWhileVisible());
  }

  /** Why the page does not show the present, with a `headline` and a `text`, or `undefined` if it does. */
  get problem() { return this.failure ?? (performance.now() - this.heardAt < SERVER_TIMEOUT ? undefined : SLOW); }

  get headers() { return { Authorization: `Bearer ${location.hash.slice(1)}` }; }

  /** Sends a request, and returns the `text` of its response, or else the `problem` as a sentence. */
  request(method, path) {
    // The time runs from the click, so that clicks do not pile up and take effect much later.
    const signal = AbortSignal.timeout(GIVE_UP_TIME);
    const send = async () => {
      const response = await fetch(path, { method, headers: this.headers, signal });
      return { [response.ok ? "text" : "problem"]: await response.text() };
    };
    this.lastRequest = this.lastRequest.then(send)
      .catch(() => ({ problem: (signal.aborted ? SLOW : UNREACHABLE).text }));
    return this.lastRequest;
  }

  /** A browser allows only six connections to a server, so a hidden tab must not keep one from the buttons. */
  async listenWhileVisible() {
    this.listening?.abort();
    if (document.hidden) return;
    this.listening = new AbortController();
    const { signal } = this.listening;
    this.heardAt = performance.now();
    while (!signal.aborted) {
      await this.listen(signal);
      await new Promise((resolve) => { setTimeout(resolve, RECONNECT_INTERVAL); });
    }
  }

  /** Reads one stream to its end. An EventSource could not send the token. */
  async listen(signal) {
    const response = await fetch(`events?run=${this.run}`, { headers: this.headers, signal }).catch(() => undefined);
    if (signal.aborted) return;
    if (!response) {
      this.failure = UNREACHABLE;
    } else if (response.status === 409) {
      // Another playground has taken over the port, and may have other peers.
      location.reload();
    } else if (!response.ok) {
      this.failure = { headline: UNREACHABLE.headline, text: await response.text().catch(() => UNREACHABLE.text) };
    } else {
      await this.readEvents(response.body.getReader());
    }
  }

  async readEvents(reader) {
    const decoder = new TextDecoder();
    let isNewStream = true;
    let unfinishedLine = "";
    for (;;) {
      const timer = setTimeout(() => reader.cancel(), GIVE_UP_TIME);
      const { value } = await reader.read().catch(() => ({}));
      clearTimeout(timer);
      if (value === undefined) return;
      const lines = (unfinishedLine + decoder.decode(value, { stream: true })).split("\n");
      unfinishedLine = lines.pop();
      for (const line of lines.filter((one) => one.startsWith("data: "))) {
        const records = JSON.parse(line.slice("data: ".length));
        if (!records.length) continue;
        this.failure = undefined;
        this.heardAt = performance.now();
        this.receive(records, isNewStream);
        isNewStream = false;
      }
    }
  }
}
