#!/usr/bin/env python3
"""GET of 100 bytes from one instance of a service: through a peer, nginx, haproxy and caddy.

    tests/bench/proxy.py [BUILD]         a build with gossamerd and the programs of tests/bench

    PARTS=http,keep,full,resume,hosts    plain HTTP; HTTPS with keep-alive; one request per full or
                                         resumed handshake; full handshakes with 1,000 hosts
    ROUNDS=3 SECONDS=2    each round measures all of them forwards and backwards
    CONNECTIONS=64        kept by the clients, one request in flight on each
    BASE=dir              another build, whose gossamerd is measured too
    CADDY=program         if caddy is not on the PATH; conda-forge has a current one

    ROWS=file             plain HTTP measurements are added to it, one JSON line each (report.py)

Proxies run on core 0, the instance and the load on core 1; all set X-Forwarded-For and keep their
connections. TLS is 1.3 with X25519, AES-128-GCM and an ECDSA P-256 certificate, and every server
issues session tickets. Prints a table for each part: medians of the rounds, and of the ratios
within each round. "per CPU-s" is what a second of the proxy's processor time does.
"""
import functools
import json
import os
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path
from typing import NamedTuple

BUILD = sys.argv[1] if len(sys.argv) > 1 else "build"
ROUNDS, SECONDS = int(os.environ.get("ROUNDS", 3)), os.environ.get("SECONDS", "2")
CONNECTIONS = os.environ.get("CONNECTIONS", "64")
ROW = {"gossamer": "proxy", "haproxy": "haproxy-proxy", "nginx": "nginx-proxy"}
CADDY, BASE = os.environ.get("CADDY", "caddy"), os.environ.get("BASE")
HOSTS = 1000
MANY = [f"{HOSTS} certificates", f"{HOSTS} certificates and routes"]  # further peers
# The title of each part, and the proxies that it compares with gossamer.
PARTS = {
    "http": ("HTTP, keep-alive", ["base", "nginx", "haproxy"]),
    "keep": ("HTTPS, keep-alive", ["base", "nginx", "haproxy", "caddy"]),
    "full": ("HTTPS, a full handshake per request", ["nginx"]),
    "resume": ("HTTPS, a resumed handshake per request", ["nginx"]),
    "hosts": (f"HTTPS, a full handshake per request, one host against {HOSTS}", MANY),
}
WANTED = os.environ.get("PARTS", ",".join(PARTS)).split(",")

NGINX = """daemon off; master_process off; pid {work}/nginx.pid; error_log {work}/nginx.log;
events {{ worker_connections 4096; }}
http {{
    access_log off; keepalive_requests 1000000000;
    client_body_temp_path {work}/n1; proxy_temp_path {work}/n2; fastcgi_temp_path {work}/n3;
    uwsgi_temp_path {work}/n4; scgi_temp_path {work}/n5;
    upstream one {{ server 127.0.0.1:{instance}; keepalive 256; keepalive_requests 1000000000; }}
    ssl_protocols TLSv1.3; ssl_certificate {work}/h0.crt; ssl_certificate_key {work}/h0.key;
    server {{ listen 127.0.0.1:{port}; listen 127.0.0.1:{tls_port} ssl; location / {{
        proxy_pass http://one; proxy_http_version 1.1; proxy_set_header Connection "";
        proxy_set_header Host $http_host;
        proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for; }} }}
}}
"""
HAPROXY = """global
    nbthread 1
    maxconn 4096
    ssl-load-extra-del-ext
defaults
    mode http
    option forwardfor
    timeout connect 5s
    timeout client 60s
    timeout server 60s
    http-reuse always
listen front
    bind 127.0.0.1:{port}
    bind 127.0.0.1:{tls_port} ssl crt {work}/h0.crt
    server one 127.0.0.1:{instance}
"""
CADDYFILE = """{{
    admin off
    persist_config off
    auto_https off
    storage file_system {work}/caddy
    servers {{
        protocols h1 h2
    }}
}}
https://:{tls_port} {{
    bind 127.0.0.1
    tls {work}/h0.crt {work}/h0.key
    reverse_proxy 127.0.0.1:{instance} {{
        transport http {{
            keepalive_idle_conns_per_host 256
        }}
    }}
}}
"""


class Server(NamedTuple):
    """A running proxy. Only peers listen on `api`."""

    process: subprocess.Popen[bytes]
    port: str
    tls_port: str
    api: str


def pinned(core, *command):
    return ["taskset", "-c", str(core), *command] if (os.cpu_count() or 1) > 1 else list(command)


def send(port, method, path, body):
    request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", json.dumps(body).encode(),
                                     {"Content-Type": "application/json"}, method=method)
    with urllib.request.urlopen(request, timeout=30) as reply:
        reply.read()


@functools.cache
def certificate(work, number):
    """Writes hNUMBER.crt and hNUMBER.key, and returns the body of POST /v1/certificates."""
    name = f"h{number}.bench.example"
    chain, key = Path(work, f"h{number}.crt"), Path(work, f"h{number}.key")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}", "-addext",
                    f"subjectAltName=DNS:{name}", "-out", chain, "-keyout", key],
                   check=True, capture_output=True)
    return {"chain": chain.read_text("ascii"), "key": key.read_text("ascii")}


