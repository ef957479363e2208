#include "sql/routine/trigger_bind.h"

#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "sql/ast/columns.h"
#include "sql/bind/canonical.h"
#include "sql/bind/check.h"
#include "sql/bind/from.h"
#include "sql/bind/stored.h"
#include "sql/bind/virtual_column.h"

const struct cl_table *
sql_trigger_relation(struct arena *a, const struct cl_object *o)
{
	const struct cl_view *v = &o->u.view;
	struct cl_table *t;

	if (o->kind == CL_TABLE)
		return &o->u.table;
	t = NEW(a, struct cl_table);
	*t = (struct cl_table){.id = v->id,
	    .schema = v->schema,
	    .owner = v->owner,
	    .name = v->name,
	    .n_columns = v->n_columns,
	    .columns = v->columns};
	return t;
}

/* ---- WHEN ---- */

/* The table with the column names that the text uses. */
static const struct cl_table *
as_written(
    struct arena *a, const struct cl_table *t, const struct cl_reference *read)
{
	struct cl_table *copy = arena_dup(a, t, sizeof *t);
	struct cl_column *columns =
	    arena_dup(a, t->columns, t->n_columns * sizeof *columns);

	for (uint32_t i = 0; i < t->n_columns; i++)
		for (uint32_t k = 0; k < read->n_columns; k++)
			if (read->columns[k].id == columns[i].id)
				columns[i].name = read->columns[k].name;
			else if (str_eq(read->columns[k].name, columns[i].name))
				columns[i].name = STR("");
	copy->columns = columns;
	return copy;
}

/* In a partition's copy of a trigger, OLD and NEW are rows of the table that
 * has declared it, whose columns may have another order. */
static void
show_as_declared(struct sql_bind *b, struct sql_item *it,
    const struct cl_table *t, const struct cl_table *declared)
{
	struct sql_item_col *cols =
	    NEW_N(b->arena, struct sql_item_col, declared->n_columns + 1);
	uint32_t n = 0;

	for (uint32_t i = 0; i < declared->n_columns; i++) {
		const struct cl_column *own =
		    sql_column_visible(&declared->columns[i])
			? cl_table_column(t, declared->columns[i].name)
			: NULL;

		for (uint32_t k = 0; own && k < it->n_cols; k++)
			if (it->rel->cols[k].id == own->id)
				cols[n++] = it->cols[k];
	}
	/* An ALTER TABLE may not have reached both tables yet. */
	if (n != it->n_cols)
		return;
	it->cols = cols;
	it->rel->row_type = sql_rel_table(b, declared, NULL)->row_type;
}

struct err *
sql_when_query(struct sql_bind *b, const struct cl_table *t,
    const struct cl_stored_sql *when, struct sql_query **out)
{
	const struct cl_table *own = t;
	const struct cl_table *declared =
	    when && t->partitioning.parent
		? cl_table_by_oid(b->env->catalog, sql_when_columns(when)->id)
		: NULL;
	struct sql_rel *next;
	uint32_t k = 0;

	if (when)
		t = as_written(b->arena, t, sql_when_columns(when));
	TRY(sql_query_of_table(b, t, "old", out));
	next = sql_rel_table(b, t, "new");
	next->unstored = true;
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (sql_column_visible(&t->columns[i]))
			next->cols[k++].pos = t->n_columns + i + 1;
	sql_rel_append(b, *out, next);
	sql_item_of_rel(b, *out);
	(*out)->width = 2 * t->n_columns;
	for (int i = 0; declared && declared->id != t->id && i < 2; i++)
		show_as_declared(b, (*out)->items.list[i], own, declared);
	return NULL;
}

static struct err *
bind_condition(struct sql_bind *b, struct sql_query *q,
    const struct sql_expr *e, struct expr **out)
{
	struct sql_scope scope = {.query = q};
	struct sql_ectx c = {
	    .b = b, .scope = &scope, .clause = "trigger WHEN conditions"};

	TRY(sql_bind_expr(&c, e, out));
	return sql_coerce_bool(b, *out, "WHEN", out);
}

struct err *
sql_when_bind(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_stored_sql *when,
    struct expr **out)
{
	struct sql_bind b = {
	    .arena = a, .env = sql_relation_env(a, env, t->schema, when)};
	const struct sql_expr *tree;
	struct sql_query *q;
	struct err *e;

	TRY(sql_stored_expr(a, when->text, &tree));
	TRY(sql_when_query(&b, t, when, &q));
	e = bind_condition(&b, q, tree, out);
	if (e)
		e->position = 0;
	return e;
}

