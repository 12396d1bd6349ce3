/* replay.js: the last 15 minutes again: a line of all requests, red where peers were in trouble, with a
 * handle on it. What is shown was seen by this page, or is remembered by the peers. */
import { button, clock, draw, el, lasting, named } from "./dom.js";
import { combined, line, sum } from "./chart.js";
import { frameAt, troubleAt } from "./store.js";

const SPAN_S = 900,
  TICK_MS = 100,
  PACE = 30; /* 15 minutes in half a minute */

export function makeReplay() {
  const chart = draw("svg", {
    viewBox: "0 0 240 26",
    preserveAspectRatio: "none",
    "aria-hidden": "true",
  });
  const handle = el("input", {
    type: "range",
    min: -SPAN_S,
    max: 0,
    step: 5,
    value: 0,
    "aria-label": "Time shown in the diagram",
    input: () => move(Number(handle.value)),
  });
  const play = button("▶", () => (ticking ? stop() : begin()), {
    "aria-label": "Replay the last 15 minutes",
  });
  const told = el("output"),
    trouble = el("small", { class: "bad" }),
    root = el(
      "div",
      { class: "replay" },
      play,
      el(
        "div",
        { class: "time" },
        chart,
        handle,
        trouble,
        el(
          "div",
          { class: "x" },
          ["15 min ago", "10 min", "5 min", "now"].map((text) => el("span", {}, text)),
        ),
      ),
      told,
    );
  let ticking = 0,
    at = 0;
  const self = {
    root,
    onchange: null,
    isPast: () => at < 0,
    show,
    close: () => clearInterval(ticking),
  };

  function stop() {
    clearInterval(ticking);
    ticking = 0;
    play.textContent = "▶";
  }
  function move(seconds) {
    at = Math.min(0, seconds);
    handle.value = at;
    const time = Date.now() + at * 1000;
    const frame = at ? frameAt(time) : null,
      ill = frame?.peers.filter((peer) => peer.state !== "alive").map((peer) => peer.name) ?? [];
    told.textContent = at ? clock(time) : "now";
    trouble.textContent = ill.length ? `${named(ill)} unhealthy` : "";
    handle.setAttribute(
      "aria-valuetext",
      at ? `${lasting(-at)} ago ${trouble.textContent}` : "now",
    );
    root.classList.toggle("past", at < 0);
    self.onchange?.(frame);
    if (!at && ticking) stop();
  }
  function begin() {
    move(at || -SPAN_S);
    play.textContent = "⏸";
    ticking = setInterval(() => move(at + (PACE * TICK_MS) / 1000), TICK_MS);
  }
  function show({ peers }) {
    const count = SPAN_S / 10,
      writes = combined(peers, "writes", sum, count),
      all = combined(peers, "reads", sum, count).map((reads, i) => reads + writes[i]),
      bad = troubleAt(count);
    const edges = bad.flatMap((isBad, i) => (isBad !== (bad[i - 1] ?? false) ? i : [])),
      spans = [];
    for (let i = 0; i < edges.length; i += 2) spans.push([edges[i], edges[i + 1] ?? count]);
    chart.replaceChildren(
      ...spans.map(([from, until]) =>
        draw("rect", {
          x: (240 * from) / count,
          y: 0,
          width: (240 * (until - from)) / count,
          height: 26,
        }),
      ),
      ...line(all, Math.max(1, ...all), 26),
    );
    if (at && !ticking) told.textContent = clock(Date.now() + at * 1000);
  }
  move(0);
  return self;
}