def command_of(name, work, ports, instance):
    """Writes the configuration of a proxy, and returns the command that runs it."""
    port, tls_port, api, mesh = ports
    config = f"{work}/{name}.conf"
    others = {
        "nginx": (NGINX, ["nginx", "-c", config, "-e", f"{work}/nginx.log"]),
        "haproxy": (HAPROXY, ["haproxy", "-db", "-f", config]),
        "caddy": (CADDYFILE, [CADDY, "run", "--adapter", "caddyfile", "--config", config]),
    }
    if name in others:
        text, command = others[name]
        Path(config).write_text(
            text.format(work=work, port=port, tls_port=tls_port, instance=instance), "utf-8")
        return command
    files = [] if name in MANY else ["--set", f"proxy.certificates={work}/h0.crt"]
    return [f"{BASE if name == 'base' else BUILD}/gossamerd", "--name", "peer-1",
            "--data", f"{work}/peer-{api}", "--store", "memory", "--http", f"127.0.0.1:{api}",
            "--mesh", f"127.0.0.1:{mesh}", "--set", f"proxy.listen=127.0.0.1:{port}",
            "--set", f"proxy.tls_listen=127.0.0.1:{tls_port}", *files]


def retry(what, action):
    """Repeats an action until a server that is starting accepts it."""
    deadline = time.monotonic() + 20
    while True:
        try:
            return action()
        except OSError as error:
            if time.monotonic() > deadline:
                sys.exit(f"{what}: {error}")
            time.sleep(0.1)


def prepare(name, server, work, instance):
    """Waits until a proxy listens, and gives a peer its service, routes and certificates."""
    retry(name, lambda: socket.create_connection(("127.0.0.1", int(server.tls_port))).close())
    if name not in ("gossamer", "base", *MANY):
        return
    retry(name, lambda: send(server.api, "PUT", "/v1/services/one/one",
                             {"port": int(instance), "address": "127.0.0.1"}))
    for i in range(HOSTS if name in MANY else 0):
        send(server.api, "POST", "/v1/certificates", certificate(work, i))
    if name != MANY[1]:
        send(server.api, "PUT", "/v1/routes/all", {"service": "one"})
        return
    for i in range(HOSTS):
        send(server.api, "PUT", f"/v1/routes/h{i}",
             {"service": "one", "host": f"h{i}.bench.example"})


def measure(part, name, server):
    pid = str(server.process.pid)
    if part == "http":
        command = [f"{BUILD}/bench/load", "--port", server.port, "--pid", pid, "--connections",
                   CONNECTIONS, "--warm-ms", "300", "--seconds", SECONDS]
    else:
        command = [f"{BUILD}/bench/tls_load", server.tls_port, pid, CONNECTIONS, SECONDS,
                   "full" if part == "hosts" else part, str(HOSTS if name in MANY else 1)]
    row = json.loads(subprocess.run(pinned(1, *command), check=True, stdout=subprocess.PIPE).stdout)
    if row["failed"] or not row["ops"]:
        sys.exit(f"{name}: {row['failed']} of {row['ops']} requests failed: {row['statuses']}")
    return row


def compare(part, servers):
    rows: dict[str, list[dict[str, float]]] = {name: [] for name in servers}
    ratios: dict[str, list[float]] = {name: [] for name in servers}
    for number in range(ROUNDS):
        costs: dict[str, list[float]] = {name: [] for name in servers}
        for name in [*servers, *reversed(servers)]:
            row = measure(part, name, servers[name])
            rows[name].append(row | {"row": ROW.get(name), "round": number, "pair": "proxy"})
            costs[name].append(row["ops_per_cpu_s"])
        for name, cost in costs.items():
            ratios[name].append(statistics.mean(costs["gossamer"]) / statistics.mean(cost))
    if os.environ.get("ROWS") and part == "http":
        with open(os.environ["ROWS"], "a", encoding="utf-8") as file:
            file.writelines(json.dumps(row) + "\n" for name in ROW for row in rows.get(name, []))
    print(f"{PARTS[part][0]}\n\n"
          "| proxy | requests/s | per CPU-s | gossamer to it | p50 us | p99 us |\n"
          "|---|--:|--:|--:|--:|--:|")
    for name, own in rows.items():
        cells = [f"{statistics.median(row[field] for row in own):.0f}"
                 for field in ("ops_s", "ops_per_cpu_s", "p50_us", "p99_us")]
        cells.insert(2, f"{statistics.median(ratios[name]):.2f}")
        print(f"| {name} | {' | '.join(cells)} |")
    print(flush=True)


def main():
    work = tempfile.mkdtemp(prefix="gossamer-proxy-")
    names = ["gossamer", *dict.fromkeys(name for part in WANTED for name in PARTS[part][1]
                                        if BASE or name != "base")]
    instance, *ports = subprocess.run(
        [f"{BUILD}/bench/load", "--free-ports", str(1 + 4 * len(names))], check=True,
        capture_output=True, text=True).stdout.split()
    processes = [subprocess.Popen(pinned(1, f"{BUILD}/bench/echo_floor", instance, "0", "250"))]
    try:
        servers = {}
        certificate(work, 0)
        with open(f"{work}/log", "w", encoding="utf-8") as log:
            for i, name in enumerate(names):
                own = ports[4 * i:4 * i + 4]
                command = command_of(name, work, own, instance)
                if not shutil.which(command[0]):
                    print(f"{name} is not measured: there is no {command[0]}\n")
                    continue
                processes.append(subprocess.Popen(pinned(0, *command), stdout=log, stderr=log))
                servers[name] = Server(processes[-1], own[0], own[1], own[2])
                prepare(name, servers[name], work, instance)
        time.sleep(1.5)  # background work after the start is not measured
        for part in WANTED:
            compare(part, {name: servers[name] for name in ("gossamer", *PARTS[part][1])
                           if name in servers})
    finally:
        for process in processes:
            process.terminate()
        for process in processes:
            process.wait(20)
        shutil.rmtree(work)


if __name__ == "__main__":
    main()
