#include "gateway/worker/options.h"

#include <pthread.h>
#include <xxhash.h>

#include "base/sandbox.h"
#include "cluster/retention.h"
#include "gateway/auth/auth.h"

/* Uncommitted writes beyond this part of a session's memory go to files. */
#define SPILL_DIVISOR 8

void
gw_conf_read_online(const struct conf *c, struct gw_conf *out)
{
	out->session_memory = (size_t)conf_int(c, "session_memory_max");
	sandbox_limit_libraries(out->session_memory);
	out->spill.memory = out->session_memory / SPILL_DIVISOR;
	out->spill.disk = (size_t)conf_int(c, "temp_file_limit");
	out->insert_batch = (size_t)conf_int(c, "insert_batch");
	out->row_size_max = (size_t)conf_int(c, "row_size_max");
	out->statement_timeout_us =
	    (uint64_t)conf_int(c, "storage.statement_timeout_secs") * 1000000;
}

/* Running statements point into the old struct, so it stays as it is. */
uint64_t
gw_options_refresh(struct gw_worker *w)
{
	uint64_t generation = w->settings ? conf_generation(w->settings) : 0;

	if (generation != w->options_generation) {
		struct gw_conf *next =
		    arena_dup(w->world->arena, w->conf, sizeof *next);

		w->options_generation = generation;
		gw_conf_read_online(w->settings, next);
		w->conf = next;
		gw_auth_configure(w->auth, w->settings);
	}
	return generation + w->stored_changes;
}

void
gw_options_follow(struct gw_worker *w, const struct cl_catalog *c)
{
	struct str list = cl_stored_settings(c);
	uint64_t hash = list.len ? XXH3_64bits(list.p, list.len) : 0;

	w->stored_changes += hash != w->stored_hash;
	w->stored_hash = hash;
	if (w->settings)
		conf_store(w->settings, cl_catalog_version(c), list);
	(void)gw_options_refresh(w);
}

uint64_t
gw_option_or(const struct gw_worker *w, const char *name, uint64_t otherwise)
{
	return w->settings ? (uint64_t)conf_int(w->settings, name) : otherwise;
}

/* Only the workers of a real process have options, and they all have the same.
 */
static struct cl_retentions retentions;
static pthread_mutex_t retentions_lock = PTHREAD_MUTEX_INITIALIZER;

uint64_t
gw_retention_or(struct gw_worker *w, const char *name, uint64_t otherwise)
{
	uint64_t now_us, value;

	if (!w->settings)
		return otherwise;
	now_us = gw_peers_time_us(w->peers);
	pthread_mutex_lock(&retentions_lock);
	value = cl_retention(
	    &retentions, w->settings, gw_worker_catalog(w), name, now_us);
	pthread_mutex_unlock(&retentions_lock);
	return value;
}

void
gw_options_describe(
    struct gw_worker *w, struct arena *a, struct cl_options_state *out)
{
	uint64_t now_us = gw_peers_time_us(w->peers);
	struct cl_retentions *own = NEW(a, struct cl_retentions);
	const char *name;

	cl_options_describe(w->settings, a, out);
	pthread_mutex_lock(&retentions_lock);
	*own = retentions;
	pthread_mutex_unlock(&retentions_lock);
	for (size_t i = 0; (name = cl_retention_name(i)); i++)
		if (!cl_node_option(str_c(name)))
			cl_retention_describe(own, w->settings,
			    gw_worker_catalog(w), name, now_us, a, out);
}
