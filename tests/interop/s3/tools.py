"""Runs unmodified S3 programs against three peers, most while one is killed and another joins."""
import contextlib
import filecmp
import json
import os
import random
import subprocess
import sys
import tempfile
import traceback
import urllib.request
from pathlib import Path

from daemons import daemon, free_port, wait_until

KEY, SECRET = "INTEROP", "0123456789abcdef"
MIB = 1 << 20
BOTO3 = """
import boto3, pathlib, sys
s3, bucket, (direction, folder) = boto3.client("s3"), "bucket", sys.argv[1:]
if direction == "up":
    s3.create_bucket(Bucket=bucket)
    for path in (path for path in pathlib.Path(folder).rglob("*") if path.is_file()):
        s3.upload_file(path, bucket, str(path.relative_to(folder)))
else:
    for page in s3.get_paginator("list_objects_v2").paginate(Bucket=bucket):
        for key in (entry["Key"] for entry in page["Contents"]):
            pathlib.Path(folder, key).parent.mkdir(parents=True, exist_ok=True)
            s3.download_file(bucket, key, pathlib.Path(folder, key))
"""
# The commands of each program. Faults happen during the second. The last fills the folder "out".
PROGRAMS = {
    "aws": ["aws s3 mb s3://bucket", "aws s3 sync in s3://bucket/a",
            "aws s3 mv --recursive s3://bucket/a s3://bucket/b",
            "aws s3 cp --checksum-algorithm SHA256 in/large s3://bucket/b/large",
            "aws s3 sync s3://bucket/b out"],
    "boto3": ["true", "python transfer.py up in", "python transfer.py down out"],
    "rclone": ["rclone mkdir r:bucket", "rclone sync --s3-upload-cutoff 6M in r:bucket",
               "rclone check --download in r:bucket", "rclone check in r:bucket",
               "rclone sync r:bucket out"],
    "restic": ["restic init", "cd in && restic backup .", "restic backup transfer.py --tag old",
               "restic forget $(restic snapshots --tag old --json | jq -r .[0].id)",
               "restic prune --max-unused 0", "restic check --read-data",
               "restic restore latest --target out"],
    "s3cmd": ["s3cmd mb s3://bucket", "s3cmd sync in/ s3://bucket/", "s3cmd ls -r s3://bucket",
              "mkdir out && s3cmd sync s3://bucket/ out/"],
}
HERE = Path(__file__).resolve().parent
ANYONE = "curl -s -o /dev/null -w %{http_code} $AWS_ENDPOINT_URL/bucket"
# These check their own results, and meet no faults.
SCRIPTS = {
    "pyarrow": [f"python {HERE}/libraries.py pyarrow"],
    "django-storages": [f"python {HERE}/libraries.py django"],
    "javascript": [f"node {HERE}/sdk.cjs"],
    "mc": [f"$MC alias set g $AWS_ENDPOINT_URL {KEY} {SECRET}", "$MC mb g/bucket",
           "for key in open/a shut/a tmp/a; do $MC cp in/empty g/bucket/$key; done",
           "$MC anonymous set download g/bucket/open/",
           "$MC anonymous get g/bucket/open/ | grep download",
           f"test $({ANYONE}/open/a)$({ANYONE}/shut/a) = 200403",
           "! $MC anonymous set public g/bucket", "$MC anonymous set none g/bucket/open/",
           f"test $({ANYONE}/open/a) = 403",
           "$MC ilm rule add g/bucket --prefix tmp/ --expire-days 1",
           "$MC ilm rule add g/bucket --tags 'a=b&c=d' --noncurrent-expire-days 9",
           "$MC ilm rule add g/bucket --size-gt 1MiB --expire-days 1",
           "$MC ilm rule add g/bucket --expire-delete-marker",
           "test $($MC ilm rule export g/bucket | jq '.Rules | length') = 4",
           "timeout 60 sh -c 'while $MC stat g/bucket/tmp/a; do sleep 0.2; done'",
           "$MC stat g/bucket/shut/a", "$MC ilm rule rm --all --force g/bucket",
           "$MC mb --with-lock g/vault", "$MC retention set --default compliance 1d g/vault",
           "$MC cp in/empty g/vault/a", "! $MC rm --versions --force g/vault/a",
           "$MC retention info g/vault/a | grep COMPLIANCE"],
}


