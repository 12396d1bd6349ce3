/* key.js: one key: what it holds, where its copies are, editing and deleting. #/key/NS/KEY */
import { ALONE, ask, askJson, change, patienceFor, read } from "./ask.js";
import { creators, showEntries, showRedis } from "./collection.js";
import {
  askFirst,
  breadcrumbs,
  button,
  bytes,
  el,
  facts,
  hold,
  keyOf,
  moment,
  named,
  pathOf,
  query,
  released,
  short,
  show,
  to,
  toKey,
  ttlUntil,
  visible,
} from "./dom.js";
import {
  draftOf,
  keepDraft,
  faultOf,
  isJson,
  kept,
  openEditor,
  present,
  tellFault,
  TEXT,
  textOf,
  throwAway,
} from "./value.js";
import { showValues } from "./merge.js";
import { mapType, REDIS } from "./redis.js";
import { again } from "./store.js";
import { showTable, showTyped } from "./typed.js";

const EDIT_MAX = 262144;

/* The namespace and each folder on the way to a key. */
export const trail = (ns, key) => breadcrumbs("keys", "Keys", ns, key);

/* Describes the replicas of a key, and reports whether all of them responded and agree. */
async function copies(ns, key) {
  const { owners, agree } = await askJson(`/v1/ring/lookup?${query({ ns, key, verify: true })}`);
  const silent = owners.filter((owner) => owner.answer !== "ok").map((owner) => owner.peer);
  return {
    text: `${named(owners.map((owner) => owner.peer))}${silent.length ? `; ${named(silent)} did not respond` : agree ? " (in sync)" : " (not yet in sync)"}`,
    isInSync: agree && !silent.length,
  };
}

/* The conflict setting of a namespace; lww, which needs the most care, if it is unknown. */
const conflictOf = (ns) =>
  askJson("/v1/namespaces")
    .then(
      ({ namespaces }) =>
        namespaces.find((space) => space.namespace === ns) ?? askJson("/v1/namespaces/_default"),
    )
    .then(
      ({ conflict }) => conflict,
      () => "lww",
    );

const MANIFEST = "application/vnd.gossamer.manifest";

/* In /v1/files, only a plain value has a dash in its entity tag. */
const isFile = (ns, key) =>
  ask(pathOf(ns, key, "files"), { method: "HEAD" }).then(
    ({ headers }) => !headers.get("ETag").includes("-"),
    (error) => (error.status < 500 ? false : Promise.reject(error)),
  );

async function showOne(root, acts, { ns, key, place, name, size }, reopen) {
  const reply = await read(`${pathOf(ns, key)}?siblings=all`, {
      patience: patienceFor(size),
      headers: { Accept: `${MANIFEST}, */*` },
    }),
    path = pathOf(ns, key);
  if (reply.status === 300)
    return showValues(root, { path, place, name }, await reply.json(), reopen);
  const data = new Uint8Array(await reply.arrayBuffer()),
    { headers } = reply,
    type = headers.get("Content-Type"),
    text = textOf(data),
    [fields] = kept(headers);
  if (type === MANIFEST)
    return void root.append(
      el(
        "p",
        { class: "lead" },
        "This key lists the chunks of a large file. ",
        el("a", { href: to("file", ns, key) }, "Open the file"),
      ),
    );
  const where = el("span", {}, "…"),
    body = el("div", { class: "value" }, present(data, type ?? "")),
    ends = headers.get("Gossamer-Expires");
  const seek = () =>
    copies(ns, key).then(
      (replicas) => {
        where.textContent = replicas.text;
        /* A write is acknowledged before the last replica has it. */
        if (!replicas.isInSync) again(where, {}, seek);
      },
      (error) => {
        where.textContent = "unknown";
        again(where, error, seek);
      },
    );
  seek();
  /* The remaining TTL is computed when saving. With conflict=lww a concurrent write would be lost, so the save is
   * conditional. */
  async function save(value, as) {
    const conflict = await conflictOf(ns);
    if (conflict === "strong" && (await isFile(ns, key)))
      throw new Error(
        "This key is a file, and saving would remove its tags and headers. Upload a new version under Files.",
      );
    return change("PUT", path + kept(headers)[1], value, {
      ...fields,
      ...(conflict === "lww" && { "If-Match": headers.get("ETag") }),
      ...(as && { "Content-Type": as }),
    });
  }
  const told = el("p", { class: "bad", role: "alert" });
  async function replace(as = type) {
    const [file] = upload.files,
      fault = isJson(as) && faultOf(await file.text());
    if (fault)
      return tellFault(told, fault, file.type && !isJson(file.type) ? file.type : TEXT, replace);
    return save(file, as).then(reopen, (error) => {
      told.textContent = error.message;
    });
  }
  const upload = el("input", { type: "file", hidden: true, change: () => replace() });
  const canEdit = text !== null && data.length <= EDIT_MAX && !type?.startsWith("image/");
  const edit = () =>
    openEditor(body, {
      ...{ place, name, text, type: type ?? TEXT, context: fields["Gossamer-Context"], save },
      now: [el("h2", {}, "Current value"), present(data, type ?? "")],
      done: reopen,
    });
  const address = URL.createObjectURL(new Blob([data], { type: "application/octet-stream" }));
  show(
    acts,
    canEdit && button("Edit", () => edit().focus(), { "data-id": "edit" }),
    button("Upload file …", () => upload.click()),
    upload,
    el(
      "a",
      { class: "button", href: address, download: key.split("/").at(-1) || "value" },
      "Download",
    ),
    button("Delete …", () => remove(ns, key, headers.get("Gossamer-Context"))),
  );
  root.append(
    facts([
      ["Type", "string"],
      ["Content type", type],
      ["Size", bytes(data.length)],
      ["Modified", moment(headers.get("Gossamer-Modified"))],
      ["TTL", ttlUntil(ends)],
      ["Stored on", where],
      ["Key", key.length > 100 ? el("div", { class: "whole", tabindex: 0 }, visible(key)) : null],
    ]),
    reply.isAlone ? el("p", { class: "warn" }, ALONE) : "",
    told,
    body,
    text?.length > EDIT_MAX
      ? el(
          "p",
          { class: "soft" },
          "This value is too large to edit here. Upload a file to replace it.",
        )
      : "",
  );
  /* A write may have been done although nobody said so. */
  if (!reply.isAlone && draftOf(place)?.text === text?.replaceAll("\r\n", "\n")) keepDraft(place);
  if (canEdit && draftOf(place)) edit();
  return () => URL.revokeObjectURL(address);
}

