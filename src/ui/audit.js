/* audit.js: the section that shows the audit log, #/admin/audit/PERIOD. */
import { askJson } from "./ask.js";
import { el, moment, query, to, visible } from "./dom.js";
import { card } from "./forms.js";

const PERIODS = { "1h": "Hour", "24h": "Day", "7d": "Week", "30d": "Month" },
  SHOWN_MAX = 500,
  PAGES_MAX = 20;

export const audit = {
  title: "Audit log",
  async load([wanted]) {
    const since = Object.hasOwn(PERIODS, wanted) ? wanted : "24h",
      entries = [];
    let next = null,
      pages = 0;
    do {
      const page = await askJson(`/v1/audit?${query({ since, limit: 1000, ...(next && { next }) })}`);
      entries.push(...page.entries);
      next = page.next;
    } while (next && ++pages < PAGES_MAX);
    return { since, isCut: Boolean(next), count: entries.length, entries: entries.slice(-SHOWN_MAX).reverse() };
  },
  render: ({ since, isCut, count, entries }) => [
    el(
      "nav",
      { "aria-label": "Period" },
      Object.entries(PERIODS).map(([period, text]) =>
        el("a", { href: to("admin", "audit", period), "aria-current": period === since ? "page" : null }, text),
      ),
    ),
    isCut && el("p", { class: "warn" }, "The newest entries are missing, because there are too many. Choose a shorter period."),
    count > SHOWN_MAX && el("p", { class: "soft" }, `Only ${SHOWN_MAX} entries are shown. \`gossamer audit\` prints all.`),
    card(
      "Audit log",
      ["Time", "Action", "Target", "Who", "Outcome", "From", "Count"],
      entries.map((entry) => [
        moment(entry.time),
        entry.action,
        visible(entry.target),
        visible([entry.auth, entry.name].filter(Boolean).join(":")),
        entry.outcome,
        entry.from,
        entry.count,
      ]),
      "There are no entries in this period.",
    ),
  ],
};
