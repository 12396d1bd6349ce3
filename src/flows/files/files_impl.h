/* files_impl.h: the stored formats, and the ops that the flows of this module have in common. */
#ifndef GOSSAMER_FILES_IMPL_H
#define GOSSAMER_FILES_IMPL_H

#include "edit.h"
#include "ensure.h"
#include "files.h"
#include "txn.h"

#define RECORD_PREFIX "r/" /* then the bucket, "/", the kind and the id in hex */
#define LOCK_PREFIX                                                                                \
    FILE_RESERVED "lock/" /* then the hash of the path and the version id, in hex                  \
                           */
#define FILE_ANY_TIME                                                                              \
    1u                 /* with is_raw, a listing then includes the tombstones that history keeps */
#define RETRIES_MAX 4u /* attempts of an op that may be repeated */
#define FENCE_MS 86400000u /* the TTL of a fence */

enum record_kind {
    RECORD_UPLOAD = 'u',    /* an extent that a request is writing */
    RECORD_GARBAGE = 'g',   /* extents whose chunks are to be deleted */
    RECORD_MULTIPART = 'm', /* an open multipart upload, with the attributes of its file */
    RECORD_CLOSED = 'c',    /* a closed one; it lists the parts that its file uses */
    RECORD_ERASED = 'e',    /* the extents of a deleted version; its attributes list versions */
};
/* The attributes of an upload record or a garbage record whose chunks no file has ever had. */
#define RECORD_UNUSED "u"
/* Those of a garbage record that precedes the delete of its file, which may take effect late. */
#define RECORD_PENDING "p"

struct extent {
    uint8_t id[FILE_ID_SIZE];
    uint64_t size;
    uint32_t chunk_size;
};
#define EXTENT_SIZE (FILE_ID_SIZE + 12u)

/* The value of a chunked file, of a part or of a record. Only a record has a path. A file that was
 * uploaded in parts has the id of that upload in its place. */
struct manifest {
    struct slice path, attributes, extents;
};

/* --- file_format.c */
void extent_put(uint8_t bytes[EXTENT_SIZE], const struct extent *extent);
struct extent extent_at(struct slice extents, size_t index);
bool extents_have(struct slice extents, const uint8_t id[FILE_ID_SIZE]);
/* extents_last_key returns the key of the last chunk of the extents with which a buffer ends.
 * extents_drop_last removes that chunk, and returns whether its extent is gone. */
struct slice extents_last_key(uint8_t *buffer, const struct buffer *extents);
bool extents_drop_last(struct buffer *extents);
/* manifest_encode replaces the contents of `out`, and returns them. */
struct slice manifest_encode(struct buffer *out, const struct manifest *manifest);
bool manifest_decode(struct slice bytes, struct manifest *manifest);
/* file_meta_encode does the same for the metadata of a file's value. */
struct slice file_meta_encode(struct buffer *out, const struct file_info *info,
                              struct slice attributes);
/* file_is_inlined returns whether the metadata of a value has space for these attributes. */
bool file_is_inlined(struct slice attributes);
/* file_info_decode describes a value, and returns the attributes that are in its metadata. */
struct slice file_info_decode(const struct result_value *value, struct file_info *info);
/* file_decode describes the file in the result of a read. `content` has no extents unless the file
 * is chunked. */
enum file_outcome file_decode(const struct result *result, struct file_info *info,
                              struct manifest *content);
/* These write a key into a buffer of FILE_KEY_SIZE bytes. With NULL for `id` or 0 for `number`,
 * they return the prefix of all such keys. */
struct slice marker_key(uint8_t *buffer, const uint8_t id[FILE_ID_SIZE]);
struct slice chunk_key(uint8_t *buffer, const uint8_t id[FILE_ID_SIZE], uint64_t index);
struct slice record_key(uint8_t *buffer, struct slice bucket, enum record_kind kind,
                        const uint8_t id[FILE_ID_SIZE]);
