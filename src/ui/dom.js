/* dom.js: elements, words and dialogs. What is shown comes from strangers: it enters the page as text and
 * never as markup. */
export const $ = (id) => document.getElementById(id);

/* Attributes: a function listens, `true` is an attribute without a value, null and false are none. */
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (typeof value === "function") element.addEventListener(name, value);
    else if (value !== null && value !== undefined && value !== false)
      element.setAttribute(name, value === true ? "" : value);
  }
  element.append(
    ...children
      .flat(Infinity)
      .filter((child) => child !== null && child !== undefined && child !== false),
  );
  return element;
}
export const el = (name, attributes, ...children) =>
  fill(document.createElement(name), attributes, children);
/* A button that does not submit its form. */
export const button = (text, click, attributes) =>
  el("button", { type: "button", click, ...attributes }, text);
export const draw = (name, attributes, ...children) =>
  fill(document.createElementNS("http://www.w3.org/2000/svg", name), attributes, children);

/* Gives the focus back after `parent` was drawn anew: to what has the same `data-id`, else to the view, so
 * that Tab goes on nearby. */
export function hold(parent) {
  const held = document.activeElement;
  if (held === document.body || !parent.contains(held)) return () => null;
  return () => {
    if (held.isConnected) return;
    const { id } = held.dataset,
      found = id && [...parent.querySelectorAll("[data-id]")].find((one) => one.dataset.id === id);
    (found || $("view")).focus({ preventScroll: true });
  };
}

/* Shows `children` in place of what was there. */
export function show(parent, ...children) {
  const giveBack = hold(parent);
  parent.replaceChildren(...children.flat(Infinity).filter(Boolean));
  giveBack();
}

/* A browser drops a click if its target is replaced between press and release, so periodic redraws wait for
 * `released()`. The wait is limited, because some presses, such as one that opens a context menu, have no release. */
const PRESS_MAX_MS = 1000;
let press = null,
  endPress = null;
export const released = () => press;
function beginPress() {
  press ??= new Promise((done) => {
    endPress = done;
    setTimeout(done, PRESS_MAX_MS);
  }).then(() => {
    press = null;
  });
}
addEventListener("pointerdown", beginPress, true);
addEventListener(
  "keydown",
  ({ key, target }) => key === " " && target.matches("button") && beginPress(),
  true,
);
/* The click follows the release in the same task. */
for (const type of ["pointerup", "pointercancel", "keyup"])
  addEventListener(type, () => press && setTimeout(endPress), true);

/* A table that is moved sideways by itself. A head is a text, whether numbers are below it, and what it means. */
export const table = (label, heads, body) =>
  el(
    "div",
    { class: "scroll", tabindex: 0, role: "region", "aria-label": label },
    el(
      "table",
      {},
      el(
        "thead",
        {},
        el(
          "tr",
          {},
          heads.map(([text, isNumber, title]) =>
            el("th", { scope: "col", title, class: isNumber ? "number" : null }, text),
          ),
        ),
      ),
      body,
    ),
  );

/* A row of labelled values; pairs without a value are left out. */
export const facts = (pairs) =>
  el(
    "dl",
    {},
    pairs
      .filter(([, value]) => value !== null && value !== undefined && value !== "")
      .map(([name, value]) => el("div", {}, el("dt", {}, name), el("dd", {}, value))),
  );

/* --- words */

/* A dash stands for a value that is unknown. */
export const optional = (value, format) => (value === null || value === undefined ? "–" : format(value));

const SMALL = ["no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine"];
export const word = (count) => SMALL[count] ?? count.toLocaleString("en");
export const number = (count) => count.toLocaleString("en");
export const many = (count, one, more = `${one}s`) =>
  `${number(count)} ${count === 1 ? one : more}`;
export const named = (names, most = 4) => {
  const shown =
    names.length > most ? [...names.slice(0, most - 1), `${names.length - most + 1} more`] : names;
  return shown.length < 2 ? shown.join("") : `${shown.slice(0, -1).join(", ")} and ${shown.at(-1)}`;
};

/* A long name by its beginning and its end, where such names differ. */
export function short(name) {
  const letters = [...visible(name)];
  return letters.length > 100
    ? `${letters.slice(0, 60).join("")} … ${letters.slice(-35).join("")}`
    : letters.join("");
}

