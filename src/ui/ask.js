/* ask.js: questions to the cluster. One peer is asked for everything; when it dies or hangs the page
 * goes on with another member that answers. */
import { $, el } from "./dom.js";

const PATIENCE_MS = 8000,
  PROBE_MS = 2500,
  RETURN_MS = 4000;

/* `base` is "" for the peer this page came from. */
const own = { name: null, base: "" };
let asked = own,
  others = [],
  token = "",
  entering = null,
  moving = null,
  triedAt = 0;

export const served = () => asked.name;
export const cameFrom = () => own.name ?? "The peer that served this page";
export const hasMoved = () => asked !== own;

/* Tells who may be asked when this peer is gone. */
export function remember(members) {
  const self = members.find((member) => member.self);
  if (self && !asked.name) asked.name = self.name;
  others = members
    .filter((member) => member.http && member.name !== own.name)
    .map(({ name, http, state }) => ({ name, base: `${location.protocol}//${http}`, state }));
}
export const baseOf = (name) =>
  name === own.name ? "" : others.find((peer) => peer.name === name)?.base;

function send(
  base,
  path,
  { method = "GET", headers = {}, body, signal, patience = PATIENCE_MS } = {},
) {
  const ends = [signal, patience ? AbortSignal.timeout(patience) : null].filter(Boolean);
  // The browser adds "Cache-Control: no-cache" unless there is such a header, and a PUT would store it.
  if (method === "PUT") headers = { "Cache-Control": "", ...headers };
  return fetch(base + path, {
    method,
    body,
    headers: token ? { ...headers, Authorization: `Bearer ${token}` } : headers,
    cache: "no-store",
    credentials: "omit",
    signal: ends.length > 1 && AbortSignal.any ? AbortSignal.any(ends) : ends[0],
  });
}

/* The first other peer that answers; all who wait for one get the same. */
function moveOn() {
  moving ??= Promise.any(
    [own, ...others]
      .filter((peer) => peer.name !== asked.name)
      .map(async (peer) => {
        if (!(await send(peer.base, "/livez", { patience: PROBE_MS })).ok)
          throw new Error("no peer");
        return peer;
      }),
  )
    .then((peer) => {
      asked = peer;
    })
    .finally(() => {
      moving = null;
    });
  return moving;
}

/* Returns to the peer that served this page once it can coordinate requests again. /readyz demands more: it can fail
 * for as long as another peer is down, because this peer cannot finish recovering its own replicas until then. */
export async function moveBack() {
  if (!hasMoved() || moving || performance.now() - triedAt < RETURN_MS) return;
  triedAt = performance.now();
  const cluster = await send(own.base, "/v1/cluster", { patience: PROBE_MS })
    .then((reply) => reply.json())
    .catch(() => null);
  if (cluster?.ready) asked = own;
}

class Refusal extends Error {
  constructor(status, problem) {
    super(problem.detail ?? `status ${status}`);
    this.status = status;
    this.hint = problem.hint;
  }
}

/* Who is asked for a token waits here until somebody has typed one. */
function enter(wasWrong) {
  entering ??= new Promise((done) => {
    const before = document.activeElement;
    const field = el("input", {
      id: "token",
      type: "password",
      autocomplete: "off",
      required: true,
    });
    const form = el(
      "form",
      {
        class: "card login",
        submit: (event) => {
          event.preventDefault();
          token = field.value.trim();
          entering = null;
          $("login").replaceChildren();
          (before?.isConnected && before !== document.body ? before : $("view")).focus();
          done();
        },
      },
      el(
        "label",
        { for: "token" },
        "This cluster requires an API token. It is kept in memory until you close or reload this page.",
      ),
      wasWrong ? el("p", { class: "bad", role: "alert" }, "That token is not valid.") : "",
      el("div", { class: "row" }, field, el("button", { class: "first" }, "Sign in")),
    );
    $("login").replaceChildren(form);
    field.focus();
  });
  return entering;
}

/* ask returns the answer if it is one: below 400. A read is repeated at another peer, a write is not.
 * `options.isRead` marks a POST that changes nothing. */
