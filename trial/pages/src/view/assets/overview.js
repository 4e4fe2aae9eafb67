'use strict';
// Draws the whole run in one line: how much happens, the faults, the violation, and the span that the lanes show.

class Overview {
  /** @param {HTMLCanvasElement} canvas @param {LaneCanvas} lanes */
  constructor(canvas, lanes) {
    this.canvas = canvas;
    this.lanes = lanes;
    this.view = lanes.view;
    this.run = lanes.run;
    /** The time at the place where the pointer went down; -1 while it is up. */
    this.dragged = -1;
    canvas.addEventListener('pointerdown', event => {
      canvas.setPointerCapture(event.pointerId);
      this.dragged = this.timeAt(event.offsetX);
      const half = (this.view.to - this.view.from) / 2;
      this.view.show(this.dragged - half, this.dragged + half);
    });
    canvas.addEventListener('pointermove', event => {
      if (this.dragged < 0) return;
      const time = this.timeAt(event.offsetX);
      const half = (this.view.to - this.view.from) / 2;
      if (event.shiftKey) this.view.show(Math.min(this.dragged, time), Math.max(this.dragged, time));
      else this.view.show(time - half, time + half);
    });
    canvas.addEventListener('pointerup', () => (this.dragged = -1));
  }

  /** @param {number} x */
  timeAt(x) {
    const { label } = this.lanes;
    return ((x - label) / (this.canvas.clientWidth - label)) * this.view.end * 1.02;
  }

  draw() {
    // On a low screen, two runs have one overview.
    if (!this.canvas.clientHeight) return;
    const { context, width, height } = prepared(this.canvas);
    const { run, view } = this;
    const { colours, label } = this.lanes;
    const x = (/** @type {number} */ time) => label + (time / (view.end * 1.02)) * (width - label);
    context.fillStyle = colours.back;
    context.fillRect(0, 0, width, height);
    const { counts, length } = this.lanes.density.level((view.end * 3) / (width - label));
    const lanes = run.lanes.length;
    const sums = new Float64Array(counts.length / lanes);
    for (let at = 0; at < counts.length; at++) sums[Math.floor(at / lanes)] += counts[at];
    const most = Math.max(1, ...sums);
    context.fillStyle = colours.event;
    sums.forEach((sum, at) => {
      const high = Math.max(height - 18, height * 0.6) * Math.sqrt(sum / most);
      context.fillRect(x(at * length), height - 8 - high, Math.max(1, x(length) - x(0)), high);
    });
    context.fillStyle = colours.warn;
    for (const { at, ended } of run.about.faults)
      context.fillRect(x(at), height - 7, Math.max(3, x(ended ?? at) - x(at)), 6);
    context.textBaseline = 'middle';
    context.font = `${colours.size * 0.75}px system-ui, sans-serif`;
    context.fillStyle = colours.bad;
    for (const { at } of run.about.violations) context.fillText('✗', x(at) - 5, Math.min(8, height / 3));
    context.strokeStyle = colours.select;
    context.lineWidth = 2;
    context.strokeRect(x(view.from), 1, Math.max(4, x(view.to) - x(view.from)), height - 2);
    if (view.moment >= 0) {
      context.fillStyle = colours.select;
      context.fillRect(x(view.time()) - 1, 0, 2, height);
    }
    context.fillStyle = colours.faint;
    context.font = colours.font;
    context.fillText(this.lanes.title ? `run ${this.lanes.title}` : 'whole run', 6, height / 2, label - 8);
  }
}
