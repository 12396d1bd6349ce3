/* merge.js: a key with several values, written by people who did not see each other. They stand side by
 * side; one is chosen, or they are merged. What is written replaces all that were shown and nothing else. */
import { ask, change, patienceFor } from "./ask.js";
import { ago, el, many } from "./dom.js";
import { refresh } from "./store.js";
import { indented, isWhole, jsonOf, kept, openEditor, present, textOf } from "./value.js";

const COMPARED_MAX = 25e6,
  MERGED_MAX = 262144;

const bytesOf = (value) =>
  value.data === undefined
    ? Uint8Array.from(atob(value.data_b64 ?? ""), (letter) => letter.charCodeAt(0))
    : new TextEncoder().encode(value.data);

/* Both lists in one, each in its order: what both have stands there as often as in either. Null: they have
 * nothing in common, or are too long to compare. */
function woven(a, b) {
  const whole = a.length < b.length ? a : b,
    isOther = (part, at) => part !== b[at],
    first = a.findIndex(isOther),
    begin = first < 0 ? whole.length : Math.min(first, whole.length);
  let end = 0;
  while (end < whole.length - begin && a.at(-1 - end) === b.at(-1 - end)) end++;
  const [x, y] = [a.slice(begin, a.length - end), b.slice(begin, b.length - end)],
    wide = y.length + 1;
  if (x.length * y.length > COMPARED_MAX) return null;
  /* common[i * wide + j]: how many parts x has from i on and y from j on, in the same order */
  const common = new Uint16Array((x.length + 1) * wide);
  for (let i = x.length - 1; i >= 0; i--)
    for (let j = y.length - 1; j >= 0; j--)
      common[i * wide + j] =
        x[i] === y[j]
          ? common[(i + 1) * wide + j + 1] + 1
          : Math.max(common[(i + 1) * wide + j], common[i * wide + j + 1]);
  if (a.length && b.length && !begin && !end && !common[0]) return null;
  const middle = [];
  for (let i = 0, j = 0; i < x.length || j < y.length; ) {
    const isBoth = i < x.length && x[i] === y[j],
      isFirst =
        j === y.length ||
        (i < x.length && common[(i + 1) * wide + j] >= common[i * wide + j + 1]);
    middle.push(isBoth || isFirst ? x[i] : y[j]);
    if (isBoth || !isFirst) j++;
    if (isBoth || isFirst) i++;
  }
  /* What stands elsewhere in the other one was taken twice. */
  const count = (list) => list.reduce((all, one) => all.set(one, (all.get(one) ?? 0) + 1), new Map()),
    [inX, inY] = [count(x), count(y)],
    seen = new Map();
  const kept = middle.filter((part) => {
    seen.set(part, (seen.get(part) ?? 0) + 1);
    return seen.get(part) <= Math.max(inX.get(part) ?? 0, inY.get(part) ?? 0);
  });
  return [...a.slice(0, begin), ...kept, ...a.slice(a.length - end)];
}

/* Both values in one: fields of objects, elements of lists. Undefined: that would drop something. */
function union(a, b) {
  const isList = Array.isArray(a);
  if (JSON.stringify(a) === JSON.stringify(b)) return a;
  if (!a || !b || typeof a !== "object" || typeof b !== "object" || isList !== Array.isArray(b))
    return undefined;
  if (isList) {
    const [x, y] = [a, b].map((list) => list.map((item) => JSON.stringify(item)));
    return (woven(x, y) ?? [...x, ...y]).map((item) => JSON.parse(item));
  }
  const fields = Object.entries(a).map(([name, value]) => [
    name,
    Object.hasOwn(b, name) ? union(value, b[name]) : value,
  ]);
  if (fields.some(([, value]) => value === undefined)) return undefined;
  return Object.fromEntries([
    ...fields,
    ...Object.entries(b).filter(([name]) => !Object.hasOwn(a, name)),
  ]);
}

