'use strict';
// Starts the page.

async function start() {
  const isPair = document.getElementById('data-b') !== null;
  const run = await readRun();
  const other = isPair ? await readRun('data-b') : null;
  const difference = isPair ? /** @type {Difference} */ ((await readPacked('difference-data')).about) : null;
  // The canvases take their sizes from the page.
  byId('view').hidden = false;
  byId('view').classList.toggle('two', isPair);
  return new Page(other ? [new Side(run, 'A'), new Side(other, 'B')] : [new Side(run)], difference);
}

followTheme();
start()
  .then(page => {
    page.begin();
    Object.assign(window, { trial: page });
    // For measurements: tests/browser/speed.
    requestAnimationFrame(() => setTimeout(() => performance.mark('shown')));
  })
  .catch(error => {
    byId('view').hidden = true;
    byId('notes').replaceChildren(
      element('li', { class: 'bad' }, error instanceof Error ? error.message : String(error)),
    );
  });
