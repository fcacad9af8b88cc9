// All workers of BullMQ or Keyv. README.md describes their environment.
'use strict';

const assert = require('node:assert');
const { existsSync, openSync, writeSync } = require('node:fs');

const URLS = process.env.URLS.split(' ');
const SERIES = Number(process.env.SERIES);
const JOURNAL = openSync(process.env.JOURNAL, 'a');
const ENTRIES = 10;

function fail(error) {
  console.error(error);
  process.exit(1);
}

// Appends a job to the journal, and returns whether its series goes on.
function record(worker, series, step) {
  const isLast = existsSync(process.env.END_FILE);
  writeSync(JOURNAL, `${worker} ${series} ${step} ${Number(isLast)}\n`);
  return !isLast;
}

// Each worker has its own connections.
function runBullmq(settings) {
  const { Queue, Worker } = require('bullmq');
  return URLS.map(async (url, worker) => {
    const options = { connection: { url }, ...settings };
    const queue = new Queue('jobs', options).on('error', fail);
    for (let index = 0; index < SERIES; ++index) await queue.add('job', { series: worker * SERIES + index, step: 0 });
    if (process.env.ONLY_ENQUEUE) process.exit(0);
    const run = async ({ data: { series, step } }) => {
      if (record(worker, series, step)) await queue.add('job', { series, step: step + 1 });
    };
    new Worker('jobs', run, options).on('error', fail).on('failed', (_, error) => fail(error));
  });
}

// The workers share one connection, as the requests of a web server do.
function runKeyv() {
  const { Keyv } = require('keyv');
  const KeyvRedis = require('@keyv/redis').default;
  const keyv = new Keyv(new KeyvRedis(URLS[0]));
  keyv.on('error', fail);
  return URLS.map(async (_, worker) => {
    let step = 0;
    do {
      const keys = Array.from({ length: ENTRIES }, (_, index) => `page:${worker}:${step}:${index}`);
      const values = keys.map((key) => key.padEnd(100));
      await keyv.setMany(keys.map((key, index) => ({ key, value: values[index] })));
      assert.deepStrictEqual(await keyv.getMany(keys), values);
      assert.deepStrictEqual(await keyv.deleteMany(keys), keys.map(() => true));
    } while (record(worker, worker, step++));
  });
}

const APPLICATIONS = {
  bullmq: () => runBullmq({}),
  'bullmq-prefix': () => runBullmq({ prefix: 'herd' }),
  keyv: runKeyv,
};
Promise.all(APPLICATIONS[process.argv[2]]()).catch(fail);
