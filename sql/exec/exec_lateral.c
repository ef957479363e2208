/* The lateral join. If its inner side is a subquery without effects, the rows
 * for each list of outer values are memoized, and computed in batches. */
#include "base/arena_room.h"
#include "sql/exec/batch/lookahead.h"
#include "sql/exec/batch/memo.h"
#include "sql/exec/build.h"
#include "sql/exec/lateral.h"
#include "sql/exec/rescan.h"
#include "sql/exec/row_key.h"
#include "sql/exec/spill/store.h"
#include "sql/plan/condition.h"

/* Of the memoized rows for one outer row. Longer results are streamed. */
#define RESULT_BYTES_MAX (256u << 10)

struct lateral {
	struct sql_node node;
	struct sql_join_spec spec;
	struct sql_lateral_inner source;
	bool tries_cond; /* the join condition has subqueries to batch */
	/* Of a memoized subquery; else NULL. */
	const struct sql_rel *rel;
	const struct sql_query *query;
	struct sql_memo *memo;
	struct val *vals; /* room for the columns of the inner side */
	/* Of the current outer row: */
	bool open, matched;
	struct arena *arena;
	struct sql_exec *run; /* NULL: the rows come from `replay` */
	struct sql_node *inner;
	struct str replay;
	struct str key;
	struct buf result; /* each row is a length and packed values */
	bool recording;
};

/* ---- the inner rows of one outer row ---- */

static struct err *
close_inner(struct lateral *l, struct err *e)
{
	if (l->run && !e) {
		sql_close_nodes(l->run);
		sql_explain_keep(l->node.x, &l->node.right, l->inner);
	}
	e = sql_nested_close(l->run, e);
	l->run = NULL;
	l->inner = NULL;
	l->open = false;
	return e;
}

static struct err *
open_subquery(struct lateral *l, struct sql_exec *x)
{
	const struct sql_join_spec *s = &l->spec;
	const struct sql_boundary *b = l->rel->lateral;
	struct ex_ctx ctx = sql_ctx(x, l->arena, s->flat, s->query->width);
	uint32_t n = b ? b->n_captures : 0;
	const struct val *known;
	struct val *values;

	arena_reset(l->arena);
	values = NEW_N(l->arena, struct val, n + 1);
	for (uint32_t i = 0; i < n; i++)
		TRY(ex_eval(&ctx, b->captures[i].expr, &values[i]));
	TRY(arena_room(l->arena, sql_row_bytes(values, n)));
	l->recording = sql_row_bytes(values, n) < RESULT_BYTES_MAX;
	if (l->recording) {
		l->key = sql_memo_key(l->arena, values, n);
		known = sql_memo_get(l->memo, x, l->key);
		if (known) {
			l->replay = arena_str(l->arena, known->u.s);
			return NULL;
		}
	}
	buf_init(&l->result, l->arena);
	l->run = sql_nested_open(x, b, values);
	return sql_query_node(l->run, l->query, &l->inner);
}

static struct err *
open_inner(struct lateral *l, struct sql_exec *x)
{
	l->open = true;
	l->matched = false;
	if (l->rel)
		return open_subquery(l, x);
	l->run = sql_nested_open(x, NULL, NULL);
	return l->source.open(l->source.arg, l->run, &l->inner);
}

static void
record_row(struct lateral *l)
{
	const struct sql_side *side = &l->spec.inner;
	size_t at = l->result.len;
	uint32_t len = 0;

	sql_side_save(side, l->spec.flat, l->vals);
	l->recording = at + sql_row_bytes(l->vals, side->n) < RESULT_BYTES_MAX;
	if (!l->recording)
		return;
	buf_put(&l->result, &len, sizeof len);
	sql_row_pack(&l->result, l->vals, side->n);
	len = (uint32_t)(l->result.len - at - sizeof len);
	memcpy(l->result.p + at, &len, sizeof len);
}

static bool
replay_row(struct lateral *l)
{
	const struct sql_side *side = &l->spec.inner;
	uint32_t len;

	if (l->replay.len == 0)
		return false;
	memcpy(&len, l->replay.p, sizeof len);
	ASSERT(sql_row_unpack(
	    str_of(l->replay.p + sizeof len, len), l->vals, side->n));
	l->replay = str_skip(l->replay, sizeof len + len);
	sql_side_load(side, l->vals, l->spec.flat);
	return true;
}

