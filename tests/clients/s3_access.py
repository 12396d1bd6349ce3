"""Checks who may use a bucket, and its stored settings, with the cluster of files.py."""
import hashlib
import json
from concurrent.futures import ThreadPoolExecutor

from files import LARGE, fetch, main, refused
from s3_options import send


def url(c, path):
    return f"http://127.0.0.1:{c.ports[1]}/{path}"


def test_signature_version_2(c):
    old, at = c.client("all", signature="s3"), {"Bucket": "second", "Key": "a b+ü"}
    old.create_bucket(Bucket="second")
    old.put_object(**at, Body=LARGE, ContentType="text/plain", Metadata={"b": "1", "a": "2"})
    assert old.list_objects(Bucket="second")["Contents"][0]["Key"] == at["Key"]
    assert old.head_object(**at, VersionId="null")["Metadata"] == {"a": "2", "b": "1"}
    refused("SignatureDoesNotMatch", c.client("all", secret="wrong", signature="s3").get_object,
            **at)

    link = old.generate_presigned_url("get_object", at | {"ResponseContentType": "a/b"})
    assert "AWSAccessKeyId" in link
    status, headers, body = fetch(link)
    assert (status, headers["Content-Type"], body) == (200, "a/b", LARGE)
    for changed in (link + "&tagging", link + "&versionId=null", link.replace("a%2Fb", "a%2Fc"),
                    link.replace("Expires=", "Expires=1"), link + "&x-amz-meta-a=1",
                    old.generate_presigned_url("get_object", at, ExpiresIn=-5)):
        assert fetch(changed)[0] == 403, changed

    link = old.generate_presigned_url("put_object",
                                      at | {"ContentType": "a/b", "Metadata": {"m": "1"}})
    assert fetch(link, "PUT", b"new", Content_Type="a/c")[0] == 403
    assert fetch(link, "PUT", b"new", Content_Type="a/b", x_amz_meta_m="1")[0] == 200
    assert c.other.head_object(**at)["Metadata"] == {"m": "1"}

    form = old.generate_presigned_post("second", "form")
    for signature, status in (("AAAA", 403), (form["fields"]["signature"], 204)):
        fields = form["fields"] | {"signature": signature, "file": "content"}
        body = "".join(f'--b\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'
                       for name, value in fields.items()) + "--b--\r\n"
        assert fetch(form["url"], "POST", body.encode(),
                     Content_Type="multipart/form-data; boundary=b")[0] == status


def test_only_the_checksum_of_no_bytes_is_ignored_in_a_query(c):
    c.s3.create_bucket(Bucket="placeholder")
    assert send(c, "PUT", "placeholder/f?x-amz-checksum-crc32=AAAAAA%3D%3D", b"x")[0] == 200
    assert send(c, "PUT", "placeholder/f?x-amz-checksum-crc32=AAAAAQ%3D%3D", b"y")[0] == 400
    assert send(c, "PUT", "placeholder/f", b"y", x_amz_checksum_crc32="AAAAAA==")[0] == 400
    assert c.read("placeholder", "f") == b"x"


def test_settings_are_stored_and_leave_with_their_bucket(c):
    at, tags = {"Bucket": "settings"}, [{"Key": f"k{i}", "Value": "<&>"} for i in range(51)]

    def encryption(algorithm):
        return {"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": algorithm}}]}

    for _ in range(2):
        c.s3.create_bucket(**at)
        refused("NoSuchTagSet", c.other.get_bucket_tagging, **at)
        refused("ServerSideEncryptionConfigurationNotFoundError", c.other.get_bucket_encryption,
                **at)
        refused("InvalidTag", c.s3.put_bucket_tagging, **at, Tagging={"TagSet": tags})
        c.s3.put_bucket_tagging(**at, Tagging={"TagSet": tags[1:]})
        assert c.other.get_bucket_tagging(**at)["TagSet"] == tags[1:]
        refused("NotImplemented", c.s3.put_bucket_encryption, **at,
                ServerSideEncryptionConfiguration=encryption("aws:kms"))
        c.s3.put_bucket_encryption(**at, ServerSideEncryptionConfiguration=encryption("AES256"))
        assert "Contents" not in c.other.list_objects_v2(**at)
        c.s3.delete_bucket(**at)


