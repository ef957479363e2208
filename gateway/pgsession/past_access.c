#include "gateway/pgsession/past_access.h"

#include "base/map.h"
#include "cluster/oid.h"
#include "cluster/roles.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source.h"
#include "gateway/session/identity.h"
#include "sql/access/need.h"
#include "sql/bind/stored.h"
#include "sql/partition/tree.h"
#include "sql/rewrite/policy.h"

struct gw_past_access {
	struct map *unchanged; /* by table id and column id */
	/* A deciding condition calls a routine, so every table that routines
	 * read in this snapshot counts as deciding. */
	bool routines_decide;
};

struct checking {
	struct gw_portal *p;
	struct arena *arena;
	const struct cl_catalog *catalog;
	struct gw_past_access *state;
	uint32_t reader;
	struct map *views; /* already visited, by id */
};

/* ---- comparing a table with its past ---- */

struct side {
	struct sql_source *source;
	struct sql_scan *scan;
	struct arena *arena; /* of the row */
	struct sql_row row;
	bool more;
};

static struct err *
advance(struct side *s)
{
	arena_reset(s->arena);
	return s->source->ops->scan_next(s->scan, s->arena, &s->row, &s->more);
}

static struct err *
open_side(struct side *s, struct arena *a, struct gw_stmt *stmt,
    const struct sql_scan_req *what)
{
	struct sql_scan *scan;

	s->source = gw_source_new(a, stmt);
	s->arena = arena_new(a, "row");
	TRY(s->source->ops->scan_open(s->source, a, what, &scan));
	s->scan = scan;
	return advance(s);
}

/* With `whole`, any write is a change. Otherwise only the scanned column
 * counts, in the rows that both sides have. */
static struct err *
merge(struct gw_stmt *stmt, struct side *was, struct side *is, bool whole,
    bool *same)
{
	*same = true;
	while (*same && was->more && is->more) {
		int order = str_cmp(was->row.key, is->row.key);

		if (whole)
			*same = !order && was->row.stamp == is->row.stamp;
		else if (!order)
			*same = ex_equal(ex_const(is->arena, was->row.vals[0]),
			    ex_const(is->arena, is->row.vals[0]));
		if (order <= 0)
			TRY(advance(was));
		if (order >= 0)
			TRY(advance(is));
		TRY(gw_stmt_breathe(stmt, is->arena));
	}
	*same &= !whole || was->more == is->more;
	return NULL;
}

static struct err *
compare(
    struct checking *x, const struct cl_table *t, uint32_t column, bool *same)
{
	const struct sql_scan_req what = {.table = t,
	    .columns = &column,
	    .n_columns = column != 0,
	    .ordered = true,
	    .in_snapshot = true};
	struct arena *a = arena_new(x->arena, "comparison");
	struct gw_stmt present = x->p->stmt;
	struct side was = {0}, is = {0};
	struct err *e;

	present.snapshot = NULL;
	e = open_side(&was, a, &x->p->stmt, &what);
	if (!e)
		e = open_side(&is, a, &present, &what);
	if (!e)
		e = merge(&present, &was, &is, !column, same);
	if (e)
		e = err_copy(x->arena, e);
	if (was.scan)
		was.source->ops->scan_close(was.scan);
	if (is.scan)
		is.source->ops->scan_close(is.scan);
	arena_free(a);
	gw_stmt_progress(&x->p->stmt);
	return e;
}

static struct err *
denied(struct checking *x, const struct cl_table *t)
{
	return err_hint(
	    err_detail(
		ERR(x->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "permission denied to read rows as of an earlier time"),
		"Table \"%.*s\" decides which rows the role may read, and has "
		"changed since that time.",
		STR_FMT(t->name)),
	    "Read as of a later time, or as a role that may read all rows.");
}

/* Column 0 stands for the whole table. Rows are matched by primary key, so a
 * key column cannot differ. */
static struct err *
require_unchanged(
    struct checking *x, const struct cl_table *root, uint32_t column)
{
	uint32_t n;
	const struct cl_table **tree =
	    sql_part_tables(x->arena, x->catalog, root, &n);

	for (uint32_t i = 0; i < n; i++) {
		const struct cl_table *t = tree[i];
		const struct cl_column *c =
		    column ? sql_part_column(root, column, t) : NULL;
		const uint32_t key[2] = {t->id, c ? c->id : 0};
		bool same = false;

		if (t->partitioning.strategy || cl_id_is_temp(t->id) ||
		    (c && cl_table_in_key(t, c->id)) ||
		    map_get(x->state->unchanged, MAP_KEY(&key)))
			continue;
		TRY(compare(x, t, key[1], &same));
		if (!same)
			return denied(x, root);
		map_put(x->state->unchanged, MAP_KEY(&key), x->state);
	}
	return NULL;
}

/* ---- the data that decides ---- */

/* Checks all that stored SQL reads, from its reference `first` on. The binder
 * has expanded the same views, which bounds the depth. */
