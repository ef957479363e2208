/* Reads the keys of an index from ordered entry rows: those of its entry table,
 * or those that a unique or global index has anyway
 * (doc/internals/entry-tables.md). */
#ifndef GATEWAY_KV_ENTRY_KEYS_H
#define GATEWAY_KV_ENTRY_KEYS_H

#include "gateway/kv/source_int.h"

struct gw_index_key {
	struct str order;      /* the index's columns, and then ... */
	struct str pk;         /* ... this */
	struct str projection; /* if it was asked for, and the entry has one */
};

struct gw_entry_keys {
	struct gw_source *src;
	struct arena *arena;
	const struct sql_scan_req *what; /* of the index */
	struct sql_scan_req req;         /* of the entry rows */
	struct sql_scan *scan;
	cl_stamp since; /* older snapshots lack entry rows */
	uint32_t owner; /* the id of the column with the primary key, or 0 */
	bool widened;   /* `req` may find keys that are not wanted */
	/* The index is in a language's order, and `req` has plain values. */
	bool plain;
	/* The index is unique and has an outdated order. Its entry rows then
	 * yield only candidates: primary keys, in any order. */
	bool unordered;
	/* With several plain ranges, all keys are read at once and sorted. */
	struct gw_index_key *sorted;
	uint32_t n_sorted, returned;
	uint64_t read;
	bool ended;  /* every wanted key has been returned */
	bool unable; /* the local entries have to supply the rest */
};

/* Whether entry rows hold all keys of the request, and are probably cheaper
 * than the local entries. Does not yield or allocate. */
bool gw_entry_keys_suit(
    const struct gw_source *src, const struct sql_scan_req *what);
/* Whether the request's candidates come from an index with an outdated order.
 * The nodes would not find the rows by those ranges, and must not get them. */
bool gw_names_outdated_index(
    const struct gw_source *src, const struct sql_scan_req *what);
/* Sets k->req, right after gw_entry_keys_suit. */
void gw_entry_keys_init(struct gw_entry_keys *k, struct gw_source *src,
    struct arena *a, const struct sql_scan_req *what);
/* Asks for the projections too, if the entry rows have any. */
void gw_entry_keys_project(struct gw_entry_keys *k);
/* Starts to read up to `most` keys, in order. */
struct err *gw_entry_keys_open(struct gw_entry_keys *k, uint64_t most);
/* Returns the next key in k->arena, unless it sets `ended` or `unable`. */
struct err *gw_entry_keys_next(
    struct gw_entry_keys *k, struct gw_index_key *out);
/* Takes the outcome of any read of k->req. It turns the errors that concern
 * only the entry rows into `unable`, and returns the others. */
struct err *gw_entry_keys_check(struct gw_entry_keys *k, struct err *e);

/* Whether the request's ranges have this key. */
bool gw_scan_wants(const struct sql_scan_req *what, struct str key);

#endif
