#include "sql/bind/modify/series_rules.h"

#include "expr/datetime/datetime.h"
#include "expr/datetime/func_bucket.h"
#include "expr/scalar/integer.h"
#include "sql/access/need.h"
#include "sql/bind/change.h"
#include "sql/bind/value.h"
#include "sql/define/column_expr.h"
#include "sql/rewrite/target.h"

struct err *
sql_series_refusal(struct arena *a, struct str table, const char *what)
{
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "%s is not supported for time-series table \"%.*s\"", what,
	    STR_FMT(table));
}

struct err *
sql_series_refuse(struct arena *a, const struct cl_table *t, const char *what)
{
	return t->series.window_us ? sql_series_refusal(a, t->name, what)
				   : NULL;
}

static bool
has_null_literal(const struct sql_change *ch, uint32_t target)
{
	for (uint32_t r = 0; !ch->values && r < ch->query->n_rows; r++) {
		const struct expr *e = ch->query->rows[r][target];

		if (e->node == EX_CONST && e->u.con.null)
			return true;
	}
	return false;
}

static bool
is_given(const struct sql_change *ch, uint32_t index)
{
	for (uint32_t i = 0; i < ch->n_targets; i++)
		if (ch->targets[i] == index)
			return ch->table->columns[index].generated ||
			       !has_null_literal(ch, i);
	return ch->defaults[index] || ch->table->columns[index].generated;
}

/* The executor would refuse each row too, but only after an open table has
 * registered the statement's new columns. */
static struct err *
check_key_given(struct arena *a, const struct sql_change *ch)
{
	const struct cl_table *t = ch->table;

	for (uint32_t i = t->n_pkey; i-- > 0;) {
		const struct cl_column *c = cl_table_column_id(t, t->pkey[i]);

		if (is_given(ch, (uint32_t)(c - t->columns)))
			continue;
		return ERR(a, ERRCODE_NOT_NULL_VIOLATION,
		    "a sample of time-series table \"%.*s\" needs a value for "
		    "%s column \"%.*s\"",
		    STR_FMT(t->name),
		    sql_series_is_time(t, c) ? "time" : "series key",
		    STR_FMT(c->name));
	}
	return NULL;
}

struct err *
sql_series_check_change(struct arena *a, const struct sql_change *ch)
{
	const char *what = ch->kind == SQL_STMT_UPDATE   ? "UPDATE"
			   : ch->kind == SQL_STMT_DELETE ? "DELETE"
			   : ch->kind == SQL_STMT_MERGE  ? "MERGE"
			   : ch->conflict == SQL_DO_UPDATE
			       ? "ON CONFLICT DO UPDATE"
			       : NULL;

	if (!ch->table->series.window_us)
		return NULL;
	if (!what)
		return check_key_given(a, ch);
	return err_hint(sql_series_refusal(a, ch->table->name, what), "%s",
	    ch->kind == SQL_STMT_DELETE
		? "Samples are removed by the option retention, or by TRUNCATE."
		: "An INSERT replaces the sample of the same series and time.");
}

static bool
may_update(const struct sql_env *env, const struct sql_need *n)
{
	return cl_may(env->catalog, n->role ? n->role : env->role, n->kind,
	    n->id, CL_UPDATE);
}

bool
sql_series_may_replace(const struct sql_env *env, const struct sql_change *ch)
{
	const struct sql_need of_copy = {.kind = CL_TABLE, .id = ch->table->id};

	for (uint32_t i = 0; ch->views && i < ch->views->n; i++)
		if (!may_update(env, ch->views->levels[i].need))
			return false;
	return may_update(env, ch->need ? ch->need : &of_copy);
}

struct err *
sql_series_assign_time(struct sql_bind *b, const struct cl_table *t,
    const struct cl_column *c, struct expr **e)
{
	if (!sql_series_is_time(t, c) || !ex_is_integer((*e)->type))
		return NULL;
	TRY(sql_coerce(b, *e, EX_INT8, -1, EX_IMPLICIT, e));
	*e = sql_call_of(b,
	    c->type == EX_TIMESTAMP ? EX_FN_TIMESTAMP_OF_MS
				    : EX_FN_TIMESTAMPTZ_OF_MS,
	    c->type, e, 1, (*e)->position);
	return NULL;
}

uint32_t
sql_series_column_type(uint32_t type)
{
	return ex_is_integer(type) || type == EX_NUMERIC || type == EX_FLOAT4
		   ? EX_FLOAT8
		   : sql_open_type(type);
}

const char *
sql_series_duration(struct arena *a, int64_t us)
{
	static const struct {
		int64_t us;
		const char *name;
	} units[] = {{DT_DAY, "d"}, {DT_HOUR, "h"}, {DT_MIN, "m"},
	    {DT_SEC, "s"}, {1000, "ms"}, {1, "us"}};
	size_t i = 0;

	if (!us)
		return NULL;
	while (us % units[i].us)
		i++;
	return arena_printf(
	    a, "%lld%s", (long long)(us / units[i].us), units[i].name);
}

const char *
sql_table_kind(const struct cl_table *t)
{
	if (t->series.window_us)
		return t->open ? "open time-series table" : "time-series table";
	return t->open ? "open table" : "table";
}
