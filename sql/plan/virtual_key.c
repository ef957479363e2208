#include "sql/plan/virtual_key.h"

#include <math.h>

#include "expr/array/array.h"
#include "expr/op.h"
#include "sql/plan/condition.h"
#include "sql/plan/timing.h"

#define ROWS_UNKNOWN 1000.0
#define ROWS_PER_KEY 2.0
/* With more values, one pass over the table is cheaper than a lookup each. */
#define VALUES_MAX  256u
#define PATTERN_MAX 1024u /* bytes */
#define DEPTH_MAX   16u   /* of AND and OR */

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

/* Whether e is one of these columns of r, and which. */
static bool
is_among(const struct sql_rel *r, uint64_t keys, const struct expr *e,
    uint32_t *column)
{
	e = without_casts(e);
	for (uint32_t i = 0; e->node == EX_COLUMN && i < r->n_used; i++) {
		*column = r->used[i];
		if (r->cols[*column].pos == e->u.col + 1)
			return *column < 64 && keys >> *column & 1;
	}
	return false;
}

static bool
is_key(const struct sql_rel *r, const struct expr *e, uint32_t *column)
{
	return is_among(r, r->virtual->keys, e, column);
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

/* Each add function returns false if its condition may hold for a row without
 * one of the keys that it added. */
struct search {
	struct arena *arena;
	const struct sql_rel *rel;
	struct sql_virtual_lookup by;
};

static bool
add_key(struct search *s, uint32_t column, struct val v)
{
	struct sql_virtual_lookup *by = &s->by;

	if (by->n == VALUES_MAX ||
	    !(is_text(s->rel->cols[column].type) ? is_text(v.type)
						 : is_number(v.type)))
		return false;
	by->keys =
	    arena_more(s->arena, by->keys, by->n, &by->cap, sizeof *by->keys);
	by->keys[by->n++] = (struct sql_virtual_key){column, v};
	return true;
}

static bool
add_values(
    struct search *s, uint32_t column, struct expr *const *es, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		bool unknown = es[i]->node == EX_PARAM;

		if ((!unknown && es[i]->node != EX_CONST) ||
		    !add_key(s, column,
			unknown ? val_null(es[i]->type) : es[i]->u.con))
			return false;
		s->by.unknown |= unknown;
	}
	return true;
}

/* key = ANY (constant array) */
static bool
add_elements(struct search *s, uint32_t column, const struct expr *e)
{
	const struct expr *array = e->args[1], *test = e->args[2];
	struct ex_array reader;
	struct val v;

	if (array->node != EX_CONST || array->u.con.null ||
	    !is_equality(test) ||
	    without_casts(test->args[0])->node != EX_BOUND ||
	    without_casts(test->args[1])->node != EX_BOUND)
		return false;
	reader = ex_array_open(array->u.con);
	if (!reader.n)
		return add_key(s, column, val_null(s->rel->cols[column].type));
	while (ex_array_next(&reader, &v))
		if (!add_key(s, column, v))
			return false;
	return true;
}

/* ---- patterns that match only a list of names ---- */

/* Removes the characters that stand for themselves from the start of a pattern,
 * and returns them. `special` has the others, which a backslash quotes. */
static struct val
take_literal(struct arena *a, struct str *pattern, const char *special)
{
	char *text = NEW_N(a, char, pattern->len + 1);
	size_t n = 0;

	while (pattern->len) {
		bool quoted = pattern->len > 1 && pattern->p[0] == '\\';

		if (quoted != (strchr(special, pattern->p[quoted]) != NULL))
			break;
		text[n++] = pattern->p[quoted];
		*pattern = str_skip(*pattern, 1 + quoted);
	}
	return val_str(EX_TEXT, str_of(text, n));
}

static bool
take(struct str *pattern, char c)
{
	if (!pattern->len || pattern->p[0] != c)
		return false;
	*pattern = str_skip(*pattern, 1);
	return true;
}

/* ^name$ or ^(name|...)$ */
static bool
add_regex(struct search *s, uint32_t column, struct str pattern)
{
	bool group;

	if (!take(&pattern, '^'))
		return false;
	group = take(&pattern, '(');
	do {
		if (!add_key(s, column,
			take_literal(s->arena, &pattern, "\\^$.|?*+()[]{}")))
			return false;
	} while (group && take(&pattern, '|'));
	return str_eq(pattern, str_c(group ? ")$" : "$"));
}

static bool
add_matches(struct search *s, uint32_t column, const struct expr *e)
{
	const struct ex_op *op = ex_op_of(e->u.func);
	const struct expr *right = e->args[1];
	struct str pattern;

	if (!op || right->node != EX_CONST || right->u.con.null ||
	    !is_text(right->type))
		return false;
	pattern = right->u.con.u.s;
	if (pattern.len > PATTERN_MAX)
		return false;
	if (strcmp(op->name, "~") == 0)
		return add_regex(s, column, pattern);
	return strcmp(op->name, "~~") == 0 &&
	       add_key(s, column, take_literal(s->arena, &pattern, "\\%_")) &&
	       !pattern.len;
}

