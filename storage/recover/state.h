/* What the files of a recovery share. */
#ifndef STORAGE_RECOVER_STATE_H
#define STORAGE_RECOVER_STATE_H

#include "storage/raft/apply.h"
#include "storage/recover/recover.h"
#include "storage/recover/team.h"
#include "storage/rows/counts.h"
#include "storage/state/passed.h"

#define ST_RC_LISTED_MAX 20u /* examples of one kind in a report */

/* One survivor's replica of a Raft group. */
struct st_rc_replica {
	struct st_rc_group *group;
	struct st_survivor *survivor;
	struct st_group_record record;
	bool resyncing; /* or reclaimed */
	bool corrupt;   /* by its stored mark (storage/repair/corrupt.h) */
	struct st_members members;
	struct st_owned owned; /* as of record.applied */
	struct str passed_record;
	struct st_passed passed; /* including the tail */
	struct map *schemas;     /* versions, by table id */
	struct st_entry *tail;   /* the entries after record.applied */
	uint32_t n_tail, cap_tail;
	struct map *skipped; /* timestamps (state/skipped.h), by table id */
};

struct st_rc_group {
	struct st_gid gid;
	struct st_rc_replica **replicas; /* by survivor; NULL: it has none */
	struct st_rc_replica *best; /* the complete one with the best log */
	bool has_quorum;            /* so `best` has all committed entries */
};

/* What remains of a table, of an index's entries or of a sequence. The shards
 * of an ordered table count as its slots. */
struct st_rc_loss {
	uint32_t slots;
	uint32_t slots_lost;   /* without a complete replica */
	uint32_t slots_moving; /* of those lost: only a transfer is in doubt */
	uint32_t slots_behind; /* with one that may lack writes after `since` */
	uint32_t slots_former; /* of those behind: it is a former replica */
	uint32_t slots_corrupt; /* for which no sound replica is as advanced */
	cl_stamp since;
	bool in_doubt; /* a transaction in `doubts` has written it */
	int64_t rows, rows_of_lost, rows_of_moving;
};

/* A transaction that may be missing or partial. */
struct st_rc_doubt {
	cl_stamp stamp; /* first, as the sort key */
	const char *fate;
	/* Ids, as keys. Only logs and prepared writes name tables, so `tables`
	 * may be incomplete or NULL. */
	struct map *tables, *placements;
};

struct st_recovery {
	struct arena *arena;
	struct st_node *client;
	struct st_survivor *survivors; /* by node id */
	uint32_t n, cap;
	bool forks; /* the old cluster stays in service */
	const struct st_restore_nodes *nodes; /* of the new cluster */
	struct st_rc_team *team; /* NULL until the recovery is confirmed */
	const char *code;        /* of the report */
	struct map *groups;
	struct map *counts; /* by table id, then by survivor and by slot */
	cl_stamp newest;    /* at or above every stamp of the survivors */

	const struct cl_catalog *catalog;
	uint32_t slots;
	bool catalog_exact, catalog_corrupt;
	cl_stamp catalog_stamp;
	/* The placements that the catalog's log tail has changed, by id, with
	 * the number of their last transfer that ended before that tail. */
	struct map *tail_placements;
	struct cl_row *catalog_rows;
	uint32_t n_catalog_rows, cap_catalog_rows;

	uint32_t committed, aborted; /* transactions that were open */
	struct st_rc_doubt *doubts;  /* oldest first */
	uint32_t n_doubts, cap_doubts;
	struct map *doubted; /* the tables of all doubts */

	struct st_rc_merge *merge;
};

/* ---- replicas.c ---- */

typedef struct err *st_rc_record_visit(
    void *arg, struct st_survivor *s, struct cur *key, struct str value);
/* Visits all survivors' records with that letter, which `key` has passed. The
 * bytes are valid during the call. */
struct err *st_rc_each_record(
    struct st_recovery *r, char letter, st_rc_record_visit *visit, void *arg);
typedef struct err *st_rc_entry_visit(
    void *arg, struct st_rc_replica *x, struct str bytes);
/* Visits the entries from `first` to `last` that the replica's log has. */
struct err *st_rc_each_entry(struct st_recovery *r, struct st_rc_replica *x,
    uint64_t first, uint64_t last, st_rc_entry_visit *visit, void *arg);
struct err *st_rc_malformed(
    struct st_recovery *r, const struct st_survivor *s, const char *what);

/* Reads the groups' states and log tails, and cuts off divergent entries. */
struct err *st_rc_replicas_load(struct st_recovery *r);
/* Returns the survivor's replica, and adds an empty one if there is none. */
struct st_rc_replica *st_rc_replica_of(
    struct st_recovery *r, struct st_survivor *s, struct st_gid gid);
