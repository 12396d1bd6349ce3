/* cli_import.c: stores many records through many peers at once, and reads every one of them back
 * from a peer that did not write it. One thread, libcurl's multi interface: a transfer is a request
 * in flight with its connection; record i goes through peer i mod n and is verified from the next.
 * What fails for want of a quorum is tried again through the next peer. Where none takes a
 * connection any more the import ends.
 *
 * Without --replace, a write is conditional. A key that exists is read and compared, so that a
 * retry or a second run succeeds if the key already has its record. */
#include "cli_import.h"

#include <stdlib.h>

#include "date.h"

#define IMPORT_TRANSFERS_MAX 256
#define IMPORT_TRIES 8
#define FAILURE_MAX 700            /* bytes of a message */
#define SAID_MAX 2048              /* bytes of an answer that are kept */
#define IMPORT_FILE_MAX (1u << 30) /* bytes; no reason but a bound */

struct import_transfer {
    CURL *curl;
    struct curl_slist *fields; /* of the request */
    uint32_t record;
    unsigned tries;
    bool is_busy, is_heard; /* heard: a peer took one of the tries */
    bool is_reading;        /* the key is compared with the record */
    bool is_equal;          /* verify: what came so far is what was written */
    size_t at;              /* verify: bytes compared */
    char said[SAID_MAX];    /* storing: the answer, of which a refusal is told */
    size_t said_size;
    struct buffer found;       /* the whole reply for a hash */
    bool may_be_stored;        /* a failed attempt may have written the record */
    long failure_status;       /* the HTTP status in `failure`, or 0 if no peer has responded */
    char failure[FAILURE_MAX]; /* the failed attempt that best explains why the record failed */
};

struct import {
    const struct cli *cli;
    struct cli_peer peers[CLI_ADDRESSES_MAX];
    unsigned peer_count;
    struct cli_source source;
    struct import_transfer transfers[IMPORT_TRANSFERS_MAX];
    unsigned transfer_count;
    CURLM *multi;
    const char *ns;
    bool is_verify; /* the second pass */
    bool is_alone;  /* no peer takes a connection any more */
    uint32_t next;  /* first record no transfer has taken */
    uint32_t done, failed;
    uint32_t kept;     /* failed records whose key has another value */
    uint32_t existing; /* stored records whose key already had a value */
    uint32_t repeated; /* the same, but that value may be from an earlier attempt */
    uint64_t bytes;
    char first_failure[FAILURE_MAX];
    bool is_refused; /* that failure was 401 or 403 */
};

static size_t import_hear(char *data, size_t one, size_t size, void *context)
{
    struct import_transfer *transfer = context;
    size_t room = sizeof(transfer->said) - transfer->said_size, kept = size < room ? size : room;

    (void)one;
    memcpy(transfer->said + transfer->said_size, data, kept);
    transfer->said_size += kept;
    return size;
}

static size_t import_gather(char *data, size_t one, size_t size, void *context)
{
    struct import_transfer *transfer = context;

    return buffer_append(&transfer->found, data, size) ? import_hear(data, one, size, context) : 0;
}

/* Compares what comes with what was written, so that no value is kept twice. */
static size_t import_compare(char *data, size_t one, size_t size, void *context)
{
    struct import_transfer *transfer = context;
    const struct cli_record *record;

    (void)one;
    curl_easy_getinfo(transfer->curl, CURLINFO_PRIVATE, &record);
    if (transfer->at + size > record->value.size ||
        memcmp(record->value.data + transfer->at, data, size) != 0)
        transfer->is_equal = false;
    transfer->at += size;
    return size;
}

static const struct cli_peer *import_peer(const struct import *import,
                                          const struct import_transfer *transfer)
{
    return &import->peers[(transfer->record + transfer->tries + import->is_verify) %
                          import->peer_count];
}

