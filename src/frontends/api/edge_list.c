/* edge_list.c: a page of a listing. With a delimiter, keys that go on behind it are
 * folded into their common prefix, after all owners were merged. The next page begins behind
 * everything with that prefix, so each is told once and its keys are read once at most:
 *
 *   a  img/1  img/2  img/3 | img/4 ... img/9999  note      limit=3
 *   items a, prefixes img/, next "p1.img/" --------> note */
#include "edge_crdt.h"
#include "files.h"
#include "keyname.h"

static json_t *edge_list_item(const struct result_item *item, bool has_values)
{
    json_t *object = json_object();
    struct slice type = edge_meta_find(item->value.meta, META_CONTENT_TYPE);

    edge_json_key(object, item->key);
    edge_json_put(object, "etag", edge_json_etag(item->value.etag));
    edge_json_put(object, "type", json_string(edge_type_text(item->value.type)));
    edge_json_put(object, "size", json_integer(item->value.size));
    edge_json_put(object, "modified", edge_json_time(item->value.modified_ms));
    if (item->value.expires_ms)
        edge_json_put(object, "expires", edge_json_time(item->value.expires_ms));
    edge_json_put(object, "siblings", json_integer(item->siblings));
    if (has_values && type.size)
        edge_json_put(object, "content_type", edge_json_text(type));
    if (has_values && item->value.type == TYPE_VALUE && item->value.body.size == item->value.size &&
        !file_value_is_manifest(item->value.meta))
        edge_json_data(object, item->value.body);
    return object;
}

struct list_page {
    json_t *items, *prefixes, *codes; /* of each prefix: null, or its bytes if it is no text */
    bool has_codes;
    uint32_t count;    /* in both */
    struct slice last; /* of them: a key, or a prefix if it `is_prefix` */
    bool is_prefix, is_truncated;
    struct watch_cursor cursor;
};

/* As edge_kv.c reads it. */
static void edge_list_cursor(struct edge_out *out, const struct list_page *page)
{
    edge_put_text(out, page->is_prefix ? "p1." : "n1.");
    edge_put_base64(out, page->last);
    if (page->cursor.stamp) {
        EDGE_PUT(out, ".");
        edge_put_cursor(out, &page->cursor);
    }
}

/* The prefix a key is folded into; empty: none. */
static struct slice list_fold(const struct http_slot *slot, struct slice key)
{
    size_t start = slot->prefix.size, mark = slot->filter.size;
    const uint8_t *hit = mark && key.size > start
                             ? memmem(key.data + start, key.size - start, slot->filter.data, mark)
                             : NULL;

    return hit ? slice_of(key.data, (size_t)(hit - key.data) + mark) : SLICE_NONE;
}

/* A prefix, and beside it "key_b64" as a key has it. */
static void list_put_prefix(struct list_page *page, struct slice prefix)
{
    json_auto_t *named = json_object();
    json_t *code;

    edge_json_key(named, prefix);
    code = json_object_get(named, "key_b64");
    page->has_codes = page->has_codes || code;
    (void)json_array_append(page->prefixes, json_object_get(named, "key"));
    edge_json_add(page->codes, code ? json_incref(code) : json_null());
}

static void list_fill(struct list_page *page, const struct http_slot *slot,
                      const struct result *result)
{
    for (uint32_t i = 0; i < result->list.item_count; i++) {
        struct slice key = result->list.items[i].key, prefix = list_fold(slot, key);

        if (prefix.size && page->is_prefix && slice_equal(prefix, page->last))
            continue;
        if (page->count == slot->limit) {
            page->is_truncated = true;
            return;
        }
        page->is_prefix = prefix.size > 0;
        page->last = page->is_prefix ? prefix : key;
        page->count++;
        if (page->is_prefix)
            list_put_prefix(page, prefix);
        else
            edge_json_add(page->items, edge_list_item(&result->list.items[i], slot->has_values));
    }
    page->is_truncated = result->list.is_truncated && page->count > 0;
}

/* </v1/kv/app?prefix=img/&limit=2&next=n1...>; rel="next" */
static void edge_list_link(struct edge_answer *answer, const struct list_page *page)
{
    struct edge_out *out = &answer->out;
    const struct http_slot *slot = answer->slot;
    uint8_t room[KEY_SIZE_MAX];

    EDGE_PUT(out, "Link: </v1/kv/");
    edge_put_slice(out, slot->ns);
    EDGE_PUT(out, "?limit=");
    edge_put_number(out, slot->limit);
    if (slot->prefix.size) {
        EDGE_PUT(out, "&prefix=");
        edge_put_escaped(out, keyname_key(slot->prefix, room));
    }
    if (slot->has_values)
        EDGE_PUT(out, "&values=true");
    if (slot->filter.size) {
        EDGE_PUT(out, "&delimiter=");
        edge_put_escaped(out, slot->filter);
    }
    if (slot->is_past) {
        EDGE_PUT(out, "&at=");
        edge_put_date(out, slot->at_ms);
    }
    EDGE_PUT(out, "&next=");
    edge_list_cursor(out, page);
    EDGE_PUT(out, ">; rel=\"next\"\r\n");
}

static json_t *edge_list_next(const struct list_page *page)
{
    struct edge_scratch text;

    if (!page->is_truncated)
        return json_null();
    edge_list_cursor(edge_scratch_open(&text, 64, KEY_SIZE_MAX * 2), page);
    return edge_scratch_json(&text);
}

/* Each key and each prefix in a line of its own, and how to go on in the last. */
static void edge_list_lines(struct edge_answer *answer, json_t *body)
{
    json_t *items = json_object_get(body, "items"), *line;
    struct buffer text;
    bool is_good = true;
    size_t i;

    json_array_foreach (json_object_get(body, "prefixes"), i, line) {
        json_t *code = json_array_get(json_object_get(body, "prefixes_b64"), i);

        edge_json_add(items,
                      EDGE_JSON({"prefix", json_incref(line)},
                                {"prefix_b64", json_is_string(code) ? json_incref(code) : NULL}));
    }
    edge_json_add(items, json_pack("{s:O, s:O}", "next", json_object_get(body, "next"), "cursor",
                                   json_object_get(body, "cursor")));
    buffer_init(&text, EDGE_REPLY_MAX);
    json_array_foreach (items, i, line)
        is_good = is_good && edge_json_dump(&text, line);
    EDGE_PUT(&answer->out, "Content-Type: application/x-ndjson\r\n");
    edge_answer_buffer(answer, &text, is_good);
    json_decref(body);
}

void edge_list_reply(struct edge_answer *answer, const struct result *result)
{
    json_auto_t *codes = json_array();
    struct list_page page = {.items = json_array(), .prefixes = json_array(), .codes = codes};
    json_t *body;

    if (!answer->slot->is_past) /* a watch cannot continue from a listing of the past */
        page.cursor = result->list.cursor;
    list_fill(&page, answer->slot, result);
    body = EDGE_JSON({"items", page.items}, {"prefixes", page.prefixes},
                     {"prefixes_b64", page.has_codes ? json_incref(codes) : NULL},
                     {"next", edge_list_next(&page)},
                     {"cursor", page.cursor.stamp ? edge_watch_id(&page.cursor) : json_null()});
    edge_answer_head(answer, 200);
    edge_answer_route(answer, result);
    if (!answer->slot->is_past)
        edge_answer_acks(answer, result);
    edge_answer_no_store(answer);
    if (page.is_truncated)
        edge_list_link(answer, &page);
    if (answer->slot->is_lines)
        edge_list_lines(answer, body);
    else
        edge_answer_json(answer, body);
}
