/* script_stack.c: the C stack on which a script runs, and the switches to and from it
 * (docs/internals/scripts.md#separate-stacks). The ucontext functions make a system call for the
 * signal mask, so they only enter a new stack for the first time. All later switches are jumps. */
#include "script_room.h"
#include <stdlib.h>
#include "ensure.h"

/* Lua nests 200 calls of C functions at most, and the largest take 9 KB; the rest is for a pattern
 * (PATTERN_MAX in script_match.c). Only the pages that are used become resident. From 4 MB on, each
 * allocation would be a separate mapping (host_memory.c). */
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

/* This is _longjmp. Under its own name, _FORTIFY_SOURCE replaces it by a version that mistakes a
 * jump to a stack at a lower address for a jump into a function that has returned. */
[[noreturn]] void script_stack_jump(jmp_buf target, int value) __asm__("_longjmp");

/* The outermost function of a stack. It never returns, so every script can start by jumping into
 * it. makecontext passes only ints. */
static void stack_main(unsigned high, unsigned low)
{
    struct script_stack *volatile stack = (struct script_stack *)((uintptr_t)high << 32 | low);

    (void)_setjmp(stack->start);
    arrive(stack->saved_inside, &stack->caller, &stack->caller_size);
    script_live(stack->script);
}

[[noreturn]] static void stack_create(struct script_stack *stack)
{
    ucontext_t *context = &stack->context;

    getcontext(context);
    context->uc_link = NULL;
    context->uc_stack = (stack_t){.ss_sp = stack->memory, .ss_size = STACK_SIZE};
    makecontext(context, (void (*)(void))stack_main, 2, (unsigned)((uintptr_t)stack >> 32),
                (unsigned)(uintptr_t)stack);
    stack->is_entered = true;
    leave_for(&stack->saved_outside, stack->memory, STACK_SIZE);
    setcontext(context);
    ensure_unreachable();
}

struct script_stack *script_stack_new(void)
{
    struct script_stack *stack = malloc(sizeof *stack + STACK_SIZE);

    if (stack)
        *stack = (struct script_stack){};
    return stack;
}

/* Jumps to `target` on the stack, and returns when the script leaves it. */
static void stack_switch(struct script_stack *stack, jmp_buf target)
{
    if (_setjmp(stack->outside) == 0) {
        if (!stack->is_entered)
            stack_create(stack);
        leave_for(&stack->saved_outside, stack->memory, STACK_SIZE);
        script_stack_jump(target, 1);
    }
    arrive(stack->saved_outside, NULL, NULL);
}

void script_stack_start(struct script_stack *stack, struct script *script)
{
    stack->script = script;
    stack_switch(stack, stack->start);
}

void script_stack_enter(struct script_stack *stack)
{
    stack_switch(stack, stack->inside);
}

void script_stack_leave(struct script_stack *stack)
{
    if (_setjmp(stack->inside) == 0) {
        leave_for(&stack->saved_inside, stack->caller, stack->caller_size);
        script_stack_jump(stack->outside, 1);
    }
    arrive(stack->saved_inside, &stack->caller, &stack->caller_size);
}
