/* How a worker follows ALTER SYSTEM and the configuration file
 * (doc/internals/settings.md). */
#ifndef GATEWAY_WORKER_OPTIONS_H
#define GATEWAY_WORKER_OPTIONS_H

#include "gateway/worker/worker.h"

/* Reads the options that can change while the gateway runs. */
void gw_conf_read_online(const struct conf *c, struct gw_conf *out);
/* Takes the stored values of a catalog that the worker has just installed. */
void gw_options_follow(struct gw_worker *w, const struct cl_catalog *c);
/* Brings w->conf up to date. Returns a number that grows whenever an option or
 * a stored setting changes. Cheap. */
uint64_t gw_options_refresh(struct gw_worker *w);
/* A numeric option, or `otherwise` in a worker without options. */
uint64_t gw_option_or(
    const struct gw_worker *w, const char *name, uint64_t otherwise);
/* The same for deleting by a retention, whose former value may still be in
 * force (cluster/retention.h). */
uint64_t gw_retention_or(
    struct gw_worker *w, const char *name, uint64_t otherwise);
/* cl_options_describe for a worker that has options, with such former values.
 */
struct cl_options_state;
void gw_options_describe(
    struct gw_worker *w, struct arena *a, struct cl_options_state *out);

#endif
