/* The requests of a table rewrite, and the table and indexes that they define.
 */
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "expr/text/collation.h"
#include "gateway/commands/create.h"
#include "gateway/commands/index/index_create.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/table/rewrite_int.h"
#include "gateway/routine/maintenance.h"
#include "gateway/schema/depend.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/published.h"
#include "gateway/schema/renumber.h"
#include "gateway/schema/stale_index.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/locale.h"
#include "sql/bind/stored.h"
#include "sql/define/bind_exclusion.h"
#include "sql/define/definition.h"

/* ---- requests ---- */

static void
append_column(struct gw_rewrite *r, const struct cl_column *c)
{
	uint32_t n = r->table.n_columns++;

	r->columns = arena_more(
	    r->arena, r->columns, n, &r->columns_cap, sizeof *r->columns);
	r->values = arena_more(
	    r->arena, r->values, n, &r->values_cap, sizeof *r->values);
	r->columns[n] = *c;
	r->values[n] = (struct gw_rewrite_value){.expr = NULL};
	r->table.columns = r->columns;
}

struct gw_rewrite *
gw_rewrite_new(
    struct arena *a, const struct sql_env *env, const struct cl_table *t)
{
	struct gw_rewrite *r = NEW(a, struct gw_rewrite);

	*r = (struct gw_rewrite){
	    .arena = a, .env = env, .bound = t, .table = *t};
	r->table.n_columns = 0;
	for (uint32_t i = 0; i < t->n_columns; i++)
		append_column(r, &t->columns[i]);
	return r;
}

bool
gw_rewrite_wanted(const struct gw_rewrite *r)
{
	return r->computes || r->drops_key || r->keys_added || r->distributes ||
	       r->reshards;
}

static void
request(struct gw_rewrite *r, const struct cl_column *def,
    const struct expr *value, bool generated)
{
	const struct cl_column *c;

	if (def->id == r->table.next_column) {
		append_column(r, def);
		r->table.next_column++;
	}
	c = cl_table_column_id(&r->table, def->id);
	ASSERT(c != NULL);
	r->columns[c - r->columns] = *def;
	r->values[c - r->columns] =
	    (struct gw_rewrite_value){value, generated, true};
	r->computes = true;
}

void
gw_rewrite_column(
    struct gw_rewrite *r, const struct cl_column *def, const struct expr *value)
{
	request(r, def, value, false);
}

void
gw_rewrite_generated(
    struct gw_rewrite *r, const struct cl_column *def, const struct expr *value)
{
	request(r, def, value, true);
}

void
gw_rewrite_force(struct gw_rewrite *r)
{
	r->forced = true;
}

void
gw_rewrite_for_load(struct gw_rewrite *r)
{
	r->forced = r->loads = true;
}

void
gw_rewrite_reindex(struct gw_rewrite *r)
{
	r->forced = r->reindexes = true;
}

void
gw_rewrite_rebind(struct gw_rewrite *r)
{
	r->forced = r->rebinds = true;
}

bool
gw_rewrite_left_stale(const struct gw_rewrite *r)
{
	return r->suspends;
}

void
gw_rewrite_drop_key(struct gw_rewrite *r, bool cascade)
{
	ASSERT(cl_table_has_key(r->bound));
	r->drops_key = true;
	r->cascade |= cascade;
}

void
gw_rewrite_add_key(
    struct gw_rewrite *r, const struct gw_unique_def *def, uint32_t index)
{
	r->keys_added++;
	r->key = *def;
	r->key_index = index;
}

void
gw_rewrite_distribute(struct gw_rewrite *r, const struct str *names, uint32_t n)
{
	r->distributes = true;
	r->distribute = names;
	r->n_distribute = n;
}

void
gw_rewrite_sharding(struct gw_rewrite *r, enum gw_sharding sharding)
{
	r->reshards = true;
	r->sharding = sharding;
}

struct gw_rewrite_value
gw_rewrite_value_of(const struct gw_rewrite *r, uint32_t column)
{
	const struct cl_column *c = cl_table_column_id(&r->table, column);

	return c ? r->values[c - r->columns]
		 : (struct gw_rewrite_value){.expr = NULL};
}

/* ---- columns ---- */

