#include "expr/op.h"

#include "expr/extension/extension.h"
#include "expr/func_int.h"
#include "expr/resolve_parts.h"

#define OP(name, left, right, func) {name, left, right, func},
static const struct ex_op core[] = {
#include "expr/op.def"
};
#undef OP

/* The core operators and those of all areas, chained by the first byte of the
 * name and by function: written before main, then only read. */
#define OPS_MAX      2048
#define FUNC_BUCKETS 1021u

static struct ex_op ops[OPS_MAX];
static size_t n_ops;
static uint16_t first_op[256], next_op[OPS_MAX];
static uint16_t first_of_func[FUNC_BUCKETS], next_of_func[OPS_MAX];

static void
add_ops(const struct ex_op *more, size_t n)
{
	ASSERT(n_ops + n <= OPS_MAX);
	for (size_t i = 0; i < n; i++)
		ops[n_ops++] = more[i];
}

__attribute__((constructor)) static void
index_ops(void)
{
	const struct ex_funcs *area;

	add_ops(core, sizeof core / sizeof *core);
	for (size_t i = 0; (area = ex_area_at(i)) != NULL; i++)
		add_ops(area->ops, area->n_ops);
	for (size_t i = n_ops; i-- > 0;) {
		uint8_t c = (uint8_t)ops[i].name[0];
		uint32_t bucket = ops[i].func % FUNC_BUCKETS;

		next_of_func[i] = first_of_func[bucket];
		first_of_func[bucket] = (uint16_t)(i + 1);
		next_op[i] = first_op[c];
		first_op[c] = (uint16_t)(i + 1);
	}
}

const struct ex_op *
ex_op_at(size_t n)
{
	return n < n_ops ? &ops[n] : NULL;
}

const struct ex_op *
ex_op_of(const struct ex_func *f)
{
	uint32_t id = ex_plain_id(f);

	for (uint32_t i = first_of_func[id % FUNC_BUCKETS]; i;
	     i = next_of_func[i - 1])
		if (ops[i - 1].func == id)
			return &ops[i - 1];
	return NULL;
}

static uint32_t
first_of(struct str op)
{
	return op.len ? first_op[(uint8_t)op.p[0]] : 0;
}

const char *
ex_op_signature(struct arena *a, struct str op, uint32_t left, uint32_t right)
{
	return arena_printf(a, "%s%s%.*s %s",
	    left ? ex_type_format(a, left, -1) : "", left ? " " : "",
	    STR_FMT(op), ex_type_format(a, right, -1));
}

struct err *
ex_op_missing(struct arena *a, struct str op, uint32_t left, uint32_t right)
{
	struct err *e = ERR(a, ERRCODE_UNDEFINED_FUNCTION,
	    "operator does not exist: %s", ex_op_signature(a, op, left, right));

	return err_hint(err_because(e, ERR_REASON_NO_OPERATOR),
	    "No operator matches the given name and argument %s. You might "
	    "need to add %s.",
	    left ? "types" : "type",
	    left ? "explicit type casts" : "an explicit type cast");
}

struct err *
ex_op_ambiguous(struct arena *a, struct str op, uint32_t left, uint32_t right)
{
	return err_hint(
	    ERR(a, ERRCODE_AMBIGUOUS_FUNCTION, "operator is not unique: %s",
		ex_op_signature(a, op, left, right)),
	    "Could not choose a best candidate operator. You might need to "
	    "add explicit type casts.");
}

const struct ex_op *
ex_op_next(struct str op, const struct ex_op *last)
{
	uint32_t i = last ? next_op[last - ops] : first_of(op);

	while (i && !str_eq(str_c(ops[i - 1].name), op))
		i = next_op[i - 1];
	return i ? &ops[i - 1] : NULL;
}

const struct ex_op *
ex_op_exact(struct str op, uint32_t left, uint32_t right)
{
	for (uint32_t i = first_of(op); i; i = next_op[i - 1]) {
		const struct ex_op *o = &ops[i - 1];

		if (o->left == left && o->right == right &&
		    str_eq(str_c(o->name), op))
			return o;
	}
	return NULL;
}

static enum ex_resolution
best_op(struct arena *a, struct str op, uint32_t left, uint32_t right,
    const struct ex_func **out)
{
	uint32_t types[2] = {left ? left : right, right};
	struct ex_candidates c;
	enum ex_resolution r;

	ex_candidates_init(&c, a, left ? 2 : 1);
	for (uint32_t i = first_of(op); i; i = next_op[i - 1]) {
		const struct ex_op *o = &ops[i - 1];
		uint32_t *t;

		if (!o->left != !left || !str_eq(str_c(o->name), op) ||
		    ex_extension_of_op(o) ||
		    !ex_func_admits(ex_func(o->func), types, left ? 2 : 1))
			continue;
		t = ex_candidate_add(&c, ex_func(o->func));
		t[0] = left ? o->left : o->right;
		t[1] = o->right;
	}
	r = ex_resolve(&c, types);
	if (r == EX_RESOLVED)
		*out = c.best;
	return r;
}

struct err *
ex_find_op(struct arena *a, struct str op, uint32_t left, uint32_t right,
    const struct ex_func **out)
{
	uint32_t l = left, r = right;
	const struct ex_op *exact;

	if (str_eq(op, STR("!=")))
		op = STR("<>");
	/* An unknown literal beside a known type is of that type, if such an
	 * operator exists. */
	if (left == EX_UNKNOWN && right != EX_UNKNOWN)
		l = right;
	else if (right == EX_UNKNOWN && left && left != EX_UNKNOWN)
		r = left;
	exact = ex_op_exact(op, l, r);
	*out = exact ? ex_func(exact->func) : NULL;
	if (*out)
		return NULL;
	switch (best_op(a, op, left, right, out)) {
	case EX_RESOLVED:
		ASSERT(*out);
		return NULL;
	case EX_AMBIGUOUS:
		return ex_op_ambiguous(a, op, left, right);
	case EX_NO_MATCH:
		break;
	}
	return ex_op_missing(a, op, left, right);
}
