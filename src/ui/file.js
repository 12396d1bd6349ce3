/* file.js: one file with its preview, #/file/BUCKET/PATH, and the controls that a folder shows too. */
import { ask, change, patienceFor } from "./ask.js";
import { askFirst, breadcrumbs, button, bytes, el, facts, moment, pathOf, short, show, to, visible } from "./dom.js";
import { again } from "./store.js";
import { download, transferList } from "./transfers.js";
import { present } from "./value.js";

const TEXT_MAX = 262144, // bytes that are read for a preview
  IMAGE_MAX = 20e6;
/* For files that were uploaded without a media type. */
const IMAGE_TYPES = new Map([
  ...["avif", "bmp", "gif", "jpeg", "png", "webp"].map((name) => [name, `image/${name}`]),
  ["jpg", "image/jpeg"],
  ["svg", "image/svg+xml"],
]);

const folderOf = (path) => path.slice(0, path.lastIndexOf("/") + 1);

/* Links to the bucket and to each folder of a path. */
export const fileTrail = (bucket, path) => breadcrumbs("files", "Files", bucket, path, visible(bucket));

export const downloadButton = (bucket, path) =>
  button("Download", () => download(bucket, path), { "aria-label": `Download ${short(path)}` });

/* Deletes only the version with this entity tag, which is the one that the user has seen. */
export function deleteButton(bucket, path, etag, done) {
  const act = () =>
    change("DELETE", pathOf(bucket, path, "files"), undefined, { "If-Match": etag }).then(done, (error) => {
      if (error.status === 404) return done();
      throw error.status === 412
        ? new Error("Another client has replaced this file, so it was not deleted. Reload to see the new version.")
        : error;
    });
  const click = () =>
    askFirst({
      title: `Delete ${short(path)}?`,
      text: `The file is deleted from the bucket ${bucket}. This cannot be undone.`,
      button: "Delete",
      isDangerous: true,
      act,
    });
  return button("Delete …", click, { "aria-label": `Delete ${short(path)}` });
}

/* Removes the last character, which a range may have cut, if it has several bytes in UTF-8. */
function withoutCutCharacter(data) {
  let start = data.length - 1;
  while (start > data.length - 4 && (data[start] & 0xc0) === 0x80) start--;
  return data[start] >= 0xc0 ? data.subarray(0, start) : data;
}

/* The content reaches the page only as text or as the source of an image, where no script runs. */
async function preview(url, path, headers, signal) {
  const size = Number(headers.get("Content-Length")),
    stored = headers.get("Content-Type") ?? "",
    guessed = IMAGE_TYPES.get(/\.(\w+)$/.exec(path)?.[1].toLowerCase()),
    type = /^(\w+\/octet-stream|)$/.test(stored) ? (guessed ?? "") : stored,
    isImage = type.startsWith("image/"),
    note = (text) => el("p", { class: "soft" }, text);
  if (size === 0) return note("This file is empty.");
  if (headers.has("Content-Encoding")) return note("There is no preview of a file with a content encoding.");
  if (isImage && size > IMAGE_MAX) return note(`There is no preview of an image above ${bytes(IMAGE_MAX)}.`);
  const wanted = isImage ? size : Math.min(size, TEXT_MAX);
  const reply = await ask(url, {
    headers: { Range: `bytes=0-${wanted - 1}`, "If-Match": headers.get("ETag") },
    patience: patienceFor(wanted),
    signal,
  });
  const data = new Uint8Array(await reply.arrayBuffer());
  return present(wanted < size ? withoutCutCharacter(data) : data, type, size);
}

export function open(root, [bucket = "", path = ""]) {
  const url = pathOf(bucket, path, "files"),
    actions = el("div", { class: "row" }),
    details = el("div"),
    body = el("div", { class: "value" }, el("p", { class: "soft" }, "Loading …")),
    closing = new AbortController();
  root.append(
    fileTrail(bucket, path),
    el("div", { class: "title" }, el("h1", {}, short(path.slice(folderOf(path).length) || path)), actions),
    transferList,
    details,
    body,
  );
  async function load() {
    try {
      const { headers } = await ask(url, { method: "HEAD", isRead: true, signal: closing.signal });
      show(
        actions,
        downloadButton(bucket, path),
        deleteButton(bucket, path, headers.get("ETag"), () => {
          location.hash = to("files", bucket, folderOf(path));
        }),
      );
      show(
        details,
        facts([
          ["Size", bytes(Number(headers.get("Content-Length")))],
          ["Content type", headers.get("Content-Type")],
          ["Modified", moment(headers.get("Last-Modified"))],
          ["ETag", headers.get("ETag").replaceAll('"', "")],
        ]),
      );
      show(body, await preview(url, path, headers, closing.signal));
    } catch (error) {
      if (closing.signal.aborted) return;
      if (error.status === 412) return load(); /* it was replaced between the two requests */
      const text = { 403: "The token does not allow reading this file.", 404: "There is no such file." };
      show(body, el("p", { class: "bad", role: "alert" }, text[error.status] ?? error.message));
      again(root, error, load);
    }
  }
  load();
  return () => closing.abort();
}
