"""The live page before a cluster that the test plays: what the server sends, and the time, are given.

The page is its source, as a browser can open it; `live.py` has it from a server, before a real cluster.
"""

import os
import tempfile

from cluster import check, wait

HERE = os.path.dirname(os.path.abspath(__file__))
SOURCE = os.path.realpath(os.path.join(HERE, "../../../Sources/Programs/CRaftPage/Source"))

SETTINGS = "{ cluster: 'demo', heartbeatMilliseconds: 100, electionTimeoutMilliseconds: [300, 600] }"

# Peer 1 has led for a while, is killed, and peer 2 leads.
A_FAILOVER = "send('state', peersLed(1, 1)); pass(30); failOver(1, 2, 2); pass(5)"


class Page:
    """The live page in a browser, before a server of the test's own."""

    def __init__(self, browser, directory):
        self.browser = browser
        with open(os.path.join(HERE, "scripted.js"), encoding="utf-8") as file:
            self.script = browser.call("Page.addScriptToEvaluateOnNewDocument", source=file.read())["identifier"]
        with open(os.path.join(SOURCE, "page.html"), encoding="utf-8") as file:
            html = file.read().replace('id="data">', 'id="data">{"live":"events"}')
        for name in os.listdir(SOURCE):
            html = html.replace(f'"{name}"', f'"file://{SOURCE}/{name}"')
        self.path = os.path.join(directory, "live.html")
        with open(self.path, "w", encoding="utf-8") as file:
            file.write(html)

    def open(self, script=""):
        """A page that was just opened, and has heard this."""
        self.browser.open(f"file://{self.path}")
        self.do(f"send('settings', {SETTINGS}); {script}")

    def do(self, script):
        """Runs a script for what it does, and waits until that is drawn."""
        self.browser.run(f"(() => {{ {script} }})(); frame()")

    def get(self, expression):
        return self.browser.run(expression)

    def holds(self, condition, words):
        check(self.browser.run(condition), words)

    def close(self):
        self.browser.call("Page.removeScriptToEvaluateOnNewDocument", identifier=self.script)


def draws_an_address_only_while_its_server_works(page):
    def report(state, result, seconds):
        command = (f"{{ state: '{state}', check: '{result}', since: 0, pid: null, addressOnly: true,"
                   " floatingIPs: '10.0.1.99', holdsFloatingIPs: true }")
        return f"send('state', peersLed(1, 1, 3, {{ 1: {{ command: {command} }} }})); pass({seconds});"
    page.open(report("running", "passing", 5) + report("failing-check", "failing", 5)
              + report("running", "passing", 30))
    spans = page.get("player.drawing.services.map(({ from, to }) => [from, to].map((time) => Math.round(time / 1e6)))")
    check(spans == [[0, 5], [10, 40]], f"the bars: {spans}")
    page.holds("written(/ 10.0.1.99 on /).length && !written(/token/).length", "a bar names the address")


def follows_until_somebody_moves(page):
    """The right edge is the present and moves; whatever one does leaves it, and a button and keys return."""
    page.open(A_FAILOVER)
    page.holds("isAtPresent()", "at first it follows")
    page.do("pass(3)")
    page.holds("isAtPresent() && player.recording.end > 38e6", "the present moves")
    page.do("turn({})")
    page.holds("isAtPresent()", "the wheel alone scrolls the page")
    click_follow = "page.follow.click()"
    for name, act, back in (
            ("a step", "press('ArrowLeft')", "press('l')"),
            ("the start", "press('Home')", "press('End')"),
            ("a pause", "press(' ')", click_follow),
            ("zoom by key", "press('+')", "page['to-end'].click()"),
            ("zoom out", "press('-')", click_follow),
            ("the whole", "press('0')", click_follow),
            ("folds", "press('f')", click_follow),
            ("the button", click_follow, click_follow),
            ("the slider", "slide(5000)", "slide(10000)"),
            ("a chosen event", "player.select(player.recording.events[0])", click_follow),
            ("the wheel with Ctrl", "turn({ ctrlKey: true })", click_follow),
            ("the wheel with shift", "turn({ shiftKey: true })", click_follow),
            ("a rest opened", "document.querySelector('#rests button').click()", click_follow)):
        page.do(act)
        page.holds("staysBehind()", f"{name} leaves it")
        place = "player.drawing.x(player.recording.events[0].at)"
        before = page.get(place)
        page.do("pass(2)")
        check(abs(page.get(place) - before) < 1e-6, f"after {name} the picture stays")
        page.holds("player.cursor.time < player.recording.end", f"after {name} the cursor stays")
        page.do(back)
        page.holds("isAtPresent()", f"back after {name}")


def plays_up_to_the_present(page):
    page.open(A_FAILOVER)
    page.do("press('Home'); player.chooseSpeed(10); player.play()")
    page.holds("player.isPlaying && text('play') === 'Pause'", "it plays what was")
    page.do("player.moveTo(0, -1); player.advance(1000); player.pause()")
    page.holds("player.cursor.time === 10e6", "at the speed that was chosen")
    page.do("player.play(); player.advance(10000); player.frame(performance.now())")
    page.holds("isAtPresent()", "and at the end it follows")


def steps_both_ways(page):
    """From the present back to the beginning and on again; the beginning is not jumped over."""
    page.open("""send('state', peersLed(1, 3));
        recall([led(3, 2, 600000, 400000, true), led(1, 3, 150000, 150000)]);
        pass(30); failOver(1, 2, 4); pass(5)""")
    ids, back, on, first = page.get("""(() => {
        const ids = player.recording.events.map((event) => event.id), back = [], on = [];
        while (press('ArrowLeft'), player.cursor.event) back.unshift(player.cursor.event.id);
        const first = [player.cursor.time, player.recording.begin, player.recording.events[0].at,
            player.drawing.x(player.cursor.time) - player.drawing.plot.left];
        while (press('ArrowRight'), !player.isFollowing) on.push(player.cursor.event.id);
        return [ids, back, on, first]; })()""")
    check(back == ids and on == ids, f"every event, both ways: {ids}, {back}, {on}")
    check(first[0] == first[1] < -5e8 and first[3] >= 0,
          f"the first step back leads to the beginning, in sight: {first}")
    page.do("press('Home')")
    page.holds("player.cursor.time === player.recording.begin && player.cursor.index === -1", "so does Home")


def shows_the_whole(page):
    """0 shows all that there is, f folds the rests, and the future is not a part of it."""
    page.open("""send('state', peersLed(1, 1));
        for (let term = 2; term < 6; term += 1) {
            pass(120);
            failOver((term - 2) % 3 + 1, (term - 1) % 3 + 1, term);
        }
        pass(20); press('0')""")
    share = "player.scale.width / (player.drawing.view.to - player.drawing.view.from)"
    check(0.95 < page.get(share) < 1, "the whole, and hardly more")
    page.holds("player.drawing.view.from === player.scale.start", "from its beginning")
    page.holds("text('folds') === 'Fold rests' && !page.folds.hidden"
               " && !page.folds.hasAttribute('aria-pressed')", "rests can be folded, by a name that says what it does")
    width = page.get("player.scale.width")
    page.do("press('f')")
    check(page.get("player.scale.width") < width / 50, "folded the elections are all that there is")
    check(page.get(share) > 0.95, "and all that is seen")
    check(page.get("player.scale.folds.length") == 5, "a rest before each election, and the last one")
    check(page.get("document.querySelectorAll('#rests button').length") == 5, "a button for each")
    page.do("player.follow(); pass(60); failOver(2, 3, 6); pass(60)")
    page.holds("player.scale.folds.length === 6 && player.scale.folds.every((one) => !one.isOpen)",
               "what is new is folded too")
    page.do("press('f')")
    page.holds("Math.round(player.scale.width) === player.recording.end - player.recording.begin",
               "unfolded it is true to scale")


