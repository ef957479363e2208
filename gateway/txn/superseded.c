#include "gateway/txn/superseded.h"

#include "expr/index.h"
#include "expr/lenient.h"
#include "expr/property.h"
#include "expr/pushdown/encodable.h"
#include "gateway/kv/source.h"
#include "gateway/kv/source_large.h"
#include "gateway/txn/reads_int.h"
#include "gateway/worker/worker.h"

#define SUPERSEDED_BATCH 256u

/* Lists the keys that may have a superseded version, a batch at a time. */
struct superseded_keys {
	struct gw_overlay_view view;
	uint32_t table;
	struct cl_key_range range;
	const struct gw_row_change *last;
	struct str *keys;
	size_t n;
};

/* Resets `a`. A batch may be empty; returns false after the last one. */
static bool
next_batch(struct superseded_keys *k, struct arena *a)
{
	arena_reset(a);
	k->keys = NEW_N(a, struct str, SUPERSEDED_BATCH);
	k->n = 0;
	for (uint32_t i = 0; i < SUPERSEDED_BATCH; i++) {
		const struct gw_row_change *c = gw_overlay_from(k->view,
		    k->table, k->last ? k->last->key : k->range.start,
		    k->last != NULL);

		if (!c ||
		    (k->range.end.len && str_cmp(c->key, k->range.end) >= 0))
			return i > 0;
		k->last = c;
		if (c->cond == GW_IF_STAMP || c->cond == GW_IF_PRESENT ||
		    (c->cond == GW_IF_ANY &&
			(!c->inserted || cl_table_has_key(c->table->t))))
			k->keys[k->n++] = c->key;
	}
	return true;
}

/* ---- filters ---- */

static struct expr *
conjunction(struct arena *a, struct expr **parts, uint32_t n)
{
	return n == 1 ? parts[0] : ex_op(a, EX_AND, EX_BOOL, parts, n);
}

/* Returns the filter with its fallible conjuncts made lenient, and these in
 * *strict; or NULL if it has none. A row that passes the former either passes
 * the latter or raises an error, so the scan's limit keeps its meaning. */
static const struct expr *
relax(struct gw_stmt *s, struct arena *a, const struct expr *filter,
    const struct expr **strict)
{
	uint32_t n = filter->node == EX_AND ? filter->n_args : 1, k = 0;
	struct expr **all = NEW_N(a, struct expr *, n);
	struct expr **fallible = NEW_N(a, struct expr *, n);

	for (uint32_t i = 0; i < n; i++) {
		all[i] = filter->node == EX_AND
			     ? filter->args[i]
			     : arena_dup(a, filter, sizeof *filter);
		if (ex_is_lenient(all[i]) || ex_tree_is(all[i], EX_INFALLIBLE))
			continue;
		fallible[k++] = all[i];
		all[i] = ex_lenient(a, all[i]);
		if (gw_has_level(s, CL_FEATURE_LENIENT_LIMITS))
			all[i]->typmod = EX_TYPMOD_LENIENT_ON_LIMITS;
	}
	if (!k)
		return NULL;
	*strict = conjunction(a, fallible, k);
	return conjunction(a, all, n);
}

/* Reads the superseded versions in the scan's range through its filter. */
static struct err *
try_filter(struct gw_overlay_source *os, struct arena *parent,
    struct gw_overlay_view view, const struct sql_scan_req *req)
{
	struct superseded_keys k = {.view = view, .table = req->table->id};
	const struct sql_get_req what = {.read = req->read};
	struct sql_source *cluster = gw_source_new(parent, os->src.stmt);
	struct arena *a = arena_new(parent, "superseded rows");

	if (!req->index)
		k.range = (struct cl_key_range){req->start, req->end};
	while (next_batch(&k, a))
		if (k.n)
			TRY(cluster->ops->get(cluster, a, &what, k.keys, k.n,
			    NEW_N(a, struct sql_row, k.n),
			    NEW_N(a, bool, k.n)));
	arena_free(a);
	return NULL;
}

struct err *
gw_superseded_shield(struct gw_overlay_source *os, struct arena *a,
    struct gw_overlay_view view, struct sql_scan_req *req,
    const struct expr **recheck)
{
	const struct expr *lenient, *strict;

	if (!req->filter || cl_id_is_temp(req->table->id) ||
	    !gw_has_level(os->src.stmt, CL_FEATURE_SCAN_OPTIONS) ||
	    !(lenient = relax(os->src.stmt, a, req->filter, &strict)) ||
	    !ex_is_encodable(lenient))
		return NULL;
	/* The rows that a program absorbs cannot be tested again. Reading the
	 * few superseded versions costs less than doing without the program. */
	if (req->program) {
		struct err *e = try_filter(os, a, view, req);

		if (!gw_reads_filter_failed(req, e))
			return e;
	}
	req->filter = lenient;
	req->program = NULL;
	req->unsent = 0;
	*recheck = strict;
	return NULL;
}

struct err *
gw_superseded_recheck(struct gw_stmt *s, struct arena *a,
    const struct expr *recheck, const struct val *row, uint32_t n)
{
	struct ex_env env = ex_env_default;
	const struct ex_ctx ctx = {
	    .arena = a, .env = &env, .row = row, .n_row = n};
	bool passes;

	env.breathe = gw_stmt_breathe_ev;
	env.arg = s;
	TRY(ex_test(&ctx, recheck, &passes));
	/* The row has counted towards the scan's limit, so it cannot be
	 * skipped. */
	return passes ? NULL
		      : ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			    "a condition exceeded a limit on a storage node");
}

/* ---- index builds ---- */

bool
gw_superseded_lacks_key(struct gw_stmt *s, struct arena *parent,
    struct gw_overlay_view view, const struct cl_index *index)
{
	const struct cl_table *t = cl_catalog_table(s->catalog, index->table);
	struct superseded_keys k = {.view = view, .table = index->table};
	struct arena *a = arena_new(parent, "superseded rows");
	struct ex_index *keys;

	if (!t || ex_index_open(parent, t, index, &keys))
		return false;
	while (next_batch(&k, a) && !gw_stmt_breathe(s, a)) {
		struct str *rows = NEW_N(a, struct str, k.n + 1);
		struct arena *one = arena_new(a, "row");

		if (k.n && gw_get_stored(s, a, t, false, k.keys, k.n, rows))
			return false;
		for (size_t i = 0; i < k.n; i++) {
			struct buf key;
			bool in;

			arena_reset(one);
			buf_init(&key, one);
			if (rows[i].len &&
			    !gw_large_for_index(
				s, one, t, index, k.keys[i], &rows[i]) &&
			    ex_index_row_key(
				one, keys, k.keys[i], rows[i], &key, &in))
				return true;
		}
		gw_stmt_progress(s);
	}
	return false;
}
