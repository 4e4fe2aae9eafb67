// An election in the picture: its timers and messages are those of the run, and slow enough to follow.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';

import { Chromium } from './chromium.mjs';
import { Results } from './pages.mjs';
import { SCREENS, WRITTEN, shown, unreadable } from './steps.mjs';
import { Studio } from './studio.mjs';

const results = new Results();
let browser, server;
before(async () => {
  browser = await Chromium.start();
  server = await Studio.start(results.path, 'lessons/08-the-controllers-quorum');
});
after(async () => {
  await server?.stop();
  await browser?.stop();
  results.remove();
});

/** Opens the lesson's scenario with other values. @param {Record<string, unknown>} set by their paths @param {object} [look] */
async function open(set, look) {
  const tab = await server.open(browser, { before: WRITTEN, ...look });
  const edits = Object.entries(set).map(([path, value]) => ({ path: path.split('/'), value: JSON.stringify(value) }));
  if (edits.length) await tab.value(`studio.versions.change(${JSON.stringify(edits)}, 'changed')`);
  assert.equal(await tab.value('studio.versions.current.answer.explained'), '');
  return tab;
}

/** What is drawn at a moment. @param {any} tab @param {number} time @returns {Promise<Record<string, string[]>>} */
async function shownAt(tab, time) {
  await tab.value(`studio.picture.go(${time})`);
  return shown(tab);
}

/** When the first server takes a role after the crash, and its name. @param {any} tab @param {string} role */
const first = (tab, role) => tab.value(`(({ reel }) => reel.facts.filter(row => row[0] > 3e6 && row[3] === '${role}').map(row => [row[0], reel.nameOf(row[2])])[0])(studio.picture)`);

test('a timer has the length of its setting, and ends when its controller acts', async () => {
  const tab = await open({ 'topology/controller_config/controller.quorum.fetch.timeout.ms': 3000 });
  const [at, name] = await first(tab, 'Prospective');
  for (const [left, words] of [[2.9e6, '2.9 s'], [1e6, '1.0 s'], [100, '0.1 ms']]) {
    assert.ok((await shownAt(tab, at - left))[name].includes(`fetch timeout ${words}`), words);
  }
  assert.match(String((await shownAt(tab, at))[name]), /election timeout [12]\.\d s/);
  assert.match(String(Object.values(await shownAt(tab, 2.9e6))), /active, epoch 1,check quorum 4\.\d s/);
});

test('each message of the election stays in sight for a second, and reduced motion stops at each', async () => {
  const tab = await open({});
  const [begins] = await first(tab, 'Prospective');
  const [from, refused, to] = [begins - 1_700, begins + 1_300, begins + 18_300];
  const secondsInSight = `(({ picture }) => {
    const seconds = {};
    for (picture.go(${from}); picture.time < ${to}; picture.advance(0.2)) {
      picture.draw(0);
      for (const [way, words] of picture.shown) {
        const key = way.replaceAll('controller-', '') + ' ' + [...words];
        if (/^[12] to [12]/.test(key)) seconds[key] = (seconds[key] ?? 0) + 0.2;
      }
    }
    return seconds;
  })(studio)`;
  const votes = ['1 to 2 pre-vote?', '2 to 1 no', '2 to 1 pre-vote?', '1 to 2 yes', '2 to 1 vote?'];
  const seconds = await tab.value(secondsInSight);
  assert.deepEqual(Object.keys(seconds), [...votes, '2 to 1 I lead']);
  assert.ok(Object.values(seconds).every(it => it >= 1), JSON.stringify(seconds));
  await tab.value(`studio.picture.go(${from}); studio.picture.go(${refused}, true)`);
  await tab.until('studio.picture.shown.get("controller-2 to controller-1")?.has("no")');
  await tab.until(`studio.picture.drawn === ${refused}`);
  await tab.ask('Emulation.setEmulatedMedia', { features: [{ name: 'prefers-reduced-motion', value: 'reduce' }] });
  assert.deepEqual(Object.keys(await tab.value(secondsInSight)), votes);
  assert.deepEqual(tab.complaints, []);
});

test('five controllers fit a phone, and each diamond has the number of its node', async () => {
  const tab = await open({ 'topology/controllers': 5 }, SCREENS.phone);
  await shownAt(tab, 2.9e6);
  const written = await tab.value('studio.picture.parts.canvas.written.map(it => it.text)');
  for (const nth of [1, 2, 3, 4, 5]) assert.equal(written[written.indexOf(`controller-${nth}`) - 1], String(nth));
  await shownAt(tab, (await first(tab, 'Leader'))[0] + 100_000);
  assert.deepEqual(await unreadable(tab), []);
});

test('the servers of ZooKeeper send votes, and wait for a better one', async () => {
  const tab = await open({ 'topology/coordination': 'zookeeper', 'faults/0/do/crash/node': 'zookeeper:leader' });
  const [at, name] = await first(tab, 'Looking');
  assert.match(String(Object.values(await shownAt(tab, at))), new RegExp(`for server ${name.at(-1)}`));
  assert.match(String(Object.values(await shownAt(tab, at + 100_000))), /decides in 0\.1 s/);
});
