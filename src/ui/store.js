/* store.js: what the page knows of the cluster, asked every second or two while somebody looks, and what
 * it was in the last hour. Views read `store` and are told when it is new. */
import { askJson, moveBack, remember, served } from "./ask.js";
import { byName, keyOf, released } from "./dom.js";

const BUSY_MS = 1000,
  CALM_MS = 2000,
  KEEP_MS = 15 * 60e3,
  FRAME_MS = 5000,
  MEMBERS_MS = 10e3;

export const store = {
  cluster: null,
  peers: [],
  doubts: [],
  flows: [],
  conflicts: { total: 0, keys: [] },
  hot: [],
  jobs: [],
  groups: null,
  error: null,
  at: 0,
};
const listeners = new Set(),
  frames = [];
let members = [],
  ring = null,
  version = "",
  askedAt = 0,
  viewing = null;

export function listen(listener) {
  listeners.add(listener);
  if (store.cluster) listener(store);
  return () => listeners.delete(listener);
}
/* Once there is an answer: who the members are, and where. */
export const known = () =>
  store.cluster
    ? Promise.resolve()
    : new Promise((done) => {
        const end = listen(() => {
          end();
          done();
        });
      });
/* Has a view that could not be shown, because nobody answered, look again when somebody does. */
export function again(root, error, act) {
  const begun = Date.now();
  if (error.status && error.status < 500) return;
  const end = listen(({ at }) => {
    if (at <= begun) return;
    end();
    if (root.isConnected) act();
  });
}
/* Views hear of the cluster once it is known; the frame, which is the first, of errors before that too. */
const tell = () => {
  for (const listener of [...listeners].slice(0, store.cluster ? undefined : 1)) listener(store);
};

/* --- the last hour: samples of 10 s for each peer, as GET /v1/mesh has them */

const past = { sample_s: 10, last: 0, series: new Map(), flows: [], views: [], isAsked: false };
const SERIES = ["reads", "writes", "errors", "p50_ms", "p99_ms"];

function keepPast(mesh) {
  const { history } = mesh;
  past.sample_s = mesh.sample_s;
  if (!history?.count) return false;
  const ids = mesh.peers.map((peer) => peer.id),
    end = history.from + history.count;
  history.peers.forEach((given, place) => {
    const series = past.series.get(ids[place]) ?? new Map();
    for (let i = 0; given && i < history.count; i++)
      series.set(
        history.from + i,
        SERIES.map((name) => given[name]?.[i] ?? (name.startsWith("p") ? null : 0)),
      );
    for (const sample of series.keys()) {
      if (sample >= end - 360) break;
      series.delete(sample);
    }
    past.series.set(ids[place], series);
  });
  past.flows.push(
    ...history.flows.map(([at, from, to, moved, repairs]) => ({
      at,
      from: ids[from],
      to: ids[to],
      moved,
      repairs,
    })),
  );
  past.views.push(
    ...history.views.map(([at, by, of, state, accuser]) => ({
      at,
      by: ids[by],
      of: ids[of],
      state,
      accuser: ids[accuser],
    })),
  );
  while (past.flows[0]?.at < end - 360) past.flows.shift();
  past.last = end - 1;
  return history.more;
}

/* Numbers of one peer, oldest first; null where it did not answer. `column` is a place in SERIES. */
export function seriesOf(id, name, count = 90) {
  const series = past.series.get(id),
    column = SERIES.indexOf(name);
  return Array.from(
    { length: count },
    (_, i) => series?.get(past.last - count + 1 + i)?.[column] ?? null,
  );
}

/* The start time of the sample that is `back` samples before the newest one. */
export const timeOfSample = (back) =>
  (past.last ? past.last * past.sample_s * 1000 : Date.now()) - back * past.sample_s * 1000;

/* Times of peers that had no request in the last moments: what was seen within half a minute. */
const times = new Map();
function timesOf(peer) {
  const now = Date.now();
  if (typeof peer.p50_ms === "number")
    times.set(peer.id, { at: now, p50_ms: peer.p50_ms, p99_ms: peer.p99_ms });
  const { at = 0, ...seen } = times.get(peer.id) ?? {},
    last = (name) => seriesOf(peer.id, name, 3).findLast((time) => time !== null) ?? null;
  return now - at < 3000 * past.sample_s
    ? seen
    : { p50_ms: last("p50_ms"), p99_ms: last("p99_ms") };
}

