// A correct program with one of two client libraries: it sends 100 numbers, and reads them back in a group.
// usage: node client.mjs kafkajs|platformatic
import { writeFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';

const brokers = (process.env.BOOTSTRAP ?? '').split(',');
const numbers = Array.from({ length: 100 }, (_, number) => String(number));
const missing = new Set(numbers);

/** @param {string} number */
function read(number) {
  missing.delete(number);
  if (missing.size === 0) {
    writeFileSync('done', '');
    process.exit(0);
  }
}

/** Both libraries give a record up after some attempts. @param {(number: string) => Promise<unknown>} send */
async function sendAll(send) {
  for (const number of numbers) {
    while (!(await send(number).then(() => true, () => false))) await setTimeout(1000);
    await setTimeout(100);
  }
}

if (process.argv[2] === 'kafkajs') {
  const { Kafka, logLevel } = (await import('kafkajs')).default;
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING });
  const producer = kafka.producer();
  await producer.connect();
  await sendAll((number) => producer.send({ topic: 'numbers', messages: [{ key: number, value: number }] }));
  const consumer = kafka.consumer({ groupId: 'readers' });
  await consumer.subscribe({ topic: 'numbers', fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => read(String(message.value)) });
} else {
  const { Consumer, Producer } = await import('@platformatic/kafka');
  const settings = { clientId: 'numbers', bootstrapBrokers: brokers };
  const producer = new Producer(settings);
  await sendAll((number) => producer.send({ messages: [{ topic: 'numbers', key: Buffer.from(number), value: Buffer.from(number) }] }));
  const consumer = new Consumer({ ...settings, groupId: 'readers' });
  for await (const message of await consumer.consume({ topics: ['numbers'], mode: 'earliest', maxWaitTime: 500 })) read(String(message.value));
}
