"""Checks Object Lock and lifecycle rules, with the cluster of files.py and days of one second."""
import contextlib
import json
import shutil
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from http.client import HTTPResponse
from urllib.parse import urlsplit

import boto3
from botocore.auth import S3SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from botocore.exceptions import ClientError
from daemons import daemon, free_port, wait_until
from files import LARGE, MIB, SECRET, fetch, main, ready_daemon, refused
from s3_options import send

BIG = LARGE[:(1 << 20) + 5]


def after(**period):
    return (datetime.now(UTC) + timedelta(**period)).replace(microsecond=0)


def succeeds(call, **arguments):
    try:
        call(**arguments)
    except ClientError as error:
        assert error.response["ResponseMetadata"]["HTTPStatusCode"] < 500, error
        return False
    return True


def locked_bucket(c, bucket, **default):
    c.s3.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
    if default:
        c.s3.put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration={
            "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": default}})


def put(c, bucket, key="k", body=b"x", **more):
    at = {"Bucket": bucket, "Key": key}
    return at | {"VersionId": c.s3.put_object(**at, Body=body, **more)["VersionId"]}


@contextlib.contextmanager
def second_cluster(c, name):
    """Yields a cluster of one peer, its S3 endpoint, and a client that has the key `all`."""
    endpoint = f"127.0.0.1:{free_port()}"
    with ready_daemon(c.folder, name, f"s3.listen={endpoint}") as peer:
        yield peer, f"http://{endpoint}", boto3.client(
            "s3", endpoint_url=f"http://{endpoint}", region_name="anywhere",
            aws_access_key_id="all", aws_secret_access_key=SECRET)


def add_key(c, peer, endpoint, *options):
    """Returns a client with a new key of a second cluster, and the key as environment variables."""
    key = json.loads(c.tool("s3", "key", "add", "new", *options, "-o", "json",
                            port=peer.http).stdout)
    name, secret = key["access_key_id"], key["secret_access_key"]
    return (boto3.client("s3", endpoint_url=endpoint, region_name="anywhere",
                         aws_access_key_id=name, aws_secret_access_key=secret),
            {"AWS_ENDPOINT_URL": endpoint, "AWS_ACCESS_KEY_ID": name,
             "AWS_SECRET_ACCESS_KEY": secret})


