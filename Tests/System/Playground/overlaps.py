#!/usr/bin/env python3
"""Presses the playground's buttons at random, and checks that the page says and draws nothing false.

usage: overlaps.py BIN    (a directory with raftd, raftctl and raftplay)

RAFT_SEED chooses the buttons (default 1), and RAFT_PRESSES says how many to press (default 30). The peers' timing
differs from run to run. Skipped, with a message, if there is no Chromium.
"""

import collections
import os
import random
import re

from truth import History, Truth
from viewer import (
    LOG_CAPTIONS,
    SENTENCES,
    entry_names,
    parse_entry,
    run_with_three_and_five_peers,
)

from cluster import check, wait  # isort: skip

SEED = int(os.environ.get("RAFT_SEED", "1"))
PRESSES = int(os.environ.get("RAFT_PRESSES", "30"))


def choose_button(generator, truth):
    """A random button. Repairs become likelier with each fault, so that the cluster often has a majority."""
    healthy = [peer for peer in range(1, truth.size + 1) if peer not in truth.faults]
    leaders = [peer for peer in healthy if truth.leads(peer)]
    weights = {"Write": 3, "Replay this election": 1.5}
    weights |= {"Heal the network": 3} if truth.minority else {"Split the network": 2, "Split vote": 1.5}
    weights |= {f"Restore peer {peer}": 2 + len(truth.faults) for peer in truth.faults}
    weights |= {f"{fault} peer {peer}": 0.8 if peer in leaders else 0.9 / truth.size
                for fault in ("Kill", "Power off", "Freeze", "Cut off") for peer in healthy}
    return generator.choices(list(weights), list(weights.values()))[0]


def page_contents(viewer):
    """A script for what the page shows."""
    rows = ", ".join(entry_names(peer) for peer in viewer.peers)
    return f"""{{
        facts: player.playground.shownFacts, text: {SENTENCES}.join(" "), headline: page.title.textContent,
        rows: [{rows}], captions: {LOG_CAPTIONS}, top: page.peers.offsetTop,
    }}"""


def read_page_after(viewer, truth):
    """Waits until the page has heard from each running peer after `truth` was taken, and returns what it shows."""
    script = f"""(() => {{
        const {{ playground }} = player;
        const isNew = (id) => playground.records.some(({{ peer, at }}) => peer === id && at > {truth.time} + 1e5);
        if (!playground.settings.peers.every(isNew)) return null;
        // The slow motion of a write shows the past, and experiments.py tests it.
        playground.loadLive();
        playground.slowMotion.stop();
        playground.tick();
        playground.showPanels();
        // The previous sentence stays for the moment in which a write has no entry yet.
        if (playground.slowMotion.isBeforeStep(playground.narratedTime)) return null;
        return {page_contents(viewer)};
    }})()"""
    return wait(lambda: viewer.browser.run(script), "the page has heard from all peers", pause=0.1)


def check_pause(viewer):
    """Checks that pausing at this moment changes no sentence, log or leader, and moves nothing."""
    live, paused = viewer.browser.run(f"""(() => {{
        player.playground.slowMotion.stop();
        player.playground.showPanels();
        const live = {page_contents(viewer)};
        page.pause.click();
        const paused = {page_contents(viewer)};
        page.pause.click();
        return [live, paused];
    }})()""")
    # On a busy machine, the page may say instead that it is waiting for the playground.
    if live.get("facts") and paused["headline"].startswith("Paused: "):
        check(paused == live | {"headline": f"Paused: {live['headline']}"}, f"pausing turns {live} into {paused}")


def compare(viewer, history):
    """Compares the page with the peers, and returns the kind of its facts, or None if the cluster has changed."""
    before = Truth(viewer.play, len(viewer.peers), history)
    shown = read_page_after(viewer, before)
    truth = Truth(viewer.play, len(viewer.peers), history)
    facts = shown.get("facts")
    if not truth.is_same_as(before) or not facts:
        return None
    evidence = f"the page shows {shown}, but the peers have {truth}"
    check(truth.agrees_with(facts), f"a false sentence: {evidence}")
    check(not re.search("undefined|null|NaN", shown["text"]), f"a broken sentence: {evidence}")
    if found := re.match(r"Peer (\d) leads term (\d+)", shown["headline"]):
        check(truth.leads(int(found[1]), int(found[2])), f"a false headline: {evidence}")
    else:
        check(not any(truth.leads(peer) for peer in truth.states), f"the headline misses a leader: {evidence}")
    for peer in truth.states:
        row = [parse_entry(name) for name in shown["rows"][peer - 1]]
        check(truth.agrees_with_row(peer, row), f"a false log of peer {peer}: {evidence}")
        denied = [parse_entry(name) for name in shown["rows"][peer - 1] if "not committed" in name]
        check(all(truth.may_be_uncommitted(index, term) for index, term, _ in denied), f"a false name: {evidence}")
        check(truth.agrees_with_caption(peer, *shown["captions"][peer - 1]), f"a false caption of {peer}: {evidence}")
    return facts["kind"]


