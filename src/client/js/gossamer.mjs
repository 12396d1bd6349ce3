/* A Gossamer client for browsers and Node 26 or newer, in one file with no dependencies.
 *
 *   import { Store } from "./gossamer.mjs";
 *
 *   const shop = new Store("shop", { peers: ["http://n1:7480", "http://n2:7480"], merge: (values) => values[0] });
 *   await shop.put("greeting", "hello");
 *   await shop.get("greeting");                                 // "hello"
 *   await shop.change("list", (now) => (now ?? "") + "tea,");   // read-modify-write
 *   await shop.add("visits");                                   // a counter; concurrent adds all count
 *
 * A Store sends each request to one peer. If that peer is unreachable or overloaded, it retries at the next one for
 * up to `patience` milliseconds. A web page on another origin must be listed in the peers' http.cors_origins.
 * gossamer.d.mts documents every option and method. */

const PAUSE_MS = 50; // before the second round of all peers; then twice as long each time
const PAUSE_MAX_MS = 1000;
const ASK_MS = 5000; // for one peer, which gives up by itself after two seconds
const LATE_MS = 3000; // a peer refuses a write that arrives later, so it cannot outlive ASK_MS
const BYTES_PER_MS = 256; // both grow with the size of the value
const QUIET_MS = 25000; // a live watch sends a heartbeat every 10 seconds
const IN_FLIGHT_MAX = 64; // each request needs a connection, and opening hundreds at once would exceed ASK_MS
const NAMESPACE = Symbol(); // in place of a key
const AGAIN = new Set([408, 429, 500, 502, 503, 504]);
const UNTRUSTED = /CERT|UNABLE_TO_VERIFY/; // Node's codes for a certificate that failed verification
const CRDTS = ["counter", "flag", "register", "mvregister", "set", "map", "hll"];
const ZSTD_MAGIC = "40,181,47,253"; // only some runtimes decompress that format
const OVERTAKEN = { type: "precondition-failed", detail: "every attempt lost to a concurrent write" };

const onceIfStrong = () => ({ "Gossamer-Strong-Idempotency-Key": number() });
const sleep = (ms) => new Promise((done) => setTimeout(done, ms));
/* Sleeps about so long, and returns the next pause. */
const relax = (pause) => sleep(pause * (0.5 + Math.random() / 2)).then(() => Math.min(2 * pause, PAUSE_MAX_MS));

/* A request failed. */
export class GossamerError extends Error {
  /* `before` is the outcome of an earlier try that may have been stored. */
  constructor(status, problem, before) {
    super(`${problem.detail ?? "no response"}${status ? ` (${status})` : ""}`);
    this.status = status;
    this.kind = (problem.type ?? "").split("/").pop();
    this.outcome = before ?? problem.outcome ?? (status && status < 500 ? "not-stored" : "unknown");
  }
}

/* A client for the keys of one namespace. */
export class Store {
  #peers;
  #at;
  #token;
  #ca;
  #ahead = 0; // milliseconds by which the peers' clock is ahead of ours
  #last = Promise.resolve(); // requests of a session go one after the other
  #inFlight = 0;
  #waiting = []; // resumes the attempts that exceed IN_FLIGHT_MAX