def keeps_what_is_looked_at(page):
    """While somebody looks at something, what comes in and what is remembered moves nothing of it."""
    page.open("send('state', peersLed(1, 3)); pass(20); failOver(1, 2, 4); pass(20)")
    page.do("""player.select(player.recording.events.find((one) =>
        one.says.some((line) => line.kind === 'electionStarted')))""")
    for fold in ("", "press('f'); player.select(player.selected)"):
        page.do(fold)
        before = page.get("seen()")
        page.do("pass(20); failOver(2, 3, player.recording.states(1e9)[0].term + 1); pass(20)")
        check(page.get("seen()") == before, f"what came in moved something: {before}, {page.get('seen()')}")
    before = page.get("seen()")
    page.do("recall([led(3, 2, 900000, 400000, true), led(1, 3, 400000, 300000, true)])")
    check(page.get("player.recording.past.length") == 2, "the peers remember two")
    check(page.get("seen()") == before, f"what is remembered moved something: {before}, {page.get('seen()')}")
    page.holds("""player.recording.events.every((one, place, all) =>
        one.index === place && (!place || one.at >= all[place - 1].at))""", "in order")


def knows_nothing_of_the_past_by_itself(page):
    """What a peer says first is no news: it may have been so for long. The lanes have the rest from the peers."""
    page.open("send('state', peersLed(1, 3)); pass(20)")
    check(page.get("player.recording.lives[0][0].says") == [], "a leader that is seen first has not won just now")
    page.do("recall([led(2, 2, 900000, 400000, true), led(1, 3, 400000, 400000)])")
    lanes = page.get("""player.drawing.stretches.map((all) => all.map((one) =>
        [one.look, one.term, Math.round(one.from / 1e6), Math.round(one.to / 1e6)]))""")
    check(lanes == [[["leader", 3, -380, 20]], [["leader", 2, -880, -480], ["follower", 3, 0, 20]],
                    [["follower", 3, 0, 20]]], f"the lanes: {lanes}")


def knows_the_time(page):
    """A server whose clock is ahead, and a machine that slept: what was is where it was."""
    past = "[led(3, 2, 60000, 40000, true), led(1, 3, 20000, 20000)]"
    page.open(f"send('state', peersLed(1, 3)); pass(1); recall({past}, 7000)")
    won = page.get("player.recording.past.map((one) => one.from / 1e6)")
    check(won == [-59, -19], f"when they began to lead: {won}")
    page.do("source.onerror(); opened += 3600e3; clock += 2000; send('state', peersLed(1, 3))")
    check(page.get("player.recording.end") == 3603e6, "an hour has passed")
    page.holds("momentWords(player.recording.end) === new Date(Date.now() + 7000).toISOString().slice(11, 23)",
               "and that is the time")


def believes_the_fresher_memory(page):
    """What the peers remember later counts: one that was away may know more."""
    page.open("""send('state', peersLed(1, 3)); pass(1); recall([led(3, 2, 700000, 600000, true)]);
        recall([led(2, 1, 990000, 90000, true), led(3, 2, 900000, 880000, true), led(1, 3, 20000, 20000)])""")
    past = page.get("player.recording.past.map((one) => [one.peer + 1, one.from / 1e6, one.to / 1e6])")
    check(past == [[2, -989, -899], [3, -899, -19], [1, -19, 0]], f"the past: {past}")


def keeps_no_more_than_its_window(page):
    """What is older than half an hour goes: events, lives, gaps, timers. What a peer was stays known."""
    page.open("send('state', peersLed(1, 1)); recall([led(1, 1, 90000, 90000)])")
    page.do("""for (let term = 2; term < 40; term += 1) {
            const leader = (term - 1) % 3 + 1;
            pass(120);
            failOver((term - 2) % 3 + 1, leader, term);
            source.onerror(); clock += 5000; send('state', peersLed(leader, term));
            recall([led(leader, term, 6000, 6000)]);
            for (let count = 0; count < 50; count += 1) { clock += 100; send('timers', [400, 400, null]); }
        }
        pass(10)""")
    sizes = page.get("""(() => { const { recording } = player; return {
        old: recording.events.filter((one) => one.at < recording.end - 30 * 60e6).length,
        events: recording.events.length, lives: recording.lives.flat().length, gaps: recording.unwatched(0).length,
        timers: Math.max(...recording.timers.map((one) => one.length)), rows: player.list.rows.size,
        buttons: document.querySelectorAll('#rests button').length,
        span: recording.end - recording.begin }; })()""")
    check(sizes["old"] == 0 and sizes["lives"] == sizes["events"] < 400, f"events: {sizes}")
    check(sizes["gaps"] < 16 and sizes["timers"] < 15 * 50 + 200, f"gaps and timers: {sizes}")
    check(sizes["span"] <= 30 * 60e6, f"the axis: {sizes}")
    check(sizes["rows"] <= sizes["events"] and sizes["buttons"] < 80, f"the page: {sizes}")
    page.do("for (let count = 0; count < 40; count += 1) pass(60)")
    check(page.get("player.recording.events.length") == 0, "nothing has happened lately")
    check(page.get("player.recording.states(-1).map((one) => one.term)") == [39] * 3,
          "and the peers are still what they are")
    page.holds("text('cards').includes('held') && player.drawing.stretches.every((one) => one.length === 1)",
               "and are drawn")
    page.do("player.follow(5e6)")
    check(page.get("countDrawn()")[1] == 1, "the lease as well")
    page.do("""for (let count = 0; count < 700; count += 1) {
            clock += 10;
            send('state', peersLed(1 + count % 2, 40 + count));
        }
        pass(1)""")
    page.holds("player.recording.events.length <= 2000 && player.recording.begin > 0",
               "a cluster that flaps fills no memory either")


def is_not_flooded_by_the_store(page):
    """A store that is written to ten times a second leaves room for what happened before."""
    page.open("""window.entry = (index) => ({ commitIndex: index, lastLogIndex: index, lastLogTerm: 1,
            store: { revision: index, keys: 3, bytes: 90 } });
        send('state', peersLed(1, 1));
        for (let index = 1; index <= 600; index += 1) {
            clock += 100;
            send('state', peersLed(1, 1, 3, { 1: entry(index), 2: entry(index), 3: entry(index - 1) }));
        }""")
    check(page.get("player.recording.events.length") < 50, "a minute of it")
    cards = page.get("[...document.querySelectorAll('.peer')].map((card) => card.innerText)")
    check("store\t3 keys, revision 600" in cards[0] and "last log entry\t599" in cards[2], f"cards: {cards}")


def loses_a_viewers_place_to_time_only(page):
    """Whoever has looked at something until it was dropped is at the beginning of what is left."""
    page.open("""send('state', peersLed(1, 1)); pass(20); failOver(1, 2, 2); pass(20);
        press('Home'); press('ArrowRight'); press('ArrowRight')""")
    page.do("""for (let count = 0; count < 60; count += 1) {
            pass(31);
            if (count % 10 === 9) failOver(2, 2, 3 + count);
        }""")
    page.holds("player.cursor.index === -1 && player.cursor.time === player.recording.begin", "at the beginning")
    page.holds("player.selected.index === -1 && text('why-body').includes('says how it is')",
               "what was chosen is gone from the run, and still explained")
    page.do("press('ArrowRight')")
    check(page.get("player.cursor.index") == 0, "and goes on from there")


def leaves_alone_what_says_the_same(page):
    """Cards, lists and tables that say the same are the same: whoever marks or reads is not disturbed."""
    page.open("send('state', peersLed(1, 1)); recall([led(1, 1, 90000, 90000)]); failOver(1, 2, 2)")
    page.do("pass(1); recall([led(1, 1, 90000, 88000, true), led(2, 2, 2000, 2000)])")
    page.do("""window.changed = [];
        const observer = new MutationObserver((all) => changed.push(...all.map((one) => one.target.textContent)));
        for (const id of ['cards', 'remembered-body', 'event-list', 'why-body']) {
            observer.observe(document.getElementById(id), { childList: true, subtree: true });
        }""")
    for ago in (91000, 92000):
        page.do(f"pass(1); const led2 = {ago} - 88000;"
                f"recall([led(1, 1, {ago}, 88000, true), led(2, 2, led2, led2)])")
    check(page.get("changed") == [], f"time alone changes: {page.get('changed')}")
    page.do("getSelection().selectAllChildren(document.querySelector('[data-peer=\"2\"] table'))")
    page.do("player.select(player.recording.events[0]); window.shown = "
            "[page['why-body'].firstChild, ...document.querySelectorAll('#event-list li')]")
    page.do("pass(2); failOver(2, 3, 3)")
    page.holds("shown.length > 3 && shown.every((one) => one.isConnected)", "what was told stays as it was")
    page.holds("getSelection().anchorNode?.isConnected && String(getSelection()).includes('currentTerm')",
               "what is marked stays marked")
    page.do("document.querySelector('#rests button').focus(); window.focused = document.activeElement")
    page.do("pass(60); failOver(3, 1, 4); pass(60)")
    page.holds("document.activeElement === focused", "what has the focus keeps it")


