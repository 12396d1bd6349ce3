/* script_cost.c: counts the work that Lua does within one instruction or one library call
 * (docs/internals/scripts.md#counting-work). Every loop in Lua's libraries calls one of a few
 * primitives, such as luaH_next or lua_rawgeti. The linker redirects those calls here, so a script
 * can be paused or stopped in the middle of any library function. One unit is about 10 ns. */
#include "script_room.h"

#define HOOK_STEP                                                                                  \
    97                 /* instructions between two hooks; a prime, so that it samples loops fairly \
                        */
#define LONG_TEXT 256u /* bytes; comparing or parsing a shorter string costs nothing extra */
#define SMALL_TABLE 32 /* slots; the same for searching a table */
#define NUMERIC " \t\n\v\f\r+-.0123456789"

/* --- strings that are compared, or converted to numbers */

/* The text of a long string; none for any other value. */
static struct slice cost_text(const struct vm_value *value)
{
    const struct vm_string *string = value->type == LUA_TSTRING ? value->object : NULL;

    return string && string->size > LONG_TEXT ? slice_of(string + 1, string->size) : SLICE_NONE;
}

/* Tells whether strtod may read far into a text. */
static bool cost_is_long_number(struct slice text)
{
    size_t at = 0;

    if (text.size <= LONG_TEXT)
        return false;
    while (at < LONG_TEXT && text.data[at] && strchr(NUMERIC, text.data[at]))
        at++;
    return at == LONG_TEXT ||
           (at > 0 && strchr("xXeE", text.data[at]) &&
            strspn((const char *)text.data + at + 1, NUMERIC "abcdefpABCDEFP") >= LONG_TEXT);
}

static uint64_t cost_of_parsing(const struct vm_value *value)
{
    struct slice text = cost_text(value);

    return cost_is_long_number(text) ? text.size / 4 : 0;
}

/* Counts the zero bytes at the beginning of a long text. Lua calls strcoll once for each. */
static size_t cost_zeros(struct slice text)
{
    size_t zeros = 0;

    for (size_t i = 0; i < LONG_TEXT; i++)
        zeros += text.data[i] == 0;
    return zeros;
}

static uint64_t cost_of_comparing(const struct vm_value *a, const struct vm_value *b)
{
    struct slice left = cost_text(a), right = cost_text(b);
    size_t size = left.size < right.size ? left.size : right.size;

    if (size == 0 || memcmp(left.data, right.data, LONG_TEXT) != 0)
        return 0;
    return size / 128 + 2 * size * cost_zeros(left) / LONG_TEXT;
}

/* An argument of a C function. Pseudo-indices never hold long numbers. */
static const struct vm_value *cost_argument(lua_State *lua, int at)
{
    static const struct vm_value NONE = {.type = LUA_TNONE};
    const struct vm_thread *thread = vm_thread_of(lua);

    if (at <= LUA_REGISTRYINDEX || at > thread->top - thread->base)
        return &NONE;
    return at > 0 ? thread->base + at - 1 : thread->top + at;
}

static void cost_conversion(lua_State *lua, int at)
{
    script_work(script_of(lua), 1 + cost_of_parsing(cost_argument(lua, at)));
}

VM_WRAP(int, lua_isnumber, (lua_State * lua, int at))
{
    cost_conversion(lua, at);
    return __real_lua_isnumber(lua, at);
}

VM_WRAP(lua_Number, lua_tonumber, (lua_State * lua, int at))
{
    cost_conversion(lua, at);
    return __real_lua_tonumber(lua, at);
}

VM_WRAP(lua_Integer, lua_tointeger, (lua_State * lua, int at))
{
    cost_conversion(lua, at);
    return __real_lua_tointeger(lua, at);
}

VM_WRAP(int, lua_lessthan, (lua_State * lua, int a, int b))
{
    script_work(script_of(lua),
                1 + cost_of_comparing(cost_argument(lua, a), cost_argument(lua, b)));
    return __real_lua_lessthan(lua, a, b);
}

/* --- instructions */

/* An operand: a register, or from 256 on a constant. */
static const struct vm_value *cost_operand(const struct vm_thread *thread, uint32_t number)
{
    const struct vm_closure *closure = thread->frame->function->object;

    return number < 256 ? &thread->base[number] : &closure->prototype->constants[number - 256];
}

