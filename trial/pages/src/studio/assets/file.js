'use strict';
// The scenario as a file: what the last change did to it, and ways to take it along.

/** A line of a comparison: kept, added or removed. @typedef {[' ' | '+' | '−', string]} Line */

/** Whether two lines say the same. A comma at the end says only that another entry follows. @param {string} a @param {string} b */
const isSameLine = (a, b) => a === b || a.replace(/,$/, '') === b.replace(/,$/, '');

/** The lines of two texts, side by side. @param {string} before @param {string} now @returns {Line[]} */
function compareLines(before, now) {
  const [old, fresh] = [before.split('\n'), now.split('\n')];
  let begin = 0;
  while (begin < old.length && begin < fresh.length && isSameLine(old[begin], fresh[begin])) begin++;
  let end = 0;
  while (end < old.length - begin && end < fresh.length - begin && isSameLine(old[old.length - 1 - end], fresh[fresh.length - 1 - end])) end++;
  const [a, b] = [old.slice(begin, old.length - end), fresh.slice(begin, fresh.length - end)];
  /** @type {Line[]} */
  const lines = fresh.slice(0, begin).map(line => [' ', line]);
  lines.push(...middle(a, b));
  lines.push(...fresh.slice(fresh.length - end).map(line => /** @type {Line} */ ([' ', line])));
  return lines;
}

/** @param {string[]} a @param {string[]} b @returns {Line[]} */
function middle(a, b) {
  const removed = a.map(line => /** @type {Line} */ (['−', line]));
  const added = b.map(line => /** @type {Line} */ (['+', line]));
  // Two texts that have so little in common are not compared line by line.
  if (a.length * b.length > 4e6) return [...removed, ...added];
  const wide = b.length + 1;
  const same = new Uint32Array((a.length + 1) * wide);
  for (let i = a.length - 1; i >= 0; i--) {
    for (let j = b.length - 1; j >= 0; j--) {
      same[i * wide + j] = isSameLine(a[i], b[j]) ? same[(i + 1) * wide + j + 1] + 1 : Math.max(same[(i + 1) * wide + j], same[i * wide + j + 1]);
    }
  }
  /** @type {Line[]} */
  const lines = [];
  let [i, j] = [0, 0];
  while (i < a.length || j < b.length) {
    if (i < a.length && j < b.length && isSameLine(a[i], b[j])) [lines[lines.length], i, j] = [[' ', b[j]], i + 1, j + 1];
    else if (i < a.length && (j === b.length || same[(i + 1) * wide + j] >= same[i * wide + j + 1])) lines.push(removed[i++]);
    else lines.push(added[j++]);
  }
  return lines;
}

class FilePanel {
  /**
   * @param {Versions} versions
   * @param {HTMLElement} body
   * @param {{ name: string, save: ((text: string) => Promise<string>) | null, fixed: boolean }} about
   */
  constructor(versions, body, about) {
    this.versions = versions;
    this.body = body;
    this.about = about;
    this.writing = false;
    this.said = element('output', {});
    /** The version that was drawn last. @type {Version | null} */
    this.drawn = null;
  }

  draw() {
    const { answer } = this.versions.current;
    // `Saved.` is true only of the version that was saved.
    if (this.drawn !== this.versions.current) this.said.textContent = '';
    this.drawn = this.versions.current;
    const button = (/** @type {string} */ id, /** @type {string} */ text, /** @type {string} */ title, /** @type {() => any} */ run) => {
      const made = element('button', { id, title }, text);
      made.addEventListener('click', run);
      return made;
    };
    const buttons = [
      button('copy', 'Copy', 'Copy the file (y)', () => this.copy()),
      button('download', 'Download', 'Download the file', () => this.download()),
    ];
    if (this.about.save) buttons.unshift(button('save', 'Save', 'Write the file (Ctrl+S)', () => this.save()));
    if (!this.about.fixed && !this.writing) buttons.push(button('write', 'Edit as text', 'Change the text itself (e)', () => this.edit()));
    const content = this.writing ? this.editor(answer.text) : this.marked(answer.text);
    this.body.replaceChildren(element('p', { class: 'buttons' }, ...buttons, this.said), content);
  }

  /** @param {string} text */
  marked(text) {
    const lines = compareLines(this.versions.textBefore, text);
    const made = element('pre', { class: 'lines', tabindex: '0', 'aria-label': 'The scenario file. Changed lines are marked.' });
    for (const [sign, line] of lines) {
      const kind = { ' ': 'kept', '+': 'added', '−': 'removed' }[sign];
      made.append(element('span', { class: kind }, `${sign} ${visible(line)}\n`));
    }
    // The change is what the reader looks for.
    requestAnimationFrame(() => {
      const first = /** @type {HTMLElement | null} */ (made.querySelector('.added, .removed'));
      if (first) made.scrollTop = first.offsetTop - made.offsetTop - made.clientHeight / 3;
    });
    return made;
  }

  edit() {
    this.writing = true;
    this.draw();
    /** @type {HTMLElement} */ (this.body.querySelector('textarea')).focus();
  }

  /** @param {string} text */
  editor(text) {
    const area = element('textarea', { 'aria-label': 'The scenario file', spellcheck: 'false', rows: '24' });
    area.value = text;
    const finish = (/** @type {boolean} */ runs) => {
      this.writing = false;
      if (runs && area.value !== text) this.versions.write(area.value, 'the text changed');
      this.draw();
    };
    const run = element('button', { title: 'Ctrl+Enter' }, 'Run this text');
    const cancel = element('button', { title: 'Escape' }, 'Cancel');
    run.addEventListener('click', () => finish(true));
    cancel.addEventListener('click', () => finish(false));
    area.addEventListener('keydown', event => {
      if (event.key === 'Escape') finish(false);
      if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) finish(true);
    });
    return element('div', {}, area, element('p', { class: 'buttons' }, run, cancel));
  }

  async copy() {
    const { text } = this.versions.current.answer;
    try {
      await navigator.clipboard.writeText(text);
      this.said.textContent = 'Copied.';
    } catch {
      // Some browsers allow this only on some pages. Then the reader copies the chosen text.
      const lines = this.body.querySelector('textarea, pre');
      if (lines) getSelection()?.selectAllChildren(lines);
      this.said.textContent = 'The text is selected: copy it with Ctrl+C.';
    }
  }

  download() {
    const { text, content } = this.versions.current.answer;
    const address = URL.createObjectURL(new Blob([text], { type: 'application/json' }));
    const link = element('a', { href: address, download: `${content?.name ?? this.about.name}.scenario.json` });
    link.click();
    setTimeout(() => URL.revokeObjectURL(address), 10_000);
  }

  async save() {
    if (!this.about.save) return;
    try {
      this.said.textContent = await this.about.save(this.versions.current.answer.text);
    } catch (error) {
      this.said.textContent = error instanceof Error ? error.message : String(error);
    }
  }
}
