/* The read set as a precondition that one leader can validate by itself
 * (cluster/read_set.h). */
#include "base/mutate.h"
#include "cluster/read_set.h"
#include "cluster/shards.h"
#include "expr/key_prefix.h"
#include "expr/table.h"
#include "gateway/kv/snapshot.h"
#include "gateway/txn/reads_int.h"
#include "gateway/worker/router.h"

struct listing {
	struct arena *arena;
	const struct cl_catalog *catalog;
	struct gw_router router; /* of the present table */
	struct gw_reads_condition *out;
	struct buf set;
	uint32_t n;
};

static bool
begin_table(struct listing *l, uint32_t id)
{
	const struct cl_table *t = cl_catalog_table(l->catalog, id);

	return t && !t->open && !t->series.window_us &&
	       gw_router_init(&l->router, l->catalog, t) &&
	       l->router.placement->ranged;
}

/* Returns false if the read spans several groups. */
static bool
find_group(
    const struct listing *l, const struct cl_read_item *r, uint16_t *group)
{
	const struct gw_router *to = &l->router;
	struct cl_key_range rows;

	if (!to->shards) {
		*group = cl_slot_group(to->placement, r->slots.first);
		return cl_slot_group(to->placement, r->slots.last) == *group;
	}
	rows = ex_read_row_bounds(l->arena, l->catalog, to->table, r);
	*group = cl_shards_group(to->shards, rows.start);
	return cl_shards_cover(to->shards, *group, rows);
}

/* Returns false if the read is in another group than the earlier ones. */
static bool
add_read(struct listing *l, struct cl_read_item r)
{
	const struct cl_placement *p = l->router.placement;
	uint16_t group;

	if (!find_group(l, &r, &group))
		return false;
	if (!l->n++) {
		l->out->placement = p->id;
		l->out->slot = group;
	}
	r.table = l->router.table->id;
	r.version = l->router.table->version;
	cl_read_set_add(&l->set, &r);
	return l->n <= CL_READS_MAX && l->set.len <= CL_KEY_MAX &&
	       l->out->placement == p->id && l->out->slot == group;
}

/* r.start is the primary key. */
static bool
add_row(struct listing *l, struct cl_read_item r)
{
	(void)gw_router_slot(&l->router, r.start, &r.slots.first);
	r.slots.last = r.slots.first;
	return add_read(l, r);
}

static bool
add_rows(struct listing *l, const struct gw_reads *r)
{
	LIST_FOREACH(at, &r->rows)
	{
		const struct gw_read_row *x =
		    LIST_ENTRY(at, struct gw_read_row, link);

		if (!x->of_newest && !x->key_only &&
		    !(begin_table(l, x->table) &&
			add_row(l,
			    (struct cl_read_item){
				.kind = x->exact ? CL_READ_ROW : CL_READ_VALUES,
				.start = x->key,
				.columns = x->columns,
				.digest = x->digest})))
			return false;
	}
	return true;
}

static struct cl_span
slots_of(const struct listing *l, const struct gw_read_range *x)
{
	const struct gw_router *r = &l->router;
	struct cl_span s = {UINT16_MAX, 0};

	if (!x->n_places)
		return cl_group_span_at(r->placement, 0, 1);
	for (uint32_t i = 0; i < x->n_places; i++) {
		uint16_t slot = ex_table_key_slot(
		    r->table, r->placement, r->slots, x->places[i]);

		s.first = slot < s.first ? slot : s.first;
		s.last = slot > s.last ? slot : s.last;
	}
	return s;
}

/* The leader ignores the scan's filter. It cannot tell where a changed row was
 * in an index before, so the rows of an index scan are listed too. */
static bool
add_range(struct listing *l, const struct gw_read_range *x)
{
	struct cl_key_range all = gw_read_range_consumed(l->arena, x);

	if (x->failed || x->of_newest || !begin_table(l, x->table) ||
	    l->router.table->version != x->version ||
	    (x->index && (x->summarized || x->n > GW_RANGE_KEYS)))
		return false;
	for (uint32_t i = 0; i < x->n_among + !x->n_among; i++) {
		struct cl_key_range keys =
		    x->n_among ? cl_range_intersection(all, x->among[i]) : all;

		if (!add_read(l, (struct cl_read_item){.kind = CL_READ_RANGE,
				     .slots = slots_of(l, x),
				     .start = keys.start,
				     .end = keys.end,
				     .index = x->index}))
			return false;
	}
	for (uint32_t i = 0; x->index && i < x->n; i++)
		if (!mutate("index_rows_unlisted") &&
		    !add_row(l, (struct cl_read_item){
				    .kind = CL_READ_ROW, .start = x->keys[i]}))
			return false;
	return true;
}

static bool
add_ranges(struct listing *l, const struct gw_reads *r)
{
	LIST_FOREACH(at, &r->ranges)
	{
		const struct gw_read_range *x =
		    LIST_ENTRY(at, struct gw_read_range, link);

		if ((x->whole || x->n || x->failed) && !add_range(l, x))
			return false;
	}
	return true;
}

bool
gw_reads_as_condition(const struct gw_reads *r, const struct gw_stmt *s,
    struct arena *a, struct gw_reads_condition *out)
{
	struct listing l = {.arena = a,
	    .catalog = gw_catalog_now(s->worker->catalog),
	    .out = out};

	if (!r->snapshot || !gw_reads_have_keys(r, s))
		return false;
	buf_init(&l.set, a);
	if (!add_rows(&l, r) || !add_ranges(&l, r) || !l.n)
		return false;
	out->cond = (struct cl_cond){
	    CL_COND_UNCHANGED, buf_view(&l.set), r->snapshot->kept.stamp};
	return true;
}
