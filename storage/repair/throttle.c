#include "storage/repair/throttle.h"

#include "storage/raft/config.h"

static bool
moves_here(const struct st_group *g)
{
	return st_config_comes(g, g->node->id.member);
}

static uint64_t
rate_of(const struct st_group *g)
{
	return moves_here(g) ? g->node->conf.move_rate
			     : g->node->conf.resync_rate;
}

uint32_t
st_throttle_page(const struct st_group *g)
{
	uint32_t page = g->node->conf.resync_page;

	return rate_of(g) < page ? (uint32_t)rate_of(g) : page;
}

void
st_throttle(const struct st_group *g, size_t bytes)
{
	struct st_node *n = g->node;
	uint64_t *free_us =
	    moves_here(g) ? &n->move_free_us : &n->resync_free_us;
	uint64_t now = world_mono_us(n->world);
	uint64_t until = *free_us > now ? *free_us : now;

	*free_us = until + (uint64_t)bytes * 1000000 / rate_of(g);
	st_rest_until(n, until);
}
