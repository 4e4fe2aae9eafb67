// Drives Firefox through WebDriver BiDi, with the interface of chromium.mjs. Needs no package.

import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

import { BaseTab, Connection, waitFor } from './tab.mjs';

/** Firefox resolves no names, and does nothing on the network by itself. The tests use only files and 127.0.0.1. */
const PREFERENCES = {
  'network.dns.disabled': true,
  'network.trr.mode': 5,
  'network.proxy.type': 0,
  'network.captive-portal-service.enabled': false,
  'network.connectivity-service.enabled': false,
  'app.normandy.enabled': false,
  'app.update.disabledForTesting': true,
  'browser.chrome.site_icons': false,
  'browser.newtabpage.enabled': false,
  'browser.region.network.url': '',
  'browser.safebrowsing.downloads.enabled': false,
  'browser.safebrowsing.malware.enabled': false,
  'browser.safebrowsing.phishing.enabled': false,
  'datareporting.healthreport.uploadEnabled': false,
  'datareporting.policy.dataSubmissionEnabled': false,
  'datareporting.usage.uploadEnabled': false,
  'dom.push.connection.enabled': false,
  'extensions.getAddons.cache.enabled': false,
  'extensions.systemAddon.update.enabled': false,
  'extensions.update.enabled': false,
  'general.smoothScroll': false,
  'media.gmp-manager.updateEnabled': false,
  'services.settings.server': 'data:,#remote-settings-dummy/v1',
  'toolkit.telemetry.enabled': false,
  'toolkit.telemetry.unified': false,
};

/** WebDriver's codes of keys that are no letters. */
const KEYS = {
  Backspace: '\uE003', Tab: '\uE004', Enter: '\uE006', '\n': '\uE006', Control: '\uE009', Escape: '\uE00C', End: '\uE010', Home: '\uE011',
  ArrowLeft: '\uE012', ArrowUp: '\uE013', ArrowRight: '\uE014', ArrowDown: '\uE015', Delete: '\uE017',
};

/** A running browser without a window. */
export class Firefox extends Connection {
  static async start(program = process.env.FIREFOX) {
    const home = mkdtempSync(join(tmpdir(), 'trial-browser-'));
    const lines = Object.entries(PREFERENCES).map(([name, value]) => `user_pref("${name}", ${JSON.stringify(value)});\n`);
    writeFileSync(join(home, 'user.js'), lines.join(''));
    const env = { ...process.env, HOME: home, MOZ_CRASHREPORTER_DISABLE: '1', MOZ_DISABLE_NONLOCAL_CONNECTIONS: '1', MOZ_REMOTE_SETTINGS_DEVTOOLS: '1' };
    const options = ['--headless', '--no-remote', '--profile', home, '--remote-debugging-port', '0', 'about:blank'];
    const process_ = spawn(program, options, { env, stdio: ['ignore', 'ignore', 'pipe'] });
    let told = '';
    const address = await new Promise((resolve, reject) => {
      process_.once('error', reject);
      process_.once('exit', code => reject(new Error(`Firefox ended with ${code}: ${told}`)));
      process_.stderr.setEncoding('utf8').on('data', piece => {
        const [, found] = (told += piece).match(/WebDriver BiDi listening on (ws:\S+)\n/) ?? [];
        if (found) resolve(found);
      });
    });
    const socket = new WebSocket(`${address}/session`);
    await new Promise((resolve, reject) => Object.assign(socket, { onopen: resolve, onerror: reject }));
    const browser = new Firefox(process_, home, socket);
    await browser.ask('session.new', { capabilities: {} });
    await browser.ask('session.subscribe', { events: ['log.entryAdded', 'network.beforeRequestSent'] });
    return browser;
  }

  constructor(process_, home, socket) {
    super(message => socket.send(message));
    [this.process, this.home, this.tabs] = [process_, home, new Set()];
    socket.onmessage = ({ data }) => this.hear(JSON.parse(data));
  }

  /** Opens a file or an http address in a new tab, and waits until `ready` is true there. Closes the others, unless it opens `beside` them. */
  async open(file, { fragment = '', ready = 'document.readyState === "complete"', beside = false, ...look } = {}) {
    const { context } = await this.ask('browsingContext.create', { type: 'tab' });
    if (!beside) for (const other of this.tabs) await other.close();
    const tab = new Tab(this, context);
    this.tabs.add(tab);
    await tab.front();
    await tab.begin(look);
    await tab.go((/^https?:/.test(file) ? file : pathToFileURL(file).href) + fragment);
    await tab.until(ready);
    return tab;
  }

