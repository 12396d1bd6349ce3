/* mesh.js: the picture of the cluster. Peers are links in the page, so that a keyboard and a screen reader
 * find them. What runs between them is painted on two canvases: one that changes with the news, and one
 * for the beads on the threads, 30 times a second and only while something flows and somebody looks:
 * they rest when nobody has touched the page for a minute. docs/reference/web-ui.md tells what each line means. */
import { draw, el, many, pace, percent, to, toneOf } from "./dom.js";
import { along, distance, placesOf, RING_MAX, thread } from "./places.js";

const FRAME_MS = 31,
  REST_MS = 60e3,
  WEB_MAX = 12,
  BEADS_MAX = 7;
const calm = matchMedia("(prefers-reduced-motion: reduce)"),
  dark = matchMedia("(prefers-color-scheme: dark)");

/* The ring around a peer: the part of all keys of which it has a copy. */
function makeNode(peer) {
  const ring = (name) => draw("circle", { class: name, r: 45.5, pathLength: 100 });
  return el(
    "li",
    {},
    el(
      "a",
      { href: to("peer", peer.name), "data-id": `node ${peer.id}` },
      draw(
        "svg",
        { viewBox: "-50 -50 100 100", "aria-hidden": "true" },
        draw("circle", { class: "back", r: 48 }),
        ring("track"),
        ring("share"),
      ),
      el("b", {}, peer.name),
      el("small"),
    ),
  );
}

function fillNode(node, peer, { x, y, radius }, isSmall) {
  const link = node.firstChild,
    [share] = node.getElementsByClassName("share"),
    part = Math.round(100 * (peer.filled ?? peer.share));
  const isJoining = peer.state === "alive" && peer.place && peer.place !== "active";
  node.style.transform = `translate(${x.toFixed(1)}px, ${y.toFixed(1)}px)`;
  node.style.setProperty("--r", `${radius.toFixed(1)}px`);
  node.className = [
    "node",
    toneOf(peer.state),
    isJoining && "joining",
    isSmall && "small",
    radius < 28 && "tight",
    peer.name.length > 9 && "long",
  ]
    .filter(Boolean)
    .join(" ");
  share.style.strokeDasharray = `${part} ${100 - part}`;
  const note =
    peer.state === "apart"
      ? "cut off"
      : peer.state !== "alive"
        ? peer.state
        : isJoining
          ? peer.place
          : pace(peer, peer.p50_ms ?? peer.trip);
  link.lastChild.textContent = note;
  link.title = `${peer.name}: ${peer.state}, zone ${peer.zone || "–"}, holds ${percent(peer.share, 1)} of the keys${peer.state === "alive" ? `, ${note}` : ""}`;
  link.setAttribute("aria-label", link.title);
}

