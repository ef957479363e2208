/* The built-in trigger functions. */
#include "expr/extension/moddatetime/moddatetime.h"
#include "sql/bind/stored.h"
#include "sql/constraint/deferred_trigger.h"
#include "sql/print/print.h"
#include "sql/trigger/trigger_int.h"

static struct err *
suppress_redundant(const struct sql_armed *t, struct arena *a,
    const struct val *old, const struct val *next, bool *keep)
{
	const struct cl_table *table = t->of->table;
	struct val was, is, *compared;

	if (!old || !next)
		return ERR(a, ERRCODE_TRIGGER_PROTOCOL_VIOLATED,
		    "suppress_redundant_updates_trigger: must be called on "
		    "update");
	/* Generated columns are computed after the BEFORE triggers. */
	compared = arena_dup(a, next, table->n_columns * sizeof *next);
	for (uint32_t i = 0; i < table->n_columns; i++)
		if (table->columns[i].generated)
			compared[i] = old[i];
	TRY(sql_trigger_record(t->of, a, old, &was));
	TRY(sql_trigger_record(t->of, a, compared, &is));
	*keep = !str_eq(was.u.s, is.u.s);
	return NULL;
}

/* ---- tsvector_update_trigger(vector, configuration, text...) ---- */

static struct err *
find_column(const struct sql_armed *t, uint32_t arg, const char *role,
    const struct cl_column **out)
{
	struct str name = t->trigger->args[arg];

	*out = cl_table_column(t->of->table, name);
	return *out ? NULL
		    : ERR(t->of->x->arena, ERRCODE_UNDEFINED_COLUMN,
			  "%scolumn \"%.*s\" does not exist", role,
			  STR_FMT(name));
}

static struct err *
wrong_type(
    const struct sql_armed *t, const struct cl_column *c, const char *type)
{
	return ERR(t->of->x->arena, ERRCODE_DATATYPE_MISMATCH,
	    "column \"%.*s\" is not of %s type", STR_FMT(c->name), type);
}

static struct err *
add_configuration(const struct sql_armed *t, struct buf *text)
{
	struct arena *a = t->of->x->arena;
	struct str given = t->trigger->args[1];
	const struct cl_column *c;

	if (t->trigger->routine == SQL_TSVECTOR_UPDATE_COLUMN) {
		TRY(find_column(t, 1, "configuration ", &c));
		buf_printf(text, "%s", sql_print_ident(a, given));
		return c->type == EX_REGCONFIG ? NULL
					       : wrong_type(t, c, "regconfig");
	}
	if (!memchr(given.p, '.', given.len))
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "text search configuration name \"%.*s\" must be "
		    "schema-qualified",
		    STR_FMT(given));
	buf_printf(
	    text, "%s::pg_catalog.regconfig", sql_print_literal(a, given));
	return NULL;
}

/* Binds the new value of the vector as an expression over NEW. */
static struct err *
bind_document(struct sql_armed *t)
{
	struct sql_exec *x = t->of->x;
	struct sql_bind b = {.arena = x->arena, .env = x->env};
	struct sql_scope scope = {0};
	struct sql_ectx c = {.b = &b, .scope = &scope, .clause = "triggers"};
	const struct cl_column *column;
	const struct sql_expr *tree;
	struct buf text;
	struct err *e;

	buf_init(&text, x->arena);
	buf_printf(&text, "pg_catalog.to_tsvector(");
	TRY(add_configuration(t, &text));
	buf_printf(&text, ", pg_catalog.concat_ws(' '");
	for (uint32_t i = 2; i < t->trigger->n_args; i++) {
		TRY(find_column(t, i, "", &column));
		if (column->type != EX_TEXT && column->type != EX_VARCHAR &&
		    column->type != EX_BPCHAR)
			return wrong_type(t, column, "a character");
		buf_printf(
		    &text, ", %s", sql_print_ident(x->arena, column->name));
	}
	buf_printf(&text, "))");
	TRY(sql_stored_expr(x->arena, buf_view(&text), &tree));
	TRY(sql_query_of_table(&b, t->of->table, NULL, &scope.query));
	e = sql_bind_expr(&c, tree, &t->document);
	if (e)
		e->position = 0;
	return e;
}

