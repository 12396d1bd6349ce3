"""Uses files through boto3 and through /v1/files, at three peers that run with sanitizers."""
import base64
import contextlib
import hashlib
import http.client
import http.server
import json
import os
import random
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import traceback
import urllib.error
import urllib.parse
import urllib.request
import zlib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError
from daemons import BUILD, daemon, free_port, wait_until
from damage import lose_chunk

MIB = 1 << 20
LARGE = random.Random(1).randbytes(5 * MIB + 123)
MANIFEST = b"application/vnd.gossamer.manifest"
SECRET = "0123456789abcdef"


def fetch(url, method="GET", body=None, **headers):
    """Returns the status, the headers and the body."""
    fields = {name.replace("_", "-"): value for name, value in headers.items()}
    try:
        response = urllib.request.urlopen(urllib.request.Request(url, body, fields, method=method))
    except urllib.error.HTTPError as error:
        response = error
    return response.status, response.headers, response.read()


def refused(code, call, **arguments):
    """Returns the message of the expected error."""
    try:
        call(**arguments)
    except ClientError as error:
        assert error.response["Error"]["Code"] == code, error.response["Error"]
        return error.response["Error"]["Message"]
    raise AssertionError(f"expected {code}")


@contextlib.contextmanager
def ready_daemon(*arguments):
    with daemon(*arguments) as peer:
        wait_until("the peer is ready",
                   lambda: fetch(f"http://127.0.0.1:{peer.http}/readyz")[0] == 200)
        yield peer


class Cluster:
    def __init__(self, stack, folder, *settings):
        self.folder, self.ports, self.redis = folder, [], free_port()
        self.consul = free_port()
        self.peers: list[Any] = []
        for i in range(3):
            self.ports.append(free_port())
            more = [f"mesh.seeds=127.0.0.1:{self.peers[0].mesh}"] if i else [
                f"resp.listen=127.0.0.1:{self.redis}", "resp.namespace=edited",
                "resp.conflict=none",
                f"consul.listen=127.0.0.1:{self.consul}", "consul.namespace=edited-by-consul"]
            self.peers.append(stack.enter_context(ready_daemon(
                folder, f"peer-{i}", f"s3.listen=127.0.0.1:{self.ports[i]}", "files.grace=1s",
                "cluster.partitions=1024", *more, *settings)))
        wait_until("the peers have joined", lambda: all(
            json.loads(self.api("/v1/cluster", peer=i)[2])["members"]["active"] == 3
            for i in range(3)))
        self.s3 = self.client("all")
        self.other = self.client("all", peer=1)

    def api(self, path, method="GET", body=None, peer=2, **headers):
        return fetch(f"http://127.0.0.1:{self.peers[peer].http}{path}", method, body, **headers)

    def client(self, key, peer=0, secret=SECRET, signature="s3v4", **rights):
        self.api(f"/v1/s3/keys/{key}", "PUT",
                 json.dumps({"name": key, "secret_access_key": SECRET, **rights}).encode())
        return boto3.client(
            "s3", endpoint_url=f"http://127.0.0.1:{self.ports[peer]}", region_name="anywhere",
            aws_access_key_id=key, aws_secret_access_key=secret,
            config=Config(signature_version=signature, retries={"max_attempts": 0}))

    def read(self, bucket, key, **arguments):
        return self.other.get_object(Bucket=bucket, Key=key, **arguments)["Body"].read()

    def keys(self, bucket):
        return json.loads(self.api(f"/v1/kv/{bucket}")[2])["items"]

    def command(self, line, ns="edited"):
        """Returns the first line of the reply to a Redis command."""
        with socket.create_connection(("127.0.0.1", self.redis)) as link:
            link.sendall(f"SELECT {ns}\r\n{line}\r\n".encode())
            with link.makefile("rb") as replies:
                assert replies.readline() == b"+OK\r\n"
                return replies.readline().rstrip()

    def tool(self, *words, code=0, port=None, environment=None):
        address = f"127.0.0.1:{port or self.peers[0].http}"
        done = subprocess.run([BUILD / "gossamer", "--addr", address, *words],
                              check=False, capture_output=True, env=environment)
        assert done.returncode == code, done
        return done

    def metric(self, name):
        """Returns the sum of a metric over all peers."""
        return sum(int(line.split()[-1]) for i in range(3)
                   for line in self.api("/metrics", peer=i)[2].decode().splitlines()
                   if line.startswith(f"gossamer_{name} "))

    @contextlib.contextmanager
    def relay(self, before):
        """Yields a port that forwards to a peer. `before` sees the path and body of each request
        first, and may return a status with which to refuse it, or -1 to close the connection."""
        cluster = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def forward(self):
                body = self.rfile.read(int(self.headers["Content-Length"] or 0))
                status, headers, reply = before(self.path, body), {}, b"{}"
                if status == -1:
                    return
                if not status:
                    status, headers, reply = cluster.api(
                        self.path, self.command, body or None, peer=0,
                        Content_Type=self.headers["Content-Type"] or "application/json",
                        **{k: v for k, v in self.headers.items() if k.startswith("If-")})
                self.send_response_only(status)
                for name, value in headers.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(b"" if self.command == "HEAD" else reply)
            do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward

        with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
            threading.Thread(target=server.serve_forever, args=(0.01,)).start()
            try:
                yield server.server_port
            finally:
                server.shutdown()


def test_both_apis_see_the_same_file_with_ranges_and_conditions(c):
    status, headers, _ = c.api("/v1/files/same/a%20b/%C3%A4+", "PUT", LARGE, Content_Type="x/y")
    assert (status, headers["ETag"]) == (201, f'"{hashlib.md5(LARGE).hexdigest()}"')
    assert c.read("same", "a b/ä+") == LARGE
    assert c.read("same", "a b/ä+", Range=f"bytes={MIB - 1}-{MIB}") == LARGE[MIB - 1:MIB + 1]
    assert c.api("/v1/files/same/a%20b/%C3%A4+", Range="bytes=-5")[2] == LARGE[-5:]
    assert c.s3.head_object(Bucket="same", Key="a b/ä+")["ContentType"] == "x/y"
    refused("InvalidRange", c.s3.get_object, Bucket="same", Key="a b/ä+", Range="bytes=9000000-")
    refused("304", c.s3.get_object, Bucket="same", Key="a b/ä+", IfNoneMatch=headers["ETag"])
    refused("PreconditionFailed", c.s3.copy_object, Bucket="same", Key="copy",
            CopySource="same/a b/ä+", CopySourceIfNoneMatch=headers["ETag"])
    assert c.api("/v1/files/same/a%20b/%C3%A4+", "PUT", b"x", If_Match='"other"')[0] == 412


