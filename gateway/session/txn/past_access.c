#include "gateway/session/txn/past_access.h"

#include "base/map.h"
#include "cluster/oid.h"
#include "cluster/roles.h"
#include "cluster/row.h"
#include "expr/fold.h"
#include "expr/property.h"
#include "expr/record/layout.h"
#include "expr/record/stored.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source.h"
#include "gateway/kv/source_versions.h"
#include "gateway/session/identity.h"
#include "sql/access/need.h"
#include "sql/bind/check.h"
#include "sql/bind/stored.h"
#include "sql/partition/tree.h"
#include "sql/rewrite/policy.h"

struct gw_past_access {
	struct map *unchanged; /* by comparison_key */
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
	bool steady; /* the role and settings stay as they are while it runs */
};

/* The rows that a condition admits, as far as a scan can test it. */
struct admitted {
	const struct cl_table *table;
	uint32_t *columns; /* the ids of those that the condition reads */
	uint32_t n_columns;
	struct expr *filter; /* over `columns`; NULL passes every row */
	bool partial;        /* the filter omits a part of the condition */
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

static bool
same_row(
    const struct side *was, const struct side *is, const struct admitted *rows)
{
	if (!rows)
		return was->row.stamp == is->row.stamp;
	for (uint32_t i = 0; rows->partial && i < rows->n_columns; i++)
		if (!ex_equal(ex_const(is->arena, was->row.vals[i]),
			ex_const(is->arena, is->row.vals[i])))
			return false;
	return true;
}

/* The admitted rows that have been written since the snapshot. */
struct written {
	struct map *keys;
	cl_stamp newest;
};

static void
note_write(struct written *w, const struct sql_row *row)
{
	map_put(w->keys, row->key, w);
	if (row->stamp > w->newest)
		w->newest = row->stamp;
}

static bool
deletes_one_of(const struct written *w, const struct cl_row *version)
{
	struct cl_row_head h;

	return version->key.len < CL_KEY_PREFIX ||
	       !cl_row_head(version->value, &h) ||
	       (h.flags & (CL_ROW_TOMBSTONE | CL_ROW_NEWCOMER) &&
		   map_get(w->keys, str_skip(version->key, CL_KEY_PREFIX)));
}

/* An equal key does not prove that two rows are one: a role may insert the key
 * of a row that it has lost. *same is true only if the table's history is
 * complete, and has no deletion of these keys. */
static struct err *
check_history(struct gw_stmt *stmt, struct arena *a, const struct cl_table *t,
    const struct written *w, bool *same)
{
	const struct gw_raw_request what = {.table = {t->id, t->placement},
	    .since = stmt->snapshot->kept.stamp,
	    .until = w->newest};
	struct gw_raw_scan *scan;
	struct gw_raw_page page;

	*same = false;
	if (what.until <= what.since)
		return NULL;
	TRY(gw_raw_open(stmt, a, &what, &scan));
	do {
		TRY(gw_raw_next(scan, a, &page));
		for (uint32_t i = 0; i < page.n_rows; i++)
			if (deletes_one_of(w, &page.rows[i]))
				return NULL;
	} while (page.status == GW_RAW_ROWS);
	*same = page.status == GW_RAW_END && !page.exact_from;
	return NULL;
}

/* Without `rows`, any write is a change. A missing row always is one: it may
 * have a new key, or have been hidden before it was deleted. */
static struct err *
merge(struct gw_stmt *stmt, struct side *was, struct side *is,
    const struct admitted *rows, struct written *w, bool *same)
{
	*same = true;
	while (*same && was->more && is->more) {
		int order = str_cmp(was->row.key, is->row.key);

		if (order) {
			*same = rows && order > 0;
		} else {
			*same = same_row(was, is, rows);
			if (w->keys && was->row.stamp != is->row.stamp)
				note_write(w, &is->row);
			TRY(advance(was));
		}
		TRY(advance(is));
		TRY(gw_stmt_breathe(stmt, is->arena));
	}
	*same &= !was->more && (rows || !is->more);
	return NULL;
}

static struct sql_scan_req
scan_request(
    struct arena *a, const struct cl_table *t, const struct admitted *rows)
{
	uint32_t n = rows ? rows->n_columns : 0;
	uint32_t *columns = NEW_N(a, uint32_t, n + 1);

