/* What the files of a resynchronization's receiver share. */
#ifndef STORAGE_REPAIR_RESYNC_INT_H
#define STORAGE_REPAIR_RESYNC_INT_H

#include "storage/repair/resync.h"
#include "storage/state/pass.h"

/* How long a group waits for something while others wait for their turn. */
#define PULL_TURN_US 10000u

enum going {
	GOING_DONE,
	GOING_ON,
	GOING_AGAIN /* nothing came of it now: later */
};

/* The replica's own next rows. They may serve several pages. */
struct pull_inventory {
	struct st_scratch *scratch; /* NULL: there is none */
	struct st_inventory *rows;
};

/* One step of one group. */
struct pull {
	struct st_node *node;
	struct st_group *group;
	struct arena *arena;
	uint32_t source;
	struct pull_inventory *inventory; /* lasts for the group's turn */
	bool empties;                     /* no rows will follow the state */
};

/* ---- resync.c ---- */

/* Sends RESYNC_GET or HISTORY_GET to the source. Returns its page once this
 * node's catalog is as new as the source's, or NULL. */
const void *st_pull_ask(
    struct pull *p, struct arena *a, enum cl_msg_kind kind, const void *m);
/* The same for a RESYNC_GET, in which it names the group and a page's size. */
const struct cl_resync_page *st_pull_get(
    struct pull *p, struct arena *a, struct cl_resync_get *m);
/* Waits for the engine jobs of groups that may have owned the group's rows. */
void st_pull_await_others(struct pull *p);
/* The newest catalog, with the dropped tables that are kept. Returns NULL if
 * the node cannot find out which those are. */
const struct cl_catalog *st_pull_view(struct pull *p);
/* Runs a writing job of the group. Unless `catalog` is NULL, it first sets that
 * to st_pull_view. Returns false if the job has not run. */
bool st_pull_write(struct pull *p, void (*job)(struct kv *kv, void *arg),
    void *arg, const struct cl_catalog **catalog);

/* ---- resync_rows.c ---- */

/* In a job: the group's stored progress, if any, and its applied index. */
bool st_pull_read_pass(
    struct kv *kv, struct arena *a, struct st_gid gid, struct st_pass *out);
uint64_t st_pull_read_applied(
    struct kv *kv, struct arena *a, struct st_gid gid);
/* Fetches and installs the next page of rows. */
enum going st_pull_page(
    struct pull *p, struct st_scratch *s, const struct st_pass *pass);
/* Waits briefly for the replica to apply that index. */
enum going st_pull_await(
    struct st_group *g, const struct st_pass *pass, uint64_t index);
/* Removes all the replica's rows, history and index entries. */
bool st_pull_clear(struct pull *p, struct st_emptied *out);
void st_pull_forget(struct pull_inventory *x);

/* ---- resync_history.c ---- */

/* Fetches the history once all pages of the pass are installed, and their
 * entries applied. Returns false if it has to be called again. */
bool st_pull_history(struct pull *p, const struct st_pass *pass);

#endif
