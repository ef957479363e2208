/* information_schema: constraints. A NOT NULL column counts as a check. */
#include "gateway/schema/checks.h"
#include "gateway/schema/not_null.h"
#include "gateway/system/acl.h"
#include "gateway/system/information_schema/standard.h"
#include "sql/bind/standard_domain.h"

struct constraint {
	const struct gw_class *of;
	struct str name;
	/* Exactly one of these is set. */
	const struct cl_index *key;
	const struct cl_foreign *foreign;
	const struct cl_check *check;
	const struct cl_column *not_null;
};

typedef struct err *constraint_fn(
    struct gw_fill *f, const struct constraint *k);

static struct err *
each_key(struct gw_fill *f, const struct gw_class *c, constraint_fn *fn)
{
	const struct cl_table *t = c->table;
	const struct cl_foreign *k;
	const struct cl_index *x;

	if (!t)
		return NULL;
	if (cl_table_has_key(t))
		TRY(fn(f, &(struct constraint){c, t->pkey_name,
			      .key = gw_key_as_index(f->arena, t)}));
	for (size_t at = 0; (x = cl_index_each(f->catalog, t->id, &at));)
		if (x->constraint && x->name.len &&
		    (!x->exclusion || x->temporal))
			TRY(fn(f, &(struct constraint){c, x->name, .key = x}));
	for (size_t at = 0; (k = cl_foreign_of(f->catalog, t->id, &at));)
		TRY(fn(f, &(struct constraint){c, k->name, .foreign = k}));
	return NULL;
}

static struct err *
each_not_null(struct gw_fill *f, const struct gw_class *c, constraint_fn *fn)
{
	struct arena *a = arena_new(f->arena, "not null");
	const struct gw_not_nulls all =
	    gw_not_nulls_of(a, f->catalog, c->table);

	for (const struct gw_not_null *x = all.items; x < all.items + all.n;
	     x++)
		TRY(fn(f,
		    &(struct constraint){c, x->name, .not_null = x->column}));
	arena_free(a);
	return NULL;
}

static struct err *
each_check(struct gw_fill *f, const struct gw_class *c, constraint_fn *fn)
{
	const struct cl_table *t = c->table;
	const bool named = t && f->env->postgres >= 18;

	for (uint32_t i = 0; t && i < t->n_checks; i++)
		if (!named || !t->checks[i].not_null)
			TRY(fn(f, &(struct constraint){c, t->checks[i].name,
				      .check = &t->checks[i]}));
	if (named)
		return each_not_null(f, c, fn);
	for (uint32_t i = 0; t && i < t->n_columns; i++) {
		const struct cl_column *column = &t->columns[i];
		const char *name;

		if (!(column->flags & CL_COL_NOT_NULL) ||
		    column->flags & (CL_COL_HIDDEN | CL_COL_DROPPED))
			continue;
		name = arena_printf(f->scratch, "%u_%u_%u_not_null", c->schema,
		    cl_table_oid(t), cl_column_attnum(t, column));
		TRY(fn(f,
		    &(struct constraint){c, str_c(name), .not_null = column}));
	}
	return NULL;
}

static void
set_names(
    struct gw_fill *f, const struct constraint *k, const struct cl_table *t)
{
	GW_SET_NAME(f, "constraint", k->of->schema, k->name);
	if (t)
		GW_SET_NAME(f, "table", t->schema, t->name);
}

/* ---- table_constraints ---- */

static struct err *
emit_constraint(struct gw_fill *f, const struct constraint *k)
{
	const bool primary =
	    k->key && (k->key->primary || k->key->temporal == 'p');

	set_names(f, k, k->of->table);
	gw_set_text(f, "constraint_type",
	    k->foreign ? "FOREIGN KEY"
	    : !k->key  ? "CHECK"
	    : primary  ? "PRIMARY KEY"
		       : "UNIQUE");
	gw_set_yes(f, "is_deferrable",
	    k->key ? k->key->deferrable : k->foreign && k->foreign->deferrable);
	gw_set_yes(f, "initially_deferred",
	    k->key ? k->key->initially_deferred
		   : k->foreign && k->foreign->initially_deferred);
	gw_set_yes(f, "enforced",
	    k->check ? !k->check->unenforced
		     : !k->foreign || !k->foreign->unenforced);
	if (k->key && !primary)
		gw_set_yes(f, "nulls_distinct", !k->key->nulls_not_distinct);
	return gw_emit(f);
}

static struct err *
emit_constraints(struct gw_fill *f, const struct gw_class *c)
{
	TRY(each_key(f, c, emit_constraint));
	return each_check(f, c, emit_constraint);
}

static struct err *
fill_constraints(struct gw_fill *f)
{
	return gw_each_table_with(
	    f, CL_PRIVILEGES & ~CL_SELECT, "table_name", emit_constraints);
}

/* ---- keys ---- */

