/* sim_dialog_compat.c: the dialogs of Consul, etcd and S3 (sim_dialog.h). */
#include "sim_dialog.h"

const struct dialog_step DIALOGS_CONSUL[] = {
    MARK(BEGIN), /* keys, sessions and transactions */
    ASK("PUT /v1/kv/$k/a?cas=0&flags=7|1", "200*|true"),
    ASK("PUT /v1/kv/$k/a?cas=0|2", "200*|false"),
    ASK("GET /v1/kv/$k/a", "200*'Flags':7*'ModifyIndex':$1}*"),
    ASK("GET /v1/kv/$k/?recurse&index=99999999999999999&wait=10ms", "200*'Value':'MQ=='*"),
    ASK("PUT /v1/txn|[{'KV':{'Verb':'check-index','Key':'$k/a','Index':$1}},"
        "{'KV':{'Verb':'set','Key':'$k/b','Value':'Mg=='}},"
        "{'KV':{'Verb':'delete','Key':'$k/a'}}]",
        "200*'Errors':null*"),
    ASK("PUT /v1/txn|[{'KV':{'Verb':'get-tree','Key':'$k/'}}]", "200*'Key':'$k/b'*"),
    ASK("PUT /v1/txn|[{'KV':{'Verb':'other','Key':'$k/'}}]", "400*"),
    ASK("PUT /v1/txn|[{'KV':{'Verb':'delete-tree','Key':'$k/'}}]", "200*"),
    ASK("GET /v1/kv/$k/?keys", "404*"),
    ASK("PUT /v1/session/create|{'Name':'$k','NodeChecks':[],'Behavior':'delete'}",
        "200*'ID':'$2'*"),
    ASK("GET /v1/session/info/$2", "200*X-Consul-Index: $1\r*'Name':'$k'*"),
    ASK("GET /v1/session/info/$2?index=$1&wait=10ms", "200*'Name':'$k'*"),
    ASK("PUT /v1/kv/$k/c?acquire=$2|1", "200*|true"),
    ASK("PUT /v1/kv/$k/c|2", "200*|true"),
    ASK("GET /v1/kv/$k/c", "200*'Session':'$3'*"),
    ASK("PUT /v1/session/destroy/$3", "200*|true"),
    ASK("GET /v1/session/info/$2", "200*|[]"),

    MARK(LOCAL), /* services and checks */
    ASK("PUT /v1/agent/service/register|{'Name':'$k','Port':80,'Meta':{'a':'b'}}", "200*"),
    ASK("PUT /v1/agent/check/register|{'Name':'$kc','ServiceID':'$k','TTL':'1h'}", "200*"),
    ASK("PUT /v1/agent/check/update/$kc|{'Status':'warning','Output':'slow'}", "200*"),
    ASK("GET /v1/agent/health/service/id/$k", "429*'slow'*"),
    ASK("GET /v1/agent/checks", "200*'$kc':*"),
    ASK("GET /v1/agent/service/$k", "200*'Port':80*"),
    ASK("GET /v1/health/checks/$k", "200*'Status':'warning'*"),
    ASK("GET /v1/health/service/$k?passing", "200*|[]"),
    ASK("PUT /v1/agent/check/deregister/$kc", "200*"),
    ASK("GET /v1/catalog/service/$k?filter=ServiceMeta.a==b", "200*'Node':'$1'*'ServicePort':80*"),
    ASK("GET /v1/catalog/service/$k?filter=ServiceTags+is+not+empty", "200*|[]"),
    ASK("GET /v1/catalog/service/$k?filter=(", "400*"),
    ASK("GET /v1/catalog/node-services/$1", "200*'$k'*"),
    ASK("GET /v1/health/node/$1", "200*'serfHealth'*"),
    ASK("PUT /v1/agent/service/maintenance/$k?enable=true", "200*"),
    ASK("GET /v1/health/service/$k?passing", "200*|[]"),
    ASK("PUT /v1/agent/service/deregister/$k", "200*"),
    ASK("GET /v1/agent/service/$k", "404*"),
    ASK("PUT /v1/agent/service/register|{'Port':80}", "400*"),
    ASK("PUT /v1/catalog/register|{'Node':'$k','Address':'x','Service':{'Service':'$ks'},"
        "'Check':{'Name':'c','ServiceID':'$ks','Status':'passing'}}",
        "200*"),
    ASK("GET /v1/health/service/$ks?passing", "200*'Node':'$k'*"),
    ASK("PUT /v1/catalog/register|{'Node':'$k','Address':'x',"
        "'Check':{'Name':'c','ServiceID':'$ks','Status':'critical'}}",
        "200*"),
    ASK("GET /v1/health/service/$ks?passing&near=_agent", "200*|[]"),
    ASK("PUT /v1/session/create|{'Node':'$k','NodeChecks':[]}", "200*'ID':'$2'*"),
    ASK("PUT /v1/catalog/deregister|{'Node':'$k'}", "200*"),
    ASK("GET /v1/session/info/$2", "200*|[]"),
    ASK("GET /v1/agent/self", "200*'NodeName':*"),
    ASK("GET /v1/catalog/nodes", "200*'Node':'peer-*"),
    ASK("GET /v1/catalog/datacenters", "200*|['*']"),
    ASK("GET /v1/status/leader", "200*|'*'"),
    ASK("GET /v1/status/peers", "200*|['*']"),
    MARK(END)};

