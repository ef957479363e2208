#include "gateway/commands/table/statistics.h"

#include "cluster/oid.h"
#include "gateway/commands/index/index_statistics.h"
#include "gateway/commands/target.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/depend.h"
#include "gateway/system/pg_catalog/pg_stats.h"
#include "gateway/worker/access.h"
#include "sql/ast/ast_statistics.h"
#include "sql/bind/statistics_name.h"
#include "sql/define/computed.h"

struct command {
	struct gw_portal *p;
	const struct sql_statistics_stmt *stmt;
	struct cl_statistics def;
	bool skipped; /* IF NOT EXISTS has found the name */
};

/* ---- CREATE ---- */

/* The keys are bound as those of an index, whose errors are reworded. */
static struct err *
reworded(struct arena *a, struct err *e)
{
	if (err_is(e, ERRCODE_INVALID_OBJECT_DEFINITION) ||
	    err_is(e, ERRCODE_FEATURE_NOT_SUPPORTED))
		return err_detail(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				      "statistics are supported only on "
				      "expressions that could be indexed"),
		    "%s", e->message);
	return e;
}

static struct err *
check_columns(struct arena *a, const struct cl_table *t,
    const struct sql_statistics_stmt *s)
{
	if (s->n_keys > CL_STATISTICS_KEYS_MAX)
		return ERR(a, ERRCODE_TOO_MANY_COLUMNS,
		    "cannot have more than %u columns in statistics",
		    CL_STATISTICS_KEYS_MAX);
	for (uint32_t i = 0; i < s->n_keys; i++) {
		const struct cl_column *c =
		    s->keys[i].column
			? cl_table_column(t, str_c(s->keys[i].column))
			: NULL;

		if (c && !t->open && !ex_type(c->type)->key_enc)
			return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "column \"%s\" cannot be used in statistics "
			    "because its type %s has no default btree operator "
			    "class",
			    s->keys[i].column, ex_type_format(a, c->type, -1));
	}
	return NULL;
}

/* Columns come first, by id. Expressions keep their order. */
static struct err *
sort_keys(struct gw_change *ch, struct cl_index *keys)
{
	struct cl_index_column *sorted =
	    NEW_N(ch->own, struct cl_index_column, keys->n_columns);

	for (uint32_t i = 0; i < keys->n_columns; i++) {
		const struct cl_index_column *c = &keys->columns[i];
		uint32_t at = i;

		for (uint32_t k = 0; k < i; k++)
			if (sorted[k].column == c->column &&
			    str_eq(sorted[k].expr, c->expr))
				return ERR(ch->arena, ERRCODE_DUPLICATE_COLUMN,
				    "duplicate %s in statistics definition",
				    c->column ? "column name" : "expression");
		for (; c->column && at &&
		       (!sorted[at - 1].column ||
			   sorted[at - 1].column > c->column);
		     at--)
			sorted[at] = sorted[at - 1];
		sorted[at] = *c;
	}
	keys->columns = sorted;
	return NULL;
}

static struct err *
read_kinds(struct arena *a, const struct sql_statistics_stmt *s,
    struct cl_statistics *def)
{
	def->kinds = s->n_kinds || s->n_keys == 1 ? 0 : CL_STATISTICS_KINDS;
	if (s->n_keys == 1 && def->keys.columns->column)
		return ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
		    "extended statistics require at least 2 columns");
	if (s->n_keys == 1 && s->n_kinds)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "when building statistics on a single expression, "
		    "statistics kinds may not be specified");
	for (uint32_t i = 0; i < s->n_kinds; i++) {
		uint32_t bit = 0;

		while (bit < GW_STATISTICS_KINDS &&
		       strcmp(s->kinds[i], gw_statistics_kinds[bit]) != 0)
			bit++;
		if (bit == GW_STATISTICS_KINDS)
			return ERR(a, ERRCODE_SYNTAX_ERROR,
			    "unrecognized statistics kind \"%s\"", s->kinds[i]);
		def->kinds |= 1u << bit;
	}
	return NULL;
}

/* Returns table_columns_stat, with a number if that is taken. */
static struct str
choose_name(
    struct gw_change *ch, const struct command *c, const struct cl_table *t)
{
	const struct sql_statistics_stmt *s = c->stmt;
	struct str *keys = NEW_N(ch->own, struct str, s->n_keys + 1);
	struct str columns, name;

