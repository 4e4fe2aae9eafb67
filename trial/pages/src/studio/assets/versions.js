'use strict';
// The history of the scenario's text. Only the reader changes it, and each change is in it at once.
// A run is a result that belongs to one version. It may come late, fail or never come.

/**
 * The state of a file that texts were made from. `version` is null if no file was read. `text` is what was opened or
 * saved, and null once the file is known to have another text.
 * @typedef {{ version: string | null, text: string | null }} FileState
 */

/** A text that has run elsewhere, such as a recorded one. @typedef {{ answer: RunAnswer, what: string, took: number, origin: string }} AnsweredText */

class Version {
  /**
   * @param {string} text
   * @param {string} what says what was changed
   * @param {string} origin the name of the scenario that the reader opened on the page; empty for the one that it began with
   * @param {FileState | null} file null on pages that cannot save
   */
  constructor(text, what, origin, file) {
    const { content, mistake } = readSource(text);
    this.text = text;
    /** What the text says. Null if it is not JSON. */
    this.content = content;
    this.mistake = mistake;
    this.what = what;
    this.origin = origin;
    this.file = file;
    /** Without a run and without problems until the engine has answered. @type {RunAnswer} */
    this.answer = { text, content, problems: [], explained: '', plan: [], note: null, run: null };
    this.isAnswered = false;
    /** How long the run took, in milliseconds. */
    this.took = 0;
  }

