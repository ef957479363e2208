/* Serves the open requests of a fetch, by key ranges or by lists of values. */
#include "sql/exec/batch/batch_int.h"
#include "sql/plan/path.h"
#include "sql/rewrite/replace.h"

/* If conditions may still reject fetched rows, LIMIT n reads 4n + 8 of them. */
#define LOOSE_FACTOR 4u
#define LOOSE_ROWS   8u

struct filling {
	struct arena *arena;
	uint32_t width;
	const struct val *inputs;
};

static struct err *
fill_input(struct expr *e, void *arg, struct expr **out)
{
	const struct filling *f = arg;

	*out = e->node == EX_COLUMN && e->u.col >= f->width
		   ? ex_const(f->arena, f->inputs[e->u.col - f->width])
		   : NULL;
	return NULL;
}

struct expr *
sql_fetch_fill(struct sql_exec *run, const struct sql_batch_fetch *f,
    struct expr *template, const struct sql_request *r)
{
	struct filling filling = {run->arena, f->query.width, r->inputs};
	struct sql_rewrite how = {.before = fill_input, .arg = &filling};
	struct expr *e;

	e = sql_rewritten(run->arena, template, &how);
	return e->node == EX_CALL ? e : sql_fold_condition(run, e);
}

uint32_t
sql_fetch_limit(
    const struct sql_batch_fetch *f, const struct sql_requests *rs, bool exact)
{
	uint32_t most = 0;

	for (uint32_t i = 0; i < rs->n; i++) {
		if (!rs->items[i]->wanted)
			return 0;
		if (rs->items[i]->wanted > most)
			most = rs->items[i]->wanted;
	}
	return exact && f->tight ? most : LOOSE_FACTOR * most + LOOSE_ROWS;
}

struct err *
sql_fetch_path(struct sql_exec *run, const struct sql_batch_fetch *f,
    const struct sql_request *r, struct sql_path **out)
{
	const struct sql_query *q = &f->query;
	struct sql_planning p = {.x = run, .q = q};
	struct sql_part part = {.tree = q->from};

	if (q->where)
		sql_split_and(
		    run, q, sql_fold_condition(run, q->where), &part.conjs);
	for (uint32_t i = 0; r && i < f->templates.n; i++)
		sql_split_and(run, q,
		    sql_fetch_fill(run, f, f->templates.items[i], r),
		    &part.conjs);
	return sql_best_path(&p, &part, out);
}

struct sql_rel *
sql_fetch_table(const struct sql_batch_fetch *f)
{
	struct sql_rel *r = f->query.rels[0];

	return f->query.n_rels == 1 && r->kind == SQL_REL_TABLE ? r : NULL;
}

struct err *
sql_fetch_end(struct sql_exec *run, const struct sql_node *plan, struct err *e,
    bool *failed)
{
	struct sql_exec *top = sql_home(run, NULL);

	if (!e) {
		sql_close_nodes(run);
		sql_explain_keep(top, &sql_states_of(top)->shown_batches, plan);
	} else if (sql_is_local_error(e)) {
		*failed = true;
		e = NULL;
	}
	return sql_nested_close(run, e);
}

void
sql_request_add_row(struct arena *a, struct sql_request *r, struct val *row)
{
	r->rows = arena_more(a, r->rows, r->n, &r->cap, sizeof *r->rows);
	r->rows[r->n++] = row;
}

void
sql_keep_open(struct sql_requests *rs)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < rs->n; i++) {
		struct sql_request *r = rs->items[i];

		if (r->state != SQL_REQUEST_OPEN)
			continue;
		*r = (struct sql_request){
		    .inputs = r->inputs, .wanted = r->wanted};
		rs->items[n++] = r;
	}
	rs->n = n;
}

static struct err *
serve_some(struct sql_batch_fetch *f, struct sql_requests rs)
{
	bool lists_suffice = sql_lists_suffice(f, &rs);

	if (!f->no_ranges && (!lists_suffice || rs.items[0]->wanted))
		TRY(sql_fetch_by_ranges(f, &rs, lists_suffice));
	sql_keep_open(&rs);
	return sql_fetch_by_values(f, rs);
}

struct err *
sql_fetch_serve(struct sql_batch_fetch *f)
{
	struct sql_requests all = f->open;

	f->open = (struct sql_requests){0};
	if (f->nearest.distance)
		return sql_fetch_nearest(f, all);
	while (all.n && !f->owner->full) {
		uint32_t n = all.n < SQL_RANGES_MAX ? all.n : SQL_RANGES_MAX;

		TRY(serve_some(f, (struct sql_requests){all.items, n, n}));
		all.items += n;
		all.n -= n;
	}
	return NULL;
}
