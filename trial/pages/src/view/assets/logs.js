'use strict';
// Shows the log of every replica of a partition at a moment, and which ISR each node believes in.

/** How many boxes a log has at most, and at least if the page is narrow. */
const BOXES = 16;
const FEWEST_BOXES = 6;
/** A log that ends more than this many records before the longest log does not influence which offsets are shown. */
const FAR = 60;

/**
 * A replica at a moment. Numbers that are not known are null.
 * @typedef {{ lane: number, facts: Record<string, Known<any> | null>, epochs: [number, number][],
 *   lostTo: number }} Replica
 */

/** @param {Run} run @param {States} states @param {number} partition @param {number} moment @returns {Replica[]} */
function replicasAt(run, states, partition, moment) {
  const found = [];
  for (let lane = 0; lane < run.lanes.length; lane++) {
    const of = { lane, partition };
    const end = states.at(moment, 'end', of);
    if (!end) continue;
    const names = ['role', 'epoch', 'start', 'written', 'flushed', 'hw', 'lso', 'isr', 'proposed'];
    const facts = Object.fromEntries(names.map(name => [name, states.at(moment, name, of)]));
    facts.end = end;
    facts.process = states.at(moment, 'process', { lane });
    // Records that the event at this moment has truncated are shown once more.
    const before = moment >= 0 && end.event === moment ? states.at(moment - 1, 'end', of) : null;
    const lostTo = before && before.value > end.value ? before.value : 0;
    const text = states.at(lostTo ? moment - 1 : moment, 'epochs', of)?.value ?? '';
    found.push({ lane, facts, epochs: epochsOf(text), lostTo });
  }
  return found;
}

/**
 * Reads `0:0 4:1226`: the leader epochs, and the offset where each begins.
 * @param {string} text
 * @returns {[number, number][]}
 */
function epochsOf(text) {
  return text
    .split(' ')
    .filter(Boolean)
    .map(part => /** @type {[number, number]} */ (part.split(':').map(Number)));
}

/** @param {[number, number][]} epochs @param {number} offset */
const epochAt = (epochs, offset) => epochs.findLast(([, start]) => start <= offset)?.[0] ?? null;

/**
 * The offsets to show: that of the first box, and how many records a box stands for.
 * @param {Replica[]} replicas
 * @param {number} most how many boxes there is room for
 */
function offsetsOf(replicas, most) {
  const ends = replicas.map(({ facts, lostTo }) => Math.max(facts.end?.value, lostTo));
  const last = Math.max(0, ...ends);
  const committed = Math.max(0, ...replicas.map(({ facts }) => facts.hw?.value ?? 0));
  // A replica that is far behind must not squeeze the others.
  const marks = [committed, ...replicas.map(({ facts }) => facts.end?.value)].filter(mark => last - mark <= FAR);
  const needed = last - Math.min(last, ...marks) + 3;
  const each = Math.max(1, Math.ceil(needed / most));
  const boxes = Math.min(most, Math.ceil(last / each));
  return { first: (Math.ceil(last / each) - boxes) * each, each, boxes };
}

/**
 * @param {Run} run
 * @param {Replica} replica
 * @param {Replica | undefined} leader
 * @param {{ first: number, each: number, boxes: number }} offsets
 * @param {number} committed
 * @param {Fated[]} fates
 */
function boxesOf(run, { lane, facts, epochs, lostTo }, leader, { first, each, boxes }, committed, fates) {
  const row = element('span', { class: 'boxes' });
  const value = (/** @type {string} */ name) => facts[name]?.value ?? 0;
  for (let nth = 0; nth < boxes; nth++) {
    const [from, to] = [first + nth * each, first + (nth + 1) * each];
    const has = from < value('end') && from >= value('start');
    const cut = !has && from < lostTo;
    const epoch = has || cut ? epochAt(epochs, from) : null;
    const kinds = ['box'];
    if (cut) kinds.push('cut', ...(from < committed ? ['lost'] : []));
    else if (!has) kinds.push('none');
    else {
      kinds.push(
        to <= value('hw') || (each > 1 && from < value('hw')) ? 'committed' : 'open',
        `epoch-${(epoch ?? 0) % 6}`,
      );
      kinds.push(to <= value('flushed') ? 'flushed' : to <= value('written') ? 'written' : 'memory');
      const other =
        leader && leader.lane !== lane && from < leader.facts.end?.value && epochAt(leader.epochs, from) !== epoch;
      if (other) kinds.push('differs');
    }
    const marker = has && each === 1 && !kinds.includes('differs') ? markerAt(fates, from) : undefined;
    if (marker) kinds.push('marker');
    const range = each === 1 ? `@${from}` : `@${from}..${to}`;
    const words = has
      ? kinds
          .slice(1)
          .filter(kind => !kind.startsWith('epoch-'))
          .join(', ')
      : cut
        ? from < committed
          ? 'just truncated, although committed'
          : 'just truncated'
        : 'not in this log';
    const title = `${range}${epoch === null ? '' : ` leader epoch ${epoch}`}: ${words}`;
    const text = marker ? marker[0] : String(epoch ?? '');
    row.append(element('span', { class: kinds.join(' '), title: marker ? `${title} (${marker})` : title }, text));
  }
  row.setAttribute('role', 'img');
  row.setAttribute('aria-label', `log of ${run.lanes[lane].name} to offset ${value('end')}`);
  return row;
}

