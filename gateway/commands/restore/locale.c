/* What RESTORE TABLE does about the locale of the database that gets the table.
 * Another locale is refused if stored keys or results may depend on it. Between
 * ICU's order and the built-in one, the load computes those results again. */
#include "expr/extension/extension.h"
#include "expr/property.h"
#include "expr/text/collation.h"
#include "expr/text/order_key.h"
#include "gateway/commands/database_locale.h"
#include "gateway/commands/restore/plan.h"
#include "sql/bind/check.h"
#include "sql/bind/text_object.h"
#include "sql/define/column_expr.h"
#include "sql/define/computed.h"
#include "sql/parse/normalize.h"
#include "sql/partition/tree.h"
#include "sql/routine/call.h"

/* ---- another order ---- */

/* A table that moves between ICU's order and the built-in one. */
struct reordering {
	struct arena *arena;
	struct sql_env env;   /* of its database in the backup */
	struct cl_locale now; /* of the database that gets it */
	bool affects_routines;
	const struct expr *tree;
	struct str order; /* of a sort key in the tree */
};

static bool
has_icu_collation_ev(const struct expr *e, void *arg)
{
	const struct reordering *x = arg;
	struct cl_collation c;

	if (!e->collation.id)
		return false;
	c = sql_collation(x->arena, x->env.catalog, e->collation.id);
	return c.icu && str_eq(c.locale, x->order);
}

/* A locale of ICU may be spelled en_US too, and keeps its order. */
static bool
is_of_provider_icu(struct reordering *x)
{
	return (x->now.provider == CL_PROVIDER_ICU &&
		   str_eq(x->now.name, x->order)) ||
	       ex_any_node(x->tree, has_icu_collation_ev, x);
}

/* Whether e makes a sort key in an order that the new database replaces. */
static bool
is_changed_key_ev(const struct expr *e, void *arg)
{
	struct reordering *x = arg;

	if (e->node != EX_CALL ||
	    (e->u.func->id != EX_FN_ORDER_KEY &&
		e->u.func->id != EX_FN_WITH_LOCALE(EX_FN_COLLATION_KEY) &&
		e->u.func->id != EX_FN_KEY_WITH_NAMES) ||
	    e->args[1]->node != EX_CONST)
		return false;
	x->order = e->args[1]->u.con.u.s;
	if (!x->now.libc_order)
		return cl_order_is_built_in(x->order);
	return cl_order_is_built_in(cl_language_order(&x->now, x->order)) &&
	       !is_of_provider_icu(x);
}

static bool
names_collation(const struct cl_object *o)
{
	if (o->kind == CL_TYPE)
		return o->u.type.base.collation != 0;
	for (size_t at = 0; at < o->u.routine.body.text.len;)
		if (str_ieq(sql_next_word(o->u.routine.body.text, &at),
			STR("collate")))
			return true;
	return false;
}

/* Whether the result of a routine may change. If the default order stays, the
 * routine or a helper needs a COLLATE clause or a domain for that. */
static bool
affects_routines(const struct gw_restore *r, const struct cl_locale *now)
{
	static const enum cl_kind kinds[] = {CL_ROUTINE, CL_TYPE};
	const struct cl_object *o;

	if (!str_eq(cl_locale_order(now),
		cl_locale_order(&r->database->u.database.locale)))
		return true;
	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		for (size_t at = 0; (o = cl_each(r->source, kinds[i], &at));)
			if (cl_object_database(r->source, o) ==
				r->database->id &&
			    names_collation(o))
				return true;
	return false;
}

static bool
is_affected_call_ev(const struct expr *e, void *arg)
{
	const struct reordering *x = arg;

	return e->node == EX_CALL && e->u.func->stored &&
	       (x->affects_routines || sql_callable_of(e)->collation);
}

static bool
depends_on_order(struct reordering *x, const struct expr *e)
{
	x->tree = e;
	return ex_any_node(e, is_changed_key_ev, x) ||
	       ex_any_node(e, is_affected_call_ev, x);
}

static bool
key_depends_on_order(struct reordering *x, const struct cl_table *t)
{
	struct sql_part_key key = {.n = 0};

	if (t->partitioning.strategy &&
	    sql_part_key_bind(x->arena, &x->env, t, t, &key))
		return true;
	for (uint32_t i = 0; i < key.n; i++)
		if (depends_on_order(x, key.orders[i]))
			return true;
	return false;
}

/* Concerns generated columns and computed indexes. Other indexes record their
 * own order. */
static bool
column_depends_on_order(
    struct reordering *x, const struct cl_table *t, const struct cl_column *c)
{
	struct expr *e;

	return (c->generated
		       ? sql_generated_bind(x->arena, &x->env, t, c, &e)
		       : sql_computed_bind(x->arena, &x->env, t, c->id, &e)) ||
	       (e && depends_on_order(x, e));
}

