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

/** A text, with the lines marked that differ from the one before. @param {string} before @param {string} now */
function markedLines(before, now) {
  const made = element('pre', { class: 'lines', tabindex: '0', 'data-key': 'lines', 'aria-label': 'The scenario file. Changed lines are marked.' });
  for (const [sign, line] of compareLines(before.replaceAll('\r\n', '\n'), now.replaceAll('\r\n', '\n'))) {
    const kind = { ' ': 'kept', '+': 'added', '−': 'removed' }[sign];
    made.append(element('span', { class: kind }, `${sign} ${visible(line)}\n`));
  }
  return made;
}

/** Shows the first change in such lines. It is what the reader looks for. @param {HTMLElement} lines */
function scrollToChange(lines) {
  const first = /** @type {HTMLElement | null} */ (lines.querySelector('.added, .removed'));
  if (first) lines.scrollTop = first.offsetTop - lines.offsetTop - lines.clientHeight / 3;
}

/** The name of the editor among the fields in which a version is typed. */
const EDITOR = 'the text';

class FilePanel {
  /**
   * @param {Versions} versions
   * @param {HTMLElement} body
   * @param {{ name: string, saving: Saving | null, fixed: boolean }} about
   */
  constructor(versions, body, about) {
    this.versions = versions;
    this.about = about;
    this.said = element('output', {});
    /** The texts that the lines compare. */
    this.drawn = { before: '', now: '' };
    this.lines = element('div', {});
    this.area = element('textarea', { 'aria-label': 'The scenario file', spellcheck: 'false', rows: '24' });
    this.editor = this.editorAround(this.area);
    this.opener = buttonFor('Edit as text', { id: 'write', title: 'Change the text itself (e)' }, () => this.edit());
    const buttons = [
      ...(about.saving ? [buttonFor('Save', { id: 'save', title: 'Write the file (Ctrl+S)' }, () => this.save())] : []),
      buttonFor('Copy', { id: 'copy', title: 'Copy the file (y)' }, () => this.copy()),
      buttonFor('Download', { id: 'download', title: 'Download the file' }, () => this.download()),
      ...(about.fixed ? [] : [this.opener]),
    ];
    body.replaceChildren(element('p', { class: 'buttons' }, ...buttons, this.said), this.lines, ...(about.fixed ? [] : [this.editor]));
  }

  draw() {
    const { drawn, versions: { current: { text: now }, textBefore: before } } = this;
    const state = this.about.saving?.state ?? '';
    // A screen reader would say the same words again.
    if (this.said.textContent !== state) this.said.textContent = state;
    this.fillEditor();
    if (this.lines.hidden || (drawn.before === before && drawn.now === now)) return;
    this.drawn = { before, now };
    const lines = markedLines(before, now);
    redraw(this.lines, [lines]);
    requestAnimationFrame(() => scrollToChange(lines));
  }

  fillEditor() {
    const { area, versions: { current: { text } } } = this;
    // A textarea has only line feeds.
    if (area.value !== text.replace(/\r\n?/g, '\n')) area.value = text;
  }

  /** Opens the editor, or closes it. What was typed is in the text either way. @param {boolean} [opens] */
  edit(opens = true) {
    [this.editor.hidden, this.lines.hidden, this.opener.hidden] = [!opens, opens, opens];
    this.draw();
    (opens ? this.area : this.opener).focus();
  }

  /** @param {HTMLTextAreaElement} area */
  editorAround(area) {
    const { versions } = this;
    const run = () => (versions.typing ? versions.finish() : versions.busy || versions.runCurrent());
    area.addEventListener('input', () => versions.type(EDITOR, area.value.replaceAll('\n', lineEndOf(versions.current.text)), 'the text changed'));
    // The field that was just left may have made a change that is not drawn yet. A key in the old text would take it back.
    area.addEventListener('focus', () => this.fillEditor());
    area.addEventListener('blur', () => versions.onLeaving(() => versions.finish(EDITOR)));
    area.addEventListener('keydown', event => {
      if (event.key === 'Escape') this.edit(false);
      if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) run();
    });
    const buttons = [buttonFor('Run this text', { id: 'run-text', title: 'Ctrl+Enter' }, run), buttonFor('Show the changes', { title: 'Escape' }, () => this.edit(false))];
    return element('div', { hidden: '' }, area, element('p', { class: 'buttons' }, ...buttons));
  }

  async copy() {
    const { text } = this.versions.current;
    try {
      await navigator.clipboard.writeText(text);
      this.said.textContent = 'Copied.';
    } catch {
      // Some browsers allow this only on some pages. Then the reader copies the chosen text.
      if (this.lines.hidden) this.area.select();
      else getSelection()?.selectAllChildren(this.lines);
      this.said.textContent = 'The text is selected: copy it with Ctrl+C.';
    }
  }

  download() {
    const { text, content } = this.versions.current;
    const address = URL.createObjectURL(new Blob([text], { type: 'application/json' }));
    const link = element('a', { href: address, download: `${content?.name ?? this.about.name}.scenario.json` });
    link.click();
    setTimeout(() => URL.revokeObjectURL(address), 10_000);
  }

  save() {
    // A field that adds a key gives its text only when it is left.
    if (document.activeElement?.matches('input.add')) document.activeElement.dispatchEvent(new Event('change'));
    this.about.saving?.save();
  }
}
