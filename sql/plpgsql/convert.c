/* Conversions of values that are assigned to variables. */
#include "expr/domain.h"
#include "expr/guarded.h"
#include "expr/input.h"
#include "expr/record/record.h"
#include "sql/bind/value.h"
#include "sql/plpgsql/program.h"

bool
sql_pl_has_user_cast(uint32_t from, uint32_t to)
{
	const struct ex_user_types *hook = ex_user_types();

	return from != to && hook && hook->has_cast &&
	       hook->has_cast(hook->arg, from, to);
}

static struct err *
convert_scalar(struct arena *a, const struct ex_env *ex, struct val v,
    struct sql_declared to, struct val *out)
{
	struct ex_ctx ctx = {.arena = a, .env = ex};
	const struct ex_func *cast;
	struct expr *e;

	if (v.type != to.type &&
	    !ex_find_cast(v.type, to.type, EX_ASSIGNMENT, &cast)) {
		struct buf text;

		buf_init(&text, a);
		TRY(ex_output(&text, a, ex, v, false));
		TRY(ex_in(a, ex, to.type,
		    to.domain & EX_USER_ARRAY && !ex_has_former_rules(ex)
			? ex_input_typmod(to.type, to.typmod)
			: -1,
		    buf_view(&text), &v));
	}
	TRY(ex_coerce(
	    a, ex, ex_const(a, v), to.type, to.typmod, EX_ASSIGNMENT, &e));
	return ex_eval(&ctx, e, out);
}

/* A value of a composite type from n values. Missing fields are NULL, and extra
 * values are ignored. */
static struct err *
sql_pl_make_row(struct arena *a, const struct ex_env *ex, uint32_t type,
    const struct val *vals, uint32_t n, struct val *out)
{
	struct ex_user_type t;
	struct val *fields;

	TRY(ex_user_type_get(a, type, &t));
	fields = NEW_N(a, struct val, t.shape.n + 1);
	for (uint32_t i = 0; i < t.shape.n; i++) {
		const struct ex_field *f = &t.shape.fields[i];
		struct sql_declared to = {
		    f->type, f->typmod, t.domains ? t.domains[i] : 0};

		TRY(sql_pl_convert(a, ex, i < n ? vals[i] : val_null(f->type),
		    to, &fields[i]));
	}
	return ex_record_make(a, type, NULL, fields, t.shape.n, out);
}

struct err *
sql_pl_convert(struct arena *a, const struct ex_env *ex, struct val v,
    struct sql_declared to, struct val *out)
{
	if (sql_pl_has_user_cast(v.type, to.type))
		TRY(ex_user_types()->cast(
		    ex_user_types()->arg, a, &v, to.type, to.typmod));
	if (v.null) {
		*out = val_null(to.type);
	} else if (v.type == to.type && to.typmod < 0) {
		*out = v;
	} else if (ex_type_is_record(v.type) && ex_type_is_record(to.type)) {
		struct ex_shape shape = ex_record_shape(a, v);
		uint32_t n;
		const struct val *vals = ex_record_values(a, v, &n);

		TRY(to.type == EX_RECORD
			? ex_record_make(a, EX_RECORD, &shape, vals, n, out)
			: sql_pl_make_row(a, ex, to.type, vals, n, out));
	} else {
		TRY(convert_scalar(a, ex, v, to, out));
	}
	return to.domain ? ex_domain_check(a, to.domain, *out) : NULL;
}

struct err *
sql_pl_subscript(struct arena *a, const struct sql_env *env,
    const struct pl_step *step, const struct val *bounds, bool replace,
    struct val *container, struct val *part)
{
	struct sql_bind b = {.arena = a, .env = env};
	struct ex_ctx ctx = {.arena = a, .env = env->ex};
	uint32_t n = step->bounds.n;
	struct expr **operands = NEW_N(a, struct expr *, n + 1);
	struct sql_subscripts s;

	operands[0] = ex_const(a, *container);
	for (uint32_t i = 0; i < n; i++) {
		if (step->bounds.items[i])
			operands[i + 1] = ex_const(a, bounds[i]);
		else if (step->colons >> i / 2 & 1)
			operands[i + 1] = ex_const(a, val_null(EX_UNKNOWN));
	}
	TRY(sql_subscripts_of(&b, operands, n + 1, &s));
	if (!replace)
		return ex_eval(
		    &ctx, sql_subscript_get(&b, operands[0], &s), part);
	TRY(sql_pl_convert(
	    a, env->ex, *part, (struct sql_declared){s.type, -1, 0}, part));
	return ex_eval(&ctx,
	    sql_subscript_set(&b, operands[0], &s, ex_const(a, *part)),
	    container);
}
