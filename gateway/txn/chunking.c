#include "gateway/txn/chunking.h"

#include "expr/large.h"
#include "gateway/kv/source_large.h"
#include "gateway/worker/worker.h"

#define BATCH_ROWS 128u

struct chunking {
	struct gw_stmt *stmt;
	struct gw_overlay *overlay;
	struct arena *batch, *row;
	size_t at; /* the rank of the next change */
	const struct gw_row_change *changes[BATCH_ROWS]; /* of one table */
	uint32_t n;
};

static bool
collect_ev(void *arg, const struct gw_row_change *c)
{
	struct chunking *x = arg;

	if (x->n == BATCH_ROWS || (x->n && x->changes[0]->table != c->table))
		return false;
	x->at++;
	if (c->large && !c->idle)
		x->changes[x->n++] = c;
	return true;
}

static uint64_t
new_id(void *arg)
{
	const struct chunking *x = arg;

	return world_random_u64(x->stmt->worker->world);
}

static struct err *
write_chunk(void *arg, struct str pk, struct str row)
{
	struct chunking *x = arg;

	TRY(gw_stmt_breathe(x->stmt, x->row));
	return gw_overlay_put(
	    x->overlay, &(struct gw_row_change){.table = x->changes[0]->table,
			    .key = pk,
			    .value = row,
			    .unfenced = true});
}

static bool
may_replace(const struct gw_row_change *c)
{
	return c->cond == GW_IF_ANY || c->cond == GW_IF_STAMP ||
	       c->cond == GW_IF_PRESENT;
}

/* If the stored row is not the one that the change asks for, the commit fails,
 * whatever chunks it has. */
static struct err *
pack(struct chunking *x, const struct gw_row_change *c, struct str old)
{
	struct ex_packing p = {.arena = x->row,
	    .table = c->table->t,
	    .row_max = x->stmt->worker->conf->row_size_max,
	    .pk = c->key,
	    .old = old,
	    .new_id = new_id,
	    .write = write_chunk,
	    .arg = x};
	struct gw_row_change stored = *c;
	struct cl_row_head h;

	if (cl_row_is_large(old) && c->cond != GW_IF_STAMP &&
	    cl_row_head(old, &h)) {
		stored.cond = GW_IF_STAMP;
		stored.stamp = h.stamp;
	}
	arena_reset(x->row);
	TRY(ex_large_pack(&p, c->value, &stored.value));
	TRY(gw_overlay_put_as(x->overlay, &stored));
	return gw_stmt_breathe(x->stmt, x->row);
}

static struct err *
pack_batch(struct chunking *x)
{
	struct str keys[BATCH_ROWS], old[BATCH_ROWS];
	enum cl_consistency consistency = x->stmt->consistency;
	struct err *e = NULL;
	uint32_t n = 0;

	for (uint32_t i = 0; i < x->n; i++)
		if (may_replace(x->changes[i]))
			keys[n++] = x->changes[i]->key;
	arena_reset(x->batch);
	x->stmt->consistency = CL_QUORUM;
	if (n)
		e = gw_get_stored(x->stmt, x->batch, x->changes[0]->table->t,
		    false, keys, n, old);
	x->stmt->consistency = consistency;
	n = 0;
	for (uint32_t i = 0; i < x->n && !e; i++)
		e = pack(x, x->changes[i],
		    may_replace(x->changes[i]) ? old[n++] : STR_NONE);
	return e;
}

struct err *
gw_chunking_run(struct gw_stmt *s, struct arena *a, struct gw_overlay_view *v)
{
	size_t size = gw_overlay_size(*v);
	struct gw_overlay *o = size ? gw_overlay_at(*v, 0)->table->owner : NULL;
	struct gw_overlay_mark before;
	struct chunking x;
	struct err *e = NULL;

	if (!o || !gw_overlay_has_large(o))
		return NULL;
	x = (struct chunking){
	    .stmt = s, .overlay = o, .batch = arena_new(a, "chunking")};
	x.row = arena_new(a, "large row");
	before = gw_overlay_mark(o);
	ASSERT(before.view.root == v->root);
	while (!e && x.at < size) {
		x.n = 0;
		gw_overlay_walk(*v, x.at, SIZE_MAX, collect_ev, &x);
		e = pack_batch(&x);
	}
	*v = gw_overlay_now(o);
	gw_overlay_cut(o, before);
	if (e)
		e = err_copy(a, e);
	arena_free(x.row);
	arena_free(x.batch);
	return e;
}

bool
gw_chunking_retries(struct gw_overlay_view v, const struct cl_proposed *answer)
{
	for (uint32_t i = 0; i < answer->n_rows; i++) {
		const struct gw_row_change *c;
		struct gw_row_change marked;
		uint32_t table;
		uint16_t slot;
		struct str pk;

		if (!cl_key_split(answer->rows[i].key, &table, &slot, &pk))
			return false;
		c = gw_overlay_find(v, table, pk);
		if (!c || c->cond != GW_IF_ANY)
			return false;
		marked = *c;
		marked.large = true;
		if (!c->large && gw_overlay_put_as(c->table->owner, &marked))
			return false;
	}
	return answer->n_rows > 0;
}
