/* The write set of an open transaction: what each row it has written is to be
 * at COMMIT, by table and key.  Only its own session sees it.
 *
 * It is a tree that is copied where it changes, so that its state at any moment
 * is one pointer: a statement reads the state it found, and what fails, or is
 * rolled back to a savepoint, goes back to a pointer kept from before. */
#ifndef GATEWAY_TXN_OVERLAY_H
#define GATEWAY_TXN_OVERLAY_H

#include "cluster/catalog.h"
#include "gateway/txn/overlay_view.h"

struct spill;

/* A table that was written to; as long as the overlay lives. */
struct gw_overlay_table {
	const struct cl_table *t;
	struct cl_catalog *held; /* whose it is */
	struct gw_overlay *owner;
	struct gw_overlay_table *next;
	bool sent;        /* some of its changes were (gw_overlay_note_sent) */
	bool is_sequence; /* for gw_overlay_overwrite */
};

/* What must be true of the row in the cluster for COMMIT to be carried out. */
enum gw_change_cond {
	GW_IF_ANY,
	GW_IF_ABSENT,       /* or it is a duplicate */
	GW_IF_STILL_ABSENT, /* as it was found: or somebody was faster */
	GW_IF_NEVER_THERE,  /* the same, also if nothing becomes of it */
	GW_IF_STAMP,
	/* Others refer to it: it may be changed, but not go. With a `stamp`,
	 * it must also keep the unique values of that version. */
	GW_IF_PRESENT
};

/* What is to become of one key. */
struct gw_row_change {
	const struct gw_overlay_table *table;
	struct str key; /* primary-key bytes */
	enum gw_change_cond cond;
	bool unlocked;    /* GW_IF_PRESENT, with CL_PRESENT_UNLOCKED */
	cl_stamp stamp;   /* of GW_IF_STAMP; also see overwrite.h */
	struct str value; /* the row to be, encoded; empty: it goes */
	/* Nothing becomes of it: inserted and deleted again, or (GW_IF_STAMP,
	 * GW_IF_PRESENT, GW_IF_NEVER_THERE) relied on. Readers do not see it.
	 */
	bool idle;
	bool guarded; /* idle, and no later stamp will do instead */
	bool locked;  /* idle, and locked for update (touch_kind in commit.c) */
	bool unfenced;  /* it was written with foreign keys ignored */
	bool large;     /* its row, or the one it replaces, may need chunks */
	bool inserted;  /* the transaction's first change of it was an insert */
	uint16_t depth; /* of its statement: gw_overlay_rules.depth */
	bool unshared;  /* it changes a unique value, without the row's lock */
	bool restamps;  /* idle, but committed even without other writes */
	uint16_t keys_off; /* as `unfenced`, for one set of gw_keys_off */
	/* Bit i: the columns whose ids are i modulo 32 are known to have the
	 * values of the replaced row (entry_writes.h). */
	uint32_t same_columns;
	uint64_t seq; /* what its readers are told as its stamp */
	const struct gw_row_change *older; /* the one put before, of any key */
};

/* With one reference; memory is counted in `parent`. `spill` says what a large
 * one keeps on disk. */
struct gw_overlay *gw_overlay_new(
    struct arena *parent, const struct spill *spill);
void gw_overlay_ref(struct gw_overlay *o);
/* The last one frees it. NULL is fine. */
void gw_overlay_unref(struct gw_overlay *o);
void gw_overlay_unref_ev(void *overlay); /* for arena_cleanup */

/* Returns a map key that identifies a row among those of all tables. */
struct str gw_row_name(struct arena *a, uint32_t table, struct str key);

/* Memory that lives as long as it does. */
struct arena *gw_overlay_arena(struct gw_overlay *o);

/* The table as it was first written to, NULL before; and adding it, with the
 * catalog that has it. */
const struct gw_overlay_table *gw_overlay_table(
    const struct gw_overlay *o, uint32_t id);
