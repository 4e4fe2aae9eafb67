'use strict';
// The scene of transactions: open, committed and aborted records, and the line up to which a reader may go.

/** What the coordinator has written down, in the words of the scene. @type {Record<string, string>} */
const COORDINATOR_STATES = { Empty: 'no transaction', Ongoing: 'open', PrepareCommit: 'decided: commit', PrepareAbort: 'decided: abort', CompleteCommit: 'committed', CompleteAbort: 'aborted', PrepareEpochFence: 'fences the old one', Dead: 'forgotten' };
const MOST_COLUMNS = 4;

/** @param {Reel} reel */
const hasTransactions = ({ rows }) => rows.some(row => row[1] === 'a' && row[7] >= 0);

/** @implements {Scene} */
class TransactionsScene {
  /** @param {Reel} reel */
  constructor(reel) {
    this.reel = reel;
    this.all = reel.siblings().filter(hasTransactions);
    this.partitions = this.all.slice(0, MOST_COLUMNS);
    this.producers = reel.byName([...new Set(this.partitions.flatMap(it => it.producers))]);
    this.consumers = reel.byName([...new Set(this.partitions.flatMap(it => it.consumers))]).filter(node => !this.producers.includes(node));
    const fresh = () => ({
      /** Of each producer: its latest transaction, and its epoch. */
      doing: /** @type {Map<number, Words>} */ (new Map()),
      epochs: /** @type {Map<number, number>} */ (new Map()),
      read: /** @type {Map<number, number>} */ (new Map()),
      written: /** @type {Fact | null} */ (null),
    });
    this.replay = new Replay(reel.facts, fresh, (state, /** @type {Fact} */ row) => {
      const [, kind, node, a, b, c] = row;
      // A producer that is refused tries to abort, in vain.
      if (kind === 'produce.end' && state.doing.get(node)?.[1] === 'bad') return;
      if (kind === 'produce.begin') state.doing.set(node, [`no. ${a} open`, 'strong']);
      else if (kind === 'produce.end') state.doing.set(node, [`asks to ${b.toLowerCase()}`, 'strong']);
      else if (kind === 'produce.outcome') state.doing.set(node, [`no. ${a} ${b === 'Commit' ? 'committed' : 'aborted'}`, 'strong']);
      else if (kind === 'produce.refuse') state.doing.set(node, ['is rejected', 'bad']);
      else if (kind === 'producer.epoch') state.epochs.set(node, a);
      else if (kind === 'txn.state') state.written = row;
      else if (kind === 'consume.read' && this.partitions.some(({ name }) => name === a)) state.read.set(node, (state.read.get(node) ?? 0) + c - b);
    });
  }

  leftOut() {
    return [...lacking(this.all.length - this.partitions.length, 'partition'), ...lacking(Math.max(0, this.producers.length - 2) + Math.max(0, this.consumers.length - 1), 'client')];
  }

  /** @param {Captions} captions */
  tell(captions) {
    for (const [at, kind, node, a, b] of this.replay.rows) {
      if (kind === 'txn.state' && b === 'PrepareCommit') captions.add(at, `The coordinator commits a transaction of ${a}. Markers tell the partitions, and readers may go on.`);
      else if (kind === 'txn.state' && b === 'PrepareAbort') captions.add(at, `The coordinator aborts a transaction of ${a}. Its records stay in the logs, but do not count.`);
      else if (kind === 'produce.refuse') captions.add(at, `${this.reel.nameOf(node)} is rejected: ${b}.`, 'fault');
    }
    captions.leaders(this.partitions);
  }

