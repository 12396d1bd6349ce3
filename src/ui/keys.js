/* keys.js: namespaces with what they hold, hot keys, the keys of one, and those with several
 * values: #/keys, #/keys/NS/PREFIX, #/conflicts. */
import { ALONE, read } from "./ask.js";
import {
  ago,
  bytes,
  el,
  foldersOf,
  keyOf,
  many,
  meant,
  number,
  query,
  short,
  show,
  table,
  to,
  toKey,
  visible,
} from "./dom.js";
import { trail } from "./key.js";
import { again, askSpaces, listen } from "./store.js";

const PAGE = 200;

/* A name typed here is opened, whether it exists or not. */
const opener = (ns) => {
  const field = el("input", {
    required: true,
    "aria-label": ns === undefined ? "Namespace and key" : "Key",
    placeholder: ns === undefined ? "app/greeting" : "a new key",
    spellcheck: "false",
    autocomplete: "off",
  });
  return el(
    "form",
    {
      class: "row",
      submit: (event) => {
        event.preventDefault();
        const name = meant(field.value),
          [space, ...rest] = ns === undefined ? name.split("/") : [ns, name];
        location.hash = rest.join("/") ? toKey(space, rest.join("/")) : to("keys", space);
      },
    },
    field,
    el("button", {}, "Open or create"),
  );
};

/* #/keys/ is the same with the field for a new key at hand. */
function openSpaces(root, isNew) {
  const lead = el("p", { class: "lead" }, "…"),
    body = el("tbody"),
    hot = el("ul", { class: "keys" }),
    cold = el("p", { class: "soft" }, "No key stands out.");
  root.append(
    el("div", { class: "title" }, el("h1", {}, "Keys"), opener()),
    lead,
    el(
      "div",
      { class: "two" },
      el(
        "section",
        {},
        el("h2", {}, "Namespaces"),
        table(
          "Namespaces",
          ["Namespace", "Keys", "Bytes", "", "Rules"].map((head, at) => [head, at === 1 || at === 2]),
          body,
        ),
      ),
      el("section", {}, el("h2", {}, "Asked for most"), hot, cold),
    ),
  );
  if (isNew) root.querySelector("input").focus();
  let isAsked = false;
  const end = listen(async ({ hot: keys, conflicts }) => {
    show(
      hot,
      keys.map(({ ns, key, rate }) =>
        el(
          "li",
          {},
          el(
            "a",
            { href: toKey(ns, key), "data-id": `${ns}/${key}` },
            el("b", {}, short(`${ns}/${key}`)),
            el("small", {}, `${number(rate)} a second`),
          ),
        ),
      ),
    );
    cold.hidden = keys.length > 0;
    if (isAsked) return;
    isAsked = true;
    const { namespaces } = await askSpaces().catch((error) => {
      isAsked = error.status < 500; /* else again, when somebody answers */
      lead.textContent = error.message;
      return {};
    });
    if (!namespaces) return;
    const most = Math.max(1, ...namespaces.map((space) => space.bytes ?? 0));
    const all = namespaces.reduce((sum, space) => sum + (space.bytes ?? 0), 0);
    show(
      lead,
      `${many(namespaces.length, "namespace")}${all ? `, ${bytes(all)}` : ""}. `,
      conflicts.total
        ? el("a", { href: to("conflicts") }, `${many(conflicts.total, "key")} with several values`)
        : "No key has several values.",
    );
    show(
      body,
      [...namespaces]
        .sort((a, b) => (b.bytes ?? 0) - (a.bytes ?? 0))
        .map((space) =>
          el(
            "tr",
            {},
            el(
              "th",
              { scope: "row" },
              el("a", { href: to("keys", space.namespace) }, space.namespace),
            ),
            el("td", { class: "number" }, space.keys === undefined ? "–" : number(space.keys)),
            el("td", { class: "number" }, space.bytes === undefined ? "–" : bytes(space.bytes)),
            el(
              "td",
              { class: "part" },
              el("progress", { value: space.bytes ?? 0, max: most, "aria-hidden": "true" }),
            ),
            el(
              "td",
              { class: "soft" },
              [
                space.conflict === "strong" && "one order",
                space.ttl && `lives ${space.ttl}`,
                space.replicas && `${many(space.replicas, "copy", "copies")}`,
              ]
                .filter(Boolean)
                .join(", "),
            ),
          ),
        ),
    );
  });
  return end;
}