struct slice part_key(uint8_t *buffer, const uint8_t upload[FILE_ID_SIZE], uint16_t number);
/* fence_key returns the key of FILES_NAMESPACE that changes when a version of the file is erased.
 * With an id, it returns the key which shows that this version is being deleted. lock_key returns
 * the key of the bucket that holds the version's changed lock. */
struct slice fence_key(uint8_t *buffer, const struct file_flow *flow, const uint8_t *id);
struct slice lock_key(uint8_t *buffer, const struct file_flow *flow,
                      const uint8_t id[FILE_ID_SIZE]);
/* file_attribute returns the first attribute with a tag, or nothing. */
struct slice file_attribute(struct slice attributes, enum file_attribute wanted);
/* record_key_decode and part_key_decode are their inverses; a malformed part has the number 0. */
bool record_key_decode(struct slice key, struct slice *bucket, enum record_kind *kind,
                       uint8_t id[FILE_ID_SIZE]);
uint16_t part_key_decode(struct slice key);

/* --- file_op.c. The functions that prepare an op return true, so that a step can end with them. */
/* file_flow_begin completes the configuration. It may be called again. */
void file_flow_begin(struct file_flow *flow);
/* file_op prepares an op with a quorum, whose result goes to `step`. */
bool file_op(struct file_flow *flow, flow_step *step, enum op_kind kind, struct slice ns,
             struct slice key);
/* file_get prepares a read of the flow's file. */
bool file_get(struct file_flow *flow, flow_step *step, const struct file_past *past);
/* file_record_put prepares a write of a record, which must not get a default TTL. */
bool file_record_put(struct file_flow *flow, flow_step *step, struct slice key,
                     const struct manifest *record);
/* file_marker_put prepares the write of the marker of an upload. */
bool file_marker_put(struct file_flow *flow, flow_step *step, const uint8_t id[FILE_ID_SIZE]);
/* file_finish and file_fail set the outcome and return false. */
bool file_finish(struct file_flow *flow, enum file_outcome outcome);
bool file_fail(struct file_flow *flow, const struct result *result);
/* file_fail_with fails as if an op had returned `status` without writing anything. */
bool file_fail_with(struct file_flow *flow, enum status status);
/* file_retries returns whether to send flow->op again after this result. */
bool file_retries(struct file_flow *flow, const struct result *result);
/* file_is_absent returns whether a read has succeeded and found no value. */
bool file_is_absent(const struct result *result);
/* file_inherit gives a nested flow the parameters of `outer`. file_delegate passes it a result, or
 * NULL after its start. If it has another op, that becomes the op of `outer`, for `step`. */
void file_inherit(struct file_flow *inner, const struct file_flow *outer);
bool file_delegate(struct file_flow *outer, struct file_flow *inner, const struct result *result,
                   flow_step *step);
static inline uint64_t file_now_ms(const struct file_flow *flow)
{
    return flow->wall_ms + flow->flow.elapsed / 1000;
}
/* file_keep replaces the contents of a buffer. */
struct slice file_keep(struct buffer *buffer, struct slice bytes);

/* One key of a transaction. */
struct change {
    struct slice ns, key;
    enum { IF_ANY, IF_ABSENT, IF_PRESENT, IF_REVISION } condition;
    uint64_t revision;
    /* DO_DELETE with `meta` always writes a tombstone. DO_TOUCH gives the key a new revision. */
    enum { DO_SET, DO_DELETE, DO_TOUCH, DO_NOTHING } action;
    struct slice meta, value;
    bool may_expire;     /* it gets the TTL of its namespace */
    uint64_t expires_ms; /* otherwise its expiry; 0: none */
};
/* file_txn prepares a transaction. */
bool file_txn(struct file_flow *flow, flow_step *step, const struct change *changes, size_t count);
/* file_record_close prepares the transaction that replaces the record `key` of an upload by one for
 * the collector. With a revision other than 0, the record must be unchanged. */
