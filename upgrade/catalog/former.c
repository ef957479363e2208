#include "upgrade/catalog/former.h"

#include "base/guard.h"
#include "cluster/level.h"
#include "cluster/options.h"
#include "expr/cast_int.h"
#include "expr/json/jsonpath.h"
#include "expr/level.h"
#include "expr/user_type.h"
#include "upgrade/catalog/compat.h"

#define PROVISIONAL STR("skaidb_upgrade.former_values")

/* ---- calls ---- */

static uint32_t
former_level_ev(void *arg)
{
	(void)arg;
	return EX_FORMER_VALUES;
}

/* No guard may unwind past the change of the hook. */
static struct err *
call_formerly(uint32_t id, const struct ex_ctx *ctx, const struct val *args,
    uint32_t n, struct val *out)
{
	static const struct ex_user_types former = {
	    .value_level = former_level_ev};
	const struct ex_user_types *session = ex_user_types();
	struct guard_frame *guard = guard_suspend();
	struct err *e;

	ex_user_types_use(&former);
	e = ex_func(id)->fn(ctx, args, n, out);
	ex_user_types_use(session);
	guard_resume(guard);
	return e;
}

/* A number for the form's id, the original's id, a name, and the types. */
#define FORMS(X)                                                               \
	X(0, EX_FN_IN + EX_INT2, int2, EX_INT2, EX_ANY)                        \
	X(1, EX_FN_IN + EX_INT4, int4, EX_INT4, EX_ANY)                        \
	X(2, EX_FN_IN + EX_INT8, int8, EX_INT8, EX_ANY)                        \
	X(3, EX_FN_IN + EX_NUMERIC, numeric, EX_NUMERIC, EX_ANY)               \
	X(4, 1188, timestamptz_mi, EX_INTERVAL, EX_TIMESTAMPTZ,                \
	    EX_TIMESTAMPTZ)                                                    \
	X(5, 2031, timestamp_mi, EX_INTERVAL, EX_TIMESTAMP, EX_TIMESTAMP)      \
	X(6, 1618, interval_mul, EX_INTERVAL, EX_INTERVAL, EX_FLOAT8)          \
	X(7, 1624, mul_d_interval, EX_INTERVAL, EX_FLOAT8, EX_INTERVAL)

#define DEFINE(number, id, name, ...)                                          \
	BODY(former_##name)                                                    \
	{                                                                      \
		return call_formerly(id, ctx, args, n, out);                   \
	}
FORMS(DEFINE)

#define DECLARE(number, id, name, ...)                                         \
	FN(CL_FORMER_FUNCTIONS_FROM + (number), "skaidb.former_" #name,        \
	    former_##name, __VA_ARGS__),
static const struct ex_func funcs[] = {FORMS(DECLARE)};
EX_FUNCS(ex_funcs_former);

#define ORIGINAL(number, id, ...) id,

const struct ex_func *
ex_former_form(const struct ex_func *f)
{
	static const uint32_t originals[] = {FORMS(ORIGINAL)};

	for (size_t i = 0; i < sizeof funcs / sizeof *funcs; i++)
		if (f->id == originals[i] && !f->stored)
			return ex_func(funcs[i].id);
	return NULL;
}

static bool
follows_level(const struct expr *e)
{
	const struct ex_type *t = ex_type(e->type);
	uint32_t id = e->u.func->id;

	if (e->type == EX_INTERVAL)
		return id < CL_FORMER_FUNCTIONS_FROM ||
		       id > CL_FORMER_FUNCTIONS_TO;
	if (e->u.func->fn != ex_cast_in && id != EX_FN_CAST_ARRAY)
		return false;
	while (t && t->elem && ex_type_kind(t->oid) == EX_KIND_BUILTIN)
		t = ex_type(t->elem);
	return t &&
	       (t->oid == EX_INT2 || t->oid == EX_INT4 || t->oid == EX_INT8 ||
		   t->oid == EX_NUMERIC || t->oid == EX_JSONPATH);
}

bool
ex_call_has_former_rules(const struct expr *e)
{
	return e->node == EX_CALL && follows_level(e) &&
	       !ex_values_have(EX_FORMER_VALUES + 1) &&
	       ex_has_level(EX_FORMER_VALUES + 1);
}

/* ---- routines ---- */

void
ex_routine_pin_provisionally(struct arena *a, struct cl_routine *f)
{
	f->settings = cl_options_set(a, f->settings, PROVISIONAL, STR("on"));
}

bool
ex_routine_confirm_pin(struct arena *a, struct cl_routine *f)
{
	struct str list = f->settings, name, value;

	while (cl_options_next(&list, &name, &value)) {
		if (!str_eq(name, PROVISIONAL))
			continue;
		f->settings = cl_options_reset(a, f->settings, PROVISIONAL);
		if (!ex_routine_level(f))
			ex_routine_set_level(a, f, EX_FORMER_VALUES);
		return true;
	}
	return false;
}
