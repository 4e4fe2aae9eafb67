'use strict';
// Shows who owns which partition in each group, what a rebalance has taken from whom, and how transactions end.

/** A change of what a member owns is pointed out for this long. */
const FRESH_FOR = 1.5e6;
const MOST_CARDS = 6;
const MOST_CHIPS = 6;
/** The states of a transaction, by the numbers in its rows. */
const TRANSACTION_STATES = ['open', 'being committed', 'being aborted', 'committed', 'aborted', 'failed'];

/** The groups and transactions at a moment. @param {Reel} reel @param {number} time @returns {HTMLElement[]} */
function memberCards(reel, time) {
  const state = reel.at(time);
  const groups = [...new Set(reel.nodeRows.filter(row => row[1] === 'O').map(row => row[3]))];
  const cards = groups.slice(0, 3).map(group => groupCards(reel, state, group, time));
  if (groups.length > 3) cards.push(element('p', {}, `${groups.length - 3} more groups are not shown.`));
  const writers = reel.byName([...new Set(reel.nodeRows.filter(row => row[1] === 'T').map(row => row[2]))]);
  for (const node of writers.slice(0, 3)) {
    const chips = (state.transactions.get(node) ?? []).map(([nth, how]) => element('span', { class: `chip transaction-${how}` }, `${nth}: ${TRANSACTION_STATES[how]}`));
    cards.push(element('p', { class: 'transactions' }, `Transactions of ${reel.nameOf(node)} `, ...(chips.length ? chips : ['–'])));
  }
  return cards;
}

/** @param {Reel} reel @param {FilmState} state @param {number} group @param {number} time */
function groupCards(reel, state, group, time) {
  const rows = reel.nodeRows.filter(row => row[1] === 'O' && row[3] === group);
  const nodes = reel.byName([...new Set(rows.map(row => row[2]))]);
  const owners = (/** @type {number} */ partition) => nodes.filter(node => state.members.get(node)?.owns.includes(partition)).length;
  const chips = (/** @type {number[]} */ partitions, /** @type {(partition: number) => string} */ kind) => {
    const shown = partitions.slice(0, MOST_CHIPS).map(partition => {
      const name = reel.film.names[partition];
      const sign = { taken: '− ', given: '+ ', twice: '2× ' }[kind(partition)] ?? '';
      return element('span', { class: `chip ${kind(partition)}${name === reel.name ? ' shown' : ''}` }, sign + name);
    });
    return partitions.length > MOST_CHIPS ? [...shown, `and ${partitions.length - MOST_CHIPS} more`] : shown;
  };
  // Of many members, those that ever own the partition of the picture come first.
  const isOwner = (/** @type {number} */ node) => rows.some(([, , of, , ...owns]) => of === node && owns.some(it => reel.film.names[it] === reel.name));
  const shown = nodes.length > MOST_CARDS ? [...nodes.filter(isOwner), ...nodes.filter(node => !isOwner(node))].slice(0, MOST_CARDS / 2) : nodes;
  const cards = shown.map(node => {
    /** @type {FilmMember} */
    const { owns, before, since } = state.members.get(node) ?? { group, owns: [], before: [], since: time };
    const isFresh = time - since < FRESH_FOR;
    const taken = isFresh || !owns.length ? before.filter(it => !owns.includes(it)) : [];
    const down = state.down.get(node)?.how;
    const does = down ?? (owns.length ? 'reads' : before.length ? `stands still: ${((time - since) / 1e6).toFixed(1)} s` : 'has nothing');
    const kind = (/** @type {number} */ it) => (taken.includes(it) ? 'taken' : owners(it) > 1 ? 'twice' : isFresh && !before.includes(it) ? 'given' : '');
    const head = element('p', {}, element('strong', {}, reel.nameOf(node)), ` ${does}`);
    return element('div', { class: `member${down || !owns.length ? ' stopped' : ''}` }, head, ...chips([...owns, ...taken], kind));
  });
  const free = [...new Set(rows.flatMap(([, , , , ...owns]) => owns))].filter(partition => !owners(partition));
  const title = element('p', {}, `Group ${reel.film.names[group]}: `, element('strong', {}, state.groups.get(group) ? 'rebalancing' : 'stable'));
  if (free.length) title.append('. Nobody reads ', ...chips(free, () => 'free'));
  if (nodes.length > shown.length) title.append(`. ${nodes.length - shown.length} more members are not shown.`);
  return element('div', { class: 'group' }, title, element('div', { class: 'members' }, ...cards));
}
