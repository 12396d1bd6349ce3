/* backups.js: the section for the plan of daily backups. */
import { askJson, change } from "./ask.js";
import { el, facts, lasting, moment } from "./dom.js";
import { dialogButton, field, filled, secret } from "./forms.js";

const VARIABLES = ["AWS_ENDPOINT_URL", "AWS_REGION", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"];
const newKey = () =>
  [...crypto.getRandomValues(new Uint8Array(32))].map((byte) => byte.toString(16).padStart(2, "0")).join("");

export const backupAge = ({ verified, age_s }) =>
  verified ? `The last verified backup is ${lasting(age_s)} old.` : "No backup has been verified.";

/* A plan keeps its key, and the credentials that are left empty. */
const setPlan = (plan, update) => ({
  title: "Back up every day",
  text: "One of the machines takes an encrypted backup now, and every day at 03:00 UTC.",
  preview: [
    field("Directory, or s3://BUCKET/PREFIX", "destination", { required: true, value: plan?.destination }),
    field("Backups to keep", "keep", { type: "number", min: 1, required: true, value: plan?.keep ?? 14 }),
    ...VARIABLES.map((name) => field(`${name} (for S3)`, name, { type: name.includes("SECRET") ? "password" : null })),
  ],
  async act(form) {
    const { destination, keep, ...environment } = filled(form),
      old = (await askJson("/v1/backups?secrets=true")).plan,
      key = old?.key ?? newKey();
    await change("PUT", "/v1/backups/plan", {
      destination,
      keep: Number(keep),
      key,
      environment: { ...old?.environment, ...environment },
    });
    update();
    return secret("Keep this key outside the cluster. No backup can be restored without it.", key);
  },
});

export const backups = {
  title: "Backups",
  async load() {
    const { plan, attempt, verified, now } = await askJson("/v1/backups"),
      age_s = verified && (new Date(now) - new Date(verified.time)) / 1000;
    return { plan, attempt, file: verified?.file, age: backupAge({ verified, age_s }) };
  },
  render: ({ plan, attempt, file, age }, update) => [
    el("p", { class: "lead" }, age, plan ? "" : " Daily backups are off."),
    el(
      "p",
      { class: "row" },
      dialogButton("Set destination", "", () => setPlan(plan, update)),
      plan && [
        dialogButton("Back up now", "", () => ({
          title: "Take a backup now?",
          act: () => change("PUT", "/v1/backups/request", {}).then(update),
        })),
        dialogButton("Turn off", "", () => ({
          title: "Turn off daily backups?",
          text: "The existing backups stay, but the cluster forgets their key.",
          isDangerous: true,
          act: () => change("DELETE", "/v1/backups/plan").then(update),
        })),
      ],
    ),
    facts([
      ["Destination", plan?.destination],
      ["Encrypted", plan && (plan.encrypted ? "yes" : "no")],
      ["Backups kept", plan?.keep],
      ["Last verified", file],
      ["Last attempt", attempt && `${attempt.state} on ${attempt.peer}, ${moment(attempt.time)}`],
      ["Error", attempt?.error],
    ]),
  ],
};
