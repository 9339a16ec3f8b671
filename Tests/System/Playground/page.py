#!/usr/bin/env python3
"""Breaks and restores the playground's peers in a real browser, and compares the page with `raftctl state`.

usage: page.py BIN [DIR]    (BIN has raftd, raftctl and raftplay; screenshots are saved in DIR)

Skipped, with a message, if there is no Chromium.
"""

import itertools
import json
import re
import signal
import sys

from playground import Playground
from viewer import run_with_three_and_five_peers

from cluster import check, wait  # isort: skip


def everything_fits_on_a_projector(viewer):
    viewer.agreed_leader()
    size = viewer.browser.run("[document.documentElement.scrollWidth, document.documentElement.scrollHeight]")
    check(size == [1280, 720], f"the page measures {size}")
    check("swift run raftsim --stories lessons" in viewer.text("footer"), "the page says how to generate the lessons")


def the_calm_page_says_that_timeouts_are_random(viewer):
    viewer.reads("#passage", "election timer to a random time, so that")


def shown_timers(viewer):
    """The seconds of each timer in the rows, and whether it is marked as the first to run out."""
    rows = viewer.browser.run("[...document.querySelectorAll('.gauge')].map((one) => one.textContent)")
    return [(float(found[2]), bool(found[1])) for row in rows
            if (found := re.fullmatch(r"times out (first, )?in ([\d.]+) s", row))]


def the_calm_page_stresses_no_timer_and_labels_each_thing_once(viewer):
    viewer.reads("#peers", "holds the lease")
    wait(lambda: len(shown_timers(viewer)) == len(viewer.peers) - 1, "each follower has a timer")
    check(not any(is_first for _, is_first in shown_timers(viewer)), viewer.text("#peers"))

    def has_one_of_each():
        words = viewer.browser.run("player.drawing.words.map(([words]) => words)")
        return words.count("election timer") == words.count("heartbeat") == 1
    viewer.browser.wait("player.recording.end > 5e6")
    wait(has_one_of_each, "the picture names one timer and one heartbeat")


def a_row_shows_only_the_buttons_that_apply_and_keeps_the_focus(viewer):
    leader, _ = viewer.agreed_leader()
    follower = next(peer for peer in viewer.peers if peer != leader)
    buttons = f"""[...document.querySelectorAll("[aria-label='Peer {follower}'] button")]
        .filter((one) => one.checkVisibility()).map((one) => one.textContent)"""
    check(viewer.browser.run(buttons) == ["Kill", "Power off", "Freeze", "Cut off"], viewer.browser.run(buttons))
    viewer.press(f"Freeze peer {follower}")
    viewer.browser.wait(f"document.activeElement.ariaLabel === 'Restore peer {follower}'")
    check(viewer.browser.run(buttons) == ["Restore"], viewer.browser.run(buttons))
    viewer.browser.press("Enter")
    viewer.browser.wait(f"document.activeElement.ariaLabel === 'Freeze peer {follower}'")


def without_a_leader_the_shortest_timer_is_marked(viewer):
    """Looks at the first step of a replay, in which the leader has just failed."""
    viewer.browser.run("player.pause(); player.toStart()")
    viewer.reads("#replay-position", "^1 of ")
    timers = shown_timers(viewer)
    check([seconds for seconds, is_first in timers if is_first] == [min(timers)[0]], timers)


def a_replay_leaves_time_to_read_a_step(viewer):
    """Plays the first step with a clock of its own."""
    words = len(viewer.text("#passage").split())
    milliseconds = viewer.browser.run("""(() => {
        player.story.goTo(0, true);
        player.toggle();
        let passed = 0;
        for (; player.story.position === 0 && passed < 60000; passed += 100) player.story.advance(100);
        return passed;
    })()""")
    check(1000 * words / 7 < milliseconds < 60000, f"{words} words stay for {milliseconds} ms")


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