	for (uint32_t i = 0; i < n; i++)
		columns[i] =
		    sql_part_column(rows->table, rows->columns[i], t)->id;
	return (struct sql_scan_req){.table = t,
	    .columns = columns,
	    .n_columns = n,
	    .filter = rows ? rows->filter : NULL,
	    .ordered = true,
	    .in_snapshot = true};
}

static struct err *
compare(struct checking *x, const struct cl_table *t,
    const struct admitted *rows, bool *same)
{
	const struct sql_scan_req what = scan_request(x->arena, t, rows);
	struct arena *a = arena_new(x->arena, "comparison");
	struct gw_stmt present = x->p->stmt;
	struct side was = {0}, is = {0};
	struct written w = {.keys = t->series.window_us ? NULL : map_new(a)};
	struct err *e;

	present.snapshot = NULL;
	e = open_side(&was, a, &x->p->stmt, &what);
	if (!e)
		e = open_side(&is, a, &present, &what);
	if (!e)
		e = merge(&present, &was, &is, rows, &w, same);
	if (!e && *same && w.newest)
		e = check_history(&x->p->stmt, a, t, &w, same);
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

static struct str
comparison_key(
    struct arena *a, const struct cl_table *t, const struct admitted *rows)
{
	struct buf key;

	buf_init(&key, a);
	buf_str(&key, MAP_KEY(&t->id));
	if (rows) {
		buf_str(&key, MAP_KEY(&rows->partial));
		buf_str(&key, MAP_KEY(&rows->n_columns));
		for (uint32_t i = 0; i < rows->n_columns; i++)
			buf_str(&key, MAP_KEY(&rows->columns[i]));
		if (rows->filter)
			ex_encode(&key, rows->filter);
	}
	return buf_view(&key);
}

/* Requires that `rows` are still admitted, or without them that the whole table
 * is unchanged. */
static struct err *
require_unchanged(struct checking *x, const struct cl_table *root,
    const struct admitted *rows)
{
	struct str key = comparison_key(x->arena, root, rows);
	const struct cl_table **tree;
	uint32_t n;

	if (map_get(x->state->unchanged, key))
		return NULL;
	tree = cl_descendants(x->arena, x->catalog, root, &n);
	for (uint32_t i = 0; i < n; i++) {
		bool same = false;

		if (tree[i]->partitioning.strategy ||
		    cl_id_is_temp(tree[i]->id))
			continue;
		TRY(compare(x, tree[i], rows, &same));
		if (!same)
			return denied(x, root);
	}
	map_put(x->state->unchanged, key, x->state);
	return NULL;
}

/* ---- conditions on a row ---- */

struct placing {
	struct arena *arena;
	struct admitted *rows;
};

static uint32_t
add_column(struct admitted *rows, uint32_t id)
{
	uint32_t at = 0;

	while (at < rows->n_columns && rows->columns[at] != id)
		at++;
	if (at == rows->n_columns)
		rows->columns[rows->n_columns++] = id;
	return at;
}

static struct err *
place_column(struct expr *e, void *arg, struct expr **out)
{
	const struct placing *p = arg;
	struct admitted *rows = p->rows;

	*out = NULL;
	if (e->node != EX_COLUMN)
		return NULL;
	ASSERT(e->u.col < rows->table->n_columns);
	*out = arena_dup(p->arena, e, sizeof *e);
	(*out)->u.col = add_column(rows, rows->table->columns[e->u.col].id);
	return NULL;
}

static bool
is_record_ev(const struct expr *e, void *arg)
{
	(void)arg;
	return ex_may_hold_records(e->type);
}

/* The tables below t have layouts of their own. */
static bool
may_need_conversion(const struct cl_table *t, const struct expr *e)
{
	return (ex_table_has_layouts(t) || t->partitioning.strategy ||
		   t->was_inherited) &&
	       ex_any_node(e, is_record_ev, NULL);
}

/* Stops at the first term that a node cannot test, because that term may guard
 * the later ones against errors. The binder bounds the depth. */
static void
add_terms(struct arena *a, struct admitted *rows, struct expr *e)
{
	struct expr *both = sql_both(a, rows->filter, e);

	if (ex_can_travel(both) && !may_need_conversion(rows->table, e))
		rows->filter = both;
	else if (e->node != EX_AND)
		rows->partial = true;
	else
		for (uint32_t i = 0; i < e->n_args && !rows->partial; i++)
			add_terms(a, rows, e->args[i]);
}

/* `b` has bound the condition over the table row. */
static struct err *
require_admitted(struct checking *x, const struct sql_bind *b,
    const struct cl_table *t, struct expr *condition)
{
	const struct ex_ctx ctx = {.arena = x->arena, .env = x->p->env.ex};
	struct admitted rows = {
	    .table = t, .columns = NEW_N(x->arena, uint32_t, t->n_columns + 1)};
	struct sql_rewrite how = {
	    .before = place_column, .arg = &(struct placing){x->arena, &rows}};

	if (x->steady && !b->calls_routines) {
		struct expr *folded = ex_fold(&ctx, condition);

		if (x->p->pauses &&
		    !ex_equal(folded, ex_fold_invariant(&ctx, condition)))
			x->p->run->checked_settings =
			    gw_settings_digest(x->p->session->settings);
		condition = folded;
	}
	TRY(sql_expr_rewrite(x->arena, condition, &how, &condition));
	if (!rows.n_columns)
		return NULL;
	add_terms(x->arena, &rows, condition);
	/* An INSERT replaces a sample without a deletion, and compaction
	 * changes its timestamp. So only equal values show that it is the same
	 * one. */
	for (uint32_t i = 0; t->series.window_us && i < t->n_columns; i++) {
		rows.partial = true;
		if (!(t->columns[i].flags & CL_COL_DROPPED))
			add_column(&rows, t->columns[i].id);
	}
	return require_unchanged(x, t, &rows);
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
			TRY(require_unchanged(x, &o->u.table, NULL));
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
	struct sql_bind b = {.arena = x->arena, .env = use.env};
	const struct cl_policy *policy;
	struct expr *condition = NULL;
	size_t at = 0;

	if (!sql_row_security_active(x->catalog, role, t))
		return NULL;
	while ((policy = cl_policy_each(x->catalog, cl_table_oid(t), &at))) {
		if (!policy->visible ||
		    !sql_policy_applies(&use, policy, SQL_POLICY_SELECT))
			continue;
		/* The first reference is to the policy's own row. */
		TRY(check_inputs(x, policy->visible, 1));
	}
	TRY(sql_policy_filter(&b, &use, SQL_POLICY_SELECT, &condition));
	return require_admitted(x, &b, t, condition);
}

/* Whether the query reads one relation and hides data by WHERE alone. Any
 * computed column may be a mask. */
static bool
is_simple(struct arena *a, const struct sql_select *s)
{
	if (s->kind != SQL_SELECT_PLAIN || s->with || s->n_from != 1 ||
	    s->from[0]->kind != SQL_FROM_TABLE || s->from[0]->alias.n_columns ||
	    s->from[0]->u.table.sample || s->distinct_on.n || s->having ||
	    s->limit || s->offset)
		return false;
	for (uint32_t i = 0; i < s->targets.n; i++)
		if (s->targets.items[i].expr->kind != SQL_E_COLUMN)
			return false;
	return !s->where || !sql_check_self_contained(a, s->where, "view");
}

static struct err *
check_where(struct checking *x, const struct cl_stored_sql *sql,
    const struct sql_select *s)
{
	const struct sql_name *name = &s->from[0]->u.table.name;
	struct sql_bind b = {.arena = x->arena,
	    .env = sql_stored_env(x->arena, &x->p->env, sql)};
	const struct cl_reference *r =
	    sql_stored_find(b.env->stored, false, name);
	const struct cl_object *o =
	    r ? sql_stored_relation(x->catalog, r) : NULL;
	struct sql_scope scope = {0};
	struct sql_ectx c = {.b = &b, .scope = &scope, .clause = "WHERE"};
	struct expr *where;

	if (!o || o->kind != CL_TABLE ||
	    sql_stored_row_query(&b, sql_stored_table(b.env, name, &o->u.table),
		s->from[0]->alias.name, &scope.query) ||
	    sql_bind_expr(&c, s->where, &where) ||
	    sql_coerce_bool(&b, where, "WHERE", &where))
		return check_inputs(x, sql, 0);
	return require_admitted(x, &b, &o->u.table, where);
}

/* For a view that shows every role the same rows. */
static struct err *
check_plain_view(struct checking *x, const struct cl_view *v)
{
	const struct cl_stored_sql *sql = &v->definition;
	const struct sql_select *s;
	struct sql_stmt *stmts;
	size_t n;

	if (has_privileges_of(x, v->owner))
		return NULL;
	TRY(sql_parse(x->arena, sql->text, &stmts, &n));
	ASSERT(n == 1 && stmts[0].kind == SQL_STMT_CREATE_VIEW);
	s = stmts[0].u.create_view->query;
	if (!is_simple(x->arena, s))
		return check_inputs(x, sql, 0);
	return s->where ? check_where(x, sql, s) : NULL;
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
	for (const struct sql_need *n = needs; lent && n; n = n->next)
		if (n->kind == CL_VIEW &&
		    (o = cl_find(x->catalog, CL_VIEW, n->id)))
			TRY(controlled
				? check_inputs(x, &o->u.view.definition, 0)
				: check_plain_view(x, &o->u.view));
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
			TRY(require_unchanged(x, t, NULL));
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
	struct gw_snapshot *snap = p->run->snapshot;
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
	x.steady =
	    query->plan && !query->plan->settings_vary && !p->st->for_cursor;
	x.state = snap->access;
	x.arena = arena_new(p->arena, "past access");
	x.views = map_new(x.arena);
	e = check_needs(&x, query->needs);
	if (e)
		e = err_copy(p->arena, e);
	arena_free(x.arena);
	return e;
}