export function bytes(count) {
  if (count === 1) return "1 byte";
  const units = ["bytes", "kB", "MB", "GB", "TB"];
  let at = 0;
  for (; count >= 999.5 && at < units.length - 1; at++) count /= 1000;
  return `${at && count < 100 ? count.toFixed(1) : Math.round(count)} ${units[at]}`;
}

/* A part of a whole: never 0 or 100 % unless it is. */
export function percent(part, whole) {
  const share = whole ? (100 * part) / whole : 0;
  if (share > 0 && share < 1) return "<1%";
  return `${share > 99 && share < 100 ? 99 : Math.round(share)}%`;
}

export const ms = (time) =>
  optional(time, () => `${time < 10 ? time.toFixed(1) : number(Math.round(time))} ms`);
/* How fast a peer answers its clients, if it had any lately. */
export const pace = (peer, time = peer.p50_ms) =>
  peer.answered && typeof time !== "number" ? "idle" : ms(time);
export const rate = (count) =>
  count > 0 && count < 10 ? count.toFixed(1) : number(Math.round(count));

export function lasting(seconds) {
  if (seconds < 90) return many(Math.max(1, Math.round(seconds)), "second");
  if (seconds < 5400) return many(Math.round(seconds / 60), "minute");
  if (seconds < 129600) return many(Math.round(seconds / 3600), "hour");
  return many(Math.round(seconds / 86400), "day");
}
/* `left` is in milliseconds, or null for a key without an expiry. */
export const ttl = (left) => (left === null ? "none" : lasting(left / 1000));
export const ttlUntil = (time) => ttl(time ? new Date(time) - Date.now() : null);
export const ago = (time) => `${lasting((Date.now() - new Date(time)) / 1000)} ago`;
export const clock = (time) => new Date(time).toLocaleTimeString("en-GB");
export const moment = (time) => new Date(time).toLocaleString([], { hour12: false });

/* --- addresses of views: #/view/part/part; each part may hold anything */

export const to = (view, ...parts) => `#/${[view, ...parts.map(escaped)].join("/")}`;
export const toKey = (ns, key) => to("key", ns, key);

/* Links to a view, to a namespace or bucket in it, and to each folder of a path. */
export function breadcrumbs(view, title, ns, path, label = ns) {
  const folders = path.split("/").slice(0, -1);
  return el(
    "p",
    { class: "trail" },
    el("a", { href: to(view) }, title),
    " / ",
    el("a", { href: to(view, ns) }, label),
    folders.map((name, at) => [
      " / ",
      el("a", { href: to(view, ns, `${folders.slice(0, at + 1).join("/")}/`) }, visible(name) || "·"),
    ]),
  );
}

/* A sign and a word for every state; the colour only helps. */
const STATES = {
  alive: ["●", "good"],
  suspect: ["?", "warn"],
  dead: ["×", "bad"],
  apart: ["⁄", "warn"],
  left: ["–", "soft"],
  passing: ["●", "good"],
  maintenance: ["–", "soft"],
  draining: ["–", "soft"],
  warning: ["!", "warn"],
  critical: ["×", "bad"],
};
export const toneOf = (state) => (STATES[state] ?? ["?", "warn"])[1];
export const state = (name) =>
  el(
    "span",
    { class: toneOf(name) },
    `${(STATES[name] ?? ["?"])[0]} ${name === "apart" ? "unreachable" : name}`,
  );
export const byName = (a, b) => a.name.localeCompare(b.name, undefined, { numeric: true });

/* --- names. Keys are any bytes. In this page one is a text in which U+DC80 to U+DCFF stand for bytes that are
 * none; in a path and in an address it is escaped, and people see whatever is in it. */

const LETTERS = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g;
const hex = (letter) => letter.charCodeAt(0).toString(16).padStart(2, "0");

/* `bytes`: a text with a letter for each. */
const textOf = (bytes) =>
  bytes.replace(LETTERS, (some) => {
    try {
      return decodeURIComponent(some.replace(/./g, (letter) => `%${hex(letter)}`));
    } catch {
      return some.replace(/./g, (letter) => String.fromCharCode(0xdc00 + letter.charCodeAt(0)));
    }
  });

/* The key of a document: bytes that are no text stand beside it. */
export const keyOf = ({ key, key_b64 }) => (key_b64 ? textOf(atob(key_b64)) : key);
/* The folders of a listing. */
export const foldersOf = ({ prefixes = [], prefixes_b64 = [] }) =>
  prefixes.map((key, at) => keyOf({ key, key_b64: prefixes_b64[at] }));
