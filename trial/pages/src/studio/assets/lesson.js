'use strict';
// A lesson: its steps, each at its moment of the run, then a guess, a question, and what to try.

/**
 * A changed run that the page offers. It has its `answer` only if the page cannot run the `scenario`.
 * @typedef {{ text: string, command: string, what: string, origin: string, scenario: string, answer: RunAnswer | null }} Variant
 */
/**
 * @typedef {{
 *   name: string, title: string, number: number, intro: string, about: string, steps: string[], question: string,
 *   answer: string, guess: { ask: string, choices: string[], why: string, variant: Variant },
 *   task: { text: string, hint: string } | null, variants: Variant[], next: [string, string] | null
 * }} LessonText
 */

/** The partition of the picture that an event is about. Empty if there is none. @param {ShownRun} run @param {string} event */
function partitionIn(run, event) {
  const words = event.split(/[\s:,]+/);
  return words.find(word => run.film.partitions.some(({ name }) => name === word)) ?? '';
}

class LessonSteps {
  /**
   * @param {LessonText} lesson
   * @param {{ versions: Versions, scale: Scale, picture: ClusterPicture }} page
   * @param {HTMLElement} place
   * @param {(isTrying: boolean) => void} trying called after each step, with whether the reader is at the changes
   */
  constructor(lesson, { versions, scale, picture }, place, trying) {
    this.lesson = lesson;
    this.versions = versions;
    this.scale = scale;
    this.picture = picture;
    this.trying = trying;
    this.at = 0;
    /** The reader's guess, and the answer that the run has given. @type {{ chosen: number, right: number, run: ShownRun } | null} */
    this.guess = null;
    /** The texts of the offered runs, as they have run. @type {Map<string, number>} */
    this.offered = new Map(this.variants.map(({ scenario }, nth) => [scenario, nth]));
    const button = (/** @type {string} */ id, /** @type {string} */ text, /** @type {number} */ by) => {
      const made = element('button', { id, title: by < 0 ? 'Previous step (p)' : 'Next step (n)' }, text);
      made.addEventListener('click', () => this.go(this.at + by));
      return made;
    };
    this.where = element('span', { class: 'where' });
    this.words = element('div', { id: 'words', 'aria-live': 'polite', tabindex: '-1' });
    place.replaceChildren(element('div', { class: 'buttons' }, button('back', '◀ Back', -1), button('next', 'Next ▶', 1), this.where), this.words);
  }

  /** The introduction, the steps, the guess, the question, and the changes. */
  get count() {
    return this.lesson.steps.length + 4;
  }

  get variants() {
    return [...this.lesson.variants, this.lesson.guess.variant];
  }

  /** @param {number} to */
  go(to) {
    const { versions, picture, lesson } = this;
    this.at = Math.max(0, Math.min(this.count - 1, Math.floor(to)));
    picture.play(false);
    // The steps tell the lesson's own run.
    if (this.at <= lesson.steps.length && versions.at > 0) versions.go(-versions.at);
    const run = /** @type {ShownRun} */ (versions.run);
    const seen = run.steps[this.at - 1];
    if (this.at === 0) this.scale.go(Math.max(0, Math.min((run.steps[0]?.[0] ?? 0) - 1000, run.faults[0]?.at ?? Infinity)));
    else if (seen && this.at <= lesson.steps.length) {
      this.scale.row = this.rowOf(seen[1]);
      picture.choose(partitionIn(run, seen[1]));
      picture.go(seen[0], true);
      this.scale.go(seen[0]);
    }
    picture.said = this.at <= lesson.steps.length ? '' : null;
    picture.draw(0);
    this.trying(this.at === this.count - 1);
    this.draw();
  }

  /** The row of the node or partition that an event is about. @param {string} event */
  rowOf(event) {
    const names = this.versions.run?.tracks.map(({ name }) => name) ?? [];
    const words = event.split(/\s+/);
    return names.find(name => words[0] === name) ?? names.find(name => words.includes(name)) ?? '';
  }

  draw() {
    const { lesson, at, count, words } = this;
    const hadFocus = words.contains(document.activeElement) || (at === count - 1 && document.activeElement === byId('next'));
    [byId('back').disabled, byId('next').disabled] = [at === 0, at === count - 1];
    this.where.textContent = at === 0 ? 'Introduction' : at <= lesson.steps.length ? `Step ${at} of ${lesson.steps.length}` : ['Change it and try', 'Question', 'Guess'][count - 1 - at];
    const content = element('div', {}, ...this.content());
    // A screen reader would say the same words again.
    if (content.textContent === words.textContent) return;
    words.replaceChildren(...content.childNodes);
    if (hadFocus) words.focus({ preventScroll: true });
  }

