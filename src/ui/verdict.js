/* verdict.js: from numbers to sentences: whether the data is safe, what happens, what to do. Nothing in
 * here draws or asks, so that tests can hold it to what it says. */
import { bytes, lasting, many, named, percent, word } from "./dom.js";

const copies = (count) => (count === 1 ? "one replica" : `${word(count)} replicas`);
const rest = (names) =>
  names.length ? ` until ${named(names)} ${names.length === 1 ? "is" : "are"} back` : "";

/* The bar: keys by live copies. */
export function barOf({ keys: all, replicas, members }) {
  const wanted = Math.min(replicas, Math.max(1, members.active + members.joining));
  const fewer = wanted > 3 ? `2 to ${wanted - 1} replicas` : "2 replicas";
  const parts = [["full", all.full, "all replicas"]];
  if (wanted > 2) parts.push(["fewer", all.fewer, fewer]);
  if (wanted > 1) parts.push(["single", all.single, "1 replica"]);
  parts.push(["none", all.none, "unavailable"]);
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
      "The network is partitioned.",
      `${named(groups[0])} cannot reach ${named(groups.slice(1).flat())}.`,
    ];
  if (cluster.parted && away.length)
    return [
      "bad",
      "Half or more of the peers are unreachable.",
      `${named(away)} ${away.length === 1 ? "is" : "are"} not responding.`,
    ];
  if (!cluster.ready && !cluster.partitions.unavailable)
    return ["warn", "This peer is not ready yet.", "The other peers serve all keys."];
  const failing = (cluster.outages ?? []).map((one) => {
    const unreadable = percent(one.unreadable + (one.unrepairable ?? 0), one.partitions);
    const reads = one.unrepairable ? `up to ${unreadable}` : unreadable;
    const writes = percent(one.unwritable, one.partitions);
    return `${one.namespace}: ${reads} of the reads and ${writes} of the writes fail${rest(away)}.`;
  });
  if (failing.length)
    return ["bad", "Some of your data is unavailable.", failing.slice(0, 3).join(" ")];
  if (count("none"))
    return [
      "bad",
      "Some of your data is unavailable.",
      `${share("none")} of the keys cannot be read or written${rest(away)}.`,
    ];
  if (count("single"))
    return [
      "bad",
      "Your data is at risk.",
      `${share("single")} of the keys have only one replica${rest(away)}.`,
    ];
  if (!bar.total) return ["good", "Ready for your data.", "No keys are stored yet."];
  if (bar.wanted === 1 && cluster.replicas > 1)
    return [
      "warn",
      "Your data is on one machine.",
      "Add two more peers to give every key three replicas.",
    ];
  if (cluster.warnings?.some(({ code }) => code.startsWith("backup-")))
    return ["warn", "Your backups are not working.", "Replicas protect only against the loss of machines."];
  const full = cluster.warnings?.some(({ code }) => code === "disk-full") ? " or one on a full disk" : "";
  if (count("fewer"))
    return [
      "good",
      "Your data is safe.",
      `${share("fewer")} of the keys have a missing replica${full}${rest(away)}.`,
    ];
  return [
    "good",
    "Your data is safe.",
    `Every key has ${copies(bar.wanted)}, or the number set for its namespace.`,
  ];
}

const WORK = {
  join: (job) => `${job.peer} is joining and receiving its share of the data`,
  leave: (job) => `${job.peer} is handing over its data and leaving`,
  weigh: (job) => `${job.peer} is rebalancing after a weight change`,
  replicas: (job) => `${job.peer} is changing the number of replicas`,
  inherit: (job) => `${job.peer} is taking over data from ${job.of}`,
  refill: (job) => `${job.peer} is recovering its missing data`,
  "hand-off": (job) => `${job.peer} is handing off data that belongs to other peers`,
  move: (job) => `${job.prefix} is moving to another placement`,
  delete: (job) => `${job.peer} is deleting keys under ${job.prefix}`,
};

/* A job in words: what, how far, how long. */
export function work(job) {
  const amount = job.unit === "bytes" ? bytes : (count) => many(count, "key");
  const facts = [job.total ? `${amount(job.done)} of ${amount(job.total)}` : amount(job.done)];
  if (job.state === "paused") facts.push("paused");
  else if (job.rate) facts.push(`${amount(job.rate)} per second`);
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
    return `${many(groups.flat().length, "peer")} are running. The bar shows the replicas that ${named(groups[0])} can reach.`;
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
  else if (!tasks) facts.push("No action is needed.");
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
  peer.hints ? ` It then receives the ${many(peer.hints, "write")} that it missed.` : "";
