// An application for bad_days_test.py: a BullMQ worker and a cache that follow the Sentinels, and two caches that stay
// at one host. Usage: bad_days.js NAME OWN_HOST HOST...
//
// It prints "SUBJECT VALUE" when a job is done, and when a cache gives another answer for the key `price`. A line
// "HOST NUMBER" on its input adds a job through that host.
'use strict';

const readline = require('node:readline');
const { setTimeout: pause } = require('node:timers/promises');
const { Queue, Worker } = require('bullmq');
const Redis = require('ioredis');
const { createClient } = require('redis');

const [name, ownHost, ...hosts] = process.argv.slice(2);
const port = 7379;
const password = process.env.CHAINRING_REQUIREPASS;
const bySentinel = {
  sentinels: hosts.map((host) => ({ host, port })), name: 'mymaster', password, sentinelPassword: password,
};
const ignore = () => {};

// The client-side cache of node-redis, which tracks the keys that it reads.
function trackingCache() {
  const client = createClient({ socket: { host: ownHost, port }, password, clientSideCache: { ttl: 0 } });
  client.on('error', ignore).connect().catch(ignore);
  return (key) => client.get(key);
}

// The recipe of Redis' manual for RESP2: one connection hears of all changes, and another one reads. A read that an
// invalidation has overtaken is not cached. The listener needs RESP2, because ioredis drops the invalidations of RESP3.
function broadcastCache(options) {
  const reader = new Redis(options).on('error', ignore);
  const listener = new Redis({ ...options, protocol: 2, autoResubscribe: false }).on('error', ignore);
  const values = new Map();
  let listens = false;
  listener.on('close', () => { listens = false; values.clear(); });
  listener.on('message', () => values.clear());
  listener.on('ready', async () => {
    try {
      await listener.client('TRACKING', 'ON', 'REDIRECT', await listener.client('ID'), 'BCAST', 'PREFIX', 'price');
      await listener.subscribe('__redis__:invalidate');
      listens = true;
    } catch {
      listener.disconnect(true);
    }
  });
  return (key) => {
    if (values.has(key)) return values.get(key);
    const value = reader.get(key);
    if (listens) values.set(key, value);
    value.catch(() => values.delete(key));
    return value;
  };
}

async function watch(subject, read) {
  for (let last; ; await pause(20)) {
    const value = await Promise.race([read('price').catch(() => 'none'), pause(200, 'none')]);
    if (value !== last) console.log(subject, value);
    last = value;
  }
}

async function main() {
  const connection = { ...bySentinel, maxRetriesPerRequest: null };
  new Worker(name, async (job) => console.log('job', job.data.number), { connection }).on('error', ignore);
  watch('sentinel', broadcastCache(bySentinel));
  watch('broadcast', broadcastCache({ host: ownHost, port, password }));
  watch('tracking', trackingCache());
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [host, number] = line.split(' ');
    const queue = new Queue(name, { connection: { host, port, password } }).on('error', ignore);
    await queue.add('job', { number });
    await queue.close();
  }
  process.exit(0);
}

main();
