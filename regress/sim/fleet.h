/* A simulated cluster: nodes with disks that outlive them, gateways, and a
 * supervisor that starts again what died. */
#ifndef REGRESS_SIM_FLEET_H
#define REGRESS_SIM_FLEET_H

#include "regress/sim/engine_mem.h"
#include "regress/sim/world_sim.h"

#define SIM_NODES_MAX    100
#define SIM_GATEWAYS_MAX 4

struct fleet;
struct gw_conf;
struct gw_worker;
struct invariants;
struct st_conf;
struct st_node;
struct st_observed;
struct st_observer;

struct fleet_conf {
	const char *prefix; /* of the hosts' names in a second fleet; or NULL */
	uint32_t nodes, gateways;
	uint32_t slots;
	uint32_t level;        /* feature level; 0 = the newest */
	uint32_t min_groups;   /* 0 = one */
	bool entry_tables;     /* all indexes get one after SETUP */
	bool ordered;          /* tables are, in tiny shards that keep moving */
	bool bootstrap;        /* all nodes have it on, and the same join */
	uint64_t split_bytes;  /* 0 = groups do not split for their size */
	uint64_t spread_bytes; /* 0 = nor to use all nodes */
	uint64_t merge_after_us; /* 0 = groups do not merge */
	uint32_t split_rate;     /* 0 = the default */
	uint64_t shard_bytes;    /* 0 = ordered shards do not split for size */
	bool shuffle_shards;     /* they split, merge and move at random */
	bool folds;              /* unique indexes of any size are folded */
	uint32_t replication;
	uint64_t leader_lease_us; /* 0 = none */
	uint64_t beat_us;
	uint64_t log_retention; /* bytes, for members that are behind */
	size_t page_bytes;      /* of one page of a scan, or of a resync */
	uint64_t tombstone_age_us;
	uint64_t history_retention_us;
	uint64_t history_grace_us; /* 0 = as usual */
	uint64_t sweep_interval_us;
	bool witness;        /* the first node is one, and joins the others */
	bool transactions;   /* there are some over several groups */
	bool two_rounds;     /* storage.parallel_commit is off */
	bool patient;        /* riders wait for carriers at any load */
	bool driven;         /* gateways always send the Prepares */
	bool damage;         /* nodes have a damaged_disk.h */
	bool no_forwarding;  /* a cut link stays cut: there are no detours */
	bool no_shortcuts;   /* the option shortcuts is off */
	bool cold_indexes;   /* most new entries go to the change buffer */
	bool shares_catalog; /* gateways have workers without sessions too */
	uint32_t row_locks_max; /* 0: the default */
	uint32_t staged;        /* bits: gateways that send them in stages */
	uint64_t txn_abort_after_us; /* 0 = as usual */
	uint64_t decision_age_us;    /* 0 = as usual */
	uint64_t scrub_us;           /* 0 = as usual */
	uint64_t torn_log_wait_us;   /* 0 = no crash tears a log */
	uint64_t resync_rate;        /* 0 = as usual */
	uint64_t move_rate;          /* 0 = as usual */
	uint64_t retry_window_us;    /* 0 = as usual */
	size_t insert_batch;         /* 0 = as usual */
};

/* Of one node's disk; times are virtual. */
struct fleet_disk {
	struct engine_mem_disk *disk;
	uint64_t full_until;  /* writes are refused */
	uint64_t low_until;   /* not writable, but accepted work is done */
	uint64_t stall_until; /* nothing completes */
	bool io_error;        /* the next flush fails */
	bool torn;            /* its log, at the next start */
	uint32_t slow;        /* times slower than usual */
	uint64_t flush_us;    /* added to every flush */
	uint64_t read_us;     /* added to every short read */
	uint32_t conflict_ppm;
	struct rng rng;
};