/**
 * How many boxes fit into a panel beside the other columns.
 * @param {HTMLElement} panel
 */
function boxesIn(panel) {
  const widths = panel.clientWidth / parseFloat(getComputedStyle(panel).fontSize);
  return Math.max(FEWEST_BOXES, Math.min(BOXES, Math.floor((widths - 26) / 1.2)));
}

/**
 * @param {Run} run
 * @param {States} states
 * @param {View} view
 * @param {number} [boxes] how many boxes a log may have
 * @returns {Node[]}
 */
function logsAt(run, states, view, boxes = BOXES) {
  const { partition, moment } = view;
  const replicas = replicasAt(run, states, partition, moment);
  if (!replicas.length) return [element('p', {}, 'No replica has opened its log yet.')];
  const truth = newestMetadata(run, states, partition, moment);
  const leads = (/** @type {Replica} */ { facts }) => facts.role?.value === 'leader';
  const leaders = replicas.filter(leads).sort((a, b) => b.facts.epoch?.value - a.facts.epoch?.value);
  const offsets = offsetsOf(replicas, boxes);
  const committed = states.at(moment, 'committed_to', { partition });
  const end = leaders[0]?.facts.end?.value ?? Math.max(...replicas.map(({ facts }) => facts.end?.value));
  const fates = fatesAt(states, partition, moment, offsets.first, end);
  const stable = leaders[0]?.facts.lso;
  const numbers = ['hw', ...(stable ? ['lso'] : []), 'end', 'written', 'flushed'];
  const range = offsets.each > 1 ? `one box: ${offsets.each} records` : `@${offsets.first} and later`;
  const rows = replicas.map(replica => {
    const { facts, lane } = replica;
    const down = facts.process?.value === 'down' || facts.process?.value === 'paused';
    const role = down ? facts.process : facts.role;
    const words = role ? `${role.value}${leads(replica) && !down ? ` ${facts.epoch?.value}` : ''}` : '–';
    const old = leads(replica) && !down && leaders[0] !== replica;
    const number = (/** @type {string} */ name) => {
      const known = facts[name];
      return element('td', { class: 'number' }, known ? linkTo(grouped(known.value), known.event) : '–');
    };
    return element(
      'tr',
      { class: down ? 'off' : '' },
      element('th', { scope: 'row' }, run.lanes[lane].name, ...rackBeside(run.lanes[lane])),
      element(
        'td',
        {},
        linkTo(words, role?.event ?? -1, leads(replica) ? 'strong' : ''),
        old ? ' (does not know the new leader)' : '',
      ),
      element('td', {}, boxesOf(run, replica, leaders[0], offsets, committed?.value ?? 0, fates)),
      ...numbers.map(number),
    );
  });
  if (fates.length) rows.unshift(fatesRow(run, fates, offsets));
  const table = element(
    'table',
    { class: 'logs' },
    tableHead(['', '', range, ...numbers]),
    element('tbody', {}, ...rows),
  );
  const highest = committed
    ? [element('p', {}, 'Committed by a leader: all before ', linkTo(`@${committed.value}`, committed.event, 'strong'))]
    : [];
  return [
    table,
    legend(),
    ...(fates.length ? [fatesLegend()] : []),
    ...highest,
    ...(stable ? [stableLine(run, stable, leaders[0].facts.hw?.value ?? 0, fates)] : []),
    isrLine(run, replicas, truth),
    ...readersAt(run, states, partition, moment, leaders[0]),
  ];
}

