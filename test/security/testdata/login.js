// Runs the login attempts from clients_test.go with kafkajs.
const fs = require('fs')
const { setTimeout } = require('timers/promises')
const { Kafka, logLevel } = require('kafkajs')

async function attempt(address, mechanism, dir, value, seconds) {
  const read = name => fs.readFileSync(`${dir}/${name}`, 'utf8')
  const settings = {
    brokers: [address], ssl: { ca: read('ca.pem') }, logLevel: logLevel.NOTHING,
    connectionTimeout: 30000, reauthenticationThreshold: 2000, retry: { retries: 0 },
  }
  if (mechanism === 'certificate') {
    Object.assign(settings.ssl, { cert: read('client.pem'), key: read('client.key') })
  } else {
    settings.sasl = { mechanism, username: 'alice', password: read('password'), oauthBearerProvider: async () => ({ value: read('token') }) }
  }
  const producer = new Kafka(settings).producer({ retry: { retries: 5 } })
  try {
    await producer.connect()
    const end = Date.now() + 1000 * seconds
    do {
      await producer.send({ topic: 'orders', messages: [0, 1, 2].map(partition => ({ partition, value })) })
      await setTimeout(50)
    } while (Date.now() < end)
  } finally {
    await producer.disconnect()
  }
}

async function main() {
  for (const line of fs.readFileSync(0, 'utf8').trim().split('\n')) {
    const began = Date.now()
    const result = await attempt(...line.split('\t')).then(() => 'ok', e => `${e.name}: ${e.message}`)
    console.log(`${Date.now() - began} ${result}`)
  }
}

main().then(() => process.exit())
