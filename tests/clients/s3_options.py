"""Checks S3's checksums, conditions and unusual headers, with the cluster of files.py."""
import base64
import hashlib
import re
import socket
import zlib
from typing import Any

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from daemons import wait_until
from files import LARGE, MIB, SECRET, fetch, main, refused

PARTS = [LARGE, LARGE[1:], b"the end"]
WHOLE = b"".join(PARTS)


def encode(digest):
    return base64.b64encode(digest).decode()


def crc32(content):
    return zlib.crc32(content).to_bytes(4, "big")


def send(c, method, target, body=b"", **headers):
    """Sends a signed request, for the headers that an older boto3 does not know."""
    request = AWSRequest(method, f"http://127.0.0.1:{c.ports[0]}/{target}", data=body, headers={
        name.replace("_", "-"): value for name, value in headers.items()})
    S3SigV4Auth(Credentials("all", SECRET), "s3", "anywhere").add_auth(request)
    return fetch(request.url, method, body, **request.headers)


def element(response, name):
    found = re.search(f"<{name}>(.*?)</{name}>", response[2].decode())
    return found and found[1]


def stored(c, target, algorithm):
    headers = send(c, "HEAD", target, x_amz_checksum_mode="ENABLED")[1]
    return headers[f"x-amz-checksum-{algorithm}"], headers["x-amz-checksum-type"]


def upload(c, target, parts, **headers):
    """Uploads parts without checksums, and returns a function that completes the upload."""
    target += "?uploadId=" + element(send(c, "POST", f"{target}?uploads", **headers), "UploadId")
    listed = "".join(
        f"<Part><PartNumber>{i}</PartNumber><ETag>"
        f"{send(c, 'PUT', f'{target}&partNumber={i}', part)[1]['ETag']}</ETag></Part>"
        for i, part in enumerate(parts, 1))
    body = f"<CompleteMultipartUpload>{listed}</CompleteMultipartUpload>".encode()
    return lambda **more: send(c, "POST", target, body, **more)


def test_a_composite_checksum_is_verified_and_stored(c):
    c.s3.create_bucket(Bucket="composite")
    c.s3.put_object(Bucket="composite", Key="source", Body=PARTS[1])
    digests = [hashlib.sha256(part).digest() for part in PARTS]
    right = encode(hashlib.sha256(b"".join(digests)).digest()) + "-3"
    at: dict[str, Any] = {"Bucket": "composite", "Key": "f"}
    created = c.s3.create_multipart_upload(**at, ChecksumAlgorithm="SHA256", ContentType="x/y")
    assert created["ChecksumAlgorithm"] == "SHA256"
    at["UploadId"] = created["UploadId"]
    refused("InvalidRequest", c.s3.upload_part, **at, PartNumber=1, ChecksumAlgorithm="CRC32")
    answers = [
        c.s3.upload_part(**at, PartNumber=1, Body=PARTS[0], ChecksumAlgorithm="SHA256"),
        c.s3.upload_part_copy(**at, PartNumber=2, CopySource="composite/source")["CopyPartResult"],
        c.other.upload_part(**at, PartNumber=3, Body=PARTS[2], ChecksumAlgorithm="SHA256")]
    assert [answer["ChecksumSHA256"] for answer in answers] == list(map(encode, digests))
    parts = [{"PartNumber": i, "ETag": answer["ETag"], "ChecksumSHA256": answer["ChecksumSHA256"]}
             for i, answer in enumerate(answers, 1)]
    complete = c.s3.complete_multipart_upload
    refused("InvalidPart", complete, **at, MultipartUpload={
        "Parts": [*parts[:2], parts[2] | {"ChecksumSHA256": encode(digests[0])}]})
    at["MultipartUpload"] = {"Parts": parts}
    refused("BadDigest", complete, **at, ChecksumSHA256=encode(digests[0]) + "-3")
    refused("404", c.s3.head_object, Bucket="composite", Key="f")
    for claim in (right, right[:-2]):  # the second request is a retry
        assert complete(**at, ChecksumSHA256=claim)["ChecksumSHA256"] == right
    refused("BadDigest", complete, **at, ChecksumSHA256=right[:-1] + "4")
    assert stored(c, "composite/f", "sha256") == (right, "COMPOSITE")
    assert c.s3.head_object(Bucket="composite", Key="f")["ContentType"] == "x/y"
    assert c.read("composite", "f", ChecksumMode="ENABLED") == WHOLE

    c.s3.copy_object(Bucket="composite", Key="copy", CopySource="composite/f")
    assert stored(c, "composite/copy", "sha256") == (
        encode(hashlib.sha256(WHOLE).digest()), "FULL_OBJECT")
    copy = c.s3.copy_object(Bucket="composite", Key="f", CopySource="composite/f",
                            ChecksumAlgorithm="CRC32")
    assert copy["CopyObjectResult"]["ChecksumCRC32"] == encode(crc32(WHOLE))
    assert stored(c, "composite/f", "sha256")[0] is None


