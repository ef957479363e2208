/* Every call from a layer of storage/ to a later one. node.c fills in the
 * table; the functions that it names there have the contracts. */
#ifndef STORAGE_RUNTIME_HOOKS_H
#define STORAGE_RUNTIME_HOOKS_H

#include "cluster/msg.h"

struct st_node;
struct st_request;

struct st_hooks {
	/* From runtime/. */
	void (*serve)(struct st_request *r);
	void (*stop)(struct st_node *n);

	/* From txn/: a lock request returns the rows that it has locked. */
	struct err *(*read_locked)(struct st_node *n, struct arena *a,
	    const struct cl_lock *m, uint64_t catalog, uint64_t deadline_us,
	    struct cl_rows *out);
};

#endif