def test_an_empty_upload_gets_the_100_continue_that_botocore_needs(c):
    with socket.create_connection(("127.0.0.1", c.peers[0].http)) as link:
        link.sendall(b"PUT /v1/files/empty/f HTTP/1.1\r\nHost: localhost\r\n"
                     b"Expect: 100-continue\r\nContent-Length: 0\r\n\r\n")
        with link.makefile("rb") as reply:
            assert [reply.readline()[:12] for _ in range(3)] == [
                b"HTTP/1.1 100", b"\r\n", b"HTTP/1.1 201"]


def test_one_of_several_clients_creates_a_file(c):
    def create(i):
        return c.api("/v1/files/race/f", "PUT", LARGE[i:MIB * (i % 2) + 99], peer=i % 3,
                     If_None_Match="*")[0]
    with ThreadPoolExecutor(6) as pool:
        statuses = list(pool.map(create, range(6)))
    assert sorted(statuses) == [201] + [412] * 5, statuses
    i = statuses.index(201)
    assert c.read("race", "f") == LARGE[i:MIB * (i % 2) + 99]


def test_a_multipart_upload_leaves_nothing_after_its_deletion(c):
    c.s3.create_bucket(Bucket="parts")
    c.s3.put_object(Bucket="parts", Key="source", Body=LARGE, Metadata={"a": "b"}, Tagging="k=v")
    at = {"Bucket": "parts", "Key": "f"}
    at["UploadId"] = c.s3.create_multipart_upload(**at)["UploadId"]
    first = c.s3.upload_part_copy(**at, PartNumber=1, CopySource="parts/source")["CopyPartResult"]
    c.s3.upload_part(**at, PartNumber=2, Body=b"unused")
    last = c.other.upload_part(**at, PartNumber=7, Body=b"end")
    assert [part["Size"] for part in c.s3.list_parts(**at)["Parts"]] == [len(LARGE), 6, 3]
    assert c.s3.list_multipart_uploads(Bucket="parts")["Uploads"][0]["UploadId"] == at["UploadId"]
    parts = [{"PartNumber": 1, "ETag": first["ETag"]}, {"PartNumber": 7, "ETag": last["ETag"]}]
    refused("InvalidPart", c.s3.complete_multipart_upload, **at,
            MultipartUpload={"Parts": [parts[0], {"PartNumber": 2, "ETag": last["ETag"]}]})
    for _ in range(2):  # a retry succeeds too
        done = c.s3.complete_multipart_upload(**at, MultipartUpload={"Parts": parts})
    assert done["ETag"].endswith('-2"') and c.read("parts", "f") == LARGE + b"end"
    c.s3.copy_object(Bucket="parts", Key="copy", CopySource="parts/source")
    refused("BucketNotEmpty", c.s3.delete_bucket, Bucket="parts")
    c.s3.delete_objects(Bucket="parts", Delete={"Objects": [{"Key": "source"}, {"Key": "f"}]})
    wait_until("only the copy is left", lambda: len(c.keys("parts")) == 7)
    assert c.read("parts", "copy") == LARGE
    assert c.s3.head_object(Bucket="parts", Key="copy")["Metadata"] == {"a": "b"}
    assert c.s3.get_object_tagging(Bucket="parts", Key="copy")["TagSet"] == [
        {"Key": "k", "Value": "v"}]
    c.s3.delete_object(Bucket="parts", Key="copy")
    c.s3.delete_bucket(Bucket="parts")
    refused("404", c.s3.head_bucket, Bucket="parts")


def test_sync_compares_the_content_of_files_whose_entity_tag_is_no_md5(c):
    c.s3.create_bucket(Bucket="synced")
    c.api("/v1/kv/synced/plain", "PUT", b"value", peer=0)
    for key, bodies in (("parts", [LARGE, b"end"]), ("empty-end", [LARGE, b""]), ("one", [b"x"])):
        at = {"Bucket": "synced", "Key": key}
        at["UploadId"] = c.s3.create_multipart_upload(**at)["UploadId"]
        c.s3.complete_multipart_upload(**at, MultipartUpload={"Parts": [
            {"PartNumber": i, "ETag": c.s3.upload_part(**at, PartNumber=i, Body=body)["ETag"]}
            for i, body in enumerate(bodies, 1)]})
    folder = c.folder / "synced"
    c.tool("file", "sync", "--download", "synced", folder)
    assert b" 4 unchanged" in c.tool("file", "sync", folder, "synced").stderr
    for path in folder.iterdir():
        before = path.stat()
        path.write_bytes(path.read_bytes()[:-1] + b"?")
        os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
    assert b"4 uploaded" in c.tool("file", "sync", folder, "synced", "--dry-run").stderr
    assert b"4 downloaded" in c.tool("file", "sync", "--download", "synced", folder).stderr


def test_sync_continues_after_a_damaged_file(c):
    for path, chunk in (("a", 0), ("b", 1)):
        old = c.keys("damaged")
        c.api(f"/v1/files/damaged/{path}", "PUT", LARGE[:2 * MIB])
        new = [item["key"] for item in c.keys("damaged") if item not in old]
        assert c.api("/v1/kv/damaged/" + new[chunk], "DELETE")[0] == 409
        assert c.api("/v1/kv/damaged?confirm=damaged&await=true&prefix=" + new[chunk],
                     "DELETE")[0] == 409
        lose_chunk(c.peers[0].http, "damaged", new[chunk])
    c.api("/v1/files/damaged/c", "PUT", b"intact")
    folder = c.folder / "damaged"
    done = c.tool("file", "sync", "--download", "damaged", folder, "-o", "json", code=8)
    assert [row["path"] for row in json.loads(done.stdout)["skipped"]] == ["a", "b"]
    assert [path.read_bytes() for path in folder.iterdir()] == [b"intact"]


def test_commands_for_many_files_send_several_requests_at_once(c):
    folder = write_site(c, "parallel", 3)

    def run(*words):
        """Holds the second request for a file until the third has arrived."""
        requests = []

        def hold(request, _):
            if request.endswith(".html"):
                requests.append(request)
                wait_until("the third request arrives", lambda: len(requests) != 2)
        with c.relay(hold) as port:
            c.tool(*words, port=port)
        assert len(requests) == 3

    run("site", "deploy", folder, "parallel.example")
    run("site", "rm", "parallel.example", "--yes")
    run("file", "sync", folder, "parallel")
    run("file", "rm", "-r", "parallel", "--yes")


