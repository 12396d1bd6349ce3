// A BullMQ producer or worker for queues.py, which appends a byte to $PROGRESS for each job.
// Usage: bullmq_client.js add|work QUEUE CONCURRENCY URL...
// The concurrency is divided among the URLs. The program runs until it is killed or a call fails.
const { openSync, writeSync } = require('node:fs');
const { Queue, Worker } = require('bullmq');
const Redis = require('ioredis');

const [role, name, total, ...urls] = process.argv.slice(2);
const progress = openSync(process.env.PROGRESS, 'a');
const count = () => writeSync(progress, '.');
const data = { to: 'user@example.com', text: 'x'.repeat(150) };

function fail(error) {
  console.error(error);
  process.exit(1);
}

async function add(queue) {
  for (;;) {
    await queue.add('mail', data);
    count();
  }
}

urls.forEach((url, index) => {
  const concurrency = Math.floor((Number(total) + index) / urls.length);
  const connection = new Redis(url, { maxRetriesPerRequest: null });
  if (role === 'work') {
    new Worker(name, async () => {}, { connection, concurrency }).on('completed', count).on('error', fail);
    return;
  }
  const queue = new Queue(name, { connection }).on('error', fail);
  for (let i = 0; i < concurrency; i++) add(queue).catch(fail);
});
