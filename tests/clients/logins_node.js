'use strict';
// A library logs in in every way that logins_test.py names. The argument is ioredis, node-redis2 or node-redis3.

const { readFileSync } = require('node:fs');
const { Checks, setting } = require('./checks.js');

const NAME = process.argv[2];
const router = { host: '127.0.0.1', port: Number(setting('ROUTER_PORT')) };
const node = { host: '127.0.0.1', port: Number(setting('NODE_PORT')) };
const LOGINS = {
  default: { password: setting('DEFAULT_PASSWORD') },
  app: { username: 'app', password: setting('APP_PASSWORD') },
};
const DISCOVERY = { username: 'discovery', password: setting('DISCOVERY_PASSWORD') };
const WAYS = {
  plain: undefined,
  TLS: { ca: readFileSync(setting('CA')), cert: readFileSync(setting('CERT')), key: readFileSync(setting('KEY')) },
};
const KEYS = Array.from({ length: 8 }, (_, i) => `app:${i}`); // at all nodes

function ioredis() {
  const Redis = require('ioredis');
  return {
    places: {
      router: (login, tls) => new Redis({ ...router, ...login, tls }),
      nodes: (login, tls) => new Redis.Cluster([node], { redisOptions: { ...login, tls } }),
      sentinel: (login, tls) => new Redis({
        name: 'mymaster', sentinels: [router], ...login, tls, enableTLSForSentinelMode: tls !== undefined,
        sentinelUsername: DISCOVERY.username, sentinelPassword: DISCOVERY.password, sentinelTLS: tls,
        failoverDetector: true,
      }),
    },
    whoami: (client) => client.acl('WHOAMI'),
    close: (client) => client.disconnect(),
  };
}

function nodeRedis(RESP) {
  const { createClient, createCluster, createSentinel } = require('redis');
  const options = (login, tls, address = {}) => ({ ...login, socket: { ...address, ...(tls && { tls: true, ...tls }) } });
  return {
    places: {
      router: (login, tls) => createClient({ RESP, ...options(login, tls, router) }).connect(),
      nodes: (login, tls) => createCluster({ RESP, rootNodes: [{ socket: node }], defaults: options(login, tls) })
        .connect(),
      sentinel: (login, tls) => createSentinel({
        RESP, name: 'mymaster', sentinelRootNodes: [router], nodeClientOptions: options(login, tls),
        sentinelClientOptions: options(DISCOVERY, tls),
      }).connect(),
    },
    whoami: (client) => client.aclWhoAmI(),
    close: (client) => client.close(),
  };
}

async function main(checks) {
  const library = NAME === 'ioredis' ? ioredis() : nodeRedis(Number(NAME.slice(-1)));
  for (const [place, connect] of Object.entries(library.places)) {
    for (const [user, login] of Object.entries(LOGINS)) {
      for (const [way, tls] of Object.entries(WAYS)) {
        const step = `${place}, ${user}, ${way}`;
        await checks.step(step, async () => {
          const client = await connect(login, tls);
          checks.equal('the user', await library.whoami(client), user);
          for (const key of KEYS) {
            await client.set(key, step);
            checks.equal(key, await client.get(key), step);
          }
          await checks.refused('a forbidden key', client.get('other'), 'NOPERM');
          await library.close(client);
        });
      }
    }
  }
}

new Checks(NAME).run(main);
