#!/usr/bin/env python3
"""Writes, splits the network and splits a vote in the playground's page, and compares it with the peers' own state.

usage: experiments.py BIN [DIR]    (BIN has raftd, raftctl and raftplay; screenshots are saved in DIR)

Skipped, with a message, if there is no Chromium.
"""

import collections
import itertools
import json

from viewer import LOG_CAPTIONS, entry_names, run_with_three_and_five_peers

from cluster import check, wait  # isort: skip


def blocker(viewer, name):
    """Why a button is disabled, or None if it is not."""
    is_disabled, title = viewer.browser.run(f"[{viewer.button(name)}.ariaDisabled, {viewer.button(name)}.title]")
    return title if is_disabled == "true" else None


def click_when_enabled(viewer, name):
    wait(lambda: not blocker(viewer, name), f"{name} is enabled")
    viewer.click(name)


def agreed_log(viewer):
    """Waits until all rows show the same committed entries, which end as the peers' logs do. Returns those entries."""
    def agreement():
        rows = {tuple(row) for row in viewer.drawn_logs().values()}
        states = viewer.play.own_states()
        ends = {(one["lastLogIndex"], one["lastLogTerm"], one["commitIndex"] == one["lastLogIndex"])
                for one in states.values()}
        row = rows.pop()
        return not rows and len(states) == len(viewer.peers) and row and ends == {row[-1]} and row[-1][2] and row
    return wait(agreement, "all logs are equal and committed")


def a_write_arrives_reaches_a_majority_and_is_committed(viewer):
    leader, term = viewer.agreed_leader()
    check(not any(viewer.drawn_logs().values()), "the logs are empty")
    viewer.screenshot("calm", after=8)
    # The page itself records each sentence with the logs beside it, so that a slow test misses none.
    rows = ", ".join(entry_names(peer) for peer in viewer.peers)
    viewer.browser.run(f"""window.seen = [];
        new MutationObserver(() => seen.push([page.passage.textContent, page.rule.textContent, [{rows}]]))
            .observe(page.passage, {{ childList: true }});
        window.times = [];
        // A busy machine may draw a frame late, which would seem to shorten a step.
        window.refresh = setInterval(() => player.playground.showPanels(), 100);
        new MutationObserver(() => times.push(performance.now())).observe(page.passage, {{ childList: true }})""")
    # The cursor lags behind after each heartbeat, and the sentences must wait for it. Here it lags by seconds.
    viewer.browser.run(f"player.moveTo(player.recording.begin); {viewer.button('Write')}.click()")
    viewer.screenshot("write-appended", after=0.9)
    viewer.screenshot("write-replicated", after=5)
    check(agreed_log(viewer) == ((1, term, True),) and viewer.play.raftctl("get", "x") == "1", "the write is real")
    viewer.reads("#passage", "entry 1 is committed. Only now was the client told of success")
    viewer.screenshot("write-committed")

    def step(words):
        found = [(rule, rows) for text, rule, rows in viewer.browser.run("seen") if words in text]
        check(found and found[-1][0].startswith("Figure 2"), f"no step says {words}: {viewer.browser.run('seen')}")
        return found[-1][1]
    uncommitted = [f"entry 1, term {term}, not committed"]
    check(step("adds it to its log") == [uncommitted if peer == leader else [] for peer in viewer.peers], "it arrives")
    unknown = [f"entry 1, term {term}, does not know yet whether entry 1 is committed"]
    rows = step("which is a majority")
    check(rows.count(unknown) > len(viewer.peers) / 2, f"a majority has it, but nobody knows: {rows}")
    check(step("is committed")[leader - 1] == [f"entry 1, term {term}, committed"], "the leader commits it")
    each_step_can_be_read_and_stays_below_the_next(viewer)


def each_step_can_be_read_and_stays_below_the_next(viewer):
    viewer.browser.run("clearInterval(refresh)")
    steps, times = viewer.browser.run("[seen.map(([text]) => text).slice(-3), times.slice(-3)]")
    for text, (start, end) in zip(steps[:-1], itertools.pairwise(times), strict=True):
        check(end - start > 1000 * len(text.split()) / 7, f"only {end - start} ms for: {text}")
    check(viewer.sentences() == steps[::-1], viewer.sentences())


