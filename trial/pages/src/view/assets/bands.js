'use strict';
// The state of each node over time, as bands for its lane.

/** @typedef {'leader' | 'follower' | 'candidate' | 'member' | 'paused' | 'down' | 'plain'} BandKind */
/** A state from one time to another. @typedef {{ from: number, to: number, kind: BandKind, label: string }} Band */

/**
 * The bands of all lanes. Brokers show their role in one partition.
 * @param {Run} run
 * @param {States} states
 * @param {number} partition
 */
function bandsOf(run, states, partition) {
  return run.lanes.map((lane, nth) => {
    if (lane.role === 'outside') return [];
    const of = { lane: nth };
    const facts = { process: states.history('process', of) };
    if (lane.role === 'controller') {
      return bandsFrom(run, {
        ...facts,
        role: states.history('quorum_role', of),
        epoch: states.history('quorum_epoch', of),
      });
    }
    if (lane.role === 'client') {
      return bandsFrom(run, {
        ...facts,
        owns: states.history('owns', of),
        transaction: states.history('transaction', of),
        phase: states.history('transaction_phase', of),
      });
    }
    const there = { lane: nth, partition };
    return bandsFrom(run, {
      ...facts,
      role: states.history('role', there),
      epoch: states.history('epoch', there),
      registration: states.history('registration', of),
      controls: states.history('quorum_role', of),
    });
  });
}

/** @param {Run} run @param {Record<string, Known<any>[]>} facts @returns {Band[]} */
function bandsFrom(run, facts) {
  const changes = Object.entries(facts).flatMap(([fact, values]) => values.map(known => ({ fact, ...known })));
  changes.sort((a, b) => a.event - b.event);
  /** @type {Record<string, any>} */
  const now = {};
  /** @type {Band[]} */
  const bands = [];
  changes.forEach(({ fact, value, event }, nth) => {
    now[fact] = value;
    // An event may change several values.
    if (changes[nth + 1]?.event === event) return;
    const [kind, label] = stateOf(run, now);
    const last = bands.at(-1);
    if (last && last.kind === kind && last.label === label) return;
    const from = event < 0 ? 0 : run.times[event];
    if (last) last.to = from;
    bands.push({ from, to: run.end * 1.02, kind, label });
  });
  return bands;
}

/** @param {Run} run @param {Record<string, any>} now @returns {[BandKind, string]} */
function stateOf(run, { process, role, epoch, registration, controls, owns, transaction, phase }) {
  if (process === 'down') return ['down', 'down'];
  if (process === 'paused') return ['paused', 'paused'];
  const remarks = (registration === 'fenced' ? ', fenced' : '') + (controls ? ', controller' : '');
  if (role === 'leader' || role === 'active') {
    return ['leader', `${role === 'active' ? 'active controller' : 'leader'}, epoch ${epoch ?? 0}${remarks}`];
  }
  if (role === 'candidate' || role === 'prospective' || role === 'looking') return ['candidate', `${role}, epoch ${epoch ?? 0}`];
  if (role) return ['follower', `${role}${remarks}`];
  if (owns) {
    const names = String(owns)
      .split(' ')
      .map(nth => run.about.state.partitions[Number(nth)].name);
    return ['member', `owns ${names.join(' ')}`];
  }
  if (phase === 'open') return ['member', `transaction ${transaction}`];
  return ['plain', registration === 'fenced' ? 'fenced' : ''];
}
