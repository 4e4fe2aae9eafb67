'use strict';
// A lesson: its steps, each at its moment of the run, then a guess, a question, and what to try.

/**
 * A changed run that the page offers. It has its `answer` only if the page cannot run the `scenario`.
 * @typedef {{ text: string, command: string, what: string, origin: string, scenario: string, answer: RunAnswer | null }} Variant
 */
/** @typedef {{ text: string, more?: string, shift_ms?: number, beside?: boolean, shows: string[] }} LessonStep */
/**
 * A lesson as it is written: trial/pages/src/lesson/mod.rs describes it.
 * @typedef {{ title: string, intro: string, scene: string, subject?: string, steps: LessonStep[], question: string, answer: string,
 *   guess: { ask: string, choices: { text: string }[], why: string }, task?: { text: string, hint: string } }} LessonText
 */
/**
 * @typedef {{ text: LessonText, number: number, about: string, beside: FilmBeside[], guessed: Variant, variants: Variant[],
 *   next: [string, string] | null }} LessonPage
 */

/** The moment that the picture of a step shows. @param {LessonStep} step @param {number} at the time of its event */
const momentOf = (step, at) => at + Math.round((step.shift_ms ?? 0) * 1000);

class LessonSteps {
  /**
   * @param {LessonPage} lesson
   * @param {{ versions: Versions, scale: Scale, picture: ClusterPicture }} page
   * @param {HTMLElement} place
   * @param {(isTrying: boolean) => void} trying called after each step, with whether the reader is at the changes
   */
  constructor(lesson, { versions, scale, picture }, place, trying) {
    this.lesson = lesson;
    this.text = lesson.text;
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
    place.replaceChildren(this.words, element('div', { class: 'buttons' }, button('back', 'Back', -1), this.where, button('next', 'Next', 1)));
  }

  /** The introduction, the steps, the guess, the question, and the changes. */
  get count() {
    return this.text.steps.length + 4;
  }

  get variants() {
    return [...this.lesson.variants, this.lesson.guessed];
  }

  /** If it `glides`, the picture shows the way from the step before. @param {number} to */
  go(to, glides = true) {
    const { versions, picture, text } = this;
    this.at = Math.max(0, Math.min(this.count - 1, Math.floor(to)));
    const [isTold, step] = [this.at <= text.steps.length, text.steps[this.at - 1]];
    picture.play(false);
    // The steps tell the lesson's own run, in the lesson's own scene.
    if (isTold && versions.at > 0) versions.go(-versions.at);
    if (isTold && (picture.kind.name !== text.scene || picture.subject !== this.subject)) picture.look(text.scene, this.subject);
    picture.compare(step?.beside ? this.lesson.beside : []);
    document.body.classList.toggle('told', isTold);
    document.body.classList.toggle('trying', this.at === this.count - 1);
    const run = /** @type {ShownRun} */ (versions.run);
    if (this.at === 0) this.scale.go(Math.max(0, Math.min(momentOf(text.steps[0], run.steps[0][0]) - 1000, (run.faults.find(({ at }) => at > 0)?.at ?? Infinity) - 1000)));
    else if (step) {
      const [at, event] = run.steps[this.at - 1];
      this.scale.row = this.rowOf(event);
      picture.go(momentOf(step, at), glides);
      this.scale.go(momentOf(step, at));
    }
    picture.said = isTold ? '' : null;
    picture.draw(0);
    this.trying(this.at === this.count - 1);
    this.draw();
  }

  /** What the scene shows in all steps. */
  get subject() {
    const reel = new Reel(/** @type {ShownRun} */ (this.versions.all[0].answer.run).film, 0);
    return this.text.subject ?? SCENES.find(({ name }) => name === this.text.scene)?.subjects(reel)[0] ?? '';
  }

  /** The row of the node or partition that an event is about. @param {string} event */
  rowOf(event) {
    const names = this.versions.run?.tracks.map(({ name }) => name) ?? [];
    const words = event.split(/\s+/);
    return names.find(name => words[0] === name) ?? names.find(name => words.includes(name)) ?? '';
  }

