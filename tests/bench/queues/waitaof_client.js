// Sends HSET and WAITAOF 1 1 together, for queues.py. It appends a byte to $PROGRESS for each pair.
// Usage: waitaof_client.js FIELDS CONNECTIONS URL
const { openSync, writeSync } = require('node:fs');
const Redis = require('ioredis');

const [fields, connections, url] = process.argv.slice(2);
const progress = openSync(process.env.PROGRESS, 'a');

async function write(redis) {
  for (;;) {
    const field = Math.floor(Math.random() * Number(fields));
    const [[error], [, disks]] = await redis.pipeline().hset('durable', field, Date.now()).call('WAITAOF', 1, 1, 0).exec();
    if (error || !(disks?.[0] >= 1 && disks[1] >= 1)) throw error ?? new Error(`WAITAOF returned ${disks}`);
    writeSync(progress, '.');
  }
}

for (let i = 0; i < Number(connections); i++) write(new Redis(url));
