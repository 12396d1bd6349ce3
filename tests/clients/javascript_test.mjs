/* The JavaScript client, with the peers that the arguments name. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { gzipSync } from "node:zlib";
import { GossamerError, Store } from "../../src/client/js/gossamer.mjs";

const peers = process.argv.slice(2);
const away = createServer((socket) => socket.destroy()); // ours: hangs up on whoever connects
await once(away.listen(0, "127.0.0.1"), "listening");
const NOBODY = `http://127.0.0.1:${away.address().port}`;
const union = (values) => [...new Set(values.flatMap((value) => value.split(",")))].sort().join(",");
const store = new Store("javascript", { peers, merge: union });

/* What becomes of the next answers: they are "kept", "lost", or a status in their place. */
function spoil(...fates) {
  const ask = globalThis.fetch;
  globalThis.fetch = async (url, how) => {
    const answer = await ask(url, how);
    const fate = fates.shift();
    if (!fates.length) globalThis.fetch = ask;
    if (fate === "lost") throw new TypeError("fetch failed");
    return fate === "kept" ? answer : new Response("{}", { status: fate });
  };
}

async function makeSiblings(key, ...values) {
  const url = `${peers[0]}/v1/kv/javascript/${key}`;
  await fetch(url, { method: "PUT", body: "old" });
  const headers = { "Gossamer-Context": (await fetch(url)).headers.get("Gossamer-Context") };
  for (const body of values) await fetch(url, { method: "PUT", body, headers });
}

