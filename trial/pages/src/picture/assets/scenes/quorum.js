'use strict';
// The scene of the controllers or of ZooKeeper: votes, epochs, the log that they share, and the brokers that depend on it.

/**
 * A server. `log` has the epoch of each entry of a controller. A server of ZooKeeper has the transactions up to `last`.
 * @typedef {{ role: string, epoch: number, leader: number, vote: [number, number] | null, log: Map<number, number>, last: number, committed: number }} Voter
 */

/** The roles in the words of the scene. @type {Record<string, string>} */
const VOTER_ROLES = { Unattached: 'knows no leader', Prospective: 'asks around', Candidate: 'candidate', Resigned: 'has resigned', Leader: 'elected', Follower: 'follows', Looking: 'seeks a leader', Following: 'follows', Leading: 'leads' };
/** The votes stay in sight for this long after an election. */
const VOTES_FOR = 1e6;
/** A transaction's number has its epoch above these. */
const ZXID_COUNTS = 2 ** 32;

/** @implements {Scene} */
class QuorumScene {
  /** @param {Reel} reel */
  constructor(reel) {
    this.reel = reel;
    this.voters = reel.voters.slice(0, MOST_VOTERS);
    this.isKeeper = reel.film.nodes[this.voters[0]].role === 'zookeeper';
    /** The transaction before each one. @type {Map<number, number>} */
    this.previous = new Map(reel.facts.filter(row => row[1] === 'zk.propose').map(row => [row[3], row[4]]));
    const fresh = () => ({
      voters: /** @type {Map<number, Voter>} */ (new Map(reel.voters.map(node => [node, { role: '', epoch: 0, leader: -1, vote: null, log: new Map(), last: 0, committed: 0 }]))),
      elected: { at: -1, votes: 0, epoch: -1 },
      /** Of each broker: its session, and the watch that has fired last. */
      sessions: /** @type {Map<number, string>} */ (new Map()),
      watches: /** @type {Map<number, [number, string]>} */ (new Map()),
      latest: '',
    });
    this.replay = new Replay(reel.facts, fresh, (state, /** @type {Fact} */ [at, kind, node, a, b, c]) => {
      const voter = state.voters.get(node);
      if (kind === 'zk.session') state.sessions.set(node, { Connected: 'has a session', Disconnected: 'no connection', Expired: 'session ended' }[/** @type {string} */ (a)] ?? '');
      else if (kind === 'zk.expire') state.sessions.set(a, 'session ended');
      else if (kind === 'zk.watch') state.watches.set(node, [at, a]);
      if (!voter) return;
      if (kind === 'quorum.role' || kind === 'zk.role') Object.assign(voter, { role: a, epoch: b, leader: c });
      else if (kind === 'quorum.vote') voter.vote = [a, b];
      else if (kind === 'quorum.elected') state.elected = { at, epoch: a, votes: b };
      else if (kind === 'quorum.hw') voter.committed = a;
      else if (kind === 'zk.propose' || kind === 'zk.flush') voter.last = a;
      else if (kind === 'zk.commit') [voter.committed, voter.last, state.latest] = [a, Math.max(a, voter.last), voter.role === 'Leading' ? `${b} ${c}`.trim() : state.latest];
      else if (kind === 'log.append') for (voter.last = a; voter.last < b; voter.last++) voter.log.set(voter.last, c);
      else if (kind === 'log.truncate' || kind === 'log.recover') voter.last = a;
    });
  }

  leftOut() {
    return [...lacking(this.reel.voters.length - this.voters.length, 'controller'), ...lacking(this.reel.withRole('broker').length - 4, 'broker')];
  }

  /** @param {Captions} captions */
  tell(captions) {
    const { reel } = this;
    for (const [at, kind, node, a, b] of reel.facts) {
      const name = reel.nameOf(node);
      if (kind === 'quorum.role' && a === 'Candidate') captions.add(at, `${name} asks for votes in epoch ${b}.`);
      else if (kind === 'quorum.elected') captions.add(at, `${name} has ${b} of ${reel.voters.length} votes, and is elected.`);
      else if (kind === 'zk.role' && a === 'Leading') captions.add(at, `${name} leads ZooKeeper in epoch ${b}.`);
      else if (kind === 'zk.expire') captions.add(at, `ZooKeeper ends the session of ${reel.nameOf(a)}.`);
    }
    captions.leaders([reel]);
  }

