'use strict';
// The faults on the timeline: one row each. A fault can be moved, made longer or shorter, and removed.

/**
 * What a change of a fault's place means for the scenario. A fault that waits for an event keeps its event: its delay
 * changes.
 * @param {number} nth
 * @param {PlannedFault} fault
 * @param {number} by in microseconds
 * @returns {Edit[]}
 */
function moved(nth, fault, by) {
  const [key, from] = fault.at === null ? ['delay', fault.delay] : ['at', fault.at];
  const to = Math.max(0, Math.round(from + by));
  return to === from ? [] : [{ path: ['faults', String(nth), 'when', key], value: JSON.stringify(spanText(to)) }];
}

/** @param {number} nth @param {number} lasts in microseconds @returns {Edit[]} */
const lengthened = (nth, lasts) => [
  { path: ['faults', String(nth), 'for'], value: JSON.stringify(spanText(Math.max(1000, Math.round(lasts)))) },
];

/** What a fault does, in few words: `crash leader:orders-0`. @param {any} fault of the scenario */
function actionText(fault) {
  const [kind, about] = Object.entries(fault?.do ?? {})[0] ?? ['', {}];
  const value = /** @type {any} */ (about) ?? {};
  const sides = value.sides?.map((/** @type {string[]} */ side) => side.join(' ')).join(' | ');
  const link = value.from && `${value.from} → ${value.to}`;
  return visible([kind.replaceAll('_', ' '), value.node ?? sides ?? link ?? ''].join(' ').trim());
}

class FaultRows {
  /**
   * @param {Versions} versions
   * @param {Scale} scale
   * @param {(id: string) => void} chosen opens the form of a fault
   * @param {boolean} fixed whether nothing can be changed here
   */
  constructor(versions, scale, chosen, fixed) {
    this.versions = versions;
    this.scale = scale;
    this.chosen = chosen;
    this.fixed = fixed;
    /** A fault that follows the pointer. The timeline is not drawn anew meanwhile. */
    this.dragging = false;
  }

  /** The rows. @param {ShownRun} run */
  rows(run) {
    const { plan = [], content } = this.versions.shown?.answer ?? {};
    const now = this.versions.current.answer.content?.faults;
    const planned = plan.map((fault, place) => {
      const times = run.faults.filter(({ id }) => id === fault.id);
      // After a mistake, the run before is shown. The text may have other faults by now.
      const nth = Array.isArray(now) ? now.findIndex(it => it?.id === fault.id) : -1;
      const bars = times.map(time => this.bar(run, nth, fault, time));
      const never = element('span', { class: 'never' }, `did not happen: ${fault.trigger}`);
      const does = actionText(content.faults[place]);
      const label = element('span', { title: `${visible(fault.id)}, ${fault.trigger}` }, does);
      return row(fault.id, 'fault', label, element('div', { class: 'strip' }, ...(bars.length ? bars : [never])));
    });
    const drawn = run.faults.filter(({ id }) => !plan.some(fault => fault.id === id));
    if (!drawn.length) return planned;
    const bars = drawn.map(time => this.mark(run, time, time.ended ?? time.at, time.what));
    return [...planned, row('random faults', 'fault', element('span', {}, 'random faults'), element('div', { class: 'strip' }, ...bars))];
  }

  /** @param {ShownRun} run @param {ShownFault} time @param {number} ended @param {string} text */
  mark(run, time, ended, text) {
    const { scale } = this;
    const mark = element('span', { class: 'hit', title: `${timeText(time.at)}: ${time.what}` }, text);
    const [left, right] = [scale.place(time.at), scale.place(Math.min(run.ended, ended))];
    place(mark, Math.max(0, left), Math.max(0, Math.min(100, right) - Math.max(0, left)));
    mark.hidden = right < 0 || left > 100;
    return mark;
  }

  /** @param {ShownRun} run @param {number} nth @param {PlannedFault} fault @param {ShownFault} time */
  bar(run, nth, fault, time) {
    const lasts = fault.at_once ? 0 : fault.lasts ?? (time.ended ?? run.settle_began ?? run.ended) - time.at;
    const mark = this.mark(run, time, time.at + lasts, time.what);
    if (this.fixed || nth < 0) return mark;
    const bar = element('button', { class: 'hit', title: mark.title, 'data-fault': fault.id }, time.what);
    const until = fault.at_once ? '' : ` for ${timeText(lasts)}`;
    bar.setAttribute('aria-label', `${time.what}, at ${timeText(time.at)}${until}`);
    [bar.style.left, bar.style.width, bar.hidden] = [mark.style.left, mark.style.width, mark.hidden];
    if (!fault.at_once) bar.append(element('i', { class: 'end', title: 'Drag to change the length' }));
    bar.addEventListener('pointerdown', event => this.drag(event, bar, nth, fault, lasts));
    bar.addEventListener('keydown', event => this.key(event, nth, fault, lasts));
    bar.addEventListener('click', event => {
      event.stopPropagation();
      // Enter and Space click, too; then no pointer was moved.
      if (event.detail === 0) this.chosen(fault.id);
    });
    return bar;
  }

