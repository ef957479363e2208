#include "sql/system_time.h"
#include "expr/datetime/datetime.h"
#include "sql/bind/bind_int.h"

#define CLAUSE "AS OF SYSTEM TIME"

struct err *
sql_bind_system_time(
    struct sql_bind *b, const struct sql_expr *time, struct expr **out)
{
	struct sql_ectx c = {.b = b,
	    .clause = CLAUSE,
	    .no_columns = "cannot use column reference in " CLAUSE,
	    .no_columns_state = ERRCODE_FEATURE_NOT_SUPPORTED};
	uint32_t subqueries = b->n_subs, type;

	TRY(sql_bind_expr(&c, time, out));
	if (b->n_subs != subqueries)
		return err_at(ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				  "cannot use subquery in " CLAUSE),
		    sql_expr_position(time));
	switch ((*out)->type) {
	case EX_INTERVAL:
		return NULL;
	case EX_UNKNOWN:
	case EX_TEXT:
	case EX_VARCHAR:
		type = EX_TEXT;
		break;
	case EX_DATE:
	case EX_TIMESTAMP:
	case EX_TIMESTAMPTZ:
		type = EX_TIMESTAMPTZ;
		break;
	default:
		return err_at(ERR(b->arena, ERRCODE_DATATYPE_MISMATCH,
				  "argument of " CLAUSE
				  " must be a timestamp or an interval"),
		    sql_expr_position(time));
	}
	return sql_coerce(b, *out, type, -1, EX_IMPLICIT, out);
}

/* Reads the text as a timestamp if it is one, and otherwise as an interval. */
static struct err *
read_text(struct arena *a, const struct ex_env *ex, struct val *v)
{
	struct str text = v->u.s;
	struct err *e = ex_in(a, ex, EX_TIMESTAMPTZ, -1, text, v);

	if (!e || !ex_in(a, ex, EX_INTERVAL, -1, text, v))
		return NULL;
	return err_hint(e, CLAUSE " takes a timestamp, or a negative interval "
				  "such as '-10s'.");
}

struct err *
sql_system_time(struct arena *a, const struct sql_env *env,
    const struct sql_prepared *p, const struct val *params, int64_t now,
    int64_t *out, bool *absolute)
{
	struct ex_ctx ctx = {.arena = a,
	    .env = env->ex,
	    .params = params,
	    .n_params = p->n_params};
	struct val v;
	__int128 sum;

	TRY(ex_eval(&ctx, p->as_of, &v));
	if (v.null)
		return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "argument of " CLAUSE " must not be null");
	if (v.type == EX_TEXT)
		TRY(read_text(a, env->ex, &v));
	*absolute = v.type != EX_INTERVAL;
	sum = *absolute ? v.u.i : now + dt_interval_span(v.u.iv);
	*out = sum < INT64_MIN   ? INT64_MIN
	       : sum > INT64_MAX ? INT64_MAX
				 : (int64_t)sum;
	return NULL;
}
