/* Snapshots: the stamp as of which a statement or a transaction block reads
 * (doc/internals/snapshots.md).
 *
 * A snapshot has no stamp at first. It gets one from its first read, or from
 * gw_snapshot_take, gw_snapshot_guess or gw_snapshot_fix. */
#ifndef GATEWAY_KV_SNAPSHOT_H
#define GATEWAY_KV_SNAPSHOT_H

#include "gateway/kv/holds.h"
#include "gateway/worker/route.h"
#include "gateway/worker/stmt.h"
#include "gateway/worker/worker.h"
#include "sql/source.h"

struct gw_snapshot {
	struct arena *arena;
	uint32_t refs;
	struct gw_worker *worker;
	struct gw_kept kept; /* with its stamp; 0: it has none yet */
	/* Cluster time at its creation. The stamp is that of a write, and is
	 * far older in an idle cluster. */
	cl_stamp created;

	/* By the owner, before the first read. */
	/* The statement can be restarted, so the stamp needs no round. */
	bool lazy;
	/* The statement has delivered no row, and can start again with a new
	 * snapshot after it has waited for a table lock. */
	bool renewable;
	bool uncapped; /* it accepts a stamp that is ahead of cluster time */
	/* It outlasts a statement, so the catalog may be newer than it. */
	bool lasting;
	bool past;    /* AS OF SYSTEM TIME, or imported */
	bool travels; /* AS OF SYSTEM TIME: it hides the session's own writes */

	/* After a round: the shortest storage.history_retention. */
	uint64_t retention_us;

	/* Reads are strict where an acknowledged commit may be above the
	 * stamp: in all groups but the anchor, or in these placements. */
	bool open;
	struct gw_anchor {
		uint32_t placement;
		uint16_t slot;
		bool settled;
		uint64_t catalog; /* the gateway's version then */
	} anchor;
	uint32_t *uncovered;
	uint32_t n_uncovered;
	struct gw_round_gaps *gaps; /* NULL, unless the owner wants them */
	bool capped; /* or everywhere: it was guessed, or stamps are ahead */
	/* Of a block that reads the present: the catalog when it began. */
	const struct cl_catalog *catalog;
	uint64_t roster;     /* and its gw_relay_roster_number; or 0 */
	struct map *tables;  /* by OID, the id under which it has read each */
	bool finds_empty;    /* it has read a table that was truncated later */
	struct map *checked; /* tables that snapshot_schema.c has looked up */
	struct map *newer_copies; /* see gw_snapshot_note_copy */
	struct map *trees; /* partitions that it has read, by their root */
	struct gw_past_access *access; /* past_access.c; NULL at first */
	cl_stamp confirmed; /* its stamp, once the catalog was confirmed */
	bool outdated;      /* a read was refused; a new snapshot may succeed */
	bool uncertain;     /* ... even without a round */

	/* It must have the commits that were acknowledged before this time of
	 * the monotonic clock; 0: unknown. */
	uint64_t begun_us;
	cl_scope
	    scope; /* that a round covers; all, unless the owner says less */
	struct cl_catalog *scoped_by; /* the catalog of a round for less */
	bool retained; /* it is in the past, and well within the retention */
	bool nearest;  /* it is so old that followers can probably serve it */

	/* Of an import from a level 10 gateway: no version above this stamp is
	 * uncertain. Otherwise 0. */
	cl_stamp ceiling;
	/* Of an open snapshot: the catalog version whose partitions it reads on
	 * the strength of the catalog lease; or 0. */
	uint64_t leased;

	/* The catalog as of the stamp (snapshot_definitions.h); NULL at first.
	 */
	struct cl_catalog *definitions;
	bool lacks_definitions; /* they could not be read */
	bool
	    catalog_is_complete; /* `catalog` has all changes up to the stamp */
};

/* The session's next commit is to be above that stamp. */
static inline void
gw_stmt_saw(const struct gw_stmt *s, cl_stamp stamp)
{
	if (stamp > s->ops->seen)
		s->ops->seen = stamp;
}

/* Whether the cluster has CL_FEATURE_SNAPSHOTS, and the gateway reads no
 * witness.
 */
bool gw_snapshots_possible(const struct gw_worker *w);
/* Whether the cluster has CL_FEATURE_LOCAL_SNAPSHOTS. */
bool gw_snapshots_are_local(const struct gw_worker *w);
/* Whether it also has so many nodes that avoiding a round is worth a retry. */
bool gw_rounds_are_costly(const struct gw_worker *w);
/* The shortest storage.history_retention that a recent round found, or 0. */
uint64_t gw_snapshots_retention_us(const struct gw_worker *w);
/* Returns the error for the feature `what` if they are not. */
struct err *gw_snapshots_check(
    const struct gw_worker *w, struct arena *a, const char *what);

