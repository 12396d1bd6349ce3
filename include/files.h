/* files.h: files of any size, stored in strong keys (docs/internals/files.md). Every operation is a
 * flow (flow.h), so this module knows no protocol, does no I/O and reads no clock.
 *
 *   bucket       a strong namespace
 *   file         a key of a bucket. A small file is its value, and a large one has a manifest.
 *   chunk        a piece of a large file, under a key of the bucket that is never reused
 *   extent       the chunks of one request: an id, and a number of bytes
 *   manifest     the list of a file's extents
 *   record       a key of FILES_NAMESPACE that lists extents which no manifest lists
 *   marker       an empty key of the bucket, without which an upload cannot commit
 *   attributes   the headers and tags of a file, in the format of a value's metadata (op.h)
 *   entry        a value or a tombstone in the history of a file's key
 *   version      as in S3: the newest entry with a version id, unless a later one has removed it
 *   collector    the flow that deletes the chunks of old records; any peer may run it
 *
 * A transaction moves an extent between a record and a manifest, so every chunk is always listed
 * by exactly one of the two.
 *
 * The caller clears a flow's struct, sets its parameters and calls a start function. Slices among
 * the parameters must outlive the flow. Unlike other flows, these own memory, which their close
 * function frees at any time. */
#ifndef GOSSAMER_FILES_H
#define GOSSAMER_FILES_H

#include "flow.h"
#include "prng.h"
#include "txn.h"

#define FILE_BYTES_MAX (UINT64_C(1) << 40) /* bytes */
#define FILE_PARTS_MAX 10000u              /* of a multipart upload */
#define FILE_ID_SIZE 16u
#define FILE_MD5_SIZE 16u
#define FILE_ETAG_SIZE 40u /* bytes of an entity tag without quotes, with its terminator */
#define FILE_KEY_SIZE 136u /* bytes of the key of a chunk, a record or a part */

/* The keys of a bucket that hold its settings. */
#define FILE_CORS_KEY FILE_RESERVED "cors" /* the rules for cross-origin requests */
#define FILE_VERSIONING_KEY FILE_RESERVED "versioning"
#define FILE_TAGGING_KEY FILE_RESERVED "tagging"
#define FILE_ENCRYPTION_KEY FILE_RESERVED "encryption"
#define FILE_POLICY_KEY FILE_RESERVED "policy"
#define FILE_BLOCK_KEY FILE_RESERVED "public-access-block"
#define FILE_RETENTION_KEY FILE_RESERVED "retention" /* the default of Object Lock */
#define FILE_LIFECYCLE_KEY FILE_RESERVED "lifecycle"
#define FILE_BUCKET_SETTINGS 8u

/* A field that is 0 has the default that its comment states. */
struct files_config {
    uint32_t chunk_size;   /* bytes of a chunk, and of the largest small file; 1 MiB */
    uint32_t part_min;     /* bytes of each part of a multipart upload but the last; 5 MiB */
    uint32_t digest_min;   /* from this many bytes, content is hashed by OP_DIGEST; 64 KiB */
    uint64_t lease_ms;     /* an upload without progress is abandoned after this; 30 minutes */
    uint64_t multipart_ms; /* the same for a multipart upload; 7 days */
    uint64_t grace_ms;     /* the chunks of a replaced file stay readable for this; 2 minutes */
    uint64_t day_ms;       /* a day of the lifecycle rules; 24 hours */
};

/* --- what is known about a file */

/* Tags of attributes, in addition to those of enum meta_tag. */
enum file_attribute {
    FILE_HEADERS = 6,       /* further header lines, each with its CRLF */
    FILE_TAGS = 7,          /* in the format of a URL's query */
    FILE_CHECKSUM = 8,      /* one header line, with its CRLF */
    FILE_CHECKSUM_PLAN = 9, /* of a multipart upload: how its checksum is to be computed */
    FILE_RETENTION = 10,    /* the lock with which a version was written; see file_retention_put */
};

/* The place of a value or a tombstone among the versions of a bucket with versioning. */
struct file_version {
    uint8_t id[FILE_ID_SIZE];      /* all zero: the null version */
    uint8_t removed[FILE_ID_SIZE]; /* the earlier values with this id no longer exist */
    bool has_id, has_removed;
    bool is_void; /* a tombstone that is not a delete marker */
};

