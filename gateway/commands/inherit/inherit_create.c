/* CREATE TABLE ... INHERITS: merges the columns and checks of the parents with
 * each other, and then with those that the statement lists. */
#include "gateway/commands/inherit/inherit.h"
#include "gateway/commands/target.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/not_null.h"
#include "gateway/schema/pending_int.h"
#include "sql/bind/check.h"

#define BAD_COLUMN ERRCODE_INVALID_COLUMN_DEFINITION
#define MISMATCH   ERRCODE_DATATYPE_MISMATCH

struct err *
gw_inherit_parents(struct gw_portal *p, const struct sql_create_table *ct,
    struct gw_table_def *def)
{
	if (ct->inherits.n && ct->partition_by)
		return ERR(p->arena, ERRCODE_INVALID_OBJECT_DEFINITION,
		    "cannot create partitioned table as inheritance child");
	if (ct->inherits.n &&
	    (ct->open || sql_option_find(&ct->options, "series_key")))
		return sql_unsupported_at(p->arena, 0,
		    "open tables and time-series tables in inheritance");
	for (uint32_t i = 0; i < ct->inherits.n; i++) {
		const struct sql_name *name = &ct->inherits.items[i];
		const struct cl_table *parent;
		const struct cl_object *o;

		TRY(gw_util_find(p, name, false, &o));
		if (o->kind != CL_TABLE || o->u.table.query)
			return ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
			    "inherited relation \"%s\" is not a table or "
			    "foreign table",
			    name->name);
		parent = &o->u.table;
		TRY(gw_inherit_append(
		    p->arena, parent, &def->parents, &def->n_parents));
		TRY(gw_inherit_hold(p, &parent, cl_id_is_temp(def->schema)));
	}
	return NULL;
}

/* ---- columns ---- */

struct merging {
	struct gw_portal *p;
	struct arena *a;
	struct cl_column *columns;
	uint32_t n, cap;
	bool disputed[CL_COLUMNS_MAX]; /* the parents have different defaults */
};

/* Returns m->n if there is no such column. */
static uint32_t
position_of(const struct merging *m, struct str name)
{
	uint32_t i = 0;

	while (i < m->n && !str_eq(m->columns[i].name, name))
		i++;
	return i;
}

static struct err *
append(struct merging *m, struct cl_column c)
{
	if (m->n == CL_COLUMNS_MAX)
		return ERR(m->a, ERRCODE_TOO_MANY_COLUMNS,
		    "tables can have at most %d columns", CL_COLUMNS_MAX);
	m->columns = arena_more(m->a, m->columns, m->n, &m->cap, sizeof c);
	c.id = m->n + 1;
	m->columns[m->n++] = c;
	return NULL;
}

static const char *
type_of(struct arena *a, const struct cl_column *c)
{
	return c->domain ? ex_type_format(a, c->domain, -1)
			 : ex_type_format(a, c->type, c->typmod);
}

/* Adds the properties of `from` to those of `to`, apart from its default. */
static struct err *
merge_properties(
    struct arena *a, struct cl_column *to, const struct cl_column *from)
{
	const char *what = arena_printf(a, "%scolumn \"%.*s\"",
	    from->inherited ? "inherited " : "", STR_FMT(to->name));

	if (to->type != from->type || to->typmod != from->typmod ||
	    to->domain != from->domain)
		return err_detail(
		    ERR(a, MISMATCH, "%s has a type conflict", what),
		    "%s versus %s", type_of(a, to), type_of(a, from));
	if (to->collation != from->collation)
		return ERR(a, ERRCODE_COLLATION_MISMATCH,
		    "%s has a collation conflict", what);
	if (to->storage && from->storage && to->storage != from->storage)
		return ERR(
		    a, MISMATCH, "%s has a storage parameter conflict", what);
	if (to->compression && from->compression &&
	    to->compression != from->compression)
		return ERR(a, MISMATCH,
		    "column \"%.*s\" has a compression method conflict",
		    STR_FMT(to->name));
	to->storage |= from->storage;
	to->compression |= from->compression;
	to->flags |= from->flags;
	to->comment = from->comment;
	to->not_null = from->not_null;
	to->inherited = from->inherited;
	return NULL;
}

static void
take_default(struct cl_column *to, const struct cl_column *from)
{
	to->default_sql = from->default_sql;
	to->default_types = from->default_types;
	to->n_default_types = from->n_default_types;
	to->generated = from->generated;
	to->is_virtual = from->is_virtual;
}