static bool
same_column(const struct cl_column *x, const struct cl_column *y)
{
	return x->id == y->id && str_eq(x->name, y->name) &&
	       x->type == y->type && x->typmod == y->typmod &&
	       x->flags == y->flags && str_eq(x->default_sql, y->default_sql) &&
	       str_eq(x->layouts, y->layouts);
}

/* Another transaction may have altered the table since the statement was bound.
 */
static struct err *
check_bound(
    struct gw_change *ch, const struct gw_rewrite *r, const struct cl_table *t)
{
	bool same = cl_table_has_key(t) == cl_table_has_key(r->bound);

	if (r->computes || r->added)
		same = same && t->n_columns == r->bound->n_columns;
	for (uint32_t i = 0;
	     same && (r->computes || r->added) && i < t->n_columns; i++)
		same = same_column(&t->columns[i], &r->bound->columns[i]);
	if (same)
		return NULL;
	ch->stmt->stale = true;
	return ERR(ch->arena, ERRCODE_SERIALIZATION_FAILURE,
	    "the table was changed while the statement ran");
}

/* The columns of `t` with the requested ones, and room for a hidden key.  The
 * columns that this transaction has written to an open table are hidden in the
 * catalog until COMMIT, but not in the table that it was bound against. */
static struct cl_column *
merge_columns(struct arena *a, const struct gw_rewrite *r, struct cl_table *t)
{
	uint32_t n = r->computes ? r->table.n_columns : t->n_columns;
	struct cl_column *columns = NEW_N(a, struct cl_column, n + 2);

	for (uint32_t i = 0; i < n; i++) {
		const struct cl_column *c =
		    r->computes && r->values[i].requested ? &r->columns[i]
							  : &t->columns[i];
		const struct cl_column *seen =
		    cl_table_column_id(r->bound, c->id);

		columns[i] = seen && c->flags & CL_COL_HIDDEN ? *seen : *c;
		if (i < t->n_columns && t->columns[i].id == c->id)
			columns[i].acl = t->columns[i].acl;
	}
	if (r->computes)
		t->next_column = r->table.next_column;
	t->columns = columns;
	t->n_columns = n;
	return columns;
}

/* ---- indexes ---- */

bool
gw_rewrite_keeps_keys(const struct gw_rewrite *r, const struct cl_table *to)
{
	const struct cl_table *from = r->bound;

	for (uint32_t i = 0; i < from->n_pkey && i < to->n_pkey; i++) {
		struct gw_rewrite_value v = gw_rewrite_value_of(r, to->pkey[i]);

		if (from->pkey[i] != to->pkey[i] || v.requested || v.expr)
			return false;
	}
	return from->n_pkey == to->n_pkey;
}

bool
gw_rewrite_changes_types(const struct gw_rewrite *r)
{
	for (uint32_t i = 0; i < r->bound->n_columns; i++)
		if (r->columns[i].type != r->bound->columns[i].type)
			return true;
	return false;
}

const struct cl_table *
gw_rewrite_typed(
    struct arena *a, const struct gw_rewrite *r, const struct cl_table *t)
{
	struct cl_table *typed = arena_dup(a, t, sizeof *t);

	if (!gw_rewrite_changes_types(r))
		typed->row_type = cl_table_row_type(r->bound);
	return typed;
}

static bool
reads_requested(const struct gw_rewrite *r, const struct cl_index *x)
{
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (gw_rewrite_value_of(r, x->columns[i].column).requested)
			return true;
	for (uint32_t i = 0; i < x->n_inputs; i++)
		if (gw_rewrite_value_of(r, x->inputs[i]).requested)
			return true;
	return false;
}

static bool
has_expressions(const struct cl_index *x)
{
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (!x->columns[i].column)
			return true;
	return x->where.len > 0;
}

/* An index holds the inlined body, which may have been replaced since. */
bool
gw_index_calls_routine(const struct cl_index *x)
{
	for (uint32_t i = 0; i < x->n_references; i++)
		if (x->references[i].kind == CL_ROUTINE)
			return true;
	return false;
}

static struct err *
parse(struct arena *a, struct str text, struct sql_expr **out)
{
	const struct sql_expr *e;

	TRY(sql_stored_expr(a, text, &e));
	*out = arena_dup(a, e, sizeof *e);
	return NULL;
}

