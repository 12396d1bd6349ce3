/* transfers.js: the queue of uploads and downloads, with their progress. It continues in other views. */
import { ask, isLinkable, transfer } from "./ask.js";
import { bytes, el, pathOf, short, show } from "./dom.js";

/* A browser opens six connections to a peer, and the rest of the UI needs some of them. */
const RUNNING_MAX = 2,
  SMALL_MAX = 1e6, // bytes of an upload that starts without checkWritable
  SAVE_MS = 60000; /* for which the browser may begin to save a downloaded copy */

const waiting = [],
  listeners = new Set(),
  list = el("ul");
let running = 0;

const button = (text, click) => el("button", { type: "button", "data-id": text, click }, text);
const remove = (row) => {
  row.remove();
  transferList.hidden = !list.children.length;
};

/* The element that lists the transfers. Each view of files shows it. */
export const transferList = el(
  "section",
  { class: "card transfers", hidden: true },
  el(
    "div",
    { class: "title" },
    el("h2", {}, "Transfers"),
    button("Clear finished", () => list.querySelectorAll(".finished").forEach(remove)),
  ),
  list,
);

/* Calls `listener` with the bucket and path of each finished upload, until the returned function is called. */
export function onUploaded(listener) {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

async function work() {
  if (running === RUNNING_MAX) return;
  for (running++; waiting.length;) await waiting.shift()();
  running--;
}
addEventListener("beforeunload", (event) => running && event.preventDefault());

/* Adds a row, and queues `run`. That gets a signal and a progress callback, and returns the final status. If it
 * throws an error with `choice`, the row offers that label and function in place of a retry. */
function enqueue(name, run) {
  const status = el("small"),
    bar = el("progress", { "aria-label": `Progress of ${name}` }),
    actions = el("span", { class: "actions" }),
    row = el("li", { class: "task" }, el("div", {}, el("p", {}, name), status, bar), actions);
  function progress(done, total) {
    bar.value = total ? done / total : 0;
    status.textContent = total ? `${bytes(done)} of ${bytes(total)}` : bytes(done);
  }
  function finish(text, isFailed, action) {
    show(status, el("span", { class: isFailed ? "bad" : "good", role: isFailed ? "alert" : null }, text));
    show(actions, action);
    bar.hidden = true;
    row.classList.add("finished");
  }
  function start(attempt) {
    const cancel = new AbortController(),
      retry = () => button("Retry", () => start(attempt));
    cancel.signal.addEventListener("abort", () => finish("Cancelled.", true, retry()));
    row.classList.remove("finished");
    status.textContent = "Waiting …";
    bar.hidden = false;
    bar.value = 0;
    show(actions, button("Cancel", () => cancel.abort()));
    waiting.push(async () => {
      try {
        cancel.signal.throwIfAborted();
        finish(await attempt(cancel.signal, progress), false);
      } catch (error) {
        if (cancel.signal.aborted) return;
        const [label, other] = error.choice ?? [];
        finish([error.message, error.hint].filter(Boolean).join("; "), true, other ? button(label, () => start(other)) : retry());
      }
    });
    work();
  }
  list.append(row);
  transferList.hidden = false;
  start(run);
}

/* This request also asks for a token or fails over, if necessary, which `transfer` does not. */
const exists = (url, signal) =>
  ask(url, { method: "HEAD", isRead: true, signal }).then(
    () => true,
    (error) => (error.status ? false : Promise.reject(error)),
  );

/* A browser reads a refusal only after it has sent the whole body. This empty upload gets the refusal first. It never
 * stores a file, because no file has its entity tag. */
const checkWritable = (url, signal) =>
  ask(url, { method: "PUT", headers: { "If-Match": '"none"' }, isRead: true, signal }).catch((error) => {
    if (error.status !== 412) throw error;
  });

/* Uploads a File, which the browser streams from the disk. An existing file is replaced only after confirmation. */
export function upload(bucket, path, file) {
  const url = pathOf(bucket, path, "files");
  const conflict = () =>
    Object.assign(new Error("A file with this name already exists."), { choice: ["Replace", put(true)] });
  const put = (replaces) => async (signal, progress) => {
    if ((await exists(url, signal)) && !replaces) throw conflict();
    if (file.size > SMALL_MAX) await checkWritable(url, signal);
    const headers = { "Content-Type": file.type || "application/octet-stream" };
    if (!replaces) headers["If-None-Match"] = "*";
    await transfer("PUT", url, { headers, body: file, signal, progress }).catch((error) => {
      throw error.status === 412 ? conflict() : error;
    });
    for (const listener of listeners) listener({ bucket, path });
    return `Uploaded ${bytes(file.size)}.`;
  };
  enqueue(short(`${bucket}/${path}`), put(false));
}

/* A link streams to the disk, but cannot send a token. Otherwise the browser first makes a temporary copy. */
export function download(bucket, path) {
  const url = pathOf(bucket, path, "files"),
    save = (href) => el("a", { href, download: path.split("/").at(-1) || "file" }).click();
  if (isLinkable()) return save(url);
  return enqueue(short(`${bucket}/${path}`), async (signal, progress) => {
    await exists(url, signal);
    const copy = await transfer("GET", url, { signal, progress });
    /* A blob URL has the UI's origin, so it must never have a type that a browser would run. */
    const address = URL.createObjectURL(copy.slice(0, copy.size, "application/octet-stream"));
    save(address);
    setTimeout(() => URL.revokeObjectURL(address), SAVE_MS);
    return `Downloaded ${bytes(copy.size)}.`;
  });
}
