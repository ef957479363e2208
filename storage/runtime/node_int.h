/* What the files of storage/ share about a node.  Owner of everything here is
 * the node's loop; engine jobs see only what is handed to them. */
#ifndef STORAGE_RUNTIME_NODE_INT_H
#define STORAGE_RUNTIME_NODE_INT_H

#include "base/engine.h"
#include "base/fiber.h"
#include "base/map.h"
#include "base/net.h"
#include "cluster/catalog.h"
#include "cluster/msg.h"
#include "cluster/timekeeper.h"
#include "storage/node.h"
#include "storage/rows/changed.h"
#include "storage/runtime/audience.h"
#include "storage/runtime/hooks.h"
#include "storage/state/ids.h"
#include "storage/state/locks.h"
#include "storage/state/timeline.h"

#define ST_NODE_MAGIC 0x53544e44u
#define ST_LIFE       CL_LIFE

/* Lanes of the engine (base/engine.h). A group's is its placement and slot,
 * above zero. */
#define ST_LANE_LOG   UINT64_MAX
#define ST_LANE_META  (UINT64_MAX - 1)
#define ST_LANE_SCRUB (UINT64_MAX - 2)

enum st_node_state {
	ST_NODE_STARTING, /* identity, forming or joining, first catalog */
	ST_NODE_SERVING,
	ST_NODE_DRAINING, /* no new requests */
	ST_NODE_STOPPED,
	ST_NODE_FAILED /* could not start */
};

struct st_identity {
	bool known;
	uint8_t cluster[16];
	uint32_t member;
	uint32_t incarnation; /* raised at each start, before anything else */
	bool founder;         /* holds the catalog group from the beginning */
	bool rebuilds;        /* a cluster of its own: rebuild.h */
};

struct st_clock {
	struct cl_clock c;
	struct cond want; /* a bound is needed, or soon */
	struct cond flushed;
	bool wrong;             /* as last looked: this node leads nothing */
	uint64_t warn_after_us; /* of others' stamps */
	struct cl_timekeeper time;
	uint64_t wanted_us;    /* when the node first waited for its time */
	bool ignored, slewing; /* as last logged */
	int64_t stored_us;     /* the cluster time on disk at the start, or 0 */
	uint64_t store_due_us; /* of the steps */
	uint64_t fastest_lead_us; /* of any plausible clock, over this node's */
	/* No peer's reading contradicts this clock while it keeps this offset
	 * from the monotonic one. */
	bool undisputed;
	int64_t undisputed_offset_us;
};

/* The append pipeline, one for all groups: see log.h. */
struct st_log {
	struct list queue;     /* items: to be written */
	bool busy;             /* a batch is being appended and flushed */
	bool due;              /* the queue is to be written at once */
	struct list applied;   /* groups applied since the last flush */
	struct list trims;     /* groups with entries to drop */
	struct cond more;      /* queue or trims */
	uint64_t bytes;        /* of entries that are kept, about */
	uint64_t cached_bytes; /* of applied entries in memory: pace.h */
	/* Bytes of rows taken from other nodes (room.c): */
	uint64_t window_us, window_bytes; /* since then */
	uint64_t excess_bytes;            /* beyond the free space */
};

struct st_catalog_state {
	struct cl_catalog *snap; /* never NULL once started */
	uint64_t slots_version;  /* highest of a placement; it may fall */
	uint64_t members_version;
	struct st_paged_catalog *paged; /* snapshots that are being fetched */
	struct cond changed;
	uint64_t burst_until_us; /* see st_catalog_in_burst */
	uint32_t n_waiting;      /* fibers in st_catalog_wait */
	bool decoding;           /* a fiber is in st_catalog_adopt */
	struct cond wanted;      /* such a fiber has begun to wait */
	/* Of those who may know the catalog, by their order. */
	uint32_t asked_first;
	struct str addrs; /* of the catalog's members, by comma: kept */
	bool followed;    /* what was the newest after the start is known */
	bool holds;       /* a copy of the catalog group is here */
};

/* Filling in indexes: fill.h. */
struct st_fill {
	struct cond done; /* a slot was filled in, or failed */
	struct map *seen; /* by index */
	struct st_written
	    *written; /* rows/written.h; NULL until it is needed */
	/* Of the catalog and its slots, at the last survey. */
	uint64_t surveyed_version, slots_version;
	/* Of the catalog and the groups led here, at the last st_fill_sweep. */
	uint64_t announced_version, announced_leads;
};

