/* trace.js: what runs between two peers, and where the time of a request went: #/thread/A/B, #/trace/ID.
 * Peers remember requests that were slow or traced. One can be sent from here to have one. */
import { ask, askJson, baseOf } from "./ask.js";
import { bytes, clock, el, facts, keyOf, ms, pathOf, rate, show, to } from "./dom.js";
import { askSpaces, known, listen, store } from "./store.js";

const hex = (count) =>
  [...crypto.getRandomValues(new Uint8Array(count))]
    .map((byte) => byte.toString(16).padStart(2, "0"))
    .join("");

/* A bar for every peer that took part, as long as it took. */
const bars = (trace) =>
  el(
    "ol",
    { class: "bars" },
    trace.peers.map((part) => {
      const bar = el("i");
      bar.style.width = `${Math.max(1, (100 * part.ms) / Math.max(trace.ms, 0.001))}%`;
      return el(
        "li",
        {},
        el("a", { href: to("peer", part.peer) }, part.peer),
        el("span", { class: "soft" }, part.roles.join(", ")),
        el("span", { class: "bar" }, bar),
        el("span", { class: "number" }, ms(part.ms)),
      );
    }),
  );
const item = (trace) =>
  el(
    "li",
    { class: "card" },
    el(
      "p",
      {},
      el(
        "a",
        { href: to("trace", trace.id), "data-id": trace.id },
        `${trace.method} ${trace.path}`,
      ),
      el("span", { class: "soft" }, ` ${trace.status} · ${ms(trace.ms)} · ${clock(trace.at)}`),
    ),
    bars(trace),
  );

/* Every peer remembers the requests that came to it. */
async function find(names) {
  await known();
  const asked =
    names ?? store.peers.filter((peer) => peer.state === "alive").map(({ name }) => name);
  const lists = await Promise.all(
    asked.map((name) =>
      askJson("/v1/debug/traces", { at: baseOf(name) }).then(
        (answer) => answer.traces,
        () => [],
      ),
    ),
  );
  const all = new Map(lists.flat().map((trace) => [trace.id, trace]));
  return [...all.values()].sort((a, b) => b.at.localeCompare(a.at));
}

/* Reads a key through `from` with a trace, until one request has crossed to the other peer. */
async function sample(from, until) {
  await known();
  const spaces = (await askSpaces()).namespaces
    .filter((space) => space.keys !== 0)
    .map((space) => ({ ns: space.namespace }));
  for (const { ns, key } of [...store.hot, ...spaces]) {
    const keys = key
      ? [key]
      : (await askJson(`/v1/kv/${encodeURIComponent(ns)}?limit=30`)).items
          .filter((found) => found.type === "value")
          .map(keyOf);
    for (const one of keys) {
      const read = (query) =>
        ask(pathOf(ns, one) + query, {
          method: "HEAD",
          at: baseOf(from),
          headers: { traceparent: `00-${hex(16)}-${hex(8)}-01` },
        });
      /* A quorum read skips the slowest replica, which may always be the other peer. */
      const reply = await read("?consistency=all").catch(() => read(""));
      if (reply.headers.get("Gossamer-Route")?.includes(until)) return;
    }
  }
  throw new Error("No key was found that one of these two peers reads from the other.");
}

function openThread(root, [a, b]) {
  const list = el("div"),
    found = el("ul", { class: "traces" }),
    told = el("p", { role: "status" });
  const look = async () => {
    const traces = (await find([a, b])).filter((trace) =>
      [a, b].every((name) => trace.peers.some((part) => part.peer === name)),
    );
    show(found, traces.slice(0, 20).map(item));
    told.textContent = traces.length ? "" : "No recent request between these peers was slow or traced.";
  };
  root.append(
    el("h1", {}, el("a", { href: to("peer", a) }, a), " and ", el("a", { href: to("peer", b) }, b)),
    list,
    el(
      "section",
      {},
      el(
        "div",
        { class: "title" },
        el("h2", {}, "Request traces"),
        el(
          "button",
          {
            type: "button",
            click: () =>
              sample(a, b).then(look, (error) => {
                told.textContent = error.message;
              }),
          },
          "Trace a read now",
        ),
      ),
      told,
      found,
    ),
  );
  look();
  return listen(({ peers, flows }) => {
    const [one, other] = [a, b].map((name) => peers.find((peer) => peer.name === name)),
      flow = (from, end) => flows.find((next) => next.from === from?.id && next.to === end?.id);
    const both = [
      [a, b, flow(one, other)],
      [b, a, flow(other, one)],
    ];
    show(
      list,
      both.map(([from, end, now]) =>
        el(
          "section",
          {},
          el("h2", {}, `From ${from} to ${end}`),
          facts([
            ["Reads/s", rate(now?.reads ?? 0)],
            ["Writes/s", rate(now?.writes ?? 0)],
            ["Data transfer", now?.moved ? `${bytes(now.moved)}/s` : "none"],
            ["Repairs/s", rate(now?.repairs ?? 0)],
          ]),
        ),
      ),
    );
  });
}

function openTrace(root, [id]) {
  const found = el("ul", { class: "traces" });
  root.append(el("h1", {}, "Request trace"), found);
  find(null).then((traces) => {
    const trace = traces.find((one) => one.id === id);
    show(
      found,
      trace ? item(trace) : el("li", {}, "This trace is no longer available. Each peer keeps its last 128 traces."),
    );
  });
}

export const open = (root, parts, name) => (name === "trace" ? openTrace : openThread)(root, parts);