def test_only_a_privileged_key_weakens_the_default(c):
    def change(client, **default):
        rule = {"Rule": {"DefaultRetention": default}} if default else {}
        client.put_object_lock_configuration(
            Bucket="defaults", ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"} | rule)

    locked_bucket(c, "defaults", Mode="GOVERNANCE", Days=2)
    change(c.s3, Mode="COMPLIANCE", Days=2)
    for weaker in {}, {"Mode": "COMPLIANCE", "Days": 1}, {"Mode": "GOVERNANCE", "Years": 1}:
        refused("AccessDenied", change, client=c.s3, **weaker)
    change(c.client("weaken", privileged=True))
    shown = c.s3.get_object_lock_configuration(Bucket="defaults")
    assert "Rule" not in shown["ObjectLockConfiguration"]


def test_nothing_removes_a_version_in_compliance_mode(c):
    strong = c.client("strong", privileged=True)
    locked_bucket(c, "vault", Mode="COMPLIANCE", Days=1)
    small, large = put(c, "vault", "small"), put(c, "vault", "large", BIG)
    c.tool("backup", str(c.folder / "vault.backup"), "--ns", "vault")
    c.s3.delete_object(Bucket="vault", Key="large")
    for at in (small, large):
        refused("AccessDenied", strong.delete_object, **at, BypassGovernanceRetention=True)
        for retention in ({"Mode": "GOVERNANCE", "RetainUntilDate": after(days=9)}, {},
                          {"Mode": "COMPLIANCE", "RetainUntilDate": after(hours=23)}):
            refused("AccessDenied", strong.put_object_retention, **at, Retention=retention,
                    BypassGovernanceRetention=True)
    refused("InvalidBucketState", strong.put_bucket_versioning, Bucket="vault",
            VersioningConfiguration={"Status": "Suspended"})
    refused("BucketNotEmpty", strong.delete_bucket, Bucket="vault")
    for verb in ("add", "rm"):
        c.tool("s3", "public", verb, "vault")
    for method, path, body in (
            ("DELETE", "history/vault/small", None), ("DELETE", "history/vault/large", None),
            ("DELETE", "kv/vault/small", None), ("PUT", "kv/vault/small?ttl=1s", b"y"),
            ("DELETE", "kv/vault?prefix=&confirm=vault", None),
            ("DELETE", "namespaces/vault", None),
            ("PUT", "files/vault/small", b"y"), ("DELETE", "files/vault/small", None),
            *(("PATCH", "namespaces/vault", json.dumps(change).encode()) for change in (
                {"history": "off"}, {"history": "1s"}, {"history": None}, {"history_bytes": 1},
                {"ttl": "1s"}, {"eviction": "allkeys-lru", "quota_bytes": 1}, {"conflict": "lww"},
                {"eviction": "allkeys-lru", "history": "off"}))):
        assert c.api(f"/v1/{path}", method, body)[0] == 409, (method, path, body)
    for line in ("EXPIRE small 1", "DEL small", "RENAME small other", "FLUSHDB"):
        assert c.command(line, "vault").startswith(b"-"), line
    assert b"Object Lock" in c.tool("rollback", "vault/small", "--to", "now", "--yes",
                                    code=4).stderr
    assert b"Object Lock" in c.tool("restore", str(c.folder / "vault.backup"), "--replace", "--yes",
                                    code=8).stderr
    wait_until("the replaced chunks are deleted",
               lambda: not any(row["size"] == 1 << 20 for row in c.keys("vault")))
    assert c.other.get_object(**large)["Body"].read() == BIG
    assert c.read("vault", "small") == b"x"


def test_a_deletion_that_began_before_the_lock_erases_nothing(c):
    c.s3.create_bucket(Bucket="late")
    c.s3.put_bucket_versioning(Bucket="late", VersioningConfiguration={"Status": "Enabled"})
    at = put(c, "late", body=BIG)
    c.s3.delete_object(Bucket="late", Key="k")
    body = (f"<Delete><Object><Key>k</Key><VersionId>{at['VersionId']}</VersionId></Object>"
            "</Delete>").encode()
    request = AWSRequest("POST", f"http://127.0.0.1:{c.ports[0]}/late?delete")
    S3SigV4QueryAuth(Credentials("all", SECRET), "s3", "anywhere").add_auth(request)
    link = urlsplit(request.url)
    with socket.create_connection((link.hostname, link.port)) as stream:
        stream.sendall(f"POST {link.path}?{link.query} HTTP/1.1\r\nHost: {link.netloc}\r\n"
                       f"Content-Length: {len(body)}\r\nExpect: 100-continue\r\n\r\n".encode())
        assert stream.recv(99).startswith(b"HTTP/1.1 100")
        lock = {"Bucket": "late", "ObjectLockConfiguration": {"ObjectLockEnabled": "Enabled"}}
        refused("AccessDenied", c.s3.put_object_lock_configuration, **lock)
        c.client("strong", privileged=True).put_object_lock_configuration(**lock)
        c.s3.put_object_legal_hold(**at, LegalHold={"Status": "ON"})
        stream.sendall(body)
        response = HTTPResponse(stream)
        response.begin()
        assert b"<Error>" in response.read()
    c.s3.create_bucket(Bucket="later")
    c.s3.put_object(Bucket="later", Key="k", Body=BIG)
    c.s3.delete_object(Bucket="later", Key="k")
    wait_until("a later record is collected", lambda: not c.keys("later"))
    assert c.other.get_object(**at)["Body"].read() == BIG


def test_a_deletion_that_failed_on_a_full_disk_spares_a_version_that_is_locked_later(c):
    more_than_free = shutil.disk_usage(c.folder).free * 5 // 4 // MIB
    if more_than_free > MIB:
        print("SKIP a full disk: storage.min_free cannot exceed the free space of this disk")
        return
    with second_cluster(c, "brim") as (peer, endpoint, _):
        s3, _ = add_key(c, peer, endpoint, "--privileged")
        s3.create_bucket(Bucket="brim")
        s3.put_bucket_versioning(Bucket="brim", VersioningConfiguration={"Status": "Enabled"})
        at = {"Bucket": "brim", "Key": "k"}
        at["VersionId"], _ = (s3.put_object(**at, Body=body)["VersionId"] for body in (BIG, b"x"))
        c.tool("s3", "public", "add", "brim", port=peer.http)
    listen = "s3.listen=" + urlsplit(endpoint).netloc
    with daemon(c.folder, "brim", listen, f"storage.min_free={more_than_free}MiB") as peer:
        wait_until("the disk is full", lambda: fetch(
            f"http://127.0.0.1:{peer.http}/v1/files/brim/more", "PUT", b"x")[0] == 507)
        refused("InsufficientStorage", s3.delete_object, **at)
        s3.delete_bucket_policy(Bucket="brim")
        assert fetch(f"{endpoint}/brim/k")[0] == 403
    with ready_daemon(c.folder, "brim", listen):
        s3.put_object_lock_configuration(Bucket="brim",
                                         ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})
        s3.put_object_legal_hold(**at, LegalHold={"Status": "ON"})
    with ready_daemon(c.folder, "brim", listen, "files.grace=1s") as peer:
        s3.create_bucket(Bucket="later")
        s3.put_object(Bucket="later", Key="k", Body=BIG)
        s3.delete_object(Bucket="later", Key="k")
        wait_until("a later record is collected", lambda: not json.loads(
            fetch(f"http://127.0.0.1:{peer.http}/v1/kv/later")[2])["items"])
        assert s3.get_object(**at)["Body"].read() == BIG


