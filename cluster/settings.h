/* The options of the programs that ALTER SYSTEM can set. Their values are in
 * cl_cluster.settings, together with the defaults of session parameters. */
#ifndef CLUSTER_SETTINGS_H
#define CLUSTER_SETTINGS_H

#include "base/conf_online.h"

struct cl_catalog;
struct cl_options_state;

#define CL_SETTINGS_MAX (64u << 10) /* bytes of all stored settings */

/* For the tables of all programs. */
/* clang-format off */
#define CL_STORED_SETTINGS_ITEM                                                \
	{"stored_settings", CONF_BOOL, "on", 0, 0, NULL,                       \
	 "Off makes this process ignore all values of ALTER SYSTEM. Use it "   \
	 "to reset a value that makes the cluster unusable."}
/* clang-format on */

/* For conf_policy. No option here is a secret, a path or an address. */
extern const struct conf_rule cl_option_rules[];

/* Returns the item of cluster/node_options.h with this name, or NULL. */
const struct conf_item *cl_node_option(struct str name);

/* The stored settings as a list (cluster/options.h), valid as long as `c`. */
struct str cl_stored_settings(const struct cl_catalog *c);
/* The former values of retentions (cluster/retention.h). They follow the stored
 * settings, none of whose names begins with the mark. */
#define CL_FORMER_MARK ":"
struct str cl_former_settings(const struct cl_catalog *c);

/* Describes all options of this process in the form of a node's reply. */
void cl_options_describe(
    const struct conf *c, struct arena *a, struct cl_options_state *out);

#endif
