'use strict';
// The requests of each server with threads: when each was in the queue, and when at a request handler.

/**
 * An answered request. It was `read`, `taken` from the queue and `handled` at these times; `event` is its `request.done`.
 * @typedef {{ event: number, api: string, sender: number, read: number, taken: number, handled: number }} Served
 */
/**
 * A server with threads. Its requests are in the order in which they were read, and none took longer than `longest` until
 * it was handled. `fullest` is the greatest length of its queue, and `busy` how long its handlers worked.
 * @typedef {{ lane: number, threads: Threads, requests: Served[], longest: number, fullest: number, busy: number }} Server
 */

/**
 * @param {Description} about
 * @param {Record<string, Uint8Array>} columns
 * @param {Float64Array} times of the events
 * @param {(event: number) => number} laneOfEvent
 * @returns {Server[]}
 */
function readServers(about, columns, times, laneOfEvent) {
  const names = ['events', 'kinds', 'queued', 'handled', 'after'];
  const [events, kinds, queued, handling, after] = names.map(name => new NumberReader(columns[`request_${name}`]));
  /** @type {Served[][]} */
  const byLane = about.lanes.map(() => []);
  for (let nth = 0, event = 0; nth < about.requests.count; nth++) {
    event += events.next();
    const [sender, api] = about.requests.kinds[kinds.next()];
    const handled = times[event] - after.next();
    const taken = handled - handling.next();
    byLane[laneOfEvent(event)].push({ event, api, sender, read: taken - queued.next(), taken, handled });
  }
  return about.lanes.flatMap(({ threads }, lane) => {
    // A recording of a real cluster has no such events.
    if (!threads || !about.requests.count) return [];
    const requests = byLane[lane].sort((a, b) => a.read - b.read || a.taken - b.taken);
    const longest = requests.reduce((most, { read, handled }) => Math.max(most, handled - read), 0);
    const busy = requests.reduce((sum, { taken, handled }) => sum + handled - taken, 0);
    return [{ lane, threads, requests, longest, fullest: fullestQueue(requests, threads), busy }];
  });
}

/** The greatest length of a queue. @param {Served[]} requests @param {Threads} threads */
function fullestQueue(requests, threads) {
  const waited = requests.filter(({ read, taken }) => taken > read);
  const left = Float64Array.from(waited, ({ taken }) => taken).sort();
  const most = waited.reduce((most, { read }, nth) => Math.max(most, nth + 1 - firstFrom(left, read + 1)), 0);
  // Behind a full queue, requests wait in the network threads.
  return Math.min(most, threads.queued);
}

/** The requests that may be in the queue or at a handler between two times. @param {Server} server @param {number} from @param {number} to */
function requestsBetween({ requests, longest }, from, to) {
  const firstRead = (/** @type {number} */ time) => {
    let [low, high] = [0, requests.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (requests[middle].read < time) low = middle + 1;
      else high = middle;
    }
    return low;
  };
  return requests.slice(firstRead(from - longest), firstRead(to + 1));
}

/** What the handlers of a server do at a time, and what waits for them, the next request first. @param {Server} server @param {number} time */
function threadsOf(server, time) {
  const near = requestsBetween(server, time, time).filter(({ read }) => read <= time);
  return {
    handlers: near.filter(({ taken, handled }) => taken <= time && time < handled),
    queue: near.filter(({ taken }) => time < taken),
  };
}
