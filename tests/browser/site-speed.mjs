// Measures the site of the lessons: what a visit loads, and how long the reader waits. The processor is slowed four times.
// Chromium slows only the page, not its workers, so the simulator is unpacked and run in the page here.
//
//   trial lessons --site DIR && node tests/browser/site-speed.mjs DIR

import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { gzipSync } from 'node:zlib';

import { Chromium } from './chromium.mjs';
import { READY } from './studio.mjs';

const [site] = process.argv.slice(2);
const megabytes = files => `${(files.reduce((sum, file) => sum + gzipSync(readFileSync(join(site, file))).length, 0) / 1e6).toFixed(2)} MB`;
const shared = ['studio.css', 'studio.js', 'simulator.js'];
const lessons = readdirSync(site).filter(name => /^\d/.test(name));
const largest = lessons.map(name => megabytes([name, 'forms.js', ...shared])).sort().at(-1);
console.log(`compressed: the start page with the simulator ${megabytes(['index.html', ...shared])}, a lesson at most ${largest}, all files ${megabytes(readdirSync(site))}`);

const browser = await Chromium.start();
const quiet = `Object.defineProperty(globalThis, 'studio', { configurable: true, set(page) {
  page.versions.engine.prepare = () => {};
  Object.defineProperty(globalThis, 'studio', { value: page });
} })`;
const tab = await browser.open(join(site, 'studio.css'), { width: 390, height: 844, before: quiet });
await tab.ask('Emulation.setCPUThrottlingRate', { rate: 4 });
await tab.ask('Page.navigate', { url: pathToFileURL(join(site, 'index.html')).href });
await tab.until(READY);
const [picture, ...runs] = await tab.value(`(async () => {
  const times = [performance.getEntriesByName('picture')[0].startTime];
  studio.picture.play(false);
  const { instance } = await WebAssembly.instantiate(unpackSimulator(await loadBeside('simulator.js', 'trialSimulator')));
  const { memory, input, run, output } = instance.exports;
  for (const { scenario } of studio.setup.variants.slice(0, 2)) {
    const began = times.length > 1 ? performance.now() : 0;
    const request = new TextEncoder().encode(JSON.stringify({ run: { text: scenario } }));
    const at = input(request.length);
    new Uint8Array(memory.buffer, at, request.length).set(request);
    const length = run();
    const answer = JSON.parse(new TextDecoder().decode(new Uint8Array(memory.buffer, output(), length)));
    studio.versions.add({ answer, what: '', took: 0, origin: '' });
    times.push(performance.now() - began);
  }
  return times.map(Math.round);
})()`);
console.log(`after the page was asked for: first picture ${picture} ms, first live run ${runs[0]} ms; each further run ${runs[1]} ms`);
await browser.stop();
