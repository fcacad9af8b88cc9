'use strict';
// node-redlock with ioredis against three routers. The argument is the name of the lock.

const Redis = require('ioredis');
const Redlock = require('redlock');
const { Checks, setting } = require('../checks.js');

const name = process.argv[2];
const ports = setting('ROUTER_PORTS').split(',').map(Number);
const TTL_MS = 600000;
const ROUNDS = 10;
const ONCE = { retryCount: 0 };
const PATIENT = { retryCount: -1, retryDelay: 3, retryJitter: 2 };

const connect = (port, db = 0) => new Redis({ port, host: '127.0.0.1', db });
const routers = ports.map((port) => connect(port));
const data = routers[0];

async function holding(checks, servers) {
  const redlock = new Redlock(servers, ONCE);
  const lock = await redlock.lock([name, `${name}:b`], TTL_MS);
  await checks.refused('an overlapping lock', redlock.lock([`${name}:c`, `${name}:b`], TTL_MS), 'Exceeded');
  checks.equal('its free name', await data.exists(`${name}:c`), 0);
  await lock.extend(2 * TTL_MS);
  checks.between('PTTL after extend', await data.pttl(`${name}:b`), TTL_MS + 1, 2 * TTL_MS);
  await lock.unlock();
  checks.equal('EXISTS after unlock', await data.exists(name, `${name}:b`), 0);
}

async function expiring(checks) {
  const late = await new Redlock([routers[0]], ONCE).lock(name, TTL_MS);
  const waiting = new Redlock([routers[1]], PATIENT).lock(name, TTL_MS);
  await data.pexpire(name, 50);
  const next = await waiting;
  await checks.refused('a late unlock', late.unlock(), 'Unable to fully release');
  checks.equal('the owner', await data.get(name), next.value);
  await next.unlock();
}

// Each holder reads a counter and writes it back, so two holders at once would lose an increment.
async function contending(checks) {
  await data.set('count', 0);
  await Promise.all(routers.map(async (router) => {
    const redlock = new Redlock([router], PATIENT);
    for (let round = 0; round < ROUNDS; round++) {
      const lock = await redlock.lock(name, TTL_MS);
      await router.set('count', Number(await router.get('count')) + 1);
      await lock.unlock();
    }
  }));
  checks.equal('the counter', Number(await data.get('count')), routers.length * ROUNDS);
}

async function threeAddresses(checks) {
  await checks.refused('lock', new Redlock(routers, ONCE).lock(name, TTL_MS), 'Exceeded');
  checks.equal('EXISTS afterwards', await data.exists(name), 0);
}

// The scripts select database 0, as those of @sesamecare-oss/redlock do.
async function selectingScripts(checks) {
  const selecting = (script) => `redis.pcall('SELECT', 0) ${script}`;
  const options = { ...ONCE, lockScript: selecting, extendScript: selecting, unlockScript: selecting };
  const byDatabase = new Redlock(ports.map((port, db) => connect(port, db)), options);
  await checks.refused('a database for each address', byDatabase.lock(name, TTL_MS), 'Exceeded');
  const servers = ports.map((port, at) => new Redis({ port, host: '127.0.0.1', keyPrefix: `${name}:${at}:` }));
  const redlock = new Redlock(servers, options);
  const lock = await redlock.lock('job', TTL_MS);
  await checks.refused('a second holder', redlock.lock('job', TTL_MS), 'Exceeded');
  await lock.extend(TTL_MS);
  await lock.unlock();
  checks.equal('keys after unlock', (await data.keys(`${name}:?:job`)).length, 0);
}

new Checks(`node-redlock on ${name}`).run(async (checks) => {
  await checks.step('one address', () => holding(checks, [routers[0]]));
  await checks.step('a database for each address', () => holding(checks, ports.map((port, db) => connect(port, db))));
  await checks.step('a key prefix for each address', () => selectingScripts(checks));
  await checks.step('a waiter follows an expired holder', () => expiring(checks));
  await checks.step('contending clients', () => contending(checks));
  await checks.step('three addresses of one database give no majority', () => threeAddresses(checks));
});
