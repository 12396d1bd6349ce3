/* resp_notify.c: changes of keys that clients listen to. The core makes the messages
 * (node_notes.c); here is what their names mean, and the letters that say which are told:
 *
 *   __keyevent@3__:expired    database 3, which is the namespace db3
 *   __key*__:*                no database is named: the first one */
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

/* The number between '@' and "__", "0" if there is none. */
static struct slice notify_database(struct slice name)
{
    const uint8_t *from = memchr(name.data, '@', name.size);
    size_t size = 0, left = from ? name.size - (size_t)(++from - name.data) : 0;

    while (size < left && from[size] >= '0' && from[size] <= '9')
        size++;
    return size == 0 || size > 9 ? slice_text("0") : slice_of(from, size);
}

void resp_notify_ask(struct resp_call *call, struct slice name, bool is_pattern)
{
    struct op *op = call->op;
    struct slice database;
    char *text;

    if (op->ns.size > 0 || (!notify_begins(name, is_pattern, "__keyspace@") &&
                            !notify_begins(name, is_pattern, "__keyevent@")))
        return;
    database = notify_database(name);
    op->limit = call->conn->edge->notify;
    op->prefix = database;
    op->ns = slice_text(call->conn->edge->config.resp_ns);
    if (slice_equal(database, slice_text("0")) ||
        !buffer_reserve(&call->slot->text, 2 + database.size))
        return;
    text = (char *)call->slot->text.data;
    memcpy(text, "db", 2);
    memcpy(text + 2, database.data, database.size);
    op->ns = slice_of(text, 2 + database.size);
}
