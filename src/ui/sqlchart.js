/* sqlchart.js: charts of a query result whose first column labels the rows and whose other columns are numbers.
 * Each of those columns gets its own chart, because their scales are unrelated. */
import { axis, axisTop, HEIGHT, WIDTH } from "./chart.js";
import { draw, el } from "./dom.js";

const CHARTS_MAX = 6,
  BARS_MAX = 30,
  LINE_MIN = 3;
const DATE = /^(\d{4}-\d\d(?:-\d\d)?)(?:[ T](\d\d:\d\d(?::\d\d(?:\.\d+)?)?)Z?)?$/;

const labelOf = (cell) => (cell === null ? "NULL" : (cell.digits ?? cell));
const rounded = (value) =>
  value.toLocaleString("en", {
    maximumSignificantDigits: 6,
    notation: value && (Math.abs(value) >= 1e12 || Math.abs(value) < 1e-4) ? "scientific" : "standard",
  });

/* The position of a number or a UTC date on the x axis; NaN for any other cell. */
function positionOf(cell) {
  if (typeof cell !== "string") return Number(cell?.digits);
  const [, day, time = "00:00"] = DATE.exec(cell) ?? [];
  return day ? Date.parse(`${day.padEnd(10, "-01")}T${time}Z`) : NaN;
}

/* The ends of a value axis that includes zero. */
function rangeOf(values) {
  const least = Math.min(0, ...values),
    most = Math.max(0, ...values);
  return [least && -axisTop(-least), most ? axisTop(most) : least ? 0 : 1];
}

function bars(labels, cells, values) {
  const [low, high] = rangeOf(values),
    scale = WIDTH / (high - low);
  const bar = (value) =>
    draw(
      "svg",
      { viewBox: `0 0 ${WIDTH} 1`, preserveAspectRatio: "none", "aria-hidden": "true" },
      draw("rect", {
        x: (Math.min(0, value) - low) * scale,
        width: Math.abs(value) * scale,
        height: 1,
      }),
    );
  const text = (cell) =>
    cell && /[.e]/i.test(cell.digits) ? rounded(Number(cell.digits)) : labelOf(cell);
  return el(
    "div",
    { class: "bar-chart" },
    labels.map((label, at) => [
      el("span", { title: label }, label),
      bar(values[at]),
      el("span", { class: "number" }, text(cells[at])),
    ]),
  );
}

/* A line with a gap at each NULL. */
function line(name, labels, positions, values) {
  const [low, high] = rangeOf(values),
    span = positions.at(-1) - positions[0],
    runs = [[]];
  values.forEach((value, at) => {
    const x = (WIDTH * (positions[at] - positions[0])) / span,
      y = (HEIGHT * (high - value)) / (high - low);
    if (value === null) runs.push([]);
    else runs.at(-1).push(`${x.toFixed(1)},${y.toFixed(1)}`);
  });
  const plot = draw(
    "svg",
    {
      class: "read",
      viewBox: `0 0 ${WIDTH} ${HEIGHT}`,
      preserveAspectRatio: "none",
      role: "img",
      "aria-label": `${name} from ${labels[0]} to ${labels.at(-1)}`,
    },
    [0, HEIGHT / 2, HEIGHT].map((y) => draw("line", { x1: 0, x2: WIDTH, y1: y, y2: y })),
    runs
      .filter((run) => run.length)
      .map((run) =>
        draw("polyline", { class: run.length === 1 && "point", points: [run[0], ...run].join(" ") }),
      ),
  );
  return [
    axis("y", [high, (high + low) / 2, low].map(rounded)),
    el("div", { class: "plot" }, plot),
    axis("x", [labels[0], labels.at(-1)]),
  ];
}

/* Returns line charts if the first column has ascending numbers or dates, bar charts if it has a few distinct
 * labels, and otherwise null. `numeric` says which columns contain only numbers and NULL. */
export function resultCharts(columns, rows, numeric) {
  const measures = columns.slice(1),
    labels = rows.map(([cell]) => labelOf(cell)),
    positions = rows.map(([cell]) => positionOf(cell));
  if (rows.length < 2 || !measures.length || measures.length > CHARTS_MAX) return null;
  if (numeric.includes(false, 1) || labels.some((label) => label.b64)) return null;
  const isLine =
    rows.length >= LINE_MIN &&
    positions.every((x, at) => Number.isFinite(x) && (at === 0 || x > positions[at - 1]));
  if (!isLine && (rows.length > BARS_MAX || new Set(labels).size < rows.length)) return null;
  const figures = measures.map((name, at) => {
    const cells = rows.map((row) => row[at + 1]),
      values = cells.map((cell) => cell && Number(cell.digits)),
      [low, high] = rangeOf(values);
    return (
      Number.isFinite(high - low) &&
      el(
        "figure",
        { class: "chart card" },
        el("figcaption", {}, el("h2", {}, `${name} by ${columns[0]}`)),
        isLine ? line(name, labels, positions, values) : bars(labels, cells, values),
      )
    );
  });
  return el("div", { class: "charts" }, figures);
}
