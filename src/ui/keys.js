/* keys.js: namespaces with what they hold, hot keys, the keys of one, and those with several
 * values: #/keys, #/keys/NS/PREFIX, #/conflicts. */
import { ALONE, read } from "./ask.js";
import {
  ago,
  button,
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
  ttl,
  ttlUntil,
  visible,
} from "./dom.js";
import { historySettings } from "./history.js";
import { trail } from "./key.js";
import { client, REDIS, TYPE_NAMES } from "./redis.js";
import { again, askSpaces, listen } from "./store.js";

const PAGE = 200,
  LOOKUPS_MAX = 3; /* concurrent requests for the details of Redis collections */

/* A name typed here is opened, whether it exists or not. */
const opener = (ns) => {
  const field = el("input", {
    required: true,
    "aria-label": ns === undefined ? "Namespace and key" : "Key",
    placeholder: ns === undefined ? "app/greeting" : "key name",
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
    internal = el("input", { type: "checkbox", change: () => (isAsked = false) }),
    hot = el("ul", { class: "keys" }),
    cold = el("p", { class: "soft" }, "No key is receiving much traffic.");
  root.append(
    el("div", { class: "title" }, el("h1", {}, "Keys"), opener()),
    lead,
    el(
      "div",
      { class: "two" },
      el(
        "section",
        { class: "card" },
        el("h2", {}, "Namespaces"),
        table(
          "Namespaces",
          ["Namespace", "Keys", "Size", "", "Settings"].map((head, at) => [
            head,
            at === 1 || at === 2,
          ]),
          body,
        ),
        el("p", {}, el("label", {}, internal, " Show internal namespaces")),
      ),
      el("section", { class: "card" }, el("h2", {}, "Hot keys"), hot, cold),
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
            el("small", {}, `${number(rate)} requests/s`),
          ),
        ),
      ),
    );
    cold.hidden = keys.length > 0;
    if (isAsked) return;
    isAsked = true;
    const { namespaces } = await askSpaces(internal.checked).catch((error) => {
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
        ? el(
            "a",
            { href: to("conflicts") },
            `${many(conflicts.total, "key")} with conflicting values`,
          )
        : "No key has conflicting values.",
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
                space.conflict === "strong" && "strong (linearizable)",
                space.placement === "together" && "stored together",
                space.moving && "keys are moving",
                space.ttl && `TTL ${space.ttl}`,
                space.history_since && `history ${space.history}`,
                space.replicas && `${many(space.replicas, "replica")}`,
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
    more = button("Load more", () => look(more.value), { hidden: true }),
    told = el("p", { class: "soft" });
  const filter = el("input", {
    type: "search",
    value: visible(prefix),
    "aria-label": "Key prefix",
    placeholder: "Filter by prefix",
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
    el(
      "div",
      { class: "card listing" },
      el(
        "div",
        { class: "columns", "aria-hidden": "true" },
        ["Key", "Type", "Size", "TTL", "Modified"].map((text) => el("small", {}, text)),
      ),
      list,
    ),
    told,
    more,
    historySettings(ns),
  );
  const row = (href, name, ...notes) =>
    el("li", {}, el("a", { href, title: visible(name) }, el("b", {}, short(name)), notes));
  /* A listing lacks the type and size of Redis collections, so each is looked up. */
  const lookups = [];
  let running = 0;
  async function lookUp() {
    if (running === LOOKUPS_MAX) return;
    for (running++; lookups.length && root.isConnected;) await lookups.shift()();
    running--;
  }
  function keyRow(item) {
    const key = keyOf(item),
      isString = item.type === "value",
      [type, size, left, modified] = [
        isString ? "string" : item.type === REDIS ? "collection" : item.type,
        isString ? bytes(item.size) : "–",
        ttlUntil(item.expires),
        item.modified ? ago(item.modified) : "–",
      ].map((text) => el("small", {}, text));
    if (isString && item.siblings > 1)
      show(type, el("span", { class: "warn" }, `${item.siblings} values`));
    if (item.type === REDIS)
      lookups.push(async () => {
        const info = await client(ns, key)
          .describe()
          .catch(() => null);
        if (!TYPE_NAMES[info?.type]) return;
        type.textContent = TYPE_NAMES[info.type];
        size.textContent = `${many(info.length, "entry", "entries")}, ${bytes(info.size)}`;
        left.textContent = ttl(info.ttl < 0 ? null : info.ttl);
      });
    return row(toKey(ns, key), key, type, size, left, modified);
  }
  async function look(next) {
    const mine = ++turn,
      fields = { prefix, delimiter: "/", limit: PAGE, ...(next && { next }) };
    const page = await read(`/v1/kv/${encodeURIComponent(ns)}?${query(fields)}`).then(
      async (reply) => ({ ...(await reply.json()), isAlone: reply.isAlone }),
      (error) => ({ error }),
    );
    if (mine !== turn) return;
    if (!next) {
      list.replaceChildren();
      lookups.length = 0;
    }
    list.append(
      ...foldersOf(page).map((name) => row(to("keys", ns, name), name, el("small", {}, "folder"))),
      ...(page.items ?? []).map(keyRow),
    );
    for (let i = 0; i < LOOKUPS_MAX; i++) lookUp();
    if (page.error) again(list, page.error, () => mine === turn && look(next));
    told.textContent =
      page.error?.message ??
      (page.isAlone
        ? ALONE
        : !list.children.length
          ? "No keys have this prefix."
          : page.next
            ? `Showing the first ${number(list.children.length)} keys. Filter by prefix or load more.`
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
    el("h1", {}, "Keys with conflicts"),
    lead,
    list,
  );
  return listen(({ conflicts: { total, keys } }) => {
    lead.textContent = !total
      ? "No key has conflicting values."
      : `${many(total, "key")} had concurrent writes. All values are kept until you or an application resolve the conflict.` +
        (total > keys.length
          ? ` ${number(total - keys.length)} of them are not listed here; they are marked in the key list of their namespace.`
          : "");
    show(
      list,
      keys.map(({ ns, key, since }) =>
        el(
          "li",
          { class: "task" },
          el(
            "div",
            {},
            el("p", {}, short(`${ns}/${key}`)),
            el("small", {}, since ? ago(since) : ""),
          ),
          el("a", { class: "button", href: toKey(ns, key), "data-id": `${ns}/${key}` }, "Resolve"),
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
