/* sql.js: the query console, at #/sql or #/sql/STATEMENT. Opening a link fills the editor but runs nothing. */
import { ask } from "./ask.js";
import { el, many, ms, number, show, table, to } from "./dom.js";
import { resultCharts } from "./sqlchart.js";

/* The console stops reading a result when it reaches any of these limits. */
const ROWS_MAX = 1000,
  CELLS_MAX = 20_000,
  TEXT_MAX = 8_000_000;
const CELL_SHOWN_MAX = 500,
  SAVE_MS = 400;

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.e+-]*/gi;

/* Parses a row. A number becomes { digits }, because JSON.parse would round integers above 2^53. */
const parseRow = (line) =>
  JSON.parse(
    line.replace(STRING_OR_NUMBER, (token) => (token[0] === '"' ? token : `{"digits":"${token}"}`)),
  );

/* Yields the complete lines of a response, and ends quietly if the connection breaks. */
async function* linesOf(reply) {
  const reader = reply.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (;;) {
    const { done, value } = await reader.read().catch(() => ({ done: true }));
    if (done) return;
    const lines = value.split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop();
    yield* lines.filter(Boolean);
  }
}

/* Runs a statement and returns { columns, rows, warnings, isCut }. The caller must abort `signal` afterwards, which
 * stops a query whose result was cut. */
async function execute(sql, signal, onProgress) {
  const reply = await ask("/v1/sql", {
    method: "POST",
    isRead: true,
    headers: { "Content-Type": "application/json", Accept: "application/x-ndjson" },
    body: JSON.stringify({ sql }),
    signal,
    patience: 0,
  });
  const result = { columns: [], rows: [], warnings: [], isCut: false };
  let size = 0;
  for await (const line of linesOf(reply)) {
    if (line[0] === "[") {
      const count = result.rows.length;
      if (count >= ROWS_MAX || count * result.columns.length >= CELLS_MAX || size >= TEXT_MAX)
        return { ...result, isCut: true };
      result.rows.push(parseRow(line));
      size += line.length;
      continue;
    }
    const { progress, columns, error, done, warnings = [] } = JSON.parse(line);
    if (error) throw Object.assign(new Error(error.detail), { hint: error.hint });
    if (done) return { ...result, warnings };
    if (columns) result.columns = columns;
    if (progress !== undefined) onProgress(progress);
  }
  throw new Error("The connection closed before the result was complete. Run the query again.");
}

function cell(value, isNumeric) {
  const td = (kind, ...children) =>
    el("td", { class: `${isNumeric ? "number" : "data"} ${kind}` }, children);
  if (value === null) return td("special", "NULL");
  if (value.digits) return td("", value.digits);
  const isBytes = typeof value !== "string",
    whole = isBytes ? atob(value.b64) : value,
    start = whole.slice(0, CELL_SHOWN_MAX).replace(/[\ud800-\udbff]$/, ""),
    note = start !== whole && el("span", { class: "special" }, " … (truncated)");
  if (!isBytes) return td("", start, note);
  const hex = [...start].map((byte) => byte.charCodeAt(0).toString(16).padStart(2, "0"));
  return td("special", `x'${hex.join("")}'`, note);
}

function resultView({ columns, rows, warnings, isCut }) {
  const numeric = columns.map(
    (_, at) =>
      rows.some((row) => row[at]?.digits) &&
      rows.every((row) => row[at] === null || row[at].digits),
  );
  const body = rows.map((row) =>
    el(
      "tr",
      {},
      row.map((value, at) => cell(value, numeric[at])),
    ),
  );
  const notes = isCut
    ? [
        `Only the first ${number(rows.length)} rows are shown. The query was stopped there, before it could report any warnings. Add a LIMIT, or use gossamer sql to get all rows.`,
      ]
    : warnings;
  return [
    notes.map((text) => el("p", { class: "warn" }, text)),
    !isCut && resultCharts(columns, rows, numeric),
    el(
      "section",
      { class: "card" },
      table(
        "Result",
        columns.map((name, at) => [name, numeric[at]]),
        el("tbody", {}, body),
      ),
    ),
  ];
}

