/* installed.mts PORT CA OTHER_CA: uses the installed client over TLS, and checks its types (packages.py). */
import { GossamerError, Store } from "gossamer-client";

declare const process: { argv: string[] };
const [port, ca, otherCa] = process.argv.slice(2);

function expect<T>(actual: T, expected: T): void {
  if (JSON.stringify(actual) !== JSON.stringify(expected)) throw new Error(`${actual} is not ${expected}`);
}

const store = new Store("javascript", { peers: [port], ca, merge: (values) => values.join() }).session();

// The declarations must name exactly the members that exist.
const members: Record<keyof Store, 0> = {
  namespace: 0, merge: 0, patience: 0, binary: 0, seen: 0,
  session: 0, get: 0, put: 0, create: 0, change: 0, delete: 0, add: 0, items: 0, watch: 0,
};
const existing = [...Object.keys(store), ...Object.getOwnPropertyNames(Store.prototype)];
expect(existing.sort(), ["constructor", ...Object.keys(members)].sort());

await store.delete("key");
expect<boolean>(await store.create("key", new Blob(["first"]), { ttl: "1h" }), true);
expect<number>((await store.add("count")) + 1, await store.add("count"));
for await (const item of store.items("k")) expect<[string, string]>(item, ["key", "first"]);
for await (const [, value] of store.watch()) {
  if (value === "first!") break; // arrives through the stream, which is a separate request
  if (value === "first") expect<string>(await store.change("key", (old) => `${old}!`), "first!");
}
const binary = new Store("javascript", { peers: port, ca, binary: true });
await binary.put("key", Uint8Array.of(255));
expect<Uint8Array | null>(await binary.get("key"), Uint8Array.of(255));

// These requests would outlast the test's time limit if they were retried.
for (const untrusted of [otherCa, undefined]) {
  const refused = new Store("javascript", { peers: `https://127.0.0.1:${port}`, ca: untrusted, patience: 36e5 });
  const error: unknown = await refused.get("key").catch((reason) => reason);
  expect(error instanceof GossamerError && error.status === 0 && /self-signed certificate/.test(error.message), true);
  expect((error as GossamerError).outcome, "not-stored");
}
const plain = new Store("javascript", { peers: `http://127.0.0.1:${port}` });
expect(await plain.get("key").catch((error) => error.message.includes("TLS")), true);

// @ts-expect-error: an object is not a value
() => store.put("key", {});
