'use strict';
// How many events each lane has in each stretch of time, at several resolutions, for views with too many events to
// draw.

class Density {
  /** @param {Run} run */
  constructor(run) {
    this.lanes = run.lanes.length;
    this.end = run.end;
    const finest = this.lanes > 64 ? 1 << 13 : 1 << 15;
    const counts = new Uint32Array(finest * this.lanes);
    const lane = Uint32Array.from(run.shapes, shape => shape.lane);
    const scale = finest / (run.end * 1.0001);
    for (let event = 0; event < run.count; event++) {
      counts[Math.floor(run.times[event] * scale) * this.lanes + lane[run.shapeOf[event]]]++;
    }
    /** The finest first; each next level has half as many stretches. */
    this.levels = [counts];
    for (let length = finest / 2; length >= 64; length /= 2)
      this.levels.push(this.halved(this.levels[this.levels.length - 1], length));
  }

  /** @param {Uint32Array} finer @param {number} length */
  halved(finer, length) {
    const { lanes } = this;
    const counts = new Uint32Array(length * lanes);
    for (let at = 0; at < length; at++) {
      for (let lane = 0; lane < lanes; lane++) {
        counts[at * lanes + lane] = finer[2 * at * lanes + lane] + finer[(2 * at + 1) * lanes + lane];
      }
    }
    return counts;
  }

  /** The finest counts whose stretches take at least `least` microseconds, and their length. @param {number} least */
  level(least) {
    let nth = 0;
    const length = () => (this.end * 1.0001 * this.lanes) / this.levels[nth].length;
    while (nth < this.levels.length - 1 && length() < least) nth++;
    return { counts: this.levels[nth], length: length() };
  }
}
