// The scenes of the picture in `trial view` and in the studio, for runs that no lesson has.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';

import { Chromium } from './chromium.mjs';
import { Results, root } from './pages.mjs';
import { contradiction, shown } from './steps.mjs';
import { Studio, changed } from './studio.mjs';

const results = new Results();
let browser;
before(async () => (browser = await Chromium.start()));
after(async () => {
  await browser?.stop();
  results.remove();
});

const VIEW = 'trial.beside.picture';
const view = (name, scenario, ...set) => browser.open(results.view(name, scenario, ...set.flatMap(it => ['--set', it])), { ready: 'Boolean(window.trial)' });
const offered = tab => tab.value('[...document.querySelector("[aria-label=Scene]").options].map(it => it.value)');
const choose = (tab, scene) => tab.value(`(it => { it.value = '${scene}'; it.dispatchEvent(new Event('change')); })(document.querySelector('[aria-label=Scene]'))`);

async function assertShows(tab, seconds, statements, picture = VIEW) {
  // In `trial view`, each frame moves the picture to the moment of the page.
  if (picture === VIEW) await tab.value(`trial.view.select(trial.steps.eventAt(${seconds * 1e6})); trial.drawNow()`);
  else await tab.value(`${picture}.go(${seconds * 1e6})`);
  const drawn = await shown(tab, picture);
  assert.deepEqual(statements.map(it => contradiction(drawn, it)).filter(Boolean), []);
}

test('a cut link and a slow link are visible in every scene', async () => {
  const faults = [
    { id: 'cut', when: { at: '4s' }, do: { network_partition: { sides: [['broker-3'], ['broker-1']] } }, for: '500ms' },
    { id: 'slow', when: { at: '5s' }, do: { slow_link: { from: 'billing-1', to: 'broker-1', by: '50ms' } }, for: '500ms' },
  ];
  const tab = await view('links', 'lessons/18-two-producers-one-transactional-id', `faults=${JSON.stringify(faults)}`, 'workload.1.processor.count=2', 'topology.request_costs={"others":{"each":"100us"}}');
  assert.deepEqual(await offered(tab), ['replicas', 'topic', 'overview', 'group', 'quorum', 'broker', 'transactions', 'operations']);
  for (const scene of await offered(tab)) {
    await choose(tab, scene);
    await assertShows(tab, 4.2, ['trouble: link cut', 'trouble: broker-3', 'trouble: broker-1']);
    await assertShows(tab, 5.2, ['trouble: link slow', 'trouble: billing-1', 'trouble: !link cut']);
    assert.equal(await tab.value(`${VIEW}.kind.name`), scene);
  }
  assert.deepEqual(tab.complaints, []);
});

test('a disk that fails is seen with its replicas', async () => {
  const tab = await view('disks', 'operators/a-log-directory-fails');
  await choose(tab, 'operations');
  const [at, , node, disk] = await tab.value(`${VIEW}.reel.facts.find(row => row[1] === 'dir.offline')`);
  const broker = await tab.value(`${VIEW}.reel.nameOf(${node})`);
  await assertShows(tab, at / 1e6 - 0.01, [`${broker}: disk 1`, `${broker}: disk 2`, `${broker}: !failed`]);
  await assertShows(tab, at / 1e6 + 0.01, [`${broker}: disk ${disk + 1} failed`]);
});

test('a large group says what the scene leaves out', async () => {
  const tab = await view('large', 'lessons/12-a-group-rebalances', 'topology.topics.0.partitions=30', 'workload.1.consumer.count=12');
  await choose(tab, 'group');
  assert.match(await tab.value('document.querySelector(".foot span").textContent'), /^Not in the picture: 4 members, 22 partitions\./);
});

test('the studio offers the scenes that its run has, and its address keeps the choice', async () => {
  const server = await Studio.start(results.path, 'lessons/12-a-group-rebalances');
  try {
    const tab = await server.open(browser);
    assert.deepEqual(await offered(tab), ['replicas', 'topic', 'overview', 'group', 'quorum', 'operations']);
    assert.equal(await tab.value('studio.picture.kind.name'), 'group', 'a worker crashes');
    await choose(tab, 'replicas');
    await tab.until('location.hash.includes("scene=replicas")');
    await choose(tab, 'group');
    await assertShows(tab, 6, ['worker-2: crashed', 'orders-2: no reader'], 'studio.picture');
    await tab.until('location.hash.includes("scene=group")');
    assert.ok(await tab.value('Boolean(document.querySelector(".target[data-node=worker-3]"))'));
    assert.deepEqual(tab.complaints, []);
  } finally {
    await server.stop();
  }
});

test('the studio opens another scenario on the scene of its fault', async () => {
  const server = await Studio.start(results.path);
  try {
    const tab = await server.open(browser);
    for (const [name, scene, statement] of [
      ['08-the-controllers-quorum', 'quorum', 'controller-3: crashed'],
      ['13-a-member-that-stalls', 'group', 'worker-1: hangs'],
      ['18-two-producers-one-transactional-id', 'transactions', 'billing-1: paused'],
      ['20-a-rack-fails', 'topic', 'rack a: is down'],
      ['25-a-rolling-upgrade', 'operations', 'controller-1: Kafka'],
      ['28-a-record-that-always-fails', 'shares', 'worker-1: paused'],
      ['04-a-leader-dies', 'replicas', 'broker-1: crashed'],
    ]) {
      await changed(tab, () => tab.value(`byId('open').value = 'lessons/${name}'; byId('open').dispatchEvent(new Event('change'))`));
      assert.equal(await tab.value('studio.picture.kind.name'), scene);
      await assertShows(tab, (await tab.value('studio.picture.time')) / 1e6 + 0.01, [statement], 'studio.picture');
    }
  } finally {
    await server.stop();
  }
});

test('the studio shows log recovery, the probe that ends it, and the back-off', async () => {
  const server = await Studio.start(results.path, `${root}/scenarios/outages/liveness-probe.scenario.json`);
  try {
    const tab = await server.open(browser);
    const rows = await tab.value('studio.picture.reel.nodeRows');
    const [at, , node] = rows.find(row => row[1] === 'W');
    const [began, , , takes] = rows.findLast(row => row[1] === 'G' && row[2] === node && row[0] < at);
    const broker = await tab.value(`studio.picture.reel.nameOf(${node})`);
    await assertShows(tab, (began + takes * 0.055) / 1e6, [`${broker}: loading 5 %`], 'studio.picture');
    await assertShows(tab, at / 1e6 + 1, [`${broker}: in back-off`], 'studio.picture');
    assert.match(await tab.value('studio.picture.captions.map(it => it.text).join()'), /gets SIGTERM: .*liveness/);
    assert.match(await tab.value(`studio.versions.run.tracks.find(it => it.name === '${broker}').bands.map(it => it.label).join()`), /log recovery,.*down: CrashLoopBackOff,/);
  } finally {
    await server.stop();
  }
});