static const struct cl_table *
parent_of(const struct gw_fill *f, const struct cl_foreign *k)
{
	const struct cl_table *t = cl_catalog_table(f->catalog, k->parent);

	ASSERT(t);
	return t;
}

static const struct cl_index *
referenced_key(struct gw_fill *f, const struct cl_foreign *k)
{
	const struct cl_index *x = cl_catalog_index(f->catalog, k->key);

	return x ? x : gw_key_as_index(f->scratch, parent_of(f, k));
}

static void
set_column(struct gw_fill *f, const struct cl_table *t, uint32_t id)
{
	const struct cl_column *column = cl_table_column_id(t, id);

	if (column)
		gw_set_str(f, "column_name", column->name);
}

static struct err *
emit_key_columns(struct gw_fill *f, const struct constraint *k)
{
	uint32_t n = k->key ? k->key->n_columns : k->foreign->n_columns;

	for (uint32_t i = 0; i < n; i++) {
		const struct cl_index *x =
		    k->key ? NULL : referenced_key(f, k->foreign);

		set_names(f, k, k->of->table);
		set_column(f, k->of->table,
		    k->key ? k->key->columns[i].column
			   : k->foreign->columns[i]);
		gw_set_int(f, "ordinal_position", i + 1);
		for (uint32_t at = 0; x && at < x->n_columns; at++)
			if (x->columns[at].column == k->foreign->refs[i])
				gw_set_int(
				    f, "position_in_unique_constraint", at + 1);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
emit_keys(struct gw_fill *f, const struct gw_class *c)
{
	return each_key(f, c, emit_key_columns);
}

static struct err *
fill_key_columns(struct gw_fill *f)
{
	return gw_each_usable_relation(f, "r", "table_name", emit_keys);
}

static struct err *
emit_reference(struct gw_fill *f, const struct constraint *k)
{
	const struct cl_index *x;

	if (!k->foreign)
		return NULL;
	x = referenced_key(f, k->foreign);
	set_names(f, k, NULL);
	if (x->constraint)
		GW_SET_NAME(f, "unique_constraint", x->schema, x->name);
	gw_set_text(f, "match_option", k->foreign->full ? "FULL" : "NONE");
	gw_set_text(f, "update_rule", gw_action_name(k->foreign->on_update));
	gw_set_text(f, "delete_rule", gw_action_name(k->foreign->on_delete));
	return gw_emit(f);
}

static struct err *
emit_references(struct gw_fill *f, const struct gw_class *c)
{
	return each_key(f, c, emit_reference);
}

static struct err *
fill_references(struct gw_fill *f)
{
	return gw_each_table_with(
	    f, CL_PRIVILEGES & ~CL_SELECT, NULL, emit_references);
}

/* ---- what constraints use; for a foreign key that is its parent ---- */

/* NULL unless the session's role owns the table. */
static const struct cl_table *
used_table(const struct gw_fill *f, const struct constraint *k)
{
	const struct cl_table *t =
	    k->foreign ? parent_of(f, k->foreign) : k->of->table;

	return gw_acts_for(f->env, t->owner) ? t : NULL;
}

static struct err *
emit_used_table(struct gw_fill *f, const struct constraint *k)
{
	if (!used_table(f, k))
		return NULL;
	set_names(f, k, used_table(f, k));
	return gw_emit(f);
}

static struct err *
emit_used_tables(struct gw_fill *f, const struct gw_class *c)
{
	return each_key(f, c, emit_used_table);
}

static struct err *
fill_used_tables(struct gw_fill *f)
{
	return gw_each_relation(f, "r", NULL, emit_used_tables);
}

static struct err *
emit_used_column(struct gw_fill *f, const struct constraint *k)
{
	const struct cl_table *t = used_table(f, k);
	struct sql_print p = {f->arena, f->env, false};
	struct sql_column_use *uses = NULL;
	uint32_t n = k->key       ? k->key->n_columns
		     : k->foreign ? k->foreign->n_columns
				  : k->not_null && f->env->postgres >= 18;

	if (t && k->check)
		TRY(sql_expression_usage(
		    &p, t, &k->check->condition, &uses, &n));
	for (uint32_t i = 0; t && i < n; i++) {
		set_names(f, k, t);
		set_column(f, t,
		    uses         ? uses[i].column
		    : k->key     ? k->key->columns[i].column
		    : k->foreign ? k->foreign->refs[i]
				 : k->not_null->id);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
emit_used_columns(struct gw_fill *f, const struct gw_class *c)
{
	TRY(each_key(f, c, emit_used_column));
	return each_check(f, c, emit_used_column);
}

static struct err *
fill_used_columns(struct gw_fill *f)
{
	return gw_each_relation(f, "r", NULL, emit_used_columns);
}

/* ---- checks ---- */

static struct err *
emit_check(struct gw_fill *f, const struct constraint *k)
{
	struct sql_print p = {f->scratch, f->env, false};
	struct str text;

	set_names(f, k, NULL);
	if (k->not_null) {
		gw_set_text(f, "check_clause",
		    arena_printf(f->scratch, "%.*s IS NOT NULL",
			STR_FMT(k->not_null->name)));
	} else if (gw_wants(f, "check_clause")) {
		TRY(gw_check_condition(&p, k->of->object, k->check, &text));
		gw_set_text(f, "check_clause",
		    f->env->postgres >= 17
			? arena_cstr(f->scratch, text)
			: arena_printf(f->scratch, "(%.*s)%s%s", STR_FMT(text),
			      k->check->no_inherit ? " NO INHERIT" : "",
			      k->check->validated ? "" : " NOT VALID"));
	}
	return gw_emit(f);
}

static struct err *
emit_checks(struct gw_fill *f, const struct gw_class *c)
{
	return each_check(f, c, emit_check);
}

static struct err *
each_check_of_domain(
    struct gw_fill *f, const struct cl_object *o, constraint_fn *fn)
{
	const struct cl_type *t = &o->u.type;
	struct gw_class c = {.schema = t->schema, .name = t->name, .object = o};
	const struct cl_column value = {.name = STR("VALUE")};
	struct str name = gw_not_null_name(f->arena, f->env, t);

	if (name.len)
		TRY(fn(f, &(struct constraint){&c, name, .not_null = &value}));
	for (uint32_t i = 0; i < t->n_checks; i++)
		TRY(fn(f, &(struct constraint){
			      &c, t->checks[i].name, .check = &t->checks[i]}));
	return NULL;
}

static struct err *
each_domain_check(struct gw_fill *f, constraint_fn *fn)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = gw_each_domain(f, &at));)
		TRY(each_check_of_domain(f, o, fn));
	for (size_t i = 0; (o = sql_standard_domain_at(i)); i++)
		TRY(each_check_of_domain(f, o, fn));
	return NULL;
}

static struct err *
fill_checks(struct gw_fill *f)
{
	TRY(each_domain_check(f, emit_check));
	return gw_each_table_with(f, 0, NULL, emit_checks);
}

static struct err *
emit_domain_constraint(struct gw_fill *f, const struct constraint *k)
{
	set_names(f, k, NULL);
	GW_SET_NAME(f, "domain", k->of->schema, k->of->name);
	gw_set_yes(f, "is_deferrable", false);
	gw_set_yes(f, "initially_deferred", false);
	return gw_emit(f);
}

static struct err *
fill_domain_constraints(struct gw_fill *f)
{
	return each_domain_check(f, emit_domain_constraint);
}

#define CONSTRAINT_KEY                                                         \
	"constraint_catalog name, constraint_schema name@, constraint_name "   \
	"name*, "

static const struct gw_relation relations[] = {
    {.oid = 13411,
	.schema = INFORMATION,
	.name = "table_constraints",
	.columns = CONSTRAINT_KEY TABLE_KEY
	"constraint_type varchar, is_deferrable varchar, "
	"initially_deferred varchar, enforced varchar, nulls_distinct"
	" varchar",
	.fill = fill_constraints,
	.rows = 4000},
    {.oid = 13329,
	.schema = INFORMATION,
	.name = "key_column_usage",
	.columns =
	    CONSTRAINT_KEY TABLE_KEY "column_name name, ordinal_position int4, "
				     "position_in_unique_constraint int4",
	.fill = fill_key_columns,
	.rows = 2000},
    {.oid = 13300,
	.schema = INFORMATION,
	.name = "constraint_column_usage",
	.columns = TABLE_KEY "column_name name, " CONSTRAINT_KEY,
	.fill = fill_used_columns,
	.rows = 2000},
    {.oid = 13305,
	.schema = INFORMATION,
	.name = "constraint_table_usage",
	.columns = TABLE_KEY CONSTRAINT_KEY,
	.fill = fill_used_tables,
	.rows = 2000},
    {.oid = 13339,
	.schema = INFORMATION,
	.name = "referential_constraints",
	.columns = CONSTRAINT_KEY NAMED(
	    "unique_constraint") "match_option varchar, update_rule "
				 "varchar, delete_rule "
				 "varchar",
	.fill = fill_references},
    {.oid = 13260,
	.schema = INFORMATION,
	.name = "check_constraints",
	.columns = CONSTRAINT_KEY "check_clause varchar",
	.fill = fill_checks,
	.rows = 3000},
    {.oid = 13310,
	.schema = INFORMATION,
	.name = "domain_constraints",
	.columns = IN_SCHEMA("constraint") IN_SCHEMA(
	    "domain") "is_deferrable varchar, initially_deferred varchar",
	.fill = fill_domain_constraints,
	.rows = 10},
};
GW_RELATIONS(standard_constraints);
