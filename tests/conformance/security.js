// How kafkajs and @platformatic/kafka authenticate, and how they are refused. secured.py describes SECURE and SECURITY.
const fs = require('fs')
const path = require('path')
const { inspect } = require('util')

const { SECURE, SECURITY } = process.env
const passwordMechanisms = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512']
// In the cluster CREATES, a session lasts two seconds.
const longerThanASession = 2500
const read = (name) => fs.readFileSync(path.join(SECURITY, name), 'utf8').trim()
let tokenRequestedAt = 0

const settings = (username = 'alice', mechanism = 'SCRAM-SHA-512', password = undefined) => {
  if (!SECURE) return {}
  const ca = read('ca.pem')
  if (SECURE === 'SSL') return { tls: { ca, key: read(`${username}.key`), cert: read(`${username}.crt`) } }
  password ??= read('users.properties').match(new RegExp(`^${username}=(.*)$`, 'm'))[1]
  const token = () => {
    tokenRequestedAt = Date.now()
    return read(`${username}.token`)
  }
  return { tls: { ca }, sasl: mechanism === 'OAUTHBEARER' ? { mechanism, token } : { mechanism, username, password } }
}

// `open(retries, ...login)` makes a producer for CREATES, with `send` and `close`. `login` is the arguments of `settings`.
const tried = async (tries, open) => {
  if (!SECURE) return
  const sends = async (login, records = 1, retries = 5) => {
    const producer = open(retries, ...login)
    try {
      for (let nth = 0; nth < records; nth++) {
        if (nth > 0) await new Promise((resolve) => setTimeout(resolve, longerThanASession))
        await producer.send()
      }
    } finally {
      await producer.close()
    }
  }
  const refused = (reason, ...login) => sends(login, 1, 0).then(
    () => { throw new Error('it was taken') },
    (error) => { if (!inspect(error, { depth: 10 }).includes(reason)) throw error }
  )
  await tries('missing right', () => refused('TOPIC_AUTHORIZATION_FAILED', 'bob'))
  if (SECURE !== 'SASL_SSL') return
  for (const mechanism of [...passwordMechanisms, 'OAUTHBEARER']) await tries(mechanism, () => sends(['alice', mechanism]))
  await tries('wrong password', async () => {
    for (const mechanism of passwordMechanisms) await refused('Authentication failed', 'alice', mechanism, 'wrong')
  })
  // Without retries, a record is lost if the broker closes the connection because its session has ended.
  await tries('authenticates again', async () => {
    await sends(['alice', 'OAUTHBEARER'], 3, 0)
    if (Date.now() - tokenRequestedAt > longerThanASession) throw new Error('the first session never ended')
  })
}

module.exports = { settings, tried }
