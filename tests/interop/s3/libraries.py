"""libraries.py NAME: uses one Python library for S3, with its default settings."""
import os
import sys
import urllib.request


def use_pyarrow():
    from pyarrow import dataset, fs, parquet, table

    store = fs.S3FileSystem(endpoint_override=os.environ["AWS_ENDPOINT_URL"],
                            allow_bucket_creation=True)
    store.create_dir("bucket/sales")
    rows = table({"day": [i % 3 for i in range(900_000)], "id": range(900_000)})
    dataset.write_dataset(rows, "bucket/sales", filesystem=store, format="parquet",
                          partitioning=["day"], partitioning_flavor="hive")
    assert dataset.dataset("bucket/sales", filesystem=store, partitioning="hive").count_rows(
        filter=dataset.field("day") == 1) == 300_000
    parquet.write_table(rows, "bucket/one", filesystem=store)
    store.move("bucket/one", "bucket/two")
    assert parquet.read_table("bucket/two", filesystem=store) == rows
    store.delete_dir("bucket/sales")
    assert [row.path for row in store.get_file_info(fs.FileSelector("bucket"))] == ["bucket/two"]


def use_django():
    import boto3
    from django.conf import settings
    from django.core.files.base import ContentFile
    from storages.backends.s3 import S3Storage

    settings.configure()
    boto3.client("s3").create_bucket(Bucket="bucket")
    storage, content = S3Storage(bucket_name="bucket"), os.urandom(9 << 20)
    name = storage.save("avatars/ü +.png", ContentFile(content))
    assert storage.size(name) == len(content) and storage.open(name).read() == content
    assert urllib.request.urlopen(storage.url(name)).read() == content
    assert storage.listdir("") == (["avatars"], [])
    storage.delete(name)
    assert not storage.exists(name)


{"pyarrow": use_pyarrow, "django": use_django}[sys.argv[1]]()
