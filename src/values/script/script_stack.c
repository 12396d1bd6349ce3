/* script_stack.c: a function on a stack of its own, and the ways in and out
 * (docs/internals/scripts.md#separate-stacks). */
#include "script_room.h"
#include <stdlib.h>

/* Lua nests 200 calls of C functions at most, and the largest take 9 KB; the rest is for a pattern
 * (PATTERN_MAX in script_match.c). The system gives what is used of it. Blocks of 4 MB it gives and
 * takes one by one (host_memory.c), which would double the time of a small script. */
#define STACK_SIZE (15u << 18)

/* The checks of a build with sanitizers have to know on which stack they are. */
#if defined(__has_feature)
#if __has_feature(address_sanitizer)
#define IS_CHECKED
#endif
#endif
#ifdef IS_CHECKED
#include <sanitizer/common_interface_defs.h>
#define leave_for(save, bottom, size) __sanitizer_start_switch_fiber(save, bottom, size)
#define arrive(saved, bottom, size) __sanitizer_finish_switch_fiber(saved, bottom, size)
#else
#define leave_for(save, bottom, size) ((void)0)
#define arrive(saved, bottom, size) ((void)0)
#endif

/* makecontext passes only ints. */
static void stack_begin(unsigned high, unsigned low)
{
    struct script *script = (struct script *)((uintptr_t)high << 32 | low);

    arrive(NULL, &script->stack.caller, &script->stack.caller_size);
    script_live(script);
}

bool script_stack_init(struct script *script)
{
    struct script_stack *stack = &script->stack;

    stack->memory = malloc(STACK_SIZE);
    if (!stack->memory)
        return false;
    getcontext(&stack->inside);
    stack->inside.uc_stack = (stack_t){.ss_sp = stack->memory, .ss_size = STACK_SIZE};
    makecontext(&stack->inside, (void (*)(void))stack_begin, 2, (unsigned)((uintptr_t)script >> 32),
                (unsigned)(uintptr_t)script);
    /* Only ASan reads this from now on, to clear the stack's shadow memory at every switch. */
    stack->inside.uc_stack.ss_size = 0;
    return true;
}

void script_stack_enter(struct script_stack *stack)
{
    leave_for(&stack->saved_outside, stack->memory, STACK_SIZE);
    swapcontext(&stack->outside, &stack->inside);
    arrive(stack->saved_outside, NULL, NULL);
}

void script_stack_leave(struct script_stack *stack)
{
    leave_for(&stack->saved_inside, stack->caller, stack->caller_size);
    swapcontext(&stack->inside, &stack->outside);
    arrive(stack->saved_inside, &stack->caller, &stack->caller_size);
}

void script_stack_free(struct script_stack *stack)
{
    free(stack->memory);
}
