"""A bucket in memory that is as strict as Amazon S3 with Object Lock, and as Cloudflare R2.

It verifies Signature Version 4 and the clock, requires a checksum with every upload and parts of
equal size, and encodes listings as Amazon does.
"""
import base64
import contextlib
import hashlib
import hmac
import http.server
import re
import threading
import time
from calendar import timegm
from urllib.parse import parse_qsl, quote, quote_plus, unquote

REGION = "eu-north-1"
MIN_PART = 5 << 20


class Refusal(Exception):
    """The status and the code of an error response, and optionally its headers."""


def require(condition, status, code):
    if not condition:
        raise Refusal(status, code)


def sha256(data):
    return hashlib.sha256(data).hexdigest()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def authenticate(self, path, query, body):
        found = re.fullmatch(r"AWS4-HMAC-SHA256 Credential=[^/]+/(\S+), ?SignedHeaders=(\S+), "
                             r"?Signature=(\w+)", self.headers["Authorization"] or "")
        require(found, 403, "AccessDenied")
        scope, signed, signature = found.groups()
        date, names = self.headers["x-amz-date"], signed.split(";")
        require(scope == f"{date[:8]}/{REGION}/s3/aws4_request", 400,
                "AuthorizationHeaderMalformed")
        require({"host", *(name.lower() for name in self.headers
                           if name.lower().startswith("x-amz-"))} <= {*names}, 403, "AccessDenied")
        require(self.headers["x-amz-content-sha256"] == sha256(body), 400,
                "XAmzContentSHA256Mismatch")
        canonical = "\n".join([
            self.command, quote(path),
            "&".join(f"{name}={quote(value, safe='')}" for name, value in sorted(query.items())),
            *(f"{name}:{self.headers[name]}" for name in sorted(names)), "", signed, sha256(body)])
        key = f"AWS4{self.server.secret}".encode()
        for text in (*scope.split("/"),
                     f"AWS4-HMAC-SHA256\n{date}\n{scope}\n{sha256(canonical.encode())}"):
            key = hmac.digest(key, text.encode(), "sha256")
        require(key.hex() == signature, 403, "SignatureDoesNotMatch")
        require(abs(timegm(time.strptime(date, "%Y%m%dT%H%M%SZ")) - time.time()) < 900, 403,
                "RequestTimeTooSkewed")

    def listing(self, query):
        """Returns one key per page."""
        prefix, after = query["prefix"], query.get("continuation-token", "+=")[2:]
        keys = sorted(key for key in self.server.objects
                      if key.startswith(prefix) and "/" not in key[len(prefix):]
                      and key.encode().hex() > after)
        page = "".join(
            f"<Contents><Key>{quote_plus(key, '/')}</Key><Size>{len(self.server.objects[key])}"
            f"</Size></Contents><NextContinuationToken>+={key.encode().hex()}"
            "</NextContinuationToken>" for key in keys[:1])
        return (f"<ListBucketResult><IsTruncated>{str(len(keys) > 1).lower()}</IsTruncated>{page}"
                "<EncodingType>url</EncodingType></ListBucketResult>")

    def complete(self, key, body):
        parts = self.server.uploads[key]
        listed = re.findall(r"<PartNumber>(\d+)</PartNumber><ETag>(.*?)</ETag>", body.decode())
        require(listed == [(number, f'"{sha256(part)}"') for number, part in parts.items()], 400,
                "InvalidPart")
        *sizes, last = map(len, parts.values())
        require(all(size >= MIN_PART for size in sizes), 400, "EntityTooSmall")
        require(all(last <= size == sizes[0] for size in sizes), 400, "InvalidPart")
        self.server.objects[key] = b"".join(self.server.uploads.pop(key).values())
        return " \n<?xml version='1.0'?><CompleteMultipartUploadResult/>"

    def perform(self, key, query, body):
        """Returns the status and the body of the response."""
        objects, uploads = self.server.objects, self.server.uploads
        if "uploadId" in query:
            require(query["uploadId"] == "a+b/c=" and key in uploads, 404, "NoSuchUpload")
        if self.command == "PUT":
            require("Content-MD5" in self.headers, 400, "InvalidRequest")
            require(base64.b64decode(self.headers["Content-MD5"]) == hashlib.md5(body).digest(),
                    400, "BadDigest")
            (uploads[key] if query else objects)[query.get("partNumber", key)] = body
            return 200, b""
        if self.command == "DELETE":
            (uploads if query else objects).pop(key, None)
            return 204, b""
        if "list-type" in query:
            return 200, self.listing(query).encode()
        if "uploads" in query:
            uploads[key] = {}
            return 200, b"<Result><UploadId>a+b/c=</UploadId></Result>"
        if self.command == "POST":
            return 200, self.complete(key, body).encode()
        require(key in objects, 404, "NoSuchKey")
        first, last = map(int, self.headers["Range"].removeprefix("bytes=").split("-"))
        require(first < len(objects[key]), 416, "InvalidRange")
        return 206, objects[key][first:last + 1]

    def serve(self):
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        path, _, text = self.path.partition("?")
        path, query = unquote(path.replace("+", " ")), dict(parse_qsl(text, True))
        headers = {"ETag": f'"{sha256(body)}"'}
        try:
            self.authenticate(path, query, body)
            self.server.before(self.command, query)
            status, reply = self.perform(path.removeprefix("/bucket/"), query, body)
            self.server.after(self.command, query)
        except Refusal as refusal:
            status, code, *more = refusal.args
            reply = f"<Error><Code>{code}</Code></Error>".encode()
            headers.update(*more)
        self.send_response(status)
        for name, value in (headers | {"Content-Length": len(reply)}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(reply)

    do_GET = do_PUT = do_POST = do_DELETE = serve


@contextlib.contextmanager
def strict_s3(secret):
    """Yields a server for s3://bucket. Its hooks `before` and `after` get the method and the query
    of each request, and may raise a Refusal. `variables` is the environment of a client."""
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.secret, server.objects, server.uploads = secret, {}, {}
        server.before = server.after = lambda *_: None
        server.variables = {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{server.server_port}",
                            "AWS_REGION": REGION, "AWS_SESSION_TOKEN": "to+ken/="}
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield server
        finally:
            server.shutdown()
