#include "sql/plan/virtual_key.h"

#include <math.h>

#include "expr/array/array.h"
#include "expr/op.h"
#include "sql/plan/condition.h"
#include "sql/plan/timing.h"
#include "sql/routine/effects.h"

/* With more values, one pass over the table is cheaper than a lookup each. The
 * limit rises with the schemas, up to what a join looks up at once. */
#define VALUES_MAX      256u
#define VALUES_MANY_MAX 1024u
#define COARSE_MAX      4u
#define PATTERN_MAX     1024u /* bytes */
#define DEPTH_MAX       16u   /* of AND and OR */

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

/* Each add function returns false if its condition may hold for a row without
 * one of the keys that it added. */
struct search {
	struct sql_exec *x;
	const struct sql_rel *rel;
	uint64_t columns;    /* that count as keys */
	uint32_t visibility; /* as in sql_virtual */
	uint32_t most;
	struct sql_virtual_keys by;
};

static struct search
search_of(struct sql_exec *x, const struct sql_rel *r, uint64_t columns)
{
	return (struct search){x, r, columns,
	    .most = (uint32_t)fmax(VALUES_MAX,
		fmin(VALUES_MANY_MAX, sql_virtual_schema_count(x->env)))};
}

/* Returns a search like s that has found nothing yet. */
static struct search
restarted(const struct search *s)
{
	struct search copy = *s;

	copy.by = (struct sql_virtual_keys){0};
	return copy;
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
is_key(const struct search *s, const struct expr *e, uint32_t *column)
{
	return is_among(s->rel, s->columns, e, column);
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

static bool
fits(uint32_t column_type, uint32_t type)
{
	return is_text(column_type)     ? is_text(type)
	       : column_type == EX_CHAR ? type == EX_CHAR
					: is_number(type);
}

static bool
add_key(struct search *s, uint32_t column, struct val v)
{
	struct sql_virtual_keys *by = &s->by;

	if (by->n == s->most || (column != SQL_VIRTUAL_PATH &&
				    !fits(s->rel->cols[column].type, v.type)))
		return false;
	by->items = arena_more(
	    s->x->arena, by->items, by->n, &by->cap, sizeof *by->items);
	by->items[by->n++] = (struct sql_virtual_key){column, v};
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
		s->by.sampled |= es[i]->position < 0;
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

/* ^name$ or ^(name|...)$ */
static bool
add_regex(struct search *s, uint32_t column, struct str pattern)
{
	bool group;

	if (!str_take(&pattern, STR("^")))
		return false;
	group = str_take(&pattern, STR("("));
	do {
		if (!add_key(s, column,
			take_literal(s->x->arena, &pattern, "\\^$.|?*+()[]{}")))
			return false;
	} while (group && str_take(&pattern, STR("|")));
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
	       add_key(
		   s, column, take_literal(s->x->arena, &pattern, "\\%_")) &&
	       !pattern.len;
}

/* ---- conditions ---- */

static bool add_condition(
    struct search *s, const struct expr *e, unsigned depth);

/* Replaces the keys of `best` by those of e, if these find fewer rows. */
static void
consider(struct search *best, const struct expr *e, unsigned depth)
{
	const struct sql_virtual *t = best->rel->virtual;
	struct search s = restarted(best);
	double gain = 1;

	if (!add_condition(&s, e, depth) || !s.by.n)
		return;
	if (best->by.n && s.columns == t->keys)
		gain = sql_virtual_key_rows(s.x->env, t, &best->by) -
		       sql_virtual_key_rows(s.x->env, t, &s.by);
	else if (best->by.n)
		gain = (double)best->by.n - s.by.n;
	if (gain > 0 ||
	    (gain >= 0 && s.by.items->column < best->by.items->column))
		*best = s;
}

static bool
add_conjunction(struct search *s, const struct expr *e, unsigned depth)
{
	struct search best = restarted(s);

	for (uint32_t i = 0; i < e->n_args; i++)
		consider(&best, e->args[i], depth + 1);
	for (uint32_t i = 0; i < best.by.n; i++)
		if (!add_key(
			s, best.by.items[i].column, best.by.items[i].value))
			return false;
	s->by.unknown |= best.by.unknown;
	s->by.sampled |= best.by.sampled;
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
		column = (uint32_t)__builtin_ctzll(s->columns);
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
		return is_key(s, e->args[0], &column) &&
		       add_values(s, column, e->args + 1, e->n_args - 1);
	case EX_ANY_OF:
		return is_key(s, e->args[0], &column) &&
		       add_elements(s, column, e);
	case EX_CALL:
		if (s->visibility && e->u.func->id == s->visibility)
			return is_among(s->rel, 1, e->args[0], &column) &&
			       add_key(s, SQL_VIRTUAL_PATH, val_null(EX_OID));
		for (uint32_t i = 0; e->n_args == 2 && i < 2; i++)
			if (is_key(s, e->args[i], &column))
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

static struct sql_virtual_keys
best_keys(struct search best, const struct sql_conjs *conjs)
{
	for (uint32_t i = 0; best.columns && i < conjs->n; i++)
		consider(&best, conjs->items[i].e, 0);
	return best.by;
}

struct sql_virtual_lookup
sql_virtual_lookup(
    struct sql_exec *x, const struct sql_rel *r, const struct sql_conjs *conjs)
{
	struct search schemas = search_of(x, r, r->virtual->schema_keys);

	/* The search path may change while the rows are tested. */
	if (!(x->plan->effects & (SQL_SETS_CONFIG | SQL_OTHERS_SET_CONFIG)))
		schemas.visibility = r->virtual->visibility;
	return (struct sql_virtual_lookup){
	    best_keys(search_of(x, r, r->virtual->keys), conjs),
	    best_keys(schemas, conjs)};
}

struct sql_virtual_keys
sql_virtual_coarse_lookup(
    struct sql_exec *x, const struct sql_rel *r, const struct sql_conjs *conjs)
{
	struct search s = search_of(x, r, r->virtual->coarse_keys);

	s.most = COARSE_MAX;
	return best_keys(s, conjs);
}

static struct expr *
implied(const struct search *of, struct expr *e, unsigned depth)
{
	struct search s = restarted(of);
	struct arena *a = s.x->arena;
	struct expr **args;
	uint32_t n = 0;

	if (depth > DEPTH_MAX || (e->node != EX_AND && e->node != EX_OR))
		return add_condition(&s, e, depth) ? e : NULL;
	args = NEW_N(a, struct expr *, e->n_args);
	for (uint32_t i = 0; i < e->n_args; i++) {
		args[n] = implied(of, e->args[i], depth + 1);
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
	const struct search s = search_of(x, r, r->virtual->keys);

	for (uint32_t i = 0; s.columns && i < joined->n; i++) {
		struct expr *e = joined->items[i].e;

		if (e->node == EX_OR && (e = implied(&s, e, 0)))
			sql_split_and(x, q, e, own);
	}
}
