// What the pages of `trial view` promise, in a real browser.

import assert from 'node:assert/strict';
import { readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';

import { findingsOf, missing } from './axe.mjs';
import { Chromium } from './chromium.mjs';
import { Results } from './pages.mjs';

const READY = { ready: 'Boolean(window.trial)' };
const results = new Results();
let browser;
/** The page of a failed run, and the directory of that run. */
let failing;
let run;

before(async () => {
  browser = await Chromium.start();
  failing = results.page(
    'failing',
    'scenarios/museum/truncate-to-local-hw.scenario.json',
    '--plant',
    'truncate-to-local-hw',
  );
  run = realpathSync(join(results.path, 'latest'));
});
after(async () => {
  await browser?.stop();
  results.remove();
});

/** The line about the chosen event. */
const moment = tab => tab.value('document.getElementById("moment").textContent');

test('a page opens from its file at the wrong decision, without a request and without a complaint', async () => {
  const tab = await browser.open(failing, READY);
  assert.match(await moment(tab), /broker-2 {2}log\.truncate orders-0 221 → 220/);
  assert.match(
    await tab.value('document.getElementById("verdict").textContent'),
    /^FAIL no_truncation_below_high_watermark/,
  );
  assert.match(
    await tab.value('document.querySelector("#why li.wrong").textContent'),
    /log\.truncate.*wrong decision/,
  );
  assert.deepEqual(
    tab.requests.filter(url => !url.startsWith('file:')),
    [],
  );
  assert.deepEqual(tab.complaints, []);
});

test('Why names the causes and the changes that trial explain names', async () => {
  const tab = await browser.open(failing, READY);
  const why = await tab.value('document.getElementById("why").textContent');
  const { needed } = JSON.parse(results.trial('explain', run, '--forks', '0', '--runs', '15', '--format', 'json').stdout);
  assert.ok(needed.statements.length > 1);
  for (const { label, what, runs } of needed.statements) {
    const said = label === 'CAUSE' ? what.replace('`n4`', 'crash broker-3 for 2s (n4)') : what;
    assert.ok(why.includes(said.replaceAll('`', '')), what);
    if (runs.length) assert.ok(why.includes(`${runs[0].options} → ${runs[0].result}`), why);
  }
});

test('the logs at a moment are those that trial replay shows', async () => {
  const tab = await browser.open(failing, READY);
  let compared = 0;
  for (const event of [300, 1_500, 2_430, 2_500, 4_000]) {
    for (const node of ['broker-1', 'broker-2', 'broker-3']) {
      const told = results.trial('replay', run, '--show', `${node}/orders-0`, '--at', `#${event}`).stdout;
      const facts = ['log end', 'written', 'high watermark'].map(
        name => told.match(new RegExp(`${name} +(\\d+)`))?.[1],
      );
      // Nothing is written beyond the end: trial replay keeps the number from before a truncation.
      if (facts[0] && facts[1]) facts[1] = Math.min(facts[0], facts[1]);
      const shown = await tab.value(`(() => {
        const { states, run } = trial;
        const named = (things, wanted) => things.findIndex(({ name }) => name === wanted);
        const of = { lane: named(run.lanes, '${node}'), partition: named(run.about.state.partitions, 'orders-0') };
        return ['end', 'written', 'hw'].map(fact => states.at(${event}, fact, of)?.value ?? null);
      })()`);
      // What trial replay does not know, such as the end of an empty log, may stand on the page.
      facts.forEach((fact, nth) => {
        if (fact === undefined) return;
        compared++;
        assert.equal(
          shown[nth],
          Number(fact),
          `${node} after #${event}: ${['end', 'written', 'high watermark'][nth]}`,
        );
      });
    }
  }
  assert.ok(compared > 20);
});

test('every event of the run is on the page, with its text', async () => {
  const { events } = JSON.parse(readFileSync(join(run, 'result.json'), 'utf8'));
  const tab = await browser.open(failing, READY);
  const counts = await tab.value(`(() => {
    const counts = {};
    for (let event = 0; event < trial.run.count; event++) {
      const kind = kindOf(trial.run, event);
      counts[kind] = (counts[kind] ?? 0) + 1;
    }
    return counts;
  })()`);
  for (const [kind, count] of Object.entries(events)) assert.equal(counts[kind], count, kind);
  const told = results.trial('replay', run, '--show', 'broker-2/orders-0', '--from', '4.35s', '--at', '4.42s').stdout;
  const lines = [...told.matchAll(/#(\d+) +(\S+) +(.*)/g)];
  assert.ok(lines.length > 3);
  for (const [, event, kind, text] of lines) {
    const shown = await tab.value(`[kindOf(trial.run, ${event}), textOf(trial.run, ${event})]`);
    assert.deepEqual(shown, [kind, text.trimEnd()], `#${event}`);
  }
});

test('the keyboard leads everywhere', async () => {
  const tab = await browser.open(failing, READY);
  const trouble = await moment(tab);
  assert.equal(await tab.value('document.activeElement.id'), 'lanes');
  const visited = [];
  for (const key of ['n', 'p', 'ArrowRight', 'ArrowLeft', 'ArrowUp', 'ArrowDown', '[', '.', ',']) {
    const before = await moment(tab);
    await tab.press(key);
    assert.notEqual(await moment(tab), before, `${key} goes to another event`);
    visited.push(key);
  }
  await tab.press('v');
  assert.equal(await moment(tab), trouble);
  const span = () => tab.value('trial.view.to - trial.view.from');
  const near = await span();
  await tab.press('s');
  assert.ok((await span()) > near);
  await tab.press('0');
  assert.ok((await span()) >= (await tab.value('trial.run.end')));
  await tab.press('?');
  assert.ok(await tab.value('document.getElementById("keys").open'));
  await tab.press('Escape');
  assert.ok(!(await tab.value('document.getElementById("keys").open')));
  await tab.press('/');
  await tab.type('leader.elected orders-0');
  await tab.press('Enter');
  await tab.until('document.getElementById("found").textContent.startsWith("#")');
  await tab.value('new Promise(resume => requestAnimationFrame(() => requestAnimationFrame(() => resume(1))))');
  assert.match(await moment(tab), /leader\.elected orders-0/);
  assert.deepEqual(tab.complaints, []);
});

test('two owners of a partition are noticed', async () => {
  const page = results.page('groups', 'scenarios/groups/zombie-member-commits.scenario.json');
  const tab = await browser.open(page, READY);
  const twice = await tab.value('trial.owners.rows.filter(({ owned }) => overlaps(owned).length > 0).length');
  assert.ok(twice > 0, 'a member that stood still believes that it owns what another has');
  assert.deepEqual(tab.complaints, []);
});

test('metrics are those that Kafka would report', async () => {
  const tab = await browser.open(failing, READY);
  const cells = async event => {
    await tab.value(`trial.view.select(${event})`);
    await tab.until(`document.getElementById('metrics-body').dataset.moment === '${event}'`);
    return tab.value(`Object.fromEntries([...document.querySelectorAll('#metrics table')].flatMap(table => {
      const names = [...table.querySelectorAll('thead tr > *')].map(head => head.textContent);
      return [...table.querySelectorAll('tbody tr')].map(row =>
        [row.cells[0].textContent, Object.fromEntries([...row.cells].slice(1).map((cell, nth) => [names[nth + 1] ?? '', cell.textContent]))]);
    }))`);
  };
  const find = text => tab.value(`findEvent(trial.run, '${text}', 0, () => true)`);
  // Broker 3 leads, with both others in sync. Later it dies.
  const first = await cells(await find('broker-3 leader.start'));
  assert.equal(first['broker-3'].LeaderCount, '0 → 1');
  assert.equal(first['broker-3'].UnderReplicatedPartitions, '0');
  const next = await cells(await find('broker-1 leader.start'));
  assert.equal(next['broker-1'].LeaderCount, '0 → 1');
  assert.equal(next['broker-1'].UnderReplicatedPartitions, '0 → 1');
  assert.equal(next.OfflinePartitionsCount[''], '0');
});

test('every number leads to the event that set it', async () => {
  const tab = await browser.open(failing, READY);
  const led = await tab.value('document.querySelector("#logs td.number [data-event]").dataset.event');
  await tab.value('document.querySelector("#logs td.number [data-event]").click()');
  await tab.until(`trial.view.moment === ${led}`);
});

test('a link opens the same moment again', async () => {
  const first = await browser.open(failing, READY);
  await first.press('n');
  const [fragment, shown] = [await first.value('trial.view.fragment()'), await moment(first)];
  const again = await browser.open(failing, { ...READY, fragment });
  assert.equal(await moment(again), shown);
  assert.equal(await again.value('trial.view.fragment()'), fragment);
});

test('names stay text', async () => {
  const page = results.page('names', 'tests/browser/names.scenario.json');
  assert.ok(
    !/[\u0000-\u0008\u000b-\u001f\u202e]/.test(readFileSync(page, 'utf8')),
    'the file has no control characters',
  );
  const tab = await browser.open(page, READY);
  assert.equal(await tab.value('window.harmed ?? 0'), 0);
  await tab.value('trial.view.select(trial.run.count - 1)');
  await tab.until(
    'document.getElementById("groups").textContent.includes("</script><script>window.harmed=2</script>␛[31m")',
  );
  assert.deepEqual(tab.complaints, []);
});

test('the report is readable without JavaScript', async () => {
  const tab = await browser.open(failing, { script: false });
  const { nodes } = await tab
    .ask('DOMSnapshot.captureSnapshot', { computedStyles: [] })
    .then(({ documents }) => documents[0]);
  assert.ok(nodes);
  const text = readFileSync(failing, 'utf8');
  assert.ok(text.indexOf('broker-2 truncated its log of orders-0 221 → 220') < text.indexOf('<script'));
});

test('damaged data and an old browser get a plain message', async () => {
  const damaged = join(results.path, 'damaged.html');
  const text = readFileSync(failing, 'utf8');
  const begin = text.indexOf('id="data">') + 10;
  writeFileSync(damaged, text.slice(0, begin + 4_000) + text.slice(text.indexOf('</script>', begin)));
  const said = { ready: 'document.querySelector("#notes .bad") !== null' };
  const note = tab => tab.value('document.getElementById("notes").textContent');
  assert.match(await note(await browser.open(damaged, said)), /data of this page is damaged/);
  const old = await browser.open(failing, { ...said, before: 'delete window.DecompressionStream' });
  assert.match(await note(old), /This browser cannot unpack/);
});

test('a page of a part says what it leaves out, and has the state from before', async () => {
  const page = join(results.path, 'part.html');
  const { stderr } = results.trial('view', run, '--no-open', '-o', page, '--from', '4s', '--to', '5s');
  assert.match(stderr, /This page shows [\d,]+ of [\d,]+ events, from 4\.\d+ s to [45]\.\d+ s/);
  const tab = await browser.open(page, READY);
  assert.match(await tab.value('document.getElementById("notes").textContent'), /of [\d,]+ events.*--from/);
  await tab.value('trial.view.select(0)');
  await tab.until('document.querySelectorAll("#logs tbody tr").length === 3');
});

test('axe finds nothing', { skip: missing }, async () => {
  assert.deepEqual(await findingsOf(browser, failing, READY.ready), []);
});
