/* services.js: registered services with their instances and proxy routes. Unhealthy ones come first. */
import { askJson, change } from "./ask.js";
import { askCertificates, certificateTable } from "./certificates.js";
import {
  askFirst,
  el,
  many,
  number,
  optional,
  query,
  rate,
  released,
  show,
  state,
  table,
} from "./dom.js";

const PERIOD_MS = 3000,
  SHOWN_MAX = 200,
  ORDER = ["critical", "warning", "draining", "maintenance", "passing"];
const COLUMNS = [
  ["Instance"],
  ["Health"],
  ["Address"],
  ["Peer"],
  ["Tags"],
  ["Active", true, "requests in progress at this peer's proxy"],
  ["Requests/s", true, "through this peer's proxy"],
  ["Load", true, "as reported by the instance"],
  ["Check output"],
  ["Actions"],
];

export const stateOf = (instance) =>
  instance.maintenance ? "maintenance" : instance.draining ? "draining" : instance.health;
const worstFirst = (a, b) =>
  ORDER.indexOf(stateOf(a)) - ORDER.indexOf(stateOf(b)) ||
  a.id.localeCompare(b.id, undefined, { numeric: true });
export const outputOf = ({ reason, checks }) =>
  [
    reason,
    ...checks.map(({ id, output }) => output && (checks.length > 1 ? `${id}: ${output}` : output)),
  ].filter(Boolean);

/* Calls `update` repeatedly while the page is visible, less often if it is slow. Returns a function that stops. */
export function poll(update) {
  let timer = 0,
    isStopped = false;
  async function run() {
    const begun = performance.now();
    if (!document.hidden) await update();
    const pause = Math.min(60e3, PERIOD_MS + 20 * (performance.now() - begun));
    if (!isStopped) timer = setTimeout(run, pause);
  }
  run();
  return () => {
    isStopped = true;
    clearTimeout(timer);
  };
}

/* The button that drains an instance or resumes it. Browsers cannot address a path segment of dots. */
function drainButton({ service, id, peer, draining }, isLast, update) {
  const path = (fields) =>
    `/v1/services/${encodeURIComponent(service)}/${encodeURIComponent(id)}/drain?${query({ ...(peer && { peer }), ...fields })}`;
  const drain = {
    title: `Drain ${id}?`,
    text: isLast
      ? `This is the last healthy instance of ${service}. New requests to the service fail until you resume it.`
      : "The instance gets no new requests until you resume it. Requests in progress can finish.",
    button: "Drain",
    isDangerous: true,
    async act() {
      const { status } = await change("POST", path({ wait: "5s" }));
      await update();
      return status === 202
        ? el(
            "p",
            { class: "warn" },
            "The instance is draining, but may still have requests. Do not stop it yet.",
          )
        : el("p", {}, "The instance is drained: no live peer has a request in progress to this instance.");
    },
  };
  const resume = {
    title: `Resume ${id}?`,
    text: "The instance gets requests again while it is healthy.",
    button: "Resume",
    act: () => change("DELETE", path()).then(update),
  };
  return el(
    "button",
    {
      type: "button",
      "data-id": `drain ${service} ${id} ${peer}`,
      disabled: [service, id].some((name) => /^\.\.?$/.test(name)),
      click: () => askFirst(draining ? resume : drain),
    },
    draining ? "Resume …" : "Drain …",
  );
}