  /** The last entries of a server's log, the oldest first: key, epoch and label. @param {Voter} voter @param {number} most */
  entries({ log, last }, most) {
    /** @type {[number, number, string][]} */
    const found = [];
    if (this.isKeeper) for (let id = last; id % ZXID_COUNTS && found.length < most; id = this.previous.get(id) ?? 0) found.unshift([id, Math.floor(id / ZXID_COUNTS), String(id % ZXID_COUNTS)]);
    else for (let offset = last - 1; log.has(offset) && found.length < most; offset--) found.unshift([offset, log.get(offset) ?? 0, String(offset)]);
    return found;
  }

  /** @param {Sheet} sheet */
  draw(sheet) {
    const { unit, height } = sheet;
    const logs = unit * (2.9 + this.voters.length * Math.min(2.2, height / unit / 20));
    const foot = unit * 7;
    this.drawRing(sheet, height - logs - foot);
    this.drawLogs(sheet, height - logs - foot, logs);
    this.drawBrokers(sheet, height - foot, foot);
  }

  /** @param {Sheet} sheet @param {number} height */
  drawRing(sheet, height) {
    const { brush, unit, width, reel, state, time } = sheet;
    const { colours } = brush;
    const { voters, elected } = this.replay.at(time);
    const [size, words] = [unit * 1.4, unit * 3.7];
    const angles = this.voters.map((_, nth) => (2 * Math.PI * nth) / this.voters.length);
    const [lowest, across] = [Math.max(0.01, ...angles.map(it => 1 - Math.cos(it))), Math.min(width * 0.36, unit * 13)];
    const spots = new Map(this.voters.map((node, nth) => [node, { x: width / 2 + Math.sin(angles[nth]) * across, y: size + 4 + ((1 - Math.cos(angles[nth])) / lowest) * (height - size * 2 - words - 6) }]));
    const of = (/** @type {number} */ node) => /** @type {Voter} */ (voters.get(node));
    const epoch = Math.max(...this.voters.map(node => of(node).epoch));
    const isVoting = elected.epoch < epoch || time - elected.at < VOTES_FOR;
    const voteOf = (/** @type {number} */ node) => (isVoting && !state.down.has(node) && of(node).vote?.[0] === epoch ? (of(node).vote?.[1] ?? -1) : -1);
    for (const [node, spot] of spots) {
      for (const [other, there] of spots) {
        if (other <= node) continue;
        const follows = (/** @type {number} */ a, /** @type {number} */ b) => of(a).role.startsWith('Follow') && of(a).leader === b;
        const isUsed = !state.down.has(node) && !state.down.has(other) && (follows(node, other) || follows(other, node));
        sheet.link(node, other, spot, there, isUsed ? colours.water : colours.line, isUsed ? 3 : 1);
      }
    }
    for (const [node, spot] of spots) {
      const [voter, down, vote] = [of(node), state.down.get(node)?.how, voteOf(node)];
      const goal = vote === node ? undefined : spots.get(vote);
      if (goal) sheet.arrow(along(spot, goal, 0.15, 0), along(spot, goal, 1 - (size * 1.3) / Math.hypot(goal.x - spot.x, goal.y - spot.y), 0), colours.good, 4);
      const role = down ?? (state.controller === node ? 'active' : (VOTER_ROLES[voter.role] ?? 'starts'));
      const wide = Math.min(unit * 10, width * (this.voters.length > 3 ? 0.27 : 0.38));
      // The words of the top server stand beside it, clear of its links.
      const isTop = node === this.voters[0] && this.voters.length > 1;
      const box = isTop ? { x: spot.x + size * 1.5, y: 0, width: wide, height: words } : { x: Math.max(0, Math.min(width - wide, spot.x - wide / 2)), y: spot.y + size + 2, width: wide, height: words };
      sheet.place(node, { x: spot.x - size * 1.3, y: spot.y - size, width: size * 2.6, height: size * 2 }, role);
      drawDiamond(brush, spot, size, !down && voter.role.startsWith('Lead'), Boolean(down));
      if (!down) brush.quietly(() => brush.write(String(voter.epoch), spot, unit * 1.1, voter.role.startsWith('Lead') ? colours.back : colours.ink, { bold: true, most: size * 1.3 }));
      const votes = voter.role === 'Leader' && isVoting && !down ? `${elected.votes} of ${reel.voters.length} votes` : vote < 0 ? '' : vote === node ? 'votes for itself' : `votes for ${reel.nameOf(vote).replace('controller-', 'no. ')}`;
      sheet.text([[reel.nameOf(node), 'name'], down ? [down, 'bad'] : [`${role}, epoch ${voter.epoch}`], [votes, 'good']], box, { left: isTop });
    }
  }

