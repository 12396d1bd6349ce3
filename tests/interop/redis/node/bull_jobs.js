// Bull or BullMQ as a producer or a worker for queues.py. A worker prints the number of each job.
// Usage: bull_jobs.js bull|bullmq produce PORT COUNT RATE, or bull_jobs.js bull|bullmq work PORT
const { writeSync } = require('node:fs');
const { setTimeout: pause } = require('node:timers/promises');

const [library, role, port, count, rate] = process.argv.slice(2);
const redis = { host: '127.0.0.1', port: Number(port), maxRetriesPerRequest: null };
const CONCURRENCY = 16;
const AHEAD = 2000; // jobs that wait, at most
// Jobs of a worker that lost its connection are handed out again soon, and however often.
const recovery = { lockDuration: 15000, stalledInterval: 5000, maxStalledCount: 100 };

const report = (error) => console.error(error.message);
const work = async (job) => { writeSync(1, `${job.data.number}\n`); };

function open() {
  if (library === 'bull') {
    const queue = new (require('bull'))('jobs', {
      redis: { ...redis, enableReadyCheck: false }, settings: recovery,
    });
    return { queue, start: () => queue.process(CONCURRENCY, work).catch(report) };
  }
  const { Queue, Worker } = require('bullmq');
  const options = { connection: redis, concurrency: CONCURRENCY, ...recovery };
  return {
    queue: new Queue('jobs', { connection: redis }),
    start: () => new Worker('jobs', work, options).on('error', report),
  };
}

async function produce(queue) {
  const start = Date.now();
  for (let first = 0; first < count;) {
    await pause(Math.max(0, start + 1000 * first / rate - Date.now()));
    const size = Math.min(50, count - first);
    const jobs = Array.from({ length: size }, (_, i) => ({
      ...(library === 'bullmq' && { name: 'job' }),
      data: { number: first + i },
      opts: { removeOnComplete: true },
    }));
    try {
      if (await queue.getWaitingCount() > AHEAD) {
        await pause(50);
        continue;
      }
      await Promise.all(jobs.map(({ name, data, opts }) => (
        name ? queue.add(name, data, opts) : queue.add(data, opts))));
      first += size;
    } catch (error) {
      report(error);
      await pause(100);
    }
  }
  process.exit(0);
}

const { queue, start } = open();
queue.on('error', report);
if (role === 'work') start();
else produce(queue);
