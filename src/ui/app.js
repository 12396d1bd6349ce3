/* app.js: the frame around the views, and which of them an address shows: #/view/part/part. */
import { askJson, cameFrom, hasMoved, served } from "./ask.js";
import { $, el, show, to, unescaped } from "./dom.js";
import { makeFind } from "./find.js";
import { listen, start } from "./store.js";
import { showDrafts } from "./value.js";
import * as admin from "./admin.js";
import * as cron from "./cron.js";
import * as events from "./events.js";
import * as file from "./file.js";
import * as files from "./files.js";
import * as versions from "./history.js";
import * as home from "./home.js";
import * as key from "./key.js";
import * as keys from "./keys.js";
import * as peer from "./peer.js";
import * as services from "./services.js";
import * as sql from "./sql.js";
import * as trace from "./trace.js";

const VIEWS = {
  "": home,
  peers: peer,
  peer,
  keys,
  key,
  history: versions,
  conflicts: keys,
  files,
  file,
  sql,
  services,
  cron,
  events,
  admin,
  thread: trace,
  trace,
};
/* What stands on top, and the views that belong to each. */
const TABS = [
  ["", "Overview", []],
  ["peers", "Peers", ["peer", "thread", "trace"]],
  ["keys", "Keys", ["key", "history", "conflicts"]],
  ["files", "Files", ["file"]],
  ["sql", "SQL", []],
  ["services", "Services", []],
  ["cron", "Cron", []],
  ["events", "Events", []],
  ["admin", "Admin", []],
];

/* Of each entry of the browser's history: how far it was scrolled, and the link that led away. */
const left = new Map();
let close = null,
  entry = null;

/* Somebody comes back: the link has the focus again as soon as it is there. */
function comeBack(root, { y, href }) {
  const find = () => {
    const link = [...root.querySelectorAll("a")].find((one) => one.getAttribute("href") === href);
    if (!link) return false;
    if (document.activeElement === $("view")) link.focus({ preventScroll: true });
    scrollTo(0, y);
    return true;
  };
  if (find()) return;
  const watcher = new MutationObserver(() => find() && watcher.disconnect());
  watcher.observe(root, { childList: true, subtree: true });
  setTimeout(() => watcher.disconnect(), 3000);
}

/* Opens the view of the address; one that does not exist is the overview. */
function go() {
  const isFirst = entry === null;
  left.set(entry, { y: scrollY, href: document.activeElement?.getAttribute("href") });
  const was = left.get(history.state?.entry);
  entry = history.state?.entry ?? Date.now();
  history.replaceState({ entry }, "");
  const [name, ...parts] = location.hash.replace(/^#\/?/, "").split("/").map(unescaped),
    view = Object.hasOwn(VIEWS, name) ? VIEWS[name] : home;
  close?.();
  document.querySelector("dialog[open]")?.close();
  const root = el("div", { "data-view": name || "home" });
  $("view").replaceChildren(root);
  show(
    $("nav"),
    TABS.map(([tab, text, more]) =>
      el(
        "a",
        {
          href: to(tab),
          "data-id": tab || "home",
          "aria-current": VIEWS[tab] === view || more.includes(name) ? "page" : null,
        },
        text,
      ),
    ),
  );
  showDrafts();
  close = view.open(root, parts, name) ?? null;
  if (!isFirst && document.activeElement === document.body)
    $("view").focus({ preventScroll: true });
  scrollTo(0, 0);
  if (was) comeBack(root, was);
}

listen((store) => {
  document.title = `${served() ?? "…"} – Gossamer`;
  $("view").classList.toggle("stale", Boolean(store.error));
  const text =
    store.error ??
    (hasMoved() ? `${cameFrom()} is not responding. The web UI is using ${served()} instead.` : "");
  if ($("notice").textContent !== text)
    show($("notice"), text && el("p", { class: store.error ? "bad" : "warn" }, text));
  if ($("about").dataset.by !== served() && !store.error)
    askJson("/version")
      .then(({ version }) => {
        $("about").dataset.by = served();
        show(
          $("about"),
          el("span", {}, `Gossamer ${version}, connected to `, el("b", {}, served())),
        );
      })
      .catch(() => null);
});
makeFind($("find"));
history.scrollRestoration = "manual";
document.querySelector(".skip").addEventListener("click", (event) => {
  event.preventDefault();
  $("view").focus();
});
addEventListener("hashchange", go);
document.addEventListener("visibilitychange", start);
go();
start();