def test_listings_page_through_folders(c):
    paths = ["a", "b&<c>", *(f"dir/{i}" for i in range(40)), "dir0", "e/f/g"]
    for path in paths:
        c.api("/v1/files/list/" + urllib.parse.quote(path), "PUT", b"")
    for kind in ("list_objects", "list_objects_v2"):
        for delimiter, wanted in (("", sorted(paths)), ("/", ["a", "b&<c>", "dir/", "dir0", "e/"])):
            pages = c.s3.get_paginator(kind).paginate(Bucket="list", Delimiter=delimiter,
                                                      PaginationConfig={"PageSize": 3})
            assert sorted(entry.get("Key") or entry["Prefix"] for page in pages for entry in
                          page.get("Contents", []) + page.get("CommonPrefixes", [])) == wanted


def test_a_wrong_checksum_or_an_unsupported_option_changes_nothing(c):
    c.s3.create_bucket(Bucket="sums")
    body = b"123456789"
    at = {"Bucket": "sums", "Key": "f", "Body": body}
    sums = {"CRC32": zlib.crc32(body).to_bytes(4, "big"), "CRC32C": bytes.fromhex("e3069283"),
            "SHA1": hashlib.sha1(body).digest(), "SHA256": hashlib.sha256(body).digest()}
    for name, digest in sums.items():
        right = {f"Checksum{name}": base64.b64encode(digest).decode()}
        c.s3.put_object(**at, **right)
        refused("BadDigest", c.s3.put_object, **at | {"Body": LARGE}, **right)
    refused("BadDigest", c.s3.put_object, **at, ContentMD5=base64.b64encode(bytes(16)).decode())
    refused("NotImplemented", c.s3.put_object, **at | {"Body": b""}, ACL="public-read")
    refused("NotImplemented", c.s3.put_object, **at | {"Body": b""}, ServerSideEncryption="AES256")
    refused("NotImplemented", c.s3.put_object_acl, Bucket="sums", Key="f", ACL="authenticated-read")
    assert c.read("sums", "f") == at["Body"]
    wait_until("the refused chunks are deleted", lambda: len(c.keys("sums")) == 1)


def test_access_keys_have_only_their_rights(c):
    for bucket in ("mine", "theirs"):
        c.api(f"/v1/files/{bucket}/f", "PUT", b"x")
    limited, reader = c.client("one", bucket="mine"), c.client("reader", read_only=True)
    limited.put_object(Bucket="mine", Key="g")
    assert [bucket["Name"] for bucket in limited.list_buckets()["Buckets"]] == ["mine"]
    refused("AccessDenied", limited.get_object, Bucket="theirs", Key="f")
    refused("AccessDenied", limited.copy_object, Bucket="mine", Key="g", CopySource="theirs/f")
    refused("AccessDenied", limited.delete_bucket, Bucket="mine")
    refused("AccessDenied", reader.delete_object, Bucket="mine", Key="f")
    refused("InvalidBucketName", c.s3.get_object, Bucket="_s3", Key="all")
    refused("SignatureDoesNotMatch", c.client("all", secret="wrong").list_buckets)
    url = reader.generate_presigned_url("get_object", {"Bucket": "mine", "Key": "f"})
    assert fetch(url)[2] == b"x"
    assert fetch(url.replace("/f?", "/g?"))[0] == fetch(url.split("?")[0])[0] == 403
    assert c.api("/v1/s3/keys/reader", "DELETE")[0] == 204
    wait_until("the key is revoked", lambda: fetch(url)[0] == 403)


def test_a_browser_uploads_with_a_form(c):
    c.s3.create_bucket(Bucket="forms")
    c.s3.put_bucket_cors(Bucket="forms", CORSConfiguration={"CORSRules": [
        {"AllowedOrigins": ["https://*.example"], "AllowedMethods": ["POST"]}]})
    form = c.s3.generate_presigned_post("forms", "up/${filename}",
                                        Conditions=[["content-length-range", 1, 3 * MIB]])

    def post(content, **more):
        head = "".join(f'--B\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'
                       for name, value in (form["fields"] | more).items())
        head += '--B\r\nContent-Disposition: form-data; name="file"; filename="a;b"\r\n\r\n'
        return fetch(form["url"], "POST", head.encode() + content + b"\r\n--B--\r\n",
                     Content_Type="multipart/form-data; boundary=B", Origin="https://a.example")
    status, headers, _ = post(LARGE[:2 * MIB + 1])
    assert (status, headers["Access-Control-Allow-Origin"]) == (204, "https://a.example")
    assert [post(LARGE)[0], post(b"")[0], post(b"x", key="other")[0],
            post(b"x", **{"x-amz-meta-a": "b"})[0]] == [400, 400, 403, 403]
    assert c.read("forms", "up/a;b") == LARGE[:2 * MIB + 1]
    assert fetch(form["url"], "OPTIONS", Origin="https://example.org",
                 Access_Control_Request_Method="POST")[0] == 403
    form = c.s3.generate_presigned_post("forms", "image",
                                        Conditions=[["starts-with", "$Content-Type", "image/"]])
    assert [post(b"x", **{"Content-Type": kind})[0] for kind in (
        "image/png", "image/png, image/gif", "image/png,text/html", "image/;,text/html,image/gif")
    ] == [204, 204, 403, 403]


def test_pipelined_transfers_and_a_half_closed_connection(c):
    c.api("/v1/files/pipe/f", "PUT", b"")
    put = b"PUT /v1/files/pipe/f HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n"
    with socket.create_connection(("127.0.0.1", c.peers[0].http)) as link:
        link.sendall(put % len(LARGE) + LARGE + put % (3 * MIB) + LARGE[:2 * MIB])
        link.shutdown(socket.SHUT_WR)
        assert link.makefile("rb").read().count(b"HTTP/1.1 ") == 1
    chunked = http.client.HTTPConnection("127.0.0.1", c.peers[1].http)
    chunked.request("PUT", "/v1/files/pipe/g", iter([LARGE[:MIB], LARGE[MIB:]]))
    assert json.load(chunked.getresponse())["size"] == len(LARGE)
    assert c.read("pipe", "f") == c.read("pipe", "g") == LARGE