struct file_info {
    struct file_version version;
    uint64_t revision, written_ms, expires_ms; /* of the value that was read */
    uint64_t size, modified_ms;
    uint8_t md5[FILE_MD5_SIZE]; /* of the content; with `parts`, of the MD5s of the parts */
    uint16_t parts;             /* 0: it was not uploaded in parts */
    bool is_chunked;
    bool is_plain; /* another API has written the value, so `md5` only names its version */
};

/* file_version_is_null returns whether the id is all zero, which it also is if there is none. */
bool file_version_is_null(const struct file_version *version);
/* file_etag writes the entity tag as S3 defines it, and returns `text`. */
char *file_etag(const struct file_info *info, char text[FILE_ETAG_SIZE]);
/* file_id_make generates the id of an extent or of a multipart upload. Ids sort by time. */
void file_id_make(uint8_t id[FILE_ID_SIZE], uint64_t wall_ms, struct prng *prng);

/* The preconditions of RFC 9110 section 13.1. */
struct file_condition {
    struct slice match, none_match; /* "*" or a list of entity tags; empty: none */
    /* Seconds since 1970, plus 1; 0: none. */
    uint64_t modified_since, unmodified_since;
    /* S3's conditions of a delete: the exact time as above, and the size plus 1; 0: none. */
    uint64_t modified_at, size;
    uint64_t revision; /* of the file's value; 0: any */
};

/* Selects a file of the past. All zero: the present. */
struct file_past {
    uint64_t at;        /* as in struct op */
    struct dot version; /* if it is not zero: the id in a struct result_version */
};

/* --- stored keys and values, for restores */

#define FILE_MARKER_SIZE (sizeof FILE_RESERVED + 2 * FILE_ID_SIZE) /* a chunk's key is longer */

/* file_key_extent reads the id in the key of a chunk or a marker, and returns false for other keys.
 * file_key_rename replaces that id. */
bool file_key_extent(struct slice key, uint8_t id[FILE_ID_SIZE]);
void file_key_rename(uint8_t *key, const uint8_t id[FILE_ID_SIZE]);
/* Receives the id of an extent, which points into the manifest, and its number of chunks. */
typedef void file_extent_visit(void *context, const uint8_t *id, uint64_t chunks);
/* file_list_extents returns whether a value is a manifest with extents. `visit` may be NULL. */
bool file_list_extents(struct slice meta, struct slice body, file_extent_visit *visit,
                       void *context);

/* file_value_is_file returns whether a value with this metadata was written as a file. Of two such
 * values, file_values_equal compares everything but the names of chunks and of versions. */
bool file_value_is_file(struct slice meta);
bool file_values_equal(const struct result_value *a, const struct result_value *b);

/* file_meta_drop_version writes `meta` without the id of its version and the id that it removes.
 * A `modified_ms` other than 0 replaces the modification time. */
void file_meta_drop_version(struct slice meta, uint64_t modified_ms, struct writer *out);
/* file_meta_copy writes the metadata for a copy of a value of `size` bytes that is made at
 * `wall_ms`. It omits what belongs to the key, such as a lock or a version id. `meta` may come
 * from a client, so it also omits invalid fields and the description of a manifest. */
void file_meta_copy(struct slice meta, uint64_t size, uint64_t wall_ms, struct writer *out);

/* --- protection from other APIs (docs/internals/files.md#other-apis) */

/* A manifest is stored as a TYPE_VALUE, but `types` in a result has this bit instead. */
#define TYPE_MANIFEST (TYPE_COUNT + 1)

/* file_value_is_manifest returns whether a value with this metadata is a manifest. */
bool file_value_is_manifest(struct slice meta);
/* file_steps_are_own returns whether the steps of an edit come from a flow of this module. */
bool file_steps_are_own(struct slice steps);
/* file_key_is_setting returns whether a key holds a setting of its bucket. */
bool file_key_is_setting(struct slice key);
/* file_key_is_rules returns whether that setting is the policy or the lifecycle rules. */
bool file_key_is_rules(struct slice key);
/* file_key_is_marker returns whether a key is the marker of an upload. It sorts before the upload's
 * chunks, and must be deleted before them, or the upload could commit without them. */
bool file_key_is_marker(struct slice key);
/* file_key_is_chunk returns whether a key holds a part of the content of a large file. */
bool file_key_is_chunk(struct slice key);
/* file_key_is_internal returns whether a key is a setting, a chunk, a marker or a version's lock.
 */