/* Whether some peer was not seen alive, for each of the last samples. */
export function troubleAt(count) {
  const ill = Array(count).fill(false),
    first = past.last - count + 1,
    open = new Map();
  const mark = (from, until) => {
    for (let i = Math.max(0, from - first); i < Math.min(count, until - first); i++) ill[i] = true;
  };
  for (const view of past.views) {
    const pair = `${view.by} ${view.of}`;
    if (view.state !== "alive") {
      if (!open.has(pair)) open.set(pair, view.at);
    } else if (open.has(pair)) {
      mark(open.get(pair), view.at + 1);
      open.delete(pair);
    }
  }
  for (const from of open.values()) mark(from, past.last + 1);
  return ill;
}

/* The mesh as it was at a time: what this page saw itself, else what the peers remember. */
export function frameAt(time) {
  const seen = frames.findLast((frame) => frame.at <= time && frame.at > time - 2 * FRAME_MS);
  if (seen) return seen;
  const sample = Math.floor(time / 1000 / past.sample_s),
    views = new Map();
  for (const view of past.views) if (view.at <= sample) views.set(`${view.by} ${view.of}`, view);
  const doubts = [...views.values()].filter((view) => view.state !== "alive");
  const peers = store.peers.map((peer) => {
    const found = past.series.get(peer.id)?.get(sample),
      [reads, writes, errors, p50_ms, p99_ms] = found ?? [0, 0, 0, null, null];
    const doubt =
      doubts.find((view) => view.of === peer.id && view.state === "dead") ??
      doubts.find((view) => view.of === peer.id);
    return {
      ...peer,
      reads,
      writes,
      errors,
      p50_ms,
      p99_ms,
      answered: Boolean(found),
      state: doubt?.state ?? (found ? "alive" : "dead"),
    };
  });
  const flows = past.flows
    .filter((flow) => flow.at === sample)
    .map((flow) => ({
      ...flow,
      reads: 0,
      writes: 0,
      moved: flow.moved / past.sample_s,
      repairs: flow.repairs / past.sample_s,
    }));
  return { at: time, peers, doubts, flows, groups: null };
}

/* --- what is now */

/* Members and shares change seldom; the digest and the version of the ring tell when. */
async function askMembers(cluster) {
  const seen = `${cluster.digest} ${cluster.ring_version} ${served()}`;
  if (seen === version && performance.now() - askedAt < MEMBERS_MS) return;
  [members, ring] = await Promise.all([
    askJson("/v1/members").then((answer) => answer.members),
    ring && version.split(" ")[1] === cluster.ring_version ? ring : askJson("/v1/ring"),
  ]);
  members = members.filter((member) => member.state !== "left");
  version = seen;
  askedAt = performance.now();
  remember(members);
}

export async function askSpaces(withInternal = false) {
  const { namespaces } = await askJson(`/v1/namespaces${store.cluster ? "?sizes=true" : ""}`);
  return { namespaces: namespaces.filter(({ namespace }) => withInternal || !/^(_|gossamer-backup$)/.test(namespace)) };
}
async function askMesh() {
  const mesh = await askJson(`/v1/mesh?since=${past.last}`);
  for (let page = mesh; keepPast(page);) page = await askJson(`/v1/mesh?since=${past.last}`);
  return mesh;
}

/* When a peer reaches half of the others or less, nobody in there can tell a cut from dead machines. This
 * page can: it asks the silent ones itself. */
async function findGroups(cluster, peers) {
  const silent = peers.filter((peer) => peer.state === "dead" && peer.http);
  if (!cluster.parted || !silent.length) return null;
  const living = (
    await Promise.all(
      silent.map(async (peer) => {
        const base = `${location.protocol}//${peer.http}`;
        const views = await askJson("/v1/members", { at: base, patience: 1000 }).catch(() => null);
        return (
          views && {
            peer,
            sees: new Set(
              views.members
                .filter((member) => member.state === "alive")
                .map((member) => member.name),
            ),
          }
        );
      }),
    )
  ).filter(Boolean);
  if (!living.length) return null;
  const groups = [peers.filter((peer) => peer.state === "alive").map((peer) => peer.name)];
  for (const { peer, sees } of living)
    if (!groups.flat().includes(peer.name))
      groups.push(
        peers
          .map((other) => other.name)
          .filter((name) => sees.has(name) && !groups.flat().includes(name)),
      );
  const beyond = groups.slice(1).flat();
  for (const peer of peers) if (beyond.includes(peer.name)) peer.state = "apart";
  return groups;
}

