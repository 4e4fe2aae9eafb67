'use strict';
// Shows what Kafka's own metrics would say at a moment, and one second before.

/** Values by node and metric. @typedef {Map<number, Record<string, number>>} Metrics */

/** The metrics of each partition. The others are those of a node. */
const PARTITION = 'kafka.cluster:type=Partition';
/** One second, in microseconds. */
const BEFORE = 1e6;

/**
 * The metrics of the newest active controller. Their names are those below `kafka.controller:type=KafkaController`.
 * @param {Run} run
 * @param {States} states
 * @param {number} moment
 * @returns {Metrics}
 */
function controllerMetrics(run, states, moment) {
  const lanes = run.lanes.map((_, lane) => lane);
  const at = (/** @type {string} */ fact, /** @type {number} */ lane) => states.at(moment, fact, { lane })?.value;
  const active = lanes.filter(lane => at('quorum_role', lane) === 'active');
  active.sort((a, b) => at('quorum_epoch', b) - at('quorum_epoch', a));
  const brokers = lanes.filter(lane => run.lanes[lane].role === 'broker' && at('registration', lane));
  const fenced = brokers.filter(lane => at('registration', lane) === 'fenced').length;
  if (!active.length) return new Map();
  const [lane] = active;
  const leaders = run.about.state.partitions.map(
    (_, partition) => states.at(moment, 'leader', { lane, partition })?.value,
  );
  const values = {
    ActiveControllerCount: active.length,
    ActiveBrokerCount: brokers.length - fenced,
    FencedBrokerCount: fenced,
    GlobalPartitionCount: leaders.filter(leader => leader !== undefined).length,
    OfflinePartitionsCount: leaders.filter(leader => leader === 'none').length,
  };
  return new Map([[lane, values]]);
}

/**
 * The metrics of each broker that runs. `MessagesInPerSec` counts the records of the last second.
 * @param {Run} run
 * @param {States} states
 * @param {number} moment
 * @returns {Metrics}
 */
function brokerMetrics(run, states, moment) {
  const earlier = momentBefore(run, moment);
  /** @type {Metrics} */
  const metrics = new Map();
  run.lanes.forEach(({ role }, lane) => {
    if (role !== 'broker' || states.at(moment, 'process', { lane })?.value !== 'up') return;
    const values = { PartitionCount: 0, LeaderCount: 0, UnderReplicatedPartitions: 0, MessagesInPerSec: 0 };
    states.partitionsOf('role', lane).forEach(partition => {
      const { name } = run.about.state.partitions[partition];
      const at = (/** @type {string} */ fact, then = moment) => states.at(then, fact, { lane, partition })?.value;
      if (name === '__cluster_metadata-0' || !at('role')) return;
      values.PartitionCount++;
      if (at('role') !== 'leader') return;
      values.LeaderCount++;
      const members = at('isr')?.split(',').length ?? 0;
      if (members < replicasOf(run, states, moment, partition)) values.UnderReplicatedPartitions++;
      if (at('role', earlier) === 'leader') values.MessagesInPerSec += at('end') - at('end', earlier);
    });
    metrics.set(lane, values);
  });
  return metrics;
}

/**
 * How many replicas a partition has: the largest number that a controller knows.
 * @param {Run} run
 * @param {States} states
 * @param {number} moment
 * @param {number} partition
 */
function replicasOf(run, states, moment, partition) {
  const told = run.lanes.map(({ role }, lane) =>
    role === 'controller' ? (states.at(moment, 'replicas', { lane, partition })?.value ?? 0) : 0,
  );
  return Math.max(0, ...told);
}

/**
 * How far each consumer is behind the high watermark, in its slowest partition.
 * @param {Run} run
 * @param {States} states
 * @param {number} moment
 * @returns {Metrics}
 */
function consumerMetrics(run, states, moment) {
  /** @type {Metrics} */
  const metrics = new Map();
  run.lanes.forEach(({ role }, lane) => {
    if (role !== 'client' || states.at(moment, 'process', { lane })?.value !== 'up') return;
    const lags = states.partitionsOf('position', lane).flatMap(partition => {
      const position = states.at(moment, 'position', { lane, partition });
      const committed = states.at(moment, 'committed_to', { partition });
      if (!position || !committed || !reads(states, moment, lane, partition)) return [];
      const next = nextRead(states, partition, moment, position.value, committed.value);
      return [Math.max(0, committed.value - next)];
    });
    if (lags.length) metrics.set(lane, { 'records-lag-max': Math.max(...lags) });
  });
  return metrics;
}

