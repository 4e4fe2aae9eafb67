// Measures how fast pages are made, opened and moved: tests/browser/speed [PAGE.html ...]

import { statSync } from 'node:fs';
import { join } from 'node:path';

import { Chromium } from './chromium.mjs';
import { Results } from './pages.mjs';

const results = new Results();
const browser = await Chromium.start();
const REFERENCE = 'scenarios/bench/reference.scenario.json';

/** The middle of some numbers. */
const median = numbers => numbers.toSorted((a, b) => a - b)[numbers.length >> 1];
const millis = number => `${number.toFixed(1)} ms`;

/** Writes the page of a run, and prints how long that takes. Then measures the page. */
async function make(title, ...words) {
  const file = join(results.path, 'page.html');
  const began = performance.now();
  const { status, stdout, stderr } = results.trial('view', ...words, '--no-open', '--format', 'json', '-o', file);
  if (status !== 0) throw new Error(stderr);
  const made = (performance.now() - began) / 1000;
  const { events } = JSON.parse(stdout);
  console.log(`${title}: ${events.toLocaleString('en')} events`);
  console.log(`  trial view     ${made.toFixed(1)} s, ${(statSync(file).size / 1e6).toFixed(1)} MB`);
  await measure(file);
}

/**
 * The processor seconds that the page has taken: of its main thread, which runs the programs and draws, and of all its
 * threads. Other programs on the machine hardly change them.
 */
async function processorTime(tab) {
  const { metrics } = await tab.ask('Performance.getMetrics');
  return ['TaskDuration', 'ProcessTime'].map(wanted => metrics.find(({ name }) => name === wanted).value);
}

/** Opens a page, moves it, and prints what each takes. */
async function measure(file) {
  const opened = [];
  let tab;
  for (let nth = 0; nth < 5; nth++) {
    tab = await browser.open(file, { ready: 'performance.getEntriesByName("shown").length > 0' });
    await tab.ask('Performance.enable', { timeDomain: 'threadTicks' });
    const [, processor] = await processorTime(tab);
    const shown = await tab.value('performance.getEntriesByName("shown")[0].startTime');
    opened.push([shown, processor * 1000]);
  }
  const [shown, processor] = [0, 1].map(at => median(opened.map(times => times[at])));
  console.log(`  open           ${millis(shown)} to the first picture, ${millis(processor)} of processor time`);
  const heap = await tab.value('performance.memory.usedJSHeapSize / 1e6');
  console.log(`  memory         ${heap.toFixed(0)} MB of JavaScript objects`);
  for (const [name, share] of [
    ['whole run', 1],
    ['1/10', 10],
    ['1/50', 50],
    ['1/500', 500],
  ]) {
    const [before] = await processorTime(tab);
    const waits = await tab.value(`(async () => {
      const { view } = trial;
      const middle = view.end / 2, half = view.end / ${share} / 2;
      view.show(middle - half, middle + half);
      const waits = [];
      let last = await new Promise(requestAnimationFrame);
      for (let nth = 0; nth < 120; nth++) {
        view.pan(nth % 60 < 30 ? 0.02 : -0.02);
        const now = await new Promise(requestAnimationFrame);
        waits.push(now - last);
        last = now;
      }
      return waits;
    })()`);
    const [after] = await processorTime(tab);
    const frame = millis(((after - before) * 1000) / waits.length);
    console.log(
      `  pan ${name.padEnd(10)} ${frame} of processor time a frame, ${millis(median(waits))} between frames`,
    );
  }
}

const pages = process.argv.slice(2);
for (const page of pages) {
  console.log(page);
  await measure(page);
}
if (!pages.length) {
  await make('40 s of the reference scenario', REFERENCE, '--to', '40s');
  await make('the reference scenario', REFERENCE);
}
await browser.stop();
results.remove();
