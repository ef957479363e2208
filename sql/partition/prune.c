/* Partition pruning. The conditions are folded, so parameters and the values of
 * outer rows are constants. A condition that is not understood excludes no
 * partition. */
#include "base/order.h"
#include "expr/op.h"
#include "expr/text/order_key.h"
#include "sql/partition/child_set.h"
#include "sql/partition/tree.h"
#include "sql/value.h"

#define DEPTH_MAX 16 /* of AND and OR */
/* A shorter list is not worth dividing among the partitions. */
#define DIVIDED_MIN 8u
#define DAY_US      INT64_C(86400000000)

struct pruning {
	struct arena *arena;
	const struct ex_env *env; /* may be NULL */
	const struct sql_part_node *node;
	struct expr *keys[SQL_PART_KEY_MAX]; /* NULL: not in the conditions */
};

/* key[column] op value; IS NULL is `= NULL` and IS NOT NULL is `<> NULL`. */
struct atom {
	uint32_t column;
	const char *op;
	struct val value;
};

/* ---- reading conditions ---- */

/* Whether e only widens an integer, or turns varchar into text. */
static bool
is_lossless_cast(const struct expr *e)
{
	const struct ex_func *cast;

	if (e->node == EX_TYPMOD)
		return e->typmod < 0 && ex_is_plain_text(e->type) &&
		       ex_is_plain_text(e->args[0]->type);
	return e->node == EX_CALL && e->n_args == 1 &&
	       sql_types_share_keys(e->type, e->args[0]->type) &&
	       ex_find_cast(e->args[0]->type, e->type, EX_IMPLICIT, &cast) &&
	       cast == e->u.func;
}

static const struct expr *
without_lossless_cast(const struct expr *e)
{
	return is_lossless_cast(e) ? e->args[0] : e;
}

/* If key i is the order key of e, returns its locale. Otherwise it is empty. */
static struct str
keyed_by(const struct pruning *p, uint32_t i, const struct expr *e)
{
	struct str locale;
	const struct expr *operand =
	    p->keys[i] ? ex_order_key_operand(p->keys[i], &locale) : NULL;

	return operand && ex_equal(without_lossless_cast(operand),
			      without_lossless_cast(e))
		   ? locale
		   : STR_NONE;
}

static bool
is_same_key(const struct pruning *p, uint32_t i, const struct expr *e)
{
	struct str locale;
	const struct expr *operand = ex_order_key_operand(e, &locale);

	if (operand && locale.len)
		return str_eq(locale, keyed_by(p, i, operand));
	return p->keys[i] && ex_equal(p->keys[i], e);
}

static bool
is_key(const struct pruning *p, const struct expr *e, uint32_t *column)
{
	for (*column = 0; *column < p->node->key.n; ++*column)
		if (is_same_key(p, *column, e))
			return true;
	return is_lossless_cast(e) && is_key(p, e->args[0], column);
}

static bool
is_value_for(const struct expr *e, const struct expr *key)
{
	return e->node == EX_CONST && sql_types_share_keys(e->type, key->type);
}

/* Of two such types, a comparison converts to the one with the higher rank. */
static int
time_rank(uint32_t type)
{
	return type == EX_DATE          ? 1
	       : type == EX_TIMESTAMP   ? 2
	       : type == EX_TIMESTAMPTZ ? 3
					: 0;
}

/* Turns a comparison with another type of date or timestamp into one with the
 * key's type that follows from it. */
static bool
convert_time(const struct pruning *p, uint32_t type, struct atom *t)
{
	uint32_t from = t->value.type;
	int64_t day = type == EX_DATE ? 1 : DAY_US;

	if (!p->env || !time_rank(type) || !time_rank(from) ||
	    !sql_cast(p->arena, p->env, t->value, type, &t->value))
		return false;
	if (time_rank(from) < time_rank(type))
		return true;
	if (t->op[0] == '=')
		return from != EX_TIMESTAMPTZ;
	if (strcmp(t->op, "<>") == 0)
		return false;
	t->op = t->op[0] == '<' ? "<=" : ">=";
	/* Local time can jump by up to a day in either direction. */
	return from != EX_TIMESTAMPTZ ||
	       !__builtin_add_overflow(
		   t->value.u.i, t->op[0] == '<' ? day : -day, &t->value.u.i);
}

