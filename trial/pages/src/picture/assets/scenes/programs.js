'use strict';
// The scene of the user's programs: their groups, and how far they have fetched, committed and written each partition.

/**
 * `owns` has the partitions by group, `errors` the current errors by API or broker. The other maps have offsets by partition.
 * @typedef {{ life: number, ended: Words | null, owns: Map<string, string[]>, errors: Map<string, string>,
 *   fetched: Map<string, number>, written: Map<string, number> }} ProgramProcess
 */
/** The commits are by partition, then by group. @typedef {{ processes: Map<number, ProgramProcess>, commits: Map<string, Map<string, number>> }} ProgramsMoment */

const ALL_PROGRAMS = 'all programs';
const [MOST_PROGRAMS, MOST_USED] = [4, 6];

/** @implements {Scene} */
class ProgramsScene {
  /** @param {Reel} reel */
  static nodes(reel) {
    return reel.byName([...new Set(reel.facts.filter(row => row[1].startsWith('program.')).map(row => row[2]))]);
  }

  /** @param {Reel} reel @param {string} subject */
  constructor(reel, subject) {
    this.reel = reel;
    this.all = ProgramsScene.nodes(reel).filter(node => subject === ALL_PROGRAMS || reel.nameOf(node) === subject);
    this.nodes = this.all.slice(0, MOST_PROGRAMS);
    const facts = reel.facts.filter(row => row[1].startsWith('program.'));
    /** @type {Fact[]} */
    const rows = [...facts, ...reel.nodeRows.filter(row => row[1] === 'd')].sort((a, b) => a[0] - b[0]);
    this.rows = rows.filter(row => this.nodes.includes(row[2]));
    this.used = new Set(this.rows.flatMap(([, kind, , ...values]) => (kind === 'program.own' ? values.slice(1) : /fetch|produce/.test(kind) ? [values[0]] : [])));
    this.assigned = new Set(this.rows.flatMap(([, kind, node, , ...names]) => (kind === 'program.own' ? names.map(name => `${node} ${name}`) : [])));
    // The chosen partition is never left out.
    const lanes = reel.siblings().filter(({ name }) => this.used.has(name)).sort((a, b) => Number(b.name === reel.name) - Number(a.name === reel.name));
    this.lanes = lanes.slice(0, MOST_USED).sort((a, b) => byNameOrder(a.name, b.name));
    this.replay = new Replay(rows, () => /** @type {ProgramsMoment} */ ({ processes: new Map(), commits: new Map() }), ProgramsScene.take);
  }

  /** @param {ProgramsMoment} state @param {Fact} row */
  static take({ processes, commits }, [, kind, node, subject, ...values]) {
    const before = processes.get(node);
    const isNew = !before || ['program.start', 'program.end', 'd'].includes(kind);
    /** @type {ProgramProcess} */
    const it = isNew ? { life: before?.life ?? 0, ended: null, owns: new Map(), errors: new Map(), fetched: new Map(), written: new Map() } : before;
    processes.set(node, it);
    if (kind === 'program.start') it.life++;
    else if (kind === 'program.end') it.ended = [subject, values[0] ? 'bad' : 'soft'];
    else if (kind === 'd') it.ended = ['not running', 'soft'];
    else if (kind === 'program.own') it.owns.set(subject, values);
    else if (kind === 'program.fetch') it.fetched.set(subject, values[0]);
    else if (kind === 'program.produce') it.written.set(subject, values[0]);
    else if (kind === 'program.commit') commits.set(subject, (commits.get(subject) ?? new Map()).set(values[1], values[0]));
    else if (values.length) it.errors.set(subject, values[0]);
    else it.errors.delete(subject);
  }

  leftOut() {
    return [...lacking(this.all.length - this.nodes.length, 'program'), ...lacking(this.used.size - this.lanes.length, 'partition')];
  }

  /** @param {Captions} captions */
  tell(captions) {
    for (const [at, kind, node, subject, ...values] of this.rows) {
      const name = this.reel.nameOf(node);
      if (kind === 'program.start') captions.add(at, `${name} starts.`);
      else if (kind === 'program.end') captions.add(at, `${name} ${subject}.`, values[0] ? 'loss' : 'change');
      else if (kind === 'program.own') captions.add(at, `${name} has ${Captions.list(values.sort(byNameOrder)) || 'no partition'} in group ${subject}.`);
      else if (kind === 'program.error' && values.length) captions.add(at, `${name} has an error with ${subject}: ${values[0]}.`);
    }
    captions.leaders(this.lanes);
  }

