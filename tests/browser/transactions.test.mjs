// What the page of `trial view` shows of transactions, compared with the events of the run.

import assert from 'node:assert/strict';
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';

import { findingsOf, missing } from './axe.mjs';
import { Chromium } from './chromium.mjs';
import { Results } from './pages.mjs';

const READY = { ready: 'Boolean(window.trial)' };
const results = new Results();
let browser;

before(async () => (browser = await Chromium.start()));
after(async () => {
  await browser?.stop();
  results.remove();
});

/** The page of a scenario's run, and a function that gives the texts of the run's events of a kind. */
async function opened(name, scenario) {
  const page = results.page(name, scenario);
  const run = realpathSync(join(results.path, 'latest'));
  const tab = await browser.open(page, READY);
  const events = kind => {
    const { stdout } = results.trial('trace', 'show', run, '--only', kind, '--from', '0s', '-vv');
    return [...stdout.matchAll(new RegExp(` ${kind.replace('.', '\\.')} +(.*)`, 'g'))].map(([, text]) => text.trim());
  };
  return { page, tab, events };
}

/** Goes to the first event that has these words, from an event on. Returns its number. */
async function go(tab, words, from = 0) {
  const event = await tab.value(`findEvent(trial.run, ${JSON.stringify(words)}, ${from}, () => true)`);
  assert.ok(event >= 0, `there is no event ${words}`);
  await tab.value(`trial.view.select(${event})`);
  await tab.until(`trial.side.shown === '${event} ' + trial.view.partition`);
  return event;
}

const text = (tab, id) => tab.value(`document.getElementById('${id}').textContent`);
/** The signs of the row above the logs, by offset. */
const signs = tab =>
  tab.value(`Object.fromEntries([...document.querySelectorAll('#logs-body tbody .fate')].map(box =>
    [box.title.match(/^@(\\d+)/)[1], box.textContent]))`);

test('each record is shown with the fate of its transaction, and each marker as a box', async () => {
  const { tab, events } = await opened('commit', 'lessons/17-a-transaction-commits');
  const partition = await tab.value(`trial.run.about.state.partitions.findIndex(({ name }) => name === 'orders-0')`);
  await tab.value(`trial.view.partition = ${partition}`);
  const markers = events('txn.marker').filter(line => line.startsWith('orders-0 '));
  assert.ok(markers.some(line => line.includes(' commit ')) && markers.some(line => line.includes(' abort ')));
  let from = 0;
  for (const line of markers) {
    const [, result, at, began] = line.match(/ (commit|abort) @(\d+), began @(\d+)/);
    // Before the marker the transaction is open, and the last stable offset is its first one.
    const marker = await go(tab, `txn.marker orders-0 @${at}`, from);
    await tab.value(`trial.view.select(${marker - 1})`);
    await tab.until(`trial.side.shown.startsWith('${marker - 1} ')`);
    const open = await signs(tab);
    assert.equal(open[at - 1], '…', `@${at - 1} before ${line}`);
    assert.match(await text(tab, 'logs-body'), new RegExp(`read all before @${began}, \\d+ behind the high watermark`));
    // The marker has its own box there, and in the log of its leader.
    from = await go(tab, `lso.advance orders-0`, marker);
    const ended = await signs(tab);
    for (let offset = Number(began); offset < at; offset++) {
      if (offset in ended) assert.equal(ended[offset], result === 'commit' ? '✓' : '✗', `@${offset} after ${line}`);
    }
    assert.equal(ended[at], result === 'commit' ? 'C' : 'A');
    assert.match(
      await tab.value(`document.querySelector('#logs-body .marker[title^="@${at} "]').title`),
      /COMMIT|ABORT/,
    );
  }
  assert.deepEqual(tab.complaints, []);
});

test('the transactional ids have the state of their coordinator, and a replaced producer is out of date', async () => {
  const { tab, events } = await opened('replaced', 'lessons/18-two-producers-one-transactional-id');
  let from = 0;
  for (const line of events('txn.state').slice(0, 8)) {
    const [, id, state, producer, number] = line.match(/^(\S+) (\w+) producer (\d+) epoch (\d+)/);
    from = (await go(tab, `txn.state ${line}`, from)) + 1;
    const [head, epoch] = await tab.value(`[document.querySelector('#transactions p'),
      document.querySelector('#transactions tbody td')].map(it => it.textContent)`);
    assert.ok(head.startsWith(`${id} ${state}:`), `${head} after ${line}`);
    assert.equal(epoch, `${number} of producer ${producer}`);
  }
  await go(tab, 'billing-1 node.resume');
  assert.match(await text(tab, 'transactions'), /billing-11 ✗ out of date: its records are rejectednumber 2 is open/);
  const link = '#transactions [data-event]';
  const event = await tab.value(`document.querySelector('${link}').dataset.event`);
  await tab.value(`document.querySelector('${link}').click()`);
  await tab.until(`trial.view.moment === ${event}`);
  assert.deepEqual(tab.complaints, []);
});

test('offsets in a transaction are pending, and committed with it', async () => {
  const { page, tab, events } = await opened('offsets', 'lessons/18-two-producers-one-transactional-id');
  const [, partition, offset] = events('group.pending')[0].match(/^billing (\S+) @(\d+)/);
  const pending = await go(tab, 'group.pending');
  assert.match(await text(tab, 'groups'), new RegExp(`until their transaction ends: ${partition} @${offset}`));
  await go(tab, 'group.settle', pending);
  assert.doesNotMatch(await text(tab, 'groups'), /until their transaction ends/);
  const read = await tab.value(`trial.run.about.state.partitions.findIndex(({ name }) => name === '${partition}')`);
  await tab.value(`trial.view.partition = ${read}; trial.view.changed()`);
  await tab.until(`document.getElementById('logs-body').textContent.includes('billing has committed @${offset}')`);
  assert.deepEqual(missing ? [] : await findingsOf(browser, page, READY.ready), []);
});

test('a run without transactions shows nothing of them', async () => {
  const { tab } = await opened('none', 'replication/leader-crash-mid-produce');
  assert.equal(await text(tab, 'transactions'), '');
  assert.doesNotMatch(await text(tab, 'logs-body'), /transaction|lso/);
});
