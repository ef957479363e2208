#include "gateway/commands/index/index_create.h"

#include "base/mutate.h"
#include "cluster/oid.h"
#include "cluster/temporal.h"
#include "expr/index.h"
#include "expr/inverted/gist.h"
#include "gateway/commands/index/ddl_index.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/table/ddl_alter.h"
#include "gateway/commands/table/rewrite_int.h"
#include "gateway/routine/as_owner.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/pending_int.h"
#include "gateway/session/txn/txn_schema.h"
#include "gateway/txn/superseded.h"
#include "sql/bind/check.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/modify/series_rules.h"
#include "sql/bind/new_refusal.h"
#include "sql/constraint/exclusion.h"
#include "sql/define/bind_exclusion.h"

/* ---- computed indexes ---- */

struct filling {
	const struct sql_computed *indexes;
	struct ex_ctx ctx;
	struct val *row;
};

static struct err *
fill_ev(void *arg)
{
	const struct filling *f = arg;

	return sql_computed_fill(f->indexes, f->ctx, f->row, STR(""));
}

struct err *
gw_computed_fill(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct sql_computed *c, struct val *row)
{
	struct filling f = {c, {.arena = a, .env = env->ex}, row};
	struct sql_env own = *env;

	return c ? gw_run_restricted_in(&own, t->owner, fill_ev, &f) : NULL;
}

struct trying {
	struct arena *arena;
	struct sql_env env;
	const struct cl_table *table;
	const struct cl_index *index;
};

static struct err *
try_constants_ev(void *arg)
{
	const struct trying *x = arg;

	return sql_computed_try_constants(
	    x->arena, &x->env, x->table, x->index);
}

struct err *
gw_computed_try(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_index *index)
{
	struct trying x = {a, *env, t, index};

	return !sql_index_is_computed(index) || sql_session_is_for_11(a, env)
		   ? NULL
		   : gw_run_restricted_in(
			 &x.env, t->owner, try_constants_ev, &x);
}

struct err *
gw_index_rewrite(struct gw_portal *p, struct gw_rewrite *r)
{
	gw_rewrite_force(r);
	r->for_index = true;
	return gw_rewrite_run(&p->stmt, r, &(uint32_t){0});
}

static struct err *
create_by_rewrite(struct gw_portal *p, const struct cl_table *t,
    const struct gw_index_def *def, bool *created)
{
	struct gw_rewrite *r = gw_rewrite_new(p->arena, &p->env, t);
	struct err *e;

	r->added = def;
	e = gw_index_rewrite(p, r);
	*created = !e;
	if (def->if_not_exists && !r->id && err_is(e, ERRCODE_DUPLICATE_TABLE))
		return NULL;
	return e;
}

/* ---- builds that fail on superseded row versions ---- */

/* Returns the OID of a table for which a build since the mark has, or 0. */
static uint32_t
obstructed_table(struct gw_portal *p, uint32_t mark)
{
	const struct gw_pending *pending = p->stmt.pending;
	struct cl_catalog *c = gw_catalog_now(p->stmt.worker->catalog);
	struct arena *a = arena_new(p->arena, "failed builds");
	struct gw_stmt s = p->stmt;
	uint32_t oid = 0;

	cl_catalog_keep(cl_catalog_ref(c), a);
	s.catalog = c;
	s.as_role = 0;
	s.consistency = CL_QUORUM;
	for (uint32_t i = mark; i < pending->n_undo && !oid; i++) {
		const struct cl_index *x =
		    cl_catalog_index(c, pending->undo[i].id);

		if (x && x->state == CL_INDEX_FAILED &&
		    gw_superseded_lacks_key(
			&s, a, gw_overlay_now(pending->block), x))
			oid = cl_table_oid(cl_catalog_table(c, x->table));
	}
	arena_free(a);
	return oid;
}

/* A rewritten table has no superseded versions, so each table causes at most
 * one repetition. */
struct err *
gw_index_command(struct gw_portal *p,
    struct err *(*run)(struct gw_session *, struct gw_portal *))
{
	struct gw_session *s = p->session;

	while (gw_pending_in_block(&p->stmt)) {
		struct gw_overlay *block = p->stmt.pending->block;
		struct gw_schema_mark schema = gw_txn_schema_mark(s);
		struct gw_overlay_mark rows = gw_overlay_mark(block);
		struct err *e = run(s, p);
		uint32_t oid = e ? obstructed_table(p, schema.changes) : 0;
		const struct cl_table *t;

		if (!oid)
			return e;
		gw_overlay_cut(block, rows);
		TRY(gw_txn_schema_cut(s, p->arena, schema));
		if (gw_partition_refresh(p, oid, &t) ||
		    !gw_pending_has_written(&p->stmt, t->id))
			return e;
		TRY(gw_index_rewrite(p, gw_rewrite_new(p->arena, &p->env, t)));
		TRY(gw_partition_refresh(p, oid, &t));
		p->stmt.catalog = p->env.catalog;
	}
	return run(s, p);
}

/* ---- exclusion constraints ---- */

/* The backfill adds entries without comparing them. The transaction holds the
 * table's writers until they have been validated. */
static struct err *
create_validated(struct gw_portal *p, const struct cl_table *t,
    const struct gw_index_def *def)
{
	struct gw_index_build build = {.def = def};
	const struct cl_index *x;
	struct gw_stmt *s = &p->stmt, before;
	struct err *e = NULL;

	TRY(gw_index_build(s, p->arena, &build));
	TRY(gw_partition_refresh(p, cl_table_oid(t), &t));
	x = cl_catalog_index(p->env.catalog, build.id);
	if (!x)
		return gw_pending_lost(p->arena);
	before = *s;
	s->as_role = 0;
	s->consistency = CL_QUORUM;
	s->catalog = p->env.catalog;
	if (!mutate("exclusion_unvalidated"))
		e = sql_exclusion_validate(
		    p->arena, &p->env, gw_stmt_source(s, p->arena, &p->env), x);
	s->as_role = before.as_role;
	s->consistency = before.consistency;
	s->catalog = before.catalog;
	return e;
}