def survives_a_cancelled_drag(page):
    page.open("send('state', peersLed(1, 1)); pass(30)")
    page.do("""page.lanes.setPointerCapture = () => {};
        const point = (kind, clientX) => page.lanes.dispatchEvent(
            new PointerEvent(`pointer${kind}`, { clientX, clientY: 300, pointerId: 1 }));
        point('down', 600); point('cancel', 600); point('move', 300); point('move', 200)""")
    page.holds("isAtPresent()", "nobody drags any more")


def explains_ends_and_reports(page):
    """An end without a reason says that several are possible; a report is no RPC."""
    page.open("""send('state', peersLed(1, 2)); pass(1); send('state', peersLed(3, 3));
        recall([led(1, 2, 600000, 400000, true), led(3, 3, 150000, 150000)]); pass(5);
        send('state', peersLed(3, 3, 3, { 3: { commitIndex: 4 } })); clock += 100;
        send('state', peersLed(3, 3, 3, { 1: { commitIndex: 4 }, 3: { commitIndex: 4 } }))""")

    def why(event):
        page.do(f"player.select({event})")
        return page.get("text('why-body')")
    words = why("player.recording.events.find((one) => mainLine(one)?.kind === 'leadershipLost')")
    check(all(part in words for part in ("does not say why", "Adopt a higher term", "Step down without a majority")),
          f"an end: {words}")
    words = why("of('reported')[1]")
    check("Answer candidates" not in words and "says how it is" in words, f"a report is no RPC: {words}")
    words = why("of('reported').at(-1)")
    check("has committed up to 4" in words and "commit index" in words, f"a commit: {words}")
    unexplained = page.get("""player.recording.events.filter((event) => {
        player.why.show(player.recording, event);
        return !page['why-body'].querySelector('blockquote'); }).map((event) => event.because)""")
    check(not unexplained, f"not explained: {unexplained}")


def walks_as_far_as_it_was_seen(page):
    """From who follows to how the leader before ended, and back; and where nothing was seen, that is said."""
    page.open("""send('state', peersLed(1, 1)); pass(5);
        send('state', peersLed(1, 1, 3, { 1: away })); clock += 20;
        send('state', peersLed(null, 2, 3, { 1: away, ...candidate(2) })); clock += 20;
        send('state', peersLed(null, 2, 3, { 1: away, ...candidate(2), 3: { votedFor: 2 } })); clock += 20;
        send('state', peersLed(2, 2, 3, { 1: away })); pass(5);
        player.select(player.recording.events.at(-1))""")
    said = "eventSentence(player.recording, player.selected)"
    there = [page.get(said)]
    for _ in range(4):
        page.do("press('c')")
        there.append(page.get(said))
    check([words.split(",")[0].split(":")[0] for words in there] == [
        "Peer 3 follows peer 2", "Peer 2 leads term 2", "Peer 3 has voted for peer 2 in term 2",
        "Peer 2 starts an election in term 2", "Peer 1 cannot be reached"], f"to the cause: {there}")
    page.holds("text('why-body').includes('Nothing that was seen from here led to it')", "there it ends, in words")
    back = []
    for _ in range(4):
        page.do("press('e')")
        back.append(page.get(said))
    check(back == there[3::-1], f"to the consequences: {back}")
    page.open("""send('state', peersLed(1, 1)); pass(5); failOver(1, 2, 2); pass(5);
        send('state', peersLed(3, 3, 3, { 1: { term: 2, votedFor: 2, leader: 2 },
            2: { role: 'leader', isLeader: true, term: 2, votedFor: 2, leader: 2 } }));
        clock += 10; send('state', peersLed(3, 3, 3, { 2: away })); pass(5);
        player.select(player.recording.events.filter((one) =>
            one.says.some((line) => line.kind === 'leadershipWon')).at(-1))""")
    quick = []
    for _ in range(2):
        page.do("press('c')")
        quick.append(page.get(said).split(":")[0].split(";")[0])
    check(quick == ["Peer 1 has voted for peer 3 in term 3", "Peer 2 cannot be reached"],
          f"what was seen a moment too late, and no end of an earlier leadership: {quick}")
    page.do("press('e'); press('e')")
    check(page.get(said).startswith(("Peer 3 leads term 3", "Peer 1 has voted")), f"and back: {page.get(said)}")
    page.open("""send('state', peersLed(1, 1)); pass(5); send('state', peersLed(2, 2)); pass(5);
        player.select(player.recording.events.find((one) => one.says.some((line) => line.kind === 'leadershipLost')));
        press('c')""")
    check(page.get(said).startswith("Peer 2 leads term 2"), f"a later term ends a leadership: {page.get(said)}")
    page.do("press('c')")
    check(page.get(said).startswith("Peer 3 has voted for peer 2"), f"that one won by a vote: {page.get(said)}")


def shows_where_the_logs_end(page):
    """The last entry is told, the others are not, and that is said."""
    page.open("""send('state', peersLed(1, 1, 3, { 1: { lastLogIndex: 7, lastLogTerm: 1 } })); pass(5);
        send('state', peersLed(1, 1, 3, { 1: { lastLogIndex: 7, lastLogTerm: 1 }, 2: { lastLogIndex: 6, lastLogTerm: 1 } }));
        player.select(player.recording.events.at(-1))""")
    cards = page.get("[...document.querySelectorAll('.peer')].map((card) => card.innerText)")
    check("last log entry\t7, of term 1" in cards[0] and "last log entry\tnone" in cards[2], f"cards: {cards}")
    words = page.get("text('why-body')")
    check("has a log up to entry 6" in words and "Append new entries" in words
          and "last log entry\tnone\t6, of term 1" in words, f"why: {words}")
    page.holds("!page['why-body'].textContent.includes('log[]') && !page['why-body'].textContent.includes('next, match')",
               "what is not told is not said to be empty")
    page.holds("text('live-note').includes('all entries of the log except')", "that is said")


def takes_a_click(page):
    """A click on a sign explains it, and one beside it does not."""
    page.open("send('state', peersLed(1, 1)); pass(30); failOver(1, 2, 2); pass(20)")
    x, y = page.get("""(() => {
        const one = of('reported').find((event) => event.says.some((line) => line.kind === 'electionStarted'));
        const { left, top } = page.lanes.getBoundingClientRect();
        return [left + player.drawing.x(one.at), top + player.drawing.y(one.peer)]; })()""")
    page.browser.click(x, y)
    page.do("")
    page.holds("staysBehind() && player.selected?.isEvent && Math.abs(player.drawing.x(player.selected.at)"
               f" - player.drawing.x(player.cursor.time)) < 1", "the sign is chosen")
    page.holds("text('why-body').includes('Why it happened')", "and explained")
    page.browser.click(x - 200, y)
    page.do("")
    page.holds("player.cursor.time < of('unreachable')[0].at", "a click beside it moves the cursor alone")


def shows_many_peers(page):
    """Timers and lease are drawn for nine peers as they are for three."""
    for count in (3, 9):
        page.open(f"send('state', peersLed(1, 1, {count})); player.follow(5e6)")
        page.do(f"window.timers = peersLed(1, 1, {count}).map((peer) => peer.electionTimer ?? null);"
                "for (let count = 0; count < 4; count += 1) { pass(1); send('timers', timers); }")
        timers, lease = page.get("countDrawn()")
        check(timers >= 4 * (count - 1) and lease, f"{count} peers: {timers} timers, {lease} leases")
        page.do("for (let count = 0; count < 200; count += 1) { clock += 1; send('timers', timers); } pass(0)")
        check(page.get("countDrawn()")[0] <= 60 * (count - 1), "no more timers than there are columns of pixels")