const escaped = (name) =>
  String(name)
    .split(/([\udc80-\udcff])/u)
    .map((part, at) => (at % 2 ? `%${hex(part).slice(2)}` : encodeURIComponent(part)))
    .join("");
export const unescaped = (text) =>
  textOf(
    text
      .replace(/[^\0-\x7f]+/g, encodeURIComponent)
      .replace(/%([\da-f]{2})/gi, (_, code) => String.fromCharCode(Number.parseInt(code, 16))),
  );
export const query = (fields) =>
  Object.entries(fields)
    .map(([name, value]) => `${name}=${escaped(value)}`)
    .join("&");

/* The path of a key. Browsers take a segment of dots for a way up. */
export const pathOf = (ns, key, room = "kv") =>
  `/v1/${room}/${encodeURIComponent(ns)}${/^\.\.?$/.test(key) ? "%2F" : "/"}${escaped(key)}`;

/* What cannot be seen is told by its number: \x07 is a byte, \u{200b} a letter, \x20 a space at an end or
 * beside another one. So two names never look the same for what is left out. */
export const visible = (name) =>
  name.replace(
    /[\udc80-\udcff]|[^\P{C}\p{Co}]|(?! )\p{Z}|\p{DI}|^ | $| (?= )|\\(?=x[\da-f]{2}|u\{)/gu,
    (sign) => {
      const code = sign.codePointAt(0);
      return code < 0x80
        ? `\\x${hex(sign)}`
        : code >= 0xdc80 && code <= 0xdcff
          ? `\\x${(code - 0xdc00).toString(16)}`
          : `\\u{${code.toString(16)}}`;
    },
  );
/* What is shown may be typed too. */
export const meant = (text) =>
  text
    .replace(/\\x([89a-f][\da-f])/g, (_, code) => String.fromCharCode(0xdc00 + Number.parseInt(code, 16)))
    .replace(/\\x([\da-f]{2})|\\u\{([\da-f]{1,5})\}/g, (_, byte, letter) =>
      String.fromCodePoint(Number.parseInt(byte ?? letter, 16)),
    );

/* Asks before anything is changed. `preview` may be a promise of what would happen; `act` does it,
 * and may return what to show then. */
export function askFirst({ title, text, preview, button: label, isDangerous = false, act }) {
  const shown = el("div", { class: "preview", "aria-live": "polite" }),
    told = el("p", { role: "alert" });
  const yes = el("button", { class: isDangerous ? "danger" : "first", disabled: Boolean(preview) }, label);
  const no = button("Cancel", () => dialog.close());
  const form = el(
    "form",
    {
      submit: async (event) => {
        event.preventDefault();
        yes.disabled = true;
        told.replaceChildren();
        try {
          const result = await act(new FormData(form));
          if (!result) return dialog.close();
          shown.replaceChildren(...[result].flat());
          yes.remove();
          no.textContent = "Close";
          no.focus();
        } catch (error) {
          told.replaceChildren(
            el("span", { class: "bad" }, error.message),
            error.hint ? ` ${error.hint}` : "",
          );
          yes.disabled = false;
        }
      },
    },
    el("h2", { id: "asked" }, title),
    text ? el("p", {}, text) : null,
    shown,
    told,
    el("div", { class: "row end" }, no, yes),
  );
  const giveBack = hold(document.body);
  const dialog = el(
    "dialog",
    {
      "aria-labelledby": "asked",
      close: () => {
        dialog.remove();
        giveBack(); /* what opened it may have been drawn anew */
        if (document.activeElement === document.body) $("view").focus({ preventScroll: true });
      },
    },
    form,
  );
  document.body.append(dialog);
  dialog.showModal();
  if (preview) {
    shown.append(el("p", { class: "soft" }, "Loading preview …"));
    Promise.resolve(preview)
      .then(
        (parts) => {
          shown.replaceChildren(...[parts].flat());
          shown.querySelector("input, textarea")?.focus();
        },
        (error) =>
          shown.replaceChildren(
            el("p", { class: "soft" }, `The preview is unavailable: ${error.message}`),
          ),
      )
      .finally(() => {
        yes.disabled = false;
      });
  }
  return dialog;
}
