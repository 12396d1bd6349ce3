"""Checks S3's versioning and the files of the past, with the cluster of files.py."""
import functools
import json
import random
from concurrent.futures import ThreadPoolExecutor

from botocore.exceptions import ClientError
from daemons import wait_until
from files import LARGE, MIB, main, refused

BIG = LARGE[:2 * MIB + 5]


def set_versioning(c, bucket, status="Enabled"):
    c.s3.create_bucket(Bucket=bucket)
    c.s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": status})
    assert c.other.get_bucket_versioning(Bucket=bucket)["Status"] == status


def put(c, bucket, key, body):
    return c.s3.put_object(Bucket=bucket, Key=key, Body=body).get("VersionId", "null")


def listed(c, bucket, **arguments):
    """Returns (key, id, is a marker, is the latest) for each version, reading one per page."""
    pages = c.other.get_paginator("list_object_versions").paginate(
        Bucket=bucket, PaginationConfig={"PageSize": 1}, **arguments)
    return [(row.get("Key", row.get("Prefix")), row.get("VersionId"), kind == "DeleteMarkers",
             row.get("IsLatest"))
            for page in pages for kind in ("Versions", "DeleteMarkers", "CommonPrefixes")
            for row in page.get(kind, [])]


def test_random_changes_match_a_model(c):
    rng, at = random.Random(7), {"Bucket": "model", "Key": "k"}
    c.s3.create_bucket(Bucket="model")
    # The newest is first, and a marker has no content.
    model: list[tuple[str, bytes | None]] = [(put(c, "model", "k", b"before"), b"before")]
    set_versioning(c, "model")
    for step in range(60):
        if step in (30, 45):
            set_versioning(c, "model", "Suspended" if step == 30 else "Enabled")
        choice = rng.choice("ppdrrt" if model else "pd")
        if choice in "pd":
            body = (BIG if step % 8 == 0 else b"") + b"%d" % step if choice == "p" else None
            new = put(c, "model", "k", body) if body else c.s3.delete_object(**at)["VersionId"]
            assert (new == "null") == (30 <= step < 45)
            model = [(new, body), *(row for row in model if row[0] != new)]
        elif choice == "r":
            gone, body = model.pop(rng.choice([0, rng.randrange(len(model))]))
            assert c.s3.delete_object(**at, VersionId=gone).get("DeleteMarker", False) == (not body)
            refused("NoSuchVersion", c.other.get_object, **at, VersionId=gone)
        elif model[0][1]:
            c.s3.put_object_tagging(**at, Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
        assert listed(c, "model") == [("k", name, not body, i == 0)
                                      for i, (name, body) in enumerate(model)], step
        if model and model[0][1]:
            assert c.other.head_object(**at)["VersionId"] == model[0][0]
            assert c.read("model", "k") == model[0][1]
        else:
            refused("NoSuchKey", c.other.get_object, **at)
    for name, body in model:
        if body:
            assert c.read("model", "k", VersionId=name) == body
        else:
            refused("MethodNotAllowed", c.other.get_object, **at, VersionId=name)


def test_a_version_keeps_its_chunks_until_it_is_deleted(c):
    at = {"Bucket": "chunks", "Key": "k"}
    set_versioning(c, "chunks")
    upload = c.s3.create_multipart_upload(**at, Metadata={"a": "b"})["UploadId"]
    parts = [{"PartNumber": i, "ETag": c.s3.upload_part(
        **at, UploadId=upload, PartNumber=i, Body=body)["ETag"]}
        for i, body in enumerate([LARGE, b"end"], 1)]
    old = c.s3.complete_multipart_upload(**at, UploadId=upload, MultipartUpload={"Parts": parts})
    marker = c.s3.delete_object(**at)["VersionId"]
    chunk = next(row["key"] for row in c.keys("chunks") if row["size"] == MIB)
    wait_until("the chunks are deleted", lambda: len(c.keys("chunks")) == 1)
    assert c.read("chunks", "k", VersionId=old["VersionId"]) == LARGE + b"end"
    refused("BucketNotEmpty", c.s3.delete_bucket, Bucket="chunks")
    c.s3.delete_object(**at, VersionId=marker)
    now = c.other.head_object(**at)
    assert (now["VersionId"], now["ETag"], now["Metadata"]) == (
        old["VersionId"], old["ETag"], {"a": "b"})
    assert c.read("chunks", "k", PartNumber=2) == b"end"

    def retained():
        return b'"size":1048576' in c.api(f"/v1/history/chunks/{chunk}")[2].replace(b" ", b"")

    assert retained()
    c.s3.delete_object(**at, VersionId=old["VersionId"])
    wait_until("the chunks are purged", lambda: not retained() and len(c.keys("chunks")) == 1)
    c.s3.delete_bucket(Bucket="chunks")
    wait_until("the bucket has no size", lambda: not any(
        row["namespace"] == "chunks" and row["bytes"]
        for row in json.loads(c.api("/v1/namespaces?sizes=true")[2])["namespaces"]))


def test_deleting_a_bucket_loses_neither_versions_nor_settings(c):
    def attempt(call, **arguments):
        try:
            return call(**arguments)
        except ClientError as error:
            assert error.response["Error"]["Code"] in ("BucketNotEmpty", "NoSuchBucket"), error
            return {}

    rules = [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]
    for i in range(12):
        at = {"Bucket": f"doomed{i}", "Key": "k"}
        set_versioning(c, at["Bucket"])
        c.s3.put_bucket_cors(Bucket=at["Bucket"], CORSConfiguration={"CORSRules": rules})
        with ThreadPoolExecutor(1) as pool:
            deletion = pool.submit(attempt, c.other.delete_bucket, Bucket=at["Bucket"])
            version = attempt(c.s3.put_object, **at, Body=b"v").get("VersionId")
            marker = attempt(c.s3.delete_object, **at).get("VersionId")
        if deletion.result():
            assert not (version and marker)
        elif version:
            assert c.read(at["Bucket"], "k", VersionId=version) == b"v"
            assert c.s3.get_bucket_versioning(Bucket=at["Bucket"])["Status"] == "Enabled"
            assert c.s3.get_bucket_cors(Bucket=at["Bucket"])["CORSRules"] == rules


def test_concurrent_deletions_leave_exactly_the_other_versions(c):
    set_versioning(c, "race")
    for key in "abc":
        ids = [put(c, "race", key, b"%d" % i) for i in range(8)]
        with ThreadPoolExecutor(6) as pool:
            for done in [pool.submit((c.s3, c.other)[i % 2].delete_object, Bucket="race", Key=key,
                                     VersionId=ids[i]) for i in range(2, 8)]:
                done.result()
        assert listed(c, "race", Prefix=key) == [(key, ids[1], False, True),
                                                 (key, ids[0], False, False)]
        assert c.read("race", key) == b"1"


def test_other_protocols_write_versions_and_markers(c):
    set_versioning(c, "mixed")
    first = put(c, "mixed", "dir/k", b"s3")
    c.api("/v1/kv/mixed/dir/k", "PUT", b"kv")
    second = c.s3.head_object(Bucket="mixed", Key="dir/k")["VersionId"]
    c.api("/v1/files/mixed/dir/k", "DELETE")
    rows = listed(c, "mixed")
    assert [row[1:3] for row in rows] == [(rows[0][1], True), (second, False), (first, False)]
    assert listed(c, "mixed", Delimiter="/") == [("dir/", None, False, None)]
    c.s3.copy_object(Bucket="mixed", Key="copy",
                     CopySource={"Bucket": "mixed", "Key": "dir/k", "VersionId": first})
    assert c.read("mixed", "copy") == b"s3"
    c.s3.delete_object(Bucket="mixed", Key="dir/k", VersionId=rows[0][1])
    assert c.api("/v1/kv/mixed/dir/k")[2] == b"kv"
    c.s3.delete_objects(Bucket="mixed", Delete={"Objects": [
        {"Key": "dir/k", "VersionId": name} for name in (second, first)]})
    assert [row[0] for row in listed(c, "mixed", Delimiter="/")] == ["copy"]
    refused("NotImplemented", c.s3.put_bucket_versioning, Bucket="mixed",
            VersioningConfiguration={"Status": "Enabled", "MFADelete": "Enabled"})


def test_delete_objects_copies_no_version_in_any_order(c):
    set_versioning(c, "full")
    for key in "ab":
        put(c, "full", key, LARGE[:2 * MIB])
        put(c, "full", key, LARGE[1:2 * MIB])
        c.s3.delete_object(Bucket="full", Key=key)
    page = c.s3.list_object_versions(Bucket="full")
    c.tool("namespaces", "set", "full", "quota_bytes=1000")
    wait_until("the bucket is full", lambda: all(
        json.loads(c.api("/v1/namespaces/full", peer=i)[2]).get("used_bytes") for i in range(3)))
    objects = [{"Key": row["Key"], "VersionId": row["VersionId"]}
               for row in page["Versions"] + page["DeleteMarkers"]]
    reply = c.s3.delete_objects(Bucket="full", Delete={"Objects": objects})
    assert len(reply["Deleted"]) == 6, reply["Errors"]
    assert listed(c, "full") == [], listed(c, "full")


def test_history_bytes_excludes_versioning_and_large_files(c):
    def limit(bucket):
        return c.api(f"/v1/namespaces/{bucket}", "PATCH",
                     b'{"history": "1d", "history_bytes": 9000000}')[0]

    set_versioning(c, "versioned")
    for bucket in "large", "open", "limited":
        c.s3.create_bucket(Bucket=bucket)
        c.s3.put_bucket_cors(Bucket=bucket, CORSConfiguration={
            "CORSRules": [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]})
        put(c, bucket, "small", LARGE[:MIB])
    put(c, "large", "big", BIG)
    c.s3.create_multipart_upload(Bucket="open", Key="k")
    assert [limit(name) for name in ("versioned", "large", "open", "limited")] == [409] * 3 + [200]
    assert json.loads(c.api("/v1/namespaces/large")[2])["history"] == "off"
    for call, name, value in (
            (functools.partial(c.s3.put_object, Body=BIG), "Key", "big"),
            (c.s3.create_multipart_upload, "Key", "big"),
            (c.s3.put_bucket_versioning, "VersioningConfiguration", {"Status": "Enabled"})):
        assert "history_bytes" in refused("InvalidRequest", call, Bucket="limited", **{name: value})
    assert len(c.keys("limited")) == 2, c.keys("limited")  # with the CORS rules
    c.tool("namespaces", "set", "limited", "history_bytes=0")
    put(c, "limited", "big", BIG)
    c.tool("backup", c.folder / "limited", "--ns", "limited")
    c.s3.delete_object(Bucket="limited", Key="big")
    wait_until("the chunks are deleted", lambda: limit("limited") == 200)
    assert b"history_bytes" in c.tool("restore", c.folder / "limited", "--replace", code=4).stderr


def test_a_backup_has_the_new_content_of_a_file_whose_version_is_erased_meanwhile(c):
    set_versioning(c, "erased")
    set_versioning(c, "erased", "Suspended")
    keys, pages = [str(i) for i in range(12)], []
    for key in keys:
        put(c, "erased", key, LARGE[:MIB + 1])

    def overwrite(request, _):
        pages.append("after=" in request)
        if sum(pages) == 6 and pages[-1]:
            for key in keys:
                put(c, "erased", key, LARGE[1:MIB + 2])
            wait_until("the old chunks are purged", lambda: len(c.keys("erased")) == 37)
    with c.relay(overwrite) as port:
        assert b"later state" in c.tool("backup", c.folder / "erased", "--ns", "erased",
                                        port=port).stderr
    assert c.command("FLUSHDB", "erased") == b"+OK"
    c.tool("restore", c.folder / "erased", "--replace", "--yes")
    assert {c.read("erased", key) for key in keys} <= {LARGE[:MIB + 1], LARGE[1:MIB + 2]}


def test_other_apis_do_not_lose_versions(c):
    set_versioning(c, "kept")
    first, second, _ = (put(c, "kept", "k", body) for body in (b"1", b"2", b"3"))
    then = json.loads(c.api("/v1/history/kept/k")[2])["versions"][1]["time"]
    c.s3.delete_object(Bucket="kept", Key="k", VersionId=second)
    assert b"1 keys were skipped" in c.tool("rollback", "kept", "--to", then, "--yes").stderr
    assert c.read("kept", "k") == b"3"
    c.api("/v1/kv/kept?confirm=kept", "DELETE")
    wait_until("the key is deleted", lambda: listed(c, "kept")[0][2])
    assert c.read("kept", "k", VersionId=first) == b"1"
    refused("BucketNotEmpty", c.s3.delete_bucket, Bucket="kept")
    c.tool("namespaces", "set", "unversioned", "bucket=true", "history=1h")
    refused("BucketNotEmpty", c.s3.delete_bucket, Bucket="unversioned")


def test_a_flush_keeps_the_settings_of_a_bucket_with_versions(c):
    set_versioning(c, "flushed")
    rules = [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]
    c.s3.put_bucket_cors(Bucket="flushed", CORSConfiguration={"CORSRules": rules})
    for line, body in (("FLUSHDB", b"1"), ("FLUSHDB", BIG), ("FLUSHDB ASYNC", b"2")):
        version = put(c, "flushed", "k", body)
        assert c.command(line, "flushed") == b"+OK"
        assert c.other.get_bucket_versioning(Bucket="flushed").get("Status") == "Enabled"
        assert c.other.get_bucket_cors(Bucket="flushed")["CORSRules"] == rules
        refused("NoSuchKey", c.read, bucket="flushed", key="k")
        assert c.read("flushed", "k", VersionId=version) == body


def test_a_restore_warns_if_it_suspends_versioning(c):
    for status in ("Suspended", "Enabled"):
        set_versioning(c, "restored", status)
        c.tool("backup", c.folder / status, "--ns", "restored")
        errors = c.tool("restore", c.folder / status, "--replace", "--yes").stderr
        assert errors.count(b'versioning of the bucket "restored"') == (status == "Suspended")


def test_a_restore_keeps_the_versions_of_other_apis(c):
    set_versioning(c, "replaced")
    for body in b"1", b"2":
        c.api("/v1/files/replaced/k", "PUT", body)
    versions = [row[1] for row in listed(c, "replaced")]
    c.tool("backup", c.folder / "replaced", "--ns", "replaced")
    for _ in range(2):
        c.tool("restore", c.folder / "replaced", "--replace", "--yes")
        assert [c.read("replaced", "k", VersionId=name) for name in versions] == [b"2", b"1"]


def test_a_restore_adds_a_version_and_replaces_none(c):
    for bucket, status, monday in ("again", "Enabled", BIG), ("again-null", "Suspended", b"monday"):
        set_versioning(c, bucket, status)
        put(c, bucket, "k", monday)
        c.tool("backup", c.folder / bucket, "--ns", bucket)
        put(c, bucket, "k", b"tuesday")
        set_versioning(c, bucket)
        c.s3.delete_object(Bucket=bucket, Key="k")
        before = [row[1] for row in listed(c, bucket) if not row[2]]
        for _ in range(2):
            c.tool("restore", c.folder / bucket)
            after = [row[1] for row in listed(c, bucket) if not row[2]]
            assert after[1:] == before
            assert c.read(bucket, "k", VersionId=after[0]) == monday
            assert c.read(bucket, "k", VersionId=after[1]) == b"tuesday"


def test_versioning_keeps_a_changed_number_of_replicas(c):
    def shown():
        return json.loads(c.api("/v1/namespaces/grown", peer=0)[2])

    c.tool("namespaces", "set", "grown", "bucket=true", "replicas=1")
    put(c, "grown", "k", b"1")
    c.tool("namespaces", "set", "grown", "replicas=3")
    wait_until("the change has finished", lambda: shown()["replicas"] == 3)
    set_versioning(c, "grown")
    assert (shown().get("replicas_next"), shown()["replicas"]) == (None, 3)


def test_versioning_is_refused_with_eviction(c):
    c.tool("namespaces", "set", "cache", "bucket=true", "quota_bytes=1GB",
           "eviction=allkeys-lru")
    assert "eviction" in refused("InvalidRequest", c.s3.put_bucket_versioning, Bucket="cache",
                                 VersioningConfiguration={"Status": "Enabled"})


def test_a_later_ttl_does_not_apply_to_files_that_come_back(c):
    set_versioning(c, "aged")
    bodies = {"small": b"1", "large": BIG, "marked": BIG}
    for key, body in bodies.items():
        put(c, "aged", key, body)
    then = json.loads(c.api("/v1/history/aged/marked")[2])["versions"][0]["time"]
    markers = [c.s3.delete_object(Bucket="aged", Key=key)["VersionId"] for key in bodies]
    c.tool("namespaces", "set", "aged", "ttl=1s")
    c.s3.delete_object(Bucket="aged", Key="marked", VersionId=markers[2])
    c.tool("rollback", "aged", "--to", then, "--yes")
    put(c, "aged", "new", b"2")
    wait_until("the new file expires", lambda: c.api("/v1/files/aged/new")[0] == 404)
    assert {key: c.read("aged", key) for key in bodies} == bodies


def test_a_file_keeps_its_expiry_when_it_comes_back_or_gets_tags(c):
    set_versioning(c, "timed")
    c.api("/v1/kv/timed/f?ttl=1h", "PUT", b"1")
    expires = c.keys("timed")[-1]["expires"]
    later = c.s3.put_object(Bucket="timed", Key="f", Body=b"2")["VersionId"]
    c.s3.delete_object(Bucket="timed", Key="f", VersionId=later)
    assert c.keys("timed")[-1]["expires"] == expires
    c.s3.put_object_tagging(Bucket="timed", Key="f", Tagging={"TagSet": []})
    assert c.keys("timed")[-1]["expires"] == expires


def test_files_can_be_read_at_a_past_time(c):
    c.tool("namespaces", "set", "past", "bucket=true", "history=1h")
    c.api("/v1/files/past/f", "PUT", BIG)
    old = json.loads(c.api("/v1/history/past/f")[2])["versions"][0]
    c.api("/v1/files/past/f", "DELETE")
    assert c.api(f"/v1/files/past/f?version={old['version']}")[2] == BIG
    assert c.tool("file", "get", "past/f", "-", "--at", old["time"]).stdout == BIG
    assert b"f " in c.tool("file", "ls", "past", "--at", old["time"]).stdout
    assert c.api("/v1/files/past/f?at=2020-01-01T00:00:00Z")[0] not in (200, 404)


if __name__ == "__main__":
    main(globals())