static struct err *
next_inner(struct lateral *l, bool *found)
{
	const struct sql_join_spec *s = &l->spec;
	struct val *row;

	if (!l->rel)
		return sql_pull_side(s, &s->inner, l->inner, found);
	if (!l->run) {
		*found = replay_row(l);
		return NULL;
	}
	TRY(sql_pull_some(l->inner, l->node.wanted, &row));
	*found = row != NULL;
	if (row)
		sql_place_row(l->rel, row, s->flat);
	if (l->rel->mark.pos)
		s->flat[l->rel->mark.pos - 1] = val_bool(true);
	if (!l->recording)
		return l->run->trial ? sql_trial_refuse(l->run) : NULL;
	if (row)
		record_row(l);
	else
		sql_memo_put(l->memo, l->run, l->key,
		    val_str(EX_BYTEA, buf_view(&l->result)));
	return NULL;
}

static struct err *
test_pair(struct lateral *l, struct sql_exec *x, bool *pass)
{
	const struct sql_join_spec *s = &l->spec;
	struct ex_ctx ctx =
	    sql_ctx(x, l->node.scratch, s->flat, s->query->width);

	arena_reset(l->node.scratch);
	return ex_test(&ctx, s->cond, pass);
}

/* ---- trials ---- */

static bool
wants_one_match(const struct lateral *l)
{
	return l->spec.kind == SQL_FROM_SEMI || l->spec.kind == SQL_FROM_ANTI;
}

static struct err *
try_inner(struct lateral *l, struct sql_exec *trial)
{
	struct err *pending = NULL;
	bool found, pass = false;

	TRY(open_inner(l, trial));
	if (!l->tries_cond && !(l->rel && l->run))
		return NULL;
	while (!pass || !wants_one_match(l)) {
		struct err *e = next_inner(l, &found);

		if (e || !found)
			return e ? e : pending;
		if (l->tries_cond)
			TRY(sql_defer_pending(
			    trial, test_pair(l, trial, &pass), &pending));
	}
	return pending;
}

static struct err *
try_outer_row(void *arg, struct sql_exec *trial)
{
	struct lateral *l = arg;

	ASSERT(!l->open);
	TRY(sql_tick(trial));
	return close_inner(l, try_inner(l, trial));
}

/* ---- the node ---- */

static struct err *
next_match(struct lateral *l, bool *found)
{
	*found = false;
	for (bool pass = l->matched && wants_one_match(l); !pass;) {
		TRY(next_inner(l, found));
		pass = !*found || !l->spec.cond;
		if (!pass)
			TRY(test_pair(l, l->node.x, &pass));
	}
	return NULL;
}

static struct err *
lateral_next(struct sql_node *n, struct val **row)
{
	struct lateral *l = CONTAINER(n, struct lateral, node);
	const struct sql_join_spec *s = &l->spec;
	bool anti = s->kind == SQL_FROM_ANTI, found;

	TRY(sql_check_stack(n->x->arena, 0));
	for (*row = NULL; !*row;) {
		TRY(sql_tick(n->x));
		if (n->x->trial)
			TRY(sql_trial_spend(n->x));
		if (!l->open) {
			n->left->wanted = n->wanted > 0;
			TRY(sql_pull_side(s, &s->outer, n->left, &found));
			if (!found)
				break;
			TRY(open_inner(l, n->x));
		}
		TRY(next_match(l, &found));
		if (!found) {
			close_inner(l, NULL);
			sql_side_load(&s->inner, NULL, s->flat);
		}
		if (found ? !anti
			  : !l->matched && (anti || s->kind == SQL_FROM_LEFT))
			*row = s->flat;
		l->matched = true;
	}
	return NULL;
}

bool
sql_lateral_rescan(struct sql_node *n)
{
	return n->next == lateral_next;
}

static void
lateral_close(struct sql_node *n)
{
	close_inner(CONTAINER(n, struct lateral, node), NULL);
}