def test_the_crcs_of_parts_combine_to_that_of_the_content(c):
    c.s3.create_bucket(Bucket="full")
    for name, check in (("CRC32", "cbf43926"), ("CRC32C", "e3069283"),
                        ("CRC64NVME", "ae8b14860a799888")):
        header = f"x-amz-checksum-{name}"
        small, whole = (send(c, "PUT", "full/one", body, x_amz_checksum_algorithm=name)[1][header]
                        for body in (b"123456789", WHOLE))
        assert small == encode(bytes.fromhex(check))
        complete = upload(c, "full/f", PARTS, x_amz_checksum_algorithm=name,
                          x_amz_checksum_type="FULL_OBJECT")
        assert element(complete(**{header: small}), "Code") == "BadDigest"
        assert element(complete(x_amz_checksum_type="COMPOSITE"), "Code") == "BadDigest"
        assert element(complete(**{header: whole}), f"Checksum{name}") == whole
        assert stored(c, "full/f", name) == (whole, "FULL_OBJECT")


def test_a_checksum_that_cannot_be_computed_is_refused(c):
    c.s3.create_bucket(Bucket="plans")
    for name, kind in (("SHA1", "FULL_OBJECT"), ("CRC64NVME", "COMPOSITE"), ("", "COMPOSITE")):
        headers = {"x_amz_checksum_algorithm": name} if name else {}
        assert element(send(c, "POST", "plans/f?uploads", **headers, x_amz_checksum_type=kind),
                       "Code") == "InvalidRequest"
    complete = upload(c, "plans/f", [b"x"])
    assert element(complete(x_amz_checksum_crc32=encode(crc32(b"x"))), "Code") == "InvalidPart"
    assert [complete(x_amz_mp_object_size=size)[0] for size in "0212"] == [400, 400, 200, 400]
    assert send(c, "PUT", "plans/f", x_amz_checksum_type="COMPOSITE")[0] == 400


def test_a_checksum_is_returned_only_with_the_content_that_it_describes(c):
    c.tool("namespaces", "set", "edited", "bucket=true")
    upload(c, "edited/f", [LARGE[:5 * MIB], b""], x_amz_checksum_algorithm="CRC64NVME")()
    assert stored(c, "edited/f", "crc64nvme")[0]
    assert [stored(c, f"edited/f?partNumber={i}", "crc64nvme")[0] for i in (1, 2)] == [None] * 2
    c.s3.put_object(Bucket="edited", Key="n", Body=b"1", ChecksumAlgorithm="CRC32")
    with socket.create_connection(("127.0.0.1", c.redis)) as link:
        link.sendall(b"INCR n\r\n")
        assert link.recv(99) == b":2\r\n"
    assert c.read("edited", "n", ChecksumMode="ENABLED") == b"2"