/* Why a trigger of this type cannot read the column; NULL if it can. */
static const char *
refusal(uint32_t type, const struct cl_column *c, bool is_new)
{
	if (!(type & CL_TRIGGER_ROW))
		return "statement trigger's WHEN condition cannot reference "
		       "column values";
	if (!is_new && type & CL_TRIGGER_INSERT)
		return "INSERT trigger's WHEN condition cannot reference OLD "
		       "values";
	if (is_new && type & CL_TRIGGER_DELETE)
		return "DELETE trigger's WHEN condition cannot reference NEW "
		       "values";
	if (is_new && type & CL_TRIGGER_BEFORE && c->generated)
		return "BEFORE trigger's WHEN condition cannot reference NEW "
		       "generated columns";
	return NULL;
}

static int
position_of(
    struct arena *a, const struct sql_expr *e, const struct cl_column *c)
{
	const struct sql_expr *use =
	    sql_expr_find_column(a, e, arena_cstr(a, c->name));

	return (use ? use : e)->position;
}

static struct err *
check_system_column(struct arena *a, uint32_t type, const struct sql_expr *e)
{
	const struct sql_expr *use = sql_expr_find_column(a, e, "tableoid");

	if (!use || !(type & CL_TRIGGER_BEFORE) || use->u.column.n != 2 ||
	    strcmp(use->u.column.parts[0], "new") != 0)
		return NULL;
	return err_at(
	    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		"BEFORE trigger's WHEN condition cannot reference NEW "
		"system columns"),
	    use->position);
}

struct err *
sql_when_define(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, uint32_t type, const struct sql_expr *e,
    struct cl_stored_sql *out)
{
	struct sql_bind b = {.arena = a, .env = sql_recording_env(a, env)};
	struct cl_seen_column *read =
	    NEW_N(a, struct cl_seen_column, t->n_columns + 1);
	struct cl_reference *all;
	struct sql_query *q;
	struct expr *bound;
	uint32_t n = 0;

	TRY(sql_check_self_contained(a, e, "trigger WHEN condition"));
	e = sql_canonical(a, env, t, e, true);
	TRY(sql_when_query(&b, sql_without_virtual(a, t), NULL, &q));
	TRY(bind_condition(&b, q, e, &bound));
	TRY(check_system_column(a, type, e));
	for (uint32_t i = 0; i < 2 * t->n_columns; i++) {
		const char *why = refusal(
		    type, &t->columns[i % t->n_columns], i >= t->n_columns);

		if (why && sql_expr_reads(bound, i))
			return err_at(ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
					  "%s", why),
			    position_of(a, e, &t->columns[i % t->n_columns]));
	}
	for (const struct cl_column *c = t->columns;
	     c < t->columns + t->n_columns; c++)
		if (sql_column_visible(c) &&
		    sql_expr_find_column(a, e, arena_cstr(a, c->name)))
			read[n++] = (struct cl_seen_column){c->id, c->name};
	*out = sql_recorded(b.env, str_c(sql_deparse(a, e)));
	all = NEW_N(a, struct cl_reference, out->n_references + 1);
	all[0] = (struct cl_reference){.kind = CL_TABLE,
	    .id = cl_table_oid(t),
	    .schema = t->schema,
	    .n_columns = n,
	    .columns = read};
	for (uint32_t i = 0; i < out->n_references; i++)
		all[i + 1] = out->references[i];
	out->references = all;
	out->n_references++;
	return NULL;
}

/* ---- transition tables ---- */

const struct sql_virtual *
sql_transition_table(
    struct arena *a, const struct sql_env *env, const struct sql_name *n)
{
	const struct sql_trigger_data *d = env->trigger;
	struct sql_virtual_column *columns;
	const struct cl_object *o;
	const struct cl_table *t;
	struct sql_virtual *v;

	if (!d || env->stored || n->schema ||
	    (!str_eq(d->trigger->old_table, str_c(n->name)) &&
		!str_eq(d->trigger->new_table, str_c(n->name))))
		return NULL;
	o = cl_relation_by_oid(env->catalog, d->relation);
	if (!o || o->kind != CL_TABLE)
		return NULL;
	t = &o->u.table;
	columns = NEW_N(a, struct sql_virtual_column, t->n_columns + 1);
	v = NEW(a, struct sql_virtual);
	*v = (struct sql_virtual){.name = n->name, .columns = columns};
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (sql_column_visible(&t->columns[i]))
			columns[v->n_columns++] = (struct sql_virtual_column){
			    arena_cstr(a, t->columns[i].name),
			    t->columns[i].type};
	return v;
}
