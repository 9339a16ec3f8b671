#!/usr/bin/env python3
"""Tests the page with recorded runs in a real browser.

usage: run.py RAFTSIM

Skipped, with a message, if there is no Chromium. PAGE_PICTURES=DIR saves pictures of the stories.
"""

import json
import os
import re
import subprocess
import sys
import tempfile

from browser import Browser, find_browser

STORIES = ["what-is-raft", "commit", "first-election", "split-vote", "dead-leader", "partition", "pre-vote", "lease",
           "fencing-token", "figure-8", "figure-10"]

# Words that the picture of a step must have, because its sentence speaks of them.
WRITTEN = {
    ("what-is-raft", 7): ["vote?"], ("what-is-raft", 10): ["heartbeat"],
    ("commit", 2): ["Client", "set x=1"], ("commit", 4): ["x=1", "ok", "store: empty"],
    ("commit", 5): ["store: x=1", "store: empty", "done"], ("commit", 9): ["y=2", "store: x=1, y=2"],
    ("commit", 11): ["waits"],
    ("dead-leader", 6): ["the rest of its lease"], ("dead-leader", 7): ["the rest of its lease"],
    ("fencing-token", 5): ["write, token 1"], ("fencing-token", 6): ["write, token 1", "refused"],
}


def check(condition, words):
    if not condition:
        raise AssertionError(words)


def state(browser):
    """Everything that the page shows at the cursor, so that two moments can be compared."""
    return browser.run("""JSON.stringify([
        player.cursor.index, player.recording.states(player.cursor.index),
        document.getElementById('cards').textContent])""")


def settle(browser):
    browser.run("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))")


def plays_to_the_end(browser):
    browser.run("player.chooseSpeed(10); player.toggle()")
    browser.wait("!player.isPlaying && player.cursor.time === player.recording.end")
    check(browser.run("player.cursor.index === player.recording.events.length - 1"),
          "the last event has happened at the end")


def a_fold_shortens_the_wait(browser):
    """At every speed, a folded rest takes no longer than the same rest unfolded."""
    slower = browser.run("""(() => {
        const spent = () => {
            let milliseconds = 0;
            for (player.moveTo(0, -1); player.cursor.time < player.recording.end; milliseconds += 10) {
                player.advance(10);
            }
            return milliseconds;
        };
        return [10, 3, 1].filter((speed) => {
            player.chooseSpeed(speed);
            return spent() > player.recording.end / speed / 1000 + 10;
        });
    })()""")
    check(not slower, f"played slower than it was: at speed {slower}")


def goes_both_ways_in_full(browser):
    """Steps through all events forwards and backwards, heartbeats included: both ways must show the same."""
    wrong = browser.run("""(() => {
        const press = (key) => document.body.dispatchEvent(
            new KeyboardEvent('keydown', { key, shiftKey: true, bubbles: true, cancelable: true }));
        const shown = () => {
            player.draw();
            return JSON.stringify([
                player.cursor, player.recording.states(player.cursor.index),
                ...['now', 'cards', 'why-body'].map((id) => document.getElementById(id).textContent),
                document.getElementById('lanes').ariaLabel, document.getElementById('slider').value,
                document.querySelector('#event-list [aria-current]')?.textContent]);
        };
        const { length } = player.recording.events;
        player.moveTo(0, -1);
        const ahead = [shown()];
        for (let step = 0; step < length; step += 1) {
            press('ArrowRight');
            ahead.push(shown());
        }
        if (player.cursor.index !== length - 1) return 'the last step is not the last event';
        if (new Set(ahead).size !== ahead.length) return 'two moments look alike';
        for (let step = length - 1; step > 0; step -= 1) {
            press('ArrowLeft');
            if (shown() !== ahead[step]) return [step, shown(), ahead[step]];
        }
        press('ArrowLeft');
        return player.cursor.index === -1 ? undefined : 'the first step back is not the beginning';
    })()""")
    check(not wrong, f"forwards and backwards differ: {wrong}")


def steps_from_sign_to_sign(browser):
    """Without Shift, the arrow keys skip the rests: to the end of the run, and back."""
    browser.run("player.moveTo(0, -1)")
    told = browser.run("player.recording.events.filter((event) => !event.isRest).map((event) => event.index)")
    ahead, back, last = browser.run("""(() => {
        const press = (key) => document.body.dispatchEvent(
            new KeyboardEvent('keydown', { key, bubbles: true, cancelable: true }));
        const [ahead, back] = [[], []];
        for (let before; press('ArrowRight'), player.selected !== before; before = player.selected) {
            ahead.push(player.selected.index);
        }
        // At the end the last event is the next one back, unless it is there itself.
        const last = player.cursor.index + (player.cursor.event.at < player.recording.end ? 1 : 0);
        while (press('ArrowLeft'), player.cursor.index > -1) back.unshift(player.cursor.index);
        return [ahead, back, last];
    })()""")
    check(ahead == told, "forwards, every step is a sign")
    check(back == [index for index in told if index < last], "and backwards")


