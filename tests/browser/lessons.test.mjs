// A lesson never contradicts its picture: each page shows the run that it speaks of, on whichever way the reader has come.
//
// The walk through the lessons takes a sample. With TRIAL_LONG=1 it takes all.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';

import { Chromium } from './chromium.mjs';
import { LiveSite, click, tap, text } from './live-site.mjs';
import { Results, root } from './pages.mjs';
import { WRITTEN, contradiction, shown, unreadable } from './steps.mjs';
import { READY } from './studio.mjs';

const results = new Results();
const site = new LiveSite(results);
let browser;

before(async () => {
  browser = await Chromium.start();
  await site.write();
});
after(async () => {
  await site.stop();
  await browser?.stop();
  results.remove();
});

const TEXTS = join(root, 'trial/pages/src/lesson/texts');
const NAMES = readdirSync(TEXTS).map(it => it.replace('.json', ''));
const SAMPLE = [4, 5, 12];

async function open(number, look = {}) {
  const tab = await site.open(browser, number ? `${NAMES[number - 1]}.html` : 'index.html', { before: WRITTEN, ...look });
  if (!look.moves) await tab.ask('Emulation.setEmulatedMedia', { features: [{ name: 'prefers-reduced-motion', value: 'reduce' }] });
  return tab;
}

/** Presses a button, and waits until the page has its run. */
async function press(tab, selector, nth = 0) {
  await tab.value(`document.querySelectorAll(${JSON.stringify(selector)})[${nth}].click()`);
  await tab.until('!studio.steps.awaited && !studio.versions.busy');
}

/** Presses Next until the page has this name. */
async function forwardTo(tab, name) {
  while (!(await text(tab, '.where')).startsWith(name)) await press(tab, '#next');
}

const digest = tab => tab.value('studio.versions.run.digest');
/** The report of a command that a page shows. */
function report(command) {
  const script = `trial() { "$TRIAL" "$@" --no-progress --out "$OUT" || true; }; ${command}`;
  return execFileSync('sh', ['-c', script], { cwd: root, env: { ...process.env, OUT: results.path, NO_COLOR: '1' }, encoding: 'utf8' });
}

/** The claims that are not true of a run. */
function broken(claims, figures) {
  return claims.filter(claim => {
    const [, figure, sign, low, high] = claim.match(/^(.*) (=|>|<|in) (\d+)(?:\.\.(\d+))?$/);
    const value = figures.find(it => it.figure === figure)?.value ?? NaN;
    return !{ '=': value === +low, '>': value > +low, '<': value < +low, in: +low <= value && value <= +high }[sign];
  });
}

/** Asserts that the page names the run of this report, draws it, and says only what is true of it. */
async function assertRun(tab, { said, label, claims }) {
  const page = await tab.value(`(({ versions: { run }, picture }) => ({
    where: document.querySelector('.where').textContent, digest: run.digest, figures: run.figures, isDrawn: picture.reel.film === run.film,
    hasWayHome: Boolean(document.getElementById('own-run')?.checkVisibility()),
    told: [...document.querySelectorAll('#words .figure')].map(it => [it.dataset.figure, it.querySelector('.now strong').textContent]),
    outcome: [...document.querySelectorAll('#words :not(.figure) > .outcome .now strong, #words > .outcome .now strong')].map(it => it.textContent.trim()),
  }))(studio)`);
  const { where } = page;
  assert.match(said, new RegExp(`trace ${page.digest}`), where);
  assert.ok(page.isDrawn && where.endsWith(label), where);
  assert.equal(page.hasWayHome, label !== OWN, where);
  assert.deepEqual(broken(claims, page.figures), [], where);
  for (const [figure, value] of page.told) assert.equal(value, page.figures.find(it => it.figure === figure).text, where);
  const flat = said.replace(/\s+/g, ' ');
  const waits = page.told.filter(([figure]) => figure.startsWith('wait ')).map(([, value]) => `max ${value}`);
  const parts = page.outcome.filter(it => it !== 'none lost' && !it.endsWith(' fails')).map(it => it.replace(/^.*max produce latency/, 'max').replace(': ', ' '));
  for (const part of [...waits, ...parts]) assert.ok(flat.includes(part), `${where}: "${part}" is not in\n${said}`);
  if (page.outcome.includes('none lost')) assert.doesNotMatch(flat, /\d+ (lost|failed|skipped|left)\b/, where);
  return page;
}

