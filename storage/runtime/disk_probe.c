#include "storage/runtime/disk_probe.h"

#define EVERY_US 1000000u

static void
write_job(struct kv *kv, void *arg)
{
	(void)arg;
	kv_put(kv, KV_META, STR("d"), STR(""));
}

/* The log's lane is served by the flush thread, so the time does not include
 * waiting for scans or applies. */
static void
probe_fiber(void *arg)
{
	struct st_disk_probe *p = arg;
	struct st_node *n = p->node;

	engine_run_durable(n->engine, ST_LANE_LOG, write_job, NULL);
	memmove(p->took_us + 1, p->took_us,
	    (ST_DISK_PROBES - 1) * sizeof *p->took_us);
	p->took_us[0] = world_watch_us(n->world) - p->begun_us;
	p->running = false;
	st_background_end(n);
}

void
st_disk_probe_tick(struct st_disk_probe *p)
{
	uint64_t now = world_watch_us(p->node->world);

	if (p->running || now < p->begun_us + EVERY_US)
		return;
	p->running = true;
	p->begun_us = now;
	st_background(p->node, "disk probe", probe_fiber, p);
}

uint64_t
st_disk_probe_latest_us(const struct st_disk_probe *p)
{
	uint64_t now = world_watch_us(p->node->world);

	return p->running && now > p->begun_us + p->took_us[0]
		   ? now - p->begun_us
		   : p->took_us[0];
}

/* The median, or the shorter of the last two if these were so slow that waiting
 * for a third would take too long. */
uint64_t
st_disk_probe_usual_us(const struct st_disk_probe *p)
{
	const uint64_t *t = p->took_us;
	uint64_t usual = t[0] < t[1] ? t[0] : t[1];

	if (usual < EVERY_US)
		usual = 0;
	for (unsigned i = 0; i < ST_DISK_PROBES; i++) {
		unsigned as_slow = 0;

		for (unsigned k = 0; k < ST_DISK_PROBES; k++)
			as_slow += t[k] >= t[i];
		if (as_slow * 2 > ST_DISK_PROBES && t[i] > usual)
			usual = t[i];
	}
	return usual;
}
