/* builtins.S: embeds builtins.lua, for redis_cache.c. */
    .section .rodata
    .global redis_builtins, redis_builtins_end
    .hidden redis_builtins, redis_builtins_end
redis_builtins:
    .incbin "src/values/redis/builtins.lua"
redis_builtins_end:
    .section .note.GNU-stack,"",@progbits
