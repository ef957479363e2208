/* Gives the copy of a table, and the entries of its indexes, as many shards as
 * the originals, in the same groups. Otherwise one group would take all rows.
 * The lists are created together with the table, so no node knows it without
 * them. A large hashed table that becomes ordered gets a shard for each node.
 */
#include <stdlib.h>

#include "base/order.h"
#include "cluster/backup/layout.h"
#include "cluster/shard_walk.h"
#include "cluster/transfer.h"
#include "cluster/zones.h"
#include "expr/scalar/integer.h"
#include "gateway/analyze/sample_keys.h"
#include "gateway/commands/table/rewrite_int.h"
#include "gateway/kv/everyone.h"
#include "gateway/kv/source.h"

/* The first rows of each shard are a sample of the new keys. If the old and the
 * new order agree, it has the new key at which each shard begins. */
#define SAMPLE_ROWS 16u
/* Of all lists, which share one entry of the catalog's log. */
#define LISTS_BYTES (1u << 20)
#define ANSWER_US   2000000u

struct sample {
	struct gw_converter *converter;
	struct sql_source *source;
	struct arena *arena;
	struct str *keys;
	uint32_t n, cap;
};

static struct err *
sample_scan(struct sample *s, struct arena *a, struct sql_scan *scan)
{
	for (uint32_t i = 0; i < SAMPLE_ROWS; i++) {
		struct str key, value;
		struct sql_row row;
		bool more;

		TRY(s->source->ops->scan_next(scan, a, &row, &more));
		if (!more)
			break;
		if (gw_convert_row(s->converter, &row, &key, &value) ||
		    key.len > CL_SHARD_BOUND_MAX)
			continue;
		s->keys = arena_more(
		    s->arena, s->keys, s->n, &s->cap, sizeof *s->keys);
		s->keys[s->n++] = arena_str(s->arena, key);
	}
	return NULL;
}

static struct err *
sample_shard(struct sample *s, struct cl_key_range keys)
{
	struct sql_scan_req what = gw_converter_request(s->converter);
	struct arena *a = arena_new(s->arena, "sample");
	struct sql_scan *scan;
	struct err *e;

	what.start = keys.start;
	what.end = keys.end;
	what.limit = SAMPLE_ROWS;
	TRY(s->source->ops->scan_open(s->source, a, &what, &scan));
	e = sample_scan(s, a, scan);
	s->source->ops->scan_close(scan);
	if (!e)
		arena_free(a);
	return e;
}

/* An expression that only a gateway can evaluate may have effects. */
static struct err *
take_sample(
    struct gw_change *ch, struct gw_rewrite *r, const struct cl_shards *m)
{
	struct sample s = {
	    .source = gw_source_new(ch->own, ch->stmt), .arena = r->arena};
	struct sql_env env = *r->env;
	struct buf conversion;

	env.catalog = cl_ddl_outcome(ch->ddl);
	buf_init(&conversion, ch->own);
	TRY(gw_converter_new(r, ch->own, &env, NULL, &s.converter));
	for (uint32_t i = 0;
	     i < m->n && (i || gw_converter_encode(s.converter, &conversion));
	     i++) {
		gw_stmt_progress(ch->stmt);
		TRY(sample_shard(&s, cl_shard_keys(m, i)));
	}
	if (s.n)
		qsort(s.keys, s.n, sizeof *s.keys, order_str);
	r->sampled = true;
	r->sample = s.keys;
	r->n_sample = s.n;
	return NULL;
}

/* A cast is taken to keep the order, and all integers have one encoding. */
static bool
has_same_keys(const struct gw_rewrite *r, const struct cl_table *to)
{
	const struct cl_table *from = r->bound;

	for (uint32_t i = 0; i < from->n_pkey && i < to->n_pkey; i++) {
		const struct cl_column *old =
		    cl_table_column_id(from, from->pkey[i]);

		if (from->pkey[i] != to->pkey[i] ||
		    (gw_rewrite_value_of(r, old->id).requested &&
			!(ex_is_integer(old->type) &&
			    ex_is_integer(
				cl_table_column_id(to, old->id)->type))))
			return false;
	}
	return true;
}

/* With `sample`, the bounds are its quantiles. A shard that is travelling may
 * be in a carrier, so its counterpart starts in group 0. */
static void
add_list(struct gw_change *ch, const struct gw_rewrite *sample,
    const struct cl_shards *old, uint32_t id, size_t *bytes)
{
	struct cl_shard *list = NEW_N(ch->own, struct cl_shard, old->n);
	struct cl_object o = {.kind = CL_SHARDS,
	    .id = id,
	    .u.shards = {.placement = old->placement, .list = list}};

	for (uint32_t i = 0; i < old->n; i++) {
		const struct cl_shard *s = &old->list[i];
		uint16_t group = s->target == s->group ? s->group : 0;
		struct str start =
		    sample && i
			? sample
			      ->sample[(uint64_t)i * sample->n_sample / old->n]
			: s->start;

		if (!i || str_cmp(start, list[o.u.shards.n - 1].start) > 0)
			list[o.u.shards.n++] = (struct cl_shard){
			    start, group, group, group, s->kept};
	}
	*bytes += cl_shards_size(&o.u.shards);
	if (o.u.shards.n > 1 && *bytes <= LISTS_BYTES &&
	    cl_shards_size(&o.u.shards) <= CL_SHARD_MAP_MAX)
		cl_ddl_create(ch->ddl, &o);
}

/* ---- from hashed to ordered ---- */

bool
gw_rewrite_ask_all(struct gw_stmt *s, struct arena *a, struct gw_everyone *all,
    uint16_t kind, const void *msg, uint16_t reply)
{
	gw_everyone_ask(all, s->worker, a, kind, msg);
	while (gw_everyone_wait(all, all->begun_us + ANSWER_US))
		continue;
	gw_everyone_end(all);
	for (uint32_t i = 0; i < all->n; i++)
		if (!gw_everyone_reply(all, i, reply))
			return false;
	return all->n > 0;
}

