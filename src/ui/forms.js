/* forms.js: the fields, buttons and tables that the sections of admin.js share. */
import { askFirst, button, el, table } from "./dom.js";

export const field = (label, name, attributes) =>
  el(
    "label",
    { class: "field" },
    label,
    el("input", { name, spellcheck: "false", autocomplete: "off", ...attributes }),
  );
export const checkbox = (label, name, checked = false) =>
  el("p", {}, el("label", {}, el("input", { type: "checkbox", name, checked }), ` ${label}`));

/* Returns the fields of a form that are not empty, without surrounding spaces. */
export const filled = (form) =>
  Object.fromEntries([...form].map(([name, text]) => [name, text.trim()]).filter(([, text]) => text));

/* A button that opens a dialog. `question` returns the parameter of askFirst. */
export const dialogButton = (text, id, question) =>
  button(`${text} …`, () => askFirst({ button: text, ...question() }), { "data-id": `${text} ${id}` });

export const secret = (note, text) => [el("p", {}, note), el("pre", { tabindex: 0 }, text)];

/* Each row is a list of cells, of which the first names it. */
export const card = (label, heads, rows, none) =>
  el(
    "section",
    { class: "card" },
    rows.length
      ? table(
          label,
          heads.map((text) => [text]),
          el(
            "tbody",
            {},
            rows.map(([name, ...cells]) =>
              el(
                "tr",
                {},
                el("th", { scope: "row" }, name),
                cells.map((cell, at) => el("td", { class: heads[at + 1] === "Actions" ? "actions" : null }, cell)),
              ),
            ),
          ),
        )
      : el("p", { class: "soft" }, none),
  );