/* The statement that would create the index, as far as types matter to it. */
static struct err *
index_statement(struct arena *a, const struct cl_table *t,
    const struct cl_index *x, struct sql_create_index *out)
{
	*out = (struct sql_create_index){.unique = x->unique,
	    .method = x->method.len ? arena_cstr(a, x->method) : "btree",
	    .columns = NEW_N(a, struct sql_index_elem, x->n_columns),
	    .n_columns = x->n_columns};
	for (uint32_t i = 0; i < x->n_columns; i++) {
		const struct cl_index_column *c = &x->columns[i];
		const struct sql_name opclass = {
		    .name = arena_cstr(a, c->opclass)};
		struct sql_index_elem *el = &out->columns[i];

		if (c->opclass.len)
			el->opclass = arena_dup(a, &opclass, sizeof opclass);
		if (!c->expr_sql.len)
			el->column = arena_cstr(
			    a, cl_table_column_id(t, c->column)->name);
		else
			TRY(parse(a, c->expr_sql, &el->expr));
	}
	return x->where_sql.len ? parse(a, x->where_sql, &out->where) : NULL;
}

static void
drop_collate(struct cl_index_column *key)
{
	key->collation = 0;
	key->default_collation = false;
}

static struct err *
bind_keys(struct arena *a, const struct sql_env *env, const struct cl_table *t,
    enum sql_computing computing, struct cl_index *x)
{
	struct cl_index_column *columns =
	    arena_dup(a, x->columns, x->n_columns * sizeof *columns);
	const struct cl_stored_sql names_used = {
	    .references = x->references, .n_references = x->n_references};
	struct sql_create_index statement;
	struct cl_index bound = {.id = 0};
	struct str *names;

	TRY(index_statement(a, t, x, &statement));
	TRY(sql_bind_keys(a, sql_stored_env(a, env, &names_used), t, &statement,
	    computing, &bound, &names));
	if (sql_index_is_computed(&bound) &&
	    !cl_has_level(env->catalog, CL_FEATURE_COMPUTED_INDEXES))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "this stored function is not supported in an index before "
		    "the upgrade is finalized");
	for (uint32_t i = 0; i < x->n_columns; i++) {
		columns[i].column = bound.columns[i].column;
		columns[i].type = bound.columns[i].type;
		columns[i].expr = bound.columns[i].expr;
		if (!ex_type_is_collatable(columns[i].type))
			drop_collate(&columns[i]);
		if (!cl_index_column_collates(&columns[i]))
			columns[i].locale = bound.columns[i].locale;
		columns[i].order_locale =
		    cl_index_column_collates(&columns[i]) ||
			    columns[i].opclass.len || x->exclusion
			? sql_index_order_locale(a, env->catalog, t, x,
			      &columns[i], columns[i].collation)
			: bound.columns[i].order_locale;
		columns[i].computed = bound.columns[i].computed;
		columns[i].expr_sql = bound.columns[i].expr_sql;
	}
	x->columns = columns;
	x->inputs = bound.inputs;
	x->n_inputs = bound.n_inputs;
	x->where = bound.where;
	x->where_sql = bound.where_sql;
	x->where_computed = bound.where_computed;
	return x->exclusion ? sql_exclusion_check_operators(a, env, x) : NULL;
}

struct rebinding {
	struct arena *arena;
	struct sql_env env;
	const struct cl_table *table;
	enum sql_computing computing;
	struct cl_index *index;
};

static struct err *
rebind_ev(void *arg)
{
	const struct rebinding *b = arg;

	TRY(gw_maintenance_check(b->arena, &b->env));
	return bind_keys(b->arena, &b->env, b->table, b->computing, b->index);
}

/* Binds the columns, expressions and predicate again, for the new types.
 * Inlining resolves the names in the bodies of functions. */
static struct err *
rebind_index(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, enum sql_computing computing, struct cl_index *x)
{
	struct rebinding b = {a, *env, t, computing, x};

	return gw_index_calls_routine(x)
		   ? gw_maintain(a, &b.env, t, rebind_ev, &b)
		   : bind_keys(a, env, t, computing, x);
}

/* Only REINDEX changes who reads the rules of time zones for an index. */
static enum sql_computing
computing_of(const struct cl_index *x)
{
	return sql_index_is_computed(x) ? SQL_COMPUTE_ZONES
					: SQL_COMPUTE_BY_HOST;
}

static struct cl_index *
keys_of(struct cl_object *o)
{
	return o->kind == CL_INDEX ? &o->u.index : &o->u.statistics.keys;
}