const OWN = 'the lesson’s own run';

for (const number of process.env.TRIAL_LONG ? NAMES.map((_, nth) => nth + 1) : SAMPLE) {
  test(`each page of lesson ${number} shows the run of its text, forwards and back, after a wrong and a right guess`, async () => {
    const tab = await open(number);
    const { text: lesson, guessed, variants } = await tab.value('studio.setup.lesson');
    const own = { said: report(`trial run lessons/${NAMES[number - 1]}`), label: OWN, claims: lesson.claims };
    const ofGuess = { said: report(guessed.command), label: 'the run of the guess', claims: lesson.guess.claims };
    const guessPage = lesson.steps.length + 1;
    const look = () => tab.value('[studio.picture.kind.name, studio.picture.subject, studio.picture.time]');
    const looks = [];
    for (let page = 0; page <= guessPage; page++) {
      if (page) await press(tab, '#next');
      await assertRun(tab, own);
      looks.push(await look());
    }
    const verdicts = [];
    for (const nth of lesson.guess.choices.keys()) {
      if (nth) await press(tab, '#own-run');
      await assertRun(tab, own);
      await press(tab, '.guess', nth);
      verdicts.push((await text(tab, '#decided strong')).trim());
      const { told } = await assertRun(tab, ofGuess);
      assert.deepEqual(told.map(([figure]) => figure), [lesson.guess.figure], 'the guess shows the figure that has decided it');
      for (const [button, run] of [['#next', own], ['#next', own], ['#back', own], ['#back', ofGuess], ['#back', own], ['#next', ofGuess]]) {
        await press(tab, button);
        await assertRun(tab, run);
      }
    }
    assert.deepEqual(verdicts.toSorted(), [...verdicts.slice(1).fill('Not quite.'), 'You were right.']);

    await forwardTo(tab, 'Change it');
    if (lesson.task) {
      const known = await tab.value('studio.versions.current.answer.plan.map(({ id }) => id)');
      for (const { when, do: { crash } } of JSON.parse(lesson.task.solution[0].replace('faults=', '')).filter(({ id }) => !known.includes(id))) {
        assert.doesNotMatch(await text(tab, '#task'), /Done/);
        await tap(tab, crash.node, parseFloat(when.at) / (when.at.endsWith('ms') ? 1000 : 1), crash.lose_unsynced ? 2 : 1);
      }
      assert.match(await text(tab, '#task'), /✓ Done/, 'the hint solves the task');
    }
    let tried;
    for (const [nth, { claims }] of lesson.try.entries()) {
      await press(tab, '.variant', nth);
      assert.ok(await tab.value('studio.picture.isPlaying'), 'a changed run plays');
      tried = { said: report(variants[nth].command), label: 'a changed run', claims };
      const { told, outcome } = await assertRun(tab, tried);
      assert.ok(told.length + outcome.length > 0, 'it says what has changed');
    }
    for (let page = guessPage + 1; page >= 0; page--) {
      await press(tab, '#back');
      await assertRun(tab, page === guessPage ? ofGuess : own);
      if (page < guessPage) assert.deepEqual(await look(), looks[page], `page ${page} on the way back`);
    }
    await forwardTo(tab, 'Change it');
    await assertRun(tab, tried);
    await press(tab, '#own-run');
    await assertRun(tab, own);
    assert.deepEqual(tab.complaints, []);
  });
}