/* A name of 16 hex digits is also valid base64. */
#define ALL_KEYS "'key':'$xAAAA','range_end':'$x////'"

const struct dialog_step DIALOGS_ETCD[] = {
    MARK(BEGIN),
    ASK("POST /v3/lease/grant|{'TTL':9999}", "200*'ID':'$1'*"),
    ASK("POST /v3/kv/put|{'key':'$xBBBB','value':'Mg==','lease':'$1'}", "200*'revision':'$2'*"),
    ASK("POST /v3/kv/put|{'key':'$xCCCC','value':'MQ=='}", "200*"),
    ASK("POST /v3/kv/range|{" ALL_KEYS ",'sort_order':'ASCEND','sort_target':'VALUE'}",
        "200*'MQ=='*'Mg=='*'count':'2'*"),
    ASK("POST /v3/kv/range|{" ALL_KEYS ",'sort_order':'DESCEND','sort_target':'MOD'}",
        "200*'MQ=='*'Mg=='*"),
    ASK("POST /v3/kv/txn|{'compare':[{'key':'$xBBBB','target':'VERSION','version':1}],"
        "'success':[{'request_range':{'key':'$xCCCC'}}]}",
        "200*'succeeded':true*'MQ=='*"),
    ASK("POST /v3/lease/keepalive|{'ID':'$1'}", "200*'TTL':'9999'*"),
    ASK("POST /v3/lease/leases|{}", "200*'ID':*"),
    STREAM("POST /v3/watch|{'create_request':{" ALL_KEYS ",'start_revision':'$2','prev_kv':true}}",
           "200*'created':true*"),
    ASK("POST /v3/lease/revoke|{'ID':'$1'}", "200*"),
    ASK("POST /v3/kv/put|{'key':'$xBBBB','lease':'$1'}", "404*lease not found*"),
    ASK("POST /v3/kv/deleterange|{" ALL_KEYS "}", "200*'deleted':'1'*"),
    ASK("POST /v3/kv/compaction|{'revision':'$2'}", "200*"),
    ASK("POST /v3/kv/put|{'key':7}", "400*"),
    ASK("GET /version", "200*'3.4.0'*"),
    ASK("GET /health", "200*'true'*"),
    MARK(END)};

#define BUCKET "/$s"
#define OBJECT BUCKET "/$k"

