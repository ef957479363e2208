/* The inside of scans: scan.c (pages), scan_open.c (what a request asks for),
 * scan_slots.c (its groups and slots), scan_shards.c (its key ranges),
 * scan_run.c and scan_walk.c (slices),
 * scan_keys.c (an index' rows by primary key), scan_candidates.c (rows that
 * several indexes name), scan_list.c (the keys that these two collect),
 * scan_row.c (what becomes of a row), scan_queue.c (rows that wait for the
 * sandbox), scan_program.c and scan_join.c (pushed-down work), scan_versions.c
 * (raw rows for backups), scan_segments.c and scan_cached.c (the scan cache).
 */
#ifndef STORAGE_READ_SCAN_INT_H
#define STORAGE_READ_SCAN_INT_H

#include "cluster/resume.h"
#include "cluster/row.h"
#include "cluster/shape.h"
#include "cluster/system_column.h"
#include "expr/pushdown/filter.h"
#include "expr/pushdown/program.h"
#include "expr/pushdown/reader.h"
#include "expr/pushdown/sandboxed.h"
#include "storage/engine/gap_walk.h"
#include "storage/rows/index.h"
#include "storage/rows/view.h"
#include "storage/runtime/node_int.h"
#include "storage/serving/serving.h"

/* A page ends at this many rows; a joined row may add some more. */
#define ST_SCAN_ROWS_FULL (CL_PAGE_ROWS_MAX / 2)
/* The most that the rows of a page with a program may take: one frame. */
#define ST_SCAN_BYTES_MAX (CL_VALUE_MAX - (64u << 10))

struct st_scan_wanted {
	uint32_t *ids;
	/* What expressions take each column for, those of a joined table
	 * included; 0 = not used. */
	uint32_t *types;
	uint32_t n;
	uint64_t bits[CL_COLUMN_LAST / 64 + 1]; /* ids to return */
	uint32_t last_id;                       /* the highest of these */
};

/* Row keys that are still to be read. */
struct st_scan_list {
	struct arena *arena; /* a root; NULL: there is no list */
	struct str *keys;
	uint32_t n, cap, max;
	uint32_t prefetched; /* of the first keys */
	uint32_t walk;
	struct str done; /* the primary key before the first one */
	bool partial;    /* it had room only for the lowest keys */
	bool sorted;     /* it is complete, and in ascending order */
	/* Not 0: it also has the index entries of this snapshot. */
	cl_stamp stamp;
	/* Between two pages. */
	uint64_t id, kept_us;
	uint32_t table;
	bool divided; /* sections are reading it, so it must not be replaced */
};