static struct curl_slist *import_field(struct curl_slist *fields, const char *name,
                                       const char *value)
{
    char line[4400];

    snprintf(line, sizeof(line), "%s%s%s", name, value[0] ? ": " : ";", value); /* curl's syntax */
    return curl_slist_append(fields, line);
}

static struct curl_slist *import_fields(const struct cli *cli, const struct cli_record *written)
{
    json_auto_t *headers =
        written && !cli_hash_is_kept(cli, written) ? cli_record_headers(written) : NULL;
    struct curl_slist *fields = curl_slist_append(NULL, "Expect:");
    char bearer[4200];
    const char *name;
    json_t *value;

    fields = curl_slist_append(fields, "Content-Type:"); /* instead of curl's default */
    json_object_foreach (headers, name, value)
        fields = import_field(fields, name, json_string_value(value));
    if (written && !cli->options[OPTION_REPLACE])
        fields = import_field(fields, "If-None-Match", "*");
    snprintf(bearer, sizeof(bearer), "Bearer %s", cli->token ? cli->token : "");
    return cli->token ? import_field(fields, "Authorization", bearer) : fields;
}

static void import_set_hash(struct import_transfer *transfer, const struct cli_record *record)
{
    char *body = cli_hash_body(record, transfer->is_reading);

    buffer_close(&transfer->found);
    buffer_init(&transfer->found, IMPORT_FILE_MAX);
    curl_easy_setopt(transfer->curl, CURLOPT_CUSTOMREQUEST, "POST");
    curl_easy_setopt(transfer->curl, CURLOPT_WRITEFUNCTION, import_gather);
    curl_easy_setopt(transfer->curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)-1);
    curl_easy_setopt(transfer->curl, CURLOPT_COPYPOSTFIELDS, body ? body : "");
    free(body);
}

static void import_send(struct import *import, struct import_transfer *transfer)
{
    const struct cli_peer *peer = import_peer(import, transfer);
    const struct cli_record *record = &import->source.records.items[transfer->record];
    bool is_hash = cli_hash_is_kept(import->cli, record);
    bool has_expiry = !is_hash && !transfer->is_reading && record->expires.size > 0;
    char url[CLI_URL_MAX], patience[CLI_PATIENCE_MAX];
    CURL *curl = transfer->curl;

    snprintf(url, sizeof(url), "%s", peer->base);
    cli_url_add(url, is_hash ? "/v1/redis/" : "/v1/kv/", slice_text(import->ns));
    cli_url_add_path(url, "/", record->key);
    if (has_expiry)
        cli_url_add(url, "?expires=", record->expires);
    cli_url_append(url, cli_patience(import->cli, has_expiry ? '&' : '?', patience));
    transfer->at = transfer->said_size = 0;
    transfer->is_equal = transfer->is_busy = true;
    curl_slist_free_all(transfer->fields);
    transfer->fields = import_fields(import->cli, transfer->is_reading ? NULL : record);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_PRIVATE, record);
    curl_easy_setopt(curl, CURLOPT_UNIX_SOCKET_PATH, peer->socket[0] ? peer->socket : NULL);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, transfer->fields);
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, transfer->is_reading ? "GET" : "PUT");
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION,
                     transfer->is_reading ? import_compare : import_hear);
    if (is_hash) {
        import_set_hash(transfer, record);
    } else if (transfer->is_reading) {
        curl_easy_setopt(curl, CURLOPT_HTTPGET, 1L);
    } else {
        curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)record->value.size);
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, record->value.data);
    }
    curl_multi_add_handle(import->multi, curl);
}

/* Returns whether a read has found the record's value and expiry, or nothing after that time. */
static bool import_has_found(const struct import_transfer *transfer,
                             const struct cli_record *record, long status)
{
    uint64_t wanted_ms = 0, found_ms = 0;
    struct curl_header *header;

    if (date_read_rfc3339(record->expires, &wanted_ms) &&
        curl_easy_header(transfer->curl, "Gossamer-Expires", 0, CURLH_HEADER, -1, &header) ==
            CURLHE_OK)
        (void)date_read_rfc3339(slice_text(header->value), &found_ms);
    if (status == 404)
        return wanted_ms > 0 && wanted_ms <= cli_cluster_ms();
    return status == 200 && transfer->is_equal && transfer->at == record->value.size &&
           found_ms == wanted_ms;
}