def test_a_full_quota_allows_deletes_and_a_restore_brings_a_file_back(c):
    c.api("/v1/files/quota/f", "PUT", LARGE)
    c.tool("backup", c.folder / "backup", "--ns", "quota")
    c.tool("namespaces", "set", "quota", f"quota_bytes={MIB}")
    wait_until("the quota is full", lambda: c.api("/v1/files/quota/g", "PUT", b"x" * 999)[0] == 507
               or not c.api("/v1/files/quota/g", "DELETE"))
    assert c.api("/v1/files/quota/h", "PUT", LARGE)[0] == 507
    assert c.api("/v1/files/quota/f", "DELETE")[0] == 204
    wait_until("the chunks are deleted", lambda: not c.keys("quota"))
    c.tool("restore", c.folder / "backup", "--replace", "--yes")
    assert c.read("quota", "f") == LARGE


def test_a_restore_of_one_file_brings_its_chunks_and_leaves_no_others(c):
    backup = c.folder / "undo"
    for path in ("d/f", "other"):
        c.api(f"/v1/files/undo/{path}", "PUT", LARGE[:2 * MIB])
    c.tool("backup", backup, "--ns", "undo")
    c.api("/v1/files/undo/d/f", "PUT", LARGE[1:2 * MIB])
    c.api("/v1/files/undo/other", "DELETE")
    wait_until("the old chunks are deleted", lambda: len(c.keys("undo")) == 3)
    c.tool("restore", backup, "--prefix", "undo/d/")
    assert (c.read("undo", "d/f"), len(c.keys("undo"))) == (LARGE[1:2 * MIB], 3)
    c.tool("restore", backup, "--key", "undo/d/f", "--replace", "--yes")
    wait_until("the displaced chunks are deleted", lambda: len(c.keys("undo")) == 3)
    c.tool("restore", backup)
    assert c.read("undo", "d/f") == c.read("undo", "other") == LARGE[:2 * MIB]
    assert len(c.keys("undo")) == 6
    assert b"is intact" in c.tool("backup", "--verify", backup).stdout

    lose_chunk(c.peers[0].http, "undo", c.keys("undo")[0]["key"])
    assert b"incomplete: undo/" in c.tool("backup", c.folder / "incomplete", "--ns", "undo",
                                          code=8).stderr
    assert b"incomplete in the backup: undo/" in c.tool(
        "backup", "--verify", c.folder / "incomplete", code=8).stderr
    assert c.command("FLUSHDB", "undo") == b"+OK"
    assert not c.keys("undo")
    c.tool("restore", c.folder / "incomplete", code=8)
    assert len(c.keys("undo")) == 3


def test_a_restore_takes_keys_outside_buckets_for_ordinary_keys(c):
    chunk = f"%00files/{'0' * 32}/00000000"
    paths = [f"/v1/kv/plain/{chunk}", f"/v1/kv/lookalike/{chunk}-notes"]
    c.s3.create_bucket(Bucket="lookalike")
    for path in paths:
        ns = path.split("/")[3]
        c.api(path, "PUT", b"saved", peer=0)
        c.tool("backup", c.folder / ns, "--ns", ns)
        assert c.api(path, "DELETE")[0] == 204
        c.tool("restore", c.folder / ns)
        assert c.api(path)[2] == b"saved", path


def test_a_backup_without_a_snapshot_has_whole_files_although_they_change(c):
    paths = [f"/v1/files/moving/{i}" for i in range(6)]
    versions = {path: [LARGE[i:2 * MIB]] for i, path in enumerate(paths)}
    for path in paths:
        c.api(path, "PUT", versions[path][0])
    pages = []

    def change(request, _):
        """Replaces all files in the middle of the scan, and waits until the old chunks are gone."""
        pages.append("after=" in request)
        if sum(pages) == 6 and pages[-1]:
            for i, path in enumerate(paths):
                versions[path].append(LARGE[i + 9:2 * MIB] if i else b"small")
                c.api(path, "PUT", versions[path][1])
            wait_until("the old chunks are deleted", lambda: len(c.keys("moving")) == 16)
        return request.startswith("/v1/snapshots") and 501
    with c.relay(change) as port:
        c.tool("backup", c.folder / "moving", "--ns", "moving", port=port)
    assert len(versions[paths[0]]) == 2
    assert c.command("FLUSHDB", "moving") == b"+OK"
    assert not c.keys("moving")
    c.tool("restore", c.folder / "moving")
    assert all(c.api(path)[2] in versions[path] for path in paths)


def test_an_interrupted_restore_leaves_no_partial_file_and_no_chunks(c):
    backup, sent = c.folder / "halted", 0
    c.api("/v1/files/halted/f", "PUT", LARGE)
    c.tool("backup", backup, "--ns", "halted")
    c.api("/v1/files/halted/f", "DELETE")
    wait_until("the chunks are deleted", lambda: not c.keys("halted"))

    def is_last_chunk(body):
        nonlocal sent
        chunks = body.count(b"\1\1files/")
        sent += chunks
        return chunks > 0 and sent % 6 == 0
    with c.relay(lambda _, body: is_last_chunk(body) and 400) as port:
        c.tool("restore", backup, port=port, code=2)
    assert c.api("/v1/files/halted/f")[0] == 404 and c.keys("halted")
    c.s3.delete_bucket(Bucket="halted")  # this collects its records without waiting for the lease
    assert not c.keys("halted")

    def lose_chunks(_, body):
        if is_last_chunk(body):
            c.s3.delete_bucket(Bucket="halted")
            c.s3.create_bucket(Bucket="halted")
    with c.relay(lose_chunks) as port:
        assert b"has discarded chunks" in c.tool("restore", backup, port=port, code=1).stderr
    assert c.api("/v1/files/halted/f")[0] == 404
    c.tool("restore", backup)
    assert c.read("halted", "f") == LARGE


