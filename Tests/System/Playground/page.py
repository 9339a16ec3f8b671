#!/usr/bin/env python3
"""Breaks and restores the playground's peers in a real browser, and compares the page with `raftctl state`.

usage: page.py BIN [DIR]    (BIN has raftd, raftctl and raftplay; screenshots are saved in DIR)

Skipped, with a message, if there is no Chromium.
"""

import itertools
import json
import re
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from playground import TOP, Playground

sys.path.insert(0, str(TOP / "Tests/System/Page"))

from browser import Browser, find_browser  # noqa: E402, RUF100
from cluster import check, wait  # noqa: E402, RUF100


class Viewer:
    """A person at the playground's page."""

    def __init__(self, play, browser, size):
        self.play, self.browser, self.peers = play, browser, range(1, size + 1)
        browser.open(play.address)

    def text(self, selector):
        return self.browser.run(f"document.querySelector({json.dumps(selector)}).textContent")

    def headline(self):
        return self.text("[role=status]")

    def reads(self, selector, pattern):
        """Waits until the text of an element matches, and returns the match."""
        return wait(lambda: re.search(pattern, self.text(selector)), f"{selector} says {pattern}", pause=0.05)

    @staticmethod
    def button(name):
        return f"[...document.querySelectorAll('button')].find((one) => (one.ariaLabel ?? one.textContent) === {name!r})"

    def click(self, name):
        box = self.browser.run(f"{self.button(name)}.getBoundingClientRect().toJSON()")
        check(box["width"] > 0, f"{name} is visible")
        self.browser.click(box["x"] + box["width"] / 2, box["y"] + box["height"] / 2)

    def press(self, name):
        """Reaches a button with the Tab key, and presses Enter."""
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

    def screenshot(self, name):
        if len(sys.argv) > 2:
            time.sleep(1.5)
            self.browser.picture(f"{sys.argv[2]}/{name}-{len(self.peers)}.png", whole=False)


def everything_fits_on_a_projector(viewer):
    viewer.agreed_leader()
    size = viewer.browser.run("[document.documentElement.scrollWidth, document.documentElement.scrollHeight]")
    check(size == [1280, 720], f"the page measures {size}")
    check("swift run raftsim --stories lessons" in viewer.text("footer"), "the page says how to generate the lessons")


def each_follower_shows_its_timer_and_one_is_first(viewer):
    def shows_timers():
        rows = viewer.browser.run("[...document.querySelectorAll('.gauge')].map((one) => one.textContent)")
        timers = [(float(found[2]), bool(found[1])) for row in rows
                  if (found := re.fullmatch(r"times out (first, )?in ([\d.]+) s", row))]
        first = [seconds for seconds, is_first in timers if is_first]
        return len(timers) == len(rows) - 1 and first == [min(timers)[0]] and "holds the lease" in rows
    wait(shows_timers, "the followers have timers, and the leader has the lease")


def a_click_on_an_arrow_shows_its_json(viewer):
    # Space pauses the picture, so that the arrow does not move away before the click.
    viewer.browser.wait("player.recording.datagrams.filter((one) => one.kind === 'heartbeat').length > 8")
    viewer.browser.press(" ")
    viewer.reads("[role=status]", "^Paused: ")
    # The head of the longest arrow of a broadcast has no other arrow beside it.
    x, y, text = viewer.browser.run("""(() => {
        const crossed = ({ item }) => Math.abs(item.to - item.from);
        const isWhole = ({ start }) => start[0] > player.drawing.plot.left;
        const { start, end, item } = player.drawing.shapes.filter(({ item }) => item.kind === "heartbeat")
            .filter(isWhole).sort((one, other) => crossed(other) - crossed(one))[0];
        const box = page.lanes.getBoundingClientRect();
        return [box.x + 0.15 * start[0] + 0.85 * end[0], box.y + 0.15 * start[1] + 0.85 * end[1], item.text];
    })()""")
    viewer.browser.click(x, y)
    viewer.reads("#datagram", re.escape(text))
    datagram = json.loads(viewer.text("#datagram"))
    check(datagram["cluster"] == "playground" and datagram["rpc"] == "AppendEntries", datagram)
    check(f"sends peer {datagram['to']} a heartbeat" in viewer.text("#passage"), viewer.text("#passage"))
    viewer.click("Back to live")
    viewer.screenshot("calm")


def replace_the_leader(viewer, press, button, condition):
    """Breaks the leader, and waits until the page shows the next one. Returns the old leader and its term."""
    old, old_term = viewer.agreed_leader()
    press(f"{button} peer {old}")
    viewer.reads(f"[aria-label='Peer {old}']", condition)
    viewer.reads("[role=status]", f"^Peer [^{old}] leads term")
    return old, old_term