def test_a_namespace_in_use_is_not_locked_by_mistake(c):
    c.s3.create_bucket(Bucket="used")
    c.command("RPUSH jobs a", "used")
    refused("BucketAlreadyOwnedByYou", locked_bucket, c=c, bucket="used")
    assert c.command("DEL jobs", "used").startswith(b":1")
    for key in ("lock/0", "policy", "lifecycle"):
        assert c.api(f"/v1/kv/unknown/%00files/{key}", "PUT", b"x")[0] == 409


def test_only_a_privileged_key_deletes_a_bucket_with_the_operators_history(c):
    c.tool("namespaces", "set", "kept", "bucket=true", "history=1d")
    c.s3.put_bucket_versioning(Bucket="kept", VersioningConfiguration={"Status": "Enabled"})
    refused("AccessDenied", c.s3.delete_bucket, Bucket="kept")
    c.client("strong", privileged=True).delete_bucket(Bucket="kept")


def test_a_version_can_be_deleted_when_its_retention_ends(c):
    locked_bucket(c, "brief")
    until = after(seconds=3)
    at = put(c, "brief", ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=until)
    c.s3.put_object_tagging(**at, Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    c.s3.delete_object(**put(c, "brief"))  # this writes the first version again
    assert c.other.head_object(Bucket="brief", Key="k")["ObjectLockRetainUntilDate"] == until
    wait_until("the retention ends", lambda: succeeds(c.other.delete_object, **at))
    assert datetime.now(UTC) >= until
    c.s3.delete_bucket(Bucket="brief")
    c.s3.create_bucket(Bucket="brief")
    refused("ObjectLockConfigurationNotFoundError", c.other.get_object_lock_configuration,
            Bucket="brief")
    refused("InvalidRequest", c.s3.put_object, Bucket="brief", Key="k",
            ObjectLockLegalHoldStatus="ON")
    assert c.api("/v1/files/brief/k", "PUT", b"x")[0] == 201


def test_governance_and_legal_holds_yield_only_to_a_privileged_key(c):
    strong = c.client("strong", privileged=True)
    locked_bucket(c, "governed", Mode="GOVERNANCE", Years=1)
    upload = c.s3.create_multipart_upload(Bucket="governed", Key="k")
    at = {"Bucket": "governed", "Key": "k", "UploadId": upload["UploadId"]}
    parts = [{"PartNumber": 1, "ETag": c.s3.upload_part(**at, PartNumber=1, Body=b"x")["ETag"]}]
    at = {"Bucket": "governed", "Key": "k", "VersionId": c.s3.complete_multipart_upload(
        **at, MultipartUpload={"Parts": parts})["VersionId"]}
    later = put(c, "governed")
    assert c.other.get_object_retention(**at)["Retention"]["RetainUntilDate"] > after(days=365)
    refused("NoSuchObjectLockConfiguration", c.other.get_object_legal_hold, **at)
    refused("AccessDenied", c.s3.delete_object, **at, BypassGovernanceRetention=True)
    refused("AccessDenied", strong.delete_object, **at)
    c.s3.put_object_legal_hold(**at, LegalHold={"Status": "ON"})
    refused("AccessDenied", c.s3.put_object_legal_hold, **at, LegalHold={"Status": "OFF"})
    refused("AccessDenied", strong.delete_object, **at, BypassGovernanceRetention=True)
    c.s3.create_bucket(Bucket="copies")
    c.s3.copy_object(Bucket="copies", Key="k", CopySource=at)
    c.s3.delete_object(Bucket="copies", Key="k")
    strong.put_object_legal_hold(**at, LegalHold={"Status": "OFF"})
    for version in (at, later):
        strong.delete_object(**version, BypassGovernanceRetention=True)
    c.s3.delete_bucket(Bucket="governed")


def test_a_version_is_never_both_held_and_deleted(c):
    locked_bucket(c, "race")
    with ThreadPoolExecutor(2) as pool:
        for i in range(20):
            at = put(c, "race", f"k{i}")
            held = pool.submit(succeeds, c.s3.put_object_legal_hold, **at,
                               LegalHold={"Status": "ON"})
            deleted = pool.submit(succeeds, c.other.delete_object, **at)
            assert held.result() != deleted.result()
            assert succeeds(c.s3.head_object, **at) == held.result()


def test_a_restore_brings_the_locks_to_another_cluster(c):
    strong, until = c.client("strong", privileged=True), after(days=7)
    c.s3.create_bucket(Bucket="moved")
    c.s3.put_object(Bucket="moved", Key="big", Body=BIG)
    c.s3.put_object(Bucket="moved", Key="null", Body=b"old")
    c.s3.put_bucket_versioning(Bucket="moved", VersioningConfiguration={"Status": "Enabled"})
    c.api("/v1/kv/moved/foreign", "PUT", b"foreign")
    for line in "COPY null copy", "DEL copy":  # a transaction reads the object
        assert c.command(line, "moved") == b":1"
    c.tool("namespaces", "set", "moved", "history=forever")
    strong.put_object_lock_configuration(Bucket="moved",
                                         ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})
    put(c, "moved", body=BIG)

    def listed():
        return [row for row in c.s3.list_object_versions(Bucket="moved")["Versions"]
                if row["Key"] != "copy"]

    before = listed()
    objects = [{"Bucket": "moved", "Key": row["Key"], "VersionId": row["VersionId"]}
               for row in before]
    for at in objects:
        c.s3.put_object_retention(**at, Retention={"Mode": "COMPLIANCE", "RetainUntilDate": until})
    assert listed() == before
    c.tool("backups", "keygen", "--save", key := c.folder / "moved.key")
    archive = (c.folder / "moved.backup", "--key-file", key)
    c.tool("backup", *archive)
    with second_cluster(c, "new") as (peer, _, new):
        assert b"not locked" in c.tool("restore", *archive, "--key", "moved/k",
                                       port=peer.http).stderr
        c.tool("restore", *archive, "--replace", port=peer.http)
        for at, body in zip(objects, (BIG, b"foreign", BIG, b"old"), strict=True):
            found = new.get_object(**at)
            assert (found["ObjectLockRetainUntilDate"], found["Body"].read()) == (until, body)
            refused("AccessDenied", new.delete_object, **at)
        unlocked = new.put_object(Bucket="moved", Key="new")["VersionId"]  # the operator's history
        refused("AccessDenied", new.delete_object, Bucket="moved", Key="new", VersionId=unlocked)