bool file_key_is_internal(struct slice key);
/* file_key_bars_history_limit returns whether a key cannot exist in a namespace with
 * `history_bytes` (docs/internals/files.md#files-of-the-past). */
bool file_key_bars_history_limit(struct slice key);
/* file_put_permanently exempts an OP_PUT from the TTL of its namespace. */
void file_put_permanently(struct op *op);

/* file_record_bucket returns the bucket in the key of a record, or nothing for any other key. */
struct slice file_record_bucket(struct slice key);
/* file_record_key returns the key of an upload record or a garbage record for the extents of a
 * file. file_record_value replaces the contents of `out` by its value, and returns them. */
struct slice file_record_key(uint8_t key[FILE_KEY_SIZE], bool is_garbage, struct slice bucket,
                             struct slice extents);
struct slice file_record_value(struct buffer *out, struct slice path, struct slice extents);
/* file_garbage_put prepares the write of a garbage record for the manifest that `deletion` removes.
 * `put` then points into `key` and `value`. It returns false if the file has no chunks. */
bool file_garbage_put(struct op *put, const struct op *deletion, struct slice manifest,
                      uint8_t key[FILE_KEY_SIZE], struct buffer *value);

/* --- what all flows have in common */

enum file_outcome {
    FILE_OK,
    FILE_FAILED,       /* `error` is the result of the op that failed */
    FILE_MISSING,      /* there is no such file */
    FILE_WRONG_TYPE,   /* the key holds something other than bytes */
    FILE_PRECONDITION, /* a condition is false */
    FILE_NOT_MODIFIED, /* the same, for a condition that makes a read unnecessary */
    FILE_TOO_LARGE,    /* it exceeds FILE_BYTES_MAX */
    FILE_OVER_QUOTA,   /* its expected size exceeds the bucket's whole quota */
    FILE_NOT_STRONG,   /* the namespace exists, and is not strong */
    FILE_NOT_EMPTY,    /* the bucket still has keys */
    FILE_HAS_TTL,      /* the namespace has a TTL, so chunks would expire before their file */
    FILE_EXPIRED,      /* the upload has lost its record or its marker */
    FILE_CHUNK_GONE,   /* a chunk of the file does not exist */
    FILE_NO_UPLOAD,    /* there is no such multipart upload */
    FILE_BAD_PART,     /* a listed part does not exist, or has other content */
    FILE_SMALL_PART,   /* a part other than the last is below `part_min` */
    FILE_NO_VERSION,   /* there is no such version; for file_update, it is not the current one */
    FILE_CANCELLED,    /* by file_write_cancel, or by a file_join */
    FILE_PROTECTED,    /* the change would erase history that the operator has set up */
    FILE_LOCKED,       /* the version's retention or legal hold forbids it */
    FILE_EPHEMERAL,    /* the version cannot be locked, because it expires or is being deleted */
    FILE_OUTCOMES
};

/* file_condition_check evaluates the conditions for a file, or for none if `info` is NULL. */
enum file_outcome file_condition_check(const struct file_condition *condition,
                                       const struct file_info *info);

struct file_flow {
    struct flow flow;
    /* Parameters. */
    struct files_config config;
    struct slice bucket, path;
    uint64_t wall_ms;      /* when flow.elapsed was 0 */
    uint64_t versioned_ms; /* when the bucket's versioning began; 0: it has none */
    uint64_t quota;        /* of the bucket, in bytes; 0: none */
    bool is_locked;        /* the bucket has Object Lock; without this, the node refuses changes */
    /* Outcome. */
    enum file_outcome outcome;
    struct result error; /* it points to nothing */
    /* Private. */
    struct buffer request; /* the body of flow.op */
    uint8_t key[FILE_KEY_SIZE];
    unsigned attempts;
};

/* file_flow_close frees the memory of a flow that has no close function of its own. */
void file_flow_close(struct file_flow *flow);

/* --- writing */

struct file_part {
    uint16_t number;
    uint8_t md5[FILE_MD5_SIZE];
};

/* Changes the attributes of an existing file. It appends the new ones to `out`. */
typedef void file_edit(void *context, struct slice attributes, struct buffer *out);

struct file_write;
/* Receives the attributes and the size of `parts[index]` while an upload is completed. After a
 * concurrent change, the calls begin again at 0. It may replace write->attributes, which are those
 * of the upload, and returns false to leave the upload open. */
