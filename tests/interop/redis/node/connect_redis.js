// connect-redis: Express counts the requests of a visitor. Usage: connect_redis.js PORT
const assert = require('node:assert');
const { promisify } = require('node:util');
// The package exports only to `import`, which ignores NODE_PATH.
const { RedisStore } = require(`${process.env.NODE_PATH}/connect-redis/dist/connect-redis.js`);
const express = require('express');
const session = require('express-session');
const { createClient } = require('redis');

async function main(port) {
  const client = createClient({ url: `redis://127.0.0.1:${port}` });
  await client.connect();
  const store = new RedisStore({ client });
  const app = express();
  app.use(session({ store, secret: 'x', resave: false, saveUninitialized: false }));
  app.get('/', (request, response) => {
    request.session.visits = (request.session.visits || 0) + 1;
    response.send(`${request.session.visits}`);
  });
  app.get('/out', (request, response) => request.session.destroy(() => response.send('out')));
  const server = await new Promise((resolve) => { const s = app.listen(0, '127.0.0.1', () => resolve(s)); });
  let cookie = '';
  const answers = [];
  for (const path of ['/', '/', '/', '/out', '/']) {
    const answer = await fetch(`http://127.0.0.1:${server.address().port}${path}`, { headers: { cookie } });
    cookie = (answer.headers.get('set-cookie') || cookie).split(';')[0];
    answers.push(await answer.text());
  }
  assert.deepEqual(answers, ['1', '2', '3', 'out', '1']);
  const ask = (name) => promisify(store[name].bind(store))();
  assert.equal(await ask('length'), 1);
  assert.equal((await ask('all')).length, 1);
  await ask('clear');
  assert.equal(await ask('length'), 0);
}

main(process.argv[2]).then(() => process.exit(0), (error) => { console.error(error); process.exit(1); });
