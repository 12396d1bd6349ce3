/* files.js: the list of buckets, and the files of one folder: #/files and #/files/BUCKET/PREFIX. */
import { askJson } from "./ask.js";
import { ago, button, bytes, el, meant, moment, number, query, short, show, table, to, visible } from "./dom.js";
import { deleteButton, downloadButton, fileTrail } from "./file.js";
import { again } from "./store.js";
import { onUploaded, transferList, upload } from "./transfers.js";

const PAGE = 200; /* files and folders of one request */

/* A form that opens a folder. Folders and buckets need not exist before their first upload. */
function folderForm(label, example, placeOf) {
  const field = el("input", {
    required: true,
    "aria-label": label,
    placeholder: example,
    spellcheck: "false",
    autocomplete: "off",
    pattern: String.raw`(?!(.*\/)?((\.\.?|\s*)\/|(\.\.?|\s+)$)).*`,
    title: "No part of the name may be blank, . or ..",
  });
  const submit = (event) => {
    event.preventDefault();
    location.hash = placeOf(meant(field.value).replace(/\/?$/, "/"));
  };
  return el("form", { class: "row", submit }, field, el("button", {}, "Open or create"));
}

const bucketRow = (space) =>
  el(
    "tr",
    {},
    el("th", { scope: "row" }, el("a", { href: to("files", space.namespace) }, space.namespace)),
    el("td", { class: "number" }, space.bytes === undefined ? "–" : bytes(space.bytes)),
    el("td", { class: "number" }, space.quota_bytes ? bytes(space.quota_bytes) : "none"),
  );

function openBuckets(root) {
  const body = el("tbody"),
    status = el("p", { class: "soft", role: "status" }, "Loading …"),
    card = el(
      "div",
      { class: "card entries", hidden: true },
      table("Buckets", [["Bucket"], ["Size", true], ["Quota", true]], body),
    );
  const form = folderForm("Bucket", "bucket name", (text) => {
    const [bucket, ...rest] = text.split("/");
    return to("files", bucket, rest.join("/"));
  });
  root.append(el("div", { class: "title toolbar" }, el("h1", {}, "Files"), form), transferList, card, status);
  async function load() {
    try {
      const { namespaces } = await askJson("/v1/namespaces?sizes=true");
      const buckets = namespaces.filter((space) => space.bucket ?? space.conflict === "strong");
      show(body, buckets.map(bucketRow));
      card.hidden = !buckets.length;
      status.textContent = buckets.length ? "" : "There are no buckets yet. Enter a name, and upload the first file.";
    } catch (error) {
      status.textContent = error.message;
      again(root, error, load);
    }
  }
  load();
  return onUploaded(load);
}

function openFolder(root, bucket, prefix) {
  const body = el("tbody"),
    status = el("p", { class: "soft", role: "status" }, "Loading …"),
    more = button("Load more", () => load(next), { hidden: true }),
    card = el(
      "div",
      { class: "card entries files", hidden: true },
      table("Files", [["Name"], ["Size", true], ["Modified"], [""]], body),
    );
  const picker = el("input", {
    type: "file",
    multiple: true,
    hidden: true,
    change: () => {
      for (const file of picker.files) upload(bucket, prefix + file.name, file);
      picker.value = ""; /* so that the same file can be chosen again */
    },
  });
  let next = null,
    latest = 0;
  root.append(
    fileTrail(bucket, prefix),
    el(
      "div",
      { class: "title toolbar" },
      el("h1", {}, short(prefix || bucket)),
      el(
        "div",
        { class: "row" },
        folderForm("Folder", "folder name", (name) => to("files", bucket, prefix + name)),
        button("Upload files …", () => picker.click(), { class: "first" }),
        picker,
      ),
    ),
    transferList,
    card,
    status,
    more,
  );
  const nameCell = (view, path) =>
    el(
      "th",
      { scope: "row" },
      el(
        "a",
        { href: to(view, bucket, path), title: visible(path), "data-id": `${view} ${path}` },
        short(path.slice(prefix.length)) || el("i", {}, "(folder marker)"),
      ),
    );
  const folderRow = (path) =>
    el("tr", {}, nameCell("files", path), el("td", { class: "number soft" }, "folder"), el("td"), el("td"));
  function fileRow(file) {
    const row = el(
      "tr",
      {},
      nameCell("file", file.path),
      el("td", { class: "number" }, bytes(file.size)),
      el("td", { class: "soft", title: moment(file.modified) }, ago(file.modified)),
      el(
        "td",
        { class: "actions" },
        downloadButton(bucket, file.path),
        deleteButton(bucket, file.path, `"${file.etag}"`, () => {
          row.remove();
          describe();
        }),
      ),
    );
    return row;
  }
  function describe() {
    const count = body.children.length;
    card.hidden = !count;
    more.hidden = next === null;
    status.textContent =
      next !== null
        ? `Showing the first ${number(count)} files and folders.`
        : count
          ? ""
          : "This folder is empty.";
  }
  /* Loads the page after the path `after`, or starts again with the first page. */
  async function load(after) {
    const mine = ++latest,
      fields = { prefix, delimiter: "/", limit: PAGE, ...(after && { start_after: after }) };
    const page = await askJson(`/v1/files/${encodeURIComponent(bucket)}?${query(fields)}`).catch(
      (error) => ({ error }),
    );
    if (mine !== latest) return;
    if (page.error) {
      status.textContent =
        page.error.status === 404
          ? "This bucket does not exist. The first upload creates it, unless a namespace that is not strong has this name."
          : page.error.message;
      again(root, page.error, () => mine === latest && load(after));
      return;
    }
    const rows = [...page.prefixes.map(folderRow), ...page.files.map(fileRow)];
    if (after) body.append(...rows);
    else show(body, rows);
    next = page.next;
    describe();
  }
  load();
  return onUploaded((target) => target.bucket === bucket && target.path.startsWith(prefix) && load());
}

export const open = (root, [bucket, prefix = ""]) =>
  bucket ? openFolder(root, bucket, prefix.replace(/[^/]$/, "$&/")) : openBuckets(root);
