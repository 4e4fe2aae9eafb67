'use strict';
// The part of the run that the timeline shows, the moment that is looked at, and the row that the keys choose.

class Scale {
  constructor() {
    this.from = 0;
    this.to = 1;
    this.end = 1;
    /** The moment, in microseconds. */
    this.moment = 0;
    /** The name of the chosen row. */
    this.row = '';
    /** @type {(() => void)[]} */
    this.listeners = [];
  }

  tell() {
    this.listeners.forEach(listener => listener());
  }

  /** Shows another run of this length. A part that was chosen stays. @param {number} end */
  cover(end) {
    const whole = this.from === 0 && this.to === this.end;
    this.end = end;
    if (whole || this.to > end) [this.from, this.to] = [0, end];
  }

  /** Where a time stands, in percent. @param {number} micros */
  place(micros) {
    return ((micros - this.from) / (this.to - this.from)) * 100;
  }

  /** Zooms around the moment. A factor below 1 zooms in. @param {number} factor */
  zoom(factor) {
    const length = Math.min(this.end, Math.max(50_000, (this.to - this.from) * factor));
    const around = Math.min(this.to, Math.max(this.from, this.moment));
    const part = (around - this.from) / (this.to - this.from);
    this.show(around - part * length, length);
  }

  /** Moves the shown part. @param {number} part of its length */
  pan(part) {
    const length = this.to - this.from;
    this.show(this.from + part * length, length);
  }

  /** @param {number} from @param {number} length */
  show(from, length) {
    this.from = Math.max(0, Math.min(this.end - length, from));
    this.to = this.from + length;
    this.tell();
  }

  /** Goes to a moment, and shows it. @param {number} micros */
  go(micros) {
    this.moment = Math.max(0, Math.min(this.end, micros));
    const length = this.to - this.from;
    if (this.moment < this.from || this.moment > this.to) return this.show(this.moment - length / 2, length);
    this.tell();
  }

  /** Times for the axis, some ten of them. */
  ticks() {
    const steps = [1, 2, 5].flatMap(step => [1e3, 1e4, 1e5, 1e6, 1e7, 1e8].map(unit => step * unit));
    steps.sort((a, b) => a - b);
    const step = steps.find(it => (this.to - this.from) / it <= 12) ?? 1e9;
    const ticks = [];
    for (let at = Math.ceil(this.from / step) * step; at <= this.to; at += step) ticks.push(at);
    return ticks;
  }
}