function row(instance, healthy, update) {
  const { address, port } = instance,
    isLast = healthy === 1 && ["passing", "warning"].includes(stateOf(instance)),
    host = address?.includes(":") ? `[${address}]` : address,
    figure = (value, format) => el("td", { class: "number" }, optional(value, format));
  return el(
    "tr",
    {},
    el("th", { scope: "row" }, instance.id),
    el("td", {}, state(stateOf(instance))),
    el("td", {}, `${host ?? "?"}${port ? `:${port}` : ""}`),
    el("td", {}, instance.peer ?? "–"),
    el(
      "td",
      { class: "tags" },
      instance.tags?.length ? instance.tags.map((tag) => el("span", { class: "tag" }, tag)) : "–",
    ),
    figure(instance.open_requests, number),
    figure(instance.requests_per_second, rate),
    figure(instance.load, (load) => `${load}%`),
    el(
      "td",
      { class: "said" },
      outputOf(instance).map((text) => el("span", { title: text }, text)),
    ),
    el("td", { class: "actions" }, drainButton(instance, isLast, update)),
  );
}

function routeTable(routes, services) {
  const byName = new Map(services.map((service) => [service.name.toLowerCase(), service]));
  const rows = routes.map(({ id, tcp, host, path, service, policy, deployment, redirect }) => {
    const { healthy = 0, instances = [] } = byName.get(service?.toLowerCase()) ?? {};
    const inner = service === "_s3" ? "the S3 API" : deployment && `static site (${deployment})`,
      target = redirect ? `redirect to ${redirect}` : inner;
    return el(
      "tr",
      {},
      el("th", { scope: "row" }, id),
      el("td", {}, tcp ? `TCP port ${tcp}` : `${host || "*"}${path ?? ""}`),
      el("td", {}, target || service),
      el("td", {}, target ? "–" : policy),
      target
        ? el("td", {}, "–")
        : el("td", { class: healthy ? null : "bad" }, `${healthy} of ${instances.length}`),
    );
  });
  const columns = ["Route", "Matches", "Service", "Load balancing", "Available instances"];
  return el(
    "section",
    { class: "card" },
    el("h2", {}, "Proxy routes"),
    rows.length
      ? table(
          "Proxy routes",
          columns.map((text) => [text]),
          el("tbody", {}, rows),
        )
      : el("p", { class: "soft" }, "No routes are defined."),
  );
}

function sections(services, update) {
  const isHealthy = (service) => service.healthy === service.instances.length;
  let left = SHOWN_MAX;
  return services
    .toSorted((a, b) => isHealthy(a) - isHealthy(b))
    .map(({ name, healthy, instances }) => {
      const shown = instances.toSorted(worstFirst).slice(0, Math.max(0, left));
      left -= instances.length;
      return (
        shown.length &&
        el(
          "section",
          { class: "card service" },
          el(
            "h2",
            {},
            name,
            " ",
            el(
              "small",
              { class: healthy < instances.length ? "warn" : "soft" },
              `${healthy} of ${instances.length} available`,
            ),
          ),
          table(
            name,
            COLUMNS,
            el(
              "tbody",
              {},
              shown.map((instance) => row(instance, healthy, update)),
            ),
          ),
        )
      );
    });
}

export function open(root) {
  const lead = el("p", { class: "lead" }),
    list = el("div");
  let shown = "",
    certificates = [];
  root.append(el("h1", {}, "Services"), lead, list);
  async function update() {
    try {
      const [{ services }, { routes }] = await Promise.all([
        askJson("/v1/services"),
        askJson("/v1/routes"),
      ]);
      certificates = await askCertificates(certificates);
      await released();
      const all = services.flatMap((service) => service.instances),
        critical = all.filter((instance) => stateOf(instance) === "critical").length,
        latest = JSON.stringify([services, routes, certificates]);
      lead.textContent = !all.length
        ? "No services are registered. To register one, run: gossamer service add NAME"
        : `${many(services.length, "service")} with ${many(all.length, "instance")}, ${critical || "none"} critical.${all.length > SHOWN_MAX ? ` Only ${SHOWN_MAX} instances are shown.` : ""}`;
      if (latest !== shown)
        show(
          list,
          sections(services, update),
          routeTable(routes, services),
          certificateTable(certificates),
        );
      shown = latest;
    } catch (error) {
      lead.textContent = error.message;
    }
  }
  return poll(update);
}