/* ---- conditions ---- */

static bool add_condition(
    struct search *s, const struct expr *e, unsigned depth);

/* Replaces the keys of `best` by those of e, if that has fewer. */
static void
consider(struct search *best, const struct expr *e, unsigned depth)
{
	struct search s = {.arena = best->arena, .rel = best->rel};

	if (!add_condition(&s, e, depth) || !s.by.n)
		return;
	if (!best->by.n || s.by.n < best->by.n ||
	    (s.by.n == best->by.n && s.by.keys->column < best->by.keys->column))
		*best = s;
}

static bool
add_conjunction(struct search *s, const struct expr *e, unsigned depth)
{
	struct search best = {.arena = s->arena, .rel = s->rel};

	for (uint32_t i = 0; i < e->n_args; i++)
		consider(&best, e->args[i], depth + 1);
	for (uint32_t i = 0; i < best.by.n; i++)
		if (!add_key(s, best.by.keys[i].column, best.by.keys[i].value))
			return false;
	s->by.unknown |= best.by.unknown;
	return best.by.n > 0;
}

static bool
add_condition(struct search *s, const struct expr *e, unsigned depth)
{
	uint32_t column;

	if (depth > DEPTH_MAX)
		return false;
	switch (e->node) {
	case EX_CONST: /* no row has a NULL key */
		column = (uint32_t)__builtin_ctzll(s->rel->virtual->keys);
		return sql_is_never_true(e) &&
		       add_key(s, column, val_null(s->rel->cols[column].type));
	case EX_AND:
		return add_conjunction(s, e, depth);
	case EX_OR:
		for (uint32_t i = 0; i < e->n_args; i++)
			if (!add_condition(s, e->args[i], depth + 1))
				return false;
		return true;
	case EX_IN:
		return is_key(s->rel, e->args[0], &column) &&
		       add_values(s, column, e->args + 1, e->n_args - 1);
	case EX_ANY_OF:
		return is_key(s->rel, e->args[0], &column) &&
		       add_elements(s, column, e);
	case EX_CALL:
		for (uint32_t i = 0; e->n_args == 2 && i < 2; i++)
			if (is_key(s->rel, e->args[i], &column))
				return is_equality(e)
					   ? add_values(
						 s, column, e->args + !i, 1)
					   : i == 0 &&
						 add_matches(s, column, e);
		return false;
	default:
		return false;
	}
}

struct sql_virtual_lookup
sql_virtual_lookup(
    struct sql_exec *x, const struct sql_rel *r, const struct sql_conjs *conjs)
{
	struct search best = {.arena = x->arena, .rel = r};

	for (uint32_t i = 0; r->virtual->keys && i < conjs->n; i++)
		consider(&best, conjs->items[i].e, 0);
	return best.by;
}

struct sql_virtual_lookup
sql_virtual_coarse_lookup(
    struct sql_exec *x, const struct sql_rel *r, const struct sql_conjs *conjs)
{
	struct search s = {.arena = x->arena, .rel = r};
	uint64_t keys = r->virtual->coarse_keys;
	uint32_t column;

	for (uint32_t i = 0; keys && i < conjs->n; i++) {
		const struct expr *e = conjs->items[i].e;

		for (uint32_t k = 0; is_equality(e) && k < 2; k++)
			if (is_among(r, keys, e->args[k], &column) &&
			    e->args[!k]->node == EX_CONST &&
			    add_key(&s, column, e->args[!k]->u.con))
				return s.by;
	}
	return s.by;
}

static struct expr *
implied(
    struct arena *a, const struct sql_rel *r, struct expr *e, unsigned depth)
{
	struct search s = {.arena = a, .rel = r};
	struct expr **args;
	uint32_t n = 0;

	if (depth > DEPTH_MAX || (e->node != EX_AND && e->node != EX_OR))
		return add_condition(&s, e, depth) ? e : NULL;
	args = NEW_N(a, struct expr *, e->n_args);
	for (uint32_t i = 0; i < e->n_args; i++) {
		args[n] = implied(a, r, e->args[i], depth + 1);
		if (args[n])
			n++;
		else if (e->node == EX_OR)
			return NULL;
	}
	return n > 1 ? ex_op(a, e->node, EX_BOOL, args, n) : args[0];
}

void
sql_virtual_derive(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, const struct sql_conjs *joined,
    struct sql_conjs *own)
{
	for (uint32_t i = 0; r->virtual->keys && i < joined->n; i++) {
		struct expr *e = joined->items[i].e;

		if (e->node == EX_OR && (e = implied(x->arena, r, e, 0)))
			sql_split_and(x, q, e, own);
	}
}

double
sql_virtual_estimate(
    const struct sql_rel *r, const struct sql_virtual_lookup *by)
{
	double all = r->virtual->rows ? r->virtual->rows : ROWS_UNKNOWN;

	return by->n ? fmin(all, by->n * ROWS_PER_KEY) : all;
}
