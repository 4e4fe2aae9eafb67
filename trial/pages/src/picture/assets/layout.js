'use strict';
// Where everything stands in the scene of replicas, and which offsets of the logs are in sight.

/** @typedef {{ x: number, y: number }} Spot */
/** The lowest offset in sight, and the height of a record in pixels. @typedef {{ low: number, row: number }} LogZoom */

/** The picture has room for this many producers, consumers and controllers each. */
const MOST_FACES = 3;
const MOST_VOTERS = 5;
/** At most this many records of a log are in sight. */
const MOST_SLABS = 160;

class PictureLayout {
  /** @param {Reel} reel @param {number} width @param {number} height @param {number} unit the size of the small letters */
  constructor(reel, width, height, unit) {
    this.reel = reel;
    this.width = width;
    this.height = height;
    this.unit = unit;
    const count = Math.max(1, reel.brokers.length);
    const gutter = unit * (count > 4 && width < 600 ? 3 : 5.6);
    this.hasGutter = gutter > unit * 4;
    this.column = Math.min((width - gutter - unit * 0.4) / count, unit * 15);
    this.left = gutter + Math.max(0, width - gutter * 2 - this.column * count) / 2;
    this.gap = Math.max(4, Math.min(this.column * 0.15, unit * 2));
    /** The width of a log, and its upper and lower end. */
    this.wide = this.column - this.gap;
    this.top = unit * 8.6;
    this.bottom = height - unit * 5.5;
    /** The nodes above the logs. @type {Map<number, Spot>} */
    this.spots = new Map();
    this.producers = reel.producers.slice(0, MOST_FACES);
    this.consumers = reel.consumers.filter(node => !this.producers.includes(node)).slice(0, MOST_FACES);
    this.voters = reel.voters.slice(0, MOST_VOTERS);
    const faces = this.producers.length + this.consumers.length;
    const middle = Math.max(this.voters.length * 2, 6) * unit;
    /** The width that a client has. */
    this.face = Math.min(unit * 7, (width - middle - unit) / Math.max(faces, 2));
    this.producers.forEach((node, nth) => this.spots.set(node, { x: this.face * (nth + 0.5), y: unit * 2.1 }));
    this.consumers.forEach((node, nth) => this.spots.set(node, { x: width - this.face * (this.consumers.length - nth - 0.5), y: unit * 2.1 }));
    const [from, to] = [this.face * Math.max(1, this.producers.length), width - this.face * Math.max(1, this.consumers.length)];
    this.centre = { x: (from + to) / 2, y: unit * 1.3 };
    this.voters.forEach((node, nth) => this.spots.set(node, { x: this.centre.x + (nth - (this.voters.length - 1) / 2) * Math.max(unit * 2, 25), y: this.centre.y }));
  }

  /** The middle of a broker's log. `NaN` for a broker that is not shown. @param {number} node */
  middle(node) {
    const nth = this.reel.brokers.indexOf(node);
    return nth < 0 ? NaN : this.left + this.column * (nth + 0.5);
  }

  /** The height at which an offset begins. @param {LogZoom} zoom @param {number} offset */
  level(zoom, offset) {
    return this.bottom - 3 - (offset - zoom.low) * zoom.row;
  }

  /** The zoom that shows the line, the ends of the logs that are in sync, and records that were just lost. @param {FilmState} state @returns {LogZoom} */
  aim(state) {
    const logs = this.reel.holders.filter(node => state.holds(this.reel, node)).map(node => ({ node, end: state.replica(node).end }));
    const high = Math.max(4, ...logs.map(({ end }) => end)) + 1.3;
    const near = logs.filter(({ node, end }) => (state.inSync.includes(node) && !state.down.has(node)) || high - end < 22).map(({ end }) => end);
    // Records that the leader lacks matter more than the line.
    const hasLost = state.leader >= 0 && logs.some(({ end }) => end > state.replica(state.leader).end);
    const marks = [state.safe, state.stable < 0 ? Infinity : state.stable].filter(mark => !hasLost || high - mark < 16);
    const lowest = Math.min(high, ...marks, ...near) - 3;
    const room = this.bottom - this.top - 6;
    const fewest = room / (this.unit * (high * this.unit * 2.2 < room ? 2.2 : 1.55));
    const low = Math.max(0, Math.ceil(high - Math.min(MOST_SLABS, Math.max(fewest, high - lowest))));
    return { low, row: Math.min(this.unit * 2.2, room / (high - low)) };
  }
}
