'use strict';
// What a tap on a node of the picture offers, and the outcome of a run in a few words.

/** The tools of the menu, and what it calls them. @type {[string, string, string][]} */
const TAP_TOOLS = [
  ['crash', 'Crash', 'the process dies for 3 s; its data stays'],
  ['power', 'Cut the power', 'for 3 s; what is not on the disk yet is gone'],
  ['cut', 'Isolate it', 'a network partition for 3 s; it keeps running'],
  ['pause', 'Freeze', 'it stands still for 2 s'],
  ['disk', 'Destroy the disk', 'it comes back with nothing'],
];

/**
 * The menu of a node. Each entry adds a fault at the moment of the picture, and the run goes on from there.
 * @param {Versions} versions @param {ClusterPicture} picture @param {string} name
 * @param {(tool: string, at: number) => string | null} apply adds the fault; returns why that is impossible
 * @returns {NodeAction[]}
 */
function tapActions(versions, picture, name, apply) {
  const isClient = picture.reel?.film.nodes.find(node => node.name === name)?.role === 'client';
  const tools = TAP_TOOLS.filter(([tool]) => !isClient || !['power', 'disk'].includes(tool));
  return tools.map(([tool, text, hint]) => {
    const run = () => {
      // The moment that is shown must be the same in the new run.
      versions.refused = apply(tool, Math.floor(picture.time / 1000 + 1) * 1000);
      if (versions.refused) return versions.tell();
      versions.afterRun(() => picture.play(true));
    };
    return { text, hint, run };
  });
}

/** `3 lost, max latency 1.8 s`. @param {ShownRun} run */
function outcomeOf(run) {
  const lost = lostRecords(run);
  const parts = [lost ? `${grouped(lost)} lost` : 'none lost', `max latency ${(run.longest_wait / 1e6).toFixed(1)} s`];
  if (run.violations.length) parts.push('a check fails');
  return parts.join(', ');
}

/** The outcome before a change and after it, in one line. @param {ShownRun} now @param {ShownRun | null} before */
function outcomeLine(now, before) {
  const side = (/** @type {string} */ when, /** @type {ShownRun} */ run) =>
    element('span', { class: run === now ? 'now' : '' }, element('small', {}, when), element('strong', { class: lostRecords(run) ? 'bad' : '' }, outcomeOf(run)));
  return element('p', { class: 'outcome' }, ...(before ? [side('before', before), element('span', { 'aria-hidden': 'true' }, '→')] : []), side('this run', now));
}

/** A question with a button for each answer. @param {string} ask @param {string[]} choices @param {(nth: number) => void} chosen */
function guessButtons(ask, choices, chosen) {
  const buttons = choices.map((text, nth) => {
    const button = element('button', { class: 'guess' }, text);
    button.addEventListener('click', () => chosen(nth));
    return button;
  });
  return [element('p', { class: 'spoken' }, ask), element('div', { class: 'guesses' }, ...buttons)];
}