def test_a_restore_leaves_a_file_whole_that_a_client_changes_meanwhile(c):
    at, backup = {"Bucket": "meanwhile", "Key": "f"}, c.folder / "meanwhile"
    c.api("/v1/files/meanwhile/f", "PUT", LARGE[:2 * MIB])
    c.tool("backup", backup, "--ns", "meanwhile")

    def restore(is_due, *words):
        """Replaces the file before one request, and waits until its chunks are collected."""
        chunks = {item["key"] for item in c.keys("meanwhile")} - {"f"}

        def overwrite(request, body):
            if chunks and is_due(request, body):
                c.s3.put_object(**at, Body=b"new")
                wait_until("the chunks are deleted", lambda: not any(
                    item["key"] in chunks for item in c.keys("meanwhile")))
                chunks.clear()
        with c.relay(overwrite) as port:
            c.tool("restore", backup, *words, port=port)
        assert not chunks

    c.s3.put_object_tagging(**at, Tagging={"TagSet": [{"Key": "k", "Value": "v"}]})
    restore(lambda _, body: MANIFEST in body, "--replace", "--yes")
    assert c.read("meanwhile", "f") == LARGE[:2 * MIB]
    restore(lambda request, body: b"_files" in body and "replace" not in request)
    assert c.read("meanwhile", "f") == b"new"


def test_a_restore_fails_if_its_bucket_is_emptied_and_the_next_one_repairs_the_file(c):
    backup = c.folder / "wiped"
    c.api("/v1/files/wiped/f", "PUT", LARGE[:2 * MIB])
    c.tool("backup", backup, "--ns", "wiped")
    c.api("/v1/files/wiped/f", "DELETE")
    wait_until("the chunks are deleted", lambda: not c.keys("wiped"))

    def restore(is_due):
        def empty(request, body):
            if is_due(request, body):
                assert c.command("FLUSHDB", "wiped") == b"+OK"
                assert not c.keys("wiped")
        with c.relay(empty) as port:
            return c.tool("restore", backup, port=port, code=1).stderr

    assert b"not restored: wiped/f" in restore(
        lambda request, body: b"_files" in body and "replace" not in request)
    assert not c.keys("wiped")
    assert b"incomplete: wiped/f" in restore(lambda _, body: MANIFEST in body)
    c.tool("restore", backup)
    assert (c.read("wiped", "f"), len(c.keys("wiped"))) == (LARGE[:2 * MIB], 3)


def test_a_backup_and_a_restore_fail_over_if_a_peer_closes_the_connection(c):
    backup = c.folder / "dropped"
    c.api("/v1/files/dropped/f", "PUT", b"x")

    def run(text, *words):
        """The first address drops the requests whose body contains `text`."""
        bodies = []

        def drop(_, body):
            bodies.append(body)
            return text in body and -1
        with c.relay(drop) as port:
            c.tool(*words, port=f"{port},{c.peers[0].http}")
        assert text in bodies[-1]

    run(b"", "backup", backup, "--ns", "dropped")
    for text in (b"", b"conflict"):  # the first request, or the one that sets the settings
        c.s3.delete_object(Bucket="dropped", Key="f")
        c.s3.delete_bucket(Bucket="dropped")
        run(text, "restore", backup)
        assert c.read("dropped", "f") == b"x"


def test_a_restored_small_file_frees_the_chunks_of_a_large_one(c):
    c.api("/v1/files/shrink/f", "PUT", b"small")
    c.tool("backup", c.folder / "shrink", "--ns", "shrink")
    c.api("/v1/files/shrink/f", "PUT", LARGE[:2 * MIB])
    c.tool("restore", c.folder / "shrink")
    assert c.read("shrink", "f") == LARGE[:2 * MIB]
    c.tool("restore", c.folder / "shrink", "--replace", "--yes")
    assert c.read("shrink", "f") == b"small"
    wait_until("the chunks are deleted", lambda: len(c.keys("shrink")) == 1)


def write_site(c, name, count=1):
    folder = c.folder / name
    folder.mkdir()
    for i in range(count):
        (folder / f"{i}.html").write_text(name)
    return folder


def deployments(c, host):
    listing = json.loads(c.tool("site", "ls", host, "-o", "json").stdout)
    return [row["state"] for row in listing["deployments"]]


def test_a_deploy_during_a_restore_keeps_the_restored_files(c):
    host, backup, new = "restored.example", c.folder / "site-backup", write_site(c, "new")
    old = write_site(c, "old", 20)
    for page in old.iterdir():  # so that the backup has several blocks
        page.write_text("old" * 10000)
    for _ in range(3):  # the order of rows in a backup depends on the random ids
        c.tool("site", "deploy", old, host)
    c.tool("backup", backup, "--ns", "sites")
    c.tool("site", "rm", host, "--yes")
    requests = []

    def deploy(request, _):
        if request.startswith("/v1/restore"):
            requests.append(request)
            if len(requests) in (2, 3):
                c.tool("site", "deploy", new, host)
    with c.relay(deploy) as port:
        c.tool("restore", backup, port=port)
    assert deployments(c, host) == ["live", *4 * ["ready"]]


def test_a_deploy_that_spans_a_removal_leaves_a_later_deployment_live(c):
    folder = write_site(c, "stalled")

    def stall(host, deploy_at):
        """Removes the site before the first write of the route, and deploys before write n."""
        writes = []

        def interfere(request, _):
            if request.startswith("/v1/routes/"):
                writes.append(request)
                if len(writes) == 1:
                    c.tool("site", "rm", host, "--yes")
                if len(writes) == deploy_at:
                    c.tool("site", "deploy", folder, host)
        with c.relay(interfere) as port:
            c.tool("site", "deploy", folder, host, port=port, code=4)

    for host, deploy_at in (("first.example", 1), ("second.example", 2)):
        stall(host, deploy_at)
        assert deployments(c, host) == ["live"]
        assert c.api(f"/v1/files/sites/{host}/latest")[2] in c.tool("site", "ls", host).stdout
    stall("never.example", None)
    assert b"never.example" not in c.tool("site", "ls").stdout


def test_metrics_count_transfers_and_collected_chunks(c):
    names = ['file_bytes_total{dir="in"}', 'file_bytes_total{dir="out"}',
             's3_requests_total{code="2xx"}', 's3_requests_total{code="4xx"}']
    before = [c.metric(name) for name in names]

    def content():
        yield LARGE[:MIB]
        wait_until("the upload is counted", lambda: c.metric("file_requests_in_flight") == 1)
        yield LARGE[MIB:]
    c.api("/v1/files/counted/f", "PUT", content())
    c.s3.put_object(Bucket="counted", Key="g", Body=b"abc")
    assert c.read("counted", "f") == LARGE
    c.api("/v1/files/counted/f", Range="bytes=0-9")
    refused("NoSuchKey", c.s3.get_object, Bucket="counted", Key="absent")
    assert [c.metric(name) - old for name, old in zip(names, before, strict=True)] == [
        len(LARGE) + 3, len(LARGE) + 10, 2, 1]
    with socket.create_connection(("127.0.0.1", c.peers[0].http)) as link:
        link.sendall(b"PUT /v1/files/counted/h HTTP/1.1\r\nHost: localhost\r\n"
                     b"Content-Length: 9\r\n\r\n")
        wait_until("the upload is counted", lambda: c.metric("file_requests_in_flight") == 1)
    wait_until("the broken upload has ended", lambda: c.metric("file_requests_in_flight") == 0)
    collected = c.metric("file_chunks_collected_total")
    c.api("/v1/files/counted/f", "DELETE")
    wait_until("chunks are counted",
               lambda: c.metric("file_chunks_collected_total") >= collected + 6)