def it_is_explained_even_if_the_first_election_was_not_seen(viewer, old_term):
    """The first leader may have won before its first report. Here the records begin with such a report."""
    kind = viewer.browser.run(f"""(() => {{
        const {{ records, settings }} = player.playground;
        const start = records.find(({{ report }}) => report?.role === "leader" && report.term === {old_term}).at;
        const recording = new ObservedRecording(settings, {{ isReplay: false }});
        recording.load(records.filter(({{ at }}) => at >= start).map((one) => ({{ ...one, at: one.at - start }})), false);
        return presentFacts(recording).kind;
    }})()""")
    check(kind == "elected", f"the page explains {kind}")


def a_replay_has_the_lost_request_even_if_the_votes_are_slow(viewer, dead, term):
    """Delays the records from the first vote on by a second, as a slow disk would."""
    receivers = viewer.browser.run(f"""(() => {{
        const {{ electionRecords, settings }} = player.playground;
        const vote = player.story.steps.find((step) => step.kind === "voteReply" && termOf(step) === {term});
        const recording = new ObservedRecording(settings, {{ isReplay: true }});
        recording.load(electionRecords.map((one) => (one.at < vote.at ? one : {{ ...one, at: one.at + 1e6 }})), false);
        return electionSteps(recording).filter(({{ kind }}) => kind === "vote").map(({{ says }}) => says.to);
    }})()""")
    check(dead in receivers, f"the winner asks only {receivers}")


def a_power_cut_leads_to_an_election_by_timeout_which_can_be_replayed(viewer):
    old, old_term = replace_the_leader(viewer, viewer.click, "Power off", "powered off")
    viewer.reads("#passage", "election timer ran out|Nobody has won")
    check(viewer.text("#rule").startswith("Figure 2, Candidates"), viewer.text("#rule"))
    it_is_explained_even_if_the_first_election_was_not_seen(viewer, old_term)
    viewer.screenshot("election")
    leader, term = viewer.agreed_leader(without=old)
    check(term > old_term and viewer.play.process_of(old) is None, "the old leader is dead")

    viewer.press("Replay this election")
    viewer.reads("[role=status]", "^Replay: ")
    without_a_leader_the_shortest_timer_is_marked(viewer)
    a_replay_leaves_time_to_read_a_step(viewer)
    a_replay_has_the_lost_request_even_if_the_votes_are_slow(viewer, old, term)
    steps = viewer.replay_steps()
    check(f"Peer {old}, the leader, has lost its power" in steps[0][0], steps[0])
    calls = [(call["rpc"], call["from"], call["to"], call.get("args") or call["reply"]) for _, call in steps if call]
    asked = {to for rpc, sender, to, body in calls
             if (rpc, sender, body["term"]) == ("RequestVote", leader, term) and "candidateId" in body}
    voters = {sender for _, sender, to, body in calls if to == leader and body.get("voteGranted")}
    check(asked == set(viewer.peers) - {leader}, f"the winner asks {asked}")
    check(len(voters) + 1 > len(viewer.peers) / 2 and old not in voters, f"the voters are {voters}")
    check(all(rpc != "TimeoutNow" for rpc, *_ in calls), "no guard has interfered")
    check(viewer.headline() == f"Replay: Peer {leader} leads term {term}", viewer.headline())
    check(viewer.sentences() == [text for text, _ in reversed(steps[-3:])], viewer.sentences())
    viewer.screenshot("replay")
    viewer.press("Back to live")
    restore(viewer, viewer.click, old)


def a_paused_page_keeps_its_sentences_while_the_peers_run_on(viewer):
    old, _ = viewer.agreed_leader()
    viewer.press("Pause")
    headline = viewer.reads("[role=status]", "^Paused: .*")[0]
    sentences = viewer.sentences()
    check(all(sentences) and not viewer.browser.run("Boolean(page.earlier.closest('[aria-live]'))"), sentences)
    check(viewer.browser.run("document.activeElement.textContent") == "Back to live", "the button keeps the focus")
    viewer.play.act(old, "kill")
    wait(lambda: any(peer["isLeader"] and id_ != old for id_, peer in viewer.play.state().items()), "a new leader")
    viewer.reads("#behind", r"is ([2-9]|\d\d) s behind")
    viewer.screenshot("paused", after=0)
    for _ in range(2):
        viewer.click("Details")
        viewer.browser.run("player.draw()")
        check((viewer.headline(), viewer.sentences()) == (headline, sentences), viewer.sentences())
    for key, words in (("ArrowLeft", "^Peer "), ("Home", "at an earlier moment")):
        viewer.browser.press(key)
        viewer.reads("#passage", words)
        wait(lambda: viewer.sentences()[1:] == sentences[:2], f"{key} moves the sentences down")
    restore(viewer, viewer.click, old)
    check(not viewer.text("#behind"), "a peer's button returns to the present")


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


