/* The middle of a detour (cluster/detour.h): passes the frames of an accepted
 * connection to another node, and that node's frames back. Each side is read
 * only while the other keeps up, so a detour holds a bounded backlog. */
#ifndef STORAGE_RUNTIME_FORWARD_H
#define STORAGE_RUNTIME_FORWARD_H

#include "storage/runtime/node_int.h"

struct st_forward {
	struct world *world;
	struct net_conn *caller;
	void (*ended)(void *arg); /* the caller's connection is to be closed */
	void *arg;

	struct net_conn *target; /* NULL once closed */
	bool open;
	uint64_t until_us; /* by when it must be open */
	struct cond changed;
};

/* In a fiber, with the first four fields set. *unreachable: the error is that
 * the target did not accept the connection. */
struct err *st_forward_open(
    struct st_forward *f, struct arena *a, struct str addr, bool *unreachable);
/* The same for a target that calls back (callback.h). */
struct err *st_forward_take(
    struct st_forward *f, struct arena *a, struct st_node *n, struct str addr);
/* The events of the caller's connection. */
void st_forward_frame(struct st_forward *f, struct str frame);
void st_forward_drained(struct st_forward *f);
void st_forward_close(struct st_forward *f);

#endif
