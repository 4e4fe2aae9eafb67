// Is every order stored once, although the leader of its partition dies? See docs/getting-started/tests.md.
import assert from "node:assert/strict";
import { test } from "node:test";
import { startCluster } from "kafka-trial";
import kafkajs from "kafkajs";

test("orders survive a dead leader", async (t) => {
  const kafka = await startCluster({ topics: ["orders"], secure: "SASL_SSL" });
  t.after(() => kafka.close());
  const client = new kafkajs.Kafka({ ...kafka.kafkajsConfig("alice"), logLevel: kafkajs.logLevel.NOTHING });
  const producer = client.producer({ idempotent: true });
  await producer.connect();
  t.after(() => producer.disconnect());
  const send = async (value) => (await producer.send({ topic: "orders", messages: [{ value }] }))[0].baseOffset;
  assert.equal(await send("before"), "0");
  await kafka.crash("leader:orders-0");
  assert.equal(await send("after"), "1");
});