typedef bool file_join(struct file_write *write, uint32_t index, struct slice attributes,
                       uint64_t size);

#define FILE_DIGEST_SIZE 384u

struct file_write {
    struct file_flow base;
    /* Parameters. */
    struct file_condition condition;
    struct slice attributes;      /* they may be set until file_write_end */
    uint64_t expected_size;       /* 0: unknown */
    uint8_t id[FILE_ID_SIZE];     /* from file_id_make */
    uint8_t upload[FILE_ID_SIZE]; /* of a multipart upload */
    uint16_t part;                /* not 0: the content is this part of `upload` */
    const struct file_part *parts;
    uint32_t part_count;
    file_join *join; /* may be NULL */
    file_edit *edit; /* NULL: file_update only stores `version`, if the file has no stored id */
    void *edit_context;
    bool touches;                /* file_update and file_revert set the modification time */
    struct file_past past;       /* what file_revert copies */
    struct file_version version; /* of the new value or tombstone; file_update requires it */
    /* Optional: further hashes of the content. The pure function `update` gets a copy of `state`,
     * which has at most FILE_DIGEST_SIZE bytes. See file_write_digest. */
    struct file_digest {
        void (*update)(void *state, struct slice bytes);
        void *state;
        size_t size;
    } digest;
    /* The flow has no op, and waits for file_write_feed, file_write_end or file_write_cancel. */
    bool wants_content;
    /* Outcome. */
    struct file_info info;
    bool is_created;
    /* Private. */
    enum { WRITE_CONTENT, WRITE_DELETE, WRITE_UPDATE, WRITE_COMPLETE, WRITE_REVERT } kind;
    _Alignas(8) uint8_t md5[96];
    size_t hashed; /* bytes of `chunk` */
    struct buffer chunk, meta, value, extents, upload_value;
    struct slice source; /* the extents that file_revert copies */
    /* For file_remove: the revisions that the key and its fence must have; 0: any, and absent. */
    uint64_t pinned, fenced;
    instant fence_read;
    uint32_t written, reserved; /* chunks that are stored, and that the record covers */
    uint32_t parts_read, restarts;
    uint64_t upload_revision;
    instant renewed;
    bool is_ended;
    uint64_t expires_ms; /* of the file that file_revert copies; 0: none */
};

/* file_write_start begins to store a file, or a part. The flow then wants content. */
void file_write_start(struct file_write *write);
/* file_write_feed takes content, and returns how many bytes it has taken. If that is less than all
 * of them, the flow has an op and no longer wants content. */
size_t file_write_feed(struct file_write *write, struct slice bytes);
/* Content is hashed a chunk at a time. file_write_digest hashes the rest of what has been taken. If
 * it returns true, that takes an op, after which the flow wants content again. */
bool file_write_digest(struct file_write *write);
/* file_write_md5 hashes that rest at once, and returns the MD5 of all content so far. */
void file_write_md5(struct file_write *write, uint8_t md5[FILE_MD5_SIZE]);
/* file_write_end commits the content, and file_write_cancel discards it. Both prepare an op. */
void file_write_end(struct file_write *write);
void file_write_cancel(struct file_write *write);
/* file_delete deletes a file. The outcome is FILE_MISSING if there was none, unless `version` has
 * an id: that writes a delete marker. */
void file_delete(struct file_write *write);
/* file_update replaces the attributes of a file through `edit`. */
void file_update(struct file_write *write);
/* file_revert writes the file as it was at `past` again, with its entity tag and its attributes.
 * It needs `id`, and copies every chunk. FILE_MISSING: there was no file, and nothing is changed.
 */
void file_revert(struct file_write *write);
void file_write_close(struct file_write *write);

/* --- multipart uploads */

/* file_upload_create begins the multipart upload `upload` of `path`, with `attributes`. */
void file_upload_create(struct file_write *write);
/* file_upload_check finds out whether `upload` is open and belongs to `path`, and sets
 * `attributes` to those of the upload. */
void file_upload_check(struct file_write *write);
/* file_upload_complete makes the file from `parts`, which are in ascending order. Their total size
 * must be `expected_size`, if that is known. It sets `attributes` to those of the file. */
void file_upload_complete(struct file_write *write);
/* file_upload_abort discards the upload and its parts. */
void file_upload_abort(struct file_write *write);

/* --- reading */

struct file_read;
/* Called when `info` and `attributes` are known and the conditions hold. It may narrow `first` and
 * `end`, and sets them equal to read nothing. */
