// The command `trial view`: where it writes, and what it says to bad input.

import assert from 'node:assert/strict';
import {
  appendFileSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { Results } from './pages.mjs';

const results = new Results();
after(() => results.remove());
const view = (...words) => results.trial('view', '--no-open', ...words);

test('without a run it says how to make one', () => {
  const { status, stderr } = view();
  assert.equal(status, 2);
  assert.match(stderr, /there is no run in .* yet: `trial run FILE` makes one/);
});

test('the page of the latest run stands beside it, and JSON tells where', () => {
  assert.equal(results.trial('run', 'tests/tests/suite/cli/small.scenario.json', '--no-progress').status, 0);
  const { status, stdout } = view('--format', 'json');
  assert.equal(status, 0);
  const { page, bytes, events, left_out: leftOut } = JSON.parse(stdout);
  assert.equal(page, join(realpathSync(join(results.path, 'latest')), 'view.html'));
  assert.equal(bytes, readFileSync(page).length);
  assert.ok(events > 100);
  assert.equal(leftOut, null);
  assert.equal(results.trial('replay', `${results.path}/latest`).status, 0, 'the run directory is still whole');
});

test('the trace file stands for its run', () => {
  assert.equal(view(`${results.path}/latest/trace.jsonl.zst`).status, 0);
});

test('bad input gets a clear error and no page', () => {
  const copy = join(results.path, 'copy');
  mkdirSync(copy);
  for (const file of ['scenario.json', 'result.json', 'trace.jsonl.zst'])
    copyFileSync(join(results.path, 'latest', file), join(copy, file));
  appendFileSync(join(copy, 'trace.jsonl.zst'), 'x');
  const foreign = join(results.path, 'foreign.json');
  writeFileSync(foreign, '{"traceEvents": []}');
  const binary = join(results.path, 'binary');
  writeFileSync(binary, Buffer.from([0x28, 0xb5, 0x2f, 0xfd, 0xff, 0xfe]));
  for (const [words, said] of [
    [[copy], /trace\.jsonl\.zst is damaged/],
    [[foreign], /foreign\.json/],
    [[binary], /binary/],
    [[join(results.path, 'nowhere')], /nowhere/],
    [['--from', '5s', '--to', '3s'], /--from 5s is after --to 3s/],
    [['--from', '900s', '--to', '901s'], /no events in this window; the run ends at [\d.]+ s/],
    [['-o', '/dev/null/page.html'], /cannot be written.*-o/],
  ]) {
    const { status, stderr } = view(...words);
    assert.equal(status, 2, `${words}: ${stderr}`);
    assert.match(stderr, said);
    assert.doesNotMatch(stderr, /panicked/);
  }
  assert.ok(!existsSync(join(copy, 'view.html')));
});

test('the most events are those around the trouble', () => {
  const { stdout } = view('--max-events', '50', '--format', 'json');
  const { events, left_out: leftOut } = JSON.parse(stdout);
  assert.equal(events, 50);
  assert.match(leftOut, /^This page shows 50 of [\d,]+ events/);
});
