/* Aggregates whose state is one value of the argument's type: min, max, and the
 * boolean and bitwise ones, and others that fold their input with a function.
 */
#include "expr/agg/agg_int.h"
#include "expr/scalar/system_types.h"

/* ---- min and max ---- */

struct extreme {
	struct val best; /* type 0: none yet */
	void *bytes;     /* reused for each new best value */
	size_t cap;
};

static int
compare(const struct val *x, const struct val *y)
{
	if (x->type == EX_INT4 || x->type == EX_INT8 || x->type == EX_DATE ||
	    x->type == EX_TIMESTAMP || x->type == EX_TIMESTAMPTZ)
		return (x->u.i > y->u.i) - (x->u.i < y->u.i);
	return ex_cmp(*x, *y);
}

static void
keep(const struct ex_agg_ctx *c, struct extreme *s, struct val v)
{
	s->best = v;
	keep_bytes(c, &s->best, &s->bytes, &s->cap);
}

/* Positive if v is a better result than the value in s, 0 for a tie. */
static int
improves(
    const struct ex_agg_ctx *c, const struct extreme *s, const struct val *v)
{
	return s->best.type ? c->agg->variant * compare(v, &s->best) : 1;
}

/* Equal values can differ (1.0 and 1.00). As in PostgreSQL, the later one wins,
 * except for char(n). */
AGG_ADD(extreme_add)
{
	int order = improves(c, state, args);

	if (order > 0 || (order == 0 && c->type != EX_BPCHAR))
		keep(c, state, args[0]);
	return NULL;
}

AGG_REMOVE(extreme_remove)
{
	*done = improves(c, state, args) < 0;
	return NULL;
}

AGG_ENCODE(extreme_encode)
{
	const struct extreme *s = state;

	buf_u8(b, s->best.type != 0);
	if (s->best.type)
		ex_type(c->type)->row_enc(b, s->best);
	return NULL;
}

AGG_COMBINE(value_combine)
{
	struct val v = {.type = c->type};

	if (!cur_u8(in))
		return NULL;
	if (!ex_type(c->type)->row_dec(
		c->ex.arena, cur_bytes(in, in->left), &v)) {
		in->bad = true;
		return NULL;
	}
	v.type = c->type;
	return c->agg->ops->add(c, state, &v);
}

AGG_FINISH(extreme_finish)
{
	const struct extreme *s = state;

	if (s->best.type)
		*out = val_copy(c->ex.arena, s->best);
	return NULL;
}

const struct ex_agg_ops ex_agg_extremes = {sizeof(struct extreme), 1,
    extreme_add, extreme_remove, extreme_encode, value_combine, extreme_finish,
    NULL};

int
ex_agg_extreme(const struct ex_agg *g)
{
	return g->ops == &ex_agg_extremes ? g->variant : 0;
}

/* ---- any_value ---- */

AGG_ADD(first_add)
{
	struct extreme *s = state;

	if (!s->best.type)
		keep(c, s, args[0]);
	return NULL;
}

const struct ex_agg_ops ex_agg_any_value = {sizeof(struct extreme), 1,
    first_add, NULL, extreme_encode, value_combine, extreme_finish, NULL};

/* ---- bool_and and bool_or ---- */

enum logic { AND, OR, XOR };

struct votes {
	int64_t count[2]; /* of false and of true */
};

AGG_ADD(votes_add)
{
	UNUSED(c);
	((struct votes *)state)->count[args[0].u.b]++;
	return NULL;
}

AGG_REMOVE(votes_remove)
{
	UNUSED(c), UNUSED(done);
	((struct votes *)state)->count[args[0].u.b]--;
	return NULL;
}

AGG_ENCODE(votes_encode)
{
	const struct votes *s = state;

	UNUSED(c);
	for (int i = 0; i < 2; i++)
		buf_varint(b, (uint64_t)s->count[i]);
	return NULL;
}

AGG_COMBINE(votes_combine)
{
	struct votes *s = state;

	UNUSED(c);
	for (int i = 0; i < 2; i++)
		s->count[i] += ex_agg_read_count(in, s->count[i]);
	return NULL;
}

AGG_FINISH(votes_finish)
{
	const struct votes *s = state;

	if (s->count[false] || s->count[true])
		ex_set_bool(out, c->agg->variant == AND ? s->count[false] == 0
							: s->count[true] > 0);
	return NULL;
}

static const struct ex_agg_ops votes = {sizeof(struct votes), 1, votes_add,
    votes_remove, votes_encode, votes_combine, votes_finish, NULL};

/* ---- bit_and, bit_or and bit_xor of integers ---- */

