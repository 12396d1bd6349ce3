/* home.js: the first sight: whether the data is safe, what happens now, what to do, and the mesh. */
import { askJson } from "./ask.js";
import { askCertificates, certificateAlerts } from "./certificates.js";
import { charts } from "./chart.js";
import { cancel, canPause, forget, invite, mend, pause, resume } from "./deeds.js";
import { ago, el, many, named, number, released, short, show, to, toKey } from "./dom.js";
import { makeMesh } from "./mesh.js";
import { peerTable } from "./peer.js";
import { makeReplay } from "./replay.js";
import { outputOf, poll, stateOf } from "./services.js";
import { listen } from "./store.js";
import { backupAge } from "./backups.js";
import { barOf, lacks, lead, sentence, wants, warnings, work } from "./verdict.js";

const CONFLICTS_SHOWN = 3,
  CRITICAL_SHOWN = 3,
  PEERS_SHOWN = 8;
const button = (text, act, id) => el("button", { type: "button", click: act, "data-id": id }, text);
const link = (text, href, id) => el("a", { class: "button", href, "data-id": id }, text);

/* One line of "Now": what it is, more about it, what can be done. */
const task = (tone, text, note, ...acts) =>
  el(
    "li",
    { class: `task ${tone}` },
    el("div", {}, el("p", {}, text), note ? el("small", {}, note) : null),
    acts,
  );

function jobs({ jobs: all }) {
  return all.map((job) => {
    const { text, facts, part } = work(job),
      item = task(
        "move",
        text,
        facts,
        job.state === "paused"
          ? button("Resume", () => resume(job), `on ${job.id}`)
          : canPause(job) && button("Pause", () => pause(job), `pause ${job.id}`),
        job.kind === "delete" && button("Stop", () => cancel(job), `end ${job.id}`),
      );
    item.firstChild.append(el("progress", { max: 1, value: part, "aria-label": text }));
    return item;
  });
}

/* Whether the silent are dead or cut off only this page can tell, and not always. */
function silent({ peers, groups, cluster }) {
  const dead = peers.filter((peer) => peer.state === "dead");
  const lost = dead.map((peer) =>
    task(
      "bad",
      `${peer.name} has been unreachable for ${ago(peer.since).replace(" ago", "")}`,
      `Restart it with its existing data directory.${lacks(peer)}`,
      !cluster.parted && button("Remove peer …", () => forget(peer), `forget ${peer.id}`),
    ),
  );
  if (!cluster.parted) return lost;
  const [text, note] = groups
    ? [
        "Repair the network. The peers then reconnect automatically.",
        "Each side serves the keys for which it has a majority of the replicas. Do not remove any peer.",
      ]
    : [
        `Check ${named(dead.map((peer) => peer.name))}, and restart any that are not running.`,
        "If they are running, a network partition separates them from this peer.",
      ];
  return [task("bad", text, note), ...(groups ? lost : [])];
}

const doubted = ({ peers }) =>
  peers
    .filter((peer) => peer.state === "suspect")
    .map((peer) =>
      task(
        "warn",
        `${peer.name} may be down`,
        "The other peers are probing it. This takes a few seconds.",
      ),
    );

function conflicts({ conflicts: { total, keys } }) {
  if (!total) return [];
  const items = keys
    .slice(0, CONFLICTS_SHOWN)
    .map(({ ns, key, since }) =>
      task(
        "warn",
        `${short(`${ns}/${key}`)} has conflicting values`,
        `They were written concurrently${since ? ` ${ago(since)}` : ""}.`,
        link("Resolve", toKey(ns, key), `choose ${ns}/${key}`),
      ),
    );
  if (total > items.length)
    items.push(
      task(
        "warn",
        `${items.length ? `${number(total - items.length)} more` : many(total, "key")} with conflicting values`,
        null,
        link("View", to("conflicts"), "conflicts"),
      ),
    );
  return items;
}

/* Service instances whose health checks fail, those of services without any available instance first. */
function critical(services) {
  const all = services
    .toSorted((a, b) => a.healthy - b.healthy)
    .flatMap(({ name, healthy, instances }) =>
      instances
        .filter((instance) => stateOf(instance) === "critical")
        .map((instance) => [
          `Instance ${instance.id} of service ${name} is critical`,
          [`${healthy} of ${instances.length} available`, ...outputOf(instance)]
            .join(" · ")
            .slice(0, 200),
        ]),
    );
  const rest = all.splice(CRITICAL_SHOWN).length;
  if (rest) all.push([many(rest, "more instance is critical", "more instances are critical")]);
  return all.map(([text, note], at) =>
    task("bad", text, note, link("View", to("services"), `critical ${at}`)),
  );
}