typedef void file_select(struct file_read *read);

struct file_read {
    struct file_flow base;
    /* Parameters. */
    struct file_condition condition;
    struct file_past past;
    struct file_version version; /* with an id: the version to read */
    file_select *select;         /* NULL: the whole file */
    /* Outcome. The slices are valid until the next result, and `attributes` of a chunked file for
     * as long as the flow. */
    struct file_info info;
    struct slice attributes;
    uint64_t first, end; /* the bytes to read */
    struct slice output; /* the next of them, from the latest result */
    bool is_marker;      /* FILE_MISSING: `info` describes a delete marker */
    /* Private. */
    struct buffer manifest;
    struct slice extents; /* those that are not before `at` */
    uint64_t at, extent_start;
};

/* file_read_start reads the file's value, and then its chunks. */
void file_read_start(struct file_read *read);
/* file_read_part narrows a read to the part with this index, from 1, and returns whether the file
 * has it. A file that was not uploaded in parts is one part. Call it only before content is read.
 */
bool file_read_part(struct file_read *read, uint32_t index);
void file_read_close(struct file_read *read);

/* --- listing */

/* Receives a file, or a common prefix with NULL for `info`. */
typedef void file_visit(void *context, struct slice path, const struct file_info *info);
/* Receives an open multipart upload, or a part of one. */
typedef void file_upload_visit(void *context, struct slice path, const uint8_t id[FILE_ID_SIZE]);
typedef void file_part_visit(void *context, uint16_t number, const struct file_info *info);

struct file_list {
    struct file_flow base;
    /* Parameters. Paths that have `delimiter` after `prefix` are folded into a common prefix. */
    struct slice prefix, delimiter;
    struct slice after; /* a path or a common prefix; the listing begins after it */
    uint32_t limit;     /* of visits */
    uint64_t at;        /* of file_list_start, as in struct op */
    file_visit *visit;
    file_upload_visit *visit_upload;
    file_part_visit *visit_part;
    void *context;
    /* Outcome. */
    uint32_t count;
    bool is_truncated;
    struct slice last; /* the `after` for the next page */
    /* Private. */
    uint32_t page_size;
    uint8_t last_bytes[KEY_SIZE_MAX], position[KEY_SIZE_MAX];
};

/* file_list_start lists files in byte order. */
void file_list_start(struct file_list *list);
/* file_list_fold returns the common prefix into which a path is folded, or nothing. */
struct slice file_list_fold(const struct file_list *list, struct slice path);
/* file_list_uploads lists the open multipart uploads of a bucket, the oldest first. */
void file_list_uploads(struct file_list *list);
/* file_list_parts lists the parts of an upload whose numbers are above `after`. */
void file_list_parts(struct file_list *list, const uint8_t upload[FILE_ID_SIZE], uint16_t after);

/* --- versions. These flows need base.versioned_ms, which file_versioning_start finds out. */

/* The numbers are stored. */
enum file_versioning_state { VERSIONING_OFF, VERSIONING_ENABLED, VERSIONING_SUSPENDED };

struct file_versioning {
    struct file_flow base;
    /* Parameters. */
    enum file_versioning_state wanted; /* VERSIONING_OFF: the state is only read */
    bool is_exact;   /* it also recognizes VERSIONING_SUSPENDED in a bucket without history */
    bool wants_lock; /* with VERSIONING_ENABLED: it also enables Object Lock */
    bool may_erase;  /* the client may erase history that the operator has set up */
    /* Outcome, with base.versioned_ms and base.is_locked. */
    enum file_versioning_state state;
    uint64_t revision; /* of FILE_VERSIONING_KEY */
    bool has_history;
    bool is_protected; /* the client must not erase any version */
    /* Private. */
    bool is_forever, is_operators;
};

/* file_versioning_start reads or sets the state. Enabling turns the history on, unless it is. */
void file_versioning_start(struct file_versioning *versioning);
/* file_version_make returns the version of the next write or delete in that bucket. */
struct file_version file_version_make(const struct file_versioning *versioning, uint64_t wall_ms,
                                      struct prng *prng);
/* Returns when versioning began, from a value of FILE_VERSIONING_KEY and its modification time. */
uint64_t file_versioning_since(struct slice value, uint64_t modified_ms);
/* Stores that time in a value that has none, so that the value can be written again later. */
void file_versioning_pin(uint8_t *value, size_t size, uint64_t since_ms);

