#include "gateway/commands/table/series_options.h"

#include "gateway/schema/table_options.h"
#include "sql/bind/modify/series_rules.h"

static struct err *
only_for_series(struct arena *a, const struct sql_option *o)
{
	return err_hint(
	    GW_OPTION_ERR(a, o,
		"option \"%s\" applies only to time-series tables", o->name),
	    "Create the table with the option series_key.");
}

/* ---- CREATE TABLE ---- */

static bool
is_time(const struct cl_column *c)
{
	return c->type == EX_TIMESTAMPTZ || c->type == EX_TIMESTAMP;
}

static const struct cl_column *
find_column(const struct gw_table_def *t, const char *name)
{
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (str_eq(t->columns[i].name, str_c(name)))
			return &t->columns[i];
	return NULL;
}

/* NULL if there is none, or more than one. */
static const struct cl_column *
only_time_column(const struct gw_table_def *t)
{
	const struct cl_column *found = NULL;

	for (uint32_t i = 0; i < t->n_columns; i++) {
		if (!is_time(&t->columns[i]))
			continue;
		if (found)
			return NULL;
		found = &t->columns[i];
	}
	return found;
}

static struct err *
choose_time_column(struct arena *a, const struct sql_create_table *ct,
    const struct gw_table_def *t, const char **name)
{
	const struct sql_option *o =
	    sql_option_find(&ct->options, "time_column");
	const struct cl_column *c;

	*name = "ts";
	if (o && o->kind == SQL_OPT_LIST && o->list.n == 1 &&
	    sql_option_word(o->list.items[0]))
		*name = sql_option_word(o->list.items[0]);
	else if (o)
		TRY(sql_option_text(a, o, name));
	c = find_column(t, *name);
	if (!c && t->open)
		return NULL;
	if (!c && o)
		return err_at(ERR(a, ERRCODE_UNDEFINED_COLUMN,
				  "column \"%s\" named in time_column does not "
				  "exist",
				  *name),
		    o->position);
	if (!c)
		c = only_time_column(t);
	if (!c)
		return err_hint(
		    ERR(a, ERRCODE_INVALID_TABLE_DEFINITION,
			"cannot determine the time column of time-series table "
			"\"%s\"",
			ct->table.name),
		    "Add a column \"ts\" of type timestamptz, or name one with "
		    "the option time_column.");
	*name = arena_cstr(a, c->name);
	if (!is_time(c))
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "time column \"%s\" must be of type timestamptz or "
		    "timestamp",
		    *name);
	return NULL;
}

static struct err *
read_key(struct arena *a, const struct sql_create_table *ct,
    const struct gw_table_def *t, struct sql_constraint *key)
{
	const struct sql_option *o =
	    sql_option_find(&ct->options, "series_key");
	const char **names;
	uint32_t n;

	TRY(gw_option_names(a, o, &names, &n));
	if (n >= CL_KEY_COLUMNS_MAX)
		return ERR(a, ERRCODE_TOO_MANY_COLUMNS,
		    "cannot use more than %d columns in a series key",
		    CL_KEY_COLUMNS_MAX - 1);
	*key = (struct sql_constraint){.kind = SQL_CON_PRIMARY_KEY,
	    .position = o->position,
	    .columns = NEW_N(a, const char *, n + 1),
	    .n_columns = n + 1};
	TRY(choose_time_column(a, ct, t, &key->columns[n]));
	for (uint32_t i = 0; i < n; i++) {
		key->columns[i] = names[i];
		if (strcmp(names[i], key->columns[n]) == 0)
			return GW_OPTION_ERR(a, o,
			    "the time column cannot be part of the series key");
		for (uint32_t k = 0; k < i; k++)
			if (strcmp(names[k], names[i]) == 0)
				return err_at(ERR(a, ERRCODE_DUPLICATE_COLUMN,
						  "column \"%s\" appears twice "
						  "in the series key",
						  names[i]),
				    o->position);
	}
	return NULL;
}

static struct err *
check_declared_key(struct arena *a, const struct sql_constraint *declared,
    const struct sql_constraint *key)
{
	bool same =
	    declared->n_columns == key->n_columns && !declared->deferrable;

	for (uint32_t i = 0; same && i < key->n_columns; i++)
		same = strcmp(declared->columns[i], key->columns[i]) == 0;
	if (same)
		return NULL;
	return err_at(
	    err_hint(ERR(a, ERRCODE_INVALID_TABLE_DEFINITION,
			 "the primary key of a time-series table must "
			 "be its series key and its time column"),
		"Leave out the primary key."),
	    declared->position);
}

/* What the statement asks for that a time-series table lacks, or NULL. */
static const char *
unsupported_part(
    const struct sql_create_table *ct, const struct gw_table_def *t)
{
	if (ct->as)
		return "CREATE TABLE AS";
	if (cl_id_is_temp(t->schema))
		return "TEMPORARY";
	if (sql_option_find(&ct->options, "distribute_by"))
		return "distribute_by";
	return NULL;
}

struct err *
gw_series_define(struct gw_portal *p, const struct sql_create_table *ct,
    struct gw_table_def *t, const struct sql_constraint **key)
{
	struct arena *a = p->arena;
	struct sql_constraint *made;

	if (!sql_option_find(&ct->options, "series_key")) {
		for (uint32_t i = 0; i < ct->options.n; i++)
			if (gw_option_group(&ct->options.items[i]) ==
			    GW_GROUP_SERIES)
				return only_for_series(
				    a, &ct->options.items[i]);
		return NULL;
	}
	if (unsupported_part(ct, t))
		return sql_series_refusal(a, t->name, unsupported_part(ct, t));
	t->series = (struct cl_series){.window_us = SQL_SERIES_WINDOW_US};
	TRY(gw_series_read(a, &ct->options, &t->series));
	made = NEW(a, struct sql_constraint);
	TRY(read_key(a, ct, t, made));
	if (*key)
		return check_declared_key(a, *key, made);
	*key = made;
	return NULL;
}

/* ---- ALTER TABLE ---- */

static struct err *
edit_options(struct gw_edit *e)
{
	const struct sql_options *all = &e->cmd->options;
	struct cl_series *series = &e->table->series;

	if (e->cmd->kind == SQL_ALTER_SET_OPTIONS)
		return gw_series_read(e->a, all, series);
	gw_series_reset(all, series);
	return NULL;
}

struct err *
gw_alter_series_options(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < cmd->options.n; i++) {
		const struct sql_option *o = &cmd->options.items[i];

		if (gw_option_group(o) != GW_GROUP_SERIES)
			continue;
		if (!x->t->series.window_us)
			return cmd->kind == SQL_ALTER_SET_OPTIONS
				   ? only_for_series(x->a, o)
				   : NULL;
		if (gw_option_is_fixed(o))
			return sql_series_refusal(x->a, x->t->name,
			    arena_printf(x->a, "changing %s", o->name));
		if (cmd->kind == SQL_ALTER_RESET_OPTIONS &&
		    o->kind != SQL_OPT_NONE)
			return ERR(x->a, ERRCODE_SYNTAX_ERROR,
			    "RESET must not include values for parameters");
		n++;
	}
	if (!n)
		return NULL;
	if (n < cmd->options.n)
		TRY(gw_alter_atomic(x));
	return gw_alter_edit(x, cmd, edit_options, NULL);
}