struct fleet_node {
	struct fleet *fleet;
	struct st_observer *observer;
	uint32_t index;
	const char *addr;
	struct sim_host *host;
	struct st_node *node; /* of the present process */
	bool ready;
	uint32_t failed_starts;
	bool wipe;          /* the next boot finds an empty disk */
	bool restores;      /* the next boot runs fleet.restore instead */
	uint32_t wiped;     /* so often; the first node is then no founder */
	const char *others; /* addresses of all other nodes */
	uint64_t down_us;   /* how long the next death lasts; 0 = random */
	struct fleet_disk disk;
	struct damaged_disk *damage; /* with conf.damage */
	char zone[2];                /* from its next start on; empty: none */
};

struct fleet_gateway {
	struct fleet *fleet;
	uint32_t index;
	const char *addr;
	struct sim_host *host;
	struct gw_worker *worker;
	struct gw_worker *siblings[2]; /* with conf.shares_catalog */
	struct gw_share *share;        /* likewise */
	uint64_t down_us;
};

struct fleet {
	struct sim *sim;
	struct fleet_conf conf;
	struct invariants *invariants; /* told of what groups do, if there */
	struct fleet_node nodes[SIM_NODES_MAX];
	struct fleet_gateway gateways[SIM_GATEWAYS_MAX];
	/* Is told of elections, in the middle of a turn; NULL = nobody. */
	void (*elected)(void *arg, uint32_t node, const struct st_observed *o);
	void *elected_arg;
	/* Is called at each start of a gateway, in its process; may be NULL. */
	void (*gateway_started)(void *arg, struct fleet_gateway *g);
	/* Is called when a gateway's process ends; may be NULL. */
	void (*gateway_ended)(void *arg, struct fleet_gateway *g);
	void *gateway_arg;
	const char *seeds; /* addresses of all nodes */
	struct rng rng;
	uint64_t asleep_until; /* nothing is booted before */
	uint64_t lost_txns;    /* committed, not flushed, and gone in a crash */
	uint64_t refused_starts;
	uint32_t disks_lost;
	bool rebuilds; /* the witness, and has yet to serve */
	bool upgraded; /* nodes start at the newest level, not at conf.level */
	/* Is called at each start of a node, in its process; may be NULL. */
	void (*node_started)(void *arg, struct fleet_node *n);
	void *node_arg;
	/* Fills a node's empty disk, in a fiber. A crash makes it start again.
	 */
	void (*restore)(void *arg, struct fleet_node *n, struct st_conf *c);
	void *restore_arg;
};

/* Lives in the simulation's arena. */
struct fleet *fleet_new(struct sim *s, const struct fleet_conf *conf);
/* Returns a name that differs between the fleets of one run. */
const char *fleet_name(const struct fleet *f, const char *name);
/* The key with which every process starts. */
struct str fleet_cluster_key(void);
/* Switches everything on: node 1 forms the cluster, the others join it. */
void fleet_boot(struct fleet *f);
/* The i-th machine outside the cluster. The caller gives it a disk and boots
 * it. It has no supervisor, and the invariants ignore it. */
struct fleet_node *fleet_spare_node(struct fleet *f, uint32_t i);
/* Kills it, or cuts its power; the supervisor starts it again after `down_us`
 * (0: some random short time). */
void fleet_crash_node(struct fleet_node *n, bool power, uint64_t down_us);
void fleet_crash_gateway(struct fleet_gateway *g, bool power, uint64_t down_us);
/* It dies and loses its disk: what comes back joins as a new member. */
void fleet_lose_disk(struct fleet_node *n, uint64_t down_us);
/* How many disks may be lost, over a run, so that every group keeps a majority
 * of its members. */
uint32_t fleet_disks_to_lose(const struct fleet *f);
/* The catalog's group has all the voters that it can get, by its leader: with
 * fewer the loss of one disk may be that of the catalog's majority. */
bool fleet_catalog_is_grown(const struct fleet *f);
/* Every process stands still until then, clients too; none is started. */
void fleet_sleep(struct fleet *f, uint64_t until_us);
/* All nodes but the witness are gone for good: a new cluster is made of it. */
void fleet_rebuild(struct fleet *f);
/* The clean way: it drains, ends and comes again. */
void fleet_restart_node(struct fleet_node *n);
/* Disks work, clocks are right, nobody is paused. */
void fleet_heal(struct fleet *f);
bool fleet_ready(const struct fleet *f);

#endif
