'use strict';
// The scene of an operator's work: versions, disks, and replicas on the move.

/** @implements {Scene} */
class OperationsScene {
  /** @param {Reel} reel */
  constructor(reel) {
    this.reel = reel;
    const rows = [...reel.nodeRows.filter(row => row[1] === 'u'), ...reel.facts].sort((a, b) => a[0] - b[0]);
    const moves = (/** @type {Reel} */ { name }) => rows.some(row => ['partition.reassign', 'log.move'].includes(row[1]) && row[3] === name);
    this.shelves = new Shelves(reel, [...reel.siblings().filter(moves), ...reel.siblings().filter(it => !moves(it))]);
    /** How many disks of each broker the run names. @type {Map<number, number>} */
    this.disks = new Map();
    for (const [, kind, node, first, second] of rows) {
      if (kind === 'log.place' || kind === 'dir.offline') this.disks.set(node, Math.max(this.disks.get(node) ?? 0, (kind === 'log.place' ? second : first) + 1));
    }
    /** The latest fact of each kind, by the node and what it is about. A process that starts has none of its own. */
    this.replay = new Replay(rows, () => /** @type {Map<string, any[]>} */ (new Map()), (known, /** @type {Fact} */ [, kind, node, first, ...rest]) => {
      if (kind === 'u') for (const key of known.keys()) key.startsWith(`${node} `) && known.delete(key);
      else if (kind === 'node.version' || kind === 'broker.state') known.set(`${node} ${kind}`, [first]);
      else if (kind === 'log.move' || kind === 'dir.offline') known.set(`${node} ${kind} ${first}`, rest);
      else if (kind === 'feature.level' || kind === 'partition.reassign') known.set(`${kind} ${first}`, rest);
      else if (kind === 'log.place') known.set(`${kind} ${node} ${first}`, rest).delete(`${node} log.move ${first}`);
    });
  }

  leftOut() {
    return [...this.shelves.leftOut, ...lacking(this.reel.voters.length - 3, 'controller')];
  }

  /** @param {Captions} captions */
  tell(captions) {
    const { reel } = this;
    captions.leaders(this.shelves.partitions);
    for (const [at, kind, node, first, second, ...nodes] of reel.facts) {
      if (kind === 'partition.reassign') captions.add(at, nodes.length ? `${first} is being moved${second ? `: ${captions.names(nodes.slice(0, second))} must copy all of it first` : ''}.` : `The move of ${first} is over.`);
      else if (kind === 'feature.level' && first === 'metadata.version') captions.add(at, `The cluster has ${second}.`);
      else if (kind === 'dir.offline') captions.add(at, `Disk ${first + 1} of ${reel.nameOf(node)} has failed.`, 'fault');
      else if (kind === 'log.move' && second >= 0) captions.add(at, `${reel.nameOf(node)} moves ${first} to its disk ${second + 1}.`);
    }
  }

  /** @param {Sheet} sheet */
  draw(sheet) {
    const { brush, unit, width, height, time, reel, state } = sheet;
    const known = this.replay.at(time);
    const version = (/** @type {number} */ node) => known.get(`${node} node.version`)?.[0] ?? (reel.film.facts.is_late ? '?' : reel.film.newest);
    const face = Math.min(width * 0.27, unit * 9);
    const producer = reel.siblings().flatMap(it => it.producers)[0];
    if (producer !== undefined) sheet.client(producer, { x: 0, y: 0, width: face, height: unit * 6.7 }, true, sheet.produced(producer));
    const voters = reel.voters.slice(0, 3);
    const [room, left] = width > unit * 42 ? [width - face * 2, face] : [width - face, face];
    const cell = Math.min(room / voters.length, unit * 9);
    voters.forEach((node, nth) => {
      const box = { x: left + (room - cell * voters.length) / 2 + cell * nth, y: 2, width: cell, height: unit * 5 };
      const [isActive, down] = [[state.controller, state.keeper].includes(node), state.down.get(node)?.how];
      sheet.place(node, box, down ?? (isActive ? 'active' : 'standing by'));
      drawDiamond(brush, { x: middleOf(box).x, y: unit }, unit * 0.75, isActive, Boolean(down));
      sheet.text([[reel.nameOf(node), down ? 'bad' : 'name']], { ...box, y: unit * 1.9, height: unit * 1.3 });
      if (reel.film.nodes[node].role === 'controller') drawVersion(sheet, version(node), { x: middleOf(box).x, y: unit * 4 }, cell - 6);
    });
    brush.about('cluster');
    sheet.text([[known.get('feature.level metadata.version')?.[0] ?? '', 'strong']], { x: left, y: unit * 5.1, width: room, height: unit * 1.3 });
    /** Who comes and who goes. @param {string} partition */
    const move = partition => {
      const [adds = 0, ...nodes] = known.get(`partition.reassign ${partition}`) ?? [];
      return { adding: nodes.slice(0, adds), removing: nodes.slice(adds) };
    };
    const [top, { shelves }] = [unit * 9.2, this];
    shelves.draw(sheet, { x: 0, y: top, width, height: height - top }, {
      badge: version,
      status: node => (['PendingControlledShutdown', 'ShuttingDown'].includes(known.get(`${node} broker.state`)?.[0]) ? 'hands over' : ''),
      disks: node => this.disks.get(node) ?? 0,
      diskOf: (node, partition) => known.get(`log.place ${node} ${partition}`)?.[0] ?? 0,
      hasFailed: (node, disk) => known.has(`${node} dir.offline ${disk}`),
      remark: (node, partition) => {
        const [{ adding, removing }, disk = -1] = [move(partition), known.get(`${node} log.move ${partition}`)?.[0]];
        return disk >= 0 ? `to disk ${disk + 1}` : adding.includes(node) ? 'is added' : removing.includes(node) || !shelves.partitions.find(({ name }) => name === partition)?.at(time).holds(reel, node) ? 'is to go' : '';
      },
    });
    for (const partition of shelves.partitions) {
      brush.about(partition.name);
      const { leader } = partition.at(time);
      for (const node of move(partition.name).adding) {
        const [from, to] = [leader, node].map(it => shelves.cards.get(`${it} ${partition.name}`));
        if (!from || !to) continue;
        const [start, end] = [{ x: middleOf(from).x, y: top - unit * 1.3 }, { x: middleOf(to).x, y: top - unit * 1.3 }];
        brush.about(partition.name).line({ x: start.x, y: top }, start).paint(null, brush.colours.water, 2.5);
        sheet.link(leader, node, start, end, brush.colours.water, 2.5);
        sheet.arrow(end, { x: end.x, y: top - 2 }, brush.colours.water);
        brush.note(`is copied to ${reel.nameOf(node)}`);
      }
    }
  }
}

SCENES.push({
  name: 'operations',
  title: 'Versions, disks and moves',
  signs: [
    ['Pill', 'The version of Kafka that a node runs. The newest one is green.'],
    ['Card', 'A replica. It is filled as far as it has the records. The crown marks the leader.'],
    ['Arrow', 'A new replica copies from the leader.'],
    ['Disk', 'A broker with several disks has a box for each. The first one may have only the metadata.'],
  ],
  facts: ['partition.reassign', 'log.place', 'log.move', 'broker.state'],
  subjects: reel => (reel.withRole('broker').length ? ['cluster'] : []),
  open: reel => new OperationsScene(reel),
});