struct st_scan {
	struct st_node *node;
	struct arena *arena; /* the request's */
	struct arena *job;   /* a root: an engine thread's during a slice */
	struct arena *row;   /* its child, emptied for each row */
	struct arena *slice; /* another, emptied for each slice */
	const struct cl_scan *m;
	const struct cl_catalog *catalog;      /* pinned by the request */
	const struct cl_table *table;          /* NULL: a system table */
	const struct cl_index *index;          /* NULL: by primary key */
	const struct st_entry_reader *entries; /* scan_entry.h; may be NULL */
	const struct st_gid *gids;             /* of each of m->slots */
	bool ranged; /* m->slots are ranges of slots, or own m->shards */
	/* How many runs of keys it reads: one for each slot, or one in all. */
	uint32_t n_walks;
	/* By st_scan_slot_index; NULL: every key of a walk is asked for. */
	const uint8_t *asked;
	const struct cl_key_range *among;
	uint32_t n_among; /* 0: all is wanted */
	/* Of each range: 1 + the only slot that it has keys in, or 0. May be
	 * NULL. */
	const uint32_t *among_slots;
	const struct cl_index_range *candidates;
	uint32_t n_candidates;
	/* With an inverted index as the only entry of `candidates`. */
	const struct st_scan_terms *terms;
	const struct ex_filter *filter;
	const struct expr *filter_tree; /* may be weaker: ex_filter_decode */
	const struct ex_program *program;
	struct str program_bytes;
	const struct st_scan_join *join;
	struct st_scan_matcher *matcher; /* of `join`, in one slice */
	struct ex_sides *sides;
	uint32_t width; /* of a row with the columns of all joins */
	const struct ex_reader *reader; /* NULL: rows are not decoded */
	uint64_t calls; /* of filter and program: ex_untrusted_calls */
	uint64_t program_calls;
	uint64_t
	    sandboxed; /* expressions with these calls run in the sandbox */
	bool computed_index; /* `index` is one (rows/derive.h) */
	bool check_types;    /* values may have other types than are expected */
	bool entries_only;   /* it counts index entries, and reads no row */
	bool whole_rows;     /* every column is wanted */
	const struct ex_env *env;
	uint64_t slice_us;    /* when the current slice began */
	uint64_t run_us;      /* of the page's slices, without their waits */
	uint32_t late_checks; /* of the time, in the current slice */
	struct val *vals;     /* of the present row */
	struct st_scan_wanted wanted;
	uint32_t bytes_max;
	/* A page with rows ends once it has read so many. */
	uint64_t scanned_max;
	struct st_scan_list *list;
	struct ex_sandbox *sandbox;  /* NULL unless `sandboxed` is set */
	struct st_scan_queue *queue; /* likewise */
	bool slow_rows;              /* the queue's last batch took long */
	struct st_scan_versions *versions; /* NULL unless m->since is set */
	struct st_scan_series *series;     /* NULL: no time-series table */
	struct st_as_of as_of;
	/* In the current slice: the table may have versions above the snapshot,
	 * and then the keys of its index, to check entries against rows. */
	bool differs;
	const struct ex_index *index_keys;
	cl_stamp slice_stamp; /* the node's time before the current slice */

	/* Of the page; a slice that is run again starts from `at` and the
	 * counts that it found. */
	struct cl_resume at;
	struct cl_row *rows;
	uint32_t n_rows, cap_rows;
	uint64_t bytes;
	uint64_t count, scanned;
	uint64_t skimmed; /* the part of `scanned` that counts as no work */
	uint64_t passed;  /* the part that is deleted or of other shards */
	/* For CL_HINT_COUNT_ROWS; as the fields of struct cl_page. */
	uint64_t removed, taken, joined;
	uint64_t astray; /* entries of an index without a row */
	bool pooled;     /* its slices run in the engine's threads */
	bool end, full;
	bool mismatch; /* a value is not of the type the filter expects */
	bool unready;  /* the index is not filled in here */
	struct err *err;
	/* The program's state, which cannot be rolled back. While `tentative`,
	 * rows are only gathered, for st_scan_confirm. */
	struct st_scan_sink *sink;
	bool tentative;
	bool spoiled; /* a slice was run again: the page is of no use */
	bool cached;  /* the page has read a segment of the scan cache */

	/* The keys that m->shards name; none: all keys. In a scan by primary
	 * key they have narrowed the bounds of `m`, and `among`. */
	const struct cl_key_range *owned;
	uint32_t n_owned;
	bool bounded, listed; /* the request itself has bounds; has ranges */
	bool uses_index;      /* in order, for candidates, or for terms */

	struct st_scan_pins { /* scan_unapplied.c */
		struct st_kept_entries **list;
		uint32_t n, cap;
	} pins;

	/* The fillers that the page has passed, and the index of the last. */
	uint32_t fillers, filler_index;
};

/* Returns whether a record of an index is a filler (rows/folded.h). */
bool st_scan_pass_filler(struct st_scan *s, struct str key, struct str value);

/* Checks m->slots, and sets ranged, n_walks and asked. */
struct err *st_scan_read_slots(struct st_scan *s);
/* The slots that the request wants of its i-th group. */
struct cl_span st_scan_span(const struct st_scan *s, uint32_t i);
/* Sets the gids of both. It may wait for that version of the catalog. */
enum cl_refusal st_scan_find_groups(
    struct st_scan *s, struct st_serving *on, uint64_t catalog);
