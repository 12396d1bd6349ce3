// The instances for backends.py, whose certificates are in the folder given as the argument.
// Prints the port of each server as JSON, and runs until its standard input is closed.
import fs from "node:fs";
import http2 from "node:http2";
import https from "node:https";
import net from "node:net";
import tls from "node:tls";
import { once } from "node:events";

const requests = {}; // how many each server has received
const file = (name) => fs.readFileSync(`${process.argv[2]}/${name}`);
const pair = (name) => ({ cert: file(`${name}.crt`), key: file(`${name}.key`) });

function respond(request, response) {
  if (request.url === "/requests") {
    response.end(JSON.stringify(requests));
  } else if (request.url.startsWith("/wait")) {
    requests.waiting = (requests.waiting ?? 0) + 1;
    response.on("close", () => { requests.waiting--; });
    if (request.url === "/wait/begun") response.write("first");
  } else if (request.url === "/grpc") {
    response.setHeader("content-type", "application/grpc");
    if (request.headers["x-length"]) response.setHeader("content-length", request.headers["x-length"]);
    response.addTrailers({ "grpc-status": "5", "x-te": request.headers.te });
    request.pipe(response);
  } else if (request.method === "POST") {
    const parts = [];
    request.on("data", (part) => parts.push(part));
    request.on("end", () => {
      if (request.url === "/chunked") response.flushHeaders();
      response.end(Buffer.concat(parts));
    });
  } else {
    response.end(JSON.stringify({
      version: request.httpVersion,
      scheme: request.headers[":scheme"] ?? null,
      host: request.headers[":authority"] ?? request.headers.host,
      sni: request.socket.servername || null,
      connection: request.socket.remotePort,
    }));
  }
}

// Echoes all bytes after an upgrade, and says goodbye when the client has finished.
function upgrade(request, socket) {
  socket.allowHalfOpen = true;
  socket.write("HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: upgrade\r\n\r\n");
  socket.on("end", () => socket.end("bye")).pipe(socket, { end: false });
}

// Sends a response that ends with the connection. /cut omits close_notify.
function respondUntilClose(raw) {
  const socket = new tls.TLSSocket(raw, { isServer: true, ...pair("good") });
  socket.on("error", () => {}).once("data", (request) => {
    socket.write("HTTP/1.1 200 OK\r\n\r\nbody", () => request.includes("/cut") ? raw.destroy() : socket.end());
  });
}

// Begins one handshake every 100 ms, like an instance that is short of CPU time.
let idleAt = 0;
function acceptSlowly(socket) {
  idleAt = Math.max(idleAt, Date.now()) + 100;
  setTimeout(() => servers.good.emit("connection", socket), idleAt - Date.now());
}

// Counts each path, and fails the first request for it: /reset after accepting it, others before.
function failOnce(stream, { ":path": path }) {
  stream.on("error", () => {}).resume();
  requests[path] = (requests[path] ?? 0) + 1;
  if (path === "/" || requests[path] > 1) stream.on("end", () => stream.respond({}, { endStream: true }));
  else if (path === "/goaway") stream.session.goaway(0, stream.id - 2);
  else stream.close(http2.constants[path === "/reset" ? "NGHTTP2_INTERNAL_ERROR" : "NGHTTP2_REFUSED_STREAM"]);
}

const servers = {
  refusing: http2.createServer((request) => failOnce(request.stream, request.headers)),
  good: https.createServer(pair("good"), respond).on("upgrade", upgrade),
  h2: http2.createSecureServer(pair("good"), respond),
  h2c: http2.createServer(respond),
  misnamed: https.createServer(pair("misnamed"), respond),
  foreign: https.createServer(pair("foreign"), respond),
  expired: https.createServer(pair("expired"), respond),
  public: https.createServer(pair("public"), respond),
  closing: net.createServer(respondUntilClose),
  busy: net.createServer({ pauseOnConnect: true }, acceptSlowly),
  plain: net.createServer((socket) => socket.on("error", () => {}).end("HTTP/1.1 400 Bad Request\r\n\r\n")),
  silent: net.createServer((socket) => socket.on("error", () => {})),
};
const ports = {};
for (const [name, server] of Object.entries(servers)) {
  server.keepAliveTimeout = 0; // only the proxy closes idle connections
  server.on("request", () => { requests[name] = (requests[name] ?? 0) + 1; });
  await once(server.listen(0, "127.0.0.1"), "listening");
  ports[name] = server.address().port;
}
console.log(JSON.stringify(ports));
process.stdin.on("end", () => process.exit(0)).resume();