static bool
read_comparison(const struct pruning *p, const struct expr *e, struct atom *out)
{
	static const char *const ops[][2] = {{"=", "="}, {"<>", "<>"},
	    {"<", ">"}, {"<=", ">="}, {">", "<"}, {">=", "<="}};
	const struct ex_op *op = e->n_args == 2 ? ex_op_of(e->u.func) : NULL;
	bool flip = op && e->args[0]->node == EX_CONST;

	if (!op || !is_key(p, e->args[flip], &out->column) ||
	    e->args[!flip]->node != EX_CONST || e->args[!flip]->u.con.null)
		return false;
	out->value = e->args[!flip]->u.con;
	for (size_t i = 0; i < sizeof ops / sizeof *ops; i++)
		if (strcmp(op->name, ops[i][0]) == 0)
			out->op = ops[i][flip];
	return out->op && (is_value_for(e->args[!flip], e->args[flip]) ||
			      convert_time(p, e->args[flip]->type, out));
}

static bool
read_atom(const struct pruning *p, const struct expr *e, struct atom *out)
{
	*out = (struct atom){.op = "=", .value = val_bool(true)};
	if (is_key(p, e, &out->column))
		return true;
	switch (e->node) {
	case EX_CALL:
		out->op = NULL;
		return read_comparison(p, e, out);
	case EX_IS_NULL:
	case EX_IS_NOT_NULL:
		out->op = e->node == EX_IS_NULL ? "=" : "<>";
		out->value = val_null(e->args[0]->type);
		break;
	case EX_NOT:
	case EX_IS_FALSE:
	case EX_IS_TRUE:
		out->value = val_bool(e->node == EX_IS_TRUE);
		break;
	default:
		return false;
	}
	return is_key(p, e->args[0], &out->column);
}

/* ---- the partitions that one condition leaves ---- */

static bool
holds(const char *op, int order)
{
	return strchr(op, order < 0 ? '<' : order > 0 ? '>' : '=') != NULL;
}

static int
compare_end(const struct sql_part_datum *end, struct val v)
{
	return end->infinite ? end->infinite : sql_part_compare(end->order, v);
}

/* Whether a range lies wholly above the values that an atom on the first key
 * column admits. */
static bool
lies_above(const struct sql_part_bound *b, const struct atom *t)
{
	int low = compare_end(b->from, t->value);

	return t->op[0] == '<' ? !holds(t->op, low)
			       : t->op[0] == '=' && low > 0;
}

/* The opposite of lying wholly below them. The upper end excludes its first
 * value only if it has no other. */
static bool
reaches_up(const struct sql_part_bound *b, const struct atom *t)
{
	int high = compare_end(b->to, t->value);

	return t->op[0] == '<' || high > 0 ||
	       (high == 0 && b->n > 1 && strcmp(t->op, ">") != 0);
}

/* Returns the first range that passes a test which all later ones pass too. */
static uint32_t
first_range(const struct sql_part_node *node, const struct atom *t,
    bool (*test)(const struct sql_part_bound *, const struct atom *))
{
	uint32_t at;

	BISECT(at, node->n_bounded, !test(&node->children[at]->bound, t));
	return at;
}

/* The values that match are those at one or both ends of the sorted list. */
static void
add_listed(
    const struct pruning *p, const struct atom *t, struct sql_child_set *s)
{
	const struct sql_part_value *v = p->node->values;
	uint32_t first = 0, end = p->node->n_values;

	end -= end && v[end - 1].order.null;
	for (; first < end &&
	       holds(t->op, sql_part_compare(v[first].order, t->value));
	     first++)
		sql_child_set_add(s, v[first].child, v[first].child + 1);
	for (; end > first &&
	       holds(t->op, sql_part_compare(v[end - 1].order, t->value));
	     end--)
		sql_child_set_add(s, v[end - 1].child, v[end - 1].child + 1);
}

static void
add_matches(
    const struct pruning *p, const struct atom *t, struct sql_child_set *s)
{
	const struct sql_part_node *node = p->node;
	char strategy = node->key.strategy;

	if (node->key.n == 1 && t->op[0] == '=') {
		uint32_t found = sql_part_find(p->arena, node, &t->value);

		sql_child_set_add(s, found, found + 1);
		return;
	}
	if (strategy == 'l')
		add_listed(p, t, s);
	else if (t->column || strategy != 'r' || strcmp(t->op, "<>") == 0)
		sql_child_set_add(s, 0, node->n_bounded);
	else if (!t->value.null)
		sql_child_set_add(s, first_range(node, t, reaches_up),
		    first_range(node, t, lies_above));
	sql_child_set_add(s, node->n_bounded, node->n_children);
}

static struct sql_child_set *
new_set(const struct pruning *p)
{
	return sql_child_set_new(p->arena, p->node->n_children);
}

