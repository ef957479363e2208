/* Stored records list their fields by position. When a row type gains or loses
 * a field, a table that stores its values gets new layouts (alter_layouts.h),
 * or is rewritten if those do not suffice. */
#include "base/map.h"
#include "cluster/definition.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "expr/func.h"
#include "expr/record/record.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/table/alter.h"
#include "gateway/commands/table/alter_layouts.h"
#include "gateway/schema/depend.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/stale_index.h"
#include "gateway/session/layout.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/stored_fields.h"
#include "sql/bind/user_type.h"
#include "sql/define/definition.h"
#include "sql/partition/tree.h"
#include "sql/print/print_object.h"

#define NEW_FIELD UINT32_MAX

/* ---- values ---- */

struct gw_reshaping {
	struct ex_func func; /* first: a call finds the rest through it */
	uint32_t type;
	/* For each field: its position in old values or NEW_FIELD, and its
	 * type. */
	uint32_t n, *source, *types;
	struct stored *columns;
	uint32_t n_columns, cap;
};

struct stored {
	uint32_t table, column;
};

static void
reshape(const void *arg, struct arena *a, uint32_t type, struct val **fields,
    uint32_t *n)
{
	const struct gw_reshaping *r = arg;
	const struct val *old = *fields;

	if (type != r->type)
		return;
	*fields = NEW_N(a, struct val, r->n + 1);
	for (uint32_t i = 0; i < r->n; i++)
		(*fields)[i] = r->source[i] < *n ? old[r->source[i]]
						 : val_null(r->types[i]);
	*n = r->n;
}

static struct err *
reshape_ev(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	(void)n;
	*out = args[0];
	return ex_records_edit(ctx->arena, reshape, ctx->call->u.func, out);
}

/* ---- what stores them ---- */

struct err *
gw_fields_in_use(struct gw_change *ch, const struct cl_object *o,
    const struct cl_object *user)
{
	return ERR(ch->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "cannot alter %s %s because the definition of %s %s uses its "
	    "fields",
	    cl_kind_name(o->kind),
	    sql_object_name(ch->own, ch->catalog, NULL, o),
	    cl_kind_name(user->kind),
	    sql_object_name(ch->own, ch->catalog, NULL, user));
}

/* Whether the bounds of t's partitions have records from the column. */
static bool
is_in_bounds(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *c)
{
	struct sql_part_key key;

	if (!sql_part_key_reads(a, t, arena_cstr(a, c->name)) ||
	    sql_part_key_bind(a, env, t, t, &key))
		return false;
	for (uint32_t i = 0; i < key.n; i++)
		if (ex_type_is_record(ex_type_elem(key.values[i]->type)))
			return true;
	return false;
}

/* Returns an object whose SQL text or keys rest on the fields of the values in
 * a column, or NULL. */
static const struct cl_object *
column_reader(struct gw_change *ch, const struct sql_env *env,
    const struct gw_dependency *column, bool bound)
{
	const struct cl_column *c =
	    &column->object->u.table.columns[column->index];
	struct gw_dependencies users =
	    gw_column_users(ch->own, env, column->object, column->index);

	if ((!bound && (c->default_sql.len || c->generated)) ||
	    is_in_bounds(ch->own, env, &column->object->u.table, c))
		return column->object;
	for (uint32_t i = 0; i < users.n; i++) {
		const struct cl_object *o = users.items[i].object;

		if (bound ? o->kind == CL_FOREIGN
			  : o->kind != CL_INDEX || o->u.index.n_inputs)
			return o;
	}
	return NULL;
}

/* Returns the object that prevents a change because of this use of a type. */
static const struct cl_object *
obstacle(struct gw_change *ch, const struct sql_env *env,
    const struct gw_dependency *d, bool bound)
{
	const struct cl_type *type = &d->object->u.type;

	if (d->object->kind == CL_TABLE && d->part == CL_SUB_COLUMN)
		return column_reader(ch, env, d, bound);
	if (d->object->kind == CL_TYPE && type->form != CL_RANGE &&
	    (bound || (!type->n_checks && !type->base.default_sql.len)))
		return NULL;
	return bound && d->object->kind == CL_TABLE ? NULL : d->object;
}

static void
note_column(
    struct gw_reshaping *r, struct arena *a, const struct gw_dependency *d)
{
	r->columns = arena_more(
	    a, r->columns, r->n_columns, &r->cap, sizeof *r->columns);
	r->columns[r->n_columns++] = (struct stored){
	    d->object->id, d->object->u.table.columns[d->index].id};
}

/* Whether the index or statistics object reads a stored column. A rewrite then
 * binds it again, unless its keys stay the same. */
