/* The rows of a group: those of the tables with its placement, in its slots
 * or shards. In the file of rows they lie between rows of other groups. */
#ifndef STORAGE_ROWS_SLICE_H
#define STORAGE_ROWS_SLICE_H

#include "base/engine.h"
#include "storage/rows/extent.h"

enum st_owner {
	ST_OWNER_UNKNOWN, /* made after this catalog */
	ST_OWNER_GONE,    /* dropped: its rows are swept */
	ST_OWNER_KNOWN
};

/* Which placement's groups hold the rows under this table id? */
enum st_owner st_slice_owner(
    const struct cl_catalog *c, uint32_t table, uint32_t *placement);
/* Is it a table of that group? */
bool st_slice_has(
    const struct cl_catalog *c, struct st_gid gid, uint32_t table);

/* The slots of a group, by the catalog alone. */
struct cl_span st_slice_span(const struct cl_catalog *c, struct st_gid gid);
/* The group that owns a row key; false if the catalog does not tell. */
bool st_slice_group_of(
    const struct cl_catalog *c, struct str key, struct st_gid *gid);
/* The tables of a group that the catalog has, one by one; *at from 0. */
bool st_slice_each(
    const struct cl_catalog *c, struct st_gid gid, size_t *at, uint32_t *table);
/* A value for *at that passes over most tables up to that id, and no other. */
static inline size_t
st_slice_after(struct st_gid gid, uint64_t table)
{
	if (gid.placement == CL_PLACEMENT_CATALOG)
		return 0;
	return table < UINT32_MAX ? table : UINT32_MAX - 1;
}

/* Rows of other groups that one job passes at most. */
#define ST_SLICE_SKIPS 20000u

/* Inside a job: walks the rows of a group in the order of their keys. */
struct st_slice {
	struct kv_cur *cur;
	struct arena *arena;
	const struct cl_catalog *catalog;
	struct st_gid gid;
	uint32_t table; /* the last one found to be the group's */
	bool unknown;   /* ended at a table that the catalog does not know: what
			 * is there may be the group's or not */
	struct cl_span span;
	/* The caller may set these two after st_slice_open. */
	struct str upto;     /* the walk ends after this key; empty: never */
	uint64_t skips_left; /* rows of other groups that it may pass */
	struct str paused;   /* ended at this row, for lack of skips */
	struct cl_extent extent; /* of `table` */
	struct str run_end;      /* of the stored range that the walk is in */
};
void st_slice_open(struct st_slice *s, struct kv *kv, struct arena *a,
    const struct cl_catalog *c, struct st_gid gid);
/* The first row behind a key; empty: the very first. */
bool st_slice_seek(
    struct st_slice *s, struct str after, struct str *k, struct str *v);
/* The same for a walk over one table's rows, without its chunks. `after` is a
 * primary key. The table may have left the placement since. */
bool st_slice_seek_rows(struct st_slice *s, uint32_t table, struct str after,
    struct str *k, struct str *v);
bool st_slice_next(struct st_slice *s, struct str *k, struct str *v);
void st_slice_close(struct st_slice *s);

#endif
