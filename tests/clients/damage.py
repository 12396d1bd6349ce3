"""Damages large files, which no request for keys or files can do."""
import urllib.parse
import urllib.request

from daemons import wait_until


def lose_chunk(port, bucket, key):
    """Restores the tombstone of another key under `key`, which is taken from a listing."""
    def send(method, path, body=b""):
        request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", body, method=method)
        with urllib.request.urlopen(request) as response:
            return response.read()

    def restore():
        send("PUT", "/v1/files/tombstones/k")
        send("DELETE", "/v1/files/tombstones/k")
        row = send("POST", "/v1/backup?ns=tombstones&row=k")  # empty after a garbage collection
        name = urllib.parse.unquote_to_bytes(key).replace(b"\0", b"\1\1")
        head = bytes([len(bucket)]) + bucket.encode() + len(name).to_bytes(2, "big") + name
        return row and send("POST", "/v1/restore?replace=0000000000000001",
                            head + row.removeprefix(b"\x0atombstones\0\1k"))
    wait_until("the chunk is deleted", restore)