static uint32_t
collation_of(const struct cl_column *c)
{
	uint32_t collation = c->collation;

	if (!collation && !c->default_collation && c->type == EX_NAME)
		(void)ex_collation_find(STR("C"), &collation);
	return collation;
}

/* As in PostgreSQL, a COLLATE that only repeats the collation of the key's
 * column does not outlive that. */
static void
drop_repeated_collations(
    struct arena *a, const struct gw_rewrite *r, struct cl_index *x)
{
	struct cl_index_column *keys =
	    arena_dup(a, x->columns, x->n_columns * sizeof *keys);

	x->columns = keys;
	for (uint32_t i = 0; i < r->bound->n_columns; i++) {
		const struct cl_column *c = &r->bound->columns[i];
		uint32_t own = collation_of(c);

		if (own == collation_of(&r->columns[i]))
			continue;
		for (uint32_t k = 0; k < x->n_columns; k++)
			if (keys[k].collation == own &&
			    (keys[k].column ? keys[k].column == c->id
					    : sql_text_names(a,
						  keys[k].expr_sql, c->name)))
				drop_collate(&keys[k]);
	}
}

/* Whether something relies on the index's keys being columns. */
static bool
serves_as_key(const struct cl_catalog *c, const struct cl_table *t,
    const struct cl_index *x)
{
	const struct cl_foreign *f;

	for (size_t at = 0; (f = cl_foreign_to_rows(c, t->id, &at));)
		if (cl_foreign_key_in(c, f, t) == x->id)
			return true;
	return (x->constraint && !x->exclusion) ||
	       t->replica_index == cl_index_oid(x);
}

static void
keep_plain_columns(struct arena *a, struct cl_index *x)
{
	struct cl_index_column *keys =
	    arena_dup(a, x->columns, x->n_columns * sizeof *keys);

	x->columns = keys;
	for (uint32_t k = 0; k < x->n_columns; k++) {
		if (keys[k].column)
			keys[k].expr_sql = STR_NONE;
		if (x->constraint && !x->exclusion)
			keys[k].default_collation = false;
	}
}

/* Binds an index or statistics object for the new table. Its constants keep
 * their types if that gives an expression that can be indexed. */
static struct err *
retype_keys(struct arena *a, const struct gw_rewrite *r,
    const struct cl_table *t, struct cl_object *o)
{
	const enum sql_computing computing =
	    o->kind == CL_INDEX ? computing_of(&o->u.index) : SQL_COMPUTE_NONE;
	struct cl_object *typed;
	struct err *e;

	if (!sql_written_for(a, r->env, SQL_RELEASE_10))
		drop_repeated_collations(a, r, keys_of(o));
	if (o->kind != CL_INDEX ||
	    serves_as_key(r->env->catalog, r->bound, keys_of(o)))
		keep_plain_columns(a, keys_of(o));
	typed = cl_object_copy(a, o);
	t = gw_rewrite_typed(a, r, t);
	TRY(sql_definitions_retype(a, r->env, typed, r->bound, t));
	e = rebind_index(a, r->env, t, computing, keys_of(typed));
	if (!e)
		*o = *typed;
	return sql_definition_is_invalid(e)
		   ? rebind_index(a, r->env, t, computing, keys_of(o))
		   : e;
}

static bool
is_unindexable(const struct err *e)
{
	return err_is(e, ERRCODE_FEATURE_NOT_SUPPORTED) ||
	       err_is(e, ERRCODE_INVALID_OBJECT_DEFINITION) ||
	       err_is(e, ERRCODE_STATEMENT_TOO_COMPLEX);
}

struct err *
gw_index_refresh(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, struct cl_index *x, bool required)
{
	/* Such expressions may hold a text search definition or ICU's version.
	 */
	bool versioned = x->n_inputs && x->term_libraries.len;
	struct err *e = versioned || gw_index_calls_routine(x)
			    ? rebind_index(a, env, t, computing_of(x), x)
			    : NULL;

	if (!e || (!required && is_unindexable(e)))
		return NULL;
	e->position = 0;
	return e;
}