# A leader hangs while another one is elected. Its last answer looks as if it still held the lease.
A_FROZEN_LEADER = """window.answers = (...ages) => send('answers', ages);
    send('state', peersLed(1, 1)); pass(5); answers(20, 20, 20);
    clock += 200; answers(220, 20, 20); clock += 100;
    answers(320, 20, 20); send('state', peersLed(2, 2, 3, { 1: peersLed(1, 1)[0] }));
    clock += 300; answers(620, 20, 20); tick();"""
IT_IS_MISSED = """clock += 100; answers(720, 20, 20);
    send('state', peersLed(2, 2, 3, { 1: { ...away, reason: 'no answer' } }));
    clock += 400; answers(null, 20, 20); pass(1);"""


def shows_one_lease_at_a_time(page):
    """The lease of a frozen leader ends with its last answer, and is in doubt until the next one begins at most."""
    page.open(A_FROZEN_LEADER)
    check(page.get("text('cards').split('held').length") == 2, "one card says that the lease is held")
    page.do(IT_IS_MISSED)
    leases = "player.drawing.leases.map((one) => [one.peer + 1, one.from, one.known, one.to])"
    seen = page.get(leases)
    check(seen == [[1, 0, 4.98e6, 5.3e6], [2, 5.3e6, 6.08e6, 7.1e6]], f"leases: {seen}")
    page.do("send('state', peersLed(2, 2)); pass(1)")
    check(page.get(leases)[:-1] == seen[:-1], f"after it goes on: {page.get(leases)}")


def gives_a_woken_leader_no_star(page):
    """A frozen leader that wakes up has won nothing, and its lane never shows two leaders at once."""
    stars = "player.drawing.signs.filter((one) => one.mark === 'lead').map((one) => one.event.peer + 1)"
    page.open(A_FROZEN_LEADER + IT_IS_MISSED + "send('state', peersLed(2, 2, 3, { 1: peersLed(1, 1)[0] })); pass(0.1)")
    check(page.get(stars) == [2], f"stars: {page.get(stars)}")
    said = page.get("eventSentence(player.recording, player.recording.events.at(-1))")
    check(said == "Peer 1 does not know yet that term 1 is over", said)
    roles = page.get("[...document.querySelectorAll('.peer h3 span')].map((one) => one.textContent)")
    check(roles == ["replaced", "leader", "follower"], f"the cards: {roles}")
    page.do("send('state', peersLed(2, 2)); pass(1)")
    lane = page.get("player.drawing.stretches[0].map((one) => [one.look, one.to / 1e6])")
    check(lane == [["leader", 5.3], ["replaced", 5.7], ["away", 7.1], ["replaced", 7.2], ["follower", 8.2]], f"its lane: {lane}")
    unheard = "send('state', peersLed(1, 1, 3, { 1: silent })); pass(5); send('state', peersLed(1, 1)); pass(1)"
    for name, before in (("was seen before", "send('state', peersLed(1, 1)); pass(5);"), ("answers for the first time", "")):
        page.open(before + unheard)
        check(page.get(stars) == [], f"a leader that {name} has not won its term again")
    page.open("send('state', peersLed(1, 1)); pass(5); send('state', peersLed(null, 1, 3, { 1: away, 2: away })); pass(5);"
              "send('state', peersLed(2, 2, 3, { 1: away })); pass(1)")
    check(page.get(stars) == [2], "a peer that comes back and wins a new term gets its star")


GAPS = "player.drawing.gaps.map((one) => [one.from / 1e6, one.to / 1e6])"
RED = "written(/./).filter((one) => one.colour === player.drawing.colours.alarm)"
RED_WORDS = f"{RED}.map((one) => one.words)"


def marks_an_outage_before_it_was_opened(page):
    """The outage is red and the election in it is not, even after the peers have forgotten most of it."""
    page.open("runs(2, 2)")
    for outage in ("outage(30000, 13700)", "outage(20008, 8)"):
        page.do(f"recall([led(1, 1, 50000, 29992, true), led(2, 2, 20000, 20000)], 0, [{outage}])")
        seen = page.get(f"[{GAPS}, {RED_WORDS}]")
        check(seen == [[[-30, -16.3]], ["outage of 13.7 s"]], f"after {outage}: {seen}")


# The server's message about a past outage, which the browser handles `delay` milliseconds after it was sent.
LATE = """window.recallLate = (delay, outages) => {
    const now = Date.now();
    pass(delay / 1000);
    send('history', { now, changes: [], outages });
};"""


def draws_an_outage_once_in_a_busy_browser(page):
    """The server repeats its outages in every message, and the browser handles each message after another delay."""
    for delays in ([0, 400, 900], [900, 400, 0]):
        page.open(LATE + f"""runs(2, 2); pass(30);
            const outages = [outage(20000, 125, {{ is: 'atMost' }}), outage(10000, 250)];
            for (const delay of {delays}) recallLate(delay, outages)""")
        seen = page.get(f"[{GAPS}, player.drawing.gaps.map((one) => one.names[0])]")
        check(seen == [[[10, 10.125], [20, 20.25]], ["outage of at most 125 ms", "outage of 250 ms"]], f"after {delays}: {seen}")


def draws_an_outage_once_if_its_red_headline_ends_late(page):
    """The outage lasts from second 20 to 28, and the browser does nothing from second 26 to 40."""
    page.open("""runs(1, 1); pass(25); tell('billing is down', 'bad'); pass(1); pass(14); runs(2, 2);
        recall([], 0, [outage(20000, 8000)])""")
    check(page.get(GAPS) == [[20, 28]], f"the gaps: {page.get(GAPS)}")


def draws_an_outage_once_if_the_servers_clock_is_set(page):
    page.open("runs(2, 2); pass(30); recall([], 0, [outage(20000, 250)]); recall([], 60000, [outage(20000 - 60000, 250)])")
    check(page.get(GAPS) == [[10, 10.25]], f"the gaps: {page.get(GAPS)}")


def shows_the_latest_figure_of_an_outage(page):
    """After a restart, the remaining peers may know only a bound."""
    page.open("runs(2, 2); pass(30); recall([], 0, [outage(20000, 36)]); recall([], 0, [outage(20090, 126, { is: 'atMost' })])")
    check(page.get(RED_WORDS) == ["outage of at most 126 ms"], page.get(RED_WORDS))


def is_red_only_if_the_server_says_so(page):
    """Neither dead peers nor the memory of a minority make the lanes red."""
    page.open("runs(1, 1); pass(20); send('state', peersLed(null, 1, 3, { 1: away, 2: away })); pass(5);"
              "recall([], 0, [outage(5000, 5000, { isOver: false })])")
    check(page.get(f"[{GAPS}, {RED_WORDS}]") == [[], []], f"by itself: {page.get(RED_WORDS)}")
    page.do("tell('billing is down: start raftd', 'bad'); pass(10)")
    check(page.get(GAPS) == [[20, 35]], f"the peers know the beginning: {page.get(GAPS)}")
    page.do("runs(1, 2); recall([]); pass(5)")
    seen = page.get(f"[{GAPS}, {RED_WORDS}]")
    check(seen == [[[25, 35]], ["billing is down"]], f"if no peer remembers it: {seen}")


def names_each_gap_by_its_own_length(page):
    """The words of a failover never stand over the outage that follows it."""
    page.open("runs(1, 1); pass(35); recall([], 0, [outage(15000, 40), outage(12500, 12500)])")
    left, right = page.get("['from', 'to'].map((end) => player.drawing.x(player.drawing.gaps.at(-1)[end]))")
    words = {one["words"]: one["right"] > left and one["left"] < right for one in page.get(RED)}
    check(words == {"outage of 12.5 s": True, "outage of 40 ms": False}, f"over the outage: {words}")


