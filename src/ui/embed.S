/* embed.S: the files of this directory as bytes of the program, for edge_page.c. Each is
 * its path behind /ui, then itself, after the sizes of both; a size of 0 ends the row. */
    .section .rodata
    .macro entry path, name
    .balign 4
    .long 2f - 1f, 3f - 2f
1:  .ascii "/\path"
2:  .incbin "src/ui/\name"
3:
    .endm
    .macro file name
    entry \name, \name
    .endm

    .global ui_files
    .hidden ui_files
    .balign 4
ui_files:
    entry "", index.html
    file access.js
    file admin.js
    file app.js
    file ask.js
    file audit.js
    file backups.js
    file certificates.js
    file chart.js
    file collection.js
    file cron.js
    file deeds.js
    file dom.js
    file events.js
    file file.js
    file files.js
    file find.js
    file forms.js
    file history.js
    file home.js
    file icon.svg
    file key.js
    file keys.js
    file merge.js
    file mesh.js
    file peer.js
    file places.js
    file redis.js
    file replay.js
    file routes.js
    file services.js
    file sql.js
    file sqlchart.js
    file store.js
    file style.css
    file trace.js
    file transfers.js
    file typed.js
    file value.js
    file verdict.js
    .balign 4
    .long 0

    .section .note.GNU-stack, "", %progbits
