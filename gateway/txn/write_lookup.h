/* Looks up the keys of one call's writes before they enter the write buffer,
 * and locks them in a block. Only overlay_write.c uses it. */
#ifndef GATEWAY_TXN_WRITE_LOOKUP_H
#define GATEWAY_TXN_WRITE_LOOKUP_H

#include "gateway/txn/overlay_int.h"

/* One call's worth. */
struct writing {
	struct gw_overlay_source *os;
	struct arena *arena;
	struct sql_write *w;
	size_t n;
	bool last;
	bool looked_up; /* its keys, without waiting for the commit */
	bool rereads;   /* the rows that it replaces, at their leaders */
	bool yielded;   /* see sql_write.yields */
	bool *busy;     /* as in sql_lock_req */
	uint64_t first_seq;
	struct gw_captured *captured; /* or NULL */
	bool *taken;                  /* inserts whose key the cluster has */
	bool *changed; /* rows that others changed before they were locked */
	const struct cl_table *asked; /* deleted from last, ... */
	bool unfenced;                /* ... and the marks of that change */
	uint16_t keys_off;
	const struct cl_table *recent; /* written last, ... */
	const struct gw_overlay_table
	    *entry; /* ... and the transaction's entry */
};

/* Sets `taken`, `changed` and `yielded`. May wait for locks. */
struct err *gw_writes_look_up(struct writing *wr);
/* The lock that the transaction has on w's key, or that its speculative pass
 * will take. */
enum sql_row_lock gw_write_lock_held(
    const struct gw_stmt *s, const struct sql_write *w);

#endif
