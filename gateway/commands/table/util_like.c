/* The source of a LIKE clause in CREATE TABLE. */
#include "cluster/options.h"
#include "gateway/commands/create.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/schema/rebind.h"
#include "gateway/worker/access.h"
#include "sql/bind/new_refusal.h"
#include "sql/bind/system.h"
#include "sql/bind/user_type.h"
#include "sql/define/definition.h"

/* The constraint as it would be written, without a name. */
static struct sql_constraint
key_of(
    struct arena *a, const struct cl_table *t, const uint32_t *ids, uint32_t n)
{
	const char **names = NEW_N(a, const char *, n + 1);

	for (uint32_t i = 0; i < n; i++)
		names[i] = arena_cstr(a, cl_table_column_id(t, ids[i])->name);
	return (struct sql_constraint){
	    .kind = SQL_CON_UNIQUE, .columns = names, .n_columns = n};
}

/* Adds INCLUDE and the storage parameters. */
static void
add_clauses(struct arena *a, const struct cl_table *t, const uint32_t *include,
    uint32_t n, struct str options, struct sql_constraint *c)
{
	struct str name, value;
	uint32_t cap = 0;

	c->including = key_of(a, t, include, n).columns;
	c->n_including = n;
	while (cl_options_next(&options, &name, &value)) {
		struct sql_options *o = &c->options;

		o->items =
		    arena_more(a, o->items, o->n, &cap, sizeof *o->items);
		o->items[o->n++] =
		    (struct sql_option){.name = arena_cstr(a, name),
			.kind = SQL_OPT_STRING,
			.text = arena_cstr(a, value)};
	}
}

static struct sql_constraint
unique_of(struct arena *a, const struct cl_table *t, const struct cl_index *x)
{
	uint32_t ids[CL_INDEX_COLUMNS_MAX];
	struct sql_constraint c;

	for (uint32_t i = 0; i < x->n_columns; i++)
		ids[i] = x->columns[i].column;
	c = key_of(a, t, ids, x->n_columns);
	add_clauses(a, t, x->include, x->n_include, x->options, &c);
	c.nulls_not_distinct = x->nulls_not_distinct;
	c.deferrable = x->deferrable;
	c.deferred = x->initially_deferred;
	return c;
}

struct sql_constraint
gw_key_constraint(
    struct arena *a, const struct cl_table *t, const struct cl_index *x)
{
	struct sql_constraint c =
	    x ? unique_of(a, t, x) : key_of(a, t, t->pkey, t->n_pkey);

	if (!x)
		add_clauses(a, t, t->pkey_include, t->n_pkey_include,
		    t->pkey_options, &c);
	if (!x || x->primary)
		c.kind = SQL_CON_PRIMARY_KEY;
	return c;
}

bool
gw_index_is_implicit(const struct cl_catalog *c, const struct cl_index *x)
{
	const struct cl_foreign *f;
	size_t at = 0;

	while ((f = cl_foreign_of(c, x->table, &at)))
		if (f->index == x->id)
			return true;
	return x->sorts_pkey;
}

static void
read_indexes(struct gw_portal *p, const struct cl_table *t, struct gw_like *out)
{
	const struct cl_catalog *c = p->env.catalog;
	struct sql_constraint *keys;
	const struct cl_index *x;
	struct cl_primary key;
	uint32_t n = 1;
	size_t at = 0;

	while (cl_index_each(c, t->id, &at))
		n++;
	out->keys = keys = NEW_N(p->arena, struct sql_constraint, n);
	out->indexes = NEW_N(p->arena, const struct cl_index *, n);
	if (cl_table_primary(c, t, &key))
		keys[out->n_keys++] = gw_key_constraint(p->arena, t, key.index);
	for (at = 0; (x = cl_index_each(c, t->id, &at));) {
		if (x->primary || x->copy_of || x->state != CL_INDEX_PUBLIC ||
		    gw_index_is_implicit(c, x))
			continue;
		if (x->constraint && !x->exclusion)
			keys[out->n_keys++] = unique_of(p->arena, t, x);
		else
			out->indexes[out->n_indexes++] = x;
	}
}

/* An expression of the whole row has the name of its table. */
static struct err *
rename_copies(struct gw_portal *p, struct cl_table to, const char *name,
    struct gw_like *like)
{
	to.name = str_c(name);
	for (uint32_t i = 0; i < like->n_indexes; i++) {
		struct cl_object *o = cl_object_copy(p->arena,
		    cl_find(p->env.catalog, CL_INDEX, like->indexes[i]->id));

		TRY(sql_definitions_rename(
		    p->arena, &p->env, o, &to, &(bool){false}));
		like->indexes[i] = &o->u.index;
	}
	return NULL;
}

static struct err *
read_table(struct gw_portal *p, const struct cl_table *t, struct gw_like *out)
{
	TRY(gw_may(&p->stmt, p->arena, CL_TABLE, t->id, CL_SELECT));
	if (t->open)
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "LIKE of an open table is not supported");
	out->columns = t->columns;
	out->n_columns = t->n_columns;
	out->checks = t->checks;
	out->n_checks = t->n_checks;
	if (out->clause->indexes)
		read_indexes(p, t, out);
	return NULL;
}

static struct err *
find_source(struct gw_portal *p, const struct sql_name *name,
    const struct cl_object **out)
{
	struct err *e =
	    sql_find_command_relation(p->arena, &p->env, name, false, out);
	uint32_t oid;

	if (!e || sql_user_type_find(p->arena, &p->env, name, &oid) ||
	    ex_type_kind(oid) != EX_KIND_COMPOSITE || oid & EX_USER_ARRAY)
		return e;
	*out = sql_type_object(p->env.catalog, oid);
	return NULL;
}

static struct err *
read_source(struct gw_portal *p, const struct cl_object *o, const char *name,
    struct gw_like *out)
{
	const struct sql_like *clause = out->clause;

	switch (o->kind) {
	case CL_TABLE:
		TRY(read_table(p, &o->u.table, out));
		return rename_copies(p, o->u.table, name, out);
	case CL_VIEW:
		out->columns = o->u.view.columns;
		out->n_columns = o->u.view.n_columns;
		return gw_may(&p->stmt, p->arena, CL_VIEW, o->id, CL_SELECT);
	case CL_TYPE:
		out->columns = o->u.type.fields;
		out->n_columns = o->u.type.n_fields;
		return gw_may(&p->stmt, p->arena, CL_TYPE, o->id, CL_USAGE);
	default:
		return err_at(
		    err_detail(ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
				   "relation \"%s\" is invalid in LIKE clause",
				   clause->table.name),
			"This operation is not supported for %s.",
			gw_kind_plural(o->kind)),
		    clause->table.position);
	}
}

/* A block may go on to replace the source by its copy, which must then have all
 * of its changes. */
struct err *
gw_like_read(struct gw_portal *p, const struct sql_like *clause,
    const char *name, struct gw_like *out)
{
	const struct cl_object *o;

	TRY(find_source(p, &clause->table, &o));
	*out = (struct gw_like){.clause = clause, .id = o->id};
	TRY(read_source(p, o, name, out));
	if (!gw_has_level(&p->stmt, CL_FEATURE_LOCK_RULES) ||
	    sql_session_is_for_11(p->arena, &p->env))
		return NULL;
	return gw_rebind_lock(&p->stmt, p->arena, o, CL_DEFINITION_READ);
}