/* What the instruction that runs next does with long strings. */
static uint64_t cost_of_instruction(const struct vm_thread *thread)
{
    enum { OP_ADD = 12, OP_POW = 17, OP_UNM = 18, OP_LT = 24, OP_LE = 25, OP_FORPREP = 32 };
    uint32_t code = thread->pc[-1], op = code & 63;
    uint32_t a = code >> 6 & 255, c = code >> 14 & 511, b = code >> 23;

    if (op == OP_LT || op == OP_LE)
        return cost_of_comparing(cost_operand(thread, b), cost_operand(thread, c));
    if (op >= OP_ADD && op <= OP_POW)
        return cost_of_parsing(cost_operand(thread, b)) + cost_of_parsing(cost_operand(thread, c));
    if (op == OP_UNM)
        return 2 * cost_of_parsing(&thread->base[b]);
    if (op == OP_FORPREP)
        return cost_of_parsing(&thread->base[a]) + cost_of_parsing(&thread->base[a + 1]) +
               cost_of_parsing(&thread->base[a + 2]);
    return 0;
}

/* The next instruction is a sample of all since the last hook. */
static void cost_hook(lua_State *lua, lua_Debug *unused)
{
    struct script *script = script_of(lua);
    uint64_t count = (uint64_t)lua_gethookcount(lua);

    (void)unused;
    if (script->is_stepping && count > 1)
        script_cost_begin(lua);
    script_count(script, count);
    script_work(script, (count == 1 ? 2 : 0) + count * (script->longest_chain / 8 +
                                                        cost_of_instruction(vm_thread_of(lua))));
}

void script_cost_begin(lua_State *lua)
{
    lua_sethook(lua, cost_hook, LUA_MASKCOUNT, script_of(lua)->is_stepping ? 1 : HOOK_STEP);
}

/* One instruction on some strings takes milliseconds, which is too long to find by sampling. */
void script_cost_string(lua_State *lua, struct slice text)
{
    if (!cost_is_long_number(text) &&
        (text.size < 16 * LONG_TEXT || text.size * cost_zeros(text) / LONG_TEXT < 4096))
        return;
    script_of(lua)->is_stepping = true;
    script_cost_begin(lua);
}

/* --- calls: a function may get thousands of arguments */

VM_WRAP(int, luaD_precall, (lua_State * lua, struct vm_value *function, int results))
{
    script_work(script_of(lua), 1 + (uint64_t)(vm_thread_of(lua)->top - function) / 2);
    return __real_luaD_precall(lua, function, results);
}

/* A function that returns thousands of values, as string.byte may, reserves space for them. */
VM_WRAP(int, lua_checkstack, (lua_State * lua, int count))
{
    if (count > 0 && count <= LUAI_MAXCSTACK)
        script_work(script_of(lua), (uint64_t)count / 2);
    return __real_lua_checkstack(lua, count);
}

/* The last part of a result that the string library wrote one byte at a time. */
VM_WRAP(void, luaL_pushresult, (luaL_Buffer * buffer))
{
    script_work(script_of(buffer->L), 8 + (uint64_t)(buffer->p - buffer->buffer) / 4);
    __real_luaL_pushresult(buffer);
}

/* --- tables */

static size_t cost_node_count(const struct vm_table *table)
{
    return (size_t)1 << table->node_bits;
}

static const struct vm_node *cost_node(const struct vm_table *table, const struct vm_value *value)
{
    return (uintptr_t)value - (uintptr_t)table->nodes <
                   cost_node_count(table) * sizeof *table->nodes
               ? (const struct vm_node *)value
               : NULL;
}

/* The position of a key in the order of traversal, from 1; 0 for nil, SIZE_MAX for a deleted key.
 */
static size_t cost_position(const struct vm_table *table, const struct vm_value *key)
{
    const struct vm_value *value;
    size_t offset;

    if (key->type == LUA_TNIL)
        return 0;
    value = luaH_get(table, key);
    offset = ((uintptr_t)value - (uintptr_t)table->array) / sizeof *value;
    if (offset < (size_t)table->array_size)
        return offset + 1;
    if (!cost_node(table, value))
        return SIZE_MAX;
    return (size_t)table->array_size + (size_t)(cost_node(table, value) - table->nodes) + 1;
}