function openList(root, ns, prefix) {
  const list = el("ul", { class: "keys" }),
    more = el("button", { type: "button", hidden: true, click: () => look(more.value) }, "More"),
    told = el("p", { class: "soft" });
  const filter = el("input", {
    type: "search",
    value: visible(prefix),
    "aria-label": "Keys that begin with",
    placeholder: "begins with",
    spellcheck: "false",
    input: () => {
      clearTimeout(timer);
      timer = setTimeout(() => {
        prefix = meant(filter.value);
        const place = prefix ? to("keys", ns, prefix) : to("keys", ns);
        history.replaceState(history.state, "", place); /* who comes back finds the same keys */
        look();
      }, 200);
    },
  });
  let timer = 0,
    turn = 0;
  root.append(
    trail(ns, prefix),
    el("div", { class: "title" }, el("h1", {}, short(prefix || ns)), opener(ns)),
    el("div", { class: "row filter" }, filter),
    list,
    told,
    more,
  );
  const row = (href, name, ...notes) =>
    el("li", {}, el("a", { href, title: visible(name) }, el("b", {}, short(name)), notes));
  async function look(next) {
    const mine = ++turn,
      fields = { prefix, delimiter: "/", limit: PAGE, ...(next && { next }) };
    const page = await read(`/v1/kv/${encodeURIComponent(ns)}?${query(fields)}`).then(
      async (reply) => ({ ...(await reply.json()), isAlone: reply.isAlone }),
      (error) => ({ error }),
    );
    if (mine !== turn) return;
    if (!next) list.replaceChildren();
    list.append(
      ...foldersOf(page).map((name) =>
        row(to("keys", ns, name), name, el("small", {}, "folder")),
      ),
      ...(page.items ?? []).map((item) =>
        row(
          toKey(ns, keyOf(item)),
          keyOf(item),
          item.siblings > 1 && item.type === "value"
            ? el("small", { class: "warn" }, `${item.siblings} values`)
            : null,
          el("small", {}, item.type === "value" ? bytes(item.size) : item.type),
          el("small", { class: "when" }, item.modified ? ago(item.modified) : ""),
        ),
      ),
    );
    if (page.error) again(list, page.error, () => mine === turn && look(next));
    told.textContent =
      page.error?.message ??
      (page.isAlone
        ? ALONE
        : !list.children.length
          ? "No key begins like this."
          : page.next
            ? `The first ${number(list.children.length)}. Type above how a key begins, or go on.`
            : "");
    more.hidden = !page.next;
    more.value = page.next ?? "";
  }
  look();
  return () => clearTimeout(timer);
}

/* Keys with several values, to be chosen from one after the other. */
function openConflicts(root) {
  const lead = el("p", { class: "lead" }),
    list = el("ul", { class: "tasks" });
  root.append(
    el("p", { class: "trail" }, el("a", { href: to("keys") }, "Keys")),
    el("h1", {}, "Keys with several values"),
    lead,
    list,
  );
  return listen(({ conflicts: { total, keys } }) => {
    lead.textContent = !total
      ? "There are none."
      : `${many(total, "key")} were written by people who did not see each other. Both values are kept until somebody chooses.` +
        (total > keys.length
          ? ` ${number(total - keys.length)} of them cannot be named here: lists of keys mark them.`
          : "");
    show(
      list,
      keys.map(({ ns, key, since }) =>
        el(
          "li",
          { class: "task" },
          el("div", {}, el("p", {}, short(`${ns}/${key}`)), el("small", {}, since ? ago(since) : "")),
          el("a", { class: "button", href: toKey(ns, key), "data-id": `${ns}/${key}` }, "Choose"),
        ),
      ),
    );
  });
}

export const open = (root, [ns, prefix = ""], view) =>
  view === "conflicts"
    ? openConflicts(root)
    : ns
      ? openList(root, ns, prefix)
      : openSpaces(root, ns === "");
