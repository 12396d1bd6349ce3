"""Revokes credentials with `gossamer` in a cluster of three peers, of which one is cut off."""
import contextlib
import hashlib
import json
import os
import subprocess
import tempfile
import urllib.error
import urllib.request
from pathlib import Path

from daemons import BUILD, daemon, wait_until

MACHINE_TOKEN = "the-admin-token-of-the-third-machine"


def ask(peer, token, method, path, body=None):
    request = urllib.request.Request(
        f"http://127.0.0.1:{peer.http}{path}", body and json.dumps(body).encode(),
        {"Authorization": f"Bearer {token}"} if token else {}, method=method)
    try:
        with urllib.request.urlopen(request) as response:
            return response.status, response.read()
    except urllib.error.HTTPError as error:
        return error.code, error.read()


def tool(peer, token, *words, code=0):
    done = subprocess.run([BUILD / "gossamer", "--addr", f"127.0.0.1:{peer.http}", *words],
                          env=os.environ | {"GOSSAMER_TOKEN": token}, check=False, text=True,
                          capture_output=True, stdin=subprocess.DEVNULL)
    assert done.returncode == code, done
    return done.stderr if code else done.stdout.strip()


def a_peer_that_is_cut_off_is_named(stack, folder):
    (folder / "token").touch(0o600)
    (folder / "token").write_text(MACHINE_TOKEN)
    first = stack.enter_context(daemon(folder, "n1", "cluster.partitions=1024"))
    seeds = f"mesh.seeds=127.0.0.1:{first.mesh}"
    second = stack.enter_context(daemon(folder, "n2", seeds))
    third = stack.enter_context(
        daemon(folder, "n3", seeds, f"http.admin_token_file={folder}/token"))
    wait_until("the peers have joined", lambda: json.loads(
        ask(first, "", "GET", "/v1/cluster")[1]).get("members", {}).get("active") == 3)
    admin = tool(first, "", "token", "add", "ops", "admin")
    digest = hashlib.blake2b(MACHINE_TOKEN.encode(), digest_size=32).hexdigest()
    assert ask(third, MACHINE_TOKEN, "POST", "/v1/tokens",
               {"name": "admin@renamed", "scopes": ["admin"], "hash": digest})[0] == 201
    wait_until("all peers have the tokens", lambda: all(
        ask(peer, token, "GET", "/v1/self")[0] == 200
        for peer in (first, second, third) for token in (admin, MACHINE_TOKEN)))
    reader = tool(first, admin, "token", "add", "reader", "read")
    tool(first, admin, "token", "revoke", "reader")
    assert [ask(peer, reader, "GET", "/v1/self")[0] for peer in (first, second, third)] == [401] * 3

    tool(first, admin, "token", "add", "late", "read")
    tool(first, admin, "app", "add", "shop")
    tool(first, admin, "app", "rotate", "shop")
    assert ask(first, admin, "PUT", "/v1/s3/keys/key",
               {"name": "key", "secret_access_key": "0123456789"})[0] == 201
    for peer in first, second:
        assert ask(peer, admin, "PUT", "/v1/self/block", {"peers": ["n3"]})[0] == 204
    for command in "token revoke late", "s3 key rm key", "app rotate shop --finish":
        assert "n3 has not confirmed" in tool(first, admin, *command.split(), code=8), command
    for peer in first, second:
        assert ask(peer, admin, "DELETE", "/v1/self/block")[0] == 204
    wait_until("the third peer is back", lambda: json.loads(
        ask(first, admin, "GET", "/v1/members/n3")[1])["state"] == "alive")
    tool(first, MACHINE_TOKEN, "forget", "n3", "--revoke", "--yes")
    assert [ask(peer, MACHINE_TOKEN, "GET", "/v1/self")[0] for peer in (first, second)] == [401] * 2


def authentication_stays_on_until_it_is_switched_off(folder):
    with daemon(folder, "alone", "cluster.partitions=1024") as peer:
        wait_until("the peer is ready", lambda: ask(peer, "", "GET", "/readyz")[0] == 200)
        admin = tool(peer, "", "token", "add", "ops", "admin")
        tool(peer, admin, "token", "revoke", "ops")
        assert ask(peer, "", "GET", "/v1/self")[0] == 401
    with daemon(folder, "alone", f"http.admin_token_file={folder}/token") as peer:
        wait_until("the peer is ready", lambda: ask(peer, "", "GET", "/readyz")[0] == 200)
        admin = tool(peer, MACHINE_TOKEN, "token", "add", "again", "admin")
    with daemon(folder, "alone") as peer:
        wait_until("the peer is ready", lambda: ask(peer, "", "GET", "/readyz")[0] == 200)
        tool(peer, admin, "token", "add", "other", "read")
        assert ask(peer, admin, "DELETE", "/v1/tokens?confirm=off")[0] == 409
        tool(peer, admin, "token", "revoke", "other")
        assert ask(peer, "", "GET", "/v1/self")[0] == 401
        tool(peer, admin, "token", "off")
        assert ask(peer, "", "GET", "/v1/self")[0] == 200


def main():
    with tempfile.TemporaryDirectory() as folder:
        with contextlib.ExitStack() as stack:
            a_peer_that_is_cut_off_is_named(stack, Path(folder))
        authentication_stays_on_until_it_is_switched_off(Path(folder))
    print("2 passed, 0 failed")


if __name__ == "__main__":
    main()
