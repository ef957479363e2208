/* Copies the stored rows of a backup into a table that has the same columns, as
 * nodes and gateways both do for RESTORE (doc/internals/online-restore.md). A
 * row keeps its bytes and its chunks, so only its entries are computed. */
#ifndef EXPR_PUSHDOWN_IMPORT_H
#define EXPR_PUSHDOWN_IMPORT_H

#include "cluster/catalog.h"
#include "expr/index.h"

/* A Bloom filter of the rows that an archive's segments change. Its size is a
 * power of two, or 0 if no row changes. A chunk counts as its row. */
#define EX_CHANGES_MAX (512u << 10)
void ex_changes_add(uint8_t *filter, size_t size, struct str key);
bool ex_changes_have(struct str filter, struct str key);
/* Shrinks a filter to the size that suits so many keys, and returns that. */
size_t ex_changes_fold(uint8_t *filter, size_t size, uint64_t keys);

struct ex_import {
	const struct cl_table *table;
	struct ex_index **indexes; /* those with entries or expressions */
	uint32_t n_indexes;

	/* Takes a row or a chunk of `table`, as views into the caller's, or an
	 * entry, which is in the caller's arena. */
	struct err *(*put)(void *arg, const struct cl_table *t, struct str pk,
	    struct str value);
	/* Takes the key of a row whose entries were not put, because they
	 * depend on chunks. */
	struct err *(*postpone)(void *arg, struct str pk);
	void *arg;
};

/* Sets the first three fields. */
struct err *ex_import_open(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, struct ex_import *x);
/* Copies a live row or a chunk, whose header it resets in place. XX001 if it is
 * malformed. */
struct err *ex_import_row(const struct ex_import *x, struct arena *a,
    struct str pk, struct str value);
/* Whether any entry depends on the column. */
bool ex_import_reads(const struct ex_import *x, uint32_t column);
/* Puts the entries of a postponed row, given those values by position. */
struct err *ex_import_entries(const struct ex_import *x, struct arena *a,
    struct str pk, const struct val *row);
/* Returns 23505, for a key that is taken by another value. */
struct err *ex_import_duplicate(struct arena *a);

/* The output of a page of CL_PAGE_RESTORE has this byte, and then records of a
 * kind and their strings, each with its length. */
#define EX_IMPORT_FORMAT 1u
enum ex_import_record {
	EX_IMPORT_CHANGED = 1,  /* the key and value of a row in the filter */
	EX_IMPORT_POSTPONED = 2 /* a primary key */
};

#endif
