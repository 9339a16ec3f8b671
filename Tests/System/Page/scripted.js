/* A server that sends what the test says, and a clock that the test turns on. */

window.clock = 5000;
window.opened = Date.now();
performance.now = () => clock;
Date.now = () => opened + clock - 5000;
window.setInterval = (act) => { window.tick = act; };
window.EventSource = class {
  static CLOSED = 2;
  constructor() { window.source = this; window.listened = (window.listened ?? 0) + 1; this.handlers = {}; }
  close() { this.isClosed = true; }
  addEventListener(kind, act) { this.handlers[kind] = act; }
};
if (location.protocol === 'file:') localStorage.details ??= 'on';
window.send = (kind, value) => source.handlers[kind]({ data: JSON.stringify(value) });

/* Time goes on with a server that is well, and says so; or in silence, as the page sees it. */
window.pass = (seconds) => {
  clock += seconds * 1000;
  if (player.recording) send('timers', player.recording.peers.map(() => null));
  tick();
};
window.silence = (seconds) => {
  for (let count = 0; count < 5 * seconds; count += 1) { clock += 200; tick(); }
};

/* What each of some peers says while one of them leads; some of them may say something else. */
window.peersLed = (leader, term, count = 3, change = {}) => Array.from({ length: count }, (_, place) => {
  const id = place + 1, isLeader = id === leader;
  return {
    id, address: `127.0.0.1:${7000 + id}`, reachable: true, role: isLeader ? 'leader' : 'follower',
    term, isLeader, leader, votedFor: leader, commitIndex: 0, lastLogIndex: 0, lastLogTerm: 0,
    cause: 'refused', holdsLease: isLeader, mayVote: true,
    electionTimer: isLeader ? undefined : 400, ...change[id],
  };
});
window.away = {
  reachable: false, role: undefined, electionTimer: undefined,
  reason: 'connection refused: no process listens there',
};
window.silent = { ...away, reason: 'no answer' };
window.candidate = (id) => ({ [id]: { role: 'candidate', votedFor: id } });

/* What the server says of the service, and then what the peers say. */
window.tell = (text, tone, sinceMilliseconds = null, facts = '', findings = [], places = []) =>
  send('headline', { text, tone, sinceMilliseconds, facts, findings, places });
window.runs = (leader, term, ago = 0) => {
  tell(`billing runs on db-${leader} (10.0.1.1${leader}) since {since}`, 'good', ago, 'the cluster can lose 1 more peer');
  send('state', peersLed(leader, term));
};

/* A leader is killed, the next one is elected 40 ms later, and after half a second the first is back. */
window.failOver = (from, to, term, count = 3) => {
  const gone = { [from]: away };
  send('state', peersLed(from, term - 1, count, gone));
  clock += 20;
  send('state', peersLed(null, term, count, { ...gone, ...candidate(to) }));
  clock += 20;
  send('state', peersLed(to, term, count, gone));
  clock += 500;
  send('state', peersLed(to, term, count));
};

/* Changes of leader that the peers remember, as the server sends them whose clock is so far ahead. */
window.recall = (changes, ahead = 0, outages = [], notice = undefined) => send('history', {
  now: Date.now() + ahead, outages, notice,
  changes: changes.map((one) => ({ ...one, since: new Date(Date.parse(one.since) + ahead).toISOString() })),
});
window.led = (leader, term, agoMilliseconds, ledMilliseconds, isOver = false, more = {}) => ({
  leader, term, cause: 'refused', isOver, ledMilliseconds, nobodyBeforeMilliseconds: 12,
  since: new Date(Date.now() - agoMilliseconds).toISOString(), ...more,
});
window.outage = (agoMilliseconds, milliseconds, more = {}) => ({
  since: new Date(Date.now() - agoMilliseconds).toISOString(), milliseconds, isOver: true, tone: 'bad', ...more,
});

window.text = (id) => document.getElementById(id).innerText;
window.frame = () => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
window.press = (key) => document.body.dispatchEvent(
  new KeyboardEvent('keydown', { key, bubbles: true, cancelable: true }));
window.turn = (more) => page.lanes.dispatchEvent(
  new WheelEvent('wheel', { deltaY: -100, cancelable: true, ...more }));
window.slide = (value) => { page.slider.value = value; page.slider.dispatchEvent(new Event('input')); };
window.of = (because) => player.recording.events.filter((event) => event.because === because);