  /** The faults of the text, whether or not they are valid. @returns {any[]} */
  get faults() {
    return listIn(this.content?.faults);
  }
}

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
    /** The field in which the current version is being typed. All its keys make one version. */
    this.typing = '';
    /** Counts the requests. Only the newest one decides `busy` and `refused`. */
    this.turn = 0;
    /** Whether the current version is being run. */
    this.busy = false;
    /** Why the last request had no answer. @type {string | null} */
    this.refused = null;
    /** @type {(() => void)[]} */
    this.listeners = [];
    /** Called once, when the changes that are being run have their run. @type {(() => void)[]} */
    this.waiting = [];
    /** Set while the focus leaves a field. `isOwed` says whether the listeners have missed a change. @type {{ isOwed: boolean } | null} */
    this.leaving = null;
  }

  get current() {
    return this.all[this.at];
  }

  /** The newest version up to the current one that has a run. */
  get shown() {
    return this.all.slice(0, this.at + 1).findLast(({ answer }) => answer.run) ?? null;
  }

  /** The run that is shown. */
  get run() {
    return this.shown?.answer.run ?? null;
  }

  /** The versions of the same scenario before this one. @param {Version | null} version */
  earlier(version) {
    return version ? this.all.slice(0, this.all.indexOf(version)).filter(({ origin }) => origin === version.origin) : [];
  }

  /** The run to compare with. Null if there is none, or it is the one that is shown. */
  get before() {
    const runs = this.earlier(this.shown).flatMap(({ answer }) => answer.run ?? []);
    const before = runs.at(this.withFirst ? 0 : -1) ?? null;
    return before === this.run ? null : before;
  }

  /** The text to compare with. */
  get textBefore() {
    return (this.earlier(this.current).at(this.withFirst ? 0 : -1) ?? this.current).text;
  }

  /** What a version has changed since the last one that was answered, in words. @param {Version} version */
  changesOf(version) {
    const earlier = this.earlier(version);
    const unanswered = earlier.slice(Math.max(1, earlier.findLastIndex(({ isAnswered }) => isAnswered) + 1));
    return [...new Set([...unanswered, version].map(({ what }) => what))].slice(-4).join('; ');
  }

  tell() {
    if (this.leaving) this.leaving.isOwed = true;
    else this.listeners.forEach(listener => listener());
  }

  /**
   * Makes a change while the focus leaves a field. The listeners are called later, because drawing would replace the
   * control that is about to get the focus. The change itself cannot wait: a busy browser handles clicks and keys before timers.
   * @param {() => void} change
   */
  onLeaving(change) {
    const [outer, leaving] = [this.leaving, { isOwed: false }];
    this.leaving = leaving;
    try {
      change();
    } finally {
      this.leaving = outer;
      if (leaving.isOwed) setTimeout(() => this.tell());
    }
  }

  /** Makes a version the current one. @param {number} at */
  enter(at) {
    this.turn++;
    [this.at, this.typing, this.busy, this.refused] = [at, '', false, null];
  }

  /** Adds a version after the current one. Versions that were undone are gone. @param {Version} version */
  push(version) {
    this.all.splice(this.at + 1, Infinity, version);
    this.enter(this.all.length - 1);
  }

  /** Adds a version that has its answer already. @param {AnsweredText} answered */
  add({ answer, what, took, origin }) {
    this.push(Object.assign(new Version(answer.text, what, origin, null), { answer, took, isAnswered: true }));
    this.waiting = [];
    this.tell();
  }

  /** Replaces the whole text, and runs it. @param {string} text @param {string} what @param {string} [origin] @param {FileState | null} [file] */
  write(text, what, origin = this.current.origin, file = this.current.file) {
    this.push(new Version(text, what, origin, file));
    this.waiting = [];
    return this.runCurrent();
  }

  /** Changes single values, and runs the new text. @param {Edit[]} edits @param {string} what */
  async change(edits, what) {
    const { origin, file } = this.current;
    const text = this.textAfter(edits);
    if (text === null) return;
    this.push(new Version(text, what, origin, file));
    await this.runCurrent();
  }

  /** The current text with changes. Null if they do not fit it; `refused` says why. @param {Edit[]} edits */
  textAfter(edits) {
    try {
      return edited(this.current.text, edits);
    } catch (error) {
      this.refuse(error);
      return null;
    }
  }

  /** Takes the text after a key in a field. It runs when the typing is finished. @param {string} field @param {string} text @param {string} what */
  type(field, text, what) {
    const { current } = this;
    if (text === current.text) return;
    if (this.typing === field) this.at--;
    this.push(new Version(text, what, current.origin, current.file));
    [this.typing, this.waiting] = [field, []];
    this.tell();
  }

  /** Runs what was typed. @param {string} [field] only if it was typed there */
  finish(field = this.typing) {
    if (!field || field !== this.typing) return;
    // The keys may have taken each other back.
    if (this.all[this.at - 1].text === this.current.text) this.all.pop();
    this.enter(this.all.length - 1);
    this.runCurrent();
  }

  /** Goes to another version, and runs it unless it has its answer. @param {number} by -1 undoes, 1 redoes */
  go(by) {
    if (!this.all[this.at + by]) return;
    this.enter(this.at + by);
    this.waiting = [];
    this.runCurrent();
  }

  /** @param {() => void} waiter called if the changes that are being run get a run */
  afterRun(waiter) {
    this.waiting.push(waiter);
  }

  /** Says why a request has no answer. @param {unknown} error */
  refuse(error) {
    this.refused = messageOf(error);
    this.tell();
  }

  /** Gets the current version its answer. */
  async runCurrent() {
    const [version, turn] = [this.current, ++this.turn];
    [this.busy, this.refused] = [!version.isAnswered, null];
    this.tell();
    if (version.isAnswered) return;
    const failure = await this.answer(version);
    const isNewest = turn === this.turn;
    if (isNewest) [this.busy, this.refused] = [false, failure ?? this.refused];
    const waiting = isNewest ? this.waiting.splice(0) : [];
    this.tell();
    if (version.answer.run) waiting.forEach(waiter => waiter());
  }

  /** Gets a run to compare with, for a history that came without runs. */
  async runBefore() {
    const version = this.earlier(this.current).at(-1);
    if (!version || version.isAnswered || this.busy) return;
    await this.answer(version);
    this.tell();
  }

  /** Asks the engine about a version. Returns why there is no answer, or null. @param {Version} version */
  async answer(version) {
    const began = performance.now();
    try {
      if (!this.engine) throw new Error('Scenarios cannot run on this page.');
      const answer = await this.engine.ask({ run: { text: version.text, lesson: version.origin ? null : this.lesson } });
      Object.assign(version, { answer, took: performance.now() - began, isAnswered: true });
      return null;
    } catch (error) {
      return messageOf(error);
    }
  }
}

/** @param {unknown} error */
const messageOf = error => (error instanceof Error ? error.message : String(error));