/* A traversal skips empty slots, and a table from which keys were deleted has many. */
VM_WRAP(int, luaH_next, (lua_State * lua, struct vm_table *table, struct vm_value *key))
{
    size_t slots = (size_t)table->array_size + cost_node_count(table);
    size_t from = slots > SMALL_TABLE ? cost_position(table, key) : SIZE_MAX;
    int is_found = __real_luaH_next(lua, table, key);
    size_t to = is_found && from != SIZE_MAX ? cost_position(table, key) : slots;

    script_work(script_of(lua),
                4 + script_of(lua)->longest_chain + (from < to ? (to - from) / 6 : 0));
    return is_found;
}

/* Keys can be chosen so that they collide. A lookup has no lua_State to charge, so the longest
 * chain that an assignment has met makes every later instruction more expensive. */
static void cost_assignment(lua_State *lua, const struct vm_table *table, const void *nodes,
                            const struct vm_value *value)
{
    struct script *script = script_of(lua);
    uint32_t length = 0;

    if (cost_node_count(table) <= SMALL_TABLE)
        return;
    for (const struct vm_node *node = cost_node(table, value); node; node = node->next)
        length++;
    if (length > SMALL_TABLE && length > script->longest_chain)
        script->longest_chain = length;
    script_work(script, length + (table->nodes == nodes ? 2 : 20 * cost_node_count(table)));
}

VM_WRAP(struct vm_value *, luaH_set,
        (lua_State * lua, struct vm_table *table, const struct vm_value *key))
{
    const void *nodes = table->nodes;
    struct vm_value *value;

    vm_check_writable(lua, table);
    value = __real_luaH_set(lua, table, key);
    cost_assignment(lua, table, nodes, value);
    if (table->nodes != nodes) /* a rehash counts the entries of the array part */
        script_work(script_of(lua), (uint64_t)table->array_size / 8);
    return value;
}

VM_WRAP(void, lua_rawgeti, (lua_State * lua, int at, int index))
{
    script_work(script_of(lua), 1);
    __real_lua_rawgeti(lua, at, index);
}

VM_WRAP(struct vm_value *, luaH_setnum, (lua_State * lua, struct vm_table *table, int index))
{
    const void *nodes = table->nodes;
    struct vm_value *value;

    vm_check_writable(lua, table);
    value = __real_luaH_setnum(lua, table, index);
    cost_assignment(lua, table, nodes, value);
    script_work(script_of(lua), table->nodes == nodes ? 1 : 10);
    return value;
}

/* --- the compiler: to add a jump to a list of jumps, it walks to the end of that list */

static void cost_jumps(const struct vm_compiler *compiler, int at)
{
    uint64_t length = 0;

    for (int offset = 0; at >= 0 && offset != -1; at += 1 + offset, length++)
        offset = (int)(compiler->prototype->code[at] >> 14) - 131071;
    script_work(script_of(compiler->lua), length);
}

VM_WRAP(void, luaK_concat, (struct vm_compiler * compiler, int *list, int other))
{
    cost_jumps(compiler, *list);
    __real_luaK_concat(compiler, list, other);
}

VM_WRAP(void, luaK_infix, (struct vm_compiler * compiler, int op, struct vm_expression *left))
{
    cost_jumps(compiler, left->true_jumps);
    cost_jumps(compiler, left->false_jumps);
    __real_luaK_infix(compiler, op, left);
}

/* --- garbage collection */

/* A script may set the size of a step, but that has no effect. Marking one large table is a single
 * step, so each cycle costs by the size of the heap as well. */
VM_WRAP(void, luaC_step, (lua_State * lua))
{
    const struct vm_global *global = vm_thread_of(lua)->global;
    int multiplier = lua_gc(lua, LUA_GCSETSTEPMUL, LUAI_GCMUL);

    script_work(global->script,
                150 + (global->gc_phase == 0 ? (uint64_t)lua_gc(lua, LUA_GCCOUNT, 0) * 12 : 0));
    script_ready_touch(global->script); /* the collector marks and unlinks objects */
    __real_luaC_step(lua);
    lua_gc(lua, LUA_GCSETSTEPMUL, multiplier);
}

/* Finishes the cycle that has begun, and runs another, in steps. */
VM_WRAP(void, luaC_fullgc, (lua_State * lua))
{
    for (int cycles = vm_thread_of(lua)->global->gc_phase == 0; cycles < 2;)
        cycles += lua_gc(lua, LUA_GCSTEP, 0);
}
