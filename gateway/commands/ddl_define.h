/* Catalog changes that create and alter views and types; see ddl.h. */
#ifndef GATEWAY_COMMANDS_DDL_DEFINE_H
#define GATEWAY_COMMANDS_DDL_DEFINE_H

#include "gateway/schema/ddl.h"

struct sql_env;

/* Creates the view, whose id is not looked at, or with `replace` gives one of
 * that name the new definition.  42P07 if the name is taken, 42P16 if the new
 * columns do not begin with the old ones. */
struct err *gw_ddl_create_view(struct gw_stmt *s, struct arena *a,
    const struct sql_env *env, const struct cl_view *view, bool replace);

/* Creates the type, whose id is not looked at.  42710 if the name is taken. */
struct err *gw_ddl_create_type(
    struct gw_stmt *s, struct arena *a, const struct cl_type *type);

/* Changes a type: `edit` is called with a copy of its newest definition, once
 * for each try, and allocates in `scratch`.  With `tables`, the tables that
 * have a column of the type get a new schema version, so that no write which
 * was checked against the old definition is applied afterwards. */
struct gw_type_change {
	uint32_t id;
	struct err *(*edit)(
	    struct arena *scratch, struct cl_type *t, void *arg);
	void *arg;
	bool tables;
	bool not_valid; /* their values will not be validated */
};
struct err *gw_ddl_alter_type(
    struct gw_stmt *s, struct arena *a, const struct gw_type_change *change);

/* Whether a column's values are of the domain, directly or by way of another.
 */
bool gw_column_has_domain(
    const struct cl_catalog *c, const struct cl_column *column, uint32_t id);

#endif
