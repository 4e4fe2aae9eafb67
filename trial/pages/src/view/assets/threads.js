'use strict';
// Draws the request queue and the request handlers of each server, below the lanes and on their axis.

/** More servers than this do not fit below the lanes. */
const MOST_SERVERS = 8;
/** The APIs that keep the handlers busy longest have a colour each. The others share one. */
const COLOURED_APIS = 4;

class ThreadCanvas {
  /** @param {HTMLCanvasElement} canvas @param {LaneCanvas} lanes */
  constructor(canvas, lanes) {
    this.canvas = canvas;
    this.lanes = lanes;
    /** The height of a row, in letters. Two runs need room. */
    this.row = lanes.title ? 1.5 : 2.2;
    /** @type {Map<string, number>} */
    const busy = new Map();
    for (const { requests } of lanes.run.servers)
      for (const { api, taken, handled } of requests) busy.set(api, (busy.get(api) ?? 0) + handled - taken);
    const longest = [...busy].sort((a, b) => b[1] - a[1]).slice(0, COLOURED_APIS);
    /** The APIs with a colour of their own. */
    this.apis = longest.map(([api]) => api);
    /** The servers that are drawn. @type {Server[]} */
    this.rows = [];
    canvas.hidden = !lanes.run.servers.length;
    canvas.addEventListener('pointermove', event => (canvas.title = this.sentence(event)));
    canvas.addEventListener('click', event => {
      if (event.offsetX >= lanes.label) lanes.view.select(firstFrom(lanes.run.times, lanes.timeAt(event.offsetX)) - 1);
    });
  }

  /** What the server under the pointer does at that time. @param {PointerEvent} event */
  sentence({ offsetX, offsetY }) {
    const { lanes } = this;
    const server = this.rows[Math.floor(offsetY / (this.row * lanes.colours.size))];
    if (!server || offsetX < lanes.label) return '';
    const time = lanes.timeAt(offsetX);
    const { handlers, queue } = threadsOf(server, time);
    const apis = [...new Set(handlers.map(({ api }) => api))].join(', ');
    const busy = `${handlers.length} of ${server.threads.handlers} handlers busy${apis && ` with ${apis}`}`;
    return `${seconds(time)}  ${lanes.run.lanes[server.lane].name}: ${busy}, ${queue.length} in the queue`;
  }

  draw() {
    const { run, view, colours } = this.lanes;
    if (!run.servers.length) return;
    const shown = run.servers.filter(({ lane }) => !view.hidden.has(lane));
    const busiest = [...shown].sort((a, b) => b.busy - a.busy).slice(0, MOST_SERVERS);
    this.rows = shown.filter(server => busiest.includes(server));
    this.canvas.style.height = `${this.rows.length * this.row + 1.3}rem`;
    const { context, width, height } = prepared(this.canvas);
    const high = colours.size * this.row;
    context.fillStyle = colours.back;
    context.fillRect(0, 0, width, height);
    context.textBaseline = 'middle';
    this.rows.forEach((server, nth) => this.drawRow(context, server, Math.round(nth * high), Math.round(high)));
    this.drawLegend(context, height - colours.size * 0.65, shown.length - this.rows.length);
    const x = this.lanes.x(view.time());
    context.fillStyle = colours.select;
    if (view.moment >= 0 && x >= this.lanes.label) context.fillRect(x - 1, 0, 2, this.rows.length * high);
  }

  /**
   * For each pixel, how many requests are in the queue on average, and how many at the handlers, by the colour of their API.
   * @param {Server} server
   */
  averages(server) {
    const { view, width, label } = this.lanes;
    const pixels = Math.max(1, Math.ceil(width - label));
    const scale = (width - label) / (view.to - view.from);
    const queue = new Float32Array(pixels);
    const handlers = [...this.apis, ''].map(() => new Float32Array(pixels));
    /** @type {(sums: Float32Array, from: number, to: number) => void} */
    const add = (sums, from, to) => {
      const [left, right] = [Math.max(0, (from - view.from) * scale), Math.min(pixels, (to - view.from) * scale)];
      if (right <= left) return;
      for (let at = Math.floor(left); at < right; at++) sums[at] += Math.min(at + 1, right) - Math.max(at, left);
    };
    for (const { api, read, taken, handled } of requestsBetween(server, view.from, view.to)) {
      const nth = this.apis.indexOf(api);
      add(queue, read, taken);
      add(handlers[nth < 0 ? this.apis.length : nth], taken, handled);
    }
    return { queue, handlers };
  }

