/* A node in a rig, with tables and short ways to write and read them. All of it
 * is called in the rig's fiber. */
#ifndef STORAGE_T_NODE_RIG_H
#define STORAGE_T_NODE_RIG_H

#include "cluster/ddl.h"
#include "cluster/holders.h"
#include "expr/table.h"
#include "storage/read/read.h"
#include "storage/runtime/node_int.h"
#include "storage/t/rig.h"
#include "storage/txn/propose.h"

/* What a node has told of itself. */
struct nr_news {
	bool ready, stopped, failed;
	char why[256];
};
/* Events that are noted there. */
struct st_events nr_events(struct nr_news *told);

struct node_rig {
	struct rig r;
	struct st_conf conf;
	struct st_node *node;
	struct st_events events;
	struct nr_news told;
	uint32_t groups; /* of a ranged default placement; 0: it is plain */
	uint64_t sequence;
	uint8_t session[16];
	bool ordered; /* new tables are; nr_key takes them to be in group 0 */
};

/* Starts the rig, and a configuration that forms a cluster of `slots`. */
void nr_start(struct node_rig *nr, enum rig_kind kind, uint32_t slots);
void nr_stop(struct node_rig *nr);

/* Runs fn on the loop of such a rig, in memory, from its start to its stop. */
void nr_run(struct node_rig *nr, uint32_t slots, void (*fn)(struct rig *r));
struct node_rig *nr_of(struct rig *r);
/* Starts the node and waits until it serves (or failed). */
void nr_node(struct node_rig *nr);
/* Drains it and waits. */
void nr_node_stop(struct node_rig *nr);

/* A change of the catalog, which has to succeed. */
void nr_propose(struct node_rig *nr, struct cl_ddl *d);
/* Returns false if a node has changed one of the objects meanwhile. */
bool nr_try_propose(struct node_rig *nr, struct cl_ddl *d);
/* A table t<id> (id bigint PRIMARY KEY, v text, n bigint). */
const struct cl_table *nr_table(struct node_rig *nr, const char *name);
void nr_drop_table(struct node_rig *nr, uint32_t id);
/* The catalog says that it has gone to other groups. */
void nr_table_left(struct node_rig *nr, uint32_t id);
/* A new index of x->table, with a new version of it unless one is given; its
 * id. */
uint32_t nr_index(struct node_rig *nr, struct cl_index *x);
/* Waits until it is built; what it is then. */
enum cl_index_state nr_index_built(struct node_rig *nr, uint32_t id);
void nr_drop_index(struct node_rig *nr, uint32_t id);

/* Keys and rows of such a table. *slot is the key's group. */
struct str nr_key(
    struct node_rig *nr, const struct cl_table *t, int64_t id, uint16_t *slot);
struct str nr_row(struct node_rig *nr, const struct cl_table *t, int64_t id,
    const char *v, int64_t n);

/* An operation on one key with at most one condition; fresh operation id, first
 * send. The result is the outcome, with all of it in *out if given. */
struct nr_op {
	const struct cl_table *table;
	int64_t id;
	const char *v; /* NULL: delete, unless no_write */
	int64_t n;
	bool no_write;
	uint8_t cond; /* enum cl_cond_kind; 0 = none */
	uint64_t arg;
	uint64_t sequence; /* 0 = next */
	uint32_t send;     /* 0 = 1 */
	uint64_t answered;
	int64_t deadline_ms; /* from now; 0 = 10 s */
	uint32_t epoch;      /* 0 = 1 */
	bool touch;
};
uint8_t nr_do(
    struct node_rig *nr, const struct nr_op *op, struct cl_proposed *out);
#define NR_DO(nr, ...) nr_do((nr), &(struct nr_op){__VA_ARGS__}, NULL)

/* Announces the table's schema version to a group, and waits up to a second. */
struct cl_proposed nr_announce(struct node_rig *nr, const struct cl_table *t,
    uint16_t slot, enum cl_announcement after);

/* The value of column v, NULL when there is no row. */
const char *nr_get(struct node_rig *nr, const struct cl_table *t, int64_t id);
cl_stamp nr_stamp(struct node_rig *nr, const struct cl_table *t, int64_t id);
/* A scan over all slots; returns rows over all pages, ids in `ids` (room for
 * max). */
struct nr_scan {
	const struct cl_table *table;
	uint32_t index;         /* 0: by primary key */
	const uint16_t *ranges; /* of slots, by id; none: all groups */
	uint32_t n_ranges;
	bool after_splits; /* which have made all groups but the first */
	uint8_t flags, consistency;
	struct str filter, start, end;
	const struct cl_key_range *among;
	uint32_t n_among;
	uint64_t limit, skip;
	cl_stamp snapshot;
	uint32_t bytes;
	const uint32_t *columns;
	uint32_t n_columns;
	void (*between)(const struct nr_scan *s, uint32_t rows); /* two pages */
	/* Out. */
	int64_t *ids;
	uint32_t max;
	uint32_t pages;
	uint64_t count;
	uint8_t reason;
	char sqlstate[6];
	size_t value_bytes;
	uint64_t digest; /* of the versions of the rows, in any order */
	/* Of an ordered table; the owners are the numbers of groups. */
	struct cl_shard_ref *shards;
	uint32_t n_shards;
	struct str program;
};
uint32_t nr_scan(struct node_rig *nr, struct nr_scan *s);

/* Live rows and bytes by the counters. */
bool nr_counts(
    struct node_rig *nr, uint32_t table, uint64_t *rows, uint64_t *bytes);
/* Steps the system clock, and lets the node follow it at once. */
void nr_step_time(struct node_rig *nr, int64_t us);

#endif