struct err *
gw_exclusion_allowed(
    const struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	TRY(sql_series_refuse(a, t, "EXCLUDE"));
	if (t->open)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "exclusion constraints are not supported on open tables");
	if (!t->partitioning.strategy)
		return NULL;
	return gw_need(s->worker, a, GW_NEED_PARTITIONED_EXCLUSION);
}

static struct err *
check_method(struct arena *a, const char *method)
{
	static const char *const unfit[] = {
	    "gin", "brin", "search", "hnsw", "ivfflat"};

	for (size_t i = 0; i < sizeof unfit / sizeof *unfit; i++)
		if (strcmp(method, unfit[i]) == 0)
			return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "access method \"%s\" does not support exclusion "
			    "constraints",
			    method);
	return gw_check_method(a, method, "INDEX");
}

static struct err *
check_columns(struct arena *a, const struct cl_table *t,
    const struct sql_index_elem *el, uint32_t n)
{
	for (; n; el++, n--)
		if (el->column && !cl_table_column(t, str_c(el->column)))
			return ERR(a, ERRCODE_UNDEFINED_COLUMN,
			    "column \"%s\" named in key does not exist",
			    el->column);
	return NULL;
}

static struct err *
check_temporal(struct gw_portal *p, const struct cl_table *t,
    const struct sql_constraint *c)
{
	const char *name = c->columns[c->n_columns - 1];
	struct cl_primary key;

	if (ex_type(cl_table_column(t, str_c(name))->type)->category != 'R')
		return err_at(ERR(p->arena, ERRCODE_DATATYPE_MISMATCH,
				  "column \"%s\" in WITHOUT OVERLAPS is not a "
				  "range or multirange type",
				  name),
		    c->position);
	if (c->temporal == 'p' && (cl_table_primary(p->env.catalog, t, &key) ||
				      cl_temporal_primary(p->env.catalog, t)))
		return gw_second_key(p->arena, t);
	return NULL;
}

struct err *
gw_exclusion_add(struct gw_portal *p, uint32_t oid,
    const struct sql_constraint *c, const struct cl_table **out)
{
	struct cl_index index = {.id = 0};
	struct gw_index_def def = {.index = &index, .name = str_c(c->name)};
	struct str *parts;
	struct err *e;
	bool created;

	TRY(gw_partition_refresh(p, oid, out));
	if ((e = gw_exclusion_allowed(&p->stmt, p->arena, *out)))
		return err_at(e, c->position);
	TRY(gw_check_tablespace(p->arena, c->tablespace));
	TRY(check_method(p->arena, c->index->method));
	TRY(check_columns(
	    p->arena, *out, c->index->columns, c->index->n_columns));
	TRY(check_columns(p->arena, *out, c->index->including, c->n_including));
	if (c->temporal)
		TRY(check_temporal(p, *out, c));
	TRY(gw_index_bind(p, *out, c->index, &index, &parts));
	TRY(sql_bind_exclusion(p->arena, &p->env, c, &index));
	def.parts = parts;
	TRY(gw_index_create(p, *out, &def, &created));
	TRY(gw_partition_refresh(p, oid, out));
	return gw_partition_check_keys(p, *out);
}

/* ---- gist indexes ---- */

static struct err *
check_row_ev(void *arg, const struct ex_ctx *row)
{
	struct err *e = ex_index_check_row(row->arena, arg, row->row, STR(""));

	return ex_gist_tolerates_error(e) ? sql_hint_release_11(e) : e;
}

/* The nodes tolerate a row on which the index fails, so the build would not
 * report it. One that is written during the build stays, and harms no search.
 */
static struct err *
check_gist_rows(struct gw_portal *p, const struct cl_table *t,
    const struct gw_index_def *def)
{
	struct sql_validation v = {.table = t, .visit = check_row_ev};
	struct ex_index *index;

	if (!ex_gist_may_tolerate(def->index) || def->index->exclusion ||
	    t->partitioning.strategy ||
	    sql_session_is_for_11(p->arena, &p->env) ||
	    (def->name.len &&
		cl_find_relation(p->env.catalog, t->schema, def->name)))
		return NULL;
	TRY(ex_index_open(p->arena, t, def->index, &index));
	v.arg = index;
	return gw_validate_rows(&p->stmt, p->arena, &p->env, &v, &(bool){0});
}

/* ---- any index ---- */

struct err *
gw_index_create(struct gw_portal *p, const struct cl_table *t,
    const struct gw_index_def *def, bool *created)
{
	const struct sql_stmt *stmt = p->st->stmt;
	struct gw_index_build build = {.def = def,
	    .concurrently = stmt->kind == SQL_STMT_CREATE_INDEX &&
			    stmt->u.create_index->concurrently};
	struct err *e;

	if (sql_index_is_computed(def->index) && !t->partitioning.strategy)
		return create_by_rewrite(p, t, def, created);
	*created = true;
	TRY(check_gist_rows(p, t, def));
	if (def->index->exclusion && !t->partitioning.strategy)
		return create_validated(p, t, def);
	e = gw_index_build(&p->stmt, p->arena, &build);
	*created = build.id != 0;
	return e;
}