test('the answer of lesson 4 has the wait of the run beside it', async () => {
  const tab = await open(4);
  await forwardTo(tab, 'Guess');
  await press(tab, '.guess');
  await press(tab, '#next');
  const wait = await tab.value('studio.picture.captions.map(it => it.text).join().match(/responses again after ([\\d.]+) s/)[1]');
  assert.match(await text(tab, '#answer'), new RegExp(`about ${wait} seconds`));
});

test('the logs end with the record that the reader holds, also after the picture has changed its size', async () => {
  const tab = await open(4, { moves: true, width: 1280, height: 720, fragment: '#step=7' });
  await press(tab, '#next');
  await tab.value('new Promise(resume => requestAnimationFrame(() => requestAnimationFrame(resume)))');
  await tab.until('!studio.picture.frames.isWanted');
  const drawn = await shown(tab);
  const held = drawn.reader.find(it => it.startsWith('#'));
  assert.equal(contradiction(drawn, `log of broker-2: ${held}`), null);
});

test('a reload keeps the guess, and a pasted link replaces the run', async () => {
  const tab = await open(6);
  const own = await digest(tab);
  await forwardTo(tab, 'Guess');
  await press(tab, '.guess');
  await tab.value('studio.address.write()');
  const [decided, guessed] = [await text(tab, '#decided'), await digest(tab)];
  const paste = async script => {
    await tab.leave(() => tab.value(script));
    await tab.until(READY);
  };
  await paste('location.reload()');
  assert.deepEqual([await text(tab, '#decided'), await digest(tab)], [decided, guessed]);
  await paste('location.hash = "#step=2"');
  assert.deepEqual([await text(tab, '#shown'), await digest(tab)], [OWN, own]);
  await paste('location.hash = "#run=1"');
  assert.match(await text(tab, '#changed'), /What can go wrong.*acked_records_are_readable/);
});

test('the keys for undo and redo do not change the run of a step', async () => {
  const tab = await open(6, { fragment: '#step=2&run=0' });
  const own = await digest(tab);
  await tab.press('r');
  assert.deepEqual([await text(tab, '#shown'), await digest(tab)], [OWN, own]);
});

test('a tap on a step breaks the run that is shown, and not the one that was tried before', async () => {
  const tab = await open(4, { fragment: '#step=2&run=0' });
  await tab.value('studio.picture.move(5e6)');
  await click(tab, '#picture [data-node="broker-3"]');
  await press(tab, '#picture .menu button');
  assert.match(await text(tab, '#changed'), /^Shown: broker-3 will crash at 5\.001 s[a-z]/);
  assert.deepEqual(await tab.value('studio.versions.run.faults.map(({ what }) => what.replace(/ \\(.*\\)/, ""))'), ['crash broker-1 for 3s', 'crash broker-3 for 3s']);
});

test('a seventh member has no partition, and each partition has an owner', async () => {
  const tab = await open(12);
  await forwardTo(tab, 'Change it');
  await press(tab, '.variant', 2);
  assert.match(await text(tab, '#changed'), /Seven members/);
  await tab.value('studio.picture.move(4.9e6)');
  const cards = Object.entries(await shown(tab)).filter(([name]) => name.startsWith('worker-')).map(([, words]) => words.join());
  assert.deepEqual([/owns orders-/, /has no partition/].map(it => cards.filter(card => it.test(card)).length), [6, 1]);
  assert.deepEqual(await unreadable(tab), []);
});

test('no record leaves a broker that has crashed', async () => {
  const tab = await open(7);
  const late = await tab.value(`(({ picture }) => {
    const [crashed, , node] = picture.reel.nodeRows.find(row => row[1] === 'd');
    const back = picture.reel.nodeRows.find(row => row[1] === 'u' && row[2] === node && row[0] > crashed)[0];
    const [draw, senders] = [drawFlight, new Set()];
    drawFlight = (scene, flight, ...rest) => (senders.add(flight[3]), draw(scene, flight, ...rest));
    for (let at = crashed + 20_000; at < back; at += 100_000) picture.go(at);
    return senders.has(node);
  })(studio)`);
  assert.equal(late, false);
});

