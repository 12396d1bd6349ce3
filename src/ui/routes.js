/* routes.js: the section that adds and removes routes of the proxy. */
import { askJson, change } from "./ask.js";
import { el } from "./dom.js";
import { card, checkbox, dialogButton, field, filled } from "./forms.js";

const pathOf = (id) => `/v1/routes/${encodeURIComponent(id)}`;

/* The id is that of `gossamer route add`. A route is never replaced, which would drop its options. */
const addRoute = (update) => ({
  title: "Add a route",
  preview: [
    field("Host", "host", { required: true, placeholder: "shop.example" }),
    field("Path", "path", { value: "/" }),
    field("Service, or _s3 for the cluster's S3 API", "service", { required: true }),
    checkbox("Obtain a certificate, and redirect HTTP to HTTPS", "https"),
  ],
  async act(form) {
    const { host, path = "/", service, https } = filled(form),
      id = `${host === "*" ? "any" : host}${path}`.replace(/\/+$/, "").replaceAll("/", "-").toLowerCase();
    if ((await askJson("/v1/routes")).routes.some((route) => route.id === id))
      throw new Error(`The route ${id} exists. Remove it first.`);
    await change("PUT", pathOf(id), { host, path, service, ...(https && { https: true, https_redirect: true }) });
    await update();
  },
});

export const routes = {
  title: "Routes",
  load: () => askJson("/v1/routes"),
  render: (data, update) => [
    el("p", {}, dialogButton("Add route", "", () => addRoute(update))),
    card(
      "Routes",
      ["Route", "Matches", "Leads to", "Certificate", "Actions"],
      data.routes.map(({ id, tcp, host, path, service, redirect, deployment, https }) => [
        id,
        tcp ? `TCP port ${tcp}` : `${host}${path}`,
        redirect ?? (deployment ? "static site" : service),
        https ? "automatic" : "–",
        dialogButton("Remove", id, () => ({
          title: `Remove ${id}?`,
          text: "The proxy stops serving these requests at all peers.",
          isDangerous: true,
          act: () => change("DELETE", pathOf(id)).then(update),
        })),
      ]),
      "No routes are defined.",
    ),
  ],
};
