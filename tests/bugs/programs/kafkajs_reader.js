// Handles each order at least once. The library restarts the consumer after a retriable error; another error ends the program.
const fs = require("node:fs");
const os = require("node:os");
const { setTimeout: sleep } = require("node:timers/promises");
const { Kafka } = require("kafkajs");

const consumer = new Kafka({ brokers: [process.env.BOOTSTRAP] }).consumer({ groupId: "app", metadataMaxAge: 30_000 });
let journal;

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

function handle({ partition, message }) {
  journal ??= fs.openSync(`${os.hostname()}.journal`, "a");
  fs.appendFileSync(journal, `\nhandled ${partition}/${message.offset} .\n`);
  fs.fsyncSync(journal);
}

consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (payload.restart) return;
  console.error(`the consumer has stopped: ${payload.error.message}`);
  process.exit(1);
});
process.once("SIGTERM", () => consumer.disconnect().finally(() => process.exit(0)));

retry(async () => {
  await consumer.connect();
  await consumer.subscribe({ topic: "orders", fromBeginning: true });
}).then(() => consumer.run({ eachMessage: (order) => retry(() => handle(order)) }));