static struct err *
check_inputs(
    struct checking *x, const struct cl_stored_sql *sql, uint32_t first)
{
	for (uint32_t i = first; i < sql->n_references; i++) {
		const struct cl_reference *r = &sql->references[i];
		const struct cl_object *o =
		    r->kind == CL_TABLE || r->kind == CL_VIEW
			? sql_stored_relation(x->catalog, r)
			: NULL;

		x->state->routines_decide |= r->kind == CL_ROUTINE;
		if (o && o->kind == CL_TABLE) {
			TRY(require_unchanged(x, &o->u.table, 0));
		} else if (o && !map_get(x->views, MAP_KEY(&o->id))) {
			map_put(x->views, MAP_KEY(&o->id), x);
			TRY(check_inputs(x, &o->u.view.definition, 0));
		}
	}
	return NULL;
}

static bool
has_privileges_of(const struct checking *x, uint32_t role)
{
	return cl_role_has_privileges_in(
	    x->catalog, x->p->env.database, x->reader, role);
}

static struct err *
check_policies(struct checking *x, const struct cl_table *t, uint32_t role)
{
	const struct sql_secured use = {
	    .table = t, .env = &x->p->env, .definer = role};
	const struct cl_policy *policy;
	size_t at = 0;

	if (!sql_row_security_active(x->catalog, role, t))
		return NULL;
	while ((policy = cl_policy_each(x->catalog, cl_table_oid(t), &at))) {
		struct cl_policy reading = *policy;

		if (!policy->visible ||
		    !sql_policy_applies(&use, policy, SQL_POLICY_SELECT))
			continue;
		/* The first reference is to the policy's own row. */
		TRY(check_inputs(x, policy->visible, 1));
		reading.check = NULL;
		for (uint32_t i = 0; i < t->n_columns; i++)
			if (sql_policy_reads_column(x->arena, use.env, &reading,
				t->id, t->columns[i].id))
				TRY(require_unchanged(x, t, t->columns[i].id));
	}
	return NULL;
}

/* Whether the view is declared to hide rows, or may show each role others. */
static bool
controls_access(struct arena *a, const struct cl_view *v)
{
	static const char *const words[] = {"current_user", "current_role",
	    "session_user", "user", "getpgusername", "current_setting",
	    "pg_has_role", "has_table_privilege"};
	const struct cl_stored_sql *sql = &v->definition;

	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		if (sql_text_names(a, sql->text, str_c(words[i])))
			return true;
	for (uint32_t i = 0; i < sql->n_references; i++)
		if (sql->references[i].kind == CL_ROUTINE)
			return true;
	return sql_view_has_option(v, STR("security_barrier"));
}

static const struct cl_table *
table_read(const struct checking *x, const struct sql_need *n)
{
	return n->kind == CL_TABLE && n->privileges & CL_SELECT
		   ? cl_catalog_table(x->catalog, n->id)
		   : NULL;
}

/* Whether a view gives the reader rows of a table that it cannot read itself.
 */
static bool
is_lent(const struct checking *x, const struct sql_need *n)
{
	const struct cl_table *t = table_read(x, n);

	return t && n->role && !has_privileges_of(x, n->role) &&
	       (!cl_may(x->catalog, x->reader, CL_TABLE, t->id, CL_SELECT) ||
		   sql_row_security_active(x->catalog, x->reader, t));
}

/* The condition and the lent table may be in different, nested views. */
static struct err *
check_views(struct checking *x, const struct sql_need *needs)
{
	bool lent = false, controlled = false;
	const struct cl_object *o;

	for (const struct sql_need *n = needs; n; n = n->next) {
		lent |= is_lent(x, n);
		if (n->kind == CL_VIEW &&
		    (o = cl_find(x->catalog, CL_VIEW, n->id)))
			controlled |= controls_access(x->arena, &o->u.view);
	}
	for (const struct sql_need *n = needs; lent && controlled && n;
	     n = n->next)
		if (n->kind == CL_VIEW &&
		    (o = cl_find(x->catalog, CL_VIEW, n->id)))
			TRY(check_inputs(x, &o->u.view.definition, 0));
	return NULL;
}

static struct err *
check_needs(struct checking *x, const struct sql_need *needs)
{
	const struct gw_session *s = x->p->session;
	uint32_t definer = gw_identity_definer(s);
	bool all = (definer && !has_privileges_of(x, definer)) ||
		   (s->nesting.routine && x->state->routines_decide);

	for (const struct sql_need *n = needs; n; n = n->next) {
		const struct cl_table *t = table_read(x, n);

		if (t && all)
			TRY(require_unchanged(x, t, 0));
		else if (t)
			TRY(check_policies(
			    x, t, n->role ? n->role : x->p->env.role));
	}
	return check_views(x, needs);
}

struct err *
gw_past_access_check(struct gw_portal *p, const struct sql_prepared *query)
{
	struct checking x = {.p = p,
	    .catalog = p->env.catalog,
	    .reader = gw_identity_caller(p->session)};
	struct gw_snapshot *snap = p->snapshot;
	struct err *e;

	/* In a routine, the clause is the choice of the routine's owner. */
	if (query->as_of)
		x.reader = p->session->role;
	if (cl_role_is_superuser(x.catalog, x.reader))
		return NULL;
	if (!snap->access) {
		snap->access = NEW(snap->arena, struct gw_past_access);
		snap->access->unchanged = map_new(snap->arena);
	}
	x.state = snap->access;
	x.arena = arena_new(p->arena, "past access");
	x.views = map_new(x.arena);
	e = check_needs(&x, query->needs);
	if (e)
		e = err_copy(p->arena, e);
	arena_free(x.arena);
	return e;
}
