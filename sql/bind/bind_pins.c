/* The values of BEGIN ATOMIC PARTITION (column = value, ...). */
#include "cluster/catalog_link.h"
#include "sql/bind/bind_int.h"

struct err *
sql_bind_pins(
    struct sql_bind *b, const struct sql_transaction *t, struct expr ***out)
{
	struct sql_ectx c = {.b = b, .clause = "PARTITION"};
	struct expr **es = NEW_N(b->arena, struct expr *, t->n_pins + 1);
	struct str *columns = NEW_N(b->arena, struct str, t->n_pins + 1);

	*out = es;
	for (uint32_t i = 0; i < t->n_pins; i++)
		columns[i] = str_c(t->pins[i].column);
	for (uint32_t i = 0; i < t->n_pins; i++) {
		uint32_t type;

		TRY(sql_bind_expr(&c, t->pins[i].value, &es[i]));
		if (es[i]->node != EX_PARAM || es[i]->type != EX_UNKNOWN)
			continue;
		type = cl_placing_type(b->env->catalog, b->env->database,
		    columns, t->n_pins, columns[i]);
		if (type)
			TRY(sql_coerce(
			    b, es[i], type, -1, EX_IMPLICIT, &es[i]));
	}
	return NULL;
}

struct err *
sql_pin_value(struct arena *a, const struct sql_env *env,
    const struct sql_prepared *begin, uint32_t i, const struct val *params,
    struct val *out)
{
	struct expr *e = begin->pins[i];
	struct ex_ctx ctx = {.arena = a,
	    .env = env->ex,
	    .params = params,
	    .n_params = begin->n_params};

	if (e->node != EX_PARAM || e->type != EX_UNKNOWN)
		return ex_eval(&ctx, e, out);
	/* The client was told text, for want of anything better. */
	*out = params[e->u.param - 1];
	if (out->type == EX_TEXT)
		out->type = EX_UNKNOWN;
	return NULL;
}
