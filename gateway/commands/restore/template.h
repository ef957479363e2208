/* CREATE DATABASE with a template. */
#ifndef GATEWAY_COMMANDS_RESTORE_TEMPLATE_H
#define GATEWAY_COMMANDS_RESTORE_TEMPLATE_H

#include "gateway/session/portal.h"

/* Creates `db` as a copy of the database of that name; NULL means template1.
 * Its locale follows from the template and the options. */
struct err *gw_create_from_template(struct gw_portal *p, struct cl_database *db,
    const char *name, const struct sql_options *options);

#endif