test('an arrow key moves the time by a tenth of a second, and a handout numbers its steps', async () => {
  const tab = await open(19);
  await forwardTo(tab, 'Change it');
  await tab.value('studio.picture.move(5e6); studio.picture.parts.slider.focus()');
  await tab.press('ArrowRight');
  assert.equal(await tab.value('studio.picture.time'), 5.1e6);
  await tab.ask('Page.printToPDF');
  assert.match(await text(tab, '#handout h2'), /^Step 1, at \d/);
  await press(tab, '.variant', 3);
  await tab.value('studio.picture.look("broker", "broker-1")');
  assert.match(await tab.value('studio.picture.captions.map(it => it.text).join(" ")'), /The incremental alter configs request of operator/);
});

test('the start page counts failed sends as the report does', async () => {
  const tab = await open(0);
  await tap(tab, 'shop', 3.5, 2);
  await tab.value('studio.picture.move(Infinity)');
  assert.match(await text(tab, '#faults'), /^In this run: at 3\.5\d* s, network partition between shop and all others for 3s\.$/);
  assert.match(await text(tab, '#ask .outcome'), /none lost max produce latency [34]\.\d s/);
  const cut = { id: 'c', when: { at: '3501ms' }, do: { network_partition: { sides: [['shop'], ['rest']] } }, for: '3s' };
  const said = report(`trial run lessons/living-cluster --set 'faults.1=${JSON.stringify(cut)}'`);
  const [, acked, failed] = said.match(/shop +(\d+) acknowledged, (\d+) failed/);
  await tab.value(`(({ versions, setup }) => {
    const { content } = setup.first;
    return versions.write(JSON.stringify({ ...content, faults: [content.faults[0], ${JSON.stringify(cut)}] }), 'an outage');
  })(studio)`);
  assert.match(await text(tab, '#ask .outcome .now'), new RegExp(`^[a-z ]+shop: ${acked} acknowledged, ${failed} failed`));
  assert.match(await text(tab, '#ask .spoken'), new RegExp(`^${failed} records failed in producers`));
  assert.doesNotMatch(await text(tab, '#ask .outcome .now'), /none lost/);
});

test('a tap while time stands still breaks only the tapped node', async () => {
  const tab = await open(0);
  await tab.value('studio.picture.move(Infinity)');
  assert.match(await text(tab, '#ask'), /Time stands still/);
  await tap(tab, 'reader', 4.299, 1);
  assert.deepEqual(await tab.value('studio.run.faults.map(({ what }) => what)'), ['crash reader for 3s']);
  await tab.value('studio.picture.move(Infinity)');
  assert.match(await text(tab, '#ask .outcome'), /none lost max produce latency \d+ ms/);
  await tab.value('studio.picture.move(Infinity)');
  await click(tab, '#picture [data-node="broker-2"]');
  assert.match(await text(tab, '#picture .menu'), /^Go back in time/);
  await click(tab, '#picture .menu button');
  assert.ok(await tab.value('studio.picture.time < studio.run.settle_began'));
});

test('a simulator that could not be loaded is loaded with the next request', async () => {
  const [file, away] = ['simulator.js', 'away.js'].map(it => join(site.path, it));
  const tab = await open(0);
  const load = 'engine.worker().then(() => "it runs", error => error.message)';
  await tab.value('void (globalThis.engine = new BrowserEngine())');
  renameSync(file, away);
  const first = await tab.value(load).finally(() => renameSync(away, file));
  assert.match(first, /^simulator\.js could not be loaded/);
  // The stand-in is loaded, too, but it is no simulator.
  assert.match(await tab.value(load), process.env.SIMULATOR ? /it runs/ : /WebAssembly/);
});
