/* collection.js: a collection as a paged table, with dialogs to add, edit and remove entries. redis.js defines the
 * types. */
import { askFirst, bytes, el, facts, many, number, show, table, ttl, visible } from "./dom.js";
import { client, encode, redisTypes, TYPE_NAMES } from "./redis.js";
import { present, textOf } from "./value.js";

const PAGE = 100,
  PREVIEW = 120,
  EDIT_MAX = 262144,
  SCANS_MAX = 20; /* requests for one page, when a filter matches nothing */

const hex = (data) => Array.from(data, (byte) => byte.toString(16).padStart(2, "0")).join(" ");
const button = (text, click, id) => el("button", { type: "button", click, "data-id": id }, text);

/* One line for data: text with control characters escaped, or hex. Long data can be expanded. */
function cell(data) {
  if (Array.isArray(data))
    return data.map(([name, value]) =>
      el("div", { class: "pair" }, el("b", {}, cell(name)), cell(value)),
    );
  if (typeof data === "string") return data;
  if (!data.length) return el("span", { class: "soft" }, "(empty)");
  const text = textOf(data),
    whole = text ?? hex(data.slice(0, PREVIEW)),
    tag = text === null && el("span", { class: "tag" }, "hex");
  if (whole.length <= PREVIEW) return el("span", {}, tag, visible(whole));
  const start = whole.slice(0, PREVIEW).replace(/[ \ud800-\udbff]$/, "");
  const details = el(
    "details",
    { toggle: () => details.children.length === 1 && details.append(el("div", {}, present(data))) },
    el("summary", {}, tag, visible(start), ` … (${bytes(data.length)})`),
  );
  return details;
}

/* A form field for a column. Data that a text area would alter, such as binary data or a carriage return, is
 * edited as hex. `get` returns the input or throws. */
function input({ label, isData }, old, rows) {
  if (!isData) {
    const field = el("input", {
      required: true,
      "aria-label": label,
      value: old,
      autocomplete: "off",
    });
    return { root: el("label", { class: "field" }, label, field), get: () => field.value.trim() };
  }
  const editable = (data) => (textOf(data)?.includes("\r") ? null : textOf(data));
  const field = el("textarea", { rows, "aria-label": label, spellcheck: "false" }),
    isHex = el("input", { type: "checkbox", "aria-label": `${label} as hex` }),
    problem = el("small", { class: "bad", role: "alert" });
  function get(asHex = isHex.checked) {
    if (!asHex) return encode(field.value);
    const digits = field.value.replace(/\s/g, "");
    if (digits.length % 2 || /[^\da-f]/i.test(digits))
      throw new Error("Hex input needs two hex digits per byte.");
    return Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
  }
  isHex.addEventListener("change", () => {
    try {
      const data = get(!isHex.checked),
        text = isHex.checked ? hex(data) : editable(data);
      if (text === null) throw new Error("These bytes cannot be edited as text.");
      field.value = text;
      problem.textContent = "";
    } catch (error) {
      isHex.checked = true;
      problem.textContent = error.message;
    }
  });
  if (old) {
    isHex.checked = editable(old) === null;
    field.value = editable(old) ?? hex(old);
  }
  return {
    root: el("div", { class: "field" }, label, field, el("label", {}, isHex, " Hex"), " ", problem),
    get,
  };
}

/* Runs a conditional write. After a conflict it shows the current value in `notice` and makes that the new
 * condition, so only a second, informed attempt replaces it. */
async function guarded(type, row, notice, write) {
  try {
    await write(row.value);
  } catch (error) {
    if (error.status !== 412) throw error;
    const current = await type.current(row.name);
    const what =
      row.value === null
        ? `This ${type.noun} already exists`
        : `Another client changed this ${type.noun}`;
    row.value = current;
    show(
      notice,
      current !== null && ["Current value: ", el("div", { class: "data" }, cell(current))],
    );
    throw new Error(
      current === null
        ? `This ${type.noun} no longer exists. Nothing was changed.`
        : `${what}. Nothing was changed. Check the current value; if you submit again, it will be lost.`,
    );
  }
}

/* The dialog that adds an entry or, given a row, edits it. */
function edit(type, done, row) {
  const isPush = !row && type.name.isGenerated,
    name = !row && !isPush && input(type.name, null, 1),
    value = type.value && input(type.value, row?.value, 6),
    isFirst = el("input", { type: "checkbox" }),
    notice = el("div");
  let seen = { value: null, ...row };
  askFirst({
    title: `${row ? "Edit" : "Add"} ${type.noun}`,
    text: type.caveat,
    button: "Save",
    preview: [
      row
        ? el(
            "div",
            { class: "field" },
            type.name.label,
            el("div", { class: "data" }, cell(row.name)),
          )
        : name.root,
      value?.root,
      isPush && el("label", {}, isFirst, " Insert at the head of the list instead of the tail"),
      notice,
    ].filter(Boolean),
    async act() {
      if (name && String(name.get()) !== String(seen.name))
        seen = { name: name.get(), value: null };
      if (isPush) await type.push(value.get(), isFirst.checked);
      else await guarded(type, seen, notice, (old) => type.put(seen.name, value?.get(), old));
      await done();
    },
  }).addEventListener("close", () => seen.value !== (row?.value ?? null) && done());
}

function remove(type, done, row) {
  const seen = { ...row },
    notice = el("div");
  askFirst({
    title: `Remove this ${type.noun}?`,
    text: type.caveat,
    button: "Remove",
    isDangerous: true,
    preview: [
      facts([
        [type.name.label, cell(row.name)],
        [type.value?.label, type.value && cell(row.value)],
      ]),
      notice,
    ],
    async act() {
      if (seen.value !== null)
        await guarded(type, seen, notice, (old) => type.remove(row.name, old));
      await done();
    },
  }).addEventListener("close", () => seen.value !== row.value && done());
}

