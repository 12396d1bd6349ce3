"""Applications from `gossamer app add`. All use the same key names, with their own credentials."""
import shlex
import time
from functools import partial
from typing import Any
from urllib.parse import unquote, urlsplit

from redis.exceptions import AuthenticationError, ResponseError
from soak_cluster import Audited, Cluster, Peer
from soak_keys import Keys, redis_request
from soak_net import UnavailableError, ViolationError, retry
from soak_s3 import Bucket, RefusedError

ROTATION_S = 240


class Application(Keys):
    """Spreads its keys over Redis, S3 and HTTP, tries to read the data of its neighbour, and
    rotates its credentials."""

    pause_s, keys = 1.5, 60

    def __init__(self, cluster: Cluster, name: str, neighbour: str) -> None:
        super().__init__(cluster, name)
        self.checks += ("refusals", "revocations")
        self.neighbour, self.rotated = neighbour, time.monotonic()
        self.adopt(retry(f"add {name}", self.add))

    def add(self) -> str:
        peer = self.cluster.any()
        operation = Audited("app.add", self.name, peer, peer.process)
        try:
            output = peer.run("app", "add", self.name, "--history", "2m", "--force")
        except UnavailableError as error:
            if "an application with this name exists" not in str(error):
                raise
            return peer.run("app", "rotate", self.name)  # the reply to an earlier attempt was lost
        self.cluster.audited.append(operation)
        return output

    def adopt(self, output: str) -> None:
        """Switches to the credentials of an environment file, once all peers accept them."""
        variables = dict(word.split("=", 1) for word in shlex.split(output, comments=True))
        self.token = variables["GOSSAMER_TOKEN"]
        self.password = unquote(urlsplit(variables["REDIS_URL"]).password or "")
        self.bucket = Bucket(self.cluster, variables["AWS_BUCKET"], variables["AWS_ACCESS_KEY_ID"],
                             variables["AWS_SECRET_ACCESS_KEY"])
        self.await_status(self.token, 404)
        time.sleep(2)  # a new S3 key works at all peers within a second

    def await_status(self, token: str, status: int) -> None:
        def has_status(peer: Peer) -> bool:
            return peer not in self.cluster.peers or status == peer.fetch(
                "http", "GET", f"/v1/kv/{self.name}_kv/absent", token=token)[0]

        for peer in list(self.cluster.peers):
            retry(f"{self.name}: a token gets {status} at {peer.name}", partial(has_status, peer))

    def rotate(self) -> None:
        old, self.rotated = (self.token, self.password, self.bucket.key_id), time.monotonic()
        self.adopt(self.cluster.administer("app.rotate", self.name, "app", "rotate", self.name))
        self.cluster.configure("app", "rotate", self.name, "--finish")
        self.await_status(old[0], 401)
        for peer in self.cluster.peers:
            for key in (0, old[1]), (f"{self.neighbour}_db0", old[1]), old[2]:
                peer.links.pop(key, None)
        self.count("revocations")

    def request(self, method: str, key: int, body: bytes | None = None) -> Any:
        if key % 3 == 0:
            return redis_request(self.cluster.any().redis(0, self.password), method, key, body)
        if key % 3 == 1:
            return self.bucket.request(method, str(key), body)
        return self.fetch("http", method, f"/v1/kv/{self.name}_kv/{key}", body, self.token)

    def check_isolation(self) -> None:
        peer, other = self.cluster.any(), self.neighbour
        for token, expected in (self.token, 403), ("", 401):
            status, _ = peer.fetch("http", "GET", f"/v1/kv/{other}_kv/2", token=token)
            if status != expected:
                raise ViolationError(f"{self.name}: a read of {other}_kv got {status}")
        try:
            self.bucket._replace(name=other).read("1")
            raise ViolationError(f"{self.name} can read the bucket {other}")
        except RefusedError as error:
            if error.status != 403:
                raise
        try:
            peer.redis(f"{other}_db0", self.password).get(0)
            raise ViolationError(f"{self.name} can read the Redis database of {other}")
        except (AuthenticationError, ResponseError) as error:
            if "NOQUORUM" in str(error):
                raise UnavailableError(error) from error
        self.count("refusals")

    def step(self) -> None:
        super().step()
        if self.writes % 5 == 0:
            self.check_isolation()
        if time.monotonic() > self.rotated + ROTATION_S:
            self.rotate()

    def finish(self) -> None:
        self.rotate()
        super().finish()
