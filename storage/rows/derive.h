/* Computes in the sandbox what rows have in a *computed* index: one that is
 * inverted, or calls an untrusted function (expr/pushdown/trust.h). A job that
 * does so must be submitted as slow (base/engine.h). */
#ifndef STORAGE_ROWS_DERIVE_H
#define STORAGE_ROWS_DERIVE_H

#include "expr/inverted/inverted.h"

struct st_derived {
	struct str pk, row; /* the input, with its large values filled in */
	bool done;
	struct err *error;
	struct str key; /* as of ex_index_row_key; empty: the row has none */
	struct ex_postings postings; /* instead, in an inverted index */
};

bool st_index_is_computed(const struct cl_index *x);

/* Whether an error with the SQLSTATE that begins this text is a *fault*: one
 * that another replica or another attempt need not get for the same row. */
bool st_is_fault(struct str text);
/* Whether the error, which may be NULL, is an exceeded limit of memory or time.
 */
bool st_is_over_limit(const struct err *e);

/* The same for the SQLSTATE that begins this text. */
bool st_names_limit(struct str text);

/* Completes list[0], and as many of the following rows as fit into one reply.
 * Rows that are done are passed over. The results live in `a`. */
void st_derive(struct arena *a, const struct cl_table *t,
    const struct cl_index *x, struct st_derived *list, uint32_t n);

/* The limits decide whether a row is admitted: to the log, to an index that is
 * being built, or with its terms to an inverted one. For a row that is
 * `admitted` they are stretched (base/sandbox.h). st_derive presumes that of
 * the rows of any other index. */
void st_derive_as(struct arena *a, const struct cl_table *t,
    const struct cl_index *x, struct st_derived *list, uint32_t n,
    bool admitted);

/* A batch of rows that takes this long is costly. */
#define ST_DERIVE_COSTLY_US 100000u
/* As st_derive, but all rows together get only that much processor time. */
void st_derive_briefly(struct arena *a, const struct cl_table *t,
    const struct cl_index *x, struct st_derived *list, uint32_t n);

/* Reads one row's part of the sandbox's reply; false if it is malformed. */
bool st_derived_get(struct arena *a, struct cur *c, struct st_derived *d);
void st_derived_put(
    struct buf *b, const struct st_derived *d, uint32_t n_columns);

#endif
