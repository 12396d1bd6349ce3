/* redis.js: how each collection type is read and changed: the Redis types of strong namespaces, and the maps of
 * other namespaces. collection.js displays them.
 *
 * A type describes its two columns (`name` and `value`) and has these functions:
 *   page(cursor, count, filter)  returns { rows: [{ name, value }], next }; `next` is null on the last page
 *   current(name)                returns the entry's value now, or null
 *   put(name, value, old)        sets a value if it is still `old` (null: absent), or throws status 412
 *   remove(name, old)            removes an entry under the same condition
 * Stored data is a Uint8Array, so that binary data is never converted; indexes, scores and ids are strings. */
import { askJson, change } from "./ask.js";
import { pathOf, query } from "./dom.js";
import { textOf } from "./value.js";

export const REDIS = "value of Redis clients"; /* the type that key listings report */
export const TYPE_NAMES = {
  list: "list",
  hash: "hash",
  set: "set",
  zset: "sorted set",
  stream: "stream",
};
const LENGTHS = { list: "LLEN", hash: "HLEN", set: "SCARD", zset: "ZCARD", stream: "XLEN" };

export const encode = (text) => new TextEncoder().encode(text);
const decode = (item) =>
  item === null
    ? null
    : item.b64 === undefined
      ? encode(item)
      : Uint8Array.from(atob(item.b64), (letter) => letter.charCodeAt(0));
const toJson = (body) =>
  JSON.stringify(body, (_, item) =>
    item instanceof Uint8Array
      ? { b64: btoa(Array.from(item, (byte) => String.fromCharCode(byte)).join("")) }
      : item,
  );
const pairs = (flat) => flat.flatMap((item, at) => (at % 2 ? [] : [[item, flat[at + 1]]]));
function checked(results) {
  const failed = results.find((result) => result?.error);
  if (failed) throw new Error(failed.error);
  return results;
}

/* Runs commands on one key. `read` needs only the read scope. */
export function client(ns, key) {
  const path = pathOf(ns, key, "redis"),
    post = async (body) => (await (await change("POST", path, toJson(body))).json()).results;
  const readAll = (commands) =>
    askJson(`${path}?${query({ do: toJson(commands) })}`).then(({ results }) => results);
  return {
    read: async (command) => checked(await readAll([command]))[0],
    /* `expect` lists the replies that the first commands must give, or nothing is changed. */
    run: async (commands, expect) => checked(await post({ do: commands, expect }))[0],
    /* Type, size in bytes, milliseconds to live (-1: no expiry) and length, at one moment. */
    async describe() {
      const [type, size, ttl, expiry, ...lengths] = await readAll([
        ["TYPE"],
        ["MEMORY", "USAGE"],
        ["PTTL"],
        ["PEXPIRETIME"],
        ...Object.values(LENGTHS).map((command) => [command]),
      ]);
      return { type, size, ttl, expiry, length: lengths[Object.keys(LENGTHS).indexOf(type)] };
    },
  };
}