def test_a_new_bucket_can_have_tags(c):
    assert send(c, "PUT", "tagged", b"<CreateBucketConfiguration><Tags><Tag><Key>a</Key><Value>"
                b"&lt;</Value></Tag></Tags></CreateBucketConfiguration>")[0] == 200
    assert c.other.get_bucket_tagging(Bucket="tagged")["TagSet"] == [{"Key": "a", "Value": "<"}]


def test_encryption_is_reported_because_the_disks_are_declared_encrypted(c):
    at = {"Bucket": "encrypted", "Key": "k"}
    c.s3.create_bucket(Bucket="encrypted")
    assert c.s3.put_object(**at, ServerSideEncryption="AES256")["ServerSideEncryption"] == "AES256"
    refused("NotImplemented", c.s3.put_object, **at, ServerSideEncryption="aws:kms")


def test_object_attributes(c):
    at = {"Bucket": "attributes", "Key": "k"}
    c.s3.create_bucket(Bucket="attributes")
    upload = c.s3.create_multipart_upload(**at)["UploadId"]
    parts = [{"PartNumber": i, "ETag": c.s3.upload_part(
        **at, UploadId=upload, PartNumber=i, Body=body)["ETag"]}
        for i, body in enumerate([LARGE, b"end"], 1)]
    c.s3.complete_multipart_upload(**at, UploadId=upload, MultipartUpload={"Parts": parts})
    found = c.other.get_object_attributes(
        **at, ObjectAttributes=["ObjectSize", "ObjectParts"], PartNumberMarker=1)
    assert (found["ObjectSize"], "ETag" in found) == (len(LARGE) + 3, False)
    assert found["ObjectParts"]["TotalPartsCount"] == 2
    assert found["ObjectParts"]["Parts"] == [{"PartNumber": 2, "Size": 3}]
    c.s3.put_object(**at, Body=b"x", ChecksumAlgorithm="CRC32")
    found = c.other.get_object_attributes(**at,
                                          ObjectAttributes=["ETag", "Checksum", "ObjectParts"])
    assert (found["ETag"], found["Checksum"]["ChecksumCRC32"], "ObjectParts" in found) == (
        hashlib.md5(b"x").hexdigest(), "jNwWgw==", False)


def allow(bucket, action="s3:GetObject", resource="/*", **more):
    return {"Effect": "Allow", "Principal": "*", "Action": action,
            "Resource": f"arn:aws:s3:::{bucket}{resource}", **more}


def set_policy(c, bucket, *statements):
    c.s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Statement": statements}))


def test_a_public_prefix_allows_only_reading_its_objects(c):
    c.s3.create_bucket(Bucket="site")
    for key in ("img/a.html", "imgs", "secret"):
        c.s3.put_object(Bucket="site", Key=key, Body=b"<p>", ContentType="text/html")
    assert fetch(url(c, "site/img/a.html"))[0] == 403
    for prefix in ("img/", "other/", "img/"):
        c.tool("s3", "public", "add", f"site/{prefix}")
    assert c.tool("s3", "public", "ls", "site").stdout.count(b"site/img/*") == 1
    status, headers, body = fetch(url(c, "site/img/a.html"))
    assert (status, headers["Content-Security-Policy"], body) == (200, "sandbox", b"<p>")
    assert fetch(url(c, "site/img/a.html?response-content-type=a/b"))[0] == 400
    for path in ("site/imgs", "site/secret", "site", "site?prefix=img/", "site?policy", "",
                 "site?versions", "site/img/a.html?tagging", "site/img/a.html?acl",
                 "site/img/a.html?versionId=null", "absent/img/a.html"):
        assert fetch(url(c, path))[0] == 403, path
    assert fetch(url(c, "site/img/../secret"))[0] == 404
    for method in ("PUT", "DELETE"):
        assert fetch(url(c, "site/img/a.html"), method)[0] == 403
    c.tool("s3", "public", "rm", "site/img", code=3)
    c.tool("s3", "public", "rm", "site/img/")
    assert fetch(url(c, "site/img/a.html"))[0] == 403
    c.tool("s3", "public", "rm", "site")
    refused("NoSuchBucketPolicy", c.other.get_bucket_policy, Bucket="site")