/* Appends the table of a collection to `root`. `changed` is called after each edit. */
export async function showEntries(root, type, changed = () => null) {
  const body = el("tbody"),
    status = el("span", { class: "soft", role: "status" }),
    previous = button("Previous", () => load(trail.slice(0, -1)), "previous"),
    next = button("Next", () => load([...trail, following]), "next");
  const filter = el("input", {
    type: type.filter?.type ?? "search",
    min: 0,
    "aria-label": type.filter?.label,
    placeholder: type.filter?.label,
    change: () => filter.reportValidity() && load([{}]),
  });
  /* A position is a cursor and an offset into its reply, because a scan may return more than a page. `trail` has
   * the positions of the pages up to the current one. */
  let trail = [{}],
    following = null,
    latest = 0;
  const done = () => Promise.all([load(trail), changed()]);

  /* Large entries can exceed the size limit of a response; fewer of them may fit. */
  const fetchPage = (cursor, count = PAGE) =>
    type.page(cursor, count, filter.value).catch((error) => {
      if (error.status !== 413 || count === 1) throw error;
      return fetchPage(cursor, Math.ceil(count / 5));
    });
  function row(entry, at) {
    const canEdit =
      type.put &&
      type.value &&
      (!type.value.isData || (entry.value.buffer && entry.value.length <= EDIT_MAX));
    return el(
      "tr",
      {},
      el("th", { scope: "row", class: "data" }, cell(entry.name)),
      type.value && el("td", { class: "data" }, cell(entry.value)),
      type.remove &&
        el(
          "td",
          { class: "actions" },
          canEdit && button("Edit", () => edit(type, done, entry), `edit ${at}`),
          button("Remove", () => remove(type, done, entry), `remove ${at}`),
        ),
    );
  }
  async function load(positions) {
    const mine = ++latest;
    let { cursor, skip = 0 } = positions.at(-1),
      page;
    try {
      page = await fetchPage(cursor);
      for (let i = 1; i < SCANS_MAX && page.rows.length <= skip && page.next !== null; i++) {
        [cursor, skip] = [page.next, 0];
        page = await fetchPage(cursor);
      }
    } catch (error) {
      if (mine === latest) show(status, el("span", { class: "bad" }, error.message));
      return;
    }
    if (mine !== latest) return;
    const rows = page.rows.slice(skip, skip + PAGE);
    trail = positions;
    following =
      page.rows.length > skip + PAGE
        ? { cursor, skip: skip + PAGE }
        : page.next !== null && { cursor: page.next };
    show(body, rows.map(row));
    status.textContent = `Page ${trail.length}: ${many(rows.length, "entry", "entries")}`;
    previous.disabled = trail.length === 1;
    next.disabled = !following;
  }
  root.append(
    el(
      "div",
      { class: "row toolbar" },
      type.put && button(`Add ${type.noun} …`, () => edit(type, done), "add"),
      type.filter && filter,
      status,
      previous,
      next,
    ),
    el(
      "div",
      { class: "card entries" },
      table(
        "Entries",
        [type.name, type.value, type.remove && { label: "Actions" }]
          .filter(Boolean)
          .map(({ label }) => [label]),
        body,
      ),
    ),
  );
  await load(trail);
}

function setTtl({ run }, { ttl: left, expiry }, done) {
  const field = el("input", { type: "number", min: 1, "aria-label": "TTL in seconds" });
  field.value = left > 0 ? Math.ceil(left / 1000) : "";
  askFirst({
    title: "Set TTL",
    text: "The key is deleted after this many seconds. Leave the field empty to keep the key forever.",
    button: "Save",
    preview: el("label", { class: "field" }, "TTL in seconds", field),
    act: () =>
      run([["PEXPIRETIME"], field.value ? ["EXPIRE", field.value] : ["PERSIST"]], [expiry]).then(
        async () => void (await done()),
        async (error) => {
          if (error.status !== 412) throw error;
          await done();
          throw new Error(
            "Another client changed the TTL or deleted the key. Close this dialog to see its current state.",
          );
        },
      ),
  });
}

/* A Redis collection: its facts and its entries. `reopen` is called when the key has gone or has another type. */
export async function showRedis(root, acts, ns, key, reopen) {
  const redis = client(ns, key),
    summary = el("div");
  let info = await redis.describe();
  const type = redisTypes(redis)[info.type];
  if (!type) throw new Error("The key has just changed. Reload the page.");
  const showSummary = () =>
    show(
      summary,
      facts([
        ["Type", TYPE_NAMES[info.type]],
        ["Length", number(info.length)],
        ["Size", bytes(info.size)],
        ["TTL", ttl(info.ttl < 0 ? null : info.ttl)],
      ]),
    );
  async function changed() {
    const now = await redis.describe().catch(() => null);
    if (now?.type !== info.type) return reopen();
    info = now;
    return showSummary();
  }
  showSummary();
  root.append(summary);
  acts.prepend(button("Set TTL …", () => setTtl(redis, info, changed), "ttl"));
  await showEntries(root, type, changed);
}

/* Buttons that create a collection at a key without a value, by adding its first entry. */
export const creators = (ns, key, done) =>
  el(
    "div",
    { class: "row toolbar" },
    "Or create a Redis collection:",
    Object.entries(redisTypes(client(ns, key)))
      .filter(([, type]) => type.put)
      .map(([name, type]) => button(`New ${TYPE_NAMES[name]} …`, () => edit(type, done))),
  );
