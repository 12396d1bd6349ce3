/* deeds.js: what can be done to the cluster from the page: each asks first and shows the preview. */
import { ask, askJson, baseOf, change } from "./ask.js";
import { askFirst, button, bytes, el, number, percent, word } from "./dom.js";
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
        `Every key would have ${word(left)} ${left === 1 ? "replica" : "replicas"} instead of ${word(left + 1)}, because no other peer can take over the data.`,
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
  const name = (peer) => (peer === null ? "new replicas" : idOf(peer) ? peer : "new peer"),
    most = Math.max(...moves.map((move) => move.partitions));
  return [
    el(
      "p",
      {},
      `${percent(partitions, of)} of all replicas would move${all ? `: ${bytes(all)}` : ""}.`,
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
    title: `Remove ${peer.name}?`,
    button: `Remove ${peer.name}`,
    isDangerous: true,
    text:
      "Remove a peer only if its machine is permanently gone. The other peers take over its share, and data that only this peer held is lost. " +
      "If the peer ever returns, it hands over the data on its disk and joins as a new peer.",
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
    title: `Decommission ${peer.name}?`,
    button: "Decommission",
    isDangerous: true,
    text: "The peer transfers its data to the other peers, leaves the cluster and shuts down.",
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
    title: `Change the weight of ${peer.name}`,
    button: "Change weight",
    text: "A peer with weight 2 stores twice as much data as a peer with weight 1. A peer with weight 0 stores nothing.",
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
    title: "Add a peer to the cluster",
    button: "Create invite",
    text: "Install Gossamer on the new machine and start it with an invite token. The token is valid for one hour and one machine.",
    preview: preview({ add: 1 }),
    act: async () => {
      const { token } = await (
        await change("POST", "/v1/cluster/invite", { ttl: "1h", uses: 1 })
      ).json();
      const command = `gossamerd --data /srv/gossamer --join ${token}`;
      return [
        el("p", {}, "On a machine with the package, run this as root:"),
        el("pre", { tabindex: 0 }, `gossamer join ${token}`),
        el("p", {}, "Without the package, run this:"),
        el("pre", { tabindex: 0 }, command),
        el(
          "p",
          {},
          button("Copy", (event) =>
            navigator.clipboard?.writeText(command).then(() => {
              event.target.textContent = "Copied";
            }),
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
    title: "Pause this job?",
    button: "Pause",
    act: () => order(job, "paused"),
    text:
      job.kind === "delete"
        ? "The remaining keys are kept until you resume the job."
        : `${job.peer} stops receiving data from other peers until you resume the job or restart the peer. All keys remain available.`,
  });
export const cancel = (job) =>
  askFirst({
    title: "Stop this deletion?",
    button: "Stop deleting",
    act: () => done(change("DELETE", `/v1/jobs/${encodeURIComponent(job.id)}`)),
    text: `${number(job.done)} keys have been deleted. The remaining keys are kept.`,
  });
export const mend = () =>
  askFirst({
    title: "Unblock traffic with all peers?",
    button: "Unblock",
    act: () => done(ask("/v1/self/block", { method: "DELETE" })),
    text: "This peer was told to drop traffic with some other peers, usually to simulate a network partition.",
  });
export const canPause = (job) =>
  !["leave", "hand-off", "move"].includes(job.kind) && ["running", "waiting"].includes(job.state);
