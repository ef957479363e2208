#include "storage/runtime/disk_probe.h"

#include "storage/runtime/life_int.h"

/* The log's lane is served by the flush thread, so the time does not include
 * waiting for scans or applies. */
enum engine_result
st_disk_probe(
    struct st_node *n, void (*job)(struct kv *kv, void *arg), void *arg)
{
	struct st_disk_probe *p = &n->lives->probe;
	enum engine_result result;

	p->running = true;
	p->begun_us = world_watch_us(n->world);
	result = engine_run_durable(n->engine, ST_LANE_LOG, job, arg);
	memmove(p->took_us + 1, p->took_us,
	    (ST_DISK_PROBES - 1) * sizeof *p->took_us);
	p->took_us[0] = world_watch_us(n->world) - p->begun_us;
	p->running = false;
	return result;
}

uint64_t
st_disk_probe_latest_us(const struct st_node *n)
{
	const struct st_disk_probe *p = &n->lives->probe;
	uint64_t now = world_watch_us(n->world);

	return p->running && now > p->begun_us + p->took_us[0]
		   ? now - p->begun_us
		   : p->took_us[0];
}

/* The median, or the shorter of the last two if these were so slow that waiting
 * for a third would take too long. */
uint64_t
st_disk_probe_usual_us(const struct st_node *n)
{
	const uint64_t *t = n->lives->probe.took_us;
	uint64_t usual = t[0] < t[1] ? t[0] : t[1];

	if (usual < ST_DISK_PROBE_US)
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