struct file_entry {
    struct file_info info;
    struct dot id; /* as in struct result_version */
    bool is_marker, is_current;
    bool is_shown;   /* it is a version */
    bool is_removed; /* it only waits to be erased */
};

/* Receives a version, or a common prefix with NULL for `entry`. */
typedef void file_version_visit(void *context, struct slice path, const struct file_entry *entry);

struct file_version_list {
    struct file_list list; /* it has the other parameters, and the outcome */
    /* Parameters. */
    const uint8_t *after_id; /* the listing begins after this version of `after`; may be NULL */
    file_version_visit *visit;
    /* Outcome. */
    struct file_version last; /* has no id after a common prefix */
    /* Private. */
    struct buffer keys, entries;
    size_t keys_at;
    bool is_last_page;
};

/* file_version_list_start lists versions by path, and the newest first. */
void file_version_list_start(struct file_version_list *versions);
void file_version_list_close(struct file_version_list *versions);

/* --- Object Lock (docs/internals/files.md#object-lock). The numbers are stored. */

enum file_retention_mode { RETENTION_NONE, RETENTION_GOVERNANCE, RETENTION_COMPLIANCE };
enum file_hold { HOLD_UNSET, HOLD_OFF, HOLD_ON };

struct file_retention {
    enum file_retention_mode mode;
    enum file_hold hold;
    uint64_t until_ms;
    bool is_relative; /* until_ms counts from the version's modification time */
};

#define FILE_RETENTION_SIZE 11u
/* file_retention_take returns no retention and no hold for bytes that file_retention_put has not
 * written. */
struct slice file_retention_put(uint8_t bytes[FILE_RETENTION_SIZE],
                                const struct file_retention *retention);
struct file_retention file_retention_take(struct slice bytes);

struct file_lock {
    struct file_flow base;
    /* Parameters. */
    struct file_version version; /* without an id: the current one */
    enum {
        LOCK_INSPECT,
        LOCK_SET_RETENTION,
        LOCK_SET_HOLD,
        LOCK_CONDEMN /* fails if the version is locked, and otherwise keeps it from being locked */
    } action;
    struct file_retention wanted;
    bool bypasses_governance;
    /* Outcome. */
    struct file_read read;       /* it has found the version */
    struct file_retention found; /* it is not relative */
    uint64_t revision;           /* of the key that holds a changed lock; 0: there is none */
    /* Private. */
    struct file_retention initial;
};

/* file_lock_start reads or changes the lock of a version. base.wall_ms must be confirmed. */
void file_lock_start(struct file_lock *lock);
void file_lock_close(struct file_lock *lock);

struct file_remove {
    struct file_write write; /* the caller sets its `base` and its `id` */
    /* Parameters. */
    uint8_t id[FILE_ID_SIZE];
    struct file_condition condition;
    bool only_tidies;  /* it only erases the entries that later ones have removed */
    uint64_t revision; /* not 0: FILE_PRECONDITION if the version has been written again since */
    struct file_lock lock; /* the caller sets only `bypasses_governance` */
    /* Outcome. */
    bool was_marker;
    /* Private. */
    struct buffer entries, doomed;
    flow_step *write_step;
    size_t left;      /* entries that may have to be erased */
    uint64_t damaged; /* the revision of a file that lacked a chunk */
    unsigned passes;
    bool is_fenced;
};

/* file_remove_start deletes a version, and succeeds if there is none. If it was the current one,
 * the next version becomes current. With Object Lock, base.wall_ms must be confirmed. */
void file_remove_start(struct file_remove *removal);
void file_remove_close(struct file_remove *removal);

/* --- purging */

struct file_purge {
    struct file_flow base;
    /* Outcome. */
    bool is_unchanged; /* there was nothing to remove */
    /* Private. */
    struct buffer versions, extents;
    uint64_t newest; /* the revision of the newest manifest that has been seen */
};

/* file_purge_start removes the chunks of all versions of `path`, and then that key with its history
 * (OP_PURGE). The key need not be a file. After a failure, a repeat continues it. */
void file_purge_start(struct file_purge *purge);
void file_purge_close(struct file_purge *purge);

/* --- the collector */

#define FILE_COLLECT_PAGE 64u /* parts of one listing */