/* Refuses if another group may have newer rows of the table in those slots. */
enum cl_refusal st_scan_check_owners(
    const struct st_scan *s, const struct st_serving *on);
/* Waits until no prepared write to the table is in the scan's slots or shards
 * and, unless `all` is set, between its bounds. */
bool st_scan_wait_for_prepared(
    struct st_scan *s, struct st_serving *on, uint32_t table, bool all);
/* A row gets its index entries with its last chunk (rows/chunks.h), so an index
 * scan must wait for the parts that write chunks. */
bool st_scan_wait_for_chunks(struct st_scan *s, struct st_serving *on);
/* In a job: ST_INDEX_WHOLE if the index is complete in all groups of a walk,
 * else the state and text of one record that says otherwise. */
enum st_index_state st_scan_index_state(struct st_scan *s, struct kv *kv,
    uint32_t index, uint32_t walk, struct str *text);
/* In a job: the rows that this node has of a ranged table, in all slots or in
 * those asked for; UINT64_MAX: not known. */
uint64_t st_scan_sum_counters(
    const struct st_scan *s, struct kv *kv, bool asked_only);

/* Maps the slot field of an interleaved key to a number below CL_SLOTS_MAX. */
static inline uint32_t
st_scan_slot_index(uint16_t key_slot)
{
	return (key_slot & ~CL_SLOT_INTERLEAVED) /
	       (CL_SLOT_INTERLEAVED / CL_SLOTS_MAX);
}

static inline bool
st_scan_asks_for(const struct st_scan *s, uint16_t key_slot)
{
	return !s->asked || s->asked[st_scan_slot_index(key_slot)];
}

static inline bool
st_scan_owns(const struct st_scan *s, struct str pk)
{
	return !s->n_owned || cl_ranges_have(s->owned, s->n_owned, pk);
}

/* The slot field for the bounds of a walk. The engine ignores that of an
 * interleaved key; with the highest, cl_key_after_prefix passes the table. */
static inline uint16_t
st_scan_walk_slot(const struct st_scan *s, uint32_t walk)
{
	return s->ranged ? UINT16_MAX : s->m->slots[walk].slot;
}

/* Whether a key is of the same walk as `bound`. */
static inline bool
st_scan_same_walk(const struct st_scan *s, struct str key, struct str bound)
{
	return key.len >= CL_KEY_PREFIX &&
	       (s->ranged ? memcmp(key.p, bound.p, sizeof(uint32_t))
			  : memcmp(key.p, bound.p, CL_KEY_PREFIX)) == 0;
}

/* Sets up columns, filter and program once the table is known; a refusal in
 * *why. */
struct err *st_scan_open(
    struct st_scan *s, const struct cl_catalog *c, enum cl_refusal *why);
/* Gives an open scan the memory for its page: a root arena. */
void st_scan_begin(struct st_scan *s, struct arena *job);
/* Returns a scan like s, with the bounds of m, that shares nothing mutable with
 * it. It lives in the root arena `a`, and is ready to run. */
struct st_scan *st_scan_copy(
    const struct st_scan *s, struct arena *a, const struct cl_scan *m);
/* In a fiber: reads a page, and returns whether the scan is at its end. */
bool st_scan_run(struct st_scan *s);
struct err *st_scan_malformed(struct arena *a, const char *what);

/* A live row. `key` is its own, or that of the entry by which it was found. */
struct st_scan_found {
	struct str key, pk, value;
};
/* Copies the row into `a`, in the form that a page has. */
struct cl_row st_scan_page_row(
    const struct st_scan *s, struct arena *a, const struct st_scan_found *f);
/* Fills s->vals, or sets s->mismatch. Errors live in s->row. */
struct err *st_scan_decode(
    struct st_scan *s, struct kv *kv, const struct st_scan_found *f);