static struct err *
merge_inherited(struct merging *m, const struct cl_column *from)
{
	struct cl_column c = {.name = from->name,
	    .type = from->type,
	    .typmod = from->typmod,
	    .flags = from->flags & CL_COL_NOT_NULL,
	    .domain = from->domain,
	    .collation = from->collation,
	    .default_collation = from->default_collation,
	    .storage = from->storage,
	    .compression = from->compression,
	    .inherited = true};
	uint32_t i = position_of(m, c.name);
	struct cl_column *to;

	if (!gw_is_identity(from))
		take_default(&c, from);
	if (i == m->n)
		return append(m, c);
	to = &m->columns[i];
	gw_util_notice(m->p, ERRCODE_SUCCESSFUL_COMPLETION,
	    "merging multiple inherited definitions of column \"%.*s\"",
	    STR_FMT(c.name));
	TRY(merge_properties(m->a, to, &c));
	if (!to->generated != !c.generated || to->is_virtual != c.is_virtual)
		return ERR(m->a, MISMATCH,
		    "inherited column \"%.*s\" has a generation conflict",
		    STR_FMT(c.name));
	if (c.generated)
		m->disputed[i] |=
		    !str_eq(to->generated->text, c.generated->text);
	else if (!sql_has_default(to))
		take_default(to, &c);
	else if (sql_has_default(&c))
		m->disputed[i] |= !str_eq(to->default_sql, c.default_sql);
	return NULL;
}

/* How the table's own column i gets its values; SQL_CON_NULL: unspecified.
 */
static enum sql_constraint_kind
source_of(const struct sql_create_table *ct, const struct gw_table_def *def,
    uint32_t i)
{
	const struct cl_column *c = &def->columns[i];

	for (uint32_t k = 0; k < def->n_sequences; k++)
		if (def->sequences[k].column == i)
			return gw_is_identity(c) ? SQL_CON_IDENTITY
						 : SQL_CON_DEFAULT;
	for (uint32_t k = 0; k < ct->n_columns; k++) {
		const struct sql_constraints *all = &ct->columns[k].constraints;

		for (uint32_t j = 0;
		     j < all->n && str_eq(c->name, str_c(ct->columns[k].name));
		     j++)
			if (all->items[j].kind == SQL_CON_DEFAULT ||
			    all->items[j].kind == SQL_CON_GENERATED)
				return all->items[j].kind;
	}
	if (c->generated)
		return SQL_CON_GENERATED;
	return c->default_sql.len ? SQL_CON_DEFAULT : SQL_CON_NULL;
}

static struct err *
merge_own(struct merging *m, uint32_t i, const struct cl_column *own,
    enum sql_constraint_kind source)
{
	struct cl_column *to = &m->columns[i];
	struct err *notice = ERR(m->a, ERRCODE_SUCCESSFUL_COMPLETION,
	    "%smerging column \"%.*s\" with inherited definition",
	    own->id == to->id ? "" : "moving and ", STR_FMT(own->name));

	if (own->id != to->id)
		err_detail(notice, "User-specified column moved to the "
				   "position of the inherited column.");
	notice->severity = ERR_NOTICE;
	gw_session_notice(m->p->session, notice);
	TRY(merge_properties(m->a, to, own));
	if (source == SQL_CON_NULL)
		return NULL;
	if (to->generated && source != SQL_CON_GENERATED)
		return ERR(m->a, BAD_COLUMN,
		    "column \"%.*s\" inherits from generated column but "
		    "specifies %s",
		    STR_FMT(own->name),
		    source == SQL_CON_DEFAULT ? "default" : "identity");
	if (to->is_virtual != own->is_virtual)
		return ERR(m->a, BAD_COLUMN,
		    to->generated
			? "column \"%.*s\" inherits from generated column of "
			  "different kind"
			: "child column \"%.*s\" specifies generation "
			  "expression",
		    STR_FMT(own->name));
	take_default(to, own);
	m->disputed[i] = false;
	return NULL;
}

static struct err *
disputed_error(struct arena *a, const struct cl_column *c)
{
	struct err *e = ERR(a, BAD_COLUMN,
	    "column \"%.*s\" inherits conflicting %s", STR_FMT(c->name),
	    c->generated ? "generation expressions" : "default values");

	return c->generated ? e
			    : err_hint(e, "To resolve the conflict, specify a "
					  "default explicitly.");
}

struct err *
gw_inherit_columns(struct gw_portal *p, const struct sql_create_table *ct,
    struct gw_table_def *def, struct cl_column **columns, uint32_t **moved)
{
	struct merging m = {.p = p, .a = p->arena};

