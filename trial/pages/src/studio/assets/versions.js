'use strict';
// The versions of the scenario, from the one that was opened to the newest, each with its run.

/**
 * A version. `what` says what was changed. `origin` is the name of the scenario that the reader opened on the page; it
 * is empty for the one that the page began with.
 * @typedef {{ answer: RunAnswer, what: string, took: number, origin: string }} Version
 */

class Versions {
  /**
   * @param {Engine | null} engine null if scenarios cannot run here
   * @param {LessonText | null} lesson
   */
  constructor(engine, lesson) {
    this.engine = engine;
    this.lesson = lesson;
    /** @type {Version[]} */
    this.all = [];
    this.at = -1;
    /** Whether runs are compared with the version before, or with the one that was opened. */
    this.withFirst = false;
    /** Changes that are being run. @type {Edit[]} */
    this.pending = [];
    /** @type {string[]} */
    this.pendingWhat = [];
    this.turn = 0;
    this.busy = false;
    /** Why the last request had no answer. @type {string | null} */
    this.refused = null;
    /** @type {(() => void)[]} */
    this.listeners = [];
    /** Called once, when the changes that are being run have their run. @type {(() => void)[]} */
    this.waiting = [];
  }

  get current() {
    return this.all[this.at];
  }

  /** The newest version up to this one that has run. The version itself may have mistakes. @param {number} at */
  hasRun(at) {
    return this.all.slice(0, at + 1).findLast(({ answer }) => answer.run) ?? null;
  }

  /** The version whose run is shown. */
  get shown() {
    return this.hasRun(this.at);
  }

  /** The run that is shown. */
  get run() {
    return this.shown?.answer.run ?? null;
  }

  /** The version to compare with, of the same scenario. @param {(version: Version) => boolean} fits */
  base(fits) {
    const { origin } = this.current;
    const same = this.all.slice(0, this.at).filter(version => version.origin === origin && fits(version));
    return (this.withFirst ? same[0] : same.at(-1)) ?? null;
  }

  /** The run to compare with. Null if there is none, or it is the one that is shown. */
  get before() {
    const before = this.base(({ answer }) => answer.run !== null)?.answer.run ?? null;
    return before === this.run ? null : before;
  }

  /** The text to compare with. */
  get textBefore() {
    return (this.base(() => true) ?? this.current).answer.text;
  }

  tell() {
    this.listeners.forEach(listener => listener());
  }

  /** Adds a version after the current one. Versions that were undone are gone. @param {Version} version */
  add(version) {
    this.all.splice(this.at + 1, Infinity, version);
    this.at = this.all.length - 1;
    [this.pending, this.pendingWhat, this.refused, this.busy] = [[], [], null, false];
    this.tell();
    for (const waiter of this.waiting.splice(0)) if (version.answer.run) waiter();
  }

  /** @param {() => void} waiter called if the changes that are being run get a run */
  afterRun(waiter) {
    this.waiting.push(waiter);
  }

  /** Says why a request has no answer. @param {unknown} error */
  refuse(error) {
    this.refused = error instanceof Error ? error.message : String(error);
    this.tell();
  }

  /** Changes single values. @param {Edit[]} edits @param {string} what */
  change(edits, what) {
    this.pending.push(...edits);
    this.pendingWhat.push(what);
    return this.ask(this.current.answer.text, this.pending, this.pendingWhat.join('; '), this.current.origin);
  }

  /** Replaces the whole text. @param {string} text @param {string} what @param {string} [origin] */
  write(text, what, origin = this.current.origin) {
    [this.pending, this.pendingWhat] = [[], []];
    return this.ask(text, [], what, origin);
  }

  /** @param {string} text @param {Edit[]} edits @param {string} what @param {string} origin */
  async ask(text, edits, what, origin) {
    const turn = ++this.turn;
    const began = performance.now();
    this.busy = true;
    this.tell();
    try {
      if (!this.engine) throw new Error('Scenarios cannot run on this page.');
      const run = { text, edits: [...edits], lesson: origin ? null : this.lesson };
      const answer = await this.engine.ask({ run });
      if (turn === this.turn) this.add({ answer, what, took: performance.now() - began, origin });
    } catch (error) {
      // A newer request has its own answer.
      if (turn !== this.turn) return;
      [this.pending, this.pendingWhat, this.busy, this.waiting] = [[], [], false, []];
      this.refuse(error);
    }
  }

  /** Goes to another version. Its run is known, so nothing runs. @param {number} by -1 undoes, 1 redoes */
  go(by) {
    const to = this.at + by;
    if (!this.all[to]) return;
    // What is being run belongs to the version that was shown.
    this.turn++;
    [this.pending, this.pendingWhat, this.refused, this.busy] = [[], [], null, false];
    this.at = to;
    this.tell();
  }
}
