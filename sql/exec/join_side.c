/* What the join nodes share, and the node for distinct keys. */
#include "sql/exec/batch/lookahead.h"
#include "sql/exec/build.h"
#include "sql/exec/join.h"
#include "sql/exec/row_key.h"
#include "sql/exec/spill/hasher.h"

struct err *
sql_side_node(struct sql_exec *x, const struct sql_join_spec *spec,
    uint64_t rels, const struct sql_plan_node *plan, struct sql_node **out)
{
	const struct sql_conjs *on = &spec->path->on;
	struct sql_sites *sites = NULL;

	TRY(sql_build(x, plan, out));
	for (uint32_t i = 0; i < on->n; i++)
		sites = sql_sites_within(
		    x, sites, spec->query, rels, on->items[i].e);
	*out = sql_lookahead_rels(*out, spec->query, rels, spec->flat, sites);
	return NULL;
}

struct err *
sql_pull_side(const struct sql_join_spec *spec, const struct sql_side *side,
    struct sql_node *n, bool *more)
{
	struct val *row;

	TRY(sql_pull(n, &row));
	*more = row != NULL;
	for (uint32_t i = 0; row && row != spec->flat && i < side->n; i++)
		spec->flat[side->cols[i]] = row[side->cols[i]];
	return NULL;
}

void
sql_side_save(
    const struct sql_side *side, const struct val *flat, struct val *row)
{
	for (uint32_t i = 0; i < side->n; i++)
		row[i] = flat[side->cols[i]];
}

void
sql_side_load(
    const struct sql_side *side, const struct val *row, struct val *flat)
{
	const uint32_t *cols = side->cols, n = side->n;

	for (uint32_t i = 0; row && i < n; i++)
		flat[cols[i]] = row[i];
	for (uint32_t i = 0; !row && i < n; i++)
		flat[cols[i]] = val_null(flat[cols[i]].type);
}

/* Computes the key of a side into b; *null if a value is NULL. */
static struct err *
sql_side_key(const struct sql_join_spec *spec, const struct sql_side *side,
    const struct sql_node *n, struct buf *b, bool *null)
{
	struct ex_ctx ctx =
	    sql_ctx(n->x, n->scratch, spec->flat, spec->query->width);
	struct val v;

	arena_reset(n->scratch);
	*null = false;
	b->len = 0;
	buf_u8(b, 0);
	for (uint32_t i = 0; i < spec->n_keys && !*null; i++) {
		TRY(ex_eval(&ctx, side->keys[i], &v));
		*null = v.null;
		TRY(sql_hash_key(b, &v, 1));
	}
	return NULL;
}

bool
sql_is_data_error(const struct err *e)
{
	return e->sqlstate[0] != '5' && e->sqlstate[0] != 'X';
}

/* ---- EXPLAIN ---- */

static const char *
keys_text(struct arena *a, const struct sql_join_spec *s)
{
	struct buf b;

	buf_init(&b, a);
	for (uint32_t i = 0; i < s->n_keys; i++)
		buf_printf(&b, "%s(%s = %s)", i ? " AND " : "",
		    sql_expr_text(a, s->query, s->outer.keys[i], false),
		    sql_expr_text(a, s->query, s->inner.keys[i], false));
	return s->n_keys > 1 ? arena_printf(a, "(%s)", buf_cstr(&b))
			     : buf_cstr(&b);
}

static const char *
kind_text(const struct sql_join_spec *s)
{
	switch (s->kind) {
	case SQL_FROM_SEMI:
		return s->keeps_inner ? " Right Semi" : " Semi";
	case SQL_FROM_ANTI:
		return s->keeps_inner ? " Right Anti" : " Anti";
	case SQL_FROM_LEFT:
		return s->keeps_inner ? " Full" : " Left";
	default:
		return s->keeps_inner ? " Right" : "";
	}
}

void
sql_explain_join(struct sql_node *n, const struct sql_join_spec *s)
{
	struct arena *a = n->x->arena;
	const char *method = s->looks_up   ? "Lookup"
			     : s->n_keys   ? "Hash"
			     : s->by_terms ? "Search"
					   : "Nested Loop";
	const char *kind = kind_text(s);

	if (!n->x->plan->explain)
		return;
	n->title = arena_printf(a, "%s%s%s", method, kind,
	    s->n_keys || s->by_terms || *kind ? " Join" : "");
	if (s->n_keys)
		sql_node_prop(n, s->looks_up ? "Lookup Cond" : "Hash Cond",
		    keys_text(a, s));
	if (s->cond)
		sql_node_prop(n, "Join Filter",
		    sql_expr_text(a, s->query, s->cond, false));
	if (s->filters_outer && s->path->filters_outer)
		sql_node_prop(n, "Key Filter", "sent to the nodes");
}

/* ---- distinct keys ---- */

struct unique {
	struct sql_node node;
	struct sql_hasher *hasher;
	struct val *row;
	struct buf key;
	bool deferred; /* the child has ended; rows come from partitions */
};

/* Puts the next input row into the base row and u->row, and finds its key. The
 * key is empty for a time that is out of range (sql_distinct_side), which is
 * left to the join's condition. */
static struct err *
next_input(struct unique *u, struct str *key, bool *more)
{
	const struct sql_join_spec *s = u->node.plan->u.join;
	struct val *row = NULL;
	bool null;

	if (!u->deferred) {
		TRY(sql_pull_side(s, &s->inner, u->node.left, more));
		if (*more) {
			struct err *e = sql_side_key(
			    s, &s->inner, &u->node, &u->key, &null);

			if (e && !err_is(e, ERRCODE_DATETIME_FIELD_OVERFLOW))
				return e;
			*key = e ? STR_NONE : buf_view(&u->key);
			sql_side_save(&s->inner, s->flat, u->row);
			return NULL;
		}
	} else {
		TRY(sql_hasher_next_row(u->hasher, key, &row));
	}
	u->deferred = true;
	for (*more = true; !row;) {
		TRY(sql_hasher_next_partition(u->hasher, more));
		if (!*more)
			return NULL;
		TRY(sql_hasher_next_row(u->hasher, key, &row));
	}
	memcpy(u->row, row, s->inner.n * sizeof *row);
	sql_side_load(&s->inner, row, s->flat);
	return NULL;
}

static struct err *
unique_next(struct sql_node *n, struct val **row)
{
	struct unique *u = (struct unique *)(void *)n;
	bool more, added = false;
	struct str key;
	void *entry = NULL;

	*row = NULL;
	while (!entry || !added) {
		TRY(sql_tick(n->x));
		TRY(next_input(u, &key, &more));
		if (!more)
			return NULL;
		if (!key.len)
			break;
		TRY(sql_hasher_find(u->hasher, key, u->row, &entry, &added));
	}
	*row = n->plan->u.join->flat;
	return NULL;
}

struct sql_node *
sql_build_unique_keys(const struct sql_plan_node *plan, struct sql_node *child)
{
	const struct sql_join_spec *spec = plan->u.join;
	struct sql_exec *x = child->x;
	struct unique *u =
	    sql_node_above(plan, child, sizeof *u, "Unique", unique_next);

	u->hasher = sql_hasher_new(x, 1, spec->inner.n);
	u->row = NEW_N(x->arena, struct val, spec->inner.n + 1);
	buf_init(&u->key, x->arena);
	return &u->node;
}