AGG_ADD(bits_add)
{
	struct extreme *s = state;

	if (!s->best.type)
		s->best = args[0];
	else if (c->agg->variant == AND)
		s->best.u.i &= args[0].u.i;
	else if (c->agg->variant == OR)
		s->best.u.i |= args[0].u.i;
	else
		s->best.u.i ^= args[0].u.i;
	return NULL;
}

static const struct ex_agg_ops bits = {sizeof(struct extreme), 1, bits_add,
    NULL, extreme_encode, value_combine, extreme_finish, NULL};

/* ---- folding with a function of two values; `variant` is its id ---- */

AGG_ADD(fold_add)
{
	struct extreme *s = state;
	struct val pair[2] = {s->best, args[0]}, result = args[0];

	if (s->best.type) {
		result = val_null(c->type);
		TRY(ex_func((uint32_t)c->agg->variant)
			->fn(&c->ex, pair, 2, &result));
		result.type = c->type;
		result = val_copy(c->ex.arena, result); /* it may be s->best */
	}
	keep(c, s, result);
	return NULL;
}

static const struct ex_agg_ops folds = {sizeof(struct extreme), 1, fold_add,
    NULL, extreme_encode, value_combine, extreme_finish, NULL};
/* Storage nodes do not compute these, whose types may be defined by users. */
static const struct ex_agg_ops range_folds = {.size = sizeof(struct extreme),
    .strict = 1,
    .add = fold_add,
    .finish = extreme_finish};

#define MIN_MAX(min, max, type)                                                \
	AGG(min, "min", ex_agg_extremes, EX_MIN, type, type),                  \
	    AGG(max, "max", ex_agg_extremes, EX_MAX, type, type)
#define BITWISE(and, or, xor, type)                                            \
	AGG(and, "bit_and", bits, AND, type, type),                            \
	    AGG(or, "bit_or", bits, OR, type, type),                           \
	    AGG(xor, "bit_xor", bits, XOR, type, type)

static const struct ex_agg aggs[] = {
    MIN_MAX(2131, 2115, EX_INT8),
    MIN_MAX(2132, 2116, EX_INT4),
    MIN_MAX(2133, 2117, EX_INT2),
    MIN_MAX(2134, 2118, EX_OID),
    MIN_MAX(2135, 2119, EX_FLOAT4),
    MIN_MAX(2136, 2120, EX_FLOAT8),
    MIN_MAX(2138, 2122, EX_DATE),
    MIN_MAX(2139, 2123, EX_TIME),
    MIN_MAX(2142, 2126, EX_TIMESTAMP),
    MIN_MAX(2143, 2127, EX_TIMESTAMPTZ),
    MIN_MAX(2144, 2128, EX_INTERVAL),
    MIN_MAX(2145, 2129, EX_TEXT),
    MIN_MAX(2146, 2130, EX_NUMERIC),
    MIN_MAX(2245, 2244, EX_BPCHAR),
    MIN_MAX(2140, 2124, EX_TIMETZ),
    MIN_MAX(2141, 2125, EX_MONEY),
    MIN_MAX(3565, 3564, EX_INET),
    MIN_MAX(2798, 2797, EX_TID),
    MIN_MAX(5100, 5099, EX_XID8),
    MIN_MAX(4190, 4189, EX_PG_LSN),
    MIN_MAX(2051, 2050, EX_ANYARRAY),
    MIN_MAX(3527, 3526, EX_ANYENUM),
    MIN_MAX(6396, 6395, EX_BYTEA),
    AGG(6373, "max", range_folds, 6375, EX_RECORD, EX_RECORD),
    AGG(6374, "min", range_folds, 6376, EX_RECORD, EX_RECORD),
    AGG(6291, "any_value", ex_agg_any_value, 0, EX_ANYELEMENT, EX_ANYELEMENT),
    AGG(2517, "bool_and", votes, AND, EX_BOOL, EX_BOOL),
    AGG(2518, "bool_or", votes, OR, EX_BOOL, EX_BOOL),
    AGG(2519, "every", votes, AND, EX_BOOL, EX_BOOL),
    BITWISE(2236, 2237, 6164, EX_INT2),
    BITWISE(2238, 2239, 6165, EX_INT4),
    BITWISE(2240, 2241, 6166, EX_INT8),
    AGG(2242, "bit_and", folds, 1673, EX_BIT, EX_BIT),
    AGG(2243, "bit_or", folds, 1674, EX_BIT, EX_BIT),
    AGG(6167, "bit_xor", folds, 1675, EX_BIT, EX_BIT),
    AGG(2112, "sum", folds, 894, EX_MONEY, EX_MONEY),
    AGG(4450, "range_intersect_agg", range_folds, 3868, EX_ANYRANGE,
	EX_ANYRANGE),
    AGG(4389, "range_intersect_agg", range_folds, 4272, EX_ANYMULTIRANGE,
	EX_ANYMULTIRANGE),
};
EX_AGGS(ex_aggs_value);