def zooms_by_wheel(browser):
    browser.run("player.fit()")
    settle(browser)
    before = browser.run("player.drawing.view.to - player.drawing.view.from")
    x, y, drawn = browser.run("""(() => {
        const box = document.getElementById('lanes').getBoundingClientRect();
        const x = (player.drawing.plot.left + player.drawing.plot.right) / 2;
        return [box.left + x, box.top + 120, player.drawing.drawnAt(x)]; })()""")
    under = f"player.drawing.drawnAt({x} - document.getElementById('lanes').getBoundingClientRect().left)"
    browser.wheel(x, y, 0, -400, control=True)
    browser.wait(f"player.drawing.view.to - player.drawing.view.from < {before} * 0.9")
    check(abs(browser.run(under) - drawn) < before / 500, "what is under the pointer stays there")
    near = browser.run("player.drawing.view.from")
    browser.wheel(x, y, 300, 0)
    browser.wait(f"player.drawing.view.from > {near}")
    browser.wheel(x, y, 0, 4000, control=True)
    browser.wait("player.drawing.view.from === 0 && player.drawing.view.to === player.scale.width")


def slides(browser):
    """The slider moves the cursor, by mouse and by keys, and describes its place."""
    for share in (0.75, 0.25):
        x, y = browser.run(f"""(() => {{
            const box = document.getElementById('slider').getBoundingClientRect();
            return [box.left + box.width * {share}, box.top + box.height / 2]; }})()""")
        browser.click(x, y)
        settle(browser)
        place = browser.run("player.scale.drawn(player.cursor.time) / player.scale.width")
        check(abs(place - share) < 0.02, f"a click at {share} leads to {place}")
        check(browser.run("""player.cursor.index === player.recording.indexAt(player.cursor.time)
            && document.getElementById('now').textContent === momentWords(player.cursor.time)
            && document.getElementById('slider').ariaValueText.startsWith(momentWords(player.cursor.time))"""),
              "everything is at the cursor")
    before = browser.run("player.cursor.time")
    browser.run("document.getElementById('slider').focus()")
    browser.press("ArrowRight")
    check(browser.run("player.cursor.time") > before, "→ moves the slider on")
    browser.press("Home")
    check(browser.run("player.cursor.time") == 0, "Home moves it to the start")
    browser.run("document.activeElement.blur()")


def opens_rests_by_keys(browser):
    """With the keyboard alone, each rest can be reached, read, opened and folded again."""
    browser.run("player.moveTo(0, -1); player.fit(); document.getElementById('lanes').focus()")
    browser.press("Tab")
    check(browser.run("document.activeElement.parentElement.id === 'rests'"), "Tab leads to the rests")
    count = browser.run("player.scale.pieces.filter((piece) => piece.isFold).length")
    check(count > 3 and browser.run("document.querySelectorAll('#rests button').length") == count,
          f"{count} rests, a button each")
    opened = "player.scale.pieces.filter((piece) => piece.isFold).map((piece) => Boolean(piece.isOpen))"
    for place in range(count):
        if place:
            browser.press("ArrowRight")
        check(browser.run("player.cursor.index === -1"), "the arrow keys do not step meanwhile")
        settle(browser)
        name, x, left, right, shown = browser.run("""(() => {
            const one = document.activeElement, box = one.getBoundingClientRect();
            const lanes = document.getElementById('rests').getBoundingClientRect();
            return [one.ariaLabel, box.left + box.width / 2, lanes.left, lanes.right,
                getComputedStyle(one).opacity]; })()""")
        check(name.startswith("Rest of ") and name.endswith(" on"), f"it is named: {name}")
        check(left <= x <= right and shown == "1", f"{name} is seen: {x}, {shown}")
        check(browser.run("document.activeElement.ariaExpanded") == "false", f"{name} is folded")
        width = browser.run("player.scale.width")
        browser.press(" " if place % 2 else "Enter")
        settle(browser)
        check(browser.run("document.activeElement.ariaExpanded") == "true", f"{name} is open")
        check(browser.run(opened) == [other <= place for other in range(count)], "it, and it alone")
        check(browser.run("player.scale.width") >= width, "the axis has grown")
    check(browser.run("document.getElementById('folds').textContent") == "Fold rests", "all are open")
    browser.press("Enter")
    settle(browser)
    check(browser.run(opened) == [True] * (count - 1) + [False], "the last one is folded again")
    browser.press("Home")
    check(browser.run("document.activeElement === document.querySelector('#rests button')"),
          "Home leads to the first")
    browser.run("player.scale.openAll(false); player.showFolds(); document.activeElement.blur()")


def goes_both_ways(browser):
    browser.run("player.moveTo(0, -1)")
    settle(browser)
    ahead = [state(browser)]
    for _ in range(25):
        browser.press("ArrowRight")
        settle(browser)
        ahead.append(state(browser))
    check(len(set(ahead)) == len(ahead), "every step leads to another moment")
    for before in reversed(ahead[:-1]):
        browser.press("ArrowLeft")
        settle(browser)
        check(state(browser) == before, "a step back leads to where one was")


