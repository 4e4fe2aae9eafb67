// What the site of the lessons promises, opened from a disk.
//
// SIMULATOR names the simulator for browsers. tests/browser/run says how to build it.

import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';

import { Chromium } from './chromium.mjs';
import { Results, root } from './pages.mjs';
import { READY, changed, digest, drag, fill, placeOf } from './studio.mjs';

const simulator = process.env.SIMULATOR ?? '';
const results = new Results();
const site = join(results.path, 'site');
let browser;

before(async () => {
  browser = await Chromium.start();
  const words = simulator ? ['--simulator', simulator] : [];
  const { status, stderr } = results.trial('lessons', '--site', site, ...words);
  assert.equal(status, 0, stderr);
});
after(async () => {
  await browser?.stop();
  results.remove();
});

const pages = () => readdirSync(site).filter(name => /^\d\d-.*\.html$/.test(name));
const onlyFiles = tab => assert.deepEqual(tab.requests.filter(url => !/^(file|blob):/.test(url)), []);

/** Goes through a lesson in its page. Returns what was seen at each step, and the digest of each run. */
const walk = `(() => {
  const next = () => document.getElementById('next').click();
  const digest = () => document.getElementById('digest').textContent;
  const steps = studio.setup.lesson.steps.map(() => {
    next();
    const event = document.querySelector('#step .event');
    return { at: studio.scale.moment, event: event.textContent, missing: event.matches('.bad') };
  });
  next();
  const answer = document.getElementById('answer').open;
  next();
  const own = digest();
  const variants = [...document.querySelectorAll('.variant')].map((_, nth) => {
    document.querySelectorAll('.variant')[nth].click();
    return digest();
  });
  return { steps, answer, isEnd: document.getElementById('next').disabled, own, variants };
})()`;

test('each lesson goes through its steps to the end, each at its moment', async () => {
  assert.equal(pages().length, 20);
  for (const name of pages()) {
    const tab = await browser.open(join(site, name), { ready: READY });
    const { steps, answer, isEnd, own, variants } = await tab.value(walk);
    let last = 1;
    for (const { at, event, missing } of steps) {
      assert.ok(!missing && at >= last, `${name}: ${event}`);
      last = at;
    }
    assert.ok(steps.length > 2 && isEnd, name);
    assert.equal(answer, false, `${name} hides the answer at first`);
    assert.ok(variants.length > 1 && !variants.includes(own), `${name}: ${own} ${variants}`);
    assert.deepEqual(tab.complaints, [], name);
    onlyFiles(tab);
  }
});

test('the recorded run is the one of trial run', async () => {
  const tab = await browser.open(join(site, '06-acks-1-and-acks-all.html'), { ready: READY });
  const { stdout } = results.trial('run', 'lessons/06-acks-1-and-acks-all', '--no-progress');
  assert.match(stdout, new RegExp(`trace ${await tab.value('studio.versions.run.digest')}`));
});

test('the reader changes the run, and the cluster runs in the browser', { skip: !simulator && 'SIMULATOR is not set' }, async () => {
  const tab = await browser.open(join(site, '04-a-leader-dies.html'), { ready: READY });
  const first = await tab.value('studio.versions.run.digest');
  await tab.value('studio.steps.go(studio.steps.count - 1)');
  await tab.until('Boolean(studio.change.forms)');
  await changed(tab, async () => drag(tab, await placeOf(tab, '[data-fault="crash"]', 0.3), 60));
  const text = await tab.value('studio.versions.current.answer.text');
  const file = join(results.path, 'changed.scenario.json');
  writeFileSync(file, text);
  const { stdout } = results.trial('run', file, '--no-progress');
  assert.notEqual(await digest(tab), first);
  assert.match(stdout, new RegExp(`trace ${await digest(tab)}`), 'trial run has the same trace');
  await tab.value('studio.change.choose("crash")');
  await changed(tab, () => fill(tab, 'faults/0/for', 'long'));
  assert.match(await tab.value('document.getElementById("problems").textContent'), /long/);
  await changed(tab, () => tab.press('u'));
  await changed(tab, () => tab.press('u'));
  assert.equal(await digest(tab), first);
  assert.deepEqual(tab.complaints, []);
  onlyFiles(tab);
});

test('without the simulator the pages say how to change the run', async () => {
  const ships = existsSync(join(site, 'simulator.js'));
  // The program also brings a simulator that was built before it.
  if (simulator || ships) return assert.ok(ships);
  const tab = await browser.open(join(site, '01-topics-and-partitions.html'), { ready: READY });
  await tab.value('studio.steps.go(studio.steps.count - 1)');
  assert.match(await tab.value('document.getElementById("change").textContent'), /trial studio lessons\/01-/);
  assert.deepEqual(tab.complaints, []);
});

test('the list of lessons leads to every page', async () => {
  const tab = await browser.open(join(site, 'index.html'));
  const links = await tab.value('[...document.links].map(link => link.getAttribute("href"))');
  assert.deepEqual(links, pages());
  assert.ok(await tab.value('getComputedStyle(document.body).margin === "0px"'), 'the style is there');
  assert.deepEqual(tab.complaints, []);
  onlyFiles(tab);
});

test('a directory with other files is left alone', () => {
  const other = join(results.path, 'other');
  mkdirSync(other);
  writeFileSync(join(other, 'index.html'), 'mine');
  const { status, stderr } = results.trial('lessons', '--site', other);
  assert.equal(status, 2);
  assert.match(stderr, /has other files/);
  assert.equal(readFileSync(join(other, 'index.html'), 'utf8'), 'mine');
  const wrong = results.trial('lessons', '--site', join(results.path, 'new'), '--simulator', join(root, 'LICENSE'));
  assert.equal(wrong.status, 2);
  assert.match(wrong.stderr, /not a WebAssembly file/);
  assert.ok(!existsSync(join(results.path, 'new')));
});