struct gw_overlay_table *gw_overlay_add_table(
    struct gw_overlay *o, const struct cl_table *t, struct cl_catalog *held);

/* The transaction itself has changed the catalog `from` into `to`. If it wrote
 * the table with its version in the first, that becomes the one in the second.
 */
void gw_overlay_follow(struct gw_overlay *o, uint32_t table,
    const struct cl_catalog *from, struct cl_catalog *to);
/* The latest versions of a table that only its own transaction has made. */
struct gw_own_versions {
	uint64_t before, last;
	uint64_t time; /* gw_overlay_follows after the last one */
};
/* NULL if the transaction has not changed the table. */
const struct gw_own_versions *gw_overlay_own_versions(
    const struct gw_overlay *o, uint32_t table);
/* Counts the versions that gw_overlay_follow has seen, of all tables. */
uint64_t gw_overlay_follows(const struct gw_overlay *o);
/* Adopts the table's version in `to`, which must contain it. */
void gw_overlay_follow_table(
    const struct gw_overlay_table *which, struct cl_catalog *to);

/* Sets what is to become of c->key; key and value are copied, seq is given. The
 * error is 53200: the session's memory. */
struct err *gw_overlay_put(struct gw_overlay *o, const struct gw_row_change *c);
/* The same with c->seq, for another form of the same change. */
struct err *gw_overlay_put_as(
    struct gw_overlay *o, const struct gw_row_change *c);
/* Gives the change of a sequence or temporary table another value in every
 * state that has the change, so only a cut of the change itself undoes that. */
void gw_overlay_overwrite(const struct gw_row_change *c, struct str value);
/* Whether a change that is `large` was ever put. */
bool gw_overlay_has_large(const struct gw_overlay *o);
/* The change of a key as it is now; as gw_overlay_find. */
const struct gw_row_change *gw_overlay_get(
    const struct gw_overlay *o, uint32_t table, struct str key);
/* The same, idle ones included. */
const struct gw_row_change *gw_overlay_any(
    const struct gw_overlay *o, uint32_t table, struct str key);
/* About what the writes take when they are sent. */
size_t gw_overlay_bytes(const struct gw_overlay *o);
size_t gw_overlay_view_bytes(struct gw_overlay_view v);
/* Returns the memory that the changes take beyond spill.memory. Once it is
 * above zero, it grows only while they get no disk space. */
size_t gw_overlay_excess(const struct gw_overlay *o);
size_t gw_change_bytes(const struct gw_row_change *c);
/* Reports that about so many bytes of the overlay were read, so that a pass
 * over a large one does not leave all of it resident. */
void gw_overlay_paged_in(struct gw_overlay *o, size_t bytes);

/* Returns the change that was put last, even if it was cut since, or NULL. */
const struct gw_row_change *gw_overlay_newest(const struct gw_overlay *o);
/* Storage for series_write.c: the id of the next chunk, at first zero, and
 * whether the commit will be stamped above all earlier ones. */
struct ex_chunk_id *gw_overlay_chunks(struct gw_overlay *o);
bool *gw_overlay_ordered(struct gw_overlay *o);
/* Storage for fence.c: sets of disabled foreign keys, numbered from 1. Each one
 * adds an OID to an earlier set. Number 0 is the empty set. */
struct gw_keys_off {
	struct gw_key_off {
		uint32_t oid;
		uint16_t rest;
	} * sets;
	uint32_t n, cap;
};
struct gw_keys_off *gw_overlay_keys_off(struct gw_overlay *o);
/* Storage for truncated.c; gw_overlay_cut shortens it. */
struct gw_tables_read {
	struct gw_table_read {
		uint32_t oid, generation;
	} * items;
	uint32_t n, cap;
};
struct gw_tables_read *gw_overlay_tables_read(struct gw_overlay *o);
/* Storage for overlay_index.c; gw_overlay_tidy may empty it. */
struct gw_overlay_index {
	uint32_t id, version;               /* of the index, and of its table */
	struct gw_overlay *entries;         /* primary keys by index key */
	const struct gw_row_change *newest; /* that `entries` covers */
	size_t bytes;                       /* about what `entries` takes */
	uint32_t asked; /* by scans that could do without it */
	struct gw_overlay_index *next;
};
struct gw_overlay_index *gw_overlay_index(
    struct gw_overlay *o, uint32_t id, uint32_t version);