def test_a_backup_is_written_to_a_locked_bucket_of_another_cluster(c):
    c.api("/v1/kv/saved/k", "PUT", b"v")
    with second_cluster(c, "vault") as (peer, endpoint, _):
        vault, environment = add_key(c, peer, endpoint)
        vault.create_bucket(Bucket="backups", ObjectLockEnabledForBucket=True)
        vault.put_object_lock_configuration(Bucket="backups", ObjectLockConfiguration={
            "ObjectLockEnabled": "Enabled",
            "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 1}}})
        for _ in range(2):
            c.tool("backup", "s3://backups/daily/", "--ns", "saved", "--keep", "1",
                   environment=environment)
        saved = vault.list_object_versions(Bucket="backups")["Versions"]
        assert len(saved) >= 2
        for row in saved:
            refused("AccessDenied", vault.delete_object, Bucket="backups", Key=row["Key"],
                    VersionId=row["VersionId"])
        c.tool("restore", "s3://backups/daily/", port=peer.http, environment=environment)
        assert c.tool("get", "saved/k", port=peer.http).stdout.strip() == b"v"


def set_rules(client, bucket, *rules):
    client.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={
        "Rules": [{"Status": "Enabled", "Filter": {}, **rule} for rule in rules]})


def keys(c, bucket):
    return [row["Key"] for row in c.other.list_objects_v2(Bucket=bucket).get("Contents", [])]


def versions(c, bucket):
    found = c.other.list_object_versions(Bucket=bucket)
    return {row["VersionId"] for kind in ("Versions", "DeleteMarkers") for row in found.get(kind,
                                                                                            [])}


def test_rules_expire_objects_by_prefix_tag_and_size(c):
    c.s3.create_bucket(Bucket="aging")
    started = time.monotonic()
    for key, body, tags in (("logs/a", BIG, ""), ("logs/b/c", b"", ""), ("logsx", b"", ""),
                            ("t/both", BIG, "k=a%20b&z=1&y=2"), ("t/one", b"", "k=a%20b"),
                            ("t/other", b"", "k=a%20bc&z=1"), ("s/3", b"123", ""),
                            ("s/4", b"1234", ""),
                            ("s/5", b"12345", ""), ("off", b"", ""), ("late", b"", ""),
                            ("dated", b"", "")):
        c.s3.put_object(Bucket="aging", Key=key, Body=body, Tagging=tags)
    uploads = [c.s3.create_multipart_upload(Bucket="aging", Key=key) for key in ("logs/u", "u")]
    soon = {"Expiration": {"Days": 2}}
    set_rules(
        c.s3, "aging",
        {"Filter": {"Prefix": "logs/"},
         "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 1}} | soon,
        {"Filter": {"And": {"Tags": [{"Key": "z", "Value": "1"},
                                     {"Key": "k", "Value": "a b"}]}}} | soon,
        {"Filter": {"And": {"Prefix": "s/", "ObjectSizeGreaterThan": 3,
                            "ObjectSizeLessThan": 5}}} | soon,
        {"Filter": {"Prefix": "off"}, "Status": "Disabled"} | soon,
        {"Filter": {"Prefix": "late"}, "Expiration": {"Date": "2999-01-01T00:00:00Z"}},
        {"Filter": {"Prefix": "dated"}, "Expiration": {"Date": "2020-01-01T00:00:00Z"}})
    assert len(c.other.get_bucket_lifecycle_configuration(Bucket="aging")["Rules"]) == 6
    wait_until("the first object expires", lambda: "logs/a" not in keys(c, "aging"))
    assert time.monotonic() - started > 2
    wait_until("all have expired", lambda: len(keys(c, "aging")) <= 7)
    assert keys(c, "aging") == ["late", "logsx", "off", "s/3", "s/5", "t/one", "t/other"]
    wait_until("the upload is aborted",
               lambda: [row["UploadId"] for row in c.other.list_multipart_uploads(
        Bucket="aging")["Uploads"]] == [uploads[1]["UploadId"]])
    wait_until("the chunks are freed",
               lambda: all(row["size"] < 1 << 20 for row in c.keys("aging")))


def test_rules_delete_old_versions_and_markers_but_no_locked_version(c):
    locked_bucket(c, "pruned")
    held = put(c, "pruned", "held", ObjectLockLegalHoldStatus="ON")
    retained = put(c, "pruned", "retained", ObjectLockMode="GOVERNANCE",
                   ObjectLockRetainUntilDate=after(days=1))
    recent = [put(c, "pruned", "keep/k", BIG if i == 0 else b"") for i in range(5)][2:]
    put(c, "pruned", "gone")
    hidden = [c.s3.delete_object(Bucket="pruned", Key=key) for key in ("held", "retained")]
    set_rules(c.client("strong", privileged=True), "pruned",
              {"Filter": {"Prefix": "keep/"},
               "NoncurrentVersionExpiration": {"NoncurrentDays": 1, "NewerNoncurrentVersions": 2}},
              *({"Filter": {"Prefix": key}, "Expiration": {"Days": 1},
                 "NoncurrentVersionExpiration": {"NoncurrentDays": 1}}
                for key in ("held", "retained", "gone")))
    expected = {row["VersionId"] for row in (held, retained, *recent, *hidden)}
    wait_until("the rules have been applied", lambda: versions(c, "pruned") <= expected)
    assert versions(c, "pruned") == expected


def test_rules_delete_the_versions_of_a_key_that_has_expired(c):
    c.s3.create_bucket(Bucket="lapsed")
    c.s3.put_bucket_versioning(Bucket="lapsed", VersioningConfiguration={"Status": "Enabled"})
    written = [put(c, "lapsed")["VersionId"] for _ in range(3)]
    c.tool("namespaces", "set", "lapsed", "ttl=1s")
    put(c, "lapsed")
    wait_until("the value expires", lambda: not keys(c, "lapsed"))
    set_rules(c.s3, "lapsed",
              {"NoncurrentVersionExpiration": {"NoncurrentDays": 1, "NewerNoncurrentVersions": 1}})
    wait_until("the rule has been applied", lambda: not versions(c, "lapsed") & set(written[:2]))
    assert written[2] in versions(c, "lapsed")


def test_a_bucket_over_its_quota_accepts_rules(c):
    c.s3.create_bucket(Bucket="brimful")
    c.s3.put_object(Bucket="brimful", Key="k", Body=bytes(5000))
    c.tool("namespaces", "set", "brimful", "quota_bytes=1024")
    wait_until("the quota applies", lambda: not succeeds(
        c.s3.put_object, Bucket="brimful", Key=str(time.time()), Body=b"x"))
    refused("QuotaExceeded", lambda: set_rules(c.s3, "brimful", *(
        {"ID": str(i), "Expiration": {"Days": 9}} for i in range(20))))
    set_rules(c.s3, "brimful", {"Expiration": {"Days": 1}})
    wait_until("the rule has been applied", lambda: not keys(c, "brimful"))


def test_a_rule_that_would_not_be_applied_is_refused(c):
    c.tool("namespaces", "set", "ruled", "bucket=true", "history=1d")
    day = {"Expiration": {"Days": 1}}
    for code, rules in (
            ("NotImplemented", [{"Transitions": [{"Days": 1, "StorageClass": "GLACIER"}]}]),
            ("InvalidArgument", [{"Expiration": {"Days": 0}}]),
            ("InvalidArgument", [{"Expiration": {"Date": "2030-01-01T01:00:00Z"}}]),
            ("InvalidArgument", [{"ID": "a"} | day] * 2), ("InvalidRequest", [{}]),
            ("MalformedXML", [{"Status": "enabled"} | day]),
            ("MalformedXML", [{"Filter": {"Prefix": "a", "And": {"Prefix": "b"}}} | day]),
            ("AccessDenied", [{"NoncurrentVersionExpiration": {"NoncurrentDays": 1}}])):
        refused(code, lambda rules=rules: set_rules(c.s3, "ruled", *rules))
    for text in ("t/", "<Prefix><X>t/</X></Prefix>", "<And>t/</And>"):
        assert send(c, "PUT", "ruled?lifecycle", (
            f"<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter>{text}</Filter>"
            "<Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>"
        ).encode())[0] in (400, 501)
    refused("NoSuchLifecycleConfiguration", c.other.get_bucket_lifecycle_configuration,
            Bucket="ruled")


if __name__ == "__main__":
    main(globals(), "files.lifecycle_day=1s")
