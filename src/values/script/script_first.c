/* script_first.c: the text of a script, and its first line, which may say how it is to be run:
 *
 *   #!lua flags=no-writes,allow-stale */
#include "script_room.h"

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

static bool first_flags(struct script *script, struct slice flags)
{
    static const char *const KNOWN[] = {"no-writes", "allow-oom", "allow-stale", "no-cluster",
                                        "allow-cross-slot-keys"};

    while (flags.size > 0) {
        const uint8_t *comma = memchr(flags.data, ',', flags.size);
        struct slice flag = slice_of(flags.data, comma ? (size_t)(comma - flags.data) : flags.size);
        unsigned i = 0;

        while (i < sizeof KNOWN / sizeof KNOWN[0] && !slice_equal(flag, slice_text(KNOWN[i])))
            i++;
        if (i == sizeof KNOWN / sizeof KNOWN[0])
            return first_fault(script, "ERR Unexpected flag in script shebang: ", flag);
        script->is_read_only = script->is_read_only || i == 0;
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
        return first_fault(script, "ERR Unexpected engine in script shebang: ", word);
    for (word = first_word(&line); word.size > 0; word = first_word(&line)) {
        if (!slice_has_prefix(word, flags))
            return first_fault(script, "ERR Unknown lua shebang option: ", word);
        if (!first_flags(script, slice_of(word.data + flags.size, word.size - flags.size)))
            return false;
    }
    return true;
}

bool script_compile(struct script *script)
{
    struct slice text = script->input->text;
    uint8_t sha[SHA1_SIZE];
    bool is_loaded = script_code_cache_load(script, sha);

    if (!is_loaded)
        hash_sha1(text, sha);
    script_hex(sha, script->name);
    if (slice_has_prefix(text, slice_text("#!")) && !first_line(script, &text))
        return false;
    if (is_loaded)
        return true;
    if (!script_load(script->lua, text, "@user_script"))
        return first_fault(script, "ERR Error compiling script (new function): ",
                           slice_text(lua_tostring(script->lua, -1)));
    script_code_cache_keep(script, sha);
    return true;
}
