/* admin.js: the views for operators, #/admin/SECTION. A section exports `title` and `load`, which
 * returns its data, and `render`, which turns that into elements. */
import { el, released, show, to } from "./dom.js";
import { poll } from "./services.js";
import { apps, tokens } from "./access.js";
import { audit } from "./audit.js";
import { backups } from "./backups.js";
import { routes } from "./routes.js";

const SECTIONS = { apps, tokens, routes, backups, audit };

export function open(root, [wanted, ...parts]) {
  const name = Object.hasOwn(SECTIONS, wanted) ? wanted : "apps",
    section = SECTIONS[name],
    status = el("p", { class: "bad", role: "status" }),
    content = el("div");
  const links = Object.entries(SECTIONS).map(([id, { title }]) =>
    el("a", { href: to("admin", id), "aria-current": id === name ? "page" : null }, title),
  );
  let shown = "";
  root.append(
    el("div", { class: "title" }, el("h1", {}, section.title), el("nav", { "aria-label": "Sections" }, links)),
    status,
    content,
  );
  async function update() {
    try {
      const data = await section.load(parts);
      await released();
      status.textContent = "";
      if (JSON.stringify(data) !== shown) show(content, section.render(data, update));
      shown = JSON.stringify(data);
    } catch (error) {
      status.textContent = error.message;
    }
  }
  return poll(update);
}