def gives_the_figures_of_the_peers(page):
    """A bound stays a bound, and the table says why the service was away."""
    page.open("runs(2, 2); pass(30); recall([], 0, [outage(20000, 134, { is: 'atMost' })])")
    check(page.get(RED_WORDS) == ["outage of at most 134 ms"], page.get(RED_WORDS))
    cells = "[...page['remembered-body'].rows[0].cells].slice(4).map((cell) => cell.textContent)"
    for more, table in (
            ("nobodyBeforeMilliseconds: 34, noServiceBeforeMilliseconds: 41", ["34 ms", "41 ms", "the previous leader's process died"]),
            ("nobodyBeforeMilliseconds: 134, nobodyBeforeIs: 'atMost'", ["at most 134 ms", "–", "the previous leader's process died"]),
            ("nobodyBeforeMilliseconds: null, cause: 'handover'", ["–", "–", "the previous leader handed over"]),
            ("cause: 'handover', why: 'the service failed on db-1'", ["12 ms", "–", "the service failed on db-1"]),
            ("gaps: [outage(900, 70, { why: 'the service failed' })]", ["", "70 ms", "the service failed"])):
        page.do(f"recall([led(1, 1, 90000, 69466, true), led(2, 2, 20500, 20500, false, {{ {more} }})])")
        check(page.get(cells) == table, f"{more}: {page.get(cells)}")


ROWS = "[...page['remembered-body'].rows].map((row) => [...row.cells].map((cell) => cell.textContent).join(' | '))"

# `at` is a time of a night long ago, and `ended` a leader that was elected a minute into an outage.
A_NIGHT = """runs(2, 9);
    window.at = (hour, minute = 0) => new Date(Date.UTC(2020, 0, 2, hour, minute)).toISOString();
    window.ended = (hour, more) => led(2, hour, 0, 1000, true, {
        since: at(hour, 1), noServiceSince: at(hour), machine: 'db2', why: 'db1 was drained', ...more });"""


def lists_each_outage_once(page):
    page.open(A_NIGHT + """recall([
        led(1, 1, 0, 1000, true, { since: at(1), cause: 'start' }),
        ended(2, { noServiceBeforeMilliseconds: 72000, noServiceBeforeIs: 'atMost' }),
        led(3, 3, 0, 1000, true, { withinOutage: true, machine: 'db3',
            gaps: [outage(0, 5000, { since: at(3), is: 'atLeast', why: 'app failed on db3' })] }),
        ended(4)])""")
    check(page.get("text('remembered-columns')").split("\t") == ["began", "down for", "back on", "why"], "the columns")
    check(page.get(ROWS) == ["2020-01-02 04:00:00 UTC | unknown | db2 | db1 was drained",
                             "2020-01-02 03:00:00 UTC | at least 5 s | db3 | app failed on db3",
                             "2020-01-02 02:00:00 UTC | at most 1 min 12 s | db2 | db1 was drained",
                             "2020-01-02 01:00:00 UTC | – | peer 1 | no peer knew a leader"], page.get(ROWS))
    ongoing = "outage(0, 900, { since: at(5), isOver: false, why: 'db1 was drained' })"
    for changes in ("ended(4)", "ended(4), ended(5, { stillDown: true })", f"ended(4, {{ gaps: [{ongoing}] }})"):
        page.do(f"recall([{changes}], 0, [{ongoing}])")
        check(page.get(ROWS)[:-1] == ["2020-01-02 05:00:00 UTC | until now | still down | db1 was drained"],
              f"{changes}: {page.get(ROWS)}")


def says_when_only_a_minority_remembers(page):
    page.open(A_NIGHT + """recall([ended(4)], 0,
        [outage(0, 900, { since: at(5), isOver: false, unconfirmed: true, why: 'db2 still hears no leader' })],
        'no answer from db1 and db3')""")
    check(page.get(ROWS)[0] == "2020-01-02 05:00:00 UTC | unknown | – | db2 still hears no leader", page.get(ROWS))
    page.holds("page.remembered.innerText.includes('no answer from db1 and db3')", "the missing peers are named")
    page.holds("!player.recording.outages.length", "the timeline marks no outage")
    page.do("recall([ended(4)])")
    page.holds("page['remembered-notice'].hidden", "the notice goes when they answer")


def reaches_the_oldest_outage_by_keyboard(page):
    page.open(A_NIGHT + """window.all = Array.from({ length: 500 }, (_, hour) => ended(hour)); recall(all);
        window.box = page.remembered.querySelector('.scrolled'); box.focus()""")
    check(len(page.get(ROWS)) == 500, "every outage has a row")
    page.browser.press("End")
    page.browser.wait("box.scrollTop > 0 && box.scrollTop + box.clientHeight >= box.scrollHeight - 1")
    page.do("recall([...all, ended(500)])")
    page.holds("box.scrollTop > box.scrollHeight / 2", "a new outage does not take the reader back to the top")


def does_not_date_an_election_that_nobody_saw(page):
    for more in ("", ", ended(2)"):
        page.open(A_NIGHT + f"recall([led(1, 1, 0, 1000, true, {{ since: at(1), beganEarlier: true }}){more}])")
        check(page.get(ROWS)[-1].startswith("before 2020-01-02 01:00:00 UTC"), page.get(ROWS))


# A report of these peers, of which those in `members` have a vote.
AMONG = """window.among = (ids, members, leader, term) => send('state', peersLed(leader, term, 5)
    .filter(({ id }) => ids.includes(id)).map((peer) => ({ ...peer, members })));"""
LANES = "player.drawing.stretches.map((all) => all.map((one) => one.look).join(' '))"


def keeps_its_past_when_the_members_change(page):
    """The server stops asking a leader that leaves before it has handed over: that is no time without a leader."""
    page.open(AMONG + """const all = [1, 2, 3, 4, 5], few = [1, 2, 3];
        among(all, all, 5, 1); pass(20); among(few, all, 5, 1); pass(0.7); among(few, few, 1, 2); pass(20);
        recall([led(5, 1, 50000, 29968, true), led(1, 2, 20000, 20000, false, { nobodyBeforeMilliseconds: 32 })])""")
    check(page.get(GAPS) == [], f"the gaps: {page.get(GAPS)}")
    check(page.get(LANES) == ["follower leader"] + ["follower follower"] * 2 + ["follower", "leader"], page.get(LANES))
    signs = "player.drawing.signs.filter(({ mark }) => mark !== 'lead').map(({ mark, event }) => `${mark} ${event.peer + 1}`)"
    check(page.get(signs) == ["leave 4", "leave 5"], f"the signs: {page.get(signs)}")
    page.do("among([1, 2, 3], [1, 2, 3], 1, 3); for (let count = 0; count < 31; count += 1) pass(60)")
    check(page.get("[player.recording.peers, page.cards.children.length]") == [[1, 2, 3], 3], "their lanes go with their past")
    page.open(AMONG + """among([2, 3, 4], [2, 3, 4], 2, 2); pass(5); among([1, 2, 3, 4], [2, 3, 4], 2, 2); pass(5);
        among([1, 2, 3, 4], [1, 2, 3, 4], 2, 2); pass(5);
        recall([led(5, 1, 50000, 20000, true), led(2, 2, 29999, 29999, false, { nobodyBeforeMilliseconds: null })])""")
    check(page.get(LANES) == ["outside follower", "leader", "follower", "follower", "leader"], page.get(LANES))
    check(page.get(f"[{signs}, {GAPS}]") == [["join 1"], []], "a newcomer, and the term of a peer that had left before")


def shows_whether_a_standby_is_ready(page):
    page.open("""const say = (standby) => send('state', peersLed(1, 1, 3, { 2: { command: { state: 'idle', standby } } }));
        say('warming'); pass(20); say('ready'); pass(20)""")
    check(page.get("written(/^(warming|ready)$/).map((one) => one.words)") == ["warming", "ready"], "in its lane")


