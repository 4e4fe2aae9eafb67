// Ships every order. An offset is committed when its order is shipped.
import { appendFile } from 'node:fs/promises';
import { setTimeout } from 'node:timers/promises';
import kafkajs from 'kafkajs';

/** @param {number} partition @param {string} offset */
async function ship(partition, offset) {
  await setTimeout(30); // the carrier takes its time
  await appendFile('shipped.txt', `${partition} ${offset}\n`);
}

const kafka = new kafkajs.Kafka({ brokers: (process.env.BOOTSTRAP ?? '').split(','), logLevel: kafkajs.logLevel.ERROR });
const consumer = kafka.consumer({ groupId: 'shipping', sessionTimeout: 10_000 });
await consumer.connect();
await consumer.subscribe({ topic: 'orders', fromBeginning: true });
await consumer.run({
  eachMessage: async ({ partition, message }) => {
    await ship(partition, message.offset);
  },
});
