'use strict';
// The keys, and the list of them.

/**
 * @typedef {{ keys: string[], shown: string, does: string, run: () => void }} Key
 */

/** Runs the action of a pressed key. Keys with Ctrl, Alt or Meta belong to the browser. @param {Key[]} keys */
function listen(keys) {
  const actions = new Map(keys.flatMap(key => key.keys.map(name => /** @type {[string, Key]} */ ([name, key]))));
  document.addEventListener('keydown', event => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const target = /** @type {HTMLElement} */ (event.target);
    if (target.closest('input, select, textarea, dialog')) return;
    // Space and Enter press the focused button.
    if (target.closest('button, summary') && (event.key === ' ' || event.key === 'Enter')) return;
    const key = actions.get(event.key);
    if (!key) return;
    event.preventDefault();
    key.run();
  });
}

/**
 * Lists the keys, and the signs of the landmarks that the runs have.
 * @param {Key[]} keys
 * @param {Side[]} sides
 */
function showKeys(keys, sides) {
  const dialog = /** @type {HTMLDialogElement} */ (byId('keys'));
  const row = (/** @type {string} */ sign, /** @type {string} */ text) =>
    element('tr', {}, element('th', { scope: 'row' }, element('kbd', {}, sign)), element('td', {}, text));
  const kinds = new Map(sides.flatMap(({ run }) => run.about.events.kinds));
  const signs = [...kinds].flatMap(([kind, about]) => (SIGNS[kind] ? [row(SIGNS[kind], about)] : []));
  const close = element('button', {}, 'Close');
  close.addEventListener('click', () => dialog.close());
  const table = (/** @type {Node[]} */ rows) => element('table', {}, element('tbody', {}, ...rows));
  const mouse =
    'The wheel zooms, dragging moves, a click chooses an event. Shift and dragging in the overview chooses a span.';
  const lists = element(
    'div',
    {},
    element('h2', { id: 'keys-title' }, 'Keys'),
    table(keys.map(({ shown, does }) => row(shown, does))),
    element('h2', {}, 'Mouse'),
    element('p', {}, mouse),
    element('h2', {}, 'Signs'),
    table([...signs, row('◆', 'Another event that changes much.')]),
  );
  dialog.replaceChildren(close, lists);
  dialog.showModal();
}
