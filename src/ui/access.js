/* access.js: the sections for applications and API tokens. */
import { ask, askJson, change } from "./ask.js";
import { byName, bytes, el, moment, number, optional } from "./dom.js";
import { card, checkbox, dialogButton, field, filled, secret } from "./forms.js";

const SCOPES = ["read", "write", "metrics", "admin"];
const appPath = (name) => `/v1/apps/${encodeURIComponent(name)}`;

async function showEnvironment(request, update) {
  const { environment } = await (await request).json(),
    lines = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
  update();
  return secret("Save this environment file now. It is not shown again.", lines.join("\n"));
}

const addApp = (update) => ({
  title: "Add an application",
  text: "It gets its own Redis databases, keys, bucket and service name.",
  preview: [
    field("Name", "name", { required: true, placeholder: "shop" }),
    field("History", "history", { value: "1d" }),
    field("Quota of each namespace in MB (optional)", "quota", { type: "number", min: 1 }),
  ],
  act(form) {
    const { name, history, quota } = filled(form);
    return showEnvironment(change("POST", appPath(name), { history, quota_bytes: quota && quota * 1e6 }), update);
  },
});

function appActions({ name, tokens }, update) {
  const rotate = () => ({
    title: `Create new credentials for ${name}?`,
    text: "The older ones stay valid until you finish the rotation.",
    act: () => showEnvironment(change("POST", `${appPath(name)}/rotate`), update),
  });
  const finish = () => ({
    title: `Revoke the older credentials of ${name}?`,
    text: "Instances that still use them are refused from now on.",
    isDangerous: true,
    act: () => change("POST", `${appPath(name)}/rotate?finish=true`).then(update),
  });
  const remove = () => ({
    title: `Delete ${name}?`,
    text: "This deletes its keys, files and history, and its credentials, routes and instances.",
    isDangerous: true,
    preview: field("Type its name to confirm", "confirm", { required: true }),
    act: (form) =>
      ask(`${appPath(name)}?${new URLSearchParams(filled(form))}`, { method: "DELETE", patience: 0 }).then(update),
  });
  return [
    dialogButton("Rotate", name, rotate),
    tokens.filter((token) => token.name === name).length > 1 && dialogButton("Finish rotation", name, finish),
    dialogButton("Delete", name, remove),
  ];
}

export const apps = {
  title: "Applications",
  load: () => askJson("/v1/apps"),
  render: (data, update) => [
    el("p", {}, dialogButton("Add application", "", () => addApp(update))),
    card(
      "Applications",
      ["Name", "Keys", "Size", "Quota", "Healthy instances", "Hosts", "Actions"],
      data.apps.map((app) => [
        app.name,
        number(app.keys),
        bytes(app.bytes),
        optional(app.namespaces[0]?.quota_bytes, bytes),
        `${app.healthy} of ${app.instances}`,
        app.routes.map(({ host }) => host || "*").join(", ") || "–",
        appActions(app, update),
      ]),
      "There are no applications.",
    ),
  ],
};

/* The list is not reloaded here: after the first token, that would prompt for it. */
const addToken = () => ({
  title: "Add an API token",
  text: "A token with the scope write and no prefix can also change the proxy's routes.",
  preview: [
    field("Name", "name", { required: true }),
    ...SCOPES.map((scope) => checkbox(scope, scope, scope === "read")),
    field("Only keys with this prefix (optional)", "prefix", { placeholder: "NAMESPACE/PREFIX" }),
    field("Valid for (optional)", "ttl", { placeholder: "30d" }),
  ],
  async act(form) {
    const { name, prefix, ttl } = filled(form),
      scopes = SCOPES.filter((scope) => form.has(scope));
    const { token } = await (await change("POST", "/v1/tokens", { name, scopes, prefix, ttl })).json();
    return secret("Save this token now. It is not shown again.", token);
  },
});

export const tokens = {
  title: "Tokens",
  load: () => askJson("/v1/tokens"),
  render: (data, update) => [
    el("p", {}, dialogButton("Add token", "", addToken)),
    card(
      "Tokens",
      ["Name", "ID", "Scopes", "Prefix", "Created", "Expires", "Actions"],
      data.tokens.toSorted(byName).map(({ id, name, scopes, prefix, created, expires }) => [
        name,
        id,
        scopes.join(", "),
        prefix || "–",
        moment(created),
        optional(expires, moment),
        dialogButton("Revoke", id, () => ({
          title: `Revoke ${name}?`,
          text: "Clients that use this token are refused from now on.",
          isDangerous: true,
          act: () => change("DELETE", `/v1/tokens/${id}`).then(update),
        })),
      ]),
      "There are no tokens.",
    ),
  ],
};
