// BullMQ: a job, one that tries again, one that waits, their events; many that go.
// Usage: bullmq.js PORT
const assert = require('node:assert');
const { Queue, QueueEvents, Worker } = require('bullmq');

async function main(port) {
  const connection = { host: '127.0.0.1', port: Number(port) };
  const queue = new Queue('shop', { connection });
  const events = new QueueEvents('shop', { connection });
  await events.waitUntilReady();
  const work = async (job) => {
    if (job.name === 'flaky' && job.attemptsMade === 0) throw new Error('once');
    return job.data.number + 1;
  };
  const worker = new Worker('shop', work, { connection });
  for (const part of [queue, events, worker]) part.on('error', (error) => console.error(error.message));
  const jobs = await Promise.all([
    queue.add('plain', { number: 1 }),
    queue.add('flaky', { number: 2 }, { attempts: 2 }),
    queue.add('later', { number: 3 }, { delay: 500 }),
  ]);
  const results = await Promise.all(jobs.map((job) => job.waitUntilFinished(events, 10000)));
  assert.deepEqual(results, [2, 3, 4]);
  assert.equal((await queue.getJobCounts('completed')).completed, 3);
  await worker.close();
  await queue.addBulk(Array.from({ length: 300 }, (_, number) => ({ name: 'plain', data: { number } })));
  await queue.drain();
  assert.equal(await queue.getWaitingCount(), 0);
}

main(process.argv[2]).then(() => process.exit(0), (error) => { console.error(error); process.exit(1); });