  async stop() {
    const ended = new Promise(resolve => this.process.once('exit', resolve));
    await this.ask('browser.close').catch(() => this.process.kill());
    await ended;
    rmSync(this.home, { recursive: true, force: true, maxRetries: 5, retryDelay: 100 });
  }
}

class Tab extends BaseTab {
  constructor(browser, context) {
    super(browser);
    this.context = context;
    browser.listeners.push(({ method, params }) => {
      // Firefox lists the fonts of its own controls, too.
      if (method === 'network.beforeRequestSent' && params.context === context && !params.request.url.startsWith('data:font/')) this.requests.push(params.request.url);
      if (method === 'log.entryAdded' && params.source.context === context) this.complaints.push(params.text);
    });
  }

  command(method, params = {}) {
    return this.browser.ask(method, { context: this.context, ...params });
  }

  async begin({ width = 1440, height = 1000, dark = false, before = '' }) {
    await this.command('browsingContext.setViewport', { viewport: { width, height } });
    // BiDi cannot emulate a colour scheme, so the tab gets the page's own switch.
    const theme = dark ? 'addEventListener("DOMContentLoaded", () => changeTheme());' : '';
    if (before || theme) await this.browser.ask('script.addPreloadScript', { functionDeclaration: `() => { ${theme} ${before} }`, contexts: [this.context] });
  }

  /** The value of an expression in the page. */
  async value(expression) {
    const target = { context: this.context };
    const evaluated = await this.browser.ask('script.evaluate', { expression, target, awaitPromise: true, serializationOptions: { maxDomDepth: 0 } });
    if (evaluated.type === 'exception') throw new Error(evaluated.exceptionDetails.text);
    return plain(evaluated.result, new Map());
  }

  go(url) {
    return this.command('browsingContext.navigate', { url, wait: 'interactive' });
  }

  /** The command may return while the old page is still there, if that page rewrites its address. */
  async reload() {
    const began = await this.value('performance.timeOrigin');
    await this.command('browsingContext.reload', { wait: 'none' });
    await waitFor(() => this.value(`performance.timeOrigin > ${began}`).catch(() => false), 'the page has not changed');
  }

  front() {
    return this.command('browsingContext.activate');
  }

  close() {
    this.browser.tabs.delete(this);
    return this.command('browsingContext.close');
  }

  keys(actions) {
    return this.command('input.performActions', { actions: [{ type: 'key', id: 'keyboard', actions }] });
  }

  strike(key, hasControl) {
    const keys = [...(hasControl ? ['Control'] : []), key].map(name => KEYS[name] ?? name);
    return this.keys([...keys.map(value => ({ type: 'keyDown', value })), ...keys.toReversed().map(value => ({ type: 'keyUp', value }))]);
  }

  type(text) {
    return this.keys([...text].flatMap(letter => ['keyDown', 'keyUp'].map(type => ({ type, value: KEYS[letter] ?? letter }))));
  }

  mouse(what, { x, y }) {
    const action = what === 'move' ? { type: 'pointerMove', x, y } : { type: what === 'down' ? 'pointerDown' : 'pointerUp', button: 0 };
    return this.command('input.performActions', { actions: [{ type: 'pointer', id: 'mouse', actions: [action] }] });
  }

  async picture(file, whole = false) {
    const { data } = await this.command('browsingContext.captureScreenshot', { origin: whole ? 'document' : 'viewport' });
    writeFileSync(file, Buffer.from(data, 'base64'));
  }
}

/** A remote value of BiDi as a plain one. An object that occurs twice has its content only the first time. */
function plain({ type, value, internalId }, known) {
  if (known.has(internalId)) return known.get(internalId);
  if (type === 'null') return null;
  if (type === 'number') return Number(value);
  if (type !== 'array' && type !== 'object') return value;
  const made = type === 'array' ? [] : {};
  if (internalId) known.set(internalId, made);
  for (const [key, entry] of type === 'array' ? value.entries() : (value ?? [])) made[key] = plain(entry, known);
  return made;
}
