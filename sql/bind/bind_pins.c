/* The values of BEGIN ATOMIC PARTITION (column = value, ...). */
#include "cluster/catalog_link.h"
#include "sql/bind/bind_int.h"

static bool
is_pinned(const struct sql_transaction *t, struct str column)
{
	for (uint32_t i = 0; i < t->n_pins; i++)
		if (str_eq(str_c(t->pins[i].column), column))
			return true;
	return false;
}

/* The type of the column in a table that has partitions by just these columns;
 * 0: it has none, or several. */
static uint32_t
type_in(const struct cl_table *t, const struct sql_transaction *begin,
    struct str column)
{
	uint32_t n = cl_table_placing(t), type = 0;

	if (n != begin->n_pins)
		return 0;
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_column *c = cl_table_column_id(t, t->pkey[i]);

		if (!is_pinned(begin, c->name))
			return 0;
		if (str_eq(c->name, column) && !(c->flags & CL_COL_MIXED))
			type = c->type;
	}
	return type;
}

/* 0: no table says, or they differ. */
static uint32_t
type_of(const struct sql_bind *b, const struct sql_transaction *begin,
    struct str column)
{
	const struct cl_object *o;
	uint32_t key = cl_placing_key(b->env->database, column), type = 0;
	size_t at = 0;

	while ((
	    o = cl_linked(b->env->catalog, CL_LINK_PLACING_COLUMN, key, &at))) {
		uint32_t here = o->u.table.database == b->env->database
				    ? type_in(&o->u.table, begin, column)
				    : 0;

		if (here && type && here != type)
			return 0;
		type = here ? here : type;
	}
	return type;
}

struct err *
sql_bind_pins(
    struct sql_bind *b, const struct sql_transaction *t, struct expr ***out)
{
	struct sql_ectx c = {.b = b, .clause = "PARTITION"};
	struct expr **es = NEW_N(b->arena, struct expr *, t->n_pins + 1);

	*out = es;
	for (uint32_t i = 0; i < t->n_pins; i++) {
		uint32_t type;

		TRY(sql_bind_expr(&c, t->pins[i].value, &es[i]));
		if (es[i]->node != EX_PARAM || es[i]->type != EX_UNKNOWN)
			continue;
		type = type_of(b, t, str_c(t->pins[i].column));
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
