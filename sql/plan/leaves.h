/* The partitions that a scan has to read, and how their bounds order them. */
#ifndef SQL_PLAN_LEAVES_H
#define SQL_PLAN_LEAVES_H

#include "sql/plan/tree.h"

/* The stage of a partition whose rows may sort anywhere among the others. */
#define SQL_STAGE_ANY 0u
/* A reader that wants more rows does not count as one that stops early. */
#define SQL_MERGE_LIMIT_MAX 100000

struct sql_scanned_leaf {
	const struct cl_table *table;
	/* Long lists in them keep only the values within its bounds. */
	struct expr *const *conditions;
	/* From 1. All rows of a stage sort before those of the next one. */
	uint32_t stage;
};

struct sql_leaves {
	const struct sql_rel *rel;
	struct sql_conjs conjs;
	struct sql_scanned_leaf *items; /* by stage */
	uint32_t n, cap;
	uint32_t n_stages;
	uint32_t merged; /* the most partitions that a merge has open at once */
};

/* Prunes the partitions of r by those of the n conditions that are not taken.
 * The stages follow order->sort; if `order` is NULL there is one. */
void sql_leaves_find(struct sql_exec *x, const struct sql_rel *r,
    const struct sql_conj *conjs, uint32_t n, const struct sql_query *order,
    struct sql_leaves *out);
/* Makes the relation and the conditions for a scan of partition i. The scan
 * fills the same positions of the base row as one of its ancestor. */
struct err *sql_leaves_bind(struct sql_exec *x, const struct sql_leaves *all,
    uint32_t i, struct sql_rel **rel, struct sql_conjs *conjs);
/* Whether few enough partitions overlap in the order to merge them. `limited`
 * says that the reader stops early. */
bool sql_leaves_can_merge(const struct sql_leaves *all, bool limited);
/* Whether there are several stages, and a partition's rows can be sorted for q
 * without errors or side effects. */
bool sql_leaves_can_sort(
    const struct sql_leaves *all, const struct sql_query *q);

#endif