export function makeMesh() {
  const base = el("canvas"),
    beads = el("canvas"),
    nodes = el("ul", { "aria-label": "Peers" }),
    zones = el("div", { class: "zones" });
  const root = el(
    "div",
    { class: "mesh" },
    el("div", { class: "canvas", "aria-hidden": "true" }, base, beads),
    zones,
    nodes,
  );
  const known = new Map(),
    signal = new AbortController(),
    once = { signal: signal.signal };
  let touched = performance.now(),
    frame = null,
    places = null,
    threads = [],
    running = 0,
    last = 0,
    isSeen = true,
    colors = {};

  const size = () => [root.clientWidth, root.clientHeight];
  function fit(canvas) {
    const [width, height] = size(),
      scale = Math.min(2, devicePixelRatio || 1);
    if (
      canvas.width !== Math.round(width * scale) ||
      canvas.height !== Math.round(height * scale)
    ) {
      canvas.width = Math.round(width * scale);
      canvas.height = Math.round(height * scale);
    }
    const pen = canvas.getContext("2d");
    pen.setTransform(scale, 0, 0, scale, 0, 0);
    pen.clearRect(0, 0, width, height);
    pen.lineCap = pen.lineJoin = "round";
    return pen;
  }
  function stroke(pen, line, color, width, alpha = 1, dash = []) {
    pen.beginPath();
    line.forEach((point, index) =>
      index ? pen.lineTo(point.x, point.y) : pen.moveTo(point.x, point.y),
    );
    pen.setLineDash(dash);
    pen.strokeStyle = color;
    pen.lineWidth = width;
    pen.globalAlpha = alpha;
    pen.stroke();
    pen.globalAlpha = 1;
    pen.setLineDash([]);
  }

  /* Whether the way between two peers is torn, as far as somebody knows. */
  function isTorn(a, b) {
    const group = (peer) => frame.groups?.findIndex((names) => names.includes(peer.name)) ?? -1;
    return group(a) >= 0 && group(b) >= 0 && group(a) !== group(b);
  }
  function drawTorn(pen, line) {
    const cut = (from, until) =>
      line.slice(Math.round(from * line.length), Math.round(until * line.length));
    for (const [part, end] of [
      [cut(0, 0.38), 0.37],
      [cut(0.62, 1), 0.63],
    ]) {
      if (part.length < 2) continue;
      stroke(pen, part, colors.bad, 1.2, 0.55);
      const tip = along(line, end);
      pen.fillStyle = colors.bad;
      pen.beginPath();
      pen.arc(tip.x, tip.y, 2, 0, 7);
      pen.fill();
    }
  }
  function drawWeb(pen, width, height) {
    const all = [...places.points.values()];
    for (let i = 0; i < all.length && all.length <= RING_MAX; i++)
      for (let j = i + 1; j < all.length; j++) {
        const line = thread(all[i], all[j], width, height),
          isLive = all[i].peer.state !== "dead" && all[j].peer.state !== "dead";
        if (isTorn(all[i].peer, all[j].peer)) drawTorn(pen, line);
        else if (isLive && all.length <= WEB_MAX) stroke(pen, line, colors.web, 1, 0.8);
      }
  }
  function drawStitches(pen, line) {
    pen.beginPath();
    for (let part = 0.12; part < 0.9; part += 0.06) {
      const { x, y, turn } = along(line, part),
        [sin, cos] = [Math.sin(turn + 1.1) * 5, Math.cos(turn + 1.1) * 5];
      pen.moveTo(x - cos, y - sin);
      pen.lineTo(x + cos, y + sin);
    }
    pen.strokeStyle = colors.mend;
    pen.lineWidth = 1.8;
    pen.stroke();
  }
  function drawDoubts(pen, width, height) {
    const seen = new Set(),
      few = places.points.size <= RING_MAX ? Infinity : 3;
    for (const doubt of frame.doubts) {
      const from = places.points.get(doubt.accuser ?? doubt.by),
        end = places.points.get(doubt.of);
      if (
        !from ||
        !end ||
        from === end ||
        seen.has(`${from.peer.id}${doubt.of}`) ||
        isTorn(from.peer, end.peer)
      )
        continue;
      if ([...seen].filter((pair) => pair.endsWith(doubt.of)).length >= few) continue;
      seen.add(`${from.peer.id}${doubt.of}`);
      const line = thread(from, end, width, height, 14),
        color = doubt.state === "dead" ? colors.bad : colors.warn;
      const { x, y, turn } = along(line, 1);
      stroke(pen, line, color, 1.6, 0.85, [3, 6]);
      stroke(
        pen,
        [-2.6, 0, 2.6].map((side) => ({
          x: x + (side ? 8 * Math.cos(turn + side) : 0),
          y: y + (side ? 8 * Math.sin(turn + side) : 0),
        })),
        color,
        1.8,
      );
    }
  }

  /* Everything but the beads; `threads` is what beads run on and what can be clicked. */
  function paint() {
    const [width, height] = size();
    if (!frame || !width || !height) return;
    const style = getComputedStyle(root);
    for (const name of ["web", "read", "write", "move", "mend", "warn", "bad"])
      colors[name] = style.getPropertyValue(`--${name}`);
    places = placesOf(frame.peers, width, height, frame.groups);
    showNodes();
    const pen = fit(base),
      isCrowd = places.points.size > RING_MAX;
    drawWeb(pen, width, height);
    threads = frame.flows
      .map((flow) => {
        const from = places.points.get(flow.from),
          end = places.points.get(flow.to);
        return (
          from &&
          end &&
          from !== end && { flow, line: thread(from, end, width, height, isCrowd ? 0 : 12) }
        );
      })
      .filter(Boolean);
    for (const { flow, line } of threads) {
      if (flow.moved > 0)
        stroke(
          pen,
          line,
          colors.move,
          Math.min(16, 2 + 2.2 * Math.log10(1 + flow.moved / 1000)),
          0.34,
        );
      if (flow.reads + flow.writes > 0)
        stroke(
          pen,
          line,
          flow.reads >= flow.writes ? colors.read : colors.write,
          isCrowd ? 0.8 : 1.2,
          isCrowd ? 0.22 : 0.4,
        );
      if (flow.repairs > 0) drawStitches(pen, line);
    }
    drawDoubts(pen, width, height);
    run();
  }
  function showNodes() {
    const isSmall = places.points.size > RING_MAX,
      isOther =
        known.size &&
        (known.size !== places.points.size || isSmall !== nodes.classList.contains("crowd"));
    nodes.classList.toggle("crowd", isSmall);
    if (isOther) {
      /* peers walk to their new places, and then the threads come back */
      root.classList.add("moving");
      setTimeout(() => root.classList.remove("moving"), 700);
    }
    for (const [id, node] of known)
      if (!places.points.has(id)) {
        node.remove();
        known.delete(id);
      }
    for (const [id, point] of places.points) {
      if (!known.has(id)) {
        known.set(id, makeNode(point.peer));
        nodes.append(known.get(id));
      }
      fillNode(known.get(id), point.peer, point, isSmall);
    }
    zones.replaceChildren(
      ...places.zones.map((zone) => {
        const ill = zone.peers.filter((peer) => peer.state !== "alive").length,
          label = el(
            "div",
            { class: ill ? "zone ill" : "zone" },
            el(
              "span",
              {},
              el("b", {}, zone.name || "no zone"),
              ` ${many(zone.peers.length, "peer")}`,
              ill ? el("em", {}, `, ${ill} unhealthy`) : "",
            ),
          );
        label.style.transform = `translate(${(zone.x - zone.size).toFixed(1)}px, ${(zone.y - zone.size).toFixed(1)}px)`;
        label.style.width = label.style.height = `${(2 * zone.size).toFixed(1)}px`;
        return label;
      }),
    );
  }

  /* Beads run at one pace; their number tells how much flows. Those of one colour are one path. */
  function paintBeads(time) {
    const pen = fit(beads),
      isCrowd = places.points.size > RING_MAX;
    for (const [kind, color, radius] of [
      ["moved", colors.move, 3.4],
      ["reads", colors.read, 2.2],
      ["writes", colors.write, 2.2],
    ]) {
      pen.beginPath();
      threads.forEach(({ flow, line }, index) => {
        const amount = kind === "moved" ? flow.moved / 1e5 : flow[kind],
          size = isCrowd ? 0.7 * radius : radius;
        const count =
          amount > 0
            ? Math.min(isCrowd ? 1 : BEADS_MAX, 1 + Math.round(1.6 * Math.log10(1 + amount)))
            : 0;
        for (let bead = 0; bead < count; bead++) {
          const { x, y } = along(
            line,
            (time / 2600 + bead / count + index * 0.37 + (kind === "writes" ? 0.5 / count : 0)) % 1,
          );
          pen.moveTo(x + size, y);
          pen.arc(x, y, size, 0, 6.3);
        }
      });
      pen.fillStyle = color;
      pen.fill();
    }
  }
  const isStill = () =>
    calm.matches || !threads.some(({ flow }) => flow.reads + flow.writes + flow.moved > 0);
  const isIdle = () =>
    !isSeen || document.hidden || isStill() || performance.now() - touched > REST_MS;
  function step(time) {
    running = isIdle() ? 0 : requestAnimationFrame(step);
    if (running && time - last < FRAME_MS) return;
    last = time;
    paintBeads(time);
  }
  function run() {
    if (running) return;
    if (!isIdle()) running = requestAnimationFrame(step);
    else if (isStill()) fit(beads);
    else paintBeads(last);
  }
  function wake() {
    touched = performance.now();
    run();
  }

  /* A click near a thread opens it; peers are links anyway. */
  const nearest = (event) => {
    const box = root.getBoundingClientRect(),
      [x, y] = [event.clientX - box.left, event.clientY - box.top];
    return threads
      .map((found) => ({ ...found, far: distance(found.line, x, y) }))
      .filter(({ far }) => far < 10)
      .sort((a, b) => a.far - b.far)[0];
  };
  const nameAt = (id) => places.points.get(id).peer.name;
  root.addEventListener("pointermove", (event) => {
    const found = event.target.closest("a") ? null : nearest(event);
    root.classList.toggle("over", Boolean(found));
    root.title = found ? `${nameAt(found.flow.from)} → ${nameAt(found.flow.to)}` : "";
  });
  root.addEventListener("click", (event) => {
    const found = event.target.closest("a") ? null : nearest(event);
    if (found) location.hash = to("thread", nameAt(found.flow.from), nameAt(found.flow.to));
  });
  const sizes = new ResizeObserver(() => paint()),
    eyes = new IntersectionObserver(([entry]) => {
      isSeen = entry.isIntersecting;
      run();
    });
  sizes.observe(root);
  eyes.observe(root);
  for (const event of ["visibilitychange", "pointermove", "keydown", "scroll"])
    document.addEventListener(event, wake, once);
  for (const query of [calm, dark]) query.addEventListener("change", () => paint(), once);

  return {
    root,
    show(next) {
      frame = next;
      paint();
    },
    close() {
      signal.abort();
      sizes.disconnect();
      eyes.disconnect();
      cancelAnimationFrame(running);
    },
  };
}