	for (uint32_t i = 0; i < s->n_keys; i++)
		keys[i] = str_c(s->keys[i].column ? s->keys[i].column : "expr");
	columns = gw_columns_name(ch->own, keys, s->n_keys);
	name = gw_object_name(ch->own, t->name, columns, "stat");
	for (uint32_t i = 1;
	     cl_find_name(ch->catalog, CL_STATISTICS, c->def.schema, name); i++)
		name = gw_object_name(ch->own, t->name, columns,
		    arena_printf(ch->own, "stat%u", i));
	return name;
}

static struct err *
decide_create(struct gw_change *ch, void *arg)
{
	struct command *c = arg;
	const struct cl_object *table =
	    cl_relation_by_oid(ch->catalog, c->def.table);
	struct cl_object o = {.kind = CL_STATISTICS, .u.statistics = c->def};
	struct cl_statistics *def = &o.u.statistics;
	struct sql_create_index as_index = {.method = "btree",
	    .columns = c->stmt->keys,
	    .n_columns = c->stmt->n_keys};
	struct str *names;

	if (!table)
		return ERR(ch->arena, ERRCODE_UNDEFINED_TABLE,
		    "the table was dropped while the statement ran");
	if (!c->stmt->names.n)
		def->name = choose_name(ch, c, &table->u.table);
	ch->nothing = c->skipped =
	    cl_find_name(ch->catalog, CL_STATISTICS, def->schema, def->name);
	if (c->skipped)
		return c->stmt->if_exists
			   ? NULL
			   : ERR(ch->arena, ERRCODE_DUPLICATE_OBJECT,
				 "statistics object \"%.*s\" already exists",
				 STR_FMT(def->name));
	TRY(check_columns(ch->arena, &table->u.table, c->stmt));
	TRY(reworded(
	    ch->arena, sql_bind_keys(ch->arena, &c->p->env, &table->u.table,
			   &as_index, SQL_COMPUTE_NONE, &def->keys, &names)));
	TRY(sql_computed_refuse(ch->arena, &def->keys));
	TRY(read_kinds(ch->arena, c->stmt, def));
	TRY(sort_keys(ch, &def->keys));
	o.id = def->id = cl_ddl_ids_in(ch->ddl, def->schema, 1);
	TRY(gw_dependencies_check(ch->arena, ch->catalog, &o));
	/* This conflicts with a concurrent change of the columns. */
	cl_ddl_replace(ch->ddl, table);
	cl_ddl_create(ch->ddl, &o);
	return NULL;
}

static struct err *
find_table(struct gw_portal *p, const struct sql_name *name, uint32_t *oid)
{
	struct gw_target t;

	if (!name->name)
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "only a single relation is allowed in CREATE STATISTICS");
	TRY(gw_target_relation(p, name, false, &t));
	if (t.part != GW_TARGET_WHOLE || t.object->kind != CL_TABLE)
		return err_detail(
		    ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
			"cannot define statistics for relation \"%s\"",
			name->name),
		    "This operation is not supported for %s.",
		    gw_kind_plural(
			t.part == GW_TARGET_WHOLE ? t.object->kind : CL_INDEX));
	*oid = cl_object_oid(t.object);
	return gw_target_must_own(p, &t);
}

static struct err *
create(struct command *c)
{
	const struct sql_name *name = c->stmt->names.items;
	struct gw_portal *p = c->p;

	TRY(gw_need(p->stmt.worker, p->arena, GW_NEED_STATISTICS));
	TRY(find_table(p, &c->stmt->table, &c->def.table));
	if (c->stmt->names.n) {
		c->def.name = str_c(name->name);
		TRY(gw_creation_schema(
		    p, name, cl_id_is_temp(c->def.table), &c->def.schema));
	} else {
		c->def.schema = cl_relation_by_oid(p->env.catalog, c->def.table)
				    ->u.table.schema;
		if (!cl_id_is_temp(c->def.schema))
			TRY(gw_may(&p->stmt, p->arena, CL_SCHEMA, c->def.schema,
			    CL_CREATE));
	}
	if (cl_id_is_temp(c->def.schema) && !cl_id_is_temp(c->def.table))
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "a temporary statistics object on a permanent table is not "
		    "supported");
	c->def.owner = gw_session_info(p->session).role;
	TRY(gw_change_run(&p->stmt, p->arena, decide_create, c));
	if (c->skipped)
		gw_util_notice(p, ERRCODE_DUPLICATE_OBJECT,
		    "statistics object \"%s\" already exists, skipping",
		    name->name);
	return NULL;
}