  /** @param {Sheet} sheet */
  draw(sheet) {
    const { brush, unit, width, height, time } = sheet;
    const now = this.replay.at(time);
    /** @type {(count: number, most: number, x: number, wide: number) => Box[]} */
    const column = (count, most, x, wide) => {
      const step = Math.min(height / count, unit * most);
      return Array.from({ length: count }, (_, nth) => ({ x, y: (height - step * count) / 2 + step * nth + 3, width: wide, height: step - 6 }));
    };
    const [cards, boxes] = [column(this.nodes.length, 10, 2, width * 0.4), column(this.lanes.length, 6.5, width * 0.5, width * 0.5 - 2)];
    const readers = this.lanes.map(() => /** @type {ProgramProcess[]} */ ([]));
    this.nodes.forEach((node, nth) => {
      const process = now.processes.get(node);
      this.drawProgram(sheet, node, process, cards[nth]);
      if (!process) return;
      this.lanes.forEach((lane, place) => {
        const { name } = lane;
        const owns = [...process.owns.values()].some(it => it.includes(name));
        // A partition that was never assigned to it is read without a group.
        const reads = owns || (process.fetched.has(name) && !this.assigned.has(`${node} ${name}`));
        if (!reads && !process.written.has(name)) return;
        if (reads) readers[place].push(process);
        const card = { x: cards[nth].x + cards[nth].width, y: cards[nth].y + (cards[nth].height * (place + 1)) / (this.lanes.length + 1) };
        const [end, colour] = [{ x: boxes[place].x, y: middleOf(boxes[place]).y }, reads ? brush.colours.water : brush.colours.good];
        const { leader } = lane.at(time);
        if (troubleBetween(this.reel, node, leader, time)) sheet.link(node, leader, card, end, colour, 2);
        else sheet.arrow(reads ? end : card, reads ? card : end, colour, 2);
        brush.about(this.reel.nameOf(node)).note(`${owns ? 'owns' : reads ? 'reads' : 'writes'} ${name}`);
      });
    });
    this.lanes.forEach((lane, nth) => this.drawPartition(sheet, now, lane, readers[nth], boxes[nth]));
  }

  /** @param {Sheet} sheet @param {number} node @param {ProgramProcess | undefined} process @param {Box} box */
  drawProgram(sheet, node, process, box) {
    const down = sheet.state.down.get(node);
    /** @type {Words} */
    const state = down?.since ? [down.how, 'bad'] : process ? (process.ended ?? ['running', 'good']) : ['not started', 'soft'];
    const [subject, error] = [...(process?.errors ?? [])].at(-1) ?? ['', ''];
    const life = process && process.life > 1 && !this.reel.film.facts.is_late ? ` (life ${process.life})` : '';
    const groups = Captions.list([...(process?.owns.keys() ?? [])]);
    sheet.place(node, box, state[0]);
    sheet.frame(box, state[1] === 'bad' ? 'bad' : state[1] === 'good' ? 'strong' : 'down');
    sheet.text([[this.reel.nameOf(node) + life, 'name'], state, [groups && `group ${groups}`], [subject && `${subject}:`, 'soft'], [error, 'bad']], { ...box, x: box.x + 5, width: box.width - 10 }, { middle: true });
  }

  /** @param {Sheet} sheet @param {ProgramsMoment} now @param {Reel} lane @param {ProgramProcess[]} readers @param {Box} box */
  drawPartition(sheet, now, lane, readers, box) {
    const { name, film } = lane;
    const { leader, safe, down } = lane.at(sheet.time);
    const isLed = leader >= 0 && !down.has(leader);
    const isKnown = !film.window || (film.window[0] <= sheet.time && sheet.time <= film.window[1]);
    const written = this.nodes.flatMap(node => now.processes.get(node)?.written.get(name) ?? []);
    const said = (/** @type {string} */ what, /** @type {number[]} */ offsets) => (offsets.length ? [`${what} ${offsets.join(' / ')}`] : []);
    const read = [...said('fetched', readers.flatMap(it => it.fetched.get(name) ?? [])), ...said('committed', [...(now.commits.get(name)?.values() ?? [])])];
    sheet.brush.about(name);
    sheet.frame(box, !isLed ? 'bad' : name === this.reel.name ? 'strong' : 'plain');
    /** @type {Words[]} */
    const lines = [[name, 'name'], [read.join(', ')], [written.length ? `acknowledged ${Math.max(...written)}` : ''], [isKnown ? `high watermark ${safe}` : '', 'soft']];
    lines.push(isLed ? [`leader ${lane.nameOf(leader)}`, 'soft'] : [leader < 0 ? 'no leader' : `leader ${lane.nameOf(leader)}: ${down.get(leader)?.how}`, 'bad']);
    sheet.text(lines, { ...box, x: box.x + 8, width: box.width - 12 }, { middle: true, left: true });
  }
}

SCENES.push({
  name: 'programs',
  title: 'Programs',
  signs: [
    ['Card', 'A program, its consumer group, and its latest error that no response has ended. Each restart begins a new life.'],
    ['Arrow', 'To the program: it owns or reads the partition. From it: it has written there.'],
    ['Numbers', 'Offsets: each is one past the last record. Several readers or groups have one each. A fetched record may not be processed yet.'],
  ],
  facts: ['program.'],
  subjects(reel) {
    const names = ProgramsScene.nodes(reel).map(node => reel.nameOf(node));
    return names.length > 1 ? [ALL_PROGRAMS, ...names] : names;
  },
  open: (reel, subject) => new ProgramsScene(reel, subject),
});