const remove = (ns, key, context) =>
  askFirst({
    title: `Delete ${short(key)}?`,
    button: "Delete",
    isDangerous: true,
    text: `The key is deleted from all replicas in the namespace ${ns}. This can be undone only if the namespace keeps history.`,
    act: async () => {
      await change(
        "DELETE",
        pathOf(ns, key),
        undefined,
        context ? { "Gossamer-Context": context } : {},
      );
      location.hash = to("keys", ns, key.replace(/[^/]*$/, ""));
    },
  });

/* What was typed over a value that is no text any more. */
const leftOver = (place, done) =>
  el(
    "section",
    {},
    el("h2", {}, "Unsaved changes"),
    el("pre", { tabindex: 0 }, draftOf(place).text),
    button("Discard", () => throwAway(place, done)),
  );

/* Fills `body` and `acts` with the current state of a key. It may return a function that frees the view's resources. */
async function showKey(body, acts, { ns, key, place, name }, reopen) {
  // If too many peers are down for a listing, the key itself may still be readable.
  const found = await read(
    `/v1/kv/${encodeURIComponent(ns)}?${query({ prefix: key, limit: 1 })}`,
  ).then(
    async (reply) => (await reply.json()).items.find((item) => keyOf(item) === key),
    () => ({ type: "value", size: 5e5 }),
  );
  if (found?.type === "value")
    return showOne(body, acts, { ns, key, place, name, size: found.size }, reopen);
  if (!found) {
    const form = el("div", { "data-new": true });
    body.append(
      el("p", { class: "lead" }, "This key does not exist yet. Enter a value to create it."),
      form,
    );
    openEditor(form, {
      ...{ place, name, text: "", context: "" },
      save: (value, type) =>
        change("PUT", pathOf(ns, key), value, { "If-None-Match": "*", "Content-Type": type }),
      done: reopen,
    });
    conflictOf(ns).then(
      (conflict) => conflict === "strong" && form.after(creators(ns, key, reopen)),
    );
    return null;
  }
  show(acts, button("Delete …", () => remove(ns, key)));
  if (found.type === "table") await showTable(body, (room) => pathOf(ns, key, room));
  else if (found.type === REDIS) await showRedis(body, acts, ns, key, reopen);
  else {
    body.append(
      facts([
        ["Type", found.type],
        ["TTL", ttlUntil(found.expires)],
      ]),
    );
    if (found.type === "map") await showEntries(body, mapType(pathOf(ns, key, "crdt")));
    else await showTyped(body, pathOf(ns, key, "crdt"), found.type, reopen, { place, name });
  }
  return null;
}

export function open(root, [ns = "", key = ""]) {
  const place = toKey(ns, key),
    name = `${ns}/${key}`;
  let shown = { acts: el("div"), body: el("div") },
    latest = 0;
  root.append(
    trail(ns, key),
    el(
      "div",
      { class: "title" },
      el("h1", {}, short(key.split("/").at(-1) || key || "New key")),
      shown.acts,
    ),
    shown.body,
  );
  /* The new content is built off screen and replaces the old in one step. Buttons therefore do not vanish while it
   * loads, and of two overlapping calls only the later one is shown. */
  async function reopen() {
    const mine = ++latest,
      acts = el("div", { class: "row" }),
      body = el("div");
    const close = await showKey(body, acts, { ns, key, place, name }, reopen).catch((error) => {
      show(body, el("p", { class: "bad" }, error.message));
      again(body, error, reopen);
    });
    acts.append(el("a", { class: "button", href: to("history", ns, key) }, "Versions"));
    await released();
    if (mine !== latest || !root.isConnected) return void close?.();
    if (draftOf(place) && !body.querySelector("textarea, [data-id=member]"))
      body.append(leftOver(place, reopen));
    const giveBack = hold(root);
    shown.close?.();
    shown.acts.replaceWith(acts);
    shown.body.replaceWith(body);
    shown = { acts, body, close };
    body.querySelector("[data-new] textarea")?.focus();
    giveBack();
  }
  reopen();
  return () => shown.close?.();
}