def a_slow_followers_reply_does_not_reveal_the_commit_early(viewer):
    def record(at, sender, receiver, says, is_committed):
        entry = {"index": 1, "term": 1, "write": 1, "isCommitted": is_committed}
        return {"at": at, "from": sender, "to": receiver, "log": {"commit": 0, "entries": [entry]},
                "datagram": json.dumps({"rpc": "AppendEntries", "seq": 7, **says})}
    request = {"args": {"term": 1, "entries": [{"index": 1, "term": 1}]}}
    reply = {"reply": {"term": 1, "success": True, "matchIndex": 1}}
    # Peer 3 replies after the leader has reported the commit, but its arrow is drawn beside that of peer 2.
    records = [record(1_000, 1, 2, request, False), record(1_001, 1, 3, request, False),
               record(2_000, 2, 1, reply, False), record(200_000, 3, 1, reply, True)]
    logs = viewer.browser.run(f"""(() => {{
        const recording = new ObservedRecording(player.playground.settings, {{ isReplay: false }});
        recording.load({json.dumps(records)}, false);
        return recording.logsAt(2001);
    }})()""")
    check([entry["isCommitted"] for log in logs for entry in log["entries"]] == [False] * 3, logs)


def lost_arrows_end_on_their_senders_side(viewer):
    script = """(() => {
        const { drawing, recording } = player;
        const sides = recording.latestStates.map(({ isInMinority }) => Boolean(isInMinority));
        return drawing.shapes.filter(({ item }) => item.loss === "split").map(({ item, end: [, y] }) => (
            sides[item.from] === sides[Math.floor((y - drawing.top) / drawing.laneHeight)]));
    })()"""
    check(all(wait(lambda: viewer.browser.run(script), "an arrow is lost")), "an arrow crosses the split")


def two_leaders_are_explained_for_longer_than_they_last(viewer, old, old_term):
    leader, term = viewer.reads("[role=status]", rf"^Peer ([^{old}]) leads term (\d+)$").groups()
    viewer.screenshot("two-leaders", after=0.5)
    viewer.reads(f"[aria-label='Peer {old}']", "follower")
    leaders = [record["peer"] for record in viewer.play.recent_records()
               if record.get("report", {}).get("role") == "leader"]
    # If all timers are long, the old leader steps down before the election.
    if old in itertools.dropwhile(lambda peer: peer == old, leaders):
        viewer.reads("#passage", f"peer {leader} won term {term} while peer {old} still led term {old_term}")


def the_minoritys_write_is_never_confirmed_and_is_replaced(viewer):
    old, old_term = viewer.agreed_leader()
    check(blocker(viewer, "Heal the network") == "The network is not split.", "there is nothing to heal")
    viewer.press("Split the network")
    viewer.reads("#passage", f"sent x=2 to peer {old}. .* cannot be committed")
    viewer.screenshot("split-begun")
    lost_arrows_end_on_their_senders_side(viewer)
    two_leaders_are_explained_for_longer_than_they_last(viewer, old, old_term)
    lost_arrows_end_on_their_senders_side(viewer)
    viewer.reads("#passage", "has committed x=3. In the minority, x=2 is not committed, .* never told of success")
    leader = int(viewer.reads("[role=status]", rf"^Peer ([^{old}]) leads term \d+$")[1])
    term = viewer.play.own_states()[leader]["term"]
    minority_log = [(1, old_term, True), (2, old_term, False)]
    majority_log = [(1, old_term, True), (2, term, True), (3, term, True)]

    def shows_both_sides():
        logs = viewer.drawn_logs()
        minority = [peer for peer, log in logs.items() if log == minority_log]
        majority = [peer for peer, log in logs.items() if log == majority_log]
        return len(minority) == len(logs) // 2 and len(minority + majority) == len(logs) and minority
    minority = wait(shows_both_sides, "the two sides have different logs")
    states = viewer.play.own_states()
    check(old in minority and all((states[peer]["lastLogIndex"], states[peer]["commitIndex"]) == (2, 1)
                                  for peer in minority), states)
    captions = viewer.browser.run(LOG_CAPTIONS)
    check(captions == [["entry 2 is not committed", True] if peer in minority else ["committed up to entry 3", False]
                       for peer in viewer.peers], captions)
    for name in ("Split the network", "Split vote"):
        check("Heal it first" in blocker(viewer, name), f"{name} is disabled during a split")
    viewer.screenshot("split-committed")

    viewer.click("Replay this election")
    viewer.reads("[role=status]", "^Replay: ")
    viewer.browser.run("player.pause(); player.toStart()")
    sentence = viewer.reads("#passage", "The network is split.*")[0]
    check(all(str(peer) in sentence for peer in minority), sentence)
    check(viewer.text("#peers").count("minority") == len(minority), "the replay opens with the whole minority")
    viewer.click("Back to live")

    viewer.press("Heal the network")
    viewer.reads("#passage", "entry 2 has replaced x=2. .* its client was never told of success")
    wait(lambda: viewer.text("#peers").count("x=2 was replaced") == len(minority), "the rows say what was replaced")
    check("conflicts with a new one" in viewer.text("#rule"), viewer.text("#rule"))
    check(list(agreed_log(viewer)) == majority_log and viewer.play.raftctl("get", "x") == "3", "x=2 is gone for good")
    viewer.screenshot("healed")