def check_replay(viewer, history):
    """Checks that the winner of the replay has led that term, and that the steps show its majority."""
    viewer.reads("[role=status]", "^Replay: ")
    steps = viewer.browser.run("""player.story.steps.map((step) => (step.isDatagram
        ? { ...step.says, loss: step.loss, text: explainDatagram(player.recording, step).text }
        : explainItem(player.recording, step)))""")
    win = next(step["facts"] for step in steps if step.get("facts", {}).get("kind") == "gotMajority")
    voters = {step["from"] for step in steps if step.get("to") == win["peer"] and not step.get("loss")
              and step.get("reply", {}).get("voteGranted") and step["reply"]["term"] == win["term"]}
    check(len(voters) + 1 > len(viewer.peers) / 2, f"the replay shows only the votes of {voters}: {steps}")
    for tie in (step["facts"] for step in steps if step.get("facts", {}).get("kind") == "tied"):
        votes = {(step["to"], step["from"]) for step in steps if step.get("reply", {}).get("voteGranted")
                 and step["reply"]["term"] == tie["term"] and not step["reply"].get("preVote")}
        counts = [1 + sum(receiver == peer for receiver, _ in votes) for peer in tie["candidates"]]
        check(counts == [tie["votes"]] * 2, f"{tie}, but the votes are {votes}")
    check(history.leaders.get(win["term"], win["peer"]) == win["peer"], f"{win}, but {history.leaders}")
    check(not any(re.search("undefined|null|NaN", step["text"]) for step in steps), steps)
    viewer.click("Back to live")


def the_pre_vote_explains_why_a_follower_that_has_timed_out_keeps_its_term(viewer):
    """Random buttons rarely leave the leader alone for that long."""
    history = History()
    leader, _ = viewer.agreed_leader()
    follower = next(peer for peer in viewer.peers if peer != leader)
    viewer.click(f"Cut off peer {follower}")
    viewer.reads(f"[aria-label='Peer {follower}']", "asks for pre-votes")
    viewer.click(f"Restore peer {follower}")
    wait(lambda: compare(viewer, history) == "keptTerm", "the page explains why the term has stayed")
    check("Without the pre-vote" in viewer.text("#passage"), viewer.text("#passage"))
    check(viewer.text("#rule").startswith("Not in Figure 2"), viewer.text("#rule"))


def the_page_stays_true_when_a_guard_starts_an_election_that_nobody_can_win(viewer):
    """Random buttons rarely get here: the cut-off peers stay in the old term, while the guard raises the others'."""
    history = History()
    leader, term = viewer.agreed_leader()
    cut_off = [peer for peer in viewer.peers if peer != leader][-(len(viewer.peers) // 2):]
    for peer in cut_off:
        viewer.click(f"Cut off peer {peer}")
    viewer.click(f"Kill peer {leader}")
    wait(lambda: compare(viewer, history) == "noMajority", "the page explains that there is no majority")
    # On a busy machine, the candidacy can be over before one comparison is, but its sentence stays on the page.
    found = viewer.reads("#earlier", rf"guard has made peer (\d) a candidate in term {term + 1}\.")
    check(viewer.play.own_states()[int(found[1])]["term"] == term + 1, f"a false sentence: {found[0]}")
    for peer in [*cut_off, leader]:
        viewer.click(f"Restore peer {peer}")


def the_page_stays_true_while_faults_overlap(viewer):
    size = len(viewer.peers)
    generator = random.Random(f"{SEED} {size}")
    history = History()
    pressed = []
    kinds = collections.Counter()
    viewer.agreed_leader()
    try:
        for _ in range(PRESSES):
            pressed.append(choose_button(generator, Truth(viewer.play, size, history)))
            # A split vote cuts off and restores a peer by itself, which may just have hidden the chosen button.
            viewer.browser.run(f"{viewer.button(pressed[-1])}.click()")
            viewer.browser.run("player.playground.connection.lastRequest")
            if pressed[-1] == "Replay this election":
                check_replay(viewer, history)
            # A refusal would hide the sentences for some seconds.
            viewer.browser.run("player.playground.problem = undefined")
            # A comparison takes about half a second, and an election timeout about eight of them.
            kinds.update(compare(viewer, history) for _ in range(generator.choice([0, 1, 1, 2, 4, 12])))
            check_pause(viewer)
    except AssertionError:
        print(f"RAFT_SEED={SEED}, {size} peers: {pressed}")
        raise
    check(all("409" in complaint for complaint in viewer.browser.complaints), viewer.browser.complaints)
    check(len(kinds) > 4, f"too few kinds of sentences were compared: {kinds}")
    print(f"RAFT_SEED={SEED}, {size} peers, {len(history.leaders)} leaders: {dict(kinds)}")


if __name__ == "__main__":
    run_with_three_and_five_peers(the_page_stays_true_when_a_guard_starts_an_election_that_nobody_can_win,
                                  the_pre_vote_explains_why_a_follower_that_has_timed_out_keeps_its_term,
                                  the_page_stays_true_while_faults_overlap)