def restore(viewer, press, peer):
    press(f"Restore peer {peer}")
    viewer.agreed_leader()
    viewer.reads(f"[aria-label='Peer {peer}']", f"^Peer {peer} (follower|leader) in term")


def a_power_cut_leads_to_an_election_by_timeout_which_can_be_replayed(viewer):
    old, old_term = replace_the_leader(viewer, viewer.click, "Power off", "powered off")
    viewer.reads("#passage", "election timer ran out|Nobody has won")
    check(viewer.text("#rule").startswith("Figure 2, Candidates"), viewer.text("#rule"))
    viewer.screenshot("election")
    leader, term = viewer.agreed_leader(without=old)
    check(term > old_term and viewer.play.process_of(old) is None, "the old leader is dead")

    viewer.press("Replay this election")
    viewer.reads("[role=status]", "^Replay: ")
    steps = replay_steps(viewer)
    check(f"Peer {old}, the leader, has lost its power" in steps[0][0], steps[0])
    calls = [(call["rpc"], call["from"], call["to"], call.get("args") or call["reply"]) for _, call in steps if call]
    asked = {to for rpc, sender, to, body in calls
             if (rpc, sender, body["term"]) == ("RequestVote", leader, term) and "candidateId" in body}
    voters = {sender for _, sender, to, body in calls if to == leader and body.get("voteGranted")}
    check(asked == set(viewer.peers) - {leader}, f"the winner asks {asked}")
    check(len(voters) + 1 > len(viewer.peers) / 2 and old not in voters, f"the voters are {voters}")
    check(all(rpc != "TimeoutNow" for rpc, *_ in calls), "no guard has interfered")
    check(viewer.headline() == f"Replay: Peer {leader} leads term {term}", viewer.headline())
    viewer.screenshot("replay")
    viewer.press("Back to live")
    restore(viewer, viewer.click, old)


def replay_steps(viewer):
    """Steps through a replay from its start, and returns the sentence and the datagram of each step."""
    viewer.browser.run("player.pause(); player.toStart()")
    count = int(viewer.reads("#replay-position", r"^1 of (\d+)$")[1])
    steps = []
    for position in range(1, count + 1):
        viewer.reads("#replay-position", f"^{position} of ")
        steps.append((viewer.text("#passage"), json.loads(viewer.text("#datagram") or "null")))
        viewer.browser.press("ArrowRight")
    viewer.browser.press("End")
    viewer.reads("[role=status]", "leads term")
    return steps


def after_kill_the_guard_skips_the_timeout(viewer):
    old, _ = replace_the_leader(viewer, viewer.press, "Kill", "killed")
    # On a busy machine, the guard's order to a second follower can split the vote.
    viewer.reads("#passage", "guard sent TimeoutNow|Nobody has won")
    viewer.browser.wait("player.recording.datagrams.some(({ says }) => says.args?.leaderDead)")
    viewer.screenshot("kill")
    viewer.agreed_leader(without=old)
    check(viewer.play.process_of(old) is None, "the old leader is dead")
    restore(viewer, viewer.press, old)


def a_frozen_leader_is_replaced_and_then_follows(viewer):
    old, _ = replace_the_leader(viewer, viewer.click, "Freeze", "frozen")
    viewer.agreed_leader(without=old)
    pid, state = viewer.play.process_of(old)
    check(state == "T", f"the process is in state {state}")
    viewer.click(f"Restore peer {old}")
    viewer.reads("#passage", f"^Peer {old} .* so it steps down")
    viewer.agreed_leader()
    check(viewer.play.process_of(old)[0] == pid, "the same process continues")


def a_cut_off_leader_loses_its_lease_before_the_next_one_has_it(viewer):
    viewer.reads("#peers", "holds the lease")
    old, _ = replace_the_leader(viewer, viewer.click, "Cut off", "cut off")
    viewer.reads(f"[aria-label='Peer {old}']", "has no lease|follower")
    viewer.reads("#peers", "holds the lease")
    since_cut = itertools.dropwhile(lambda record: record.get("fault") != "cut-off", viewer.play.recent_records())
    holders = [record["peer"] for record in since_cut if record.get("report", {}).get("holdsLease")]
    # Overlapping leases would make the reports of the two holders alternate.
    turns = [holder for holder, _ in itertools.groupby(holders)]
    check(turns[0] == old and old not in turns[1:] and len(turns) > 1, f"the lease is held by {turns}")
    expired = viewer.browser.run("player.recording.expiredLeases.map(({ peer }) => peer + 1)")
    check(old in expired, f"the picture marks the end of the lease of {expired}")
    viewer.screenshot("partition")
    viewer.agreed_leader(without=old)
    restore(viewer, viewer.click, old)