def why(browser):
    return browser.run("document.getElementById('why-body').innerText")


def has_words(words, *parts):
    for part in parts:
        check(part.lower() in words.lower(), f"the reasons lack “{part}”: {words}")


def click_at(browser, item, x, y):
    """Scrolls an event or a datagram into the middle, and clicks on it."""
    browser.run(f"""(() => {{
        window.item = {item};
        player.frameMoments([item.at, item.arrives ?? item.at]);
        player.drawing.draw(player.cursor, undefined); }})()""")
    place = browser.run(f"""(() => {{
        const box = document.getElementById('lanes').getBoundingClientRect();
        return [box.left + {x}, box.top + {y}]; }})()""")
    browser.click(*place)
    check(browser.run("player.selected === item"), f"not what was clicked: {item}")
    return why(browser)


def click_mark(browser, item):
    return click_at(browser, item, "player.drawing.x(item.at)", "player.drawing.y(item.peer)")


def click_arrow(browser, item):
    """Clicks nearer to the arrow's head, where no other arrow is."""
    middle = "(shape.start[{0}] * 0.4 + shape.end[{0}] * 0.6)"
    shape = "(() => { const shape = player.drawing.shapes.find((one) => one.item === item); return %s; })()"
    return click_at(browser, item, shape % middle.format(0), shape % middle.format(1))


def first(kind):
    return (f"player.recording.events.find((one) => one.says.some((line) => line.kind === '{kind}'))")


# A process that is killed while it runs, and whose host gets a datagram before it starts again.
KILLED = """player.recording.events.find((one) => one.because === 'killed' && one.before.process === 'running'
    && player.recording.consequencesOf(one)[0]?.kind === 'refused')"""

# A start that no other event at the same moment hides.
STARTED = """player.recording.events.find((one) => one.because === 'started' && one.before.process === 'down'
    && player.recording.events.find((other) => other.peer === one.peer && other.at === one.at) === one)"""


# The first request of a candidate, if it gets the vote.
GRANTED = """player.recording.datagrams.find((one) => one.kind === 'vote' && one.read !== undefined
    && player.recording.events[one.sent]?.says.some((line) => line.kind === 'electionStarted')
    && player.recording.events[one.read].says.some((line) => line.kind === 'voteGranted'))"""

LOST = "player.recording.datagrams.find((one) => one.arrives === undefined)"


def explains_what_is_clicked(browser):
    has_words(click_mark(browser, first("leadershipWon")),
              "leads term", "A majority of the configured peers has voted for it",
              "Count the votes", "before", "after", "candidate\tleader",
              "What stayed as it was", "Because of", "It sends")
    has_words(click_mark(browser, first("electionStarted")),
              "starts an election", "Start an election",
              "follower\tcandidate", "currentTerm")
    has_words(click_mark(browser, first("voteGranted")),
              "Peer", "votes for peer", "Grant a vote", "votedFor\t–\tpeer")
    has_words(click_mark(browser, first("preVoteRefused")), "Answer a pre-vote")
    has_words(click_mark(browser, KILLED),
              "is killed", "Testing: Faults",
              "running\tdown", "What came of it")
    browser.press("e")
    check(browser.run("player.selected.kind === 'refused' && player.selected.from === item.peer"),
          "what came of it is that its host refuses datagrams")
    has_words(click_mark(browser, STARTED),
              "All that it knows is what its disk has", "down\trunning", "What came of it")
    has_words(click_arrow(browser, GRANTED),
              "“vote?”", "Why it was sent", "starts an election in term",
              "Start an election", "What it changed at peer", "before",
              "votedFor\t–\tpeer", "What becomes of it", "Because of", "It is read")
    # A lost heartbeat may be in a fold, which is closed again for the next tests.
    browser.run(f"void (window.piece = player.scale.pieceAtTime({LOST}.at))")
    toggle = "void (piece.isFold && player.toggleFold(piece))"
    browser.run(toggle)
    has_words(click_arrow(browser, LOST), "It is lost", "Nothing: nobody has read it.")
    browser.run(toggle)


def explains_everything(browser):
    """Everything that happened in the run must have a rule from our articles, reasons, and a state before
    and after."""
    silent = browser.run("""(() => {
        const { recording, why } = player;
        const body = document.getElementById('why-body');
        const lacking = [];
        for (const item of [...recording.events, ...recording.datagrams]) {
            why.show(recording, item);
            const words = body.textContent;
            if (!body.querySelector('blockquote')) lacking.push(['no rule', words.slice(0, 200)]);
            if (item.peer !== undefined && !words.includes('What it changed')) lacking.push(['no state', words]);
            if (/undefined|NaN|\\[object/.test(words)) lacking.push(['words', words]);
        }
        why.show(recording, undefined);
        return lacking.slice(0, 5);
    })()""")
    check(not silent, f"not explained: {silent}")


