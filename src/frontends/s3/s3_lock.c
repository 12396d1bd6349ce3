/* s3_lock.c: Object Lock: the bucket's default, and the retention and legal hold of a version. */
#include "s3_impl.h"

#define DAY_MS UINT64_C(86400000)
#define YEARS_MAX 100u

static const char *const MODES[] = {"", "GOVERNANCE", "COMPLIANCE"}, *const HOLDS[] = {"", "OFF",
                                                                                       "ON"};

/* Returns the index of a word among three, or 0. */
static unsigned lock_word(const char *const words[3], struct slice text)
{
    return s3_is(text, words[1]) ? 1 : s3_is(text, words[2]) ? 2 : 0;
}

static bool lock_is_enabled(struct s3_request *request)
{
    return s3_is_locked(request) ||
           s3_fail(request, S3_InvalidRequest, "the bucket does not have Object Lock");
}

static bool lock_needs_privilege(struct s3_request *request)
{
    return s3_fail(request, S3_AccessDenied,
                   "this needs an access key from `gossamer s3 key add NAME --privileged`");
}

/* Reads a mode and a date, which must both be given or both be empty. */
static bool lock_read_retention(struct s3_request *request, struct slice mode, struct slice date,
                                enum s3_error malformed)
{
    struct file_retention *wanted = &request->lock.wanted;

    wanted->mode = (enum file_retention_mode)lock_word(MODES, mode);
    if (mode.size + date.size == 0)
        return true;
    if (wanted->mode == RETENTION_NONE || !date_read_rfc3339(date, &wanted->until_ms))
        return s3_fail(
            request, malformed,
            "a retention needs the mode GOVERNANCE or COMPLIANCE, and a date in ISO 8601");
    return wanted->until_ms > request->edge->wall_ms ||
           s3_fail(request, S3_InvalidArgument, "a retention must end in the future");
}

/* --- writing an object */

static bool lock_default_read(struct s3_request *request)
{
    struct slice compiled = s3_slice(&request->setting);
    enum file_hold hold = request->lock.wanted.hold;

    (void)s3_split(&compiled, 0);
    request->lock.wanted = file_retention_take(compiled);
    request->lock.wanted.hold = hold;
    return s3_acl_admit(request);
}

bool s3_lock_admit(struct s3_request *request)
{
    const struct s3_pairs *headers = &request->headers;
    struct slice mode = s3_get(headers, "x-amz-object-lock-mode");
    struct slice date = s3_get(headers, "x-amz-object-lock-retain-until-date");
    struct slice hold = s3_get(headers, "x-amz-object-lock-legal-hold");
    const struct s3_operation *operation = request->operation;

    if (operation->flags & S3_CREATES && mode.size + date.size + hold.size > 0 &&
        !lock_is_enabled(request))
        return false;
    if (!s3_is_locked(request) || !(operation->flags & S3_WRITES) ||
        (operation->target == TARGET_BUCKET && request->method != EDGE_POST))
        return s3_acl_admit(request);
    if (request->versioning.state != VERSIONING_ENABLED)
        return s3_fail(request, S3_InvalidBucketState, "Object Lock needs versioning; enable it");
    request->lock.wanted.hold = (enum file_hold)lock_word(HOLDS, hold);
    if (!s3_knows_time(request) || !lock_read_retention(request, mode, date, S3_InvalidArgument))
        return false;
    return operation->flags & S3_CREATES && mode.size == 0
               ? s3_setting_read(request, FILE_RETENTION_KEY, lock_default_read)
               : s3_acl_admit(request);
}

/* --- the lock of a version */

static bool lock_run(struct s3_request *request, s3_stage *then)
{
    s3_prepare(request, &request->lock.base);
    request->lock.version = request->version;
    request->lock.bypasses_governance = s3_bypasses_governance(request);
    file_lock_start(&request->lock);
    return s3_run(request, &request->lock.base.flow, then);
}

static struct slice lock_date(const struct file_retention *retention, char text[24])
{
    date_rfc3339(retention->until_ms, text);
    return slice_of(text, 24);
}

