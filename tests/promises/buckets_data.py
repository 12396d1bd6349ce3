"""The S3 buckets of apps_data.py: access keys, versions, Object Lock, lifecycle rules, policies."""

import datetime
import json
from collections.abc import Iterator

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError
from promises import Peer, facts, hash_of

UNTIL = datetime.datetime(2036, 7, 1, tzinfo=datetime.UTC)
KEYS = {"operator": ["--privileged"], "laptop": [],
        "viewer": ["--bucket", "photos", "--read-only"]}
RULES = [{"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "tmp/"},
          "Expiration": {"Days": 3650}, "NoncurrentVersionExpiration": {"NoncurrentDays": 3650},
          "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 2}}]
POLICY = {"Version": "2012-10-17", "Statement": [{
    "Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
    "Resource": "arn:aws:s3:::photos/public/*"}]}
LOCKS = {"compliance": {"ObjectLockMode": "COMPLIANCE", "ObjectLockRetainUntilDate": UNTIL},
         "held": {"ObjectLockLegalHoldStatus": "ON"}, "default": {}}
BUCKETS = ("empty", "files", "paused", "photos", "plain", "vault")


def client(peer: Peer, key: dict[str, str]):
    return boto3.session.Session().client(
        "s3", "us-east-1", endpoint_url=peer.url(peer.s3), verify=str(peer.ca),
        aws_access_key_id=key["id"], aws_secret_access_key=key["secret"],
        config=Config(proxies={}, signature_version="s3v4"))


def write_parts(s3, **where: str) -> None:
    upload = {**where, "UploadId": s3.create_multipart_upload(**where)["UploadId"]}
    parts = [{"PartNumber": number, "ETag": s3.upload_part(
        **upload, PartNumber=number, Body=body)["ETag"]}
        for number, body in ((1, b"first part" * (1 << 19)), (2, b"last part"))]
    s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})


def write_versions(s3, bucket: str) -> None:
    s3.put_object(Bucket=bucket, Key="cat", Body=b"the version null")
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    for key in ("cat", "deleted", "undeleted", "tmp/a", "public/a"):
        ids = [s3.put_object(Bucket=bucket, Key=key, Body=f"{key} {i} " * repeat, Tagging=f"n={i}",
                             ContentType="text/plain", Metadata={"n": str(i)})["VersionId"]
               for i, repeat in enumerate((1, 10_000, 2, 3))]
        s3.delete_object(Bucket=bucket, Key=key, VersionId=ids[2])
    s3.delete_object(Bucket=bucket, Key="deleted")
    marker = s3.delete_object(Bucket=bucket, Key="undeleted")["VersionId"]
    s3.delete_object(Bucket=bucket, Key="undeleted", VersionId=marker)


