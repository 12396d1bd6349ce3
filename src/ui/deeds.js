/* deeds.js: what can be done to the cluster from the page: each asks first and shows the preview. */
import { ask, askJson, baseOf, change } from "./ask.js";
import { askFirst, bytes, el, number, percent, word } from "./dom.js";
import { idOf, refresh, store } from "./store.js";

const done = async (promise) => {
  await promise;
  await refresh();
};

/* With no more peers than copies nothing moves, and every key has a copy less. */
function lost({ remove, weight }) {
  const holders = store.peers.filter((peer) => peer.share > 0),
    isGone = holders.some((peer) => peer.name === remove || weight === `${peer.name}:0`),
    left = holders.length - 1;
  return isGone && left < store.cluster.replicas
    ? el(
        "p",
        { class: "warn" },
        `Every key would have ${word(left)} ${left === 1 ? "copy" : "copies"} in place of ${word(left + 1)}: no other peer can take them.`,
      )
    : null;
}

/* Who would get what, from GET /v1/ring/preview. */
async function preview(query) {
  const {
    partitions,
    of,
    bytes: all,
    moves,
  } = await askJson(`/v1/ring/preview?${new URLSearchParams(query)}`);
  if (!moves.length) return lost(query) ?? el("p", {}, "No data has to move.");
  const name = (peer) => (peer === null ? "new copies" : idOf(peer) ? peer : "the new one"),
    most = Math.max(...moves.map((move) => move.partitions));
  return [
    el(
      "p",
      {},
      `${percent(partitions, of)} of all copies would move${all ? `: ${bytes(all)}` : ""}.`,
    ),
    el(
      "ul",
      { class: "moves" },
      moves
        .slice(0, 8)
        .map((move) =>
          el(
            "li",
            {},
            el("span", {}, `${name(move.from)} → ${name(move.to)}`),
            el("meter", { max: most, value: move.partitions, "aria-hidden": "true" }),
            el(
              "span",
              { class: "soft" },
              move.bytes ? bytes(move.bytes) : percent(move.partitions, of),
            ),
          ),
        ),
    ),
  ];
}

export const forget = (peer) =>
  askFirst({
    title: `Give up ${peer.name}?`,
    button: `Give up ${peer.name}`,
    isDangerous: true,
    text:
      "Do this when the machine is gone for good. The others take over its share; what only it held is lost. " +
      "If it runs again one day it hands over what its disk holds, and joins as new.",
    preview: preview({ remove: peer.name }),
    act: () =>
      done(
        change(
          "DELETE",
          `/v1/members/${encodeURIComponent(peer.name)}?confirm=${encodeURIComponent(peer.name)}`,
        ),
      ),
  });

export const leave = (peer) =>
  askFirst({
    title: `Let ${peer.name} leave?`,
    button: "Hand over and stop",
    isDangerous: true,
    text: "It hands its data to the others first, then its process ends.",
    preview: preview({ remove: peer.name }),
    act: () => done(ask("/v1/cluster/leave", { method: "POST", at: baseOf(peer.name) })),
  });

export function weigh(peer) {
  const field = el("input", {
    type: "number",
    name: "weight",
    min: 0,
    max: 64,
    value: peer.weight ?? 1,
    id: "weight",
    required: true,
  });
  const shown = el("div", { class: "preview" });
  const look = async () =>
    shown.replaceChildren(
      ...[
        await preview({ weight: `${peer.name}:${field.value}` }).catch((error) =>
          el("p", {}, error.message),
        ),
      ].flat(),
    );
  field.addEventListener("change", look);
  askFirst({
    title: `The share of ${peer.name}`,
    button: "Change it",
    text: "A peer of weight 2 holds twice as much as one of weight 1. With 0 it stores nothing.",
    preview: [el("p", {}, el("label", { for: "weight" }, "Weight "), field), shown],
    act: (form) =>
      done(
        change("PUT", `/v1/members/${encodeURIComponent(peer.name)}/weight`, {
          weight: Number(form.get("weight")),
        }),
      ),
  });
}

export const invite = () =>
  askFirst({
    title: "One more machine",
    button: "Make an invitation",
    text: "Install Gossamer there, then start it with the invitation. It holds for an hour and for one machine.",
    preview: preview({ add: 1 }),
    act: async () => {
      const { token } = await (
        await change("POST", "/v1/cluster/invite", { ttl: "1h", uses: 1 })
      ).json();
      const command = `gossamerd --data /srv/gossamer --join ${token}`;
      return [
        el("p", {}, "On the new machine:"),
        el("pre", { tabindex: 0 }, command),
        el(
          "p",
          {},
          el(
            "button",
            {
              type: "button",
              click: (event) =>
                navigator.clipboard?.writeText(command).then(() => {
                  event.target.textContent = "Copied";
                }),
            },
            "Copy",
          ),
        ),
      ];
    },
  });

const order = (job, state) =>
  done(change("PATCH", `/v1/jobs/${encodeURIComponent(job.id)}`, { state }));
export const resume = (job) => order(job, "running");
export const pause = (job) =>
  askFirst({
    title: "Pause this?",
    button: "Pause",
    act: () => order(job, "paused"),
    text:
      job.kind === "delete"
        ? "The keys that are left stay until it goes on."
        : `${job.peer} takes nothing from others until it goes on, or is started again. Every key is served meanwhile.`,
  });
export const cancel = (job) =>
  askFirst({
    title: "End this deletion?",
    button: "End it",
    act: () => done(change("DELETE", `/v1/jobs/${encodeURIComponent(job.id)}`)),
    text: `${number(job.done)} keys are gone. The others stay.`,
  });
export const mend = () =>
  askFirst({
    title: "Let it talk to all peers again?",
    button: "Let it talk",
    act: () => done(ask("/v1/self/block", { method: "DELETE" })),
    text: "Somebody had this peer drop what some others say, for a test.",
  });
export const canPause = (job) =>
  !["leave", "hand-off"].includes(job.kind) && ["running", "waiting"].includes(job.state);
