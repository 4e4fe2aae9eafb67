// Drives Chromium through its debugging pipe: opens pages, presses keys, takes pictures. Needs no package.

import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/** How long an answer may take before a test fails, in milliseconds. It only ends what would never end. */
const PATIENCE = Number(process.env.PATIENCE ?? 120_000);

/** A running browser without a window. */
export class Chromium {
  static async start(program = process.env.CHROMIUM ?? 'chromium') {
    const home = mkdtempSync(join(tmpdir(), 'trial-browser-'));
    const options = [
      '--headless=new',
      '--no-sandbox',
      '--disable-gpu',
      '--no-first-run',
      '--disable-background-networking',
      '--disable-sync',
      '--disable-component-update',
      '--hide-scrollbars',
      '--remote-debugging-pipe',
      `--user-data-dir=${home}`,
      'about:blank',
    ];
    const process_ = spawn(program, options, { stdio: ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'] });
    await new Promise((resolve, reject) => {
      process_.once('spawn', resolve);
      process_.once('error', reject);
    });
    return new Chromium(process_, home);
  }

  constructor(process_, home) {
    [this.process, this.home, this.last, this.waiting, this.listeners] = [process_, home, 0, new Map(), []];
    let text = '';
    process_.stdio[4].setEncoding('utf8').on('data', piece => {
      const messages = (text + piece).split('\0');
      text = messages.pop();
      messages.forEach(message => this.hear(JSON.parse(message)));
    });
  }

  hear(message) {
    const asked = this.waiting.get(message.id);
    if (!asked) return this.listeners.forEach(listener => listener(message));
    this.waiting.delete(message.id);
    if (message.error) asked.reject(new Error(message.error.message));
    else asked.resolve(message.result);
  }

  ask(method, params = {}, sessionId = undefined) {
    const id = ++this.last;
    this.process.stdio[3].write(`${JSON.stringify({ id, method, params, sessionId })}\0`);
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error(`${method} was not answered`)), PATIENCE);
      const ended = settle => value => {
        clearTimeout(timer);
        settle(value);
      };
      this.waiting.set(id, { resolve: ended(resolve), reject: ended(reject) });
    });
  }

  /**
   * Opens a file or an http address in a new tab, and waits until `ready` is true there. Closes the tab before it: a
   * hidden one draws nothing.
   */
  async open(file, { fragment = '', ready = 'document.readyState === "complete"', ...look } = {}) {
    const { targetId } = await this.ask('Target.createTarget', { url: 'about:blank' });
    if (this.target) await this.ask('Target.closeTarget', { targetId: this.target });
    await this.ask('Target.activateTarget', { targetId });
    this.target = targetId;
    const { sessionId } = await this.ask('Target.attachToTarget', { targetId, flatten: true });
    const tab = new Tab(this, sessionId);
    await tab.begin(look);
    const url = /^https?:/.test(file) ? file : pathToFileURL(file).href;
    await tab.ask('Page.navigate', { url: url + fragment });
    await tab.until(ready);
    return tab;
  }

  async stop() {
    const ended = new Promise(resolve => this.process.once('exit', resolve));
    await this.ask('Browser.close').catch(() => this.process.kill());
    await ended;
    rmSync(this.home, { recursive: true, force: true, maxRetries: 5, retryDelay: 100 });
  }
}

/** A page in a tab. Notes every request and every complaint. */
class Tab {
  constructor(browser, sessionId) {
    [this.browser, this.sessionId, this.requests, this.complaints] = [browser, sessionId, [], []];
    browser.listeners.push(({ sessionId: from, method, params }) => {
      if (from !== sessionId) return;
      if (method === 'Network.requestWillBeSent') this.requests.push(params.request.url);
      if (method === 'Runtime.exceptionThrown')
        this.complaints.push(params.exceptionDetails.exception?.description ?? params.exceptionDetails.text);
      if (method === 'Log.entryAdded' && params.entry.level !== 'verbose') this.complaints.push(params.entry.text);
      if (method === 'Runtime.consoleAPICalled')
        this.complaints.push(params.args.map(({ value }) => value).join(' '));
    });
  }

  ask(method, params) {
    return this.browser.ask(method, params, this.sessionId);
  }

  async begin({ width = 1440, height = 1000, dark = false, script = true, before = '' }) {
    for (const domain of ['Page', 'Runtime', 'Network', 'Log']) await this.ask(`${domain}.enable`);
    await this.ask('Emulation.setDeviceMetricsOverride', { width, height, deviceScaleFactor: 1, mobile: false });
    await this.ask('Emulation.setEmulatedMedia', {
      features: [{ name: 'prefers-color-scheme', value: dark ? 'dark' : 'light' }],
    });
    if (!script) await this.ask('Emulation.setScriptExecutionDisabled', { value: true });
    if (before) await this.ask('Page.addScriptToEvaluateOnNewDocument', { source: before });
  }

  /** The value of an expression in the page. */
  async value(expression) {
    const { result, exceptionDetails } = await this.ask('Runtime.evaluate', {
      expression,
      returnByValue: true,
      awaitPromise: true,
    });
    if (exceptionDetails) throw new Error(exceptionDetails.exception?.description ?? exceptionDetails.text);
    return result.value;
  }

  /** Waits until an expression is true. */
  async until(expression) {
    const end = Date.now() + PATIENCE;
    while (!(await this.value(expression))) {
      if (Date.now() > end) throw new Error(`never true: ${expression}`);
      await new Promise(resume => setTimeout(resume, 20));
    }
  }

  /** Does what leads to another page, and waits for that page. Chromium refuses a question that meets the change. */
  async leave(act) {
    let hasLeft = false;
    this.browser.listeners.push(({ sessionId, method, params }) => {
      hasLeft ||= sessionId === this.sessionId && method === 'Page.frameNavigated' && !params.frame.parentId;
    });
    await act().catch(error => {
      if (!/navigated|context was destroyed/.test(error.message)) throw error;
    });
    const end = Date.now() + PATIENCE;
    while (!hasLeft) {
      if (Date.now() > end) throw new Error('the page has not changed');
      await new Promise(resume => setTimeout(resume, 20));
    }
  }

  /** Presses a key, as a keyboard does, and waits for the next picture. */
  async press(key) {
    const codes = {
      ArrowLeft: 37,
      ArrowUp: 38,
      ArrowRight: 39,
      ArrowDown: 40,
      Tab: 9,
      Enter: 13,
      Escape: 27,
      ' ': 32,
    };
    const windowsVirtualKeyCode = codes[key] ?? key.toUpperCase().charCodeAt(0);
    const text = key === 'Enter' ? '\r' : key.length === 1 ? key : undefined;
    const event = { key, windowsVirtualKeyCode };
    await this.ask('Input.dispatchKeyEvent', { type: 'keyDown', text, ...event });
    await this.ask('Input.dispatchKeyEvent', { type: 'keyUp', ...event });
    await this.value('new Promise(resume => requestAnimationFrame(() => requestAnimationFrame(() => resume(1))))');
  }

  async type(text) {
    await this.ask('Input.insertText', { text });
  }

  async picture(file, whole = false) {
    const { data } = await this.ask('Page.captureScreenshot', { format: 'png', captureBeyondViewport: whole });
    writeFileSync(file, Buffer.from(data, 'base64'));
  }
}
