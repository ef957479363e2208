/* UPDATE pg_database (sql/rewrite/database_update.h). */
#ifndef GATEWAY_COMMANDS_DATABASE_UPDATE_H
#define GATEWAY_COMMANDS_DATABASE_UPDATE_H

#include "gateway/session/portal.h"

gw_command gw_util_update_databases;

#endif