window.isPressed = () => page.follow.getAttribute('aria-pressed') === 'true';
window.isAtPresent = () => player.isFollowing && player.cursor.time === player.recording.end
  && isPressed() && text('play') === 'Pause'
  && player.drawing.view.from < player.scale.end && player.scale.end < player.drawing.view.to;
window.staysBehind = () => !player.isFollowing && !isPressed() && text('play') === 'Play';

/* All that somebody who looks at an event sees of it. */
window.seen = () => {
  const { cursor, selected, drawing, recording } = player;
  const width = drawing.view.to - drawing.view.from;
  return JSON.stringify([cursor.time, cursor.event.id, selected.id, text('why-body'),
    Math.round(drawing.x(cursor.event.at)), Math.round(width), recording.states(cursor.index)]);
};

/* How often each of these is done in one picture. */
window.countDrawn = () => frame().then(() => {
  const { drawing } = player, drawn = { drawTimer: 0, drawLease: 0 };
  for (const name in drawn) {
    drawing[name] = function (...all) { drawn[name] += 1; return Drawing.prototype[name].apply(this, all); };
  }
  drawing.draw(player.cursor);
  for (const name in drawn) delete drawing[name];
  return Object.values(drawn);
});

/* The words of one picture that match a pattern, each with its left and right end and its colour. */
window.written = (pattern) => {
  const { drawing } = player, found = [];
  drawing.text = function (words, x, y, colour, how) {
    if (pattern.test(words)) found.push({ words, left: x, right: x + this.textWidth(words, how?.size, how?.weight), colour });
    Brush.prototype.text.call(this, words, x, y, colour, how);
  };
  drawing.draw(player.cursor);
  delete drawing.text;
  return found;
};

/* The contrast of two colours (WCAG 2.2). */
window.contrast = (...colours) => {
  const canvas = document.createElement('canvas').getContext('2d', { willReadFrequently: true });
  const [high, low] = colours.map((colour) => {
    canvas.fillStyle = colour;
    canvas.fillRect(0, 0, 1, 1);
    return [...canvas.getImageData(0, 0, 1, 1).data].slice(0, 3).map((part) => part / 255)
      .map((part) => (part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4))
      .reduce((sum, part, place) => sum + part * [0.2126, 0.7152, 0.0722][place], 0);
  }).sort((one, other) => other - one);
  return Number(((high + 0.05) / (low + 0.05)).toFixed(2));
};

/* Everything with words whose contrast with what is behind it is below 4.5 to 1. */
window.faintWords = () => {
  const ground = (one) => {
    for (; one; one = one.parentElement) {
      const colour = getComputedStyle(one).backgroundColor;
      if (!/, 0\)$|transparent/.test(colour)) return colour;
    }
    return 'white';
  };
  const hasWords = (one) => [...one.childNodes].some((child) => child.nodeType === 3 && child.textContent.trim());
  return [...document.querySelectorAll('body *')]
    .filter((one) => one.offsetParent && !one.closest('.unseen, .skip, dialog') && hasWords(one))
    .map((one) => [one.textContent.slice(0, 30), contrast(getComputedStyle(one).color, ground(one))])
    .filter(([, ratio]) => ratio < 4.5);
};

/* Signs, bars and arrows whose contrast with what is behind them is below 3 to 1. */
window.faintSigns = () => {
  const { colours } = player.drawing;
  const names = [...Object.values(SIGNS).map((sign) => sign.colour), ...Object.values(DATAGRAMS).map((kind) => kind.family),
    'leader', 'candidate', 'follower', 'paused', 'down', 'lease', 'timer-line', 'accent', 'cursor'];
  return ['card', 'fold'].flatMap((ground) => names.map((name) => [name, ground, contrast(colours[name], colours[ground])]))
    .filter(([, , ratio]) => ratio < 3);
};

/* What is not wholly in the window, of what has to be. */
window.cutOff = () => [...document.querySelectorAll('button, #headline, #now, .peer, #live-note')]
  .filter((one) => one.offsetParent && !one.closest('#rests, dialog, .skip'))
  .filter((one) => one.getBoundingClientRect().left < 0 || one.getBoundingClientRect().right > innerWidth)
  .map((one) => one.id || one.textContent);
