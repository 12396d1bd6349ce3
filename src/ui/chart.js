/* chart.js: line charts of the peers' ten-second samples, with a value axis and a time axis. */
import { clock, draw, el, number } from "./dom.js";
import { seriesOf, store, timeOfSample } from "./store.js";

export const WIDTH = 240,
  HEIGHT = 100;
const SPANS = [30, 90, 360]; /* samples: 5 minutes, 15 minutes, 1 hour */

/* Polylines for a series, with a gap at each null. */
export function line(values, top, height = HEIGHT) {
  const step = WIDTH / Math.max(1, values.length - 1),
    runs = [[]];
  values.forEach((value, at) => {
    if (value === null) runs.push([]);
    else runs.at(-1).push(`${(at * step).toFixed(1)},${(height * (1 - value / top)).toFixed(1)}`);
  });
  return runs
    .filter((run) => run.length)
    .map((run) => draw("polyline", { points: [run[0], ...run].join(" ") }));
}

/* The top of the value axis: a round number whose half is round too. */
export function axisTop(most) {
  const unit = 10 ** Math.floor(Math.log10(most));
  return unit * [1, 2, 3, 4, 6, 8, 10].find((factor) => factor * unit >= most);
}

export const axis = (name, labels) =>
  el(
    "div",
    { class: name, "aria-hidden": "true" },
    labels.map((text) => el("span", {}, text)),
  );

/* `series` has [CSS class, label, values]; each has `count` values. */
function chart(title, count, series) {
  const most = Math.max(0, ...series.flatMap(([, , values]) => values)),
    isEmpty = series.every(([, , values]) => values.every((value) => value === null)),
    top = axisTop(most || 1);
  const timeAt = (part) => clock(timeOfSample((1 - part) * (count - 1)));
  const plot = draw(
    "svg",
    {
      viewBox: `0 0 ${WIDTH} ${HEIGHT}`,
      preserveAspectRatio: "none",
      role: "img",
      "aria-label": `${title} from ${timeAt(0)} to ${timeAt(1)}, at most ${number(most)}`,
    },
    [0, HEIGHT / 2, HEIGHT].map((y) => draw("line", { x1: 0, x2: WIDTH, y1: y, y2: y })),
    series.map(([kind, , values]) => draw("g", { class: kind }, line(values, top))),
  );
  return el(
    "figure",
    { class: "chart card" },
    el(
      "figcaption",
      {},
      el("h2", {}, title),
      series.map(([kind, label]) => el("small", { class: kind }, label)),
    ),
    axis("y", [top, top / 2, 0].map(number)),
    el("div", { class: "plot" }, plot, isEmpty && el("p", { class: "soft" }, "No data yet")),
    axis("x", [0, 0.5, 1].map(timeAt)),
  );
}

/* Combines one series of several peers, sample by sample; null where none has a value. */
export function combined(peers, name, combine, count = SPANS.at(-1)) {
  const all = peers.map((peer) => seriesOf(peer.id, name, count));
  return Array.from({ length: count }, (_, at) => {
    const known = all.map((values) => values[at]).filter((value) => value !== null);
    return known.length ? known.reduce((a, b) => combine(a, b)) : null;
  });
}
export const sum = (a, b) => a + b;

/* The request and latency charts of one peer or, by default, of the cluster. Both cover the shortest span that
 * holds all data. */
export function charts(peers = store.peers) {
  const age = combined(peers, "reads", sum)
      .reverse()
      .findLastIndex((value) => value !== null),
    count = SPANS.find((span) => span > age);
  return [
    chart("Requests per second", count, [
      ["read", "reads", combined(peers, "reads", sum, count)],
      ["write", "writes", combined(peers, "writes", sum, count)],
      ["bad", "errors", combined(peers, "errors", sum, count)],
    ]),
    chart(peers.length > 1 ? "Latency of the slowest peer (ms)" : "Latency (ms)", count, [
      ["read", "median (p50)", combined(peers, "p50_ms", Math.max, count)],
      ["move", "p99", combined(peers, "p99_ms", Math.max, count)],
    ]),
  ];
}