static bool
is_rebound(const struct gw_reshaping *r, const struct cl_catalog *c,
    const struct cl_object *o)
{
	const struct cl_index *x =
	    o->kind == CL_INDEX ? &o->u.index : &o->u.statistics.keys;

	for (uint32_t i = 0; i < r->n_columns; i++)
		for (uint32_t k = 0; k < x->n_inputs; k++)
			if (r->columns[i].column == x->inputs[k] &&
			    r->columns[i].table ==
				cl_definition_subject(c, o)->id)
				return true;
	return false;
}

static struct err *
find_columns(struct gw_change *ch, const struct sql_env *env,
    const struct cl_object *o, struct gw_stale *stale, struct gw_reshaping *r)
{
	struct gw_depend_walk *w = gw_depend_walk(ch->own, ch->catalog, o);
	bool bound = cl_definitions_are_bound(ch->catalog, o);
	struct gw_dependencies trees = {0};
	const struct gw_dependency *d;

	while ((d = gw_depend_next(w))) {
		enum cl_kind kind = d->object->kind;
		const struct cl_object *user;

		/* A table may store the rows of a view that returns the type.
		 */
		if (bound && kind == CL_VIEW && d->type)
			gw_depend_follow(w, d->object);
		/* A view's whole row follows its table by itself. */
		if (!gw_stores_type(d, bound) ||
		    (o->kind == CL_TABLE && d->on->id == o->id &&
			kind == CL_VIEW))
			continue;
		if (bound && (kind == CL_INDEX || kind == CL_STATISTICS)) {
			trees.items = arena_more(ch->own, trees.items, trees.n,
			    &trees.cap, sizeof *d);
			trees.items[trees.n++] = *d;
			continue;
		}
		user = obstacle(ch, env, d, bound);
		if (user)
			return gw_fields_in_use(ch, o, user);
		if (kind == CL_TABLE && d->part == CL_SUB_COLUMN)
			note_column(r, ch->arena, d);
		gw_depend_follow(w, d->object);
	}
	for (uint32_t i = 0; i < trees.n; i++) {
		const struct cl_object *user = trees.items[i].object;

		if (is_rebound(r, ch->catalog, user))
			continue;
		if (user->kind != CL_INDEX)
			return gw_fields_in_use(ch, o, user);
		gw_stale_add(stale, ch->catalog, &user->u.index);
	}
	return NULL;
}

/* Leaves in `r` only the columns of the tables that need a rewrite. */
static void
spare_tables(const struct gw_field_change *x, const struct gw_stale *stale,
    struct gw_reshaping *r)
{
	struct map *rewritten = map_new(x->ch->own);
	uint32_t kept = 0;

	for (struct stored *s = r->columns; s < r->columns + r->n_columns;
	     s++) {
		const struct cl_table *t =
		    cl_catalog_table(x->ch->catalog, s->table);

		if (cl_ids_have(stale->tables, stale->n, cl_table_oid(t)) ||
		    !gw_layouts_suffice(x, t, cl_table_column_id(t, s->column)))
			map_put(rewritten, MAP_KEY(&s->table), r);
	}
	for (struct stored *s = r->columns; s < r->columns + r->n_columns; s++)
		if (map_get(rewritten, MAP_KEY(&s->table)))
			r->columns[kept++] = *s;
		else
			gw_layouts_update(x, s->table, s->column);
	r->n_columns = kept;
}

struct err *
gw_reshape_plan(struct gw_change *ch, const struct sql_env *env,
    const struct cl_object *o, const struct cl_table *after,
    struct gw_stale *stale, struct gw_reshaping **out)
{
	bool table = o->kind == CL_TABLE;
	const struct cl_column *old =
	    table ? o->u.table.columns : o->u.type.fields;
	uint32_t n_old = table ? o->u.table.n_columns : o->u.type.n_fields,
		 position = 0;
	struct gw_reshaping *r = NEW(ch->arena, struct gw_reshaping);

	*out = NULL;
	*r = (struct gw_reshaping){.func = {.name = "reshape",
				       .ret = EX_ANY,
				       .n_args = 1,
				       .strict = true,
				       .volatility = EX_VOLATILE,
				       .args = {EX_ANY},
				       .fn = reshape_ev,
				       .wants_call = true},
	    .type = sql_type_oid(o),
	    .source = NEW_N(ch->arena, uint32_t, after->n_columns + 1),
	    .types = NEW_N(ch->arena, uint32_t, after->n_columns + 1)};
	for (uint32_t i = 0; i < after->n_columns; i++) {
		if (sql_column_visible(&after->columns[i])) {
			r->source[r->n] = i < n_old ? position : NEW_FIELD;
			r->types[r->n++] = after->columns[i].type;
		}
		position += i < n_old && sql_column_visible(&old[i]);
	}
	TRY(find_columns(ch, env, o, stale, r));
	if (!r->n_columns)
		return NULL;
	spare_tables(&(struct gw_field_change){ch, env, o, after}, stale, r);
	*out = r;
	return NULL;
}

