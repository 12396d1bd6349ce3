/* script_first.c: the text of a script, and its first line, which may say how it is to be run:
 *
 *   #!lua flags=no-writes,allow-stale
 *   #!lua name=jobs                       (a library) */
#include "script_room.h"
#include "text.h"

static struct slice first_word(struct slice *line)
{
    struct slice word = *line;

    while (word.size > 0 && (*word.data == ' ' || *word.data == '\t' || *word.data == '\r')) {
        word.data++;
        word.size--;
    }
    *line = word;
    while (line->size > 0 && *line->data != ' ' && *line->data != '\t' && *line->data != '\r') {
        line->data++;
        line->size--;
    }
    word.size -= line->size;
    return word;
}

static bool first_fault(struct script *script, const char *why, struct slice what)
{
    struct script_text text = {NULL, 0, 0};

    script_put(script, &text, slice_text(why));
    script_put(script, &text, what);
    script_say_error(script, slice_of(text.data, text.size));
    return false;
}

unsigned script_flag(struct slice word)
{
    static const char *const KNOWN[] = {SCRIPT_FLAG_NAMES};

    for (unsigned i = 0; i < sizeof KNOWN / sizeof KNOWN[0]; i++)
        if (slice_equal(word, slice_text(KNOWN[i])))
            return 1u << i;
    return 0;
}

static bool first_flags(struct script *script, struct slice flags)
{
    while (flags.size > 0) {
        const uint8_t *comma = memchr(flags.data, ',', flags.size);
        struct slice flag = slice_of(flags.data, comma ? (size_t)(comma - flags.data) : flags.size);

        if (!script_flag(flag))
            return first_fault(script, "ERR Unexpected flag in script shebang: ", flag);
        script->is_read_only = script->is_read_only || script_flag(flag) == SCRIPT_NO_WRITES;
        flags.data += flag.size + !!comma;
        flags.size -= flag.size + !!comma;
    }
    return true;
}

/* Takes the first line away, but not its end: errors name lines by their number. */
static bool first_line(struct script *script, struct slice *text)
{
    struct slice flags = slice_text("flags="), word;
    const uint8_t *end = memchr(text->data, '\n', text->size);
    struct slice line = slice_of(text->data, end ? (size_t)(end - text->data) : 0);

    if (!end)
        return first_fault(script, "ERR Invalid script shebang", SLICE_NONE);
    text->data = end;
    text->size -= line.size;
    word = first_word(&line);
    if (!slice_equal(word, slice_text("#!lua")))
        return first_fault(script, "ERR Could not find scripting engine for the shebang: ", word);
    for (word = first_word(&line); word.size > 0; word = first_word(&line)) {
        if (!slice_has_prefix(word, flags))
            return first_fault(script, "ERR Unknown lua shebang option: ", word);
        if (!first_flags(script, slice_of(word.data + flags.size, word.size - flags.size)))
            return false;
    }
    return true;
}

bool script_name_is_valid(struct slice name)
{
    for (size_t i = 0; i < name.size; i++)
        if (name.data[i] != '_' && (unsigned)(name.data[i] - '0') > 9 &&
            (unsigned)((name.data[i] | 32) - 'a') > 25)
            return false;
    return name.size > 0 && name.size <= SCRIPT_NAME_MAX;
}

bool script_library_header(struct script *script, struct slice *text, struct slice *name)
{
    const uint8_t *end =
        slice_has_prefix(*text, slice_text("#!")) ? memchr(text->data, '\n', text->size) : NULL;
    struct slice line = slice_of(text->data, end ? (size_t)(end - text->data) : 0), word;

    if (!end)
        return first_fault(script, "ERR Missing library metadata", SLICE_NONE);
    *text = slice_of(end, text->size - line.size);
    *name = SLICE_NONE;
    word = first_word(&line);
    if (text_word_compare(word, "#!lua") != 0) {
        lua_pushlstring(script->lua, (const char *)word.data + 2, word.size - 2);
        lua_pushfstring(script->lua, "'%s' not found", lua_tostring(script->lua, -1));
        return first_fault(script, "ERR Engine ", slice_text(lua_tostring(script->lua, -1)));
    }
    for (word = first_word(&line); word.size > 0; word = first_word(&line)) {
        if (word.size < 5 || text_word_compare(slice_of(word.data, 5), "name=") != 0)
            return first_fault(script, "ERR Invalid metadata value given: ", word);
        if (name->data)
            return first_fault(script,
                               "ERR Invalid metadata value, name argument was given multiple times",
                               SLICE_NONE);
        *name = slice_of(word.data + 5, word.size - 5);
    }
    if (!name->data)
        return first_fault(script, "ERR Library name was not given", SLICE_NONE);
    if (name->size > 1 && (*name->data == '"' || *name->data == '\'') &&
        name->data[name->size - 1] == *name->data)
        *name = slice_of(name->data + 1, name->size - 2);
    return script_name_is_valid(*name) ||
           first_fault(script, "ERR Library" SCRIPT_NAME_RULE, SLICE_NONE);
}

bool script_compile(struct script *script)
{
    struct slice text = script->input->text, name;
    uint8_t sha[SHA1_SIZE];
    bool is_loaded = script_code_cache_load(script, sha);

    if (!is_loaded)
        hash_sha1(text, sha);
    script_hex(sha, script->name);
    if (script->is_library ? !script_library_header(script, &text, &name)
                           : slice_has_prefix(text, slice_text("#!")) && !first_line(script, &text))
        return false;
    if (is_loaded)
        return true;
    if (!script_load(script->lua, text, script->is_library ? "@user_function" : "@user_script"))
        return first_fault(script,
                           script->is_library ? "ERR Error compiling function: "
                                              : "ERR Error compiling script (new function): ",
                           slice_text(lua_tostring(script->lua, -1)));
    script_code_cache_keep(script, sha);
    return true;
}
