// Save writes what is on the screen to the file that it came from, and unsaved work is not lost.
//
// SEED and STEPS choose other random edits, and more of them.

import assert from 'node:assert/strict';
import { chmodSync, linkSync, lstatSync, readFileSync, readdirSync, renameSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';

import { findings, missing } from './axe.mjs';
import { startBrowser } from './browsers.mjs';
import { ACKS, DELIVERIES, Desk, NAME, RATE, SCENARIO } from './desk.mjs';
import { root } from './pages.mjs';

const OTHER = 'lessons/01-topics-and-partitions';
const [OTHER_NAME, OTHER_TEXT] = [OTHER.split('/')[1], readFileSync(join(root, `scenarios/${OTHER}.scenario.json`), 'utf8')];
const FASTER = SCENARIO.replace('10/s', '25/s');

let browser;
before(async () => (browser = await startBrowser()));
after(() => browser?.stop());

async function openOther(page) {
  await page.choose('#open', OTHER);
  await page.tab.until(`byId('name').textContent === '${OTHER_NAME}'`);
}

for (const how of DELIVERIES) {
  test(`${how}: a scenario that was opened has its own file, also after a reload and by its link`, async context => {
    const desk = await Desk.start(context, browser);
    const page = await desk.open();
    await openOther(page);
    await page.reload();
    await page.retype(NAME, 'mine');
    await page.deliver(how);
    await page.save();
    const mine = await page.text();
    assert.match(mine, /"name": "01-topics.*"name": "mine"/s);
    assert.deepEqual([desk.file(), desk.file(OTHER_NAME)], [SCENARIO, mine]);
    await page.tab.value('studio.address.write()');
    const linked = await desk.open({ fragment: await page.tab.value('location.hash') });
    await linked.retype(NAME, 'yours');
    await linked.save('#save');
    assert.deepEqual([desk.file(), desk.file(OTHER_NAME)], [SCENARIO, mine.replace('"mine"', '"yours"')]);
  });

  test(`${how}: the address shows the saved file, and an older tab asks before it overwrites that`, async context => {
    const desk = await Desk.start(context, browser);
    const older = await desk.open();
    const page = await desk.open({ beside: true });
    await page.choose(ACKS, '1');
    await page.save('#save');
    await page.deliver(how);
    const saved = desk.file();
    assert.match(saved, /"acks": "?1/);
    const again = await desk.open({ beside: true });
    await again.save();
    assert.deepEqual([await again.text(), desk.file()], [saved, saved]);
    await older.tab.front();
    await older.retype(RATE, '25/s');
    await older.save();
    await older.deliver(how);
    assert.match(await older.read('#question'), /^Not saved: my-test.scenario.json has changed/);
    assert.equal(desk.file(), saved);
    await older.save('#overwrite');
    assert.equal(desk.file(), FASTER);
  });

  test(`${how}: Save writes what is being typed, and asks before it writes what is not JSON`, async context => {
    const desk = await Desk.start(context, browser);
    const page = await desk.open();
    await page.retype(RATE, '25/s');
    await page.save();
    assert.equal(desk.file(), FASTER);
    await page.rewrite('A short run.', 'Mine.');
    assert.match(await page.read('#file output'), /^Unsaved changes/);
    await page.save('#save');
    await page.deliver(how);
    const good = FASTER.replace('A short run.', 'Mine.');
    assert.equal(desk.file(), good);
    assert.match(await page.read('#file output'), /^Saved\. .* run my-test.scenario.json runs it/);
    await page.rewrite('"Mine.",', '"Mine."');
    await page.save();
    await page.deliver(how);
    assert.match(await page.read('#question'), /^Not saved\. The text is not JSON: line 6/);
    assert.equal(desk.file(), good);
    await page.save('#anyway');
    assert.equal(desk.file(), await page.text());
    assert.match(await page.read('#file output'), /^Saved, but my-test.scenario.json cannot run: line \d/);
  });
}

test('a link that is pasted into a tab takes the place of its text, and Undo brings that back', async context => {
  const page = await (await Desk.start(context, browser)).open();
  await page.retype(NAME, 'mine');
  await page.tab.value(`fragmentOf({ scenario: ${JSON.stringify(FASTER)} }).then(fragment => (location.hash = fragment))`);
  await page.tab.until(`document.querySelector('${RATE}').value === '25/s'`);
  await page.click('#undo');
  assert.equal(await page.text(), SCENARIO.replace('shop', 'mine'));
});

test('a link that is pasted just before the page writes its address is followed', async context => {
  const { tab } = await (await Desk.start(context, browser)).open();
  const isKept = await tab.value(`fragmentOf({ scenario: ${JSON.stringify(FASTER)} }).then(async fragment => {
    location.hash = fragment;
    await studio.address.write();
    return location.hash === fragment;
  })`);
  assert.ok(isKept, 'the page has left the link in the address');
  await tab.until('studio.versions.current.text.includes("25/s")');
  await tab.until('new URLSearchParams(location.hash.slice(1)).get("did") === "changed by a link"');
});

test('a late or lost response to a save claims nothing about a newer text', async context => {
  const desk = await Desk.start(context, browser);
  const page = await desk.open();
  await page.tab.value('network.holds.push("save")');
  await page.retype(RATE, '25/s');
  await page.tab.strike('s', true);
  await page.retype(NAME, 'mine');
  await page.tab.strike('s', true);
  await page.tab.type('!');
  for (const _ of ['first save', 'second save']) await page.deliver('reordered');
  assert.equal(desk.file(), FASTER.replace('shop', 'mine'));
  assert.match(await page.read('#file output'), /^Unsaved changes/);
  await page.tab.strike('s', true);
  await page.deliver('failing');
  assert.match(await page.read('#question'), /not known to be saved/);
  assert.match(await page.read('#file output'), /^Unsaved changes/);
  await page.tab.value('network.holds.length = 0');
  await page.save();
  assert.deepEqual([desk.file(), await page.read('#question')], [FASTER.replace('shop', 'mine!'), '']);
});

test('after a reload, a tab without changes follows the file, and one with changes asks', async context => {
  const desk = await Desk.start(context, browser);
  const page = await desk.open();
  writeFileSync(desk.path, FASTER);
  await page.reload();
  assert.equal(await page.text(), FASTER);
  await page.retype(NAME, 'mine');
  const theirs = FASTER.replace('shop', 'theirs');
  writeFileSync(desk.path, theirs);
  await page.reload();
  const mine = FASTER.replace('shop', 'mine');
  assert.equal(await page.text(), mine);
  await page.click('#question summary');
  await page.tab.until('document.querySelector("#question .removed")?.textContent.includes("theirs")');
  if (!missing) assert.deepEqual(await findings(page.tab), []);
  await page.click('#load');
  assert.equal(await page.text(), theirs);
  await page.click('#undo');
  await page.save();
  assert.deepEqual([await page.text(), desk.file()], [mine, theirs]);
  assert.match(await page.read('#question'), /has changed/);
});

test('what is typed while the studio is stopped is there when it runs again', async context => {
  const desk = await Desk.start(context, browser);
  const page = await desk.open();
  await desk.stop();
  await page.retype(RATE, '25/s');
  await page.save();
  await page.deliver();
  assert.match(await page.read('#problems'), /no longer responds/);
  await page.rewrite('A short run.', 'Mine.');
  await page.tab.close();
  await desk.serve();
  const next = await desk.open();
  assert.equal(await next.text(), SCENARIO);
  assert.match(await next.read('#drafts'), /unsaved changes of my-test.scenario.json/);
  await next.click('.restore');
  await next.save();
  assert.equal(desk.file(), FASTER.replace('A short run.', 'Mine.'));
  assert.equal(await (await desk.open()).read('#drafts'), '');
});

test('a save replaces the file in one step, and keeps a link, the permissions and the ends of lines', async context => {
  const text = SCENARIO.replaceAll('\n', '\r\n');
  const desk = await Desk.start(context, browser, text);
  const [target, old] = ['target', 'old'].map(name => join(desk.folder, `${name}.scenario.json`));
  renameSync(desk.path, target);
  symlinkSync(target, desk.path);
  linkSync(target, old);
  chmodSync(target, 0o400);
  const page = await desk.open();
  await page.rewrite('10/s', '25/s');
  await page.save();
  assert.match(await page.read('#question'), /read-only/);
  chmodSync(target, 0o600);
  await page.save();
  assert.deepEqual([desk.file('target'), desk.file('old')], [text.replace('10/s', '25/s'), text], 'no byte of the old file was written');
  assert.deepEqual([lstatSync(desk.path).isSymbolicLink(), statSync(target).mode & 0o777, readdirSync(desk.folder).length], [true, 0o600, 3]);
  writeFileSync(target, Buffer.from([0xff, 0, 0xff]));
  await page.save();
  assert.match(await page.read('#question'), /is not overwritten/);
});

test('a scenario of the program takes the place of a file with its name only after a question', async context => {
  const desk = await Desk.start(context, browser, SCENARIO, [OTHER]);
  writeFileSync(join(desk.folder, `${OTHER_NAME}.scenario.json`), SCENARIO);
  const page = await desk.open();
  assert.equal(await page.text(), OTHER_TEXT);
  await page.retype(NAME, 'mine');
  await page.save();
  assert.match(await page.read('#question'), /exists already/);
  assert.equal(desk.file(OTHER_NAME), SCENARIO);
  await page.save('#overwrite');
  const again = await desk.open();
  assert.match(await again.text(), /"mine"/);
  const unknown = await desk.open({ fragment: await again.tab.value(`fragmentOf({ scenario: '{}', origin: 'no/such-scenario' })`) });
  await unknown.save();
  assert.match(await unknown.read('#question'), /there is no scenario `no\/such-scenario`/);
});

test('random edits, saves, reloads and undos in two tabs lose no text, and the file is the last text that was saved', async context => {
  const seed = Number(process.env.SEED ?? 1);
  let state = seed;
  const pick = options => options[Math.floor(((state = (Math.imul(state, 1664525) + 1013904223) >>> 0) / 2 ** 32) * options.length)];
  const desk = await Desk.start(context, browser);
  let file = SCENARIO;
  // What each tab should have: its texts, and for each the text of the file that it was made from.
  const tabs = [];
  for (const beside of [false, true]) tabs.push({ page: await desk.open({ beside }), history: [{ text: file, from: file }], at: 0 });
  const add = (tab, text, from = tab.history[tab.at].from) => tab.history.splice(++tab.at, Infinity, { text, from });
  const typed = (tab, pattern, word) => add(tab, tab.history[tab.at].text.replace(pattern, word));
  const saved = (tab, { text, from }) => {
    for (const version of tab.history) if (version.from === from) version.from = text;
    file = text;
  };
  const go = async (tab, by) => {
    await tab.page.click(by < 0 ? '#undo' : '#redo');
    if (tab.history[tab.at + by]) tab.at += by;
  };
  const acts = {
    async field(tab, word) {
      await tab.page.click('#name');
      await tab.page.retype(NAME, word);
      typed(tab, /(?<="producer": \{ "name": ")\w+/, word);
    },
    async editor(tab, word) {
      await tab.page.click('#name');
      await tab.page.rewrite('// ', `// ${word} `);
      typed(tab, '// ', `// ${word} `);
    },
    undo: tab => go(tab, -1),
    redo: tab => go(tab, 1),
    deliver: tab => tab.page.deliver(pick(DELIVERIES)),
    async save(tab) {
      const version = tab.history[tab.at];
      await tab.page.save(pick([undefined, '#save']));
      const asks = version.from !== file && version.text !== file;
      assert.equal((await tab.page.read('#overwrite')) !== null, asks, 'it asks if, and only if, the file is newer');
      if (!asks) return saved(tab, version);
      assert.equal(desk.file(), file);
      const answer = pick(['#overwrite', '#load', '#dismiss']);
      await tab.page.save(answer);
      if (answer === '#overwrite') saved(tab, version);
      if (answer === '#load') add(tab, file, file);
    },
    async reload(tab) {
      const version = tab.history[tab.at];
      const isClean = !(await tab.page.read('#file output')).startsWith('Unsaved');
      assert.ok(!isClean || version.text === version.from, 'a text that no file had is called unsaved');
      await tab.page.reload();
      if (version.text === file) saved(tab, version);
      else if (isClean) tab.at = tab.history.push({ text: file, from: file }) - 1;
    },
  };
  const done = [];
  for (let step = 0; step < Number(process.env.STEPS ?? 50); step++) {
    const [nth, act] = [pick([0, 1]), pick([...Object.keys(acts), 'field', 'editor', 'save', 'undo'])];
    const tab = tabs[nth];
    const story = `SEED=${seed}: ${(done.push(`${act} in tab ${nth}`), done.join(', '))}`;
    await tab.page.tab.front();
    await acts[act](tab, `w${step}`).catch(error => assert.fail(`${story}\n${error.message}`));
    assert.deepEqual([await tab.page.text(), desk.file()], [tab.history[tab.at].text, file], story);
  }
  for (const { page, history } of tabs) {
    const kept = await page.tab.value('studio.versions.all.map(({ text }) => text)');
    assert.deepEqual(kept.slice(-100), history.map(({ text }) => text).slice(-100), 'undo and redo reach every text');
  }
});
