/* What LOCK TABLE does about the users that no node knows, so that a later
 * schema change of its transaction need not fail them. */
#ifndef GATEWAY_SCHEMA_LOCK_USERS_H
#define GATEWAY_SCHEMA_LOCK_USERS_H

#include "gateway/schema/users.h"

struct gw_lock_request {
	struct gw_stmt *stmt;
	struct arena *arena;
	const struct cl_object *const *relations; /* tables and views */
	uint32_t n;
	enum cl_table_mode mode;
	/* Locks them all at the nodes. It may be called twice. */
	struct err *(*lock)(const struct gw_lock_request *r);
	void *arg;
	bool nowait;
	bool for_11; /* the program is of release 0.5.0 */
};

/* Takes the locks. Fails with 55P03, 40P01, 57014 or 57P03. */
struct err *gw_lock_among_users(const struct gw_lock_request *r);

#endif