def test_the_files_api_verifies_content_md5(c):
    right = encode(hashlib.md5(LARGE).digest())
    assert c.api("/v1/files/md5/f", "PUT", LARGE, Content_MD5=right)[0] == 201
    for body in (b"small", LARGE[1:]):
        status, _, problem = c.api("/v1/files/md5/f", "PUT", body, Content_MD5=right)
        assert status == 400 and b"does not match Content-MD5" in problem
    for malformed in ("", right[:8], right + right, hashlib.md5(b"").hexdigest()):
        status, _, problem = c.api("/v1/files/md5/f", "PUT", b"", Content_MD5=malformed)
        assert status == 400 and b"16 bytes in base64" in problem
    assert c.read("md5", "f") == LARGE
    wait_until("the refused chunks are deleted", lambda: len(c.keys("md5")) == 7)


def test_a_delete_depends_on_the_size_and_the_time(c):
    c.s3.create_bucket(Bucket="deletes")
    for key in "abc":
        c.s3.put_object(Bucket="deletes", Key=key)
    time = send(c, "HEAD", "deletes/a")[1]["Last-Modified"]
    past = "Thu, 01 Jan 2015 00:00:00 GMT"
    assert send(c, "PUT", "deletes/a", x_amz_if_match_size="0")[0] == 501
    assert [send(c, "DELETE", "deletes/a", x_amz_if_match_size=size,
                 x_amz_if_match_last_modified_time=at)[0]
            for size, at in (("1", time), ("0", past), ("-1", time), ("0", "today"), ("0", time),
                             ("1", past))] == [412, 412, 400, 400, 204, 204]
    answer = send(c, "POST", "deletes?delete", (
        "<Delete><Object><Key>b</Key><Size>1</Size></Object><Object><Key>b</Key><Size/></Object>"
        f"<Object><Key>b</Key><LastModifiedTime>{past}</LastModifiedTime></Object>"
        "<Object><Key>c</Key></Object></Delete>").encode())
    assert re.findall(rb"<Code>(\w+)", answer[2]) == [
        b"PreconditionFailed", b"InvalidArgument", b"PreconditionFailed"]
    assert [item["key"] for item in c.keys("deletes")] == ["b"]


def test_a_date_with_a_numeric_zone_and_an_unknown_expectation_are_accepted(c):
    c.s3.create_bucket(Bucket="headers")
    assert send(c, "PUT", "headers/f", b"x", Date="")[0] == 200  # the signer writes "... -0000"
    for value in ("", "200"):
        assert send(c, "PUT", "headers/f", b"x", Expect=value)[0] == 200


def test_only_the_upload_that_made_an_object_can_be_completed_again(c):
    c.s3.create_bucket(Bucket="again")
    aborted = upload(c, "again/f", [b"same"])
    (open_upload,) = c.s3.list_multipart_uploads(Bucket="again")["Uploads"]
    c.s3.abort_multipart_upload(Bucket="again", Key="f", UploadId=open_upload["UploadId"])
    complete = upload(c, "again/f", [b"same"])
    assert complete()[0] == 200
    c.s3.delete_object_tagging(Bucket="again", Key="f")
    assert (complete()[0], element(aborted(), "Code")) == (200, "NoSuchUpload")


def test_a_header_that_would_have_no_effect_is_refused(c):
    c.s3.create_bucket(Bucket="ignored")
    target = "ignored/f?uploadId=" + element(
        send(c, "POST", "ignored/f?uploads", x_amz_checksum_algorithm="CRC32"), "UploadId")
    part, right = f"{target}&partNumber=1", encode(crc32(b""))
    for method, url in (("POST", "ignored/f?uploads"), ("PUT", part), ("DELETE", target),
                        ("DELETE", "ignored")):
        assert send(c, method, url, If_None_Match="*")[0] == 501, url
    assert send(c, "PUT", "ignored/g", x_amz_mp_object_size="9")[0] == 501
    assert [send(c, "PUT", "ignored/g", x_amz_checksum_crc32=right,
                 x_amz_checksum_algorithm=name)[0] for name in ("SHA1", "CRC32")] == [400, 200]
    assert [send(c, "PUT", part, x_amz_copy_source="ignored/g", x_amz_checksum_algorithm=name)[0]
            for name in ("SHA1", "CRC32")] == [400, 200]

    def complete(name, *claims):
        listed = "".join(f"<ChecksumCRC32>{claim}</ChecksumCRC32>" for claim in claims)
        body = (f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber>{listed}<ETag>"
                f"{hashlib.md5().hexdigest()}</ETag></Part></CompleteMultipartUpload>")
        return send(c, "POST", target, body.encode(), x_amz_checksum_algorithm=name)[0]

    assert [complete("SHA1"), complete("CRC32", right, "AAAAAQ=="), complete("CRC32", right)] == [
        400, 400, 200]


