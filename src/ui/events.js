/* events.js: what happened, as the asked peer saw it, and goes on as it happens. */
import { follow, served } from "./ask.js";
import { el } from "./dom.js";
import { showEvent } from "./peer.js";

const MOST = 500,
  ROUTINE = ["node-opened", "scrubbed", "recount-all", "recounted-all", "sums-kept", "leftover-dropped", "stray-swept"],
  TOPICS = [
    ["", "All"],
    ["members", "Membership"],
    ["ring", "Placement"],
    ["jobs", "Jobs"],
    ["store", "Storage"],
    ["config", "Settings"],
  ];

export function open(root, [topic = ""]) {
  const list = el("ol", { class: "events" }),
    routine = el("input", { type: "checkbox", change: () => list.classList.toggle("all", routine.checked) }),
    ending = new AbortController();
  root.append(
    el(
      "div",
      { class: "title" },
      el("h1", {}, "Events"),
      el(
        "nav",
        { "aria-label": "Topics" },
        TOPICS.map(([name, text]) =>
          el(
            "a",
            {
              href: `#/events${name && `/${name}`}`,
              "aria-current": name === topic ? "page" : null,
            },
            text,
          ),
        ),
      ),
    ),
    el("p", { class: "lead" }, `Events recorded by ${served() ?? "this peer"}, newest first.`),
    el("p", {}, el("label", {}, routine, " Show routine events")),
    list,
  );
  follow(
    `/v1/events${topic && `?topics=${topic}`}`,
    ending.signal,
    () => list.replaceChildren(),
    (event) => {
      list.prepend(showEvent(event));
      list.firstChild.classList.toggle("routine", ROUTINE.includes(event.event));
      while (list.children.length > MOST) list.lastChild.remove();
    },
  );
  return () => ending.abort();
}