/* Tests s->vals against the filter, if any. */
struct err *st_scan_test(struct st_scan *s, bool *passes);
/* Takes in a row that has passed the filter. Errors live in s->row. */
struct err *st_scan_accept(
    struct st_scan *s, struct kv *kv, const struct st_scan_found *f);

/* Computes the first key of a TOP program for a stored row, without taking the
 * row in. Returns false if the row would not reach the program, or with s->err.
 */
bool st_scan_first_key(struct st_scan *s, struct kv *kv, struct str key,
    struct str value, struct val *out);

/* Ends a page that has read enough. */
static inline void
st_scan_check_full(struct st_scan *s)
{
	if (s->scanned >= s->scanned_max && s->n_rows)
		s->full = true;
	/* One row may have many matches. */
	if (s->join)
		s->full |= s->scanned - s->skimmed >= s->bytes_max;
}

/* Appends a row, which lives as long as the page. */
void st_scan_add(struct st_scan *s, struct cl_row row);
/* Runs the program over the rows that were gathered since the page had `first`
 * rows and that many bytes. */
void st_scan_confirm(
    struct st_scan *s, struct kv *kv, uint32_t first, uint64_t bytes);
/* Whether a key without its prefix is within the scan's bounds and ranges. */
bool st_scan_in_ranges(const struct st_scan *s, struct str key);

/* Around the rows of a page; the end appends the results to the page. */
void st_scan_program_begin(struct st_scan *s);
struct err *st_scan_program_end(struct st_scan *s);
/* At the end of a slice: aggregates the rows that wait for a batch. */
void st_scan_program_flush(struct st_scan *s);
/* Whether its result takes more than a small part of a page already. */
bool st_scan_program_is_large(const struct st_scan *s);
/* The rows that a TOP program has kept so far. */
const struct ex_top *st_scan_program_top(const struct st_scan *s);
/* Takes in the row that s->vals holds. Errors live in s->row. */
struct err *st_scan_program_take(
    struct st_scan *s, struct kv *kv, const struct st_scan_found *f);
/* The same as a dry run (expr/pushdown/sandboxed.h). */
void st_scan_program_dry_run(
    struct st_scan *s, struct kv *kv, const struct st_scan_found *f);
/* Either of them after the join, if any. */
struct err *st_scan_program_row(
    struct st_scan *s, const struct val *row, uint32_t n);
struct err *st_scan_join_open(struct st_scan *s, const struct cl_catalog *c);
struct err *st_scan_join(
    struct st_scan *s, struct kv *kv, const struct st_scan_found *f);
/* After a page: fails or refuses unless the groups own the joined rows. */
struct err *st_scan_join_check(
    const struct st_scan *s, const struct st_serving *on, uint8_t *reason);
/* 0A000, upon which the gateway asks for plain rows. */
struct err *st_scan_join_refused(struct arena *a);

/* Takes in what a cursor stands at: a row, or an entry of the index; end, full,
 * err or mismatch end the page. In a job. */
void st_scan_take(
    struct st_scan *s, struct kv *kv, struct str key, struct str value);

/* The same for a row, given with its key, that may not be in the index' ranges.
 */
void st_scan_take_if(struct st_scan *s, struct kv *kv,
    const struct ex_index *keys, struct str key, struct str value);
/* How long the columns of an entry are; false, with s->err: it is malformed. */
bool st_scan_columns(
    struct st_scan *s, struct str key, struct str value, size_t *columns);

/* A cursor on the row counters of the slots, which the job's end closes. */
struct st_scan_counters {
	struct kv_cur *cur;
	struct str key, value;
	bool live;
};