def the_headline_names_a_leader_that_has_lost_its_lease(viewer, old):
    """That may last for only a moment, so this goes back to the end of the lease."""
    viewer.browser.run(f"player.select(player.recording.expiredLeases.findLast(({{ peer }}) => peer === {old - 1}))")
    viewer.reads("#passage", f"^Peer {old} has lost its lease")
    viewer.reads(f"[aria-label='Peer {old}']", "leader in term .*has no lease")
    check("leads term" in viewer.headline(), viewer.headline())
    viewer.click("Back to live")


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
    the_headline_names_a_leader_that_has_lost_its_lease(viewer, old)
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
    details_groups_the_repeated_pre_votes(viewer)
    check({(peer["term"], peer["isLeader"]) for peer in viewer.play.state().values()} == {(term, False)}, "raftctl agrees")
    for peer in broken:
        viewer.click(f"Restore peer {peer}")
    check(viewer.agreed_leader()[1] > term, "the restored cluster elects a leader")


def details_groups_the_repeated_pre_votes(viewer):
    viewer.click("Details")
    viewer.browser.wait("player.recording.datagrams.some(({ copies }) => copies > 4)")
    viewer.screenshot("details")
    arrows = viewer.browser.run("""player.recording.datagrams.filter(({ kind }) => kind === "preVote")
        .map(({ from, to, loss, at }) => [`${from} ${to} ${loss}`, at]).sort((one, other) => one[1] - other[1])""")
    for route in {route for route, _ in arrows}:
        times = [at for other, at in arrows if other == route]
        check(all(later - earlier > 2e6 for earlier, later in itertools.pairwise(times)), f"{route} repeats: {times}")
    viewer.click("Details")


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


def a_slow_playground_is_not_called_stopped(viewer):
    viewer.play.process.send_signal(signal.SIGSTOP)
    try:
        viewer.reads("[role=status]", "^Waiting for the playground$")
        check("stopped" not in viewer.text("#passage"), viewer.text("#passage"))
    finally:
        viewer.play.process.send_signal(signal.SIGCONT)
    viewer.agreed_leader()


def the_page_says_when_the_playground_has_stopped(viewer):
    viewer.play.process.terminate()
    viewer.reads("[role=status]", "^Not connected$")
    viewer.reads("#passage", "has stopped")


def the_open_page_shows_the_next_playground_on_its_port(viewer):
    with Playground(sys.argv[1], "4", "--port", viewer.play.port):
        viewer.browser.wait("document.querySelectorAll('.peer-row').length === 4")
        viewer.reads("[role=status]", "leads term")


if __name__ == "__main__":
    run_with_three_and_five_peers(
        everything_fits_on_a_projector, the_calm_page_says_that_timeouts_are_random,
        the_calm_page_stresses_no_timer_and_labels_each_thing_once, a_click_on_an_arrow_shows_its_json,
        a_power_cut_leads_to_an_election_by_timeout_which_can_be_replayed,
        a_row_shows_only_the_buttons_that_apply_and_keeps_the_focus,
        after_kill_the_guard_skips_the_timeout, a_frozen_leader_is_replaced_and_then_follows,
        a_cut_off_leader_loses_its_lease_before_the_next_one_has_it,
        a_paused_page_keeps_its_sentences_while_the_peers_run_on,
        without_a_majority_the_page_says_why_the_term_does_not_climb,
        old_records_are_forgotten, a_page_that_opens_late_can_replay_the_election_and_knows_a_frozen_peer,
        a_slow_playground_is_not_called_stopped, without_the_token_the_page_says_what_to_open,
        the_page_says_when_the_playground_has_stopped, the_open_page_shows_the_next_playground_on_its_port)
