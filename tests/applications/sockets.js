// socket.io: two servers, each behind a router of its own, are one by either of its adapters.
'use strict';

const assert = require('node:assert');
const { once } = require('node:events');
const { existsSync } = require('node:fs');
const Redis = require('ioredis');
const { Server } = require('socket.io');
const { io: connect } = require('socket.io-client');
const { createAdapter } = require('@socket.io/redis-adapter');
const { createAdapter: createStreamsAdapter } = require('@socket.io/redis-streams-adapter');

const routers = [process.env.ROUTER_URL, process.env.OTHER_ROUTER_URL];

async function until(holds) {
  const end = Date.now() + 10000;
  while (!(await holds())) {
    assert.ok(Date.now() < end, `in vain: ${holds}`);
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
}

async function play(adapterFor, inRounds) {
  const servers = [];
  const clients = [];
  for (const router of routers) {
    const server = new Server({ adapter: adapterFor(router) });
    server.on('connection', (socket) => socket.join(['all', `at ${router}`]));
    server.listen(0);
    servers.push(server);
    const client = connect(`http://127.0.0.1:${server.httpServer.address().port}`);
    clients.push(client);
    await once(client, 'connect');
  }
  // Each server knows of the other one's clients.
  for (const server of servers) await until(async () => (await server.fetchSockets()).length === 2);
  servers[1].on('question', (text, reply) => reply(`${text}!`));
  do {
    const heard = clients.map((client) => once(client, 'news'));
    servers[0].to('all').emit('news', 'from one');
    assert.deepStrictEqual(await Promise.all(heard), [['from one'], ['from one']]);
    assert.deepStrictEqual(await servers[0].serverSideEmitWithAck('question', 'well'), ['well!']);
    const alone = once(clients[1], 'alone');
    servers[0].to(`at ${routers[1]}`).emit('alone', 2);
    assert.deepStrictEqual(await alone, [2]);
    if (inRounds) console.log('round');
  } while (inRounds && existsSync(process.env.GO_ON_FILE));
  clients.forEach((client) => client.disconnect());
  await Promise.all(servers.map((server) => server.close()));
}

async function main() {
  // A message on a channel may be lost with the node that carries it, one in a stream may not.
  await play((router) => createAdapter(new Redis(router), new Redis(router)), false);
  await play((router) => createStreamsAdapter(new Redis(router)), true);
}

main().then(() => {
  console.log('done');
  process.exit(0);
}, (error) => {
  console.error(error);
  process.exit(1);
});