struct file_collect {
    struct file_flow base;
    /* Parameter. If set, only this bucket's records are collected, however recent they are. */
    struct slice only_bucket;
    /* Outcome. */
    uint32_t found;   /* records that were due */
    uint64_t deleted; /* chunks */
    /* Private. */
    struct buffer due, record, kept;
    size_t due_at, extent_count;
    uint8_t after[FILE_KEY_SIZE], prefix[FILE_KEY_SIZE], id[FILE_ID_SIZE];
    size_t after_size;
    struct slice record_key;
    uint64_t etag;
    instant claimed;
    uint16_t parts[FILE_COLLECT_PAGE], part_count;
    bool is_last_page, has_history;
    enum { USE_NAMED, USE_NEVER, USE_ERASED } use; /* whether versions name the chunks */
    size_t erased; /* bytes of the record's list of versions that have been erased */
};

/* file_collect_start makes one pass over the records. A record that fails waits for the next. */
void file_collect_start(struct file_collect *collect);
void file_collect_close(struct file_collect *collect);

/* --- lifecycle rules (docs/internals/files.md#lifecycle-rules) */

/* A number that is 0 has no effect. */
struct file_rule {
    struct slice prefix, tags;       /* the second as in FILE_TAGS */
    uint64_t size_least, size_below; /* in bytes */
    uint64_t days, date_ms;          /* when the current version expires */
    uint64_t noncurrent_days;        /* after it was replaced, a version is deleted, */
    uint64_t kept_versions;          /* unless it is among this many newest noncurrent ones */
    uint64_t upload_days;            /* after it began, a multipart upload is aborted */
    bool removes_markers;            /* those that hide no version */
    bool may_erase;                  /* as in struct file_versioning */
};

/* file_rule_put appends a rule. FILE_LIFECYCLE_KEY has a document, a zero byte, and such rules. */
void file_rule_put(struct buffer *out, const struct file_rule *rule);

struct file_expire {
    struct file_flow base; /* its wall_ms must be confirmed */
    /* Parameter. */
    struct prng prng;
    /* Outcome. */
    uint64_t deleted; /* objects, versions and uploads */
    /* Private. */
    struct buffer buckets, setting, pending, entries;
    struct reader buckets_left, rules_left, pending_left;
    struct slice rules, prefix, after;
    uint8_t position[KEY_SIZE_MAX];
    uint64_t day, revision;         /* of the claim, and of the rules */
    size_t index, newer, remaining; /* an entry; the versions before it; those that still exist */
    bool is_last_page, has_failed, reads_history;
    struct file_versioning versioning;
    struct file_list uploads;
    struct file_read read;
    struct file_remove removal;
    struct file_flow *inner;
    bool (*then)(struct file_expire *expire);
};

/* file_expire_start applies the rules of each bucket, unless a peer has already done so today. */
void file_expire_start(struct file_expire *expire);
void file_expire_close(struct file_expire *expire);

/* --- buckets */

/* file_bucket_create makes the namespace `bucket` strong, with this mark, unless it is strong. */
void file_bucket_create(struct file_flow *flow, enum bucket_mark mark);

/* Decides by its keys whether a strong namespace without a mark is a bucket, and stores the mark.
 */
struct file_bucket_probe {
    struct file_flow base;
    enum file_bucket_rule {
        FILE_BUCKET_ALWAYS,
        FILE_BUCKET_IF_ANY, /* it is empty, or has a file or a setting of a bucket */
        FILE_BUCKET_IF_ALL  /* it has files, and no other keys */
    } rule;
    bool is_bucket; /* the outcome */
};

/* file_bucket_probe_start prepares the first op. */
void file_bucket_probe_start(struct file_bucket_probe *probe);

struct file_bucket_delete {
    struct file_collect collect; /* its `base` has the parameters and the outcome */
    /* Private. */
    flow_step *collect_step;
    unsigned passes, taken;
    struct buffer settings[FILE_BUCKET_SETTINGS];
};

/* A bucket without files is deleted by two flows. file_bucket_clear discards its uploads and its
 * settings, and file_bucket_delete then deletes the namespace. If the bucket stays after all,
 * file_bucket_restore starts a flow that writes the settings back; false: there are none. */
void file_bucket_clear(struct file_bucket_delete *deletion);
void file_bucket_delete(struct file_bucket_delete *deletion);
bool file_bucket_restore(struct file_bucket_delete *deletion);
void file_bucket_delete_close(struct file_bucket_delete *deletion);

#endif
