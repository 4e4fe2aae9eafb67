// What the page of `trial view` shows of request queues, handlers and racks, compared with the events of the run.

import assert from 'node:assert/strict';
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';

import { findings, missing } from './axe.mjs';
import { Chromium } from './chromium.mjs';
import { Results } from './pages.mjs';

const READY = { ready: 'Boolean(window.trial)' };
const QUEUES = 'lessons/19-requests-wait-in-a-queue';
const RACKS = 'lessons/20-a-rack-fails';
const results = new Results();
let browser;
let page;
/** The requests of broker-1 by the trace: what they are, and when they were read, taken and handled, in microseconds. */
let requests;

before(async () => {
  browser = await Chromium.start();
  page = results.page('queues', QUEUES);
  const run = realpathSync(join(results.path, 'latest'));
  const { stdout } = results.trial('trace', 'show', run, '--only', 'request.done', '--from', '0s', '-vv');
  const line = /([\d.]+) +· b·· +request\.done +(.*): ([\d.]+) ms in the queue, ([\d.]+) at a handler, ([\d.]+) waiting/g;
  requests = [...stdout.matchAll(line)].map(([, at, what, queue, local, remote]) => {
    const handled = at * 1e6 - remote * 1e3;
    return { what, read: handled - local * 1e3 - queue * 1e3, taken: handled - local * 1e3, handled };
  });
});
after(async () => {
  await browser?.stop();
  results.remove();
});

/** Goes to the last event before a time. Returns the time of that event. @param {any} tab @param {number} time */
async function go(tab, time) {
  await tab.value(`trial.view.select(firstFrom(trial.run.times, ${time}) - 1)`);
  await tab.until(`trial.side.shown === trial.view.moment + ' ' + trial.view.partition`);
  return tab.value('trial.view.time()');
}

/** The cells of a server's row in a table. @param {any} tab @param {string} id @param {string} name */
const cells = (tab, id, name) =>
  tab.value(`[...[...document.querySelectorAll('#${id} tbody tr')].find(row => row.cells[0].textContent === '${name}').cells]
    .slice(1).map(cell => cell.textContent)`);

/** How many pixels of a server's row have the colour of the queue and of PRODUCE, at a time. @param {any} tab @param {string} name @param {number} time */
const drawn = (tab, name, time) =>
  tab.value(`(() => {
    const { threads, lanes } = trial.side;
    const high = threads.row * lanes.colours.size;
    const top = threads.rows.findIndex(({ lane }) => trial.run.lanes[lane].name === '${name}') * high;
    const { data } = threads.canvas.getContext('2d').getImageData(Math.round(lanes.x(${time})), top, 1, high);
    const colours = Array.from({ length: data.length / 4 }, (_, at) =>
      '#' + [...data.slice(at * 4, at * 4 + 3)].map(part => part.toString(16).padStart(2, '0')).join(''));
    return [lanes.colours.warn, threads.colour(threads.apis.indexOf('PRODUCE'))].map(it => colours.filter(own => own === it).length);
  })()`);

test('the table names the requests at the handlers and in the queue, as the trace has them', async () => {
  const tab = await browser.open(page, READY);
  for (const wanted of [5.9e6, 6.8e6, 7.9e6]) {
    const time = await go(tab, wanted);
    const named = (from, to) => requests.filter(it => it[from] <= time && time < it[to]).map(({ what }) => what).sort();
    const [busy, waiting] = [named('taken', 'handled'), named('read', 'taken')];
    assert.ok(busy.length === 2 && waiting.length > 0, `at ${time}: ${busy} and ${waiting}`);
    const shown = (await cells(tab, 'queues', 'broker-1')).map(cell => cell.split(': '));
    assert.deepEqual(shown.map(([count]) => count), ['2 of 2', `${waiting.length} of 500`]);
    assert.deepEqual(shown.map(([, names]) => names.split(', ').sort()), [busy, waiting]);
    assert.deepEqual(await cells(tab, 'queues', 'broker-2'), ['0 of 2', '0 of 500']);
  }
  await tab.value(`document.querySelector('#queues [data-event]').click()`);
  assert.equal(await tab.value('kindOf(trial.run, trial.view.moment)'), 'request.done');
  assert.deepEqual(tab.complaints, []);
});

test('the row of a server is filled while its handlers are busy, in light and in dark', async () => {
  for (const dark of [false, true]) {
    const tab = await browser.open(page, { ...READY, dark });
    await tab.press('0');
    const [queue, handlers] = await drawn(tab, 'broker-1', 6.8e6);
    assert.ok(queue > 4 && handlers > 10, `${queue} and ${handlers} pixels`);
    assert.deepEqual(await drawn(tab, 'broker-1', 10e6), [0, 0]);
    assert.deepEqual(await drawn(tab, 'broker-2', 6.8e6), [0, 0]);
    if (!missing) assert.deepEqual(await findings(tab), []);
  }
});

test('two runs show their handlers side by side', async () => {
  const two = results.view('two', QUEUES, QUEUES, '--set', 'topology.broker_config[num.io.threads]=8');
  const tab = await browser.open(two, READY);
  await go(tab, 6.8e6);
  assert.match((await cells(tab, 'queues', 'broker-1'))[0], /^2 of 2: /);
  const [handlers, queue] = await cells(tab, 'queues-b', 'broker-1');
  assert.match(handlers, /^[23] of 8: /);
  assert.equal(queue, '0 of 500');
  assert.deepEqual(tab.complaints, []);
});

test('brokers have their racks beside them, and a run without threads has no rows for them', async () => {
  const hidden = 'topology.node_config={"broker-4":{"broker.rack":""}}';
  const tab = await browser.open(results.view('racks', RACKS, '--set', hidden), READY);
  const racks = [];
  for (const nth of [1, 2, 3, 4]) racks.push((await cells(tab, 'quorum', `broker-${nth}`))[0]);
  assert.deepEqual(racks, ['rack a', 'rack a', 'rack b', 'rack b, not in broker.rack']);
  assert.match(await tab.value(`document.getElementById('logs-body').textContent`), /broker-\d rack [ab]/);
  // Chromium complains about the reading of pixels.
  assert.deepEqual(tab.complaints, []);
  const [one, two, three] = await tab.value(`(() => {
    const { lanes } = trial.side;
    const brokers = trial.run.lanes.flatMap(({ role }, lane) => (role === 'broker' ? [lane] : []));
    return brokers.map(lane => String(lanes.context.getImageData(lanes.label - lanes.rackWidth - 2, lanes.y(lane), 1, 1).data));
  })()`);
  assert.ok(one === two && one !== three, 'each rack has a colour');
  assert.ok(await tab.value(`document.getElementById('threads').hidden && !document.getElementById('queues').textContent`));
});
