/* script_lua.h: the memory layout of the few Lua 5.1.5 structures that this module reads.
 * Debian installs no header for them. Lua 5.1 is frozen, and the unit tests of script_cost.c and
 * script_intern.c fail if a layout differs (docs/internals/scripts.md#counting-work). */
#ifndef GOSSAMER_SCRIPT_LUA_H
#define GOSSAMER_SCRIPT_LUA_H

#include <lua.h>
#include <stdint.h>

_Static_assert(LUA_VERSION_NUM == 501, "these are the layouts of Lua 5.1");

/* TString. The bytes and a terminating zero follow it. */
struct vm_string {
    struct vm_string *next; /* in its hash bucket */
    uint8_t type, marks, keyword;
    uint32_t hash;
    size_t size;
};

/* TValue. */
struct vm_value {
    union {
        void *object;
        lua_Number number;
    };
    int type;
};

/* Node: an entry in the hash part of a table. */
struct vm_node {
    struct vm_value value, key;
    const struct vm_node *next; /* in its collision chain */
};

/* Table. */
struct vm_table {
    void *next;
    uint8_t type, marks, flags, node_bits;
    void *metatable;
    struct vm_value *array;
    struct vm_node *nodes, *last_free;
    void *gray;
    int array_size;
};

#define VM_READONLY 0x80u /* in the marks of a table; Lua neither uses nor changes this bit */

/* The beginning of Proto. */
struct vm_prototype {
    void *next;
    uint8_t type, marks;
    const struct vm_value *constants;
    const uint32_t *code;
};

/* The beginning of LClosure. */
struct vm_closure {
    void *next;
    uint8_t type, marks, is_c, upvalue_count;
    void *gray, *environment;
    const struct vm_prototype *prototype;
};

/* The beginning of FuncState. */
struct vm_compiler {
    const struct vm_prototype *prototype;
    void *constants, *outer, *lexer;
    lua_State *lua;
};

/* expdesc. A list of jumps is the index of its first instruction, or -1. */
struct vm_expression {
    int kind;
    lua_Number value;
    int true_jumps, false_jumps;
};

/* The beginning of global_State. */
struct vm_global {
    struct vm_string **buckets; /* of interned strings */
    uint32_t string_count;
    int bucket_count;
    lua_Alloc allocate;
    struct script *script; /* the allocator's argument */
    uint8_t white;         /* the mark of new objects, in the two lowest bits */
    uint8_t gc_phase;      /* 0: between two cycles */
};

/* The beginning of lua_State, and of the CallInfo that it points to. */
struct vm_thread {
    void *next;
    uint8_t type, marks, status;
    struct vm_value *top, *base;
    struct vm_global *global;
    const struct {
        struct vm_value *base, *function, *top;
        const uint32_t *pc;
        int results; /* that the caller takes; -1: all */
    } *frame;
    const uint32_t *pc; /* in a hook: just after the instruction that runs next */
};

static inline struct vm_thread *vm_thread_of(lua_State *lua)
{
    return (struct vm_thread *)lua;
}

/* Functions of liblua5.1.a that are not part of its API. */
void *luaM_realloc_(lua_State *lua, void *old, size_t old_size, size_t size);
void luaG_runerror(lua_State *lua, const char *format, ...);
void luaS_resize(lua_State *lua, int bucket_count);
const struct vm_value *luaH_get(const struct vm_table *table, const struct vm_value *key);

/* Raises an error if scripts may not change the table. */
static inline void vm_check_writable(lua_State *lua, const struct vm_table *table)
{
    if (table->marks & VM_READONLY)
        luaG_runerror(lua, "Attempt to modify a readonly table");
}

/* The linker redirects calls of NAME to __wrap_NAME, which reaches the original as __real_NAME
 * (LUA_WRAPPED in the Makefile). */
#define VM_WRAP(type, name, parameters)                                                            \
    type __real_##name parameters;                                                                 \
    type __wrap_##name parameters;                                                                 \
    __attribute__((used)) type __wrap_##name parameters

#endif
