/* The options of gateways and nodes, as SQL sees them. */
#ifndef GATEWAY_SETTINGS_PROGRAM_OPTIONS_H
#define GATEWAY_SETTINGS_PROGRAM_OPTIONS_H

#include "base/conf_online.h"
#include "gateway/worker/stmt.h"
#include "gateway/worker/worker.h"

/* The name of an option for a name in SQL, which may be in any case or may be
 * PostgreSQL's name for it. */
const char *gw_option_name(struct arena *a, const char *name);
/* Whether the name starts with a section of the programs' options, so that it
 * cannot be an application's parameter. */
bool gw_option_is_reserved(const char *name);
/* Describes an option of this gateway, or else the stored value of an option of
 * the nodes. Returns false if there is neither. */
bool gw_option_state(const struct gw_worker *w, struct arena *a,
    const char *name, struct conf_state *out);

/* The list that gw_settings_rebase needs for a session of that database. */
struct gw_base_value *gw_base_values(
    const struct gw_worker *w, struct arena *a, uint32_t database, uint32_t *n);
/* An origin as the column pg_settings.source calls it. */
const char *gw_origin_name(enum conf_origin origin);

struct gw_node_options {
	struct str alias;
	const struct cl_options_state *state; /* NULL: it has not answered */
};
/* Asks all nodes that serve. With `confirm`, they first apply and save the
 * settings of this worker's catalog. Below level 10 the list is empty. */
struct gw_node_options *gw_node_options(
    struct gw_stmt *s, struct arena *a, bool confirm, uint32_t *n);
/* Returns NULL if the node has not answered, or has no such option. */
const struct cl_option_state *gw_node_option(
    const struct gw_node_options *node, struct str name);

#endif