struct st_scan_slice {
	struct st_scan_counters counters;
	struct st_scan *scan;
	struct arena *arena;   /* of bounds and ranges: child of the job's */
	struct st_scan before; /* to start again from */
	bool finished;         /* nothing is left in any slot */
	uint64_t begun_us;     /* when the engine began to run it */
	uint64_t until_us;
	uint64_t length_us; /* the most that it should run */
	uint64_t rows_max;
	unsigned attempts;
	bool slow;   /* as a job */
	bool moved;  /* off the loop, to give way to short work */
	bool probes; /* it ends early in a key list that is worth dividing */
};
/* Index entries that one engine transaction may pass. */
#define ST_SCAN_STEPS_MAX (1u << 18)
/* So many rows, read by key, predict the size of a page. */
#define ST_SCAN_PROBE_ROWS 64u
/* The fewest searches by key that pay for waking a thread. */
#define ST_SCAN_SECTION_KEYS 160u
#define ST_SCAN_SLICE_US     10000u
/* A call of a function that is still running this long into a slice fails. */
#define ST_SCAN_CALL_US 50000u

static inline bool
st_scan_page_ends(const struct st_scan *s)
{
	return s->end || s->full || s->err || s->mismatch || s->unready ||
	       s->spoiled || s->as_of.why;
}

/* A job, with the slice as argument; begins by undoing an earlier attempt. */
void st_scan_slice(struct kv *kv, void *arg);

/* The keys of one walk, with a cursor on its next row. */
struct st_scan_range {
	struct kv_cur *cur;
	uint32_t slot;        /* the number of the walk */
	uint32_t among_at;    /* forwards: all earlier ranges are passed */
	struct kv *below;     /* the engine's own transaction */
	uint32_t among_ahead; /* for kv_look_ahead, in the scan's direction */
	struct str lo;
	struct str key, value;
	bool live;
};
/* Opens it on the first key of the slot, behind `from` unless that is NULL;
 * `taken`: this slot had that very key. The caller closes the cursor. */
void st_scan_range_open(struct kv *kv, struct st_scan_slice *sl,
    struct st_scan_range *r, const struct str *from, bool taken);
void st_scan_range_next(struct st_scan *s, struct st_scan_range *r);
/* Forwards, to the first key at or above that one, which has its prefix. */
void st_scan_range_seek(
    struct st_scan *s, struct st_scan_range *r, struct str key);
/* After so many rows: is the page, or the slice, over? */
bool st_scan_slice_ends(const struct st_scan_slice *sl, uint64_t looked);
/* All up to that key, which has its prefix, is done. */
void st_scan_stand_at(struct st_scan *s, uint32_t slot, struct str key);

/* Goes on in the order of the file's keys; true when the walk is done. */
bool st_scan_walk_cursor(
    struct kv *kv, struct st_scan_slice *sl, uint64_t *looked);
/* The same, through the scan cache where that is possible. */
bool st_scan_walk_keys(
    struct kv *kv, struct st_scan_slice *sl, uint64_t *looked);
/* Goes on in the slot where an unordered scan by an index stands; true when
 * that slot is done. */
bool st_scan_by_keys(struct kv *kv, struct st_scan_slice *sl);
/* The same for a scan with candidates. It sets at.by_rows instead if the slot
 * has to be read in full. */
bool st_scan_candidates(
    struct kv *kv, struct st_scan_slice *sl, uint64_t *looked);
/* The table's rows among the keys of a walk; UINT64_MAX: not known. */
uint64_t st_scan_slot_rows(
    struct st_scan_slice *sl, struct kv *kv, uint32_t walk);

/* ---- scan_shards.c ---- */

/* Once `among` is set: sets owned, bounded and listed, and narrows the scan. */
void st_scan_read_shards(struct st_scan *s, bool by_index);
struct cl_key_range st_scan_owned_bounds(const struct st_scan *s);
/* Moves a forward cursor past the table's rows that are not owned. Returns
 * false if no owned row can follow. */
bool st_scan_seek_owned(
    struct st_scan *s, struct kv_cur *c, struct str *key, struct str *value);
/* Refuses unless each group owns its ranges of an ordered table. If the request
 * names slots, each has to own the whole table. */
enum cl_refusal st_scan_check_shards(
    const struct st_scan *s, const struct st_serving *on, uint32_t table);