/* Describes the attempt that has just failed. A response of a peer, such as a missing quorum,
 * explains more than a later failure to reach another peer, and is kept. */
static void import_describe(const struct import *import, struct import_transfer *transfer,
                            long status, const char *why)
{
    const struct cli_record *record = &import->source.records.items[transfer->record];
    json_auto_t *problem = NULL;
    const char *detail;

    if (status == 0 && transfer->failure_status != 0)
        return;
    transfer->failure_status = status;
    problem = json_loadb(transfer->said, transfer->said_size, 0, NULL);
    detail = cli_string(problem, "detail");
    snprintf(transfer->failure, sizeof(transfer->failure), "%s/%.*s at %s: %s (%ld)%s%s",
             import->ns, (int)(record->key.size < 100 ? record->key.size : 100),
             (const char *)record->key.data, import_peer(import, transfer)->base, why, status,
             detail ? ": " : "", detail ? detail : "");
}

static void import_fail(struct import *import, const struct import_transfer *transfer)
{
    if (import->failed++ > 0)
        return;
    import->is_refused = transfer->failure_status == 401 || transfer->failure_status == 403;
    memcpy(import->first_failure, transfer->failure, sizeof(import->first_failure));
}

/* Frees the transfer, or sends the same again through the next peer. */
static void import_ended(struct import *import, struct import_transfer *transfer, CURLcode outcome)
{
    const struct cli_record *record = &import->source.records.items[transfer->record];
    bool is_hash = cli_hash_is_kept(import->cli, record), is_good;
    long status = 0;

    curl_easy_getinfo(transfer->curl, CURLINFO_RESPONSE_CODE, &status);
    curl_multi_remove_handle(import->multi, transfer->curl);
    transfer->is_busy = false;
    transfer->is_heard |= outcome != CURLE_COULDNT_CONNECT &&
                          outcome != CURLE_COULDNT_RESOLVE_HOST &&
                          outcome != CURLE_OPERATION_TIMEDOUT;
    is_good = outcome == CURLE_OK && status >= 200 && status < 300;
    if (outcome == CURLE_OK && status == 412 && !transfer->is_reading) {
        transfer->is_reading = true;
        import_send(import, transfer);
        return;
    }
    if (transfer->is_reading && outcome == CURLE_OK && status != 429 && status < 500) {
        is_good = is_hash ? cli_hash_is_found(record, buffer_slice(&transfer->found))
                          : import_has_found(transfer, record, status);
        import->existing += is_good && !transfer->may_be_stored;
        import->kept += !is_good && !import->is_verify;
        if (!is_good) {
            import_describe(import, transfer, status,
                            status < 300 ? "the value differs" : "cannot compare the value");
            import_fail(import, transfer);
        }
        import->bytes += is_good ? record->value.size : 0;
        import->done++;
        return;
    }
    if (!is_good) {
        import_describe(import, transfer, status,
                        outcome == CURLE_OK ? "refused" : curl_easy_strerror(outcome));
        transfer->may_be_stored |= outcome != CURLE_COULDNT_CONNECT &&
                                   outcome != CURLE_COULDNT_RESOLVE_HOST && status != 429;
    }
    if (!is_good && (outcome != CURLE_OK || status == 429 || status >= 500) &&
        ++transfer->tries < IMPORT_TRIES) {
        import_send(import, transfer);
        return;
    }
    import->is_alone |= !transfer->is_heard;
    /* A new plain value gets 201. The first result for a hash is that of DEL. */
    if (is_good &&
        (is_hash ? slice_has_prefix(buffer_slice(&transfer->found), slice_text("{\"results\":[1,"))
                 : status == 204)) {
        import->existing += !transfer->may_be_stored;
        import->repeated += transfer->may_be_stored;
    }
    if (!is_good)
        import_fail(import, transfer);
    else
        import->bytes += record->value.size;
    import->done++;
}

