/* Gives search queries the statistics of their table (bind/match.h). */
#include "expr/inverted/statistics.h"
#include "expr/search/search.h"
#include "sql/access/need.h"
#include "sql/bind/match.h"
#include "sql/plan/plan.h"
#include "sql/rewrite/replace.h"

/* A query that differs from row to row would fill any cache. */
#define KEPT_BYTES_MAX (4u << 20)
/* The average length of a column, in words, if its statistics are hidden. */
#define ASSUMED_WORDS 50u

/* The queries of a statement, so that each has one set of statistics. */
struct sql_rankings {
	struct map *weighed; /* a compiled query to a struct str */
	size_t bytes;
};

/* Whether the view merely lists columns of one relation. */
static bool
shows_all_rows(struct arena *a, const struct cl_view *v)
{
	const struct sql_select *q;
	struct sql_stmt *stmts;
	size_t n;

	if (sql_view_has_option(v, STR("security_barrier")) ||
	    sql_parse(a, v->definition.text, &stmts, &n) || n != 1 ||
	    stmts[0].kind != SQL_STMT_CREATE_VIEW)
		return false;
	q = stmts[0].u.create_view->query;
	for (uint32_t i = 0; i < q->targets.n; i++)
		if (q->targets.items[i].expr->kind != SQL_E_COLUMN)
			return false;
	return q->n_from == 1 && q->from[0]->kind == SQL_FROM_TABLE &&
	       !q->from[0]->u.table.sample && !q->with && !q->where &&
	       !q->distinct && !q->distinct_on.n && !q->group.n && !q->having &&
	       !q->limit && !q->offset;
}

/* Whether the statement may keep rows of the table from its caller: by a policy
 * for any role that reads the table, or by a view. */
static bool
may_hide_rows(struct arena *a, const struct sql_env *env,
    const struct sql_need *needs, const struct cl_table *t)
{
	bool named = false;

	for (const struct sql_need *n = needs; n; n = n->next) {
		const struct cl_object *o =
		    n->system ? NULL : cl_find(env->catalog, n->kind, n->id);

		if (o && o->kind == CL_VIEW && !shows_all_rows(a, &o->u.view))
			return true;
		if (!o || o->kind != CL_TABLE || o->id != t->id)
			continue;
		if (sql_row_security_active(
			env->catalog, n->role ? n->role : env->role, t))
			return true;
		named = true;
	}
	return !named;
}

/* A score must depend on no row that the caller could not read by itself. */
static bool
hides_statistics(struct arena *a, const struct sql_exec *root,
    const struct sql_scan_req *what, const struct ex_search *s)
{
	uint32_t columns[EX_SEARCH_FIELDS_MAX];

	for (uint32_t i = 0; i < s->n_fields; i++)
		columns[i] =
		    what->inverted->columns[s->fields[i].column].column;
	return !sql_may_see(root->env, what->table->id, columns, s->n_fields) &&
	       may_hide_rows(a, root->env, root->plan->needs, what->table);
}

/* Gives all terms one weight, as a table of one row without them would. */
static void
assume_statistics(struct ex_search *s)
{
	s->rows = 1;
	for (uint32_t i = 0; i < s->n_fields; i++)
		s->fields[i].words = ASSUMED_WORDS;
}

static struct err *
fetch_statistics(struct sql_exec *x, const struct sql_exec *root,
    struct arena *a, struct ex_search *s)
{
	const struct cl_catalog *catalog = x->env->catalog;
	struct sql_scan_req what = {
	    .inverted = cl_catalog_index(catalog, s->index),
	    .in_snapshot = true};
	struct ex_term_query *terms =
	    NEW_N(a, struct ex_term_query, s->n_leaves + 1);
	struct sql_term_statistics stats = {.terms = terms};

