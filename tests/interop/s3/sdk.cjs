// Uses the AWS SDK for JavaScript with its default settings.
const assert = require("node:assert/strict");
const { randomBytes } = require("node:crypto");
const { S3, GetObjectCommand, PutObjectCommand } = require("@aws-sdk/client-s3");
const { Upload } = require("@aws-sdk/lib-storage");
const { getSignedUrl } = require("@aws-sdk/s3-request-presigner");

async function main() {
  const s3 = new S3();
  const at = { Bucket: "bucket", Key: "a b/ü+.bin" };
  const large = randomBytes(12 << 20);

  await s3.createBucket({ Bucket: "bucket" });
  await new Upload({ client: s3, params: { ...at, Body: large } }).done();
  assert(large.equals(await (await s3.getObject(at)).Body.transformToByteArray()));
  assert.equal((await s3.getObjectAcl(at)).Grants[0].Permission, "FULL_CONTROL");
  const upload = await getSignedUrl(s3, new PutObjectCommand(at));
  assert.equal((await fetch(upload, { method: "PUT", body: "hello" })).status, 200);
  assert.equal(await (await fetch(await getSignedUrl(s3, new GetObjectCommand(at)))).text(), "hello");
  await s3.deleteObjects({ Bucket: "bucket", Delete: { Objects: [{ Key: at.Key }] } });
  await s3.deleteBucket({ Bucket: "bucket" });
}

main();
