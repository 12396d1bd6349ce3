/* typed.js: what is no plain value: counters, flags, sets and the other types that many may change at once, and
 * tables. */
import { askJson, change } from "./ask.js";
import { button, el, keyOf, many, moment, number, table, visible } from "./dom.js";
import { draftOf, keepDraft } from "./value.js";

const SAID = {
  counter: "Concurrent increments and decrements are all counted.",
  flag: "If concurrent writes disagree, true wins.",
  register: "If writes are concurrent, the newest one wins.",
  set: "If a member is added and removed concurrently, it stays in the set.",
  hll: "A HyperLogLog estimates the number of distinct elements that were added.",
};

export async function showTyped(root, path, type, reopen, { place, name }) {
  const { value, next } = await askJson(path),
    told = el("p", { role: "alert", class: "bad" });
  const act = (body, then) => () =>
    change("POST", path, body).then(
      () => {
        then?.();
        reopen();
      },
      (error) => {
        told.textContent = error.message;
      },
    );
  const actButton = (text, body) => button(text, act(body), { "data-id": text.slice(0, 3) });
  root.append(el("p", { class: "lead" }, SAID[type] ?? ""), told);
  if (type === "counter")
    return root.append(
      el(
        "div",
        { class: "row big" },
        actButton("− 1", { counter: { add: -1 } }),
        el("output", {}, `${Number.isSafeInteger(value) ? "" : "about "}${number(value)}`),
        actButton("+ 1", { counter: { add: 1 } }),
      ),
    );
  if (type === "flag")
    return root.append(
      el(
        "div",
        { class: "row big" },
        el("output", {}, String(value)),
        actButton(value ? "Set to false" : "Set to true", { flag: !value }),
      ),
    );
  const part = (some) =>
    type === "set"
      ? el(
          "ul",
          { class: "members" },
          some.map((member) =>
            el(
              "li",
              {},
              visible(String(member)),
              button("×", act({ set: { remove: [member] } }), {
                "aria-label": `Remove ${visible(String(member))}`,
              }),
            ),
          ),
        )
      : el("pre", { tabindex: 0 }, JSON.stringify(some, null, 2));
  /* What is long comes in parts. */
  const more = el(
    "button",
    {
      type: "button",
      hidden: !next,
      value: next,
      click: () =>
        askJson(`${path}?next=${more.value}`).then(
          (page) => {
            more.before(part(page.value));
            more.hidden = !page.next;
            more.value = page.next;
          },
          (error) => {
            told.textContent = error.message;
          },
        ),
    },
    "Load more",
  );
  root.append(part(value), more);
  if (type !== "set") return;
  const field = el("input", {
    required: true,
    "data-id": "member",
    "aria-label": "New member",
    placeholder: "New member",
    input: () => keepDraft(place, field.value && { name, text: field.value }),
  });
  field.value = draftOf(place)?.text ?? "";
  root.append(
    el(
      "form",
      {
        class: "row",
        submit: (event) => {
          event.preventDefault();
          act({ set: { add: [field.value] } }, () => keepDraft(place))();
        },
      },
      field,
      el("button", {}, "Add"),
    ),
  );
}

/* The entries of a table; of a lock who holds it, and who waits. */
const LOCK_ENTRY = /^[0-9a-f]{16}$/;

const list = (heads, rows) =>
  table(
    "Entries",
    heads.map((head) => [head]),
    el(
      "tbody",
      {},
      rows.map(([name, ...cells]) =>
        el(
          "tr",
          {},
          el("th", { scope: "row" }, name),
          cells.map((cell) => el("td", {}, cell)),
        ),
      ),
    ),
  );

export async function showTable(root, pathOf) {
  const { entries } = await askJson(pathOf("txn"));
  if (entries.length && entries.every((entry) => entry.lease && LOCK_ENTRY.test(entry.name))) {
    const { holders, queue } = await askJson(pathOf("locks"));
    const row = (state) => (one) => [one.words || "–", state, moment(one.since)];
    root.append(
      el("p", { class: "lead" }, `A lock. ${many(queue.length, "client is waiting", "clients are waiting")}.`),
      list(["Client", "State", "Since"], [...holders.map(row("holding")), ...queue.map(row("waiting"))]),
    );
    return;
  }
  root.append(
    el("p", { class: "lead" }, `A table with ${many(entries.length, "entry", "entries")}.`),
    list(
      ["Name", "Value", "Version"],
      entries.map((entry) => [
        visible(keyOf({ key: entry.name, key_b64: entry.name_b64 })),
        entry.data ?? `${entry.data_b64} (base64)`,
        String(entry.version),
      ]),
    ),
  );
}
