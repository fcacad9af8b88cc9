// jobs.js PORT COUNT PREFIX: adds so many jobs to a queue of BullMQ, one by one, while four workers take them. Prints
// the seconds from the first job to the end of the last one. The queue's keys begin with PREFIX. For several.py.
'use strict';

const { Queue, Worker } = require('bullmq');

const [port, count] = process.argv.slice(2).map(Number);
const prefix = process.argv[4];
const connection = { host: '127.0.0.1', port, maxRetriesPerRequest: null };

function fail(error) {
  console.error(error.message);
  process.exit(1);
}

async function main() {
  const queue = new Queue('jobs', { connection, prefix });
  const workers = Array.from({ length: 4 }, () => new Worker('jobs', async (job) => job.data.n, { connection, prefix }));
  await Promise.all([queue, ...workers].map((each) => each.on('error', fail).waitUntilReady()));
  const began = performance.now();
  let done = 0;
  for (const worker of workers) {
    worker.on('completed', () => {
      if (++done < count) return;
      console.log((performance.now() - began) / 1000);
      process.exit(0);
    });
  }
  for (let n = 0; n < count; ++n) await queue.add('job', { n });
}

main().catch(fail);
