// Sends the payments of 400 requests with an idempotent producer. They arrive at a steady rate, and do not wait for each other.
const { spawnSync } = require("node:child_process");
const { randomInt, randomUUID } = require("node:crypto");
const fs = require("node:fs");
const os = require("node:os");
const { setTimeout: sleep } = require("node:timers/promises");
const { Kafka } = require("kafkajs");

const producer = new Kafka({ brokers: [process.env.BOOTSTRAP] }).producer({ idempotent: true, maxInFlightRequests: 1 });
let isRunning = true;

/**
 * @template T
 * @param {() => T | Promise<T>} action
 * @returns {Promise<T>}
 */
async function retry(action) {
  for (;;) {
    try {
      return await action();
    } catch (error) {
      console.log(`trying again: ${error}`);
      await sleep(1000);
    }
  }
}

/** @param {number} journal */
async function handle(journal) {
  const messages = Array.from({ length: randomInt(1, 6) }, () => ({ key: `${randomInt(100)}`, value: randomUUID() }));
  try {
    await producer.send({ topic: "payments", messages });
  } catch (error) {
    console.log(`not sent: ${error}`);
    return;
  }
  await retry(() => {
    fs.appendFileSync(journal, messages.map((it) => `\nacknowledged ${it.value} .\n`).join(""));
    fs.fsyncSync(journal);
  });
}

async function main() {
  const journal = await retry(() => fs.openSync(`${os.hostname()}.journal`, "a"));
  // Node has no flock. The lock belongs to the open file, so it outlasts the child.
  spawnSync("flock", ["0"], { stdio: [journal, "inherit", "inherit"] });
  await retry(() => producer.connect());
  // The first request creates the topic.
  await handle(journal);
  const handlers = [];
  for (let count = 1; count < 400 && isRunning; count++) {
    handlers.push(handle(journal));
    await sleep(150);
  }
  await Promise.all(handlers);
  await producer.disconnect();
  process.exit(0);
}

process.once("SIGTERM", () => {
  isRunning = false;
  setTimeout(() => process.exit(0), 10_000);
});
main();