def write_locks(s3) -> None:
    s3.create_bucket(Bucket="vault", ObjectLockEnabledForBucket=True)
    s3.put_object_lock_configuration(Bucket="vault", ObjectLockConfiguration={
        "ObjectLockEnabled": "Enabled",
        "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 3650}}})
    for key, lock in LOCKS.items():
        for i in range(2):
            s3.put_object(Bucket="vault", Key=key, Body=f"{key} {i}", **lock)
    s3.put_object(Bucket="vault", Key="hidden", Body="below a marker", **LOCKS["compliance"])
    s3.delete_object(Bucket="vault", Key="hidden")


def write(peer: Peer) -> dict[str, dict[str, str]]:
    """Returns the access keys, by name."""
    keys = {}
    for name, options in KEYS.items():
        lines = peer.tool("s3", "key", "add", name, *options).splitlines()
        keys[name] = {"id": lines[0].split("=")[1], "secret": lines[1].split("=")[1]}
    s3 = client(peer, keys["operator"])
    for bucket in ("empty", "paused", "photos", "plain"):
        s3.create_bucket(Bucket=bucket)
    assert peer.ask("PUT", "/v1/files/files/a", "written without S3")[0] == 201
    s3.put_object(Bucket="plain", Key="small", Body=b"small")
    s3.put_object(Bucket="plain", Key="chunks", Body=bytes(range(251)) * 9000)
    for bucket in ("photos", "paused"):
        write_versions(s3, bucket)
    write_parts(s3, Bucket="photos", Key="parts")
    s3.put_object(Bucket="photos", Key="parts", Body=b"replaces a multipart upload")
    write_parts(s3, Bucket="plain", Key="parts")
    s3.put_bucket_versioning(Bucket="paused", VersioningConfiguration={"Status": "Suspended"})
    s3.put_object(Bucket="paused", Key="cat", Body=b"a second version null")
    s3.put_bucket_lifecycle_configuration(Bucket="photos", LifecycleConfiguration={"Rules": RULES})
    s3.put_bucket_policy(Bucket="photos", Policy=json.dumps(POLICY))
    s3.put_bucket_tagging(Bucket="photos", Tagging={"TagSet": [{"Key": "team", "Value": "web"}]})
    write_locks(s3)
    return keys


def outcome(call, **arguments: object) -> object:
    """Returns the response without its metadata, or the code of its error."""
    try:
        response = call(**arguments)
    except ClientError as error:
        return error.response["Error"]["Code"]
    del response["ResponseMetadata"]
    if "Body" in response:
        response["Body"] = hash_of(response["Body"].read())
    return json.loads(json.dumps(response, default=str))


def read_present(peer: Peer, users: dict[str, dict[str, str]]) -> Iterator[str]:
    s3 = client(peer, users["laptop"])
    yield from (f"bucket {bucket['Name']}" for bucket in s3.list_buckets()["Buckets"]
                if bucket["Name"] in BUCKETS)
    for bucket in BUCKETS:
        keys = [item["Key"] for item in s3.list_objects_v2(Bucket=bucket).get("Contents", [])]
        yield f"{bucket} keys = {keys}"
        for key in keys:
            found = outcome(s3.get_object, Bucket=bucket, Key=key)
            assert isinstance(found, dict), found
            yield from facts(f"{bucket}/{key}", {
                name: value for name, value in found.items()
                if name not in ("VersionId", "LastModified")})  # a restore may change these
        for call in (s3.get_bucket_versioning, s3.get_bucket_lifecycle_configuration,
                     s3.get_bucket_policy, s3.get_bucket_tagging, s3.get_object_lock_configuration):
            yield from facts(f"{bucket} {call.__name__}", outcome(call, Bucket=bucket))
    viewer = client(peer, users["viewer"])
    yield f"viewer reads: {viewer.get_object(Bucket='photos', Key='cat')['Body'].read()!r}"
    yield f"viewer reads elsewhere: {outcome(viewer.get_object, Bucket='plain', Key='small')}"
    yield f"viewer writes: {outcome(viewer.put_object, Bucket='photos', Key='cat')}"


def read_past(peer: Peer, users: dict[str, dict[str, str]]) -> Iterator[str]:
    s3 = client(peer, users["laptop"])
    for bucket in ("photos", "paused", "vault"):
        listing = s3.list_object_versions(Bucket=bucket)
        for kind in ("Versions", "DeleteMarkers"):
            yield f"{bucket} has {len(listing[kind])} {kind}"
            for place, item in enumerate(listing[kind]):
                what = f"{bucket}/{item['Key']} {item['VersionId']}"
                yield f"{what} is {kind} {place}, {item['LastModified']}, {item['IsLatest']}"
                where = {"Bucket": bucket, "Key": item["Key"], "VersionId": item["VersionId"]}
                for call in (s3.get_object, s3.get_object_tagging) if kind == "Versions" else ():
                    yield from facts(what, outcome(call, **where))


def check_writes(peer: Peer, users: dict[str, dict[str, str]]) -> None:
    """Locks still hold, and a write keeps the previous version."""
    s3 = client(peer, users["laptop"])
    for item in s3.list_object_versions(Bucket="vault")["Versions"]:
        assert outcome(s3.delete_object, Bucket="vault", Key=item["Key"],
                       VersionId=item["VersionId"]) == "AccessDenied", item
    before = s3.get_object(Bucket="photos", Key="cat")
    s3.put_object(Bucket="photos", Key="cat", Body=b"new")
    after = s3.get_object(Bucket="photos", Key="cat", VersionId=before["VersionId"])
    assert after["Body"].read() == before["Body"].read()