static bool
assigns_text(const struct sql_armed *t)
{
	const struct sql_triggers *ts = t->of;

	for (uint32_t i = 0; i < ts->n_set; i++)
		for (uint32_t k = 2; k < t->trigger->n_args; k++)
			if (ts->set[i].index < ts->table->n_columns &&
			    str_eq(ts->table->columns[ts->set[i].index].name,
				t->trigger->args[k]))
				return true;
	return false;
}

static struct err *
update_vector(
    struct sql_armed *t, struct arena *a, bool inserts, struct val *next)
{
	const struct cl_table *table = t->of->table;
	struct ex_ctx ctx = sql_ctx(t->of->x, a, next, table->n_columns);
	const struct cl_column *vector;
	struct val v;

	if (!next || t->trigger->n_args < 3)
		return ERR(a, ERRCODE_TRIGGER_PROTOCOL_VIOLATED,
		    "tsvector_update_trigger: %s",
		    next ? "arguments must be tsvector_field, ts_config, "
			   "text_field1, ...)"
			 : "must be fired for INSERT or UPDATE");
	TRY(find_column(t, 0, "tsvector ", &vector));
	if (!t->document && vector->type != EX_TSVECTOR)
		return wrong_type(t, vector, "tsvector");
	if (!t->document)
		TRY(bind_document(t));
	TRY(ex_eval(&ctx, t->document, &v));
	if (v.null)
		return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "configuration column \"%.*s\" must not be null",
		    STR_FMT(t->trigger->args[1]));
	if (inserts || assigns_text(t))
		next[vector - table->columns] = v;
	return NULL;
}

/* ---- moddatetime(column) ---- */

#define TRIGGERED_ACTION_EXCEPTION "09000"

static struct err *
stamp_row(struct sql_armed *t, struct arena *a, const struct val *old,
    struct val *next)
{
	const struct cl_table *table = t->of->table;
	struct ex_ctx ctx = sql_ctx(t->of->x, a, next, table->n_columns);
	struct val now = val_int(EX_TIMESTAMPTZ, ctx.env->now_us);
	const struct cl_column *c;

	if (!old || !next)
		return ERR(a, ERRCODE_TRIGGER_PROTOCOL_VIOLATED,
		    "moddatetime: cannot process %s events",
		    old ? "DELETE" : "INSERT");
	if (t->trigger->n_args != 1)
		return ERR(a, ERRCODE_TRIGGER_PROTOCOL_VIOLATED,
		    "moddatetime (%.*s): A single argument was expected",
		    STR_FMT(table->name));
	c = cl_table_column(table, t->trigger->args[0]);
	if (!c)
		return ERR(a, TRIGGERED_ACTION_EXCEPTION,
		    "\"%.*s\" has no attribute \"%.*s\"", STR_FMT(table->name),
		    STR_FMT(t->trigger->args[0]));
	if (c->domain || (c->type != EX_TIMESTAMP && c->type != EX_TIMESTAMPTZ))
		return ERR(a, TRIGGERED_ACTION_EXCEPTION,
		    "attribute \"%.*s\" of \"%.*s\" must be type TIMESTAMP or "
		    "TIMESTAMPTZ",
		    STR_FMT(c->name), STR_FMT(table->name));
	if (!t->document) {
		struct sql_bind b = {
		    .arena = t->of->x->arena, .env = t->of->x->env};

		TRY(sql_coerce(&b, ex_const(b.arena, now), c->type, c->typmod,
		    EX_ASSIGNMENT, &t->document));
	}
	return ex_eval(&ctx, t->document, &next[c - table->columns]);
}

struct err *
sql_builtin_trigger(struct sql_armed *t, struct arena *a, const struct val *old,
    struct val *next, bool *keep)
{
	if (t->trigger->routine == SQL_SUPPRESS_REDUNDANT_UPDATES)
		return suppress_redundant(t, a, old, next, keep);
	if (t->trigger->routine == EX_MODDATETIME_ROUTINE)
		return stamp_row(t, a, old, next);
	return update_vector(t, a, !old, next);
}