const certificateTasks = (certificates) =>
  certificateAlerts(certificates).map(([tone, text, note], at) =>
    task(tone, text, note, link("View", to("services"), `certificate ${at}`)),
  );

function tasks(store, services, certificates) {
  const said = warnings(store).map((warning) =>
    task(
      "warn",
      warning.text[0].toUpperCase() + warning.text.slice(1),
      warning.next,
      warning.code === "blocked" && button("Unblock", mend, "mend"),
    ),
  );
  const few = wants(store, "too-few-peers")
    ? [
        task(
          "warn",
          "The cluster has fewer peers than replicas",
          `Keys should have ${many(store.cluster.replicas, "replica")}. Add a peer to give every key one more.`,
          button("Add a peer", invite, "invite"),
        ),
      ]
    : [];
  const first =
    store.cluster.keys?.total === 0
      ? [
          task(
            "calm",
            "Store the first value",
            "Create a key here, or run: gossamer set app/greeting hello",
            link("New key", to("keys", ""), "first"),
          ),
        ]
      : [];
  return [
    ...silent(store),
    ...doubted(store),
    ...critical(services),
    ...certificateTasks(certificates),
    ...first,
    ...few,
    ...said,
    ...conflicts(store),
    ...jobs(store),
  ];
}

function showBar(bar, keys) {
  const { parts, total } = barOf(keys);
  bar.hidden = total === 0;
  show(
    bar.firstChild,
    parts
      .filter((part) => part.count)
      .map((part) => {
        const piece = el("i", { class: part.kind });
        piece.style.flexGrow = part.count;
        return piece;
      }),
  );
  show(
    bar.lastChild,
    parts.map((part) =>
      el("li", { class: part.count ? part.kind : "nothing" }, `${part.text}: ${part.share}`),
    ),
  );
}

export function open(root) {
  const title = el("h1", { "aria-live": "polite" }),
    about = el("p", { class: "lead" });
  const bar = el(
    "figure",
    { class: "copies", "aria-label": "Keys by number of reachable replicas" },
    el("div", { "aria-hidden": "true" }),
    el("ul"),
  );
  const now = el("ul", { class: "tasks" }),
    mesh = makeMesh(),
    replay = makeReplay(),
    peers = peerTable(PEERS_SHOWN),
    allPeers = el("a", { href: to("peers") }),
    graphs = el("div", { class: "charts" });
  const legend = el(
    "ul",
    { class: "legend" },
    [
      ["read", "reads"],
      ["write", "writes"],
      ["move", "data transfer"],
      ["mend", "repairs"],
    ].map(([kind, text]) => el("li", { class: kind }, text)),
    el("li", {}, "ring: share of all keys"),
  );
  root.append(
    title,
    about,
    bar,
    el(
      "div",
      { class: "two" },
      el(
        "section",
        { class: "card", "aria-label": "Traffic between peers" },
        mesh.root,
        replay.root,
        legend,
      ),
      el(
        "div",
        { class: "stack" },
        el("section", { class: "card" }, el("h2", {}, "Alerts and activity"), now),
        el(
          "section",
          { class: "card" },
          el("div", { class: "title" }, el("h2", {}, "Peers"), allPeers),
          peers.root,
        ),
      ),
    ),
    graphs,
  );
  let latest = null,
    services = [],
    certificates = [];
  function showTasks() {
    const todo = tasks(latest, services, certificates);
    const { backup } = latest.cluster;
    about.textContent = `${lead(latest, todo.length)}${backup?.verified || backup?.daily ? ` ${backupAge(backup)}` : ""}`;
    show(now, todo.length ? todo : task("calm", "No alerts, and no data is being moved.", null));
  }
  replay.onchange = (frame) => mesh.show(frame ?? latest);
  const end = listen((store) => {
    latest = store;
    const [tone, claim, more] = sentence(store),
      text = `${claim} ${more}`;
    if (title.textContent !== text) show(title, el("b", { class: tone }, claim), ` ${more}`);
    showTasks();
    showBar(bar, store.cluster);
    peers.show(store.peers);
    allPeers.textContent =
      store.peers.length > PEERS_SHOWN ? `All ${store.peers.length} peers` : "Details";
    show(graphs, charts());
    replay.show(store);
    if (!replay.isPast()) mesh.show(store);
  });
  const stop = poll(async () => {
    /* After a failed request the last known state stays. */
    ({ services } = await askJson("/v1/services").catch(() => ({ services })));
    certificates = await askCertificates(certificates);
    await released();
    if (latest) showTasks();
  });
  return () => {
    end();
    stop();
    mesh.close();
    replay.close();
  };
}