static bool import_fill(struct import *import)
{
    bool is_busy = false;

    array_each (struct import_transfer, transfer, import->transfers, import->transfer_count) {
        if (!transfer->is_busy && !import->is_alone &&
            import->next < import->source.records.count) {
            transfer->record = import->next++;
            transfer->tries = 0;
            transfer->is_heard = transfer->may_be_stored = false;
            transfer->is_reading = import->is_verify;
            transfer->failure_status = 0;
            import_send(import, transfer);
        }
        is_busy |= transfer->is_busy;
    }
    return is_busy;
}

static struct import_transfer *import_transfer_of(struct import *import, const CURL *curl)
{
    for (unsigned i = 0; i < import->transfer_count; i++)
        if (import->transfers[i].curl == curl)
            return &import->transfers[i];
    return NULL;
}

static void import_pass(struct import *import, const char *what)
{
    struct cli_bar bar;
    int running, left;

    import->next = import->done = 0;
    import->bytes = 0;
    cli_bar_begin(&bar, what, import->source.records.count);
    while (import_fill(import)) {
        const CURLMsg *message;

        if (curl_multi_perform(import->multi, &running) != CURLM_OK)
            break;
        while ((message = curl_multi_info_read(import->multi, &left)))
            if (message->msg == CURLMSG_DONE)
                import_ended(import, import_transfer_of(import, message->easy_handle),
                             message->data.result);
        cli_bar_show(&bar, import->done, false);
        if (running > 0)
            curl_multi_poll(import->multi, NULL, 0, 100, NULL);
    }
    cli_bar_show(&bar, import->done, true);
}

static bool import_transfers(struct import *import)
{
    array_each (struct import_transfer, transfer, import->transfers, import->transfer_count) {
        CURL *curl = curl_easy_init();

        if (!curl)
            return false;
        transfer->curl = curl;
        cli_trust(import->cli, curl);
        curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
        curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
        curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, import->cli->timeout_ms);
        curl_easy_setopt(curl, CURLOPT_WRITEDATA, transfer);
    }
    return true;
}

static void import_summarize(const struct import *import, const char *what, double took_s)
{
    uint32_t count = import->source.records.count;
    uint32_t duplicates = import->is_verify ? 0 : import->source.duplicates;
    uint32_t existing = import->is_verify ? 0 : import->existing;
    uint32_t repeated = import->is_verify ? 0 : import->repeated;

    if (import->cli->is_json) {
        printf("{\"pass\":\"%s\",\"records\":%u,\"failed\":%u,\"bytes\":%llu,\"seconds\":%.3f",
               what, count, import->failed, (unsigned long long)import->bytes, took_s);
        if (!import->is_verify)
            printf(",\"duplicates\":%u,\"existing\":%u", duplicates, existing);
        if (repeated > 0)
            printf(",\"repeated\":%u", repeated);
        puts("}");
        return;
    }
    printf("%s %u of %u records in namespace %s, %.1f MB, in %.1f s (%.0f/s) through %u peer%s\n",
           what, import->done - import->failed, count + duplicates, import->ns,
           (double)import->bytes / 1e6, took_s, took_s > 0 ? import->done / took_s : 0,
           import->peer_count, import->peer_count == 1 ? "" : "s");
    if (duplicates > 0)
        printf("%u %s replaced by a later record with the same key\n", duplicates,
               duplicates == 1 ? "record was" : "records were");
    if (existing > 0)
        printf("%u key%s already had a value in the cluster\n", existing, existing == 1 ? "" : "s");
    if (repeated > 0)
        printf("%u retried write%s found a value, which may be that of the first attempt\n",
               repeated, repeated == 1 ? "" : "s");
}

