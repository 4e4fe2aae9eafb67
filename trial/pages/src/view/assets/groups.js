'use strict';
// Shows the consumer groups at a moment: generation, members, and the owner of each partition.

/** At most this many members of a group are named. */
const MOST_MEMBERS = 20;
/** Groups with more partitions show only those with a conflict or without an owner. */
const MOST_PARTITIONS = 60;

/** @param {Run} run @param {States} states @param {View} view @returns {Node[]} */
function groupsAt(run, states, view) {
  const shown = run.about.state.groups.flatMap((name, group) => groupAt(run, states, view, name, group));
  return shown.length ? [element('h3', {}, 'Consumer groups'), ...shown] : [];
}

/**
 * @param {Run} run
 * @param {States} states
 * @param {View} view
 * @param {string} name
 * @param {number} group
 * @returns {Node[]}
 */
function groupAt(run, states, { moment }, name, group) {
  const [state, generation, members, coordinator] = ['group_state', 'generation', 'members', 'coordinator'].map(fact =>
    states.at(moment, fact, { group }),
  );
  const owners = ownersAt(run, states, moment, group);
  if (!state && !owners.length) return [];
  const listed = String(members?.value ?? '')
    .split('\n')
    .filter(Boolean)
    .map(line => line.split('\t'));
  const names = listed
    .slice(0, MOST_MEMBERS)
    .map(([client, member]) => client || member)
    .join(', ');
  const head = element('p', {}, element('b', {}, name), ' ');
  if (state) {
    head.append(
      linkTo(state.value, state.event, state.value === 'Stable' ? '' : 'strong'),
      ', generation ',
      linkTo(String(generation?.value ?? '–'), generation?.event ?? -1),
      `, on ${coordinator?.value ?? '–'}. Members: `,
      linkTo(names || 'none', members?.event ?? -1),
      listed.length > MOST_MEMBERS ? ` and ${grouped(listed.length - MOST_MEMBERS)} more` : '',
    );
  }
  return [head, ownersTable(run, owners), ...pendingLine(run, states, moment, group)];
}

/**
 * The offsets of a group that belong to an open transaction.
 * @param {Run} run @param {States} states @param {number} moment @param {number} group
 */
function pendingLine(run, states, moment, group) {
  if (!run.about.state.transactional_ids.length) return [];
  const pending = run.about.state.partitions.flatMap(({ name }, partition) => {
    const known = states.at(moment, 'pending', { group, partition });
    return known ? [' ', linkTo(`${name} @${known.value}`, known.event)] : [];
  });
  return pending.length ? [element('p', {}, 'Pending, until their transaction ends:', ...pending)] : [];
}

/**
 * The partitions that each consumer of a group believes it owns.
 * @param {Run} run @param {States} states @param {number} moment @param {number} group
 */
function ownersAt(run, states, moment, group) {
  return run.lanes.flatMap((lane, nth) => {
    if (lane.role !== 'client') return [];
    const member = states.at(moment, 'member', { lane: nth });
    const [of, generation] = String(member?.value ?? '')
      .split(' ')
      .map(Number);
    if (!member || of !== group) return [];
    const owns = states.at(moment, 'owns', { lane: nth });
    const partitions = String(owns?.value ?? '')
      .split(' ')
      .filter(Boolean)
      .map(Number);
    return [{ lane: nth, generation, partitions, event: owns?.event ?? -1 }];
  });
}

/** @param {Run} run @param {{ lane: number, generation: number, partitions: number[], event: number }[]} owners */
function ownersTable(run, owners) {
  const { partitions } = run.about.state;
  const owned = new Set(owners.flatMap(owner => owner.partitions));
  // Other partitions of the same topics have no owner.
  const topics = new Set([...owned].map(nth => partitions[nth].name.replace(/-\d+$/, '')));
  const all = partitions
    .map((_, nth) => nth)
    .filter(nth => owned.has(nth) || topics.has(partitions[nth].name.replace(/-\d+$/, '')));
  all.sort((a, b) => byNameOrder(partitions[a].name, partitions[b].name));
  const by = (/** @type {number} */ nth) => owners.filter(owner => owner.partitions.includes(nth));
  const shown = all.length > MOST_PARTITIONS ? all.filter(nth => by(nth).length !== 1) : all;
  const rows = shown.map(nth => {
    const these = by(nth);
    const names = these.flatMap(({ lane, generation, event }) => [
      linkTo(run.lanes[lane].name, event),
      ` generation ${generation}  `,
    ]);
    const twice = these.length > 1;
    return element(
      'tr',
      { class: twice ? 'disagree' : '' },
      element('th', { scope: 'row' }, partitions[nth].name),
      element('td', {}, ...names, these.length ? '' : 'no owner', twice ? '✗ two owners' : ''),
    );
  });
  const rest = all.length - shown.length;
  const table = element('table', {}, element('tbody', {}, ...rows));
  if (rest) table.append(element('caption', {}, `${grouped(rest)} more partitions have one owner each`));
  return table;
}