/* Up to when a witness has everything: mirrored.c. */
struct st_mirrored {
	cl_stamp upto;
	cl_stamp next;    /* once all groups have applied up to their marks */
	uint32_t slots;   /* of how many these were made */
	bool whole;       /* what groups have applied fits together */
	bool holds;       /* entries wait for those of other groups */
	uint64_t doubts;  /* reasons to take it for not whole, so far */
	uint64_t seen;    /* the last one before the marks */
	uint32_t writing; /* doubts on their way to disk */
	bool has_catalog;
	uint32_t continued; /* placements that went on with tables */
	uint64_t indexed;   /* when an index was complete, last */
};

struct st_group;

struct st_node {
	uint32_t magic;
	enum st_node_state state;
	struct world *world;
	struct arena *arena;
	struct st_conf conf;
	struct st_events events;
	const struct st_hooks *hooks;
	struct engine *engine;
	bool closed; /* a stop has closed the engine */
	struct st_identity id;
	struct str predecessor; /* the cluster that this one replaces, if any */
	bool waits;             /* for an invitation: nothing else is served */
	struct st_invitation *invitation; /* under way */
	bool introduced; /* the identity of this very process is on disk */
	uint8_t life[ST_LIFE];  /* of this process */
	struct st_lives *lives; /* life_int.h */
	const char *outdated; /* why it may not be a member any more, or NULL */
	struct st_clock clock;
	struct st_log log;
	struct map *groups; /* by placement and slot */
	struct st_rowlocks *rowlocks;
	struct st_lock_observer lock_observer; /* of all its lock tables */
	bool offers_locks; /* it is stopping, but members may still connect */
	struct st_analyses *analyses;   /* runtime/analyses.h */
	struct st_row_heads *row_heads; /* change_row.c; NULL before its use */
	struct st_sequences *sequences; /* draw.c; NULL before its use */
	uint32_t n_leading;
	uint64_t lock_memory; /* of prepared parts */
	struct list links;    /* to the other members: liveness.h */
	struct map *links_by_member;
	uint64_t vote_after_us; /* restarted: neither votes nor campaigns
				 * before (CONSENSUS 4) */
	struct st_catalog_state catalog;
	struct st_fill fill;
	struct st_residents *residents; /* task/resident.h */
	struct map *open_pieces;        /* task/restore.c; NULL at first */

	struct list listeners;
	struct list conns;
	uint32_t n_conns, n_uncounted_conns;
	size_t n_requests;      /* fibers that serve one */
	size_t n_fibers;        /* background ones */
	struct cond idle;       /* one of the two fell to 0 */
	struct cond wakeup;     /* the state changed, or a sweep is wanted */
	uint32_t n_successions; /* fibers that replace lost leaders (elect.c) */
	struct list peers;
	struct cl_router *router;     /* peer.c; NULL before the first call */
	struct map *callbacks;        /* callback.c; may be NULL */
	struct st_sickness *sickness; /* raft/sickness.h; may be NULL */
	bool withdrawn;               /* as CL_SICK_WITHDRAWN */
	bool overloaded;              /* as CL_FLAG_BUSY */
	bool
	    spared; /* no group needs this node's disk space to accept writes */
	struct st_delay *delay; /* raft/delay.h; may be NULL */
	struct list resyncs;    /* groups that wait for one: resync.c */
	uint32_t n_resyncs;     /* workers */
	uint32_t n_incomplete;
	uint32_t n_moves;        /* groups whose members are being changed */
	struct cond moved;       /* one of them ended */
	bool hands_over;         /* groups to others, one by one: move.c */
	uint64_t resync_free_us; /* when the next page may be fetched */
	uint64_t move_free_us;   /* the same of slots that move here */
	struct list sources;     /* source.c */
	bool witness;            /* by the catalog: witness.h */
	struct list held;        /* groups there that wait for others */
	struct st_mirrored mirrored;
	struct st_relay *relay;         /* NULL until a gateway uses it */
	struct st_torn *torn;           /* raft/torn.h; usually NULL */
	struct st_successor *successor; /* member/successor.c */
	struct list scratches;
	/* After slow expressions, the loop evaluates none until these times, so
	 * that many such requests together cannot hold up Raft. */
	uint64_t no_scans_until_us, no_changes_until_us;
	/* When it last read by key, applied a small write or read a few rows.
	 * Long scans give way to such work (read/scan_run.c). */
	uint64_t short_work_us;
	uint32_t running_pages;               /* of scans */
	struct st_entry_merges *entry_merges; /* index/entry_runs.c; or NULL */
	struct st_history *history;           /* rows/history.h */
	struct st_holds *holds;     /* runtime/holds.h; NULL before the first */
	struct st_dropped *dropped; /* tables that are kept; may be NULL */
	cl_stamp newest_write;      /* at or above all writes in its logs */
	cl_stamp served; /* the highest snapshot above a group's last stamp */
	struct st_changed *changed;           /* rows/changed.h */
	struct st_changed_reader swept;       /* the sweeper's position in it */
	struct st_pruner *pruner;             /* prune.c */
	struct st_scan_lists *scan_lists;     /* NULL until a scan keeps one */
	struct st_part_entries *part_entries; /* scan_unapplied.c; or NULL */
	uint64_t suspects, suspects_until_us; /* runtime/suspects.h */
	uint64_t next_request;
	struct st_purger *purger; /* placement/purge.c; NULL at first */
	struct err *failure;
	struct st_derive_cache *precomputed; /* rows/derive_cache.h */
	struct st_index_health
	    *index_health; /* index/index_health.h; or NULL */
	struct {
		struct st_id_set noted; /* for the next one */
		uint64_t published;     /* their number so far */
		uint64_t version;       /* of the catalog at the last sweep */
		size_t next;            /* the index whose turn it is */
	} index_checks;
	size_t folding_next;                /* the same for index/folding.c */
	struct st_key_samples *key_samples; /* serving/key_samples.h; or NULL */
	/* Since the balancer's last survey (placement/shard_driver.h): */
	struct {
		bool wanted;  /* a node has asked for another */
		bool written; /* this node has led a write of an ordered row */
		uint64_t surveyed_entries; /* that its groups had applied */
	} balancer;
	uint64_t rebucketed_version; /* of the catalog (rebucket.h) */
	bool rebucketing;
	/* raft/read_bound.h: until when it asks for bounds, and the highest one
	 * that it has granted. */
	uint64_t read_bound_until_us;
	cl_stamp read_bound_given;
	bool bound_has_steps; /* clock.c has flushed a bound with the steps */
	bool reclaiming;      /* in the background (repair/reclaim.c) */
	struct list outboxes; /* txn/notify.c */
	/* Of newest_write; empty until the logs have been read. */
	struct st_timeline writes;
	struct st_audience audience;
	struct st_yield *yield; /* runtime/yield.h; NULL before any long work */
	struct st_rc_team *recovery; /* recover/team.h; NULL in a real node */
	struct st_exchanges *exchanges; /* exchange/store.h; NULL at first */
	/* member/bootstrap.c; NULL unless the node may consent to a cluster */
	struct st_bootstrap *bootstrap;
	struct st_settings *settings;     /* storage/settings.h; or NULL */
	struct st_precompute *precompute; /* txn/precompute_int.h; or NULL */
};

