/* Every call from a layer of storage/ to a later one. node.c fills in the
 * table; the functions that it names there have the contracts. */
#ifndef STORAGE_RUNTIME_HOOKS_H
#define STORAGE_RUNTIME_HOOKS_H

#include "cluster/msg.h"

struct cl_catalog;
struct kv;
struct st_entry;
struct st_gid;
struct st_group;
struct st_group_record;
struct st_handover;
struct st_link;
struct st_node;
struct st_request;

/* What a follower knows of the frame whose entries it is taking. */
struct st_adopted_frame {
	uint64_t catalog; /* the leader's version */
	uint32_t
	    checked; /* the adoption for which st_adopted_check succeeded */
};

enum st_adopted_verdict {
	ST_ADOPTED_TAKE,
	ST_ADOPTED_LATER,   /* the leader is to send the entry again */
	ST_ADOPTED_SNAPSHOT /* the table has arrived without this replica */
};

struct st_hooks {
	/* From runtime/. */
	void (*serve)(struct st_request *r);
	void (*stop)(struct st_node *n);

	/* From raft/, when a group is loaded, elected or deposed. */
	struct err *(*catalog_loaded)(
	    struct st_node *n, struct arena *a, struct st_group *g);
	void (*loaded)(struct st_group *g, struct str corrupt);
	bool (*inherit_locks)(struct st_group *g);
	void (*stepped_down)(struct st_group *g);
	/* At a follower, for each frame of entries. */
	struct st_adopted_frame (*prepare_frame)(struct st_group *g,
	    const struct cl_append_entry *entries, uint32_t n,
	    uint64_t catalog);
	enum st_adopted_verdict (*may_append)(struct st_group *g,
	    const struct st_adopted_frame *f, struct str entry);
	void (*want_snapshot)(struct st_group *g, uint64_t behind);
	void (*answered)(struct st_group *g);
	/* Before an apply. */
	uint64_t (*witness_may_apply)(struct st_group *g, uint64_t upto);
	uint64_t (*warm)(struct st_group *g, uint64_t upto);
	struct st_handover *(*plan_handover)(const struct st_group *g,
	    struct arena *a, const struct st_entry *e);
	/* In its engine job. */
	bool (*is_frozen)(struct kv *kv, struct arena *a,
	    const struct cl_catalog *c, struct st_gid gid, struct str key);
	bool (*start_handover)(struct kv *kv, struct arena *a,
	    const struct cl_catalog *c, const struct st_handover *h,
	    const struct st_group_record *at);
	/* After it. */
	void (*indexes_cleared)(
	    struct st_group *g, const uint32_t *indexes, uint32_t n);
	void (*applied)(
	    struct st_group *g, const struct st_entry *e, bool has_writes);
	void (*wake_backfills)(struct st_node *n);
	void (*handover_started)(
	    struct st_node *n, const struct st_handover *h);
	void (*catalog_applied)(
	    struct st_node *n, struct st_group *g, uint64_t upto);
	/* With the heartbeats. */
	void (*clocks_heard)(struct st_link *l, const struct cl_beaten *m);
	void (*sync_time)(struct st_node *n);
	void (*measure)(struct st_node *n);

	/* From txn/. */
	struct err *(*read_locked)(struct st_node *n, struct arena *a,
	    const struct cl_lock *m, uint64_t catalog, uint64_t deadline_us,
	    struct cl_rows *out);
	struct err *(*get_catalog)(struct st_node *n, struct arena *a,
	    const struct cl_catalog_get *m, bool member,
	    struct cl_catalog_page *out);

	/* From member/, with wake_backfills, for a new catalog. */
	bool (*retire_groups)(struct st_node *n);
};

#endif
