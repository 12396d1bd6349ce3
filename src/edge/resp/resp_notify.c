/* resp_notify.c: changes of keys that clients listen to. The core makes the messages
 * (node_notes.c); here is what their names mean, and the letters that say which are told:
 *
 *   __keyevent@3__:expired    database 3, which is the namespace db3
 *   __key*__:*                no database is named: all from 0 to 15 */
#include "resp.h"

/* Letters of notify-keyspace-events. Those of events that are not told here are read, and mean
 * nothing. */
static const struct notify_letter {
    char letter;
    unsigned bits;
} notify_letters[] = {{'K', NOTIFY_KEYSPACE},
                      {'E', NOTIFY_KEYEVENT},
                      {'g', NOTIFY_GENERIC},
                      {'$', NOTIFY_STRING},
                      {'l', NOTIFY_LIST},
                      {'s', NOTIFY_SET},
                      {'h', NOTIFY_HASH},
                      {'z', NOTIFY_ZSET},
                      {'x', NOTIFY_EXPIRED},
                      {'t', NOTIFY_STREAM},
                      {'d', NOTIFY_OTHER},
                      {'e', 0},
                      {'m', 0},
                      {'n', 0}};
#define LETTERS (sizeof notify_letters / sizeof notify_letters[0])
#define NOTIFY_ALL                                                                                 \
    (NOTIFY_GENERIC | NOTIFY_STRING | NOTIFY_SET | NOTIFY_HASH | NOTIFY_EXPIRED | NOTIFY_OTHER |   \
     NOTIFY_LIST | NOTIFY_ZSET | NOTIFY_STREAM)

bool resp_notify_read(struct slice text, unsigned *notify)
{
    *notify = 0;
    for (size_t i = 0; i < text.size; i++) {
        size_t at = 0;

        while (at < LETTERS && notify_letters[at].letter != (char)text.data[i])
            at++;
        if (at == LETTERS && text.data[i] != 'A')
            return false;
        *notify |= at == LETTERS ? NOTIFY_ALL : notify_letters[at].bits;
    }
    if ((*notify & (NOTIFY_KEYSPACE | NOTIFY_KEYEVENT)) == 0 || (*notify & NOTIFY_ALL) == 0)
        *notify = 0; /* nothing would be told */
    return true;
}

const char *resp_notify_text(unsigned notify, char into[NOTIFY_TEXT])
{
    size_t size = 0;

    if ((notify & NOTIFY_ALL) == NOTIFY_ALL)
        into[size++] = 'A';
    for (size_t i = 0; i < LETTERS; i++)
        if ((notify & notify_letters[i].bits) &&
            !(into[0] == 'A' && size > 0 && (notify_letters[i].bits & NOTIFY_ALL)))
            into[size++] = notify_letters[i].letter;
    into[size] = 0;
    return into;
}

/* --- which keys */

/* Tells whether a name, or a name that fits a pattern, may begin like that. */
static bool notify_begins(struct slice name, bool is_pattern, const char *with)
{
    size_t i = 0;

    while (i < name.size && with[i] && name.data[i] == (uint8_t)with[i])
        i++;
    return !with[i] || (is_pattern && i < name.size && memchr("*?[\\", name.data[i], 4) != NULL);
}

/* Returns the number between '@' and "_". Empty: the name does not spell out one database. */
static struct slice notify_database(struct slice name)
{
    const uint8_t *from = memchr(name.data, '@', name.size);
    size_t size = 0, left = from ? name.size - (size_t)(++from - name.data) : 0;

    while (size < left && from[size] >= '0' && from[size] <= '9')
        size++;
    return size < left && from[size] == '_' && size <= 9 ? slice_of(from, size) : SLICE_NONE;
}

bool resp_notify_ask(struct resp_call *call, struct slice name, bool is_pattern)
{
    struct buffer *list = &call->slot->base.text;
    struct slice databases;

    if (!notify_begins(name, is_pattern, "__keyspace@") &&
        !notify_begins(name, is_pattern, "__keyevent@"))
        return true;
    databases = notify_database(name);
    if (databases.size == 0 && !is_pattern)
        return true;
    if (databases.size == 0)
        databases = slice_text("0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15");
    list->size = call->op->subscribe.databases.size;
    list->max = VALUE_SIZE_MAX;
    if ((list->size > 0 && !buffer_append(list, " ", 1)) ||
        !buffer_append(list, databases.data, databases.size)) {
        (void)resp_fault(call, PROBLEM_OVERLOADED, "out of memory");
        return false;
    }
    call->op->subscribe.notify_mask = resp_peer(call->conn->edge)->notify;
    call->op->ns = slice_text(call->conn->edge->config.resp_ns);
    call->op->subscribe.databases = slice_of(list->data, list->size);
    return true;
}