static int import_tell(const struct import *import, const char *what, double took_s)
{
    import_summarize(import, what, took_s);
    if (import->is_alone)
        return cli_fail(import->done > import->failed ? CLI_PARTIAL : CLI_UNREACHABLE,
                        "run the same command again to retry; use `--addr A,B,C` to import through "
                        "several peers",
                        "no peer is responding: %s", import->first_failure);
    if (import->failed == 0)
        return CLI_DONE;
    if (import->failed == import->kept)
        return cli_fail(CLI_CONFLICT, "pass --replace to overwrite them",
                        "kept %u existing key%s with another value, first %s", import->kept,
                        import->kept == 1 ? "" : "s", import->first_failure);
    return cli_fail(import->failed < import->source.records.count ? CLI_PARTIAL
                    : import->is_refused                          ? CLI_REFUSED
                                                                  : CLI_FAILURE,
                    import->is_refused ? "use a token that may write these keys"
                                       : "see `gossamer status` and the logs of the peers",
                    "%u records failed; first error: %s", import->failed, import->first_failure);
}

static int import_run(struct import *import)
{
    bool has_verify = import->cli->options[OPTION_VERIFY] != NULL;
    double start = cli_now_s();
    int code;

    if (!import_transfers(import))
        return cli_out_of_memory();
    if (!import->cli->options[OPTION_NS])
        fprintf(stderr, "note: importing into the namespace %s; choose another with --ns\n",
                import->ns);
    import_pass(import, "storing");
    code = import_tell(import, "stored", cli_now_s() - start);
    if (code != CLI_DONE || !has_verify)
        return code;
    import->is_verify = true;
    cli_cluster_time_learn(import->cli);
    start = cli_now_s();
    import_pass(import, "verifying");
    return import_tell(import, "verified", cli_now_s() - start);
}

const char *cli_import_space(const struct cli *cli)
{
    return cli->options[OPTION_NS] ? cli->options[OPTION_NS] : "packages";
}

static int import_open(struct import *import, const struct cli *cli, struct buffer *file)
{
    unsigned long transfers = 32;

    import->cli = cli;
    import->ns = cli_import_space(cli);
    import->peer_count = cli_peers_parse(cli->addresses, import->peers);
    if (import->peer_count == 0)
        return CLI_USAGE;
    if (cli->options[OPTION_CONNECTIONS] &&
        (!cli_number(cli->options[OPTION_CONNECTIONS], IMPORT_TRANSFERS_MAX, &transfers) ||
         transfers == 0))
        return cli_fail(CLI_USAGE, "use a number from 1 to 256",
                        "invalid number of connections \"%s\"", cli->options[OPTION_CONNECTIONS]);
    import->transfer_count = (unsigned)transfers;
    if (!cli_read_file(cli->arguments[0], file))
        return CLI_FAILURE;
    import->multi = curl_multi_init();
    curl_multi_setopt(import->multi, CURLMOPT_MAXCONNECTS, (long)transfers * 2);
    return cli_source_read(&import->source, cli, buffer_slice(file));
}

int cli_kv_import(struct cli *cli)
{
    struct import *import = calloc(1, sizeof(*import));
    buffer_auto file = {.max = IMPORT_FILE_MAX};
    int code;

    if (!import)
        return cli_out_of_memory();
    code = import_open(import, cli, &file);
    if (code == CLI_DONE)
        code =
            cli->options[OPTION_DRY_RUN] ? cli_source_preview(&import->source) : import_run(import);
    array_each (struct import_transfer, transfer, import->transfers, import->transfer_count) {
        curl_easy_cleanup(transfer->curl);
        curl_slist_free_all(transfer->fields);
        buffer_close(&transfer->found);
    }
    if (import->multi)
        curl_multi_cleanup(import->multi);
    cli_source_close(&import->source);
    free(import);
    return code;
}