def survives_the_unknown(browser):
    """Data of a newer program is shown as it is, and breaks nothing."""
    words = browser.run("""(() => {
        const before = player.recording;
        const says = { rpc: 'Telegram', args: { term: 1 } };
        const state = { role: 'follower', term: 1 };
        player.show(new Recording({
            title: 'A newer program', peers: [1, 2], heartbeat: 1e5, electionTimeout: [3e5, 6e5], end: 9000,
            events: [
                { at: 1000, peer: 0, because: 'started', state },
                { at: 2000, peer: 0, because: 'clock', says: [{ kind: 'enlightened', text: 'sees the light' }] },
                { at: 3000, peer: 1, because: 'miracle', state: { ...state, role: 'observer' } },
                { at: 4000, because: 'earthquake', text: 'shakes' },
                { at: 5000, peer: 1, because: 'datagram', datagram: 0, state: { humour: 'good' } },
            ],
            datagrams: [{ from: 0, to: 1, at: 2000, sent: 1, arrives: 5000, read: 4, says }],
        }));
        const words = [...player.recording.events, ...player.recording.datagrams].map((item) => {
            player.select(item);
            player.drawing.draw(player.cursor, item);
            return document.getElementById('why-body').innerText;
        });
        words.push(document.getElementById('event-list').innerText);
        player.show(before);
        return words.join('\\n');
    })()""")
    has_words(words, "sees the light", "(miracle)", "shakes", "Telegram")


def walks_by_keys_alone(browser):
    """Keys lead from a vote to its request, to the election, and back to the vote."""
    browser.run("""player.select(player.recording.events.find((event) =>
        event.says.some((line) => line.kind === 'voteGranted')
            && player.recording.causeOf(event.reads)?.says.some(
                (line) => line.kind === 'electionStarted')))""")
    title = "document.querySelector('#why-body .what').textContent"
    seen = [browser.run(title)]
    for key in "cc":
        browser.press(key)
        seen.append(browser.run(title))
    check("votes for peer" in seen[0] and "“vote?”" in seen[1]
          and "starts an election" in seen[2], f"causes: {seen}")
    browser.press("e")
    browser.press("e")
    check(browser.run("""(() => {
        const { selected } = player;
        const datagram = selected.isDatagram ? selected : selected.reads;
        return player.recording.causeOf(datagram).says
            .some((line) => line.kind === 'electionStarted'); })()"""), "and back")
    before = browser.run("player.drawing.view.to - player.drawing.view.from")
    browser.press("+")
    check(browser.run("player.drawing.view.to - player.drawing.view.from") < before, "+ zooms in")
    browser.press("0")
    check(browser.run("player.drawing.view.to === player.scale.width"), "0 shows everything")
    folded = browser.run("player.scale.width")
    browser.press("f")
    check(browser.run("player.scale.width") > 3 * folded, "f unfolds the rest")
    check(browser.run("Math.round(player.scale.width) === player.recording.end"),
          "unfolded, the axis is true to scale")
    browser.press("f")
    browser.press("?")
    check(browser.run("document.getElementById('help').open"), "? shows the keys")
    browser.press("Escape")
    browser.press("Home")
    check(browser.run("player.cursor.index === -1"), "Home leads to the start")
    browser.press("End")
    check(browser.run("player.cursor.time === player.recording.end"), "End leads to the end")


def keeps_the_focus(browser):
    """The focus must stay in the explanation when a user follows a cause, or opens a detail, with the
    keyboard."""
    browser.run("player.select(player.recording.events.find((event) => event.sends.some((one) => one.read !== undefined)))")
    browser.run("document.querySelector('#why-body [data-walk=e]').focus()")
    before = browser.run("document.getElementById('why-body').textContent")
    browser.press("Enter")
    check(browser.run("document.getElementById('why-body').textContent") != before, "it has walked")
    check(browser.run("document.activeElement.closest('#why-body') !== null"), "the focus stays in the reasons")
    browser.run("player.select(player.recording.events.find((event) => event.sends.some((one) => one.read !== undefined)))")
    browser.run("document.querySelector('#why-body summary').focus()")
    browser.press(" ")
    check(browser.run("document.querySelector('#why-body details').open && !player.isPlaying"),
          "Space opens what is folded, and plays nothing")
    browser.run("document.activeElement.blur(); scrollTo(0, 0)")