/* The read that follows is of the same version, and reports any error but a failure. */
static bool lock_described(struct s3_request *request)
{
    const struct file_lock *lock = &request->lock;
    char date[24];

    if (lock->base.outcome == FILE_FAILED)
        return s3_succeeded(request, &lock->base);
    if (lock->base.outcome == FILE_OK)
        request->version = lock->read.info.version;
    if (lock->found.mode != RETENTION_NONE) {
        s3_put_header(request, "x-amz-object-lock-mode: ", slice_text(MODES[lock->found.mode]));
        s3_put_header(request,
                      "x-amz-object-lock-retain-until-date: ", lock_date(&lock->found, date));
    }
    if (lock->found.hold != HOLD_UNSET)
        s3_put_header(request,
                      "x-amz-object-lock-legal-hold: ", slice_text(HOLDS[lock->found.hold]));
    return request->after_open(request);
}

bool s3_lock_describe(struct s3_request *request, s3_stage *then)
{
    request->after_open = then;
    return s3_is_locked(request) && !request->signature.is_absent
               ? lock_run(request, lock_described)
               : then(request);
}

static bool lock_done(struct s3_request *request)
{
    const struct file_retention *found = &request->lock.found;
    bool is_hold = s3_find(&request->params, "legal-hold") != NULL;
    struct buffer *out = &request->response;
    char date[24];

    if (request->lock.read.is_marker && request->version.has_id)
        return s3_fail(request, S3_MethodNotAllowed, "this version is a delete marker");
    if (!s3_succeeded(request, &request->lock.base) || request->method == EDGE_PUT)
        return false;
    if (is_hold ? found->hold == HOLD_UNSET : found->mode == RETENTION_NONE)
        return s3_fail(request, S3_NoSuchObjectLockConfiguration, "the version has no such lock");
    s3_xml_begin(out, is_hold ? "LegalHold" : "Retention");
    if (is_hold) {
        s3_xml_put(out, "Status", slice_text(HOLDS[found->hold]));
    } else {
        s3_xml_put(out, "Mode", slice_text(MODES[found->mode]));
        s3_xml_put(out, "RetainUntilDate", lock_date(found, date));
    }
    s3_put(out, is_hold ? "</LegalHold>" : "</Retention>");
    return false;
}

bool s3_get_lock(struct s3_request *request)
{
    return lock_is_enabled(request) && lock_run(request, lock_done);
}

/* A version that is not the current one is in no backup, and needs no stored id. */
static bool lock_id_stored(struct s3_request *request)
{
    enum file_outcome outcome = request->write.base.outcome;

    return (outcome == FILE_PRECONDITION || outcome == FILE_MISSING ||
            s3_succeeded(request, &request->write.base)) &&
           lock_run(request, lock_done);
}

/* A lock belongs to a version id. An object that was written without one derives it from its
 * revision, which a restore changes. Such an id begins with zeros, and is stored first. */
static bool lock_version_found(struct s3_request *request)
{
    const struct file_read *read = &request->download.read;

    if (read->base.outcome == FILE_FAILED)
        return s3_succeeded(request, &read->base);
    if (read->base.outcome != FILE_OK || bytes_load_u64(read->info.version.id) != 0)
        return lock_run(request, lock_done);
    s3_prepare(request, &request->write.base);
    request->write.version = request->version.has_id ? request->version : read->info.version;
    request->write.condition = (struct file_condition){.revision = read->info.revision};
    file_update(&request->write);
    return s3_run(request, &request->write.base.flow, lock_id_stored);
}

bool s3_put_retention(struct s3_request *request)
{
    request->lock.action = LOCK_SET_RETENTION;
    return lock_is_enabled(request) && s3_xml_read(request, "Retention") &&
           s3_xml_has_only(request, request->xml, "Mode RetainUntilDate") &&
           s3_knows_time(request) &&
           lock_read_retention(request, s3_xml_word(request->xml, "Mode"),
                               s3_xml_word(request->xml, "RetainUntilDate"), S3_MalformedXML) &&
           s3_read_metadata(request, lock_version_found);
}

bool s3_put_hold(struct s3_request *request)
{
    struct file_lock *lock = &request->lock;

    if (!lock_is_enabled(request) || !s3_xml_read(request, "LegalHold"))
        return false;
    lock->action = LOCK_SET_HOLD;
    lock->wanted.hold = (enum file_hold)lock_word(HOLDS, s3_xml_word(request->xml, "Status"));
    if (lock->wanted.hold == HOLD_UNSET)
        return s3_fail(request, S3_MalformedXML, "the Status must be ON or OFF");
    if (lock->wanted.hold == HOLD_OFF && !request->access.is_privileged)
        return lock_needs_privilege(request);
    return s3_read_metadata(request, lock_version_found);
}

/* --- the bucket */

static bool lock_enabled(struct s3_request *request)
{
    request->versioning.base.is_locked = true;
    return s3_succeeded(request, &request->versioning.base) && request->after_open(request);
}