bool file_record_close(struct file_flow *flow, flow_step *step, struct slice key, uint64_t revision,
                       struct slice value);

static inline struct slice files_ns(void)
{
    return slice_text(FILES_NAMESPACE);
}

/* --- file_write.c */
/* file_write_begin initializes the private fields. */
void file_write_begin(struct file_write *write);
/* file_write_fail fails before the commit, so the file is unchanged whatever became of the op. */
bool file_write_fail(struct file_write *write, const struct result *result);
/* file_write_abandon ends a write that has failed: it hands any chunks to the collector. */
bool file_write_abandon(struct file_write *write);

/* --- file_commit.c */
/* file_commit makes the flow's change to its file or part, if the conditions hold. The content is
 * write->extents if write->info.is_chunked, and otherwise write->chunk. */
bool file_commit(struct file_write *write);

/* --- file_list.c */
/* file_list_keep copies a key. file_list_skip returns the last possible key with a prefix. */
struct slice file_list_keep(uint8_t buffer[KEY_SIZE_MAX], struct slice key);
struct slice file_list_skip(struct file_list *list, struct slice prefix);
/* file_list_admits counts one more visit, or returns false if the listing is full. */
bool file_list_admits(struct file_list *list);

/* --- file_history.c. A buffer of entries holds an array of struct file_entry, newest first. */
/* file_version_resolve gives a value without a stored id the null id, or one from its revision. */
void file_version_resolve(struct file_info *info, uint64_t versioned_ms);
/* file_entry_of describes a value. One that cannot be a version gets `is_void`. */
struct file_entry file_entry_of(const struct file_flow *flow, const struct result_value *value);
/* file_history_read prepares the first OP_VERSIONS of the flow's file. file_history_take adds a
 * successful result. Like file_history_continues, it returns whether it has prepared another op. */
bool file_history_read(struct file_flow *flow, flow_step *step, struct buffer *entries);
bool file_history_take(struct file_flow *flow, const struct result *result, struct buffer *entries);
bool file_history_continues(struct file_flow *flow, const struct result *result);
/* file_history_find returns the index of a version, of the first for NULL, or else the count. */
size_t file_history_find(const struct buffer *entries, const uint8_t *id);

static inline struct file_entry *file_entries(const struct buffer *entries)
{
    return (struct file_entry *)(void *)entries->data;
}

static inline size_t file_entry_count(const struct buffer *entries)
{
    return entries->size / sizeof(struct file_entry);
}

/* --- file_rule.c */

/* Something that a rule may delete. */
struct file_subject {
    enum { SUBJECT_CURRENT, SUBJECT_NONCURRENT, SUBJECT_LONE_MARKER, SUBJECT_UPLOAD } kind;
    uint64_t since_ms, size;
    uint64_t newer;           /* noncurrent versions that follow it */
    const struct slice *tags; /* NULL: they are not known, and count as matching */
};
/* file_rule_take reads the next rule, and returns false at the end. */
bool file_rule_take(struct reader *rules, struct file_rule *rule);
/* file_rules_expire returns whether a rule deletes something at the flow's path by now. */
bool file_rules_expire(struct slice rules, const struct file_flow *flow,
                       const struct file_subject *subject);

/* --- file_read.c */
/* file_read_metadata starts a nested read of the file of `outer`, without its content. */
void file_read_metadata(struct file_read *read, const struct file_flow *outer,
                        const struct file_version *version);

/* --- file_upload.c */
/* file_upload_collect reads the upload and its parts, and then commits. */
bool file_upload_collect(struct file_write *write);

/* --- file_digest.c */

void file_digest_begin(struct file_write *write);
/* Hashes the rest of write->chunk. If it returns true, that takes an op, whose result goes to
 * `step` and from there to file_digest_take. That returns false if the op has failed. */
bool file_digest_chunk(struct file_write *write, flow_step *step);
bool file_digest_take(struct file_write *write, const struct result *result);

#endif
