/* Copying raw rows from the nodes, and finding the tables to copy. */
#ifndef GATEWAY_BACKUP_COPY_H
#define GATEWAY_BACKUP_COPY_H

#include "cluster/backup/omission.h"
#include "gateway/backup/job.h"
#include "gateway/backup/reach.h"
#include "gateway/kv/source_versions.h"

/* The error that asks for a shorter interval. */
#define GW_COPY_TOO_MANY ERRCODE_PROGRAM_LIMIT_EXCEEDED

/* What to copy: the rows as of `until` if `since` is 0, and otherwise all
 * versions in (since, until]. */
struct gw_copy {
	cl_stamp since, until;
	bool changes; /* this and the range: as in gw_raw_request */
	struct str start, end;
	/* For gw_copy_plan with `since`: tables to list in any case; and what
	 * the plan that ended at `since` has left in `compared`, or 0. */
	const struct cl_omissions *lagging;
	uint64_t compared;
	/* Set by gw_copy_plan. */
	struct gw_raw_table *tables;
	uint32_t n_tables;
	/* For errors, with `since`: C strings by id, also of dropped tables. */
	struct map *names;
	struct cl_catalog *catalog;      /* as of `until` */
	const struct cl_catalog *before; /* as of `since`, or NULL */

	cl_stamp exact_from; /* as in gw_raw_page, over all scans so far */
	bool too_old;        /* after 72000: a later `until` may succeed */

	/* With `reach`, unreachable tables are listed instead of failing the
	 * copy. */
	struct gw_reach *reach;
	const struct cl_omissions
	    *may_omit; /* only those as of `until`; NULL: any */
	struct cl_omissions omitted;
	bool by_group;       /* it omits single groups, and copies the others */
	struct map *skipped; /* struct cl_group_set, by id; may be NULL */
};

/* Takes a page of rows, which are valid only during the call. May yield. */
typedef struct err *gw_copy_fn(
    void *arg, struct arena *a, const struct gw_raw_page *page);

/* Reads the catalog, and lists every table that exists as of `until`, or with
 * `since` those that may have versions in the interval. `before` is the catalog
 * as of `since`, or NULL if that is 0. The results live as long as `a`. */
struct err *gw_copy_plan(struct gw_job *j, struct arena *a,
    struct cl_catalog *before, struct gw_copy *c);
/* The name of the table that has, or has an index with, that id; or NULL. */
char *gw_copy_table_name(
    struct arena *a, const struct cl_catalog *c, uint32_t id);
/* Lets a planned copy omit tables, if the feature level allows it. */
void gw_copy_allow_partial(
    struct gw_job *j, struct arena *a, struct gw_copy *c);
/* Returns the groups that the copy does not ask for that id's rows. The caller
 * may add some. The set lives in `a`, which must outlast the scans. */
struct cl_group_set *gw_copy_skipped(
    struct arena *a, struct gw_copy *c, uint32_t id);
/* The same without allocation: NULL if there is no such set yet. */
struct cl_group_set *gw_copy_find_skipped(const struct gw_copy *c, uint32_t id);
/* Omits what is unreachable of the table. Returns true if that leaves nothing
 * to scan. May yield. */
bool gw_copy_skips(struct arena *a, struct gw_copy *c, struct gw_raw_table t);
/* Whether the last omission leaves the table's other groups to be copied. */
bool gw_copy_goes_on(const struct gw_copy *c);
/* To be called after the scans. If the omitted groups may have gained or lost
 * keys since the copy's start, omits the whole table and returns true. */
bool gw_copy_widen(
    const struct gw_job *j, const struct gw_copy *c, struct cl_omission *o);
/* Takes the error of a unit of rows (gateway/task/phase.h). Returns NULL if it
 * has added an omission, and otherwise the error for the copy. */
struct err *gw_copy_failed(struct gw_job *j, struct arena *a, struct gw_copy *c,
    struct gw_raw_table t, struct err *e);
/* Passes the rows of c->tables to fn, one table after the other. 72000: the
 * nodes no longer have them. */
struct err *gw_copy_rows(struct gw_job *j, struct arena *a, struct gw_copy *c,
    gw_copy_fn *fn, void *arg);

#endif
