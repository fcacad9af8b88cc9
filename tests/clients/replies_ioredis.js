'use strict';
// Replies of all kinds as ioredis gives them, which by default is the same in RESP2 and RESP3. Each expectation is what
// it gets from a redis-server.

const Redis = require('ioredis');
const { collect } = require('./checks.js');

const BYTES = Buffer.from([0, 255, 13, 10, 128, 0]);

async function simpleReplies(checks, redis) {
  checks.equal('a simple string', await redis.set('r:string', 'word'), 'OK');
  checks.equal('a bulk string', await redis.get('r:string'), 'word');
  checks.equal('an empty string', await redis.getrange('r:string', 9, 10), '');
  checks.equal('no string', await redis.get('r:none'), null);
  checks.equal('an integer', await redis.decrby('r:number', 7), -7);
  // It makes numbers of integers, exact or not; as strings they are exact.
  const exact = new Redis({ ...redis.options, stringNumbers: true });
  checks.equal('the greatest integer', await exact.incrby('r:greatest', '9223372036854775807'), '9223372036854775807');
  exact.disconnect();
  checks.equal('bytes', [await redis.set('r:bytes', BYTES), await redis.getBuffer('r:bytes')], ['OK', BYTES]);
  await checks.refused('an error', redis.lpush('r:string', 'x'),
    'WRONGTYPE Operation against a key holding the wrong kind of value');
  await checks.refused('an unknown command', redis.call('NONSENSE', 'x'),
    "ERR unknown command 'NONSENSE', with args beginning with: 'x' ");
}

async function arrays(checks, redis) {
  checks.equal('RPUSH', await redis.rpush('r:list', 'a', BYTES, ''), 3);
  checks.equal('an array of bytes', await redis.lrangeBuffer('r:list', 0, -1),
    [Buffer.from('a'), BYTES, Buffer.alloc(0)]);
  checks.equal('an empty array', await redis.lrange('r:none', 0, -1), []);
  checks.equal('an array with a null', await redis.mget('r:string', 'r:none'), ['word', null]);
  checks.equal('no array', await redis.lpop('r:none', 2), null);
  checks.equal('no array in time', await redis.blpop('r:none', 0.01), null);
  checks.equal('arrays in an array', await redis.lmpop(2, 'r:none', 'r:list', 'LEFT', 'COUNT', 1), ['r:list', ['a']]);
  checks.equal('everything in an array',
    await redis.eval("return {1, {'two', {}, {false, 3.9}}, redis.status_reply('FINE')}", 0),
    [1, ['two', [], [null, 3]], 'FINE']);
}

async function collections(checks, redis) {
  checks.equal('HSET', await redis.hset('r:hash', { field: 'value', number: 1 }), 2);
  checks.equal('HGETALL', await redis.hgetall('r:hash'), { field: 'value', number: '1' });
  checks.equal('HGETALL of nothing', await redis.hgetall('r:none'), {});
  checks.equal('HMGET', await redis.hmget('r:hash', 'number', 'none'), ['1', null]);
  checks.equal('HINCRBYFLOAT', await redis.hincrbyfloat('r:hash', 'number', 0.5), '1.5');
  checks.equal('SADD', await redis.sadd('r:set', 'a', 'b', 'a'), 2);
  checks.equal('SMEMBERS', (await redis.smembers('r:set')).sort(), ['a', 'b']);
  checks.equal('SMISMEMBER', await redis.smismember('r:set', 'a', 'c'), [1, 0]);
  checks.equal('ZADD', await redis.zadd('r:scores', '-inf', 'least', 0.25, 'quarter', 3, 'three', 'inf', 'most'), 4);
  checks.equal('ZRANGE WITHSCORES', await redis.zrange('r:scores', 0, -1, 'WITHSCORES'),
    ['least', '-inf', 'quarter', '0.25', 'three', '3', 'most', 'inf']);
  checks.equal('ZSCORE', await redis.zscore('r:scores', 'most'), 'inf');
  checks.equal('ZMSCORE', await redis.zmscore('r:scores', 'three', 'none'), ['3', null]);
  checks.equal('ZADD INCR', await redis.zadd('r:scores', 'INCR', 1.5, 'three'), '4.5');
  checks.equal('ZPOPMIN', await redis.zpopmin('r:scores'), ['least', '-inf']);
}