  /** The colour of the API at this place of `apis`. @param {number} nth */
  colour(nth) {
    const { event, good, chain, bad, down } = this.lanes.colours;
    return nth < this.apis.length ? [event, good, chain, bad][nth] : down;
  }

  /**
   * The queue stands above the handlers. All handlers fill their part of the row, and so does the queue at its fullest.
   * @param {CanvasRenderingContext2D} context
   * @param {Server} server
   * @param {number} y
   * @param {number} high
   */
  drawRow(context, server, y, high) {
    const { colours, label, run, width, title } = this.lanes;
    const { queue, handlers } = this.averages(server);
    const part = Math.floor((high - 4) / 2);
    const [ofQueue, ofHandlers] = [y + 2 + part, y + 3 + 2 * part];
    context.fillStyle = colours.line;
    context.fillRect(0, y, width, 1);
    context.fillStyle = colours.follower;
    context.fillRect(label, ofHandlers - part, width, part);
    /** @type {(share: number) => number} */
    const pixels = share => Math.round(Math.min(1, share) * part);
    context.fillStyle = colours.warn;
    queue.forEach((count, at) => {
      const bar = pixels(count / Math.max(1, server.fullest));
      if (bar) context.fillRect(Math.round(label) + at, ofQueue - bar, 1, bar);
    });
    const below = new Float32Array(queue.length);
    handlers.forEach((counts, nth) => {
      context.fillStyle = this.colour(nth);
      counts.forEach((count, at) => {
        const bottom = pixels(below[at] / server.threads.handlers);
        const top = pixels((below[at] += count) / server.threads.handlers);
        if (top > bottom) context.fillRect(Math.round(label) + at, ofHandlers - top, 1, top - bottom);
      });
    });
    context.fillStyle = colours.text;
    context.font = `${colours.size * 0.75}px system-ui, sans-serif`;
    writeText(context, colours.size, cutName(context, run.lanes[server.lane].name, label - 8), 6, y + high / 2, label - 8);
    [context.fillStyle, context.strokeStyle, context.lineWidth] = [colours.faint, colours.back, 3];
    const all = `${server.threads.handlers} ${server.threads.handlers === 1 ? 'handler' : 'handlers'}`;
    const most = server.fullest ? `queue of up to ${grouped(server.fullest)}` : 'queue always empty';
    /** @type {[string, number][]} */
    const texts = title ? [[`${all}, ${most}`, y + high / 2]] : [[most, ofQueue - part / 2], [all, ofHandlers - part / 2]];
    for (const [text, line] of texts) writeText(context, colours.size, text, label + 4, line + 1, width, true);
  }

  /** @param {CanvasRenderingContext2D} context @param {number} y @param {number} more servers that are not drawn */
  drawLegend(context, y, more) {
    const { colours, label, width } = this.lanes;
    const [size, apis] = [colours.size * 0.6, [...this.apis, 'others']];
    const entries = [
      [colours.warn, 'requests in the queue'],
      ['', 'handlers busy with'],
      ...apis.map((api, nth) => [this.colour(nth), api]),
      ['', more ? `${more} less busy servers are not shown here` : ''],
    ];
    let x = label;
    for (const [colour, text] of entries) {
      if (colour) {
        context.fillStyle = colour;
        context.fillRect(x, y - size / 2, size, size);
        x += size * 1.4;
      }
      context.fillStyle = colours.faint;
      writeText(context, colours.size, text, x, y, width - x);
      x += context.measureText(text).width + size * 1.6;
    }
  }
}