/* Allows keys that begin with "d", files of 1 to 9 bytes, and any redirect. */
#define POLICY                                                                                     \
    "eyJleHBpcmF0aW9uIjoiMjk5OS0wMS0wMVQwMDowMDowMFoiLCJjb25kaXRpb25zIjpbeyJidWNrZXQiOiJ0YWxr"     \
    "In0sWyJzdGFydHMtd2l0aCIsIiRrZXkiLCJkIl0sWyJjb250ZW50LWxlbmd0aC1yYW5nZSIsMSw5XSxbInN0YXJ0"     \
    "cy13aXRoIiwiJHgtYW16LWFsZ29yaXRobSIsIiJdLFsic3RhcnRzLXdpdGgiLCIkeC1hbXotY3JlZGVudGlhbCIs"     \
    "IiJdLFsic3RhcnRzLXdpdGgiLCIkeC1hbXotZGF0ZSIsIiJdLFsic3RhcnRzLXdpdGgiLCIkc3VjY2Vzc19hY3Rp"     \
    "b25fcmVkaXJlY3QiLCIiXV19"
#define FIELD(name, value)                                                                         \
    "--b\r\nContent-Disposition: form-data; name='" name "'\r\n\r\n" value "\r\n"
#define FORM(fields, content)                                                                      \
    "POST " BUCKET "\nContent-Type: multipart/form-data; boundary=b|" FIELD("policy", POLICY)      \
        FIELD("x-amz-algorithm", "AWS4-HMAC-SHA256")                                               \
            FIELD("x-amz-credential", "KEY/20260101/any/s3/aws4_request")                          \
                FIELD("x-amz-date", "20260101T000000Z")                                            \
                    FIELD("x-amz-signature",                                                       \
                          "e7bc572b8c730a7ed552e07f9172ba457d544f37b80a0f06666b3758be540023")      \
                        fields FIELD("file", content) "--b--\r\n"
#define CRC_OF_SHORT "jyiQog=="

