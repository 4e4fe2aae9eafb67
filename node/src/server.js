// Runs `trial serve --for-tests` as a child process.
const { spawn } = require("node:child_process");
const { createInterface } = require("node:readline");
// A test may replace the global timers.
const { clearTimeout, setTimeout } = require("node:timers");
const { command } = require("./program.js");

// The program ends every command within a minute.
const PATIENCE_S = 120;
const UNUSED_FAULT = "injected fault never hit a request: ";

/**
 * @typedef {{ bootstrap: string, schema_registry?: string, security?: { folder: string, users: string[] } }} Ready
 * @typedef {{ event: string, text: string } & Ready} Message
 */

class ClusterError extends Error {
  name = "ClusterError";
}

class Server {
  /** @type {string[]} */
  notes = [];
  #child;
  /** @type {Message[]} */
  #results = [];
  /** How the process has ended. */
  #ended = "";
  #wake = () => {};
  /** @type {Promise<unknown>} */
  #turn = Promise.resolve();

  /** @param {string[]} options */
  constructor(options) {
    const [program, ...first] = command();
    const child = (this.#child = spawn(program, [...first, "serve", "--for-tests", ...options]));
    child.on("error", (error) => (this.#ended = `cannot start: ${error.message}`));
    child.on("close", (code, signal) => {
      this.#ended ||= `has ended with ${signal ?? `exit code ${code}`}`;
      this.#wake();
    });
    // If a write fails, the result says why the cluster has ended.
    child.stdin.on("error", () => {});
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on("line", (line) => this.#read(line));
      /** @type {import("node:net").Socket} */ (input).unref();
    }
    // A test that fails before `close` must not keep Node running. During a command, its timer does.
    child.unref();
  }

  /** @returns {Promise<Ready>} */
  async ready() {
    const first = await this.#result("serve");
    // The results of `--do` come first.
    return first.event === "ready" ? first : this.ready();
  }

  /** @param {string} line */
  async do(line) {
    if (!line.trim() || line.includes("\n")) {
      throw new TypeError(`expected one line with a command: ${JSON.stringify(line)}`);
    }
    const result = await this.#inTurn(() => {
      this.#child.stdin.write(`${line}\n`);
      return this.#result(line);
    });
    return result.text;
  }

  close() {
    return this.#inTurn(async () => {
      this.#child.stdin.end();
      while (!this.#ended) await this.#news();
    });
  }

  /**
   * @template T
   * @param {() => Promise<T>} work
   */
  async #inTurn(work) {
    const earlier = this.#turn;
    let release = () => {};
    this.#turn = new Promise((resolve) => (release = () => resolve(undefined)));
    await earlier;
    try {
      return await work();
    } finally {
      release();
    }
  }

  /** @param {string} line */
  #read(line) {
    // Lines of standard error are no JSON.
    const message = /^\{".*\}$/s.test(line) ? JSON.parse(line) : { event: "note", text: line };
    if (message.event === "note") {
      this.notes.push(message.text);
      if (message.text.startsWith(UNUSED_FAULT)) process.emitWarning(message.text, "UnusedFaultWarning");
    } else {
      this.#results.push(message);
      this.#wake();
    }
  }

  /** Waits for a result, or for the end of the process. */
  async #news() {
    const timer = setTimeout(() => {
      // A late result would be taken for that of the next command.
      this.#child.kill("SIGKILL");
      this.#ended = `gave no response within ${PATIENCE_S} s`;
      this.#wake();
    }, PATIENCE_S * 1000);
    await new Promise((resolve) => (this.#wake = () => resolve(undefined)));
    clearTimeout(timer);
  }

  /** @param {string} line */
  async #result(line) {
    if (!this.#results.length && !this.#ended) await this.#news();
    const result = this.#results.shift();
    if (!result) throw new ClusterError([`${line}: the cluster ${this.#ended}`, ...this.notes].join("\n"));
    if (result.event === "not_done") throw new ClusterError(`${line}: ${result.text}`);
    return result;
  }
}

module.exports = { Server, ClusterError };
