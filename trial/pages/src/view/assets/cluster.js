'use strict';
// Shows the controllers' quorum or ZooKeeper, the brokers and their threads at a moment.

/** @param {Run} run @param {States} states @param {View} view */
function clusterAt(run, states, { moment }) {
  const hasRacks = run.lanes.some(({ rack }) => rack);
  const rows = run.lanes.flatMap((lane, nth) => {
    if (lane.role !== 'controller' && lane.role !== 'broker') return [];
    const at = (/** @type {string} */ fact) => states.at(moment, fact, { lane: nth });
    const process = at('process');
    const cells = lane.role === 'controller' ? ofController(at) : ofBroker(at);
    const down = process === null || process.value !== 'up';
    const state = down ? [linkTo(process?.value ?? 'not started', process?.event ?? -1)] : cells;
    return [
      element(
        'tr',
        { class: down ? 'off' : '' },
        element('th', { scope: 'row' }, lane.name),
        ...(hasRacks ? [element('td', {}, rackText(lane))] : []),
        element('td', {}, ...state),
      ),
    ];
  });
  return element('table', {}, element('tbody', {}, ...rows));
}

/** The rack of a broker in words; empty if it has none. @param {Lane} lane */
const rackText = ({ rack }) => (rack ? `rack ${rack.name}${rack.known ? '' : ', not in broker.rack'}` : '');

/** @param {(fact: string) => Known<any> | null} at */
function ofController(at) {
  const [role, epoch, leader] = ['quorum_role', 'quorum_epoch', 'quorum_leader'].map(at);
  if (!role) return ['starting'];
  const active = role.value === 'active';
  const words = active ? 'active controller' : role.value;
  const follows = role.value === 'follower' && leader ? ` of ${leader.value}` : '';
  return [
    linkTo(words, role.event, active ? 'strong' : ''),
    `${follows}, quorum epoch `,
    linkTo(String(epoch?.value ?? 0), epoch?.event ?? -1),
  ];
}

/** @param {(fact: string) => Known<any> | null} at */
function ofBroker(at) {
  const [state, registration, role] = ['broker_state', 'registration', 'quorum_role'].map(at);
  const fenced = registration?.value === 'fenced';
  return [
    linkTo(state?.value ?? 'starting', state?.event ?? -1),
    ', ',
    linkTo(registration?.value ?? 'not registered', registration?.event ?? -1, fenced ? 'strong' : ''),
    ...(role?.value ? [', ', linkTo('controller', role.event, 'strong')] : []),
  ];
}

/** So many requests of a queue, or of the handlers, are named. */
const MOST_REQUESTS = 6;

/** The table of the threads at a moment. @param {Run} run @param {View} view @returns {HTMLElement[]} */
function threadsAt(run, view) {
  if (!run.servers.length) return [];
  /** @type {(count: string, isFull: boolean, requests: Served[]) => HTMLElement} */
  const cell = (count, isFull, requests) => {
    const named = requests
      .slice(0, MOST_REQUESTS)
      .flatMap(({ api, sender, event }, nth) => [nth ? ', ' : ': ', linkTo(`${api} of ${run.lanes[sender].name}`, event)]);
    const more = requests.length > MOST_REQUESTS ? ` and ${grouped(requests.length - MOST_NAMED)} more` : '';
    return element('td', {}, element('span', { class: isFull ? 'strong disagree' : '' }, count), ...named, more);
  };
  const rows = run.servers.map(server => {
    const { handlers, queue } = threadsOf(server, view.time());
    const { threads, lane } = server;
    const waiting = Math.min(queue.length, threads.queued);
    return element(
      'tr',
      {},
      element('th', { scope: 'row' }, run.lanes[lane].name),
      cell(`${handlers.length} of ${threads.handlers}`, handlers.length >= threads.handlers, handlers),
      cell(`${grouped(waiting)} of ${grouped(threads.queued)}`, waiting >= threads.queued, queue),
    );
  });
  const table = element('table', {}, tableHead(['', 'busy handlers', 'in the queue']), element('tbody', {}, ...rows));
  const legend = 'Only requests that got a response count: not those with acks=0, nor those whose sender timed out first.';
  return [element('h3', {}, 'Request handlers and queues'), table, element('p', { class: 'legend' }, legend)];
}
