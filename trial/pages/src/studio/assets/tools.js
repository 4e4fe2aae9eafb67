'use strict';
// What a click on a node or rack does: it adds a fault at that moment.

/** @typedef {{ name: string, about: string, act: (node: string) => any, lasts: string }} Tool */
/** @type {Record<string, Tool>} */
const TOOLS = {
  crash: { name: 'crash', about: 'The process is killed, and starts again after 3 s', act: node => ({ crash: { node } }), lasts: '3s' },
  power: {
    name: 'lose its power',
    about: 'The machine loses its power, and data that was not flushed may be lost',
    act: node => ({ crash: { node, lose_unsynced: true } }),
    lasts: '3s',
  },
  pause: {
    name: 'pause',
    about: 'The process stands still for 2 s, as in a long garbage collection',
    act: node => ({ pause: { node } }),
    lasts: '2s',
  },
  shutdown: { name: 'shut down', about: 'A controlled shutdown, and a start 3 s later', act: node => ({ shutdown: { node } }), lasts: '3s' },
  cut: {
    name: 'be isolated',
    about: 'No messages between the node and all others for 3 s',
    act: node => ({ network_partition: { sides: [[node], ['rest']] } }),
    lasts: '3s',
  },
  disk: { name: 'lose its disk', about: 'The process dies and starts again with an empty disk', act: node => ({ lose_disk: { node } }), lasts: '3s' },
  slow: {
    name: 'be slow',
    about: 'For 3 s, each message and each response of its disk reaches the node 200 ms later',
    act: node => ({ slow_node: { node, by: '200ms' } }),
    lasts: '3s',
  },
};

/** A name that no fault has yet. @param {Versions} versions @param {string} wanted */
function freshId(versions, wanted) {
  const known = new Set(versions.current.faults.map(fault => fault?.id));
  let id = wanted;
  for (let nth = 2; known.has(id); nth++) id = `${wanted}-${nth}`;
  return id;
}

/** Adds a fault behind the others. @param {Versions} versions @param {object} fault @param {number} [removed] how many go first @returns {Edit} */
const addedFault = (versions, fault, removed = 0) => ({ path: ['faults', String(versions.current.faults.length - removed)], value: JSON.stringify(fault) });

/** What a selector for a row is: the leader of a partition, or the rack or node. @param {Track} track */
const selectorOf = track => (track.role === 'partition' ? `leader:${track.name}` : track.name);

/**
 * Adds the fault of a tool. Returns why that is impossible, or null.
 * @param {Versions} versions
 * @param {string} tool
 * @param {string} name of the row
 * @param {number} at
 * @param {Edit[]} [removed] faults to take out first
 */
function applyTool(versions, tool, name, at, removed = []) {
  const track = versions.run?.tracks.find(it => it.name === name);
  if (!track) return 'Choose a row of a partition, rack or node.';
  const chaos = versions.run?.settle_began;
  if (chaos && at >= chaos) return `Faults happen before ${timeText(chaos)}. Go back to an earlier moment, or make the chaos phase longer.`;
  const { act, lasts, name: does } = TOOLS[tool];
  const node = selectorOf(track);
  const id = freshId(versions, `${tool}-${track.name}`.replace(/[^A-Za-z0-9_.-]/g, '-'));
  const step = 1000;
  const fault = { id, when: { at: spanText(Math.round(at / step) * step) }, do: act(node), for: lasts };
  const added = `${node} will ${does} at ${timeText(at)}`;
  // The same click after a failed run tries that run again.
  const { isAnswered, what } = versions.current;
  if (!isAnswered && what === added) versions.runCurrent();
  else versions.change([...removed, addedFault(versions, fault, removed.length)], added);
  return versions.refused;
}

/** The buttons that choose what a click does. @param {{ tool: string }} chosen @param {boolean} hasRacks @param {() => void} changed */
function toolButtons(chosen, hasRacks, changed) {
  const buttons = Object.entries(TOOLS).map(([key, { name, about }], nth) => {
    const button = element('button', { 'data-tool': key, title: `${about} (${nth + 1})`, 'aria-pressed': String(key === chosen.tool) }, name);
    button.addEventListener('click', () => {
      chosen.tool = key;
      changed();
    });
    return button;
  });
  return [element('span', {}, `Click on a row at a moment. The node${hasRacks ? ', or the whole rack,' : ''} will`), ...buttons];
}