def calls_only_a_restart_a_restart(page):
    """Neither a missing answer, nor a lost connection, nor a report without the process id breaks a run."""
    page.open("""const say = (pid, since) => send('state', peersLed(1, 4, 3, { 1: { command: { state: 'running', pid, since } } }));
        say(70, 0); pass(10); say(null, 10000); pass(10); say(70, 20000);
        send('state', peersLed(1, 4, 3, { 1: silent })); pass(10); say(70, 30000); pass(10);
        source.onerror(); clock += 5000; say(70, 45000); pass(10); send('answers', [0, 0, 0]); tick()""")
    check(page.get("player.drawing.services.map((one) => [one.from, one.to, one.isRestart])") == [[0, 55e6, False]], "one run")
    page.holds("!text('event-list').includes('restarted')", "in the list too")


def shows_an_operator_what_to_do(page):
    """Findings and machines come first; the controls for a close study come on request, and cover no mark of the axis."""
    page.open("""page.details.click(); send('state', peersLed(1, 1)); pass(30); failOver(1, 2, 2); pass(20);
        tell('billing runs on db-2', 'warning', null, '', [{ cause: 'db-1 does not answer', remedy: 'check it', tone: 'warning' }],
            [{ machine: 'db-1', text: 'unreachable', tone: 'bad' }, { machine: 'db-2', text: 'running', tone: 'good' }])""")
    said = page.get("[page.findings, page.places].map((list) => [...list.children].map((one) => one.innerText))")
    check(said == [["db-1 does not answer. Check it."], ["db-1 unreachable", "db-2 running"]], said)
    shown = "['speed', 'folds', 'rests', 'state', 'live-note'].map((id) => page[id].checkVisibility())"
    check(page.get(shown) == [False] * 5, f"without details: {page.get(shown)}")
    marks = "written(/^\\d\\d:/).length"
    before = page.get(marks)
    page.do("page.details.click()")
    check(page.get(shown) == [True] * 5, f"with details: {page.get(shown)}")
    check(page.get(marks) == before > 3, "the axis has all its marks")
    page.holds("""[...page.rests.children].every((chip) => chip.getBoundingClientRect().bottom
        <= page.lanes.getBoundingClientRect().top + player.drawing.axisHeight - 21 * player.drawing.unit)""", "above them")


def breaks_the_bar_at_a_restart(page):
    """A service that is restarted between two answers, or across them, has a bar for each run."""
    page.open("""const say = (state, pid, since) => send('state', peersLed(1, 4, 3, { 1: { command: { state, pid, since } } }));
        const last = (seconds) => { pass(seconds); send('answers', [0, 0, 0]); };
        say('running', 70, 0); last(15); clock += 200; say('running', 71, 50); last(15);
        say('backing-off', null, 0); clock += 100; say('running', 72, 0); last(15); say('failing-check', 72, 0); last(1)""")
    row = page.get("player.drawing.services.map((one) => [one.from / 1e6, one.to / 1e6])")
    check(row == [[0, 15.15], [15.15, 30.2], [30.3, 46.3]], f"the row: {row}")
    check(page.get("player.drawing.services[0].known") == 15e6, "the first run is certain until its last answer")
    words = page.get("written(/fencing token/).map((one) => one.words.split(' ')[0])")
    check(words == ["runs", "restarted", "restarted"], f"the words: {words}")
    page.holds("text('event-list').includes('has restarted its command')", "the list tells it")


def shows_where_the_service_ran(page):
    """One row with the machine and the fencing token; of two that overlap for the page, the later one counts."""
    page.open("""window.command = (state, since) => ({ command: { state, since }, address: '' });
        window.idle = command('idle', 0);
        window.say = (leader, term, commands) => send('state', peersLed(leader, term, 3, Object.fromEntries(
            Object.entries(commands).map(([id, command]) => [id, { ...command, address: `db-${id}.example.com:7001` }]))));
        say(1, 4, { 1: command('running', 9000), 2: idle, 3: idle }); pass(5); send('answers', [40, 10, 10]);
        clock += 200; say(2, 5, { 1: { ...peersLed(1, 4)[0], ...command('running', 14200) }, 2: command('running', 100), 3: idle }); pass(5)""")
    row = page.get("player.drawing.services.map((one) => [one.peer + 1, one.term, one.from, one.known, one.to])")
    check(row == [[1, 4, -9e6, 4.96e6, 5.1e6], [2, 5, 5.1e6, 5.2e6, 10.2e6]], f"the row: {row}")
    page.do("""clock += 100; say(2, 5, { 1: { ...peersLed(1, 4)[0], holdsLease: false, ...command('running', 19300) },
        2: command('running', 5200), 3: idle }); pass(1)""")
    check(page.get("player.drawing.services.map((one) => one.peer + 1)") == [1, 2], "a late answer is none")
    check(page.get("player.recording.machines") == ["db-1", "db-2", "db-3"], "the machines have names")
    page.do("recall([led(2, 5, 6000, 6000)])")
    labels = page.get("[text('event-list'), text('cards'), text('remembered-body'), page.lanes.ariaLabel]")
    check(all("db-2" in one and "peer 2" not in one.lower() for one in labels), f"the labels: {labels}")
    page.open("send('state', peersLed(1, 4))")
    page.holds("!player.drawing.services.length && !player.recording.machines", "without a command there is no row")


def shows_a_writer_that_stands_still(page):
    """In a recorded run, too: its service is in doubt until the next one begins, and is none when it goes on."""
    page.open()
    row = page.get("""(() => {
        const event = (at, peer, because, state) => ({ at, peer, because, state });
        const run = new Recording({ peers: [1, 2], end: 900, datagrams: [], events: [
            event(0, 0, 'started', {}), event(0, 1, 'started', {}),
            event(100, 0, 'command', { role: 'leader', term: 1, command: 'running' }), event(300, 0, 'paused'),
            event(500, 1, 'command', { role: 'leader', term: 2, command: 'running' }), event(700, 0, 'resumed'),
            event(700, 0, 'datagram', { role: 'follower', term: 2 }),
            event(800, 0, 'command', { role: 'follower', term: 2, command: 'idle' })] });
        return servicesOf(run).map((one) => [one.peer + 1, one.term, one.from, one.known, one.to]); })()""")
    check(row == [[1, 1, 100, 300, 300], [1, 1, 300, 300, 500], [2, 2, 500, 900, 900]], f"the row: {row}")


def marks_round_moments(page):
    """A mark on the axis stands where its words say."""
    page.open("clock += 137; send('state', peersLed(1, 1)); pass(30)")
    page.do("""window.marks = []; const { drawing } = player, { text } = Brush.prototype;
        drawing.text = function (words, x, ...more) { if (/^\\d\\d:/.test(words)) marks.push([words, x]); text.call(this, words, x, ...more); };
        drawing.draw(player.cursor); delete drawing.text""")
    off = page.get("""marks.map(([words, x]) => Math.abs(player.drawing.x((Date.parse(
        `${new Date().toISOString().slice(0, 11)}${words}Z`) - liveSince) * 1000) - x))""")
    check(len(off) > 3 and max(off) < 0.01, f"off by so many pixels: {off}")


def shows_only_what_matters_from_afar(page):
    """Leaders and faults; closer up everything."""
    page.open("send('state', peersLed(1, 1)); pass(30); failOver(1, 2, 2); pass(20)")
    signs = "[...new Set(player.drawing.signs.map((one) => one.mark))].sort()"
    check(page.get(signs) == ["crash", "lead"], f"signs: {page.get(signs)}")
    page.do("player.frameMoments([30e6, 30.1e6])")
    check("stand" in page.get(signs), f"signs closer up: {page.get(signs)}")


