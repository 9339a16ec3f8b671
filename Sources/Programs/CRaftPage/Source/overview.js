"use strict";

/* The whole run, small, behind the slider: who leads when, and which part of it is seen. */

class Overview extends Brush {
  layOut() {
    const strip = this.canvas.parentElement;
    this.resize(strip.clientWidth || 300, strip.clientHeight || 46);
  }

  draw({ scale, stretches, view, gaps, recording }, horizon) {
    const { colours, width, height } = this;
    this.clear();
    const x = (drawn) => 6 + scale.share(drawn) * (width - 12);
    const row = (height - 10) / stretches.length;
    stretches.forEach((some, peer) => some.forEach(({ look, from, to }) => {
      if (["down", "away", "outside"].includes(look) || from > horizon) return;
      const thick = Math.max(1, row * ({ leader: 0.8, candidate: 0.8, paused: 0.2 }[look] ?? 0.4));
      const [left, right] = [x(scale.drawn(from)), x(scale.drawn(Math.min(to, horizon)))];
      this.box(left, 5 + row * (peer + 0.5) - thick / 2, Math.max(1, right - left), thick, colours[look]);
    }));
    for (const gap of recording.isGrowing ? gaps : []) {
      const [left, right] = [gap.from, gap.to].map((time) => x(scale.drawn(Math.max(time, recording.begin))));
      this.box(left, 0, Math.max(2, right - left), height, colours[TONES[gap.tone][0]], 0.4);
    }
    const [from, to] = [x(view.from), x(view.to)];
    // The part outside the view is shaded.
    this.box(0, 0, from, height, colours.ink, 0.13);
    this.box(to, 0, width - to, height, colours.ink, 0.13);
    this.context.strokeStyle = colours.quiet;
    this.context.strokeRect(from, 0.5, Math.max(2, to - from), height - 1);
  }
}
