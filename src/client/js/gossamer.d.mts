/** The type of the values that a Store returns: bytes with `binary: true`, otherwise strings. */
export type Value<Binary extends boolean> = Binary extends true ? Uint8Array : string;

/** A value that can be stored. Strings are stored as UTF-8. */
export type Storable = string | ArrayBuffer | ArrayBufferView | Blob;

export interface StoreOptions<Binary extends boolean = false> {
  /**
   * A list or comma-separated string of URLs, host:port pairs or local ports. The default is the origin of the page,
   * or 127.0.0.1:7480 outside a browser.
   */
  peers?: string | number | readonly (string | number)[];
  /** Combines concurrent values into one. Without it, reads return the newest. */
  merge?: (values: Value<Binary>[]) => Value<Binary>;
  /** An API token. */
  token?: string;
  /**
   * Node only: the PEM text of the certificate authorities to trust in place of the default ones. With it, peers
   * given without a scheme use HTTPS.
   */
  ca?: string | Uint8Array;
  /** How many milliseconds to keep retrying a request. The default is 10,000. */
  patience?: number;
  /** A session token; see Store.session. */
  seen?: string;
  /** Return values as Uint8Array in place of strings. Without it, reading a value that is not UTF-8 throws. */
  binary?: Binary;
}

export interface WriteOptions {
  /** How long until the value expires, such as "30m". */
  ttl?: string;
}

/** A request failed. */
export class GossamerError extends Error {
  constructor(status: number, problem: { type?: string; detail?: string; outcome?: string }, before?: string);
  /** The HTTP status, or 0 if no peer responded. */
  status: number;
  /** The error's slug, such as "quorum-timeout". */
  kind: string;
  /** For a write: whether any attempt was stored. */
  outcome: "not-stored" | "stored-partial" | "unknown";
}

/** A client for the keys of one namespace. It fails over between peers and retries by itself. */
export class Store<Binary extends boolean = false> {
  constructor(namespace: string, options?: StoreOptions<Binary>);
  namespace: string;
  merge: StoreOptions<Binary>["merge"];
  patience: number;
  binary: Binary;
  /** The latest session token, or "" without a session. */
  seen: string;

  /**
   * Returns a client with read-your-writes and monotonic reads across all peers. To continue the session in another
   * program, pass that client's `seen` to session() there.
   */
  session(seen?: string): Store<Binary>;
  /** Returns the value, or null if the key does not exist. */
  get(key: string): Promise<Value<Binary> | null>;
  /** Stores a value, replacing any existing one. */
  put(key: string, value: Storable, options?: WriteOptions): Promise<void>;
  /** Stores a value if the key does not exist, and returns whether it did. Of concurrent calls, at most one does. */
  create(key: string, value: Storable, options?: WriteOptions): Promise<boolean>;
  /**
   * Atomically replaces the value by update(value), and returns the new value. If another client changes the key first,
   * `update` is called again. The key keeps its stored headers, and its expiry unless `ttl` is given ("none" removes
   * it). Of concurrent values, `update` receives what get() returns, and without `merge` the others stay.
   */
  change<New extends Storable>(
    key: string,
    update: (value: Value<Binary> | null) => New | Promise<New>,
    options?: WriteOptions,
  ): Promise<New>;
  /** Deletes a key. It is not an error if the key does not exist. */
  delete(key: string): Promise<void>;
  /** Adds to a counter exactly once, and returns the value that this addition produced. The default amount is 1.
   * Throws a RangeError after adding if the value exceeds 2^53. */
  add(key: string, amount?: number): Promise<number>;
  /** Yields [key, value] for each key with `prefix`, in order. The value of a CRDT is its JSON. */
  items(prefix?: string): AsyncGenerator<[string, Value<Binary>], void>;
  /**
   * Yields [key, value] for each existing key with `prefix` and then for each change, until `signal` is aborted. The
   * value is null for a deleted key. Apply the pairs to a Map to keep a local copy.
   */
  watch(prefix?: string, options?: { signal?: AbortSignal }): AsyncGenerator<[string, Value<Binary> | null], void>;
}
