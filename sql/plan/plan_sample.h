/* Reads only the blocks of keys that TABLESAMPLE SYSTEM chooses. */
#ifndef SQL_PLAN_PLAN_SAMPLE_H
#define SQL_PLAN_PLAN_SAMPLE_H

#include "sql/plan/plan_int.h"

/* Cuts the blocks that one of the n conditions rejects out of a range of the
 * primary key. The condition remains a filter. */
void sql_narrow_to_sample(
    const struct sql_conj *conjs, uint32_t n, struct sql_reach *reach);

#endif