/* Binds an index of the old table for the new one. */
static struct err *
carry_index(struct gw_change *ch, const struct gw_rewrite *r,
    const struct cl_table *t, struct cl_object *o)
{
	struct cl_index *x = &o->u.index;

	if (reads_requested(r, x) || (r->rebinds && has_expressions(x)))
		return retype_keys(ch->arena, r, t, o);
	t = gw_rewrite_typed(ch->own, r, t);
	TRY(gw_index_refresh(
	    ch->arena, r->env, t, x, r->reindexes && x->unique));
	if (r->reindexes && sql_index_should_be_computed(ch->own, r->env, x)) {
		struct err *e =
		    rebind_index(ch->arena, r->env, t, SQL_COMPUTE_ZONES, x);

		return is_unindexable(e) ? NULL : e;
	}
	return NULL;
}

bool
gw_rewrite_precedes_key(const struct gw_change *ch, const struct gw_rewrite *r,
    const struct cl_index *x)
{
	const struct cl_index *key =
	    cl_catalog_index(ch->catalog, r->key_index);

	return r->keys_added && x->unique &&
	       !sql_written_for(ch->own, r->env, SQL_RELEASE_10) &&
	       gw_has_level(ch->stmt, CL_FEATURE_BOUND_DEFINITIONS) &&
	       (!key || cl_index_oid(x) < cl_index_oid(key));
}

static struct err *
create_index(struct gw_change *ch, struct gw_rewrite *r, struct cl_table *t,
    struct cl_object o)
{
	const uint32_t old = o.id;
	struct cl_index *x = &o.u.index;
	struct err *e = old ? carry_index(ch, r, t, &o) : NULL;

	/* The row type has its new fields only after the swap. */
	if (sql_definition_is_invalid(e) && gw_rewrite_changes_types(r) &&
	    !x->nulls_not_distinct && gw_index_has_whole_row(ch->own, x)) {
		gw_index_suspend(ch->arena, t, x);
		r->suspends = true;
	} else if (e) {
		e->position = 0;
		return e;
	}
	TRY(sql_computed_attach(ch->arena, t, x));
	if (!old || !gw_index_is_implicit(ch->catalog, x))
		gw_index_follow_collations(ch, t, x);
	if (old && (r->drops_key || r->keys_added))
		x->precedes_pkey = gw_rewrite_precedes_key(ch, r, x);
	gw_rewrite_add_index(ch, r, t, o, reads_requested(r, x));
	return NULL;
}

static struct err *
create_indexes(struct gw_change *ch, struct gw_rewrite *r, struct cl_table *t)
{
	struct cl_object sorted = {.kind = CL_INDEX};
	const struct cl_index *x;
	uint32_t n = 0;
	size_t at = 0;

	for (; (x = cl_index_each(ch->catalog, r->bound->id, &at)); n++)
		if (sql_index_is_computed(x))
			sql_computed_detach(ch->own, t, x);
	r->indexes = NEW_N(r->arena, struct gw_rewrite_index, n + 2);
	r->n_indexes = 0;
	for (at = 0; (x = cl_index_each(ch->catalog, r->bound->id, &at));)
		if (x->id != r->key_index && !x->sorts_pkey)
			TRY(create_index(
			    ch, r, t, *cl_find(ch->catalog, CL_INDEX, x->id)));
	return gw_index_for_pkey_order(ch, t, &sorted.u.index)
		   ? create_index(ch, r, t, sorted)
		   : NULL;
}

static struct err *
rebind_statistics(
    struct gw_change *ch, struct gw_rewrite *r, const struct cl_table *t)
{
	const struct cl_statistics *def;

	for (size_t at = 0; (def = cl_statistics_each(
				 ch->catalog, cl_table_oid(r->bound), &at));) {
		struct cl_object o =
		    *cl_find(ch->catalog, CL_STATISTICS, def->id);

		if (!reads_requested(r, &def->keys))
			continue;
		TRY(gw_without_position(retype_keys(ch->arena, r, t, &o)));
		TRY(sql_computed_refuse(ch->arena, &o.u.statistics.keys));
		cl_ddl_replace(ch->ddl, &o);
	}
	return NULL;
}

/* ---- the table ---- */

static enum gw_sharding
sharding_after(const struct gw_change *ch, const struct gw_rewrite *r,
    const struct cl_table *old)
{
	if (r->reshards)
		return r->sharding;
	/* Key columns that awaited their key keep the table hashed. */
	if (r->n_distribute || (!old->ordered && !r->distributes))
		return GW_SHARDING_HASH;
	return gw_sharding_of(ch->catalog, old);
}

