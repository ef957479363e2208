/* Constants as values of a key column's type.
 *
 * A constant takes part only when it means the same as a value of the column's
 * own type: `intcol = 5.5` has no such value, and nothing matches. */
#include "base/mutate.h"
#include "expr/table.h"
#include "sql/bind/new_refusal.h"
#include "sql/plan/plan_int.h"

static bool
is_int(uint32_t t)
{
	return t == EX_INT2 || t == EX_INT4 || t == EX_INT8 || t == EX_OID;
}

static bool
is_number(uint32_t t)
{
	return is_int(t) || t == EX_NUMERIC || t == EX_FLOAT4 || t == EX_FLOAT8;
}

static bool
is_text(uint32_t t)
{
	return t == EX_TEXT || t == EX_VARCHAR || t == EX_NAME;
}

static bool
is_moment(uint32_t t)
{
	return t == EX_DATE || t == EX_TIMESTAMP || t == EX_TIMESTAMPTZ;
}

/* Pairs of types whose comparison is that of the values, so that going there
 * and back again tells whether a value fits. int8 against floats is not: many
 * integers are one float. */
static bool
may_convert(uint32_t from, uint32_t to)
{
	if (is_moment(from) && is_moment(to))
		return true;
	if (!is_number(from) || !is_number(to))
		return false;
	if (from == EX_FLOAT4 || from == EX_FLOAT8)
		return to != EX_INT8 && to != EX_NUMERIC;
	if (to == EX_FLOAT4 || to == EX_FLOAT8)
		return from == EX_INT2 || from == EX_INT4;
	return true;
}

static bool
convert(struct sql_exec *x, struct val v, uint32_t to, struct val *out)
{
	return sql_cast(x->arena, x->env->ex, v, to, out);
}

/* No clock skips or repeats more. */
static const int64_t longest_gap_us = INT64_C(25) * 3600 * 1000000;

/* Whether a local time that the clock has just skipped means this instant too.
 * Such a time is read with the offset from before the change. */
static bool
has_skipped_alias(struct sql_exec *x, struct val instant)
{
	struct val earlier = instant, local, alias, back;

	if (instant.u.i == INT64_MIN || instant.u.i == INT64_MAX)
		return false;
	earlier.u.i -= longest_gap_us;
	if (!convert(x, instant, EX_TIMESTAMP, &local) ||
	    !convert(x, earlier, EX_TIMESTAMP, &alias))
		return false;
	alias.u.i += longest_gap_us;
	return alias.u.i < local.u.i &&
	       convert(x, alias, EX_TIMESTAMPTZ, &back) &&
	       back.u.i == instant.u.i;
}

enum sql_fit
sql_fit(struct sql_exec *x, struct val v, uint32_t type, struct val *out)
{
	const struct ex_type *t = ex_type(v.type);
	struct val back;
	int c;

	*out = v;
	if (v.type == type)
		return SQL_FIT_EXACT;
	if (is_text(v.type) && is_text(type)) {
		out->type = type;
		return type == EX_NAME ? SQL_FIT_UNKNOWN : SQL_FIT_EXACT;
	}
	if (!may_convert(v.type, type) ||
	    (v.type == EX_TIMESTAMPTZ && has_skipped_alias(x, v)))
		return SQL_FIT_UNKNOWN;
	if (!convert(x, v, type, out))
		return SQL_FIT_NONE;
	/* The comparison makes the same conversion. */
	if (type == EX_TIMESTAMPTZ)
		return SQL_FIT_EXACT;
	if (!convert(x, *out, v.type, &back))
		return SQL_FIT_UNKNOWN;
	c = t->cmp(back, v);
	/* In an hour that the clock repeats or skips, *out is not the nearest.
	 */
	if (c && is_moment(type) && type != EX_DATE)
		return SQL_FIT_UNKNOWN;
	return c == 0 ? SQL_FIT_EXACT : c < 0 ? SQL_FIT_BELOW : SQL_FIT_ABOVE;
}

/* Reads the instant with the zone's offsets before, at and after it. */
bool
sql_local_times(struct sql_exec *x, struct val v, uint32_t type,
    struct sql_local_times *out)
{
	if (v.type != EX_TIMESTAMPTZ || mutate("clock_change_is_no_key") ||
	    (type != EX_TIMESTAMP && type != EX_DATE) ||
	    v.u.i < INT64_MIN + 2 * longest_gap_us ||
	    v.u.i > INT64_MAX - 2 * longest_gap_us)
		return false;
	out->n_equal = 0;
	for (int i = 0; i < SQL_LOCAL_TIMES_MAX; i++) {
		int64_t shift = (i - 1) * longest_gap_us;
		struct val local, back;
		bool is_new = true;

		if (!convert(x, val_int(v.type, v.u.i + shift), EX_TIMESTAMP,
			&local))
			return false;
		local.u.i -= shift;
		if ((type == EX_DATE && !convert(x, local, type, &local)) ||
		    !convert(x, local, v.type, &back))
			return false;
		if (!i || local.u.i < out->first.u.i)
			out->first = local;
		if (!i || local.u.i > out->last.u.i)
			out->last = local;
		for (uint32_t k = 0; k < out->n_equal; k++)
			is_new &= out->equal[k].u.i != local.u.i;
		if (is_new && back.u.i == v.u.i)
			out->equal[out->n_equal++] = local;
	}
	return true;
}

