/* Stored records list their fields by position, and a session that drops a
 * field cannot rewrite the temporary tables of other sessions. So each session
 * remembers the fields that its tables store, and rewrites its own rows when
 * one is gone. Until it has, it cannot use the table. */
#ifndef GATEWAY_TXN_TEMP_FIELDS_H
#define GATEWAY_TXN_TEMP_FIELDS_H

#include "sql/access/need.h"

struct gw_temp;
struct world;

struct gw_temp_fields {
	struct gw_temp_field *items;
	uint32_t n, cap;
};

struct gw_temp_fields *gw_temp_fields(struct gw_temp *t);
/* Appends the fields that the tables in `temp` store and the list lacks. `all`
 * also has the shared objects. The list grows in `a`. */
void gw_temp_fields_note(struct gw_temp_fields *f, struct arena *a,
    const struct cl_catalog *temp, const struct cl_catalog *all);
/* The same, after it has forgotten the dropped columns. */
void gw_temp_fields_update(struct gw_temp_fields *f, struct arena *a,
    const struct cl_catalog *temp, const struct cl_catalog *all);
/* Rewrites the rows with the fields that their types have in `all`. It leaves a
 * column that a key or an index reads. May yield. */
void gw_temp_fields_follow(struct gw_temp *t, struct arena *a, struct world *w,
    const struct cl_catalog *all);
/* Whether the type with this id in its OID is a stored row type, or the type of
 * a stored field. */
bool gw_temp_fields_have(const struct gw_temp_fields *f, uint32_t id);
/* 55000 if a table in `needs` stores a field that `c` lacks. */
struct err *gw_temp_fields_check(const struct gw_temp_fields *f,
    struct arena *a, const struct cl_catalog *c, const struct sql_need *needs);

#endif
