// A correct program with one of two client libraries: it sends 100 numbers, and reads them in a group meanwhile.
// usage: node client.mjs kafkajs|platformatic
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';

const brokers = (process.env.BOOTSTRAP ?? '').split(',');
const { SECURITY, SASL_USER: username, SASL_PASSWORD: password } = process.env;
const pem = (/** @type {string} */ name) => readFileSync(`${SECURITY}/${name}`);
const tls = SECURITY ? { ca: pem('ca.pem'), cert: pem('client.crt'), key: pem('client.key') } : undefined;
const sasl = username ? { mechanism: 'SCRAM-SHA-512', username, password } : undefined;
const numbers = Array.from({ length: 100 }, (_, number) => String(number));
const missing = new Set(numbers);

/** @param {number} partition @param {string | bigint} offset @param {unknown} value */
function read(partition, offset, value) {
  appendFileSync('read', `${partition} ${offset} ${value}\n`);
  missing.delete(String(value));
}

/** Both libraries give a call up after some attempts. @param {() => Promise<unknown>} call */
async function insist(call) {
  const complain = (/** @type {Error} */ error) => (console.log(error.message), false);
  while (!(await call().then(() => true, complain))) await setTimeout(1000);
}

/** @param {(number: string) => Promise<unknown>} send */
async function sendAll(send) {
  for (const number of numbers) {
    await insist(() => send(number));
    await setTimeout(150);
  }
}

if (process.argv[2] === 'kafkajs') {
  const { Kafka, logLevel } = (await import('kafkajs')).default;
  // With the default threshold of 10 s, a short session is renewed before every request.
  const kafka = new Kafka({ brokers, ssl: tls, sasl, reauthenticationThreshold: 1000, logLevel: logLevel.NOTHING });
  const producer = kafka.producer();
  const consumer = kafka.consumer({ groupId: 'readers' });
  consumer.on(consumer.events.CRASH, ({ payload }) => console.log(`${payload.error.message}; restart: ${payload.restart}`));
  await producer.connect();
  await consumer.subscribe({ topic: 'numbers', fromBeginning: true });
  await Promise.all([
    consumer.run({ eachMessage: async ({ partition, message }) => read(partition, message.offset, message.value) }),
    sendAll((number) => producer.send({ topic: 'numbers', messages: [{ key: number, value: number }] })),
  ]);
  while (missing.size > 0) await setTimeout(500);
  await insist(() => consumer.disconnect());
} else {
  const { Consumer, Producer } = await import('@platformatic/kafka');
  const settings = { clientId: 'numbers', bootstrapBrokers: brokers, tls, sasl };
  const producer = new Producer({ ...settings, acks: -1 });
  // A stream ends with an error when the library gives up. Its user makes a new consumer.
  const receive = async () => {
    const consumer = new Consumer({ ...settings, groupId: 'readers' });
    consumer.on('error', (error) => console.log(error.message));
    try {
      for await (const it of await consumer.consume({ topics: ['numbers'], mode: 'committed', fallbackMode: 'earliest', maxWaitTime: 500 })) {
        read(it.partition, it.offset, it.value);
        if (missing.size === 0) break;
      }
    } finally {
      await consumer.close(true).catch((error) => console.log(error.message));
    }
  };
  await Promise.all([
    insist(receive),
    sendAll((number) => producer.send({ messages: [{ topic: 'numbers', key: Buffer.from(number), value: Buffer.from(number) }] })),
  ]);
}
writeFileSync('done', '');
process.exit(0);
