// Transactions of kafkajs: each feature has a topic of its own.
const { execFileSync, spawn } = require('child_process')
const path = require('path')

const node = (...what) => execFileSync(path.join(__dirname, 'node'), what)

exports.tried = async ({ kafka, admin, create, tries, expect, until, topic }) => {
  const created = (feature, replicationFactor) => create(`${topic}-${feature}`, replicationFactor)
  const transactional = async (transactionalId) => {
    const producer = kafka.producer({ transactionalId, idempotent: true, maxInFlightRequests: 1 })
    await producer.connect()
    return producer
  }
  const many = (text) => [...Array(5).keys()].map((n) => `${text} ${n}`)
  const records = (name, text, partition = 0) => ({ topic: name, messages: many(text).map((value) => ({ partition, value })) })
  // A consumer of a group of its own, which collects what it reads.
  const reader = async (name, readUncommitted = false) => {
    const consumer = kafka.consumer({ groupId: `${name} ${readUncommitted}`, readUncommitted, maxWaitTimeInMs: 200 })
    const values = []
    await consumer.connect()
    await consumer.subscribe({ topic: name, fromBeginning: true })
    await consumer.run({ autoCommit: false, eachMessage: async ({ message }) => { values.push(message.value.toString()) } })
    return { consumer, values }
  }
  // What comes to a consumer, up to a record that is sent last to each partition.
  const all = async (name, readUncommitted = false) => {
    const last = `last ${Math.random()}`
    const producer = kafka.producer()
    await producer.connect()
    await producer.send({ topic: name, messages: [0, 1, 2].map((partition) => ({ partition, value: last })) })
    await producer.disconnect()
    const { consumer, values } = await reader(name, readUncommitted)
    await until(() => values.filter((it) => it === last).length === 3)
    await consumer.disconnect()
    return values.filter((it) => !it.startsWith('last')).sort()
  }

  // At the same time: most of it is waiting.
  await Promise.all([
    tries('transactional produce', async () => {
      const name = await created('produced')
      const producer = await transactional(name)
      for (const nth of [0, 1, 2]) {
        const transaction = await producer.transaction()
        for (const partition of [0, 1, 2]) await transaction.send(records(name, `${nth} ${partition}`, partition))
        await transaction.commit()
      }
      await producer.disconnect()
      expect(await all(name), [0, 1, 2].flatMap((nth) => [0, 1, 2].flatMap((partition) => many(`${nth} ${partition}`))).sort())
    }),
    tries('transaction aborted', async () => {
      const name = await created('aborted')
      const producer = await transactional(name)
      for (const text of ['kept', 'gone', 'also kept']) {
        const transaction = await producer.transaction()
        await transaction.send(records(name, text))
        await (text === 'gone' ? transaction.abort() : transaction.commit())
      }
      await producer.disconnect()
      expect(await all(name), [...many('also kept'), ...many('kept')])
      expect((await all(name, true)).length, 15)
    }),
    tries('read committed', async () => {
      const name = await created('isolated')
      const producer = await transactional(name)
      const plain = kafka.producer()
      await plain.connect()
      const transaction = await producer.transaction()
      await transaction.send(records(name, 'open'))
      // What comes later waits, too: a partition is read in order.
      await plain.send(records(name, 'later'))
      const committed = await reader(name)
      const uncommitted = await reader(name, true)
      await until(() => uncommitted.values.length === 10)
      await new Promise((resolve) => setTimeout(resolve, 500))
      expect(committed.values, [])
      await transaction.commit()
      await until(() => committed.values.length === 10)
      expect(committed.values, [...many('open'), ...many('later')])
      for (const it of [committed.consumer, uncommitted.consumer, producer, plain]) await it.disconnect()
    }),
    tries('second instance fences the first', async () => {
      const name = await created('fenced')
      const zombie = await transactional(name)
      const old = await zombie.transaction()
      await old.send(records(name, 'zombie'))
      const producer = await transactional(name)
      const transaction = await producer.transaction()
      await transaction.send(records(name, 'successor'))
      const error = await old.commit().then(() => 'it was committed', (wrong) => wrong.type)
      expect(error, 'INVALID_PRODUCER_EPOCH')
      await transaction.commit()
      await producer.disconnect()
      await zombie.disconnect()
      expect(await all(name), many('successor'))
    }),
    tries('offsets in a transaction', async () => {
      const [name, groupId] = [await created('offsets'), `processor ${topic}`]
      const producer = await transactional(name)
      const committed = async () => (await admin.fetchOffsets({ groupId, topics: [name] }))[0].partitions.map((it) => Number(it.offset))
      for (const commits of [false, true]) {
        const transaction = await producer.transaction()
        await transaction.send(records(name, 'processed'))
        const partitions = [0, 1, 2].map((partition) => ({ partition, offset: '5' }))
        await transaction.sendOffsets({ consumerGroupId: groupId, topics: [{ topic: name, partitions }] })
        expect(await committed(), [-1, -1, -1])
        await (commits ? transaction.commit() : transaction.abort())
      }
      await producer.disconnect()
      const end = Date.now() + 10000
      while ((await committed())[0] < 0 && Date.now() < end) await new Promise((resolve) => setTimeout(resolve, 50))
      expect(await committed(), [5, 5, 5])
    }),
  ])
  await tries('coordinator killed before the markers', async () => {
    const name = await created('prepared', 1)
    const producer = await transactional(name)
    const { topics } = await admin.fetchTopicMetadata({ topics: [name] })
    const coordinator = Number(execFileSync('python3', [path.join(__dirname, 'asking.py'), 'transactions', name]))
    // The only broker with the partition is paused, so the marker is not written before the coordinator dies.
    const { partitionId, leader } = topics[0].partitions.find((it) => it.leader !== coordinator)
    const transaction = await producer.transaction()
    await transaction.send(records(name, 'prepared', partitionId))
    node('pause', `broker-${leader}`)
    await transaction.commit()
    const killed = spawn(path.join(__dirname, 'node'), ['kill', `broker-${coordinator}`])
    const ended = new Promise((resolve) => killed.on('close', resolve))
    node('resume', `broker-${leader}`)
    const next = await producer.transaction()
    await next.send(records(name, 'next', partitionId))
    await next.commit()
    expect(await ended, 0)
    await producer.disconnect()
    expect(await all(name), [...many('next'), ...many('prepared')])
  })
}