/* A table stays in a plain placement while that moves. */
static struct err *
place_copy(struct gw_change *ch, struct cl_table *t)
{
	TRY(gw_place_copy(ch, &t->placement));
	if (!t->ordered || cl_ddl_find(ch->ddl, CL_PLACEMENT, t->placement)
			       ->u.placement.ranged)
		return NULL;
	return ERR(ch->arena, ERRCODE_OBJECT_IN_USE,
	    "cannot change the sharding of table \"%.*s\" while it moves",
	    STR_FMT(t->name));
}

/* Such a copy has only rows that are newer than the TRUNCATE, so it counts as
 * truncated too. */
static bool
loads_truncated(const struct gw_stmt *s, const struct gw_rewrite *r)
{
	return r->loads && cl_table_was_truncated(r->bound) &&
	       gw_pending_is_new(s, r->bound->id) &&
	       gw_has_level(s, CL_FEATURE_DIRECT_QUERIES);
}

struct err *
gw_rewrite_create(
    struct gw_change *ch, struct gw_rewrite *r, struct cl_object *old)
{
	struct cl_object o = *cl_object_copy(ch->own, old),
			 added = {.kind = CL_INDEX};
	struct cl_table *t = &o.u.table;
	bool written = gw_pending_has_written(ch->stmt, t->id);
	struct cl_column *columns;

	r->id = 0;
	TRY(check_bound(ch, r, t));
	if (r->added) {
		added.u.index = *r->added->index;
		added.u.index.state = CL_INDEX_PUBLIC;
		added.u.index.constraint = false; /* until it has its name */
		TRY(gw_index_choose_name(ch, t, r->added, &added.u.index.name));
	}
	columns = merge_columns(ch->own, r, t);
	if (r->computes)
		TRY(sql_definitions_retype(ch->arena, r->env, &o, r->bound, t));
	TRY(gw_rewrite_key(ch, r, t, columns));
	TRY(gw_sharding_set(ch, sharding_after(ch, r, &old->u.table), t));
	if (t->n_columns > CL_COLUMNS_MAX)
		return ERR(ch->arena, ERRCODE_TOO_MANY_COLUMNS,
		    "tables can have at most %d columns", CL_COLUMNS_MAX - 2);
	if (!r->forced && !r->computes && !r->drops_key && !r->keys_added &&
	    t->n_distribute == old->u.table.n_distribute &&
	    t->ordered == old->u.table.ordered) {
		*old = o;
		return NULL;
	}
	TRY(gw_renumber_check(ch, t, "rewrite"));
	/* Every copied row has a value for every column and field. A load goes
	 * on to write rows by the old definition. */
	for (uint32_t i = 0; i < t->n_columns; i++) {
		columns[i].missing = STR_NONE;
		if (!r->loads)
			columns[i].layouts = STR_NONE;
	}
	TRY(gw_dependencies_check(ch->arena, ch->catalog, &o));
	TRY(place_copy(ch, t));
	/* Uncommitted changes are in the copy, where no slot can tell them from
	 * the other rows. */
	if (written)
		TRY(gw_published_check_rewrite(ch, t));
	t->generation =
	    gw_has_level(ch->stmt, CL_FEATURE_LOGICAL_REPLICATION) &&
		    !written && !r->loads
		? cl_table_generation(t)
		: 0;
	r->id = t->id = o.id = cl_ddl_ids_in(ch->ddl, old->id, GW_TABLE_IDS);
	if (gw_has_level(ch->stmt, CL_FEATURE_LOCK_RULES) &&
	    !loads_truncated(ch->stmt, r))
		t->generation = cl_table_generation(t);
	t->oid = t->row_type = 0;
	t->pkey_name = STR_NONE;
	if (r->drops_key)
		t->pkey_alias = STR_NONE;
	if (r->drops_key || cl_table_has_key(t))
		t->load_key = 0;
	/* The copy computes its index keys again. */
	t->unverified &= ~CL_RESULT_INDEXES;
	t->outdated &= ~CL_RESULT_INDEXES;
	o.unnamed = true;
	cl_ddl_create(ch->ddl, &o);
	TRY(rebind_statistics(ch, r, t));
	TRY(create_indexes(ch, r, t));
	if (r->added)
		TRY(create_index(ch, r, t, added));
	if (t->columns != columns)
		cl_ddl_replace(ch->ddl, &o);
	return gw_rewrite_shards(ch, r, t);
}
