/* cron.js: scheduled jobs with their runs: #/cron and #/cron/NS/PREFIX. It reads the records that
 * src/cli/cron/cli_cron_record.c defines. Their times are in seconds. */
import { ask, askJson } from "./ask.js";
import { el, facts, keyOf, many, moment, number, pathOf, query, released, show, table, visible } from "./dom.js";
import { poll } from "./services.js";

const PREFIX = ".cron/",
  COLUMNS = [["Tick"], ["Result"], ["Started"], ["Ended"], ["Host"]],
  TONES = { ok: "good", failed: "bad", interrupted: "bad", overdue: "bad", unreadable: "bad" };

const time = (seconds) => (seconds ? moment(seconds * 1000) : "–");
const runningOf = (job) => job.runs.find((run) => run.state === "running");

function parse(text) {
  try {
    const job = JSON.parse(text);
    return job.version === 1 && job.runs.every((run) => run.state) ? job : null;
  } catch {
    return null;
  }
}

/* A record still says "running" if all runners have died. The run is interrupted if it has lost its lock, and a
 * later read of the record shows no result. */
async function checked(ns, key, job) {
  const token = runningOf(job)?.token;
  if (!token || (await askJson(pathOf(ns, `${key}.lock`, "locks"))).holders[0]?.token === token) return job;
  const later = await askJson(pathOf(ns, key));
  if (runningOf(later)?.token === token) {
    runningOf(later).state = "interrupted";
    later.failed++;
  }
  return later;
}

async function jobsOf(ns, prefix) {
  const jobs = [];
  for (let next = ""; next !== undefined; ) {
    const reply = await ask(
      `/v1/kv/${encodeURIComponent(ns)}?${query({ values: true, prefix: PREFIX + prefix, ...(next && { next }) })}`,
    );
    const page = await reply.json(),
      now = (Date.parse(reply.headers.get("Date")) || Date.now()) / 1000;
    for (const item of page.items.filter(({ type }) => type !== "table")) {
      const record = parse(item.data),
        job = record && (await checked(ns, keyOf(item), record));
      const idle = job?.next + job?.max_delay < now ? "overdue" : "waiting";
      jobs.push({
        ...job,
        name: `${ns}/${keyOf(item).slice(PREFIX.length)}`,
        state: !job ? "unreadable" : runningOf(job) ? "running" : idle,
      });
    }
    next = page.next ?? undefined;
  }
  return jobs;
}

const runRow = (run) =>
  el(
    "tr",
    {},
    el("th", { scope: "row" }, time(run.tick)),
    el("td", { class: TONES[run.state] }, run.state === "failed" ? `exit ${run.exit_code}` : run.state),
    [time(run.started), time(run.ended), run.host].map((text) => el("td", {}, text)),
  );

/* Shows the three latest runs, and all older ones that did not succeed. */
function card({ name, state, schedule, zone, next, failed, missed, runs }) {
  const shown = runs?.toReversed().filter((run, at) => at < 3 || run.state !== "ok");
  return el(
    "section",
    { class: "card" },
    el("h2", {}, visible(name), " ", el("small", { class: TONES[state] ?? "soft" }, state)),
    runs &&
      facts([
        ["Schedule", `${schedule} (${zone})`],
        ["Next run", time(next)],
        ["Failed runs", number(failed)],
        ["Missed ticks", number(missed)],
      ]),
    shown?.length > 0 && table(`Runs of ${name}`, COLUMNS, el("tbody", {}, shown.map(runRow))),
  );
}

async function strongNamespaces() {
  const { namespaces } = await askJson("/v1/namespaces");
  return namespaces.filter((one) => one.conflict === "strong" && one.namespace[0] !== "_").map((one) => one.namespace);
}

export function open(root, [ns, prefix = ""]) {
  const lead = el("p", { class: "lead" }),
    list = el("div");
  let shown = "";
  root.append(el("h1", {}, "Scheduled jobs"), lead, list);
  return poll(async () => {
    try {
      const jobs = [];
      for (const one of ns ? [ns] : await strongNamespaces()) jobs.push(...(await jobsOf(one, prefix)));
      await released();
      lead.textContent = jobs.length
        ? `${many(jobs.length, "job")}. Times are in your browser's time zone.`
        : "No jobs are scheduled. To schedule one, run: gossamer cron NS/NAME SCHEDULE -- PROGRAM";
      if (JSON.stringify(jobs) !== shown) show(list, jobs.map(card));
      shown = JSON.stringify(jobs);
    } catch (error) {
      lead.textContent = error.message;
    }
  });
}
