/* history.js: the versions of a key at #/history/NS/KEY, and the history settings of a namespace. */
import { ask, askJson, change, patienceFor } from "./ask.js";
import { askFirst, button, bytes, el, moment, pathOf, query, short, show, table, toKey } from "./dom.js";
import { trail } from "./key.js";
import { compared } from "./merge.js";
import { again } from "./store.js";
import { present, textOf } from "./value.js";

const PAGE = 50,
  COMPARED_MAX = 262144,
  MANIFEST = "application/vnd.gossamer.manifest";

/* --- settings */

const spacePath = (ns) => `/v1/namespaces/${encodeURIComponent(ns)}`;
const spaceOf = (ns) =>
  askJson("/v1/namespaces").then(
    ({ namespaces }) => namespaces.find((space) => space.namespace === ns) ?? { set: [] },
  );

const describe = (space) =>
  (space.history ?? "off") === "off"
    ? "History is off."
    : `History is kept ${space.history === "forever" ? "forever" : `for ${space.history}`}` +
      `${space.history_since ? `, reaches back to ${moment(space.history_since)},` : ""} and uses about ` +
      `${bytes(space.history_used_bytes)}${space.history_bytes ? ` of ${bytes(space.history_bytes)}` : ""}.`;

/* Sends only the edited fields, so that it undoes no change of another client. */
async function saveSettings(ns, shown, fields) {
  const history = fields.get("history").trim(),
    limit = history === "off" ? 0 : Number(fields.get("bytes"));
  await change("PATCH", spacePath(ns), {
    ...(history !== (shown.history ?? "off") && { history }),
    ...(limit !== (shown.history_bytes ?? 0) && { history_bytes: limit }),
  });
}

const editSettings = (ns, space, done) =>
  askFirst({
    title: `History of ${ns}`,
    text: "Shortening the history, or turning it off, permanently deletes older versions.",
    button: "Save",
    preview: [
      el("label", { for: "kept" }, "Keep versions for a duration such as 7d, forever or off"),
      el("input", { id: "kept", name: "history", required: true, value: space.history ?? "off" }),
      el("label", { for: "most" }, "Size limit in bytes (empty for none)"),
      el("input", { id: "most", name: "bytes", type: "number", min: 0, value: space.history_bytes }),
    ],
    act: (fields) => saveSettings(ns, space, fields).then(() => void done()),
  });

/* A line with the history settings of a namespace. It stays empty if the token may not read them. */
export function historySettings(ns) {
  const line = el("p", { class: "row soft" });
  const edit = async (shown) => editSettings(ns, await spaceOf(ns).catch(() => shown), load);
  const load = () =>
    spaceOf(ns).then(
      (space) =>
        show(
          line,
          el("span", {}, describe(space)),
          button("History settings …", () => edit(space), { "data-id": "settings" }),
        ),
      () => null,
    );
  load();
  return line;
}

/* --- versions */

const when = (version) => (version.time ? moment(version.time) : "unknown time");
const typeOf = (version) =>
  version.deleted
    ? "deleted"
    : version.content_type === MANIFEST
      ? "large file"
      : version.type === "value"
        ? "string"
        : version.type;

/* Returns the bytes of a version, or null if it is not a string. */
async function contentOf(ns, key, version) {
  if (!version || typeOf(version) !== "string") return null;
  const reply = await ask(`${pathOf(ns, key)}?${query({ version: version.version })}`, {
    patience: patienceFor(version.size),
  });
  return new Uint8Array(await reply.arrayBuffer());
}

/* Shows a version next to the one before it. The parts of a text that the other one lacks are marked. */
async function differences(ns, key, pair) {
  const contents = await Promise.all(pair.map((version) => contentOf(ns, key, version))),
    texts = contents.map((data) => (data && data.length <= COMPARED_MAX ? textOf(data) : null));
  const content = (version, at) =>
    version.deleted
      ? el("p", {}, "The key was deleted.")
      : !contents[at]
        ? el("p", {}, version.number ?? `The content of this type (${typeOf(version)}) is not shown here.`)
        : texts.includes(null)
          ? present(contents[at], version.content_type)
          : compared(texts[at], [texts[1 - at]]);
  return pair.map(
    (version, at) =>
      version &&
      el(
        "section",
        { class: "card" },
        el("h2", {}, `${at ? "Selected" : "Previous"} version: ${when(version)}`),
        content(version, at),
      ),
  );
}

/* A key may have bytes that JSON cannot hold. */
const base64Of = (key) =>
  btoa(
    query({ key })
      .slice("key=".length)
      .replace(/%(..)/g, (_, code) => String.fromCharCode(Number.parseInt(code, 16))),
  );

const restore = (ns, key, version, done) =>
  askFirst({
    title: `Restore ${short(key)}?`,
    text: `The selected version (${when(version)}) is written as a new version. The current one stays in the history.`,
    button: "Restore",
    act: async () => {
      await change("POST", `/v1/rollback/${encodeURIComponent(ns)}`, {
        key_b64: base64Of(key),
        version: version.version,
      });
      done();
    },
  });

export function open(root, [ns = "", key = ""]) {
  const body = el("tbody"),
    shown = el("div", { class: "values" }),
    status = el("p", { class: "soft", role: "status" }),
    more = button("Load more", () => load(more.value), { hidden: true });
  let versions = [],
    loads = 0,
    selections = 0;
  root.append(
    trail(ns, key),
    el(
      "div",
      { class: "title" },
      el("h1", {}, `Versions of ${short(key.split("/").at(-1) || key)}`),
      el("a", { class: "button", href: toKey(ns, key) }, "Current value"),
    ),
    historySettings(ns),
    shown,
    el(
      "section",
      { class: "card merge" },
      table("Versions", [["Time"], ["Type"], ["Size", true], ["Token"], ["Actions"]], body),
    ),
    status,
    more,
  );
  async function select(at) {
    const mine = ++selections,
      parts = await differences(ns, key, [versions[at + 1], versions[at]]).catch((error) =>
        el("p", { class: "bad" }, error.message),
      );
    if (mine !== selections) return;
    show(shown, parts);
    shown.scrollIntoView({ block: "nearest" });
  }
  const versionButton = (text, version, click) =>
    button(text, click, { "data-id": `${text} ${version.version}` });
  const row = (version, at) =>
    el(
      "tr",
      {},
      el("th", { scope: "row", title: version.time }, when(version), version.current ? " (current)" : ""),
      el("td", {}, typeOf(version)),
      el("td", { class: "number" }, typeOf(version) === "string" ? bytes(version.size) : "–"),
      el("td", {}, version.token ?? version.token_id ?? "–"),
      el(
        "td",
        {},
        versionButton("Show changes", version, () => select(at)),
        " ",
        version.current || version.deleted || ["set", "map"].includes(version.type)
          ? ""
          : versionButton("Restore …", version, () => restore(ns, key, version, load)),
      ),
    );
  async function load(next) {
    const mine = ++loads,
      page = await askJson(
        `${pathOf(ns, key, "history")}?${query({ limit: PAGE, ...(next && { next }) })}`,
      ).catch((error) => ({ error }));
    if (mine !== loads) return;
    if (page.error) {
      status.textContent = page.error.message;
      return void again(body, page.error, () => mine === loads && load(next));
    }
    versions = [...(next ? versions : []), ...page.versions];
    show(body, versions.map(row));
    status.textContent = versions.length ? "" : "This key has no versions.";
    more.hidden = !page.next;
    more.value = page.next ?? "";
    if (!next && versions.length) select(0);
  }
  load();
}