def api(peer, path, body=None):
    request = urllib.request.Request(f"http://127.0.0.1:{peer.http}{path}",
                                     json.dumps(body).encode() if body else None,
                                     method="PUT" if body else "GET")
    return json.load(urllib.request.urlopen(request))


def prepare(folder, port):
    """Makes the files and the programs' settings, and returns their environment."""
    rng = random.Random(1)
    sizes = {"empty": 0, "large": 60 * MIB, "a b/ü+%&?#.txt": 10, "a b/chunk": MIB,
             **{f"many/{i}": rng.randrange(3 * MIB if i < 20 else 9000) for i in range(150)}}
    for name, size in sizes.items():
        (folder / "in" / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / "in" / name).write_bytes(rng.randbytes(size))
    host = f"127.0.0.1:{port}"
    (folder / "transfer.py").write_text(BOTO3)
    (folder / ".s3cfg").write_text(
        f"[default]\nhost_base = {host}\nhost_bucket = {host}\nuse_https = False\n")
    return {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}", "HOME": str(folder),
            "MC": os.environ.get("MC", ""), "NODE_PATH": f"{sys.prefix}/node_modules",
            "LANG": "C.UTF-8", "AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET,
            "AWS_ENDPOINT_URL": f"http://{host}", "AWS_DEFAULT_REGION": "eu-north-9",
            "AWS_REGION": "eu-north-9", "AWS_EC2_METADATA_DISABLED": "true", "RESTIC_PASSWORD": "x",
            "RESTIC_REPOSITORY": f"s3:http://{host}/bucket", "RCLONE_CONFIG_R_TYPE": "s3",
            "RCLONE_CONFIG_R_PROVIDER": "Other", "RCLONE_CONFIG_R_ENV_AUTH": "true",
            "RCLONE_CONFIG_R_ENDPOINT": f"http://{host}"}


def stored_bytes(folder):
    """Large bodies are not in the write-ahead log, so this counts all files of a running peer."""
    total = 0
    for path in folder.rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_size
    return total


def run(name, folder, stack):
    port = free_port()
    env = prepare(folder, port)
    first = stack.enter_context(daemon(folder, "peer-1", f"s3.listen=127.0.0.1:{port}",
                                       "files.lifecycle_day=1s"))
    seed = f"mesh.seeds=127.0.0.1:{first.mesh}"
    others = [stack.enter_context(daemon(folder, f"peer-{i}", seed)) for i in (2, 3)]
    wait_until("the peers have joined", lambda: api(first, "/v1/cluster")["members"]["active"] == 3)
    api(first, f"/v1/s3/keys/{KEY}", {"name": "interop", "secret_access_key": SECRET})
    for i, command in enumerate((PROGRAMS | SCRIPTS)[name]):
        with (folder / "output").open("wb") as output, subprocess.Popen(
                command, shell=True, cwd=folder, env=env, stdout=output, stderr=output) as process:
            if i == 1 and name in PROGRAMS:
                wait_until("the upload has begun", lambda: process.poll() is not None
                           or stored_bytes(folder / "peer-3") > 4 * MIB)
                assert process.poll() is None, f"{command} ended before the faults"
                others[1].process.kill()
                others.append(stack.enter_context(daemon(folder, "peer-4", seed)))
        assert process.returncode == 0, f"{command}: {(folder / 'output').read_text()[-2000:]}"
    if name in SCRIPTS:
        return
    names = [sorted(str(path.relative_to(folder / side)) for path in (folder / side).rglob("*")
                    if path.is_file()) for side in ("in", "out")]
    assert names[0] == names[1]
    assert filecmp.cmpfiles(folder / "in", folder / "out", names[0], shallow=False)[0] == names[0]
    wait_until("peer-4 has joined", lambda: api(others[2], "/v1/cluster")["ready"])


def main():
    chosen, failed = sys.argv[1:] or list(PROGRAMS | SCRIPTS), 0
    if not os.environ.get("MC") and "mc" in chosen:
        print("SKIP mc: set MC to the path of MinIO's client")
        chosen.remove("mc")
    for name in chosen:
        with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
            try:
                run(name, Path(folder), stack)
                print("ok  ", name, flush=True)
            except Exception:
                failed += 1
                print("FAIL", name, traceback.format_exc(), flush=True)
    print(f"{len(chosen) - failed} passed, {failed} failed")
    sys.exit(failed > 0)


if __name__ == "__main__":
    main()
