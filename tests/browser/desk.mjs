// A studio on a small scenario of its own, whose page gets its responses when a test says so.

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { Studio, drag, placeOf } from './studio.mjs';

export const SCENARIO = `{
  "version": 1,
  "name": "my-test",
  "about": "A short run.",
  // One of each, so that a run is cheap.
  "topology": { "controllers": 1, "brokers": 1, "topics": [{ "name": "orders", "partitions": 1, "replication": 1 }] },
  "workload": [{ "producer": { "name": "shop", "topic": "orders", "rate": "10/s", "records": 10 } }],
  "faults": [
    { "id": "first", "when": { "at": "500ms" }, "do": { "pause": { "node": "broker-1" } }, "for": "100ms" },
    { "id": "second", "when": { "at": "800ms" }, "do": { "pause": { "node": "broker-1" } }, "for": "100ms" },
    { "id": "third", "when": { "at": "1100ms" }, "do": { "pause": { "node": "broker-1" } }, "for": "100ms" }
  ],
  "phases": { "start": "under_load", "chaos": "2s", "settle": "10s" }
}
`;
export const [NAME, RATE, ACKS] = ['name', 'rate', 'acks'].map(key => `[data-path="workload/0/producer/${key}"]`);
export const EDITOR = '#file textarea';

/** How the responses to runs come: in order but late, not at all, or the newest first. */
export const DELIVERIES = ['late', 'failing', 'reordered'];

/**
 * Runs in the page. It keeps back the responses to runs, and those to other requests whose path is in `network.holds`.
 * A run is sent only when it is delivered, so requests are reordered, too.
 */
function holdResponses() {
  const send = fetch;
  const held = [];
  const network = {
    held,
    holds: [],
    async deliver(how) {
      const batch = held.splice(0);
      for (const { response, resolve, reject } of how === 'reordered' ? batch.reverse() : batch) {
        try {
          if (how === 'failing') throw new TypeError('Failed to fetch');
          const came = await response();
          const body = await came.text();
          resolve({ ok: came.ok, status: came.status, text: async () => body, json: async () => JSON.parse(body) });
        } catch (error) {
          reject(error);
        }
        await new Promise(resume => setTimeout(resume));
      }
    },
  };
  globalThis.network = network;
  globalThis.fetch = (path, options) => {
    const isRun = options.body.startsWith('{"run"');
    if (!isRun && !network.holds.includes(path)) return send(path, options);
    const sent = isRun ? null : send(path, options);
    return new Promise((resolve, reject) => held.push({ response: () => sent ?? send(path, options), resolve, reject }));
  };
}

const HAS_FORMS = 'Boolean(globalThis.studio?.change.forms)';

export class Desk {
  /** Ends with the test. */
  static async start(context, browser, text = SCENARIO, words = ['my-test']) {
    const desk = new Desk();
    Object.assign(desk, { browser, words, folder: mkdtempSync(join(tmpdir(), 'trial-studio-')), pages: [] });
    desk.path = join(desk.folder, 'my-test.scenario.json');
    writeFileSync(desk.path, text);
    await desk.serve();
    context.after(async () => {
      await desk.stop();
      rmSync(desk.folder, { recursive: true });
      // The browser itself reports a server that is gone.
      assert.deepEqual(desk.pages.flatMap(({ tab }) => tab.complaints).filter(it => !it.startsWith('Failed to load resource')), []);
    });
    return desk;
  }

  async serve() {
    this.studio = await Studio.start(this.folder, ...this.words);
  }

  async stop() {
    await this.studio?.stop();
    this.studio = null;
  }

  file(name = 'my-test') {
    return readFileSync(join(this.folder, `${name}.scenario.json`), 'utf8');
  }

  /** Opens the printed address. The page has no run yet. */
  async open(look = {}) {
    const page = new Page(await this.studio.open(this.browser, { before: `(${holdResponses})()`, ready: HAS_FORMS, ...look }));
    this.pages.push(page);
    return page;
  }
}

/** What a reader does and sees. */
class Page {
  constructor(tab) {
    this.tab = tab;
  }

  async deliver(how = 'late') {
    await this.tab.value(`new Promise(resume => setTimeout(resume)).then(() => network.deliver('${how}'))`);
  }

  /** Does something while no new timer of the page fires. A busy browser handles clicks and keys before timers. */
  async withLateTimers(act) {
    await this.tab.value(`(start => {
      const late = [];
      globalThis.setTimeout = (...timer) => -late.push(timer);
      globalThis.releaseTimers = () => {
        globalThis.setTimeout = start;
        for (const timer of late) start(...timer);
      };
    })(setTimeout)`);
    await act();
    await this.tab.value('releaseTimers()');
    await this.tab.settled();
  }

  async reload() {
    await this.tab.reload();
    await this.tab.until(HAS_FORMS);
  }

  read(selector, property = 'textContent') {
    return this.tab.value(`document.querySelector(${JSON.stringify(selector)})?.${property} ?? null`);
  }

  /** The text in the file's panel: that of the editor, or the lines that are not removed. */
  text() {
    return this.tab.value(`(area => area.checkVisibility() ? area.value :
      [...document.querySelectorAll('#file .lines :is(.kept, .added)')].map(line => line.textContent.slice(2, -1)).join('\\n'))(document.querySelector('${EDITOR}'))`);
  }

  async click(selector) {
    if (selector.includes('workload/')) {
      await this.tab.value('document.querySelector("#change details").open = true');
      await this.tab.until(`document.querySelector('${selector}') !== null`);
    }
    await drag(this.tab, await placeOf(this.tab, selector));
  }

  /** Clicks into a field, and types in the place of what it had. */
  async retype(selector, text) {
    await this.click(selector);
    await this.tab.strike('a', true);
    await this.tab.type(text);
  }

  /** Opens the editor, and types in the place of a part of the text. */
  async rewrite(part, text) {
    if (await this.read('#write', 'checkVisibility()')) await this.click('#write');
    await this.tab.value(`(area => {
      area.focus();
      const at = area.value.indexOf(${JSON.stringify(part)});
      if (at < 0) throw new Error('the editor lacks the part: ' + area.value);
      area.setSelectionRange(at, at + ${part.length});
    })(document.querySelector('${EDITOR}'))`);
    await this.tab.type(text);
  }

  /** Chooses an option. The list of a select is no part of the page, so the mouse cannot reach it. */
  async choose(selector, value) {
    if (selector.includes('workload/')) await this.click(NAME);
    await this.tab.value(`(select => {
      select.focus();
      select.value = '${value}';
      select.dispatchEvent(new Event('change'));
    })(document.querySelector('${selector}'))`);
  }

  /** Saves by Ctrl+S or by a button, and waits for the response. */
  async save(button) {
    await (button ? this.click(button) : this.tab.strike('s', true));
    await this.tab.until('!studio.saving.underWay');
  }
}
