/* Reading the rows of committed parts before they are applied
 * (doc/internals/large-writes.md#readers), inside engine jobs.
 *
 * A part's record goes in the engine transaction that writes its rows. So a job
 * finds each row either in the record or in the table. A transaction writes a
 * key in at most one of the parts that are read this way. */
#ifndef STORAGE_ROWS_UNAPPLIED_H
#define STORAGE_ROWS_UNAPPLIED_H

#include "cluster/catalog.h"
#include "storage/rows/view.h"

struct st_unapplied_part {
	struct str record;      /* its key in KV_META */
	struct str first, last; /* of the keys that it locks */
	struct str reach;       /* the greatest `last` up to this part */
	cl_stamp committed;
	uint32_t n_keys;
};

/* Writes or index entries in the order of cl_key_cmp; immutable. */
struct st_sorted_writes {
	const char *bytes;
	const uint32_t *at; /* n + 1 offsets */
	uint32_t n;
};
struct cl_write st_sorted_write(const struct st_sorted_writes *s, uint32_t i);

/* What one request reads. Jobs share it, and do not change it. */
struct st_unapplied {
	struct st_unapplied_part *parts;
	uint32_t n_parts, cap_parts;
	uint64_t n_keys;
	/* The parts' entries, for all index ranges that the request reads. */
	struct st_sorted_writes *entries;
	uint32_t n_entries, cap_entries;
};

/* Sorts the parts, and sets `reach` and n_keys. It precedes the first job. */
void st_unapplied_finish(struct st_unapplied *u);

/* Lays at->unapplied over the view `below`, until the job's end. Rows of a part
 * that committed above at->stamp make the read uncertain. */
struct kv *st_unapplied_view(
    struct kv *below, struct arena *a, struct st_as_of *at);
/* Returns the view that kv lies over; kv itself if it is no such view. */
struct kv *st_unapplied_below(struct kv *kv);

/* Calls `each` for the keys that the parts write in the table, in no order,
 * until it returns false. */
void st_unapplied_keys(const struct st_unapplied *u, struct kv *kv,
    struct arena *a, uint32_t table,
    bool (*each)(void *arg, uint16_t slot, struct str pk, cl_stamp stamp),
    void *arg);

/* Derives the part's entries in an index that is not inverted, in `a`. Returns
 * false if a row has no key, or its key depends on a large value. The job must
 * be slow if the index is computed (derive.h). out->bytes is NULL if the part
 * has no writes on disk. */
bool st_unapplied_entries(const struct st_unapplied_part *p, struct kv *kv,
    struct arena *a, const struct cl_table *t, const struct cl_index *x,
    struct st_sorted_writes *out);

#endif
