#include "gateway/session/cursor_fields.h"

#include "cluster/catalog_kind.h"
#include "expr/record/record.h"
#include "gateway/session/session_int.h"
#include "sql/access/need.h"
#include "sql/bind/user_type.h"

/* ---- cursors ---- */

struct gw_fields_step {
	const struct gw_portal *cursor;
	const struct gw_activation *routine; /* that fetches, or NULL */
};

static void
follow(struct gw_portal *p)
{
	if (p && p->run->owns_inner)
		p = p->inner;
	if (p && p->run->opened && p->plan && !p->plan->prepared->utility &&
	    !p->plan->prepared->as_of && !p->run->stepping)
		p->run->follows_fields = true;
}

void
gw_cursors_follow_fields(struct gw_session *s)
{
	struct str name;
	void *named;

	for (size_t at = 0; map_next(s->portals, &at, &name, &named);)
		follow(named);
	for (struct gw_portal *p = s->nesting.suspended; p;
	     p = p->run->next_suspended)
		follow(p);
	follow(s->unnamed_portal);
}

struct err *
gw_fields_next(struct gw_portal *p, struct arena *row, struct val **vals)
{
	struct gw_session *s = p->session;
	const struct gw_fields_step step = {p, s->nesting.routine};
	const struct gw_fields_step *outer = s->fields_step;
	struct err *e;

	s->fields_step = &step;
	e = sql_next(p->run->cursor, row, vals);
	s->fields_step = outer;
	return e;
}

const struct gw_portal *
gw_fields_cursor(const struct gw_session *s)
{
	const struct gw_fields_step *step = s->fields_step;

	return step && step->routine == s->nesting.routine ? step->cursor
							   : NULL;
}

/* ---- values ---- */

/* The fields of a type in the plan and now. A dropped one keeps its place. */
struct versions {
	const struct cl_column *was, *is;
	uint32_t n_was, n_is;
};

/* Returns false if the type's values stay as they are. That holds for the rows
 * of a table that the cursor reads, whose new columns need not be NULL. */
static bool
find_versions(const struct gw_portal *p, uint32_t type, struct versions *v)
{
	const struct cl_object *was = sql_type_object(p->plan->catalog, type);
	const struct cl_object *is =
	    sql_type_object(gw_txn_catalog(p->session), type);

	if (!was || !is || !ex_type_is_record(type))
		return false;
	for (const struct sql_need *n = p->plan->prepared->needs; n;
	     n = n->next)
		if (was->kind != CL_TYPE && !n->system && n->id == was->id)
			return false;
	v->was = cl_object_columns(was, &v->n_was);
	v->is = cl_object_columns(is, &v->n_is);
	return v->n_was <= v->n_is;
}

bool
gw_fields_moved(const struct gw_portal *p, uint32_t type)
{
	struct versions v;

	if (!find_versions(p, type, &v))
		return false;
	for (uint32_t i = 0; i < v.n_was; i++)
		if (sql_column_visible(&v.was[i]) &&
		    !sql_column_visible(&v.is[i]))
			return true;
	return false;
}

/* The result of a routine may have the new fields already. */
static void
convert_ev(const void *arg, struct arena *a, uint32_t type, struct val **fields,
    uint32_t *n)
{
	const struct val *old = *fields, *end = old + *n;
	struct versions v;

	if (!find_versions(arg, type, &v))
		return;
	*fields = NEW_N(a, struct val, v.n_is + 1);
	*n = 0;
	for (uint32_t i = 0; i < v.n_is; i++) {
		bool has = old < end && sql_column_visible(
					    i < v.n_was ? &v.was[i] : &v.is[i]);

		if (sql_column_visible(&v.is[i]))
			(*fields)[(*n)++] = has ? *old : val_null(v.is[i].type);
		old += has;
	}
}

struct err *
gw_fields_convert(const struct gw_portal *p, struct arena *a,
    const struct val *vals, uint32_t n, struct val **out)
{
	*out = NEW_N(a, struct val, n + 1);
	for (uint32_t i = 0; i < n; i++) {
		(*out)[i] = vals[i];
		TRY(ex_records_edit(a, convert_ev, p, &(*out)[i]));
	}
	return NULL;
}

struct result_check {
	const struct gw_portal *cursor;
	bool *moved;
};

static void
check_ev(const void *arg, struct arena *a, uint32_t type, struct val **fields,
    uint32_t *n)
{
	const struct result_check *c = arg;

	(void)a;
	(void)fields;
	(void)n;
	*c->moved |= gw_fields_moved(c->cursor, type);
}

struct err *
gw_fields_check_result(const struct gw_portal *p, struct arena *a, struct val v)
{
	bool moved = false;

	TRY(ex_records_edit(
	    a, check_ev, &(struct result_check){p, &moved}, &v));
	if (!moved)
		return NULL;
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "the result type of a function lost a field while a query that "
	    "calls it was open");
}