def test_an_upload_fails_if_its_bucket_is_flushed_meanwhile(c):
    c.s3.create_bucket(Bucket="emptied")
    at = {"Bucket": "emptied", "Key": "f"}
    at["UploadId"] = c.s3.create_multipart_upload(**at)["UploadId"]
    part = {"PartNumber": 1, "ETag": c.s3.upload_part(**at, PartNumber=1, Body=b"x")["ETag"]}

    def content():
        yield LARGE[:MIB + 1]
        wait_until("a chunk is stored", lambda: len(c.keys("emptied")) == 4)
        # A listing may show a write that only one replica has. A read completes that write.
        wait_until("a quorum has it", lambda: all(
            c.api("/v1/kv/emptied/" + item["key"], "HEAD")[0] == 200 for item in c.keys("emptied")))
        assert c.command("FLUSHDB", "emptied") == b"+OK"
        assert not c.keys("emptied")
        yield b"end"
    assert c.api("/v1/files/emptied/g", "PUT", content())[0] == 408
    refused("NoSuchUpload", c.s3.list_parts, **at)
    refused("NoSuchUpload", c.s3.upload_part, **at, PartNumber=2, Body=b"x")
    refused("NoSuchUpload", c.s3.complete_multipart_upload, **at, MultipartUpload={"Parts": [part]})
    c.s3.delete_bucket(Bucket="emptied")


def test_an_upload_from_a_pipe_survives_a_pause(c):
    content = LARGE * 3
    pauses = {"early": 1, "late": 2 * len(LARGE)}
    with contextlib.ExitStack() as stack:
        tools: Any = {path: stack.enter_context(subprocess.Popen(
            [BUILD / "gossamer", "--addr", str(c.peers[0].http), "file", "put", "-",
             f"paused/{path}"], stdin=subprocess.PIPE, stderr=subprocess.PIPE)) for path in pauses}
        for path, size in pauses.items():
            tools[path].stdin.write(content[:size])
            tools[path].stdin.flush()
        # The pause lasts until the peer has aborted an upload that stalled later.
        assert c.api("/v1/files/paused/stalled", "PUT", content, peer=0,
                     Content_Length=str(len(content) + 1))[0] == 408
        for path, size in pauses.items():
            errors = tools[path].communicate(content[size:])[1]
            assert tools[path].returncode == 0, errors
            assert c.read("paused", path) == content


def test_paths_with_control_characters_are_listed_as_they_are(c):
    c.api("/v1/files/odd/a%0Ab", "PUT", b"")
    assert json.loads(c.api("/v1/files/odd")[2])["files"][0]["path"] == "a\nb"
    assert c.api("/v1/files/odd/absent", "PUT", b"", If_Match="*")[0] == 412


def test_an_edit_through_redis_changes_the_entity_tag(c):
    etag = c.api("/v1/files/edited/n", "PUT", b"1")[1]["ETag"]
    assert c.command("INCR n") == b":2"
    assert c.api("/v1/files/edited/n", If_None_Match=etag)[::2] == (200, b"2")


def test_redis_refuses_a_large_file(c):
    c.tool("namespaces", "set", "edited", "bucket=true")
    c.api("/v1/files/edited/f", "PUT", LARGE[:2 * MIB])
    assert c.command("SET s 1") == b"+OK"
    for line in ("GET f", "STRLEN f", "GETRANGE f 0 9", "DUMP f", "SET f x", "APPEND f x", "DEL f",
                 "GETDEL f", "EXPIRE f 1", "EXPIRE f -1", "INCR f", "COPY f g", "RENAME f g",
                 "RENAME s f", "MSET s 2 f x", "DEL f g", "LPUSH f x",
                 """EVAL "return redis.call('GET', KEYS[1])" 1 f"""):
        reply = c.command(line)
        assert b"WRONGTYPE" in reply and b"large file" in reply, (line, reply)
    assert [c.command(line) for line in ("TYPE f", "EXISTS f s g", "TTL f", "INCR s")] == [
        b"+file", b":2", b":-1", b":2"]
    assert c.read("edited", "f") == LARGE[:2 * MIB]
    assert c.command("FLUSHDB") == b"+OK"
    assert not c.keys("edited")


def test_no_client_changes_a_chunk(c):
    c.api("/v1/files/whole/f", "PUT", LARGE[:2 * MIB])
    chunk = c.keys("whole")[0]["key"]
    key = urllib.parse.unquote(chunk)

    def command(*words):
        bulks = "".join(f"\r\n${len(word)}\r\n{word}" for word in words)
        return c.command(f"*{len(words)}{bulks}", "whole")

    for words in (("DEL", key), ("DEL", "a", key), ("SET", key, "x"), ("EXPIRE", key, "1"),
                  ("RENAME", key, "a"), ("EVAL", "return redis.call('DEL', ARGV[1])", "0", key)):
        assert b"WRONGTYPE" in command(*words), words
    assert command("STRLEN", key) == b":%d" % MIB
    assert [c.api(f"/v1/kv/whole/{chunk}", method)[0] for method in ("PUT", "DELETE")] == [409, 409]
    txn = json.dumps({"then": [{"delete": key.replace("\0", "\1\1")}]}).encode()
    assert b"control characters" in c.api("/v1/txn/whole", "POST", txn)[2]
    assert c.read("whole", "f") == LARGE[:2 * MIB]


def test_a_key_that_cannot_be_a_path_is_not_listed(c):
    c.s3.create_bucket(Bucket="paths")
    c.s3.put_bucket_versioning(Bucket="paths", VersioningConfiguration={"Status": "Enabled"})
    for key in ("a%00b", "a%01b", "b"):
        assert c.api(f"/v1/kv/paths/{key}", "PUT", b"x")[0] < 300
    for size in (1, 1000):
        listed = c.s3.list_objects_v2(Bucket="paths", MaxKeys=size)["Contents"]
        listed += c.s3.list_object_versions(Bucket="paths", MaxKeys=size)["Versions"]
        assert [item["Key"] for item in listed] == ["b", "b"]


