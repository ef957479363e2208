/* UPDATE of pg_database and pg_index (sql/rewrite/catalog_update.h). */
#ifndef GATEWAY_COMMANDS_CATALOG_UPDATE_H
#define GATEWAY_COMMANDS_CATALOG_UPDATE_H

#include "gateway/session/portal.h"

gw_command gw_util_update_catalog;

#endif