/* An arena that an engine thread may use while its owner waits: a root, since
 * an arena's parents belong to the loop.  Freed with the world. */
struct st_scratch {
	struct list link;
	struct arena *arena;
};
struct st_scratch *st_scratch_new(struct st_node *n, const char *name);
void st_scratch_free(struct st_scratch *s);

/* A fiber that the node waits for before it closes its engine, as every one
 * must be that is no request and that no other waits for. fn(arg) looks at
 * n->state after each wait, and calls st_background_end last. */
void st_background(
    struct st_node *n, const char *name, void (*fn)(void *arg), void *arg);
void st_background_end(struct st_node *n);
/* In such a fiber: until then, or until the node is to stop. */
void st_rest_until(struct st_node *n, uint64_t until_us);
/* The same, but only while *option, a field of n->conf, is `value`. Returns
 * false if it has changed. */
bool st_rest_while(struct st_node *n, uint64_t until_us, const uint64_t *option,
    uint64_t value);

/* In a fiber: waits for the jobs that are in that lane of the engine now. */
void st_lane_await(struct st_node *n, uint64_t lane);

struct engine_config st_engine_config(const struct st_conf *conf);

static inline struct cl_instant
st_instant(const struct st_node *n)
{
	int64_t system_us = (int64_t)world_wall_us(n->world);

	return (struct cl_instant){system_us, (int64_t)world_mono_us(n->world)};
}

/* The cluster time, which replaces the system clock (cluster/timekeeper.h). */
static inline uint64_t
st_wall_us(const struct st_node *n)
{
	return (uint64_t)cl_time_cluster(&n->clock.time, st_instant(n));
}

static inline uint64_t
st_wall_ms(const struct st_node *n)
{
	return st_wall_us(n) / 1000;
}

/* Whether the node keeps old row versions. On a full disk it gives them up only
 * if writes wait for that space. */
static inline bool
st_keeps_history(const struct st_node *n)
{
	enum engine_room room = engine_room(n->engine);

	return room == ENGINE_ROOM_OK ||
	       (n->spared && room != ENGINE_ROOM_NONE);
}

/* A stamp for frames: the node's idea of cluster time. Not an issued one. */
cl_stamp st_now(const struct st_node *n);

/* The monotonic time at which cluster time will be `deadline`. */
uint64_t st_mono_of(const struct st_node *n, cl_stamp deadline);

#endif