  constructor(namespace, { peers, merge, token, ca, patience = 10000, seen = "", binary = false } = {}) {
    Object.assign(this, { namespace, merge, patience, seen, binary });
    this.#peers = origins(peers ?? globalThis.location?.origin ?? "127.0.0.1:7480", ca, token);
    this.#at = Math.floor(Math.random() * this.#peers.length);
    this.#token = token && String(token).trim();
    this.#ca = ca;
    if (/[\0\r\n]/.test(this.#token)) throw new TypeError("the token must be a single line");
    if (ca && typeof ca === "string" && !ca.includes("-----BEGIN") && this.#peers.some((peer) => /^https:/i.test(peer)))
      throw new TypeError("ca must be the text of a PEM file, not its path");
  }

  session(seen = "new") {
    const { namespace, merge, patience, binary } = this;
    const access = { peers: this.#peers, token: this.#token, ca: this.#ca };
    return new Store(namespace, { ...access, merge, patience, binary, seen });
  }

  async get(key) {
    return (await this.#read(key)).value;
  }

  async put(key, value, { ttl } = {}) {
    await this.#ask("PUT", this.#path(key, { ttl }), { body: stored(value), fields: onceIfStrong() });
  }

  async create(key, value, { ttl } = {}) {
    const fields = { "If-None-Match": "*", "Idempotency-Key": number() };
    const answer = await this.#ask("PUT", this.#path(key, { ttl }), { body: stored(value), fields, also: [412] });
    return answer.status !== 412;
  }

  async change(key, update, { ttl } = {}) {
    const end = Date.now() + this.patience;
    for (let pause = PAUSE_MS; ; pause = await relax(pause)) {
      const { value, fields } = await this.#read(key);
      const body = stored(await update(value));
      fields["Idempotency-Key"] = number();
      const path = this.#path(key, { ttl: ttl || "keep", headers: "keep" });
      const answer = await this.#ask("PUT", path, { body: value === null ? body : untyped(body), fields, also: [412] });
      if (answer.status !== 412) return body;
      if (Date.now() + pause > end) throw new GossamerError(412, OVERTAKEN);
    }
  }

  async delete(key) {
    await this.#ask("DELETE", this.#path(key), { fields: onceIfStrong(), also: [404] });
  }

  async add(key, amount = 1) {
    const path = this.#path(key, { return: "body" }, "crdt");
    const body = JSON.stringify({ counter: { add: amount } });
    const { bytes } = await this.#ask("POST", path, { body, fields: { "Idempotency-Key": number() } });
    const { value } = JSON.parse(text(bytes));
    if (Number.isSafeInteger(value)) return value;
    throw Object.assign(new RangeError(`the counter "${key}" was changed, but exceeds 2^53`), { outcome: "stored-partial" });
  }

  async *items(prefix = "") {
    for (let next = ""; next !== null; ) {
      const page = await this.#page(prefix, { values: true, next });
      for (const item of page.items) {
        const value = hasValue(item) ? await this.#listed(item) : null;
        if (value !== null) yield [keyOf(item), value];
      }
      next = page.next;
    }
  }

  /* Yields what there is, then what is gone of what was known. */
  async *#all(prefix, known) {
    const gone = new Set(known);
    for await (const [key, value] of this.items(prefix)) {
      known.add(key);
      gone.delete(key);
      yield [key, value];
    }
    for (const key of gone) {
      known.delete(key);
      yield [key, null];
    }
  }

  async *watch(prefix = "", { signal } = {}) {
    const known = new Set();
    for (let since = "", isListed = false; !signal?.aborted; ) {
      try {
        if (!since) {
          since = (await this.#page(prefix, { limit: 1 })).cursor; // first: what is written now comes again
          yield* this.#all(prefix, known);
          isListed = true;
        }
        for await (const { event, id, change } of this.#events(prefix, since, signal)) {
          since = id || since;
          // After a reset, changes may be missing; from here on the stream has all.
          yield* event === "reset" ? this.#all(prefix, known) : this.#changed(change, known);
        }
      } catch (error) {
        const isRefused = error.status > 0 && error.status < 500 && !AGAIN.has(error.status);
        if (!isListed || !(error instanceof GossamerError) || isRefused) throw error;
        since = ""; // a listing, a read or the watch itself has failed, so list again
        await sleep(PAUSE_MAX_MS);
      }
    }
  }

  /* Yields what an event of a watch changes, if anything. */
  async *#changed(change, known) {
    const key = keyOf(change);
    if (!hasValue(change)) {
      if (known.delete(key)) yield [key, null];
      return;
    }
    const value = await this.#listed(change);
    if (value === null) return;
    known.add(key);
    yield [key, value];
  }

  /* --- requests */

  #path(key, query = {}, room = "kv") {
    const parts = key === NAMESPACE ? [] : (key ?? "").split("/");
    const slash = parts.includes(".") || parts.includes("..") ? "%2F" : "/"; // fetch would remove such a segment
    const asked = new URLSearchParams(Object.entries(query).filter(([, value]) => value)).toString();
    const place = key === NAMESPACE ? "" : (parts.length === 1 ? slash : "/") + parts.map(escaped).join(slash);
    return `/v1/${room}/${encodeURIComponent(this.namespace)}${place}${asked ? `?${asked}` : ""}`;
  }

  /* Returns the merged value, and the headers of a write that replaces exactly that. */
  async #read(key) {
    const path = this.#path(key, { siblings: "all" });
    const { status, headers, bytes } = await this.#ask("GET", path, { also: [300, 404] });
    if (status === 404) return { value: null, fields: { "If-None-Match": "*" } };
    const etag = headers.get("ETag")?.replace("W/", ""); // a proxy that compresses makes it weak
    const fields = { "If-Match": etag, "Gossamer-Context": headers.get("Gossamer-Context") };
    if (status !== 300) {
      // fetch has decompressed the value. The entity tag shows whether it was only sent compressed.
      const coding = headers.get("Content-Encoding");
      const isDecoded = coding === "zstd" ? bytes.slice(0, 4).join() !== ZSTD_MAGIC : /gzip|deflate|br/.test(coding);
      if (isDecoded && !/^"[^"]{11}-(gzip|zstd)"$/.test(etag)) fields["Content-Encoding"] = "identity";
      return { value: this.#value(key, bytes), fields };
    }
    const { values } = JSON.parse(text(bytes)); // the newest is first
    const live = values.map((one) => this.#data(key, one)).filter((one) => one !== null);
    fields["If-Match"] = `"${values[0].etag}"`;
    if (live.length > 1 && !this.merge) delete fields["Gossamer-Context"];
    return { value: live.length > 1 && this.merge ? this.merge(live) : live[0], fields };
  }

  /* Returns the value of a key in a listing or an event, or null if it is gone. */
  async #listed(item) {
    const key = keyOf(item);
    if (CRDTS.includes(item.type)) return this.#crdt(key);
    return ((item.siblings ?? 1) === 1 ? this.#inline(key, item) : null) ?? this.get(key);
  }

  /* Reads all pages of a CRDT, and returns its value as JSON. */
  async #crdt(key) {
    // A counter may exceed 2^53, so integers pass through JSON.parse as marked strings.
    const mark = number();
    const marked = (token) => (token[0] === '"' ? token : `"${mark}${token}"`);
    for (let value, next = ""; ; ) {
      const { status, bytes } = await this.#ask("GET", this.#path(key, { next }, "crdt"), { also: [300, 404, 409] });
      if (status > 300) return this.get(key); // it was deleted or replaced meanwhile
      const page = JSON.parse(text(bytes).replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d+/g, marked));
      value = joined(value, page.parts ?? page.value);
      next = page.next;
      if (!next) return this.#data(key, { data: JSON.stringify(value).replace(RegExp(`"${mark}(-?\\d+)"`, "g"), "$1") });
    }
  }

  async #page(prefix, query) {
    return JSON.parse(text((await this.#ask("GET", this.#path(NAMESPACE, { prefix, ...query }))).bytes));
  }

  /* Reads one stream until it ends or is quiet for too long. */
  async *#events(prefix, since, signal) {
    const stop = new AbortController();
    const end = () => stop.abort();
    let clock = setTimeout(end, QUIET_MS);
    signal?.addEventListener("abort", end);
    try {
      const path = this.#path(NAMESPACE, { prefix, since, values: true }, "watch");
      const headers = this.#fields({ Accept: "text/event-stream" });
      const answer = await this.#fetch(path, { headers, signal: stop.signal });
      if (answer.status >= 400) throw new GossamerError(answer.status, problemOf(await answer.arrayBuffer()));
      const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
      let rest = "";
      let event = "";
      let id = "";
      for (;;) {
        const { done, value } = await reader.read();
        if (done) break;
        clearTimeout(clock);
        clock = setTimeout(end, QUIET_MS);
        const lines = (rest + value).split("\n");
        rest = lines.pop();
        for (const line of lines) {
          if (line.startsWith(": {")) throw new GossamerError(503, JSON.parse(line.slice(2))); // a refusal
          const [, name, said] = /^(\w+): ?(.*?)\r?$/s.exec(line) ?? [];
          if (name === "event") event = said;
          if (name === "id") id = said;
          if (name === "data") yield { event, id, change: JSON.parse(said) };
        }
      }
    } catch (error) {
      if (error instanceof GossamerError) throw error;
    } finally {
      clearTimeout(clock);
      signal?.removeEventListener("abort", end);
      stop.abort();
      this.#at++;
    }
    if (!signal?.aborted) await sleep(PAUSE_MS);
  }

  #peer() {
    return this.#peers[this.#at % this.#peers.length];
  }

  #fetch(path, options) {
    const url = this.#peer() + path;
    return this.#ca && /^https:/i.test(url) ? fetchTrusting(this.#ca, url, options) : fetch(url, options);
  }

  #fields(more) {
    const fields = { ...more };
    if (this.#token) fields.Authorization = `Bearer ${this.#token}`;
    if (this.seen) fields["Gossamer-Session"] = this.seen;
    return fields;
  }

  #ask(method, path, options = {}) {
    options = { ...options, body: copied(options.body) };
    if (!this.seen) return this.#askPeers(method, path, options);
    const answer = this.#last.then(() => this.#askPeers(method, path, options));
    this.#last = answer.catch(() => {});
    return answer;
  }