export async function ask(path, options = {}) {
  if (entering) await entering;
  const shown = token,
    peer = asked;
  let reply;
  try {
    reply = await send(options.at ?? peer.base, path, options);
  } catch (error) {
    if (options.signal?.aborted || options.at !== undefined) throw error;
    const silent = peer.name ?? "this peer";
    /* If another request has already failed over, this failure says nothing about the new peer. */
    if (asked === peer)
      await moveOn().catch(() => {
        throw new Error(`${silent} is not responding, and no other peer is reachable`);
      });
    if (options.method && options.method !== "GET" && !options.isRead)
      throw new Error(
        `${silent} did not respond, so the change may or may not have been applied. Check before you retry. The web UI is now using ${asked.name}`,
      );
    reply = await send(asked.base, path, options);
  }
  if (reply.status < 400) return reply;
  if (reply.status === 401) {
    if (token === shown) {
      token = "";
      await enter(shown !== "");
    }
    return ask(path, options);
  }
  throw new Refusal(reply.status, await reply.json().catch(() => ({})));
}
/* Where too few peers answer, what one of them has: reply.isAlone. */
export const read = (path, options) =>
  ask(path, options).catch(async (error) => {
    if (error.status !== 503) throw error;
    return Object.assign(await ask(`${path}&consistency=one`, options), { isAlone: true });
  });
export const ALONE = "Too few replicas are reachable for a quorum. This data comes from a single replica and may be out of date.";
export const askJson = async (path, options) => (await ask(path, options)).json();
/* 20 kB a second are enough. */
export const patienceFor = (size = 0) => PATIENCE_MS + size / 20;
export const change = (method, path, body, headers = {}) =>
  ask(path, {
    method,
    patience: patienceFor(body?.size),
    headers: body === undefined ? headers : { "Content-Type": "application/json", ...headers },
    body:
      body === undefined || typeof body === "string" || body instanceof Blob
        ? body
        : JSON.stringify(body),
  });

/* Whether a plain link can download from the cluster: it sends no token, and only to the page's own peer. */
export const isLinkable = () => !token && !hasMoved();

/* Sends or receives a file, and returns the response as a Blob. Unlike fetch, XMLHttpRequest reports the progress of
 * an upload. There is no timeout, no failover and no prompt for a token. */
export const transfer = (method, path, { headers = {}, body, signal, progress }) =>
  new Promise((done, fail) => {
    signal.throwIfAborted();
    const request = new XMLHttpRequest();
    request.open(method, asked.base + path);
    request.responseType = "blob";
    for (const [name, value] of Object.entries(headers)) request.setRequestHeader(name, value);
    if (token) request.setRequestHeader("Authorization", `Bearer ${token}`);
    request.setRequestHeader("Cache-Control", body ? "" : "no-cache");
    (body ? request.upload : request).onprogress = ({ loaded, total }) => progress(loaded, total);
    request.onabort = () => fail(signal.reason);
    request.onerror = () =>
      fail(new Error(body ? "The upload was interrupted, and may or may not have been stored." : "The download was interrupted."));
    request.onload = async () => {
      if (request.status < 400) done(request.response);
      else fail(new Refusal(request.status, await new Response(request.response).json().catch(() => ({}))));
    };
    signal.addEventListener("abort", () => request.abort());
    request.send(body);
  });

/* Reads a stream of events until `signal` ends it; begins again when the peer does. */
export async function follow(path, signal, begin, take) {
  while (!signal.aborted) {
    try {
      const reply = await ask(path, {
        headers: { Accept: "text/event-stream" },
        signal,
        patience: 0,
      });
      const reader = reply.body.pipeThrough(new TextDecoderStream()).getReader();
      let text = "";
      begin();
      for (let part; !(part = await reader.read()).done;) {
        const events = (text + part.value).split("\n\n");
        text = events.pop();
        for (const event of events) {
          const data = event.split("\n").find((line) => line.startsWith("data: "));
          if (data) take(JSON.parse(data.slice(6)));
        }
      }
    } catch {
      /* the peer stops: the next one is asked */
    }
    await new Promise((done) => setTimeout(done, 2000));
  }
}
