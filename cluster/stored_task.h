/* The catalog's record of a task that another gateway can continue
 * (doc/internals/tasks.md). Format 1, with varints and counted strings:
 *
 *   format (1) cluster (16) id (8) started (8) kind term stalls database role
 *   relation txn detail sql state */
#ifndef CLUSTER_STORED_TASK_H
#define CLUSTER_STORED_TASK_H

#include "cluster/catalog.h"

/* Records have the numbers from 1 to this, which are used again. */
#define CL_STORED_TASKS_MAX 64u

struct cl_stored_task {
	uint32_t number; /* of the CL_TASK object */
	uint8_t cluster[16];
	uint64_t id, started; /* these and `kind`: as in struct cl_task_info */
	uint32_t kind;
	uint32_t term;   /* from 1; each takeover raises it */
	uint32_t stalls; /* takeovers since the last progress */
	uint32_t database, role, relation;
	uint32_t txn; /* its CL_PENDING record, which it protects; or 0 */
	struct str detail;
	struct str sql;   /* the statement that continues it, in `database` */
	struct str state; /* what else that statement needs */
};

struct cl_object cl_stored_task_object(
    struct arena *a, const struct cl_stored_task *t);
/* Returns false for NULL and for a malformed record. The strings are views. */
bool cl_stored_task_read(const struct cl_object *o, struct cl_stored_task *out);
/* Whether the record came with a restored or recovered catalog. Its work must
 * not continue, because its rows and files are another cluster's. */
bool cl_stored_task_is_foreign(
    const struct cl_catalog *c, const struct cl_stored_task *t);
/* Whether a task will continue this transaction, which must not be undone. */
bool cl_stored_task_protects(const struct cl_catalog *c, uint32_t txn);

#endif
