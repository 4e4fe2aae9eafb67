// In the studio, a run never changes the text, the focus, the caret or the history, however its response comes.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';

import { startBrowser } from './browsers.mjs';
import { DELIVERIES, Desk, EDITOR, NAME, RATE, SCENARIO } from './desk.mjs';
import { placeOf } from './studio.mjs';

let browser;
before(async () => (browser = await startBrowser()));
after(() => browser?.stop());

const faultsOf = text => [...text.matchAll(/"id": "(.*?)"/g)].map(([, id]) => id);

for (const how of DELIVERIES) {
  test(`${how}: a text that cannot run stays in the editor and in the history`, async context => {
    const page = await (await Desk.start(context, browser)).open();
    await page.retype(RATE, '25/s');
    await page.rewrite('A short run.', 'Mine.');
    await page.rewrite('"2s"', '"20m"');
    await page.tab.press('Ctrl+Enter');
    await page.deliver(how);
    const valid = SCENARIO.replace('10/s', '25/s');
    const typed = valid.replace('A short run.', 'Mine.').replace('"2s"', '"20m"');
    assert.match(await page.read('#problems'), how === 'failing' ? /no longer responds/ : /runs at most 15/);
    assert.equal(await page.read(`${EDITOR}:focus`, 'value'), typed);
    await page.click('#undo');
    assert.equal(await page.text(), valid);
    await page.click('#redo');
    await page.deliver(how);
    assert.equal(await page.text(), typed);
  });

  test(`${how}: a response between two keys moves neither the focus nor the caret`, async context => {
    const page = await (await Desk.start(context, browser)).open();
    await page.retype(NAME, 'my-billing-producer');
    await page.click(RATE);
    await page.tab.strike('a', true);
    await page.tab.type('20/s');
    for (const key of ['ArrowLeft', 'ArrowLeft', 'ArrowLeft']) await page.tab.strike(key);
    await page.deliver(how);
    await page.tab.type('5');
    assert.deepEqual([await page.read(`${RATE}:focus`, 'value'), await page.read(RATE, 'selectionStart')], ['250/s', 2]);
    const named = SCENARIO.replace('shop', 'my-billing-producer');
    assert.equal(await page.text(), named.replace('10/s', '250/s'));
    await page.click('#undo');
    assert.equal(await page.text(), named, 'all keys in a field are one change');
  });

  test(`${how}: Delete, Tab, Delete removes the first fault and the second`, async context => {
    const page = await (await Desk.start(context, browser)).open();
    await page.deliver();
    await page.tab.value('document.querySelector("[data-fault=first]").focus()');
    for (const key of ['Delete', 'Tab', 'Delete', 'Tab', 'ArrowRight', 'ArrowRight']) await page.tab.strike(key);
    assert.match(await page.read('#running'), /first removed; second removed; third moved/);
    await page.deliver(how);
    assert.deepEqual(faultsOf(await page.text()), ['third']);
    assert.match(await page.text(), /"at": "1\.3s"/);
    assert.equal(await page.read(':focus', 'dataset.fault'), 'third');
    if (how === 'failing') {
      await page.click('#again');
      await page.deliver();
    }
    assert.deepEqual(await page.tab.value('studio.versions.run.faults.map(({ id, at }) => [id, at])'), [['third', 1_300_000]]);
    assert.deepEqual([await page.read('#problems'), await page.read('#running')], ['', null]);
  });

  test(`${how}: what was typed in the editor stays after a change of a field and after Escape`, async context => {
    const page = await (await Desk.start(context, browser)).open();
    await page.rewrite('One of each', 'Mine');
    await page.retype(RATE, '25/s');
    await page.rewrite('A short run.', 'Mine, too.');
    await page.deliver(how);
    await page.tab.press('Escape');
    await page.deliver(how);
    assert.equal(await page.read(EDITOR, 'checkVisibility()'), false);
    assert.equal(await page.text(), SCENARIO.replace('One of each', 'Mine').replace('10/s', '25/s').replace('A short run.', 'Mine, too.'));
  });
}

test('a run that comes during a click takes neither the click nor the focus', async context => {
  const page = await (await Desk.start(context, browser)).open();
  await page.deliver();
  for (const [rate, control] of [['11/s', '[data-tool=pause]'], ['12/s', '.zoom button'], ['13/s', '#compare']]) {
    await page.retype(RATE, rate);
    await page.tab.value(`document.querySelector('${control}').focus()`);
    await page.deliver();
    assert.ok(await page.read(control, 'matches(":focus")'), control);
  }
  await page.retype(RATE, '14/s');
  const place = await placeOf(page.tab, '[data-tool=slow]');
  for (const what of ['move', 'down']) await page.tab.mouse(what, place);
  assert.equal(await page.read(':focus', 'dataset.tool'), 'slow', 'the mouse has hit the button');
  await page.deliver();
  await page.tab.mouse('up', place);
  await page.tab.until('byId("result").textContent.startsWith("producer rate = 14/s")');
  assert.equal(await page.read('[data-tool=slow]', 'ariaPressed'), 'true');
});

