/* Gives the copy of a table, and the entries of its indexes, as many shards as
 * the originals, in the same groups. Otherwise one group would take all rows.
 * The lists are created together with the table, so no node knows it without
 * them. */
#include <stdlib.h>

#include "cluster/shard_walk.h"
#include "gateway/commands/table/rewrite_int.h"
#include "gateway/kv/source.h"

/* The first rows of each shard are a sample of the new keys. If the old and the
 * new order agree, it has the new key at which each shard begins. */
#define SAMPLE_ROWS 16u
/* Of all lists, which share one entry of the catalog's log. */
#define LISTS_BYTES (1u << 20)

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

static int
by_bytes(const void *left, const void *right)
{
	return str_cmp(*(const struct str *)left, *(const struct str *)right);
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
		qsort(s.keys, s.n, sizeof *s.keys, by_bytes);
	r->sampled = true;
	r->sample = s.keys;
	r->n_sample = s.n;
	return NULL;
}

static bool
is_integer(uint32_t type)
{
	return type == EX_INT2 || type == EX_INT4 || type == EX_INT8;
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
			!(is_integer(old->type) &&
			    is_integer(cl_table_column_id(to, old->id)->type))))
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

struct err *
gw_rewrite_shards(
    struct gw_change *ch, struct gw_rewrite *r, const struct cl_table *to)
{
	const struct cl_shards *m = cl_shards_of(ch->catalog, r->bound->id);
	bool same = has_same_keys(r, to);
	size_t bytes = 0;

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
	for (uint32_t i = 0; i < r->n_indexes; i++) {
		m = cl_shards_of(ch->catalog, r->indexes[i].old);
		if (m->n > 1 && m->placement == to->placement)
			add_list(ch, NULL, m, r->indexes[i].id, &bytes);
	}
	return NULL;
}