/* The results outlive the join, unless they depend on its conditions. */
static struct sql_memo *
memo_of(struct sql_exec *x, const struct sql_rel *r, const struct sql_query *q)
{
	struct sql_states *states;
	struct sql_memo *m;

	if (!r->lateral || q != r->query)
		return sql_memo_new(x);
	x = sql_home(x, r->lateral->needs);
	states = sql_states_of(x);
	if (!states->laterals)
		states->laterals = map_new(x->arena);
	m = map_get(states->laterals, MAP_KEY(&r->lateral));
	if (!m)
		map_put(states->laterals, MAP_KEY(&r->lateral),
		    m = sql_memo_new(x));
	return m;
}

/* Returns the traits of running r for an outer row. */
static unsigned
inner_traits(
    struct sql_exec *x, const struct sql_rel *r, const struct sql_conjs *filter)
{
	unsigned traits = sql_query_traits(x, r->query);

	for (uint32_t i = 0; r->lateral && i < r->lateral->n_captures; i++)
		traits |= sql_expr_traits(x, r->lateral->captures[i].expr);
	for (uint32_t i = 0; filter && i < filter->n; i++)
		traits |= sql_expr_traits(x, filter->items[i].e);
	return traits;
}

static void
memoize(
    struct lateral *l, const struct sql_rel *r, const struct sql_conjs *filter)
{
	struct sql_exec *x = l->node.x;
	struct sql_conjs conjs = {0};

	for (uint32_t i = 0; filter && i < filter->n; i++)
		sql_conjs_add(x, &conjs, filter->items[i]);
	l->rel = r;
	l->query =
	    conjs.n ? sql_push_down(x, l->spec.query, r, &conjs) : r->query;
	l->spec.cond =
	    sql_both(x->arena, sql_conjs_expr(x, &conjs), l->spec.cond);
	l->memo = memo_of(x, r, l->query);
	l->arena = arena_new(x->arena, "lateral row");
	l->vals = NEW_N(x->arena, struct val, l->spec.inner.n + 1);
}

struct err *
sql_lateral_node(struct sql_node *outer, const struct sql_join_spec *spec,
    struct sql_lateral_inner inner, const struct sql_rel *rel,
    const struct sql_conjs *filter, struct sql_node **out)
{
	struct sql_exec *x = outer->x;
	struct lateral *l =
	    sql_node_new(x, sizeof *l, "Nested Loop", lateral_next);

	ASSERT(spec->n_keys == 0 && !spec->keeps_inner);
	*out = &l->node;
	l->node.left = outer;
	l->node.close = lateral_close;
	l->spec = *spec;
	l->source = inner;
	if (rel && rel->kind == SQL_REL_QUERY && !rel->lock &&
	    (x->trial || (sql_may_run_ahead(x) &&
			     sql_suits_trial(inner_traits(x, rel, filter)))))
		memoize(l, rel, filter);
	sql_explain_join(&l->node, &l->spec);
	if (x->explain)
		return inner.open(inner.arg, x, &l->node.right);
	l->tries_cond = sql_suits_trial(sql_expr_traits(x, l->spec.cond));
	if (l->rel || (x->trial && (!rel || l->tries_cond)))
		l->node.left = sql_lookahead_node(
		    outer, &(struct sql_lookahead){.query = spec->query,
			       .row = spec->flat,
			       .side = &spec->outer,
			       .fn = try_outer_row,
			       .arg = l});
	return NULL;
}

static struct err *
open_planned(const void *arg, struct sql_exec *run, struct sql_node **out)
{
	const struct sql_plan_node *join = arg;
	const struct sql_join_spec *s = join->u.join;
	struct sql_plan_node *plan = join->right;

	if (!plan)
		TRY(sql_plan_inner(s, run, NULL, &plan));
	return sql_side_node(run, s, s->path->inner->rels, plan, out);
}

struct err *
sql_build_lateral(
    struct sql_exec *x, const struct sql_plan_node *plan, struct sql_node **out)
{
	const struct sql_join_spec *s = plan->u.join;
	const struct sql_path *inner = s->path->inner;
	struct sql_node *outer;

	TRY(sql_side_node(x, s, s->path->outer->rels, plan->left, &outer));
	return sql_lateral_node(outer, s,
	    (struct sql_lateral_inner){open_planned, plan}, inner->rel,
	    &inner->filter, out);
}
