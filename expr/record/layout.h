/* Records list their fields by position, so a value in memory has the *layout*
 * of one catalog: the fields that its type has there. They may be followed by
 * those that the type has gained since, with one value for each column id. */
#ifndef EXPR_RECORD_LAYOUT_H
#define EXPR_RECORD_LAYOUT_H

#include "cluster/catalog.h"
#include "expr/record/record.h"

/* A conversion between layouts. It does nothing if a catalog is NULL. */
struct ex_refit {
	const struct cl_catalog *from, *to;
	bool extends; /* fields that `to` does not have yet are appended */
	/* Whether the rows of this relation stay as they are. May be NULL. */
	bool (*exempt)(const void *arg, uint32_t relation);
	const void *arg;
};

static inline bool
ex_may_hold_records(uint32_t type)
{
	enum ex_type_kind kind = ex_type_kind(type);

	return kind == EX_KIND_COMPOSITE || kind == EX_KIND_TABLE_ROW ||
	       type == EX_RECORD || type == EX_RECORD_ARRAY;
}

/* Whether the row type has gained or lost a field. */
bool ex_refit_changes(const struct ex_refit *r, uint32_t type);
/* Whether it has lost the field that has this position in r->from. */
bool ex_refit_drops(const struct ex_refit *r, uint32_t type, uint32_t field);
/* Converts the records in *v, at any depth. */
struct err *ex_refit(struct arena *a, const struct ex_refit *r, struct val *v);
/* The same for n values. It replaces *vals by a copy if necessary. */
struct err *ex_refit_row(
    struct arena *a, const struct ex_refit *r, uint32_t n, struct val **vals);

/* ---- the running expression ----
 *
 * Its values have the layout of its plan, but ex_user_type describes the
 * present fields. So a function that takes a whole record apart, or builds one
 * from a description, converts it. Nested records are converted in their turn.
 */

bool ex_record_is_outdated(uint32_t type);
bool ex_field_is_dropped(uint32_t type, uint32_t field);
/* Returns v, which may be NULL, with the present fields. */
struct val ex_record_present(struct arena *a, struct val v);
/* As ex_record_make, from the present fields. */
struct err *ex_record_make_planned(struct arena *a, uint32_t type,
    const struct ex_shape *names, const struct val *values, uint32_t n,
    struct val *out);
/* Whether sort and hash keys need the second function, which sets the dropped
 * fields to NULL at any depth. */
bool ex_keys_are_outdated(void);
struct err *ex_blank_dropped(struct arena *a, struct val *v);

#endif