def test_a_replacing_restore_modifies_what_it_overwrites(c):
    paths = ["/v1/files/dated/small", "/v1/files/dated/large", "/v1/kv/dated-keys/k"]
    for path in paths:
        c.api(path, "PUT", LARGE[:2 * MIB] if "large" in path else b"good")
    for ns in ("dated", "dated-keys"):
        c.tool("backup", c.folder / ns, "--ns", ns)
    for path in paths:
        c.api(path, "PUT", b"bad")
    dates = [c.api(path)[1]["Last-Modified"] for path in paths]
    wait_until("a second has passed", lambda: c.api("/v1/kv/now/k", "PUT", b"")
               and c.api("/v1/kv/now/k")[1]["Last-Modified"] not in dates)
    for ns in ("dated", "dated-keys"):
        c.tool("restore", c.folder / ns, "--replace", "--yes")
    for path, date in zip(paths, dates, strict=True):
        assert c.api(path, If_Modified_Since=date)[0] == 200, path


def test_the_chunks_of_a_list_count_toward_the_quota(c):
    c.tool("namespaces", "set", "tight", "conflict=strong", "quota_bytes=20000")
    assert c.command("RPUSH l" + (" " + "x" * 500) * 100, "tight").startswith(b"-OOM")
    assert c.command("RPUSH l" + (" " + "x" * 500) * 20, "tight") == b":20"


def test_the_routes_and_commands_for_keys_refuse_a_large_file(c):
    c.api("/v1/files/keyed/f", "PUT", LARGE[:2 * MIB])
    fields = c.api("/v1/kv/keyed/f", Accept=MANIFEST)[1]
    for method in ("GET", "PUT", "DELETE"):
        for condition in ({}, {"If_Match": fields["ETag"]},
                          {"Gossamer_Context": fields["Gossamer-Context"]}):
            status, _, body = c.api("/v1/kv/keyed/f", method, **condition)
            assert status == 409 and b"large file" in body, (method, condition, body)
    [item] = json.loads(c.api("/v1/kv/keyed?prefix=f&values=true")[2])["items"]
    assert not [name for name in item if name.startswith("value")], item
    for words in (("get", "keyed/f"), ("put", "keyed/f", "x"), ("del", "keyed/f"),
                  ("edit", "keyed/f")):
        assert b"gossamer file get" in c.tool(*words, code=4).stderr
    assert c.read("keyed", "f") == LARGE[:2 * MIB]
    c.s3.put_object(Bucket="keyed", Key="empty", Metadata={"long": "x" * 2000},
                    ContentDisposition="x" * 2000)  # a manifest without chunks
    assert c.api("/v1/kv/keyed/empty")[0] == 409
    assert c.api("/v1/files/keyed/empty", "PUT", b"x")[0] == 200
    c.tool("purge", "keyed/f", "--yes")
    assert [item["key"] for item in c.keys("keyed")] == ["empty"]


def test_deletions_by_prefix_free_the_chunks_of_large_files(c):
    for path in "kept", "job/1", "job/2", "waited/1":
        c.api(f"/v1/files/pruned/{path}", "PUT", LARGE[:2 * MIB])
    c.tool("del", "pruned/job/", "--prefix", "--yes")
    assert c.api("/v1/kv/pruned?confirm=pruned&prefix=waited/&await=true", "DELETE")[0] == 200
    wait_until("one file and its chunks are left", lambda: len(c.keys("pruned")) == 3)
    assert c.read("pruned", "kept") == LARGE[:2 * MIB]


def test_uploads_survive_a_deletion_of_all_keys_of_their_bucket(c):
    c.api("/v1/files/cleared/old", "PUT", LARGE[:2 * MIB])
    at = {"Bucket": "cleared", "Key": "parts"}
    at["UploadId"] = c.s3.create_multipart_upload(**at)["UploadId"]
    part = {"PartNumber": 1, "ETag": c.s3.upload_part(**at, PartNumber=1, Body=b"x")["ETag"]}

    def content():
        yield LARGE[:MIB + 1]
        wait_until("a chunk is stored", lambda: len(c.keys("cleared")) == 7)
        assert c.api("/v1/kv/cleared?confirm=cleared&await=true", "DELETE")[0] == 200
        yield b"end"
    assert c.api("/v1/files/cleared/new", "PUT", content())[0] == 201
    c.s3.complete_multipart_upload(**at, MultipartUpload={"Parts": [part]})
    wait_until("the old file's chunks are deleted", lambda: len(c.keys("cleared")) == 5)
    assert c.read("cleared", "new") == LARGE[:MIB + 1] + b"end"
    assert c.read("cleared", "parts") == b"x"


def test_delete_bucket_spares_the_namespaces_of_redis_and_consul(c):
    port = free_port()
    (folder := c.folder / "alone").mkdir()
    with ready_daemon(folder, "peer", f"s3.listen=127.0.0.1:{port}", "resp.conflict=strong",
                      "resp.namespace=redis") as peer:
        fetch(f"http://127.0.0.1:{peer.http}/v1/s3/keys/all", "PUT",
              json.dumps({"name": "all", "secret_access_key": SECRET}).encode())
        s3 = boto3.client("s3", endpoint_url=f"http://127.0.0.1:{port}", region_name="anywhere",
                          aws_access_key_id="all", aws_secret_access_key=SECRET)
        for name in "redis", "db7", "consul-kv":
            c.tool("namespaces", "set", name, "bucket=true", port=peer.http)
            assert "etcd or Consul" in refused("AccessDenied", s3.delete_bucket, Bucket=name)
        s3.create_bucket(Bucket="db16")
        s3.delete_bucket(Bucket="db16")


def test_consul_sees_no_chunks(c):
    consul = f"http://127.0.0.1:{c.consul}/v1"
    assert c.api("/v1/files/edited-by-consul/f", "PUT", LARGE[:2 * MIB])[0] == 201
    fetch(f"{consul}/kv/k", "PUT", b"v")
    assert json.loads(fetch(f"{consul}/kv/?keys")[2]) == ["k"]
    assert fetch(f"{consul}/txn", "PUT", b'[{"KV": {"Verb": "delete-tree", "Key": ""}}]')[0] == 200
    assert fetch(f"{consul}/kv/?recurse")[0] == 404
    assert c.api("/v1/files/edited-by-consul/f")[2] == LARGE[:2 * MIB]