  /* Tries the peers in turn. The statuses in `also` are returned instead of thrown.
   * A write whose connection broke may still be on its way. Unless an idempotency key covers it, the call waits until
   * that attempt has expired, because it could undo a later write. */
  async #askPeers(method, path, { body, fields = {}, also = [] }) {
    let end = Date.now() + this.patience;
    let pause = PAUSE_MS;
    const extra = Math.floor((body?.byteLength ?? body?.size ?? body?.length ?? 0) / BYTES_PER_MS);
    let before;
    let untrusted = 0; // consecutive certificate errors; waiting does not fix those
    let abandonedUntil = 0;
    for (let tries = 1; ; tries++) {
      if (++this.#inFlight > IN_FLIGHT_MAX) {
        const left = end - Date.now();
        await new Promise((resume) => this.#waiting.push(resume));
        end = Date.now() + left;
      }
      const at = this.#at;
      const expiry = performance.now() + ASK_MS + extra;
      let status = 0;
      let problem = {};
      let code = "";
      try {
        const headers = this.#fields(fields);
        // Without a deadline, an abandoned attempt could undo a later write.
        if (method !== "GET") headers["Gossamer-Deadline"] = String(Date.now() + this.#ahead + LATE_MS + extra);
        const signal = AbortSignal.timeout(ASK_MS + extra);
        const answer = await this.#fetch(path, { method, body, headers, signal, cache: "no-store" });
        // A peer that is cut off may have a wrong clock.
        if (answer.status < 500) this.#ahead = Date.parse(answer.headers.get("Date")) - Date.now() || this.#ahead;
        const bytes = new Uint8Array(await answer.arrayBuffer());
        status = answer.status;
        this.seen &&= answer.headers.get("Gossamer-Session") ?? this.seen;
        if (status > 300) problem = problemOf(bytes);
        const isForeign = // the address is wrong
          status === 404 && (problem.type !== "/problems/not-found" || problem.detail === "there is no such route");
        if (status < 300 || (also.includes(status) && !isForeign)) {
          if (abandonedUntil && !answer.headers.has("Gossamer-Revision"))
            await sleep(Math.max(0, abandonedUntil - performance.now()));
          return { status, headers: answer.headers, bytes };
        }
      } catch (error) {
        problem = { detail: `${this.#peer()}: ${error.cause ?? error}` };
        code = error.cause?.code ?? "";
      } finally {
        this.#inFlight--;
        this.#waiting.shift()?.();
      }
      untrusted = UNTRUSTED.test(code) ? untrusted + 1 : 0;
      const isSent = code !== "ECONNREFUSED" && !untrusted;
      if (isSent && !status && method !== "GET" && !fields["Idempotency-Key"]) abandonedUntil = expiry;
      const failure = new GossamerError(status, problem, before ?? (untrusted ? "not-stored" : undefined));
      if ((status && !AGAIN.has(status)) || untrusted === this.#peers.length || Date.now() + pause > end) throw failure;
      if (isSent && failure.outcome !== "not-stored") before = failure.outcome;
      if (this.#at === at) this.#at++; // unless a concurrent call has already failed over
      if (tries % this.#peers.length === 0) pause = await relax(pause);
    }
  }

  /* Decodes strictly, because change() would write replacement characters back over the original bytes. */
  #value(key, bytes) {
    try {
      return this.binary ? bytes : text(bytes, true);
    } catch (cause) {
      throw new TypeError(`the value of "${key}" is not UTF-8; create the Store with binary: true`, { cause });
    }
  }

  /* Like #data, but null for what looks like gzip, because only get() learns its Content-Encoding. */
  #inline(key, one) {
    return one.data_b64?.startsWith("H4s") ? null : this.#data(key, one);
  }

  /* A value in a JSON document; null if it has none there. */
  #data(key, one) {
    if (one.data_b64 !== undefined) return this.#value(key, bytesOf(one.data_b64));
    if (one.data === undefined) return null;
    return this.binary ? new TextEncoder().encode(one.data) : one.data;
  }
}

const text = (bytes, fatal = false) => new TextDecoder("utf-8", { ignoreBOM: true, fatal }).decode(bytes);
const bytesOf = (base64) => Uint8Array.from(atob(base64), (c) => c.charCodeAt(0));

/* The body of an error. A proxy, or a TLS port that receives plain HTTP, replies with text instead of JSON. */
function problemOf(bytes) {
  try {
    return JSON.parse(text(bytes)) ?? {};
  } catch {
    return { detail: text(bytes).trim() || undefined };
  }
}

/* A key in a JSON document. Of one that is no UTF-8 the bytes from 0x80 on become U+DC80 to U+DCFF, which no text has. */
function keyOf({ key, key_b64: code }) {
  if (!code) return key;
  try {
    return text(bytesOf(code), true);
  } catch {
    return String.fromCharCode(...Array.from(bytesOf(code), (byte) => (byte < 0x80 ? byte : 0xdc00 + byte)));
  }
}

/* Whether a listed or changed key has a value that get() returns. */
/* Returns whether a listed or changed key is a plain value or a CRDT. */
const hasValue = (item) =>
  ["value", ...CRDTS].includes(item.type) &&
  item.content_type !== "application/vnd.gossamer.manifest" &&
  !keyOf(item).startsWith("\0files/");

/* Adds a page of a set or map to the earlier ones. */
function joined(earlier, page) {
  if (Array.isArray(earlier) && Array.isArray(page)) return earlier.concat(page);
  if (!(earlier instanceof Object && page instanceof Object)) return page;
  const own = (name) => (Object.hasOwn(earlier, name) ? earlier[name] : undefined);
  return { ...earlier, ...Object.fromEntries(Object.entries(page).map(([name, part]) => [name, joined(own(name), part)])) };
}

/* fetch would send a string as text/plain, which would replace the stored content type. */
const untyped = (body) => (typeof body === "object" ? body : new TextEncoder().encode(body));

const escaped = (part) =>
  part.replace(/([\udc80-\udcff])|./gsu, (c, byte) =>
    byte ? `%${(c.charCodeAt(0) - 0xdc00).toString(16)}` : encodeURIComponent(c),
  );

/* Like fetch, but trusts only the authorities in `ca`, for which Node's fetch has no option. */
async function fetchTrusting(ca, url, { signal, ...options }) {
  const [https, stream, zlib] = await Promise.all([import("node:https"), import("node:stream"), import("node:zlib")]);
  const request = new Request(url, options); // encodes the body and derives its Content-Type as fetch does
  const body = new Uint8Array(await request.arrayBuffer());
  const headers = Object.fromEntries(request.headers);
  const reply = await new Promise((resolve, reject) => {
    const sent = https.request(url, { method: request.method, headers, ca, signal }, resolve);
    sent.on("error", (cause) => reject(new TypeError("fetch failed", { cause }))).end(body.length ? body : undefined);
  });
  const head = { status: reply.statusCode, headers: reply.headers };
  if ([204, 304].includes(head.status)) {
    reply.resume();
    return new Response(null, head);
  }
  const decoders = { gzip: zlib.createGunzip, deflate: zlib.createInflate, br: zlib.createBrotliDecompress };
  const decoder = decoders[reply.headers["content-encoding"]]?.();
  return new Response(stream.Readable.toWeb(decoder ? stream.pipeline(reply, decoder, () => {}) : reply), head);
}

/* Turns URLs, host:port pairs and local ports into origins. A token leaves this machine in clear text only for http://. */
function origins(peers, ca, token) {
  const names = [peers].flat().flatMap((name) => String(name).split(","));
  const found = names.map((name) => name.trim().replace(/\/+$/, "")).filter((name) => name);
  if (!found.length) throw new RangeError("at least one peer is required");
  return found.map((name) => {
    if (name.includes("://")) return name;
    const local = /^(\d+|(localhost|127(\.\d+){3}|\[::1\])(:\d+)?)$/.test(name);
    const scheme = ca || (token && !local) ? "https" : "http";
    if (/^\d+$/.test(name)) return `${scheme}://127.0.0.1:${name}`;
    return `${scheme}://${name}${/:\d+$/.test(name) ? "" : ":7480"}`;
  });
}

/* Refuses what fetch would turn into a useless text: no value, an object or an array. */
function stored(value) {
  if (ArrayBuffer.isView(value) || [ArrayBuffer, Blob, FormData].some((kind) => value instanceof kind)) return value;
  const isObject = Array.isArray(value) || (typeof value === "object" && /\[object \w+\]/.test(String(value)));
  if (value === undefined || value === null || typeof value === "function" || isObject)
    throw new TypeError("a value must be a string or bytes; use JSON.stringify to store an object");
  return value;
}

/* Copies bytes, which the caller may reuse before they are sent, or sent again. */
function copied(body) {
  if (ArrayBuffer.isView(body)) return new Uint8Array(body.buffer, body.byteOffset, body.byteLength).slice();
  return body instanceof ArrayBuffer ? body.slice(0) : body;
}

const number = () => crypto.getRandomValues(new Uint32Array(4)).join("-");
