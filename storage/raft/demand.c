#include "storage/raft/demand.h"

#include "storage/raft/key_samples.h"

/* A burst may have the requests of so many seconds, and so many more. */
#define BURST_SECONDS  10
#define BURST_REQUESTS 10

static void
note_ordered(struct st_group *g, struct str key, bool wide)
{
	struct cur table = cur_of(key);

	g->load.ordered++;
	st_key_samples_note(
	    g, cur_be32(&table), str_skip(key, CL_KEY_PREFIX), wide);
}

void
st_demand_note(struct st_group *g, struct str key)
{
	struct cl_span span;

	if (cl_key_is_ordered(key)) {
		note_ordered(g, key, false);
		return;
	}
	if (!cl_key_is_interleaved(key)) {
		g->load.wide++;
		return;
	}
	span = st_group_span(g);
	g->load.single++;
	g->load.halves[cl_key_slot_of(key) > (span.first + span.last) / 2]++;
}

void
st_demand_note_points(
    struct st_group *g, const struct cl_point *points, uint32_t n)
{
	if (n > 1 && cl_key_is_ordered(points->key))
		note_ordered(g, points->key, true);
	else
		st_demand_note(g, n > 1 ? STR_NONE : points->key);
}

void
st_demand_note_scan(struct st_group *g, const struct cl_scan *m, bool by_key)
{
	const struct cl_table *t =
	    cl_catalog_table(g->node->catalog.snap, m->table);
	struct str from = by_key ? m->start : STR_NONE;

	if (!t || !t->ordered) {
		g->load.wide++;
		return;
	}
	g->load.ordered++;
	if (m->n_shards && str_cmp(m->shards->start, from) > 0)
		from = m->shards->start;
	st_key_samples_note(g, m->table, from, !by_key || !m->start.len);
}

/* One of the keys, which varies, stands for the request. */
static bool
note_ordered_write(
    struct st_group *g, const struct cl_write *writes, uint32_t n, bool wide)
{
	struct str key = n ? writes[g->last % n].key : STR_NONE;

	if (!cl_key_is_ordered(key))
		return false;
	g->node->balancer.written = true;
	note_ordered(g, key, wide);
	return true;
}

void
st_demand_note_part(
    struct st_group *g, const struct cl_write *writes, uint32_t n)
{
	(void)note_ordered_write(g, writes, n, true);
}

void
st_demand_note_writes(
    struct st_group *g, const struct cl_write *writes, uint32_t n)
{
	uint32_t same = 1;

	if (!n || note_ordered_write(g, writes, n, n > 1))
		return;
	while (same < n && cl_key_slot_of(writes[same].key) ==
			       cl_key_slot_of(writes[0].key))
		same++;
	st_demand_note(g, same == n ? writes[0].key : STR_NONE);
}

/* The log also shows writes that g->load does not count, such as Prepares. */
static uint64_t
requests_of(const struct st_group *g)
{
	uint64_t counted = g->load.single + g->load.wide + g->load.ordered;
	uint64_t logged = g->last > g->idle.index ? g->last - g->idle.index : 0;

	return counted > logged ? counted : logged;
}

/* A leaky bucket. */
void
st_demand_review(struct st_group *g, double rate, uint64_t elapsed_us)
{
	double burst = rate * BURST_SECONDS + BURST_REQUESTS;
	uint64_t now = world_mono_us(g->node->world);
	struct st_idle *idle = &g->idle;

	if (g->state != ST_GROUP_LEADING) {
		idle->since_us = 0;
		return;
	}
	if (!idle->since_us) {
		*idle = (struct st_idle){.since_us = now, .index = g->last};
		return;
	}
	idle->excess +=
	    (double)requests_of(g) - rate * (double)elapsed_us / 1e6;
	idle->index = g->last;
	if (idle->excess < 0)
		idle->excess = 0;
	if (idle->excess > burst) {
		idle->excess = burst;
		idle->since_us = now;
	}
}

uint64_t
st_demand_idle_us(const struct st_group *g)
{
	return g->state == ST_GROUP_LEADING && g->idle.since_us
		   ? world_mono_us(g->node->world) - g->idle.since_us
		   : 0;
}