/* Storage for stream.c. */
struct gw_overlay_sent {
	struct gw_stream *stream;
	/* Changes were sent, and none of their tables has had one replaced or
	 * cut since. They keep their addresses while this holds. */
	bool intact;
	const struct gw_row_change *newest; /* of those that were sent */
};
struct gw_overlay_sent *gw_overlay_sent(struct gw_overlay *o);
/* Notes that c was sent, with older changes of its table. */
void gw_overlay_note_sent(struct gw_overlay *o, const struct gw_row_change *c);

struct gw_overlay_view gw_overlay_now(struct gw_overlay *o);
struct gw_overlay_mark gw_overlay_mark(struct gw_overlay *o);
/* All that was put since the mark is gone; later marks are void. */
void gw_overlay_cut(struct gw_overlay *o, struct gw_overlay_mark m);
/* Gives back the memory of states that nobody holds any more. Nobody must hold
 * a view or mark; does nothing as long as others have a reference. */
void gw_overlay_tidy(struct gw_overlay *o);

/* The change of a key; NULL when there is none, or an idle one. */
const struct gw_row_change *gw_overlay_find(
    struct gw_overlay_view v, uint32_t table, struct str key);
/* The first change, idle ones left out, of a key of the table at or above
 * `from`, or above it. */
const struct gw_row_change *gw_overlay_from(
    struct gw_overlay_view v, uint32_t table, struct str from, bool above);
/* The same for the changes that leave a row; and the last of them below `to`
 * (empty: of all). */
const struct gw_row_change *gw_overlay_row_from(
    struct gw_overlay_view v, uint32_t table, struct str from, bool above);
const struct gw_row_change *gw_overlay_row_below(
    struct gw_overlay_view v, uint32_t table, struct str to);
/* How many keys of the table are in [start, end), empty: no bound; idle ones
 * count. */
size_t gw_overlay_count(
    struct gw_overlay_view v, uint32_t table, struct str start, struct str end);
/* How many keys there are in all tables; idle ones count. */
size_t gw_overlay_size(struct gw_overlay_view v);
/* Each change of the table that leaves a row, by key. Who deletes a million
 * rows and asks for others' children has none to go through. */
void gw_overlay_rows(struct gw_overlay_view v, uint32_t table,
    void (*fn)(void *arg, const struct gw_row_change *c), void *arg);
/* Has COMMIT to do with it? An INSERT that was deleted again asks nothing,
 * unless other writes went with it. */
bool gw_change_matters(const struct gw_row_change *c);
/* The rank of a change is its position by table and key, idle ones included.
 * Calls fn for the ranks in [first, end) until it returns false. */
void gw_overlay_walk(struct gw_overlay_view v, size_t first, size_t end,
    bool (*fn)(void *arg, const struct gw_row_change *c), void *arg);
/* Returns the number of changes below that key. */
size_t gw_overlay_rank(
    struct gw_overlay_view v, uint32_t table, struct str key);
/* Returns the change of a rank below gw_overlay_size. */
const struct gw_row_change *gw_overlay_at(
    struct gw_overlay_view v, size_t rank);
/* Each change of these ranks that COMMIT has to do with: idle ones are those
 * that are relied on. */
void gw_overlay_each(struct gw_overlay_view v, size_t first, size_t end,
    void (*fn)(void *arg, const struct gw_row_change *c), void *arg);

#endif
