'use strict';
// What the reader looks at: a span of time, a moment, a partition. It is kept in the address, so that a link leads
// to it.

class View {
  /** @param {Run} run */
  constructor(run) {
    this.run = run;
    /** The span of time, in microseconds. */
    this.from = 0;
    this.to = run.end;
    /** The end of all time that can be shown. */
    this.end = run.end;
    /** The moment is after this event; -1 is before the first. */
    this.moment = -1;
    /** The partition whose logs and roles are shown. */
    this.partition = 0;
    /** The lanes that the reader has hidden. @type {Set<number>} */
    this.hidden = new Set();
    /** How far the lanes are scrolled, in pixels. */
    this.scroll = 0;
    /** Called after each change. @type {(() => void)[]} */
    this.listeners = [];
  }

  changed() {
    for (const listener of this.listeners) listener();
  }

  /** The time of the moment. */
  time() {
    return this.moment < 0 ? 0 : this.run.times[this.moment];
  }

  /** The lanes that are shown. */
  rows() {
    return this.run.lanes.map((_, lane) => lane).filter(lane => !this.hidden.has(lane));
  }

  /** Shows a span of time, as far as the run has it. @param {number} from @param {number} to */
  show(from, to) {
    const span = Math.min(Math.max(to - from, 20), this.end * 1.02);
    this.from = Math.min(Math.max(0, from), Math.max(0, this.end * 1.02 - span));
    this.to = this.from + span;
    this.changed();
  }

  /** Zooms. `at` is the share of the span that stays in place. @param {number} factor */
  zoom(factor, at = 0.5) {
    const span = this.to - this.from;
    const middle = this.from + span * at;
    const next = Math.min(Math.max(span * factor, 20), this.end * 1.02);
    this.show(middle - next * at, middle + next * (1 - at));
  }

  /** Moves by a share of the span. @param {number} share */
  pan(share) {
    const by = (this.to - this.from) * share;
    this.show(this.from + by, this.to + by);
  }

  /** Goes to an event, and moves the span if the event is outside. @param {number} event */
  select(event) {
    this.moment = Math.max(-1, Math.min(event, this.run.count - 1));
    const [at, span] = [this.time(), this.to - this.from];
    if (at < this.from || at > this.to) this.show(at - span / 2, at + span / 2);
    else this.changed();
  }

  /** Goes to an event and zooms so that what happens around it can be told apart. @param {number} event */
  focus(event, span = 40_000) {
    this.moment = event;
    const at = this.time();
    this.show(at - span * 0.7, at + span * 0.3);
  }

  /** The view as the fragment of an address: `#e=2430&t=4.30..4.36&p=orders-0`. */
  fragment() {
    const { about } = this.run;
    const time = [this.from, this.to].map(at => (at / 1e6).toFixed(6).replace(/0+$/, '')).join('..');
    const parts = new URLSearchParams({ t: time });
    if (this.moment >= 0) parts.set('e', String(this.moment + about.first));
    const partition = about.state.partitions[this.partition];
    if (partition) parts.set('p', partition.name);
    return `#${parts}`;
  }

  /** Takes over a fragment. Returns whether it said where to look. @param {string} fragment */
  follow(fragment) {
    const parts = new URLSearchParams(fragment.replace(/^#/, ''));
    const { about } = this.run;
    const partition = about.state.partitions.findIndex(({ name }) => name === parts.get('p'));
    if (partition >= 0) this.partition = partition;
    const event = Number(parts.get('e') ?? NaN) - about.first;
    const known = Number.isInteger(event) && event >= 0 && event < this.run.count;
    if (known) this.moment = event;
    const [from, to] = (parts.get('t') ?? '').split('..').map(part => Number(part) * 1e6);
    if (to > from) this.show(from, to);
    else if (known) this.focus(event);
    return known || to > from;
  }
}
