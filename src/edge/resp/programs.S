/* programs.S: programs.lua as bytes of the program, for resp_script.c. */
    .section .rodata
    .global resp_programs, resp_programs_end
    .hidden resp_programs, resp_programs_end
resp_programs:
    .incbin "src/edge/resp/programs.lua"
resp_programs_end:
    .section .note.GNU-stack,"",@progbits
