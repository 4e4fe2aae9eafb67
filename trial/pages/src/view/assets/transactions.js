'use strict';
// Shows transactions at a moment: which records belong to them, their state at the coordinator, and what their
// producers know.

/** At most this many transactional ids are listed. Those with an open transaction come first. */
const MOST_IDS = 12;

/** What each state of a transactional id means. @type {Record<string, string>} */
const STATES = {
  Empty: 'the producer has not begun a transaction',
  Ongoing: 'a transaction is open',
  PrepareCommit: 'it is decided to commit, and the markers are being written',
  PrepareAbort: 'it is decided to abort, and the markers are being written',
  CompleteCommit: 'the last transaction was committed',
  CompleteAbort: 'the last transaction was aborted',
  Dead: 'the transactional id has expired',
  PrepareEpochFence: 'an older producer is being fenced',
};

/**
 * What a record means for transactions: it belongs to one that is `open`, `committed` or `aborted`, or it is a marker.
 * @typedef {'open' | 'committed' | 'aborted' | 'COMMIT' | 'ABORT'} Fate
 */
/** Records from one offset to another with the same fate. @typedef {{ from: number, to: number, id: number, fate: Fate }} Fated */

/** How the fates look in a row of boxes, and in words. @type {Record<Fate, [string, string]>} */
const FATES = {
  open: ['…', 'open transaction'],
  committed: ['✓', 'committed transaction'],
  aborted: ['✗', 'aborted transaction'],
  COMMIT: ['C', 'COMMIT marker'],
  ABORT: ['A', 'ABORT marker'],
};

/**
 * The writers of a partition in the order of time: the event, the first offset, and the text `ID` or `ID commit`.
 * @typedef {{ event: number, from: number, by: string | null }} Writer
 */
/** @type {WeakMap<States, Map<number, Writer[]>>} */
const writers = new WeakMap();

/** @param {States} states @param {number} partition @returns {Writer[]} */
function writersOf(states, partition) {
  const known = writers.get(states) ?? new Map();
  writers.set(states, known);
  if (!known.has(partition)) {
    const of = { partition };
    const changes = [...states.history('written_by', of), ...states.history('written_from', of)];
    const events = [...new Set(changes.map(({ event }) => event))].sort((a, b) => a - b);
    const all = events.map(event => ({
      event,
      from: states.at(event, 'written_from', of)?.value ?? 0,
      by: states.at(event, 'written_by', of)?.value ?? null,
    }));
    known.set(partition, all);
  }
  return known.get(partition);
}

/**
 * The fates of the records from `first` to `end`, the last ones first.
 * @param {States} states
 * @param {number} partition
 * @param {number} moment
 * @param {number} first
 * @param {number} end
 */
function fatesAt(states, partition, moment, first, end) {
  const all = writersOf(states, partition);
  /** The results of the transactions whose markers stand later in the log. @type {Map<string, string>} */
  const ended = new Map();
  /** @type {Fated[]} */
  const fates = [];
  let to = end;
  for (let nth = all.findLastIndex(({ event }) => event <= moment); nth >= 0 && to > first; nth--) {
    const { from, by } = all[nth];
    // These records were truncated.
    if (from >= to) continue;
    if (by !== null) {
      const [id, result] = by.split(' ');
      if (result) ended.set(id, result);
      const outcome = ended.get(id) === 'commit' ? 'committed' : ended.has(id) ? 'aborted' : 'open';
      const fate = result ? (result === 'commit' ? 'COMMIT' : 'ABORT') : outcome;
      fates.push({ from, to, id: Number(id), fate });
    }
    to = from;
  }
  return fates;
}

/** The fates of the records of a box. @param {Fated[]} fates @param {number} from @param {number} to */
const fatesOf = (fates, from, to) => fates.filter(fated => fated.from < to && fated.to > from).reverse();

/**
 * The next offset that a consumer reads: it skips markers, and transactions that were aborted before it came to them.
 * @param {States} states
 * @param {number} partition
 * @param {number} moment
 * @param {number} position after the last record that it has read
 * @param {number} end
 */