static bool
is_changed_column_ev(const struct expr *e, void *arg)
{
	const bool *changed = arg;

	return e->node == EX_COLUMN && changed[e->u.col];
}

static void
plan_table(
    struct gw_restore *r, struct reordering *x, struct gw_restore_item *item)
{
	const struct cl_table *t = &item->def.u.table;
	bool *changed = NEW_N(x->arena, bool, t->n_columns + 1);
	struct expr *e;

	item->reroutes = key_depends_on_order(x, t);
	for (uint32_t i = 0; i < t->n_columns; i++) {
		changed[i] = column_depends_on_order(x, t, &t->columns[i]);
		item->recomputes |= changed[i];
	}
	r->reorders |= item->reroutes || item->recomputes;
	for (uint32_t i = 0; i < t->n_checks; i++)
		if (!sql_check_bind(x->arena, &x->env, t, &t->checks[i], &e) &&
		    (depends_on_order(x, e) ||
			ex_any_node(e, is_changed_column_ev, changed)))
			gw_restore_report(r, true,
			    "check constraint \"%.*s\" of %s may depend on the "
			    "order of text, which differs in this database, "
			    "and restored rows may violate it",
			    STR_FMT(t->checks[i].name),
			    gw_restore_describe(r, &item->def));
}

static void
plan_reordering(struct gw_restore *r, const struct cl_locale *now)
{
	struct reordering x = {arena_new(r->arena, "reordering"),
	    {.catalog = r->source,
		.database = r->database->id,
		.ex = r->portal->env.ex},
	    *now, .affects_routines = affects_routines(r, now)};
	struct gw_restore_item *item;

	for (uint32_t at = 0; (item = gw_restore_next(r, &at));) {
		if (item->def.kind == CL_TABLE)
			plan_table(r, &x, item);
		arena_reset(x.arena);
	}
	arena_free(x.arena);
}

/* ---- another locale ---- */

/* Whether stored keys or results may depend on the rules of case. Any stored
 * expression counts, and any type that could contain citext. */
static bool
may_depend_on_case(const struct cl_object *o)
{
	const struct cl_table *t = &o->u.table;
	const struct cl_index *x = &o->u.index;

	if (o->kind == CL_INDEX)
		return x->n_inputs || x->where_sql.len || x->inverted ||
		       x->exclusion;
	if (o->kind != CL_TABLE)
		return false;
	for (uint32_t i = 0; i < t->n_columns; i++) {
		uint32_t type = t->columns[i].type;

		if (ex_type_elem(type))
			type = ex_type_elem(type);
		if (t->columns[i].generated || t->columns[i].domain ||
		    ex_is_citext(type) || ex_type_kind(type) > EX_KIND_ENUM)
			return true;
	}
	return t->n_checks || t->partitioning.strategy ||
	       t->partitioning.parent;
}

static struct err *
with_remedy(const struct gw_restore *r, struct err *e)
{
	const struct cl_database *then = &r->database->u.database;

	return err_hint(e,
	    "Restore the table into a database that treats text as its former "
	    "one did: %s",
	    gw_database_with_locale(e->arena,
		str_c(arena_printf(
		    e->arena, "restored_%.*s", STR_FMT(then->name))),
		&then->locale));
}

struct err *
gw_restore_check_locale(struct gw_restore *r)
{
	const struct cl_object *schema =
	    cl_find(r->target, CL_SCHEMA, r->schema);
	const struct cl_object *into =
	    schema ? cl_object_parent(r->target, schema)
		   : gw_restore_item(r, r->database)->existing;
	const struct cl_locale *then = &r->database->u.database.locale, *now;
	const struct gw_restore_item *item;
	bool same, fits;

	r->reorders = false;
	if (!into)
		return NULL;
	now = &into->u.database.locale;
	same = cl_locale_same(now, then);
	fits = same || str_eq(cl_locale_order(now), cl_locale_order(then));
	for (uint32_t at = 0; fits && (item = gw_restore_next(r, &at));)
		fits = same || !may_depend_on_case(&item->def);
	if (!fits)
		return with_remedy(r,
		    ERR(r->arena, ERRCODE_DATATYPE_MISMATCH,
			"database \"%.*s\" has another locale than the table "
			"had in the backup",
			STR_FMT(into->u.database.name)));
	if (now->libc_order != then->libc_order)
		plan_reordering(r, now);
	return NULL;
}

struct err *
gw_restore_explain(const struct gw_restore *r, struct err *e)
{
	/* The errors of values, constraints, definitions and routines. */
	static const char *const classes[] = {
	    "0A", "21", "22", "23", "2F", "3F", "42", "P0"};

	for (size_t i = 0;
	     e && r->reorders && i < sizeof classes / sizeof *classes; i++)
		if (str_has_prefix(str_c(e->sqlstate), str_c(classes[i])))
			return with_remedy(r, e);
	return e;
}