const tests = {
  async "a token leaves the machine in clear text only for http://"() {
    const ask = globalThis.fetch;
    const cases = [["n1:1", "t", "https:"], ["http://n1", "t", "http:"], ["n1", "", "http:"], ["7480", "t", "http:"]];
    globalThis.fetch = async (url) => new Response(new URL(url).protocol);
    for (const [peer, token, scheme] of cases) {
      assert.equal(await new Store("a", { peers: peer, token }).get("k"), scheme);
    }
    globalThis.fetch = ask;
  },
  async "a wrong route is not a missing key"() {
    await assert.rejects(new Store("javascript", { peers: `${peers[0]}/v1` }).get("k"), { status: 404 });
  },

  async "a watch that is refused repeats the listing"() {
    const ask = globalThis.fetch;
    globalThis.fetch = async (url, how) => (url.includes("/v1/watch/") ? new Response("retry: 1000\n: {}\n\n") : ask(url, how));
    try {
      await store.put("polled", "1");
      const changes = store.watch("polled");
      assert.deepEqual((await changes.next()).value, ["polled", "1"]);
      await store.put("polled", "2");
      assert.deepEqual((await changes.next()).value, ["polled", "2"]);
    } finally {
      globalThis.fetch = ask;
    }
  },

  async "get and items both decompress gzip"() {
    const headers = { "Content-Encoding": "gzip" };
    await fetch(`${peers[0]}/v1/kv/javascript/zipped`, { method: "PUT", headers, body: gzipSync("hello") });
    assert.equal(await store.get("zipped"), "hello");
    assert.deepEqual((await store.items("zipped").next()).value, ["zipped", "hello"]);
  },

  async "a write has a deadline in the time of the peer"() {
    const [ask, now, statuses] = [globalThis.fetch, Date.now, []];
    Date.now = () => now() - 3600000;
    globalThis.fetch = async (url, how) => {
      const answer = await ask(url, how);
      statuses.push(answer.status);
      return answer;
    };
    try {
      await new Store("javascript", { peers }).put("clock", "v");
    } finally {
      [globalThis.fetch, Date.now] = [ask, now];
    }
    assert.deepEqual(statuses, [408, 201]);
  },

  async "a write whose connection broke does not undo a later write"() {
    const ask = globalThis.fetch;
    let deliver;
    globalThis.fetch = async (url, how) => {
      globalThis.fetch = ask;
      deliver = () => ask(url, { ...how, signal: null });
      throw new TypeError("fetch failed");
    };
    await store.put("broken", "old");
    await store.put("broken", "new");
    assert.equal((await deliver()).status, 408);
    assert.equal(await store.get("broken"), "new");
  },

  async "a counter is not rounded"() {
    assert.equal(await store.add("huge", 2 ** 53 - 1), 2 ** 53 - 1);
    await assert.rejects(store.add("huge", 2), RangeError);
  },

  async "a large file counts as absent"() {
    const put = async (path, body) => assert.ok((await fetch(peers[0] + path, { method: "PUT", body })).ok);
    await put("/v1/namespaces/js-bucket", '{"conflict": "strong"}');
    const bucket = new Store("js-bucket", { peers: peers.slice(0, 1) });
    await bucket.put("a", "1");
    let isReplaced = false;
    for await (const pair of bucket.watch()) {
      if (!isReplaced) await put("/v1/files/js-bucket/a", new Uint8Array(2e6));
      isReplaced = true;
      if (pair[1] === null) break;
      assert.deepEqual(pair, ["a", "1"]);
    }
    assert.equal((await bucket.items().next()).done, true);
  },

  async "values come back as they went, under any key"() {
    for (const key of ["a", "a b/ü?%#+&", "/slash//"])
      for (const value of ["", "grüße", "x".repeat(100000)]) {
        await store.put(key, value);
        assert.equal(await new Store("javascript", { peers }).get(key), value);
      }
    const binary = new Store("javascript", { peers, binary: true });
    await binary.put("bytes", new Uint8Array([0, 255, 10]));
    assert.deepEqual(await binary.get("bytes"), new Uint8Array([0, 255, 10]));
    for await (const [key, value] of binary.items("bytes")) assert.deepEqual([key, value[1]], ["bytes", 255]);
    await store.delete("a");
    assert.equal(await store.get("a"), null);
  },
  async "lists and watches tell keys and values as they were written"() {
    const written = new Map([["odd/tab\tü💀", "\ufeffa"], ["odd/\u2028", "\u2029"], ["odd/\udcff", "b"]]);
    for (const [key, value] of written) {
      await store.put(key, value);
      assert.equal(await store.get(key), value);
    }
    for await (const [key, value] of store.watch("odd/")) {
      if (value === null) assert.ok(written.delete(key), key);
      else assert.equal(value, written.get(key));
      if (!written.size) break;
      await store.delete(key);
    }
  },
  async "a value that is not UTF-8 is never read as text"() {
    const binary = new Store("javascript", { peers, binary: true });
    const bytes = Uint8Array.of(255, 0, 200);
    const refusal = { name: "TypeError", message: /"raw\/a" is not UTF-8/ };
    await store.put("raw/0", "text");
    const changes = store.watch("raw/");
    await changes.next();
    await store.put("raw/a", bytes);
    await assert.rejects(async () => {
      for await (const [key] of changes) assert.equal(key, "raw/0");
    }, refusal);
    await assert.rejects(store.get("raw/a"), refusal);
    await assert.rejects(store.items("raw/a").next(), refusal);
    await assert.rejects(store.change("raw/a", (old) => old), refusal);
    assert.deepEqual(await binary.get("raw/a"), bytes);
    await makeSiblings("raw/a", bytes, "a sibling");
    await assert.rejects(store.get("raw/a"), refusal);
  },
  async "a malformed token or CA is rejected at once, without showing it"() {
    assert.throws(() => new Store("javascript", { token: "gos_a\nb" }), { message: "the token must be a single line" });
    assert.throws(() => new Store("javascript", { ca: "/etc/ca.crt" }), /not its path/);
  },
  async "a change replaces the siblings that it has merged"() {
    const plain = new Store("javascript", { peers });
    await makeSiblings("list", "a,b", "a,c");
    assert.equal(await plain.change("list", (now) => `${now},d`), "a,c,d");
    await store.change("list", (now) => `${now},e`);
    assert.equal(await plain.get("list"), "a,b,c,d,e");
  },
  async "a change keeps the expiry and the headers, but no encoding that fetch has removed"() {
    const url = `${peers[0]}/v1/kv/javascript/headers`;
    const headers = { "Content-Type": "text/csv", "Content-Encoding": "gzip", "Gossamer-Meta-Owner": "ada" };
    await fetch(`${url}?ttl=1h`, { method: "PUT", body: gzipSync("1"), headers });
    const before = await fetch(url);
    await store.change("headers", (now) => `${now},2`);
    const after = await fetch(url);
    assert.equal(await after.text(), "1,2");
    for (const name of ["Gossamer-Expires", "Content-Type", "Gossamer-Meta-Owner"])
      assert.equal(after.headers.get(name) ?? "absent", before.headers.get(name));
  },
  async "listings include CRDTs"() {
    const members = Array.from({ length: 1500 }, (_, i) => `${1000 + i}`); // more than a page
    const post = (key, body) => fetch(`${peers[0]}/v1/crdt/javascript/typed/${key}`, { method: "POST", body });
    for (const add of [members.slice(0, 750), members.slice(750)])
      await post("map", JSON.stringify({ map: { update: { f: { set: { add } } } } }));
    await post("count", '{"counter":{"add":9007199254740993}}');
    const found = [];
    for await (const [, value] of store.items("typed/")) found.push(value);
    assert.deepEqual(found, ["9007199254740993", JSON.stringify({ f: members })]);
  },
  async "a change loses no write to a key that is new or old"() {
    const cases = ["javascript", "strong"].flatMap((name) => [[name, [null, "milk"]], [name, ["milk,tea", "milk"]]]);
    for (const [namespace, wanted] of cases) {
      const mine = new Store(namespace, { peers, merge: union });
      const seen = [];
      await mine.change("js/new", async (now) => {
        if (seen.push(now) === 1) await new Store(namespace, { peers }).change("js/new", () => "milk");
        return now === "milk" ? "milk,tea" : "tea";
      });
      assert.deepEqual([await mine.get("js/new"), seen], ["milk,tea", wanted]);
    }
    const hasty = new Store("strong", { peers, patience: 200 });
    const always = () => hasty.put("js/new", "theirs").then(() => "mine");
    await assert.rejects(hasty.change("js/new", always), { status: 412, outcome: "not-stored" });
  },
  async "a buffer can be reused at once"() {
    const session = store.session();
    const buffer = Buffer.from("---").subarray(1);
    await Promise.all(["a", "b"].map((letter) => session.put(`reused/${letter}`, buffer.fill(letter))));
    assert.deepEqual([await store.get("reused/a"), await store.get("reused/b")], ["aa", "bb"]);
  },
  async "many calls wait for a few connections, and fail over together"() {
    const ask = globalThis.fetch;
    const many = new Store("javascript", { peers: [NOBODY, peers[0]] });
    let [open, most] = [0, 0];
    globalThis.fetch = (...request) => {
      most = Math.max(most, ++open);
      return ask(...request).finally(() => open--);
    };
    await store.put("many", "x");
    const reads = Promise.all(Array.from({ length: 300 }, () => many.get("many")));
    assert.deepEqual(await reads.finally(() => (globalThis.fetch = ask)), Array(300).fill("x"));
    assert.equal(most, 64);
  },
  async "dot segments are part of a key"() {
    const dots = new Store("javascript-dots", { peers });
    const keys = [".", "..", "./b", "/.", "a/..", "a/../b", "b"];
    const listed = [];
    for (const key of keys) await dots.put(key, key);
    for (const key of keys) assert.equal(await dots.get(key), key);
    for await (const [key] of dots.items()) listed.push(key);
    assert.deepEqual(listed, keys);
  },
  async "a change whose answer is lost is made once"() {
    for (const mine of [new Store("strong", { peers }), store])
      for (const wanted of ["x", "xx"]) {
        spoil("kept", "lost");
        await mine.change("js/once", (now) => `${now ?? ""}x`);
        assert.equal(await mine.get("js/once"), wanted);
      }
  },
  async "what may be stored is not called not-stored"() {
    for (const fates of [["lost", 409], [502, 409], [501]]) {
      spoil(...fates);
      await assert.rejects(store.put("doubt", "v"), { outcome: "unknown" });
    }
  },
  async "concurrent adds return distinct values"() {
    const wanted = Array.from({ length: 20 }, (_, i) => i + 1);
    const values = await Promise.all(wanted.map(() => new Store("strong", { peers }).add("js/ids")));
    assert.deepEqual(values.sort((a, b) => a - b), wanted);
  },
  async "create stores once, a counter counts all"() {
    assert.equal(await store.create("only", "1"), true);
    assert.equal(await store.create("only", "2"), false);
    await Promise.all(Array.from({ length: 20 }, () => store.add("hits")));
    assert.equal(await store.add("hits", -5), 15);
  },
  async "the next peer answers for one that is away"() {
    for (let i = 0; i < 4; i++) await new Store("javascript", { peers: [NOBODY, peers[0]] }).put("k", "v");
    const silent = new Store("javascript", { peers: [NOBODY], patience: 200 }).put("k", "v");
    await assert.rejects(silent, (error) => error instanceof GossamerError && error.outcome === "unknown");
    await assert.rejects(store.put("big", "x".repeat(2 << 20)), { status: 413, kind: "too-large" });
  },
  async "addresses may be written as people do"() {
    await store.put("here", "v");
    const { host, port } = new URL(peers[0]);
    for (const peer of [`${peers[0]}/`, host, port, ` ${host} ,`, [port]])
      assert.equal(await new Store("javascript", { peers: peer }).get("here"), "v", peer);
    assert.throws(() => new Store("javascript", { peers: [] }), RangeError);
    const silent = new Store("javascript", { peers: [NOBODY], patience: 100 }).get("here");
    await assert.rejects(silent, (error) => error.message.includes(NOBODY));
  },
  async "what is no value replaces none"() {
    await store.put("kept", "v");
    for (const nothing of [undefined, null, { a: 1 }, [{ a: 1 }, { b: 2 }], ["a"], new Map()]) {
      await assert.rejects(store.change("kept", () => nothing), TypeError);
      await assert.rejects(store.put("kept", nothing), TypeError);
      await assert.rejects(store.create("none", nothing), TypeError);
    }
    assert.equal(await store.get("kept"), "v");
  },
  async "requests of a session go in order, and elsewhere it goes on"() {
    const first = new Store("javascript", { peers }).session();
    await Promise.all(["1", "2", "3"].map((value) => first.put("mine", value)));
    assert.notEqual(first.seen, "new");
    assert.equal(await new Store("javascript", { peers: peers.slice(2) }).session(first.seen).get("mine"), "3");
  },
  async "a watch tells what there is, then what changes"() {
    await store.put("flag/old", "1");
    const stop = new AbortController();
    const copy = new Map();
    for await (const [key, value] of store.watch("flag/", { signal: stop.signal })) {
      copy.set(key, value);
      if (key === "flag/old" && value === "1") await store.put("flag/new", "2");
      if (key === "flag/new") await store.delete("flag/old");
      if (value === null) stop.abort();
    }
    assert.deepEqual([...copy], [["flag/old", null], ["flag/new", "2"]]);
  },
  async "a watch outlasts a listing that fails"() {
    const ask = globalThis.fetch;
    await store.put("outage/a", "1");
    const changes = new Store("javascript", { peers, patience: 0 }).watch("outage/");
    assert.deepEqual((await changes.next()).value, ["outage/a", "1"]);
    await store.delete("outage/a");
    const answers = [new Response("event: reset\ndata: {}\n\n"), new Response("{}", { status: 507 })];
    globalThis.fetch = async (url, how) => answers.shift() ?? ask(url, how);
    assert.deepEqual((await changes.next()).value, ["outage/a", null]);
    globalThis.fetch = ask;
    await changes.return();
  },
  async "a missing key does not mean the namespace"() {
    await assert.rejects(store.delete(undefined), /the key is empty/);
  },
  async "a watch of nothing tells what is written while it begins"() {
    const stop = new AbortController();
    const ask = globalThis.fetch;
    globalThis.fetch = async (url, how) => {
      const answer = await ask(url, how);
      if (!String(url).includes("values=true")) return answer;
      globalThis.fetch = ask; // the list is read: now somebody writes
      await new Store("javascript", { peers }).put("late/a", "1");
      return answer;
    };
    for await (const [key, value] of store.watch("late/", { signal: stop.signal })) {
      assert.deepEqual([key, value], ["late/a", "1"]);
      stop.abort();
    }
  },
};

for (const [name, test] of Object.entries(tests)) {
  await test();
  console.log("ok", name);
}
process.exit(0);