/* ---- open tables ---- */

static void
probe(struct sql_exec *x, struct val v, uint32_t type, struct val *eq,
    uint32_t *n)
{
	struct val out, back;

	if (v.type == type) {
		eq[(*n)++] = v;
		return;
	}
	if (!convert(x, v, type, &out) || !convert(x, out, v.type, &back) ||
	    ex_type(v.type)->cmp(v, back) != 0)
		return;
	eq[(*n)++] = out;
}

/* Lists the values, one of each type, that a mixed column shows as this text.
 */
static uint32_t
probe_shown(struct sql_exec *x, struct str text, struct val *eq)
{
	uint32_t n = 0;

	for (unsigned tag = CL_TAG_BOOL; tag <= CL_TAG_MAX; tag++) {
		uint32_t type = ex_type_of_tag((enum cl_tag)tag);
		struct val shown;

		if (!ex_type(type) || !ex_type(type)->key_enc ||
		    ex_in(x->arena, &ex_env_default, type, -1, text, &eq[n]))
			continue;
		shown = eq[n];
		n += !ex_table_as_text(x->arena, &shown) &&
		     str_eq(shown.u.s, text);
	}
	return n;
}

/* Lists the number v in each type that has it. */
static uint32_t
probe_numbers(struct sql_exec *x, struct val v, struct val *eq)
{
	static const uint32_t numbers[] = {
	    EX_INT8, EX_FLOAT4, EX_FLOAT8, EX_NUMERIC};
	uint32_t n = 0;

	if (is_int(v.type))
		v.type = EX_INT8;
	for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
		probe(x, v, numbers[i], eq, &n);
	return n;
}

/* Lists the values that release 0.5.0 tries beside the text v itself. */
static uint32_t
probe_as_released(struct sql_exec *x, struct val v, struct val *eq)
{
	struct val all[SQL_PROBES_MAX];
	uint32_t n = 0;

	if (!ex_in(x->arena, x->env->ex, EX_NUMERIC, -1, v.u.s, all))
		return probe_numbers(x, all[0], eq);
	for (uint32_t i = probe_shown(x, v.u.s, all); i-- > 0;)
		if (ex_type(all[i].type)->category != 'S')
			eq[n++] = all[i];
	return n;
}

uint32_t
sql_probes(struct sql_exec *x, const struct cl_column *col, struct val v,
    bool as_text, struct val *eq)
{
	if (is_number(v.type))
		return probe_numbers(x, v, eq);
	if (is_text(v.type))
		v.type = EX_TEXT;
	*eq = v;
	if (v.type != EX_TEXT || !(col->flags & CL_COL_MIXED))
		return 1;
	return as_text ? probe_shown(x, v.u.s, eq)
		       : 1 + probe_as_released(x, v, eq + 1);
}

/* ---- what others ask ---- */

/* As a condition binds it: a literal of no type takes the column's, in open
 * tables if it looks like one. */
static struct err *
typed(struct sql_exec *x, const struct cl_table *t, const struct cl_column *col,
    struct val *v)
{
	bool any =
	    t->open && (col->flags & CL_COL_MIXED || col->type == EX_UNKNOWN);
	struct ex_ctx ctx = sql_ctx(x, x->arena, NULL, 0);
	struct expr *e;

	if (v->type != EX_UNKNOWN)
		return NULL;
	if (t->open &&
	    (any || ex_coerce(x->arena, x->env->ex, ex_const(x->arena, *v),
			col->type, -1, EX_IMPLICIT, &e))) {
		v->type = EX_TEXT;
		return NULL;
	}
	TRY(ex_coerce(x->arena, x->env->ex, ex_const(x->arena, *v), col->type,
	    -1, EX_IMPLICIT, &e));
	return ex_eval(&ctx, e, v);
}

/* How v is stored in an open table. */
static struct val
stored(struct val v)
{
	if (is_int(v.type))
		v.type = EX_INT8;
	else if (is_text(v.type))
		v.type = EX_TEXT;
	return v;
}

/* A column of several types is compared as text. */
static struct val
as_text(struct sql_exec *x, const struct cl_column *col, struct val v)
{
	struct val text;

	if (!(col->flags & CL_COL_MIXED) || is_text(v.type) ||
	    !convert(x, v, EX_TEXT, &text))
		return v;
	return text;
}

struct err *
sql_key_values(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, struct sql_key_value *kv)
{
	struct sql_exec x = {.arena = a, .env = env};
	struct val v = kv->given, own, eq[SQL_PROBES_MAX];
	uint32_t n;

	kv->n = 0;
	TRY(typed(&x, t, kv->column, &v));
	if (!t->open) {
		kv->n = !v.null && sql_fit(&x, v, kv->column->type,
				       &kv->vals[0]) == SQL_FIT_EXACT;
		return NULL;
	}
	own = stored(v);
	n = sql_probes(&x, kv->column, as_text(&x, kv->column, v),
	    !sql_session_is_for_11(a, env), eq);
	kv->vals[kv->n++] = own;
	for (uint32_t i = 0; i < n && kv->n < SQL_KEY_VALUES_MAX; i++)
		if (eq[i].type != own.type)
			kv->vals[kv->n++] = eq[i];
	return NULL;
}
