/* Stored records list their fields by position, and a session that drops a
 * field cannot rewrite the temporary tables of other sessions. So each session
 * remembers the fields that its tables store, and notices when one is gone. */
#ifndef GATEWAY_TXN_TEMP_FIELDS_H
#define GATEWAY_TXN_TEMP_FIELDS_H

#include "sql/access/need.h"

struct gw_temp;

struct gw_temp_fields {
	struct gw_temp_field *items;
	uint32_t n, cap;
};

struct gw_temp_fields *gw_temp_fields(struct gw_temp *t);
/* Forgets dropped columns, and notes the new columns of the tables in `temp`.
 * `all` also has the shared objects. The list grows in `a`. */
void gw_temp_fields_update(struct gw_temp_fields *f, struct arena *a,
    const struct cl_catalog *temp, const struct cl_catalog *all);
/* 55000 if a table in `needs` stores a field that `c` lacks. */
struct err *gw_temp_fields_check(const struct gw_temp_fields *f,
    struct arena *a, const struct cl_catalog *c, const struct sql_need *needs);

#endif