function nextRead(states, partition, moment, position, end) {
  const fates = fatesAt(states, partition, moment, position, end);
  const isSkipped = (/** @type {Fated} */ { from, fate }) => from === position && /^(aborted|COMMIT|ABORT)$/.test(fate);
  for (let nth = fates.length - 1; nth >= 0; nth--) if (isSkipped(fates[nth])) position = fates[nth].to;
  return position;
}

/** @param {Run} run @param {Fated} fated */
const fateInWords = (run, { fate, id }) => `${FATES[fate][1]} of ${run.about.state.transactional_ids[id]}`;

/**
 * The row above the logs that tells what each record means for transactions.
 * @param {Run} run
 * @param {Fated[]} fates
 * @param {{ first: number, each: number, boxes: number }} offsets
 */
function fatesRow(run, fates, { first, each, boxes }) {
  const row = element('span', { class: 'boxes', role: 'img' });
  /** @type {Set<string>} */
  const spoken = new Set();
  for (let nth = 0; nth < boxes; nth++) {
    const [from, to] = [first + nth * each, first + (nth + 1) * each];
    const these = fatesOf(fates, from, to);
    const words = these.map(fated => fateInWords(run, fated));
    words.forEach(word => spoken.add(word));
    // A box may stand for several records. What is open matters most, then what is aborted.
    const shown = ['open', 'aborted', 'committed', 'ABORT', 'COMMIT'].find(fate => these.some(it => it.fate === fate));
    const kind = shown ?? 'none';
    const title = `@${from}${each > 1 ? `..${to}` : ''}: ${words.join(', ') || 'no transaction'}`;
    row.append(
      element('span', { class: `box fate ${kind}`, title }, shown ? FATES[/** @type {Fate} */ (shown)][0] : ''),
    );
  }
  row.setAttribute('aria-label', [...spoken].join(', '));
  const name = element('th', { scope: 'row' }, 'transactions');
  return element('tr', {}, name, element('td', {}), element('td', {}, row));
}

/** The marker at an offset. @param {Fated[]} fates @param {number} offset */
function markerAt(fates, offset) {
  const fate = fatesOf(fates, offset, offset + 1)[0]?.fate;
  return fate === 'COMMIT' || fate === 'ABORT' ? fate : undefined;
}

/** @returns {Node} */
function fatesLegend() {
  const kinds = /** @type {Fate[]} */ (Object.keys(FATES));
  const boxes = kinds.map(fate => explainedBox(`fate ${fate}`, FATES[fate][0], FATES[fate][1]));
  return element('p', { class: 'legend' }, ...boxes);
}

/**
 * What `read_committed` consumers may read of a partition.
 * @param {Run} run
 * @param {Known<number>} stable the leader's last stable offset
 * @param {number} committed the leader's high watermark
 * @param {Fated[]} fates
 */
function stableLine(run, stable, committed, fates) {
  const behind = committed - stable.value;
  const open = fatesOf(fates, stable.value, stable.value + 1).find(({ fate }) => fate === 'open');
  const why = open
    ? `the transaction of ${run.about.state.transactional_ids[open.id]} is open`
    : 'the marker is not replicated yet';
  return element(
    'p',
    {},
    'Last stable offset: consumers with read_committed read all before ',
    linkTo(`@${stable.value}`, stable.event, 'strong'),
    behind > 0 ? `, ${grouped(behind)} behind the high watermark: ${why}` : '',
  );
}

