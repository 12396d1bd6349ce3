// ioredis' cluster client, before and after its only configured peer is killed (cluster_mode.py).
const assert = require('node:assert/strict');
const { once } = require('node:events');
const { Cluster } = require('ioredis');

async function main() {
  const client = new Cluster([{ host: '127.0.0.1', port: Number(process.argv[2]) }]);
  const keys = Array.from({ length: 50 }, (_, i) => `js:${i}`);

  await Promise.all(keys.map((key) => client.set(key, key)));
  assert.deepEqual(await client.multi().incr('{n}a').incr('{n}b').exec(), [[null, 1], [null, 1]]);
  assert.equal(client.nodes('master').length, 1);
  console.log('ready');

  await once(process.stdin, 'data');
  assert.deepEqual(await Promise.all(keys.map((key) => client.get(key))), keys);
  assert.equal(await client.incr('{n}a'), 2);
  client.disconnect();
}

main();