/** A box of a legend, and what it means. @param {string} kind @param {string} sign @param {string} text */
const explainedBox = (kind, sign, text) =>
  element('span', { class: 'explained' }, element('span', { class: `box ${kind}` }, sign), ` ${text}  `);

function legend() {
  const box = (/** @type {string} */ kind, /** @type {string} */ text) => explainedBox(kind, '4', text);
  return element(
    'p',
    { class: 'legend' },
    'Number: leader epoch. ',
    box('committed flushed', 'below its high watermark'),
    box('open flushed', 'above'),
    box('open written', 'not flushed'),
    box('open memory', 'not written'),
    box('cut', 'truncated now'),
  );
}

/**
 * What each controller has committed about a partition.
 * @param {Run} run
 * @param {States} states
 * @param {number} partition
 * @param {number} moment
 */
function newestMetadata(run, states, partition, moment) {
  return run.lanes.flatMap((_, lane) => {
    const isr = states.at(moment, 'committed_isr', { lane, partition });
    return isr ? [{ lane, isr, leader: states.at(moment, 'leader', { lane, partition }) }] : [];
  });
}

/**
 * Which ISR each node believes in; one value if all agree.
 * @param {Run} run
 * @param {Replica[]} replicas
 * @param {{ lane: number, isr: Known<string> }[]} truth
 */
function isrLine(run, replicas, truth) {
  const beliefs = truth.map(({ lane, isr }) => ({ lane, isr }));
  for (const { lane, facts } of replicas) if (facts.isr) beliefs.push({ lane, isr: facts.isr });
  const proposals = replicas
    .filter(({ facts }) => facts.proposed)
    .flatMap(({ lane, facts }) => [
      `; ${run.lanes[lane].name} proposes `,
      linkTo(facts.proposed?.value, facts.proposed?.event ?? -1, 'strong'),
    ]);
  if (!beliefs.length) return element('p', {}, 'ISR: not known yet');
  if (beliefs.every(({ isr }) => isr.value === beliefs[0].isr.value)) {
    const { value, event } = beliefs.map(({ isr }) => isr).sort((a, b) => b.event - a.event)[0];
    return element('p', {}, 'ISR ', linkTo(value, event, 'strong'), ' (all nodes agree)', ...proposals);
  }
  const each = beliefs.flatMap(({ lane, isr }) => [
    `  ${run.lanes[lane].name} `,
    linkTo(isr.value, isr.event, 'strong'),
  ]);
  return element('p', { class: 'disagree' }, 'ISR, by node: ', ...each, ...proposals);
}

/**
 * The consumers' positions and the groups' committed offsets.
 * @param {Run} run
 * @param {States} states
 * @param {number} partition
 * @param {number} moment
 * @param {Replica | undefined} leader
 */
function readersAt(run, states, partition, moment, leader) {
  const high = leader?.facts.hw?.value;
  const found = [
    ...run.lanes.map((lane, nth) => {
      const position = states.at(moment, 'position', { lane: nth, partition });
      const next = position && { ...position, value: nextRead(states, partition, moment, position.value, high ?? 0) };
      return { name: `${lane.name} reads on from`, known: reads(states, moment, nth, partition) ? next : null };
    }),
    ...run.about.state.groups.flatMap((name, group) => [
      { name: `${name} has committed`, known: states.at(moment, 'committed', { group, partition }) },
      { name: `${name} commits in an open transaction`, known: states.at(moment, 'pending', { group, partition }) },
    ]),
  ];
  return found.flatMap(({ name, known }) => {
    if (!known) return [];
    const lag = high === undefined ? '' : `, ${grouped(Math.max(0, high - known.value))} behind the high watermark`;
    return [element('p', {}, `${name} `, linkTo(`@${known.value}`, known.event), lag)];
  });
}

/**
 * Whether a client reads a partition: a member of a group reads only what it owns.
 * @param {States} states
 * @param {number} moment
 * @param {number} lane
 * @param {number} partition
 */
function reads(states, moment, lane, partition) {
  if (states.find('member', { lane }) < 0) return true;
  const owns = states.at(moment, 'owns', { lane })?.value ?? '';
  return owns.split(' ').includes(String(partition));
}

/** The rack of a replica, if it has one. @param {Lane} lane */
const rackBeside = ({ rack }) => (rack ? [element('span', { class: 'legend' }, ` rack ${rack.name}`)] : []);
