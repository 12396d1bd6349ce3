"""Clients of the S3 API: files of several chunks, lifecycle rules and Object Lock."""
import random
import threading
import time
from collections import deque
from datetime import UTC, datetime
from functools import partial
from typing import Any, NamedTuple

import boto3
import botocore.config
import botocore.exceptions
import urllib3
from soak_cluster import DAY_S, Client, Cluster, Peer
from soak_keys import Keys, encode
from soak_net import PATIENCE_S, TIMEOUT_S, UnavailableError, ViolationError, retry

CONFIG = botocore.config.Config(retries={"total_max_attempts": 1}, read_timeout=TIMEOUT_S)
CREATING = threading.Lock()  # boto3's session is not thread-safe


class RefusedError(ViolationError):
    """A peer has answered with a status of 4xx. That is a violation unless it is caught."""

    def __init__(self, what: str, status: int, code: str) -> None:
        super().__init__(f"{what}: {status} {code}")
        self.status, self.code = status, code


class Bucket(NamedTuple):
    cluster: Cluster
    name: str
    key_id: str
    secret: str

    def link(self, peer: Peer) -> Any:
        with CREATING:
            if self.key_id not in peer.links:
                peer.links[self.key_id] = boto3.client(
                    "s3", "us-east-1", endpoint_url=f"https://127.0.0.1:{peer.port['s3']}",
                    verify=str(self.cluster.authority.file), aws_access_key_id=self.key_id,
                    aws_secret_access_key=self.secret, config=CONFIG)
            return peer.links[self.key_id]

    def call(self, operation: str, **arguments: object) -> Any:
        peer = self.cluster.any()
        what = f"{operation} {self.name}/{arguments.get('Key', '')} at {peer.name}"
        try:
            reply = getattr(self.link(peer), operation)(Bucket=self.name, **arguments)
            return reply["Body"].read() if "Body" in reply else reply
        except botocore.exceptions.ClientError as error:
            status = error.response["ResponseMetadata"]["HTTPStatusCode"]
            code = error.response["Error"]["Code"]
            if status >= 500 or status == 408 or code == "RequestTimeout":
                raise UnavailableError(f"{what}: {error}") from error
            raise RefusedError(what, status, code) from error
        except (botocore.exceptions.BotoCoreError, urllib3.exceptions.HTTPError) as error:
            raise UnavailableError(f"{what}: {error}") from error

    def read(self, key: str, **arguments: object) -> Any:
        try:
            return self.call("get_object", Key=key, **arguments)
        except RefusedError as error:
            if error.code in ("NoSuchKey", "NoSuchVersion"):
                return None
            raise

    def request(self, method: str, key: str, body: bytes | None) -> Any:
        if method == "PUT":
            return self.call("put_object", Key=key, Body=body)
        return self.read(key) if method == "GET" else self.call("delete_object", Key=key)

    def set_rule(self, prefix: str, **action: object) -> None:
        """A second rule removes the uploads that faults have interrupted."""
        rules = [{"ID": "soak", "Status": "Enabled", "Filter": {"Prefix": prefix}, **action},
                 {"ID": "uploads", "Status": "Enabled", "Filter": {"Prefix": ""},
                  "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 4}}]
        retry("lifecycle rule", lambda: self.call("put_bucket_lifecycle_configuration",
                                                  LifecycleConfiguration={"Rules": rules}))


def create_bucket(cluster: Cluster, name: str, **options: object) -> Bucket:
    key = cluster.configure("s3", "key", "add", name, "--privileged")
    bucket = Bucket(cluster, name, key["access_key_id"], key["secret_access_key"])
    time.sleep(2)  # a new key works at all peers within a second
    retry("create a bucket", lambda: bucket.call("create_bucket", **options))
    return bucket


class Files(Keys):
    """Replaces files of up to three chunks. The lifecycle rules of their bucket spare them."""

    pause_s, keys = 5, 6

    def __init__(self, bucket: Bucket) -> None:
        super().__init__(bucket.cluster, "files")
        self.bucket = bucket

    def size(self, key: int, number: int) -> int:
        return 40_000 + 500_000 * key + number % 1000

    def request(self, method: str, key: int, body: bytes | None = None) -> Any:
        name = f"kept/{key}"
        if method != "PUT" or self.writes % 3:
            return self.bucket.request(method, name, body)
        upload = {"Key": name, "UploadId": self.bucket.call("create_multipart_upload",
                                                            Key=name)["UploadId"]}
        tag = self.bucket.call("upload_part", PartNumber=1, Body=body, **upload)["ETag"]
        return self.bucket.call("complete_multipart_upload", **upload,
                                MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": tag}]})


class Lifecycle(Client):
    """An object must be intact for a day, must then disappear, and must not come back."""

    pause_s = 5

    def __init__(self, bucket: Bucket) -> None:
        super().__init__(bucket.cluster, "lifecycle", "kept until due", "expired")
        self.bucket, self.writes = bucket, 0
        self.due: dict[int, float] = {}
        self.expired: deque[int] = deque(maxlen=100)
        bucket.set_rule("tmp/", Expiration={"Days": 1})

    def check(self, number: int) -> bool:
        """Returns whether the object has expired."""
        value, early_s = self.bucket.read(f"tmp/{number}"), self.due[number] - time.time()
        if value is None and early_s > 0:
            raise ViolationError(f"lifecycle: object {number} is gone {early_s:.0f} s early")
        if value is None:
            del self.due[number]
            self.expired.append(number)
            self.count("expired")
        elif value != encode(self.name, number, 40_000):
            raise ViolationError(f"lifecycle: object {number} is corrupt")
        elif early_s < -DAY_S - PATIENCE_S:
            raise ViolationError(f"lifecycle: object {number} does not expire")
        elif early_s > 0:
            self.count("kept until due")
        return value is None

    def step(self) -> None:
        self.writes += 1
        due = int(time.time()) + DAY_S
        self.bucket.request("PUT", f"tmp/{self.writes}", encode(self.name, self.writes, 40_000))
        self.due[self.writes] = due
        self.check(random.choice(list(self.due)[-10:]))
        while self.due and self.check(min(self.due)):
            pass
        if self.expired and self.bucket.read(f"tmp/{(number := random.choice(self.expired))}"):
            raise ViolationError(f"lifecycle: object {number} has come back")

    def finish(self) -> None:
        for number in list(self.due):
            retry("an object expires", partial(self.check, number))


class Vault(Client):
    """A locked version must survive deletes, and a rule that would expire it, until its date."""

    pause_s, RETENTION_S = 10, 2 * DAY_S + 30

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster, "vault", "reads", "refused deletes", "released")
        self.bucket = create_bucket(cluster, "vault", ObjectLockEnabledForBucket=True)
        self.bucket.set_rule("", NoncurrentVersionExpiration={"NoncurrentDays": 1},
                             Expiration={"Days": 1})
        self.locked: dict[int, tuple[str, int]] = {}  # the version and the end of its retention
        self.writes = 0

    def check(self, number: int) -> bool:
        """Returns whether the version has been released and deleted."""
        (version, until), key = self.locked[number], str(number)
        value = self.bucket.read(key, VersionId=version)
        if value != encode(self.name, number, 40_000) and (value or time.time() < until):
            raise ViolationError(f"vault: version {version} of {key} is lost or corrupt")
        self.count("reads")
        status, _ = self.cluster.any().fetch("http", "DELETE", f"/v1/files/vault/{key}")
        if status not in (404, 409):
            raise ViolationError(f"vault: deleting {key} through /v1/files got {status}")
        try:
            self.bucket.call("delete_object", Key=key, VersionId=version,
                             BypassGovernanceRetention=True)
        except RefusedError as error:
            if error.code != "AccessDenied" or time.time() > until + PATIENCE_S:
                raise
            self.count("refused deletes")
            return False
        if time.time() < until:
            raise ViolationError(f"vault: the locked version {version} of {key} was deleted")
        del self.locked[number]
        self.count("released")
        return True

    def step(self) -> None:
        self.writes += 1
        key, until = str(self.writes), int(time.time()) + self.RETENTION_S
        self.locked[self.writes] = self.bucket.call(
            "put_object", Key=key, Body=encode(self.name, self.writes, 40_000),
            ObjectLockMode="COMPLIANCE",
            ObjectLockRetainUntilDate=datetime.fromtimestamp(until, UTC))["VersionId"], until
        self.bucket.call("delete_object", Key=key)  # adds a delete marker
        self.check(random.choice(list(self.locked)))
        while self.locked and self.check(min(self.locked)):
            pass

    def finish(self) -> None:
        for number in list(self.locked):
            retry("a version is released", partial(self.check, number))