  draw() {
    const { at, count, words } = this;
    const hadFocus = words.contains(document.activeElement) || (at === count - 1 && document.activeElement === byId('next'));
    [byId('back').disabled, byId('next').disabled] = [at === 0, at === count - 1];
    this.where.textContent = at === 0 ? 'Introduction' : at <= this.text.steps.length ? `Step ${at} of ${this.text.steps.length}` : ['Change it and try', 'Question', 'Guess'][count - 1 - at];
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
    if (at === 0) return [text(this.text.intro, 'spoken'), text(lesson.about, 'detail')];
    if (at <= this.text.steps.length) {
      const [step, [time, event] = [0, '']] = [this.text.steps[at - 1], this.versions.all[0].answer.run?.steps[at - 1]];
      return [text(step.text, 'spoken'), text(step.more ?? '', 'closer'), text(`${timeText(time)}   ${event}`, 'event closer')];
    }
    if (at === count - 3) return this.guessing();
    if (at === count - 2) {
      const answer = element('details', { id: 'answer' }, element('summary', {}, 'Answer'), text(this.text.answer, 'spoken'));
      return [text(this.text.question, 'spoken'), answer];
    }
    const each = lesson.variants.map(variant => this.variant(variant));
    const next = lesson.next ? [element('p', {}, element('a', { href: lesson.next[0] }, `Next lesson: ${lesson.next[1]}`))] : [];
    const own = this.versions.engine ? [text('Tap a node in the picture to break it at that moment. “Look closer” has all settings.', 'detail')] : [];
    const { at: version, run, current, busy } = this.versions;
    const result = busy ? [text('The cluster runs …')] : version > 0 && run ? [element('p', {}, 'Shown: ', element('strong', {}, visible(current.what))), ...this.outcome(run)] : [];
    return [...this.task(), element('ul', { class: 'variants' }, ...each), ...result, ...own, ...next];
  }

  /** @returns {Node[]} */
  guessing() {
    const { ask, choices, why } = this.text.guess;
    if (this.versions.busy) return [element('p', { class: 'spoken' }, ask), element('p', {}, 'The cluster runs …')];
    if (!this.guess) return guessButtons(ask, choices.map(({ text }) => text), chosen => this.decide(chosen));
    const { chosen, right, run } = this.guess;
    const verdict = element('strong', { class: chosen === right ? 'good' : '' }, chosen === right ? 'You were right. ' : 'Not quite. ');
    const told = element('p', { class: 'spoken', id: 'decided' }, verdict, `The run says: ${choices[right].text}. ${why}`);
    return [element('p', {}, ask), told, ...this.outcome(run)];
  }

  /** What producers got. That says nothing about a group. @param {ShownRun} run */
  outcome(run) {
    return this.text.scene === 'group' && !run.violations.length ? [] : [outcomeLine(run, this.versions.current.origin ? null : this.versions.all[0].answer.run)];
  }

  /** Lets the run decide a guess. @param {number} chosen */
  async decide(chosen) {
    const run = await this.show(this.lesson.guessed);
    if (!run || run.right_choice === null) return;
    this.guess = { chosen, right: run.right_choice, run };
    this.draw();
    const fault = run.faults.find(({ at }) => at > 0);
    this.picture.go(fault ? Math.max(0, fault.at - 300_000) : 0);
    this.picture.play(true);
  }

  /** @returns {Node[]} */
  task() {
    const { task } = this.text;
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
    this.scale.go(run.violations[0]?.at ?? loss?.at ?? run.faults.find(({ at }) => at > 0)?.at ?? this.scale.moment);
    return run;
  }

  /** @param {Variant} variant */
  variant(variant) {
    const run = element('button', { class: 'variant' }, 'Run it');
    run.addEventListener('click', () => this.show(variant));
    return element('li', {}, run, ' ', element('strong', {}, variant.what), element('p', {}, variant.text), element('code', { class: 'closer' }, variant.command));
  }
}
