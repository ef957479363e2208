/* OFFSET in an ordered scan. A first scan reads only the keys of the rows to
 * omit, and the columns that the filter needs. The real scan starts behind it.
 */
#include "cluster/scan_hints.h"
#include "cluster/shard_walk.h"
#include "sql/exec/exec_int.h"
#include "sql/plan/methods.h"
#include "sql/rewrite/replace.h"

struct narrowing {
	struct arena *arena;
	const struct sql_scan_req *wide;
	uint32_t *ids;
	uint32_t n;
};

static struct err *
keep_column(struct expr *e, void *arg, struct expr **out)
{
	struct narrowing *c = arg;
	uint32_t at = 0;

	*out = NULL;
	if (e->node != EX_COLUMN)
		return NULL;
	c->ids[c->n] = c->wide->columns[e->u.col];
	while (c->ids[at] != c->ids[c->n])
		at++;
	c->n += at == c->n;
	*out = sql_column_for(c->arena, at, e);
	return NULL;
}

static struct sql_scan_req *
keys_request(
    struct sql_exec *x, const struct sql_scan_req *req, uint64_t offset)
{
	struct arena *a = x->arena;
	struct sql_scan_req *keys = arena_dup(a, req, sizeof *req);
	struct narrowing c = {
	    a, req, NEW_N(a, uint32_t, req->n_columns + 1), 0};
	struct sql_rewrite how = {.before = keep_column, .arg = &c};
	struct expr *filter = (struct expr *)(uintptr_t)req->filter;

	if (filter)
		filter = sql_rewritten(a, filter, &how);
	keys->filter = filter;
	keys->columns = c.ids;
	keys->n_columns = c.n;
	keys->limit = offset;
	if (req->index && !(x->env->disabled & SQL_METHOD_INDEXONLYSCAN))
		keys->hints |= CL_HINT_INDEX_ONLY;
	keys->few = false;
	keys->unsent = UINT64_MAX;
	return keys;
}

static struct err *
read_keys(struct sql_exec *x, struct sql_scan *scan, uint64_t *offset,
    struct str *last)
{
	struct arena *a = arena_new(x->arena, "omitted row");
	struct sql_row row;
	bool more;

	for (; *offset; --*offset) {
		arena_reset(a);
		TRY(sql_tick(x));
		TRY(x->src->ops->scan_next(scan, a, &row, &more));
		if (!more)
			break;
		*last = row.order;
	}
	return NULL;
}

/* Returns whether any key is left. */
static bool
start_after(struct arena *a, struct sql_scan_req *req, struct str last)
{
	struct cl_key_range *among =
	    NEW_N(a, struct cl_key_range, req->n_among + 1);
	uint32_t n = 0;

	ASSERT(last.len);
	if (req->reverse)
		req->end = last;
	else
		req->start = cl_key_after(a, last);
	for (uint32_t i = 0; i < req->n_among; i++) {
		among[n] = req->among[i];
		if (str_cmp(among[n].start, req->start) < 0)
			among[n].start = req->start;
		if (req->reverse &&
		    (!among[n].end.len || str_cmp(among[n].end, last) > 0))
			among[n].end = last;
		n += !cl_range_is_empty(among[n]);
	}
	if (req->n_among && !n)
		return false;
	req->among = among;
	req->n_among = n;
	return !cl_range_is_empty((struct cl_key_range){req->start, req->end});
}

struct err *
sql_pass_offset(
    struct sql_exec *x, struct sql_scan_req *req, uint64_t *offset, bool *left)
{
	struct str last = STR_NONE;
	struct sql_scan *scan;
	struct err *e;

	TRY(x->src->ops->scan_open(
	    x->src, x->arena, keys_request(x, req, *offset), &scan));
	e = read_keys(x, scan, offset, &last);
	*left = !e && !*offset &&
		start_after(x->arena, req, arena_str(x->arena, last));
	x->src->ops->scan_close(scan);
	return e;
}
