/* Operators that read rows ahead, so that the subqueries of these rows run as
 * a batch (prefetch.h), and so do their calls of libraries (library_calls.h).
 * They return the rows of their child in the same order, and an error of the
 * child only after the rows that preceded it.
 *
 * A function that returns a node returns the child if there is nothing to
 * batch, or if reading the input of q ahead could be observed. */
#ifndef SQL_EXEC_BATCH_LOOKAHEAD_H
#define SQL_EXEC_BATCH_LOOKAHEAD_H

#include "sql/exec/batch/prefetch.h"

struct sql_side;

/* ---- sites.c ---- */
/* The parts of some expressions that a trial or a dry run evaluates. */
struct sql_sites;
/* Adds those of e to `sites`. Both may be NULL, and so is a list without any.
 */
struct sql_sites *sql_sites_add(
    struct sql_exec *x, struct sql_sites *sites, struct expr *e);
/* Adds the subqueries in e that read only the columns of these relations. */
struct sql_sites *sql_sites_within(struct sql_exec *x, struct sql_sites *sites,
    const struct sql_query *q, uint64_t rels, struct expr *e);
/* Adds those of `guard`, which may be NULL, and of the SET that it guards. */
struct sql_sites *sql_sites_of_set(struct sql_exec *x, struct sql_sites *sites,
    const struct sql_change *ch, struct expr *guard);
struct sql_sites *sql_sites_of_returning(
    struct sql_exec *x, const struct sql_change *ch);
/* Returns the calls of libraries among the sites, or NULL. */
struct sql_library_calls *sql_sites_library_calls(
    const struct sql_sites *sites);
bool sql_sites_have_subqueries(const struct sql_sites *sites);
struct err *sql_sites_try(struct sql_sites *sites, struct sql_exec *trial,
    const struct val *row, uint32_t width);

/* Rows that an operator already holds. */
struct sql_held_rows {
	const struct val *(*row)(
	    const void *arg, uint32_t i); /* NULL: skip it */
	const void *arg;
	uint32_t width;
	uint32_t prepared; /* 0 at first */
};
/* Call it before evaluating row i of n. `sites` may be NULL. */
struct err *sql_sites_prepare(struct sql_sites *sites,
    struct sql_held_rows *rows, uint32_t i, uint32_t n);

/* ---- lookahead.c ---- */
struct sql_lookahead {
	const struct sql_query *query;
	struct val *row; /* receives the columns of `side`, and is returned */
	const struct sql_side *side;
	uint32_t width;
	struct sql_sites *sites;
	/* Instead of sites: tries the row that is in `row`. */
	struct err *(*fn)(void *arg, struct sql_exec *trial);
	void *arg;
	struct sql_calls_ahead *calls; /* instead of either */
};
struct sql_node *sql_lookahead_node(
    struct sql_node *child, const struct sql_lookahead *spec);
/* For a reader that evaluates only these n expressions. */
struct sql_node *sql_lookahead_exprs(struct sql_node *child,
    const struct sql_query *q, uint32_t width, struct expr *const *es,
    uint32_t n);
/* For the grouping of q's base rows, which also evaluates n `others`. */
struct sql_node *sql_lookahead_groups(struct sql_node *child,
    const struct sql_query *q, struct expr *const *others, uint32_t n);
struct sql_node *sql_lookahead_having(
    struct sql_node *child, const struct sql_query *q, struct expr *having);
/* For a child that fills in the columns of some relations in `flat`. */
struct sql_node *sql_lookahead_rels(struct sql_node *child,
    const struct sql_query *q, uint64_t rels, struct val *flat,
    struct sql_sites *sites);

/* ---- lookahead_scan.c ---- */
/* A scan tests its filter itself, so it reads ahead on its source's rows. */
struct sql_scan_ahead;
struct sql_scan_input {
	struct sql_node *scan;
	struct err *(*next)(struct sql_node *scan, bool *more);
	struct sql_row *row; /* that `next` fills in */
	const uint32_t *pos; /* of its values in the base row */
	uint32_t n;
	bool by_index; /* the row has an `order` */
};
/* Returns NULL if the scan is to read no rows ahead. */
struct sql_scan_ahead *sql_scan_ahead_new(const struct sql_scan_input *in,
    const struct sql_query *q, struct expr *filter);
/* Takes the place of in->next. */
struct err *sql_scan_ahead_next(struct sql_scan_ahead *s, bool *more);

#endif