/* The lock makes the history unlimited for good, so the bucket must be the client's own. */
static bool lock_versioning_read(struct s3_request *request)
{
    struct file_versioning *versioning = &request->versioning;

    if (!s3_succeeded(request, &versioning->base))
        return false;
    if (versioning->base.is_locked)
        return request->after_open(request);
    if (edge_bucket_serves_clients(request->edge, request->bucket))
        return s3_fail(request, S3_AccessDenied,
                       "this namespace belongs to the clients of another API");
    if (versioning->is_protected || app_s3_token(request->signature.key_id) != 0)
        return lock_needs_privilege(request);
    versioning->wanted = VERSIONING_ENABLED;
    versioning->wants_lock = true;
    return s3_versioning_run(request, request->bucket, lock_enabled);
}

bool s3_lock_enable(struct s3_request *request, s3_stage *then)
{
    request->after_open = then;
    return s3_versioning_run(request, request->bucket, lock_versioning_read);
}

bool s3_default_accept(struct s3_request *request)
{
    const json_t *rule = s3_xml_element(request->xml, "Rule");
    const json_t *period = s3_xml_element(rule, "DefaultRetention");
    struct slice days = s3_xml_word(period, "Days"), years = s3_xml_word(period, "Years");
    struct file_retention retention = {
        .mode = (enum file_retention_mode)lock_word(MODES, s3_xml_word(period, "Mode")),
        .is_relative = true};
    uint8_t bytes[FILE_RETENTION_SIZE];
    uint64_t count;

    if (!s3_is(s3_xml_word(request->xml, "ObjectLockEnabled"), "Enabled") ||
        (period && (retention.mode == RETENTION_NONE || (days.size > 0) == (years.size > 0))))
        return s3_fail(request, S3_MalformedXML,
                       "ObjectLockEnabled must be Enabled, and a default needs a Mode and either "
                       "Days or Years");
    if (period && (!text_decimal(days.size > 0 ? days : years, &count) || count < 1 ||
                   count > (days.size > 0 ? 365 * YEARS_MAX : YEARS_MAX)))
        return s3_fail(request, S3_InvalidRetentionPeriod, "the period must be 1 day to 100 years");
    request->attributes.size = 0;
    if (period) {
        retention.until_ms = DAY_MS * (days.size > 0 ? count : 365 * count + (count + 3) / 4);
        s3_add(&request->attributes, file_retention_put(bytes, &retention));
    }
    return s3_xml_has_only(request, request->xml, "ObjectLockEnabled Rule") &&
           s3_xml_has_only(request, rule, "DefaultRetention") &&
           s3_xml_has_only(request, period, "Mode Days Years");
}

static bool lock_default_compare(struct s3_request *request)
{
    struct slice compiled = s3_slice(&request->setting);
    struct file_retention wanted = file_retention_take(s3_slice(&request->attributes)), before;

    (void)s3_split(&compiled, 0);
    before = file_retention_take(compiled);
    return wanted.mode < before.mode || wanted.until_ms < before.until_ms
               ? lock_needs_privilege(request)
               : s3_put_setting(request);
}

bool s3_put_default(struct s3_request *request)
{
    if (!s3_xml_read(request, "ObjectLockConfiguration") || !s3_default_accept(request))
        return false;
    if (request->versioning.state != VERSIONING_ENABLED)
        return s3_fail(request, S3_InvalidBucketState, "Object Lock needs versioning; enable it");
    if (request->access.is_privileged)
        return s3_lock_enable(request, s3_put_setting);
    /* The lock would freeze any data of other APIs in this namespace for good. */
    return s3_is_locked(request)
               ? s3_setting_read(request, FILE_RETENTION_KEY, lock_default_compare)
               : lock_needs_privilege(request);
}

static bool lock_default_shown(struct s3_request *request)
{
    struct slice value = s3_slice(&request->setting);

    s3_add(&request->response, s3_split(&value, 0));
    if (request->setting.size > 0)
        return false;
    s3_xml_begin(&request->response, "ObjectLockConfiguration");
    s3_put(&request->response,
           "<ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>");
    return false;
}

bool s3_get_default(struct s3_request *request)
{
    return s3_is_locked(request) ? s3_setting_read(request, FILE_RETENTION_KEY, lock_default_shown)
                                 : s3_fail(request, S3_ObjectLockConfigurationNotFoundError,
                                           "the bucket does not have Object Lock");
}