export function redisTypes({ read, run }) {
  const byIndex = (command, toRow) => async (cursor, count, filter) => {
    const from = cursor ?? Number(filter),
      items = await read(command(from, from + count)); /* one more shows whether a page follows */
    return {
      rows: items.slice(0, count).map((item, at) => toRow(item, from + at)),
      next: items.length > count ? from + count : null,
    };
  };
  const byScan = (command, toRows) => async (cursor, count, filter) => {
    const [next, items] = await read([
      command,
      cursor ?? "0",
      "COUNT",
      count,
      "MATCH",
      encode(filter || "*"),
    ]);
    return { rows: toRows(items), next: next === "0" ? null : next };
  };
  /* ZADD CH replies 0 only if the member has exactly this score. Otherwise it is rolled back. */
  const ifScore = (member, score, command) => run([["ZADD", "CH", score, member], command], [0]);
  return {
    list: {
      noun: "element",
      name: { label: "Index", isGenerated: true },
      value: { label: "Value", isData: true },
      filter: { label: "Start at index", type: "number" },
      page: byIndex(
        (from, until) => ["LRANGE", from, until],
        (item, index) => ({ name: String(index), value: decode(item) }),
      ),
      current: async (index) => decode(await run([["LINDEX", index]])),
      push: (value, isFirst) => run([[isFirst ? "LPUSH" : "RPUSH", value]]),
      put: (index, value, old) =>
        run(
          [
            ["LINDEX", index],
            ["LSET", index, value],
          ],
          [old],
        ),
      /* Redis removes only by value, so the element first gets a unique one. */
      remove(index, old) {
        const mark = crypto.getRandomValues(new Uint8Array(16));
        return run(
          [
            ["LINDEX", index],
            ["LSET", index, mark],
            ["LREM", 1, mark],
          ],
          [old, true, 1],
        );
      },
    },
    hash: {
      noun: "field",
      name: { label: "Field", isData: true },
      value: { label: "Value", isData: true },
      filter: { label: "Filter by pattern, such as user:*" },
      page: byScan("HSCAN", (items) =>
        pairs(items.map(decode)).map(([name, value]) => ({ name, value })),
      ),
      current: async (field) => decode(await run([["HGET", field]])),
      put: (field, value, old) =>
        run(
          [
            ["HGET", field],
            ["HSET", field, value],
          ],
          [old],
        ),
      remove: (field, old) =>
        run(
          [
            ["HGET", field],
            ["HDEL", field],
          ],
          [old],
        ),
    },
    set: {
      noun: "member",
      name: { label: "Member", isData: true },
      filter: { label: "Filter by pattern, such as user:*" },
      page: byScan("SSCAN", (items) => items.map((item) => ({ name: decode(item) }))),
      put: (member) => run([["SADD", member]]),
      remove: (member) => run([["SREM", member]]),
    },
    zset: {
      noun: "member",
      name: { label: "Member", isData: true },
      value: { label: "Score" },
      filter: { label: "Start at rank", type: "number" },
      page: byIndex(
        (from, until) => ["ZRANGE", from, until, "WITHSCORES"],
        ([member, score]) => ({ name: decode(member), value: String(score) }),
      ),
      current: async (member) => (await run([["ZSCORE", member]]))?.toString() ?? null,
      put: (member, score, old) =>
        old === null
          ? run(
              [
                ["ZSCORE", member],
                ["ZADD", score, member],
              ],
              [null],
            )
          : ifScore(member, old, ["ZADD", score, member]),
      remove: (member, old) => ifScore(member, old, ["ZREM", member]),
    },
    stream: {
      noun: "entry",
      name: { label: "ID (newest first)" },
      value: { label: "Fields" },
      filter: { label: "Start at ID" },
      async page(cursor, count, filter) {
        const entries = await read([
          "XREVRANGE",
          cursor ?? (filter || "+"),
          "-",
          "COUNT",
          count + 1,
        ]);
        return {
          rows: entries
            .slice(0, count)
            .map(([name, items]) => ({ name, value: pairs(items.map(decode)) })),
          next: entries[count]?.[0] ?? null,
        };
      },
    },
  };
}

/* A map has no compare-and-set, so the field is read again just before each write. Registers that hold text can be
 * edited; other fields are shown as JSON. */
export function mapType(path) {
  const rounded = (_, one) => (Number.isInteger(one) && !Number.isSafeInteger(one) ? `about ${one}` : one);
  const shown = (value) =>
    typeof value === "string" ? encode(value) : JSON.stringify(value, rounded);
  function text(data) {
    if (textOf(data) === null) throw new Error("A map accepts only text here.");
    return textOf(data);
  }
  const current = (field) =>
    askJson(`${path}?${query({ field: text(field) })}`).then(
      ({ value }) => shown(value),
      (error) => (error.status === 404 ? null : Promise.reject(error)),
    );
  async function write(field, old, map) {
    if (toJson(await current(field)) !== toJson(old))
      throw Object.assign(new Error("The field has changed."), { status: 412 });
    await change("POST", path, { map });
  }
  return {
    noun: "field",
    name: { label: "Field", isData: true },
    value: { label: "Value", isData: true },
    caveat:
      "This namespace is eventually consistent. If another client writes this field at the same moment, only one of the writes is kept.",
    async page(cursor, count) {
      const { value, next } = await askJson(
        `${path}?${query({ limit: count, ...(cursor && { next: cursor }) })}`,
      );
      return {
        rows: Object.entries(value).map(([name, one]) => ({
          name: encode(name),
          value: shown(one),
        })),
        next,
      };
    },
    current,
    put: (field, value, old) =>
      write(field, old, { update: { [text(field)]: { register: { set: text(value) } } } }),
    remove: (field, old) => write(field, old, { remove: [text(field)] }),
  };
}
