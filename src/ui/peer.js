/* peer.js: the table of all peers (#/peers) and the details of one (#/peer/NAME). */
import { askJson, baseOf } from "./ask.js";
import { forget, invite, leave, weigh } from "./deeds.js";
import { charts } from "./chart.js";
import {
  ago,
  button,
  bytes,
  clock,
  el,
  facts,
  lasting,
  ms,
  number,
  optional,
  pace,
  percent,
  rate,
  show,
  state,
  table,
  to,
} from "./dom.js";
import { listen, nameOf } from "./store.js";
import { lacks } from "./verdict.js";

const RANKS = ["dead", "apart", "suspect", "alive"];
const cpu = (peer) => optional(peer.cpu_percent, (value) => `${value.toFixed(1)}%`);
const memory = (peer) => optional(peer.memory_bytes, bytes);
const disk = ({ disk_free_bytes: free, disk_size_bytes: size }) =>
  optional(free, () =>
    el(
      "span",
      { class: free < size / 10 ? "warn" : null },
      `${bytes(free)} (${percent(free, size)})`,
    ),
  );

/* The numeric columns: heading, cell, explanation, and whether the overview has it too. */
const FIGURES = [
  [
    "Share",
    (peer) => percent(peer.share, 1),
    "percentage of all keys that have a replica on this peer",
  ],
  ["Keys", (peer) => optional(peer.keys, number)],
  ["Data", (peer) => optional(peer.bytes, bytes)],
  ["Reads/s", (peer) => optional(peer.reads, rate), "client requests through this peer"],
  ["Writes/s", (peer) => optional(peer.writes, rate), "client requests through this peer"],
  [
    "Errors/s",
    (peer) => el("span", { class: peer.errors > 0 ? "bad" : null }, optional(peer.errors, rate)),
  ],
  ["p50", (peer) => pace(peer), "median latency", true],
  ["p99", (peer) => pace(peer, peer.p99_ms), "99th percentile of latency"],
  ["CPU", cpu, "of the Gossamer process; 100% is one core", true],
  ["Memory", memory, "resident memory of the Gossamer process", true],
  ["Free disk", disk, "on the file system of the data directory", true],
];

/* A table of peers, those with problems first. The overview's has fewer columns and at most `most` rows. */
export function peerTable(most = Infinity) {
  const isFull = most === Infinity,
    figures = FIGURES.filter(([, , , isBrief]) => isFull || isBrief),
    body = el("tbody");
  const row = (peer) =>
    el(
      "tr",
      {},
      el(
        "th",
        { scope: "row" },
        el("a", { href: to("peer", peer.name), "data-id": peer.id }, peer.name),
      ),
      el(
        "td",
        {},
        state(peer.state),
        peer.place && peer.place !== "active" ? `, ${peer.place}` : "",
      ),
      isFull && el("td", {}, peer.zone || "–"),
      figures.map(([, cell]) => el("td", { class: "number" }, cell(peer))),
    );
  const worstFirst = (a, b) =>
    RANKS.indexOf(a.state) - RANKS.indexOf(b.state) || b.errors - a.errors || 0;
  return {
    root: table(
      "Peers",
      [
        ["Peer"],
        ["State"],
        ...(isFull ? [["Zone"]] : []),
        ...figures.map(([text, , title]) => [text, true, title]),
      ],
      body,
    ),
    show: (peers) => show(body, peers.toSorted(worstFirst).slice(0, most).map(row)),
  };
}

function openAll(root) {
  const list = peerTable(),
    graphs = el("div", { class: "charts" });
  root.append(
    el(
      "div",
      { class: "title" },
      el("h1", {}, "Peers"),
      button("Add a peer …", invite),
    ),
    graphs,
    el("div", { class: "card" }, list.root),
  );
  return listen(({ peers }) => {
    show(graphs, charts());
    list.show(peers);
  });
}