def test_a_restore_makes_an_existing_bucket_public_only_with_replace(c):
    c.s3.create_bucket(Bucket="former")
    c.tool("s3", "public", "add", "former")
    c.tool("backup", c.folder / "former", "--ns", "former")
    c.tool("s3", "public", "rm", "former")
    assert b"only --replace" in c.tool("restore", c.folder / "former").stderr
    c.tool("restore", c.folder / "former", "--replace", "--yes", "--data-only")
    assert fetch(url(c, "former/k"))[0] == 403
    assert b"public access" in c.tool("restore", c.folder / "former", "--replace", "--yes").stderr
    assert fetch(url(c, "former/k"))[0] == 404
    c.s3.delete_bucket(Bucket="former")
    c.tool("restore", c.folder / "former")
    assert fetch(url(c, "former/k"))[0] == 403


def test_concurrent_commands_each_make_their_prefix_public(c):
    c.s3.create_bucket(Bucket="shared")
    with ThreadPoolExecutor(6) as pool:
        list(pool.map(lambda i: c.tool("s3", "public", "add", f"shared/{i}/"), range(6)))
    assert [fetch(url(c, f"shared/{i}/k"))[0] for i in range(7)] == [404] * 6 + [403]


def test_patterns_and_listings_of_a_policy(c):
    c.s3.create_bucket(Bucket="patterns")
    set_policy(c, "patterns", allow("patterns", resource="/u/*/?.png"),
               allow("patterns", "s3:ListBucket", "",
                     Condition={"StringLike": {"s3:prefix": "u/*"}}))
    expected = {"/u/a/b/%C3%BC.png": 404, "/u//a.png": 404, "/u/a/ab.png": 403, "/u/a/a.pngx": 403,
                "?prefix=u/a": 200, "?list-type=2&prefix=u/": 200, "?prefix=u": 403, "": 403,
                "?prefix=x&prefix=u/": 403, "?location": 403}
    assert {path: fetch(url(c, "patterns" + path))[0] for path in expected} == expected
    limited = c.client("limited", buckets=["a", "b"])
    assert b" a,b " in c.tool("s3", "key", "list").stdout
    refused("NoSuchKey", limited.get_object, Bucket="patterns", Key="u/a/a.png")
    refused("AccessDenied", limited.get_object, Bucket="patterns", Key="other")
    refused("AccessDenied", limited.put_object, Bucket="patterns", Key="u/a/a.png")
    c.tool("s3", "public", "rm", "patterns/u/")
    assert fetch(url(c, "patterns?prefix=u/"))[0] == 403


