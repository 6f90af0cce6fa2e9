// Prints key=value of every record of a topic's partition 0, from its beginning to its current end.
const { Kafka, logLevel } = require('kafkajs')

async function main([bootstrap, topic]) {
  const kafka = new Kafka({ brokers: bootstrap.split(','), logLevel: logLevel.ERROR })
  const admin = kafka.admin()
  await admin.connect()
  const [{ high }] = await admin.fetchTopicOffsets(topic)
  await admin.disconnect()
  const consumer = kafka.consumer({ groupId: `reader-of-${topic}` })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await new Promise((resolve, reject) => {
    consumer.run({
      autoCommit: false,
      eachMessage: async ({ message }) => {
        console.log(`${message.key}=${message.value}`)
        if (BigInt(message.offset) >= BigInt(high) - 1n) resolve()
      },
    }).catch(reject)
  })
  await consumer.disconnect()
}

main(process.argv.slice(2)).catch((err) => {
  console.error(err)
  process.exit(1)
})
