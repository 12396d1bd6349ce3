/* find.js: one field that finds a key, a peer or something to do. "/" goes to it from anywhere. */
import { askJson } from "./ask.js";
import { invite } from "./deeds.js";
import { el, foldersOf, keyOf, meant, query, short, to, toKey } from "./dom.js";
import { askSpaces, store } from "./store.js";

const SPACES_MAX = 12;
const DEEDS = [
  ["Invite a peer", invite],
  ["Keys with conflicts", to("conflicts")],
  ["Events", to("events")],
  ["Services", to("services")],
  ["SQL query", to("sql")],
  ["Peers", to("peers")],
  ["Namespaces", to("keys")],
  ["Files", to("files")],
];

/* Namespaces that have the text in their name, and keys that begin with it, of the largest namespaces. */
async function everywhere(text, has) {
  const { namespaces } = await askSpaces();
  const names = namespaces
    .sort((a, b) => (b.keys ?? 0) - (a.keys ?? 0))
    .map((space) => space.namespace);
  const lists = await Promise.all(
    names.slice(0, SPACES_MAX).map((ns) =>
      askJson(`/v1/kv/${ns}?${query({ prefix: text, limit: 3 })}`).then(
        ({ items }) => items.map(keyOf).map((key) => [`${ns}/${key}`, "key", toKey(ns, key)]),
        () => [],
      ),
    ),
  );
  const rest = names.length - SPACES_MAX;
  return [
    ...names.filter(has).map((ns) => [`${ns}/`, "namespace", to("keys", ns)]),
    ...lists.flat(),
  ]
    .slice(0, 9)
    .concat([
      [
        `Browse all keys${rest > 0 ? ` (${rest} more namespaces were not searched)` : ""}`,
        "choose a namespace",
        to("keys"),
      ],
    ]);
}

/* Peers and deeds whose name has the words in it; for NS/KEY the keys that begin so. */
async function search(text) {
  const has = (name) => name.toLowerCase().includes(text.toLowerCase()),
    [ns, ...rest] = meant(text).split("/"),
    key = rest.join("/");
  const found = [
    ...store.peers
      .filter((peer) => has(peer.name))
      .slice(0, 5)
      .map((peer) => [peer.name, "peer", to("peer", peer.name)]),
    ...DEEDS.filter(([name]) => has(name)).map(([name, act]) => [name, "", act]),
  ];
  if (!rest.length) return [...found, ...(await everywhere(ns, has))];
  const page = await askJson(
      `/v1/kv/${encodeURIComponent(ns)}?${query({ prefix: key, delimiter: "/", limit: 8 })}`,
    ),
    items = page.items.map(keyOf);
  const keys = [
    ...foldersOf(page).map((name) => [`${ns}/${name}`, "folder", to("keys", ns, name)]),
    ...items.map((name) => [`${ns}/${name}`, "key", toKey(ns, name)]),
  ].slice(0, 8);
  if (!key) return keys.length ? keys : [[`${ns}/`, "new namespace", to("keys", ns)]];
  return items.includes(key) ? keys : [...keys, [`${ns}/${key}`, "new key", toKey(ns, key)]];
}

export function makeFind(root) {
  const list = el("ul", { id: "found", role: "listbox", "aria-label": "Search results", hidden: true });
  const field = el("input", {
    type: "search",
    role: "combobox",
    "aria-expanded": "false",
    "aria-controls": "found",
    "aria-autocomplete": "list",
    "aria-label": "Search keys, peers and commands",
    placeholder: "Search keys, peers and commands ( / )",
    autocomplete: "off",
    spellcheck: "false",
    input: () => look(),
    focus: () => {
      clearTimeout(hiding); // who comes back at once keeps what he finds
      look();
    },
    blur: () => {
      hiding = setTimeout(hide, 150);
    },
    keydown: (event) => press(event),
  });
  let chosen = 0,
    turn = 0,
    hiding = 0,
    listed = "";
  root.append(field, list);

  function hide() {
    turn++; /* a search in flight must not reopen the list */
    listed = "";
    list.hidden = true;
    field.setAttribute("aria-expanded", "false");
    field.removeAttribute("aria-activedescendant");
  }
  function choose(index) {
    chosen = Math.max(0, Math.min(list.children.length - 1, index));
    [...list.children].forEach((item, at) => item.setAttribute("aria-selected", at === chosen));
    if (list.children[chosen])
      field.setAttribute("aria-activedescendant", list.children[chosen].id);
  }
  async function look() {
    const mine = ++turn,
      text = field.value.trim();
    if (!text) return hide();
    await new Promise((done) => setTimeout(done, 100)); /* who types on is not looked for yet */
    if (mine !== turn) return null;
    const found = await search(text).catch(() => []);
    if (mine !== turn) return null;
    list.replaceChildren(
      ...found.map(([name, kind, act], at) =>
        el(
          "li",
          {
            id: `found-${at}`,
            role: "option",
            pointerdown: (event) => {
              event.preventDefault();
              go(act);
            },
          },
          el("b", {}, short(name)),
          el("small", {}, kind),
        ),
      ),
    );
    listed = text;
    list.acts = found.map(([, , act]) => act);
    list.hidden = !found.length;
    field.setAttribute("aria-expanded", String(found.length > 0));
    return choose(0);
  }
  function go(act) {
    field.value = "";
    hide();
    field.blur();
    if (typeof act === "function") act();
    else location.hash = act;
  }
  /* Who types fast means what is typed, and not what the list still shows. */
  async function take() {
    if (listed !== field.value.trim()) await look();
    if (!list.hidden && listed === field.value.trim()) go(list.acts[chosen]);
  }
  function press(event) {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (event.key === "Escape") hide();
    else if (event.key === "Enter") take();
    else if (step) choose(chosen + step);
    else return;
    event.preventDefault();
  }
  document.addEventListener("keydown", (event) => {
    if (event.key !== "/" || event.target.closest("input, textarea, dialog")) return;
    event.preventDefault();
    field.focus();
  });
}
