/* The arguments of an admin request: its query string or its JSON body. */
#ifndef GATEWAY_ADMIN_INPUT_H
#define GATEWAY_ADMIN_INPUT_H

#include "base/err.h"

/* The value of a statement's parameter, in PostgreSQL's text format. */
struct gw_admin_param {
	struct str text; /* p NULL: SQL's NULL */
	/* Of a JSON array, the array literal. It is used unless the parameter
	 * has the type json or jsonb. */
	struct str array;
};

/* A string that was not given has p NULL. The others are UTF-8 without zero
 * bytes, and are followed by one. */
struct gw_admin_input {
	struct str db, sql, consistency, format;
	struct str schema, table, address, alias, node;
	struct str role, code, verifier, redirect_uri;
	struct gw_admin_param *params;
	uint32_t n_params;
	int32_t pid; /* 0: not given */
	bool terminate, resume, internal;
};

/* `accepted` lists the names that the route takes, separated by commas. A name
 * that ends with '!' is required. An empty body stands for {}. */
struct err *gw_admin_read_body(struct arena *a, struct str body,
    const char *accepted, struct gw_admin_input *out);
struct err *gw_admin_read_query(struct arena *a, struct str query,
    const char *accepted, struct gw_admin_input *out);

#endif
