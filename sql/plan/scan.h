/* The plan of a table scan. The steps above it amend the plan with the order,
 * the limit and the work that the table source can take over. */
#ifndef SQL_PLAN_SCAN_H
#define SQL_PLAN_SCAN_H

#include "sql/plan/pushdown.h"

/* Keys per call of the source: one batch of a lookup join. */
#define SQL_POINTS_BATCH 1024u

struct sql_scan_spec {
	struct sql_plan_node node;
	const struct sql_rel *rel;
	struct sql_scan_req req;
	struct sql_lock_req lock; /* of the rows that it reads by key */
	struct sql_reach access;
	struct expr *filter;   /* what the access leaves over; or NULL */
	struct expr *residual; /* of that, what the source does not test */
	struct expr *whole;    /* all conditions, if the access has a probe */
	uint32_t *pos;         /* in the base row, of each column asked for */
	bool may_repeat;       /* the source may return a row twice */
	bool counted;          /* its rows are only counted */
	uint64_t offset;       /* first rows that are omitted */
	uint32_t first_keys;   /* of the first request for points; 0: a batch */
	/* Of a Tid Scan: where ctid is among the columns, from 1, and
	 * `residual` for a row that has the ctid that it was looked up by. */
	uint32_t ctid;
	struct expr *besides_tid;
	/* For EXPLAIN: the prefix columns of a skip scan; or NULL. */
	struct expr **skipped;
};

/* Rows of a table at their positions of `flat` (the base row). Takes the
 * conditions that look at nothing else. */
struct err *sql_scan_plan(struct sql_exec *x, const struct sql_query *q,
    struct sql_rel *r, struct sql_conjs *conjs, struct val *flat,
    struct sql_plan_node **out);
/* As sql_scan_plan, with ranges in place of points, so that a program may run.
 */
struct err *sql_range_scan_plan(struct sql_exec *x, const struct sql_query *q,
    struct sql_rel *r, struct sql_conjs *conjs, struct val *flat,
    struct sql_plan_node **out);
/* Scans the only table of q by the given keys or ranges, in key order. If
 * `each` is not 0, it may omit all but so many first rows of each range. */
struct err *sql_reach_scan_plan(struct sql_exec *x, const struct sql_query *q,
    const struct sql_reach *reach, struct sql_conjs *conjs, uint32_t each,
    bool reverse, struct sql_plan_node **out);
/* Reads the only table of q by one primary key. */
struct sql_plan_node *sql_point_scan_plan(struct sql_exec *x,
    const struct sql_query *q, struct str *key, struct val *flat);
/* A node that counts the rows of this scan; NULL when it has to see them. */
struct sql_plan_node *sql_count_plan(struct sql_plan_node *scan);

/* The rows come in the order of q's sort keys: no sort is needed. */
bool sql_scan_order(struct sql_plan_node *n, const struct sql_query *q);
/* The reader will probably stop early. */
void sql_scan_expect_few(struct sql_plan_node *n);
/* Enlarges the first pages of a scan whose reader will probably stop early. */
void sql_scan_expect_more(struct sql_plan_node *scan, uint16_t kib);
/* Nobody wants more than `limit` rows. */
void sql_scan_limit(struct sql_plan_node *n, uint64_t limit);
/* The rows are going to be changed: those read by key are locked by it.
 * `may_rise`: the change may need a stronger lock. */
void sql_scan_lock(
    struct sql_plan_node *n, enum sql_row_lock lock, bool may_rise);
/* And written back, so that nothing of them may be missed. */
void sql_scan_rewrites(struct sql_plan_node *n);
/* For FOR UPDATE and the like: if the scan's only condition is one primary key,
 * it locks the row as it reads it. */
void sql_scan_lock_key(struct sql_plan_node *n);
/* Whether the scan reads exactly one primary key. *rest is then the condition
 * on the base row that remains to be tested, or NULL. */
bool sql_scan_one_key(
    const struct sql_plan_node *n, struct str *key, struct expr **rest);
/* The index that it reads by; NULL: the primary key. */
const struct cl_index *sql_scan_index(const struct sql_plan_node *n);
/* Returns the key whose ranges the source reads and filters alone, or NULL. */
const struct sql_key *sql_scan_plain_key(const struct sql_plan_node *scan);
/* Makes a scan with a plain key a skip scan (cluster/skip.h). */
void sql_scan_skip(struct sql_plan_node *scan, uint64_t skip, bool reverse);
/* Whether the table may be read twice, first without its columns. */
bool sql_may_pass_offset(struct sql_exec *x, const struct cl_table *t);
/* Makes an ordered scan omit its first rows, of which it reads only the keys.
 * Returns false if it cannot. */
bool sql_scan_offset(struct sql_plan_node *scan, uint64_t offset);
/* Leaves to the caller the condition that the scan would test in the gateway,
 * which may be NULL. Returns false if the scan has to test it. */
bool sql_scan_take_filter(struct sql_plan_node *n, struct expr **filter);
/* Gives a scan a program over the base row, in place of any that it has.
 * `joined` is the relation of the program's join, or NULL. Returns false, and
 * changes nothing, if nodes cannot run the program. Computed rows are returned
 * as they are, and sql_scan_row tells them from base rows. */
bool sql_scan_run(struct sql_plan_node *scan, const struct ex_program *p,
    const struct sql_rel *joined);
/* Whether the node is a scan of ranges whose rows the nodes may reduce. */
bool sql_scan_may_omit(const struct sql_plan_node *n);
/* Lets such a scan return any value for the columns of the base row whose entry
 * in `read` is NULL. */
void sql_scan_send_only(struct sql_plan_node *scan, const struct expr **read);
/* Whether the nodes only filter the rows of a search, as on a distribute_by
 * table. */
bool sql_scan_gathers_search(const struct sql_scan_spec *s);
/* Turns points into ranges, if one request can carry these. */
void sql_points_to_ranges(struct arena *a, struct sql_reach *r);

#endif
