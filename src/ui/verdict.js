/* verdict.js: from numbers to sentences: whether the data is safe, what happens, what to do. Nothing in
 * here draws or asks, so that tests can hold it to what it says. */
import { bytes, lasting, many, named, number, percent, word } from "./dom.js";

const copies = (count) => (count === 1 ? "one copy" : `${word(count)} copies`);
const rest = (names) =>
  names.length ? ` until ${named(names)} ${names.length === 1 ? "is" : "are"} back` : "";

/* The bar: keys by live copies. An older peer reports partitions instead. */
export function barOf({ keys, replicas, partitions, members }) {
  const wanted = Math.min(replicas, Math.max(1, members.active + members.joining));
  const fewer = wanted > 3 ? `2 to ${wanted - 1} copies` : "2 copies";
  const all = keys ?? {
    total: partitions.total,
    none: 0,
    single: partitions.unavailable,
    fewer: Math.max(0, partitions.under_replicated - partitions.unavailable),
    full: partitions.total - Math.max(partitions.under_replicated, partitions.unavailable),
  };
  const parts = [["full", all.full, many(wanted, "copy", "copies")]];
  if (wanted > 2) parts.push(["fewer", all.fewer, fewer]);
  if (wanted > 1) parts.push(["single", all.single, "1 copy"]);
  parts.push(["none", all.none, "out of reach"]);
  return {
    total: all.total,
    wanted,
    parts: parts.map(([kind, count, text]) => ({
      kind,
      count,
      text,
      share: percent(count, all.total),
    })),
  };
}

/* The sentence: [tone, what counts, what is behind it]. */
export function sentence({ cluster, peers, groups }) {
  const bar = barOf(cluster),
    count = (kind) => bar.parts.find((part) => part.kind === kind)?.count ?? 0;
  const away = peers.filter((peer) => peer.state === "dead").map((peer) => peer.name);
  const share = (kind) => percent(count(kind), bar.total);
  if (groups)
    return [
      "bad",
      "The network is cut.",
      `${named(groups[0])} ${groups[0].length === 1 ? "does" : "do"} not reach ${named(groups.slice(1).flat())}.`,
    ];
  if (cluster.parted && away.length)
    return [
      "bad",
      "Most peers are silent.",
      `${named(away)} ${away.length === 1 ? "does" : "do"} not answer. What they hold is on their disks.`,
    ];
  if (!cluster.ready && !cluster.partitions.unavailable)
    return ["warn", "This peer is getting ready.", "The others serve every key."];
  const failing = (cluster.outages ?? []).map((one) => {
    const [reads, writes] = [one.unreadable, one.unwritable].map((n) => percent(n, one.partitions));
    return `${one.namespace}: ${reads} of the reads and ${writes} of the writes fail${rest(away)}.`;
  });
  if (failing.length)
    return ["bad", "Some of your data is out of reach.", failing.slice(0, 3).join(" ")];
  if (count("none"))
    return [
      "bad",
      "Some of your data is out of reach.",
      `${share("none")} of the keys can be neither read nor written${rest(away)}.`,
    ];
  if (count("single"))
    return [
      "bad",
      "Your data hangs by a thread.",
      `${share("single")} of the keys have one copy left${rest(away)}.`,
    ];
  if (!bar.total) return ["good", "Ready for your data.", "No key is stored yet."];
  if (bar.wanted === 1 && cluster.replicas > 1)
    return ["warn", "Your data is on one machine.", "With two more, every key gets three copies."];
  if (count("fewer"))
    return [
      "good",
      "Your data is safe.",
      `${share("fewer")} of the keys have two copies${rest(away)}.`,
    ];
  return ["good", "Your data is safe.", `Every key has its ${copies(bar.wanted)}.`];
}

const WORK = {
  join: (job) => `${job.peer} joins and takes its share`,
  leave: (job) => `${job.peer} hands its data over and leaves`,
  weigh: (job) => `${job.peer} takes a new share`,
  inherit: (job) => `${job.peer} takes over from ${job.of}`,
  refill: (job) => `${job.peer} gets back what it lacks`,
  "hand-off": (job) => `${job.peer} hands over what belongs to others`,
  delete: (job) => `${job.peer} deletes keys of ${job.prefix}`,
};

/* A job in words: what, how far, how long. */
export function work(job) {
  const amount = job.unit === "bytes" ? bytes : (count) => many(count, "key");
  const facts = [job.total ? `${amount(job.done)} of ${amount(job.total)}` : amount(job.done)];
  if (job.state === "paused") facts.push("paused");
  else if (job.rate) facts.push(`${amount(job.rate)} a second`);
  if (job.eta_s !== null && job.state === "running") facts.push(`${lasting(job.eta_s)} left`);
  return {
    text: WORK[job.kind]?.(job) ?? job.id,
    facts: facts.join(" · "),
    part: job.total ? job.done / job.total : null,
  };
}

/* Who is there and what happens, in one line below the sentence. */
export function lead({ cluster, peers, jobs, groups }, tasks) {
  if (groups)
    return `Nothing is lost: ${many(groups.flat().length, "peer")} run. The bar shows what ${named(groups[0])} ${groups[0].length === 1 ? "reaches" : "reach"}.`;
  const alive = peers.filter((peer) => peer.state === "alive").length,
    { total } = cluster.keys ?? {};
  const facts = [`${!total ? "" : `${many(total, "key")} on `}${many(alive, "peer")}.`];
  const longest = jobs
    .filter((job) => job.state === "running")
    .sort((a, b) => (b.eta_s ?? 0) - (a.eta_s ?? 0))[0];
  if (longest)
    facts.push(
      `${work(longest).text}${longest.eta_s === null ? "" : `: ${lasting(longest.eta_s)} left`}.`,
    );
  else if (!tasks) facts.push("Nothing has to be done.");
  return facts.join(" ");
}

/* Warnings of the peer that the page tells in its own words, or by a button. */
const TOLD = [
  "network-partition",
  "members-dead",
  "members-suspect",
  "partitions-unavailable",
  "too-few-peers",
];
export const warnings = ({ cluster }) =>
  cluster.warnings.filter((warning) => !TOLD.includes(warning.code));
export const wants = ({ cluster }, code) =>
  cluster.warnings.some((warning) => warning.code === code);
export const lacks = (peer) =>
  peer.hints ? ` It lacks ${number(peer.hints)} writes, which it gets then.` : "";
