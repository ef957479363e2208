/* Copies WiredTiger's statistics of its cache to the metrics, once a second.
 * The node's status reports them with those of the process, so the same timer
 * samples that. Reading the statistics waits for no disk. */
#include "base/metrics.h"
#include "base/resources.h"
#include "storage/engine/engine_wt_int.h"

#define SAMPLE_US 1000000u
/* What a node may read between two samples. */
#define READ_MARGIN (64 << 20)

static const struct {
	int key;
	enum metric metric;
} copied[] = {
    {WT_STAT_CONN_CACHE_BYTES_MAX, M_ENGINE_CACHE_SIZE},
    {WT_STAT_CONN_CACHE_BYTES_INUSE, M_ENGINE_CACHE_USED},
    {WT_STAT_CONN_CACHE_BYTES_DIRTY, M_ENGINE_CACHE_DIRTY},
    {WT_STAT_CONN_CACHE_PAGES_REQUESTED, M_ENGINE_CACHE_REQUESTS},
    {WT_STAT_CONN_CACHE_READ_APP_COUNT, M_ENGINE_CACHE_MISSES},
    {WT_STAT_CONN_CACHE_READ_APP_TIME, M_ENGINE_READ_TIME},
};

static void
copy_statistics(WT_SESSION *s)
{
	WT_CURSOR *c;

	if (s->open_cursor(s, "statistics:", NULL, NULL, &c) != 0)
		return;
	for (size_t i = 0; i < sizeof copied / sizeof *copied; i++) {
		const char *name, *text;
		int64_t value;

		c->set_key(c, copied[i].key);
		if (c->search(c) == 0 &&
		    c->get_value(c, &name, &text, &value) == 0)
			metric_set(copied[i].metric, value);
	}
	(void)c->close(c);
}

/* The statistics count a read when it ends. So a mean stays valid for as long
 * as the next such read may take. */
static void
time_page_reads(struct st_wt_page_reads *r, uint64_t now_us)
{
	uint64_t count = (uint64_t)metric_total(M_ENGINE_CACHE_MISSES);
	uint64_t total_us = (uint64_t)metric_total(M_ENGINE_READ_TIME);

	if (count > r->count && total_us >= r->total_us)
		*r->mean_us = (total_us - r->total_us) / (count - r->count);
	else if (now_us - r->at_us > 2 * *r->mean_us)
		*r->mean_us = 0;
	if (count != r->count)
		*r = (struct st_wt_page_reads){
		    count, total_us, now_us, r->mean_us};
}

static void
sample_ev(void *arg)
{
	struct st_wt *e = arg;

	copy_statistics(e->sampler);
	atomic_store(&e->cache_has_room,
	    metric_total(M_ENGINE_CACHE_USED) + READ_MARGIN <
		metric_total(M_ENGINE_CACHE_SIZE) / 2);
	if (e->page_reads.mean_us)
		time_page_reads(&e->page_reads, world_mono_us(e->world));
	resources_sample();
	timer_set(e->world, &e->sample_timer,
	    world_mono_us(e->world) + SAMPLE_US, sample_ev, e);
}

void
st_wt_sampling_start(struct st_wt *e)
{
	int r = e->conn->open_session(e->conn, NULL, NULL, &e->sampler);

	if (r != 0)
		st_wt_die(e, "open_session", r);
	sample_ev(e);
}

void
st_wt_sampling_stop(struct st_wt *e)
{
	timer_clear(e->world, &e->sample_timer);
	(void)e->sampler->close(e->sampler, NULL);
}
