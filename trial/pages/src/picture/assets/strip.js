'use strict';
// The time below the picture: how fast it runs, and a mark for each acknowledgement, so that waiting is a gap.

/** After a caption, this much simulated time runs slowly. */
const DWELL = 150_000;

class Tempo {
  /** @param {Caption[]} captions @param {number} end */
  constructor(captions, end) {
    this.captions = captions;
    /** Simulated microseconds a second, where nothing happens. */
    this.cruise = Math.max(700_000, end / 30);
  }

  /** The seconds in which a caption can be read. @param {Caption} caption */
  static reading({ text, kind }) {
    return Math.min(kind === 'loss' ? 8 : 4.5, 1 + text.length * (kind === 'loss' ? 0.055 : 0.032));
  }

  /** Simulated microseconds a second at a moment, and the moment at which that changes. @param {number} time */
  at(time) {
    const nth = this.captions.findLastIndex(({ at }) => at <= time);
    const [last, next] = [this.captions[nth], this.captions[nth + 1]?.at ?? Infinity];
    // What was lost must stay in sight while it is told.
    const until = last ? Math.min(next, last.at + (last.kind === 'loss' ? DWELL / 10 : DWELL)) : -1;
    if (time < until) return { speed: (until - last.at) / Tempo.reading(last), until };
    return { speed: this.cruise, until: next };
  }
}

/**
 * Draws the strip. It shows nothing of the time after `seen`, so that it tells no outcome.
 * @param {HTMLCanvasElement} canvas @param {Reel} reel @param {Caption[]} captions @param {number} seen
 */
function drawStrip(canvas, reel, captions, seen) {
  const { clientWidth: width, clientHeight: height } = canvas;
  const brush = new Brush(canvas, width, height);
  const x = (/** @type {number} */ at) => 8 + (at / Math.max(1, reel.film.end)) * (width - 16);
  let last = -9;
  for (const [at, kind, producer, first] of reel.rows) {
    if (at > seen) break;
    if (kind !== 'k' || x(at) - last < 1.5) continue;
    last = x(at);
    brush.box(last - 1, 3, 2, 9, 1).paint(Brush.colourOf(producer, first));
  }
  for (const { at, kind } of captions) {
    if (at > seen || kind === 'life') continue;
    if (kind === 'change') brush.disc({ x: x(at), y: 7.5 }, 2).paint(brush.colours.soft);
    else if (kind === 'loss') brush.cross({ x: x(at), y: 7.5 }, 4, brush.colours.bad);
    else brush.lines({ x: x(at), y: 7.5 }, 5, [[-1, -1], [1, -1], [0, 1], [-1, -1]]).paint(brush.colours.bad);
  }
}
