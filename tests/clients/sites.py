"""Deploys static sites with the command-line client, and visits them at three peers' proxies."""
import contextlib
import gzip
import http.client
import json
import random
import re
import subprocess
import sys
import tempfile
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from daemons import BUILD, daemon, free_port, wait_until

PAGE = b"<p>a page that compresses well</p>\n" * 300
LARGE = random.Random(1).randbytes((2 << 20) + 123)


def fetch(port, host, path, method="GET", body=None, **headers):
    """Returns the status, the headers and the body."""
    fields = {name.replace("_", "-"): value for name, value in headers.items()}
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as client:
        client.request(method, path, body, {"Host": host, **fields})
        response = client.getresponse()
        return response.status, response.headers, response.read()


class Cluster:
    def __init__(self, stack, folder):
        self.folder = folder
        self.ports: list[int] = []
        self.peers: list[Any] = []
        for i in range(3):
            self.ports.append(free_port())
            seeds = [f"mesh.seeds=127.0.0.1:{self.peers[0].mesh}"] if i else []
            self.peers.append(stack.enter_context(daemon(
                folder, f"peer-{i}", f"proxy.listen=127.0.0.1:{self.ports[i]}", *seeds)))
            wait_until("the peer is ready", lambda: self.api("/readyz", peer=-1)[0] == 200)
        wait_until("the peers have joined", lambda: all(
            json.loads(self.api("/v1/cluster", peer=i)[2])["members"]["active"] == 3
            for i in range(3)))

    def api(self, path, method="GET", body=None, peer=0):
        return fetch(self.peers[peer].http, "localhost", path, method, body)

    def get(self, host, path, method="GET", peer=1, **headers):
        return fetch(self.ports[peer], host, path, method, **headers)

    def start(self, *words, peer=0):
        return subprocess.Popen(
            [BUILD / "gossamer", "--addr", f"127.0.0.1:{self.peers[peer].http}", "-o", "json",
             *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def tool(self, *words, peer=0, fails=False):
        process = self.start(*words, peer=peer)
        out, errors = process.communicate()
        assert (process.returncode != 0) == fails, (words, out, errors)
        return errors.decode() if fails else json.loads(out)

    def write(self, files):
        root = Path(tempfile.mkdtemp(dir=self.folder))
        for name, content in files.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_bytes(content)
        return root

    def switch(self, *words):
        """Runs a command that switches a site, and waits until every peer has the route."""
        deployment = self.tool("site", *words)["deployment"]
        wait_until("all peers have switched", lambda: all(
            deployment.encode() in self.api("/v1/routes", peer=i)[2] for i in range(3)))
        return deployment

    def deploy(self, host, files):
        return self.switch("deploy", self.write(files), host)

    def stored(self, host):
        """Returns the names directly below a host in the bucket."""
        files = json.loads(self.api(f"/v1/files/sites?prefix={host}/&limit=1000")[2])["files"]
        return {file["path"].split("/")[1] for file in files}


def test_a_site_works_without_configuration(c):
    host = "docs.example"
    c.deploy("Docs.Example.", {
        "index.html": PAGE, "404.html": b"lost", "a b/ä.css": b"p{}", "dir/index.html": b"dir",
        "empty": b"", "film.mp4": LARGE, ".env": b"secret", ".git/config": b"secret",
        "dir/.env": b"secret", ".well-known/security.txt": b"contact"})
    for peer in range(3):
        for state in ("stored", "hit"):
            status, headers, body = c.get(host, "/", peer=peer)
            assert (status, body) == (200, PAGE) and state in headers["Cache-Status"], headers
    assert headers["Content-Type"] == "text/html; charset=utf-8"
    for state in ("stored", "hit"):
        _, packed, body = c.get(host, "/", Accept_Encoding="gzip, br, zstd")
        assert gzip.decompress(body) == PAGE and state in packed["Cache-Status"]
        assert packed["Content-Encoding"] == "gzip" and packed["ETag"] != headers["ETag"]
        assert c.get(host, "/film.mp4", Range="bytes=1048570-1048580")[::2] == (
            206, LARGE[1048570:1048581])
        assert c.get(host, "/film.mp4", "HEAD")[1]["Content-Length"] == str(len(LARGE))
        assert c.get(host, "/film.mp4")[2] == LARGE
        assert c.get(host, "/empty")[::2] == (200, b"")
        status, moved, _ = c.get(host, "/dir?x=1")
        assert (status, moved["Location"]) == (301, "/dir/?x=1")
    status, headers, _ = c.get(host, "/", Accept_Encoding="gzip, br, zstd", Range="bytes=99999-")
    assert (status, headers["Content-Encoding"]) == (416, None) and "hit" in headers["Cache-Status"]
    (deployment,) = c.stored(host) - {"latest"}
    assert "file get" in c.tool("get", f"sites/{host}/{deployment}/files/film.mp4", fails=True)
    assert c.get(host, "/a%20b/%C3%A4.css")[2] == b"p{}"
    assert c.get(host, "/.well-known/security.txt")[2] == b"contact"
    for path in ("/x", "/.env", "/.git/config", "/dir/.env", "/v1/routes", "/../gzip/index.html"):
        assert c.get(host, path)[::2] == (404, b"lost"), path
    assert c.get(host, "/index.html", "PUT", body=b"defaced")[0] == 405
    assert c.get("other.example", "/")[0] == 404
    answered = rb'\ngossamer_proxy_service_requests_total{service="_sites",result="answered"} [1-9]'
    assert re.search(answered, c.api("/metrics", peer=1)[2])


def test_rollback_undoes_deployments_and_old_ones_are_deleted(c):
    host = "app.example"

    def deploy(version):
        return c.deploy(host, {"index.html": b"%d" % version, "app.js": PAGE})

    first = deploy(1)
    etag = c.get(host, "/app.js", Accept_Encoding="gzip")[1]["ETag"]
    assert "earlier" in c.tool("site", "rollback", host, fails=True)
    route = {"host": host, "deployment": first, "cache_bytes": 1 << 20}
    assert c.api(f"/v1/routes/site-{host}", "PUT", json.dumps(route))[0] == 200
    second = deploy(2)
    assert c.get(host, "/users/7")[::2] == (200, b"2")
    assert c.get(host, "/missing.js")[0] == 404
    assert c.get(host, "/app.js", Accept_Encoding="gzip", If_None_Match=etag)[0] == 304
    assert c.switch("rollback", host) == first and c.get(host, "/users/7")[2] == b"1"
    deploy(3)
    assert c.switch("rollback", host) == first
    c.switch("rollback", host, second)
    assert c.get(host, "/")[2] == b"2"
    assert json.loads(c.api(f"/v1/routes/site-{host}")[2])["cache_bytes"] == 1 << 20
    newest = [deploy(version) for version in range(4, 9)]
    assert c.stored(host) == {"latest", *newest}
    assert {"host": host, "deployment": newest[-1]} in c.tool("site", "ls")["sites"]
    assert [row["state"] for row in c.tool("site", "ls", host)["deployments"]] == [
        "live", *4 * ["ready"]]
    c.tool("site", "rm", host, fails=True)
    c.tool("site", "rm", host, "--yes")
    assert not c.stored(host) and c.get(host, "/", peer=0)[0] == 404


def test_a_rollback_of_the_bucket_only_restores_missing_files(c):
    host = "undone.example"
    c.tool("namespaces", "set", "sites", "conflict=strong", "history=1h")
    first = c.deploy(host, {"index.html": b"1"})
    then = json.loads(c.api(f"/v1/history/sites/{host}/{first}")[2])["versions"][0]["time"]
    c.deploy(host, {"index.html": b"2"})
    c.api(f"/v1/files/sites/{host}/{first}/files/index.html", "DELETE")
    c.tool("rollback", f"sites/{host}/", "--to", then, "--yes")
    assert c.get(host, "/")[::2] == (200, b"2")
    assert c.switch("rollback", host) == first and c.get(host, "/")[::2] == (200, b"1")
    c.tool("namespaces", "set", "sites", "history=off", "--yes")


def test_parallel_uploads_count_every_file_and_report_a_failure(c):
    files = {f"{i % 7}/{i}.txt": b"x" * i for i in range(50)}
    report = c.tool("site", "deploy", c.write(files), "many.example")
    assert (report["files"], report["bytes"]) == (50, sum(range(50)))
    folder = c.write(files)
    with (folder / "3/huge").open("wb") as file:
        file.write(b"x")  # without any block, the client would not announce the size
        file.truncate((1 << 40) + 1)
    assert "unchanged" in c.tool("site", "deploy", folder, "many.example", fails=True)
    assert c.stored("many.example") == {"latest", report["deployment"]}


def test_concurrent_deployments_leave_a_whole_site(c):
    host, names = "busy.example", ["index.html", "404.html", "a.js", "b.js"]
    folders = [c.write(dict.fromkeys(names, b"%d" % i)) for i in range(8)]
    with ThreadPoolExecutor(8) as pool:
        for done in [pool.submit(c.tool, "site", "deploy", folder, host, peer=i % 3)
                     for i, folder in enumerate(folders)]:
            done.result()
    wait_until("the peers agree",
               lambda: len({c.api(f"/v1/routes/site-{host}", peer=i)[2] for i in range(3)}) == 1)
    responses = {c.get(host, "/" + name, peer=i)[::2] for name in names for i in range(3)}
    assert [status for status, _ in responses] == [200], responses


def test_an_interrupted_deployment_changes_nothing(c):
    host = "cut.example"
    live = c.deploy(host, {"index.html": b"old"})
    large = c.write({"index.html": b"new"})
    with (large / "sparse").open("wb") as file:
        file.truncate(1 << 36)  # it cannot finish in time
    with c.start("site", "deploy", large, host) as process:
        try:
            wait_until("the upload has begun", lambda: len(c.stored(host)) == 3)
        finally:
            process.kill()
    assert c.get(host, "/")[2] == b"old"
    (cut,) = c.stored(host) - {"latest", live}
    assert "incomplete" in c.tool("site", "rollback", host, cut, fails=True)


def test_a_deployment_that_lacks_a_file_is_neither_published_nor_cached(c):
    host = "restored.example"
    first, second = (c.deploy(host, {"index.html": b"%d" % i, "p": b"p", "a.js": b"a"})
                     for i in (1, 2))
    for name, path, body in (("files/p", "/p", b"p"), ("files/a.js", "/a.js", b"a"),
                             ("inventory", "/x", b"2")):
        urls = [f"/v1/files/sites/{host}/{deployment}/{name}" for deployment in (first, second)]
        contents = [c.api(url)[2] for url in urls]
        for url in urls:  # the other file must not make up for the missing one
            assert c.api(url, "DELETE")[0] == 204 and c.api(url + "-other", "PUT", b"")[0] == 201
        assert "incomplete" in c.tool("site", "rollback", host, first, fails=True)
        assert [row["state"] for row in c.tool("site", "ls", host)["deployments"]] == [
            "live-incomplete", "incomplete"]
        assert c.get(host, path)[0] == 503
        for url, content in zip(urls, contents, strict=True):
            c.api(url, "PUT", content)
        assert c.get(host, path)[::2] == (200, body)
    assert c.switch("rollback", host) == first


def test_commands_do_not_rely_on_an_outdated_route(c):
    host, url, soon = "late.example", "/v1/routes/site-late.example", ("--timeout", "2s")
    _, second, _ = (c.deploy(host, {"index.html": b"%d" % i}) for i in range(3))
    c.api(url, "PUT", json.dumps({"host": host, "deployment": second}))  # as if it had missed one
    assert "out of date" in c.tool("site", "rollback", host, *soon, fails=True)
    last = c.switch("deploy", c.write({"index.html": b"3"}), host, *soon)
    assert "no earlier" in c.tool("site", "rollback", host, fails=True)

    def routes():
        return {c.api(url, peer=i)[0] for i in range(3)}

    c.api(url, "DELETE")
    wait_until("no peer has the route", lambda: routes() == {404})
    assert {"host": host, "deployment": None} in c.tool("site", "ls")["sites"]
    assert c.api("/v1/self/block", "PUT", json.dumps({"peers": ["peer-0", "peer-1"]}), 2)[0] < 300
    try:  # only the peer that is cut off has the route
        assert c.api(url, "PUT", json.dumps({"host": host, "deployment": last}), 2)[0] == 201
        c.tool("site", "rm", host, "--yes")
    finally:
        c.api("/v1/self/block", "DELETE", peer=2)
    wait_until("the peers agree", lambda: len(routes()) == 1)
    assert routes() == {404}
    wait_until("the peer is back", lambda: c.api("/v1/files/sites", peer=2)[0] == 200)


def test_a_deployment_that_would_be_wrong_is_refused(c):
    folder = c.write({"index.html": b"x"})
    c.api("/v1/routes/shop", "PUT", json.dumps({"host": "shop.example", "service": "shop"}))
    assert "in the way" in c.tool("site", "deploy", folder, "shop.example", fails=True)
    assert "invalid host" in c.tool("site", "deploy", folder, "http://a.example", fails=True)
    assert "no files" in c.tool("site", "deploy", c.write({".env": b""}), "a.example", fails=True)
    c.deploy("*.ttl.example", {"index.html": b"x"})
    assert c.start("namespaces", "set", "sites", "ttl=1h").wait() == 0
    try:
        assert "ttl=none" in c.tool("site", "deploy", folder, "*.ttl.example", fails=True)
    finally:
        assert c.start("namespaces", "set", "sites", "ttl=none").wait() == 0
    c.deploy("*.ttl.example", {"index.html": b"x"})
    (folder / "link").symlink_to("index.html")
    assert "link" in c.tool("site", "deploy", folder, "a.example", fails=True)


def main():
    tests = [test for name, test in globals().items() if name.startswith("test_")]
    failed = 0
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        cluster = Cluster(stack, Path(folder))
        for test in tests:
            try:
                test(cluster)
            except Exception:
                failed += 1
                print("FAIL", test.__name__, traceback.format_exc())
        for i, peer in enumerate(cluster.peers):  # a clean exit shows that nothing has leaked
            peer.process.terminate()
            if peer.process.wait() != 0:
                failed += 1
                print("FAIL", Path(folder, f"peer-{i}.log").read_text()[-4000:])
    print(f"{len(tests) - failed} passed, {failed} failed")
    sys.exit(failed > 0)


if __name__ == "__main__":
    main()