/** @param {Run} run @param {States} states @param {View} view @returns {Node[]} */
function transactionsAt(run, states, { moment }) {
  const ids = run.about.state.transactional_ids.flatMap((name, id) => {
    const at = (/** @type {string} */ fact) => states.at(moment, fact, { id });
    const state = at('transaction_state');
    return state ? [{ name, id, state, at }] : [];
  });
  if (!ids.length) return [];
  const isOver = (/** @type {string} */ state) => !/^(Ongoing|Prepare)/.test(state);
  const shown = [...ids]
    .sort((a, b) => Number(isOver(a.state.value)) - Number(isOver(b.state.value)) || a.id - b.id)
    .slice(0, MOST_IDS)
    .sort((a, b) => a.id - b.id);
  const blocks = shown.flatMap(({ name, id, state, at }) => {
    const head = element(
      'p',
      {},
      element('b', {}, name),
      ' ',
      linkTo(state.value, state.event, isOver(state.value) ? '' : 'strong'),
      `: ${STATES[state.value] ?? ''}`,
    );
    const rows = [coordinatorRow(run, at), ...producerRows(run, states, moment, id, state.value, at)];
    const columns = tableHead(['', 'producer epoch', 'transaction']);
    return [head, element('table', {}, columns, element('tbody', {}, ...rows))];
  });
  const rest = ids.length - shown.length;
  if (rest) blocks.push(element('p', {}, `${grouped(rest)} more transactional ids`));
  return [element('h3', {}, 'Transactional ids'), ...blocks];
}

/** What the coordinator of a transactional id knows. @param {Run} run @param {(fact: string) => Known<any> | null} at */
function coordinatorRow(run, at) {
  const [producer, epoch, partitions, coordinator] = [
    'producer_id',
    'producer_epoch',
    'transaction_partitions',
    'transaction_coordinator',
  ].map(at);
  const names = String(partitions?.value ?? '')
    .split(' ')
    .filter(Boolean)
    .map(nth => run.about.state.partitions[Number(nth)].name);
  return element(
    'tr',
    { class: coordinator ? '' : 'disagree' },
    element('th', { scope: 'row' }, coordinator ? `coordinator ${coordinator.value}` : 'no coordinator now'),
    element(
      'td',
      {},
      linkTo(String(epoch?.value ?? '–'), epoch?.event ?? -1),
      ' of producer ',
      linkTo(String(producer?.value ?? '–'), producer?.event ?? -1),
    ),
    element('td', {}, names.length ? linkTo(`in ${names.join(' ')}`, partitions?.event ?? -1) : 'none is open'),
  );
}

/**
 * What the clients with a transactional id know themselves. One with an old epoch is a zombie.
 * @param {Run} run
 * @param {States} states
 * @param {number} moment
 * @param {number} id
 * @param {string} state at the coordinator
 * @param {(fact: string) => Known<any> | null} coordinator what the coordinator knows
 */
function producerRows(run, states, moment, id, state, coordinator) {
  const newest = coordinator('producer_epoch')?.value ?? 0;
  return run.lanes.flatMap((lane, nth) => {
    const at = (/** @type {string} */ fact) => states.at(moment, fact, { lane: nth });
    if (at('transactional_id')?.value !== id) return [];
    const [count, phase, epoch] = ['transaction', 'transaction_phase', 'own_producer_epoch'].map(at);
    // The coordinator raises the epoch when a transaction ends. The producer learns it with the answer.
    const isWaiting = /^(commits|aborts)$/.test(phase?.value) && state !== 'Empty' && epoch?.value === newest - 1;
    const isOld = epoch !== null && epoch.value < newest && !isWaiting;
    return [
      element(
        'tr',
        { class: isOld ? 'disagree' : '' },
        element('th', { scope: 'row' }, lane.name),
        element(
          'td',
          {},
          linkTo(String(epoch?.value ?? '–'), epoch?.event ?? -1),
          isOld ? ' ✗ out of date: its records are rejected' : '',
        ),
        element('td', {}, linkTo(inPhase(count?.value, phase?.value), phase?.event ?? -1)),
      ),
    ];
  });
}

/** @param {number} nth @param {string} phase */
function inPhase(nth, phase) {
  if (phase === 'commits' || phase === 'aborts') return `${phase} number ${nth}`;
  if (phase === 'open' || phase === 'committed' || phase === 'aborted')
    return `number ${nth} ${phase === 'open' ? 'is open' : `was ${phase}`}`;
  return `number ${nth} failed: ${phase}`;
}