  /** @param {Sheet} sheet */
  draw(sheet) {
    const { brush, unit, width, height, reel, time } = sheet;
    const { doing, epochs, read, written } = this.replay.at(time);
    const [producers, consumer] = [this.producers.slice(0, 2), this.consumers[0]];
    const cell = Math.min(width / (producers.length + 2.2), unit * 11);
    const head = unit * 8;
    producers.forEach((node, nth) => {
      const epoch = epochs.get(node);
      sheet.client(node, { x: cell * nth, y: 0, width: cell - 2, height: head }, true, [doing.get(node) ?? [''], [epoch === undefined ? '' : `epoch ${epoch}`, 'soft']]);
    });
    if (consumer !== undefined) sheet.client(consumer, { x: width - cell * 0.9, y: 0, width: cell * 0.9, height: head }, false, [[`has read ${grouped(read.get(consumer) ?? 0)}`]]);
    const box = { x: (cell * producers.length + width - cell * 0.9) / 2 - cell * 0.63, y: 3, width: cell * 1.26, height: unit * 5.6 };
    if (written) sheet.place(written[2], box, 'coordinator');
    sheet.frame(box, written && sheet.state.down.has(written[2]) ? 'down' : 'plain');
    brush.about('coordinator');
    /** @type {Words[]} */
    const said = written ? [[reel.nameOf(written[2]), 'soft'], [COORDINATOR_STATES[written[4]] ?? written[4], 'strong'], [`epoch ${written[5]}`, 'soft']] : [];
    sheet.text([['coordinator', 'name'], ...said], { ...box, x: box.x + 2, width: box.width - 4 }, { middle: true });
    const gutter = unit * 5.6;
    const column = Math.min((width - gutter) / this.partitions.length, unit * 16);
    const left = gutter + Math.max(0, width - gutter * 2 - column * this.partitions.length) / 2;
    this.partitions.forEach((partition, nth) => this.drawPartition(sheet, partition, { x: left + column * nth + 4, y: head + 4, width: column - 8, height: height - head - unit * 3 - 4 }, nth === 0));
  }

  /** The log of the leader. @param {Sheet} sheet @param {Reel} reel @param {Box} box @param {boolean} isFirst */
  drawPartition(sheet, reel, box, isFirst) {
    const { brush, unit, time, glow } = sheet;
    const { colours } = brush;
    const state = reel.at(time);
    const { batches, end } = state.replica(state.leader);
    // A leader reports the last stable offset only once it has moved.
    const stable = Math.min(state.safe, state.stable < 0 ? (batches.find(({ writer }) => writer >= 0)?.base ?? Infinity) : state.stable);
    const [top, bottom] = [box.y, box.y + box.height];
    const count = Math.min(MOST_SLABS, Math.max((box.height - 6) / (unit * 1.45), end - stable + 5));
    const zoom = { low: Math.max(0, Math.ceil(end + 1 - count)), row: (box.height - 6) / count };
    const level = (/** @type {LogZoom} */ _, /** @type {number} */ offset) => bottom - 3 - (offset - zoom.low) * zoom.row;
    brush.about(reel.name);
    sheet.frame(box, state.leader < 0 || state.down.has(state.leader) ? 'down' : 'plain');
    drawLog({ brush, layout: { unit, top, bottom, wide: box.width, level }, reel, state, time, zoom, glow }, state.leader, box.x);
    const y = Math.max(top, Math.min(bottom - 2, level(zoom, stable)));
    brush.line({ x: box.x - unit * 0.6, y }, { x: box.x + box.width + 4, y }).paint(null, colours.water, 3);
    brush.note(`line at ${stable}`);
    sheet.text([[reel.name, 'name'], [state.leader < 0 ? 'no leader' : `on ${reel.nameOf(state.leader)}`, 'soft']], { ...box, y: bottom + 3, height: unit * 2.6 });
    if (isFirst) ['a reader', 'may go', 'up to here'].forEach((words, nth) => brush.write(words, { x: box.x - unit * 0.8, y: y + unit * 1.1 * (nth - 2) }, unit * 0.92, colours.water, { align: 'right', most: unit * 5 }));
  }
}

SCENES.push({
  name: 'transactions',
  title: 'Transactions',
  signs: [
    ['Column', 'The log of a partition, at its leader.'],
    ['Slab', 'A record: pale while its transaction is open, solid once it is committed, grey if it is aborted.'],
    ['COMMIT, ABORT', 'A marker. It ends the transaction in this partition.'],
    ['Line', 'The last stable offset. A reader with read_committed stops there.'],
    ['Coordinator', 'The broker that decides. It shows what it has written down last.'],
  ],
  facts: ['txn.', 'produce.begin', 'produce.end', 'consume.read'],
  subjects: reel => (reel.facts.some(row => row[1] === 'txn.state') && reel.siblings().some(hasTransactions) ? ['transactions'] : []),
  open: reel => new TransactionsScene(reel),
});
