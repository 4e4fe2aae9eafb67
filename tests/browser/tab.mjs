// What the tabs of all browsers have in common.

/** How long an answer may take before a test fails, in milliseconds. It only ends what would never end. */
export const PATIENCE = Number(process.env.PATIENCE ?? 120_000);

/** Waits until `holds` is true. */
export async function waitFor(holds, failure) {
  const end = Date.now() + PATIENCE;
  while (!(await holds())) {
    if (Date.now() > end) throw new Error(failure);
    await new Promise(resume => setTimeout(resume, 20));
  }
}

/** Numbers the commands to a browser, and matches them with its answers. Other messages go to the listeners. */
export class Connection {
  constructor(send) {
    [this.send, this.last, this.waiting, this.listeners] = [send, 0, new Map(), []];
  }

  hear(message) {
    const asked = this.waiting.get(message.id);
    if (!asked) return this.listeners.forEach(listener => listener(message));
    this.waiting.delete(message.id);
    if (message.error) asked.reject(new Error(message.error.message ?? `${message.error}: ${message.message}`));
    else asked.resolve(message.result);
  }

  ask(method, params = {}, sessionId = undefined) {
    const id = ++this.last;
    this.send(JSON.stringify({ id, method, params, sessionId }));
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error(`${method} was not answered`)), PATIENCE);
      const ended = settle => value => {
        clearTimeout(timer);
        settle(value);
      };
      this.waiting.set(id, { resolve: ended(resolve), reject: ended(reject) });
    });
  }
}

/** A page in a tab. Notes every request and every complaint. */
export class BaseTab {
  constructor(browser) {
    [this.browser, this.requests, this.complaints] = [browser, [], []];
  }

  /** Waits until an expression is true. */
  until(expression) {
    return waitFor(() => this.value(expression), `never true: ${expression}`);
  }

  /** Presses a key, as a keyboard does, and waits for the next picture. `Ctrl+s` holds the control key. */
  async press(key) {
    await this.strike(key.replace(/^Ctrl\+/, ''), key.startsWith('Ctrl+'));
    await this.settled();
  }

  /**
   * The value of an expression that scrolls to an element, and returns a place in it. Waits until the page stands still:
   * it may draw after a click, and the browser may scroll by itself some frames after a key or a reload.
   */
  async place(expression) {
    let now;
    const standsStill = async () => {
      const before = await this.value(expression);
      await this.settled();
      now = await this.value(expression);
      return now.x === before.x && now.y === before.y && now.wasAt === before.isAt;
    };
    await waitFor(standsStill, `never stands still: ${expression}`);
    return now;
  }

  /** Waits for what the page has put off until after an event, and for its picture. Frames can overtake timers, but timers keep their order. */
  async settled() {
    await this.value('new Promise(resume => setTimeout(resume))');
    await this.painted();
  }

  async painted() {
    await this.value('new Promise(resume => requestAnimationFrame(() => requestAnimationFrame(() => resume(1))))');
  }
}