test('leaving a field ends its change at once, also if the next keys come before any timer', async context => {
  const page = await (await Desk.start(context, browser)).open();
  const leave = () => page.tab.strike('Tab');
  const focus = selector => page.tab.value(`document.querySelector('${selector}').focus()`);
  await page.rewrite('"brokers": 1,', '"brokers": 1, "broker_config": {},');
  await page.click('[data-key^=Nodes]');
  await page.click(NAME);
  const texts = [await page.text()];
  const expect = (part, text) => texts.push(texts.at(-1).replace(part, text));
  await page.withLateTimers(async () => {
    for (const [old, name] of [['shop', 'one'], ['one', 'two']]) {
      await focus(NAME);
      await page.tab.strike('a', true);
      await page.tab.type(name);
      await leave();
      expect(`"${old}"`, `"${name}"`);
    }
    await focus('[data-path="topology/broker_config/+"]');
    await page.tab.type('min.insync.replicas');
    await leave();
    expect('{}', '{ "min.insync.replicas": 1 }');
    for (const [part, text] of [['A short', 'A brief'], ['brief run', 'brief test']]) {
      await page.rewrite(part, text);
      await leave();
      expect(part, text);
    }
  });
  for (const text of texts.toReversed()) {
    assert.equal(await page.text(), text);
    await page.click('#undo');
  }
});

test('the same click after a failed run adds no second fault', async context => {
  const page = await (await Desk.start(context, browser)).open();
  await page.deliver();
  for (const how of ['failing', 'late']) {
    await page.tab.value('studio.click("broker-1", 1.5e6)');
    await page.deliver(how);
  }
  assert.deepEqual(await page.tab.value('studio.versions.run.faults.map(({ id }) => id)'), ['first', 'second', 'third', 'crash-broker-1']);
  assert.equal(faultsOf(await page.text()).length, 4);
});

test("a fault's form stays open while its id is typed, also through the id of another fault", async context => {
  const page = await (await Desk.start(context, browser)).open();
  await page.choose('.fault-form select', 'second');
  await page.retype('[data-path="faults/1/id"]', 'first');
  await page.tab.type('-again');
  await page.retype('[data-path="faults/1/for"]', '50ms');
  assert.match(await page.text(), /"id": "first",.*"100ms".*\n.*"id": "first-again",.*"50ms"/);
});

test('a file that the studio cannot run has its forms, and the reason', async context => {
  const page = await (await Desk.start(context, browser, SCENARIO.replace('"2s"', '"20m"'))).open();
  await page.deliver();
  assert.match(await page.read('#problems'), /runs at most 15/);
  assert.doesNotMatch(await page.read('#main'), /not JSON/);
  await page.retype(RATE, '25/s');
  assert.match(await page.text(), /25\/s/);
});

test('a mistake says what is allowed, and no value of a wrong kind breaks the page', async context => {
  const page = await (await Desk.start(context, browser)).open();
  await page.deliver();
  const said = async (part, text) => {
    await page.rewrite(part, text);
    await page.tab.press('Ctrl+Enter');
    await page.deliver();
    return page.read('#problems p:nth-child(2)');
  };
  assert.match(await said('"brokers": 1,', '"brokers": 1, "broker_config": { "replica.lag.time.max.ms": "1s" },'), /^Line 6: .* cannot be `1s`; expected \w/);
  assert.match(await said('"pause": { "node": "broker-1" }', '"network_partition": { "sides": ["broker-1", "rest"] }'), /^Line 9: .*(list|sequence)/);
  await page.choose('.fault-form select', 'first');
  await page.retype('[data-path="faults/0/do/network_partition/sides/0"]', '["broker-1"]');
  assert.match(await page.text(), /"network_partition": \{ "sides": \[\["broker-1"\], "rest"\] \}/);
  await page.tab.value('document.activeElement.blur(); document.querySelectorAll("#change details").forEach(it => (it.open = true))');
  await page.tab.until('document.querySelector("[data-path=about]") !== null');
  const tried = await page.tab.value(`(({ versions }) => {
    const { text, content } = versions.current;
    const paths = (value, path) => [path, ...(value instanceof Object ? Object.entries(value).flatMap(([key, it]) => paths(it, [...path, key])) : [])];
    const all = paths(content, []).filter(path => path.length && !(path[0] === 'faults' && path[1] > 0));
    for (const path of all) for (const value of ['null', '[{}]', '"x"']) versions.type('test', edited(text, [{ path, value }]), '');
    for (const whole of ['', '7', '[]', 'null']) versions.type('test', whole, '');
    return all.length;
  })(studio)`);
  assert.ok(tried > 30);
});
