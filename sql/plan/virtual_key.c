#include "sql/plan/virtual_key.h"

#include <math.h>

#include "expr/array/array.h"
#include "expr/op.h"
#include "sql/plan/condition.h"

#define ROWS_UNKNOWN 1000.0
#define ROWS_PER_KEY 2.0
/* With more values, one pass over the table is cheaper than a lookup each. */
#define VALUES_MAX 256u

/* Keys are OIDs, integers or names. Casts within a family keep equality. */
static bool
is_number(uint32_t type)
{
	return ex_type(type)->tag == CL_TAG_INT;
}

static bool
is_text(uint32_t type)
{
	return type == EX_NAME || type == EX_TEXT || type == EX_VARCHAR;
}

static const struct expr *
without_casts(const struct expr *e)
{
	const struct ex_func *cast;

	while (e->n_args == 1 && e->typmod < 0 && is_text(e->type) &&
	       e->type != EX_NAME && is_text(e->args[0]->type) &&
	       (e->node == EX_TYPMOD || (e->node == EX_CALL &&
					    ex_find_cast(e->args[0]->type,
						e->type, EX_EXPLICIT, &cast) &&
					    cast == e->u.func)))
		e = e->args[0];
	while (e->node == EX_TYPMOD && is_number(e->type) &&
	       e->type != EX_INT4 && e->args[0]->type != EX_INT4)
		e = e->args[0];
	return e;
}

/* Whether e is a key column of r, and which. */
static bool
is_key(const struct sql_rel *r, const struct expr *e, uint32_t *column)
{
	e = without_casts(e);
	for (uint32_t i = 0; e->node == EX_COLUMN && i < r->n_used; i++) {
		*column = r->used[i];
		if (r->cols[*column].pos == e->u.col + 1)
			return *column < 64 && r->virtual->keys >> *column & 1;
	}
	return false;
}

static bool
is_equality(const struct expr *e)
{
	const struct ex_op *op;

	if (e->node != EX_CALL || e->n_args != 2 || e->type != EX_BOOL)
		return false;
	if (sql_is_hashable(e))
		return true;
	if (!is_text(e->args[0]->type) || !is_text(e->args[1]->type))
		return false;
	op = ex_op_of(e->u.func);
	return op && strcmp(op->name, "=") == 0;
}

/* A parameter stands for a value while a plan is only priced. */
static bool
are_values(struct expr *const *es, uint32_t n, uint32_t type)
{
	for (uint32_t i = 0; i < n; i++)
		if ((es[i]->node != EX_CONST && es[i]->node != EX_PARAM) ||
		    !(is_text(type) ? is_text(es[i]->type)
				    : is_number(es[i]->type)))
			return false;
	return true;
}

/* key = ANY (constant array) */
static void
list_elements(
    struct sql_exec *x, const struct expr *e, struct sql_virtual_lookup *out)
{
	const struct expr *array = e->args[1], *test = e->args[2];
	struct expr **values;
	struct ex_array reader;
	struct val v;

	if (array->node != EX_CONST || array->u.con.null ||
	    !is_equality(test) ||
	    without_casts(test->args[0])->node != EX_BOUND ||
	    without_casts(test->args[1])->node != EX_BOUND)
		return;
	reader = ex_array_open(array->u.con);
	if (reader.n > VALUES_MAX)
		return;
	out->values = values = NEW_N(x->arena, struct expr *, reader.n + 1);
	while (ex_array_next(&reader, &v))
		values[out->n++] = ex_const(x->arena, v);
}

static struct sql_virtual_lookup
lookup_of(struct sql_exec *x, const struct sql_rel *r, const struct expr *e)
{
	struct sql_virtual_lookup by = {0};

	if (e->node == EX_IN && is_key(r, e->args[0], &by.column)) {
		by.values = e->args + 1;
		by.n = e->n_args - 1;
	} else if (e->node == EX_ANY_OF && is_key(r, e->args[0], &by.column)) {
		list_elements(x, e, &by);
	} else if (e->n_args == 2) {
		for (uint32_t i = 0; i < 2 && !by.n; i++) {
			by.values = e->args + !i;
			by.n =
			    is_key(r, e->args[i], &by.column) && is_equality(e);
		}
	}
	if (by.n > VALUES_MAX ||
	    (by.n && !are_values(by.values, by.n, r->cols[by.column].type)))
		by.n = 0;
	return by;
}

struct sql_virtual_lookup
sql_virtual_lookup(
    struct sql_exec *x, const struct sql_rel *r, const struct sql_conjs *conjs)
{
	struct sql_virtual_lookup best = {0};

	for (uint32_t i = 0; r->virtual->keys && i < conjs->n; i++) {
		struct sql_virtual_lookup by =
		    lookup_of(x, r, conjs->items[i].e);

		if (by.n && (!best.n || by.n < best.n ||
				(by.n == best.n && by.column < best.column)))
			best = by;
	}
	return best;
}

double
sql_virtual_estimate(
    const struct sql_rel *r, const struct sql_virtual_lookup *by)
{
	double all = r->virtual->rows ? r->virtual->rows : ROWS_UNKNOWN;

	return by->n ? fmin(all, by->n * ROWS_PER_KEY) : all;
}
