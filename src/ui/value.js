/* value.js: a value for people: pictures as pictures, JSON indented, text as it is, the rest as bytes; and
 * the field to change it. */
import { $, askFirst, button, bytes, el, short, show } from "./dom.js";

const SHOWN_MAX = 262144,
  COLORED_MAX = 65536,
  BYTES_SHOWN = 1024,
  MARK = "draft ";

/* Returns the headers and the query with which an edit keeps the metadata and TTL of a value. */
export function kept(headers) {
  const fields = {},
    ends = headers.get("Gossamer-Expires");
  for (const [name, value] of headers) if (name.startsWith("gossamer-meta-")) fields[name] = value;
  for (const name of ["Content-Type", "Gossamer-Context"])
    if (headers.get(name)) fields[name] = headers.get(name);
  const caching = headers.get("Cache-Control"); // "no-store" if the value has none
  if (caching && caching !== "no-store") fields["Cache-Control"] = caching;
  return [
    fields,
    ends ? `?ttl=${Math.max(1, Math.round((new Date(ends) - Date.now()) / 1000))}s` : "?ttl=none",
  ];
}

/* Text if it is some, else null. */
export function textOf(data) {
  try {
    const text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(data);
    return /[\0-\x08\x0e-\x1a]/.test(text) ? null : text;
  } catch {
    return null;
  }
}
export function jsonOf(text) {
  if (text === null || !/^\s*[[{"]/.test(text)) return undefined;
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
/* Whether JavaScript gives a JSON text back as it came: each number has all its digits, each name its value. */
export function isWhole(text) {
  const parts = (json) =>
    json
      .match(/"(?:[^"\\]+|\\.)*"|[^\s"{}[\]:,]+/g)
      ?.map((part) => (part[0] === '"' ? JSON.stringify(JSON.parse(part)) : part))
      .sort()
      .join();
  return parts(text) === parts(JSON.stringify(JSON.parse(text)));
}
/* Where a text stops to be JSON, and what is missed there; null: it is some. */
export function faultOf(json) {
  try {
    JSON.parse(json);
    return null;
  } catch {
    /* browsers say it each in its own way */
  }
  const part =
    /[ \t\n\r]*(?:("(?:[^"\\\0-\x1f]+|\\(?:["\\/bfnrt]|u[\da-fA-F]{4}))*("?))|(-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null)|([{}[\]:,]))?/y;
  const open = [],
    behind = () =>
      open.length ? `"," or "${open.at(-1) === "{" ? "}" : "]"}"` : "the end";
  let wanted = "a value",
    at = 0;
  for (;;) {
    part.lastIndex = at;
    const [all, quoted, close, plain, sign] = part.exec(json),
      isValue = wanted.startsWith("a value"),
      isName = wanted.startsWith("a name");
    at += all.length;
    if (close === "" && (isValue || isName)) {
      wanted = json[at] === "\\" ? "a valid escape sequence" : "a closing quote";
      break;
    }
    if (quoted && isName) wanted = '":"';
    else if ((quoted || plain) && isValue) wanted = behind();
    else if (isValue && (sign === "{" || sign === "[")) {
      open.push(sign);
      wanted = sign === "{" ? 'a name in quotes or "}"' : 'a value or "]"';
    } else if (sign === ":" && wanted === '":"') wanted = "a value";
    else if (sign === "," && wanted.startsWith('","'))
      wanted = open.at(-1) === "{" ? "a name in quotes" : "a value";
    else if ((sign === "}" || sign === "]") && wanted.endsWith(`"${sign}"`)) {
      open.pop();
      wanted = behind();
    } else {
      at -= (quoted ?? plain ?? sign ?? "").length;
      break;
    }
  }
  const lines = json.slice(0, at).split("\n");
  return { at, line: lines.length, column: [...lines.at(-1)].length + 1, text: wanted === "the end" ? "unexpected text after the end" : `${wanted} is missing` };
}
/* What fits into a line stays on one. */
function laidOut(value, depth = 0) {
  const short = JSON.stringify(value, null, 1).replace(/\n\s*/g, " ");
  if (value === null || typeof value !== "object" || short.length + 2 * depth <= 72)
    return typeof value === "string" ? JSON.stringify(value) : short;
  const isList = Array.isArray(value),
    space = `\n${"  ".repeat(depth + 1)}`;
  const items = Object.entries(value).map(
    ([name, item]) => `${isList ? "" : `${JSON.stringify(name)}: `}${laidOut(item, depth + 1)}`,
  );
  return `${isList ? "[" : "{"}${space}${items.join(`,${space}`)}\n${"  ".repeat(depth)}${isList ? "]" : "}"}`;
}
/* What would lose something stays as it was typed. */
export const indented = (text) => (isWhole(text) ? laidOut(JSON.parse(text)) : text);

/* Names, texts and other values in colours of their own. */
function colored(text) {
  if (text.length > COLORED_MAX) return [text];
  return text
    .split(/("(?:[^"\\]|\\.)*"(?:\s*:)?|-?\b\d[\d.eE+-]*\b|\b(?:true|false|null)\b)/)
    .map((part, at) =>
      at % 2
        ? el(
            "span",
            { class: part.endsWith(":") ? "name" : part[0] === '"' ? "text" : "value" },
            part,
          )
        : part,
    );
}

/* Offset, bytes, and the letters among them. */
function dump(data) {
  const lines = [];
  for (let at = 0; at < Math.min(data.length, BYTES_SHOWN); at += 16) {
    const row = [...data.slice(at, at + 16)];
    lines.push(
      `${at.toString(16).padStart(4, "0")}  ${row
        .map((byte) => byte.toString(16).padStart(2, "0"))
        .join(" ")
        .padEnd(47)}  ${row
        .map((byte) => (byte > 31 && byte < 127 ? String.fromCharCode(byte) : "·"))
        .join("")}`,
    );
  }
  return lines.join("\n");
}

/* `data` is a Uint8Array with the beginning of a value of `size` bytes. A picture runs no script: it is shown as an
 * image and not as a document. */
export function present(data, type = "", size = data.length) {
  if (type.startsWith("image/")) {
    const address = URL.createObjectURL(new Blob([data], { type }));
    const picture = el("img", {
      src: address,
      alt: "The value as an image",
      load: () => URL.revokeObjectURL(address),
      error: () => {
        URL.revokeObjectURL(address);
        picture.replaceWith(el("pre", { tabindex: 0 }, dump(data)));
      },
    });
    return el("figure", { class: "picture" }, picture);
  }
  const text = textOf(data);
  if (text === null)
    return [
      el("pre", { class: "bytes", tabindex: 0 }, dump(data)),
      data.length > BYTES_SHOWN
        ? el("p", { class: "soft" }, `Showing the first ${BYTES_SHOWN} bytes of ${bytes(size)}.`)
        : null,
    ];
  const isJson = jsonOf(text) !== undefined,
    shown = text.slice(0, SHOWN_MAX);
  return [
    el(
      "pre",
      { class: isJson ? "json" : null, tabindex: 0 },
      isJson && text.length <= SHOWN_MAX ? colored(indented(text)) : shown || "(empty)",
    ),
    text.length > SHOWN_MAX || size > data.length
      ? el("p", { class: "soft" }, `Showing the first ${bytes(SHOWN_MAX)} of ${bytes(size)}.`)
      : null,
  ];
}

/* --- what is typed into a value: it stays until it is saved or thrown away, also behind another view, the
 * way back, and a reload */

/* By address of the view: what it is called, the text, and the context of the value it was typed over. */
const drafts = new Map();
try {
  for (const [name, draft] of Object.entries(sessionStorage))
    if (name.startsWith(MARK)) drafts.set(name.slice(MARK.length), JSON.parse(draft));
} catch {
  /* a browser that keeps nothing */
}
export const draftOf = (place) => drafts.get(place);

export function keepDraft(place, draft) {
  if (draft) drafts.set(place, draft);
  else drafts.delete(place);
  try {
    sessionStorage.removeItem(MARK + place);
    if (draft) sessionStorage.setItem(MARK + place, JSON.stringify(draft));
  } catch {
    /* no room: it stays as long as the page does, which asks before it goes */
  }
  showDrafts();
}

/* Links to what waits in other views. */
export function showDrafts() {
  const others = [...drafts].filter(([place]) => place !== location.hash),
    said = others.map(([place]) => place).join(" ");
  if ($("drafts").dataset.said === said) return;
  $("drafts").dataset.said = said;
  show(
    $("drafts"),
    others.length > 0 &&
      el(
        "p",
        {},
        "Unsaved changes:",
        others.map(([href, { name }]) => [" ", el("a", { href, "data-id": href }, short(name))]),
      ),
  );
}
/* A tab that is closed takes them along. */
addEventListener("beforeunload", (event) => drafts.size && event.preventDefault());

export const throwAway = (place, done) =>
  askFirst({
    title: "Discard your changes?",
    button: "Discard",
    isDangerous: true,
    act: async () => {
      keepDraft(place);
      await done();
    },
  });

/* Says what keeps a text from being JSON, and offers to save it as something else. */
export function tellFault(told, { line, column, text }, type, save) {
  show(
    told,
    el("span", {}, `This is not valid JSON. Line ${line}, column ${column}: ${text}. `),
    button(`Save as ${type.startsWith("text/plain") ? "text" : type}`, () => save(type)),
  );
}
export const TEXT = "text/plain; charset=utf-8";
export const isJson = (type) => /^[\w.+-]+\/([\w.-]+\+)?json\s*(;|$)/i.test(type ?? "");
/* The type of a new value: what begins as JSON is meant to be some. */
const guessed = (text) =>
  jsonOf(text) !== undefined || /^\s*(\{\s*["}]|\[\s*["{[\]])/.test(text) ? "application/json" : TEXT;

/* `save` takes the value and its type; `done` shows what is there then. `now` is the present value, to be
 * seen by who has typed over another one. Returns the field. */
export function openEditor(root, { place, name, text, type, context, now, button: label, save, done }) {
  const draft = draftOf(place),
    told = el("p", { role: "status", class: "warn" }),
    wasJson = jsonOf(text) !== undefined,
    ends = text.match(/\r?\n|\r/g) ?? [],
    notice =
      new Set(ends).size > 1
        ? "This value has mixed line endings. If you change it, all lines get the ending of the first line."
        : "";
  const field = el("textarea", {
    "aria-label": "Value",
    rows: Math.min(30, Math.max(6, (draft?.text ?? text).split("\n").length + 1)),
    spellcheck: "false",
    input: () => {
      keepDraft(place, field.value !== begun && { name, text: field.value, context });
      told.textContent =
        wasJson && jsonOf(field.value) === undefined ? "This is no longer valid JSON." : "";
      cancel.hidden = !canCancel && !draftOf(place);
    },
  });
  field.value = wasJson ? indented(text) : text;
  const begun = field.value;
  /* A browser makes all ends of lines alike. */
  const typed = () => (field.value === begun ? text : field.value.replaceAll("\n", ends[0] ?? "\n"));
  async function write(as = type ?? guessed(field.value)) {
    const fault = isJson(as) && faultOf(field.value.replace(/^\ufeff/, ""));
    if (fault) {
      tellFault(told, fault, TEXT, write);
      field.focus();
      return field.setSelectionRange(fault.at, fault.at + 1);
    }
    if (field.readOnly) return null;
    field.readOnly = true;
    try {
      await save(new Blob([typed()]), as);
      keepDraft(place);
      if (root.isConnected) await done();
    } catch (error) {
      told.textContent = `${error.message}. Your changes are kept here.`;
      if (error.status === 412) {
        /* somebody was faster */
        keepDraft(place, { name, text: field.value, context });
        if (root.isConnected) await done();
      }
    }
    field.readOnly = false;
    return null;
  }
  const canCancel = !label && Boolean(context);
  const cancel = el(
    "button",
    {
      type: "button",
      "data-id": "edit",
      hidden: !canCancel && !draft,
      click: () => (draftOf(place) ? throwAway(place, done) : done()),
    },
    "Cancel",
  );
  if (draft) {
    field.value = draft.text;
    told.textContent =
      draft.context === context
        ? "You have unsaved changes."
        : "Another client changed this key while you were editing it. The current value is shown below; saving replaces it.";
  }
  show(
    root,
    field,
    notice && el("p", { class: "warn" }, notice),
    told,
    el(
      "div",
      { class: "row" },
      button(label ?? "Save", () => write(), { class: "first", "data-id": "edit" }),
      cancel,
    ),
    draft && draft.context !== context && now,
  );
  return field;
}