	for (uint32_t k = 0; k < def->n_parents; k++) {
		const struct cl_table *t =
		    cl_table_by_oid(p->env.catalog, def->parents[k]);

		TRY(t ? gw_stmt_breathe(&p->stmt, m.a) : gw_pending_lost(m.a));
		for (uint32_t i = 0; i < t->n_columns; i++)
			if (sql_column_visible(&t->columns[i]))
				TRY(merge_inherited(&m, &t->columns[i]));
	}
	*moved = NEW_N(m.a, uint32_t, def->n_columns + 1);
	for (uint32_t i = 0; i < def->n_columns; i++) {
		const struct cl_column *own = &def->columns[i];
		uint32_t at = (*moved)[i] = position_of(&m, own->name);

		TRY(at == m.n ? append(&m, *own)
			      : merge_own(&m, at, own, source_of(ct, def, i)));
	}
	for (uint32_t i = 0; i < m.n; i++)
		if (m.disputed[i])
			return disputed_error(m.a, &m.columns[i]);
	if (m.n)
		def->columns = *columns = m.columns;
	def->n_columns = m.n;
	return NULL;
}

/* ---- checks ---- */

/* Below that level no table has children, and the catalog lacks the field. */
bool
gw_is_no_inherit(const struct gw_portal *p, const struct sql_constraint *c)
{
	return c->no_inherit && gw_has_level(&p->stmt, CL_FEATURE_INHERITANCE);
}

struct err *
gw_check_can_merge(struct arena *a, const struct cl_check *wanted,
    const struct cl_check *own, const char *noun, struct str table)
{
	const char *how = NULL;

	if (own->no_inherit)
		how = "non-inherited";
	else if (wanted->no_inherit)
		how = "inherited";
	else if (own->unenforced && !wanted->unenforced)
		how = "NOT ENFORCED";
	else if (wanted->validated && !own->validated)
		how = "NOT VALID";
	return how ? ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
			 "constraint \"%.*s\" conflicts with %s constraint on "
			 "%s \"%.*s\"",
			 STR_FMT(own->name), how, noun, STR_FMT(table))
		   : NULL;
}

struct err *
gw_merge_check(struct gw_portal *p, const struct cl_table *t,
    const struct cl_check *old, const struct cl_check *added)
{
	if (!gw_same_condition(p->arena, &p->env, t, old, added))
		return ERR(p->arena, ERRCODE_DUPLICATE_OBJECT,
		    "constraint \"%.*s\" for relation \"%.*s\" already exists",
		    STR_FMT(old->name), STR_FMT(t->name));
	TRY(gw_check_can_merge(p->arena, added, old, "relation", t->name));
	gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
	    "merging constraint \"%.*s\" with inherited definition",
	    STR_FMT(old->name));
	return NULL;
}

/* The new table has no rows, so a check that is NOT VALID above is valid. */
static struct err *
inherit_check(struct gw_portal *p, struct cl_table *t, const struct cl_check *c)
{
	const struct cl_check *old =
	    gw_checks_find(t->checks, t->n_checks, c->name);

	if (!old)
		gw_checks_put(p->arena, &t->checks, &t->n_checks,
		    &(struct cl_check){c->name, c->condition, .validated = true,
			.number = c->number, .inherited = true,
			.not_null = c->not_null, .unenforced = c->unenforced});
	else if (!gw_same_condition(p->arena, &p->env, t, old, c))
		return ERR(p->arena, ERRCODE_DUPLICATE_OBJECT,
		    "check constraint name \"%.*s\" appears multiple times but "
		    "with different expressions",
		    STR_FMT(c->name));
	else if (old->unenforced && !c->unenforced)
		gw_checks_put(p->arena, &t->checks, &t->n_checks,
		    &(struct cl_check){c->name, c->condition, .validated = true,
			.number = old->number, .inherited = true});
	return NULL;
}

struct err *
gw_inherit_checks(struct gw_portal *p, struct gw_table_def *def)
{
	struct cl_table t = {.schema = def->schema,
	    .name = def->name,
	    .columns = def->columns,
	    .n_columns = def->n_columns};

	if (!def->n_parents)
		return NULL;
	for (uint32_t k = 0; k < def->n_parents; k++) {
		const struct cl_table *parent =
		    cl_table_by_oid(p->env.catalog, def->parents[k]);

		for (uint32_t i = 0; i < parent->n_checks; i++)
			if (!parent->checks[i].no_inherit &&
			    !gw_has_not_null_like(
				p->arena, &t, &parent->checks[i]))
				TRY(inherit_check(p, &t, &parent->checks[i]));
	}
	for (uint32_t i = 0; i < def->n_checks; i++) {
		const struct cl_check *own = &def->checks[i];
		const struct cl_check *old =
		    cl_inheritable_check(&t, own->name);

		/* The table's own check replaces the inherited one. */
		if (old && own->unenforced && !old->unenforced)
			TRY(gw_check_can_merge(
			    p->arena, old, own, "relation", t.name));
		if (old)
			TRY(gw_merge_check(p, &t,
			    &(struct cl_check){
				old->name, old->condition, .validated = true},
			    own));
		gw_checks_put(p->arena, &t.checks, &t.n_checks, own);
	}
	def->checks = t.checks;
	def->n_checks = t.n_checks;
	return NULL;
}
