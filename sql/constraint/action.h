/* A foreign key's action that is about to run. It is the `arg` of
 * sql_env.cascade_as, so that the session can audit it. */
#ifndef SQL_CONSTRAINT_ACTION_H
#define SQL_CONSTRAINT_ACTION_H

#include "cluster/catalog.h"

struct sql_foreign_action {
	const struct cl_foreign *key; /* as declared, not a partition's copy */
	bool on_update;
	struct err *(*run)(void *arg);
	void *arg;
};

#endif