def shows_the_command(page):
    """When the service started, where, and that it ended, in the lanes, the list and the cards."""
    page.open("""const of = (state) => ({ command: { state } });
        send('state', peersLed(1, 1, 3, { 1: of('running'), 2: of('idle'), 3: of('idle') })); pass(5);
        send('state', peersLed(1, 1, 3, { 1: of('backing-off'), 2: of('idle'), 3: of('idle') })); pass(5);
        send('state', peersLed(2, 2, 3, { 1: away, 2: of('starting'), 3: of('idle') })); pass(1);
        send('state', peersLed(2, 2, 3, { 1: away, 2: of('running'), 3: of('idle') })); pass(5)""")
    said = page.get("""of('reported').map((one) =>
        [eventSentence(player.recording, one), markOf(one) ?? null, isTold(one)])""")
    check(["Peer 1 has a command that ended by itself", "no", True] in said, f"its end: {said}")
    check(said[-1] == ["Peer 2 runs its command", "start", True], f"its start: {said}")
    page.do("player.select(of('reported').at(-1))")
    words = page.get("text('why-body')")
    check("Testing: Checks" in words and "command\tstarting\trunning" in words, f"why: {words}")
    cards = page.get("[...document.querySelectorAll('.peer')].map((card) => card.innerText)")
    check(["command\t" in card for card in cards] == [False, True, True], f"cards: {cards}")
    check("command\trunning" in cards[1], f"cards: {cards}")


def notices_silence(page):
    """A server whose machine has no power ends no connection; it only says nothing any more."""
    page.open("runs(1, 1); pass(30); window.since = player.recording.end; window.one = source; silence(1)")
    check(page.get("(player.recording.end - since) / 1e6") == 0.5, "time goes no further than something is known")
    page.holds("text('headline').startsWith('billing runs on db-1')", "a moment of silence may be")
    page.do("silence(2)")
    page.holds("text('headline').startsWith('Cannot tell: no connection for 1 s')"
               " && text('headline').includes('The server says nothing')", "then it is said")
    page.holds("page.headline.dataset.tone === 'unknown'", "and nothing is green")
    page.holds("one.isClosed && source !== one", "it listens anew")
    page.do("silence(60)")
    page.holds("listened >= 6 && listened < 10 && text('headline').startsWith('Cannot tell: no connection for 1 min')", "again and again")
    page.do("runs(1, 1); pass(1)")
    page.holds("text('headline').startsWith('billing runs on db-1')", "until there is an answer")
    gap = page.get("player.recording.unwatched(0).at(-1)")
    check((gap["from"], gap["to"]) == (30e6, 93e6), f"nothing was seen in between: {gap}")
    page.holds("of('unwatched').length === 3 && of('unwatched').every((one) => one.at === since)", "in no lane")
    page.do("clock += 60000; tick(); send('timers', [null, 400, 400]); silence(1)")
    page.holds("text('headline').startsWith('billing runs on db-1')", "a browser that slept has missed nothing")
    page.do("source.readyState = 2; source.onerror(); window.one = source; silence(3)")
    page.do("source.onerror(); silence(12)")
    page.holds("!text('headline').includes('says nothing')", "whoever is refused is not met with silence")
    page.holds("source !== one", "a browser that has given up is told to listen anew")


def leaves_a_gap_after_quiet(page):
    """Also where all events are forgotten, and only what the peers were is known."""
    page.open("send('state', peersLed(1, 1)); for (let count = 0; count < 40; count += 1) pass(60)")
    page.holds("player.recording.events.length === 0", "nothing has happened lately")
    page.do("source.onerror(); clock += 5000; send('state', peersLed(1, 1)); pass(1)")
    looks = page.get("""player.recording.peers.map((_, peer) => [-7e6, -3e6, 0].map((ago) =>
        lookOf(player.recording.state(peer, player.recording.indexAt(player.recording.end + ago)))))""")
    check(looks == [["leader", "none", "leader"]] + [["follower", "none", "follower"]] * 2, f"a gap: {looks}")


def waits_for_something_to_show(page):
    """Before the first answer there is nothing to move in: neither keys nor buttons complain."""
    known = len(page.browser.complaints)
    page.browser.open(f"file://{page.path}")
    page.do("tick()")
    page.open()
    page.do("""for (const key of [' ', 'ArrowLeft', 'ArrowRight', 'Home', 'End', 'l', '+', '-', '0', 'f', '[', ']', 'c', 'e'])
            press(key);
        for (const button of [...document.querySelectorAll('button'), page.details]) button.click();
        page.help.close(); page['all-events'].click(); turn({}); turn({ shiftKey: true });
        for (const kind of ['pointermove', 'pointerdown', 'pointermove', 'pointerup', 'dblclick'])
            page.lanes.dispatchEvent(new PointerEvent(kind, { clientX: 600, clientY: 300, pointerId: 1 }))""")
    check(page.browser.complaints[known:] == [], f"complaints: {page.browser.complaints[known:]}")
    page.holds("[...page.controls.querySelectorAll('button, select'), page.slider, page['all-events']]"
               ".every((one) => one.disabled)", "what cannot be used says so")
    page.holds("document.documentElement.dataset.theme === 'dark'", "light and dark can be chosen")
    page.do("page.theme.click(); send('state', peersLed(1, 1))")
    page.holds("[...document.querySelectorAll('button, select, input')].every((one) => !one.disabled"
               " || one.closest('#story'))", "then all is there")
    page.holds("isAtPresent()", "and it follows")


def says_the_new_reason(page):
    """A peer that does not answer, and whose host then says that nobody is there: that is news."""
    silent = "{ 3: { ...away, reason: 'no answer' } }"
    page.open(f"""send('state', peersLed(1, 1)); pass(5);
        send('state', peersLed(1, 1, 3, {silent})); pass(5); send('state', peersLed(1, 1, 3, {silent})); pass(5);
        send('state', peersLed(1, 1, 3, {{ 3: away }})); pass(5)""")
    said = page.get("of('unreachable').map((one) => one.text)")
    check(said == ["cannot be reached: no answer",
                   "still cannot be reached: connection refused: no process listens there"], f"said: {said}")


def leaves_letters_alone(page):
    """Letters and signs are keys unless somebody switches that off; the others always are."""
    page.open("send('state', peersLed(1, 1)); pass(30)")
    page.do("page.letters.click()")
    for key in ("0", "+", "-", "f", "?"):
        page.do(f"press('{key}')")
        page.holds("isAtPresent() && !page.help.open", f"{key} is no key")
    page.do("press('Home')")
    page.holds("staysBehind()", "Home is one")
    page.open("send('state', peersLed(1, 1)); pass(30); press('0')")
    page.holds("isAtPresent() && !page.letters.checked", "that is remembered")
    page.do("page.letters.click(); press('0')")
    page.holds("staysBehind()", "and can be taken back")


def says_where_the_service_runs(page):
    """In one line, in the tab and in its icon: the words and the colour are the server's, the moment is UTC."""
    page.open("runs(2, 4, 90000)")
    said = "[page.headline.dataset.tone, text('title'), text('subtitle'), document.title]"
    since = page.get("new Date(Date.now() - 90000).toISOString().slice(11, 19)")
    check(page.get(said) == ["good", f"billing runs on db-2 (10.0.1.12) since {since} UTC",
                             "The cluster can lose 1 more peer.", "billing runs on db-2 (10.0.1.12)"], page.get(said))
    page.holds("page.title.querySelector('time').title.endsWith('local time')", "the local time is there as well")
    icon = page.get("page.icon.href")
    page.do("""tell('billing has been down for {for}: start raftd on db-1 or db-3', 'bad', 12400);
        send('state', peersLed(null, 4, 3, { 1: away, 3: away }))""")
    check(page.get(said) == ["bad", "billing has been down for 12 s: start raftd on db-1 or db-3", "",
                             "billing has been down: start raftd on db-1 or db-3"], page.get(said))
    page.holds("page.news.textContent.startsWith(document.title)", "a screen reader hears it")
    check(page.get("page.icon.href") != icon, "the icon says it too")
    page.do("pass(2)")
    page.holds("text('title').includes('down for 14 s') && !page.news.textContent.includes('14 s')", "time goes on")
    page.do("recall([], 7000); runs(2, 4, 90000)")
    ahead = page.get("new Date(Date.now() + 7000 - 90000).toISOString().slice(11, 19)")
    page.holds(f"text('title').includes('{ahead} UTC')", "by the clock of the server")