/* ---- the other statements ---- */

/* Finds an object that the role owns. With IF EXISTS, *out may be NULL. */
static struct err *
find(const struct command *c, const struct sql_name *n,
    const struct cl_object **out)
{
	struct gw_portal *p = c->p;
	uint32_t schema = n->schema ? sql_schema_id(p->env.catalog,
					  p->env.database, str_c(n->schema))
				    : 0;
	const char *shown =
	    n->schema ? arena_printf(p->arena, "%s.%s", n->schema, n->name)
		      : n->name;
	struct err *e;

	*out = n->schema ? cl_find_name(p->env.catalog, CL_STATISTICS, schema,
			       str_c(n->name))
			 : sql_visible_statistics(&p->env, str_c(n->name));
	if (*out && schema && !cl_id_is_temp(schema))
		TRY(gw_may(&p->stmt, p->arena, CL_SCHEMA, schema, CL_USAGE));
	if (*out)
		return gw_target_must_own(
		    p, &(struct gw_target){.object = *out});
	e = n->schema && !schema
		? cl_undefined(p->arena, CL_SCHEMA, str_c(n->schema))
		: cl_undefined(p->arena, CL_STATISTICS, str_c(shown));
	if (!c->stmt->if_exists)
		return e;
	gw_util_notice(
	    p, ERRCODE_SUCCESSFUL_COMPLETION, "%s, skipping", e->message);
	return NULL;
}

static struct err *
drop(const struct command *c)
{
	const struct sql_names *list = &c->stmt->names;
	uint32_t *ids = NEW_N(c->p->arena, uint32_t, list->n);
	struct str *names = NEW_N(c->p->arena, struct str, list->n);
	struct gw_drop d = {CL_STATISTICS, &c->p->env, ids, names,
	    .if_exists = c->stmt->if_exists};

	for (uint32_t i = 0; i < list->n; i++) {
		const struct cl_object *o;

		TRY(find(c, &list->items[i], &o));
		if (!o)
			continue;
		names[d.n] = o->u.statistics.name;
		ids[d.n++] = o->id;
	}
	return d.n ? gw_ddl_drop(&c->p->stmt, c->p->arena, &d) : NULL;
}

static struct err *
decide_target(struct gw_change *ch, void *arg)
{
	const struct cl_statistics *def = arg;
	const struct cl_object *old =
	    cl_find(ch->catalog, CL_STATISTICS, def->id);
	struct cl_object o;

	if (!old)
		return cl_undefined(ch->arena, CL_STATISTICS, def->name);
	o = *old;
	o.u.statistics.target = def->target;
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

static struct err *
set_target(struct gw_portal *p, struct cl_statistics def, int32_t target)
{
	TRY(gw_statistics_target(p, target, &def.target));
	return gw_change_run(&p->stmt, p->arena, decide_target, &def);
}

static struct err *
alter(struct gw_portal *p, const struct sql_statistics_stmt *s,
    const struct cl_object *o)
{
	uint32_t role;

	switch (s->action) {
	case SQL_STATISTICS_COMMENT:
		return gw_ddl_comment(&p->stmt, p->arena,
		    &(struct gw_target){.object = o}, str_c(s->text));
	case SQL_STATISTICS_TARGET:
		return set_target(p, o->u.statistics, s->target);
	case SQL_STATISTICS_RENAME:
		if (!cl_id_is_temp(o->id))
			TRY(gw_may(&p->stmt, p->arena, CL_SCHEMA,
			    o->u.statistics.schema, CL_CREATE));
		return gw_ddl_rename(&p->stmt, p->arena, o, str_c(s->text));
	case SQL_STATISTICS_SCHEMA:
		return gw_move_to_schema(p, o, s->text);
	default:
		TRY(gw_new_owner(p, s->text, s->special, &role));
		TRY(gw_may_give(p, o, role));
		return gw_ddl_set_owner(&p->stmt, p->arena, o, role);
	}
}

struct err *
gw_util_statistics(struct gw_session *s, struct gw_portal *p)
{
	struct command c = {.p = p, .stmt = p->st->stmt->u.statistics};
	const struct cl_object *o;

	(void)s;
	if (c.stmt->action == SQL_STATISTICS_CREATE)
		return create(&c);
	if (c.stmt->action == SQL_STATISTICS_DROP)
		return drop(&c);
	TRY(find(&c, c.stmt->names.items, &o));
	return o ? alter(p, c.stmt, o) : NULL;
}
