/* The options of CREATE and ALTER SUBSCRIPTION. */
#ifndef GATEWAY_COMMANDS_DEFINE_SUBSCRIPTION_OPTIONS_H
#define GATEWAY_COMMANDS_DEFINE_SUBSCRIPTION_OPTIONS_H

#include "gateway/commands/define/kinds.h"

/* The options that say what the statement is to do, and are not stored. */
struct gw_subscribing {
	bool connect, create_slot, copy_data, refresh;
};

/* Applies the statement's clauses to *s, in `a`. For CREATE, *s has defaults.
 */
struct err *gw_subscription_options(struct arena *a, const struct sql_define *d,
    struct cl_subscription *s, struct gw_subscribing *how);

#endif
