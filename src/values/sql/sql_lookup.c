/* sql_lookup.c: finds the conditions of a WHERE clause that select few documents:
 * `column = literal` and `column IN (literal, ...)`, combined with the rest by AND. The map still
 * applies the whole clause. */
#include "keyname.h"
#include "sql_private.h"
#include "text.h"

#define LITERALS_MAX 1000u

/* Returns the token after the literal at `token`, or NULL if there is none. */
static const struct sql_token *literal_end(const struct sql_token *token)
{
    if (token->kind == TOKEN_STRING)
        return token + 1;
    token += sql_token_is(token, "-");
    return token->kind == TOKEN_NUMBER && !memchr(token->text.data, 'x', token->text.size) &&
                   !memchr(token->text.data, 'X', token->text.size)
               ? token + 1
               : NULL;
}

static bool lookup_key(struct sql_input *input, const struct sql_token *literal)
{
    struct reader in = reader_over(buffer_slice(&input->keys));
    uint8_t into[KEY_SIZE_MAX];
    struct slice name;

    /* SQLite compares the key with the text of a number, which it may write in another way. */
    if (literal->kind != TOKEN_STRING &&
        (!jsonscan_is_decimal(literal->name) ||
         strspn((const char *)literal->name.data, "0123456789") < literal->name.size))
        return false;
    if (!keyname_of(literal->name, into, &name))
        return true; /* no key equals it */
    while (reader_left(&in) > 0)
        if (slice_equal(read_slice(&in, read_u16(&in)), name))
            return true;
    return sql_keys_add(&input->keys, name);
}

static uint64_t lookup_hash(const struct sql_token *literal)
{
    if (literal->kind == TOKEN_SYMBOL)
        return sql_index_number(-sql_real(literal[1].text));
    if (literal->kind == TOKEN_STRING && !sql_index_is_number(literal->name))
        return sql_index_text(literal->name);
    return sql_index_number(sql_real(literal->name));
}

/* Returns whether a literal is the text of a long integer, which a document may have as a number.
 */
static bool literal_is_long(const struct sql_token *literal)
{
    return literal->kind == TOKEN_STRING && literal->name.size > 18 && sql_is_number(literal->name);
}

/* Takes a column that equals one of `count` literals, which are separated by single tokens. */
static void lookup_column(struct sql_input *input, const struct sql_column *column,
                          const struct sql_token *literal, uint32_t count)
{
    struct slice field = sql_column_field(column);
    struct writer out;

    if (column == &input->table.columns[SQL_KEY] && !input->has_keys) {
        input->has_keys = true;
        for (; input->has_keys && count > 0; count--, literal = literal_end(literal) + 1)
            input->has_keys = lookup_key(input, literal);
        return;
    }
    out = buffer_writer(&input->terms, 3 + field.size + 16 * count);
    if (column < &input->table.columns[SQL_BUILT_IN] || field.size > UINT8_MAX || !out.data)
        return;
    write_u8(&out, (uint8_t)field.size);
    for (size_t i = 0; i < field.size; i++)
        write_u8(&out, text_lower(field.data[i]));
    write_u16(&out, 0);
    for (; count > 0; count--, literal = literal_end(literal) + 1) {
        if (sql_token_is_json(literal) && sql_escapes_seen(literal->name) != 0)
            return; /* the index would not find its other spellings */
        write_u64(&out, lookup_hash(literal));
        if (literal_is_long(literal))
            write_u64(&out, sql_index_number(sql_real(literal->name)));
    }
    write_u16(&(struct writer){.data = out.data + 1 + field.size, .capacity = 2},
              (uint16_t)((out.size - 3 - field.size) / 8));
    input->terms.size += out.size;
}

static void lookup_condition(struct sql_input *input, const struct sql_token *from,
                             const struct sql_token *to)
{
    bool is_wrapped =
        (sql_name_equal(from->name, "#number") || sql_name_equal(from->name, "#stored")) &&
        sql_token_is(from + 1, "(");
    const struct sql_token *start = from + 2 * is_wrapped;
    const struct sql_token *name = start + (sql_token_is(start + 1, ".") ? 2 : 0);
    const struct sql_token *sign = name + 1 + (is_wrapped && sql_token_is(name + 1, ")"));
    const struct sql_token *first = sign + 1 + sql_token_is(sign + 1, "= ("), *token = first;
    const struct sql_column *column = sql_column_find(&input->table, name->name);
    bool is_list = sql_token_is(sign, "in");
    uint32_t count = 1;

    if (!sql_token_is_name(name) || !column || !column->is_needed || first >= to ||
        !sql_token_is(sign, "= in") || sql_token_is(name, "null"))
        return;
    for (; (token = literal_end(token)) && is_list && sql_token_is(token, ","); token++)
        count++;
    if (token && token + is_list == to && count <= LITERALS_MAX)
        lookup_column(input, column, first, count);
}

void sql_lookup(struct sql_input *input, const struct sql_token *from, const struct sql_token *to)
{
    for (const struct sql_token *token = from; token < to; token++)
        if (token->depth == 0 && sql_token_is(token, "or between case"))
            return;
    for (const struct sql_token *token = from; token < to; token++) {
        if (token + 1 == to || (token[1].depth == 0 && sql_token_is(token + 1, "and"))) {
            lookup_condition(input, from, token + 1);
            from = token + 2;
        }
    }
}

struct slice sql_terms_use(struct slice terms, struct slice ns, struct slice indexes)
{
    for (struct reader in = reader_over(terms); reader_left(&in) > 0;) {
        size_t start = in.at;
        struct slice field = read_slice(&in, read_u8(&in));

        (void)read_slice(&in, 8u * read_u16(&in));
        for (struct reader list = reader_over(indexes); reader_left(&list) > 0;) {
            bool is_same = slice_equal(read_slice(&list, read_u8(&list)), ns);

            if (slice_equal(read_slice(&list, read_u8(&list)), field) && is_same)
                return slice_of(terms.data + start, in.at - start);
        }
    }
    return SLICE_NONE;
}
