/* certificates.js: the proxy's certificates, as alerts for the overview and as a table. */
import { askJson } from "./ask.js";
import { el, many, table } from "./dom.js";

const ALERTS_SHOWN = 3,
  ROWS_SHOWN = 200,
  COLUMNS = ["Name", "State", "Source", "Expires", "Issuer", "Last error", "Next attempt"];

/* Keeps the `known` list if the request fails. */
export const askCertificates = (known) =>
  askJson("/v1/certificates").then(
    ({ certificates }) => certificates ?? [],
    () => known,
  );

/* 2: clients cannot connect; 1: they soon cannot; 0: no action is needed. */
function severity({ state, error }) {
  if (state === "expired" || (state === "pending" && error)) return 2;
  return state === "expiring" || error ? 1 : 0;
}
const toneOf = (certificate) => [null, "warn", "bad"][severity(certificate)];
const worstFirst = (a, b) => severity(b) - severity(a) || a.name.localeCompare(b.name);
const time = (text) => (text ? new Date(text).toLocaleString() : "–");

function problem({ name, state, not_after }) {
  if (state === "pending") return `${name} has no certificate yet`;
  if (state === "valid") return `The certificate for ${name} cannot be renewed`;
  return `The certificate for ${name} ${state === "expired" ? "expired" : "expires"} on ${time(not_after)}`;
}

const advice = ({ source, error }) =>
  error?.slice(0, 200) ??
  (source === "manual"
    ? "Replace it with: gossamer cert add CHAIN.pem KEY.pem"
    : "It has not been renewed yet. Check the acme settings.");

/* Returns [tone, text, note] for the certificates that need attention. */
export function certificateAlerts(certificates) {
  const all = certificates
    .filter(severity)
    .sort(worstFirst)
    .map((certificate) => [toneOf(certificate), problem(certificate), advice(certificate)]);
  const rest = all.splice(ALERTS_SHOWN);
  if (rest.length)
    all.push([
      rest[0][0],
      `${many(rest.length, "more certificate needs", "more certificates need")} attention`,
    ]);
  return all;
}

const row = (certificate) =>
  el(
    "tr",
    {},
    el("th", { scope: "row" }, certificate.name),
    el("td", { class: toneOf(certificate) }, certificate.state),
    el("td", {}, certificate.source === "acme" ? "ACME" : certificate.source),
    el("td", {}, time(certificate.not_after)),
    el("td", {}, certificate.issuer || "–"),
    el("td", { class: "said" }, el("span", { title: certificate.error }, certificate.error ?? "–")),
    el("td", {}, time(certificate.next_attempt)),
  );

export function certificateTable(certificates) {
  if (!certificates.length) return null;
  return el(
    "section",
    { class: "card" },
    el("h2", {}, "Certificates"),
    table(
      "Certificates",
      COLUMNS.map((text) => [text]),
      el("tbody", {}, certificates.toSorted(worstFirst).slice(0, ROWS_SHOWN).map(row)),
    ),
    certificates.length > ROWS_SHOWN
      ? el("p", { class: "soft" }, `Only ${ROWS_SHOWN} of ${certificates.length} are shown.`)
      : null,
  );
}