  /** The same entry stands at the same place in each row. @param {Sheet} sheet @param {number} top @param {number} height */
  drawLogs(sheet, top, height) {
    const { brush, unit, width, reel, state, time } = sheet;
    const { voters, latest } = this.replay.at(time);
    const [left, row, wide] = [unit * 6.8, (height - unit * 2.9) / this.voters.length, unit * 2.1];
    const most = Math.floor((width - left - 4) / wide);
    const logs = this.voters.map(node => this.entries(/** @type {Voter} */ (voters.get(node)), most));
    const keys = [...new Set(logs.flat().map(([key]) => key))].sort((a, b) => a - b).slice(-most);
    brush.about('log');
    sheet.text([[this.isKeeper ? 'transactions, coloured by epoch' : 'metadata log, coloured by epoch', 'soft']], { x: 2, y: top, width: width - 4, height: unit * 1.3 }, { left: true });
    this.voters.forEach((node, nth) => {
      const [y, { committed }] = [top + unit * 1.4 + row * nth, /** @type {Voter} */ (voters.get(node))];
      brush.about(`log of ${reel.nameOf(node)}`).box(left, y, width - left - 2, row - 2, 5).paint(brush.colours.panel, brush.colours.line);
      brush.write(reel.nameOf(node), { x: 2, y: y + row / 2 }, unit * 0.92, brush.colours.ink, { align: 'left', most: left - 6 });
      brush.pen.globalAlpha = state.down.has(node) ? 0.4 : 1;
      for (const [key, epoch, label] of logs[nth].filter(([key]) => keys.includes(key))) {
        const isCommitted = this.isKeeper ? key <= committed : key < committed;
        brush.quietly(() => brush.slab([left + 2 + keys.indexOf(key) * wide, y + 1, wide - 2, row - 4], RECORD_COLOURS[(epoch * 3 + 2) % RECORD_COLOURS.length], isCommitted ? 'safe' : 'open', label, false));
        brush.note(`epoch ${epoch}`);
      }
      brush.pen.globalAlpha = 1;
    });
    brush.about('log');
    sheet.text([[latest && `last: ${latest.replace('/brokers/topics/', '…/')}`, 'soft']], { x: 2, y: top + height - unit * 1.5, width: width - 4, height: unit * 1.3 }, { left: true });
  }

  /** @param {Sheet} sheet @param {number} top @param {number} height */
  drawBrokers(sheet, top, height) {
    const { brush, unit, width, reel, state, time } = sheet;
    const { sessions, watches } = this.replay.at(time);
    const [brokers, producer] = [reel.brokers.slice(0, 4), reel.producers[0]];
    const cell = Math.min(width / (brokers.length + (producer === undefined ? 0 : 0.75)), unit * 14);
    const left = (width - cell * (brokers.length + (producer === undefined ? 0 : 0.75))) / 2;
    brokers.forEach((node, nth) => {
      const box = { x: left + cell * nth + 2, y: top + unit * 0.6, width: cell - 6, height: height - unit * 0.7 };
      const [down, leads, [fired, path] = [-Infinity, '']] = [state.down.get(node)?.how, state.replica(node).leads, watches.get(node)];
      const session = sessions.get(node) ?? (state.fenced.has(node) ? 'fenced' : '');
      sheet.place(node, box, brokerRole(reel, state, node));
      sheet.frame(box, down ? 'down' : leads ? 'strong' : 'plain');
      /** @type {Words[]} */
      const lines = [[reel.nameOf(node), 'name'], down ? [down, 'bad'] : [leads ? 'leader' : state.leader === node ? 'chosen to lead' : ''], [state.controller === node ? 'controller' : '', 'strong'], [session, session === 'has a session' ? 'soft' : 'bad']];
      if (time - fired < 3000 && path) lines.push(['watch fires', 'good']);
      sheet.text(lines, { ...box, x: box.x + 2, width: box.width - 4 }, { middle: true });
      if (leads) brush.crown({ x: box.x + unit * 0.9, y: box.y }, unit * 0.7, state.leader === node);
    });
    if (producer !== undefined) sheet.client(producer, { x: left + cell * brokers.length, y: top, width: cell * 0.75, height }, true, sheet.produced(producer));
  }
}

SCENES.push({
  name: 'quorum',
  title: 'Controllers or ZooKeeper',
  signs: [
    ['Diamond', 'A controller, or a server of ZooKeeper, with its epoch. The solid one leads.'],
    ['Blue line', 'One server follows the other.'],
    ['Green arrow', 'A vote of a controller.'],
    ['Row', 'The log of a server. An entry has the colour of its epoch, and is pale until the server knows that a majority has it.'],
    ['Card', 'A broker. The crown marks the leader of the partition.'],
  ],
  facts: ['quorum.', 'zk.', 'log.append'],
  subjects: reel => (reel.voters.length ? ['quorum'] : []),
  open: reel => new QuorumScene(reel),
});