	if (what.inverted)
		what.table = cl_catalog_table(catalog, what.inverted->table);
	if (!what.table || !x->src || !x->src->ops->term_statistics)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "score() is not supported for this table");
	if (hides_statistics(a, root, &what, s)) {
		assume_statistics(s);
		return NULL;
	}
	stats.from_rows =
	    x->env->may_use_index &&
	    !x->env->may_use_index(x->env->may_use_index_arg, what.inverted);
	for (uint32_t i = 0; i < s->n_leaves; i++)
		if (!s->leaves[i].prefix)
			terms[stats.n_terms++] =
			    (struct ex_term_query){.op = EX_TERM_IS,
				.column = s->fields[s->leaves[i].field].column,
				.term = s->leaves[i].term};
	/* Prefixes alone have constant scores. */
	if (!stats.n_terms)
		return NULL;
	TRY(x->src->ops->term_statistics(x->src, a, &what, &stats));
	s->rows = stats.rows;
	for (uint32_t i = 0; i < s->n_fields; i++)
		s->fields[i].words = stats.lengths[s->fields[i].column];
	for (uint32_t i = 0, k = 0; i < s->n_leaves; i++)
		if (!s->leaves[i].prefix)
			s->leaves[i].rows = stats.term_rows[k++];
	return NULL;
}

struct err *
sql_weigh_search(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	struct sql_exec *x = ctx->executor, *root = x;
	struct str query = args[0].u.s, *kept;
	struct ex_search *s;

	(void)n;
	if (!x)
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "score() is not supported here");
	while (root->parent)
		root = root->parent;
	if (!root->rankings) {
		root->rankings = NEW(root->arena, struct sql_rankings);
		root->rankings->weighed = map_new(root->arena);
	}
	kept = map_get(root->rankings->weighed, query);
	if (kept) {
		*out = val_str(EX_BYTEA, *kept);
		return NULL;
	}
	TRY(ex_search_decode(ctx->arena, query, &s));
	if (!x->explain)
		TRY(fetch_statistics(x, root, ctx->arena, s));
	ex_search_weigh(s);
	*out = val_str(EX_BYTEA, ex_search_encode(ctx->arena, s));
	if (x->explain || root->rankings->bytes > KEPT_BYTES_MAX)
		return NULL;
	kept = NEW(root->arena, struct str);
	*kept = arena_str(root->arena, out->u.s);
	map_put(root->rankings->weighed, query, kept);
	root->rankings->bytes += query.len + kept->len;
	return NULL;
}

static struct expr *
fold_weigh(struct expr *e, void *arg)
{
	struct sql_exec *x = arg;
	struct ex_ctx ctx = sql_ctx(x, x->arena, NULL, 0);
	struct val v;

	if (!sql_is_call_of(e, SQL_FN_SEARCH_WEIGH) ||
	    e->args[0]->node != EX_CONST || ex_eval(&ctx, e, &v))
		return e;
	return ex_const(x->arena, v);
}

struct expr *
sql_fold_searches(struct sql_exec *x, struct expr *e)
{
	struct sql_rewrite how = {.after = fold_weigh, .arg = x};

	return sql_rewritten(x->arena, e, &how);
}

struct err *
sql_check_searches(struct sql_exec *x)
{
	const struct sql_nested *nested = &x->plan->nested;
	struct ex_ctx ctx = sql_ctx(x, x->arena, NULL, 0);

	for (uint32_t i = 0; i < nested->n_searches; i++) {
		const struct expr *e = nested->searches[i];
		const struct expr *text = e->args[e->n_args - 1];
		struct val v;

		if (text->node != EX_CONST &&
		    (text->node != EX_PARAM ||
			text->u.param > x->plan->n_params))
			continue;
		TRY(ex_eval(&ctx, e, &v));
	}
	return NULL;
}

static bool
is_search(const struct expr *e, void *arg)
{
	(void)arg;
	return sql_is_call_of(e, EX_FN_SEARCH_MATCH);
}

bool
sql_has_search(const struct expr *e)
{
	return e && sql_expr_any(e, is_search, NULL);
}
