/* edge_crdt.h: CRDT types over HTTP (docs/reference/clients.md#types), shared by the files
 * edge_crdt*.c. */
#ifndef GOSSAMER_EDGE_CRDT_H
#define GOSSAMER_EDGE_CRDT_H

#include "edge_api_impl.h"

/* Where in a collection a change goes: the path of its row name
 * (docs/internals/types.md#collections), while a body is walked. `fields` names it for people. */
struct edge_place {
    size_t size;
    unsigned depth; /* levels of maps */
    uint8_t bytes[PATH_SIZE_MAX];
};

/* The changes of one request as they are gathered: n x (path length u16 | path | type u8 |
 * argument length u32 | argument), what OP_UPDATE takes with is_multi_row. */
struct edge_changes {
    struct edge_call *call;
    struct buffer *list;
    unsigned count;    /* changes of rows */
    unsigned elements; /* members, fields and elements named */
    struct edge_place place;
};

/* edge_type_find returns the type of a name, TYPE_COUNT when there is none. */
unsigned edge_type_find(struct slice name);
/* edge_crdt_changes walks the JSON of an update. False: call->fault. */
bool edge_crdt_changes(struct edge_changes *changes, const json_t *json);
/* edge_crdt_short gathers one change said by query parameters; false: call->fault. Nothing is
 * gathered where there is none. */
bool edge_crdt_short(struct edge_changes *changes);

/* The read of one member or field. */
struct edge_crdt_read {
    struct flow flow;
    bool is_missing; /* the element was not found, and the last result is that of the key itself */
    size_t context_size;
    uint8_t context[CONTEXT_SIZE_MAX]; /* of the missing element */
};

#endif