def test_an_export_skips_a_large_file_and_its_chunks(c):
    c.api("/v1/files/exported/large", "PUT", LARGE[:2 * MIB])
    c.api("/v1/files/exported/small", "PUT", b"text")
    done = c.tool("export", "exported", code=8)
    assert [json.loads(line)["key"] for line in done.stdout.splitlines()] == ["small"]
    assert b"skipped: large" in done.stderr


def test_a_redis_copy_skips_a_large_file_and_its_chunks(c):
    c.api("/v1/files/copied/large", "PUT", LARGE[:2 * MIB])
    c.api("/v1/files/copied/small", "PUT", b"text")
    done = c.tool("redis", "copy", *(f"redis://127.0.0.1:{c.redis}/{ns}"
                                     for ns in ("copied", "copied-to")), code=8)
    keys = [item["key"] for item in c.keys("copied-to")]
    assert keys == ["small"], (keys, done)
    assert b"large" in done.stderr


def test_sql_neither_reads_chunks_nor_omits_a_file_that_has_them(c):
    c.tool("namespaces", "set", "queried", "bucket=true", "history=1h")
    c.tool("index", "add", "queried", "city")
    document = b'{"city": "Oslo", "total": 1}'
    c.s3.put_object(Bucket="queried", Key="whole", Body=document)
    upload = {"Bucket": "queried", "Key": "parts"}
    upload["UploadId"] = c.s3.create_multipart_upload(**upload)["UploadId"]
    etag = c.s3.upload_part(**upload, PartNumber=1, Body=document)["ETag"]
    statements = ["SELECT sum(total) FROM queried" + end for end in ("", " WHERE city = 'Oslo'")]

    def query(statement, end=""):
        body = json.dumps({"sql": statement}).encode()
        return json.loads(c.api("/v1/sql" + end, "POST", body)[2])
    assert [query(statement)["rows"] for statement in statements] == [[[1]], [[1]]]
    c.s3.complete_multipart_upload(
        **upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})
    for statement in (*statements, "SELECT size FROM queried"):
        assert "uploaded in parts" in query(statement).get("detail", ""), statement
    now = json.loads(c.api("/v1/history/queried/parts")[2])["versions"][0]["time"]
    for end in ("", f"?at={now}"):
        assert query("SELECT key FROM queried ORDER BY key", end)["rows"] == [["parts"], ["whole"]]


def test_a_later_ttl_does_not_apply_to_a_large_file(c):
    c.api("/v1/files/later/f", "PUT", LARGE[:2 * MIB])
    c.tool("namespaces", "set", "later", "ttl=1s")
    c.s3.put_object_tagging(Bucket="later", Key="f", Tagging={"TagSet": []})
    c.s3.put_object(Bucket="later", Key="small")
    wait_until("the small file expires", lambda: c.api("/v1/files/later/small")[0] == 404)
    assert c.read("later", "f") == LARGE[:2 * MIB]
    refused("InvalidRequest", c.s3.create_multipart_upload, Bucket="later", Key="g")


def test_a_full_disk_allows_deletes_and_rollbacks(c):
    with ready_daemon(c.folder, "alone") as peer:
        assert fetch(f"http://127.0.0.1:{peer.http}/v1/files/full/f", "PUT", LARGE)[0] == 201
        site = write_site(c, "full")
        first, second, _ = (
            json.loads(c.tool("site", "deploy", site, "full.example", "-o", "json",
                              port=peer.http).stdout)["deployment"] for _ in range(3))

        def rolls_back(port, wanted):
            c.tool("site", "deploy", site, "full.example", port=port, code=1)
            c.tool("site", "rollback", "full.example", port=port)
            return wanted.encode() in fetch(f"http://127.0.0.1:{port}/v1/routes")[2]

        c.tool("namespaces", "set", "sites", "quota_bytes=1", port=peer.http)
        assert rolls_back(peer.http, second)
        c.tool("namespaces", "set", "sites", "quota_bytes=0", port=peer.http)
        for conflict in ("strong", "siblings"):
            c.tool("namespaces", "set", conflict, f"conflict={conflict}", "history=1h",
                   port=peer.http)
            c.tool("put", f"{conflict}/k", "v", port=peer.http)
    more_than_free = shutil.disk_usage(c.folder).free * 5 // 4 // MIB
    if more_than_free > MIB:
        print("SKIP a full disk: storage.min_free cannot exceed the free space of this disk")
        return
    with daemon(c.folder, "alone", f"storage.min_free={more_than_free}MiB",
                "files.grace=1s") as peer:  # /readyz fails while it cannot write
        url = f"http://127.0.0.1:{peer.http}/v1"
        wait_until("the disk is full", lambda: fetch(f"{url}/files/full/g", "PUT", LARGE)[0] == 507)
        assert rolls_back(peer.http, first)
        c.tool("site", "rollback", "full.example", port=peer.http, code=3)  # it knows the route
        assert fetch(f"{url}/files/full/f", "DELETE")[0] == 204
        wait_until("the chunks are deleted",
                   lambda: not json.loads(fetch(f"{url}/kv/full")[2])["items"])
        for ns, status, count in (("strong", 507, 1), ("siblings", 204, 2)):
            assert fetch(f"{url}/kv/{ns}/k", "DELETE")[0] == status
            assert len(json.loads(fetch(f"{url}/history/{ns}/k")[2])["versions"]) == count
            c.tool("purge", f"{ns}/k", "--yes", port=peer.http)
            assert fetch(f"{url}/kv/{ns}/k")[0] == 404


def test_other_namespaces_are_not_buckets(c):
    c.api("/v1/kv/eventual/k", "PUT", b"v")
    assert [c.api("/v1/files/eventual/k", method, b"x" if method == "PUT" else None)[0]
            for method in ("PUT", "GET", "DELETE")] == [409, 404, 404]
    assert c.api("/v1/kv/eventual/k")[2] == b"v"
    c.tool("namespaces", "set", "brief", "conflict=strong", "ttl=1h")
    assert c.api("/v1/files/brief/f", "PUT", LARGE, peer=0)[0] == 409


def main(names, *settings):
    tests = [test for name, test in names.items()
             if name.startswith("test_") and all(word in name for word in sys.argv[1:])]
    failed = 0
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        cluster = Cluster(stack, Path(folder), *settings)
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
    main(globals())