/* Returns the index in `sql` that an error message refers to, or null. The server counts columns in code points. */
function errorIndex(sql, message) {
  const [, line, column] = /^line (\d+), column (\d+): /.exec(message) ?? [],
    lines = sql.split("\n");
  if (lines[line - 1] === undefined) return null;
  const before = [...lines[line - 1]].slice(0, column - 1).join("");
  return [...lines.slice(0, line - 1), before].join("\n").length;
}

/* The line of `sql` that contains `index`, with the token at that index marked. */
function excerpt(sql, index) {
  const [, token, after] = /^([\p{L}\p{N}_]+|"[^"\n]*"|.?)(.*)/u.exec(sql.slice(index));
  return el("pre", {}, sql.slice(0, index).split("\n").at(-1), el("mark", {}, token || " "), after);
}

export function open(root, parts) {
  let running = null,
    saveTimer = 0;
  const editor = el("textarea", {
    rows: 7,
    "aria-label": "SQL statement",
    placeholder: "SELECT city, count(*), avg(age) FROM users GROUP BY city",
    spellcheck: "false",
    autocapitalize: "off",
    input() {
      clearTimeout(saveTimer);
      saveTimer = setTimeout(save, SAVE_MS);
    },
    blur: save,
    keydown(event) {
      if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
      event.preventDefault();
      run();
    },
  });
  const cancel = el("button", { disabled: true, click: () => end("Cancelled.") }, "Cancel"),
    status = el("span", { class: "soft", role: "status" }),
    progress = el("progress", { "aria-label": "Query progress", hidden: true }),
    failure = el("div", { role: "alert" }),
    output = el("div", { class: "result" });
  const { entry } = history.state;

  /* Stores the statement in the address, unless the browser has already moved to another history entry. */
  function save() {
    if (history.state?.entry === entry && root.isConnected)
      history.replaceState(history.state, "", editor.value ? to("sql", editor.value) : to("sql"));
  }

  function end(text) {
    running?.abort();
    running = null;
    if (document.activeElement === cancel) editor.focus();
    cancel.disabled = progress.hidden = true;
    status.textContent = text;
  }

  function fail(sql, { message, hint }) {
    const index = errorIndex(sql, message);
    end("");
    show(
      failure,
      el("p", { class: "bad" }, message),
      index !== null && excerpt(sql, index),
      hint && el("p", {}, hint),
    );
    if (index === null || editor.value !== sql) return;
    editor.focus();
    editor.setSelectionRange(index, index);
  }

  async function run() {
    const sql = editor.value,
      begun = performance.now();
    if (!sql.trim()) return editor.focus();
    save();
    end("Running …");
    running = new AbortController();
    const { signal } = running;
    cancel.disabled = progress.hidden = false;
    progress.removeAttribute("value");
    show(failure);
    show(output);
    try {
      const result = await execute(sql, signal, (share) => {
        if (signal.aborted) return;
        progress.value = share;
        status.textContent = `Running … ${Math.floor(100 * share)}%`;
      });
      if (signal.aborted) return;
      const count = many(result.rows.length, "row");
      end(result.isCut ? `More than ${count}` : `${count} in ${ms(performance.now() - begun)}`);
      show(output, resultView(result));
    } catch (error) {
      if (!signal.aborted) fail(sql, error);
    }
  }

  editor.value = parts.join("/");
  root.append(
    el("h1", {}, "SQL"),
    el(
      "p",
      { class: "lead" },
      "Each namespace is a table, with the columns key, value and the fields of its JSON values. Ctrl+Enter runs the query.",
    ),
    editor,
    el("div", { class: "row" }, el("button", { class: "first", click: run }, "Run"), cancel, status),
    progress,
    failure,
    output,
  );
  if (!editor.value) editor.focus();
  return () => {
    clearTimeout(saveTimer);
    running?.abort();
  };
}