  /** @returns {Node[]} */
  content() {
    const { lesson, at, count } = this;
    const text = (/** @type {string} */ words, style = '') => element('p', { class: style }, words);
    if (at === 0) return [text(lesson.intro, 'spoken'), text(lesson.about)];
    if (at <= lesson.steps.length) {
      const seen = this.versions.run?.steps[at - 1];
      const event = seen ? `${timeText(seen[0])}   ${seen[1]}` : 'This does not happen in the changed run.';
      return [text(lesson.steps[at - 1], 'spoken'), text(event, seen ? 'event' : 'event bad')];
    }
    if (at === count - 3) return this.guessing();
    if (at === count - 2) {
      const answer = element('details', { id: 'answer' }, element('summary', {}, 'Answer'), text(lesson.answer, 'spoken'));
      return [text(lesson.question, 'spoken'), answer];
    }
    const each = lesson.variants.map(variant => this.variant(variant));
    const next = lesson.next ? [element('p', {}, element('a', { href: lesson.next[0] }, `Next lesson: ${lesson.next[1]}`))] : [];
    const own = this.versions.engine ? [text('Tap a node in the picture to break it at that moment, or change a setting below. The cluster runs in this page.')] : [];
    return [...this.task(), ...own, element('ul', { class: 'variants' }, ...each), ...next];
  }

  /** @returns {Node[]} */
  guessing() {
    const { ask, choices, why } = this.lesson.guess;
    if (this.versions.busy) return [element('p', { class: 'spoken' }, ask), element('p', {}, 'The cluster runs …')];
    if (!this.guess) return guessButtons(ask, choices, chosen => this.decide(chosen));
    const { chosen, right, run } = this.guess;
    const verdict = element('strong', { class: chosen === right ? 'good' : '' }, chosen === right ? 'You were right. ' : 'Not quite. ');
    const told = element('p', { class: 'spoken', id: 'decided' }, verdict, `The run says: ${choices[right]}. ${why}`);
    return [element('p', {}, ask), told, outcomeLine(run, this.versions.all[0].answer.run)];
  }

  /** Lets the run decide a guess. @param {number} chosen */
  async decide(chosen) {
    const run = await this.show(this.lesson.guess.variant);
    if (!run || run.right_choice === null) return;
    this.guess = { chosen, right: run.right_choice, run };
    this.draw();
    const fault = run.faults.find(({ at }) => at > 0);
    this.picture.go(fault ? Math.max(0, fault.at - 300_000) : 0);
    this.picture.play(true);
  }

  /** @returns {Node[]} */
  task() {
    const { task } = this.lesson;
    if (!task || !this.versions.engine) return [];
    const isDone = this.versions.current.origin === '' && this.versions.run?.is_task_done;
    const state = isDone ? element('strong', { class: 'good' }, ' ✓ Done.') : element('details', {}, element('summary', {}, 'A hint'), task.hint);
    return [element('div', { class: 'spoken', id: 'task' }, element('strong', {}, 'Task: '), task.text, state)];
  }

  /** Shows an offered run, and goes to its trouble. It changes the lesson's own run, whatever was shown last. @param {Variant} variant */
  async show({ answer, scenario, what, origin }) {
    const { versions, picture } = this;
    picture.play(false);
    versions.withFirst = true;
    if (answer) versions.add({ answer, what, took: 0, origin });
    else await versions.write(scenario, what, origin);
    const { run } = versions.current.answer;
    if (!run || versions.refused) return null;
    picture.said = null;
    picture.choose(run.film.partitions[0]?.name ?? '');
    const loss = picture.captions.find(({ kind }) => kind === 'loss');
    this.scale.go(run.violations[0]?.at ?? loss?.at ?? run.faults[0]?.at ?? this.scale.moment);
    return run;
  }

  /** @param {Variant} variant */
  variant(variant) {
    const run = element('button', { class: 'variant' }, 'Run it');
    run.addEventListener('click', () => this.show(variant));
    return element('li', {}, run, ' ', element('strong', {}, variant.what), ' ', element('span', {}, variant.text), element('code', {}, variant.command));
  }
}
