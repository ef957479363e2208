/* What the files of this folder share. */
#ifndef GATEWAY_ANALYZE_ANALYZE_INT_H
#define GATEWAY_ANALYZE_ANALYZE_INT_H

#include "cluster/shard_walk.h"
#include "gateway/analyze/analyze.h"
#include "gateway/worker/worker.h"

/* ---- store.c: the records at the nodes ---- */

struct gw_store_node {
	uint32_t member;
	const struct cl_analysis *heads; /* NULL: it has not answered */
	struct gw_call call;
};

/* What the nodes have reported about some tables. */
struct gw_store {
	struct gw_worker *worker;
	const struct cl_catalog *catalog; /* the stored one */
	const struct cl_table *const *tables;
	struct gw_store_node *nodes;
	uint32_t n_nodes;
	struct cl_analysis *newest; /* by table; `changes` is of all nodes */
	struct cl_owners owners;    /* of the first table */
	const uint32_t *shares;     /* cl_owners_by_group of those */
};

/* Returns NULL if no node answers. */
struct gw_store *gw_store_survey(struct gw_stmt *s, struct arena *a,
    const struct cl_table *const *tables, uint32_t n);
/* The rest is about the first table. */
const struct cl_placement *gw_store_placement(const struct gw_store *st);
/* Takes the worker's present catalog, and keeps it as long as `a`. */
void gw_store_refresh(struct gw_store *st, struct arena *a);
/* Returns the newest body, or an empty string. It updates st->newest. */
struct str gw_store_fetch(struct gw_store *st, struct arena *a);
/* Writes st->newest to the table's nodes that have an older version. Returns
 * whether any of them has stored it. */
bool gw_store_put(struct gw_store *st, struct arena *a, struct str body);
/* Returns false if another worker is analyzing the table, or just has. */
bool gw_store_claim(struct gw_store *st, struct arena *a, uint64_t for_us);

/* ---- probe.c ---- */

#define GW_SAMPLE_WAIT_US 5000000u /* of a plan, at most */

enum gw_shard_need {
	GW_NEED_REPLICA,
	GW_NEED_QUORUM /* and the last known leader does not hang */
};

/* Whether each shard of the table or its partitions answers promptly. */
bool gw_shards_respond(
    const struct gw_stmt *s, const struct cl_table *t, enum gw_shard_need need);
/* Returns the end of a wait that takes at most a quarter of the statement's
 * remaining time. */
uint64_t gw_plan_deadline(const struct gw_stmt *s, uint64_t wait_us);

/* ---- cache.c ---- */

/* Decoded statistics with a reference count. */
struct gw_held {
	struct arena *arena;
	uint32_t references;
	struct list pins;
	struct str body;
	const struct sql_statistics *statistics; /* NULL: unreadable */
};
struct gw_held *gw_held_new(struct str body);
void gw_held_release(struct gw_held *h); /* may be NULL */
/* Returns the statistics as they apply to t, and keeps them as long as `a`. */
const struct sql_statistics *gw_held_pin(struct gw_held *h, struct arena *a,
    const struct cl_catalog *c, const struct cl_table *t);

/* What a worker knows of a table. An entry may be reused during any wait,
 * unless it is busy. */
struct gw_cached {
	uint32_t table;
	struct gw_held *held; /* or NULL */
	uint64_t version;
	bool current; /* no letter has come since the last check began */
	bool busy;    /* statements wait for a check */
	uint64_t checked_us, counted_us, rest_until_us;
	uint64_t rows, written; /* the counts at the last check */
	struct list chain, use, queue;
};

#define GW_CACHE_CHAINS 1024u

struct gw_analyzer {
	struct gw_worker *worker;
	struct arena *arena;
	struct list chains[GW_CACHE_CHAINS];
	struct list by_use; /* least recently used first */
	uint32_t entries;
	size_t bytes;
	struct list queue; /* to be checked in the background */
	struct fiber *background;
	uint32_t checks, analyses; /* in progress */
	struct cond changed;       /* one of them has ended */
	struct cl_table_ref news[CL_OBJECTS_MAX];
	uint32_t n_news;
	uint64_t doubt_until_us; /* set when a node misses a probe */
};

void gw_cache_init(struct gw_analyzer *z);
/* Returns NULL if there is no entry and `add` is false. */
struct gw_cached *gw_cache_find(
    struct gw_analyzer *z, uint32_t table, bool add);
void gw_cache_put(
    struct gw_analyzer *z, const struct cl_analysis *head, struct str body);

/* ---- collect.c ---- */

enum gw_occasion {
	GW_BY_COMMAND,
	GW_IN_BACKGROUND,
	GW_FOR_PLAN /* a statement waits, so the sample is small */
};

/* Analyzes as gw_analyze does. With job->uncommitted it stores nothing at the
 * nodes. */
struct err *gw_collect(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, struct gw_analyze *job,
    enum gw_occasion occasion);
/* Stores an encoded `body` at the nodes as the table's statistics. */
struct err *gw_store_import(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, struct str body, uint64_t rows);
/* Sums `count` over the table or its leaf partitions. */
uint64_t gw_sum_leaves(const struct cl_catalog *c, const struct cl_table *t,
    uint64_t (*count)(const void *arg, const struct cl_table *leaf),
    const void *arg);
/* Estimates the committed rows of the table or its partitions. */
uint64_t gw_committed_rows(struct gw_stmt *s, const struct cl_table *t);

/* ---- automatic.c ---- */

struct gw_analyzer *gw_analyzer_of(struct gw_worker *w);
/* Makes a statement without a session, over the committed catalog. */
struct gw_stmt *gw_analyzer_stmt(struct gw_worker *w, struct arena *a);
bool gw_analyzes_automatically(const struct cl_table *t);
/* Whether a table of so many rows has changed enough since that analysis. */
bool gw_analysis_is_due(
    const struct cl_table *t, const struct cl_analysis *head, uint64_t rows);
/* As gw_statistics_for_plan, without the session's own rows. */
const struct sql_statistics *gw_shared_statistics(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t);

/* ---- own.c ---- */

void gw_own_put(struct gw_stmt *s, const struct cl_table *t,
    const struct gw_analyze *job, enum gw_occasion occasion, struct str body);
/* Discards the transaction's imports for a table that it has analyzed again. */
void gw_own_supersede(struct gw_stmt *s, const struct cl_table *t);

#endif