def opens_a_rest_by_mouse(browser):
    """A rest at the edge of the picture must stay under the mouse until the button is released."""
    browser.run("""(() => {
        window.fold = player.scale.pieces.filter((piece) => piece.isFold).at(-2);
        const middle = player.scale.drawn((fold.from + fold.to) / 2), width = player.scale.width / 8;
        player.lookAt(middle - width * 0.05, middle + width * 0.95); })()""")
    settle(browser)
    place = browser.run("""(() => {
        const box = [...document.querySelectorAll('#rests button')].at(-2).getBoundingClientRect();
        return [box.left + box.width / 2, box.top + box.height / 2]; })()""")
    for kind in ("mousePressed", "mouseReleased"):
        browser.call("Input.dispatchMouseEvent", type=kind, x=place[0], y=place[1], button="left", clickCount=1)
        settle(browser)
    check(browser.run("Boolean(fold.isOpen)"), "one click opens it")
    browser.run("player.scale.openAll(true); player.showFolds(); player.show(player.recording)")
    check(browser.run("document.getElementById('folds').textContent") == "Unfold rests",
          "another run begins with its rests folded, and the button says so")
    browser.run("document.activeElement.blur()")


def walks_through_the_list(browser):
    """The arrow keys move through the list of events."""
    browser.run("player.moveTo(0, -1); player.draw(); document.getElementById('event-list').focus()")
    rows = browser.run("[...player.list.rows.keys()].map((event) => event.index)")
    for key, place in (("ArrowDown", 0), ("ArrowDown", 1), ("ArrowDown", 2), ("ArrowUp", 1)):
        browser.press(key)
        settle(browser)
        check(browser.run("player.cursor.index") == rows[place], f"{key} leads to row {place}")
        check(browser.run("document.querySelector('#event-list [aria-current]').dataset.event")
              == str(rows[place]), "which is marked")


LINK_FAULT = "player.recording.events.find((one) => one.because === 'linkFault')"


def explains_what_is_wrong_with_the_network(browser):
    """A click anywhere on a fault's bar explains it."""
    browser.run(f"window.item = {LINK_FAULT}; player.frameMoments([item.at, item.until]);"
                "player.drawing.draw(player.cursor, undefined)")
    place = browser.run("""(() => {
        const box = document.getElementById('lanes').getBoundingClientRect();
        const shape = player.drawing.shapes.find((one) => one.kind === 'span' && one.item === item);
        return [box.left + shape.from * 0.6 + shape.to * 0.4, box.top + shape.y]; })()""")
    browser.click(*place)
    check(browser.run("player.selected === item"), "the fault is selected")
    has_words(why(browser), "Testing: Faults")


def explains_its_signs(browser):
    """The help shows every sign, in the colours of the chosen theme."""
    browser.run("document.getElementById('theme').click()")
    check(browser.run("document.documentElement.dataset.theme") == "dark", "dark is chosen")
    browser.press("?")
    check(browser.run("document.getElementById('help').open"), "? opens the help")
    empty = browser.run("""[...document.querySelectorAll('#legend canvas')].map((canvas) =>
        canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height).data.some((part) => part > 0))""")
    check(len(empty) > 30 and all(empty), f"signs that are drawn: {empty}")
    browser.press("Escape")
    check(not browser.run("document.getElementById('help').open"), "Escape closes it")
    browser.run("document.getElementById('theme').click()")
    settle(browser)
    lane = browser.run("""(() => {
        const { drawing } = player;
        return [drawing.colours.leader, drawing.overview.colours.leader]; })()""")
    check(lane[0] == lane[1] == "#1c7a5a", f"the lanes are light again: {lane}")


def reaches_everything_with_tab(browser):
    browser.run("document.activeElement.blur()")
    reached = set()
    for _ in range(40):
        browser.press("Tab")
        reached.add(browser.run("document.activeElement.id || document.activeElement.parentElement?.id"))
    for name in ("theme", "help-button", "lanes", "rests", "slider", "play", "back", "on", "speed", "zoom-in",
                 "fit", "folds", "all-events", "event-list"):
        check(name in reached, f"Tab does not reach {name}: {sorted(reached)}")


def names_everything(browser):
    nameless = browser.run("""[...document.querySelectorAll('button, input, select, canvas')]
        .filter((one) => !one.closest('[hidden], [aria-hidden=true], dialog') && !one.labels?.length
            && !one.getAttribute('aria-label') && !one.textContent.trim()
            && one.getAttribute('aria-hidden') !== 'true')
        .map((one) => one.outerHTML.slice(0, 80))""")
    check(not nameless, f"without a name for a screen reader: {nameless}")
    check("leader in term" in browser.run("document.getElementById('lanes').ariaLabel"),
          "the lanes say what they show")


def fits_every_width(browser):
    for width in (320, 768, 1280, 3840):
        browser.resize(width, 900)
        settle(browser)
        wide = browser.run("document.documentElement.scrollWidth")
        check(wide <= width, f"at {width} pixels the page is {wide} wide")
        check(browser.run("player.drawing.unit * 15 === parseFloat(getComputedStyle(document.body).fontSize)"),
              f"at {width} pixels the lanes are drawn as large as the text")
    browser.resize(1280, 900)


