// The scenario of TestTransactionalClients for kafkajs.
const assert = require('assert')
const { Kafka, logLevel } = require('kafkajs')

const [bootstrap, name, count] = process.argv.slice(2)
const [source, target] = [`${name}-in`, `${name}-out`]
const kafka = new Kafka({
  brokers: bootstrap.split(','),
  connectionTimeout: 30000,
  retry: { retries: 10 },
  logLevel: logLevel.ERROR,
})

async function newProducer() {
  const producer = kafka.producer({ transactionalId: name, idempotent: true, maxInFlightRequests: 1 })
  await producer.connect()
  return producer
}

async function begin(producer, values) {
  const transaction = await producer.transaction()
  await transaction.send({ topic: target, messages: values.map((value, i) => ({ value, partition: i % 3 })) })
  return transaction
}

function sendOffset(transaction, offset) {
  const topics = [{ topic: source, partitions: [{ partition: 0, offset: String(offset) }] }]
  return transaction.sendOffsets({ consumerGroupId: name, topics })
}

// consume passes the first count committed messages of a topic to handle, ten at a time.
async function consume(groupId, topic, handle) {
  const consumer = kafka.consumer({ groupId, readUncommitted: false, maxWaitTimeInMs: 200 })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  const messages = []
  await new Promise((resolve, reject) => {
    const eachMessage = async ({ message }) => {
      if (messages.push(message) % 10 === 0) await handle(messages.slice(-10)).catch(reject)
      if (messages.length === Number(count)) resolve()
    }
    consumer.run({ autoCommit: false, eachMessage }).catch(reject)
  })
  await consumer.disconnect()
}

async function main() {
  const zombie = await newProducer()
  const fenced = await begin(zombie, ['zombie'])
  const producer = await newProducer()
  await (await begin(producer, ['aborted'])).abort() // kafkajs claims the id with its first transaction
  await assert.rejects(fenced.commit(), { type: 'INVALID_PRODUCER_EPOCH' })
  await zombie.disconnect()

  await consume(name, source, async (batch) => {
    const copy = await begin(producer, batch.map((message) => message.value))
    await sendOffset(copy, Number(batch.at(-1).offset) + 1)
    await copy.commit()
    const aborted = await begin(producer, ['aborted', 'aborted', 'aborted'])
    await sendOffset(aborted, 1)
    await aborted.abort()
  })
  await producer.disconnect()
  await consume(`${name}-reader`, target, async (batch) => batch.forEach(({ value }) => console.log(String(value))))
}

main().catch((err) => {
  console.error(err)
  process.exit(1)
})
