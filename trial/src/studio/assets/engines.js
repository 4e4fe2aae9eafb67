'use strict';
// Who answers the page: the server that sent it, the simulator in this browser, or runs that were recorded.

/** A state of a partition or node from one time on. @typedef {{ from: number, kind: string, label: string, leader?: number }} Band */
/** @typedef {{ name: string, role: 'partition' | 'rack' | 'broker' | 'controller' | 'client', rack?: string, bands: Band[], records?: number[] }} Track */
/** @typedef {{ id: string, at: number, ended: number | null, what: string }} ShownFault */
/** @typedef {{ check: string, at: number, headline: string, lines: [string, string][] }} ShownViolation */
/**
 * A run as trial/src/studio/running.rs describes it. Times are in microseconds.
 * @typedef {{
 *   digest: string, seed: string, verdict: 'PASS' | 'FAIL' | 'INCONCLUSIVE', because: string | null,
 *   violations: ShownViolation[], against: string[], clients: string[], acked: number, delivered: number,
 *   lost: { partition: string, records: number, first: number, end: number, cause: string, at?: number }[],
 *   given_up: Record<string, number>, faults: ShownFault[], tracks: Track[], story: [number, string][],
 *   steps: [number, string][], prints: number[], events: number, settle_began: number | null, ended: number
 * }} ShownRun
 */
/** @typedef {{ id: string, at: number | null, delay: number, lasts: number | null, at_once: boolean, trigger: string }} PlannedFault */
/** @typedef {{ title: string, line: number, column: number, label: string, help: string | null }} Problem */
/**
 * The answer to a scenario that was to run.
 * @typedef {{
 *   text: string, content: any, problems: Problem[], explained: string, plan: PlannedFault[], note: string | null,
 *   run: ShownRun | null
 * }} RunAnswer
 */
/** A new value as JSON, or null to remove it. @typedef {{ path: string[], value: string | null }} Edit */
/**
 * Answers the requests of trial/src/studio/mod.rs. A new run replaces one that has not ended.
 * @typedef {{ ask(request: Record<string, any>): Promise<any> }} Engine
 */

/** The server of `trial studio`. @implements {Engine} */
class ServerEngine {
  /** @param {Record<string, any>} request */
  async ask(request) {
    return this.post('ask', request);
  }

  /** @param {string} path @param {Record<string, any>} body */
  async post(path, body) {
    const headers = { 'Content-Type': 'application/json' };
    const sent = fetch(path, { method: 'POST', headers, body: JSON.stringify(body) });
    const response = await sent.catch(() => {
      throw new Error('The studio no longer answers. Start `trial studio` again; the scenario file stays on this page.');
    });
    const answer = response.ok ? await response.json() : { error: await response.text() };
    if (answer.error) throw new Error(answer.error);
    return answer;
  }
}

/** Runs in a worker of its own, without anything from this page. */
function simulatorWorker() {
  /** @type {Promise<any> | undefined} */
  let started;
  onmessage = async ({ data }) => {
    try {
      if (data.module) {
        started = WebAssembly.instantiate(data.module);
        return;
      }
      const { memory, input, run, output } = (await started).exports;
      const request = new TextEncoder().encode(data.request);
      const at = input(request.length);
      new Uint8Array(memory.buffer, at, request.length).set(request);
      const length = run();
      postMessage({ answer: new TextDecoder().decode(new Uint8Array(memory.buffer, output(), length)) });
    } catch (error) {
      postMessage({ error: String(error) });
    }
  };
}

/** How long a run may take in the browser, in milliseconds. */
const BROWSER_PATIENCE = 60_000;

/** The simulator as WebAssembly. @implements {Engine} */
class BrowserEngine {
  /** @param {() => Promise<string>} load returns the simulator: compressed, in base64 */
  constructor(load) {
    this.load = load;
    /** @type {Promise<WebAssembly.Module> | undefined} */
    this.module = undefined;
    /** @type {Worker | undefined} */
    this.idle = undefined;
    /** @type {((why: string) => void) | undefined} */
    this.replace = undefined;
  }

  async compiled() {
    const packed = Uint8Array.from(atob(await this.load()), letter => letter.charCodeAt(0));
    const stream = new Blob([packed]).stream().pipeThrough(new DecompressionStream('deflate'));
    return WebAssembly.compile(await new Response(stream).arrayBuffer());
  }

  /** A worker that waits for a request. No other request gets the same one. */
  async worker() {
    this.module ??= this.compiled();
    const module = await this.module;
    const { idle } = this;
    this.idle = undefined;
    if (idle) return idle;
    const program = new Blob([`(${simulatorWorker})()`], { type: 'text/javascript' });
    const address = URL.createObjectURL(program);
    const worker = new Worker(address);
    worker.postMessage({ module });
    return worker;
  }

  /** @param {Record<string, any>} request */
  async ask(request) {
    const isRun = 'run' in request || 'view' in request;
    const worker = await this.worker();
    if (isRun) this.replace?.('a newer run has replaced this one');
    /** @type {Promise<any>} */
    const answered = new Promise((resolve, reject) => {
      const give = (/** @type {string} */ why) => {
        worker.terminate();
        reject(new Error(why));
      };
      const timer = setTimeout(() => give('The run took longer than a minute.'), BROWSER_PATIENCE);
      if (isRun) this.replace = give;
      worker.onmessage = ({ data }) => {
        clearTimeout(timer);
        if (isRun) this.replace = undefined;
        if (data.error) return give(`The simulator has stopped: ${data.error}`);
        if (this.idle) worker.terminate();
        else this.idle = worker;
        const answer = JSON.parse(data.answer);
        if (answer.error) reject(new Error(answer.error));
        else resolve(answer);
      };
    });
    worker.postMessage({ request: JSON.stringify(request) });
    return answered;
  }
}

/** Loads a script beside the page, which puts the simulator into `trialSimulator`. */
async function loadSimulator() {
  const key = /** @type {HTMLScriptElement} */ (document.querySelector('script[nonce]')).nonce;
  const script = element('script', { src: 'simulator.js' });
  script.nonce = key;
  await new Promise((resolve, reject) => {
    script.onload = resolve;
    script.onerror = () => reject(new Error('simulator.js is missing: it belongs beside this page.'));
    document.head.append(script);
  });
  const packed = /** @type {any} */ (globalThis).trialSimulator;
  script.remove();
  /** @type {any} */ (globalThis).trialSimulator = undefined;
  return packed;
}
