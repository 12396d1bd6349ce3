// Bull: removeJobs deletes the jobs whose ids match a pattern, by SCAN in a script.
// Usage: bull_remove.js PORT
const assert = require('node:assert');
const Queue = require('bull');

async function main() {
  const queue = new Queue('mail', { redis: { host: '127.0.0.1', port: Number(process.argv[2]) } });
  const ids = (prefix, count) => Array.from({ length: count }, (_, i) => `${prefix}-${i}`);

  // There are more jobs than one page of SCAN has keys.
  await queue.addBulk([...ids('old', 250), ...ids('new', 5)].map((jobId) => (
    { data: {}, opts: { jobId } })));
  await queue.removeJobs('old-*');
  assert.deepStrictEqual((await queue.getWaiting()).map((job) => job.id).sort(), ids('new', 5));
  assert.strictEqual(await queue.getJob('old-249'), null);
  await queue.close();
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
