'use strict';
// Draws which member of a group owned which partition, below the lanes and on their axis.

/** More partitions than this do not fit below the lanes. */
const MOST_ROWS = 12;

/**
 * A member owned a partition from one time to another.
 * @typedef {{ lane: number, generation: string, from: number, to: number }} Ownership
 */
/** @typedef {{ group: number, partition: number, owned: Ownership[] }} OwnerRow */

/**
 * The owners of each partition of each group, as the members believed.
 * @param {Run} run
 * @param {States} states
 * @returns {OwnerRow[]}
 */
function ownerRows(run, states) {
  /** @type {Map<string, OwnerRow>} */
  const rows = new Map();
  run.lanes.forEach((_, lane) => {
    const changes = [...states.history('member', { lane }), ...states.history('owns', { lane })].map(
      ({ event }) => event,
    );
    const events = [...new Set(changes)].sort((a, b) => a - b);
    events.forEach((event, nth) => {
      const [group, generation] = String(states.at(event, 'member', { lane })?.value ?? '').split(' ');
      const from = event < 0 ? 0 : run.times[event];
      const to = nth + 1 < events.length ? run.times[events[nth + 1]] : run.end * 1.02;
      const owns = String(states.at(event, 'owns', { lane })?.value ?? '').split(' ');
      for (const partition of group ? owns.filter(Boolean) : []) {
        const row = rows.get(`${group} ${partition}`) ?? {
          group: Number(group),
          partition: Number(partition),
          owned: [],
        };
        rows.set(`${group} ${partition}`, row);
        const last = row.owned.at(-1);
        if (last && last.lane === lane && last.generation === generation && last.to === from) last.to = to;
        else row.owned.push({ lane, generation, from, to });
      }
    });
  });
  const { partitions } = run.about.state;
  const name = (/** @type {OwnerRow} */ row) => partitions[row.partition].name;
  return [...rows.values()].sort(
    (a, b) => a.group - b.group || byNameOrder(name(a), name(b)),
  );
}

/**
 * The times in which a partition had two owners.
 * @param {Ownership[]} owned
 * @returns {[number, number][]}
 */
function overlaps(owned) {
  const sorted = [...owned].sort((a, b) => a.from - b.from);
  return sorted.flatMap((one, nth) =>
    sorted
      .slice(nth + 1)
      .filter(other => other.lane !== one.lane && other.from < one.to)
      .map(other => /** @type {[number, number]} */ ([other.from, Math.min(one.to, other.to)])),
  );
}

class OwnerCanvas {
  /**
   * @param {HTMLCanvasElement} canvas
   * @param {LaneCanvas} lanes
   * @param {States} states
   */
  constructor(canvas, lanes, states) {
    this.canvas = canvas;
    this.lanes = lanes;
    const all = ownerRows(lanes.run, states);
    // If not all partitions fit, a few stand for them: those that had two owners, then those that changed hands most.
    const weight = (/** @type {OwnerRow} */ { owned }) => overlaps(owned).length * 1e6 + owned.length;
    this.rows = all.length > MOST_ROWS ? [...all].sort((a, b) => weight(b) - weight(a)).slice(0, MOST_ROWS / 3) : all;
    this.more = all.length - this.rows.length;
    /** The height of a row, in letters. Two runs need room. */
    this.row = lanes.title || this.rows.length > 6 ? 1.2 : 1.6;
    canvas.hidden = !all.length;
    canvas.style.height = `${(this.rows.length + (this.more ? 1 : 0)) * this.row + 0.4}rem`;
  }

  draw() {
    if (!this.rows.length) return;
    const { context, width, height } = prepared(this.canvas);
    const { colours } = this.lanes;
    const high = colours.size * this.row;
    context.fillStyle = colours.back;
    context.fillRect(0, 0, width, height);
    context.textBaseline = 'middle';
    this.rows.forEach((row, nth) => this.drawRow(context, row, nth * high + colours.size * 0.2, high * 0.85));
    if (!this.more) return;
    context.fillStyle = colours.faint;
    const text = `${grouped(this.more)} more partitions are not shown here`;
    writeText(context, colours.size, text, this.lanes.label, (this.rows.length + 0.5) * high, width);
  }

  /**
   * @param {CanvasRenderingContext2D} context
   * @param {OwnerRow} row
   * @param {number} y
   * @param {number} high
   */
  drawRow(context, { group, partition, owned }, y, high) {
    const { colours, label, run } = this.lanes;
    const middle = y + high / 2;
    for (const { lane, generation, from, to } of owned) {
      const [x0, x1] = this.span(from, to);
      if (x1 <= x0) continue;
      context.fillStyle = colours.members[lane % colours.members.length];
      context.fillRect(x0, y, x1 - x0, high);
      context.fillStyle = colours.text;
      context.fillRect(x0, y, 1, high);
      writeText(
        context,
        colours.size,
        `${run.lanes[lane].name}, generation ${generation}`,
        x0 + 5,
        middle,
        x1 - x0 - 8,
      );
    }
    for (const [from, to] of overlaps(owned)) {
      const [x0, x1] = this.span(from, to);
      if (x1 <= x0) continue;
      context.fillStyle = hatching(context, colours.bad);
      context.fillRect(x0, y, Math.max(x1 - x0, 3), high);
      if (x1 - x0 < colours.size * 7) continue;
      context.fillStyle = colours.back;
      context.fillRect(x0 + 2, y + 2, colours.size * 6, high - 4);
      context.fillStyle = colours.bad;
      writeText(context, colours.size, '✗ two owners', x0 + 6, middle, x1 - x0);
    }
    context.fillStyle = colours.text;
    const { groups, partitions } = run.about.state;
    const name = `${partitions[partition].name}${groups.length > 1 ? ` ${groups[group]}` : ''}`;
    context.font = `${colours.size * 0.75}px system-ui, sans-serif`;
    writeText(context, colours.size, cutName(context, name, label - 8), 6, middle, label - 8);
  }

  /**
   * A span of time in pixels, as far as it is in sight.
   * @param {number} from
   * @param {number} to
   */
  span(from, to) {
    const { lanes } = this;
    return [Math.max(lanes.label, lanes.x(from)), Math.min(lanes.width, lanes.x(to))];
  }
}