/* Adds the counters of the owned ranges to the page until the slice ends.
 * Returns true when all are done. */
bool st_scan_count_shards(struct kv *kv, struct st_scan_slice *sl);

/* ---- scan_queue.c ---- */

void st_scan_queue_open(struct st_scan *s);
/* Copies a live row. One that is `confirmed` only lacks st_scan_program_take.
 */
void st_scan_enqueue(struct st_scan *s, struct kv *kv,
    const struct st_scan_found *f, bool confirmed);
/* Takes in the queued rows, if any. It may empty s->row. */
void st_scan_drain(struct st_scan *s);
/* The same before rows of which only the first few may be wanted. */
void st_scan_queue_restart(struct st_scan *s);
/* After a slice: whether it has failed at a row that only the queue may have
 * made it read. If so, the caller runs it again, and it takes rows one by one.
 */
bool st_scan_queue_overran(struct st_scan *s);

static inline bool
st_scan_is_dry(const struct st_scan *s)
{
	return s->sandbox && s->sandbox->dry;
}

/* ---- tombstones ---- */

static inline bool
st_scan_is_tombstone(struct str row)
{
	return row.len >= CL_ROW_HEADER && row.p[1] & CL_ROW_TOMBSTONE;
}

/* Prepares a walk for a cursor of `kv` on the scan's table. */
struct st_gap_walk st_scan_gap_walk(
    const struct st_scan *s, struct kv *kv, struct kv_cur *c);

/* ---- scan_list.c ---- */

/* Before a page: sets s->list, to the kept one if the resume key names it. */
void st_scan_list_open(struct st_scan *s);
/* After a page that is an answer: keeps the list, and names it in s->at. */
void st_scan_list_keep(struct st_scan *s);
/* Whether the list has the keys that follow the scan's position. */
bool st_scan_list_goes_on(const struct st_scan *s);
/* Begins a list of the `max` lowest keys after that position. */
void st_scan_list_begin(struct st_scan *s, uint32_t max);
/* Returns a negative number if the key is done, a positive one if it is for a
 * later list, and 0 if it is kept or of a slot that is not asked for. */
int st_scan_list_offer(struct st_scan *s, uint16_t slot, struct str pk);
/* The same in a scan by an index, for a whole entry of that. */
int st_scan_list_offer_entry(
    struct st_scan *s, const struct cl_row *entry, struct str pk);
/* Moves the keys after the position of `to` into its list. Their memory stays
 * with s, until st_scan_list_unite restores what is left of `whole`. */
void st_scan_list_divide(struct st_scan *s, struct st_scan *to);
void st_scan_list_unite(struct st_scan *s, const struct st_scan_list *whole);
/* Takes in the list's rows until the slice ends; true when the walk is done.
 * With `index`, only those that are still in the scan's ranges of it. */
bool st_scan_list_take(struct kv *kv, struct st_scan_slice *sl,
    const struct ex_index *index, uint64_t *looked);

/* ---- scan_versions.c ---- */

/* Checks the fields of a request that concern CL_SCAN_VERSIONS. */
struct err *st_scan_raw_check(const struct st_scan *s, uint32_t index);
/* Before and after a page with that flag: refuses unless the groups have all
 * rows under the request's table id. The table may have been dropped. */
enum cl_refusal st_scan_raw_table(const struct st_scan *s);
/* As st_scan_run, for a request with `since`. */
bool st_scan_versions_run(struct st_scan *s);
/* Adds a row's versions within the interval. The key is not in s->row. */
void st_scan_take_versions(
    struct st_scan *s, struct kv *kv, struct str key, struct str value);
/* After such a page: sets exact_from, and refuses if versions are lacking. With
 * CL_REFUSE_TOO_OLD, exact_from is 0 or a tombstone that has been removed. */
void st_scan_versions_end(
    const struct st_scan *s, const struct st_serving *on, struct cl_page *out);

#endif