def is_readable(browser):
    """Text and the words on arrows have a contrast of at least 4.5 to 1 in both themes."""
    faint = browser.run("""(() => {
        const canvas = document.createElement('canvas')
            .getContext('2d', { willReadFrequently: true });
        const rgb = (name) => {
            canvas.fillStyle = getComputedStyle(document.documentElement).getPropertyValue('--' + name);
            canvas.fillRect(0, 0, 1, 1);
            return [...canvas.getImageData(0, 0, 1, 1).data].slice(0, 3);
        };
        const light = (name) => rgb(name).map((part) => part / 255)
            .map((part) => part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4)
            .reduce((sum, part, place) => sum + part * [0.2126, 0.7152, 0.0722][place], 0);
        const contrast = (one, other) => {
            const [high, low] = [light(one), light(other)].sort((a, b) => b - a);
            return (high + 0.05) / (low + 0.05);
        };
        const colours = new Map();
        const { text } = Drawing.prototype;
        player.drawing.text = function (words, x, y, colour, how) {
            if (how?.halo === this.colours.card) colours.set(colour, words);
            return text.call(this, words, x, y, colour, how);
        };
        const seen = new Set();
        for (const item of player.recording.datagrams) {
            if (seen.size !== seen.add(item.kind).size) {
                player.select(item);
                player.drawing.draw(player.cursor, item);
            }
        }
        delete player.drawing.text;
        player.select(undefined);
        player.moveTo(0, -1);
        if (!colours.size || !seen.has('heartbeatReply')) return 'no words on arrows';
        const words = [...colours].map(([colour, words]) => {
            document.documentElement.style.setProperty('--drawn', colour);
            return [words, 'drawn', 'card', contrast('drawn', 'card').toFixed(2)];
        }).filter((one) => one[3] < 4.5);
        if (words.length) return words;
        return [['ink', 'card'], ['ink', 'paper'], ['quiet', 'card'], ['quiet', 'paper'],
            ['quiet', 'soft'], ['alarm', 'card'], ['good', 'card'], ['on-accent', 'accent'],
            ['leader-ink', 'leader'], ['vote', 'card'], ['preVote', 'card'], ['probe', 'card'],
            ['append', 'card'], ['transfer', 'card']]
            .map((pair) => [...pair, contrast(...pair).toFixed(2)]).filter((one) => one[2] < 4.5);
    })()""")
    check(not faint, f"too faint: {faint}")


def writes_above_the_arrows(browser):
    """No arrow may cross a word, and no word may begin or end outside the lanes."""
    browser.run("player.moveTo(0, -1); player.openingView()")
    wrong = browser.run("""(() => {
        const { drawing } = player, { arrow, text } = Drawing.prototype, wrong = [];
        let words = 0, arrows = 0;
        drawing.arrow = function (...how) { arrows += 1; if (words) wrong.push('an arrow'); return arrow.apply(this, how); };
        drawing.text = function (said, x, y, colour, how) {
            if (how?.halo) words += 1;
            const right = x + this.textWidth(said, how?.size, how?.weight);
            if (how?.halo && (x < this.plot.left || right > this.plot.right)) wrong.push(said);
            return text.call(this, said, x, y, colour, how);
        };
        drawing.draw(player.cursor, undefined);
        delete drawing.arrow;
        delete drawing.text;
        return arrows && words ? wrong : 'nothing is drawn'; })()""")
    check(not wrong, f"drawn over a word, or cut off: {wrong}")


def shows_little_from_afar(browser):
    """The whole of a run, true to scale, is leaders, gaps and faults."""
    browser.run("player.scale.openAll(true); player.fit()")
    settle(browser)
    wrong = browser.run("""player.drawing.shapes.filter((one) => one.kind === 'datagram').length
        || player.drawing.signs.map((sign) => sign.mark).filter((mark) => !FAR_SIGNS.has(mark))""")
    check(not wrong, f"seen from afar: {wrong}")


def shows_its_words(browser, name, step):
    """The picture has the notes of a step, and the words that its sentence relies on."""
    written, notes = browser.run("""(() => {
        const { drawing, story } = player, written = [];
        drawing.text = function (words, x, y, colour, how) {
            if (x >= 0 && x + this.textWidth(words, how?.size, how?.weight) <= this.width) written.push(words);
            Brush.prototype.text.call(this, words, x, y, colour, how);
        };
        drawing.draw(player.cursor, player.selected);
        delete drawing.text;
        return [written, story.steps[story.place].notes.map(([, words]) => words)]; })()""")
    missing = [words for words in notes + WRITTEN.get((name, step), []) if words not in written]
    check(not missing, f"{name}, step {step} lacks {missing}")
    if name == "what-is-raft":
        check(any("term" in words for words in written) == (step >= 6), f"step {step} has {written}")