/* With one reference. Its memory is counted in `parent`, which outlives it. */
struct gw_snapshot *gw_snapshot_new(struct arena *parent, struct gw_worker *w);
struct gw_snapshot *gw_snapshot_ref(struct gw_snapshot *snap);
void gw_snapshot_unref(struct gw_snapshot *snap); /* NULL is fine */

/* Asks the nodes for a stamp at or above every acknowledged commit and
 * `at_least`. Yields. 57P03 if no node answers. Placements whose quorums were
 * not reached are listed in `uncovered`. */
struct err *gw_snapshot_take(struct gw_snapshot *snap, struct gw_stmt *s,
    struct arena *a, cl_stamp at_least);
/* Sets the stamp from the cluster time, and makes all reads strict. */
void gw_snapshot_guess(struct gw_snapshot *snap, const struct gw_stmt *s);
/* Gives the statement's snapshot a stamp if it has none: a guess if it is lazy,
 * and otherwise by a round. */
struct err *gw_snapshot_choose(struct gw_stmt *s, struct arena *a);
/* Sets the stamp, or replaces it before any read. The caller sees to it that it
 * is not in the future. */
void gw_snapshot_fix(struct gw_snapshot *snap, cl_stamp stamp);

/* Whether an acknowledged commit may be above the stamp. */
bool gw_snapshot_in_doubt(const struct gw_snapshot *snap);

/* Ends the time in which the statement may have to be restarted for its
 * snapshot, or returns the error that restarts it. May yield. */
struct err *gw_snapshot_seal(struct gw_stmt *s, struct arena *a);
/* Takes the place of gw_snapshot_seal if the statement has read all its rows.
 */
void gw_snapshot_end_reads(struct gw_snapshot *snap);

/* What the nodes answer to gw_snapshot_take. */
struct gw_round {
	uint32_t answers;
	cl_stamp stamp;
	bool capped; /* a stamp in the future was left out */
	uint64_t retention_us;
	uint64_t catalog; /* the newest version that they have, ... */
	bool outdated;    /* ... which the gateway did not */
	/* The gateway's catalog has every change that was committed before
	 * this stamp was logged; 0: the answers do not show that. */
	cl_stamp confirmed;
	bool exceeds; /* the scope was too narrow */
};
/* The groups whose quorums the last round did not meet. */
struct gw_round_gaps {
	struct arena *arena;        /* the owner's; each round resets it */
	struct cl_catalog *catalog; /* of that round; NULL if there are none */
	struct map *groups;         /* by two uint32_t: placement and group */
};

/* Asks them, and sets snap->uncovered. */
struct err *gw_snapshot_round(struct gw_snapshot *snap, struct gw_stmt *s,
    struct arena *a, struct gw_round *out);

/* ---- for the table source ---- */

/* The fields of a READ or SCAN. */
struct gw_as_of {
	uint64_t snapshot, strict, ceiling;
};
/* Returns CL_ONE if any replica may be asked for this read. */
enum cl_consistency gw_read_consistency(
    const struct gw_stmt *s, const struct sql_read *what);
/* Before a scan of several groups. One that reads all rows would soon have to
 * be sealed, so a snapshot without a stamp then begins with a round. */
void gw_snapshot_before_scan(
    const struct gw_stmt *s, const struct sql_scan_req *what);
/* Called before each get or scan. `only` is the one group that it reads, or
 * NULL. It may yield, to take the stamp. This is where a table that is newer
 * than a lasting snapshot is refused, or read without it. */
struct err *gw_snapshot_read(struct gw_stmt *s, struct arena *a,
    const struct sql_read *what, const struct gw_route *only,
    struct gw_as_of *out);
/* Returns the fields for one request of that read, to the group `slot` of the
 * placement, or to several (-1). */
struct gw_as_of gw_snapshot_request(const struct gw_stmt *s,
    struct gw_as_of read, uint32_t placement, int slot);
/* Takes the stamp that the leader of that group chose for CL_SNAPSHOT_NEW. */
struct err *gw_snapshot_chosen(struct gw_stmt *s, struct arena *a,
    const struct gw_anchor *group, cl_stamp stamp);
/* Follows each reply with rows. An error restarts the statement. */
struct err *gw_snapshot_replied(struct gw_stmt *s, struct arena *a);
/* The error for CL_REFUSE_UNCERTAIN (57P03) or CL_REFUSE_TOO_OLD
 * (72000). */
struct err *gw_snapshot_refused(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, enum cl_refusal why);

#endif