/* Queries are in canonical form, as files_sign requires. */
const struct dialog_step DIALOGS_S3[] = {
    MARK(BEGIN), /* objects and tags */
    ASK("PUT " OBJECT "/a|$v", "200*"),
    ASK("PUT " OBJECT "/b|short", "200*"),
    ASK("PUT " OBJECT "/a?tagging=|<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag>"
        "</TagSet></Tagging>",
        "200*"),
    ASK("GET " OBJECT "/a?tagging=", "200*<Key>k</Key><Value>v</Value>*"),
    ASK("GET " OBJECT "/a", "200*|$v"),
    ASK("GET " BUCKET "?list-type=2&max-keys=1&prefix=$k",
        "200*<Key>$k/a</Key>*<IsTruncated>true<*"),
    ASK("GET " BUCKET "?continuation-token=ZA%3D%3D&list-type=2&prefix=$k", "200*<Key>$k/a</Key>*"),
    ASK("GET " BUCKET "?list-type=2&prefix=$k&start-after=$k%2Fa", "200*<Key>$k/b</Key>*"),
    ASK("POST " BUCKET "?delete=|<Delete><Object><Key>$k/a</Key></Object>"
        "<Object><Key>$k/b</Key></Object></Delete>",
        "200*<DeleteResult*"),
    ASK("GET " BUCKET "?location=", "200*LocationConstraint*"),
    ASK("GET " BUCKET "?versioning=", "200*VersioningConfiguration*"),
    ASK("GET /", "200*<Name>$s</Name>*"),

    MARK(BEGIN), /* attributes, and requests that are refused */
    ASK("PUT " OBJECT "\nx-amz-checksum-crc32: " CRC_OF_SHORT "\nx-amz-tagging: k=v|short", "200*"),
    ASK("GET " OBJECT "\nx-amz-checksum-mode: ENABLED", "200*crc32: " CRC_OF_SHORT "\r*|short"),
    ASK("PUT " OBJECT "\nx-amz-checksum-crc32: " CRC_OF_SHORT "|other", "400*"),
    ASK("PUT " OBJECT "\nx-amz-copy-source: " OBJECT "\nx-amz-meta-a: b"
        "\nx-amz-metadata-directive: REPLACE",
        "200*"),
    ASK("GET " OBJECT, "200*x-amz-meta-a: b\r*|short"),
    ASK("GET " OBJECT "?tagging=", "200*<Key>k</Key>*"),
    ASK("PUT " OBJECT "?tagging=|<!DOCTYPE a><Tagging><TagSet/></Tagging>", "400*MalformedXML*"),
    ASK("PUT " OBJECT "\nx-amz-acl: public-read|other", "501*NotImplemented*"),
    ASK("PUT " OBJECT "?torrent=|other", "501*NotImplemented*"),
    ASK("GET " OBJECT "?v=2\nx-amz-checksum-mode: enabled", "200*crc32: " CRC_OF_SHORT "\r*|short"),
    ASK("GET /absent-$k/a", "404*NoSuchBucket*"),
    ASK("DELETE " OBJECT, "204*"),

    MARK(BEGIN), /* forms */
    ASK(FORM(FIELD("key", "$k"), "short"), "204*"),
    ASK(FORM(FIELD("key", "$k"), "much too long"), "400*EntityTooLarge*"),
    ASK(FORM(FIELD("key", "other"), "other"), "403*`key` does not satisfy*"),
    ASK("GET " OBJECT, "200*|short"),
    ASK(FORM(FIELD("key", "$k") FIELD("success_action_redirect", "http://web.example/"), "again"),
        "303*Location: http://web.example/?bucket=$s&key=$k&*"),
    ASK("POST " BUCKET "\nContent-Type: multipart/form-data; boundary=b|--b--",
        "400*MalformedPOST*"),
    ASK("DELETE " OBJECT, "204*"),

    MARK(LOCAL), /* buckets */
    ASK("PUT /$k", "200*"),
    ASK("HEAD /$k", "200*"),
    ASK("PUT /$k?cors=|<CORSConfiguration><CORSRule><AllowedOrigin>http://*.example</AllowedOrigin>"
        "<AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>",
        "200*"),
    ASK("GET /$k?cors=", "200*<AllowedMethod>GET<*"),
    ASK("PUT /$k/a|short", "200*"),
    ASK("GET /$k/a\nOrigin: http://web.example", "200*Allow-Origin: http://web.example\r*|short"),
    ASK("DELETE /$k?cors=", "204*"),
    ASK("DELETE /$k", "409*BucketNotEmpty*"),
    ASK("DELETE /$k/a", "204*"),
    ASK("DELETE /$k", "204*"),

    MARK(BEGIN), /* multipart uploads */
    ASK("POST " OBJECT "?uploads=", "200*<UploadId>$1<*"),
    ASK("PUT " OBJECT "?partNumber=1&uploadId=$1|$v", "200*"),
    ASK("GET " OBJECT "?uploadId=$1", "200*<PartNumber>1<*<Size>700<*"),
    ASK("GET " BUCKET "?prefix=$k&uploads=", "200*<Key>$k</Key>*"),
    ASK("DELETE " OBJECT "?uploadId=$1", "204*"),
    ASK("GET " OBJECT, "404*NoSuchKey*"),
    ASK("POST " OBJECT
        "?uploads=\nx-amz-checksum-algorithm: CRC32\nx-amz-checksum-type: FULL_OBJECT",
        "200*<UploadId>$1<*"),
    ASK("PUT " OBJECT "?partNumber=1&uploadId=$1\nx-amz-checksum-crc32: " CRC_OF_SHORT "|short",
        "200*ETag: $2\r*"),
    ASK("POST " OBJECT "?uploadId=$1|<CompleteMultipartUpload><Part><PartNumber>1</PartNumber>"
        "<ETag>$2</ETag></Part></CompleteMultipartUpload>",
        "200*<ChecksumCRC32>" CRC_OF_SHORT "<*"),
    ASK("DELETE " OBJECT, "204*"),
    MARK(END)};
