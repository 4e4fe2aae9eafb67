'use strict';
// Lets the moment run through time.

/** Simulated seconds per second. */
const SPEEDS = [0.0001, 0.001, 0.01, 0.1, 0.5, 1, 2, 5, 10, 100];

class Player {
  /**
   * @param {{ view: View, toNextThatMatters(direction: 1 | -1): void }} page whose moment runs
   * @param {(playing: boolean) => void} told
   */
  constructor(page, told) {
    this.page = page;
    this.told = told;
    this.speed = 1;
    this.playing = false;
    this.time = 0;
    this.last = 0;
  }

  toggle() {
    this.playing = !this.playing;
    this.told(this.playing);
    if (!this.playing) return;
    this.time = this.page.view.time();
    this.last = performance.now();
    // If the reader's system asks for less motion, the page jumps from one event that matters to the next.
    if (matchMedia('(prefers-reduced-motion: reduce)').matches) this.jump();
    else requestAnimationFrame(now => this.frame(now));
  }

  jump() {
    if (!this.playing) return;
    const { view } = this.page;
    const before = view.moment;
    this.page.toNextThatMatters(1);
    if (this.page.view === view && view.moment === before) return this.toggle();
    setTimeout(() => this.jump(), 2000);
  }

  /** @param {number} now */
  frame(now) {
    if (!this.playing) return;
    const { view } = this.page;
    this.time += (now - this.last) * 1000 * this.speed;
    this.last = now;
    const event = firstFrom(view.run.times, this.time + 1) - 1;
    if (event !== view.moment) view.select(event);
    // The moment stays in sight.
    const span = view.to - view.from;
    if (this.time > view.from + span * 0.85) view.show(this.time - span * 0.15, this.time + span * 0.85);
    if (this.time >= view.end) return this.toggle();
    requestAnimationFrame(next => this.frame(next));
  }

  /** @param {1 | -1} direction */
  change(direction) {
    const at = SPEEDS.indexOf(this.speed) + direction;
    this.speed = SPEEDS[Math.max(0, Math.min(SPEEDS.length - 1, at))];
  }
}