def keeps_words_in_their_bands(browser, name, step):
    """The words of a fault stand wholly inside its band, or wholly beside it."""
    across = browser.run("""(() => {
        const { drawing } = player, bands = drawing.shapes.filter((one) => one.kind === 'span' && one.y < drawing.axisHeight + 20);
        return drawing.words.filter(([words, left, y]) => bands.some((band) => Math.abs(band.y - y) < 3
            && [band.from, band.to].some((end) => left < end && end < left + drawing.textWidth(words, 11)))).map(([words]) => words); })()""")
    check(not across, f"{name}, step {step}: across the end of a band: {across}")


def keeps_services_within_leases(browser, name):
    """The bar of a service that certainly runs never outlasts the bar of its lease."""
    outside = browser.run("""player.story.recordings.flatMap((run) => servicesOf(run).filter((service) =>
        service.known > service.from && !leasesOf(run).some((lease) =>
            lease.peer === service.peer && lease.from <= service.from && service.known <= lease.to)))
        .map(({ peer, from, known }) => [peer + 1, from, known])""")
    check(not outside, f"{name}: a service without a lease: {outside}")


def tells_every_story(browser, directory):
    """Each step by its link, with everything in sight that its sentence speaks of, and nothing that comes later."""
    pictures = os.environ.get("PAGE_PICTURES")
    for name in STORIES:
        browser.open(f"file://{directory}/{name}.html")
        for place in range(browser.run("data.passages.length")):
            browser.run(f"player.story.links[{place}].click()")
            browser.wait(f"player.story.place === {place}")
            settle(browser)
            wrong = browser.run("""(() => {
                const { drawing: { view }, scale, cursor, recording, story } = player, { event, sights, text } = story.steps[story.place];
                const hidden = [cursor.time, ...sights].filter((time) => {
                    const piece = scale.pieceAtTime(time), drawn = scale.drawn(time);
                    return drawn < view.from || drawn > view.to || piece.isFold && !piece.isOpen;
                });
                const later = [...player.list.rows].filter(([one, row]) => one.at > cursor.time && !row.hidden);
                return [player.selected.index !== event && 'the event', page.passage.textContent.replaceAll('\\u00a0', ' ') !== text && 'the sentence',
                    recording.horizon !== cursor.time && 'the horizon', hidden.length && ['not in sight', hidden],
                    later.length && 'later events'].filter(Boolean); })()""")
            check(not wrong, f"{name}, step {place + 1}: {wrong}")
            shows_its_words(browser, name, place + 1)
            keeps_words_in_their_bands(browser, name, place + 1)
            if pictures:
                browser.picture(os.path.join(pictures, f"{name}-{place + 1}.png"))
        explains_everything(browser)
        keeps_services_within_leases(browser, name)


def check_lanes_fit(browser, where):
    """Fails if the reader has to scroll to see a lane or the Next button."""
    settle(browser)
    hidden = browser.run("""['lanes', 'passage-on'].filter((id) =>
        page[id].getBoundingClientRect().bottom + scrollY > innerHeight)""")
    check(not hidden, f"{where}: below the edge of the window: {hidden}")


def fits_a_small_window(browser, directory):
    """At 1280 x 720, every step of every lesson shows all lanes and the Next button without scrolling."""
    browser.resize(1280, 720)
    for name in STORIES:
        browser.open(f"file://{directory}/{name}.html")
        for place in range(browser.run("data.passages.length")):
            browser.run(f"player.story.tell({place})")
            check_lanes_fit(browser, f"{name}, step {place + 1}")
            shows_its_words(browser, name, place + 1)
    browser.open(f"file://{directory}/split-vote.html#4")
    browser.run("page['passage-more'].open = true")
    check_lanes_fit(browser, "with the longer explanation open")
    browser.resize(1280, 660)
    check_lanes_fit(browser, "after the window has shrunk")
    browser.resize(1280, 900)


def marks_every_fold(browser, directory):
    """A lesson that begins with a simplified run hides the marks of folds, so its second run must not be folded."""
    browser.open(f"file://{directory}/split-vote.html")
    browser.run("player.story.tell(data.passages.length - 1)")
    check(browser.run("player.scale.isAllOpen || player.drawing.restsHeight > 0"), "a rest is folded without a mark")


def plays_a_story(browser, directory):
    """Page Down plays one step and stops, and once more is there at once; Play goes on by itself."""
    browser.open(f"file://{directory}/{STORIES[0]}.html")
    check(re.fullmatch(r"1?\d ms", browser.run("page.now.textContent")), "the clock of the first lesson starts with it")
    browser.press("PageDown")
    check(browser.run("player.isPlaying && player.story.place === 0"), "it is on its way")
    browser.wait("player.story.place === 1 && !player.isPlaying")
    browser.press("PageDown")
    browser.press("PageDown")
    check(browser.run("player.story.place === 2 && !player.isPlaying"), "twice is quicker")
    browser.press(" ")
    browser.wait("player.story.place === 3")
    check(browser.run("player.isPlaying"), "it plays while one reads")
    browser.wait("player.story.place === 4")
    browser.press("PageUp")
    check(browser.run("player.story.place === 3 && !player.isPlaying && location.hash === '#4'"), "Page Up leads back")
    browser.run("player.story.links.at(-1).click()")
    browser.wait("player.story.place === player.story.steps.length - 1")
    browser.press("PageDown")
    browser.wait(f"location.pathname.endsWith('{STORIES[1]}.html') && document.readyState === 'complete'")