function join(mesh) {
  const known = new Map(members.map((member) => [member.id.slice(0, 16), member]));
  const shares = new Map(ring.peers.map((peer) => [peer.id, peer.share])),
    ids = mesh.peers.map((peer) => peer.id);
  const mine = mesh.peers.find((peer) => known.get(peer.id)?.self);
  store.peers = mesh.peers
    .filter((peer) => peer.state !== "left")
    .map((peer) => {
      const { place, http, since, self, weight, hints, lag_s, tags, host } =
        known.get(peer.id) ?? {};
      const trip = mine?.rtt_ms?.[ids.indexOf(peer.id)] ?? null;
      const trips = new Map(ids.map((id, at) => [id, peer.rtt_ms?.[at] ?? null]));
      return {
        ...peer,
        ...(peer.answered && timesOf(peer)),
        place,
        http,
        since,
        self,
        weight,
        hints,
        lag_s,
        tags,
        host,
        trip,
        trips,
        share: shares.get(peer.id) ?? 0,
      };
    })
    /* A lookup by name finds the first one, which must not be a peer that was replaced. */
    .sort((a, b) => byName(a, b) || (a.state === "dead") - (b.state === "dead"));
  store.doubts = mesh.doubts.map((doubt) => ({
    by: ids[doubt.by],
    of: ids[doubt.of],
    accuser: ids[doubt.accuser],
    state: doubt.state,
  }));
  store.flows = mesh.flows.map((flow) => ({ ...flow, from: ids[flow.from], to: ids[flow.to] }));
  const named = (keys) => keys.map((one) => ({ ...one, key: keyOf(one) }));
  store.conflicts = { ...mesh.conflicts, keys: named(mesh.conflicts.keys) };
  store.hot = named(mesh.hot);
}

async function look(signal) {
  const [cluster, { jobs: all }] = await Promise.all([askJson("/v1/cluster"), askJson("/v1/jobs")]);
  const jobs = all.filter((job) => !/done|failed|cancelled/.test(job.state)); // a deletion that ended
  if (signal?.aborted) return;
  await askMembers(cluster);
  if (signal?.aborted) return;
  join(await askMesh());
  for (const job of jobs) {
    const peer = store.peers.find((one) => one.name === job.peer);
    if (peer && job.kind === "join" && job.total)
      peer.filled = (job.done / job.total) * Math.min(1, cluster.replicas / store.peers.length);
  }
  store.groups = await findGroups(cluster, store.peers);
  Object.assign(store, { cluster, jobs, at: Date.now(), error: null });
  if (!(store.at - frames.at(-1)?.at < FRAME_MS)) {
    const { at, peers, doubts, flows, groups } = store;
    frames.push({ at, peers, doubts, flows, groups });
    while (frames[0].at < at - KEEP_MS) frames.shift();
  }
}

async function watch(signal) {
  while (!signal.aborted) {
    moveBack();
    try {
      await look(signal);
    } catch (error) {
      store.error = error.message;
    }
    await released();
    if (signal.aborted) return;
    tell();
    const isBusy =
      store.error || store.jobs.length || store.peers.some((peer) => peer.state !== "alive");
    await new Promise((done) => setTimeout(done, isBusy ? BUSY_MS : CALM_MS));
  }
}

/* Asks at once, after something was changed. */
export async function refresh() {
  await look().catch(() => null);
  tell();
}

/* Begins when somebody looks, ends when nobody does: a hidden page asks nothing. */
export function start() {
  viewing?.abort();
  viewing = new AbortController();
  if (!document.hidden) watch(viewing.signal);
}
export const idOf = (name) => store.peers.find((peer) => peer.name === name)?.id;
export const nameOf = (id) => store.peers.find((peer) => peer.id === id)?.name ?? id;
