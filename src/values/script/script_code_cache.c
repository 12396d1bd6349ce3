/* script_code_cache.c: what Lua made of the texts of earlier scripts. Reading one takes five times
 * as long as loading that. The SHA-1 of a text is kept too, because it takes as long to compute as
 * the code takes to load. Beyond the bound all is forgotten. */
#include "script_room.h"
#include <stdlib.h>

#define PLACES 256u
#define TEXT_MIN 400u /* bytes; a shorter one is read as soon as it is found */

struct script_code_cache {
    struct script_pool *pool;
    size_t size, max; /* bytes of code and text */
    struct texts_place {
        uint8_t sha[SHA1_SIZE];
        uint8_t *code; /* and the text after it; NULL: free */
        size_t size, text_size;
    } places[PLACES];
};

struct script_code_cache *script_code_cache_new(size_t max)
{
    struct script_code_cache *texts = calloc(1, sizeof *texts);

    if (!texts || !(texts->pool = script_pool_new())) {
        free(texts);
        return NULL;
    }
    texts->max = max;
    return texts;
}

static void texts_clear(struct script_code_cache *texts, struct texts_place *kept)
{
    texts->size -= kept->size + kept->text_size;
    free(kept->code);
    *kept = (struct texts_place){.code = NULL};
}

void script_code_cache_delete(struct script_code_cache *texts)
{
    for (unsigned i = 0; texts && i < PLACES; i++)
        free(texts->places[i].code);
    script_pool_drop(script_code_cache_pool(texts));
    free(texts);
}

struct script_pool *script_code_cache_pool(const struct script_code_cache *texts)
{
    return texts ? texts->pool : NULL;
}

static struct texts_place *texts_place_of(const struct script *script)
{
    const struct script_input *input = script->input;

    if (!input->code_cache || input->text.size < TEXT_MIN)
        return NULL;
    return &input->code_cache->places[hash_xxh64(0, input->text.data, input->text.size) % PLACES];
}

/* Loads bytecode. All that it creates is function prototypes and strings, which are constant. */
VM_WRAP(void *, luaU_undump, (lua_State * lua, void *stream, void *buffer, const char *name))
{
    void *prototype;

    script_of(lua)->memory.is_constant = true;
    prototype = __real_luaU_undump(lua, stream, buffer, name);
    script_of(lua)->memory.is_constant = false;
    return prototype;
}

bool script_code_cache_load(struct script *script, uint8_t sha[SHA1_SIZE])
{
    const struct texts_place *kept = texts_place_of(script);
    bool is_loaded;

    if (!kept || !kept->code ||
        !slice_equal(script->input->text, slice_of(kept->code + kept->size, kept->text_size)))
        return false;
    memcpy(sha, kept->sha, SHA1_SIZE);
    script->memory.is_opening = true; /* unlike the compiler, the loader leaves little garbage */
    is_loaded = luaL_loadbuffer(script->lua, (const char *)kept->code, kept->size, "=text") == 0;
    script->memory.is_opening = script->memory.is_constant = false; /* also after an error */
    return is_loaded;
}

static int texts_write(lua_State *lua, const void *data, size_t size, void *text)
{
    script_put(script_of(lua), text, slice_of(data, size));
    return 0;
}

void script_code_cache_keep(struct script *script, const uint8_t sha[SHA1_SIZE])
{
    struct script_code_cache *texts = script->input->code_cache;
    struct script_text code = {NULL, 0, 0};
    struct texts_place *kept = texts_place_of(script);
    struct slice text = script->input->text;
    size_t size;

    if (!kept)
        return;
    lua_dump(script->lua, texts_write, &code);
    size = code.size + text.size;
    texts_clear(texts, kept);
    for (unsigned i = 0; size > texts->max - texts->size && i < PLACES; i++)
        texts_clear(texts, &texts->places[i]);
    kept->code = size <= texts->max ? malloc(size) : NULL;
    if (!kept->code)
        return;
    memcpy(kept->code, code.data, code.size);
    memcpy(kept->sha, sha, SHA1_SIZE);
    memcpy(kept->code + code.size, text.data, text.size);
    kept->size = code.size;
    kept->text_size = text.size;
    texts->size += size;
}