def ends_a_leadership_by_what_is_seen(page):
    """While nobody leads nobody stands in the table as if he did."""
    page.open("runs(1, 4); recall([led(1, 4, 90000, 90000)])")
    led_for = "page['remembered-body'].rows[0].cells[3].innerText"
    for report, words in (("peersLed(1, 4)", "leads now"), ("peersLed(null, 4, 3, { 1: away })", "leads no longer"),
                          ("peersLed(null, 4)", "leads no longer"), ("peersLed(1, 4)", "leads now"),
                          ("peersLed(1, 5)", "leads no longer"), ("peersLed(2, 5, 3, { 1: away })", "leads no longer")):
        page.do(f"send('state', {report})")
        check(page.get(led_for) == words, f"{report}: {page.get(led_for)}")
    page.do("recall([led(1, 4, 90000, 80000, true)])")
    check(page.get(led_for) == "1 min 20 s", f"the peers remember the end: {page.get(led_for)}")


def fits_and_is_readable(page):
    """From 320 to 3840 pixels, and in the dark, with everything shown; PAGE_PICTURES=DIR keeps pictures of it."""
    page.open("""send('state', peersLed(1, 1, 5)); recall([led(1, 1, 90000, 90000)]); pass(20);
        failOver(1, 2, 2, 5); pass(8); send('state', peersLed(2, 2, 5, { 1: away, 4: away })); pass(4)""")
    pictures = os.environ.get("PAGE_PICTURES")
    for name in ("light", "dark"):
        page.browser.use_theme(name == "dark")
        for width in (320, 768, 1280, 3840):
            page.browser.resize(width, 900)
            for moment in ("player.follow()", "player.select(player.recording.events.at(-1))"):
                page.do(moment)
                wide = page.get("document.documentElement.scrollWidth")
                check(wide <= width, f"at {width} pixels the page is {wide} wide")
                cut = page.get("cutOff()")
                check(not cut, f"at {width} pixels cut off: {cut}")
            if pictures:
                page.browser.picture(os.path.join(pictures, f"live-{width}-{name}.png"))
        faint = page.get("faintWords()")
        check(not faint, f"{name}, too faint: {faint}")
        faint = page.get("faintSigns()")
        check(not faint, f"{name}, signs that are too faint: {faint}")
    page.browser.use_theme(False)
    page.browser.resize(1280, 900)


def remembers_the_theme(page):
    """What was chosen holds for the next page; a choice that is the system's own follows the system again."""
    theme = "document.documentElement.dataset.theme"

    def opens_dark():
        page.open("send('state', peersLed(1, 1))")
        if page.get(theme) == "dark":
            return True
        page.do("page.theme.click()")
        return False

    check(not opens_dark() or page.get("localStorage.length") > 0, "only a choice makes the page dark")
    # Chromium passes a choice on to the next page in the background, so that page may open too early.
    wait(opens_dark, "dark is remembered", 30)
    page.do("page.theme.click()")
    page.browser.use_theme(True)
    page.do("")
    check(page.get(theme) == "dark", "the page follows the system")
    page.browser.use_theme(False)


def prints_on_white_paper(page):
    """As wide as the paper, in light colours, and as before when that is done."""
    page.browser.use_theme(True)
    page.open("send('state', peersLed(1, 1)); pass(30); failOver(1, 2, 2); pass(5)")
    seen = "[document.documentElement.dataset.theme, player.drawing.width < 720, player.drawing.colours.card]"
    before = page.get(seen)
    page.get("dispatchEvent(new Event('beforeprint'))")
    check(page.get(seen) == ["light", True, "#ffffff"], f"printed: {page.get(seen)}")
    page.get("dispatchEvent(new Event('afterprint'))")
    check(page.get(seen) == before, f"afterwards: {page.get(seen)}")
    page.browser.use_theme(False)


def reaches_everything_with_tab(page):
    page.open("""send('state', peersLed(1, 1)); recall([led(1, 1, 90000, 90000)]);
        pass(60); failOver(1, 2, 2); pass(60); document.activeElement.blur()""")
    reached = set()
    for _ in range(40):
        page.browser.press("Tab")
        reached.add(page.get("document.activeElement.id || document.activeElement.parentElement?.id"))
    for name in ("theme", "help-button", "lanes", "rests", "slider", "to-start", "play", "back", "on", "to-end",
                 "follow", "speed", "zoom-in", "zoom-out", "fit", "folds", "all-events", "event-list"):
        check(name in reached, f"Tab does not reach {name}: {sorted(reached)}")
    nameless = page.get("""[...document.querySelectorAll('button, input, select, canvas')]
        .filter((one) => !one.closest('[hidden], [aria-hidden=true], dialog') && !one.labels?.length
            && !one.getAttribute('aria-label') && !one.textContent.trim())
        .map((one) => one.outerHTML.slice(0, 80))""")
    check(not nameless, f"without a name: {nameless}")


def tells_a_screen_reader_what_is_new(page):
    """What the present is, and not each second that it has gone on."""
    page.open("send('state', peersLed(1, 1)); pass(60); failOver(1, 2, 2); pass(60)")
    page.holds("page.lanes.ariaLabel.startsWith('Now: peer 1 follower')", "the lanes tell the present")
    page.holds("page.slider.ariaValueText.startsWith('Now, peer ')", "and so does the slider")
    page.do("""window.heard = [];
        new MutationObserver((all) => heard.push(...all.map((one) => one.attributeName)))
            .observe(document.body, { subtree: true, attributeFilter: ['aria-label', 'aria-valuetext'] })""")
    page.do("pass(1)")
    page.do("pass(1)")
    check(page.get("heard") == [], f"time alone is told: {page.get('heard')}")


TESTS = [follows_until_somebody_moves, plays_up_to_the_present, steps_both_ways, shows_the_whole,
         keeps_what_is_looked_at, knows_nothing_of_the_past_by_itself, knows_the_time, keeps_no_more_than_its_window,
         is_not_flooded_by_the_store, loses_a_viewers_place_to_time_only, leaves_alone_what_says_the_same, survives_a_cancelled_drag,
         explains_ends_and_reports, walks_as_far_as_it_was_seen, shows_where_the_logs_end, takes_a_click, shows_many_peers, shows_one_lease_at_a_time, shows_where_the_service_ran,
         gives_a_woken_leader_no_star, marks_an_outage_before_it_was_opened, is_red_only_if_the_server_says_so,
         names_each_gap_by_its_own_length, draws_an_outage_once_in_a_busy_browser,
         draws_an_outage_once_if_its_red_headline_ends_late, draws_an_outage_once_if_the_servers_clock_is_set,
         shows_the_latest_figure_of_an_outage, lists_each_outage_once, says_when_only_a_minority_remembers,
         reaches_the_oldest_outage_by_keyboard,
         does_not_date_an_election_that_nobody_saw,
         gives_the_figures_of_the_peers, keeps_its_past_when_the_members_change, shows_whether_a_standby_is_ready,
         draws_an_address_only_while_its_server_works, calls_only_a_restart_a_restart, shows_an_operator_what_to_do,
         breaks_the_bar_at_a_restart, shows_a_writer_that_stands_still, marks_round_moments,
         shows_only_what_matters_from_afar, shows_the_command, says_where_the_service_runs,
         ends_a_leadership_by_what_is_seen, notices_silence, leaves_a_gap_after_quiet,
         believes_the_fresher_memory, waits_for_something_to_show, says_the_new_reason, leaves_letters_alone, fits_and_is_readable, remembers_the_theme, prints_on_white_paper, reaches_everything_with_tab,
         tells_a_screen_reader_what_is_new]


def run(browser):
    """Everything, in a browser that others use as well."""
    with tempfile.TemporaryDirectory() as directory:
        page = Page(browser, directory)
        known = len(browser.requests)
        for test in TESTS:
            complaints = len(browser.complaints)
            test(page)
            check(browser.complaints[complaints:] == [],
                  f"the console, {test.__name__}: {browser.complaints[complaints:]}")
            print(f"live: {test.__name__.replace('_', ' ')}")
        foreign = [one for one in browser.requests[known:] if not one.startswith(("file://", "data:"))]
        check(not foreign, f"requests: {foreign}")
        page.close()