/* Texts, the newest first, as one that has all of each: by JSON, by lines or by commas. Null: there is none. */
export function merged(texts) {
  const values = texts.map(jsonOf);
  if (values.some((value) => value !== undefined)) {
    const value =
      values.every((one) => one && typeof one === "object") &&
      texts.every(isWhole) &&
      values.reduce((all, one) => all && union(all, one));
    return value ? JSON.stringify(value, null, texts.some((text) => text.includes("\n")) ? 2 : 0) : null;
  }
  const end = texts.some((text) => text.endsWith("\n")) ? "\n" : "",
    bare = texts.map((text) => text.replace(/\n$/, "")).filter(Boolean),
    mark = bare.some((text) => text.includes("\n")) ? "\n" : ",";
  const parts = bare
    .map((text) => text.split(mark))
    .reduce((all, one) => all && woven(all, one), bare.length ? bare[0].split(mark) : []);
  return parts && parts.join(mark) + end;
}

/* A value with a mark on each part that is not in all the others. */
export function compared(text, others) {
  const shape = (one) => (jsonOf(one) === undefined ? one : indented(one)).split(/(\n|,)/),
    sets = others.map((other) => new Set(shape(other)));
  return el(
    "pre",
    { tabindex: 0 },
    shape(text).map((part) =>
      part.trim() && part !== "," && !sets.every((set) => set.has(part))
        ? el("mark", {}, part)
        : part,
    ),
  );
}

export function showValues(root, { path, place, name }, { context, values }, reopen) {
  const sorted = [...values].sort((a, b) => b.modified.localeCompare(a.modified));
  const living = sorted.filter((value) => !value.tombstone),
    texts = living.map((value) => textOf(bytesOf(value))),
    told = el("p", { role: "alert", class: "bad" });
  const write = (act) => () =>
    act().then(
      () => {
        reopen();
        refresh();
      },
      (error) => {
        told.textContent = error.message;
      },
    );
  /* Writes one of them, or `text` in its place, with its type, notes and time to live. */
  const keep = async (value, text, type) => {
    const reply = await ask(`${path}?sibling=${value.etag}`, {
        patience: patienceFor(value.data?.length ?? value.data_b64?.length),
      }),
      [fields, ttl] = kept(reply.headers);
    await change("PUT", path + ttl, new Blob([text ?? (await reply.arrayBuffer())]), {
      ...fields,
      ...(type && { "Content-Type": type }),
      "Gossamer-Context": context,
    });
  };
  const columns = sorted.map((value) => {
    const text = texts[living.indexOf(value)],
      others = texts.filter((other) => other !== text && other !== null);
    return el(
      "section",
      { class: "card" },
      el("h2", {}, value.tombstone ? "Deleted" : "Written", ` ${ago(value.modified)}`),
      value.tombstone
        ? el("p", {}, "A client deleted the key.")
        : value.type?.startsWith("image/") || text === null
          ? present(bytesOf(value), value.type)
          : text.length > MERGED_MAX
            ? present(bytesOf(value))
            : compared(text, others),
      el(
        "button",
        {
          type: "button",
          "data-id": "edit",
          click: write(() =>
            value.tombstone
              ? change("DELETE", path, undefined, { "Gossamer-Context": context })
              : keep(value),
          ),
        },
        value.tombstone ? "Delete the key" : "Keep this value",
      ),
    );
  });
  root.append(
    el(
      "p",
      { class: "lead" },
      `${many(values.length, "value")} were written concurrently. All are kept until you resolve the conflict.`,
    ),
    told,
    el("div", { class: "values" }, columns),
  );
  const size = texts.reduce((sum, text) => sum + (text?.length ?? 0), 0);
  if (!texts.length || texts.includes(null) || size > MERGED_MAX) return;
  const together = merged(texts),
    isMerged = together !== null && texts.length > 1,
    form = el("div");
  root.append(
    el(
      "section",
      { class: "merge" },
      el(
        "h2",
        {},
        isMerged
          ? "Merged value (editable)"
          : texts.length > 1
            ? "These values cannot be merged automatically. Combine them below (newest first)."
            : "Or edit the value and keep it",
      ),
      form,
    ),
  );
  openEditor(form, {
    ...{ place, name, context, type: living[0].type },
    text: together ?? texts.filter(Boolean).join("\n"),
    button: isMerged ? "Keep the merged value" : "Keep this text",
    save: (text, type) => keep(living[0], text, type),
    done: () => {
      refresh();
      return reopen();
    },
  });
}
