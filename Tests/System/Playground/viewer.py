"""A person at the playground's page, in a real browser."""

import json
import re
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from playground import TOP, Playground

sys.path.insert(0, str(TOP / "Tests/System/Page"))

from browser import Browser, find_browser  # noqa: E402, RUF100
from cluster import wait  # noqa: E402, RUF100


class Viewer:
    """A person at the playground's page."""

    def __init__(self, play, browser, size):
        self.play, self.browser, self.peers = play, browser, range(1, size + 1)
        browser.open(play.address)

    def text(self, selector):
        return self.browser.run(f"document.querySelector({json.dumps(selector)}).textContent")

    def headline(self):
        return self.text("[role=status]")

    def sentences(self):
        """The current sentence, and then the earlier ones."""
        return self.browser.run(SENTENCES)

    def reads(self, selector, pattern):
        """Waits until the text of an element matches, and returns the match."""
        return wait(lambda: re.search(pattern, self.text(selector)), f"{selector} says {pattern}", pause=0.05)

    @staticmethod
    def button(name):
        """A script for the button with a name. A visible one wins, because a replay has its own Pause."""
        return f"""[...document.querySelectorAll('button')]
            .filter((one) => (one.ariaLabel ?? one.textContent) === {name!r})
            .sort((one, other) => other.checkVisibility() - one.checkVisibility())[0]"""

    def wait_for_button(self, name):
        """A peer's row changes its buttons only when the page has heard of the peer's fault."""
        self.browser.wait(f"{self.button(name)}?.checkVisibility()")

    def click(self, name):
        self.wait_for_button(name)
        box = self.browser.run(f"{self.button(name)}.getBoundingClientRect().toJSON()")
        self.browser.click(box["x"] + box["width"] / 2, box["y"] + box["height"] / 2)

    def press(self, name):
        """Reaches a button with the Tab key, and presses Enter."""
        self.wait_for_button(name)
        for _ in range(80):
            if self.browser.run(f"document.activeElement === {self.button(name)}"):
                self.browser.press("Enter")
                return
            self.browser.press("Tab")
        raise AssertionError(f"the keyboard cannot reach {name}")

    def agreed_leader(self, without=None):
        """Waits until the page and all peers but one, as raftctl sees them, agree. Returns the leader and its term."""
        def agreement():
            state = self.play.state()
            views = {(peer["leader"], peer["term"]) for peer in state.values()}
            if set(state) != set(self.peers) - {without} or len(views) != 1:
                return None
            leader, term = views.pop()
            return leader in state and self.headline() == f"Peer {leader} leads term {term}" and (leader, term)
        return wait(agreement, f"the page and raftctl state agree, without peer {without}", 60, pause=0.2)

    def drawn_logs(self):
        """For each peer, the entries in its row as (index, term, is committed), read from their accessible names."""
        return {peer: [parse_entry(name) for name in self.browser.run(entry_names(peer))] for peer in self.peers}

    def resize(self, width, height):
        self.browser.resize(width, height)
        # Until the next frame, the page still has the layout of the previous size.
        self.browser.run("new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))")

    def replay_steps(self):
        """Steps through a replay from its start, and returns the sentence and the datagram of each step."""
        self.browser.run("player.pause(); player.toStart()")
        count = int(self.reads("#replay-position", r"^1 of (\d+)$")[1])
        steps = []
        for position in range(1, count + 1):
            self.reads("#replay-position", f"^{position} of ")
            steps.append((self.text("#passage"), json.loads(self.text("#datagram") or "null")))
            self.browser.press("ArrowRight")
        self.browser.press("End")
        self.reads("[role=status]", "leads term")
        return steps

    def screenshot(self, name, after=1.5):
        """Saves a screenshot after some seconds, if the command line names a directory for them."""
        if len(sys.argv) > 2:
            time.sleep(after)
            self.browser.picture(f"{sys.argv[2]}/{name}-{len(self.peers)}.png", whole=False)


# A script for the sentences on the page, newest first.
SENTENCES = "[...document.querySelectorAll('#passage, #earlier li')].map((one) => one.textContent)"

# A script for the words below each peer's log, each with whether it has the warning colour.
LOG_CAPTIONS = "[...document.querySelectorAll('.log-row p')].map((one) => [one.textContent, one.matches('.notable')])"


def entry_names(peer):
    """A script for the accessible names of the entries in a peer's row."""
    return f"[...document.querySelector('[aria-label=\"Log of peer {peer}\"]').children].map((one) => one.ariaLabel)"


def parse_entry(name):
    index, term, state = re.fullmatch(r"entry (\d+), term (\d+), (committed|not committed|does not know .*)", name).groups()
    return int(index), int(term), state == "committed"


def run(size, tests, is_dark):
    with Playground(sys.argv[1], str(size)) as play, Browser(1280, 720) as browser:
        browser.use_theme(is_dark)
        viewer = Viewer(play, browser, size)
        for test in tests:
            try:
                test(viewer)
            except AssertionError:
                print(f"{size} peers: {test.__name__}: {viewer.text('body > header')} {viewer.text('#story')} "
                      f"{viewer.text('#peers')} {browser.complaints}")
                raise
            print(f"{size} peers: {test.__name__.replace('_', ' ')}", flush=True)


def run_with_three_and_five_peers(*tests):
    """Runs the tests one after the other on one page, for the programs that the command line names."""
    if not find_browser():
        print("skipped: there is no Chromium")
        return
    # Both runs mostly wait for election timeouts, so they run side by side.
    with ThreadPoolExecutor() as pool:
        for result in [pool.submit(run, 5, tests, is_dark=False), pool.submit(run, 3, tests, is_dark=True)]:
            result.result()
