"""Checks who may use a bucket, and its stored settings, with the cluster of files.py."""
import hashlib

from files import LARGE, fetch, main, refused
from s3_options import send


def url(c, path):
    return f"http://127.0.0.1:{c.ports[1]}/{path}"


def test_signature_version_2(c):
    old, at = c.client("all", signature="s3"), {"Bucket": "second", "Key": "a b+ü"}
    old.create_bucket(Bucket="second")
    old.put_object(**at, Body=LARGE, ContentType="text/plain", Metadata={"b": "1", "a": "2"})
    assert old.list_objects_v2(Bucket="second")["Contents"][0]["Key"] == at["Key"]
    assert old.get_object_tagging(**at)["TagSet"] == []
    refused("SignatureDoesNotMatch", c.client("all", secret="wrong", signature="s3").get_object, **at)

    link = old.generate_presigned_url("get_object", at | {"ResponseContentType": "a/b"})
    assert "AWSAccessKeyId" in link
    status, headers, body = fetch(link)
    assert (status, headers["Content-Type"], body) == (200, "a/b", LARGE)
    for changed in (link + "&tagging", link + "&versionId=null", link.replace("a%2Fb", "a%2Fc"),
                    link.replace("Expires=", "Expires=1"), link + "&x-amz-meta-a=1",
                    old.generate_presigned_url("get_object", at, ExpiresIn=-5)):
        assert fetch(changed)[0] == 403, changed

    link = old.generate_presigned_url("put_object", at | {"ContentType": "a/b", "Metadata": {"m": "1"}})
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
        refused("ServerSideEncryptionConfigurationNotFoundError", c.other.get_bucket_encryption, **at)
        refused("InvalidTag", c.s3.put_bucket_tagging, **at, Tagging={"TagSet": tags})
        c.s3.put_bucket_tagging(**at, Tagging={"TagSet": tags[1:]})
        assert c.other.get_bucket_tagging(**at)["TagSet"] == tags[1:]
        refused("NotImplemented", c.s3.put_bucket_encryption, **at,
                ServerSideEncryptionConfiguration=encryption("aws:kms"))
        c.s3.put_bucket_encryption(**at, ServerSideEncryptionConfiguration=encryption("AES256"))
        assert "Contents" not in c.other.list_objects_v2(**at)
        c.s3.delete_bucket(**at)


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
    found = c.other.get_object_attributes(**at, ObjectAttributes=["ETag", "Checksum", "ObjectParts"])
    assert (found["ETag"], found["Checksum"]["ChecksumCRC32"], "ObjectParts" in found) == (
        hashlib.md5(b"x").hexdigest(), "jNwWgw==", False)


def test_health_checks_need_no_signature(c):
    paths = ["livez", "readyz", "minio/health/live", "minio/health/ready"]
    assert [fetch(url(c, path))[0] for path in paths] == [200] * 4
    c.api("/v1/self/drain", "POST", peer=1)
    assert [fetch(url(c, path))[0] for path in paths] == [200, 503] * 2
    c.api("/v1/self/drain", "DELETE", peer=1)
    assert send(c, "GET", "readyz")[0] == 404


if __name__ == "__main__":
    main(globals(), "s3.disks_encrypted=true")