async function streams(checks, redis) {
  checks.equal('XADD', await redis.xadd('r:stream', '1-1', 'field', 'value', 'other', ''), '1-1');
  checks.equal('the next XADD', await redis.xadd('r:stream', '1-*', 'field', 'next'), '1-2');
  await checks.refused('XADD of an old one', redis.xadd('r:stream', '1-1', 'a', 'b'),
    'ERR The ID specified in XADD is equal or smaller than the target stream top item');
  const entries = [['1-1', ['field', 'value', 'other', '']], ['1-2', ['field', 'next']]];
  checks.equal('XRANGE', await redis.xrange('r:stream', '-', '+'), entries);
  checks.equal('XREAD', await redis.xread('STREAMS', 'r:stream', 'r:none', '0', '0'), [['r:stream', entries]]);
  checks.equal('XREAD of nothing', await redis.xread('STREAMS', 'r:stream', '1-2'), null);
  checks.equal('XREAD in time', await redis.xread('BLOCK', 10, 'STREAMS', 'r:stream', '$'), null);
  checks.equal('XGROUP', await redis.xgroup('CREATE', 'r:stream', 'group', '0'), 'OK');
  checks.equal('XREADGROUP', await redis.xreadgroup('GROUP', 'group', 'me', 'COUNT', 1, 'STREAMS', 'r:stream', '>'),
    [['r:stream', [entries[0]]]]);
  checks.equal('XPENDING', await redis.xpending('r:stream', 'group'), [1, '1-1', '1-1', [['me', '1']]]);
}

async function iterators(checks, redis) {
  const many = Array.from({ length: 1000 }, (_, i) => `m:${i}`);
  await redis.hset('r:many:hash', Object.fromEntries(many.map((name, i) => [name, i])));
  await redis.sadd('r:many:set', many);
  await redis.zadd('r:many:scores', ...many.flatMap((name, i) => [i / 2, name]));
  const halves = many.flatMap((name, i) => [name, String(i / 2)]);
  checks.equal('SCAN', await collect(redis.scanStream({ match: 'r:many:*', type: 'hash' })), ['r:many:hash']);
  checks.equal('HSCAN', (await collect(redis.hscanStream('r:many:hash'))).sort(),
    [...many, ...many.keys()].map(String).sort());
  checks.equal('SSCAN', (await collect(redis.sscanStream('r:many:set'))).sort(), [...many].sort());
  checks.equal('ZSCAN', (await collect(redis.zscanStream('r:many:scores'))).sort(), halves.sort());
}

// What fails is told in its place, and the others are done.
async function together(checks, redis) {
  const wrong = 'WRONGTYPE Operation against a key holding the wrong kind of value';
  for (const [what, commands] of [['pipeline', redis.pipeline()], ['MULTI', redis.multi()]]) {
    commands.set('r:one', 'x').hgetall('r:hash').lpush('r:one', 'y').zscore('r:scores', 'most').get('r:none')
      .del('r:one');
    const replies = await commands.exec();
    checks.equal(what, replies.map(([error, reply]) => (error ? error.message : reply)),
      ['OK', { field: 'value', number: '1.5' }, wrong, 'inf', null, 1]);
  }
  await checks.refused('MULTI with a command that cannot be', redis.multi().set('r:one', 'x').call('GET').exec(),
    'EXECABORT Transaction discarded because of previous errors.');
  checks.equal('nothing was set', await redis.exists('r:one'), 0);
}

module.exports = async function replies(checks, redis) {
  for (const play of [simpleReplies, arrays, collections, streams, iterators, together]) await play(checks, redis);
  checks.equal('FLUSHALL', await redis.flushall(), 'OK');
};