static struct sql_child_set *
matches_of_list(const struct pruning *p, const struct expr *e)
{
	struct atom t = {.op = "="};
	struct sql_child_set *set = new_set(p);

	if (!is_key(p, e->args[0], &t.column))
		return NULL;
	for (uint32_t i = 1; i < e->n_args; i++) {
		if (!is_value_for(e->args[i], e->args[0]))
			return NULL;
		t.value = e->args[i]->u.con;
		if (!t.value.null)
			add_matches(p, &t, set);
	}
	return set;
}

static struct expr *
fold(struct arena *a, struct expr *e)
{
	return ex_fold(&(struct ex_ctx){.arena = a, .env = &ex_env_default}, e);
}

/* The binder leaves = and IN of texts as they are, and bounds are order keys.
 * Returns the same test of keys, or else e. */
static const struct expr *
by_order_keys(const struct pruning *p, const struct expr *e)
{
	const struct ex_op *op =
	    e->node == EX_CALL && e->n_args == 2 ? ex_op_of(e->u.func) : NULL;
	struct str locale = STR_NONE;
	struct expr *keyed;

	if (e->node != EX_IN && !(op && strcmp(op->name, "=") == 0))
		return e;
	for (uint32_t i = 0; i < p->node->key.n && !locale.len; i++)
		locale =
		    keyed_by(p, i, e->args[op && e->args[0]->node == EX_CONST]);
	if (!locale.len)
		return e;
	keyed = arena_dup(p->arena, e, sizeof *e);
	keyed->site = NULL;
	keyed->args = NEW_N(p->arena, struct expr *, e->n_args);
	for (uint32_t i = 0; i < e->n_args; i++)
		keyed->args[i] = fold(
		    p->arena, ex_order_key_of(p->arena, e->args[i], locale));
	return keyed;
}

static struct sql_child_set *matches_of_all(
    const struct pruning *p, struct expr *const *es, uint32_t n, int depth);

/* NULL stands for all partitions. */
static struct sql_child_set *
matches_of(const struct pruning *p, const struct expr *e, int depth)
{
	struct atom t;
	struct sql_child_set *set;

	if (e->node == EX_AND && depth < DEPTH_MAX)
		return matches_of_all(p, e->args, e->n_args, depth + 1);
	e = by_order_keys(p, e);
	if (e->node == EX_IN)
		return matches_of_list(p, e);
	set = new_set(p);
	if (e->node == EX_CONST)
		return e->u.con.null || !e->u.con.u.b ? set : NULL;
	if (read_atom(p, e, &t)) {
		add_matches(p, &t, set);
		return set;
	}
	if (e->node != EX_OR || depth == DEPTH_MAX)
		return NULL;
	for (uint32_t i = 0; i < e->n_args; i++) {
		const struct sql_child_set *arm =
		    matches_of(p, e->args[i], depth + 1);

		if (!arm)
			return NULL;
		sql_child_set_unite(set, arm);
	}
	return set;
}

/* Whether range partitions without gaps hold all values between two atoms. */
static bool
is_covered(
    const struct pruning *p, const struct atom *low, const struct atom *high)
{
	const struct sql_part_node *node = p->node;
	uint32_t i = low->op ? sql_part_find(p->arena, node, &low->value) : 0;

	if (i >= node->n_bounded || (!low->op && !high->op) ||
	    (!low->op && !node->children[0]->bound.from->infinite))
		return false;
	for (;; i++) {
		const struct sql_part_datum *end = node->children[i]->bound.to;

		if (end->infinite ||
		    (high->op &&
			compare_end(end, high->value) >= (high->op[1] == '=')))
			return true;
		if (i + 1 == node->n_bounded ||
		    sql_part_compare_ends(
			end, node->children[i + 1]->bound.from, 1))
			return false;
	}
}

static struct sql_child_set *
matches_of_all(
    const struct pruning *p, struct expr *const *es, uint32_t n, int depth)
{
	const struct sql_part_node *node = p->node;
	struct val *point = NEW_N(p->arena, struct val, node->key.n);
	uint64_t known = 0;
	struct sql_child_set *set = new_set(p);
	uint32_t first = 0, end = node->n_children;
	struct atom t, low = {0}, high = {0};

	for (uint32_t i = 0; i < n; i++) {
		if (!read_atom(p, by_order_keys(p, es[i]), &t) ||
		    strcmp(t.op, "<>") == 0)
			continue;
		if (t.op[0] != '=') {
			*(t.op[0] == '>' ? &low : &high) = t;
			continue;
		}
		point[t.column] = t.value;
		known |= UINT64_C(1) << t.column;
	}
	if (known + 1 == UINT64_C(1) << node->key.n) {
		first = sql_part_find(p->arena, node, point);
		end = first + 1;
	}
	/* Without a default partition there is nothing to exclude. */
	if (node->key.strategy == 'r' && node->key.n == 1 &&
	    node->n_bounded < node->n_children && end > node->n_bounded &&
	    is_covered(p, &low, &high))
		end = node->n_bounded;
	sql_child_set_add(set, first, end);
	for (uint32_t i = 0; i < n; i++) {
		struct sql_child_set *one = matches_of(p, es[i], depth);

		if (one)
			set = sql_child_set_intersection(set, one);
	}
	return set;
}