def lists_the_lessons(browser, directory):
    """The start page leads to every lesson, in order, and has the theme that was chosen on a lesson's page."""
    for theme in ("dark", "light"):
        browser.open(f"file://{directory}/{STORIES[0]}.html")
        browser.run("page.theme.click()")
        browser.call("Page.navigate", url=f"file://{directory}/index.html")
        browser.wait("document.readyState === 'complete' && document.links.length")
        check(browser.run("getComputedStyle(document.body).color") == ("rgb(255, 255, 255)" if theme == "dark" else "rgb(0, 0, 0)"),
              f"the start page is {theme}")
    links = browser.run("[...document.links].map((link) => link.getAttribute('href'))")
    check(links == [f"{name}.html" for name in STORIES], f"the lessons: {links}")


# Tests that do not depend on the colours.
ONCE = [a_fold_shortens_the_wait, goes_both_ways, goes_both_ways_in_full, steps_from_sign_to_sign, zooms_by_wheel,
        slides, opens_rests_by_keys, opens_a_rest_by_mouse, keeps_the_focus, explains_what_is_clicked,
        explains_everything, explains_what_is_wrong_with_the_network, survives_the_unknown, walks_through_the_list,
        walks_by_keys_alone, explains_its_signs, reaches_everything_with_tab, names_everything, fits_every_width,
        writes_above_the_arrows, shows_little_from_afar]


def explains_a_random_run(browser, raftsim, run):
    """Holds whatever a seed brings, so no other test may look for something in such a run."""
    subprocess.run([raftsim, "--seed", "1", "--peers", "3", "--seconds", "2", "--page", run],
                   check=False, stdout=subprocess.DEVNULL)
    browser.open(f"file://{run}")
    explains_everything(browser)


def write_scripted_run(directory, run):
    """Writes a page without a story, for the second run of Figure 8: a script kills, restarts and cuts off its peers.

    No lesson has keys or a faulty link, so a challenge and such a fault are added after its end.
    """
    with open(os.path.join(directory, "figure-8.html"), encoding="utf-8") as file:
        before, data, after = re.split(r'(?<=id="data">)(.*?)(?=</script>)', file.read(), maxsplit=1, flags=re.S)
    recording = json.loads(data)["recordings"][1]
    end = recording["end"]
    recording["events"] += [
        {"at": end, "because": "linksMended"},
        {"at": end + 1000, "peer": 0, "because": "linkFault", "fault": "loss", "with": 1, "until": end + 3000}]
    recording["datagrams"].append(
        {"from": 0, "to": 1, "at": end + 2000, "lost": "accident", "says": {"rpc": "Challenge", "args": {}}})
    recording["end"] += 4000
    with open(run, "w", encoding="utf-8") as file:
        file.write(before + json.dumps({"recordings": [recording]}) + after)


def main():
    raftsim = os.path.abspath(sys.argv[1])
    if not find_browser():
        print("skipped: there is no Chromium here")
        return 0
    with tempfile.TemporaryDirectory() as top:
        directory = os.path.join(top, "missing/parents/stories")
        run = os.path.join(directory, "run.html")
        subprocess.run([raftsim, "--stories", directory], check=True, stdout=subprocess.DEVNULL, umask=0o022)
        modes = [os.stat(folder).st_mode & 0o777 for folder in (directory, os.path.dirname(directory))]
        check(modes == [0o755, 0o755], f"a web server can read the lessons: {[oct(mode) for mode in modes]}")
        with Browser() as browser:
            explains_a_random_run(browser, raftsim, run)
            print("light: explains a random run")
            write_scripted_run(directory, run)
            for dark in (False, True):
                browser.use_theme(dark)
                browser.open(f"file://{run}")
                theme = browser.run("document.documentElement.dataset.theme")
                check(theme == ("dark" if dark else "light"), f"the page is {theme}")
                for test in [is_readable, plays_to_the_end] + ([] if dark else ONCE):
                    test(browser)
                    print(f"{'dark' if dark else 'light'}: {test.__name__.replace('_', ' ')}")
            browser.use_theme(False)
            tells_every_story(browser, directory)
            print("light: tells every story")
            fits_a_small_window(browser, directory)
            print("light: fits a small window")
            marks_every_fold(browser, directory)
            print("light: marks every fold")
            plays_a_story(browser, directory)
            print("light: plays a story")
            lists_the_lessons(browser, directory)
            print("light: lists the lessons")
            check(not browser.complaints, f"the console: {browser.complaints}")
            elsewhere = [one for one in browser.requests
                         if not one.startswith(("file://" + directory, "data:"))]
            check(not elsewhere, f"requests: {elsewhere}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