/* ---- the rewrites ---- */

static struct err *
rewrite_table(struct gw_portal *p, struct gw_reshaping *r, uint32_t id)
{
	struct gw_alter_run x = {.p = p, .a = p->arena};

	TRY(gw_alter_refresh(&x, id));
	TRY(gw_alter_rewrite(&x));
	for (struct stored *s = r->columns; s < r->columns + r->n_columns;
	     s++) {
		const struct cl_column *old;
		struct cl_column *def;
		struct expr **arg, *value;

		if (s->table != id)
			continue;
		s->table = 0;
		old = cl_table_column_id(x.t, s->column);
		def = arena_dup(x.a, old, sizeof *old);
		def->missing = STR_NONE;
		arg = NEW(x.a, struct expr *);
		*arg = ex_column(x.a, (uint32_t)(old - x.t->columns), old->type,
		    old->typmod);
		value = ex_call(x.a, &r->func, arg, 1);
		value->type = old->type;
		gw_rewrite_column(x.rewrite, def, value);
	}
	return gw_alter_flush(&x);
}

struct err *
gw_reshape_run(struct gw_portal *p, struct gw_reshaping *r)
{
	for (uint32_t i = 0; r && i < r->n_columns; i++)
		if (r->columns[i].table)
			TRY(rewrite_table(p, r, r->columns[i].table));
	gw_layouts_follow(p->session);
	return NULL;
}

struct err *
gw_stale_rebuild(struct gw_portal *p, const struct gw_stale *stale)
{
	for (uint32_t i = 0; i < stale->n; i++) {
		const struct cl_table *t;
		struct gw_rewrite *r;

		TRY(gw_partition_refresh(p, stale->tables[i], &t));
		r = gw_rewrite_new(p->arena, &p->env, t);
		gw_rewrite_rebind(r);
		TRY(gw_rewrite_run(&p->stmt, r, &(uint32_t){0}));
	}
	return NULL;
}

struct err *
gw_drop_and_rebuild(struct gw_portal *p, struct gw_drop drop)
{
	struct gw_stale stale = {.arena = p->arena};

	drop.stale = &stale;
	TRY(gw_ddl_drop(&p->stmt, p->arena, &drop));
	if (drop.cascade)
		gw_layouts_follow(p->session);
	return gw_stale_rebuild(p, &stale);
}

/* ---- constants ---- */

static struct err *
check_constants_of(struct arena *a, const struct sql_env *env,
    const struct cl_object *type, const struct cl_object *user)
{
	for (const struct cl_definition *d = cl_definitions(a, user); d;
	     d = d->next) {
		struct err *e =
		    sql_noted_fields(*d->references, *d->n_references, type)
			? sql_definition_check(a, env, d)
			: NULL;

		if (e && !sql_definition_is_invalid(e))
			return e;
		if (e &&
		    (e->sqlstate[0] == '2' || err_is(e, ERRCODE_CANNOT_COERCE)))
			return err_detail(
			    sql_hint_release_10(ERR(a,
				ERRCODE_FEATURE_NOT_SUPPORTED,
				"cannot alter type of a column used by a row "
				"constant")),
			    "The definition of %s would fail: %s.",
			    sql_describe_object(a, env->catalog, env, user),
			    e->message);
		/* No value of the domain could be tested any more. */
		if (e && user->kind == CL_TYPE && d->part == CL_SUB_CHECK)
			return gw_without_position(e);
	}
	return NULL;
}

struct err *
gw_check_row_constants(struct gw_portal *p, enum cl_kind kind, uint32_t id)
{
	struct cl_catalog *now =
	    gw_catalog_retain(gw_txn_catalog(p->session), p->arena);
	const struct cl_object *o = cl_find(now, kind, id);
	struct sql_env env = p->env;
	const struct gw_dependency *d;
	struct gw_depend_walk *w;

	env.catalog = now;
	/* A change outside a transaction has kept all values valid. */
	if (!o || !gw_pending_active(&p->stmt) ||
	    (kind == CL_TABLE && o->u.table.open) ||
	    sql_written_for(p->arena, &env, SQL_RELEASE_10))
		return NULL;
	TRY(check_constants_of(p->arena, &env, o, o));
	for (w = gw_depend_walk(p->arena, now, o); (d = gw_depend_next(w));)
		if (gw_depend_follow(w, d->object))
			TRY(check_constants_of(p->arena, &env, o, d->object));
	return NULL;
}