  /** @param {PointerEvent} event @param {HTMLElement} bar @param {number} nth @param {PlannedFault} fault @param {number} lasts */
  drag(event, bar, nth, fault, lasts) {
    if (event.button !== 0) return;
    event.preventDefault();
    event.stopPropagation();
    bar.focus();
    const isEnd = /** @type {Element} */ (event.target).matches('.end');
    const track = /** @type {HTMLElement} */ (bar.parentElement);
    const pixel = (this.scale.to - this.scale.from) / track.clientWidth;
    const step = roundStep(pixel);
    const [left, width, start] = [parseFloat(bar.style.left), parseFloat(bar.style.width), event.clientX];
    const by = (/** @type {PointerEvent} */ now) => Math.round(((now.clientX - start) * pixel) / step) * step;
    const percent = (/** @type {number} */ micros) => (micros / (this.scale.to - this.scale.from)) * 100;
    this.dragging = true;
    bar.setPointerCapture(event.pointerId);
    const follow = (/** @type {PointerEvent} */ now) => {
      if (isEnd) bar.style.width = `${Math.max(0.2, width + percent(by(now)))}%`;
      else bar.style.left = `${left + percent(by(now))}%`;
    };
    const stop = (/** @type {PointerEvent} */ now) => {
      bar.removeEventListener('pointermove', follow);
      bar.removeEventListener('pointerup', stop);
      bar.removeEventListener('pointercancel', stop);
      this.dragging = false;
      const moves = now.type === 'pointerup' ? by(now) : 0;
      if (!moves) {
        [bar.style.left, bar.style.width] = [`${left}%`, `${width}%`];
        if (now.type === 'pointerup') this.chosen(fault.id);
      } else if (isEnd) this.lengthen(nth, fault, lasts + moves);
      else this.move(nth, fault, moves);
    };
    bar.addEventListener('pointermove', follow);
    bar.addEventListener('pointerup', stop);
    bar.addEventListener('pointercancel', stop);
  }

  /** @param {KeyboardEvent} event @param {number} nth @param {PlannedFault} fault @param {number} lasts */
  key(event, nth, fault, lasts) {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const by = { ArrowLeft: -100_000, ArrowRight: 100_000 }[event.key];
    if (by && event.shiftKey && fault.at_once) return;
    if (by && event.shiftKey) this.lengthen(nth, fault, lasts + by);
    else if (by) this.move(nth, fault, by);
    else if (event.key === 'Delete' || event.key === 'Backspace') this.remove(nth, fault);
    else return;
    event.preventDefault();
    event.stopPropagation();
  }

  /** @param {number} nth @param {PlannedFault} fault @param {number} by */
  move(nth, fault, by) {
    // A change that still runs has moved the fault already: this one continues from there.
    const waiting = this.versions.pending.find(({ path }) => path[0] === 'faults' && path[1] === String(nth) && path[2] === 'when');
    const edits = moved(nth, waiting ? withEdit(fault, waiting) : fault, by);
    if (edits.length) this.versions.change(edits, `${fault.id} moved by ${by < 0 ? '−' : ''}${spanText(Math.abs(by))}`);
  }

  /** @param {number} nth @param {PlannedFault} fault @param {number} lasts */
  lengthen(nth, fault, lasts) {
    const edits = lengthened(nth, lasts);
    this.versions.change(edits, `${fault.id} lasts ${JSON.parse(edits[0].value ?? '""')}`);
  }

  /** @param {number} nth @param {PlannedFault} fault */
  remove(nth, fault) {
    this.versions.change([{ path: ['faults', String(nth)], value: null }], `${fault.id} removed`);
  }
}

/** A fault as it is after a change of its time. @param {PlannedFault} fault @param {Edit} edit @returns {PlannedFault} */
function withEdit(fault, edit) {
  const [number, unit] = JSON.parse(edit.value ?? '"0s"').match(/^([\d.]+)(\w+)$/)?.slice(1) ?? ['0', 's'];
  const micros = Number(number) * { us: 1, ms: 1000, s: 1e6 }[/** @type {'s'} */ (unit)];
  return fault.at === null ? { ...fault, delay: micros } : { ...fault, at: micros };
}
