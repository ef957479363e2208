/* The rows of pg_settings: session parameters and options of the programs. */
#ifndef GATEWAY_SYSTEM_PG_CATALOG_PG_OPTIONS_H
#define GATEWAY_SYSTEM_PG_CATALOG_PG_OPTIONS_H

#include "gateway/session/context.h"
#include "gateway/settings/settings_info.h"

struct gw_settings_row {
	struct gw_setting_info info;
	const char *file; /* or NULL */
	int line;         /* or 0 */
	bool pending_restart;
};

/* Returns the rows that the session may see, by name. Only with `ask_nodes`
 * does pending_restart cover the nodes, and can the call wait. */
struct gw_settings_row *gw_settings_rows(
    struct gw_session *s, struct arena *a, bool ask_nodes, uint32_t *n);

#endif