def test_what_cannot_change_a_request_is_accepted(c):
    c.s3.create_bucket(Bucket="lenient")
    assert send(c, "PUT", "lenient/f?customer=7", b"x", x_amz_acl="",
                x_amz_storage_class="standard",
                x_amz_server_side_encryption="", x_amz_checksum_type="", x_amz_meta_empty="",
                x_amz_checksum_algorithm="crc32", Content_Type="text/plain")[0] == 200
    status, headers, body = send(c, "GET", "lenient/f?123&response-content-type=&v=2",
                                 x_amz_checksum_mode="enabled", x_amz_acl="public-read")
    assert (status, body, headers["Content-Type"]) == (200, b"x", "text/plain")
    assert headers["x-amz-checksum-crc32"] == encode(crc32(b"x"))
    assert not send(c, "GET", "lenient/f", x_amz_checksum_mode="")[1]["x-amz-checksum-crc32"]
    assert send(c, "PUT", "lenient/g", x_amz_copy_source="lenient/f", x_amz_meta_new="1",
                x_amz_metadata_directive="replace")[0] == 200
    assert c.s3.head_object(Bucket="lenient", Key="g")["Metadata"] == {"new": "1"}
    assert element(send(c, "GET", "lenient?continuation-token=&metadata=true"), "Key") == "f"

    for method, url in (("PUT", "/f?renameObject"), ("PUT", "/f?partNumber=1"),
                        ("PUT", "/f?newOperation"),
                        ("DELETE", "/f?versionid=null"), ("DELETE", "?website"),
                        ("GET", "/f?torrent"), ("GET", "?start-after=f")):
        assert send(c, method, "lenient" + url)[0] == 501, url
    assert send(c, "PUT", "lenient/f", x_amz_copy_source="")[0] == 400
    assert send(c, "DELETE", "lenient/f", x_amz_if_match_size="")[0] == 400
    assert send(c, "GET", "lenient/f", x_amz_expected_bucket_owner="1")[0] == 501
    assert c.read("lenient", "f") == b"x"


def test_tagging_does_not_make_an_object_expire(c):
    c.s3.create_bucket(Bucket="lasting")
    c.s3.put_object(Bucket="lasting", Key="f", Body=b"x")
    assert c.api("/v1/namespaces/lasting", "PUT", b'{"conflict":"strong","ttl":"1h"}')[0] == 200

    def expires(key):
        return c.api(f"/v1/kv/lasting/{key}")[1]["Gossamer-Expires"]

    wait_until("new objects expire",
               lambda: c.s3.put_object(Bucket="lasting", Key="new") and expires("new"))
    c.s3.put_object_tagging(Bucket="lasting", Key="f",
                            Tagging={"TagSet": [{"Key": "k", "Value": "v"}]})
    assert not expires("f") and c.read("lasting", "f") == b"x"
    assert c.s3.get_object_tagging(Bucket="lasting", Key="f")["TagSet"]


def test_a_copy_source_in_the_query_is_refused(c):
    for path in ("query/source", "query/f"):
        c.api(f"/v1/files/{path}", "PUT", path.encode())
    part = "partNumber=1&uploadId=" + element(send(c, "POST", "query/f?uploads"), "UploadId")
    for query in ("x-amz-copy-source=query%2Fsource", "X-Amz-Copy-Source=query%2Fsource",
                  f"{part}&x-amz-copy-source=query%2Fsource"):
        assert element(send(c, "PUT", f"query/f?{query}"), "Code") == "NotImplemented"
    assert c.read("query", "f") == b"query/f"


if __name__ == "__main__":
    main(globals())
