'use strict';
// What is true of a share group at a moment: which member holds which record, and which records are done.

/**
 * A record that was delivered. `holder` has its lock, from `since` until `until`.
 * @typedef {{ state: 'available' | 'acquired' | 'acknowledged' | 'archived', deliveries: number, holder: number, since: number, until: number }} SharedRecord
 */
/** `start` is the first record that is not done. @typedef {{ start: number, records: Map<number, SharedRecord> }} ShareLane */
/**
 * `work` are the records that the application has got and not finished, each with the count of its delivery.
 * @typedef {{ work: { lane: string, offset: number, deliveries: number }[], done: number, news: { text: string, at: number } | null }} ShareMember
 */
/** @typedef {{ lanes: Map<string, ShareLane>, members: Map<number, ShareMember>, accepted: number, givenUp: number, again: number }} ShareMoment */

class ShareModel {
  /** @param {Reel} reel */
  static subjects(reel) {
    return [...new Set(reel.facts.flatMap(row => (row[1] === 'share.acquire' ? [row[3]] : [])))];
  }

  /** @param {Reel} reel @param {string} group */
  constructor(reel, group) {
    const own = reel.facts.filter(row => row[1].startsWith('share.') && row[3] === group);
    this.nodes = reel.byName([...new Set(own.flatMap(row => (row[1] === 'share.assign' ? [row[2]] : row[1] === 'share.acquire' ? [row[7]] : [])))]);
    /** @type {string[]} */
    this.partitions = [...new Set(own.flatMap(row => row.slice(4, 5)))].sort(byNameOrder);
    /** A real program does not say when it has finished a record. */
    this.reportsWork = own.some(row => row[1] === 'share.process');
    /** @type {Fact[]} */
    this.rows = [...reel.nodeRows.filter(row => row[1] === 'd' && this.nodes.includes(row[2])), ...own.filter(row => row[1] !== 'share.assign')].sort((a, b) => a[0] - b[0]);
    this.replay = new Replay(this.rows, () => this.fresh(), (state, /** @type {Fact} */ row) => this.take(state, row));
  }

  /** What a record is called. Each partition counts its offsets from 0. @param {string} partition @param {number} offset */
  label(partition, offset) {
    return `${this.partitions.length > 1 ? `${partition} ` : ''}#${offset}`;
  }

  /** @returns {ShareMoment} */
  fresh() {
    const lanes = new Map(this.partitions.map(name => [name, { start: 0, records: new Map() }]));
    return { lanes, members: new Map(this.nodes.map(node => [node, { work: [], done: 0, news: null }])), accepted: 0, givenUp: 0, again: 0 };
  }

  /** @param {SharedRecord | undefined} record */
  static isDone(record) {
    return record?.state === 'acknowledged' || record?.state === 'archived';
  }

  /** @param {ShareMoment} state @param {Fact} row */
  take(state, [at, kind, node, , name, first, last, ...more]) {
    const [lane, member] = [state.lanes.get(name), state.members.get(node)];
    if (member && kind === 'd') member.work = [];
    if (!lane) return;
    if (kind === 'share.load') {
      // A new leader knows no locks.
      lane.start = first;
      for (const record of lane.records.values()) if (record.state === 'acquired') record.state = 'available';
    } else if (member && kind === 'share.process') {
      // A member works in the order of its deliveries. One that has restarted has dropped the earlier ones.
      member.work.splice(0, 1 + member.work.findIndex(it => it.lane === name && it.offset === first));
      if (more[0]) member.news = { text: `${this.label(name, first)} fails`, at };
      else member.done++;
    } else if (member && kind === 'share.outcome') member.news = { text: `${this.label(name, first)} is rejected`, at };
    else for (let offset = first; offset <= last; offset++) this.change(state, lane, [at, kind, node, name, offset, ...more]);
    while (ShareModel.isDone(lane.records.get(lane.start))) lane.start++;
  }

  /** What a leader does to one record. @param {ShareMoment} state @param {ShareLane} lane @param {Fact} row */
  change(state, lane, [at, kind, , name, offset, a, b, c]) {
    const record = lane.records.get(offset);
    if (kind === 'share.acquire') {
      lane.records.set(offset, { state: 'acquired', deliveries: b, holder: a, since: at, until: at + c });
      state.members.get(a)?.work.push({ lane: name, offset, deliveries: b });
      if (record) state.again++;
    } else if (record && kind === 'share.renew') Object.assign(record, { since: at, until: at + a });
    else if (record && !ShareModel.isDone(record) && (a !== 'available' || b >= record.deliveries)) {
      const holder = state.members.get(record.holder);
      // Only the end of a lock leaves the application at its work.
      if (holder && record.state === 'acquired' && (kind === 'share.write' || !this.reportsWork)) holder.work = holder.work.filter(it => it.lane !== name || it.offset !== offset);
      if (holder && a === 'acknowledged' && !this.reportsWork) holder.done++;
      record.state = a;
      state.accepted += Number(a === 'acknowledged');
      state.givenUp += Number(a === 'archived');
    }
  }
}