def test_a_policy_that_would_not_be_enforced_is_refused(c):
    c.s3.create_bucket(Bucket="strict")
    for change in ({"Effect": "Deny"}, {"Principal": {"AWS": "arn:aws:iam::1:root"}},
                   {"Action": "s3:*"}, {"Action": ["s3:GetObject", "s3:PutObject"]}, {"Action": []},
                   {"Resource": "arn:aws:s3:::strict2/*"}, {"Resource": "*"}, {"NotResource": "x"},
                   {"Resource": "arn:aws:s3:::strict/${aws:username}/*"}, {"Resource": 1},
                   {"Resource": "arn:aws:s3:::strict"}, {"Action": "s3:ListBucket"},
                   {"Condition": {"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}}},
                   {"Condition": {"StringEquals": {"s3:prefix": "a"}}}):
        refused("MalformedPolicy", c.s3.put_bucket_policy, Bucket="strict",
                Policy=json.dumps({"Statement": [allow("strict"), allow("strict") | change]}))
    assert not c.other.get_bucket_policy_status(Bucket="strict")["PolicyStatus"]["IsPublic"]
    key = "/v1/kv/strict/%01%01files/policy"
    c.api(key, "PUT", json.dumps({"Statement": [allow("strict")]}).encode())
    c.api(key.replace("%01%01", "%00"), "PUT",
          json.dumps({"Statement": [allow("strict")]}).encode())
    assert fetch(url(c, "strict/k"))[0] == 403


def test_an_acl_must_match_the_policy(c):
    c.s3.create_bucket(Bucket="acls")
    set_policy(c, "acls", allow("acls", resource="/open"))
    for key, right, wrong in (("open", "public-read", "private"),
                              ("shut", "private", "public-read")):
        at = {"Bucket": "acls", "Key": key}
        refused("NoSuchKey", c.s3.get_object_acl, **at)
        c.s3.put_object(**at, ACL=right)
        acl = c.other.get_object_acl(**at)
        assert [grant["Permission"] for grant in acl["Grants"]] == (
            ["READ"] * (key == "open") + ["FULL_CONTROL"])
        c.s3.put_object_acl(**at, ACL=right)
        c.s3.put_object_acl(**at, AccessControlPolicy={k: acl[k] for k in ("Owner", "Grants")})
        refused("NotImplemented", c.s3.put_object_acl, **at, ACL=wrong)
    refused("NotImplemented", c.s3.put_object, Bucket="acls", Key="shut", ACL="public-read")
    refused("NotImplemented", c.s3.put_bucket_acl, Bucket="acls", ACL="public-read")
    c.s3.put_bucket_acl(Bucket="acls", ACL="private")


def test_a_key_may_name_several_buckets(c):
    for bucket in ("one", "two", "twofold"):
        c.s3.create_bucket(Bucket=bucket)
    key = json.loads(c.tool("s3", "key", "add", "pair", "--bucket", "one,two", "-o", "json").stdout)
    pair = c.client(key["access_key_id"], secret=key["secret_access_key"])
    assert [row["Name"] for row in pair.list_buckets()["Buckets"]] == ["one", "two"]
    pair.put_object(Bucket="one", Key="k")
    pair.copy_object(Bucket="two", Key="k", CopySource="one/k")
    refused("AccessDenied", pair.put_object, Bucket="twofold", Key="k")
    c.tool("s3", "key", "add", "odd", "--bucket", "one,", code=2)


def test_only_a_privileged_key_erases_the_operators_history(c):
    strong = c.client("strong", privileged=True)

    def versioning(client, bucket, status):
        client.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": status})

    for bucket, history in (("month", "30d"), ("always", "forever")):
        at = {"Bucket": bucket, "Key": "k"}
        c.tool("namespaces", "set", bucket, "bucket=true", f"history={history}")
        c.s3.put_object(**at, Body=b"first")
        refused("AccessDenied", versioning, client=c.s3, bucket=bucket, status="Suspended")
        versioning(c.s3, bucket, "Enabled")
        versioning(strong, bucket, "Suspended")
        assert c.s3.put_object(**at, Body=b"second")["VersionId"] != "null"
        c.s3.delete_object(**at)
        refused("AccessDenied", c.s3.delete_object, **at, VersionId="null")
        assert c.s3.delete_objects(Bucket=bucket, Delete={"Objects": [
            {"Key": "k", "VersionId": "null"}]})["Errors"][0]["Code"] == "AccessDenied"
        assert c.read(bucket, "k", VersionId="null") == b"first"
        strong.delete_object(**at, VersionId="null")
        refused("NoSuchVersion", c.other.get_object, **at, VersionId="null")


def test_a_history_is_the_operators_once_the_operator_has_set_it(c):
    for bucket, *changes in ["own"], ["raised", "30d", "forever"], ["again", "off", "forever"]:
        c.s3.create_bucket(Bucket=bucket)
        c.s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        for history in changes:
            c.tool("namespaces", "set", bucket, f"history={history}", "--yes")
        c.tool("namespaces", "set", bucket, "quota_bytes=1000000")
        at = {"Bucket": bucket, "Key": "k"}
        at["VersionId"] = c.s3.put_object(**at)["VersionId"]
        if changes:
            refused("AccessDenied", c.s3.delete_object, **at)
        else:
            c.s3.delete_object(**at)


def buckets(c):
    return {bucket["Name"] for bucket in c.s3.list_buckets()["Buckets"]}


def assert_is_hidden(c, name):
    at, etag = {"Bucket": name, "Key": "k"}, c.api(f"/v1/kv/{name}/k")[1]["ETag"]
    c.s3.create_bucket(Bucket="copies")
    for s3 in c.s3, c.client(f"for-{name}", bucket=name, privileged=True):
        for call in s3.get_object, s3.put_object, s3.delete_object, s3.create_multipart_upload:
            refused("NoSuchBucket", call, **at)
        refused("NoSuchBucket", s3.list_objects_v2, Bucket=name)
    refused("NoSuchBucket", c.s3.delete_bucket, Bucket=name)
    refused("NoSuchBucket", c.s3.copy_object, Bucket="copies", Key="k", CopySource=at)
    refused("InvalidBucketName" if "_" in name else "BucketAlreadyExists", c.s3.create_bucket,
            Bucket=name)
    assert name not in buckets(c) and c.api(f"/v1/kv/{name}/k")[1]["ETag"] == etag


def test_a_key_reaches_only_buckets(c):
    c.tool("namespaces", "set", "ledger", "conflict=strong")
    assert_is_hidden(c, "ledger")
    for name in "ledger", "db3", "consul-kv", "shop_db0":
        assert c.api(f"/v1/files/{name}/k", "PUT", b"secret", peer=0)[0] == 201
        assert_is_hidden(c, name)
    for name in "redis", "etcd", "db4", "default", "edited", "edited-by-consul":
        refused("BucketAlreadyExists", c.s3.create_bucket, Bucket=name)
    c.tool("s3", "public", "add", "ledger", code=3)


def test_the_operator_decides_what_is_a_bucket(c):
    assert c.api("/v1/namespaces/chosen", "PUT", b'{"bucket":true,"conflict":"lww"}')[0] == 400
    c.tool("namespaces", "set", "chosen", "bucket=true")
    assert c.api("/v1/namespaces/chosen", "PUT", b'{"ttl":"1h"}', peer=0)[0] == 200
    c.s3.put_object(Bucket="chosen", Key="k", Body=b"v")
    c.tool("s3", "public", "add", "chosen")
    c.tool("namespaces", "set", "chosen", "bucket=false")
    assert_is_hidden(c, "chosen")
    assert fetch(f"http://127.0.0.1:{c.ports[0]}/chosen/k")[0] == 404

    c.s3.create_bucket(Bucket="reused")
    c.s3.delete_bucket(Bucket="reused")
    c.tool("namespaces", "set", "reused", "conflict=strong")
    assert_is_hidden(c, "reused")


def test_the_keys_of_a_namespace_without_a_mark_decide(c):
    """`bucket=auto` is the state of the namespaces of 0.3.0."""
    apis = {"old-files": ["files"], "old-mixed": ["kv", "files"], "old-empty": [], "db5": ["files"],
            "old-keys": ["kv"], "db6": ["kv", "files"], "db7": []}
    for name, used in apis.items():
        c.tool("namespaces", "set", name, "conflict=strong", "bucket=auto")
        for api in used:
            assert c.api(f"/v1/{api}/{name}/{api[0]}", "PUT", b"v", peer=0)[0] == 201
    assert buckets(c) & set(apis) == {"old-files", "old-mixed", "old-empty", "db5"}
    c.s3.put_object(Bucket="old-empty", Key="k")
    assert c.api("/v1/kv/old-keys/k", "DELETE", peer=0)[0] < 300
    for name in "old-keys", "db6", "db7":
        assert_is_hidden(c, name)


def test_a_restore_keeps_the_mark(c):
    for name, mark, api in ("saved-yes", "true", "kv"), ("saved-no", "false", "files"):
        c.tool("namespaces", "set", name, "conflict=strong", f"bucket={mark}")
        assert c.api(f"/v1/{api}/{name}/k", "PUT", b"v", peer=0)[0] == 201
        c.tool("backup", c.folder / name, "--ns", name)
        c.tool("kv", "del", f"{name}/k")
        assert c.api(f"/v1/namespaces/{name}", "DELETE", peer=0)[0] == 204
        c.tool("restore", c.folder / name, "--replace", "--yes")
    assert c.s3.get_object(Bucket="saved-yes", Key="k")["Body"].read() == b"v"
    assert_is_hidden(c, "saved-no")


def test_health_checks_need_no_signature(c):
    paths = ["livez", "readyz", "minio/health/live", "minio/health/ready",
             "readyz?exclude=draining", "readyz?exclude=quorum"]
    assert [fetch(url(c, path))[0] for path in paths] == [200] * 6
    c.api("/v1/self/drain", "POST", peer=1)
    assert [fetch(url(c, path))[0] for path in paths] == [200, 503] * 3
    c.api("/v1/self/drain", "DELETE", peer=1)
    assert send(c, "GET", "readyz")[0] == 404


if __name__ == "__main__":
    main(globals(), "s3.disks_encrypted=true")