/* Whether the balancer would spread the copy. While a node is down the answer
 * is no, because a new group on it could lack its quorum from the start. */
static bool
is_worth_spreading(
    struct gw_change *ch, uint32_t table, const struct cl_placement *p)
{
	const struct cl_task_page get_limits = {
	    .kind = CL_PAGE_LIMITS, .flags = CL_PAGE_URGENT};
	const struct cl_counts_get get_counts = {.table = table};
	const struct cl_task_paged *limits;
	uint64_t bytes = 0, spread_bytes;
	struct gw_everyone all;
	struct cur in;

	if (p->slots->n >= cl_placement_nodes(ch->catalog, p) ||
	    !gw_rewrite_ask_all(ch->stmt, ch->own, &all, CL_MSG_COUNTS_GET,
		&get_counts, CL_MSG_COUNTS))
		return false;
	for (uint32_t i = 0; i < all.n; i++) {
		const struct cl_counts *counts =
		    gw_everyone_reply(&all, i, CL_MSG_COUNTS);

		bytes += counts->n_tables ? counts->tables->bytes : 0;
	}
	if (!gw_rewrite_ask_all(ch->stmt, ch->own, &all, CL_MSG_TASK_PAGE,
		&get_limits, CL_MSG_TASK_PAGED))
		return false;
	limits = gw_everyone_reply(&all, 0, CL_MSG_TASK_PAGED);
	in = cur_of(limits->output);
	(void)cur_varint(&in); /* storage.shard_size */
	spread_bytes = cur_varint(&in);
	/* The rest lists the nodes that are down. */
	return cur_done(&in) && spread_bytes &&
	       bytes / p->slots->n > spread_bytes;
}

/* Without a sample the copy starts as one shard, so a failure is no error. */
static void
sample_hashed(struct gw_change *ch, struct gw_rewrite *r)
{
	struct arena *a = arena_new(ch->own, "sample");
	struct str *keys, *kept;
	uint32_t n;

	if (!gw_sample_keys(ch->stmt, a, r->bound, &keys, &n)) {
		r->sample = kept = NEW_N(r->arena, struct str, n + 1);
		for (uint32_t i = 0; i < n; i++)
			if (keys[i].len <= CL_SHARD_BOUND_MAX)
				kept[r->n_sample++] =
				    arena_str(r->arena, keys[i]);
		qsort(kept, r->n_sample, sizeof *kept, order_str);
	}
	arena_free(a);
	gw_stmt_progress(ch->stmt);
}

static void
spread_converted(
    struct gw_change *ch, struct gw_rewrite *r, const struct cl_table *to)
{
	const struct cl_object *stored =
	    cl_find(ch->catalog, CL_PLACEMENT, to->placement);
	struct cl_shards like = {.placement = to->placement};
	const uint16_t *homes;
	struct cl_shard *list;
	struct cl_object o;
	size_t bytes = 0;

	if (!stored || to->placement != r->bound->placement ||
	    !cl_transfer_may_begin(ch->catalog, &stored->u.placement) ||
	    stored->u.placement.superseded)
		return;
	o = *stored;
	if (!r->sampled && is_worth_spreading(ch, r->bound->id, &o.u.placement))
		sample_hashed(ch, r);
	r->sampled = true;
	if (!r->n_sample)
		return;
	if (cl_layout_home_for_each_node(ch->own, ch->catalog, &o.u.placement))
		cl_carriers_put(ch->own, ch->ddl, &o);
	cl_ddl_require(ch->ddl, CL_PLACEMENT, to->placement);
	homes = cl_layout_homes(
	    ch->own, &o.u.placement, (struct cl_down){NULL, 0}, &like.n);
	like.list = list = NEW_N(ch->own, struct cl_shard, like.n);
	/* Group 0 has the end of every table, as the balancer prefers. */
	for (uint32_t i = 0; i < like.n; i++)
		list[i].group = list[i].target = homes[like.n - 1 - i];
	add_list(ch, r, &like, to->id, &bytes);
}

void
gw_rewrite_index_shards(struct gw_change *ch, const struct cl_table *to,
    const struct gw_rewrite_index *x, size_t *bytes)
{
	const struct cl_shards *m = cl_shards_of(ch->catalog, x->old);

	if (!x->id || !to->ordered || m->n == 1 ||
	    m->placement != to->placement)
		return;
	cl_ddl_require(ch->ddl, CL_PLACEMENT, to->placement);
	add_list(ch, NULL, m, x->id, bytes);
}

struct err *
gw_rewrite_shards(
    struct gw_change *ch, struct gw_rewrite *r, const struct cl_table *to)
{
	const struct cl_shards *m = cl_shards_of(ch->catalog, r->bound->id);
	bool same = has_same_keys(r, to);
	size_t bytes = 0;

	if (to->ordered && !r->bound->ordered && same && !cl_id_is_temp(to->id))
		spread_converted(ch, r, to);
	if (!to->ordered || m->n == 1 || m->placement != to->placement)
		return NULL;
	if (!same && !r->sampled) {
		struct err *e = take_sample(ch, r, m);

		if (e)
			return err_copy(ch->arena, e);
	}
	cl_ddl_require(ch->ddl, CL_PLACEMENT, to->placement);
	if (same || r->n_sample)
		add_list(ch, same ? NULL : r, m, to->id, &bytes);
	for (uint32_t i = 0; i < r->n_indexes; i++)
		gw_rewrite_index_shards(ch, to, &r->indexes[i], &bytes);
	return NULL;
}