def arrange_tie(viewer, down):
    """Presses Split vote, and returns the term before the tie. On an overloaded machine, the playground may give up."""
    for _ in range(2):
        old, old_term = viewer.agreed_leader(without=down)
        click_when_enabled(viewer, "Split vote")
        viewer.reads("#passage", f"is arranging a tie. It has cut off peer {old}")
        viewer.screenshot("tie-arranging", after=1)
        if viewer.reads("#passage", "(has arranged)|could not arrange")[1]:
            return old_term
    raise AssertionError("the playground has given up twice")


def a_split_vote_is_a_real_tie_and_can_be_replayed(viewer, down=None):
    old_term = arrange_tie(viewer, down)
    viewer.reads("#passage", f"has arranged a tie: .* in term {old_term + 1}, .* Press Replay this election")
    _, term = viewer.agreed_leader(without=down)
    check(term > old_term + 1, "the tied term has no leader, and the old leader is back")
    viewer.screenshot("tied", after=0)

    viewer.click("Replay this election")
    viewer.reads("[role=status]", "^Replay: ")
    steps = viewer.replay_steps()
    calls = [call for _, call in steps if call and call["rpc"] == "RequestVote"]
    candidates = {call["from"] for call in calls if call.get("args", {}).get("term") == old_term + 1}
    votes = collections.Counter(call["to"] for call in calls
                                if call.get("reply", {}).get("voteGranted") and call["reply"]["term"] == old_term + 1)
    followers = len(viewer.peers) - 1 - (down is not None)
    check([1 + votes[peer] for peer in candidates] == [followers // 2] * 2, f"{candidates} have got {votes}")
    position = next(position for position, (text, _) in enumerate(steps) if "has arranged a tie" in text)
    viewer.browser.run(f"player.story.goTo({position}, false)")
    viewer.screenshot("tie-replay", after=0.3)
    viewer.click("Back to live")


def a_peer_with_an_old_log_is_refused_in_the_pre_vote(viewer):
    leader, _ = viewer.agreed_leader()
    before = agreed_log(viewer)[-1][0]
    behind = next(peer for peer in viewer.peers if peer != leader)
    viewer.click(f"Cut off peer {behind}")
    click_when_enabled(viewer, "Write")
    viewer.reads("#passage", f"entry {before + 1} is committed")
    check(viewer.drawn_logs()[behind][-1][0] == before, "the cut-off peer lacks the entry")
    viewer.reads(f"[aria-label='Peer {behind}']", "asks for pre-votes")
    viewer.click(f"Power off peer {leader}")
    viewer.click(f"Restore peer {behind}")
    viewer.reads("#passage", f"refuses peer {behind} in the pre-vote. Peer {behind}’s log is too old: "
                             f"it ends with entry {before} of")
    viewer.screenshot("old-log", after=0.7)
    viewer.reads("#passage", f"now leads term .* Peer {behind} was refused: its log was too old")
    new_leader, term = viewer.agreed_leader(without=leader)
    check(new_leader != behind, "the peer with the old log does not win")
    viewer.reads("#passage", f"Peer {new_leader} has begun term {term} with entry {before + 2}, which is empty")
    viewer.screenshot("own-entry", after=0)
    viewer.click(f"Restore peer {leader}")


def a_frozen_peer_and_an_odd_voter_do_not_break_the_tie(viewer):
    if len(viewer.peers) == 5:
        leader, _ = viewer.agreed_leader()
        down = next(peer for peer in viewer.peers if peer != leader)
        viewer.click(f"Freeze peer {down}")
        a_split_vote_is_a_real_tie_and_can_be_replayed(viewer, down)
        viewer.click(f"Restore peer {down}")


def a_small_window_covers_no_button(viewer):
    viewer.resize(800, 600)
    viewer.screenshot("small")
    viewer.browser.wait("""[...document.querySelectorAll(".peer-state")].every((one) => (
        one.scrollHeight <= one.clientHeight && one.scrollWidth <= one.clientWidth))""")
    viewer.browser.resize(1280, 720)
    viewer.browser.wait("document.documentElement.scrollHeight === 720")


def a_phone_shows_a_wide_picture_and_the_whole_sentence(viewer):
    viewer.resize(390, 844)
    viewer.screenshot("phone")
    width, page_width, hidden = viewer.browser.run("""[page.lanes.clientWidth, document.documentElement.scrollWidth,
        page.earlier.lastChild.getBoundingClientRect().bottom - page.story.getBoundingClientRect().bottom]""")
    check(width > 300 and page_width <= 390 and hidden <= 0, [width, page_width, hidden])
    shift = viewer.browser.run("""(() => {
        const top = page.peers.offsetTop;
        page.pause.click();
        return page.peers.offsetTop - top;
    })()""")
    check(shift == 0, f"pausing moves the buttons by {shift} pixels")
    viewer.click("Back to live")
    viewer.resize(1280, 720)
    viewer.browser.wait("document.documentElement.scrollHeight === 720")


def a_commit_is_not_undone_when_every_peer_has_forgotten_it(viewer):
    last = agreed_log(viewer)[-1][0]
    for peer in viewer.peers:
        viewer.click(f"Power off peer {peer}")
    for peer in viewer.peers:
        viewer.click(f"Restore peer {peer}")
        wait(lambda peer=peer: not viewer.drawn_logs()[peer][-1][2], f"peer {peer} has forgotten the commit")
        viewer.click(f"Power off peer {peer}")
    captions = viewer.browser.run(LOG_CAPTIONS)
    check(all(one == [f"does not know yet that entry {last} is committed", False] for one in captions), captions)
    names = [name for peer in viewer.peers for name in viewer.browser.run(entry_names(peer))]
    check(all("does not know yet that" in name for name in names), names)
    viewer.screenshot("forgotten")
    for peer in viewer.peers:
        viewer.click(f"Restore peer {peer}")


def the_rows_stay_short_after_many_writes(viewer):
    viewer.agreed_leader()
    before = agreed_log(viewer)[-1][0]
    for _ in range(20):
        viewer.click("Write")
    viewer.play.raftctl("put", "other", "a value from another client")
    wait(lambda: agreed_log(viewer)[-1][0] == before + 21, "all writes are committed")
    check(len(agreed_log(viewer)) == 4, "a row has the last four entries")
    size = viewer.browser.run("[document.documentElement.scrollWidth, document.documentElement.scrollHeight]")
    check(size == [1280, 720], f"the page measures {size}")
    viewer.screenshot("many-writes")


def a_button_that_cannot_work_is_disabled_and_says_why(viewer):
    check(not viewer.browser.complaints, viewer.browser.complaints)
    leader, _ = viewer.agreed_leader()
    for peer in [peer for peer in viewer.peers if peer != leader][:len(viewer.peers) // 2]:
        viewer.click(f"Power off peer {peer}")
    for name in ("Split the network", "Split vote"):
        wait(lambda name=name: "Restore a peer" in (blocker(viewer, name) or ""), f"{name} is disabled")
    viewer.click("Split vote")
    viewer.reads("#passage", "Restore a peer")
    check(not blocker(viewer, "Write") and leader not in viewer.play.faults(), "the leader can still be written to")
    viewer.screenshot("disabled", after=0)
    viewer.click(f"Power off peer {leader}")
    wait(lambda: "needs a leader" in (blocker(viewer, "Write") or ""), "Write is disabled")
    check(all("409" in complaint for complaint in viewer.browser.complaints), json.dumps(viewer.browser.complaints))


if __name__ == "__main__":
    run_with_three_and_five_peers(
        a_slow_followers_reply_does_not_reveal_the_commit_early,
        a_write_arrives_reaches_a_majority_and_is_committed, the_minoritys_write_is_never_confirmed_and_is_replaced,
        a_split_vote_is_a_real_tie_and_can_be_replayed, a_peer_with_an_old_log_is_refused_in_the_pre_vote,
        a_frozen_peer_and_an_odd_voter_do_not_break_the_tie, a_small_window_covers_no_button,
        a_phone_shows_a_wide_picture_and_the_whole_sentence, the_rows_stay_short_after_many_writes,
        a_commit_is_not_undone_when_every_peer_has_forgotten_it, a_button_that_cannot_work_is_disabled_and_says_why)