struct st_rc_group *st_rc_group_find(
    const struct st_recovery *r, uint32_t placement, uint16_t slot);
/* *at starts at 0. Returns NULL at the end. */
struct st_rc_group *st_rc_group_next(const struct st_recovery *r, size_t *at);
bool st_rc_is_complete(const struct st_rc_replica *x);
/* Whether `x` is sound, and has or logs all that `other` has applied. */
bool st_rc_stands_in(
    const struct st_rc_replica *x, const struct st_rc_replica *other);

/* ---- catalog.c ---- */

struct err *st_rc_catalog_load(struct st_recovery *r);
/* The number up to which the catalog has the true outcomes of a placement's
 * transfers. */
uint32_t st_rc_known_transfers(
    const struct st_recovery *r, const struct cl_placement *p);
/* "database.schema.name" of a relation or type, as SQL identifiers. */
const char *st_rc_name(const struct st_recovery *r, uint32_t id);
const char *st_rc_identifier(struct arena *a, struct str name);

/* ---- laps.c ---- */

/* Once the catalog is chosen: refuses a survivor whose ids it cannot judge. */
struct err *st_rc_check_laps(struct st_recovery *r);
/* Whether a row with this stamp is older than the reuse of its table's id. */
bool st_rc_is_of_former_owner(
    const struct st_recovery *r, uint32_t table, cl_stamp stamp);

/* ---- coverage.c ---- */

bool st_rc_has_quorum(const struct st_recovery *r, const struct st_rc_group *g);
/* Once the catalog is chosen: reads the row counts, and sets has_quorum. */
struct err *st_rc_coverage_load(struct st_recovery *r);

/* One hash slot of a table, or one shard of an ordered table. */
struct st_rc_shard {
	uint32_t table;
	uint16_t key_slot;
	uint32_t number; /* of the slot, or the position in the shard list */
};
struct st_rc_shard st_rc_shard_of(const struct st_recovery *r, struct str key);
/* Returns the most advanced complete replica of the shard, or NULL. */
const struct st_rc_replica *st_rc_authority(
    const struct st_recovery *r, struct st_rc_shard s);
/* For an ordered shard without an authority: whether a current replica would be
 * one, if no transfer could have brought or taken the shard. */
bool st_rc_may_have_moved(const struct st_recovery *r, struct st_rc_shard s);
/* The most rows and bytes that a survivor has in that slot or shard. */
struct st_count st_rc_size_of(
    const struct st_recovery *r, uint32_t table, uint32_t number);
struct st_rc_loss st_rc_loss_of(const struct st_recovery *r, uint32_t table);
static inline bool
st_rc_nothing_lost(struct st_rc_loss l)
{
	return !l.slots_lost && !l.slots_behind && !l.slots_corrupt &&
	       !l.in_doubt;
}

/* ---- outcomes.c ---- */

/* Decides all open transactions, and passes the writes of the committed ones
 * and of the log tails to the merge. */
struct err *st_rc_outcomes_settle(struct st_recovery *r);

/* ---- merge.c ---- */

struct st_rc_merge *st_rc_merge_new(struct st_recovery *r);
/* Adds a write of entry `e`, which is in the log of `x` and not in its rows. */
void st_rc_merge_add(struct st_rc_merge *m, const struct st_rc_replica *x,
    const struct st_entry *e, const struct cl_write *w, cl_stamp stamp);
/* Before the first row: restricts the merge to these ranges, which ascend. It
 * may still return any rows of slots that they lack. */
void st_rc_merge_select(
    struct st_rc_merge *m, const struct st_rc_range *ranges, uint32_t n);
/* Returns the live rows other than the catalog's in key order, and then an
 * empty key. The bytes are valid until the next call. */
struct err *st_rc_merge_next(
    struct st_rc_merge *m, struct str *key, struct str *value);
/* After the last row: lists the corrupt rows that may have cost data, and
 * returns their number. */
uint32_t st_rc_merge_report(const struct st_rc_merge *m, struct buf *out);

/* ---- report.c ---- */

/* Appends the values of a primary key, in parentheses. */
void st_rc_put_key(const struct st_recovery *r, const struct cl_table *t,
    struct str key, struct buf *out);

/* ---- share.c ---- */

/* The sizes of the hashed tables and of the ordered shards, for the layout. */
struct cl_piece *st_rc_pieces(const struct st_recovery *r, uint32_t *n);
/* Restricts the merge to this node's rows by the new cluster's catalog. */
void st_rc_select_share(struct st_recovery *r, const struct cl_catalog *c);

#endif