def without_a_majority_the_page_says_why_the_term_does_not_climb(viewer):
    leader, term = viewer.agreed_leader()
    majority = len(viewer.peers) // 2 + 1
    broken = [*[peer for peer in viewer.peers if peer != leader][:majority - 1], leader]
    for peer in broken:
        viewer.click(f"Power off peer {peer}")
    viewer.reads("#passage", f"majority of {majority} votes.* The term stays at {term}, because .*pre-vote")
    check(viewer.headline() == "No leader", viewer.headline())
    viewer.browser.wait(f"""player.recording.datagrams.some(({{ kind, says }}) => (
        kind === "preVote" && says.args.term === {term + 1}))""")
    viewer.screenshot("no-majority")
    check({(peer["term"], peer["isLeader"]) for peer in viewer.play.state().values()} == {(term, False)}, "raftctl agrees")
    for peer in broken:
        viewer.click(f"Restore peer {peer}")
    check(viewer.agreed_leader()[1] > term, "the restored cluster elects a leader")


def old_records_are_forgotten(viewer):
    # The tests before this one take far longer than the server and the page keep their records.
    records = viewer.play.recent_records()
    check(10e6 < records[-1]["at"] - records[0]["at"] <= 15e6, "the server keeps 15 s")
    kept = viewer.browser.run("player.playground.records.map(({ at }) => at)")
    check(15e6 < kept[-1] - kept[0] <= 20e6, "the page keeps 20 s")


def a_page_that_opens_late_can_replay_the_election_and_knows_a_frozen_peer(viewer):
    leader, term = viewer.agreed_leader()
    follower = next(peer for peer in viewer.peers if peer != leader)
    viewer.click(f"Freeze peer {follower}")
    viewer.reads(f"[aria-label='Peer {follower}']", "frozen")
    frozen_at = viewer.play.recent_records()[-1]["at"]
    wait(lambda: viewer.play.recent_records()[0]["at"] > frozen_at, "the server forgets the freeze", 60, pause=1)
    viewer.browser.run("window.isOldPage = true")
    viewer.browser.call("Page.reload")
    viewer.browser.wait("!window.isOldPage && Boolean(window.player?.recording)")

    viewer.click("Replay this election")
    viewer.reads("[role=status]", "^Replay: ")
    viewer.browser.press("End")
    viewer.reads("[role=status]", f"^Replay: Peer {leader} leads term {term}$")
    viewer.click(f"Restore peer {follower}")
    viewer.reads("#passage", f"It has missed no election, so it stays in term {term}")


def without_the_token_the_page_says_what_to_open(viewer):
    check(not viewer.browser.complaints, viewer.browser.complaints)
    viewer.browser.run("location.hash = ''")
    viewer.click("Kill peer 1")
    viewer.reads("#passage", "Open the whole address")
    check(viewer.play.faults() == {}, "nothing has changed")


def the_page_says_when_the_playground_has_stopped(viewer):
    viewer.play.process.terminate()
    viewer.reads("[role=status]", "^Not connected$")


def run(size, is_dark):
    with Playground(sys.argv[1], str(size)) as play, Browser(1280, 720) as browser:
        browser.use_theme(is_dark)
        viewer = Viewer(play, browser, size)
        for test in (everything_fits_on_a_projector, each_follower_shows_its_timer_and_one_is_first,
                     a_click_on_an_arrow_shows_its_json,
                     a_power_cut_leads_to_an_election_by_timeout_which_can_be_replayed,
                     after_kill_the_guard_skips_the_timeout, a_frozen_leader_is_replaced_and_then_follows,
                     a_cut_off_leader_loses_its_lease_before_the_next_one_has_it,
                     without_a_majority_the_page_says_why_the_term_does_not_climb,
                     old_records_are_forgotten, a_page_that_opens_late_can_replay_the_election_and_knows_a_frozen_peer,
                     without_the_token_the_page_says_what_to_open, the_page_says_when_the_playground_has_stopped):
            try:
                test(viewer)
            except AssertionError:
                print(f"{size} peers: {test.__name__}: {viewer.text('body > header')} {viewer.text('#story')} "
                      f"{viewer.text('#peers')} {browser.complaints}")
                raise
            print(f"{size} peers: {test.__name__.replace('_', ' ')}", flush=True)


def main():
    if not find_browser():
        print("skipped: there is no Chromium")
        return
    # Both runs mostly wait for election timeouts, so they run side by side.
    with ThreadPoolExecutor() as pool:
        for result in [pool.submit(run, 5, is_dark=False), pool.submit(run, 3, is_dark=True)]:
            result.result()


if __name__ == "__main__":
    main()
