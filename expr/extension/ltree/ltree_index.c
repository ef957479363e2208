/* gist_ltree_ops and gist__ltree_ops. The terms of a path are:
 *
 *   'A' hash (8)   each proper ancestor but the empty path
 *   'E' hash (8)   the path itself
 *   'L' label      each label
 *
 * An array has the terms of all its paths. Golden vectors are in
 * expr/t/opclass_test.c. */
#include <xxhash.h>

#include "base/guard.h"
#include "expr/array/array.h"
#include "expr/extension/ltree/ltree.h"
#include "expr/inverted/request.h"

static const struct ex_term_query any = {.op = EX_TERM_ANY};

/* The hash of the empty path is 0. */
static uint64_t
child_hash(uint64_t parent, struct str label)
{
	guard_poll();
	return XXH3_64bits_withSeed(label.p, label.len, parent);
}

static void
add_hash(struct ex_term_set *s, uint8_t kind, uint64_t hash)
{
	buf_u8(&s->term, kind);
	buf_be64(&s->term, hash);
	ex_term_set_add(s);
}

static void
add_label(struct ex_term_set *s, struct str label)
{
	buf_u8(&s->term, 'L');
	buf_str(&s->term, label);
	ex_term_set_add(s);
}

static void
add_path(struct ex_term_set *s, struct str text)
{
	struct lt_path p = ex_ltree_split(s->arena, text);
	uint64_t hash = 0;

	for (uint32_t i = 0; i < p.n; i++) {
		if (i)
			add_hash(s, 'A', hash);
		add_label(s, p.labels[i]);
		hash = child_hash(hash, p.labels[i]);
	}
	add_hash(s, 'E', hash);
}

void
ex_ltree_terms(struct ex_term_set *out, struct val v)
{
	if (v.type == EX_LTREE) {
		add_path(out, v.u.s);
		return;
	}
	for (struct ex_array r = ex_array_open(v); ex_array_next(&r, &v);)
		if (!v.null)
			add_path(out, v.u.s);
}

/* ---- conditions ---- */

enum relatives { SELF, WITH_ANCESTORS, WITH_DESCENDANTS };

static struct ex_term_query
path_query(
    struct arena *a, struct lt_path p, enum relatives which, uint32_t column)
{
	struct ex_term_set s = ex_term_set_new(a);
	uint64_t hash = 0;

	if (which == WITH_DESCENDANTS && !p.n)
		return any;
	for (uint32_t i = 0; i < p.n; i++) {
		if (which == WITH_ANCESTORS)
			add_hash(&s, 'E', hash);
		hash = child_hash(hash, p.labels[i]);
	}
	add_hash(&s, 'E', hash);
	if (which == WITH_DESCENDANTS)
		add_hash(&s, 'A', hash);
	return ex_term_set_query(&s, EX_TERM_OR, column);
}

static struct ex_term_query
word_query(struct arena *a, const struct lt_word *w, uint32_t column)
{
	struct ex_term_set s = ex_term_set_new(a);

	if (w->any_case || w->by_parts)
		return any;
	add_label(&s, w->text);
	return (struct ex_term_query){w->prefix ? EX_TERM_PREFIX : EX_TERM_IS,
	    column, .term = s.list->bytes};
}

static struct ex_term_query
level_query(struct arena *a, const struct lt_level *l, uint32_t column)
{
	struct ex_term_query *args = NEW_N(a, struct ex_term_query, l->n + 1);

	if (!l->n || !l->low || l->negated)
		return any;
	for (uint32_t i = 0; i < l->n; i++)
		args[i] = word_query(a, &l->words[i], column);
	return ex_term_combine(EX_TERM_OR, args, l->n);
}

/* The plain labels at the start of the pattern name a subtree. */
static struct ex_term_query
lquery_query(struct arena *a, const struct lt_pattern *q, uint32_t column)
{
	struct ex_term_query *args = NEW_N(a, struct ex_term_query, q->n + 1);
	struct lt_path root = {NEW_N(a, struct str, q->n), 0};
	uint32_t n = 1;

	for (uint32_t i = 0; i < q->n; i++) {
		args[n] = level_query(a, &q->levels[i], column);
		if (n == 1 && args[n].op == EX_TERM_IS &&
		    q->levels[i].high == 1)
			root.labels[root.n++] = q->levels[i].words->text;
		else
			n++;
	}
	args[0] = path_query(a, root, n > 1 ? WITH_DESCENDANTS : SELF, column);
	return ex_term_combine(EX_TERM_AND, args, n);
}

static struct ex_term_query
ltxtquery_query(struct arena *a, const struct lt_pattern *q, uint32_t column)
{
	struct ex_term_query *of = NEW_N(a, struct ex_term_query, q->n);

	for (uint32_t i = 0; i < q->n; i++) {
		const struct lt_node *n = &q->nodes[i];
		struct ex_term_query *pair;

		if (!n->op || n->op == '!') {
			of[i] = n->op ? any : word_query(a, &n->word, column);
			continue;
		}
		pair = NEW_N(a, struct ex_term_query, 2);
		pair[0] = of[n->left];
		pair[1] = of[i - 1];
		of[i] = ex_term_combine(
		    n->op == '&' ? EX_TERM_AND : EX_TERM_OR, pair, 2);
	}
	return of[q->n - 1];
}

static enum relatives
relatives_of(const struct ex_term_condition *c)
{
	uint32_t func = c->call->u.func->id, id = func - LT_ID(0, 0);
	bool is_subject = c->side == (id % 10 == LT_ARRAY_RIGHT);

	return func == LT_FN_EQUAL                      ? SELF
	       : (id / 10 == LT_ANCESTOR) == is_subject ? WITH_ANCESTORS
							: WITH_DESCENDANTS;
}

struct ex_term_query
ex_ltree_query(struct arena *a, const struct ex_term_condition *c)
{
	uint32_t func = c->call->u.func->id, n;
	struct ex_term_query *args;
	const struct val *values;
	struct lt_pattern p;

	if (func < LT_ID(0, 0) || func > LT_FN_EQUAL ||
	    ex_ltree_values(a, &c->value, &values, &n))
		return any;
	args = NEW_N(a, struct ex_term_query, n + 1);
	for (uint32_t i = 0; i < n; i++)
		if (values[i].type == EX_LTREE)
			args[i] =
			    path_query(a, ex_ltree_split(a, values[i].u.s),
				relatives_of(c), c->column);
		else if (ex_ltree_parse(a, values[i], &p))
			return any;
		else
			args[i] = p.levels ? lquery_query(a, &p, c->column)
					   : ltxtquery_query(a, &p, c->column);
	return ex_term_combine(EX_TERM_OR, args, n);
}
