/* What the feed*.c files share. */
#ifndef GATEWAY_REPLICATION_FEED_INT_H
#define GATEWAY_REPLICATION_FEED_INT_H

#include "cluster/journal.h"
#include "expr/index.h"
#include "gateway/backup/copy.h"
#include "gateway/replication/feed.h"
#include "sql/exec/spill/sorter.h"

/* A publication's say on one table. */
struct gw_feed_filter {
	uint32_t operations;
	const struct cl_stored_sql *sql; /* NULL: all rows */
	struct expr *bound;              /* at its first use */
};

/* A published table, in one epoch. */
struct gw_feed_table {
	struct arena *arena;
	const struct cl_table
	    *stored; /* it has the rows, unless it is partitioned */
	struct gw_shown_table shown; /* the same table, or an ancestor */
	uint32_t operations;
	struct gw_feed_filter *filters;
	uint32_t n_filters;
	bool filtered; /* one of them has a condition */
	/* The visible columns: their ids in `stored`, and where they are shown.
	 */
	uint32_t *ids, *positions, n_ids;
	struct ex_index *
	    *uniques; /* those that a subscriber checks row by row */
	uint32_t n_uniques;
	struct err *refusal; /* why no change of it can be sent; or NULL */
	/* The epoch's first commit has emptied it. */
	bool truncated;
	/* That commit has made it, and its rows may have earlier stamps. */
	bool fresh;
};

/* A time in which the catalog does not change. */
struct gw_feed_epoch {
	struct arena *arena;
	cl_stamp from; /* the first stamp that belongs to it */
	struct sql_env env;
	struct ex_user_types types; /* of that catalog */
	uint32_t
	    lost_label;     /* an enum that lacked the label of a value, or 0 */
	struct map *tables; /* struct gw_feed_table, by id */
};

#define GW_FEED_EPOCHS 64u /* that an interval usually ends after */

struct gw_feed_state {
	struct gw_feed f;
	struct arena *arena;
	struct gw_slot_use *use;
	struct gw_env env;
	/* A cache, as of f.position; both are NULL if there is none. */
	struct cl_catalog *catalog;
	struct gw_feed_epoch *epoch;
	cl_stamp span;     /* of the next interval */
	unsigned restarts; /* intervals in a row whose end was too old */
	/* It reads the journal, and its epochs list tables only on demand. */
	bool journal;
	/* Unsent pieces with stamps up to the second have at least this time.
	 */
	cl_stamp oldest_time, bounded_until;
};

/* One interval. Everything in it lives in `arena`. */
struct gw_feed_pass {
	struct gw_feed_state *feed;
	struct arena *arena;
	struct gw_copy copy;
	struct cl_catalog *catalog; /* as of copy.until */
	struct gw_feed_epoch *
	    *epochs; /* the first begins before the interval */
	uint32_t n_epochs, cap_epochs;
	struct sql_sorter *changes;
	uint64_t bytes;
	/* A majority vote by bytes, which finds a stamp that has most of them.
	 */
	cl_stamp leader;
	uint64_t lead;
	cl_stamp oldest_time, bounded_until; /* the feed's, after this pass */
	cl_stamp *commits; /* the stamp of each record of the journal */
	uint32_t n_commits, cap_commits;
	/* Hashes of the unique values that updates have released; see
	 * feed_order.c. */
	uint64_t *vacated;
	uint32_t n_vacated, cap_vacated;
};

/* A row's change. A version is empty where the row did not exist. */
struct gw_feed_change {
	cl_stamp stamp;
	struct gw_feed_table *table;
	struct str pk, before, after;
	bool of_update; /* it is a half of one, and is published like it */
};

/* Within a transaction, changes are sent in this order. */
enum gw_feed_phase {
	GW_PHASE_TRUNCATE,
	GW_PHASE_DELETE,
	GW_PHASE_UPDATE,
	GW_PHASE_INSERT
};

/* ---- feed.c ---- */

struct sql_sorter *gw_feed_sorter(
    struct gw_feed_pass *p, struct arena *a, uint32_t width);
/* Counts bytes that go into the sorter. GW_COPY_TOO_MANY beyond its limit. */
struct err *gw_feed_count(
    struct gw_feed_pass *p, cl_stamp stamp, uint64_t bytes);

/* ---- feed_catalog.c ---- */

/* Lists the epochs and p->copy.tables. It may lower p->copy.until. */
struct err *gw_feed_plan(struct gw_feed_pass *p);
struct gw_feed_epoch *gw_feed_epoch_at(
    const struct gw_feed_pass *p, cl_stamp stamp);

/* ---- feed_tables.c ---- */

/* Takes over the reference to `view`. `before` may be NULL. */
struct gw_feed_epoch *gw_feed_epoch_new(struct gw_feed_state *feed,
    struct cl_catalog *view, cl_stamp from, const struct gw_feed_epoch *before);
/* Returns NULL if the table is not published. */
struct gw_feed_table *gw_feed_table_of(
    struct gw_feed_state *feed, struct gw_feed_epoch *epoch, uint32_t id);

/* ---- feed_journal.c ---- */

/* Fills p->changes with pieces. GW_COPY_TOO_MANY asks for a shorter interval.
 */
struct err *gw_feed_collect_journal(struct gw_feed_pass *p);
/* Sends them, and advances the position with each transaction. */
struct err *gw_feed_send_journal(struct gw_feed_pass *p);

/* ---- feed_collect.c; this and the next are for the time before the journal
 * ---- */

/* Fills p->changes. GW_COPY_TOO_MANY asks for a shorter interval. */
struct err *gw_feed_collect(struct gw_feed_pass *p);
/* Reads the rows of a table that `what` describes by its stamp and range. */
struct err *gw_feed_read(struct gw_feed_pass *p, struct arena *a,
    const struct gw_feed_table *t, struct gw_copy *what, gw_copy_fn *fn,
    void *arg);
struct err *gw_feed_add(struct sql_sorter *to, struct arena *a,
    enum gw_feed_phase phase, const struct gw_feed_change *c);
/* *more is false at the end. The change is valid until the next call. */
struct err *gw_feed_next(struct gw_feed_pass *p, struct sql_sorter *from,
    enum gw_feed_phase *phase, struct gw_feed_change *c, bool *more);

/* ---- feed_order.c ---- */

void gw_feed_note_update(
    struct gw_feed_pass *p, struct arena *a, const struct gw_feed_change *c);
/* Sends all of p->changes, and advances the position with each transaction. */
struct err *gw_feed_send(struct gw_feed_pass *p);

/* ---- feed_rows.c ---- */

/* Sends BEGIN, unless the transaction has begun. */
struct err *gw_feed_begin(struct gw_feed_state *feed, struct arena *a);
/* Sends COMMIT if it has, and moves the position to the transaction. */
struct err *gw_feed_commit(struct gw_feed_state *feed, struct arena *a);
/* Sends the change, as far as the publications want it. */
struct err *gw_feed_send_row(
    struct gw_feed_pass *p, struct arena *a, const struct gw_feed_change *c);
/* The same for an insert, update or delete of the journal. */
struct err *gw_feed_send_entry(struct gw_feed_state *feed, struct arena *a,
    struct gw_feed_epoch *epoch, const struct cl_journal_entry *entry);

#endif
