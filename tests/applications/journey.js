// An application for journey_test.py: a BullMQ producer and a worker. Usage: journey.js PORT
//
// It prints "added NUMBER" when the server has acknowledged a job, and "done NUMBER" when the worker has completed one.
// The producer stops at the end of the input, and prints "stopped".
'use strict';

const { setTimeout: pause } = require('node:timers/promises');
const { Queue, Worker } = require('bullmq');

const connection = { host: '127.0.0.1', port: Number(process.argv[2]), maxRetriesPerRequest: null };
const ignore = () => {};

// A server that is closed for writes refuses the end of a job too. Such a job runs again when its lock has expired.
const recovery = { lockDuration: 2000, stalledInterval: 1000, maxStalledCount: 100, runRetryDelay: 200 };

async function main() {
  new Worker('journey', async (job) => job.data.number * 2, { connection, concurrency: 4, ...recovery })
    .on('completed', (job) => console.log('done', job.data.number))
    .on('error', ignore);

  const queue = new Queue('journey', { connection }).on('error', ignore);
  let goesOn = true;
  process.stdin.on('end', () => { goesOn = false; }).resume();
  for (let number = 0; goesOn; ++number, await pause(20)) {
    // Every fifth job waits so long that some are still delayed at each move.
    await queue.add('double', { number }, { jobId: `job-${number}`, delay: number % 5 ? 0 : 2000 })
      .then(() => console.log('added', number), ignore);
  }
  console.log('stopped');
}

main();