static bool
is_unread(const struct expr *e, void *arg)
{
	return e->node == EX_COLUMN && !(*(struct expr *const **)arg)[e->u.col];
}

struct expr *
sql_part_key_over(struct arena *a, const struct sql_part_node *node,
    struct expr *const *columns, uint32_t i)
{
	return node->key.outdated ||
		       sql_expr_any(node->key.orders[i], is_unread, &columns)
		   ? NULL
		   : fold(a, sql_substitute(a, node->key.orders[i], columns));
}

static struct pruning
pruning_of(struct arena *a, const struct sql_part_node *node,
    struct expr *const *columns)
{
	struct pruning p = {.arena = a, .node = node};

	for (uint32_t i = 0; i < node->key.n; i++)
		p.keys[i] = sql_part_key_over(a, node, columns, i);
	return p;
}

uint32_t *
sql_part_prune(struct arena *a, const struct ex_env *env,
    const struct sql_part_node *node, struct expr *const *columns,
    struct expr *const *conditions, uint32_t n, uint32_t *n_found)
{
	struct pruning p = pruning_of(a, node, columns);
	struct sql_child_set *all;

	p.env = env;
	if (!cl_is_hierarchy(node->table))
		return sql_child_set_list(
		    matches_of_all(&p, conditions, n, 0), n_found);
	all = new_set(&p);
	sql_child_set_add(all, 0, node->n_children);
	return sql_child_set_list(all, n_found);
}

/* ---- dividing a list among the partitions ---- */

struct division {
	struct pruning pruning;
	const struct expr *whole;
	struct expr **parts;
	uint32_t *caps;
};

static void
give(const struct division *d, uint32_t child, uint32_t arg)
{
	struct arena *a = d->pruning.arena;
	struct expr *part = d->parts[child];

	if (!part) {
		part = d->parts[child] = arena_dup(a, d->whole, sizeof *part);
		part->args = NULL;
		part->n_args = 0;
		part->site = NULL;
		if (part->node == EX_IN)
			give(d, child, 0);
	}
	part->args = arena_more(
	    a, part->args, part->n_args, &d->caps[child], sizeof part);
	part->args[part->n_args++] = d->whole->args[arg];
}

static bool
divide_values(const struct division *d)
{
	const struct pruning *p = &d->pruning;
	struct expr *const *args = d->whole->args;
	uint32_t column;

	if (p->node->key.n > 1 || !is_key(p, args[0], &column))
		return false;
	for (uint32_t i = 1; i < d->whole->n_args; i++) {
		if (!is_value_for(args[i], args[0]))
			return false;
		give(d, sql_part_find(p->arena, p->node, &args[i]->u.con), i);
	}
	for (uint32_t i = 0; i < p->node->n_children; i++)
		if (d->parts[i])
			d->parts[i] = fold(p->arena, d->parts[i]);
	return true;
}

static bool
divide_arms(const struct division *d)
{
	uint32_t n = d->pruning.node->n_children;

	for (uint32_t i = 0; i < d->whole->n_args; i++) {
		struct sql_child_set *set =
		    matches_of(&d->pruning, d->whole->args[i], 1);
		uint32_t count = n;
		const uint32_t *children =
		    set ? sql_child_set_list(set, &count) : NULL;

		if (count == n)
			return false;
		for (uint32_t k = 0; k < count; k++)
			give(d, children[k], i);
	}
	/* An OR needs two arms. A further one changes nothing. */
	for (uint32_t k = 0; k < n; k++)
		if (d->parts[k] && d->parts[k]->n_args == 1)
			give(d, k, d->parts[k]->args[0] == d->whole->args[0]);
	return true;
}

struct expr **
sql_part_divide(struct arena *a, const struct sql_part_node *node,
    struct expr *const *columns, const struct expr *e)
{
	struct division d;

	if ((e->node != EX_IN && e->node != EX_OR) || e->n_args < DIVIDED_MIN ||
	    sql_expr_volatile(e))
		return NULL;
	d = (struct division){pruning_of(a, node, columns), e,
	    NEW_N(a, struct expr *, node->n_children + 1),
	    NEW_N(a, uint32_t, node->n_children + 1)};
	return (e->node == EX_IN ? divide_values : divide_arms)(&d) ? d.parts
								    : NULL;
}