/* What runs between this peer and each other one. */
function links(peer, { peers, flows }) {
  return peers
    .filter((other) => other !== peer)
    .map((other) => {
      const out = flows.find((flow) => flow.from === peer.id && flow.to === other.id),
        back = flows.find((flow) => flow.from === other.id && flow.to === peer.id);
      const sum = (kind) => (out?.[kind] ?? 0) + (back?.[kind] ?? 0);
      return el(
        "tr",
        {},
        el(
          "th",
          { scope: "row" },
          el("a", { href: to("thread", peer.name, other.name), "data-id": other.id }, other.name),
        ),
        el("td", {}, state(other.state)),
        el(
          "td",
          { class: "number" },
          ms(peer.trips.get(other.id) ?? (peer.self ? other.trip : null)),
        ),
        el("td", { class: "number" }, rate(sum("reads"))),
        el("td", { class: "number" }, rate(sum("writes"))),
        el("td", { class: "number" }, sum("moved") ? `${bytes(sum("moved"))}/s` : "–"),
        el("td", { class: "number" }, rate(sum("repairs"))),
      );
    });
}

function openOne(root, [name]) {
  const title = el("h1"),
    acts = el("div", { class: "row" }),
    about = el("p", { class: "lead" }),
    list = el("div"),
    graphs = el("div", { class: "charts" }),
    body = el("tbody");
  const heads = ["Peer", "State", "Round trip", "Reads/s", "Writes/s", "Transfer", "Repairs/s"];
  const events = el("ol", { class: "events" });
  root.append(
    el("div", { class: "title" }, title, acts),
    about,
    list,
    graphs,
    el(
      "section",
      { class: "card" },
      el("h2", {}, "Traffic with other peers"),
      table(
        "Other peers",
        heads.map((head, at) => [head, at > 1]),
        body,
      ),
    ),
    el("section", { class: "card" }, el("h2", {}, "Recent events"), events),
  );
  let asked = false;
  const end = listen((store) => {
    const peer = store.peers.find((one) => one.name === name);
    if (!peer) return show(title, `There is no peer named ${name}`);
    show(title, name, " ", el("small", {}, state(peer.state)));
    about.textContent =
      peer.state === "dead"
        ? `This peer has been unreachable for ${ago(peer.since).replace(" ago", "")}. Restart it with its existing data directory.${lacks(peer)}`
        : `This peer stores replicas of ${percent(peer.share, 1)} of all keys${peer.place && peer.place !== "active" ? `, and is ${peer.place}` : ""}.`;
    show(
      acts,
      button("Change weight …", () => weigh(peer), { "data-id": "weigh" }),
      peer.state === "dead"
        ? button("Remove peer …", () => forget(peer), { "data-id": "forget" })
        : button("Decommission …", () => leave(peer), { "data-id": "leave" }),
    );
    show(
      list,
      facts([
        ["CPU", cpu(peer)],
        ["Memory", memory(peer)],
        ["Free disk", disk(peer)],
        ["Keys", optional(peer.keys, number)],
        ["Data", optional(peer.bytes, bytes)],
        ["Zone", peer.zone],
        ["Host", peer.host],
        ["Weight", peer.weight],
        ["Address", peer.http],
        ["Keys with conflicts", peer.conflicts ? number(peer.conflicts) : null],
        ["Replication lag", peer.lag_s ? lasting(peer.lag_s) : null],
      ]),
    );
    show(graphs, charts([peer]));
    show(body, links(peer, store));
    if (asked || peer.state === "dead" || baseOf(name) === undefined) return;
    asked = true;
    askJson("/v1/events", { at: baseOf(name) }).then(
      (answer) => show(events, answer.events.slice(-30).reverse().map(showEvent)),
      (error) => {
        asked = error.status < 500;
        show(events, el("li", { class: "soft" }, error.message));
      },
    );
  });
  return end;
}

/* Events name peers by the first half of an id. */
export function showEvent(event) {
  const text = event.text.replace(/\b[0-9a-f]{16}\b/g, nameOf),
    tone = { error: "bad", warn: "warn" }[event.level];
  return el(
    "li",
    {},
    el("time", { datetime: event.at }, clock(event.at)),
    el("span", { class: tone }, `${tone ? "! " : ""}${text}`),
  );
}

export const open = (root, parts, view) => (view === "peers" ? openAll : openOne)(root, parts);