/**
 * How far the last stable offset of each partition with transactions is behind the high watermark.
 * @param {Run} run
 * @param {States} states
 * @param {number} moment
 * @returns {Metrics} by partition
 */
function stableMetrics(run, states, moment) {
  /** @type {Metrics} */
  const metrics = new Map();
  run.lanes.forEach((_, lane) => {
    for (const partition of states.partitionsOf('lso', lane)) {
      const [stable, high] = ['lso', 'hw'].map(fact => states.at(moment, fact, { lane, partition })?.value);
      if (stable === undefined || states.at(moment, 'role', { lane, partition })?.value !== 'leader') continue;
      metrics.set(partition, { LastStableOffsetLag: Math.max(0, (high ?? 0) - stable) });
    }
  });
  return metrics;
}

/**
 * How many transactional ids each coordinator has in each state. Kafka has no metrics for that, but a command.
 * @param {Run} run
 * @param {States} states
 * @param {number} moment
 * @returns {Metrics}
 */
function coordinatorMetrics(run, states, moment) {
  /** @type {Metrics} */
  const metrics = new Map();
  run.about.state.transactional_ids.forEach((_, id) => {
    const state = states.at(moment, 'transaction_state', { id })?.value;
    const coordinator = states.at(moment, 'transaction_coordinator', { id })?.value;
    const lane = run.lanes.findIndex(({ name }) => name === coordinator);
    if (!state || lane < 0) return;
    const none = { Ongoing: 0, PrepareCommit: 0, PrepareAbort: 0, CompleteCommit: 0, CompleteAbort: 0 };
    /** @type {Record<string, number>} */
    const counts = metrics.get(lane) ?? none;
    if (state in counts) counts[state]++;
    metrics.set(lane, counts);
  });
  return metrics;
}

/** The moment one second earlier. @param {Run} run @param {number} moment */
const momentBefore = (run, moment) => (moment < 0 ? -1 : firstFrom(run.times, run.times[moment] - BEFORE) - 1);

/** @param {Run} run @param {States} states @param {View} view @returns {Node[]} */
function metricsAt(run, states, { moment }) {
  const earlier = momentBefore(run, moment);
  /** @type {[string, (run: Run, states: States, moment: number) => Metrics][]} */
  const beans = [
    ['kafka.controller:type=KafkaController', controllerMetrics],
    ['kafka.server:type=ReplicaManager, BrokerTopicMetrics', brokerMetrics],
    ['kafka.consumer:type=consumer-fetch-manager-metrics', consumerMetrics],
    [PARTITION, stableMetrics],
    ['kafka-transactions list: transactional ids in each state', coordinatorMetrics],
  ];
  const tables = beans.flatMap(([bean, measure]) => {
    const now = measure(run, states, moment);
    if (!now.size) return [];
    const { lanes, about } = run;
    const subjects = bean === PARTITION ? about.state.partitions : lanes;
    return [element('h3', {}, bean), metricsTable(subjects, now, measure(run, states, earlier))];
  });
  return [element('p', {}, 'Now. What was different one second before stands in front of the arrow.'), ...tables];
}

/** @param {{ name: string }[]} subjects what has the metrics @param {Metrics} now @param {Metrics} before */
function metricsTable(subjects, now, before) {
  const names = Object.keys([...now.values()][0]);
  const cell = (/** @type {number} */ lane, /** @type {string} */ name) => {
    const [was, is] = [before.get(lane)?.[name], now.get(lane)?.[name] ?? 0];
    const changed = was !== undefined && was !== is;
    const text = changed ? `${grouped(was)} → ${grouped(is)}` : grouped(is);
    return element('td', { class: changed ? 'strong' : '' }, text);
  };
  const row = (/** @type {string} */ name, /** @type {Node[]} */ cells) =>
    element('tr', {}, element('th', { scope: 'row' }, name), ...cells);
  if (now.size === 1 && names.length > 1) {
    const [lane] = now.keys();
    return element('table', {}, element('tbody', {}, ...names.map(name => row(name, [cell(lane, name)]))));
  }
  const rows = [...now.keys()].map(lane =>
    row(
      subjects[lane].name,
      names.map(name => cell(lane, name)),
    ),
  );
  return element('table', {}, tableHead(['', ...names]), element('tbody', {}, ...rows));
}
