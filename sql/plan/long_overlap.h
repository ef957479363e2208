/* The test `column && constants` passes the whole constant array for each row.
 * If that is long, a filter looks the row's elements up in a sorted list. */
#ifndef SQL_PLAN_LONG_OVERLAP_H
#define SQL_PLAN_LONG_OVERLAP_H

#include "sql/plan/run.h"

/* Rewrites such tests below the ANDs and ORs of a filter. The result may be
 * NULL where e is false. No index serves it, so the access path is chosen
 * first. */
struct expr *sql_with_overlap_lists(struct sql_exec *x, struct expr *e);

#endif
