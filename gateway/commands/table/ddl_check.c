/* The sub-commands of ALTER TABLE for CHECK constraints.  Like a foreign key, a
 * new check binds all writers before the stored rows are validated. */
#include "cluster/hierarchy.h"
#include "gateway/commands/table/ddl_alter.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/ddl_object.h"
#include "gateway/schema/depend.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/validation.h"
#include "gateway/txn/temp.h"
#include "gateway/worker/catalog.h"
#include "sql/bind/check.h"

static struct err *
find(struct gw_altering *x, struct str name, struct cl_check *out)
{
	const struct cl_check *c =
	    gw_checks_find(x->table->checks, x->table->n_checks, name);

	if (!c)
		return gw_no_constraint(x->ch->arena, x->table, name);
	*out = *c;
	return NULL;
}

/* Replaces the check called `old`, if there is one, by `c`, if that is given.
 */
static void
replace(struct gw_altering *x, struct str old, const struct cl_check *c)
{
	struct cl_table *t = x->table;

	gw_checks_remove(x->ch->own, &t->checks, &t->n_checks, old);
	if (c)
		gw_checks_put(x->ch->own, &t->checks, &t->n_checks, c);
	x->changed = true;
}

static struct err *
violation(struct arena *a, const struct cl_catalog *c, const struct cl_table *t,
    struct str name)
{
	struct err *e = ERR(a, ERRCODE_CHECK_VIOLATION,
	    "check constraint \"%.*s\" of relation \"%.*s\" is violated by "
	    "some row",
	    STR_FMT(name), STR_FMT(t->name));
	const struct cl_object *schema = cl_find(c, CL_SCHEMA, t->schema);

	e->schema = schema ? arena_cstr(a, schema->u.schema.name) : NULL;
	e->table = arena_cstr(a, t->name);
	e->constraint = arena_cstr(a, name);
	return e;
}

static struct err *
validate_rows(struct gw_stmt *s, struct arena *a, void *arg)
{
	const struct gw_alter_check *x = arg;
	struct cl_catalog *now = gw_catalog_retain(gw_temp_newest(s), a);
	struct sql_validation v = {.table = cl_catalog_table(now, x->table)};
	struct sql_env env = *x->env;
	struct expr *condition;
	bool violated;

	env.catalog = now;
	if (x->not_valid)
		return NULL;
	if (!v.table)
		return ERR(a, ERRCODE_UNDEFINED_TABLE,
		    "the table was dropped while the statement ran");
	TRY(sql_check_bind(a, &env, v.table, &x->check, &condition));
	v.condition = condition;
	if (gw_check_is_portable(&x->check, condition))
		v.position = gw_validation_scan(s, now, x->check.name, 0);
	/* The owner may have replaced the constraint. */
	if (s->ops->resumed_task && !v.position)
		return gw_no_constraint(a, v.table, x->check.name);
	TRY(gw_validate_rows(s, a, &env, &v, &violated));
	if (!violated)
		return NULL;
	if (x->check.not_null)
		return gw_column_has_nulls(a, v.table,
		    cl_table_column(
			v.table, sql_not_null_column(a, &x->check)));
	return violation(a, now, v.table,
	    x->added.wanted.len ? x->added.wanted : x->check.name);
}

/* ---- ADD ---- */

/* The descendants inherit the name, so none may have it for another check. */
static struct str
choose_name(const struct gw_altering *x, const struct gw_alter_check *add)
{
	struct arena *a = x->ch->own;
	uint32_t n_tables, n = 0, cap = 0;
	const struct cl_table **all =
	    cl_descendants(a, x->ch->catalog, x->table, &n_tables);
	struct cl_check *taken = NULL;

	for (uint32_t i = 0; i < (add->check.no_inherit ? 1 : n_tables); i++)
		for (uint32_t k = 0; k < all[i]->n_checks; k++) {
			const struct cl_check *c = &all[i]->checks[k];

			if (i && str_eq(c->condition.text,
				     add->check.condition.text))
				continue;
			taken = arena_more(a, taken, n, &cap, sizeof *taken);
			taken[n++] = *c;
		}
	return gw_checks_name(
	    a, taken, n, x->table->name, add->column, &add->check);
}

static struct err *
begin_add(struct gw_altering *x, void *arg)
{
	struct gw_alter_check *add = arg;
	struct cl_table *t = x->table;
	struct str name = gw_name_for_now(x, add->name);
	struct cl_object o = {.kind = CL_TABLE, .id = t->id};

	TRY(gw_check_same_names(x->ch, t));
	if (!name.len)
		name = choose_name(x, add);
	TRY(gw_constraint_name_free(x->ch, t, name));
	gw_name_note(x, &add->added, name);
	add->check.name = add->added.begun;
	/* A block's check is private, and a failed validation undoes it. */
	add->check.validated =
	    !add->not_valid && gw_pending_in_block(x->ch->stmt);
	t->version++;
	replace(x, STR_NONE, &add->check);
	o.u.table = *t;
	return gw_dependencies_check(x->ch->arena, x->ch->catalog, &o);
}

static struct err *
undo_add(struct gw_change *ch, void *arg)
{
	const struct gw_alter_check *add = arg;
	const struct cl_object *old =
	    cl_find(ch->catalog, CL_TABLE, add->table);
	struct cl_object o;

	if (!old)
		return ERR(ch->arena, ERRCODE_UNDEFINED_TABLE,
		    "the table was truncated or dropped while the statement "
		    "ran");
	o = *old;
	gw_checks_remove(
	    ch->own, &o.u.table.checks, &o.u.table.n_checks, add->added.begun);
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

static struct str
begun(const void *arg)
{
	return ((const struct gw_alter_check *)arg)->added.begun;
}

static struct err *
end_add(struct gw_altering *x, void *arg)
{
	const struct gw_alter_check *add = arg;
	struct cl_check c;

	TRY(find(x, add->added.begun, &c));
	c.name = gw_name_at_last(x, &add->added, add->name, c.name);
	if (!str_eq(c.name, add->added.begun))
		TRY(gw_constraint_name_free(x->ch, x->table, c.name));
	else if (c.validated == !add->not_valid)
		return NULL;
	c.validated = !add->not_valid;
	replace(x, add->added.begun, &c);
	return NULL;
}

const struct gw_alter_op gw_alter_add_check = {.begin = begin_add,
    .wait = validate_rows,
    .undo = undo_add,
    .begun = begun,
    .change = end_add};

/* ---- VALIDATE, DROP, RENAME ---- */

static struct err *
end_validate(struct gw_altering *x, void *arg)
{
	struct cl_check c;

	TRY(find(x, ((const struct gw_alter_check *)arg)->check.name, &c));
	c.validated = true;
	replace(x, c.name, &c);
	return NULL;
}

const struct gw_alter_op gw_alter_validate_check = {
    .wait = validate_rows, .change = end_validate};

static struct err *
drop_check(struct gw_altering *x, void *arg)
{
	struct cl_check c;

	TRY(find(x, ((const struct gw_alter_check *)arg)->check.name, &c));
	replace(x, c.name, NULL);
	return NULL;
}

const struct gw_alter_op gw_alter_drop_check = {
    .change = drop_check, .first = true};

static struct err *
rename_check(struct gw_altering *x, void *arg)
{
	const struct gw_alter_check *r = arg;
	struct cl_check c;

	TRY(find(x, r->check.name, &c));
	TRY(gw_constraint_name_free(x->ch, x->table, r->name));
	c.name = r->name;
	replace(x, r->check.name, &c);
	return NULL;
}

const struct gw_alter_op gw_alter_rename_check = {.change = rename_check};
